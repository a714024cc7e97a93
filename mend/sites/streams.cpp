// `mend send`, `mend receive` and `mend snapshot rollback`.
#include <fcntl.h>
#include <fmt/core.h>
#include <unistd.h>

#include <cstdio>
#include <utility>

#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/base/local_file.h"
#include "mend/files/folder_text.h"
#include "mend/host/this_host.h"
#include "mend/sites/descriptor_pipe.h"
#include "mend/sites/site.h"
#include "mirror/mirror.h"

namespace mendfs::mend {
namespace {

/// More than the buffer of a pipe and one frame of a stream.
constexpr std::uint64_t kBytesBeyondPipe = 2u << 20;

struct StreamOptions : TransferOptions {
  std::string snapshot;
  std::string since;
};

/// Sends if a snapshot is named, and else receives.
Task<Outcome> run_stream(Choice* choice, Servers* servers, StreamOptions options) {
  const bool sends = !options.snapshot.empty();
  if (::isatty(sends ? STDOUT_FILENO : STDIN_FILENO) != 0)
    co_return complain({ErrorCode::InvalidArgument, "a stream is not for a terminal: use a file or a pipe"});
  Site site(*choice, sends ? "send" : "receive");
  if (const Result<void> opened = co_await site.open(*servers); !opened.ok()) co_return complain(opened.error());
  DescriptorPipe pipe(site.loop(), STDIN_FILENO, STDOUT_FILENO);
  mirror::Wire wire(site.loop(), pipe);
  // A pipe takes its first bytes even while the program behind it, such as ssh, still waits for a password.
  const bool is_into_pipe = sends && ::fcntl(STDOUT_FILENO, F_GETPIPE_SZ) > 0;
  if (options.has_progress) site.show_progress(wire, is_into_pipe ? kBytesBeyondPipe : 0);
  options.wishes.wants_total = options.has_progress;
  const mirror::Hello own{sends, options.path, options.wishes};
  Task<Result<mirror::Report>> work =
      sends ? mirror::send(site.loop(), site.files(), wire, own, options.snapshot, options.since)
            : mirror::receive(site.loop(), site.files(), wire, own);
  Result<mirror::Report> report = co_await std::move(work);
  co_await site.close();
  if (!report.ok()) co_return refuse(report.error());
  const Transfer transfer{{std::move(*report)}, wire.byte_count(), site.time_open()};
  if (!sends) co_return outcome_of(transfer, options, "has arrived in " + as_one_line(options.path));
  const Result<void> synced = sync_descriptor(STDOUT_FILENO, "the stream cannot be written");
  if (!synced.ok()) co_return refuse(synced.error());
  Outcome outcome = outcome_of(transfer, options, "is sent");
  std::fputs(std::exchange(outcome.output, {}).c_str(), stderr);
  co_return outcome;
}

Task<Outcome> run_rollback(Choice* choice, Servers* servers, StreamOptions options) {
  Site site(*choice, "snapshot rollback");
  if (const Result<void> opened = co_await site.open(*servers); !opened.ok()) co_return complain(opened.error());
  std::string saved_in;
  const std::function<void(const std::string&)> on_saved = [&](const std::string& name) {
    saved_in = name;
    if (!options.as_json) say_now(fmt::format("The previous contents are saved in the snapshot {}.\n", name));
  };
  const Result<mirror::RolledBack> done =
      co_await mirror::rollback(site.loop(), site.files(), options.path, options.snapshot, on_saved);
  co_await site.close();
  if (!done.ok() && saved_in.empty()) co_return refuse(done.error());
  if (!done.ok()) {
    const std::string rest = ". It is rolled back in part: do it again, or roll back to " + saved_in;
    co_return refuse({done.code(), done.error().message + rest});
  }
  const mirror::Report& report = done->report;
  std::string lines = fmt::format("{} is as in {}{}\n{}", as_one_line(options.path), as_one_line(options.snapshot),
                                  report.problem_count == 0 ? "." : ", but for these:", describe_problems(report));
  if (done->copied_size > 0) lines += bytes_text(done->copied_size) + " could not be cloned, and were copied.\n";
  if (done->other_setting_count > 0)
    lines += fmt::format(
        "Files with other copies, blocks or stripes than their folders have now: {}. Those with fewer copies are "
        "migrated in the background. To migrate the others, repeat the folders' mend set.\n",
        done->other_setting_count);
  nlohmann::ordered_json json;
  json["saved_in"] = saved_in;
  json["files"] = report.file_count;
  json["problem_count"] = report.problem_count;
  json["copied_bytes"] = done->copied_size;
  json["files_with_other_setting"] = done->other_setting_count;
  co_return Outcome{report.problem_count == 0 ? kExitDone : kExitNotWell, options.as_json ? print(json) : lines, ""};
}

/// Returns the options, which `app` owns.
StreamOptions& add_stream_options(CLI::App& app, Task<Outcome> (*run)(Choice*, Servers*, StreamOptions),
                                  Choice& choice) {
  auto options = std::make_shared<StreamOptions>();
  add_site_folder(app, options->path, choice);
  app.callback([run, options, &choice] {
    choice.run = [run, options, &choice](Servers& servers) { return run(&choice, &servers, *options); };
  });
  return *options;
}

std::string refusal_of_no_name(const std::string& name) { return name.empty() ? "a snapshot has a name" : ""; }

}  // namespace

void add_send_and_receive(CLI::App& app, Choice& choice) {
  CLI::App& send = add_command(app, "send", "Write a snapshot to standard output, for mend receive.", choice);
  StreamOptions& sent = add_stream_options(send, run_stream, choice);
  send.add_option("name", sent.snapshot, "The snapshot")->type_name("NAME")->required()->check(refusal_of_no_name);
  send.add_option("--since", sent.since, "Send only the changes since this snapshot")
      ->type_name("NAME")
      ->check(refusal_of_no_name);
  add_sending_options(send, sent);
  add_transfer_options(send, sent);

  CLI::App& receive = add_command(app, "receive",
                                  "Apply the output of mend send to a folder. The stream is read from standard input, "
                                  "and its snapshot is created at the end.",
                                  choice);
  StreamOptions& received = add_stream_options(receive, run_stream, choice);
  add_receiving_options(receive, received);
  add_transfer_options(receive, received);
}

void add_snapshot_rollback(CLI::App& group, Choice& choice) {
  CLI::App& app = add_command(
      group, "rollback",
      "Roll a folder back to a snapshot. Its current contents are first saved as the snapshot before-rollback-TIME.",
      choice);
  StreamOptions& options = add_stream_options(app, run_rollback, choice);
  app.add_option("name", options.snapshot, "The snapshot")->type_name("NAME")->required();
  app.add_flag("--json", options.as_json, "Print JSON");
}

}  // namespace mendfs::mend
