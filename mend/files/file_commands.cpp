// `mend info`, `mend verify` and `mend heal`: the copies of one file.
#include <fmt/core.h>

#include <memory>
#include <utility>

#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/files/file_check.h"
#include "mend/files/file_text.h"

namespace mendfs::mend {
namespace {

struct FileOptions {
  std::string path;
  bool with_blocks = false;
  bool as_json = false;
};

constexpr const char* kUnknown = "; some copies are on servers that do not answer: see mend status";

/// The state of the copies as an exit code, and the next step as a complaint.
Outcome judge_file(const CheckedFile& checked, std::string output) {
  const CopyCounts counts = count_copies(checked);
  if (!checked.refusing.empty())
    return {kExitNotWell, std::move(output),
            fmt::format("{} cannot be read: dataserver {} knows of a truncate, migration or deletion that the metadata "
                        "lacks. Leave the file as it is, and restore the newest metadata (mend checkpoint list)",
                        checked.file.path, *checked.refusing.begin())};
  if (counts.blocks_bad > 0)
    return {kExitNotWell, std::move(output),
            fmt::format("{} has {} with no good copy on any server that answers: start every dataserver that is down. "
                        "If that does not help, restore the file from a backup",
                        checked.file.path, count_of(counts.blocks_bad, "block", "blocks"))};
  if (counts.wrong > 0)
    return {kExitNotWell, std::move(output),
            fmt::format("{} has {}: mend heal {} repairs that", checked.file.path,
                        count_of(counts.wrong, "bad copy", "bad copies"), checked.file.path)};
  if (!checked.silent.empty()) {
    const auto& [slot, why] = *checked.silent.begin();
    return {
        kExitNotWell, std::move(output),
        fmt::format("{} has copies on servers that do not answer, such as dataserver {} ({}): mend status says more",
                    checked.file.path, slot, why)};
  }
  if (counts.unknown + counts.unplaced > 0)
    return {kExitNotWell, std::move(output),
            fmt::format("{} lacks {} that no dataserver has made yet: mend status says more", checked.file.path,
                        count_of(counts.unknown + counts.unplaced, "copy", "copies"))};
  return {kExitDone, std::move(output), ""};
}

Task<Outcome> show_info(Servers* servers, FileOptions options) {
  const Result<CheckedFile> checked = co_await check_copies(servers, options.path);
  if (!checked.ok()) co_return complain(checked.error());
  std::string output =
      options.as_json ? print(to_json(*checked, options.with_blocks)) : describe(*checked, options.with_blocks);
  Outcome outcome = judge_file(*checked, std::move(output));
  if (count_copies(*checked).blocks_unknown == 0) outcome.exit_code = kExitDone;
  co_return outcome;
}

Task<Outcome> verify(Servers* servers, FileOptions options) {
  const Result<CheckedFile> checked = co_await check_copies(servers, options.path);
  if (!checked.ok()) co_return complain(checked.error());
  std::string output = describe_wrong(*checked);
  if (output.empty() && checked->silent.empty() && checked->refusing.empty())
    output = fmt::format("{}: all {} copies are good\n", options.path, count_copies(*checked).good);
  co_return judge_file(*checked, options.as_json ? print(to_json(*checked, options.with_blocks)) : std::move(output));
}

Task<Outcome> heal(Servers* servers, FileOptions options) {
  Result<CheckedFile> checked = co_await check_copies(servers, options.path);
  if (!checked.ok()) co_return complain(checked.error());
  Mended mended;
  if (count_copies(*checked).wrong > 0) {
    mended = co_await mend_copies(servers, std::move(*checked));
    checked = co_await check_copies(servers, options.path);
    if (!checked.ok()) co_return complain(checked.error());
  }
  const CopyCounts counts = count_copies(*checked);
  auto json = to_json(*checked, options.with_blocks);
  json["mended"] = mended.count;
  std::string output = options.as_json
                           ? print(json)
                           : fmt::format("{}: {} repaired\n", options.path, count_of(mended.count, "copy", "copies"));
  Outcome outcome = judge_file(*checked, std::move(output));
  if (counts.wrong > 0 && !mended.failure.empty())
    outcome.complaint = fmt::format("{} of {} could not be repaired: {}", count_of(counts.wrong, "copy", "copies"),
                                    options.path, mended.failure);
  else if (counts.wrong > 0)
    outcome.complaint =
        fmt::format("{} of {} could not be repaired: no server that answers has a good one{}",
                    count_of(counts.wrong, "copy", "copies"), options.path, counts.unknown > 0 ? kUnknown : "");
  co_return outcome;
}

void add_file_command(CLI::App& group, const std::string& name, const std::string& description, Choice& choice,
                      Task<Outcome> (*run)(Servers*, FileOptions)) {
  auto options = std::make_shared<FileOptions>();
  CLI::App& app = add_command(group, name, description, choice);
  add_path(app, "path", options->path, "The file: a path in a mount, or /folder/file from the root of the filesystem",
           choice)
      ->required();
  app.add_flag("--blocks", options->with_blocks, "Also list each block");
  app.add_flag("--json", options->as_json, "Print JSON");
  run_on_choice(app, choice, options, run);
}

}  // namespace

void add_file_commands(CLI::App& group, Choice& choice) {
  add_file_command(group, "info", "Show where a file is stored, and which copies are good.", choice, show_info);
  add_file_command(group, "verify",
                   "Check all copies of a file against their checksums. The exit code is 1 unless all copies are good.",
                   choice, verify);
  add_file_command(group, "heal", "Repair a file's damaged, missing or outdated copies now.", choice, heal);
}

}  // namespace mendfs::mend
