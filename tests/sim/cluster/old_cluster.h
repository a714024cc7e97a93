// A cluster whose directories look as an earlier release has left them. The simulation has no old programs, so the
// present ones fill the cluster and stop, and the stored levels are then rewritten.
#pragma once

#include <sys/stat.h>

#include <algorithm>
#include <catch2/catch.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "answers/group.h"
#include "dataserver/store/format/superblock.h"
#include "metaserver/log/log_format.h"
#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/session_record.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/raft/member_file.h"
#include "protocol/common/fields.h"
#include "rpc/answer.h"
#include "rpc/client.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"

namespace mendfs::sim {

struct OldCluster {
  static constexpr Level kOldLevel = 18;
  static constexpr Slot kSlotCount = 3;
  static constexpr const char* kStateStore = "state";
  using Records = decltype(KvStore::durable);

  /// The cluster runs at the present level until make_old(). It has files, a snapshot and an entry in the trash.
  explicit OldCluster(std::size_t member_count, std::uint64_t seed = 1)
      : world(seed), cluster(world, kSlotCount, member_count), machine(cluster.new_client()) {
    cluster.start_all();
    mount();
    await_health();
    put("/kept", bytes_from('k'));
    put("/changed", bytes_from('c'));
    // The snapshot would be pending while the files still have their write marks.
    world.run_for(1s);
    ask_folder(folder_op::CreateSnapshot{"monday"});
    expected["/.snap/monday/changed"] = bytes_from('c');
    expected["/changed"] = bytes_from('n');
    done(overwrite_path(*files, "/changed", bytes_from('n')));
    ask_folder(folder_op::Set{{.trash = Duration(24h).count()}});
    done(make_path(*files, "/deleted", S_IFREG | 0644, bytes_from('d')));
    done(remove_path(*files, "/deleted"));
  }

  /// Returns enough blocks for each dataserver to have some. No two neighbouring blocks are alike.
  static std::string bytes_from(char first) {
    std::string bytes(std::size_t{12} * kBlockSizeDefault, first);
    for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<char>(first + static_cast<int>(i % 7));
    return bytes;
  }
  template <class T>
  T done(Task<Result<T>> task) {
    Result<T> result = run(world, std::move(task));
    INFO((result.ok() ? "" : result.error().message));
    REQUIRE(result.ok());
    if constexpr (!std::is_void_v<T>) return std::move(*result);
  }
  void mount() {
    SimProcess& own = cluster.new_client();
    files = run(world, mount_patiently(own.env(), cluster.mount_options(own)));
  }
  void unmount() {
    run(world, files->unmount(world.now() + 5s));
    files.reset();
  }
  void put(const std::string& path, const std::string& bytes) {
    expected[path] = bytes;
    done(make_path(*files, path, S_IFREG | 0644, bytes));
  }
  protocol::FolderReply ask_folder(protocol::FolderOperation operation, const std::string& path = "/") {
    return done(files->ask_folder(folder_request(std::move(operation), path)));
  }
  void await_health() {
    const bool is_healthy = world.run_until([this] { return cluster.healthy(); }, kSettlesWithin);
    INFO(cluster.describe());
    REQUIRE(is_healthy);
  }
  /// Works as SimWorld::run_until() does, for a condition that runs the world itself.
  bool holds_within(Duration limit, const std::function<bool()>& condition) {
    for (const Time end = world.now() + limit; world.now() < end; world.run_for(100ms))
      if (condition()) return true;
    return false;
  }

  /// Unmounts unless `files` is null, stops all servers, and rewrites the level in their directories.
  void make_old() {
    if (files) unmount();
    // The followers and the dataservers hear of the last commands meanwhile.
    world.run_for(2s);
    stop_servers();
    edit_metadata(lower_level);
    for (Slot slot = 0; slot < kSlotCount; ++slot) {
      SimProcess& process = cluster.data(slot);
      Result<store::Superblock> superblock = store::load_superblock(process.disk());
      REQUIRE(superblock.ok());
      superblock->level = kOldLevel;
      // The disk of a dead process completes no sync.
      process.start();
      done(store::write_superblock(process.disk(), std::move(*superblock)));
      process.kill();
    }
  }
  /// Changes the saved state of every metaserver. Requires: make_old() has stopped them.
  void edit_metadata(const std::function<void(Records&)>& edit) {
    for (std::size_t member = 0; member < cluster.member_count(); ++member) {
      SimKvFactory::Copy stores = cluster.meta(member).kv().copy();
      KvStore& state = stores.at(kStateStore);
      state.since.clear();
      state.flushing = 0;
      edit(state.durable);
      cluster.meta(member).kv().put_back(stores);
    }
  }

