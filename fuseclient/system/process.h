// What this program asks the operating system about the processes that use the mount.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace mendfs::fuse {

enum class ProcessState {
  Alive,
  Killed,   // a signal is about to end it: it will not see the result
  Leaving,  // it exits, and closes its files on the way
  Gone,     // or a zombie
};

/// Of a thread, by its id as this process sees it. A thread that /proc hides (hidepid) counts as alive while it exists.
ProcessState process_state(pid_t thread);
/// What /proc/TID/status and /proc/TID/stat say (proc(5)).
struct ProcessTexts {
  std::string status;
  /// Only of a thread without memory of its own, which is exiting or the kernel's. Reading it of a process that is
  /// executing a new program waits until that has closed its files, which may wait for this mount.
  std::string stat = {};
};
/// Pure.
ProcessState parse_process_state(const ProcessTexts& texts);

/// The process that a thread belongs to; nothing if /proc does not tell, or if it is the kernel's own, which uses files
/// for others.
std::optional<pid_t> process_of(pid_t thread);

/// A thread that could run gets a processor by then, however low its priority. Nobody waits longer for that.
constexpr auto kRunsWithin = std::chrono::seconds(10);
/// How long the thread has run in all, if it runs or waits for a processor. Nothing: it sleeps, or /proc does not tell.
std::optional<std::chrono::nanoseconds> run_time_of(pid_t thread);

enum class SystemCall {
  Rename,
  OpenByHandle,
  Other,   // or /proc does not tell: it does to those who may trace the thread (ptrace(2))
  NotYet,  // it tells only of a thread that sleeps
};
/// In which one a thread waits for this mount.
SystemCall system_call_of(pid_t thread);
/// Of what /proc/TID/syscall says. Pure.
SystemCall parse_system_call(std::string_view text);

/// The descriptor of the ioctl(2) of which /proc/TID/syscall tells. Pure.
std::optional<std::uint64_t> parse_ioctl_descriptor(std::string_view text);
/// Whether the thread that sleeps in an ioctl(2) on this device has come by a read-only mount. The kernel passes
/// ioctls on all the same, and tells of no remount. If /proc hides the descriptor, any mount that the thread may write
/// to counts; if it hides the thread, any that this process may. Nothing: neither sees a mount of the device.
std::optional<bool> is_ioctl_read_only(pid_t thread, std::string_view device);

/// The whole of a file of /proc or /etc; empty when it cannot be read.
std::string read_text_file(const char* path);

}  // namespace mendfs::fuse
