// What the dataservers know better than metadata that is older than their data, as after the restore of a checkpoint.
// Files that were deleted since lose their names, or leave the trash. Files that were cut or written since get the cuts
// that the dataservers know, or else a read would wait for ever, and the size that their data has. The bytes of some
// files are at another place now, or in other layers (docs/decisions/0026-data-numbers.md, 0030-layers.md). Loop thread
// only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/namespace/tree_walk.h"
#include "metaserver/recovery/newest_layers.h"

namespace mendfs::metaserver {

class NewerData {
 public:
  /// `said`: how far it is, or for which dataserver it waits; a part of a sentence. `absent`: these are not asked.
  NewerData(Leading& leading, SlotCalls& calls, std::function<void(std::string)> said, std::set<Slot> absent)
      : leading_(leading), calls_(calls), say_(std::move(said)), absent_(std::move(absent)) {}

  /// Goes through all files and logs what is news. Ends when all dataservers have answered for all of them. The paths
  /// of deleted files are listed (gone_files.h). May be done again. Requires: nobody else changes files.
  Task<Result<void>> take();

 private:
  struct KnownFile {
    TreeWalk::Entry entry;
    std::uint64_t trash_id = 0;  // if it was found in the trash. Of files without a name only the attributes are known
    NewestLayers now;
    bool had_empty_top = false;               // as the metadata says
    bool is_only_in_snapshots = false;        // likewise
    bool may_be_written = true;               // else its top is still empty
    std::optional<protocol::FileRef> former;  // the bytes that it had, if it has others now and a snapshot has those
    /// See TakeData.
    std::optional<std::uint64_t> truncated_to;
    bool is_named_or_trashed() const { return entry.attributes.link_count > 0 || trash_id != 0; }
    bool is_moved() const { return now.file.inode != entry.attributes.data(); }
    /// Its top has become a layer, and nothing was written since.
    bool is_frozen() const { return now.file.cuts.is_sealed(); }
  };
  using Files = std::vector<KnownFile>;
  Result<KnownFile> known_file(TreeWalk::Entry entry);
  Task<Result<void>> read_untold();
  Task<Result<void>> read_untold_of_saved();
  Task<Result<void>> drop_deleted_snapshots();
  Task<Result<void>> compare_trash();
  Task<Result<void>> compare_nameless();
  Task<Result<void>> compare(Files files);
  Task<Result<void>> compare_together(Files files);
  /// Where their bytes are, and how they were cut.
  Task<Result<void>> find_bytes(Files* files);
  protocol::Attributes as_truncated(const KnownFile& file, const KnownRecords& known);
  void heed_truncate(KnownFile& file, const protocol::Truncate& truncate);
  bool is_news(const protocol::Truncate& truncate);
  Task<Result<void>> find_former_bytes(Files* files);
  Task<Result<void>> ask_for_records(std::set<InodeNumber> numbers, KnownRecords* known);
  /// Answers what is left.
  Task<Result<Files>> drop_deleted(Files files);
  Task<Result<void>> take_places(const Files* files);
  Task<Result<void>> take_sizes(Files files);
  Task<Result<void>> give_new_tops(std::vector<InodeNumber> inodes);
  template <class Request>
  Task<Result<std::vector<typename Request::Reply>>> ask_all(Request request);
  template <class Request>
  Task<Result<std::optional<typename Request::Reply>>> ask(Slot slot, Request request);
  Task<Result<void>> submit_all(std::vector<Command::Body> changes);

  Leading& leading_;
  SlotCalls& calls_;
  std::function<void(std::string)> say_;
  std::set<Slot> absent_;
  std::set<InodeNumber> last_given_;
  KnownRecords untold_;         // cuts and moves that this or the saved metadata has, and the dataservers may lack
  std::set<InodeNumber> dead_;  // of the numbers that find_bytes() has asked for
  std::uint64_t deleted_ = 0;   // names
  std::uint64_t changed_ = 0;
};

}  // namespace mendfs::metaserver
