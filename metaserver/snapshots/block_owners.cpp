#include "metaserver/snapshots/block_owners.h"

#include <algorithm>
#include <cmath>

#include "block/placement.h"

namespace mendfs::metaserver {
namespace {

constexpr std::uint32_t kSampledInRun = 4;

/// For each block of the sample, the data number that shows its bytes; 0: it has none.
using ShownBlocks = std::vector<InodeNumber>;

class BlockOwners {
 public:
  BlockOwners(const BlockSample& sample, const SampledLayers& found) : sample_(sample), found_(found) {}

  void see(const FileState& state) {
    const protocol::FileRef& file = state.layers;
    const ShownBlocks* below = nullptr;
    for (std::uint32_t layer = file.layer_count() - 1; layer > 0; --layer) {
      const auto [known, is_new] = layers_.try_emplace(file.number_of(layer));
      if (is_new) known->second.shown = shown_by(file, layer, below);
      known->second.references = state.references.at(layer - 1);
      known->second.above.insert(file.number_of(layer - 1));
      below = &known->second.shown;
    }
    SnapshotId owner = state.snapshots.empty() ? kLive : kSeveral;
    if (state.snapshots.size() == 1) owner = state.snapshots.front();
    give(shown_by(file, 0, below), state.size, owner);
  }

  void add_to(SnapshotBytes& held) {
    for (const auto& [number, layer] : layers_)
      if (layer.above.size() < layer.references) give(layer.shown, kEndless, kLive);
    std::map<SnapshotId, std::uint64_t> counts;
    for (const auto& [number, owners] : owners_)
      for (const SnapshotId owner : owners)
        if (owner != 0 && owner != kLive) ++counts[owner];
    for (const auto& [owner, count] : counts) {
      const auto bytes = static_cast<std::uint64_t>(std::round(static_cast<double>(count) * sample_.bytes_for_each));
      held.add(owner == kSeveral ? std::vector<SnapshotId>() : std::vector<SnapshotId>{owner}, bytes);
    }
  }

 private:
  static constexpr SnapshotId kLive = UINT64_MAX;
  static constexpr SnapshotId kSeveral = UINT64_MAX - 1;
  struct SeenLayer {
    ShownBlocks shown;
    std::uint64_t references = 0;
    std::set<InodeNumber> above;
  };

  ShownBlocks shown_by(const protocol::FileRef& file, std::uint32_t layer, const ShownBlocks* below) const {
    const InodeNumber number = file.number_of(layer);
    const auto own = found_.find(number);
    ShownBlocks shown(sample_.offsets.size());
    for (std::size_t i = 0; i < shown.size(); ++i) {
      const protocol::BlockState state = own == found_.end() ? protocol::BlockState::Absent : own->second[i];
      if (state == protocol::BlockState::Data) shown[i] = number;
      if (state == protocol::BlockState::Absent && below != nullptr && sample_.offsets[i] < file.below[layer].limit)
        shown[i] = (*below)[i];
    }
    return shown;
  }

  void give(const ShownBlocks& shown, std::uint64_t size, SnapshotId to) {
    for (std::size_t i = 0; i < shown.size(); ++i) {
      if (shown[i] == 0 || sample_.offsets[i] >= size) continue;
      SnapshotId& owner = owners_.try_emplace(shown[i], shown.size()).first->second[i];
      owner = owner == 0 || owner == to ? to : std::max({owner, to, kSeveral});
    }
  }

  const BlockSample& sample_;
  const SampledLayers& found_;
  std::map<InodeNumber, SeenLayer> layers_;
  std::map<InodeNumber, std::vector<SnapshotId>> owners_;  // of each number's blocks; 0: nobody
};

}  // namespace

void Families::add(InodeNumber lowest, std::uint64_t size, SavedFile file) {
  // Numbers are given out in patterns, so they are hashed for an even sample.
  const auto is_left_out = [this](InodeNumber number) { return (number * 0x9e3779b97f4a7c15U >> 32) % weight != 0; };
  if (size >= kLargeFrom && small.contains(lowest)) large.insert(small.extract(lowest));
  const bool is_large = size >= kLargeFrom || large.contains(lowest);
  if (!is_large && is_left_out(lowest)) return;
  std::vector<SavedFile>& members = (is_large ? large : small)[lowest];
  if (members.size() < kMembersMax) members.push_back(std::move(file));
  if (small.size() <= kSmallMax) return;
  weight *= 2;
  std::erase_if(small, [&](const auto& family) { return is_left_out(family.first); });
}

void SnapshotBytes::add(const std::vector<SnapshotId>& snapshots, std::uint64_t bytes) {
  total += bytes;
  if (snapshots.size() == 1) alone[snapshots.front()] += bytes;
}

BlockSample::BlockSample(const Layout& layout, std::uint64_t size, std::uint64_t runs_max) {
  const Striping step = layout.striping();
  const std::uint64_t block_count = (size + layout.block_size - 1) / layout.block_size;
  const std::uint64_t most = step.count_between(0, block_count);
  for (const BlockIndex first : column_starts(0, block_count, layout)) {
    std::vector<BlockRun>& runs = columns.emplace_back();
    const std::uint64_t count = step.count_between(first, block_count);
    // Columns differ by up to a stripe, and each sampled block is to stand for as many bytes.
    const std::uint64_t run_count = std::max<std::uint64_t>((runs_max * count + most / 2) / most, 1);
    const bool is_whole = most <= runs_max * kSampledInRun || count <= run_count * kSampledInRun;
    if (is_whole) runs.push_back({first, step, static_cast<std::uint32_t>(count)});
    for (std::uint64_t i = 0; !is_whole && i < run_count; ++i) {
      // The run's place in its stretch varies, since files are often written at even distances.
      const std::uint64_t begin = count * i / run_count;
      const std::uint64_t places = count * (i + 1) / run_count - begin - kSampledInRun + 1;
      const std::uint64_t scattered = ((step.advance(first, i) + 1) * 0x9e3779b97f4a7c15) >> 8;
      runs.push_back({step.advance(first, begin + scattered % places), step, kSampledInRun});
    }
    for (const BlockRun& run : runs)
      for (std::uint32_t i = 0; i < run.count; ++i) offsets.push_back(run.at(i) * layout.block_size);
  }
  if (!offsets.empty()) bytes_for_each = static_cast<double>(size) / static_cast<double>(offsets.size());
}

void count_held(const std::vector<FileState>& states, const BlockSample& sample, const SampledLayers& found,
                SnapshotBytes& held) {
  BlockOwners owners(sample, found);
  for (const FileState& state : states) owners.see(state);
  owners.add_to(held);
}

}  // namespace mendfs::metaserver
