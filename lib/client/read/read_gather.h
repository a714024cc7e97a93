// Puts the blocks of one read together from the answers of several servers. Decides which server is asked for what,
// each at most once a round, verifies what comes, and says what is left to do. Pure; one thread, but for
// verify().
//
//   until next_round() asks nobody:
//     for each of its requests: send; accept() the answer, verify() and take() each part of it; or refuse()
//   then every block is served, or failed, or nobody can say now.
//
// Of a file with layers, the servers of the other copies are asked in the same round what their index has.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/error.h"
#include "block/copy_sum.h"
#include "block/holders.h"
#include "block/types.h"
#include "client/read/audit_question.h"
#include "client/read/read_decision.h"
#include "protocol/block/data.h"

namespace mendfs::client {

class ReadGather {
 public:
  using Lists = std::shared_ptr<const HolderTable>;

  /// Blocks [first, first + count). `file`: as it is known now, for all requests: a server that knows of a cut or a
  /// move since then says so. `sum` is for the audit. Requires: count > 0.
  ReadGather(protocol::FileRef file, BlockIndex first, std::uint32_t count, const CopySum& sum, Lists lists);

  const protocol::FileRef& file() const { return file_; }
  /// Who has the copies, for this read.
  const Lists& lists() const { return lists_; }

  /// One request for each server that is to be asked now; none when the round is over. `is_usable`: whether it is worth
  /// asking a server; others count as NoAnswer. `rotation` spreads reads over the copies.
  std::vector<SlotBlocks> next_round(const std::function<bool(Slot)>& is_usable, std::uint64_t rotation);

  /// What an answer says of blocks side by side. Looks at the reply and the data that it came with.
  struct Part {
    Slot slot = 0;
    BlockRun blocks;
    protocol::BlockState state = protocol::BlockState::Absent;
    Version version;
    std::span<const Digest> digests;
    ByteView data;
    std::uint32_t layer = 0;
  };
  /// An answer to what next_round() asked, for take(). Malformed when it does not answer that: the server counts as
  /// NoAnswer.
  Result<std::vector<Part>> accept(const SlotBlocks& asked, const protocol::ReadReply& reply, const Buffer& bytes);
  struct Verdict {
    std::vector<std::uint64_t> sums;  // of each block with bytes
    std::vector<bool> is_good;        // of each block; empty: all are
  };
  /// Hashes its blocks and copies them to their places, which takes up to a fifth of a millisecond. A round asks one
  /// server for each block, so all its parts may be verified at once, on any threads and beside the other calls.
  Verdict verify(const Part& part);
  /// Gives out the good blocks. The next round begins only when all parts that were verified are taken.
  void take(const Part& part, const Verdict& verdict);
  /// There is none.
  void refuse(const SlotBlocks& asked);

  BlockIndex first() const { return first_; }
  std::uint32_t count() const { return count_; }
  bool is_served() const { return served_count_ == count_; }
  /// Some block is lost for good.
  bool is_failed() const;
  /// Nobody could say: forgets what was away or incomplete, to ask again.
  void forget_silent();
  /// Which servers could not say, for the log.
  std::vector<Slot> silent() const;

  /// All blocks, one after another. They may lie in the memory of a connection, so whoever keeps them for long copies
  /// them. Requires: is_served().
  const Buffer& bytes() const { return bytes_; }

  /// Copies that were seen to be bad: to be mended at once.
  std::vector<SlotBlocks> suspects() const;
  enum class Audited : std::uint8_t { All, Missing };
  /// What to ask the servers of the copies that nobody asked for, and of those that were missing: a write may have been
  /// on its way there. Requires: is_served().
  std::vector<AuditQuestion> audit_questions(Audited audited = Audited::All) const;

 private:
  /// Neighbouring blocks of a share of which the same is known: a read is decided stretch by stretch, however many
  /// blocks that are.
  struct Stretch {
    std::uint32_t begin = 0;  // index within the share
    std::uint32_t count = 0;
    std::vector<CopyView> copies;
    std::optional<std::uint32_t> served;  // the copy given out
    std::vector<std::uint64_t> sums;      // of its blocks, if it is Data
  };
  /// What is read of one range.
  struct Share {
    Range range{};
    BlockRun blocks;
    std::vector<Slot> holders;       // none: they are not known
    std::vector<Stretch> stretches;  // ascending, without gaps

    BlockRun blocks_of(const Stretch& stretch) const { return {blocks.at(stretch.begin), blocks.step, stretch.count}; }
    /// Makes a stretch begin at `index`. Returns which one does; their number when that is the end.
    std::size_t split_at(std::uint32_t index);
  };
  /// What one answer says of blocks side by side.
  struct Said {
    CopyView view;
    std::span<const std::uint64_t> sums;
  };

  Share& share_with(BlockIndex block);
  static std::uint32_t copy_on(const Share& share, Slot slot);
  /// Whether these parts have the bytes of all blocks, in their order.
  bool have_all_in_order(const std::vector<Part>& parts) const;
  /// Makes `bytes_` a buffer that may be written to.
  void own_bytes();
  /// Requires: own_bytes().
  std::byte* place_of(BlockIndex block) {
    return bytes_.writable().data() + (block - first_) * file_.layout.block_size;
  }
  /// Which copy's bytes to ask for now. The others that have not told yet are added to `listed`.
  std::optional<Slot> choose_copy(const Share& share, const Stretch& stretch, Slot preferred,
                                  BlockCollector& listed) const;
  void note(Share& share, std::uint32_t begin, std::uint32_t end, std::uint32_t copy, const Said& said);
  /// Gives out this copy; its bytes, if it has any, are in place.
  void serve(const Share& share, Stretch& stretch, std::uint32_t copy);
  static void add_given(const Share& share, const Stretch& stretch, std::vector<GivenRun>& runs);

  protocol::FileRef file_;
  BlockIndex first_;
  std::uint32_t count_;
  const CopySum sum_;  // a copy: verify() may outlive the mount
  Lists lists_;
  Buffer bytes_;
  bool is_one_answer_ = false;  // `bytes_` are those of an answer that had all, so they need no copy
  std::vector<Share> shares_;   // of the ranges that have some, ascending by range
  std::uint32_t served_count_ = 0;
};

}  // namespace mendfs::client
