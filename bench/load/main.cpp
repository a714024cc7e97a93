// Usage: bench_load OPERATION FOLDER COUNT THREADS
//
// Makes the system calls of bench/workloads.py, without the cost and the lock of an interpreter. Each thread does
// COUNT steps. It prints how many steps were done in all, and in how many seconds.
//
// Each page that it writes begins with a stamp. A wrong stamp or a failed call ends it with exit code 1.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <latch>
#include <map>
#include <numeric>
#include <random>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
using Number = std::uint64_t;

constexpr Number kPageSize = 4096;
constexpr Number kWordsInPage = kPageSize / sizeof(Number);
constexpr Number kPagesInMib = 256;
constexpr Number kFilesInFolder = 100;
constexpr std::chrono::seconds kRandomTimeMax{2};
constexpr Number kOverwritten = 1'000'000;  // This tag differs from the number of each thread.

[[noreturn]] void fail(const std::string& path, const std::string& reason) {
  std::fprintf(stderr, "%s: %s\n", path.c_str(), reason.c_str());
  std::_Exit(1);
}

template <class T>
T checked(T result, const std::string& path) {
  if (result < 0) fail(path, std::strerror(errno));
  return result;
}

Number size_of(const std::string& path) {
  struct stat status = {};
  checked(stat(path.c_str(), &status), path);
  return status.st_size;
}

/// What one thread works with.
struct Worker {
  std::string folder;
  Number count = 0;
  Number thread = 0;
  Number threads = 0;
  std::vector<Number> buffer;    // It holds 1 MiB that cannot be compressed.
  std::vector<Number> shuffled;  // These are the pages of the first large file, always in the same random order.

  std::string large(Number number) const { return folder + "/large" + std::to_string(number); }
  std::string small(Number number) const {
    return folder + "/" + std::to_string(number / kFilesInFolder) + "/file" + std::to_string(number);
  }
  std::string own(const char* kind, Number number) const {
    return folder + "/" + std::to_string(thread) + "/" + kind + std::to_string(number);
  }
};

/// An open file of stamped pages. A stamp is made of the page's number and a tag, which tells contents apart.
class File {
 public:
  File(Worker& worker, std::string path, int flags)
      : buffer_(worker.buffer), path_(std::move(path)), fd_(checked(open(path_.c_str(), flags, 0644), path_)) {}
  File(const File&) = delete;
  ~File() { checked(close(fd_), path_); }

  void write(Number first, Number pages, Number tag) {
    for (Number i = 0; i < pages; ++i) buffer_[i * kWordsInPage] = stamp(first + i, tag);
    const Number size = checked(pwrite(fd_, buffer_.data(), pages * kPageSize, first * kPageSize), path_);
    if (size != pages * kPageSize) fail(path_, "a write was short");
  }

  void read(Number first, Number pages, Number tag) {
    const Number size = checked(pread(fd_, buffer_.data(), pages * kPageSize, first * kPageSize), path_);
    if (size != pages * kPageSize) fail(path_, "a read was short");
    for (Number i = 0; i < pages; ++i) {
      if (buffer_[i * kWordsInPage] != stamp(first + i, tag))
        fail(path_, "page " + std::to_string(first + i) + " has wrong bytes");
    }
  }

  void sync() { checked(fsync(fd_), path_); }

 private:
  static Number stamp(Number page, Number tag) { return ~(tag << 32 | page); }

  std::vector<Number>& buffer_;
  std::string path_;
  int fd_;
};

constexpr int kCreate = O_CREAT | O_EXCL | O_WRONLY;

Number write_in_order(Worker& worker) {
  File file(worker, worker.large(worker.thread), kCreate);
  for (Number mib = 0; mib < worker.count; ++mib) file.write(mib * kPagesInMib, kPagesInMib, worker.thread);
  file.sync();
  return worker.count;
}

Number read_in_order(Worker& worker) {
  File file(worker, worker.large(worker.thread), O_RDONLY);
  for (Number mib = 0; mib < worker.count; ++mib) file.read(mib * kPagesInMib, kPagesInMib, worker.thread);
  return worker.count;
}

/// Visits this thread's share of the shuffled pages, until the count or the time is used up.
Number at_random(const Worker& worker, const auto& visit) {
  const Clock::time_point end = Clock::now() + kRandomTimeMax;
  const Number count = std::min<Number>(worker.count, worker.shuffled.size() / worker.threads);
  Number done = 0;
  for (; done < count && Clock::now() < end; ++done) visit(worker.shuffled[done * worker.threads + worker.thread]);
  return done;
}

