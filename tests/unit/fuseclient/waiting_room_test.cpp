#include "fuseclient/requests/waiting_room.h"

#include <linux/fuse.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <map>
#include <string_view>

#include "env/posix/system/posix_loop.h"

namespace mendfs::fuse {
namespace {

TEST_CASE("of the requests that stop waiting for a worker, only an abandoned lookup gets EINTR", "[fuse]") {
  constexpr std::uint32_t kNoProcess = INT32_MAX;
  PosixLoop loop;
  std::map<std::uint64_t, int> errors;
  const auto answer = [&](std::uint64_t unique, int error, std::string_view) {
    errors[unique] = error;
    if (errors.size() == 3) loop.stop();
  };
  WaitingRoom room(loop, std::chrono::nanoseconds(1), false, answer, [](std::uint64_t) {});
  const auto send = [&](std::uint64_t unique, std::uint32_t opcode, std::uint32_t process) {
    fuse_in_header header{};
    header.unique = unique;
    header.opcode = opcode;
    header.pid = process;
    REQUIRE(room.take({reinterpret_cast<const char*>(&header), sizeof header}));
  };
  send(2, FUSE_LOOKUP, kNoProcess);
  send(4, FUSE_READ, kNoProcess);
  send(6, FUSE_LOOKUP, static_cast<std::uint32_t>(::getpid()));
  loop.run();
  CHECK(errors == std::map<std::uint64_t, int>{{2, EINTR}, {4, EIO}, {6, EIO}});
}

}  // namespace
}  // namespace mendfs::fuse