  /// Returns the different levels of the dataservers' superblocks. An unreadable one counts as 0.
  std::set<int> levels_of_dataservers() {
    std::set<int> levels;
    for (Slot slot = 0; slot < kSlotCount; ++slot) levels.insert(level_of_dataserver(slot));
    return levels;
  }
  int level_of_dataserver(Slot slot) {
    const Result<store::Superblock> superblock = store::load_superblock(cluster.data(slot).disk());
    return superblock.ok() ? superblock->level : 0;
  }
  /// Returns the different levels that the running metaservers tell. One that does not answer counts as 0.
  std::set<int> levels_of_metaservers() {
    std::set<int> levels;
    for (std::size_t member = 0; member < cluster.member_count(); ++member) {
      if (!cluster.meta(member).alive()) continue;
      const auto told = rpc::from_answer<answers::GroupMembers>(ask_member(member, "meta.members"));
      levels.insert(told.ok() ? static_cast<int>(told->level) : 0);
    }
    return levels;
  }
  /// Returns the number of commands in the longest log of a metaserver. The entry that begins a term is no command.
  std::size_t logged_command_count() {
    std::size_t most = 0;
    for (std::size_t member = 0; member < cluster.member_count(); ++member) {
      const SimDisk& disk = cluster.meta(member).disk();
      std::size_t count = 0;
      for (const std::string& name : disk.file_names())
        if (name.starts_with("log/segment-")) count += count_commands_in(disk.content(name).value());
      most = std::max(most, count);
    }
    return most;
  }

  Result<rpc::Value> ask_member(std::size_t member, const std::string& method,
                                std::vector<rpc::Value> parameters = {}) {
    return run(world, rpc::call(machine.env().network, cluster.meta_address(member), method, std::move(parameters),
                                world.now() + 20s));
  }
  /// Waits for a leader, and returns its number. `meta.members` names no leader that is not serving yet.
  std::size_t await_leader() {
    std::size_t leader = 0;
    const auto has_leader = [&] {
      for (leader = 0; leader < cluster.member_count(); ++leader)
        if (cluster.meta(leader).alive() && ask_member(leader, "upgrade.status").ok()) return true;
      return false;
    };
    REQUIRE(holds_within(60s, has_leader));
    return leader;
  }
  Result<rpc::Value> ask(const std::string& method, std::vector<rpc::Value> parameters = {}) {
    const std::size_t leader = await_leader();
    return ask_member(leader, method, std::move(parameters));
  }

  /// Waits until all servers are healthy. Checks that all have the present level, that a new mount finds everything,
  /// and that it can write. The mount stays in `files`.
  void check_converted_and_whole() {
    await_health();
    CHECK(levels_of_metaservers() == std::set<int>{kPromisedLevel});
    CHECK(levels_of_dataservers() == std::set<int>{kPromisedLevel});
    mount();
    put("/after the conversion", bytes_from('a'));
    for (const auto& [path, bytes] : expected) {
      INFO(path);
      const InodeNumber inode = done(find_path(*files, path)).inode;
      const std::string found = done(content_of_inode(*files, inode));
      CHECK((found == bytes));
    }
    const protocol::FolderReply trash = ask_folder(folder_op::ListTrash{});
    REQUIRE(trash.entries.size() == 1);
    CHECK(trash.entries.front().path == "/deleted");
    const std::string deleted = done(content_of_inode(*files, trash.entries.front().inode));
    CHECK((deleted == bytes_from('d')));
  }

  SimWorld world;
  Cluster cluster;
  SimProcess& machine;  // The administrator's calls come from here.
  std::unique_ptr<client::Filesystem> files;
  std::map<std::string, std::string> expected;  // The bytes of each file, by its path.

 private:
  /// The leader stops last, so that it cannot hand over. A new leader would log a BeginEpoch behind the saved states,
  /// and its replay would raise the level again.
  void stop_servers() {
    const std::size_t leader = await_leader();
    for (std::size_t behind = 1; behind <= cluster.member_count(); ++behind) {
      const std::size_t member = (leader + behind) % cluster.member_count();
      run(world, cluster.meta_host(member)->server().stop());
      cluster.meta(member).kill();
    }
    for (Slot slot = 0; slot < kSlotCount; ++slot) {
      run(world, cluster.data_host(slot)->server().stop());
      cluster.data(slot).kill();
    }
  }

  static void lower_level(Records& records) {
    std::string& stored = records.at(metaserver::keys::counters());
    Result<metaserver::Counters> counters = unpack<metaserver::Counters>(stored);
    REQUIRE(counters.ok());
    counters->level = kOldLevel;
    stored = pack(*counters, kOldLevel);
    for (auto& [key, value] : records) {
      if (key.front() != metaserver::keys::kSessionTag) continue;
      Result<metaserver::SessionRecord> session = unpack<metaserver::SessionRecord>(value);
      REQUIRE(session.ok());
      session->release = {.oldest = kFirstNamedLevel, .newest = kOldLevel, .version = "1.1.0"};
      value = pack(*session, kOldLevel);
    }
  }

  static std::size_t count_commands_in(const std::string& segment) {
    using namespace metaserver;
    const Result<LogSegmentHeader> header = decode_log_segment_header(bytes_of(segment));
    if (!header.ok()) return 0;
    std::size_t count = 0;
    std::size_t end = kLogHeaderSize;
    while (const std::optional<LogFrame> frame = decode_log_frame(bytes_of(segment).subspan(end), header->salt)) {
      const Result<raft::Entry> entry = raft::decode_entry(segment.substr(end + kLogFrameSize, frame->size));
      if (entry.ok() && entry->kind == raft::EntryKind::Command) ++count;
      end += log_frame_span(frame->size);
    }
    return count;
  }
};

}  // namespace mendfs::sim
