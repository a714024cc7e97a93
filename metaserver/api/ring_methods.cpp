#include "metaserver/api/ring_methods.h"

#include <fmt/format.h>

#include <utility>

#include "protocol/control/method_adder.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {

using rpc::Value;

void RingMethods::add_to(rpc::MethodTable& methods) {
  const auto add = protocol::method_adder(methods, this);
  add("ring.declare_lost", "b:i",
      "ring.declare_lost(group): gives up the blocks of one placement group (as in ring.status()['lists']) that no "
      "server has "
      "any more: they read as errors instead of waiting. Only when every replica has answered and none is complete. "
      "Example: "
      "ring.declare_lost(2) -> True",
      &RingMethods::declare_lost);
  add("ring.announce", "b:s",
      "ring.announce(address): a dataserver says that it is there. If its store is of this cluster, it is called "
      "there from now on. Example: ring.announce('127.0.0.1:2222') -> True",
      &RingMethods::announce);
  add("ring.waits_for_disk", "b:sis",
      "ring.waits_for_disk(cluster, id, sentence): a dataserver says that its disk keeps it from answering. Example: "
      "ring.waits_for_disk(ring.status()['cluster'], 2, 'it waits for its disk (/srv/disk2)') -> True",
      &RingMethods::waits_for_disk);
  add("ring.move_server", "b:is",
      "ring.move_server(id, address): the dataserver with this ID is at another address from now on. It must answer "
      "there, with its store or an empty one. Example: ring.move_server(2, 'd7:2222') -> True",
      &RingMethods::move_server);
  add("ring.accept_old_metadata", "b:",
      "ring.accept_old_metadata(): after the metaserver's directory was restored from a backup, if not all dataservers "
      "can answer: go on with what half of them know. Metadata operations since the backup are lost. Example: "
      "ring.accept_old_metadata() -> True",
      &RingMethods::accept_old_metadata);
}

Task<Result<Value>> RingMethods::declare_lost(Parameters parameters) {
  MENDFS_CO_TRY(const std::uint64_t slot, rpc::as_integer(parameters, 0, "placement group"));
  if (slot > UINT32_MAX)
    co_return Error{ErrorCode::InvalidArgument, fmt::format("there is no placement group {}", slot)};
  std::vector<Range> ranges{Range{static_cast<Slot>(slot)}};
  MENDFS_CO_TRY_VOID(co_await lost_.declare(std::move(ranges)));
  co_return Value(true);
}

Task<Result<Value>> RingMethods::announce(Parameters parameters) {
  MENDFS_CO_TRY(const std::string text, rpc::as_text(parameters, 0, "address"));
  MENDFS_CO_TRY(const Address address, parse_address(text));
  MENDFS_CO_TRY_VOID(co_await slot_mover_.announced(to_string(address)));
  co_return Value(true);
}

Task<Result<Value>> RingMethods::waits_for_disk(Parameters parameters) {
  constexpr std::size_t kSentenceSizeMax = 8192;
  MENDFS_CO_TRY(const std::string cluster, rpc::as_text(parameters, 0, "cluster"));
  MENDFS_CO_TRY(const std::uint64_t slot, rpc::as_integer(parameters, 1, "server ID"));
  MENDFS_CO_TRY(std::string sentence, rpc::as_text(parameters, 2, "sentence"));
  if (sentence.empty() || sentence.size() > kSentenceSizeMax)
    co_return Error{ErrorCode::InvalidArgument, fmt::format("the sentence must have 1 to {} bytes", kSentenceSizeMax)};
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  if (!ring || to_string(ring->cluster.cluster) != cluster || slot >= ring->slots.size())
    co_return Error{ErrorCode::InvalidArgument, "this filesystem has no such dataserver"};
  leading_.map.watch()->heard_of_disk_wait(static_cast<Slot>(slot), std::move(sentence), leading_.loop.now());
  co_return Value(true);
}

Task<Result<Value>> RingMethods::move_server(Parameters parameters) {
  MENDFS_CO_TRY(const std::uint64_t slot, rpc::as_integer(parameters, 0, "server ID"));
  MENDFS_CO_TRY(const std::string text, rpc::as_text(parameters, 1, "address"));
  MENDFS_CO_TRY(const Address address, parse_address(text));
  if (slot >= protocol::kAnySlot)
    co_return Error{ErrorCode::InvalidArgument, fmt::format("there is no dataserver {}", slot)};
  MENDFS_CO_TRY_VOID(co_await slot_mover_.move(static_cast<Slot>(slot), to_string(address)));
  co_return Value(true);
}

Task<Result<Value>> RingMethods::accept_old_metadata(Parameters) {
  MENDFS_CO_TRY_VOID(co_await restorer_.accept_old_metadata());
  co_return Value(true);
}

}  // namespace mendfs::metaserver
