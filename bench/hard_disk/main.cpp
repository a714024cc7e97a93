// Usage: bench_hard_disk IMAGE REGISTERS FILE
//
// Mounts the bytes of IMAGE on FILE, and serves each request as slowly as a hard disk would. It counts in the file
// REGISTERS. All three must exist. It ends when FILE is unmounted.
#define FUSE_USE_VERSION 312
#include <fcntl.h>
#include <fuse3/fuse_lowlevel.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "bench/hard_disk/drive.h"

namespace {

using namespace mendfs::bench;
using Clock = std::chrono::steady_clock;

// Without this limit, a stream of near requests would starve a far one.
constexpr std::chrono::milliseconds kWaitMax{500};
// The kernel must not hold requests back, or the disk could not choose the nearest.
constexpr unsigned kQueueDepth = 256;
constexpr double kAttributesValidSeconds = 1e6;

struct Job {
  fuse_req_t call = nullptr;
  Request request;
  Clock::time_point arrival;
};

class Device {
 public:
  Device(int image, Registers& registers) : image_(image), registers_(registers), drive_(registers) {}

  int image() const { return image_; }

  void add(fuse_req_t call, Kind kind, off_t offset, std::size_t size) {
    const std::lock_guard lock(mutex_);
    jobs_.push_back({call, {kind, offset, static_cast<std::int64_t>(size)}, Clock::now()});
    has_jobs_.notify_one();
  }

  [[noreturn]] void serve() {
    while (true) {
      wait_while_hanging();
      const Job job = take_next();
      wait_while_hanging();  // It may have begun to hang while it was idle.
      answer(job);
    }
  }

 private:
  void wait_while_hanging() const {
    while (registers_.hangs != 0) std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }

  Job take_next() {
    std::unique_lock lock(mutex_);
    has_jobs_.wait(lock, [this] { return !jobs_.empty(); });
    auto next = jobs_.begin();
    if (Clock::now() - next->arrival < kWaitMax)
      next = std::ranges::min_element(jobs_, {}, [this](const Job& job) { return drive_.time_to_reach(job.request); });
    const Job job = *next;
    jobs_.erase(next);
    return job;
  }

  void answer(const Job& job) {
    const auto [kind, offset, size] = job.request;
    const std::chrono::nanoseconds time(drive_.serve(job.request));
    buffer_.resize(std::max<std::size_t>(buffer_.size(), size));
    const ssize_t got = kind == Kind::Read ? pread(image_, buffer_.data(), size, offset) : 0;
    if (registers_.takes_time != 0) {
      // The disk keeps its own time, so that late wake-ups on a busy machine do not add up.
      free_at_ = std::max(free_at_, job.arrival) + time;
      std::this_thread::sleep_until(free_at_);
    }
    if (got < 0) {
      fuse_reply_err(job.call, EIO);
    } else if (kind == Kind::Read) {
      fuse_reply_buf(job.call, buffer_.data(), got);
    } else if (kind == Kind::Write) {
      fuse_reply_write(job.call, size);
    } else {
      fuse_reply_err(job.call, 0);
    }
  }

  const int image_;
  Registers& registers_;
  Drive drive_;
  std::vector<char> buffer_;
  Clock::time_point free_at_;
  std::mutex mutex_;
  std::condition_variable has_jobs_;
  std::deque<Job> jobs_;
};

void require(bool has_worked, const char* what) {
  if (has_worked) return;
  std::perror(what);
  std::exit(1);
}

Device& device_of(fuse_req_t call) { return *static_cast<Device*>(fuse_req_userdata(call)); }

fuse_lowlevel_ops make_operations() {
  fuse_lowlevel_ops operations{};
  operations.init = [](void*, fuse_conn_info* connection) {
    connection->max_background = kQueueDepth;
    connection->congestion_threshold = kQueueDepth;
  };
  operations.getattr = [](fuse_req_t call, fuse_ino_t, fuse_file_info*) {
    struct stat attributes{};
    require(fstat(device_of(call).image(), &attributes) == 0, "fstat");
    fuse_reply_attr(call, &attributes, kAttributesValidSeconds);
  };
  operations.open = [](fuse_req_t call, fuse_ino_t, fuse_file_info* file) {
    file->direct_io = 1;  // The page cache would hide requests.
    fuse_reply_open(call, file);
  };
  operations.read = [](fuse_req_t call, fuse_ino_t, std::size_t size, off_t offset, fuse_file_info*) {
    device_of(call).add(call, Kind::Read, offset, size);
  };
  // The bytes are valid only during the call. So they are stored at once, and only the answer waits.
  operations.write = [](fuse_req_t call, fuse_ino_t, const char* bytes, std::size_t size, off_t offset,
                        fuse_file_info*) {
    if (pwrite(device_of(call).image(), bytes, size, offset) == static_cast<ssize_t>(size)) {
      device_of(call).add(call, Kind::Write, offset, size);
    } else {
      fuse_reply_err(call, EIO);
    }
  };
  operations.fsync = [](fuse_req_t call, fuse_ino_t, int, fuse_file_info*) {
    device_of(call).add(call, Kind::Flush, 0, 0);
  };
  return operations;
}

int open_file(const char* path) {
  const int fd = open(path, O_RDWR);
  require(fd >= 0, path);
  return fd;
}

Registers& map_registers(const char* path) {
  void* memory = mmap(nullptr, sizeof(Registers), PROT_READ | PROT_WRITE, MAP_SHARED, open_file(path), 0);
  require(memory != MAP_FAILED, path);
  return *static_cast<Registers*>(memory);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fputs("usage: bench_hard_disk IMAGE REGISTERS FILE\n", stderr);
    return 2;
  }
  Device device(open_file(argv[1]), map_registers(argv[2]));
  const fuse_lowlevel_ops operations = make_operations();
  fuse_args arguments = FUSE_ARGS_INIT(1, argv);
  fuse_session* fuse = fuse_session_new(&arguments, &operations, sizeof operations, &device);
  if (fuse == nullptr || fuse_session_mount(fuse, argv[3]) != 0) return 1;  // libfuse has said why.
  std::thread(&Device::serve, &device).detach();
  // A return would destroy the device under its thread.
  std::exit(fuse_session_loop(fuse) == 0 ? 0 : 1);
}
