#include "client/session/leader_calls.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "rpc/client.h"

namespace mendfs::client {
namespace {

/// The leader says nothing for so long, although it should: others are asked.
constexpr Duration kSilentMax = std::chrono::milliseconds(200);
/// One search. Then it begins anew, with what the dataservers have told.
constexpr Duration kSearchMax = std::chrono::seconds(1);

Task<void> keep(Task<Result<std::string>> call, std::optional<Result<std::string>>* result, Promise<Unit> over) {
  result->emplace(co_await std::move(call));
  over.set({});
}

}  // namespace

/// An attempt is in the list while this lives.
class LeaderCalls::Listed {
 public:
  Listed(std::list<Attempt>& list, Attempt attempt)
      : list_(list), place_(list.insert(list.end(), std::move(attempt))) {}
  Listed(const Listed&) = delete;
  Listed& operator=(const Listed&) = delete;
  ~Listed() { list_.erase(place_); }

 private:
  std::list<Attempt>& list_;
  std::list<Attempt>::iterator place_;
};

LeaderCalls::LeaderCalls(Loop& loop, Network& network, Logger& log, std::vector<Address> metaservers)
    : loop_(loop), network_(network), log_(log), metaservers_(loop, network, std::move(metaservers)), changed_(loop) {}

Task<Result<std::string>> LeaderCalls::post(std::string method, std::string packed, Time deadline, Answer answer) {
  if (answer == Answer::Soon && !std::exchange(is_watching_, true)) scope_.spawn(watch_for_silence());
  std::optional<Result<std::string>> result;
  auto [promise, over] = make_promise<Unit>(loop_);
  const Listed listed(attempts_, {promise, answer});
  Scope call;
  call.spawn(keep(rpc::call_packed(network_, metaservers_.leader(), std::move(method), std::move(packed), deadline),
                  &result, promise));
  (void)co_await over;
  if (!result) co_return Error{ErrorCode::OutcomeUnknown, "it has just begun to lead"};
  if (result->ok()) heard_ = loop_.now();
  if (result->code() == ErrorCode::Unavailable || result->code() == ErrorCode::OutcomeUnknown) look();
  co_return std::move(*result);
}

Task<void> LeaderCalls::pause(Retry* retry, std::uint64_t before) {
  if (changes_ != before) {
    retry->worked();
    co_return;
  }
  auto changed = changed_.next();
  (void)co_await changed.until(retry->end_of_pause());
}

void LeaderCalls::look() {
  if (!std::exchange(is_looking_, true)) scope_.spawn(find());
}

Task<void> LeaderCalls::find() {
  const Address address = metaservers_.leader();
  const std::uint64_t epoch = metaservers_.epoch();
  for (;;) {
    const protocol::Search search = co_await metaservers_.find_leader(loop_.now() + kSearchMax);
    if (search == protocol::Search::Found) break;
    if (search == protocol::Search::NoAnswer) co_await sleep_for(loop_, protocol::kLeaderAskEvery);
  }
  is_looking_ = false;
  const bool has_moved = address != metaservers_.leader();
  if (!has_moved && (epoch == 0 || epoch == metaservers_.epoch())) co_return;
  if (has_moved)
    log_.info("another metaserver leads address={} before={}", to_string(metaservers_.leader()), to_string(address));
  ++changes_;
  changed_.notify_all();
  for (const Attempt& attempt : attempts_) attempt.over.set({});
}

Task<void> LeaderCalls::watch_for_silence() {
  for (;;) {
    const Time begun = loop_.now();
    co_await sleep_for(loop_, kSilentMax);
    const bool is_awaited = std::ranges::contains(attempts_, Answer::Soon, &Attempt::answer);
    if (!is_awaited) break;
    if (heard_ < begun) look();
  }
  is_watching_ = false;
}

}  // namespace mendfs::client
