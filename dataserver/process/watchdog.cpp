#include "dataserver/process/watchdog.h"

#include <optional>
#include <string>

#include "env/posix/network/posix_network.h"
#include "env/posix/system/thread_pool.h"
#include "env/posix/system/whole_file.h"

namespace mendfs::dataserver {
namespace {

/// The log may be on the disk that hangs.
class NoLog final : public Logger {
 public:
  bool enabled(LogLevel /*level*/) const override { return false; }
  void write(LogLevel /*level*/, std::string_view /*line*/) override {}
};

/// The state of the first thread follows the program's name, and D is "uninterruptible disk sleep" (proc(5)).
bool is_in_disk_sleep() {
  const Result<std::string> line = read_whole("/proc/self/stat");
  const std::size_t name_end = line.ok() ? line->rfind(')') : std::string::npos;
  return name_end != std::string::npos && line->compare(name_end, 3, ") D") == 0;
}

Access access_with(const Key* key) {
  Access access;
  if (key != nullptr) access.tls = std::make_shared<TlsContext>(*key);
  return access;
}

}  // namespace

class Watchdog::Thread {
 public:
  Thread(PosixWorld& world, DataProcess& process)
      : world_(world), process_(process), access_(access_with(world.key())), network_(loop_, log_, access_) {
    thread_.submit([this] {
      Scope scope;
      const WatchedLoop watched{&world_.loop(), [this] { return describe(); }, is_in_disk_sleep};
      loop_.post([&] { scope.spawn(watch_loop(&loop_, &network_, watched)); });
      loop_.run();
    });
  }
  ~Thread() {
    loop_.post_from_thread([this] { loop_.stop(); });
  }
  Thread(const Thread&) = delete;
  Thread& operator=(const Thread&) = delete;

 private:
  /// Runs on the dataserver's loop, where the key may have been replaced.
  std::optional<DiskWait> describe() {
    if (world_.has_key()) loop_.post_from_thread([this, key = *world_.key()] { access_.tls->replace_key(key); });
    return process_.disk_wait();
  }

  PosixWorld& world_;
  DataProcess& process_;
  NoLog log_;
  Access access_;
  PosixLoop loop_;
  PosixNetwork network_;
  ThreadPool thread_{1};  // last: it ends before what it uses
};

Watchdog::Watchdog(PosixWorld& world, DataProcess& process) : thread_(std::make_unique<Thread>(world, process)) {}

Watchdog::~Watchdog() = default;

}  // namespace mendfs::dataserver
