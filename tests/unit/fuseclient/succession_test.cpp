// What decides about workers that die, and about their requests.
#include <unistd.h>

#include <catch2/catch.hpp>

#include "env/posix/system/file_descriptor.h"
#include "fuseclient/keeper/crash_guard.h"
#include "fuseclient/requests/last_request.h"
#include "fuseclient/requests/lock_waits.h"

namespace mendfs::fuse {

namespace {

template <class Body = fuse_write_in>
std::string raw_request(std::uint32_t opcode, std::uint64_t unique, Body body = {}) {
  fuse_in_header header{};
  header.opcode = opcode;
  header.unique = unique;
  return std::string(reinterpret_cast<const char*>(&header), sizeof header)
      .append(reinterpret_cast<const char*>(&body), sizeof body);
}

TEST_CASE("a request that is sent again is carried out only if that changes nothing twice") {
  constexpr std::uint64_t kAgain = (std::uint64_t{1} << 63) + 2;
  CHECK(must_not_be_repeated(raw_request(FUSE_MKDIR, kAgain)));
  CHECK(must_not_be_repeated(raw_request(FUSE_WRITE, kAgain)));
  CHECK(must_not_be_repeated(raw_request(kCopyFileRange64, kAgain)));
  CHECK_FALSE(must_not_be_repeated(raw_request(FUSE_MKDIR, 2)));
  CHECK_FALSE(must_not_be_repeated(raw_request(FUSE_READ, kAgain)));
  fuse_write_in of_a_mapping{};
  of_a_mapping.write_flags = FUSE_WRITE_CACHE;
  CHECK_FALSE(must_not_be_repeated(raw_request(FUSE_WRITE, kAgain, of_a_mapping)));
}

TEST_CASE("the next worker knows of a release that was only read") {
  std::array<int, 2> ends{};
  REQUIRE(::pipe(ends.data()) == 0);
  const FileDescriptor device(ends[0]);
  const FileDescriptor kernel(ends[1]);
  std::array<std::uint64_t, LastRequest::kWordCount> memory{};
  CHECK_FALSE(LastRequest(memory).released_handle());
  fuse_release_in release{};
  release.fh = 7;
  for (const std::uint32_t opcode : {FUSE_RELEASE, FUSE_RELEASEDIR, FUSE_WRITE}) {
    const std::string sent = raw_request(opcode, 2, release) + "and more";
    REQUIRE(::write(kernel.get(), sent.data(), sent.size()) == std::ssize(sent));
    std::string received(sent.size(), '\0');
    REQUIRE(LastRequest(memory).read(device.get(), received.data(), received.size()) == std::ssize(sent));
    CHECK(received == sent);
    CHECK(LastRequest(memory).released_handle().value_or(0) == (opcode == FUSE_RELEASE ? 7U : 0U));
  }
}

TEST_CASE("a wait for a lock is parked unless it was granted or has got a signal") {
  LockWaits waits;
  for (const std::uint64_t unique : {2, 4, 6}) waits.received(raw_request(FUSE_SETLKW, unique));
  waits.received(raw_request(FUSE_INTERRUPT, 5, fuse_interrupt_in{4}));
  CHECK_FALSE(waits.parks({0, 0, 2}));
  CHECK_FALSE(waits.parks({0, -EINTR, 4}));
  CHECK(waits.parks({0, -EINTR, 6}));
  CHECK(waits.take_parked() == std::vector{raw_request(FUSE_SETLKW, 6)});
}

TEST_CASE("the keeper gives up only when workers fail by themselves before they serve") {
  const bool serve = GENERATE(false, true);
  const bool are_killed = GENERATE(false, true);
  CrashGuard guard;
  for (int worker = 0; worker < 100; ++worker) {
    if (serve) guard.record_serving();
    guard.record_death(are_killed);
  }
  CHECK(guard.gives_up() == (!serve && !are_killed));
  CHECK(guard.may_resend() == are_killed);
  guard.record_steady();
  CHECK(guard.may_resend());
}

}  // namespace

}  // namespace mendfs::fuse
