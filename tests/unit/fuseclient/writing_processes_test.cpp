#include "fuseclient/system/writing_processes.h"

#include <catch2/catch.hpp>
#include <map>

using namespace mendfs;
using namespace mendfs::fuse;

namespace {

constexpr InodeNumber kFile = 7;

struct Processes {
  std::map<pid_t, pid_t> by_thread = {{10, 10}, {11, 10}, {20, 20}};  // process 10 has two threads
  WritingProcesses writing{[this](pid_t thread) -> std::optional<pid_t> {
    const auto found = by_thread.find(thread);
    if (found == by_thread.end()) return std::nullopt;
    return found->second;
  }};
  Processes() { writing.opened(kFile); }
};

}  // namespace

TEST_CASE_METHOD(Processes, "a process that wrote nothing is told from one that did", "[fuse]") {
  CHECK_FALSE(writing.may_have_written(kFile, 10));
  writing.wrote(kFile, 11);
  CHECK(writing.may_have_written(kFile, 11));
  CHECK(writing.may_have_written(kFile, 10));
  CHECK_FALSE(writing.may_have_written(kFile, 20));
}

TEST_CASE_METHOD(Processes, "whoever cannot be told may have written", "[fuse]") {
  writing.wrote(kFile, 10);
  CHECK(writing.may_have_written(kFile, 0));
  CHECK(writing.may_have_written(kFile, 99));
  by_thread.erase(10);  // the thread that wrote has ended
  CHECK(writing.may_have_written(kFile, 20));
}

TEST_CASE_METHOD(Processes, "pages of a mapped file may be anybody's", "[fuse]") {
  writing.wrote(kFile, 0);
  CHECK(writing.may_have_written(kFile, 20));
}

TEST_CASE_METHOD(Processes, "a file is forgotten with its last handle", "[fuse]") {
  writing.opened(kFile);
  writing.wrote(kFile, 10);
  writing.released(kFile);
  CHECK(writing.may_have_written(kFile, 10));
  writing.released(kFile);
  writing.opened(kFile);
  CHECK_FALSE(writing.may_have_written(kFile, 10));
}
