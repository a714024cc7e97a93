#include "tests/sim/cluster/deletion_audit.h"

#include <fmt/core.h>

#include "env/future.h"
#include "protocol/meta/metaservers.h"
#include "rpc/client.h"

namespace mendfs::sim {
namespace {

constexpr auto kLookEvery = 1s;

Task<Result<rpc::Value>> ask(Env& env, Address server, const char* method) {
  std::vector<rpc::Value> nothing;
  co_return co_await rpc::call(env.network, std::move(server), method, std::move(nothing), env.loop.now() + 2s);
}

std::uint64_t number_in(const rpc::Struct& members, const char* name) {
  const rpc::Value& member = members.at(name);
  if (const auto* text = member.get<std::string>()) return std::stoull(*text);
  return static_cast<std::uint64_t>(*member.get<std::int64_t>());
}

Task<std::string> look(Env& env, Cluster& cluster, std::set<InodeNumber> files, std::set<InodeNumber> lost) {
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    if (cluster.is_retired(slot)) continue;
    const Result<rpc::Value> listed = co_await ask(env, cluster.data_address(slot), "file.list");
    if (!listed.ok()) co_return fmt::format("data{}: {}", slot, listed.error().message);
    const auto* entries = listed->get<rpc::Array>();
    for (const rpc::Value& entry : *entries) {
      const InodeNumber inode = number_in(*entry.get<rpc::Struct>(), "inode");
      if (!files.contains(inode) && !lost.contains(inode))
        co_return fmt::format("data{} has blocks of the deleted file {}", slot, inode);
    }
  }
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    if (cluster.store(slot) == nullptr) continue;
    const Result<store::StoreSpace> space = cluster.store(slot)->space();
    if (!space.ok()) co_return space.error().message;
    // specification/faults.md: on a busy disk, space comes back later "unless more of the disk's bytes are dead than
    // alive". But only whole segments come back.
    if (space->stored_bytes > 2 * space->live_bytes + 3 * cluster.seat(slot).reserve_size())
      co_return fmt::format("data{} stores {} bytes for {}", slot, space->stored_bytes, space->live_bytes);
  }
  protocol::Metaservers metaservers(env.loop, env.network, cluster.meta_addresses());
  const Result<rpc::Value> status = co_await metaservers.call("ring.status", {}, 1s);
  if (!status.ok()) co_return status.error().message;
  const std::uint64_t inodes = number_in(*status->get<rpc::Struct>(), "inodes");
  if (inodes != files.size() + 1) co_return fmt::format("{} inodes for the root and {} files", inodes, files.size());
  co_return std::string();
}

}  // namespace

Task<std::string> find_leftovers(Env& env, Cluster& cluster, std::set<InodeNumber> files, std::set<InodeNumber> lost,
                                 Duration patience) {
  const Time deadline = env.loop.now() + patience;
  for (;;) {
    std::string left = co_await look(env, cluster, files, lost);
    if (left.empty() || env.loop.now() >= deadline) co_return left;
    co_await sleep_for(env.loop, kLookEvery);
  }
}

Task<std::string> remove_from_root(client::Filesystem& filesystem, std::set<InodeNumber> inodes) {
  for (std::uint64_t cookie = 0;;) {
    const Result<protocol::ReadDirectoryReply> page = co_await filesystem.read_directory(kRootInode, cookie, 256);
    if (!page.ok()) co_return page.error().message;
    for (const protocol::Dentry& entry : page->entries) {
      cookie = entry.cookie;
      if (!inodes.contains(entry.attributes.inode)) continue;
      protocol::RemoveRequest request;
      request.parent = kRootInode;
      request.name = entry.name;
      const Result<void> removed = co_await filesystem.remove(std::move(request));
      if (!removed.ok()) co_return entry.name + " is not removed: " + removed.error().message;
    }
    if (page->end) co_return std::string();
  }
}

}  // namespace mendfs::sim
