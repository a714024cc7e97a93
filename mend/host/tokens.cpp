// `mend token`: makes, lists and revokes the tokens of this host.
#include "mend/host/tokens.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <memory>
#include <utility>

#include "base/text.h"
#include "env/future.h"
#include "env/posix/system/place.h"
#include "env/posix/system/whole_file.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/host/cluster_work.h"
#include "mend/host/this_host.h"

namespace mendfs::mend {
namespace {

constexpr std::size_t kInputSizeMax = 64u << 10;

struct TokenOptions {
  bool as_json = false;
  std::string named;  // a token or its ID
  bool is_all = false;
};

rpc::Struct token_members(const TokenRecord& record) {
  return {
      {"id", record.token.secret.name}, {"server", to_string(record.token.server)}, {"valid_until_ns", record.end()}};
}

Task<Result<TokenRecord>> make_for_cluster(Servers* servers, std::string key_file) {
  MENDFS_CO_TRY_VOID(read_key_lines(key_file));
  // Hosts that come back need a token before a metaserver can serve.
  MENDFS_CO_TRY(const ClusterView view, co_await look_at_cluster_or_ask(servers, cli::dataservers_of_host()));
  MENDFS_CO_TRY(const Address server, co_await find_token_server(servers, &view));
  cli::KnownMetaservers known{view.filesystem, view.metaservers()};
  if (!view.is_served()) known.add({{server.host, kMetaserverPort}});
  co_return make_token(key_file, server, known.addresses, servers->loop().wall_now());
}

Task<Outcome> show_new_token(Servers* servers, std::string key_file, bool as_json) {
  const Result<TokenRecord> record = co_await make_for_cluster(servers, std::move(key_file));
  if (!record.ok()) co_return complain(record.error());
  rpc::Struct members = token_members(*record);
  members["token"] = record->token.text();
  co_return Outcome{kExitDone, as_json ? print(to_json(members)) : record->token.text() + "\n", ""};
}

Result<std::vector<TokenRecord>> valid_tokens(const std::string& key_file, WallTime now) {
  MENDFS_TRY(const KeyLines key, read_key_lines(key_file));
  MENDFS_TRY(std::vector<TokenRecord> records, TokenFolder(key_file).list());
  std::erase_if(records, [&](const TokenRecord& record) { return !record.is_valid(now, key); });
  return records;
}

Task<Outcome> list_tokens(Servers* servers, std::string key_file, bool as_json) {
  const Result<std::vector<TokenRecord>> records = valid_tokens(key_file, servers->loop().wall_now());
  if (!records.ok()) co_return complain(records.error());
  rpc::Array listed;
  std::string lines;
  for (const TokenRecord& record : *records) {
    listed.emplace_back(token_members(record));
    lines += fmt::format("{} is valid until {}\n", record.token.secret.name, end_of_token(record));
  }
  co_return Outcome{kExitDone, as_json ? print(to_json(listed)) : lines, ""};
}

Result<std::string> revoke_tokens(const std::string& key_file, const TokenOptions& options) {
  if (options.named.empty() && !options.is_all)
    return Error{ErrorCode::InvalidArgument, "name a token, or its ID as in mend token list, or say --all"};
  std::string id = options.named;
  std::string maker = "the host that made it";
  if (!options.is_all && id.find_first_not_of("0123456789abcdef") != std::string::npos) {
    MENDFS_TRY(const Token token, read_token(options.named));
    id = token.secret.name;
    maker = token.server.host;
  }
  const TokenFolder folder(key_file);
  MENDFS_TRY(const std::vector<TokenRecord> records, folder.list());
  std::string lines;
  for (const TokenRecord& record : records) {
    if (!options.is_all && record.token.secret.name != id) continue;
    MENDFS_TRY_VOID(folder.remove(record));
    lines += fmt::format("{} is revoked\n", record.token.secret.name);
  }
  if (!lines.empty() || options.is_all) return lines;
  return Error{ErrorCode::Refused,
               fmt::format("this host has no token {}: it has expired, or must be revoked on {}", id, maker)};
}

void add_token_revoke(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<TokenOptions>();
  CLI::App& app = *group.add_subcommand("revoke", "Revoke a token that this host has issued.");
  CLI::Option* named = app.add_option("token", options->named, "The token or its ID; - reads it from standard input");
  app.add_flag("--all", options->is_all, "Revoke all tokens of this host")->excludes(named);
  app.callback([options, &choice] {
    choice.run_alone = [options, &choice] {
      const Result<std::string> lines = revoke_tokens(key_file_or_default(choice.key_file), *options);
      return lines.ok() ? Outcome{kExitDone, *lines, ""} : complain(lines.error());
    };
  });
}

Task<ServerKeys> ask_one_for_keys(Servers* servers, Address address) {
  const Result<std::string> answer = co_await servers->glance_at_target(address, kKeysTarget);
  ServerKeys told{std::move(address), std::nullopt};
  if (answer.ok()) told.report = KeyReport::parse(*answer);
  co_return told;
}

}  // namespace

Result<Token> read_token(const std::string& word) {
  if (word != "-") return Token::find_in(word);
  std::string input(kInputSizeMax, '\0');
  if (::isatty(STDIN_FILENO) != 0) {
    std::fputs("The token: ", stderr);
    std::getline(std::cin, input);
    // A pasted token may have a line break in it.
    for (std::string more; !input.empty() && !Token::find_in(input).ok(); input += "\n" + more) {
      std::fputs("The rest of the token, or an empty line: ", stderr);
      if (!std::getline(std::cin, more) || more.empty()) break;
    }
  } else {
    input.resize(std::fread(input.data(), 1, input.size(), stdin));
  }
  std::string lines;
  for (const TextLine& line : content_lines(input)) lines += line.text + "\n";
  return Token::find_in(lines);
}

void hide_tokens(std::span<char*> words) {
  for (char* word : words) {
    const std::string_view shown = word;
    if (shown.find('@', shown.find("mendfs-")) != std::string_view::npos) std::fill_n(word, shown.size(), 'x');
  }
}

std::string key_file_or_default(const std::string& file) { return file.empty() ? kKeyFile : file; }

Result<KeyLines> read_key_lines(const std::string& file) {
  const Result<std::string> content = read_whole(file);
  if (content.ok()) return KeyLines::parse(*content, file);
  const bool is_missing = content.code() == ErrorCode::NotFound;
  return Error{ErrorCode::Refused, content.error().message +
                                       (is_missing ? ". Type this on a host that has the key" : ". Type this as root")};
}

Result<TokenRecord> make_token(const std::string& key_file, const Address& server,
                               const std::vector<Address>& metaservers, WallTime now) {
  MENDFS_TRY(const KeyLines key, read_key_lines(key_file));
  MENDFS_TRY(SharedSecret secret, random_secret(kTokenSize));
  const TokenRecord record{{server, std::move(secret)}, now, key.last().name, metaservers};
  const TokenFolder folder(key_file);
  MENDFS_TRY_VOID(folder.add(record));
  MENDFS_TRY(const std::vector<TokenRecord> records, folder.list());
  for (const TokenRecord& other : records)
    if (!other.is_valid(now, key)) MENDFS_TRY_VOID(folder.remove(other));
  return record;
}

Task<Result<Address>> find_token_server(Servers* servers, const ClusterView* view) {
  MENDFS_CO_TRY(const std::vector<HostDisk> disks, read_disks());
  std::vector<Address> candidates;
  for (const ClusterView::Dataserver& server : view->dataservers)
    if (std::ranges::contains(disks, server.address, &HostDisk::address)) candidates.push_back(server.address);
  // There are no candidates if the servers were set up by hand.
  if (candidates.empty())
    for (const ClusterView::Dataserver& server : view->dataservers) candidates.push_back(server.address);
  const std::vector<ServerKeys> answers = co_await ask_for_keys(servers, std::move(candidates));
  for (const ServerKeys& server : answers)
    if (server.report && server.report->server.host() == as_one_line(host_name())) co_return server.address;
  co_return Error(ErrorCode::Refused,
                  fmt::format("a token needs a dataserver on the host that makes it, and none answers here: type this "
                              "on one of the hosts ({})",
                              fmt::join(view->hosts(), ", ")));
}

std::string end_of_token(const TokenRecord& record) {
  return fmt::format("{:%H:%M}", fmt::localtime(static_cast<std::time_t>(record.end() / 1'000'000'000)));
}

Task<std::vector<ServerKeys>> ask_for_keys(Servers* servers, std::vector<Address> addresses) {
  std::vector<Task<ServerKeys>> questions;
  questions.reserve(addresses.size());
  for (Address& address : addresses) questions.push_back(ask_one_for_keys(servers, std::move(address)));
  co_return co_await all_of(servers->loop(), std::move(questions));
}

void add_token(CLI::App& app, Choice& choice) {
  auto options = std::make_shared<TokenOptions>();
  CLI::App& group = add_command(app, "token",
                                "Print a token for \"mend join\", valid for one hour. Whoever has the token can fetch "
                                "the cluster key from this host, so keep it secret.",
                                choice);
  group.require_subcommand(0, 1);
  group.add_flag("--json", options->as_json, "Print JSON");
  const CLI::App* listing = group.add_subcommand("list", "List the valid tokens that this host has issued.");
  add_token_revoke(group, choice);
  group.callback([options, listing, &choice] {
    choice.run = [options, listing, &choice](Servers& servers) {
      const auto run = listing->parsed() ? list_tokens : show_new_token;
      return run(&servers, key_file_or_default(choice.key_file), options->as_json);
    };
  });
}

}  // namespace mendfs::mend
