// `mend set`: how many copies there are of what is in a folder.
#include <fmt/core.h>

#include <memory>
#include <utility>

#include "cli/redundancy.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"

namespace mendfs::mend {
namespace {

/// As people type it: 65536 is "64K".
std::string size_text(std::uint64_t size) {
  const char* unit = "";
  for (const char* larger : {"K", "M"})
    if (size >= 1024 && size % 1024 == 0) {
      size /= 1024;
      unit = larger;
    }
  return std::to_string(size) + unit;
}

struct SetOptions {
  std::string path;
  cli::Redundancy wanted;
  bool as_json = false;
};

Task<Outcome> set_redundancy(Servers* servers, SetOptions options) {
  const cli::Redundancy& wanted = options.wanted;
  std::vector<rpc::Value> parameters{options.path, wanted.copies.value_or(0), wanted.write_min.value_or(0),
                                     wanted.block_size.value_or(0)};
  const auto answer = co_await servers->change("ns.set_redundancy", std::move(parameters));
  if (!answer.ok()) co_return complain(about(options.path, answer.error()));
  if (options.as_json) co_return Outcome{kExitDone, print(to_json(*answer)), ""};
  const rpc::Struct* kept = answer->get<rpc::Struct>();
  if (kept == nullptr) co_return complain({ErrorCode::Unavailable, "the metaserver gave no answer: another version?"});
  std::string lines =
      fmt::format("{}: copies {}, write-min {}, block size {}: {}\n", options.path, number(*kept, "copies"),
                  number(*kept, "write_min"), size_text(number(*kept, "block_size")), text(*kept, "survives"));
  const std::uint64_t following = number(*kept, "following");
  if (wanted.copies || wanted.write_min || wanted.block_size)
    lines += "Existing files are migrated in the background. Without options, this command shows the progress.\n";
  else if (following > 0)
    lines += fmt::format("still migrating: {}\n", count_of(following, "folder", "folders"));
  for (const rpc::Struct& file : structs(*kept, "waiting"))
    lines += fmt::format("kept as before: {}: {}\n", text(file, "path"), text(file, "reason"));
  if (const std::string warning = text(*kept, "warning"); !warning.empty()) lines += "warning: " + warning + "\n";
  co_return Outcome{kExitDone, std::move(lines), ""};
}

}  // namespace

void add_set(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<SetOptions>();
  CLI::App& app = add_command(group, "set",
                              "Sets how the files in a folder are kept, and says which losses they survive. Existing "
                              "files are migrated in the background. What is not named stays as it is.",
                              choice);
  cli::add_redundancy(app, options->wanted);
  app.add_flag("--json", options->as_json, "Print JSON");
  add_path(app, "path", options->path, "The folder, in a mount, or as /folder from the root of the filesystem", choice)
      ->required();
  app.callback(
      [options, &choice] { choice.run = [options](Servers& servers) { return set_redundancy(&servers, *options); }; });
}

}  // namespace mendfs::mend
