#include "fuseclient/requests/inode_calls.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <future>
#include <mutex>
#include <vector>

namespace mendfs::fuse {
namespace {

/// Keeps a call waiting until the test opens it.
class Gate {
 public:
  std::function<void()> call() {
    return [this] {
      reached_.set_value();
      opened_.get_future().wait();
    };
  }
  void until_reached() { reached_.get_future().wait(); }
  void open() { opened_.set_value(); }

 private:
  std::promise<void> reached_;
  std::promise<void> opened_;
};

constexpr InodeNumber kOne = 1;
constexpr InodeNumber kOther = 2;

/// Until then a call may still use what belongs to the test.
void until_ended(InodeCalls& calls, InodeNumber first, std::size_t count) {
  for (std::size_t i = 0; i < count; ++i) (void)calls.take_back(first + i);
}

}  // namespace

TEST_CASE("a call that waits holds up those for its own inode only") {
  InodeCalls calls;
  Gate gate;
  std::mutex mutex;
  std::vector<int> made;
  std::promise<void> all_made;
  const auto note = [&](int number) {
    return [&, number] {
      const std::lock_guard lock(mutex);
      made.push_back(number);
      if (made.size() == 4) all_made.set_value();
    };
  };
  calls.call(kOne, gate.call());
  gate.until_reached();
  calls.call(kOne, note(1));
  calls.call(kOne, note(2));
  std::promise<void> other_made;
  calls.call(kOther, note(0));
  calls.call(kOther, [&] { other_made.set_value(); });
  other_made.get_future().wait();
  {
    const std::lock_guard lock(mutex);
    CHECK(made == std::vector<int>{0});
  }
  calls.call(kOne, note(3));
  gate.open();
  all_made.get_future().wait();
  until_ended(calls, kOne, 2);
  CHECK(made == std::vector<int>{0, 1, 2, 3});
}

TEST_CASE("a call that is under way is waited for before its inode's are taken back") {
  InodeCalls calls;
  CHECK_FALSE(calls.take_back(kOne));
  Gate gate;
  bool is_done = false;
  calls.call(kOne, [&, wait = gate.call()] {
    wait();
    is_done = true;
  });
  gate.until_reached();
  std::future<bool> taken = std::async(std::launch::async, [&] { return calls.take_back(kOne); });
  gate.open();
  CHECK_FALSE(taken.get());
  CHECK(is_done);
}

TEST_CASE("a call that has not begun is not made once it was taken back") {
  InodeCalls calls;
  std::vector<Gate> gates(InodeCalls::kThreadsMax);
  for (std::size_t i = 0; i < gates.size(); ++i) calls.call(kOther + i, gates[i].call());
  for (Gate& gate : gates) gate.until_reached();
  bool is_made = false;
  calls.call(kOne, [&] { is_made = true; });
  CHECK(calls.take_back(kOne));
  std::promise<void> next_made;
  calls.call(kOne, [&] { next_made.set_value(); });
  for (Gate& gate : gates) gate.open();
  next_made.get_future().wait();
  until_ended(calls, kOne, 1 + gates.size());
  CHECK_FALSE(is_made);
}

TEST_CASE("more inodes than there are threads take turns") {
  InodeCalls calls;
  constexpr std::size_t kCount = 10 * InodeCalls::kThreadsMax;
  std::vector<Gate> gates(InodeCalls::kThreadsMax - 1);
  for (std::size_t i = 0; i < gates.size(); ++i) calls.call(kOne + kCount + i, gates[i].call());
  for (Gate& gate : gates) gate.until_reached();
  // One thread is left for all of these.
  std::vector<InodeNumber> made;
  std::promise<void> all_made;
  for (std::size_t i = 0; i < kCount; ++i)
    calls.call(kOne + i, [&, inode = kOne + i] {
      made.push_back(inode);
      if (made.size() == kCount) all_made.set_value();
    });
  all_made.get_future().wait();
  for (Gate& gate : gates) gate.open();
  until_ended(calls, kOne, kCount + gates.size());
  CHECK(std::is_sorted(made.begin(), made.end()));
}

}  // namespace mendfs::fuse
