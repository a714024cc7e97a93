// While the faults last, it mirrors the whole filesystem to a second site, and a folder of that site back. It kills
// runs, and rolls the received folder back. Each received snapshot must be as its source, and must stay so.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "mirror/mirror.h"
#include "tests/sim/cluster/trees.h"
#include "tests/sim/models/journal.h"
#include "tests/sim/seeds/second_site.h"

namespace mendfs::sim {

class Mirrorer {
 public:
  /// The folder that receives. Its files are rewritten with their old mtimes.
  static constexpr const char* kFolder = "/mirrored";

  Mirrorer(Cluster& cluster, Journal& journal, std::uint64_t seed, bool is_full, bool rolls_back);

  /// On a machine of its own, which never dies.
  void start();
  void stop() { is_stopping_ = true; }
  bool is_done() const { return is_done_; }

  // These fail the run if something is wrong. They require is_done().
  /// Without faults, a run in each direction must arrive. It does nothing after clear(). `has_gone_back`: older
  /// metadata was restored.
  Task<void> check(Loop& loop, client::Filesystem& files, bool has_gone_back);
  /// Deletes the folder, and all snapshots of mirrors and rollbacks.
  Task<void> clear(client::Filesystem& files);

  std::uint64_t compared_count() const { return compared_count_; }
  bool has_rolled_back() const { return has_rolled_back_; }

 private:
  using Reports = Result<std::vector<mirror::Report>>;
  struct Direction {
    bool is_outward = false;
    std::string from;
    std::string to;
    std::map<std::string, TreeText> sent = {};  // by the name of the snapshot
    std::set<std::string> lacking = {};         // received snapshots without a file that could not be read
    bool needs_force = false;
    bool is_interrupted = false;
  };
  struct End;

  Task<void> work();
  /// It is killed after `limit`, or soon after stop(). Returns whether it has ended well.
  Task<bool> run_mirror(Loop& loop, Direction* direction, mirror::Wishes wishes, Duration limit);
  void judge(Direction& direction, const Reports& reports, Time begun);
  Task<void> roll_back(client::Filesystem& files);
  Task<void> wait_for(Loop& loop, std::vector<const End*> ends, Duration limit);
  /// `again`: also those that were compared before.
  Task<void> compare(Loop& loop, client::Filesystem& files, Direction* direction, bool again);
  Task<Result<TreeText>> describe(client::Filesystem& files, bool is_here, std::string path);
  void expect_equal(const std::string& what, const Result<TreeText>& found, const TreeText& wanted, Time begun);
  bool excuse_unreadable(ErrorCode code, Time begun);
  bool lacks_space();

  Cluster& cluster_;
  Journal& journal_;
  SimRandom random_;
  TreeSizes sizes_;
  bool rolls_back_;
  SimProcess& machine_;
  SecondSite site_;
  Direction outward_{true, "/", "/copy"};
  Direction inward_{false, "/lab", kFolder};
  std::uint64_t compared_count_ = 0;
  bool has_rolled_back_ = false;
  bool has_gone_back_ = false;
  bool is_cleared_ = false;
  bool is_stopping_ = false;
  bool is_done_ = true;
  Scope scope_;
};

}  // namespace mendfs::sim
