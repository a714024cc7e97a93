// `mend mirror`, and what it runs at the other site.
#include "mirror/mirror.h"

#include <fmt/core.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <utility>

#include "base/text.h"
#include "env/addresses.h"
#include "mend/base/commands.h"
#include "mend/files/folder_command.h"
#include "mend/files/folder_text.h"
#include "mend/files/hold_period.h"
#include "mend/sites/descriptor_pipe.h"
#include "mend/sites/other_site.h"
#include "mend/sites/site.h"
#include "mend/sites/timer.h"

namespace mendfs::mend {
namespace {

struct MirrorOptions : TransferOptions {
  std::string source;
  std::string target;
  std::string ssh = "ssh";
  std::optional<std::int64_t> timer;  // its period; 0: off
  // These follow from the above.
  SitePath other;
  bool is_push = false;

  std::string other_text() const {
    return (other.host.contains(':') ? "[" + other.host + "]" : other.host) + ":" + other.path;
  }
  std::string source_text() const { return is_push ? path : other_text(); }
  std::string target_text() const { return is_push ? other_text() : path; }
};

Result<void> find_sides(MirrorOptions& options) {
  MENDFS_TRY(const SitePath source, parse_site_path(options.source));
  MENDFS_TRY(const SitePath target, parse_site_path(options.target));
  if (source.host.empty() == target.host.empty())
    return Error{ErrorCode::InvalidArgument, "name one folder of this site and one of another, as in /lab site2:/lab"};
  options.is_push = source.host.empty();
  options.other = options.is_push ? target : source;
  options.path = options.is_push ? source.path : target.path;
  if (options.timer && options.wishes.force)
    return Error{ErrorCode::InvalidArgument, "--force is for one run, and not for a timer"};
  if (const std::int64_t every = options.timer.value_or(0);
      every > 0 && options.wishes.hold / every > mirror::Wishes::kKeepMax)
    return Error{ErrorCode::InvalidArgument,
                 "over 200 snapshots would be held at once: shorten --hold, or run it less often"};
  MENDFS_TRY_VOID(check_hold_lasts(options.wishes.hold, options.timer.value_or(0)));
  if (trimmed(options.ssh).empty()) return Error{ErrorCode::InvalidArgument, "--ssh needs a program"};
  if (std::string refusal = refusal_of_local_path(options.path); !refusal.empty())
    return Error{ErrorCode::InvalidArgument, std::move(refusal)};
  return {};
}

std::vector<std::string> timer_command(const Choice& choice, const MirrorOptions& options) {
  const mirror::Wishes& wishes = options.wishes;
  const auto seconds = [](std::int64_t time) { return fmt::format("{}s", Duration(time) / std::chrono::seconds(1)); };
  std::error_code unknown;
  const std::string own = std::filesystem::read_symlink("/proc/self/exe", unknown);
  std::vector<std::string> words{unknown ? "mend" : own, "mirror", "--keep", std::to_string(wishes.keep)};
  words.insert(words.end(), {"--period", seconds(*options.timer), "--ssh", options.ssh});
  if (wishes.hold != 0) words.insert(words.end(), {"--hold", seconds(wishes.hold)});
  if (wishes.bytes_per_second != 0) words.insert(words.end(), {"--bwlimit", std::to_string(wishes.bytes_per_second)});
  if (wishes.verify) words.emplace_back("--verify");
  if (!choice.key_file.empty()) words.insert(words.end(), {"--key", choice.key_file});
  // The host's own list follows the metaservers when they change.
  const auto is_known = [&](const Address& one) { return std::ranges::contains(choice.clues.known, one); };
  if (std::ranges::none_of(choice.metaservers, is_known))
    words.insert(words.end(), {"--metaserver", to_string(choice.metaservers)});
  words.insert(words.end(), {"--", options.source_text(), options.target_text()});
  return words;
}

Outcome set_timer(const Choice& choice, const MirrorOptions& options) {
  const TimerUnits units = make_timer_units(options.source_text(), options.target_text(),
                                            timer_command(choice, options), Duration(*options.timer));
  const bool is_off = *options.timer == 0;
  const Result<void> done = is_off ? remove_timer(units) : install_timer(units);
  if (!done.ok()) return refuse(done.error());
  if (is_off) return {kExitDone, "The timer is removed. The snapshots stay.\n", ""};
  std::string lines = fmt::format("It runs now, and then every {}, as root. This shows how it went: journalctl -u {}\n",
                                  time_span_text(*options.timer), units.name);
  if (options.wishes.hold != 0)
    lines += fmt::format("Each snapshot that arrives is held for {}.\n", time_span_text(options.wishes.hold));
  return {kExitDone, std::move(lines), ""};
}

Task<Outcome> run_mirror(Choice* choice, Servers* servers, MirrorOptions options) {
  if (options.timer) co_return set_timer(*choice, options);
  Site site(*choice, "mirror");
  if (const Result<void> opened = co_await site.open(*servers); !opened.ok()) co_return complain(opened.error());
  OtherSite other;
  const Result<void> started = other.start(other_end_command(options.ssh, options.other.host));
  DescriptorPipe pipe(site.loop(), other.from(), other.to());
  mirror::Wire wire(site.loop(), pipe);
  options.wishes.wants_total = options.has_progress;
  Result<std::vector<mirror::Report>> reports = std::vector<mirror::Report>();
  if (started.ok()) {
    mirror::Record hello = mirror::Hello{!options.is_push, options.other.path, options.wishes};
    (void)co_await wire.put_now(std::move(hello));  // if this fails, the next step does too
    if (options.has_progress) site.show_progress(wire);
    mirror::Hello own{options.is_push, options.path, options.wishes};
    reports = co_await mirror::run_end(site.loop(), site.files(), wire, std::move(own));
  }
  co_await site.close();
  if (!started.ok()) co_return refuse(started.error());
  if (reports.code() == ErrorCode::Interrupted)
    co_return refuse({reports.code(), options.other.host + ": " + reports.error().message});
  if (!reports.ok() && pipe.has_ended() && !wire.has_foreign_beginning())
    co_return complain(
        {ErrorCode::Unavailable, "the connection to mend on " + options.other.host +
                                     " has failed or ended. Repeat the command to continue the transfer"});
  if (!reports.ok()) co_return refuse(reports.error());
  other.wait();
  const Transfer transfer{std::move(*reports), wire.byte_count(), site.time_open()};
  Outcome outcome = outcome_of(transfer, options, "has arrived in " + as_one_line(options.target_text()));
  // --period comes from a timer that is already installed. To refuse it would stop the backups.
  if (const Result<void> lasts = check_hold_lasts(options.wishes.hold, options.wishes.every); !lasts.ok())
    outcome.complaint = lasts.error().message;
  co_return outcome;
}

/// The user hears of errors through the stream. `only` is empty, or the one folder that may be read.
Task<Outcome> run_other_end(Choice* choice, Servers* servers, std::string only) {
  Site site(*choice, "mirror");
  DescriptorPipe pipe(site.loop(), STDIN_FILENO, STDOUT_FILENO);
  mirror::Wire wire(site.loop(), pipe);
  Result<mirror::Hello> hello = co_await wire.expect<mirror::Hello>();
  if (!hello.ok()) co_return refuse(hello.error());
  Result<void> opened = Error{ErrorCode::Refused, "this ssh key may only pull " + only};
  if (only.empty() || (hello->is_source && is_same_site_path(hello->path, only))) opened = co_await site.open(*servers);
  bool is_done = false;
  if (opened.ok()) {
    const auto reports = co_await mirror::run_end(site.loop(), site.files(), wire, std::move(*hello));
    is_done = reports.ok();
  } else {
    (void)co_await wire.fail(opened.error());
  }
  co_await site.close();
  co_return Outcome{is_done ? kExitDone : kExitNotWell, "", ""};
}

Result<std::int64_t> parse_timer_period(std::string_view text) {
  Result<std::int64_t> time = parse_retention(text);
  if (time.ok() && (*time == 0 || Duration(*time) >= std::chrono::minutes(1))) return time;
  return Error{ErrorCode::InvalidArgument, "write a time like 15m or 24h, of a minute at least, or off"};
}

void add_timer_options(CLI::App& app, MirrorOptions& options) {
  add_parsed(app, "--every", options.timer, &parse_timer_period,
             "Install a systemd timer that runs the mirror at this interval, such as 24h. off removes the timer")
      ->type_name("TIME");
  add_hold_time(app, "--period", options.wishes.every,
                "The interval of your own timer or cron job, so that the target can warn when two runs are missed");
}

}  // namespace

void add_mirror(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<MirrorOptions>();
  CLI::App& app = add_command(group, "mirror",
                              "Mirror a folder to or from another site, over ssh. Each run takes a snapshot and "
                              "transfers only the changes. After an interruption, repeat the command to resume.",
                              choice);
  app.add_option("source", options->source,
                 "The folder to copy: /path at this site, or HOST:/path to pull from another site")
      ->type_name("FOLDER")
      ->required();
  app.add_option("target", options->target,
                 "The folder that receives it: HOST:/path to push to another site, or /path at this site")
      ->type_name("FOLDER")
      ->required();
  app.add_option("--keep", options->wishes.keep,
                 "Number of the mirror's snapshots that the target keeps, besides held ones")
      ->type_name("N")
      ->check(CLI::Range(1U, mirror::Wishes::kKeepMax))
      ->capture_default_str();
  app.add_flag("--verify", options->wishes.verify, "After the transfer, read all files at both sites and compare them");
  add_timer_options(app, *options);
  app.add_option("--ssh", options->ssh, "The ssh command with its options, such as \"ssh -p 2222\"")
      ->type_name("COMMAND");
  add_receiving_options(app, *options);
  add_sending_options(app, *options);
  add_transfer_options(app, *options);
  app.callback([options, &choice] {
    if (const Result<void> found = find_sides(*options); !found.ok()) {
      choice.run_alone = [found] { return complain(found.error()); };
      return;
    }
    choice.path = &options->path;
    choice.run = [options, &choice](Servers& servers) { return run_mirror(&choice, &servers, *options); };
  });

  auto only = std::make_shared<std::string>();
  CLI::App& end = add_command(group, kOtherEndCommand,
                              "Serve mend mirror at the other site. mend mirror starts this command through ssh. You "
                              "name it yourself only in authorized_keys, to restrict an ssh key.",
                              choice);
  end.add_option("--pull-only", *only, "Allow nothing but pulling this folder")->type_name("FOLDER");
  end.callback([only, &choice] {
    choice.run = [only, &choice](Servers& servers) { return run_other_end(&choice, &servers, *only); };
  });
}

}  // namespace mendfs::mend
