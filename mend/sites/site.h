// What the commands for a second site have in common: a session with this site's filesystem, a progress line, and
// options.
#pragma once

#include <memory>
#include <string>

#include "client/filesystem.h"
#include "mend/base/command.h"
#include "mend/sites/transfer_text.h"
#include "mirror/base/wire.h"

namespace mendfs::mend {

class Site {
 public:
  /// `choice` outlives it. Status and events name the session after `command`.
  Site(const Choice& choice, const std::string& command);
  Site(const Site&) = delete;
  Site& operator=(const Site&) = delete;
  ~Site();

  /// Errors are those for complain().
  Task<Result<void>> open(Servers& servers);
  /// Writes the progress line to standard error, until close(). The line would erase a question that ssh asks on the
  /// terminal, so it appears only when a stream has begun and the wire has carried `bytes_min`.
  void show_progress(mirror::Wire& wire, std::uint64_t bytes_min = 0);
  /// Ends the session, and with it the lock of a folder.
  Task<void> close();

  Loop& loop() { return loop_; }
  client::Filesystem& files() { return files_; }
  Duration time_open() const { return loop_.now() - opened_at_; }

 private:
  class Warnings;
  Task<void> write_lines(mirror::Wire& wire, std::uint64_t bytes_min);

  Loop& loop_;
  std::unique_ptr<Warnings> log_;
  client::Filesystem files_;
  Time opened_at_{};
  TransferMeter meter_;
  bool has_line_ = false;
  Scope progress_;
};

struct TransferOptions {
  std::string path;
  mirror::Wishes wishes;
  bool as_json = false;
  bool has_progress = false;
};
void add_transfer_options(CLI::App& app, TransferOptions& options);
void add_sending_options(CLI::App& app, TransferOptions& options);
void add_receiving_options(CLI::App& app, TransferOptions& options);
/// The folder of this site. Call this in place of add_path().
void add_site_folder(CLI::App& app, std::string& path, Choice& choice);

/// For an error of lib/mirror: all of them are refusals.
Outcome refuse(const Error& error);
/// `done` is as for describe_transfer().
Outcome outcome_of(const Transfer& transfer, const TransferOptions& options, const std::string& done);

}  // namespace mendfs::mend
