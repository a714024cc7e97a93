#include "metaserver/api/server_methods.h"

#include <algorithm>
#include <set>
#include <utility>

#include "answers/files.h"
#include "env/network.h"
#include "metaserver/placement/own_settings.h"
#include "protocol/control/method_adder.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

Result<Slot> slot_in(const std::vector<rpc::Value>& parameters) {
  MENDFS_TRY(const std::uint64_t slot, rpc::as_integer(parameters, 0, "server ID"));
  return static_cast<Slot>(std::min<std::uint64_t>(slot, UINT32_MAX));
}

/// Takes a struct of settings by name, each a number or a boolean. A boolean without a struct is the audit.
Result<SettingValues> setting_values_in(const rpc::Value& parameter) {
  rpc::Struct members;
  if (const rpc::Struct* named = parameter.get<rpc::Struct>()) {
    members = *named;
  } else {
    if (parameter.get<bool>() == nullptr) return Error{ErrorCode::InvalidArgument, "audit is true or false"};
    members.emplace("audit", parameter);
  }
  SettingValues values;
  for (const auto& [name, value] : members) {
    const bool* const flag = value.get<bool>();
    const Result<std::uint64_t> number = rpc::from_value<std::uint64_t>(value);
    if (flag == nullptr && !number.ok())
      return Error{ErrorCode::InvalidArgument, "each setting is a number, or true or false"};
    values[name] = flag != nullptr ? static_cast<std::uint64_t>(*flag) : *number;
  }
  return values;
}

/// One slot, or a list of them. Ascending, and each once.
Result<std::vector<Slot>> slots_in(const std::vector<rpc::Value>& parameters) {
  const rpc::Array* listed = parameters.empty() ? nullptr : parameters[0].get<rpc::Array>();
  std::set<Slot> slots;
  for (const rpc::Value& value : listed == nullptr ? parameters : *listed) {
    MENDFS_TRY(const Slot slot, slot_in({value}));
    slots.insert(slot);
  }
  if (slots.empty()) return Error{ErrorCode::InvalidArgument, "name a dataserver: mend server list shows all of them"};
  return std::vector<Slot>(slots.begin(), slots.end());
}

Result<std::string> address_in(const std::vector<rpc::Value>& parameters, std::size_t index) {
  MENDFS_TRY(const std::string text, rpc::as_text(parameters, index, "address"));
  MENDFS_TRY(const Address address, parse_address(text));
  return to_string(address);
}

}  // namespace

void ServerMethods::add_to(rpc::MethodTable& methods) {
  const auto add = protocol::method_adder(methods, this);
  add("ring.add_server", "i:s",
      "ring.add_server(address): a dataserver that was started with --join joins: new files use it at once. Answers "
      "its "
      "number. Example: ring.add_server('d5:2222') -> 5",
      &ServerMethods::add_server);
  add("ring.drain_server", "b:i,b:A",
      "ring.drain_server(id): others get the blocks of this dataserver, and then it leaves for good. Of a list of "
      "IDs all are drained, or none if the others lack the space. Example: ring.drain_server(2) -> True",
      &ServerMethods::drain_server);
  add("ring.keep_server", "b:i,b:A",
      "ring.keep_server(id): ends ring.drain_server, also for a list of IDs. Example: ring.keep_server(2) -> True",
      &ServerMethods::keep_server);
  add("ring.replace_server", "i:is",
      "ring.replace_server(id, address): a dataserver that was started with --join takes the place of this one, "
      "which "
      "may be dead. Answers its number. Example: ring.replace_server(3, 'd7:2222') -> 5",
      &ServerMethods::replace_server);
  add("ns.set_redundancy", "S:siii,S:6iii,S:siiii,S:6iiii,S:siiiib,S:6iiiib,S:siiiiS,S:6iiiiS",
      "ns.set_redundancy(path, copies, write_min, block_size[, stripe_size[, audit]]): how files in this folder are "
      "kept; 0 for a number: as it is. In place of audit, a struct can name settings, such as {'audit': 0}. What is "
      "there already is migrated: 'following' folders have files that are still kept as before, and those in 'waiting' "
      "could not be migrated yet. Example: ns.set_redundancy('/thesis', 3, 2, 0) -> {'copies': 3, 'write_min': 2, "
      "'block_size': 512, 'survives': 'survives the loss of 2 hosts for reading, 1 for writing', 'warning': '', "
      "'following': 1, "
      "'waiting': [{'path': '/thesis/log', 'reason': 'it is open for writing'}]}",
      &ServerMethods::set_redundancy);
  add("settings.list", "S:,S:s",
      "settings.list([next]): a page of the folders with settings of their own, beginning with the root. Call it again "
      "with 'next' until that is empty. Example: settings.list() -> {'folders': [{'path': '/scratch', 'copies': 1, "
      "'write_min': 1, 'block_size': 4096, 'stripe_size': 4194304, 'audit': False, 'trash_seconds': 0}], 'next': ''}",
      &ServerMethods::list_settings);
}

