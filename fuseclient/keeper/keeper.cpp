#include "fuseclient/keeper/keeper.h"

#include <fmt/core.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>

#include "env/posix/system/spdlog_logger.h"
#include "fuseclient/system/read_ahead.h"
#include "protocol/common/fields.h"
#include "protocol/meta/keeper_socket.h"

namespace mendfs::fuse {

namespace {

constexpr timeval kRequestWait{.tv_sec = 1, .tv_usec = 0};
constexpr std::chrono::milliseconds kSpareKeyRenewEvery = std::chrono::seconds(1);

std::string describe_end(std::optional<int> status) {
  if (!status) return "it has died";
  if (WIFSIGNALED(*status)) return fmt::format("signal {} has ended it", WTERMSIG(*status));
  return fmt::format("it has exited with {}", WEXITSTATUS(*status));
}

void tell_asker(const FileDescriptor& asker, char outcome, const std::string& text) {
  const std::string answer = outcome + text;
  (void)::send(asker.get(), answer.data(), answer.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
}

}  // namespace

int Keeper::run() {
  if (const Result<void> prepared = prepare(); !prepared.ok()) fail(prepared.error().message);
  while (!exit_code_) wait_and_act();
  end_upgrade(Error{ErrorCode::Unavailable, "the mount has ended"});
  return *exit_code_;
}

Result<void> Keeper::prepare() {
  MENDFS_TRY(plan_.setup.key_file, keep_key_readable(plan_.setup.key_file));
  std::signal(SIGPIPE, SIG_IGN);
  sigset_t heard;
  ::sigemptyset(&heard);
  for (const int signal : {SIGTERM, SIGINT, SIGCHLD}) ::sigaddset(&heard, signal);
  ::sigprocmask(SIG_BLOCK, &heard, nullptr);
  std::signal(SIGCHLD, SIG_DFL);
  signals_ = FileDescriptor(::signalfd(-1, &heard, SFD_CLOEXEC));
  if (!signals_.valid()) return error_from_errno(errno, "wait for signals");
  MENDFS_TRY(program_, open_program("/proc/self/exe"));
  std::error_code unknown;
  installed_ = std::filesystem::read_symlink("/proc/self/exe", unknown).string();
  MENDFS_TRY(ledger_, make_ledger_file());
  manner_ = {.is_in_foreground = plan_.is_in_foreground, .oom_score_adj = outlast_workers()};
  return start_worker();
}

/// One thing at a time: each may close what the others were told of.
void Keeper::wait_and_act() {
  const auto link_of = [](const WorkerProcess* process) {
    return process != nullptr ? process->link().descriptor() : -1;
  };
  std::array<pollfd, 4> watched = {{{signals_.get(), POLLIN, 0},
                                    {link_of(worker_.get()), POLLIN, 0},
                                    {link_of(upgrade_ ? upgrade_->candidate.get() : nullptr), POLLIN, 0},
                                    {worker_ ? listener_.get() : -1, POLLIN, 0}}};
  spare_key_.renew(plan_.setup.key_file);
  ::poll(watched.data(), watched.size(), static_cast<int>((worker_ ? kSpareKeyRenewEvery : guard_.pause()).count()));
  if (watched[0].revents != 0) return hear_signal();
  if (watched[1].revents != 0) return hear_worker();
  if (watched[2].revents != 0) return hear_candidate();
  if (watched[3].revents != 0) return hear_asker();
  if (worker_) return;
  if (const Result<void> started = start_worker(); !started.ok()) record_crash(started.error().message, false);
}

Result<void> Keeper::start_worker() {
  Program program = program_;
  if (guard_.tries_installed_program()) {
    MENDFS_TRY(program, open_program(installed_));
  }
  MENDFS_TRY(worker_, WorkerProcess::start(std::move(program), next_setup(), manner_));
  give_turn();
  return {};
}

/// A mount that is in use does not end for want of its key file or its log.
WorkerSetup Keeper::next_setup() {
  WorkerSetup setup = plan_.setup;
  if (!is_mounted_) return setup;
  if (!spare_key_.renew(setup.key_file)) setup.key_file = spare_key_.path();
  if (!SpdlogLogger::make(setup.log_level, setup.log_file).ok()) setup.log_file.clear();
  return setup;
}

void Keeper::give_turn() { worker_->link().send(Word::Begin, pack(turn_, kPromisedLevel), {ledger_.get()}); }

void Keeper::hear_signal() {
  signalfd_siginfo signal{};
  if (::read(signals_.get(), &signal, sizeof signal) <= 0) return;
  if (signal.ssi_signo != SIGCHLD) return end();
  int status = 0;
  for (pid_t pid = 0; (pid = ::waitpid(-1, &status, WNOHANG)) > 0;) {
    if (worker_) worker_->record_end(pid, status);
    if (upgrade_ && upgrade_->candidate) upgrade_->candidate->record_end(pid, status);
  }
}

void Keeper::hear_worker() {
  std::optional<LinkMessage> message = worker_->link().receive();
  if (!message) return replace_worker();
  switch (message->word) {
    case Word::WantsDevice:
      if (const Result<void> given = give_device(); !given.ok()) fail(given.error().message);
      break;
    case Word::Mounted:
      if (!std::exchange(is_mounted_, true)) background_.ready(plan_.pid_file);
      break;
    case Word::Serves:
      is_served_ = true;
      program_ = worker_->program();
      guard_.record_serving();
      end_upgrade({});
      break;
    case Word::IsSteady:
      return guard_.record_steady();
    case Word::Metaservers:
      plan_.setup.metaservers = message->text;
      break;
    case Word::Stays:
      return end_upgrade(Error{ErrorCode::Busy, message->text});
    case Word::WantsEnd:
      return end();
    case Word::Failed:
    case Word::HandedOver:
    case Word::Ended:
      last_word_ = std::move(message);
      break;
    default:
      break;
  }
}

Result<void> Keeper::give_device() {
  if (is_ending_) return {};
  if (!device_) {
    MENDFS_TRY(device_, Device::mount(plan_.setup.mountpoint, plan_.options));
    if (const Result<void> raised = raise_read_ahead(device_->number()); !raised.ok())
      log(LogLevel::Debug, fmt::format("the kernel reads ahead in small pieces reason=\"{}\"", raised.error().message));
    listen();
  }
  MENDFS_TRY(const int requests, device_->for_requests());
  worker_->link().send(Word::Device, device_->number(), {device_->for_notifications(), requests});
  return {};
}

/// Its link has ended, so it uses neither the ledger nor the device any more.
void Keeper::replace_worker() {
  const std::unique_ptr<WorkerProcess> gone = std::move(worker_);
  const LinkMessage last = std::exchange(last_word_, std::nullopt).value_or(LinkMessage());
  is_served_ = false;
  if (last.word == Word::HandedOver && !is_ending_) {
    turn_.follows_crash = false;
    ++turn_.upgrades;
    if (upgrade_) worker_ = std::move(upgrade_->candidate);
    if (worker_) give_turn();
    return;
  }
  const std::optional<int> status = gone->status();
  if (last.word == Word::Ended || is_ending_) {
    exit_code_ = status.value_or(0) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
    return;
  }
  if (!is_mounted_)
    return fail(last.word == Word::Failed ? last.text : "the worker did not get to mount: " + describe_end(status));
  const bool was_killed = status && WIFSIGNALED(*status) && WTERMSIG(*status) == SIGKILL;
  record_crash(last.word == Word::Failed ? last.text : describe_end(status), was_killed);
}

void Keeper::record_crash(const std::string& how, bool was_killed) {
  end_upgrade(Error{ErrorCode::Io, "the worker has ended meanwhile: " + how});
  guard_.record_death(was_killed);
  if (guard_.gives_up()) return fail("no worker gets to serve, so the mount ends: " + how);
  log(LogLevel::Error, fmt::format("the worker has ended, and another one takes over reason=\"{}\"", how));
  turn_.follows_crash = true;
  ++turn_.crashes;
  device_->take_requests_back(plan_.options.resend && guard_.may_resend());
}

/// The connection to the kernel ends with this process, which gives an error to those who still use the mount.
void Keeper::end() {
  if (std::exchange(is_ending_, true)) return;
  if (const Result<void> detached = device_ ? device_->detach() : Result<void>(); !detached.ok())
    log(LogLevel::Error,
        fmt::format("cannot unmount mountpoint={} reason=\"{}\"", plan_.setup.mountpoint, detached.error().message));
  if (worker_)
    worker_->link().send(Word::End);
  else
    exit_code_ = EXIT_SUCCESS;
}

/// A mount that was in use stays in its place, dead, so that no program writes into the bare folder.
void Keeper::fail(const std::string& sentence) {
  exit_code_ = EXIT_FAILURE;
  if (is_mounted_) return log(LogLevel::Error, sentence);
  if (device_) (void)device_->detach();
  background_.failed(sentence);
}

void Keeper::listen() {
  const protocol::AbstractAddress address(protocol::keeper_socket_prefix(device_->number()) +
                                          std::to_string(::getpid()));
  listener_ = FileDescriptor(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (::bind(listener_.get(), address.get(), address.size()) == 0 && ::listen(listener_.get(), SOMAXCONN) == 0) return;
  log(LogLevel::Warn, error_from_errno(errno, "listen for `mend upgrade mounts`").message);
  listener_ = FileDescriptor();
}

void Keeper::hear_asker() {
  FileDescriptor asker(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
  const auto refuse = [&asker](const char* why) { tell_asker(asker, protocol::kMountNotUpgraded, why); };
  if (!protocol::is_peer_root_or(asker.get(), ::getuid())) return;
  ::setsockopt(asker.get(), SOL_SOCKET, SO_RCVTIMEO, &kRequestWait, sizeof kRequestWait);
  std::array<char, 64> request{};
  (void)::recv(asker.get(), request.data(), request.size() - 1, 0);
  if (request.data() != protocol::kUpgradeMount) return refuse("its supervisor does not know this request");
  if (upgrade_) return refuse("another upgrade of it is under way");
  if (!is_served_) return refuse("it waits for its servers");
  upgrade_ = Upgrade{std::move(asker), nullptr, ""};
  if (const Result<void> started = start_candidate(); !started.ok()) end_upgrade(started);
}

Result<void> Keeper::start_candidate() {
  MENDFS_TRY(Program program, open_program(installed_));
  WorkerSetup setup = next_setup();
  setup.is_candidate = true;
  MENDFS_TRY(upgrade_->candidate, WorkerProcess::start(std::move(program), setup, manner_));
  return {};
}

void Keeper::hear_candidate() {
  const std::optional<LinkMessage> message = upgrade_->candidate->link().receive();
  if (!message || message->word == Word::Failed) {
    const std::string why = message ? message->text : describe_end(upgrade_->candidate->status());
    return end_upgrade(Error{ErrorCode::Io, fmt::format("{} cannot take over: {}", installed_, why)});
  }
  if (message->word != Word::Fit) return;
  upgrade_->version = message->text;
  worker_->link().send(Word::HandOver);
}

void Keeper::end_upgrade(const Result<void>& outcome) {
  if (!upgrade_) return;
  const FileDescriptor asker = std::move(upgrade_->asker);
  const std::string text = outcome.ok() ? upgrade_->version : outcome.error().message;
  upgrade_.reset();
  if (!outcome.ok()) log(LogLevel::Warn, fmt::format("not upgraded reason=\"{}\"", text));
  tell_asker(asker, outcome.ok() ? protocol::kMountUpgraded : protocol::kMountNotUpgraded, text);
}

/// Workers rotate the file, so it is opened for each line.
void Keeper::log(LogLevel level, const std::string& line) const {
  if (level < plan_.setup.log_level) return;
  if (const auto logger = SpdlogLogger::make(level, plan_.setup.log_file); logger.ok()) (*logger)->write(level, line);
}

}  // namespace mendfs::fuse
