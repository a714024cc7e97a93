#include "dataserver/service/node_methods.h"

#include <fmt/core.h>

#include <optional>
#include <utility>
#include <vector>

#include "base/text.h"
#include "rpc/answer.h"

namespace mendfs::dataserver {
namespace {

double seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

answers::RebuildProgress describe(const protocol::RangeProgress& progress) {
  answers::RebuildProgress range;
  range.range = static_cast<std::uint32_t>(progress.range);
  range.complete = progress.complete;
  range.no_source = progress.no_source;
  range.blocks_left = progress.blocks_left;
  range.blocks_per_second = progress.blocks_per_second;
  if (!progress.complete && progress.blocks_per_second > 0)
    range.seconds_left = progress.blocks_left / progress.blocks_per_second;
  return range;
}

/// Returns nothing for a dataserver that joins and has not been given a number yet.
std::optional<Slot> index_of(const store::Superblock& superblock, const OwnLine& line) {
  const Slot index = identity_of(superblock, line).index;
  return index == protocol::kAnySlot ? std::nullopt : std::optional(index);
}

}  // namespace

answers::DataserverIdentity describe_identity(const store::Superblock& superblock, const OwnLine& line,
                                              const StorePlace& place) {
  answers::DataserverIdentity members;
  members.program = "dataserver";
  members.protocol_version = std::uint32_t{level_in_use()};
  members.version = own_release().version;
  members.index = index_of(superblock, line);
  members.slot_count = line.slot_count;
  members.generation = to_string(superblock.generation);
  members.adopted = superblock.adopted;
  if (!place.directory.empty()) members.directory = as_one_line(place.directory);
  if (!place.unit.empty()) members.unit = place.unit;
  if (!superblock.adopted) return members;
  answers::Membership& membership = members.membership.emplace();
  membership.cluster = to_string(superblock.cluster);
  membership.ring = superblock.ring;
  membership.slot = superblock.slot;
  membership.metaserver = superblock.metaserver.substr(0, superblock.metaserver.find(','));
  membership.metaservers = superblock.metaserver;
  membership.addresses = superblock.addresses;
  return members;
}

NodeMethods::NodeMethods(Env& env, store::BlockStore& store, replication::Replica& replica, rebuild::Rebuild& rebuild,
                         const Control& control)
    : env_(env), store_(store), replica_(replica), rebuild_(rebuild), control_(control), started_(env.loop.now()) {}

void NodeMethods::add_methods(rpc::MethodTable& table) {
  table.add(
      {"node.identity", "S:",
       "Who this dataserver is: index and slot_count of its command line; whether it is adopted, and then its "
       "cluster, `ring`, server ID (`slot`), metaserver and the addresses of all dataservers; its store's generation.",
       [this](std::vector<rpc::Value>) { return identity(); }, Rights::Status});
  table.add({"node.status", "S:",
             "node.identity, and how it goes: state (waiting: for a metaserver; rebuilding; serving; left: for good), "
             "term, takes_writes, blocks stored, repaired, found damaged and not repaired, writes_blocked on which "
             "dataserver for how long, space, the time of its clock, `ranges` as in rebuild.status.",
             [this](std::vector<rpc::Value>) { return status(); }, Rights::Status});
  table.add({"rebuild.status", "A:",
             "For each placement group of this dataserver: blocks, complete or not, blocks_left, blocks_per_second, "
             "seconds_left; no_source: no other replica has all of it either.",
             [this](std::vector<rpc::Value>) { return rebuild_status(); }, Rights::Status});
}

Task<Result<rpc::Value>> NodeMethods::identity() const { co_return rpc::to_value(identity_struct()); }

answers::DataserverIdentity NodeMethods::identity_struct() const {
  return describe_identity(store_.superblock(), control_.line(), control_.place());
}

Task<Result<rpc::Value>> NodeMethods::status() const {
  MENDFS_CO_TRY(const answers::DataserverStatus members, status_struct());
  co_return rpc::to_value(members);
}

Result<answers::DataserverStatus> NodeMethods::status_struct() const {
  const replication::ReplicaStatus replica = replica_.status();
  answers::DataserverStatus members;
  members.identity = identity_struct();
  members.state = state();
  members.uptime_seconds = seconds(env_.loop.now() - started_);
  if (control_.heard()) members.metaserver_heard_seconds_ago = seconds(env_.loop.now() - *control_.heard());
  members.term = store_.superblock().term_confirmed;
  members.takes_writes = replica.takes_writes;
  members.writes_blocked = replica.writes_blocked;
  if (replica.writes_blocked > 0) {
    members.blocked_on = replica.blocked_on;
    members.blocked_seconds = static_cast<double>(replica.blocked_ms) / 1000;
  }
  members.blocks_mended = replica.blocks_mended;
  members.blocks_found_damaged = replica_.events().found();
  members.blocks_not_mended = replica_.events().given_up();
  members.time_ns = env_.loop.wall_now();
  members.ranges = ranges_array();
  MENDFS_TRY(const store::StoreSpace space, store_.space());
  members.blocks = space.block_count;
  members.total_bytes = space.total_bytes;
  members.free_bytes = space.free_bytes;
  members.live_bytes = space.live_bytes;
  members.stored_bytes = space.stored_bytes;
  const store::DiskTimes disk = store_.disk_times();
  members.disk_requests = disk.requests;
  members.disk_busy_seconds = std::chrono::duration<double>(disk.busy).count();
  members.disk_waiting_seconds = std::chrono::duration<double>(disk.oldest).count();
  return members;
}

Task<Result<rpc::Value>> NodeMethods::rebuild_status() const { co_return rpc::to_value(ranges_array()); }

std::vector<answers::RebuildProgress> NodeMethods::ranges_array() const {
  std::vector<answers::RebuildProgress> ranges;
  for (const protocol::RangeProgress& progress : rebuild_.progress()) {
    answers::RebuildProgress range = describe(progress);
    range.blocks = store_.block_count(progress.range);
    ranges.push_back(range);
  }
  return ranges;
}

const char* NodeMethods::state() const {
  if (!store_.superblock().adopted) return "waiting";
  if (has_left(store_.superblock())) return "left";
  for (const protocol::RangeProgress& progress : rebuild_.progress())
    if (!progress.complete) return "rebuilding";
  return "serving";
}

std::string NodeMethods::health() const {
  const std::optional<Slot> number = index_of(store_.superblock(), control_.line());
  return fmt::format("{{\"program\": \"dataserver\", \"index\": {}, \"state\": \"{}\", \"takes_writes\": {}}}\n",
                     number ? std::to_string(*number) : "null", state(), replica_.status().takes_writes);
}

}  // namespace mendfs::dataserver