Number read_at_random(Worker& worker) {
  File file(worker, worker.large(0), O_RDONLY);
  return at_random(worker, [&](Number page) { file.read(page, 1, 0); });
}

Number write_at_random(Worker& worker) {
  File file(worker, worker.large(0), O_WRONLY);
  const Number done = at_random(worker, [&](Number page) { file.write(page, 1, kOverwritten); });
  file.sync();
  return done;
}

Number sync_at_random(Worker& worker) {
  File file(worker, worker.large(0), O_WRONLY);
  return at_random(worker, [&](Number page) {
    file.write(page, 1, kOverwritten);
    file.sync();
  });
}

/// Reads the whole file after `count` random writes.
Number check_random_writes(Worker& worker) {
  std::vector<Number> tags(worker.shuffled.size());
  for (Number i = 0; i < tags.size(); ++i) tags[worker.shuffled[i]] = i < worker.count ? kOverwritten : 0;
  File file(worker, worker.large(0), O_RDONLY);
  for (Number page = 0; page < tags.size(); ++page) file.read(page, 1, tags[page]);
  return tags.size();
}

void write_small(Worker& worker, Number i) { File(worker, worker.small(i), kCreate).write(0, 1, i); }
void read_small(Worker& worker, Number i) { File(worker, worker.small(i), O_RDONLY).read(0, 1, i); }
void stat_small(Worker& worker, Number i) {
  if (size_of(worker.small(i)) != kPageSize) fail(worker.small(i), "it has a wrong size");
}

void make_folder(Worker& worker, Number i) { checked(mkdir(worker.own("folder", i).c_str(), 0755), worker.folder); }
void make_file(Worker& worker, Number i) { const File file(worker, worker.own("file", i), kCreate); }
void rename_file(Worker& worker, Number i) {
  checked(rename(worker.own("file", i).c_str(), worker.own("moved", i).c_str()), worker.folder);
}
void remove_file(Worker& worker, Number i) { checked(unlink(worker.own("moved", i).c_str()), worker.folder); }
void remove_folder(Worker& worker, Number i) { checked(rmdir(worker.own("folder", i).c_str()), worker.folder); }

template <auto kStep>
Number repeat(Worker& worker) {
  for (Number i = 0; i < worker.count; ++i) kStep(worker, i);
  return worker.count;
}

using Operation = Number (*)(Worker&);

const std::map<std::string, Operation> kOperations = {
    {"write", write_in_order},
    {"read", read_in_order},
    {"random-read", read_at_random},
    {"random-write", write_at_random},
    {"random-sync", sync_at_random},
    {"random-check", check_random_writes},
    {"small-write", repeat<write_small>},
    {"small-stat", repeat<stat_small>},
    {"small-read", repeat<read_small>},
    {"mkdir", repeat<make_folder>},
    {"create", repeat<make_file>},
    {"rename", repeat<rename_file>},
    {"unlink", repeat<remove_file>},
    {"rmdir", repeat<remove_folder>},
};

/// Each thread gets a copy of `worker`. The clock starts when all threads exist.
void measure(Operation operation, Worker worker) {
  std::latch start(1);
  std::atomic<Number> done = 0;
  std::vector<std::thread> threads;
  for (; worker.thread < worker.threads; ++worker.thread) {
    threads.emplace_back([&, worker]() mutable {
      start.wait();
      done += operation(worker);
    });
  }
  const Clock::time_point begin = Clock::now();
  start.count_down();
  for (std::thread& thread : threads) thread.join();
  std::printf("%ju %.9f\n", std::uintmax_t{done}, std::chrono::duration<double>(Clock::now() - begin).count());
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5 || !kOperations.contains(argv[1])) fail("usage", "bench_load OPERATION FOLDER COUNT THREADS");
  const std::string operation = argv[1];
  Worker worker;
  worker.folder = argv[2];
  worker.count = std::strtoull(argv[3], nullptr, 10);
  worker.threads = std::strtoull(argv[4], nullptr, 10);
  worker.buffer.resize(kPagesInMib * kWordsInPage);
  std::ranges::generate(worker.buffer, std::mt19937_64());
  if (operation.starts_with("random")) {
    worker.shuffled.resize(size_of(worker.large(0)) / kPageSize);
    std::iota(worker.shuffled.begin(), worker.shuffled.end(), 0);
    std::ranges::shuffle(worker.shuffled, std::mt19937_64());
  }
  measure(kOperations.at(operation), std::move(worker));
}
