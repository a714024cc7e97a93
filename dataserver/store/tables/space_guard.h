// Keeps the last of the disk for what must go on when it is full: forwards, cuts, repairs, compaction, the index.
// Up to a quarter of that reserve is a file, which others cannot take either. Loop thread only.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/error.h"
#include "dataserver/store/tables/segment_table.h"
#include "dataserver/store/tables/spare_file.h"
#include "env/disk.h"

namespace mendfs::store {

/// The usual reserve has room to move a segment of this part of it.
constexpr std::uint64_t kSegmentsInReserve = 4;

class SpaceGuard {
 public:
  struct Reserve {
    std::uint64_t usual = 0;
    std::uint64_t max = 0;            // it grows with the index, and while there are segments too large for it
    std::uint64_t for_index_max = 0;  // the index of a large disk may take it beyond `max`
  };
  /// `disk` and `segments` outlive it.
  SpaceGuard(Disk& disk, const SegmentTable& segments, std::string owner, Reserve reserve)
      : disk_(disk), segments_(segments), owner_(std::move(owner)), reserve_(reserve), spare_(disk) {}

  /// NoSpace, with a sentence that names the server, when fewer than `size` and `left` bytes are free.
  Result<void> admit(std::uint64_t size, std::uint64_t left);
  /// Whether records that drop blocks may be written, whatever is free. Until compaction has gained from them they get
  /// only a little, as it needs the rest.
  bool admit_drop(std::uint64_t size);
  /// To be told of every byte that admit() let pass and that was written.
  void written(std::uint64_t size);
  /// The index needs as much again when it is written anew.
  void set_index_size(std::uint64_t size) { index_size_ = size; }

  enum class Room { Ample, Low, Scarce };
  /// Low: what is dead should go before clients need its space. Scarce: worth gaining at a higher price.
  Room room();
  /// Returns whether a twelfth of the disk is dead bytes, or a 32nd while less than an eighth is free.
  bool has_much_dead();
  /// Returns whether the disk is about to be full, while the metaserver counts dead bytes as free.
  bool needs_dead_bytes();
  /// As the disk said last, less what was written since.
  std::uint64_t free_bytes() const { return free_bytes_; }
  Result<void> ask_disk();

  /// Gives the spare file the size that suits the store, if there is room. Requires: it is not lent.
  void keep_spare();
  // On a full disk most of the spare file is only lent: it is the room in which compaction moves a segment.
  /// Frees half of it.
  void make_room_to_start();
  /// Takes back most of what the start has left.
  void end_start();
  /// Frees an eighth of it, for the index and for cuts. Only once, until there is room again.
  void make_room_to_free();
  /// When that is used up, too, deletions get another quarter. So much stays.
  std::uint64_t left_by_deletions() const { return is_spare_short_ ? left_by_deletions_ : spare_.size(); }
  /// Cuts and deletions always leave so much, for the superblock and the index.
  std::uint64_t least_spare() const { return wanted_spare() / 4; }
  /// Whether some deletions find nothing to borrow. Never on a disk that can have no spare file.
  bool is_spare_used_up() const { return spare_.is_possible() && spare_.size() < 2 * least_spare(); }
  SpareFile& spare() { return spare_; }

  // What stays free after writes of clients, after copies, and after compaction.
  std::uint64_t reserve_size() const;
  std::uint64_t left_by_copies() const { return with_spare() - reserve_.usual * 5 / 8; }
  std::uint64_t left_by_moves() const { return reserve_.usual / 8 + for_index(); }

 private:
  std::uint64_t for_index() const;
  std::uint64_t with_spare() const;
  std::uint64_t wanted_spare() const;
  void shorten_spare(std::uint64_t size);

  Disk& disk_;
  const SegmentTable& segments_;
  std::string owner_;
  Reserve reserve_;
  SpareFile spare_;
  bool is_spare_short_ = false;
  std::uint64_t left_by_deletions_ = 0;
  std::uint64_t index_size_ = 0;
  std::uint64_t drops_until_ = 0;  // of stored bytes, while the disk is full; else 0
  // The disk is asked again after some megabytes, and whenever it seems full; others may write to it too.
  std::uint64_t free_bytes_ = 0;
  std::uint64_t ask_again_after_ = 0;
};

}  // namespace mendfs::store
