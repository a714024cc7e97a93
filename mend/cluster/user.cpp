// `mend user`: the people who use the gateways.
#include <fmt/format.h>

#include <iostream>
#include <memory>
#include <optional>
#include <utility>

#include "answers/files.h"
#include "answers/users.h"
#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/cluster/random_signs.h"
#include "protocol/meta/users.h"

namespace mendfs::mend {
namespace {

struct UserOptions {
  std::string name;
  std::string home;
  std::uint32_t uid = 0;
  std::vector<std::uint32_t> groups;
  std::vector<std::string> buckets;
  std::optional<std::string> access_key;
  std::optional<std::string> secret_key;
  bool is_admin = false;
  bool is_read_only = false;
  bool as_json = false;
};

struct UserKeys {
  std::string access_key;
  std::string secret_key;
};

std::string secret_from_input() {
  constexpr std::string_view kBom = "\xEF\xBB\xBF";
  std::string line;
  std::getline(std::cin, line);
  if (line.starts_with(kBom)) line.erase(0, kBom.size());
  return std::string(trimmed(std::string_view(line).substr(0, line.find('\r'))));
}

/// Those that are not chosen are as long as Amazon's, which some clients expect.
Result<UserKeys> new_user_keys(const UserOptions& options) {
  MENDFS_TRY(const std::string access_key, random_signs(20));
  MENDFS_TRY(const std::string secret_key, random_signs(40));
  return UserKeys{options.access_key.value_or(access_key),
                  options.secret_key == "-" ? secret_from_input() : options.secret_key.value_or(secret_key)};
}

nlohmann::ordered_json json_of_user(const answers::User& user) { return rpc::to_json(rpc::to_value(user)); }

std::string line_of_user(const answers::User& user) {
  std::string groups;
  for (const std::uint64_t group : user.groups) groups += fmt::format("{}{}", groups.empty() ? "" : ",", group);
  std::string rights = user.admin ? " admin" : "";
  if (user.read_only) rights += " read-only";
  if (!user.buckets.empty()) rights += fmt::format(" buckets {}", fmt::join(user.buckets, ","));
  return fmt::format("{} {} uid {} groups {}{} home {}\n", user.name, user.access_key, user.uid, groups, rights,
                     user.home);
}

/// Returns a warning if root owns the home of a user who has no uid of their own, and otherwise nothing.
Task<std::string> warn_of_home(Servers* servers, answers::User user) {
  if (user.uid != protocol::kNobody || user.read_only) co_return "";
  std::vector<rpc::Value> parameters{user.home};
  const auto home = rpc::printable_answer<answers::FileStat>(co_await servers->ask("ns.stat", std::move(parameters)));
  if (!home.ok() || home->uid != 0) co_return "";
  co_return fmt::format("the home belongs to root, and the user has uid {0}. To let the user write there: chown {0} it",
                        protocol::kNobody);
}

Task<Outcome> give_keys(Servers* servers, UserOptions options, bool is_new) {
  const Result<UserKeys> keys = new_user_keys(options);
  if (!keys.ok()) co_return complain(keys.error());
  std::vector<rpc::Value> parameters{options.name, keys->access_key, keys->secret_key};
  if (is_new) {
    parameters.emplace_back(options.home);
    parameters.emplace_back(options.uid);
    parameters.emplace_back(rpc::Array(options.groups.begin(), options.groups.end()));
    parameters.emplace_back(options.is_admin);
  }
  std::string method = is_new ? "user.add" : "user.rotate";
  if (options.is_read_only || !options.buckets.empty()) {
    method = "user.add_limited";
    parameters.emplace_back(options.is_read_only);
    parameters.emplace_back(rpc::Array(options.buckets.begin(), options.buckets.end()));
  }
  const auto user = rpc::from_answer<answers::User>(co_await servers->change(std::move(method), std::move(parameters)));
  if (!user.ok()) co_return complain(user.error());
  Outcome outcome;
  if (is_new) outcome.complaint = co_await warn_of_home(servers, *user);
  nlohmann::ordered_json json = json_of_user(for_terminal(*user));
  json["secret_key"] = keys->secret_key;
  outcome.output = fmt::format("user {} has uid {} and the home {}\naccess key: {}\n", options.name, user->uid,
                               for_terminal(user->home), keys->access_key);
  if (!options.secret_key)
    outcome.output += fmt::format("secret key: {}\nThe secret is shown only now.\n", keys->secret_key);
  if (options.as_json) outcome.output = print(json);
  co_return outcome;
}

Task<Outcome> remove_user(Servers* servers, UserOptions options) {
  std::vector<rpc::Value> parameters{options.name};
  const auto user = rpc::from_answer<answers::User>(co_await servers->change("user.remove", std::move(parameters)));
  if (!user.ok()) co_return complain(user.error());
  if (options.as_json) co_return Outcome{kExitDone, print(json_of_user(for_terminal(*user))), ""};
  co_return Outcome{kExitDone,
                    fmt::format("{} is removed; the files in {} stay\n", options.name, for_terminal(user->home)), ""};
}

Task<Outcome> list_users(Servers* servers, UserOptions options) {
  const auto users = rpc::printable_answer<std::vector<answers::User>>(co_await servers->ask("user.list"));
  if (!users.ok()) co_return complain(users.error());
  Outcome outcome;
  nlohmann::ordered_json json = nlohmann::ordered_json::array();
  for (const answers::User& user : *users) {
    json.push_back(json_of_user(user));
    outcome.output += line_of_user(user);
  }
  if (options.as_json) outcome.output = print(json);
  co_return outcome;
}

}  // namespace

void add_user(CLI::App& app, Choice& choice) {
  CLI::App& group = *app.add_subcommand("user", "Manage the accounts for the gateways (web, WebDAV and S3).");
  group.require_subcommand(1);
  auto options = std::make_shared<UserOptions>();
  using Run = Task<Outcome> (*)(Servers*, UserOptions);
  const auto command = [&](const std::string& name, const std::string& description, Run run) -> CLI::App& {
    CLI::App& one = add_command(group, name, description, choice);
    if (name != "list") one.add_option("name", options->name, "The user's name")->required();
    one.add_flag("--json", options->as_json, "Print JSON");
    run_on_choice(one, choice, options, run);
    return one;
  };
  CLI::App& add = command(
      "add",
      "Add a user, and print the access key and its secret. Once the first user exists, the gateways require a login.",
      [](Servers* servers, UserOptions wish) { return give_keys(servers, std::move(wish), true); });
  add_path(add, "--home", options->home,
           "The only folder that the user sees: a path in a mount, or /folder from the root of the filesystem. It is "
           "created if it is missing",
           choice)
      ->required();
  add.add_option("--uid", options->uid, "The user ID whose permissions apply; never 0 (default: the owner of the home)")
      ->type_name("UID")
      ->check(CLI::Range(1U, UINT32_MAX - 1));
  add.add_option("--groups", options->groups,
                 "The user's group IDs. New files get the first (default: the group of the home)")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("GID,...");
  add.add_flag("--admin", options->is_admin, "The user may also see and change the state of the cluster");
  add.add_flag("--read-only", options->is_read_only, "The user may only read");
  add.add_option("--bucket", options->buckets, "The user sees only this folder of the home; can be repeated")
      ->allow_extra_args(false)
      ->type_name("NAME");
  command("list", "List the users with access key, IDs, permissions and home.", &list_users);
  CLI::App& rotate =
      command("rotate", "Give a user a new access key and secret. The old ones stop working immediately.",
              [](Servers* servers, UserOptions wish) { return give_keys(servers, std::move(wish), false); });
  for (CLI::App* one : {&add, &rotate}) {
    one->add_option_function<std::string>(
        "--access-key", [options](const std::string& key) { options->access_key = key; },
        "An access key of your choice (default: a random one)");
    one->add_option_function<std::string>(
        "--secret-key", [options](const std::string& key) { options->secret_key = key; },
        "A secret of your choice; - reads it from standard input, where others cannot see it");
  }
  command("remove", "Remove a user. The access key stops working immediately, and the files are kept.", &remove_user);
}

}  // namespace mendfs::mend
