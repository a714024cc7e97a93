#include "tests/sim/raft/group/list_users.h"

#include <fmt/format.h>

#include <algorithm>

namespace mendfs::sim {
namespace {

constexpr auto kAnswerTimeout = std::chrono::milliseconds(300);
constexpr auto kAskAgainAfter = std::chrono::milliseconds(10);
constexpr Duration kRest = std::chrono::milliseconds(2500);

}  // namespace

ListUsers::ListUsers(SimGroup& group, std::size_t count, Duration pause_max)
    : group_(group), pause_max_(pause_max), have_rests_(group.random().one_in(2)), users_(count) {
  for (std::size_t user = 0; user < count; ++user) begin(user);
}

void ListUsers::begin(std::size_t user) {
  const auto pause = Duration(group_.random().below(static_cast<std::uint64_t>(pause_max_.count())));
  group_.at(end_of_rest(group_.now() + pause), [this, user] {
    if (is_stopped_) return;
    if (group_.random().one_in(8)) users_[user].asked = group_.random().below(group_.host_count());
    users_[user].is_waiting = true;
    const Request request{.is_read = group_.random().one_in(3), .number = operations_.size()};
    operations_.push_back({.request = request, .begun = group_.now()});
    ask(user, operations_.size() - 1);
  });
}

/// In some groups they all rest every other moment, and members get to note what they have acknowledged.
Time ListUsers::end_of_rest(Time when) const {
  const auto moment = when / kRest;
  return have_rests_ && moment % 2 == 1 ? (moment + 1) * kRest : when;
}

void ListUsers::ask(std::size_t user, std::size_t operation) {
  const std::uint64_t attempt = ++users_[user].attempt;
  const auto ask_another = [this, user, operation, attempt] {
    if (users_[user].attempt != attempt) return;
    users_[user].asked = group_.random().below(group_.host_count());
    ask(user, operation);
  };
  group_.at(group_.now() + kAnswerTimeout, ask_another);
  group_.call(users_[user].asked, operations_[operation].request,
              [this, user, operation, attempt, ask_another](std::optional<std::uint64_t> value) {
                if (users_[user].attempt != attempt) return;
                if (!value) return group_.at(group_.now() + kAskAgainAfter, ask_another);
                ++users_[user].attempt;
                operations_[operation].ended = group_.now();
                operations_[operation].value = *value;
                users_[user].is_waiting = false;
                begin(user);
              });
}

bool ListUsers::are_done() const {
  return std::none_of(users_.begin(), users_.end(), [](const User& user) { return user.is_waiting; });
}

std::size_t ListUsers::done_count() const {
  return static_cast<std::size_t>(std::count_if(
      operations_.begin(), operations_.end(), [](const Operation& operation) { return operation.ended.has_value(); }));
}

Duration ListUsers::longest_since(Time begin) const {
  Duration longest{};
  for (const Operation& operation : operations_)
    if (operation.begun >= begin) longest = std::max(longest, operation.ended.value_or(group_.now()) - operation.begun);
  return longest;
}

std::string ListUsers::check(const Places& list) const {
  struct Moment {
    Time when = {};
    bool is_end = false;  // after what begins at the same moment
    std::size_t operation = 0;
    auto operator<=>(const Moment&) const = default;
  };
  std::vector<Moment> moments;
  for (std::size_t i = 0; i < operations_.size(); ++i) {
    const Operation& operation = operations_[i];
    if (!operation.ended) continue;
    moments.push_back({operation.begun, false, i});
    moments.push_back({*operation.ended, true, i});
    if (operation.request.is_read) continue;
    if (const auto place = list.find(operation.request.number); place == list.end() || place->second != operation.value)
      return fmt::format("the acknowledged number {} is not at place {}", operation.request.number, operation.value);
  }
  std::sort(moments.begin(), moments.end());
  std::uint64_t seen = 0;                                  // the last place that somebody knows of
  std::vector<std::uint64_t> seen_at(operations_.size());  // when the operation began
  for (const Moment& moment : moments) {
    const Operation& operation = operations_[moment.operation];
    if (!moment.is_end) {
      seen_at[moment.operation] = seen;
      continue;
    }
    const std::uint64_t least = seen_at[moment.operation] + (operation.request.is_read ? 0 : 1);
    if (operation.value < least)
      return fmt::format("operation {} ({}) answers {}, but {} had been seen before it began", moment.operation,
                         operation.request.is_read ? "read" : "append", operation.value, seen_at[moment.operation]);
    seen = std::max(seen, operation.value);
  }
  return {};
}

}  // namespace mendfs::sim
