// Which copies of a file's blocks are good, from what each dataserver says of its own. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "block/placement.h"
#include "protocol/block/ring_data.h"
#include "protocol/control/check_blocks.h"
#include "rpc/value.h"

namespace mendfs::mend {

/// The answer to ns.locate.
struct LocatedFile {
  std::string path;
  std::uint64_t inode = 0;
  std::uint64_t size = 0;
  Layout layout;
  std::vector<std::string> addresses;      // by slot
  std::vector<std::vector<Slot>> holders;  // by column of the layout's ring, the primary first
  std::uint64_t data_number = 0;           // by which dataservers know it
  std::vector<std::string> hosts = {};     // by slot; empty: not known
  std::uint64_t host_count = 0;            // of the filesystem
  std::vector<Layer> below = {};           // as in protocol::FileRef, without cuts
  std::uint32_t shared_from = UINT32_MAX;  // others lie on this layer, too, and so on all below it
  ClusterId cluster = {};
  /// By data number, of the top and the layers: the newest cut.
  std::map<InodeNumber, std::uint64_t> cuts = {};

  InodeNumber number_of(std::uint32_t layer) const {
    return layer == 0 || layer > below.size() ? data_number : below[layer - 1].number;
  }
  std::string host_of(Slot slot) const { return slot < hosts.size() ? hosts[slot] : ""; }
  std::uint64_t block_count() const { return (size + layout.block_size - 1) / layout.block_size; }
  const std::vector<Slot>& holders_of(BlockIndex block) const { return holders[column_of(block, layout)]; }
  /// All that hold a column, ascending.
  std::set<Slot> slots() const;
};
/// Refused: no file, or the answer of a server of another version.
Result<LocatedFile> read_located(const std::string& path, const rpc::Value& answer);

/// Whether a dataserver that has recorded this refuses to read the file, as Node::admit_cuts() does.
bool forbids_reads(const protocol::CutRecord& record, const LocatedFile& file);

enum class CopyState { Good, Damaged, Missing, Outdated, Unknown };
const char* to_text(CopyState state);
/// Damaged, missing or old.
inline bool is_wrong(CopyState state) { return state != CopyState::Good && state != CopyState::Unknown; }

/// Blocks of a column whose copies are in the same states.
struct BlockCopies {
  BlockRun blocks;
  std::vector<CopyState> copies;  // as LocatedFile::holders_of()
  std::uint32_t layer = 0;        // the highest in which any holder has them

  bool is_wrong() const;
  bool operator==(const BlockCopies&) const = default;
};
/// Appends to `found` what the holders say of `blocks`, and returns of how many. `answers`: nothing from one that is
/// silent. Holes are left out, but only on the word of a holder that is complete.
std::uint32_t judge(const BlockRun& blocks, const std::vector<std::optional<protocol::CheckedPart>>& answers,
                    std::vector<BlockCopies>& found);

}  // namespace mendfs::mend
