#include "gateway/site/known_accounts.h"

#include <algorithm>
#include <chrono>

namespace mendfs::gateway {
namespace {

constexpr Duration kUsersAskAgainAfter = std::chrono::milliseconds(200);
constexpr Duration kUsersLoadMax = std::chrono::seconds(10);
/// A request waits this long for a metaserver that hangs.
constexpr Duration kUsersWaitMax = std::chrono::seconds(2);
/// An idle gateway asks too, so that its table is recent if the metaserver goes away.
constexpr Duration kUsersAskIdleEvery = std::chrono::seconds(5);
/// The table has this edition until an entry of the log changes the users.
constexpr std::string_view kEditionBeforeUsers = "0-0";

Account account_of(const protocol::UserRecord& record) {
  Account account;
  account.name = record.name;
  account.access_key = record.access_key;
  account.secret_key = record.secret_key;
  account.user.uid = record.uid;
  account.user.gid = record.groups.empty() ? protocol::kNobody : record.groups.front();
  account.user.groups = record.groups;
  account.is_admin = record.is_admin;
  for (std::size_t begin = 1; begin < record.home.size();) {
    const std::size_t end = std::min(record.home.find('/', begin), record.home.size());
    account.home.push_back(record.home.substr(begin, end - begin));
    begin = end + 1;
  }
  return account;
}

}  // namespace

Task<Result<void>> KnownAccounts::fetch() {
  const Time asked_at = loop_.now();
  MENDFS_CO_TRY(const protocol::UserTable table, co_await ask_(edition_));
  if (table.users) {
    by_key_.clear();
    for (const protocol::UserRecord& record : *table.users) by_key_.emplace(record.access_key, account_of(record));
  }
  edition_ = table.edition;
  asked_at_ = asked_at;
  co_return Result<void>{};
}

Task<Result<void>> KnownAccounts::load() {
  const Time end = loop_.now() + kUsersLoadMax;
  while (true) {
    const Result<void> fetched = co_await fetch();
    if (fetched) {
      keeping_.spawn(keep_recent());
      co_return fetched;
    }
    if (loop_.now() >= end) co_return Error{fetched.code(), "the users are not known: " + fetched.error().message};
    co_await sleep_for(loop_, kUsersAskAgainAfter);
  }
}

/// Nobody waits while the metaserver is away, so its return must be noticed without a request.
Task<void> KnownAccounts::fetch_until_told() {
  while (true) {
    const Result<void> fetched = co_await fetch();
    is_cut_off_ = !fetched;
    answered_.notify_all();
    if (fetched) co_return;
    co_await sleep_for(loop_, kUsersAskAgainAfter);
  }
}

Task<void> KnownAccounts::keep_recent() {
  while (true) {
    co_await sleep_for(loop_, kUsersAskIdleEvery);
    co_await catch_up();
  }
}

/// The next table is asked for before the lease ends, so a busy gateway never waits.
Task<void> KnownAccounts::catch_up() {
  const Time begun = loop_.now();
  while (true) {
    if (fetching_.empty() && begun - asked_at_ > protocol::kUserTableLease / 2) fetching_.spawn(fetch_until_told());
    if (is_cut_off_ || begun - asked_at_ < protocol::kUserTableLease) co_return;
    auto answered = answered_.next();
    const std::optional<Unit> in_time = co_await answered.until(begun + kUsersWaitMax);
    if (in_time) continue;
    is_cut_off_ = !fetching_.empty();
    co_return;
  }
}

Task<Result<Account>> KnownAccounts::find(std::string access_key) {
  co_await catch_up();
  const auto found = by_key_.find(access_key);
  if (found == by_key_.end()) co_return Error{ErrorCode::NotFound, "there is no such access key"};
  co_return found->second;
}

Task<Result<std::vector<Account>>> KnownAccounts::all() {
  co_await catch_up();
  std::vector<Account> accounts;
  accounts.reserve(by_key_.size());
  for (const auto& [key, account] : by_key_) accounts.push_back(account);
  co_return accounts;
}

Task<bool> KnownAccounts::exist() {
  co_await catch_up();
  co_return edition_ != kEditionBeforeUsers;
}

}  // namespace mendfs::gateway
