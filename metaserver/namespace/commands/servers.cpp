// The dataservers of the filesystem: they join, are emptied, and leave for good.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/cluster.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/rings.h"

namespace mendfs::metaserver {

Result<ClusterRecord> load_cluster(State& state) {
  MENDFS_TRY(std::optional<ClusterRecord> cluster, state.get_record<ClusterRecord>(keys::cluster()));
  if (!cluster) return Error{ErrorCode::Unavailable, "no filesystem was made yet"};
  return std::move(*cluster);
}

Result<void> check_server(const ClusterRecord& cluster, Slot slot) {
  if (slot < cluster.addresses.size() && !cluster.addresses[slot].empty()) return {};
  return Error{ErrorCode::InvalidArgument, fmt::format("there is no dataserver {}", slot)};
}

Slot add_server(State& state, ClusterRecord& cluster, const NewSlot& server, const Generation& born) {
  const Slot slot = static_cast<Slot>(cluster.addresses.size());
  cluster.addresses.push_back(server.address);
  SlotRecord record;
  record.generation = server.generation;
  record.born_generation = born;
  record.location = server.location;
  state.put_record(keys::slot(slot), record);
  state.put_record(keys::cluster(), cluster);
  return slot;
}

Result<void> keep_former_address(State& state, Slot slot, const std::string& address) {
  MENDFS_TRY(std::optional<FormerAddresses> former, state.get_record<FormerAddresses>(keys::former_addresses(slot)));
  if (!former) former.emplace();
  std::erase(former->addresses, address);
  former->addresses.push_back(address);
  if (former->addresses.size() > FormerAddresses::kCountMax) former->addresses.erase(former->addresses.begin());
  state.put_record(keys::former_addresses(slot), *former);
  return {};
}

std::uint64_t next_term(Counters& counters) { return counters.epoch << kEpochShift | ++counters.terms_made; }

Body apply_body(Context& context, const AddServer& command) {
  MENDFS_TRY(ClusterRecord cluster, load_cluster(context.state));
  const std::vector<std::string>& known = cluster.addresses;
  if (std::find(known.begin(), known.end(), command.server.address) != known.end())
    return Error{ErrorCode::Exists, command.server.address + " is a dataserver of this filesystem already"};
  MENDFS_TRY_VOID(keep_first_ring(context.state));
  return pack(SlotReply{add_server(context.state, cluster, command.server, {})});
}

Body apply_body(Context& context, const SetLeaving& command) {
  MENDFS_TRY(const ClusterRecord cluster, load_cluster(context.state));
  MENDFS_TRY_VOID(check_server(cluster, command.slot));
  if (command.is_leaving)
    context.state.put_record(keys::leaving(command.slot), LeavingRecord{command.heir});
  else
    context.state.remove(keys::leaving(command.slot));
  return done();
}

Body apply_body(Context& context, const SetManyLeaving& command) {
  for (const SetLeaving& server : command.servers) MENDFS_TRY_VOID(apply_body(context, server));
  return done();
}

Body apply_body(Context& context, const RemoveServer& command) {
  MENDFS_TRY(ClusterRecord cluster, load_cluster(context.state));
  MENDFS_TRY_VOID(check_server(cluster, command.slot));
  MENDFS_TRY(const HolderTable lists, load_lists(context.state));
  if (!lists.ranges_of(command.slot).empty())
    return Error{ErrorCode::Refused, fmt::format("dataserver {} still holds blocks", command.slot)};
  MENDFS_TRY_VOID(keep_first_ring(context.state));
  MENDFS_TRY_VOID(keep_former_address(context.state, command.slot, std::exchange(cluster.addresses[command.slot], {})));
  context.state.put_record(keys::cluster(), cluster);
  context.state.remove(keys::leaving(command.slot));
  return done();
}

}  // namespace mendfs::metaserver
