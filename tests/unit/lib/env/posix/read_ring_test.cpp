#include "env/posix/disk/read_ring.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <array>
#include <catch2/catch.hpp>
#include <cerrno>
#include <fstream>
#include <vector>

#include "tests/unit/lib/env/posix/real_world.h"

namespace mendfs {
namespace {

struct RingFixture {
  TemporaryDirectory directory;
  PosixLoop loop;

  std::shared_ptr<FileDescriptor> file(const std::string& content) {
    const std::string path = directory.path() + "/file";
    std::ofstream(path) << content;
    return std::make_shared<FileDescriptor>(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  }
};

TEST_CASE_METHOD(RingFixture, "more reads at once than the ring has places, each into its own memory", "[posix]") {
  ReadRing ring(loop);
  if (!ring.works()) return;  // this kernel forbids it
  std::string content;
  for (int i = 0; i < 1000; ++i) content += std::to_string(1000 + i);
  const std::shared_ptr<FileDescriptor> descriptor = file(content);
  std::vector<Buffer> targets;
  std::vector<Task<int>> reads;
  for (std::uint64_t i = 0; i < 1000; ++i) {
    targets.push_back(Buffer::allocate(4));
    reads.push_back(ring.read(descriptor, targets.back(), 4 * i));
  }
  const std::vector<int> counts = run_to_end(loop, all_of(loop, std::move(reads)));
  CHECK(counts == std::vector<int>(1000, 4));
  for (std::size_t i = 0; i < 1000; ++i) CHECK(text_of(targets[i]) == std::to_string(1000 + i));
}

/// Wakes whoever reads from a socket several times and leaves nothing there for them, then gives each a byte.
Task<int> tease(PosixLoop* loop, int read_end, int write_end, int reader_count) {
  char byte = 0;
  for (int i = 0; i < 5; ++i) {
    if (::write(write_end, &byte, 1) != 1) co_return -errno;
    (void)::recv(read_end, &byte, 1, MSG_DONTWAIT);
    // Long enough for the kernel to have told the ring of it: with less the test would show nothing.
    co_await sleep_for(*loop, std::chrono::milliseconds(20));
  }
  const std::string bytes(static_cast<std::size_t>(reader_count), 'x');
  co_return static_cast<int>(::write(write_end, bytes.data(), bytes.size()));
}

TEST_CASE_METHOD(RingFixture, "many reads that the kernel has to begin again and again all end", "[posix]") {
  ReadRing ring(loop);
  if (!ring.works()) return;
  constexpr int kCount = 100;
  std::array<int, 2> ends{};
  REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) == 0);
  const auto read_end = std::make_shared<FileDescriptor>(ends[0]);
  const FileDescriptor write_end(ends[1]);
  std::vector<Task<int>> tasks;
  for (int i = 0; i < kCount; ++i) tasks.push_back(ring.read(read_end, Buffer::allocate(1), 0));
  tasks.push_back(tease(&loop, read_end->get(), write_end.get(), kCount));
  std::vector<int> expected(kCount, 1);
  expected.push_back(kCount);
  CHECK(run_to_end(loop, all_of(loop, std::move(tasks))) == expected);
}

TEST_CASE_METHOD(RingFixture, "a read by the ring says where the file ends, and what is wrong", "[posix]") {
  ReadRing ring(loop);
  if (!ring.works()) return;
  const std::shared_ptr<FileDescriptor> descriptor = file("0123456789");
  CHECK(run_to_end(loop, ring.read(descriptor, Buffer::allocate(8), 7)) == 3);
  CHECK(run_to_end(loop, ring.read(descriptor, Buffer::allocate(8), 10)) == 0);
  auto no_file = std::make_shared<FileDescriptor>();
  CHECK(run_to_end(loop, ring.read(no_file, Buffer::allocate(8), 0)) == -EBADF);
}

TEST_CASE_METHOD(RingFixture, "a ring ends with reads under way that nobody waits for", "[posix]") {
  const std::shared_ptr<FileDescriptor> descriptor = file(std::string(1u << 20, 'x'));
  auto ring = std::make_unique<ReadRing>(loop);
  if (!ring->works()) return;
  Buffer target = Buffer::allocate(1u << 20);
  {
    Scope scope;
    struct Reader {
      static Task<void> run(ReadRing* ring, std::shared_ptr<FileDescriptor> file, Buffer bytes) {
        (void)co_await ring->read(std::move(file), std::move(bytes), 0);
      }
    };
    scope.spawn(Reader::run(ring.get(), descriptor, target));
  }
  ring.reset();
  CHECK(text_of(target) == std::string(1u << 20, 'x'));
  CHECK(run_to_end(loop, [](Loop* l) -> Task<int> {
          co_await sleep_for(*l, std::chrono::milliseconds(1));
          co_return 1;
        }(&loop)) == 1);
}

}  // namespace
}  // namespace mendfs
