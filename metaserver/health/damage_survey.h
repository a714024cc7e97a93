// Which files cannot be read. A file is suspect if it has blocks in a range that has no complete holder or was declared
// lost, or where a dataserver could not mend damage. The holders then say how its blocks are now. So nothing has to be
// stored, and a file that is deleted for good or written anew is in order again.
//
// It works only when somebody asks, a page of files at a time. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "env/future.h"
#include "metaserver/cluster/leading.h"
#include "protocol/control/check_blocks.h"

namespace mendfs::metaserver {

enum class Harm {
  None,
  Away,     // no dataserver that answers has all of its blocks
  Lost,     // blocks were given up
  Damaged,  // all copies of a block that can be had are damaged
};

/// Returns the holders of a range that answer, and were complete at their last answer.
std::vector<Slot> readable_holders(const HolderList& list, const RingWatch& watch);

class DamageSurvey {
 public:
  explicit DamageSurvey(Leading& leading) : leading_(leading), counted_(leading.loop) {}

  struct Count {
    std::uint64_t files = 0;
    std::uint64_t in_trash = 0;                              // not among `files`
    std::uint64_t in_held_snapshots = 0;                     // likewise
    std::string unchecked = "the first check is under way";  // why there may be more; empty: there are not
  };
  /// Counts anew. If that is not done by the deadline it goes on, and the answer is what is known so far:
  /// `unchecked` if there are suspects that no finished count has seen. The dataservers always get a second to name
  /// them.
  Task<Count> count(Time deadline);

  /// Asks the dataservers for damage that they could not mend. Returns whether any file is suspect.
  Task<Result<bool>> look_for_suspects();
  /// Returns each file's harm, as of the last look for suspects. Unavailable: a holder does not say.
  Task<Result<std::vector<Harm>>> examine(std::vector<protocol::Attributes> files);

 private:
  /// Blocks of a suspect file that are still to be asked for.
  struct Doubt;
  /// How far the events of a dataserver were read.
  struct Heard {
    Time since{};  // SlotView::since
    std::uint64_t last = 0;
  };

  /// The range, inode_high and later_cuts of each declared loss.
  using Losses = std::vector<std::tuple<Range, InodeNumber, std::uint64_t>>;

  /// Returns whether any file is suspect for another reason than a declared loss.
  Task<Result<bool>> look(Duration patience);
  Task<void> run_counts();
  Task<Result<void>> count_all();
  Task<Result<void>> count_page(std::vector<protocol::Attributes> files);
  Task<Result<std::uint64_t>> count_held(std::set<InodeNumber> files);
  std::uint64_t count_restored();
  Task<Result<void>> ask_for_unmended(Slot slot, std::string address, Time deadline);
  void forget(const Doubt& mended);
  Harm suspect(const protocol::Attributes& file, std::size_t index, const RingState& ring, std::vector<Doubt>& doubts);
  Task<Result<void>> ask_holders(std::vector<Doubt>* doubts, const RingState* ring);
  Task<Result<protocol::CheckReply>> ask_holder(Slot slot, std::string address, protocol::CheckRequest request);

  Leading& leading_;
  std::map<Slot, Heard> heard_;
  std::map<InodeNumber, std::map<BlockIndex, std::uint64_t>> unmended_;  // by data number; news_ when last heard of
  Losses losses_;
  Time losses_rest_until_ = Time::min();  // they have harmed no file, and are no reason to walk
  std::uint64_t news_ = 0;                // grows with each report of damage and each change of the losses
  std::uint64_t news_counted_ = 0;        // as of the beginning of the last whole count
  Count last_;
  std::uint64_t found_so_far_ = 0;             // by the count that runs
  std::set<InodeNumber> in_snapshots_so_far_;  // only snapshots have these, so they are not among the found yet
  /// Files that only the trash has, and that cannot be read.
  struct Trashed {
    std::uint64_t count = 0;
    std::vector<InodeNumber> some;
  };
  Trashed trashed_;  // as of the last whole count
  Trashed trashed_so_far_;
  std::uint64_t begun_ = 0;  // counts
  std::uint64_t ended_ = 0;
  std::uint64_t wanted_ = 0;
  std::uint64_t files_walked_ = 0;  // by the last count
  bool is_counting_ = false;
  Signal counted_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
