// A cluster with the folder /lab, and short ways to its files, quotas and trash.
#pragma once

#include <sys/stat.h>

#include <catch2/catch.hpp>
#include <set>

#include "rpc/client.h"
#include "tests/members.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/deletion_audit.h"

namespace mendfs::sim::undo_test {

using protocol::Amount;
using protocol::FolderReply;
using Paths = std::set<std::string>;

constexpr std::uint32_t kFile = S_IFREG | 0644;
constexpr std::uint32_t kAnn = 1001;
constexpr std::uint32_t kBob = 1002;

struct Lab {
  explicit Lab(const std::vector<Cluster::Seat>& seats = {{}, {}, {}}, std::size_t member_count = 1)
      : cluster(world, seats, member_count, {}) {
    cluster.start_all();
    files = mount();
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
    folder("/lab");
  }

  std::unique_ptr<client::Filesystem> mount() {
    SimProcess& own = cluster.new_client();
    return run(world, mount_patiently(own.env(), cluster.mount_options(own)));
  }
  template <class T>
  T done(Task<Result<T>> task) {
    Result<T> result = run(world, std::move(task));
    INFO((result.ok() ? "" : result.error().message));
    REQUIRE(result.ok());
    if constexpr (!std::is_void_v<T>) return std::move(*result);
  }
  InodeNumber folder(const std::string& path, std::uint32_t mode = 0777) {
    return done(make_path(*files, path, S_IFDIR | mode));
  }
  InodeNumber file(const std::string& path, const std::string& content) {
    return done(make_path(*files, path, kFile, content));
  }
  void give(InodeNumber inode, std::uint32_t uid) {
    protocol::SetAttributesRequest request;
    request.inode = inode;
    request.uid = uid;
    done(files->set_attributes(request));
  }
  void remove(const std::string& path, protocol::Actor by = {}) { done(remove_path(*files, path, by)); }
  std::string read(const std::string& path) {
    return done(content_of_inode(*files, done(find_path(*files, path)).inode));
  }
  Paths tree() {
    Paths paths;
    for (const auto& entry : done(list_tree(*files, kRootInode))) paths.insert(entry.first);
    return paths;
  }

  Result<FolderReply> ask(protocol::FolderOperation operation, const std::string& path, std::uint32_t uid = 0) {
    protocol::FolderRequest request = folder_request(std::move(operation), path);
    request.user = {uid, uid, {uid}};
    return run(world, files->ask_folder(std::move(request)));
  }
  Result<FolderReply> restore_all(const std::string& path) { return ask(folder_op::RestoreTrash{.all = true}, path); }
  void set(const std::string& path, protocol::FolderSettings settings) {
    done(files->ask_folder(folder_request(folder_op::Set{settings}, path)));
  }
  void keep_for(Duration time) { set("/", {.trash = time.count()}); }
  Paths trash(std::uint32_t uid = 0) {
    protocol::FolderRequest request = folder_request(folder_op::ListTrash{}, "/");
    request.user = {uid, uid, {uid}};
    Paths paths;
    do {
      const FolderReply page = done(files->ask_folder(request));
      CHECK(pack(page).size() <= protocol::kFolderReplySizeMax);
      for (const protocol::TrashEntry& entry : page.entries) paths.insert(entry.path);
      request.after = page.next;
    } while (!request.after.empty());
    return paths;
  }
  rpc::Value call(const std::string& method, std::vector<rpc::Value> parameters = {}) {
    return done(
        rpc::call(machine.env().network, cluster.meta_address(), method, std::move(parameters), world.now() + 20s));
  }
  std::vector<rpc::Struct> events() {
    return rpc::structs(*call("ring.status").get<rpc::Struct>()->at("trash").get<rpc::Struct>(), "events");
  }
  std::string leftovers(std::set<InodeNumber> inodes) {
    return run(world, find_leftovers(machine.env(), cluster, std::move(inodes), {}), 200s);
  }

  SimWorld world{1};
  Cluster cluster;
  SimProcess& machine = cluster.new_client();
  std::unique_ptr<client::Filesystem> files;
};

}  // namespace mendfs::sim::undo_test
