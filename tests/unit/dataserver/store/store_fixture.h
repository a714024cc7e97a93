// One block store on a simulated machine, and runs to put into it.
#pragma once

#include <catch2/catch.hpp>
#include <cstring>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "block/checksum.h"
#include "dataserver/store/block_store.h"
#include "tests/sim/world/world.h"
#include "tests/unit/layouts.h"

namespace mendfs::store::test {

using namespace std::chrono_literals;

inline Layout layout_of(std::uint32_t slot_count) { return test_layout(slot_count); }

inline Buffer filled(std::size_t size, std::uint64_t seed) {
  Buffer buffer = Buffer::allocate(size);
  sim::SimRandom random(seed);
  std::byte* const bytes = buffer.writable().data();
  for (std::size_t at = 0; at < size; at += sizeof(std::uint64_t)) {
    const std::uint64_t word = random.next();
    std::memcpy(bytes + at, &word, size - at < sizeof word ? size - at : sizeof word);
  }
  return buffer;
}

struct RunSpec {
  InodeNumber inode = 7;
  BlockIndex first = 0;
  std::uint32_t count = 1;
  Version version;
  std::uint64_t cut = 0;
  RunKind kind = RunKind::Data;
  std::uint32_t last_size = test_block_size();
  std::uint32_t slot_count = 3;
  std::uint64_t seed = 0;  // of the data
};

inline Run make_run(const RunSpec& spec) {
  Run run;
  run.header.kind = spec.kind;
  run.header.inode = spec.inode;
  run.header.layout = layout_of(spec.slot_count);
  run.header.blocks = run_in(run.header.layout, spec.first, spec.count);
  run.header.cut = spec.cut;
  run.header.version = spec.version;
  run.header.writer = {{1, 2}, spec.version.count + 1};
  if (spec.kind == RunKind::Data) {
    run.header.last_size = spec.last_size;
    run.data = filled(static_cast<std::size_t>(run.header.data_size()), spec.seed);
    run.digests = digests_of(run.data, test_block_size());
  }
  return run;
}

/// Of a file that is deleted because its bytes are somewhere else now; 0: nowhere.
inline protocol::CutRecord deletion_of(InodeNumber inode, InodeNumber moved_to = 0) {
  protocol::CutRecord record{inode, {}, true};
  if (moved_to != 0) record.moved_to = {moved_to, layout_of(4)};
  return record;
}

class StoreFixture {
 public:
  /// The test itself runs at the format version of the store's process.
  explicit StoreFixture(std::uint64_t seed = 1) : settings(3), world(seed), process(world.process("dataserver")) {
    use_level(kLevel);
    options.name = "dataserver 3 (./datastore3)";
    options.segment_size = 64u << 10;
    open();
  }
  ~StoreFixture() { store.reset(); }

  Result<void> try_open() {
    StoreOptions copy = options;
    Result<std::unique_ptr<BlockStore>> opened = sim::run(world, BlockStore::open(process.env(), std::move(copy)));
    if (!opened) return opened.error();
    store = std::move(*opened);
    return {};
  }
  void open() {
    const Result<void> opened = try_open();
    INFO((opened ? std::string() : opened.error().message));
    REQUIRE(opened);
  }
  /// Gives the start up as soon as the condition holds. Returns whether the store was open before.
  bool open_until(const std::function<bool()>& is_interrupted) {
    Scope starting;
    starting.spawn(open_in_background());
    REQUIRE(world.run_until([&] { return store != nullptr || is_interrupted(); }));
    return store != nullptr;
  }
  Task<void> open_in_background() {
    StoreOptions copy = options;
    Result<std::unique_ptr<BlockStore>> opened = co_await BlockStore::open(process.env(), std::move(copy));
    if (opened) store = std::move(*opened);
  }
  void stop(bool power_cut) {
    store.reset();
    if (power_cut) {
      process.power_cut();
    } else {
      process.kill();
    }
    process.start();
  }
  void restart(bool power_cut = false) {
    stop(power_cut);
    open();
  }

  Position append(const RunSpec& spec, SpaceUse use = SpaceUse::Normal) {
    const Run run = make_run(spec);
    const Result<Position> position = store->append({&run, 1}, use);
    INFO((position ? std::string() : position.error().message));
    REQUIRE(position);
    return *position;
  }
  /// The index does not keep the number of copies: the store takes it from the list of the range.
  void add_list(Range range) {
    store->superblock().lists.update({range, 1, settings.copy_count, settings.write_min, {{0, 0}}});
  }
  void sync() { REQUIRE(sim::run(world, store->sync())); }
  void flush() { REQUIRE(sim::run(world, store->flush_index())); }
  void compact() {
    const Result<void> done = sim::run(world, store->compact());
    REQUIRE((done || done.code() == ErrorCode::Busy));
  }
  std::vector<ReadPiece> read(BlockIndex first, std::uint32_t count, ReadWhat what = ReadWhat::VerifiedData,
                              InodeNumber inode = 7, std::uint32_t step = 3) {
    Result<std::vector<ReadPiece>> pieces =
        sim::run(world, store->read(inode, run_in(layout_of(step), first, count), what));
    REQUIRE(pieces);
    return std::move(*pieces);
  }
  ReadPiece read_one(BlockIndex block, ReadWhat what = ReadWhat::VerifiedData) {
    std::vector<ReadPiece> pieces = read(block, 1, what);
    REQUIRE(pieces.size() == 1);
    return std::move(pieces.front());
  }
  Listed list(Range range, Version above = {}) {
    Listed all;
    do {
      Result<Listed> page = sim::run(world, store->list(range, above, all.cursor, 3, above.is_zero() ? 0 : UINT64_MAX));
      REQUIRE(page);
      all.runs.insert(all.runs.end(), page->runs.begin(), page->runs.end());
      all.cuts.insert(all.cuts.end(), page->cuts.begin(), page->cuts.end());
      all.cursor = page->cursor;
      all.end = page->end;
      all.damaged = all.damaged || page->damaged;
    } while (!all.end);
    return all;
  }
  std::vector<std::string> segments() {
    std::vector<std::string> names;
    for (const std::string& name : process.disk().file_names())
      if (name.starts_with("segments/")) names.push_back(name);
    return names;
  }

  const ChosenSettings settings;
  sim::SimWorld world;
  sim::SimProcess& process;
  StoreOptions options;
  std::unique_ptr<BlockStore> store;

 private:
  WithLevels levels_{process.loop().levels()};
};

/// The bytes of a piece of data, joined.
inline std::string bytes_of_piece(const ReadPiece& piece) {
  std::string bytes;
  for (const Buffer& part : piece.data) bytes += text_of(part);
  return bytes;
}

/// What a block of make_run(spec) reads as, without cuts.
inline std::string expected_block(const RunSpec& spec, std::uint32_t index) {
  const Run run = make_run(spec);
  const std::size_t offset = std::size_t{index} * test_block_size();
  std::string bytes(text_of(run.data).substr(offset, test_block_size()));
  bytes.resize(test_block_size());
  return bytes;
}

}  // namespace mendfs::store::test