Task<Result<rpc::Value>> ServerMethods::add_server(Parameters parameters) {
  MENDFS_CO_TRY(std::string address, address_in(parameters, 0));
  MENDFS_CO_TRY(const Slot slot, co_await servers_.add(std::move(address)));
  co_return rpc::Value(slot);
}

Task<Result<rpc::Value>> ServerMethods::drain_server(Parameters parameters) {
  MENDFS_CO_TRY(std::vector<Slot> slots, slots_in(parameters));
  MENDFS_CO_TRY_VOID(co_await servers_.drain(std::move(slots)));
  co_return rpc::Value(true);
}

Task<Result<rpc::Value>> ServerMethods::keep_server(Parameters parameters) {
  MENDFS_CO_TRY(std::vector<Slot> slots, slots_in(parameters));
  MENDFS_CO_TRY_VOID(co_await servers_.keep(std::move(slots)));
  co_return rpc::Value(true);
}

Task<Result<rpc::Value>> ServerMethods::replace_server(Parameters parameters) {
  MENDFS_CO_TRY(const Slot slot, slot_in(parameters));
  MENDFS_CO_TRY(std::string address, address_in(parameters, 1));
  MENDFS_CO_TRY(const Slot heir, co_await servers_.replace(slot, std::move(address)));
  co_return rpc::Value(heir);
}

Task<Result<rpc::Value>> ServerMethods::list_settings(Parameters parameters) {
  InodeNumber after = 0;
  if (!parameters.empty()) {
    MENDFS_CO_TRY(after, rpc::as_integer(parameters, 0, "next"));
  }
  MENDFS_CO_TRY(const answers::OwnSettingsPage page, co_await list_own_settings(leading_, after));
  co_return rpc::to_value(page);
}

Task<Result<rpc::Value>> ServerMethods::set_redundancy(Parameters parameters) {
  MENDFS_CO_TRY(const std::string path, rpc::as_text(parameters, 0, "path"));
  RedundancyKeeper::Wanted wanted;
  MENDFS_CO_TRY(const std::uint64_t copies, rpc::as_integer(parameters, 1, "copies"));
  MENDFS_CO_TRY(const std::uint64_t write_min, rpc::as_integer(parameters, 2, "write_min"));
  MENDFS_CO_TRY(const std::uint64_t block_size, rpc::as_integer(parameters, 3, "block_size"));
  if (copies != 0) wanted.copy_count = copies;
  if (write_min != 0) wanted.write_min = write_min;
  if (block_size != 0) wanted.block_size = block_size;
  if (parameters.size() > 4) {
    MENDFS_CO_TRY(const std::uint64_t stripe_size, rpc::as_integer(parameters, 4, "stripe_size"));
    if (stripe_size != 0) wanted.stripe_size = stripe_size;
  }
  if (parameters.size() > 5) {
    MENDFS_CO_TRY(wanted.inherited, setting_values_in(parameters[5]));
  }
  const bool is_question =
      copies == 0 && write_min == 0 && block_size == 0 && !wanted.stripe_size && wanted.inherited.empty();
  MENDFS_CO_TRY(const protocol::Attributes found, leading_.names.resolve(path));
  Result<StorageSetting> redundancy = redundancy_.of(found.inode);
  if (!is_question) MENDFS_CO_TRY_VOID(leading_.read_only.check());
  if (!is_question) redundancy = co_await redundancy_.set(found.inode, std::move(wanted));
  if (!redundancy.ok()) co_return redundancy.error();
  MENDFS_CO_TRY(const Follower::Left left, co_await follower_.left_in(found.inode));
  MENDFS_CO_TRY(const Protection protection, redundancy_.protection_by(*redundancy));
  answers::Redundancy out;
  out.copies = redundancy->copy_count;
  out.write_min = redundancy->write_min;
  out.block_size = redundancy->block_size;
  out.stripe_size = static_cast<std::uint32_t>(redundancy->stripe_size());
  out.inherited = redundancy->inherited;
  out.survives = protection.survives;
  out.warning = protection.warning;
  out.following = left.folder_count;
  for (const Follower::Left::File& file : left.files) out.waiting.push_back({file.path, file.reason});
  co_return rpc::to_value(out);
}

}  // namespace mendfs::metaserver
