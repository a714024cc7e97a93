#include "fuseclient/system/process.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <initializer_list>

#include "fuseclient/system/mountinfo.h"

namespace mendfs::fuse {
namespace {

/// A set of signals as /proc writes it: bit N - 1 is signal N.
using SignalSet = std::uint64_t;

constexpr SignalSet set_of(std::initializer_list<int> signals) {
  SignalSet set = 0;
  for (const int signal : signals) set |= SignalSet{1} << (signal - 1);
  return set;
}

/// Those that end no process by default, but are ignored or stop it (signal(7)).
constexpr SignalSet kHarmless = set_of({SIGCHLD, SIGCONT, SIGURG, SIGWINCH, SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU});

/// The value behind "\nNAME:\t"; 0 when there is none.
std::uint64_t number_in(std::string_view status, std::string_view name, int base) {
  const std::string line = fmt::format("\n{}:\t", name);
  const std::size_t begin = status.find(line);
  if (begin == std::string_view::npos) return 0;
  const std::string_view rest = status.substr(begin + line.size());
  std::uint64_t value = 0;
  (void)std::from_chars(rest.data(), rest.data() + rest.size(), value, base);
  return value;
}

bool is_being_killed(std::string_view status) {
  const auto set = [&](const char* name) { return number_in(status, name, 16); };
  const SignalSet pending = set("SigPnd") | set("ShdPnd");
  // Once a signal is bound to end a process, the kernel sends SIGKILL to all its threads, save for signals that dump
  // core: those wait until the thread itself takes them.
  return (pending & ~(set("SigBlk") | set("SigIgn") | set("SigCgt") | kHarmless)) != 0;
}

/// From linux/sched.h.
constexpr unsigned long kExiting = 0x4;
constexpr unsigned long kSignaled = 0x400;
constexpr unsigned long kKernelThread = 0x200000;

struct Stat {
  char state = 'R';
  unsigned long flags = 0;
};

std::optional<Stat> parse_stat(std::string_view stat) {
  // "pid (name) state ...": the name may hold anything, brackets too. The flags are the seventh field after it.
  const std::size_t name_end = stat.rfind(") ");
  if (name_end == std::string_view::npos) return std::nullopt;
  const std::string fields(stat.substr(name_end + 2));
  Stat parsed;
  if (std::sscanf(fields.c_str(), "%c %*d %*d %*d %*d %*d %lu", &parsed.state, &parsed.flags) != 2) return std::nullopt;
  return parsed;
}

std::string read_about(pid_t thread, const char* file) {
  return read_text_file(fmt::format("/proc/{}/{}", thread, file).c_str());
}

ProcessTexts read_texts(pid_t thread) {
  ProcessTexts texts{.status = read_about(thread, "status")};
  const bool has_memory = texts.status.find("\nVmSize:") != std::string::npos;
  if (!has_memory) texts.stat = read_about(thread, "stat");
  return texts;
}

}  // namespace

std::string read_text_file(const char* path) {
  const int fd = ::open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return {};
  std::string text;
  char piece[4096];
  ssize_t size = 0;
  while ((size = ::read(fd, piece, sizeof piece)) > 0) text.append(piece, static_cast<std::size_t>(size));
  ::close(fd);
  return text;
}

ProcessState process_state(pid_t thread) {
  const ProcessTexts texts = read_texts(thread);
  const bool is_hidden = texts.status.empty() && (::kill(thread, 0) == 0 || errno == EPERM);
  return is_hidden ? ProcessState::Alive : parse_process_state(texts);
}

ProcessState parse_process_state(const ProcessTexts& texts) {
  if (texts.status.empty()) return ProcessState::Gone;
  if (const std::optional<Stat> stat = parse_stat(texts.stat)) {
    if (stat->state == 'Z' || stat->state == 'X') return ProcessState::Gone;
    if ((stat->flags & kExiting) != 0)
      return (stat->flags & kSignaled) != 0 ? ProcessState::Killed : ProcessState::Leaving;
  }
  return is_being_killed(texts.status) ? ProcessState::Killed : ProcessState::Alive;
}

std::optional<pid_t> process_of(pid_t thread) {
  const ProcessTexts texts = read_texts(thread);
  const std::optional<Stat> stat = parse_stat(texts.stat);
  const std::uint64_t process = number_in(texts.status, "Tgid", 10);
  if (process == 0 || (stat && (stat->flags & kKernelThread) != 0)) return std::nullopt;
  return static_cast<pid_t>(process);
}

std::optional<std::chrono::nanoseconds> run_time_of(pid_t thread) {
  if (read_about(thread, "status").find("\nState:\tR") == std::string::npos) return std::nullopt;
  const std::string times = read_about(thread, "schedstat");
  std::int64_t run_time = 0;
  (void)std::from_chars(times.data(), times.data() + times.size(), run_time);
  return std::chrono::nanoseconds(run_time);
}

SystemCall system_call_of(pid_t thread) { return parse_system_call(read_about(thread, "syscall")); }

SystemCall parse_system_call(std::string_view text) {
  if (text.starts_with("running")) return SystemCall::NotYet;
  long number = -1;
  (void)std::from_chars(text.data(), text.data() + text.size(), number);
  if (number == SYS_open_by_handle_at) return SystemCall::OpenByHandle;
  // Newer processors have only the newer calls.
#ifdef SYS_rename
  if (number == SYS_rename) return SystemCall::Rename;
#endif
#ifdef SYS_renameat
  if (number == SYS_renameat) return SystemCall::Rename;
#endif
  return number == SYS_renameat2 ? SystemCall::Rename : SystemCall::Other;
}

std::optional<std::uint64_t> parse_ioctl_descriptor(std::string_view text) {
  const std::string start = fmt::format("{} 0x", SYS_ioctl);
  if (!text.starts_with(start)) return std::nullopt;
  std::uint64_t descriptor = 0;
  if (std::from_chars(text.data() + start.size(), text.data() + text.size(), descriptor, 16).ec != std::errc())
    return std::nullopt;
  return descriptor & UINT32_MAX;  // as the kernel takes it
}

std::optional<bool> is_ioctl_read_only(pid_t thread, std::string_view device) {
  std::optional<std::uint64_t> mount;
  if (const std::optional<std::uint64_t> descriptor = parse_ioctl_descriptor(read_about(thread, "syscall"))) {
    const std::string about = read_about(thread, fmt::format("fdinfo/{}", *descriptor).c_str());
    if (!about.empty()) mount = number_in(about, "mnt_id", 10);
  }
  if (const auto seen = is_mounted_read_only(parse_mountinfo(read_about(thread, "mountinfo")), device, mount))
    return seen;
  return is_mounted_read_only(parse_mountinfo(read_text_file("/proc/self/mountinfo")), device, mount);
}

}  // namespace mendfs::fuse
