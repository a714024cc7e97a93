// How long a hard disk takes for a request. Times are in nanoseconds.
#pragma once

#include <atomic>
#include <cstdint>

namespace mendfs::bench {

// A script maps the same memory, so `Registers` in bench/model_disk.py has these fields in this order.
struct Registers {
  using Number = std::atomic<std::int64_t>;

  Number reads;
  Number writes;
  Number flushes;
  Number read_seeks;
  Number write_seeks;
  Number read_bytes;
  Number written_bytes;
  Number read_ns;
  Number write_ns;  // Flushes count here too.

  // The script may set the rest.
  Number head;
  Number takes_time;      // With 0, the disk answers at once. It counts all the same.
  Number extra_ns;        // A failing disk takes so much longer for each read and write.
  Number extra_flush_ns;  // It takes so much longer for each flush.
  Number hangs;
};

enum class Kind { Read, Write, Flush };

struct Request {
  Kind kind = Kind::Read;
  std::int64_t offset = 0;
  std::int64_t size = 0;
};

// Only one thread may call it.
class Drive {
 public:
  explicit Drive(Registers& registers) : registers_(registers) {}

  std::int64_t time_to_reach(const Request& request) const {
    if (request.kind == Kind::Flush) return kFlushNs;
    const std::int64_t gap = request.offset - registers_.head;
    const std::int64_t seek = time_to_seek(request);
    if (gap < 0) return -gap <= passed_ && -gap <= kCacheBytes ? 0 : seek;
    return gap < kCacheBytes && time_to_pass(gap) < seek ? time_to_pass(gap) : seek;
  }

  // Counts the request, and returns how long it takes.
  std::int64_t serve(const Request& request) {
    if (request.kind == Kind::Flush) {
      const std::int64_t time = kFlushNs + registers_.extra_flush_ns;
      ++registers_.flushes;
      registers_.write_ns += time;
      return time;
    }
    const std::int64_t time = move_head(request) + registers_.extra_ns;
    const bool is_read = request.kind == Kind::Read;
    ++(is_read ? registers_.reads : registers_.writes);
    (is_read ? registers_.read_bytes : registers_.written_bytes) += request.size;
    (is_read ? registers_.read_ns : registers_.write_ns) += time;
    return time;
  }

 private:
  static constexpr std::int64_t kMegabytesPerSecond = 180;
  static constexpr std::int64_t kReadSeekNs = 8'300'000;
  static constexpr std::int64_t kWriteSeekNs = 4'000'000;  // It is shorter because the drive has a cache.
  static constexpr std::int64_t kFlushNs = 4'000'000;
  static constexpr std::int64_t kCacheBytes = 4 << 20;  // The drive keeps so much of what the head has just passed.

  static std::int64_t time_to_pass(std::int64_t bytes) { return bytes * 1000 / kMegabytesPerSecond; }
  static std::int64_t time_to_seek(const Request& request) {
    return request.kind == Kind::Read ? kReadSeekNs : kWriteSeekNs;
  }

  std::int64_t move_head(const Request& request) {
    std::int64_t time = 0;
    if (time_to_reach(request) == time_to_seek(request)) {
      time = time_to_seek(request);
      ++(request.kind == Kind::Read ? registers_.read_seeks : registers_.write_seeks);
      registers_.head = request.offset;
      passed_ = 0;
    }
    const std::int64_t ahead = request.offset + request.size - registers_.head;
    if (ahead > 0) {
      registers_.head += ahead;
      passed_ += ahead;
      time += time_to_pass(ahead);
    }
    return time;
  }

  Registers& registers_;
  std::int64_t passed_ = 0;  // The head has passed so many bytes since its last seek.
};

}  // namespace mendfs::bench
