#include "dataserver/service/rescue_methods.h"

#include <chrono>
#include <utility>
#include <vector>

#include "dataserver/service/adoption.h"
#include "dataserver/service/obedience.h"
#include "env/addresses.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/meta/metaservers.h"

namespace mendfs::dataserver {
namespace {

constexpr auto kAskAboutCopiesEvery = std::chrono::seconds(5);

}  // namespace

template <class Request>
void RescueMethods::add_method(rpc::MethodTable& table, const char* help) {
  table.add_packed(Request::kMethod, help, [this](std::string packed) { return answer<Request>(std::move(packed)); });
}

void RescueMethods::add_methods(rpc::MethodTable& table) {
  add_method<protocol::ListRescueRequest>(table, "For metaservers: the metadata backups of the metadata on this disk.");
  add_method<protocol::AppendRescueRequest>(table, "For metaservers: the next changes for a metadata backup.");
  add_method<protocol::FillRescueRequest>(table, "For metaservers: the next bytes of a metadata backup's export.");
  add_method<protocol::DropRescueRequest>(table, "For metaservers: deletes a metadata backup.");
  add_method<protocol::ReadRescueRequest>(table, "For metaservers: bytes of a metadata backup.");
}

template <class Request>
Task<std::string> RescueMethods::answer(std::string packed) {
  Result<Request> request = unpack<Request>(packed);
  if (!request.ok()) co_return protocol::pack_control_reply(Result<typename Request::Reply>(request.error()));
  const Mutex::Lock turn = co_await turn_.lock();
  const Result<typename Request::Reply> reply = co_await handle(std::move(*request));
  co_return protocol::pack_control_reply(reply);
}

Result<void> RescueMethods::check_caller(const Uuid& start) const {
  const store::Superblock& superblock = store_.superblock();
  if (superblock.leader.start.is_zero() || has_left(superblock))
    return Error{ErrorCode::Unavailable, "it takes no metadata backup now"};
  return check_leader(superblock, start);
}

protocol::RescueCopies RescueMethods::listed() const { return {store_.superblock().cluster, copies_.list()}; }

Task<Result<protocol::RescueCopies>> RescueMethods::handle(protocol::ListRescueRequest /*request*/) {
  co_return listed();
}

Task<Result<protocol::RescueCopies>> RescueMethods::handle(protocol::AppendRescueRequest request) {
  MENDFS_CO_TRY_VOID(check_caller(request.start));
  MENDFS_CO_TRY(const store::StoreSpace space, store_.space());
  MENDFS_CO_TRY_VOID(co_await copies_.append(std::move(request.batch), space.free_bytes));
  co_return listed();
}

Task<Result<protocol::RescueCopies>> RescueMethods::handle(protocol::FillRescueRequest request) {
  MENDFS_CO_TRY_VOID(check_caller(request.start));
  MENDFS_CO_TRY(const store::StoreSpace space, store_.space());
  MENDFS_CO_TRY_VOID(co_await copies_.fill(std::move(request), space.free_bytes));
  co_return listed();
}

Task<Result<protocol::RescueCopies>> RescueMethods::handle(protocol::DropRescueRequest request) {
  MENDFS_CO_TRY_VOID(check_caller(request.start));
  copies_.drop(request.copy);
  // After the last one, the disk may be taken away. Before that, the next changes must not wait for a large file to go.
  if (copies_.list().empty()) co_await copies_.until_removed();
  co_return listed();
}

Task<Result<protocol::ReadRescueReply>> RescueMethods::handle(protocol::ReadRescueRequest request) {
  protocol::ReadRescueReply reply;
  MENDFS_CO_TRY(reply.bytes, co_await copies_.read(request.copy, request.of_log, request.offset));
  co_return reply;
}

Task<void> RescueMethods::run() {
  {
    const Mutex::Lock turn = co_await turn_.lock();
    const Result<void> loaded = co_await copies_.load();
    if (!loaded.ok()) env_.log.warn("the metadata backups cannot be read error=\"{}\"", loaded.error().message);
  }
  while (!has_left(store_.superblock())) co_await sleep_for(env_.loop, timing::kHeartbeatEvery);
  for (bool has_warned = false;; has_warned = true) {
    co_await drop_needless();
    if (copies_.list().empty()) co_return;
    if (!has_warned)
      env_.log.warn(
          "this dataserver has left, and still has a metadata backup with the users' secret keys. Leave it running: it "
          "deletes its folder metadata as soon as the leader confirms that the copy is not needed");
    co_await sleep_for(env_.loop, kAskAboutCopiesEvery);
  }
}

/// The leader no longer calls a dataserver that has left, so the dataserver has to ask. Without an answer a copy stays.
Task<void> RescueMethods::drop_needless() {
  const std::vector<protocol::RescueCopy> all = copies_.list();
  Result<std::vector<Address>> addresses = parse_addresses(store_.superblock().metaserver);
  if (all.empty() || !addresses.ok() || addresses->empty()) co_return;
  const std::string cluster = to_string(store_.superblock().cluster);
  protocol::Metaservers metaservers(env_.loop, env_.network, std::move(*addresses));
  metaservers.set_cluster(cluster);
  for (const protocol::RescueCopy& copy : all) {
    std::vector<rpc::Value> parameters{cluster, std::to_string(copy.end.epoch), to_string(copy.end.start),
                                       std::to_string(copy.end.index)};
    const Result<rpc::Value> is_needed =
        co_await metaservers.call("checkpoint.needs_backup", std::move(parameters), timing::kHeartbeatTimeout);
    if (!is_needed.ok() || *is_needed != rpc::Value(false)) continue;
    const Mutex::Lock turn = co_await turn_.lock();
    copies_.drop(copy.id);
    co_await copies_.until_removed();
    env_.log.info("an automatic metadata backup is deleted, since this dataserver has left copy={:016x}", copy.id);
  }
}

void RescueMethods::scrub(std::uint64_t bytes_per_second) {
  if (!scrubbing_.is_locked()) scope_.spawn(scrub_copies(bytes_per_second));
}

Task<void> RescueMethods::scrub_copies(std::uint64_t bytes_per_second) {
  const Mutex::Lock lock = co_await scrubbing_.lock();
  co_await copies_.scrub(bytes_per_second);
}

}  // namespace mendfs::dataserver
