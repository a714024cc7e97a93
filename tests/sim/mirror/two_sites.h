// The folders /lab and /copy of one cluster. Each end of a mirror runs on a machine of its own, with a new session.
#pragma once

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>

#include "mirror/mirror.h"
#include "tests/sim/cluster/memory_pipe.h"
#include "tests/sim/cluster/trees.h"
#include "tests/sim/undo_lab.h"

namespace mendfs::sim::mirror_test {

using Reports = Result<std::vector<mirror::Report>>;

struct Sites : undo_test::Lab {
  explicit Sites(std::size_t member_count = 1, const std::vector<Cluster::Seat>& seats = {{}, {}, {}})
      : Lab(seats, member_count) {}

  struct End {
    explicit End(Sites& sites)
        : process(sites.cluster.new_client()),
          files(run(sites.world, mount_patiently(process.env(), sites.cluster.mount_options(process)))),
          in(process.loop()) {}
    Task<void> mirror_with(End& other, mirror::Hello own) {
      MemoryPipe pipe(in, other.in);
      mirror::Wire wire(process.loop(), pipe);
      Reports all = co_await mirror::run_end(process.loop(), *files, wire, std::move(own));
      pipe.close();
      co_await files->unmount(process.loop().now() + 5s);
      reports = std::move(all);
    }
    SimProcess& process;
    std::unique_ptr<client::Filesystem> files;
    Channel in;
    std::optional<Reports> reports;
    Scope scope;
  };

  /// After `limit`, both ends die, and it returns Interrupted. Else it returns what the target says.
  Reports mirror(mirror::Wishes wishes = {}, Duration limit = 1h, const std::string& from = "/lab",
                 const std::string& to = "/copy") {
    End source(*this);
    End target(*this);
    source.scope.spawn(source.mirror_with(target, {true, from, wishes}));
    target.scope.spawn(target.mirror_with(source, {false, to, wishes}));
    const bool has_ended = world.run_until([&] { return source.reports && target.reports; }, limit);
    sent = target.in.total;
    source.scope.cancel_all();
    target.scope.cancel_all();
    if (!has_ended) return Error{ErrorCode::Interrupted, "both ends were killed"};
    CHECK(source.reports->ok() == target.reports->ok());
    return *target.reports;
  }
  mirror::Report mirrored(mirror::Wishes wishes = {}, const std::string& from = "/lab",
                          const std::string& to = "/copy") {
    const Reports reports = mirror(wishes, 1h, from, to);
    INFO((reports.ok() ? "" : reports.error().message));
    REQUIRE(reports.ok());
    return reports->back();
  }

  /// Runs `work` in a session of its own. `stream` is its input, and then its output.
  template <class Work>
  auto with_stream(std::string& stream, Work work) {
    End end(*this);
    Channel out(end.process.loop());
    end.in.bytes = stream;
    end.in.is_closed = !stream.empty();
    MemoryPipe pipe(end.in, out);
    mirror::Wire wire(end.process.loop(), pipe);
    auto result = run(world, work(end.process.loop(), *end.files, wire), 1h);
    run(world, end.files->unmount(world.now() + 5s));
    stream = out.bytes;
    return result;
  }
  std::string stream_of(const std::string& snapshot, const std::string& since = "") {
    std::string stream;
    REQUIRE(with_stream(stream, [&](Loop& loop, client::Filesystem& own, mirror::Wire& wire) {
              return mirror::send(loop, own, wire, {true, "/lab", {}}, snapshot, since);
            }).ok());
    return stream;
  }
  Result<mirror::Report> receive(std::string stream, mirror::Wishes wishes = {}) {
    return with_stream(stream, [&](Loop& loop, client::Filesystem& own, mirror::Wire& wire) {
      return mirror::receive(loop, own, wire, {false, "/copy", wishes});
    });
  }
  Result<mirror::RolledBack> roll_back(const std::string& snapshot) {
    std::string none;
    return with_stream(none, [&](Loop& loop, client::Filesystem& own, mirror::Wire&) {
      return mirror::rollback(loop, own, "/lab", snapshot, [this](const std::string& name) { saved_in = name; });
    });
  }

  void take(const std::string& name, const std::string& path = "/lab") {
    REQUIRE(ask(folder_op::CreateSnapshot{name}, path).ok());
  }
  std::vector<std::string> snapshots(const std::string& path) {
    std::vector<std::string> names;
    const protocol::FolderReply reply = done(files->ask_folder(folder_request(folder_op::ListSnapshots(), path)));
    for (const protocol::SnapshotInfo& one : reply.snapshots) names.push_back(one.name);
    return names;
  }
  TreeText text_of(const std::string& path) { return done(describe_tree(*files, path)); }
  static void check_equal(const TreeText& found, const TreeText& wanted) {
    for (const auto& [path, text] : wanted) {
      INFO(path);
      REQUIRE((found.contains(path) ? found.at(path) : "missing") == text);
    }
    REQUIRE(found.size() == wanted.size());
  }
  void check_arrived(const std::string& snapshot) {
    check_equal(text_of("/copy/.snap/" + snapshot), text_of("/lab/.snap/" + snapshot));
  }
  /// No good copy of the first block is left.
  void destroy(const std::string& path) {
    const protocol::Attributes file = done(find_path(*files, path));
    for (const Slot slot : cluster.lists().find(range_of(0, file.layout))->slots()) {
      const BlockRun first{0, file.layout.slot_count, 1};
      REQUIRE(run(world, cluster.store(slot)->damage(file.data(), first, store::DamageMode::Flip, 1)).ok());
    }
  }

  std::uint64_t sent = 0;  // by the source of the last mirror
  std::string saved_in;    // by the last rollback
};

inline std::string refusal_in(const auto& result) { return result.ok() ? "no refusal" : result.error().message; }

}  // namespace mendfs::sim::mirror_test
