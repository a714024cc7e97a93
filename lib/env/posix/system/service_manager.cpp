#include "env/posix/system/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <mutex>
#include <string_view>
#include <thread>

#include "env/posix/system/file_descriptor.h"

namespace mendfs {
namespace {

enum class StartReport { None, Slow, Started };

std::mutex start_report_mutex;
StartReport start_report = StartReport::None;

std::string_view service_manager_socket() {
  const char* const variable = std::getenv("NOTIFY_SOCKET");
  return variable == nullptr ? "" : variable;
}

void notify_service_manager(std::string_view message) {
  const std::string_view name = service_manager_socket();
  sockaddr_un address{};
  if (name.empty() || name.size() >= sizeof address.sun_path) return;
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, name.data(), name.size());
  if (name.front() == '@') address.sun_path[0] = '\0';  // a name in the kernel's abstract namespace
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
  const FileDescriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  // Who does not hear it gives up waiting, and says so.
  (void)::sendto(socket.get(), message.data(), message.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address), size);
}

}  // namespace

void tell_service_manager() {
  const std::lock_guard lock(start_report_mutex);
  notify_service_manager(start_report == StartReport::Slow ? "STATUS=The store is open" : "READY=1");
  start_report = StartReport::Started;
}

void limit_service_manager_wait(std::chrono::milliseconds wait_max) {
  if (service_manager_socket().empty()) return;
  // A timer on the loop would not fire while the loop's thread is blocked on the disk.
  std::thread([wait_max] {
    std::this_thread::sleep_for(wait_max);
    const std::lock_guard lock(start_report_mutex);
    if (start_report != StartReport::None) return;
    start_report = StartReport::Slow;
    notify_service_manager("READY=1");
    notify_service_manager("STATUS=Opening the store; the log shows the progress");
  }).detach();
}

}  // namespace mendfs
