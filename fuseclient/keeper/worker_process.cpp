#include "fuseclient/keeper/worker_process.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <fstream>

namespace mendfs::fuse {

namespace {

constexpr const char* kOomFile = "/proc/self/oom_score_adj";
constexpr int kOomAdjustMax = 1000;
constexpr int kStatusLooks = 200;  // a millisecond apart

[[noreturn]] void become_worker(int program, int link, std::string mountpoint, WorkerProcess::Manner manner) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  std::ofstream(kOomFile) << manner.oom_score_adj;
  ::dup2(link, STDIN_FILENO);
  if (!manner.is_in_foreground) {
    // The first worker starts while the keeper is still in its caller's session, whose signals must not reach it.
    ::setsid();
    // Whoever has started the mount may read standard error to its end.
    ::dup2(STDOUT_FILENO, STDERR_FILENO);
    static_cast<void>(!::chdir("/"));
  }
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  std::string name = kWorkerName;
  const std::array<char*, 3> words = {name.data(), mountpoint.data(), nullptr};
  ::fexecve(program, words.data(), environ);
  Link(FileDescriptor(link)).send(Word::Failed, error_from_errno(errno, "run the program").message);
  ::_exit(EXIT_FAILURE);
}

}  // namespace

Result<Program> open_program(const std::string& path) {
  const int file = ::open(path.c_str(), O_PATH | O_CLOEXEC);
  if (file < 0) return error_from_errno(errno, "open " + path);
  return std::make_shared<const FileDescriptor>(file);
}

int outlast_workers() {
  int inherited = 0;
  std::ifstream(kOomFile) >> inherited;
  std::ofstream(kOomFile) << -kOomAdjustMax;  // only root may
  // No higher, or the kernel would end worker after worker, and spare the program that takes the memory.
  return std::min(inherited + 1, kOomAdjustMax);
}

Result<std::unique_ptr<WorkerProcess>> WorkerProcess::start(Program program, const WorkerSetup& setup, Manner manner) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return error_from_errno(errno, "make a socket for the worker");
  Link link{FileDescriptor(ends[0])};
  const FileDescriptor other(ends[1]);
  link.send(Word::Setup, pack_setup(setup));
  const pid_t pid = ::fork();
  if (pid < 0) return error_from_errno(errno, "start a worker");
  if (pid == 0) become_worker(program->get(), other.get(), setup.mountpoint, manner);
  return std::make_unique<WorkerProcess>(pid, std::move(program), std::move(link));
}

WorkerProcess::~WorkerProcess() {
  if (!status_) ::kill(pid_, SIGKILL);
  (void)status();
}

std::optional<int> WorkerProcess::status() {
  for (int look = 0; !status_ && look < kStatusLooks; ++look) {
    int status = 0;
    if (::waitpid(pid_, &status, WNOHANG) == pid_)
      status_ = status;
    else
      ::poll(nullptr, 0, 1);
  }
  return status_;
}

}  // namespace mendfs::fuse
