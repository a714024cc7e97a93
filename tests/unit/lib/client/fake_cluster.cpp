#include "tests/unit/lib/client/fake_cluster.h"

#include <algorithm>
#include <catch2/catch.hpp>

#include "block/checksum.h"
#include "block/placement.h"
#include "rpc/client.h"

namespace mendfs::client {

using namespace protocol;

namespace {

constexpr std::size_t kServersMax = 100;

}  // namespace

FakeCluster::FakeCluster(std::uint32_t slot_count, std::uint64_t seed) : settings(slot_count), world(seed) {
  names.block_size = settings.block_size;
  names.stripe_blocks = settings.stripe_blocks;
  names.audit = settings.audit;
  stores.reserve(kServersMax);  // servers keep references to theirs
  std::vector<Slot> all;
  for (Slot slot = 0; slot < slot_count; ++slot) all.push_back(slot);
  for (const HolderList& list : first_lists(1, all, settings.copy_count, settings.write_min)) lists.update(list);
  start_metaserver();
  for (Slot slot = 0; slot < slot_count; ++slot) add_server();
}

Slot FakeCluster::add_server() {
  const auto slot = static_cast<Slot>(stores.size());
  REQUIRE(slot < kServersMax);
  stores.emplace_back().slot = slot;
  start_server(slot);
  return slot;
}

void FakeCluster::add_ring(std::uint32_t copy_count, std::uint32_t write_min) {
  std::vector<Slot> all;
  for (const FakeStore& store : stores) all.push_back(store.slot);
  add_ring(all, copy_count, write_min);
}

void FakeCluster::add_ring(const std::vector<Slot>& slots, std::uint32_t copy_count, std::uint32_t write_min) {
  ++names.ring;
  for (const HolderList& list : first_lists(names.ring, slots, copy_count, write_min, ++last_term)) lists.update(list);
}

void FakeCluster::end_ring(const Layout& layout) {
  ++last_term;
  for (const Range range : all_ranges(layout)) lists.update({range, last_term, layout.copy_count, 1, {}});
}

InodeNumber FakeCluster::move_data(InodeNumber inode, std::uint32_t block_size) {
  Attributes& file = names.inodes.at(inode);
  const std::vector<std::byte> bytes = stored(inode);
  const InodeNumber before = file.data();
  add_ring(2, 2);
  const auto columns = static_cast<std::uint32_t>(stores.size());
  file.layout = {names.ring, columns, 1, block_size, 2};
  file.moved_data = names.next_inode++;
  ++file.change;
  ++names.log_index;
  for (std::uint64_t at = 0; at < bytes.size(); at += block_size) {
    FakeBlock block;
    block.version = {last_term, next_version++};
    block.cut = file.cuts.number();
    block.bytes.assign(
        bytes.begin() + static_cast<std::ptrdiff_t>(at),
        bytes.begin() + static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(at + block_size, bytes.size())));
    block.bytes.resize(block_size);
    for (const Slot slot : holders(at / block_size, file.layout))
      stores[slot].blocks[{file.moved_data, at / block_size}] = block;
  }
  return before;
}

void FakeCluster::forget_data(InodeNumber number, ErrorCode answer) {
  for (FakeStore& store : stores) {
    std::erase_if(store.blocks, [number](const auto& entry) { return entry.first.first == number; });
    store.gone[number] = answer;
  }
}

void FakeCluster::set_holders(Range range, const std::vector<Slot>& slots) {
  const HolderList before = *lists.find(range);
  HolderList list = before;
  list.number = ++last_term;
  list.holders.clear();
  const auto stays = std::find_if(slots.begin(), slots.end(), [&](Slot slot) { return before.has(slot); });
  REQUIRE(stays != slots.end());
  for (const Slot slot : slots) {
    const Holder* known = before.find(slot);
    list.holders.push_back(known != nullptr ? *known : Holder{slot, list.number});
    if (known != nullptr) continue;
    for (const auto& [key, block] : stores[*stays].blocks)
      if (range_of(key.second, names.inodes.at(key.first).layout) == range) stores[slot].blocks[key] = block;
  }
  lists.update(list);
}

void FakeCluster::replace_holder(Slot gone, std::optional<Slot> by) {
  for (const Range range : lists.ranges_of(gone)) {
    std::vector<Slot> slots = lists.find(range)->slots();
    std::erase(slots, gone);
    if (by && std::find(slots.begin(), slots.end(), *by) == slots.end()) slots.push_back(*by);
    set_holders(range, slots);
  }
}

void FakeCluster::start_server(Slot slot) {
  server(slot).start([this, slot](Env& env) -> sim::SimProcess::Program {
    use_level(kLevel);
    return std::make_shared<FakeDataserver>(env, *this, stores[slot]);
  });
}

void FakeCluster::start_metaserver(std::uint32_t member) {
  metaserver(member).start([this, member](Env& env) -> sim::SimProcess::Program {
    use_level(kLevel);
    return std::make_shared<FakeMetaserver>(env, *this, names, member);
  });
}

void FakeCluster::start_group(std::uint32_t count) {
  member_count = count;
  for (std::uint32_t member = 1; member < count; ++member) start_metaserver(member);
}

void FakeCluster::elect(std::uint32_t member) {
  names.leader = member;
  ++names.epoch;
}

std::unique_ptr<Filesystem> FakeCluster::mount(Options options, Hooks hooks) {
  if (options.metaservers.empty()) options.metaservers = {metaserver_address()};
  Env& env = client().env();
  auto filesystem = std::make_unique<Filesystem>(env.loop, env.network, env.random, env.log, options, std::move(hooks));
  REQUIRE(run(filesystem->mount()));
  world.run_for(std::chrono::milliseconds(20));  // until it hears of changes
  return filesystem;
}

std::vector<Slot> FakeCluster::holders(BlockIndex block, const Layout& layout) const {
  return lists.find(range_of(block, layout))->slots();
}

RingInfo FakeCluster::ring(std::uint64_t known, std::uint64_t digest) const {
  RingInfo ring;
  ring.number = 1;
  for (const FakeStore& store : stores)
    ring.slots.push_back({to_string(address_of(store.slot)), store.term, {}, store.is_reachable});
  const std::string packed = pack(ring);
  ring.digest = checksum64(bytes_of(packed));
  if (ring.digest == digest) ring.slots.clear();
  ring.lists = lists.above(known);
  return ring;
}

std::vector<std::byte> FakeCluster::stored(InodeNumber inode) const {
  const Attributes& attributes = names.inodes.at(inode);
  std::vector<std::byte> bytes(attributes.size);
  const std::uint64_t size = attributes.layout.block_size;
  for (std::uint64_t at = 0; at < attributes.size; ++at) {
    const BlockIndex block = at / size;
    const FakeStore& store = stores[primary(block, attributes.layout)];
    const auto found = store.blocks.find({attributes.data(), block});
    if (found == store.blocks.end() || at >= attributes.cuts.limit_for(found->second.cut)) continue;
    bytes[at] = found->second.bytes[at % size];
  }
  return bytes;
}

}  // namespace mendfs::client
