#include "dataserver/replication/base/layer_view.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/page_size.h"
#include "block/placement.h"

namespace mendfs::replication {
namespace {

using protocol::FileRef;

/// The blocks of one class that lie in [begin, end). Both are blocks of that class.
struct ClassSpan {
  BlockIndex begin = 0;
  BlockIndex end = 0;
};

ClassSpan span_of(const BlockRun& blocks) { return {blocks.first, blocks.at(blocks.count)}; }

BlockRun run_of(const ClassSpan& span, Striping step) {
  return {span.begin, step, static_cast<std::uint32_t>(step.count_between(span.begin, span.end))};
}

/// Returns the first block of the class of `first`, from there on, that has no byte before `limit`.
BlockIndex end_at(std::uint64_t limit, BlockIndex first, const Layout& layout) {
  const BlockIndex end = std::min(limit, kFileSizeMax) / layout.block_size + (limit % layout.block_size != 0 ? 1 : 0);
  return layout.striping().advance(first, layout.striping().count_between(first, end));
}

/// Returns `limit`, or less if the layer has cuts that a full store could not record. All its runs are older than those
/// cuts.
Result<std::uint64_t> with_unrecorded_cuts(const Node& node, const FileRef& file, std::uint32_t layer,
                                           std::uint64_t limit) {
  MENDFS_TRY(const store::FileCuts known, node.store.cuts(file.number_of(layer)));
  return std::min(limit, file.cuts_of(layer).limit_for(known.cuts.number()));
}

/// Returns the parts of `spans` that are not in `taken`, and calls `on_both(span, index in taken)` for the other parts.
/// Both lists are sorted.
template <class OnBoth>
std::vector<ClassSpan> without(const std::vector<ClassSpan>& spans, const std::vector<ClassSpan>& taken,
                               OnBoth on_both) {
  std::vector<ClassSpan> left;
  std::size_t next = 0;
  for (ClassSpan span : spans) {
    while (next < taken.size() && taken[next].end <= span.begin) ++next;
    for (std::size_t i = next; i < taken.size() && taken[i].begin < span.end && span.begin < span.end; ++i) {
      if (taken[i].begin > span.begin) left.push_back({span.begin, taken[i].begin});
      const BlockIndex end = std::min(taken[i].end, span.end);
      on_both(ClassSpan{std::max(taken[i].begin, span.begin), end}, i);
      span.begin = end;
    }
    if (span.begin < span.end) left.push_back(span);
  }
  return left;
}

/// Returns what one layer has of `blocks`, which all begin before `limit`.
Result<std::vector<LayerPiece>> find_in_layer(const Node& node, const FileRef& file, std::uint32_t layer,
                                              std::uint64_t limit, const BlockRun& blocks) {
  const InodeNumber number = file.number_of(layer);
  const bool is_lost = node.is_declared_lost(range_of(blocks.first, file.layout), number);
  // may_have() pays off only for the layers in between: the top may be written all the time, and the lowest layer has
  // most blocks.
  const bool is_between = layer > 0 && layer < file.below.size();
  std::vector<LayerPiece> found;
  if (is_between && !is_lost && !node.store.may_have(number, blocks)) return found;
  MENDFS_TRY(const std::vector<store::Piece> pieces, node.store.find(number, blocks));
  for (store::Piece piece : pieces) {
    if (piece.state == store::BlockState::Absent) {
      piece.state = store::BlockState::Lost;
      if (is_lost) found.push_back({piece, layer, limit});
      continue;
    }
    const std::uint64_t own_limit = std::min(limit, file.cuts_of(layer).limit_for(piece.cut));
    ClassSpan span = span_of(piece.blocks);
    span.end = std::min(span.end, end_at(own_limit, span.begin, file.layout));
    piece.blocks = run_of(span, blocks.step);
    if (piece.blocks.count > 0) found.push_back({piece, layer, own_limit});
  }
  return found;
}

std::vector<ClassSpan> spans_before(const std::vector<BlockRun>& runs, BlockIndex end) {
  std::vector<ClassSpan> spans;
  for (const BlockRun& run : runs)
    if (run.first < end) spans.push_back({run.first, std::min(end, span_of(run).end)});
  return spans;
}

std::vector<ClassSpan> joined(const std::vector<ClassSpan>& some, const std::vector<ClassSpan>& others) {
  std::vector<ClassSpan> all;
  std::ranges::merge(some, others, std::back_inserter(all), {}, &ClassSpan::begin, &ClassSpan::begin);
  std::vector<ClassSpan> spans;
  for (const ClassSpan& span : all) {
    if (!spans.empty() && span.begin <= spans.back().end)
      spans.back().end = std::max(spans.back().end, span.end);
    else
      spans.push_back(span);
  }
  return spans;
}

struct LayerSpans {
  std::vector<ClassSpan> data;
  std::vector<ClassSpan> holes;
  BlockIndex known_until = UINT64_MAX;
  bool has_drops = false;  // below the top
};

/// Walks from the top layer down, and may wait between two layers.
Task<Result<LayerSpans>> walk_layers(Node& node, const FileRef* file, BlockIndex first) {
  const Striping step = file->layout.striping();
  LayerSpans all;
  std::uint64_t limit = kEndless;
  for (std::uint32_t layer = 0; layer < file->layer_count(); ++layer) {
    limit = file->limit_of(layer, limit);
    if (end_at(limit, first, file->layout) == first) break;
    MENDFS_CO_TRY(const store::DataBlocks own, co_await node.store.list_data(file->number_of(layer), first, step));
    MENDFS_CO_TRY(const std::uint64_t own_limit, with_unrecorded_cuts(node, *file, layer, limit));
    const BlockIndex end = end_at(own_limit, first, file->layout);
    if (own.known_until < end) all.known_until = std::min(all.known_until, own.known_until);
    all.data = joined(all.data, without(spans_before(own.runs, end), all.holes, [](const ClassSpan&, std::size_t) {}));
    all.holes = joined(all.holes, spans_before(own.holes, end));
    all.has_drops = all.has_drops || (layer > 0 && own.has_drops);
  }
  co_return all;
}

}  // namespace

Result<std::vector<LayerPiece>> find_in_layers(const Node& node, const FileRef& file, const BlockRun& blocks) {
  std::vector<LayerPiece> found;
  std::vector<ClassSpan> open{span_of(blocks)};
  std::uint64_t limit = kEndless;
  for (std::uint32_t layer = 0; layer < file.layer_count() && !open.empty(); ++layer) {
    limit = file.limit_of(layer, limit);
    const BlockIndex begin = open.front().begin;
    const BlockIndex end = std::min(open.back().end, end_at(limit, begin, file.layout));
    if (end == begin) break;
    MENDFS_TRY(const std::vector<LayerPiece> pieces,
               find_in_layer(node, file, layer, limit, run_of({begin, end}, blocks.step)));
    if (pieces.empty()) continue;
    std::vector<ClassSpan> taken;
    taken.reserve(pieces.size());
    for (const LayerPiece& piece : pieces) taken.push_back(span_of(piece.piece.blocks));
    open = without(open, taken, [&](const ClassSpan& span, std::size_t index) {
      found.emplace_back(pieces[index]).piece.blocks = run_of(span, blocks.step);
    });
  }
  for (const ClassSpan& span : open)
    found.push_back({{run_of(span, blocks.step), store::BlockState::Absent, 0, {}}, file.layer_count() - 1});
  std::ranges::sort(found, {}, [](const LayerPiece& piece) { return piece.piece.blocks.first; });
  return found;
}

Task<void> load_layers(Node& node, const FileRef* file, BlockRun blocks) {
  for (std::uint32_t layer = 0; layer < file->layer_count(); ++layer) {
    const InodeNumber number = file->number_of(layer);
    const bool is_between = layer > 0 && layer < file->below.size();
    if (!is_between || node.store.may_have(number, blocks)) co_await node.store.load_index(number, blocks);
  }
}

Task<Result<std::vector<std::vector<store::ReadPiece>>>> read_layers(Node& node, const FileRef* file,
                                                                     std::vector<store::ReadWish> wishes) {
  const auto is_read = [](const LayerPiece& found, const store::ReadWish& wish) {
    return found.piece.state == store::BlockState::Data && wish.what != store::ReadWhat::States;
  };
  std::vector<std::vector<LayerPiece>> outlines;
  std::vector<store::ReadWish> data;
  for (const store::ReadWish& wish : wishes) {
    MENDFS_CO_TRY(std::vector<LayerPiece> outline, find_in_layers(node, *file, wish.blocks));
    for (const LayerPiece& found : outline)
      if (is_read(found, wish))
        data.push_back({found.piece.blocks, wish.what, file->number_of(found.layer), found.limit});
    outlines.push_back(std::move(outline));
  }
  MENDFS_CO_TRY(std::vector<std::vector<store::ReadPiece>> read,
                co_await node.store.read_all(file->inode, std::move(data)));

  std::vector<std::vector<store::ReadPiece>> pieces(wishes.size());
  auto next = read.begin();
  for (std::size_t i = 0; i < wishes.size(); ++i) {
    for (const LayerPiece& found : outlines[i]) {
      if (!is_read(found, wishes[i])) {
        const store::Piece& known = found.piece;
        pieces[i].push_back({known.blocks, known.state, known.cut, known.version, 0, {}, {}, found.layer});
        continue;
      }
      for (store::ReadPiece& piece : *next++) pieces[i].emplace_back(std::move(piece)).layer = found.layer;
    }
  }
  co_return pieces;
}

Task<Result<store::DataBlocks>> list_layers(Node& node, const FileRef* file, BlockIndex first, bool with_holes) {
  const Striping step = file->layout.striping();
  MENDFS_CO_TRY(LayerSpans found, co_await walk_layers(node, file, first));
  if (found.has_drops) {
    // A merge may have moved blocks up into a layer that the walk had passed.
    MENDFS_CO_TRY(const LayerSpans again, co_await walk_layers(node, file, first));
    found = {joined(found.data, again.data), joined(found.holes, again.holes),
             std::min(found.known_until, again.known_until)};
  }
  store::DataBlocks all;
  all.known_until = found.known_until;
  for (ClassSpan span : with_holes ? joined(found.data, found.holes) : found.data) {
    span.end = std::min(span.end, all.known_until);
    while (span.begin < span.end) {
      const BlockIndex end = std::min(span.end, step.advance(span.begin, UINT32_MAX));
      all.runs.push_back(run_of({std::exchange(span.begin, end), end}, step));
    }
  }
  co_return all;
}

/// A layer may end with millions of drops. Another layer has those blocks, so the layers that answer quickly go first.
Result<std::uint64_t> extent_of_layers(const Node& node, const FileRef& file) {
  std::uint64_t extent = 0;
  for (std::uint64_t runs_max = page_size<std::uint64_t>(64);; runs_max *= 4) {
    bool is_known = true;
    std::uint64_t limit = kEndless;
    for (std::uint32_t layer = 0; layer < file.layer_count(); ++layer) {
      limit = file.limit_of(layer, limit);
      if (limit <= extent) break;
      MENDFS_TRY(const std::optional<std::uint64_t> own,
                 node.store.extent_above(file.number_of(layer), file.layout, extent, runs_max, file.cuts_of(layer)));
      if (own) extent = std::max(extent, std::min(*own, limit));
      is_known = is_known && own;
    }
    if (is_known) return extent;
  }
}

Result<std::uint64_t> first_gap_of_layers(const Node& node, const FileRef& file, Range range, std::uint64_t from) {
  const Layout& layout = file.layout;
  const auto in_range = [&](std::uint64_t offset) {
    return std::max(offset, first_in_range(offset / layout.block_size, range, layout) * layout.block_size);
  };
  // One layer may go on where another one ends.
  for (std::uint64_t gap = in_range(from);;) {
    const std::uint64_t before = gap;
    std::uint64_t limit = kEndless;
    for (std::uint32_t layer = 0; layer < file.layer_count(); ++layer) {
      limit = file.limit_of(layer, limit);
      if (limit <= gap || gap > kFileSizeMax) break;
      MENDFS_TRY(const std::uint64_t own_limit, with_unrecorded_cuts(node, file, layer, limit));
      if (own_limit <= gap) continue;
      MENDFS_TRY(const std::uint64_t own, node.store.first_gap(file.number_of(layer), layout, range, gap));
      gap = own <= own_limit ? own : in_range(own_limit);
    }
    if (gap == before || file.below.empty()) return gap;
  }
}

}  // namespace mendfs::replication
