#include "fuseclient/system/process.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <string>

using namespace mendfs::fuse;

namespace {

std::string status_with(const std::string& pending, const std::string& shared, const std::string& blocked,
                        const std::string& ignored, const std::string& caught) {
  return "Name:\tcat\nTgid:\t7\nSigQ:\t1/95457\nSigPnd:\t" + pending + "\nShdPnd:\t" + shared + "\nSigBlk:\t" +
         blocked + "\nSigIgn:\t" + ignored + "\nSigCgt:\t" + caught + "\nCapInh:\t0\n";
}

constexpr const char* kNone = "0000000000000000";
constexpr const char* kInt = "0000000000000002";
constexpr const char* kKill = "0000000000000100";
constexpr const char* kAlarm = "0000000000002000";
constexpr const char* kChild = "0000000000010000";
constexpr const char* kStop = "0000000000080000";  // SIGTSTP

}  // namespace

TEST_CASE("an exiting process is leaving, killed or gone, whatever its name", "[fuse]") {
  const auto state = [](const std::string& stat) { return parse_process_state({"Name:\tcat\n", stat}); };
  CHECK(state("7 (cat) S 1 7 7 0 -1 4194304 100 0") == ProcessState::Alive);
  CHECK(state("7 (a) Z 1) S 1 7 7 0 -1 4194304 100 0") == ProcessState::Alive);
  CHECK(state("7 (cat) Z 1 7 7 0 -1 4194308 0 0") == ProcessState::Gone);
  CHECK(state("7 (cat) D 1 7 7 0 -1 4194308 0 0") == ProcessState::Leaving);
  CHECK(state("7 (cat) D 1 7 7 0 -1 4195332 0 0") == ProcessState::Killed);
  CHECK(parse_process_state({""}) == ProcessState::Gone);
}

TEST_CASE("only a signal that ends the process kills it", "[fuse]") {
  const auto state = [](const std::string& status) { return parse_process_state({status}); };
  CHECK(state(status_with(kNone, kNone, kNone, kNone, kNone)) == ProcessState::Alive);
  CHECK(state(status_with(kKill, kNone, kNone, kNone, kNone)) == ProcessState::Killed);
  CHECK(state(status_with(kNone, kInt, kNone, kNone, kNone)) == ProcessState::Killed);
  CHECK(state(status_with(kNone, kInt, kInt, kNone, kNone)) == ProcessState::Alive);
  CHECK(state(status_with(kNone, kInt, kNone, kInt, kNone)) == ProcessState::Alive);
  CHECK(state(status_with(kInt, kNone, kNone, kNone, kInt)) == ProcessState::Alive);
  CHECK(state(status_with(kNone, kAlarm, kNone, kNone, kNone)) == ProcessState::Killed);
  CHECK(state(status_with(kNone, kAlarm, kNone, kNone, kAlarm)) == ProcessState::Alive);
  CHECK(state(status_with(kNone, kChild, kNone, kNone, kNone)) == ProcessState::Alive);
  CHECK(state(status_with(kNone, kStop, kNone, kNone, kNone)) == ProcessState::Alive);
}

TEST_CASE("this process is alive, and its threads are its own", "[fuse]") {
  CHECK(process_state(::getpid()) == ProcessState::Alive);
  CHECK(process_of(::gettid()) == ::getpid());
}

TEST_CASE("a process that does not exist is gone", "[fuse]") {
  constexpr pid_t kAbovePidMax = 1 << 30;
  CHECK(process_state(kAbovePidMax) == ProcessState::Gone);
  CHECK_FALSE(process_of(kAbovePidMax));
}

TEST_CASE("a thread is in a rename only if /proc says so", "[fuse]") {
  CHECK(parse_system_call(std::to_string(SYS_renameat2) + " 0xffffff9c 0x7f00\n") == SystemCall::Rename);
  CHECK(parse_system_call(std::to_string(SYS_openat) + " 0xffffff9c 0x7f00\n") == SystemCall::Other);
  CHECK(parse_system_call("running\n") == SystemCall::NotYet);
  CHECK(parse_system_call("-1 0x7ffc 0x7f00\n") == SystemCall::Other);
  CHECK(parse_system_call("") == SystemCall::Other);
}

TEST_CASE("only a thread in an ioctl has the descriptor of one", "[fuse]") {
  CHECK(parse_ioctl_descriptor(std::to_string(SYS_ioctl) + " 0x1a 0x7f00\n") == 26U);
  CHECK_FALSE(parse_ioctl_descriptor(std::to_string(SYS_read) + " 0x1a 0x7f00\n"));
  CHECK_FALSE(parse_ioctl_descriptor("running\n"));
  CHECK_FALSE(parse_ioctl_descriptor(""));
}

TEST_CASE("only a thread that could run has a run time", "[fuse]") {
  CHECK(run_time_of(::gettid()));
  CHECK_FALSE(run_time_of(0));
}
