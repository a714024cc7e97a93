// Takes the metadata away, and brings it back in the ways of the manual: `mend meta recover`, an old checkpoint and the
// way back, an old directory that is accepted, an export on a new disk, a rescue copy. None of them may change
// anything, which the audit after it has to find out. Meanwhile servers are killed, stand still, lose power and are cut
// off. Files are read and written under the old checkpoint.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/models/journal.h"
#include "tests/sim/seeds/fault_plan.h"
#include "tests/sim/seeds/meta_operator.h"
#include "tests/sim/seeds/shape.h"

namespace mendfs::sim {

/// Whether the status names no rescue copy, for want of space.
bool lacks_room_for_rescue_copy(const answers::ClusterStatus& status);

class RestoreDrill {
 public:
  RestoreDrill(const Shape& shape, Cluster& cluster, Journal& journal);

  /// Makes the old checkpoint, at some moment while the users work.
  void begin();
  /// What the seed has drawn. Fails the run if a step does not work. Requires: nobody writes, and all is whole.
  void perform();
  /// All metaservers lose their disks amid faults, a drain and writes, if the seed has drawn that. Returns the data
  /// numbers of the files whose names were too new for a rescue copy. Requires: as perform().
  std::set<InodeNumber> rescue_amid(FaultPlan& faults);
  /// The old checkpoint is restored and accepted, if the seed has drawn that. Afterwards no oracle knows the names.
  /// Requires: as perform().
  bool go_back_for_good();
  /// Until then the leader may still take a dataserver off its lists for a partition that has ended.
  Time felt_until() const { return felt_until_; }
  /// Those that have really happened.
  const Ingredients& met() const { return met_; }
  /// The greatest fence that the metadata had after the last restore from the dataservers.
  std::uint64_t rescued_fence() const { return rescued_fence_; }
  /// The data numbers that migrations have read or written under the old checkpoint.
  const std::set<InodeNumber>& migrated_in_between() const { return migrated_in_between_; }
  /// The layers that were written under the old checkpoint, in files that only a snapshot has after the way back.
  const std::set<InodeNumber>& tops_of_deleted() const { return tops_of_deleted_; }

 private:
  /// Counts the ingredient as met, and lets the drill draw from its generator until the next step begins.
  void begin_step(Ingredient step);
  bool has_old() const;
  void expect_orphans(const std::string& saved);
  void find_wiped_files(const std::string& saved);
  bool had_wiped_ring(const Journal::File& file) const;
  // Each answers whether to go on.
  bool recover();
  bool leave_alone();
  bool go_back_and_forth();
  bool restore_in_place();
  bool accept_old_metadata();
  bool restore_export();
  bool rescue();
  bool has_rescue_copy();
  bool fetch_rescue_copy();
  bool restore_rescue_copy();
  bool regroup();
  /// Answers the checkpoint from before.
  std::optional<std::string> restore(const std::string& checkpoint);
  void show_folder(const std::string& checkpoint);
  void disturb();
  bool start_anew();
  bool finish(Task<void> job, const char* what);
  /// The first metaserver, again and again until it says yes.
  std::optional<rpc::Value> ask(const std::string& method, const std::vector<rpc::Value>& parameters = {});
  Task<void> make_checkpoint(Duration after);
  Task<void> use_old_metadata(SimProcess& machine);
  Task<Result<void>> check_newest(client::Filesystem& filesystem, const Journal::File* file, client::HandleId handle);
  static Task<Result<void>> overwrite(client::Filesystem& filesystem, Journal::File* file, client::HandleId handle);
  Task<void> write_until_loss(SimProcess& machine, std::optional<std::string>* promised);
  Task<void> check_rescued(SimProcess& machine, std::optional<std::string> promised);
  void wipe(std::size_t member);
  void wipe_all_but_old_checkpoint();

  const Shape& shape_;
  Cluster& cluster_;
  SimWorld& world_;
  Journal& journal_;
  Time felt_until_{};
  SimRandom random_;
  Env& env_;
  MetaOperator meta_operator_;
  std::string old_;  // the name of a checkpoint; empty: none was made
  Ingredients met_;
  std::uint64_t rescued_fence_ = 0;
  std::set<InodeNumber> migrated_in_between_;
  std::map<InodeNumber, InodeNumber> written_tops_;  // by file
  std::set<InodeNumber> tops_of_deleted_;
  std::set<InodeNumber> in_wiped_ring_;
  Scope scope_;
};

}  // namespace mendfs::sim
