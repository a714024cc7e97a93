#include "metaserver/health/load_table.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <utility>

namespace mendfs::metaserver {
namespace {

using protocol::LoadAmounts;

/// In the order of the rows, a call counts as much as this many bytes.
constexpr double kBytesOfACall = 4096;

double to_thousandths(double number) { return std::round(number * 1000) / 1000; }

/// The figures of one row. Clients have periods of their own, so rates are added, and not amounts.
class LoadFigures {
 public:
  void add(const LoadAmounts& recent, Duration period, const LoadAmounts& total, std::uint64_t waiting) {
    total_ += total;
    waiting_ += waiting;
    if (period <= Duration(0)) return;
    const double seconds = std::chrono::duration<double>(period).count();
    recent_ += recent;
    read_rate_ += static_cast<double>(recent.read_bytes) / seconds;
    write_rate_ += static_cast<double>(recent.write_bytes) / seconds;
    call_rate_ += static_cast<double>(recent.calls) / seconds;
  }
  double weight() const {
    return read_rate_ + write_rate_ + kBytesOfACall * (call_rate_ + static_cast<double>(waiting_));
  }
  answers::Load describe() const {
    const auto calls = static_cast<double>(std::max<std::uint64_t>(recent_.calls, 1));
    answers::LoadRates rates;
    rates.read_bytes_per_second = std::round(read_rate_);
    rates.write_bytes_per_second = std::round(write_rate_);
    rates.calls_per_second = to_thousandths(call_rate_);
    rates.wait_ms = to_thousandths(static_cast<double>(recent_.wait_ns) / 1e6 / calls);
    rates.waiting = waiting_;
    rates.total = {total_.read_bytes, total_.write_bytes, total_.calls,
                   to_thousandths(static_cast<double>(total_.wait_ns) / 1e9)};
    return {"up", rates};
  }

 private:
  LoadAmounts recent_;
  LoadAmounts total_;
  double read_rate_ = 0;
  double write_rate_ = 0;
  double call_rate_ = 0;
  std::uint64_t waiting_ = 0;
};

/// Adds the heaviest of `rows` to `told`, and returns how many more there are.
template <class Row, class Told>
std::uint64_t tell_heaviest(std::vector<Told>& told, std::vector<Row> rows, Told (*describe)(const Row&)) {
  std::stable_sort(rows.begin(), rows.end(), [](const Row& a, const Row& b) { return a.weight() > b.weight(); });
  for (std::size_t i = 0; i < rows.size() && i < kLoadRowsMax; ++i) told.push_back(describe(rows[i]));
  return rows.size() - told.size();
}

struct ClientRow {
  const ClientLoad* client = nullptr;
  LoadFigures figures;
  bool is_silent() const { return client->report != nullptr && client->age > kLoadSilentAfter; }
  double weight() const { return is_silent() ? std::numeric_limits<double>::max() : figures.weight(); }
};

answers::MountLoad describe_client_row(const ClientRow& row) {
  answers::MountLoad told{to_string(row.client->session), row.client->name, {}};
  told.load.state = row.is_silent() ? "silent" : "unknown";
  if (row.client->report != nullptr && !row.is_silent()) told.load = row.figures.describe();
  return told;
}

struct UserRow {
  const protocol::LoadUser* user = nullptr;
  LoadFigures figures;
  double weight() const { return figures.weight(); }
};

answers::UserLoad describe_user_row(const UserRow& row) {
  answers::UserLoad told;
  if (row.user->uid != protocol::LoadUser::kNoUid) told.uid = row.user->uid;
  if (!row.user->account.empty()) told.account = row.user->account;
  told.load = row.figures.describe();
  return told;
}

/// A server that has restarted in between counts from zero.
LoadAmounts amounts_since(const LoadAmounts& before, const LoadAmounts& now) {
  if (now.calls < before.calls || now.read_bytes < before.read_bytes || now.write_bytes < before.write_bytes ||
      now.wait_ns < before.wait_ns)
    return now;
  return {now.read_bytes - before.read_bytes, now.write_bytes - before.write_bytes, now.calls - before.calls,
          now.wait_ns - before.wait_ns};
}

answers::DataserverLoad describe_server_row(const ServerLoad& server) {
  answers::DataserverLoad told{server.slot, server.address, server.host, {}};
  told.load.state = server.now ? "unknown" : "silent";
  if (!server.before || !server.now) return told;
  LoadFigures figures;
  figures.add(amounts_since(server.before->total, server.now->total), server.now->time - server.before->time,
              server.now->total, server.waiting);
  told.load = figures.describe();
  return told;
}

}  // namespace

LoadAmounts amounts_of_calls(const CallTable& calls) {
  LoadAmounts sum;
  for (const auto& [name, call] : calls) {
    sum.calls += call.count();
    sum.wait_ns += static_cast<std::uint64_t>(std::clamp(call.seconds * 1e9, 0.0, 1e19));
    if (name == "read" || name == "fetch") sum.read_bytes += call.bytes;
    if (name == "write" || name == "direct_write" || name == "forward") sum.write_bytes += call.bytes;
  }
  return sum;
}

answers::LoadStatus describe_load(const std::vector<ClientLoad>& clients, const std::vector<ServerLoad>& servers) {
  std::vector<ClientRow> client_rows;
  std::map<protocol::LoadUser, LoadFigures> users;
  for (const ClientLoad& client : clients) {
    ClientRow& row = client_rows.emplace_back();
    row.client = &client;
    if (client.report == nullptr || row.is_silent()) continue;
    const std::chrono::nanoseconds period(static_cast<std::int64_t>(client.report->period_ns));
    for (const protocol::UserLoad& load : client.report->users) {
      row.figures.add(load.recent, period, load.total, load.waiting);
      users[load.user].add(load.recent, period, load.total, load.waiting);
    }
  }
  std::vector<UserRow> user_rows;
  user_rows.reserve(users.size());
  for (const auto& [user, figures] : users) user_rows.push_back({&user, figures});
  answers::LoadStatus answer;
  answer.mounts_left_out = tell_heaviest(answer.mounts, std::move(client_rows), describe_client_row);
  answer.users_left_out = tell_heaviest(answer.users, std::move(user_rows), describe_user_row);
  for (const ServerLoad& server : servers) answer.dataservers.push_back(describe_server_row(server));
  return answer;
}

}  // namespace mendfs::metaserver
