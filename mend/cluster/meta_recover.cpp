#include "mend/cluster/meta_recover.h"

#include <fmt/core.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <memory>
#include <utility>

#include "mend/base/answer.h"
#include "mend/cluster/new_start.h"

namespace mendfs::mend {
namespace {

struct RecoverOptions {
  Address address;
  bool is_meant = false;
};

Task<Outcome> recover(Servers* servers, RecoverOptions options) {
  const std::string address = to_string(options.address);
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(options.is_meant);
  const auto answer = co_await servers->ask_server(options.address, "meta.recover", std::move(parameters));
  if (answer.code() == ErrorCode::NotSupported) {
    const auto members = co_await servers->glance_at(options.address, "meta.members");
    if (members.code() == ErrorCode::NotSupported)
      co_return complain({ErrorCode::Refused, fmt::format("the server at {} is no metaserver", address)});
  }
  const auto findings = rpc::printable_answer<answers::RecoveryFindings>(answer);
  if (!findings.ok()) co_return complain(findings.error());
  const std::string page = describe_recovery(address, *findings);
  if (!options.is_meant)
    co_return Outcome{kExitDone,
                      page + fmt::format("nothing was changed. To go on, type: mend meta recover {} --yes\n", address),
                      ""};
  fmt::print("{}the dataservers refuse the old group from now on, and {} starts anew\n", page, address);
  std::fflush(stdout);
  co_await await_start(servers, 0);
  const Result<void> printed = co_await print_gone(servers);
  if (!printed.ok()) co_return complain(printed.error());
  co_return Outcome{
      kExitDone,
      fmt::format(
          "{} is the only metaserver now. On each other host of an installed cluster, type: mend join TOKEN DISKS\n"
          "For a metaserver that was started by hand, move its directory away, start it with --join, and type: mend "
          "meta add HOST:PORT\n"
          "Deleting older files frees no space for now. When you have checked the files, type: mend checkpoint "
          "accept\n",
          address),
      ""};
}

}  // namespace

std::string describe_recovery(const std::string& address, const answers::RecoveryFindings& findings) {
  const std::uint64_t last = findings.last;
  const std::uint64_t told = findings.told;
  const std::string metaservers = fmt::format("{}", fmt::join(findings.missing_metaservers, ", "));
  const std::string dataservers = fmt::format("{}", fmt::join(findings.missing_dataservers, ", "));
  std::string page = fmt::format("{} has the log up to change {}\n", address, last);
  if (told > last)
    page += fmt::format("the dataservers know of change {}, so this loses at least {}\n", told,
                        count_of(told - last, "change", "changes"));
  if (!metaservers.empty()) page += fmt::format("what only the old directories of {} had may be lost\n", metaservers);
  if (told <= last && metaservers.empty())
    page += "no member has more: nothing is lost\n";
  else
    page +=
        "files that were made in lost changes are gone, and renames are undone. Later writes, truncates and "
        "deletions are taken from the dataservers. A file whose deletion had not reached them comes back\n";
  if (!dataservers.empty())
    page += fmt::format(
        "what only these dataservers know is left out, as they do not answer: {}\n"
        "start them first if you can. If they come back later, see \"Recover a group\" in runbook.md\n",
        dataservers);
  return page;
}

void add_meta_recover(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<RecoverOptions>();
  CLI::App& app =
      add_command(group, "recover",
                  "Continue with one metaserver after losing the majority. Use this only if most metaservers have lost "
                  "their directories permanently. The metaserver becomes the only member of a new group, with the "
                  "metadata that it has. Without --yes, the command only shows what may be lost.",
                  choice);
  cli::add_address(app, "address", options->address, "The surviving metaserver, as HOST:PORT")->required();
  app.add_flag("--yes", options->is_meant,
               "Really recover. The dataservers then reject the old metaserver group permanently");
  app.callback([options, &choice] {
    choice.clues.metaservers = {options->address};
    choice.run = [options](Servers& servers) { return recover(&servers, *options); };
  });
}

}  // namespace mendfs::mend
