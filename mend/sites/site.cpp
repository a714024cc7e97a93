#include "mend/sites/site.h"

#include <fmt/core.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>

#include "base/byte_size.h"
#include "base/text.h"
#include "env/future.h"
#include "env/posix/system/place.h"
#include "mend/files/folder_command.h"

namespace mendfs::mend {
namespace {

constexpr Duration kProgressEvery = std::chrono::seconds(1);
constexpr Duration kSiteClosesWithin = std::chrono::seconds(5);

client::Options site_options(const Choice& choice, const std::string& command) {
  client::Options options;
  options.metaservers = choice.metaservers;
  options.client_name = fmt::format("mend {} on {} (pid {})", command, host_name(), ::getpid());
  options.noatime = true;
  return options;
}

}  // namespace

/// A mount tells much that somebody who has typed a command does not want to read.
class Site::Warnings final : public Logger {
 public:
  explicit Warnings(Logger& log) : log_(log) {}
  bool enabled(LogLevel level) const override {
    return log_.enabled(level == LogLevel::Info ? LogLevel::Debug : level);
  }
  void write(LogLevel level, std::string_view line) override { log_.write(level, line); }

 private:
  Logger& log_;
};

Site::Site(const Choice& choice, const std::string& command)
    : loop_(choice.env->loop),
      log_(std::make_unique<Warnings>(choice.env->log)),
      files_(loop_, choice.env->network, choice.env->random, *log_, site_options(choice, command)) {}

Site::~Site() = default;

Task<Result<void>> Site::open(Servers& servers) {
  // It says at once, and in the words of all other commands, if nobody answers.
  MENDFS_CO_TRY_VOID(co_await servers.ask("ring.status"));
  opened_at_ = loop_.now();
  co_return co_await files_.mount();
}

void Site::show_progress(mirror::Wire& wire, std::uint64_t bytes_min) {
  wire.watch = [this](const mirror::Record& record) { meter_.see(record, loop_.now()); };
  progress_.spawn(write_lines(wire, bytes_min));
}

Task<void> Site::write_lines(mirror::Wire& wire, std::uint64_t bytes_min) {
  const bool is_terminal = ::isatty(STDERR_FILENO) != 0;
  for (;;) {
    co_await sleep_for(loop_, kProgressEvery);
    const std::string line = meter_.line(wire.byte_count(), loop_.now());
    if (line.empty() || wire.byte_count() < bytes_min) continue;
    std::fputs((is_terminal ? "\r" + line + "\033[K" : line + "\n").c_str(), stderr);
    has_line_ = is_terminal;
  }
}

Task<void> Site::close() {
  progress_.cancel_all();
  if (has_line_) std::fputs("\r\033[K", stderr);
  return files_.unmount(loop_.now() + kSiteClosesWithin);
}

void add_transfer_options(CLI::App& app, TransferOptions& options) {
  options.has_progress = ::isatty(STDERR_FILENO) != 0;
  app.add_flag("--progress,!--no-progress", options.has_progress, "Show a progress line. Default: on a terminal");
  app.add_flag("--json", options.as_json, "Print JSON");
}

void add_sending_options(CLI::App& app, TransferOptions& options) {
  add_parsed(app, "--bwlimit", options.wishes.bytes_per_second, &parse_byte_size,
             "Limit the transfer to this many bytes per second, such as 10M")
      ->type_name("SIZE");
}

void add_receiving_options(CLI::App& app, TransferOptions& options) {
  add_hold_time(app, "--hold", options.wishes.hold,
                "Protect each received snapshot from deletion for this long, such as 90d");
  app.add_flag("--force", options.wishes.force,
               "If the target was changed or is not empty, save it in a snapshot and replace it");
}

void add_site_folder(CLI::App& app, std::string& path, Choice& choice) {
  add_path(app, "path", path, "The folder", choice)->required()->check(refusal_of_local_path);
}

Outcome refuse(const Error& error) { return {kExitNotWell, "", as_one_line(error.message)}; }

Outcome outcome_of(const Transfer& transfer, const TransferOptions& options, const std::string& done) {
  return {transfer.has_problems() ? kExitNotWell : kExitDone,
          options.as_json ? json_of_transfer(transfer) : describe_transfer(transfer, done), ""};
}

}  // namespace mendfs::mend
