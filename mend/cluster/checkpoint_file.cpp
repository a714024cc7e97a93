// `mend checkpoint export` and `verify`: the metadata in one file.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>
#include <utility>

#include "answers/checkpoints.h"
#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/base/local_file.h"
#include "mend/files/folder_text.h"
#include "protocol/control/export_file.h"

namespace mendfs::mend {
namespace {

struct ExportOptions {
  std::string file;
  bool as_json = false;
};

Outcome tell_of_export(const ExportOptions& options, const char* verb, const protocol::ExportSummary& summary) {
  const protocol::ExportHead& head = summary.head;
  const std::string checksum = fmt::format("{:02x}", fmt::join(summary.checksum, ""));
  if (!options.as_json)
    return {kExitDone,
            fmt::format("{} {}: the metadata as of {}, {}, {}\nfilesystem {}\nchecksum {}\n", as_one_line(options.file),
                        verb, moment_text(head.time), count_of(head.inode_count, "file or folder", "files and folders"),
                        bytes_text(summary.size), to_string(head.cluster), checksum),
            ""};
  const rpc::Struct members{{"file", options.file},
                            {"is_good", true},
                            {"cluster", to_string(head.cluster)},
                            {"level", int{head.level}},
                            {"time_ns", std::to_string(head.time)},
                            {"index", json_number(head.index)},
                            {"inodes", json_number(head.inode_count)},
                            {"bytes", json_number(summary.size)},
                            {"checksum", checksum}};
  return {kExitDone, print(to_json(members)), ""};
}

Error damaged_on_its_way(const Error& error) {
  return {ErrorCode::Refused, "what the metaserver has sent cannot be used, and nothing was written: " + error.message};
}

/// The metaserver has made the checksums, so they also cover the way here.
Task<Result<protocol::ExportSummary>> fetch_export(Servers* servers, std::string file) {
  SecretDraft draft;
  MENDFS_CO_TRY_VOID(draft.begin(file));
  MENDFS_CO_TRY(const rpc::Value id, co_await servers->ask("checkpoint.export"));
  protocol::ExportReader reader;
  std::uint64_t offset = 0;
  for (bool is_last = false; !is_last;) {
    std::vector<rpc::Value> parameters{id, rpc::Value(offset)};
    MENDFS_CO_TRY(const auto piece, rpc::from_answer<answers::ExportPiece>(
                                        co_await servers->ask("checkpoint.read", std::move(parameters))));
    const std::string& bytes = piece.bytes.bytes;
    if (bytes.empty()) break;
    if (const auto read = reader.feed(bytes); !read.ok()) co_return damaged_on_its_way(read.error());
    MENDFS_CO_TRY_VOID(draft.write(bytes));
    offset += bytes.size();
    is_last = piece.is_last;
  }
  Result<protocol::ExportSummary> summary = reader.finish();
  if (!summary.ok()) co_return damaged_on_its_way(summary.error());
  MENDFS_CO_TRY_VOID(draft.publish());
  co_return summary;
}

Task<Outcome> export_metadata(Servers* servers, ExportOptions options) {
  const Result<protocol::ExportSummary> summary = co_await fetch_export(servers, options.file);
  if (!summary.ok()) co_return complain(summary.error());
  co_return tell_of_export(options, "is written", *summary);
}

Result<protocol::ExportSummary> read_export(const std::string& file) {
  protocol::ExportReader reader;
  const auto feed = [&reader](std::string_view bytes) -> Result<void> {
    MENDFS_TRY_VOID(reader.feed(bytes));
    return {};
  };
  MENDFS_TRY_VOID(read_local_file(file, feed));
  return reader.finish();
}

Outcome verify_export(const ExportOptions& options) {
  const Result<protocol::ExportSummary> summary = read_export(options.file);
  if (summary.ok()) return tell_of_export(options, "is good", *summary);
  std::string why = fmt::format("{}: {}", as_one_line(options.file), summary.error().message);
  if (summary.code() == ErrorCode::Corruption) why += "; take another copy, or make a new one: mend checkpoint export";
  const nlohmann::ordered_json json{{"file", options.file}, {"is_good", false}, {"error", why}};
  return {kExitNotWell, options.as_json ? print(json) : "", why};
}

}  // namespace

void add_checkpoint_file(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<ExportOptions>();
  CLI::App& write = add_command(group, "export",
                                "Write the current metadata to a file. A new metaserver can be started from that file. "
                                "It contains the secrets of the gateway users, so only its owner may read it.",
                                choice);
  write
      .add_option("file", options->file,
                  "A file on this machine. An existing file is replaced only when the new one is complete")
      ->required()
      ->type_name("FILE");
  write.add_flag("--json", options->as_json, "Print JSON");
  run_on_choice(write, choice, options, export_metadata);
  CLI::App& test = add_command(
      group, "verify",
      "Check that an exported file is complete and undamaged. This changes nothing and needs no server.", choice);
  test.add_option("file", options->file, "A file written by \"mend checkpoint export\"")->required()->type_name("FILE");
  test.add_flag("--json", options->as_json, "Print JSON");
  test.footer(
      "Exit code: 0 the file is good; 1 it is damaged, incomplete, unreadable, not an export, or from a newer "
      "version.");
  test.callback([options, &choice] { choice.run_alone = [options] { return verify_export(*options); }; });
}

}  // namespace mendfs::mend
