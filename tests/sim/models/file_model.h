// What a file may be found to contain: the oracle of acknowledged bytes. Pure.
//
// Every change has a number, and each cell of the file (a block, or a part of one that has a single writer) keeps its
// values in that order. What a reader may see follows from what was acknowledged:
//
//   ops      1      2      3      4      5        value of the cell after each
//                   ^durable      ^settled        fsync / close succeeded for all up to here
//
//   the writer itself    5               exactly what it wrote
//   another mount        3, 4 or 5       later ones are in doubt
//   after lost power     2, 3, 4 or 5    what is neither fsync'd nor old may be gone, but no cell is torn or invented
//
// When the writer dies, what was not settled stays in doubt for good. Sizes are known to the metaserver: they have
// their own marks, since they may be behind the bytes (until a dead writer's are recovered) or be lost without them.
//
// A later change to a part of a cell builds on whatever was left. So each change that may be lost is in a cell as a
// whole, or not at all, whatever became of the others.
//
// Requires of the workload: one writer for each cell.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace mendfs::sim {

class FileModel {
 public:
  using Mark = std::uint64_t;

  /// Changes up to these have happened, as far as whoever looks knows.
  struct Seen {
    Mark bytes = 0;
    Mark size = 0;
  };

  explicit FileModel(std::uint32_t cell_size) : cell_size_(cell_size) {}

  /// The write was given to the filesystem; whether it was applied is known only from a later settle().
  void write(std::uint64_t offset, std::string_view bytes);
  void truncate(std::uint64_t size);

  /// All changes so far.
  Mark mark() const { return last_; }
  /// Changes up to `mark` are on all copies: a flush or close that began after them has succeeded.
  void settle(Mark mark);
  /// Only the bytes are: nobody has told the size.
  void settle_bytes(Mark mark) { settled_ = std::max(settled_, mark); }
  /// Only the size is: a truncate was answered.
  void settle_size(Mark mark) { size_settled_ = std::max(size_settled_, mark); }
  /// Changes up to `mark` survive a power cut: an fsync that began after them has succeeded.
  void make_durable(Mark mark);
  /// The dataservers have had the time to sync all up to `mark` by themselves. Nobody was told so.
  void age(Mark mark) { aged_ = std::max(aged_, mark); }
  bool may_have_lost() const { return !lost_.empty(); }
  bool is_all_durable() const { return durable_ == last_; }
  /// Whether something has hit the byte at this offset. Empty: it has hit all.
  using Hits = std::function<bool(std::uint64_t offset)>;
  /// All holders of some blocks lost power: changes there that are not durable may be gone. A make_durable() without a
  /// report in between says that they are not.
  void lose_power(const Hits& hits = {});
  /// An fsync has said that bytes are lost: which of them is not known, and for good, whatever is synced later.
  void report_loss();
  /// A dead writer may have owed its size, and the bytes that would tell it are gone. Only durable sizes are certain.
  void lose_owed_size() { size_settled_ = durable_; }
  /// The writer has died: no fsync tells any more whether its changes were lost.
  void change_writer();
  /// The same, and changes that are not settled have happened or never will.
  void lose_writer();
  /// The same, because bytes were refused: the file was cut off at the first of them, unless it was longer before.
  void give_up();
  /// A write whose size nobody has told begins beyond the end of the file. A dead writer's size stops at such a gap.
  bool has_untold_gap() const { return last_gap_ > size_settled_; }
  /// After lose_writer(): the size was found to be this. Otherwise a sentence.
  std::optional<std::string> adopt_size(std::uint64_t size);
  /// Bytes may lie beyond a size that was adopted, and no truncate has cut them off. A dead writer's size stays then.
  bool may_have_strays() const;

  /// specification/faults.md: a dead writer's bytes beyond the size that was adopted "can show again [...] after a
  /// restore".
  void show_strays() { shown_end_ = std::max(shown_end_, strays_end_ > size() ? strays_end_ : 0); }
  bool may_show_strays() const { return shown_end_ > size(); }
  /// For a copy: changes after this one are not in it.
  void forget_after(Mark mark);

  Seen seen_by_writer() const { return {last_, last_}; }
  /// By a mount that looks now.
  Seen seen_by_others() const { return {settled_, size_settled_}; }
  /// As the writer sees it.
  std::uint64_t size() const { return sizes_.rbegin()->second; }

  /// Whether a reader who knows that changes up to `seen` have happened may get `bytes` when asking for `asked` of
  /// them; otherwise a sentence.
  std::optional<std::string> check(std::uint64_t offset, std::uint64_t asked, std::string_view bytes, Seen seen) const;

  /// How often check() was asked, and how often only a loss of power or of a writer explained what was read.
  struct Counts {
    std::uint64_t checks = 0;
    std::uint64_t excused_bytes = 0;
    std::uint64_t excused_sizes = 0;
  };
  const Counts& counts() const { return counts_; }
  /// For a copy, which has not been asked yet.
  void forget_counts() { counts_ = {}; }

 private:
  struct Change {
    Mark mark;
    std::size_t begin;  // within the cell
    std::string bytes;
  };
  struct Cell {
    std::string now;  // after all changes
    std::vector<Change> changes;
  };
  enum class Losses { Ignored, Counted };
  void change(std::uint64_t cell, std::size_t begin, std::string_view bytes);
  void clear_from(std::uint64_t size);
  struct Lost {  // perhaps: changes after the first and up to the second
    Mark after;
    Mark last;
    bool sizes;  // and what they did to the size
    bool for_good;
    std::uint64_t cut_from = UINT64_MAX;  // from this byte of the file on, they may also be cut short
    Hits hits = {};
  };
  /// Neither in doubt for a reader who knows of `seen`, nor perhaps lost.
  bool is_certain_size(Mark mark, Mark seen) const;
  /// Nothing: the change cannot be lost. Otherwise as Lost::cut_from.
  std::optional<std::uint64_t> loss_of(Mark mark, std::uint64_t offset) const;
  /// `bytes` lie in one cell.
  bool may_be(std::uint64_t offset, std::string_view bytes, Mark seen, Losses losses) const;
  bool is_left_by(std::span<const Change> changes, std::uint64_t offset, std::string_view bytes, Losses losses) const;
  /// The least and the greatest size that may be seen.
  std::pair<std::uint64_t, std::uint64_t> size_bounds(Mark seen, Losses losses = Losses::Counted) const;

  std::uint32_t cell_size_;
  Mark last_ = 0;
  Mark settled_ = 0;
  Mark size_settled_ = 0;
  Mark durable_ = 0;
  Mark aged_ = 0;
  Mark others_until_ = 0;  // changes up to it were made by writers that are dead: no fsync speaks of them
  std::vector<Lost> lost_;
  Mark last_gap_ = 0;
  Mark last_truncate_ = 0;
  Mark last_strays_ = 0;
  std::uint64_t strays_end_ = 0;
  std::uint64_t shown_end_ = 0;       // of them
  bool may_have_cut_strays_ = false;  // since the last size that was adopted
  mutable Counts counts_;
  std::map<std::uint64_t, Cell> cells_;  // absent: never written, zeros
  std::map<Mark, std::uint64_t> sizes_{{0, 0}};
};

}  // namespace mendfs::sim
