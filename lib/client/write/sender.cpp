#include "client/write/sender.h"

#include <algorithm>
#include <string>
#include <utility>

#include "answers/space_status.h"
#include "base/rare.h"
#include "client/base/retry.h"
#include "protocol/common/timing.h"
#include "rpc/answer.h"
#include "rpc/client.h"

namespace mendfs::client {
namespace {

constexpr auto kSpaceAskEvery = std::chrono::seconds(2);
/// A move off a full dataserver can take hours, and frees nothing until it is done. A purge has no such limit, since it
/// ends at the latest when the trash is empty.
constexpr auto kMoveWaitMax = std::chrono::minutes(5);

/// Why it is not to be sent any more.
std::optional<Error> end_of(const Delivery& delivery, const Retry& retry) {
  const FileWrites& writes = delivery.file->writes();
  if (writes.give_up_count() != delivery.give_up_count) return Error{ErrorCode::Io, "given up"};
  if (writes.move_count() != delivery.move_count) return Error{ErrorCode::Stale, "the file was moved"};
  if (!retry.is_over()) return std::nullopt;
  return retry.error("not delivered in time", delivery.full_since ? ErrorCode::NoSpace : ErrorCode::Io);
}

Error other_layers() { return {ErrorCode::Stale, "the file has other layers"}; }

bool lacks_space(ErrorCode code) { return code == ErrorCode::NoSpace || code == ErrorCode::PartlyStored; }

void record_failure(Delivery& delivery, Retry& retry, const Error& error) {
  const ErrorCode code = error.code;
  retry.failed(error.message);
  delivery.request.retry = true;
  if (code != ErrorCode::NoSpace) delivery.may_be_stored = true;
  if (!lacks_space(code)) delivery.full_since.reset();
}

}  // namespace

Delivery::Delivery(File written, Outgoing outgoing)
    : file(std::move(written)),
      range(outgoing.range),
      message(std::move(outgoing.message)),
      give_up_count(file->writes().give_up_count()),
      move_count(file->writes().move_count()) {
  request.id = outgoing.id;
  request.file = file->ref_to_write();
  request.parts = message.parts;
  // Holders answer a first write that comes directly without a sync.
  const bool may_go_unsynced = outgoing.is_first && outgoing.promise;
  request.durable = !may_go_unsynced && (outgoing.is_for_fsync || file->writes().expects_fsync());
  request.is_first = outgoing.is_first;
}

std::shared_ptr<DirectWrite> Sender::send_directly(const OpenFile& file, const std::vector<Outgoing>& messages) {
  protocol::DirectWriteRequest common;
  common.id = messages.front().id;
  common.answered_below = answered_below();
  common.file = file.ref_to_write();
  common.is_first = messages.front().is_first;
  auto direct = std::make_shared<DirectWrite>(loop_, servers_, std::move(common));
  bool is_used = false;
  for (const Outgoing& outgoing : messages) {
    if (!outgoing.promise || !are_all_up(outgoing.range)) continue;
    if (!outgoing.is_first && !DirectWrite::is_fit(outgoing.message, file.layout())) continue;
    // With a new list a new term begins: an older version was promised by the primary before it.
    const HolderList& holders = *servers_.find(outgoing.range);
    if (outgoing.promise->version.term < holders.number) continue;
    direct->add(holders, *outgoing.promise, outgoing.message);
    is_used = true;
  }
  if (!is_used) return nullptr;
  const Duration limit = attempt_limit(timing::kWriteResendAfter, timeout_, Duration::zero());
  direct->send(&on_all_copies_, loop_.now() + limit);
  return direct;
}

Task<Result<protocol::WriteReply>> Sender::send(Delivery* delivery, std::shared_ptr<DirectWrite> direct) {
  const OpenFile& file = *delivery->file;
  protocol::WriteRequest& request = delivery->request;
  const Range range = delivery->range;
  std::uint64_t list_number = 0;
  std::vector<protocol::Channel::Use> watched;
  Retry retry(loop_, &waits_, "write", file.inode, timeout_,
              [this, range](const std::string& reason) { return servers_.blame(servers_.slots_of(range), reason); });
  if (direct && direct->has(range)) {
    Result<protocol::WriteReply> reply = co_await direct->answer(range);
    record_direct(delivery, direct->holders(range), reply);
    if (reply) co_return reply;
  }
  // It may have got its id in the new session, and its layers before the file had a mark there.
  for (bool was_unmarked = false;;) {
    if (std::optional<Error> end = end_of(*delivery, retry)) co_return *std::move(end);
    if (file.session() != meta_.session()) {
      was_unmarked = true;
      co_await await_new_session(delivery->file, &retry);
      continue;
    }
    const bool is_new_session = request.id.session != meta_.session();
    // A snapshot may have got the old top meanwhile, and its holders may have no seal yet.
    if ((std::exchange(was_unmarked, false) || is_new_session) && !request.file.has_same_layers(file.ref()))
      co_return other_layers();
    if (is_new_session) begin_anew(&request);
    if (servers_.has_ended(range)) co_return co_await find_new_place(delivery);
    const HolderList* holders = servers_.find(range);
    // The primary waits for the other holders. To say which of them is away, the mount has to ping them, too.
    if (holders != nullptr) watched = servers_.use(*holders);
    if (holders == nullptr || servers_.is_down(holders->primary())) {
      co_await servers_.await_primary(range);
      continue;
    }
    // A new primary is ready soon.
    if (std::exchange(list_number, holders->number) != holders->number) retry.worked();
    request.answered_below = answered_below();
    protocol::WriteRequest copy = request;
    std::vector<Buffer> data = delivery->message.data;
    auto answer = co_await servers_.call(holders->primary(), std::move(copy), std::move(data),
                                         retry.deadline(timing::kWriteResendAfter));
    if (answer) co_return std::move(answer->reply);
    record_failure(*delivery, retry, answer.error());
    const Time next_attempt = retry.end_of_pause();
    switch (answer.code()) {
      case ErrorCode::Unavailable:
      case ErrorCode::OutcomeUnknown:
      case ErrorCode::Corruption:
        break;
      case ErrorCode::Refused:
        meta_.hear_of_fence(request.id.session);
        break;
      case ErrorCode::Stale:
      case ErrorCode::StaleHandle: {
        // Cut, moved or deleted: of a move long ago, a server may know no more than that the bytes are gone.
        MENDFS_CO_TRY_VOID(co_await inodes_.refresh_uncut(delivery->file));
        if (file.writes().move_count() != delivery->move_count) continue;
        if (!request.file.has_same_layers(file.ref())) co_return other_layers();
        if (answer.code() != ErrorCode::Stale || file.attributes().cuts != request.file.cuts) co_return answer.error();
        request.file.epoch = file.mark_epoch();
        break;
      }
      default:
        if (!lacks_space(answer.code())) co_return answer.error();
        if (co_await is_full(delivery)) co_return Error{ErrorCode::NoSpace, answer.error().message};
    }
    co_await sleep_until(loop_, next_attempt);
  }
}

void Sender::record_direct(Delivery* delivery, const HolderList& holders, const Result<protocol::WriteReply>& reply) {
  protocol::WriteRequest& request = delivery->request;
  if (reply) {
    on_all_copies_[holders.primary()].push_back({request.id.sequence, delivery->range, holders.number});
    return;
  }
  request.was_direct = true;
  request.retry = reply.code() == ErrorCode::OutcomeUnknown;
  delivery->may_be_stored = true;
}

/// Whether bytes of the file may still be written in the new session is being looked up.
Task<void> Sender::await_new_session(File file, Retry* retry) {
  retry->failed("the session is being renewed");
  auto changed = file->changed.next();
  (void)co_await changed.until(loop_.now() + timing::kRetryBackoffMax);
}

/// The ring of the message has ended, so the file was moved or deleted. Returns why it is not sent any more.
Task<Error> Sender::find_new_place(const Delivery* delivery) {
  rare_branch<"mount: a write finds that its ring has ended">();
  MENDFS_CO_TRY_VOID(co_await inodes_.refresh_uncut(delivery->file));
  if (delivery->file->writes().move_count() != delivery->move_count)
    co_return Error{ErrorCode::Stale, "the file was moved"};
  co_return Error{ErrorCode::StaleHandle, "the file is gone"};
}

/// Under a new session it is another write.
void Sender::begin_anew(protocol::WriteRequest* request) {
  rare_branch<"mount: a write goes on under a new session">();
  unanswered_.erase(unanswered_.find(request->id.sequence));
  request->id = new_id();
  unanswered_.insert(request->id.sequence);
  request->retry = false;
}

/// It was refused for want of space. Whether none is to be expected any more.
Task<bool> Sender::is_full(Delivery* delivery) {
  const Range range = delivery->range;
  const Time now = loop_.now();
  if (!delivery->full_since) delivery->full_since = now;
  const Duration waited = now - *delivery->full_since;
  // Whoever renames files all the time must not keep the others waiting for ever.
  const bool is_late = full_disks_.refuse(range, now) || waited >= timing::kSpaceWaitMax;
  const bool gives_up = is_late && !full_disks_.is_being_freed(range, now);
  if (gives_up || now >= space_asked_at_[range] + kSpaceAskEvery) {
    space_asked_at_[range] = now;
    const bool is_being_freed = co_await is_space_being_freed(range, waited);
    if (is_being_freed) full_disks_.hear_of_freeing(range, loop_.now());
  }
  co_return is_late && !full_disks_.is_being_freed(range, loop_.now());
}

/// Without a leader nothing is purged yet, so silence counts as yes. A refusal counts as no.
Task<bool> Sender::is_space_being_freed(Range range, Duration waited) {
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(std::int64_t{static_cast<std::uint32_t>(range)});
  Address leader = meta_.metaservers().front();
  const Time deadline = loop_.now() + attempt_limit(kSpaceAskEvery, timeout_, Duration::zero());
  const Result<rpc::Value> answer =
      co_await rpc::call(network_, std::move(leader), "space.status", std::move(parameters), deadline);
  if (answer.code() == ErrorCode::Unavailable || answer.code() == ErrorCode::OutcomeUnknown) co_return true;
  const Result<answers::SpaceStatus> status = rpc::from_answer<answers::SpaceStatus>(answer);
  co_return status.ok() && (status->is_purging || (status->is_being_freed && waited < kMoveWaitMax));
}

void Sender::end(const Delivery& delivery, bool is_committed) {
  unanswered_.erase(unanswered_.find(delivery.request.id.sequence));
  if (is_committed) full_disks_.accept(delivery.range);
}

bool Sender::knows_holders(Range range) {
  const HolderList* list = servers_.find(range);
  if (list == nullptr) return true;
  bool knows_all = true;
  for (const Holder& holder : list->holders) {
    protocol::Channel& channel = servers_.channel(holder.slot);
    channel.want();
    knows_all = knows_all && !channel.is_connecting();
  }
  return knows_all;
}

Task<void> Sender::connect(Range range) {
  const std::vector<Slot> holders = servers_.slots_of(range);
  for (const Slot slot : holders) co_await servers_.connect(slot);
}

bool Sender::is_blocked(Range range) const {
  const HolderList* list = servers_.find(range);
  if (full_disks_.contains(range) || list == nullptr || list->holders.size() < list->write_min) return true;
  // A server to which it takes long to connect is not known to be away.
  return !std::all_of(list->holders.begin(), list->holders.end(),
                      [this](const Holder& holder) { return servers_.is_reachable(holder.slot); });
}

bool Sender::are_all_up(Range range) const {
  const HolderList* list = servers_.find(range);
  return list != nullptr && list->holders.size() >= list->write_min &&
         std::ranges::all_of(list->holders, [this](const Holder& holder) { return servers_.is_up(holder.slot); });
}

}  // namespace mendfs::client
