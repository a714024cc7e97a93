// `mend key rotate`: a new key for all hosts, while all programs go on (docs/decisions/0031-tokens.md).
#include <fmt/format.h>

#include <chrono>
#include <memory>
#include <utility>

#include "answers/cluster_status.h"
#include "env/future.h"
#include "env/posix/system/whole_file.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/host/cluster_work.h"
#include "mend/host/tokens.h"

namespace mendfs::mend {
namespace {

/// A process reads its key's file each second, and a mount calls the metaserver at least every 3 s.
constexpr Duration kSpreadMax = std::chrono::seconds(6);
constexpr Duration kSpreadLookEvery = std::chrono::milliseconds(250);

struct RotateOptions {
  bool finishes = false;
  bool is_forced = false;
};

Task<KeySpread> look_at_spread(Servers* servers, const ClusterView* view, KeyLines key,
                               std::vector<std::string> clients) {
  std::vector<Address> addresses = view->metaservers();
  for (const ClusterView::Dataserver& server : view->dataservers) addresses.push_back(server.address);
  const std::vector<ServerKeys> answers = co_await ask_for_keys(servers, std::move(addresses));
  co_return judge_spread(key, answers, clients);
}

Result<void> replace_key_lines(const std::string& file, const KeyLines& key) {
  const std::optional<FileRights> rights = rights_of_file(file);
  const Result<void> written = write_whole(file, key.text(), rights.value_or(FileRights{.mode = 0600}));
  return written.ok() ? written : Error{ErrorCode::Refused, written.error().message + ". Type this as root"};
}

Task<Result<std::string>> begin_rotation(Servers* servers, std::string file, bool is_forced) {
  // The cluster is asked before the key is read: the servers may say that the last rotation is over, which changes the
  // file.
  MENDFS_CO_TRY(const ClusterView view, co_await look_at_cluster(servers));
  MENDFS_CO_TRY(KeyLines key, read_key_lines(file));
  MENDFS_CO_TRY(const Address server, co_await find_token_server(servers, &view));
  const KeySpread spread = co_await look_at_spread(servers, &view, key, {});
  MENDFS_CO_TRY_VOID(check_begin(spread, is_forced));
  const bool has_begun = key.has_new;
  if (!has_begun) {
    MENDFS_CO_TRY(key.secrets.emplace_back(), random_secret(kKeySize));
    key.has_new = true;
    MENDFS_CO_TRY_VOID(replace_key_lines(file, key));
  }
  MENDFS_CO_TRY(const TokenRecord record, make_token(file, server, view.metaservers(), servers->loop().wall_now()));
  co_return fmt::format(
      "This host has {} new key. Until {}, type as root on every other host and on every client:\n\n"
      "    mend join {}\n\nThe old key works until you type: mend key rotate --finish\n",
      has_begun ? "the" : "a", end_of_token(record), record.token.text());
}

/// Returns when all mounts have the key, or when their time is over.
Task<Result<KeySpread>> wait_for_spread(Servers* servers, const ClusterView* view, KeyLines key) {
  const Time deadline = servers->loop().now() + kSpreadMax;
  for (;;) {
    MENDFS_CO_TRY(const auto status,
                  rpc::printable_answer<answers::ClusterStatus>(co_await servers->ask("ring.status")));
    std::vector<std::string> clients;
    clients.reserve(status.sessions.size());
    for (const answers::Session& session : status.sessions) clients.push_back(session.client);
    KeySpread spread = co_await look_at_spread(servers, view, key, std::move(clients));
    if (spread.mounts.empty() || servers->loop().now() >= deadline) co_return spread;
    co_await sleep_for(servers->loop(), kSpreadLookEvery);
  }
}

/// Each server ends the old key when this process calls it with the new one alone. The first calls may get no answer:
/// this process closes its own connections of the old key too.
Task<KeySpread> spread_the_end(Servers* servers, const ClusterView* view, KeyLines key, std::vector<Address> ready) {
  const Time deadline = servers->loop().now() + kSpreadMax;
  for (;;) {
    KeySpread spread = co_await look_at_spread(servers, view, key, {});
    const bool has_ended = spread.holding.empty() && spread.unconfirmed(ready).empty();
    if (has_ended || servers->loop().now() >= deadline) co_return spread;
    co_await sleep_for(servers->loop(), kSpreadLookEvery);
  }
}

Task<Result<std::string>> finish_rotation(Servers* servers, std::string file, bool is_forced) {
  MENDFS_CO_TRY(const ClusterView view, co_await look_at_cluster(servers));
  MENDFS_CO_TRY(const KeyLines key, read_key_lines(file));
  if (!key.has_new && key.secrets.size() > 1)
    co_return Error(ErrorCode::Refused, file + " has several keys, and no new one: begin with mend key rotate");
  MENDFS_CO_TRY(const KeySpread before, co_await wait_for_spread(servers, &view, key));
  MENDFS_CO_TRY_VOID(check_finish(before, view, key.has_new, is_forced));
  if (!key.has_new && before.holding.empty() && before.silent.empty())
    co_return std::string("There is no old key to revoke. mend key rotate makes a new one.\n");
  const std::string lacking = before.who_lacks();
  MENDFS_CO_TRY_VOID(replace_key_lines(file, key.only_last()));
  const KeySpread after = co_await spread_the_end(servers, &view, key.only_last(), before.ready);
  if (!after.holding.empty())
    co_return Error(ErrorCode::Refused, fmt::format("{} still accepts an old key: take it out of the key's file there",
                                                    fmt::join(after.holding, ", ")));
  if (const std::vector<std::string> silent = after.unconfirmed(before.ready); !silent.empty())
    co_return Error(ErrorCode::Refused,
                    fmt::format("a server on {} does not answer, and may still accept the old key: type this again",
                                fmt::join(silent, ", ")));
  if (lacking.empty()) co_return std::string("The old key is revoked, and its connections are closed.\n");
  co_return fmt::format(
      "The old key is revoked, except on hosts that lack the new one: {}.\nThey are shut out until root types there: "
      "mend join TOKEN\n",
      lacking);
}

Task<Outcome> rotate_key(Servers* servers, std::string file, RotateOptions options) {
  const Result<KeyLines> key = read_key_lines(file);
  if (!key.ok()) co_return complain(key.error());
  const auto work = options.finishes ? finish_rotation : begin_rotation;
  const Result<std::string> lines = co_await work(servers, file, options.is_forced);
  if (!lines.ok()) co_return complain(lines.error());
  co_return Outcome{kExitDone, *lines, ""};
}

}  // namespace

void add_key_rotate(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<RotateOptions>();
  CLI::App& app =
      add_command(group, "rotate",
                  "Replace the cluster key without restarting anything. The command prints a token: run \"mend join "
                  "TOKEN\" as root on every other host and client, and then \"mend key rotate --finish\".",
                  choice);
  app.add_flag("--finish", options->finishes,
               "Revoke the old key and close its connections. This is refused while a host lacks the new key");
  app.add_flag(
      "--force", options->is_forced,
      "Continue although some hosts have another key or lack the new one. With --finish, those hosts are locked out");
  app.callback([options, &choice] {
    choice.run = [options, &choice](Servers& servers) {
      return rotate_key(&servers, key_file_or_default(choice.key_file), *options);
    };
  });
}

}  // namespace mendfs::mend
