#include "dataserver/store/run_reader.h"

#include <algorithm>
#include <cstring>

#include "block/checksum.h"
#include "block/placement.h"
#include "dataserver/store/format/record_part.h"
#include "dataserver/store/run_lister.h"
#include "dataserver/store/segment_bytes.h"

namespace mendfs::store {
namespace {

/// Beyond so many bytes at once the rest of a large read is loaded afterwards.
constexpr std::size_t kLoadSizeMax = 2u << 20;
/// One overwritten block makes so many jumps in a read.
constexpr std::size_t kJumpsToNote = 2;
constexpr BlockIndex kBlockIndexMax = kFileSizeMax;

BlockState state_of(RunKind kind) {
  switch (kind) {
    case RunKind::Data:
      return BlockState::Data;
    case RunKind::Hole:
      return BlockState::Hole;
    case RunKind::Unwritten:
      return BlockState::Absent;
    case RunKind::Lost:
      break;
  }
  return BlockState::Lost;
}

bool is_what_index_names(const RunHeader& header, const ClassKey& key, const StoredRun& run) {
  const BlockRun blocks = {run.step.block_at(key.residue, run.first - run.skip), run.step, run.record_count};
  return header.inode == key.inode && header.kind == run.kind && header.blocks == blocks && header.cut == run.cut &&
         header.version == run.version && header.last_size == run.last_size &&
         header.layout.block_size == run.block_size();
}

Result<void> check_blocks(const BlockRun& blocks) {
  const bool possible =
      blocks.count > 0 && blocks.step.is_valid() && blocks.first <= kBlockIndexMax && blocks.last() <= kBlockIndexMax;
  if (possible) return {};
  return Error{ErrorCode::Malformed, "impossible blocks"};
}

/// Zeros to fill up a short block, from memory that all share.
Buffer zeros(std::size_t size) {
  static const Buffer kZeros = [] {
    Buffer buffer = Buffer::allocate(1u << 20);
    std::memset(buffer.writable().data(), 0, buffer.size());
    return buffer;
  }();
  return kZeros.slice(0, size);
}

/// Calls `with(run)` for each stored run and `without(blocks)` for what lies between, in order.
template <class With, class Without>
void cover(const ClassKey& key, const BlockRun& blocks, const std::vector<StoredRun>& runs, With with,
           Without without) {
  Unit at = blocks.step.unit_of(blocks.first);
  const Unit end = at + blocks.count;
  const auto gap_until = [&](Unit until) {
    if (at < until)
      without(BlockRun{blocks.step.block_at(key.residue, at), blocks.step, static_cast<std::uint32_t>(until - at)});
  };
  for (const StoredRun& run : runs) {
    gap_until(run.first);
    with(run);
    at = run.end();
  }
  gap_until(end);
}

}  // namespace

std::vector<bool> verified_blocks(const RunReader::Loaded& loaded, std::uint32_t block_size) {
  const std::vector<Digest> found = digests_of(loaded.data, block_size);
  std::vector<bool> good(loaded.digests.size());
  for (std::size_t i = 0; i < good.size(); ++i) good[i] = i < found.size() && found[i] == loaded.digests[i];
  return good;
}

RunHeader part_header(const RunHeader& whole, const StoredRun& part) {
  RunHeader header = whole;
  header.blocks.first = whole.blocks.at(part.skip);
  header.blocks.count = part.count;
  if (whole.last_size != 0) header.last_size = part.own_last_size();
  return header;
}

namespace {

/// What the bytes are that were read for a part.
RunReader::Loaded judge(const RunReader::Source& source, const PartBytes& bytes) {
  const StoredRun& run = source.run;
  RunReader::Loaded loaded;
  const std::optional<RecordPrefix> prefix = decode_prefix(bytes.head, run.position);
  if (!prefix || prefix->head_size() != bytes.head.size()) return loaded;
  if (!head_is_intact(*prefix, bytes.head)) return loaded;
  const Result<RunHeader> header = decode_run(*prefix, bytes.head);
  if (!header || !is_what_index_names(*header, source.key, run)) return loaded;
  if (run.kind == RunKind::Data) {
    loaded.digests.resize(run.count);
    std::memcpy(loaded.digests.data(), bytes.digests.data(), bytes.digests.size());
  }
  loaded.data = bytes.data;
  loaded.header = *header;
  loaded.intact = true;
  return loaded;
}

/// Blocks in one state before they are read, of one of several wishes.
struct Outline {
  std::size_t wish = 0;
  ReadPiece piece;
  RunReader::Source source;        // of data
  std::uint64_t limit = kEndless;  // where its bytes end to count
  bool is_to_load = false;
};

/// Appends one or more pieces: a run is split where blocks are bad.
void add_data(const RunReader::Source& source, const RunReader::Loaded& loaded, std::uint64_t limit, ReadWhat what,
              std::vector<ReadPiece>& pieces) {
  const StoredRun& run = source.run;
  const std::uint32_t block_size = run.block_size();
  const BlockRun blocks = blocks_of(source.key, run);
  // A cut inside the last block: the stored block is verified whole, then what was cut off is zeros.
  const std::uint64_t last_begin = blocks.last() * block_size;
  const bool cut_inside = limit != UINT64_MAX && limit < last_begin + run.own_last_size();

  std::vector<bool> good(run.count, loaded.intact);
  if (loaded.intact && what != ReadWhat::Data) {
    good = verified_blocks(loaded, block_size);
  } else if (loaded.intact && cut_inside) {
    const std::size_t begin = std::size_t{run.count - 1} * block_size;
    const Buffer last = loaded.data.slice(begin, run.own_last_size());
    good.back() = digests_of(last, block_size).front() == loaded.digests.back();
  }
  for (std::uint32_t begin = 0; begin < run.count;) {
    std::uint32_t end = begin + 1;
    while (end < run.count && good[end] == good[begin]) ++end;
    ReadPiece& piece = pieces.emplace_back();
    piece.blocks = {blocks.at(begin), blocks.step, end - begin};
    piece.state = good[begin] ? BlockState::Data : BlockState::Bad;
    piece.cut = run.cut;
    piece.version = run.version;
    if (good[begin]) {
      const bool last = end == run.count;
      piece.last_size = last ? run.own_last_size() : block_size;
      piece.digests.assign(loaded.digests.begin() + begin, loaded.digests.begin() + end);
      if (last && cut_inside) {
        piece.last_size = static_cast<std::uint32_t>(limit - last_begin);
        const std::size_t offset = std::size_t{end - 1} * block_size;
        piece.digests.back() = digests_of(loaded.data.slice(offset, piece.last_size), block_size).front();
      }
      if (what != ReadWhat::VerifiedDigests) {
        const std::size_t size = std::size_t{end - begin - 1} * block_size + piece.last_size;
        piece.data.push_back(loaded.data.slice(std::size_t{begin} * block_size, size));
        if (piece.last_size < block_size) piece.data.push_back(zeros(block_size - piece.last_size));
      }
    }
    begin = end;
  }
}

}  // namespace

Task<void> RunReader::load_index(InodeNumber inode, BlockRun blocks) {
  if (!parts_.usable() || !check_blocks(blocks)) co_return;
  co_await parts_.cuts->load(inode);
  const Unit begin = blocks.step.unit_of(blocks.first);
  co_await parts_.index->load(class_of(inode, blocks), begin, begin + blocks.count);
}

bool RunReader::may_have(InodeNumber inode, const BlockRun& blocks) {
  if (!parts_.usable() || !check_blocks(blocks)) return true;
  const Unit begin = blocks.step.unit_of(blocks.first);
  return parts_.index->may_have(class_of(inode, blocks), begin, begin + blocks.count);
}

Result<std::vector<StoredRun>> RunReader::current(InodeNumber inode, const BlockRun& blocks) {
  MENDFS_TRY_VOID(parts_.usable());
  MENDFS_TRY_VOID(check_blocks(blocks));
  const ClassKey key = class_of(inode, blocks);
  const Unit begin = blocks.step.unit_of(blocks.first);
  const Unit end = begin + blocks.count;
  MENDFS_TRY(const CutEntry* const cut, parts_.checked(parts_.cuts->get(inode)));
  MENDFS_TRY(const std::vector<StoredRun> overlapping, parts_.checked(parts_.index->overlapping(key, begin, end)));
  std::vector<StoredRun> runs;
  for (const StoredRun& run : overlapping) {
    if (run.step != blocks.step) return Error{ErrorCode::Malformed, "these blocks were stored under another layout"};
    const Unit visible_end = run.first + count_before(key, run, cut->limit_for(run.cut));
    const Unit from = std::max(begin, run.first);
    const Unit until = std::min({end, run.end(), visible_end});
    if (from < until) runs.push_back(part_of(run, from, until));
  }
  return runs;
}

Result<std::vector<Piece>> RunReader::find(InodeNumber inode, const BlockRun& blocks) {
  MENDFS_TRY(const std::vector<StoredRun> runs, current(inode, blocks));
  const ClassKey key = class_of(inode, blocks);
  std::vector<Piece> pieces;
  cover(
      key, blocks, runs,
      [&](const StoredRun& run) {
        pieces.push_back({blocks_of(key, run), state_of(run.kind), run.cut, run.version});
      },
      [&](const BlockRun& gap) {
        pieces.push_back({gap, BlockState::Absent, 0, {}});
      });
  return pieces;
}

Result<std::shared_ptr<File>> RunReader::file_of(const StoredRun& run) {
  Result<std::shared_ptr<File>> file = parts_.log.file(segment_of(run.position));
  if (file.code() == ErrorCode::NotFound) return std::shared_ptr<File>();
  return file;
}

Task<Result<RunReader::Loaded>> RunReader::load(Source source) {
  std::vector<Source> sources;
  sources.push_back(std::move(source));
  MENDFS_CO_TRY(std::vector<Loaded> loaded, co_await load_all(std::move(sources)));
  co_return std::move(loaded.front());
}

Task<Result<std::vector<RunReader::Loaded>>> RunReader::load_all(std::vector<Source> sources) {
  std::vector<PartOffsets> offsets;
  std::vector<Extent> extents;
  for (const Source& source : sources) offsets.push_back(part_offsets(source.run));
  const Reading how = reading_of(offsets);
  for (std::size_t i = 0; i < sources.size(); ++i)
    if (sources[i].file != nullptr) add_extents(sources[i].file, sources[i].run.position, offsets[i], how, extents);
  MENDFS_CO_TRY(const std::vector<Buffer> read, co_await read_segments(parts_, std::move(extents)));
  std::vector<Loaded> loaded(sources.size());
  auto next = read.begin();
  for (std::size_t i = 0; i < sources.size(); ++i) {
    if (sources[i].file == nullptr) continue;
    const std::optional<PartBytes> bytes = take_part(offsets[i], next);
    if (bytes) loaded[i] = judge(sources[i], *bytes);
  }
  co_return loaded;
}

Task<Result<std::vector<ReadPiece>>> RunReader::read(InodeNumber inode, BlockRun blocks, ReadWhat what) {
  std::vector<ReadWish> wishes{{blocks, what}};
  MENDFS_CO_TRY(std::vector<std::vector<ReadPiece>> pieces, co_await read_all(inode, std::move(wishes)));
  co_return std::move(pieces.front());
}

Task<Result<std::vector<std::vector<ReadPiece>>>> RunReader::read_all(InodeNumber inode, std::vector<ReadWish> wishes) {
  std::vector<Outline> outline;
  for (std::size_t i = 0; i < wishes.size(); ++i) {
    const BlockRun& blocks = wishes[i].blocks;
    const InodeNumber number = wishes[i].layer != 0 ? wishes[i].layer : inode;
    MENDFS_CO_TRY(const std::vector<StoredRun> runs, current(number, blocks));
    MENDFS_CO_TRY(const CutEntry* const cut, parts_.checked(parts_.cuts->get(number)));
    const ClassKey key = class_of(number, blocks);
    if (count_jumps(runs) >= kJumpsToNote) fragments_.note(key, runs[runs.size() / 2], parts_.env.loop.now());
    cover(
        key, blocks, runs,
        [&](const StoredRun& run) {
          ReadPiece piece;
          piece.blocks = blocks_of(key, run);
          piece.state = state_of(run.kind);
          piece.cut = run.cut;
          piece.version = run.version;
          const std::uint64_t limit = std::min(wishes[i].limit, cut->limit_for(run.cut));
          const bool is_to_load = run.kind == RunKind::Data && wishes[i].what != ReadWhat::States;
          outline.push_back({i, std::move(piece), {key, run, nullptr}, limit, is_to_load});
        },
        [&](const BlockRun& gap) {
          ReadPiece piece;
          piece.blocks = gap;
          outline.push_back({i, std::move(piece), {}});
        });
  }
  for (Outline& part : outline) {
    if (!part.is_to_load) continue;
    MENDFS_CO_TRY(part.source.file, file_of(part.source.run));
  }
  std::vector<std::vector<ReadPiece>> pieces(wishes.size());
  for (std::size_t begin = 0; begin < outline.size();) {
    std::vector<Source> sources;
    std::size_t end = begin;
    for (std::size_t size = 0; end < outline.size() && size < kLoadSizeMax; ++end) {
      if (!outline[end].is_to_load) continue;
      size += part_offsets(outline[end].source.run).size();
      sources.push_back(outline[end].source);
    }
    MENDFS_CO_TRY(const std::vector<Loaded> loaded, co_await load_all(std::move(sources)));
    auto next = loaded.begin();
    for (; begin < end; ++begin) {
      Outline& part = outline[begin];
      std::vector<ReadPiece>& target = pieces[part.wish];
      if (part.is_to_load)
        add_data(part.source, *next++, part.limit, wishes[part.wish].what, target);
      else
        target.push_back(std::move(part.piece));
    }
  }
  co_return pieces;
}

Task<Result<Fetched>> RunReader::fetch(InodeNumber inode, BlockRun blocks) {
  MENDFS_CO_TRY(const std::vector<StoredRun> runs, current(inode, blocks));
  const ClassKey key = class_of(inode, blocks);
  Fetched fetched;
  cover(
      key, blocks, runs, [](const StoredRun&) {},
      [&](const BlockRun& gap) {
        fetched.misses.push_back({gap, BlockState::Absent, 0, {}});
      });
  std::vector<Source> sources;
  for (const StoredRun& run : runs) {
    MENDFS_CO_TRY(std::shared_ptr<File> file, file_of(run));
    sources.push_back({key, run, std::move(file)});
  }
  MENDFS_CO_TRY(const std::vector<Loaded> all_loaded, co_await load_all(std::move(sources)));
  for (std::size_t i = 0; i < runs.size(); ++i) {
    const StoredRun& run = runs[i];
    const Loaded& loaded = all_loaded[i];
    if (!loaded.intact && is_all_in_index(run.kind)) {
      fetched.runs.emplace_back().header = indexed_header(parts_, key, run, run.kind);
      continue;
    }
    std::vector<bool> good(run.count, loaded.intact);
    if (loaded.intact && run.kind == RunKind::Data) good = verified_blocks(loaded, run.block_size());
    for (std::uint32_t begin = 0; begin < run.count;) {
      std::uint32_t end = begin + 1;
      while (end < run.count && good[end] == good[begin]) ++end;
      const StoredRun part = part_of(run, run.first + begin, run.first + end);
      if (!good[begin]) {
        fetched.misses.push_back({blocks_of(key, part), BlockState::Bad, run.cut, run.version});
      } else {
        Run& whole = fetched.runs.emplace_back();
        whole.header = part_header(loaded.header, part);
        if (run.kind == RunKind::Data) {
          whole.digests.assign(loaded.digests.begin() + begin, loaded.digests.begin() + end);
          whole.data = loaded.data.slice(std::size_t{begin} * run.block_size(),
                                         static_cast<std::size_t>(whole.header.data_size()));
        }
      }
      begin = end;
    }
  }
  co_return fetched;
}

/// Or only the range's other holders know whether it was ever acknowledged.
bool RunReader::may_count(const StoredRun& run) const {
  const Superblock& self = parts_.superblock;
  const HolderList* const list = self.lists.find(run.range);
  if (list != nullptr && !list->has(self.slot)) return false;
  const RangeState* const state = self.range_state(run.range);
  const auto watermark = parts_.watermarks.find(run.range);
  return state == nullptr ||
         state->counts(run.version, watermark == parts_.watermarks.end() ? Version() : watermark->second);
}

Result<std::optional<std::uint64_t>> RunReader::extent_above(InodeNumber inode, const Layout& layout,
                                                             std::uint64_t known, std::uint64_t runs_max, const CutList& unrecorded) {
  MENDFS_TRY_VOID(parts_.usable());
  MENDFS_TRY_VOID(check_layout(layout));
  MENDFS_TRY(const CutEntry* const found, parts_.checked(parts_.cuts->get(inode)));
  const CutEntry cut = *found;
  std::uint64_t extent = known;
  for (std::uint32_t residue = 0; residue < layout.slot_count; ++residue) {
    const ClassKey key{inode, residue};
    for (Unit end = UINT64_MAX;;) {
      MENDFS_TRY(const std::optional<StoredRun> run, parts_.checked(parts_.index->last_before(key, end)));
      if (!run || blocks_of(key, *run).last() < extent / run->block_size()) break;
      end = run->first;
      const std::uint64_t limit = std::min(cut.limit_for(run->cut), unrecorded.limit_for(run->cut));
      const std::uint32_t visible = count_before(key, *run, limit);
      const bool has_bytes = run->kind == RunKind::Data || run->kind == RunKind::Lost;
      if (visible == 0 || !has_bytes || !may_count(*run)) {
        if (runs_max-- == 0) return std::optional<std::uint64_t>();
        continue;
      }
      const StoredRun part = part_of(*run, run->first, run->first + visible);
      // If a lost block does not say how long it was, only its first byte is sure. More would outvote those who know.
      const std::uint64_t last_size = run->last_size != 0 ? part.own_last_size() : 1;
      const std::uint64_t stored_end = blocks_of(key, part).last() * part.block_size() + last_size;
      extent = std::max(extent, std::min(limit, stored_end));
      break;
    }
  }
  return std::optional(extent);
}

}  // namespace mendfs::store
