// `mend share`: what the gateways let people read without an account.
#include <fmt/core.h>

#include <chrono>
#include <memory>
#include <utility>

#include "answers/users.h"
#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/cluster/random_signs.h"
#include "mend/cluster/unfollowed_path.h"
#include "mend/files/folder_text.h"
#include "protocol/meta/users.h"
#include "rpc/arguments.h"

namespace mendfs::mend {
namespace {

struct ShareOptions {
  std::string path;
  std::string below_mount;
  std::string time;
  std::string user;
  std::vector<std::string> ids;
  bool is_public = false;
  bool as_json = false;
};

/// Returns a refusal, or "".
std::string take_shared_path(ShareOptions& options) {
  const Result<std::string> names = cut_at_mount(options.path);
  if (!names) return names.error().message;
  options.below_mount = *names;
  return refusal_of_local_path(options.path);
}

/// 0: forever.
Result<std::uint32_t> seconds_of_share(const ShareOptions& options) {
  if (options.time == "forever" || (options.time.empty() && options.is_public)) return 0U;
  const Result<std::int64_t> time = parse_retention(options.time.empty() ? "7d" : options.time);
  if (time && Duration(*time) >= std::chrono::seconds(1))
    return static_cast<std::uint32_t>(Duration(*time) / std::chrono::seconds(1));
  return Error{ErrorCode::InvalidArgument, "--for takes a time like 30m, 24h or 7d, up to 3650d, or forever"};
}

/// A link to a file ends with its name, under which `curl -O` saves it.
std::string url_of_share(const answers::Share& share, const std::string& token) {
  std::string path = share.s3_path.value_or(std::string(protocol::kLinkPrefix) + token);
  if (share.is_folder)
    path += "/";
  else if (!share.is_public)
    path += "/" + share.path.substr(share.path.rfind('/') + 1);
  std::string url = share.gateway.empty() ? "http://GATEWAY" : as_one_line(share.gateway);
  for (const char c : path)
    url += protocol::is_made_of({&c, 1}, "/-._~") ? std::string(1, c)
                                                  : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  return url;
}

std::string line_of_share(const answers::Share& share) {
  const std::string end =
      share.until ? "until " + moment_text(static_cast<std::int64_t>(*share.until * 1e9)) : "forever";
  return fmt::format("{} {} {} {} {}\n", share.id, share.is_public ? "public" : "link", share.state, end, share.path);
}

Task<Outcome> make_share(Servers* servers, ShareOptions options) {
  options.path = with_cut_names(options.path, options.below_mount);
  const Result<std::uint32_t> seconds = seconds_of_share(options);
  if (!seconds) co_return complain(seconds.error());
  const Result<std::string> token = random_signs(protocol::kLinkTokenSize);
  if (!token) co_return complain(token.error());
  std::vector<rpc::Value> parameters{rpc::text_or_bytes(options.path), *token, *seconds, options.is_public,
                                     options.user};
  const auto share = rpc::from_answer<answers::Share>(co_await servers->change("share.add", std::move(parameters)));
  if (!share) co_return complain(about(as_one_line(options.path), share.error()));
  const std::string url = url_of_share(*share, *token);
  nlohmann::ordered_json json = json_of_answer(for_terminal(*share));
  json["url"] = url;
  Outcome outcome;
  outcome.output = options.as_json ? print(json) : url + "\n";
  if (!options.as_json)
    outcome.complaint =
        fmt::format("{} is shared with the permissions of uid {}", as_one_line(share->path), share->uid);
  if (share->gateway.empty())
    outcome.complaint += fmt::format("{}no gateway{} runs: start one, and put its address in the place of GATEWAY",
                                     options.as_json ? "" : "; ", share->is_public ? " with --s3" : "");
  co_return outcome;
}

Task<Outcome> list_shares(Servers* servers, ShareOptions options) {
  const auto shares = rpc::printable_answer<std::vector<answers::Share>>(co_await servers->ask("share.list"));
  if (!shares) co_return complain(shares.error());
  Outcome outcome;
  for (const answers::Share& share : *shares) {
    outcome.output += line_of_share(share);
    if (share.state == "paused")
      outcome.complaint =
          "a restore has paused shares, as they may have been revoked. To keep one: mend share resume ID";
  }
  if (options.as_json) outcome.output = print(json_of_answer(*shares));
  co_return outcome;
}

/// A whole link stands for its ID.
std::string share_id_in(const std::string& text) {
  const std::size_t at = text.find(protocol::kLinkPrefix);
  return at == std::string::npos ? text : text.substr(at + protocol::kLinkPrefix.size(), protocol::kShareIdSize);
}

/// One wrong ID does not keep the others from being revoked.
Task<Outcome> change_shares(Servers* servers, ShareOptions options, std::string verb) {
  Outcome outcome;
  std::vector<answers::Share> changed;
  for (const std::string& text : options.ids) {
    const std::string id = as_one_line(share_id_in(text));
    std::vector<rpc::Value> parameters{id};
    auto share =
        rpc::printable_answer<answers::Share>(co_await servers->change("share." + verb, std::move(parameters)));
    if (!share) {
      outcome.exit_code = exit_code_of(share.error());
      outcome.complaint += fmt::format("{}{}: {}", outcome.complaint.empty() ? "" : "; ", id, share.error().message);
      continue;
    }
    if (verb == "revoke") share->state = "revoked";
    outcome.output += fmt::format("{} is {}: {}\n", share->id, share->state, share->path);
    changed.push_back(std::move(*share));
  }
  if (options.as_json) outcome.output = print(json_of_answer(changed));
  co_return outcome;
}

}  // namespace

void add_share(CLI::App& app, Choice& choice) {
  auto options = std::make_shared<ShareOptions>();
  CLI::App& group = add_command(
      app, "share",
      "Create a download link for a file or folder. Anybody who has the link can read it through a gateway.", choice);
  group.require_subcommand(0, 1);
  CLI::Option* path =
      add_path(group, "path", options->path,
               "The file or folder: a path in a mount, or /path from the root of the filesystem", choice);
  group
      .add_option("--for", options->time,
                  "How long the link is valid, such as 24h, or forever (default: 7d; with --public, forever)")
      ->type_name("TIME")
      ->needs(path);
  group
      .add_flag("--public", options->is_public,
                "Instead of creating a link, let anybody read this bucket, or this folder of a bucket, through S3")
      ->needs(path);
  group.add_option("--user", options->user, "The gateway user whose permissions apply (default: those of the owner)")
      ->type_name("NAME")
      ->needs(path);
  group.add_flag("--json", options->as_json, "Print JSON");
  const auto command = [&](const std::string& verb, const std::string& description) {
    CLI::App& one = add_command(group, verb, description, choice);
    if (verb != "list")
      one.add_option("id", options->ids, "The ID from \"mend share list\", or the whole link")->required();
    one.add_flag("--json", options->as_json, "Print JSON");
  };
  command("list", "List the shares with ID, kind, state, expiry and path.");
  command("revoke", "Revoke shares immediately. The files are not affected.");
  command("resume", "Reactivate shares that a metadata restore has paused.");
  group.callback([options, &group, &choice] {
    const std::string verb = group.get_subcommands().empty() ? "" : group.get_subcommands().front()->get_name();
    // An empty path would stand for the root.
    const std::string refusal = verb.empty() == options->path.empty()
                                    ? "name one file or folder to share, or say list, revoke or resume"
                                : verb.empty() ? take_shared_path(*options)
                                               : "";
    if (!refusal.empty()) choice.run_alone = [refusal] { return Outcome{kExitNoAnswer, "", refusal}; };
    choice.run = [options, verb](Servers& servers) {
      if (verb.empty()) return make_share(&servers, *options);
      return verb == "list" ? list_shares(&servers, *options) : change_shares(&servers, *options, verb);
    };
  });
}

}  // namespace mendfs::mend
