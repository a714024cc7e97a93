// The receiving end stops for a second after each of its messages in turn.
#include <catch2/catch.hpp>
#include <set>

#include "mirror/receive/edits.h"
#include "tests/sim/mirror/two_sites.h"

namespace mendfs::sim::mirror_test {
namespace {

struct Pauses : Sites {
  Task<void> go_on_later(SimLoop* paused) {
    co_await sleep_for(machine.loop(), 1s);
    paused->set_paused(false);
  }

  /// Returns nothing if the run has ended with fewer messages.
  template <class Work>
  std::optional<Reports> mirror_with_pause(mirror::Wishes wishes, int message_count, Work meanwhile) {
    End source(*this);
    End target(*this);
    SimLoop& loop = target.process.loop();
    world.network().set_delivery_hook([&](ProcessId from, ProcessId) {
      if (from == target.process.id() && --message_count == 0) loop.set_paused(true);
    });
    source.scope.spawn(source.mirror_with(target, {true, from_, wishes}));
    target.scope.spawn(target.mirror_with(source, {false, to_, wishes}));
    const auto has_ended = [&] { return source.reports && target.reports; };
    REQUIRE(world.run_until([&] { return loop.paused() || has_ended(); }, 5min));
    world.network().set_delivery_hook({});
    if (!loop.paused()) return std::nullopt;
    // Whoever asks for a file that it has just made waits for it.
    Scope scope;
    scope.spawn(go_on_later(&loop));
    meanwhile();
    REQUIRE(world.run_until(has_ended, 5min));
    return target.reports;
  }

  /// Each round has folders of its own. They begin with the file `a`, which `prepare` may add to.
  template <class Prepare, class Change, class Work>
  void for_each_pause(mirror::Wishes wishes, Prepare prepare, Change change, Work meanwhile) {
    for (int count = 1;; ++count) {
      CAPTURE(count);
      folder(from_ = "/lab/" + std::to_string(count));
      to_ = "/copy-" + std::to_string(count);
      prepare(file(from_ + "/a", "source"));
      mirrored({}, from_, to_);
      change();
      world.run_for(1s);
      is_written_ = false;
      std::optional<Reports> reports = mirror_with_pause(wishes, count, meanwhile);
      if (!reports) break;
      if (may_fail_ && !reports->ok()) {
        failures_.insert(reports->code());
        reports = mirror({}, 1h, from_, to_);
      }
      INFO(refusal_in(*reports));
      if (is_written_ && reports->code() == ErrorCode::Refused) {
        ++refused_count_;
        continue;
      }
      REQUIRE(reports->ok());
      const std::string below = "/.snap/" + (*reports)->back().snapshot;
      check_equal(text_of(to_ + below), text_of(from_ + below));
    }
  }

  /// Nobody but root can write a file that is just arriving.
  void write_if_finished(const std::string& name) {
    const Result<protocol::Attributes> found = run(world, find_path(*files, to_ + name));
    if (!found.ok() || mirror::is_unfinished(*found)) return;
    done(write_at(*files, to_ + name, 0, "target"));
    is_written_ = true;
  }
  void chmod(const std::string& path, std::uint32_t mode = 0600) {
    protocol::SetAttributesRequest request;
    request.inode = done(find_path(*files, path)).inode;
    request.mode = mode;
    done(files->set_attributes(request));
  }
  void add_file_with_capability() {
    protocol::SetXattrRequest request;
    request.inode = file(from_ + "/new", "source");
    request.name = protocol::kCapabilityName;
    request.value = "some";
    done(files->set_xattr(std::move(request)));
  }

  std::string from_;
  std::string to_;
  bool is_written_ = false;
  bool may_fail_ = false;  // then the next run must succeed
  std::set<ErrorCode> failures_;
  int refused_count_ = 0;
};

constexpr auto kNothing = [](auto...) {};

}  // namespace

TEST_CASE_METHOD(Pauses, "no write gets into a snapshot while --force replaces its folder", "[pauses]") {
  for_each_pause({.force = true}, kNothing, [&] { chmod(to_ + "/a"); }, [&] { write_if_finished("/a"); });
  CHECK(refused_count_ > 0);
}

TEST_CASE_METHOD(Pauses, "no write gets into a snapshot between two names of its file", "[pauses]") {
  const auto link = [&](InodeNumber inode) {
    done(mirror::link_as(*files, inode, done(find_path(*files, from_)).inode, "b"));
  };
  for_each_pause({}, link, [&] { chmod(from_ + "/a"); }, [&] { write_if_finished("/a"); });
  CHECK(refused_count_ > 0);
}

TEST_CASE_METHOD(Pauses, "no write gets into a snapshot while a new file gets its capability", "[pauses]") {
  for_each_pause({}, kNothing, [&] { add_file_with_capability(); }, [&] { write_if_finished("/new"); });
  CHECK(refused_count_ > 0);
}

TEST_CASE_METHOD(Pauses, "no write gets into a snapshot between two names of a file of root with mode 0", "[pauses]") {
  const auto link = [&](InodeNumber inode) {
    done(mirror::link_as(*files, inode, done(find_path(*files, from_)).inode, "b"));
    chmod(from_ + "/a", 0);
  };
  std::int64_t mtime = 0;
  const auto touch = [&] { done(mirror::set_mtime(*files, done(find_path(*files, from_ + "/a")).inode, ++mtime)); };
  const auto write = [&] {
    done(write_at(*files, to_ + "/a", 0, "target"));
    is_written_ = true;
  };
  for_each_pause({}, link, touch, write);
  CHECK(refused_count_ > 0);
}

TEST_CASE_METHOD(Pauses, "a power cut while a new file gets its capability needs no --force", "[pauses]") {
  may_fail_ = true;
  const auto cut = [&] {
    cluster.meta().power_cut();
    cluster.start(cluster.meta());
  };
  for_each_pause({}, kNothing, [&] { add_file_with_capability(); }, cut);
}

TEST_CASE_METHOD(Pauses, "a mirror does not take its own close for a write under a new leader", "[pauses]") {
  may_fail_ = true;
  for_each_pause({}, kNothing, [&] { add_file_with_capability(); }, [&] { cluster.start(cluster.meta()); });
  CHECK_FALSE(failures_.contains(ErrorCode::Refused));
}

}  // namespace mendfs::sim::mirror_test
