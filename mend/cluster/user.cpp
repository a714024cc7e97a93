// `mend user`: the people who use the gateways.
#include <fmt/core.h>
#include <sys/random.h>

#include <array>
#include <cerrno>
#include <memory>
#include <utility>

#include "answers/files.h"
#include "answers/users.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "protocol/meta/users.h"

namespace mendfs::mend {
namespace {

struct UserOptions {
  std::string name;
  std::string home;
  std::uint32_t uid = 0;
  std::vector<std::uint32_t> groups;
  bool is_admin = false;
  bool as_json = false;
};

/// The keys are as long as those of Amazon, which some clients expect. The secret has 200 bits.
struct UserKeys {
  std::string access_key;
  std::string secret_key;
};

Result<UserKeys> new_user_keys() {
  constexpr std::string_view kSigns = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
  constexpr std::size_t kAccessKeySize = 20;
  std::array<unsigned char, kAccessKeySize + 40> bytes{};
  if (::getrandom(bytes.data(), bytes.size(), 0) != static_cast<ssize_t>(bytes.size()))
    return error_from_errno(errno, "no random numbers");
  std::string both;
  for (const unsigned char byte : bytes) both.push_back(kSigns[byte % kSigns.size()]);
  return UserKeys{both.substr(0, kAccessKeySize), both.substr(kAccessKeySize)};
}

nlohmann::ordered_json json_of_user(const answers::User& user) { return rpc::to_json(rpc::to_value(user)); }

std::string line_of_user(const answers::User& user) {
  std::string groups;
  for (const std::uint64_t group : user.groups) groups += fmt::format("{}{}", groups.empty() ? "" : ",", group);
  return fmt::format("{} {} uid {} groups {}{} home {}\n", user.name, user.access_key, user.uid, groups,
                     user.admin ? " admin" : "", user.home);
}

/// Returns a warning if root owns the home of a user who has no uid of their own, and otherwise nothing.
Task<std::string> warn_of_home(Servers* servers, answers::User user) {
  if (user.uid != protocol::kNobody) co_return "";
  std::vector<rpc::Value> parameters{user.home};
  const auto home = rpc::printable_answer<answers::FileStat>(co_await servers->ask("ns.stat", std::move(parameters)));
  if (!home.ok() || home->uid != 0) co_return "";
  co_return fmt::format("the home belongs to root, and the user has uid {0}. To let the user write there: chown {0} it",
                        protocol::kNobody);
}

Task<Outcome> give_keys(Servers* servers, UserOptions options, bool is_new) {
  const Result<UserKeys> keys = new_user_keys();
  if (!keys.ok()) co_return complain(keys.error());
  std::vector<rpc::Value> parameters{options.name, keys->access_key, keys->secret_key};
  if (is_new) {
    parameters.emplace_back(options.home);
    parameters.emplace_back(options.uid);
    parameters.emplace_back(rpc::Array(options.groups.begin(), options.groups.end()));
    parameters.emplace_back(options.is_admin);
  }
  std::string method = is_new ? "user.add" : "user.rotate";
  const auto user = rpc::from_answer<answers::User>(co_await servers->change(std::move(method), std::move(parameters)));
  if (!user.ok()) co_return complain(user.error());
  Outcome outcome;
  if (is_new) outcome.complaint = co_await warn_of_home(servers, *user);
  nlohmann::ordered_json json = json_of_user(for_terminal(*user));
  json["secret_key"] = keys->secret_key;
  outcome.output = options.as_json
                       ? print(json)
                       : fmt::format(
                             "user {} has uid {} and the home {}\naccess key: {}\nsecret key: {}\n"
                             "The secret is shown only now.\n",
                             options.name, user->uid, for_terminal(user->home), keys->access_key, keys->secret_key);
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
  CLI::App& group = *app.add_subcommand("user", "The people who use the gateways");
  group.require_subcommand(1);
  auto options = std::make_shared<UserOptions>();
  using Run = Task<Outcome> (*)(Servers*, UserOptions);
  const auto command = [&](const std::string& name, const std::string& description, Run run) -> CLI::App& {
    CLI::App& one = add_command(group, name, description, choice);
    if (name != "list") one.add_option("name", options->name, "The user's name")->required();
    one.add_flag("--json", options->as_json, "Print JSON");
    one.callback(
        [options, run, &choice] { choice.run = [options, run](Servers& servers) { return run(&servers, *options); }; });
    return one;
  };
  CLI::App& add = command(
      "add", "Adds a user, and prints the access key and the secret. From the first user on, gateways ask for them.",
      [](Servers* servers, UserOptions wish) { return give_keys(servers, std::move(wish), true); });
  add_path(add, "--home", options->home,
           "The only folder that the user sees: in a mount, or as /folder from the root. It is made if it is missing",
           choice)
      ->required();
  add.add_option("--uid", options->uid, "With whose rights files are used; never 0 (default: the home's owner)")
      ->check(CLI::Range(1U, UINT32_MAX - 1));
  add.add_option("--groups", options->groups, "The user's groups; new files get the first (default: the home's)")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("GID,...");
  add.add_flag("--admin", options->is_admin, "The user may also see and change the state of the cluster");
  command("list", "Prints a line for each user: name, access key, uid, groups and home.", &list_users);
  command("rotate", "Gives a user a new access key and a new secret. The old ones end at once.",
          [](Servers* servers, UserOptions wish) { return give_keys(servers, std::move(wish), false); });
  command("remove", "Ends a user's keys at once. The files stay.", &remove_user);
}

}  // namespace mendfs::mend
