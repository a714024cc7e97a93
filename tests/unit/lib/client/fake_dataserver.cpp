// FakeDataserver of fake_cluster.h.
#include <algorithm>
#include <catch2/catch.hpp>

#include "block/checksum.h"
#include "block/copy_sum.h"
#include "block/placement.h"
#include "tests/unit/lib/client/fake_cluster.h"

namespace mendfs::client {

using namespace protocol;

FakeDataserver::FakeDataserver(Env& env, FakeCluster& cluster, FakeStore& store)
    : env_(env), cluster_(cluster), store_(store) {
  auto listener = env.network.listen(cluster.address_of(store.slot), *this);
  REQUIRE(listener);
  listener_ = std::move(*listener);
}

Task<HttpReply> FakeDataserver::on_request(HttpRequest) { co_return HttpReply{404, "text/plain", ""}; }

Task<void> FakeDataserver::on_stream(std::shared_ptr<FrameStream> stream) {
  co_await serve_stream(env_.loop, env_.log, std::move(stream), *this);
}

Result<HelloReply> FakeDataserver::on_hello(const HelloRequest& request) {
  CHECK(request.to_slot == store_.slot);
  CHECK(request.role == Role::Client);
  return HelloReply{store_.generation, 1};
}

Result<void> FakeDataserver::check(const FileRef& file) {
  const auto gone = store_.gone.find(file.inode);
  if (gone != store_.gone.end()) return Error{gone->second, "moved or deleted"};
  CutList& known = store_.cuts[file.inode];
  const bool is_older = file.cuts.number() < known.number();
  known.merge(file.cuts);
  if (is_older) return Error{ErrorCode::Stale, "newer cuts"};
  return {};
}

Task<void> FakeDataserver::until_it_answers() {
  while (store_.hangs) co_await sleep_for(env_.loop, std::chrono::milliseconds(50));
}

ServedTask<WriteRequest> FakeDataserver::serve(WriteRequest request, Buffer data, Caller) {
  store_.writes.push_back(request);
  co_await until_it_answers();
  if (store_.write_refusal) co_return *store_.write_refusal;
  if (cluster_.fenced.count(request.id.session) > 0) co_return Error{ErrorCode::Refused, "fenced"};
  MENDFS_CO_TRY_VOID(check(request.file));
  const Range range = range_of(request.parts.front().blocks.first, request.file.layout);
  const HolderList* list = cluster_.lists.find(range);
  if (list->primary() != store_.slot) co_return Error{ErrorCode::Unavailable, "another server is the primary"};
  CHECK(request.file.lists <= cluster_.lists.newest());
  const bool is_new = cluster_.applied.insert({request.id, range}).second;
  const std::uint32_t size = request.file.layout.block_size;
  WriteReply reply;
  reply.version = {std::max<std::uint64_t>(list->number, 1), cluster_.next_version++};
  std::size_t used = 0;
  for (const WritePart& part : request.parts) {
    for (std::uint32_t i = 0; i < part.blocks.count; ++i) {
      const BlockIndex block = part.blocks.at(i);
      REQUIRE(range_of(block, request.file.layout) == range);
      const std::uint32_t begin = i == 0 ? part.first_begin : 0;
      const std::uint32_t end = i + 1 == part.blocks.count ? part.last_end : size;
      std::vector<std::byte> bytes(end - begin);
      if (part.kind == RunKind::Data) {
        std::copy_n(data.view().begin() + static_cast<std::ptrdiff_t>(used), end - begin, bytes.begin());
        used += end - begin;
        if (bytes.size() == size) REQUIRE(sha256(bytes) == part.digests[i]);
      }
      if (!is_new) continue;
      FakeBlock merged = store_.blocks[{request.file.inode, block}];
      merged.bytes.resize(size);
      for (std::uint64_t at = 0; at < size; ++at)
        if (block * size + at >= request.file.cuts.limit_for(merged.cut)) merged.bytes[at] = std::byte{0};
      std::copy(bytes.begin(), bytes.end(), merged.bytes.begin() + begin);
      merged.version = reply.version;
      merged.is_damaged = false;
      merged.is_hole = part.kind == RunKind::Hole && end - begin == size;
      merged.cut = request.file.cuts.number();
      for (const Slot slot : cluster_.holders(block, request.file.layout))
        cluster_.stores[slot].blocks[{request.file.inode, block}] = merged;
    }
  }
  REQUIRE(used == data.size());
  // All other copies or no answer.
  const auto is_away = [this](Slot slot) { return !cluster_.server(slot).alive() || cluster_.stores[slot].hangs; };
  for (std::vector<Slot> slots = list->slots(); std::any_of(slots.begin(), slots.end(), is_away); slots = list->slots())
    co_await sleep_for(env_.loop, std::chrono::milliseconds(50));
  if (list->primary() != store_.slot) co_return Error{ErrorCode::Unavailable, "another server is the primary"};
  for (const Slot slot : list->slots()) {
    FakeStore& holder = cluster_.stores[slot];
    reply.holders.push_back({slot, holder.boot, holder.generation, ++holder.position});
    if (request.durable) holder.synced = holder.position;
  }
  if (request.durable || (request.is_first && store_.promises_first_writes))
    reply.next.version = {reply.version.term, cluster_.next_version++};
  co_return Served<WriteRequest>{std::move(reply), {}};
}

ServedTask<DirectWriteRequest> FakeDataserver::serve(DirectWriteRequest request, Buffer data, Caller) {
  store_.direct_writes.push_back(request);
  co_await until_it_answers();
  Served<DirectWriteRequest> served;
  if (!store_.takes_direct_writes) co_return served;
  std::size_t used = 0;
  for (const DirectPart& part : request.ranges) {
    for (const WritePart& run : part.parts) {
      for (std::uint32_t i = 0; i < run.blocks.count; ++i) {
        const bool is_last = i + 1 == run.blocks.count;
        const Buffer bytes = data.slice(used, is_last ? run.last_end : request.file.layout.block_size);
        used += bytes.size();
        if (bytes.size() == request.file.layout.block_size) REQUIRE(sha256(bytes.view()) == run.digests[i]);
        FakeBlock& block = store_.blocks[{request.file.inode, run.blocks.at(i)}];
        block.version = part.promise.version;
        block.cut = request.file.cuts.number();
        block.bytes.assign(bytes.view().begin(), bytes.view().end());
        block.bytes.resize(request.file.layout.block_size);
      }
    }
    StoredPart& stored = served.reply.stored.emplace_back();
    stored.range = part.range;
    const HolderList& list = *cluster_.lists.find(part.range);
    if (request.file.lists < list.number) co_return Error{ErrorCode::Unavailable, "there is a newer list"};
    CHECK(part.promise.version.term >= list.number);
    if (list.primary() == store_.slot)
      stored.next.version = {std::max<std::uint64_t>(list.number, 1), cluster_.next_version++};
  }
  REQUIRE(used == data.size());
  served.reply.position = {store_.slot, store_.boot, store_.generation, ++store_.position};
  if (!request.is_first) store_.synced = store_.position;
  co_return served;
}

ServedTask<ReadRequest> FakeDataserver::serve(ReadRequest request, Buffer, Caller) {
  co_await sleep_for(env_.loop, store_.read_delay);
  co_await until_it_answers();
  for (const ReadPart& part : request.parts)
    if (!cluster_.lists.find(range_of(part.blocks.first, request.file.layout))->has(store_.slot))
      co_return Error{ErrorCode::Unavailable, "this server does not hold these blocks"};
  MENDFS_CO_TRY_VOID(check(request.file));
  Served<ReadRequest> served;
  const std::uint32_t size = request.file.layout.block_size;
  for (std::uint32_t part = 0; part < request.parts.size(); ++part) {
    const bool wants_data = request.parts[part].mode == ReadMode::Data;
    ++(wants_data ? store_.data_reads : store_.digest_reads);
    for (std::uint32_t i = 0; i < request.parts[part].blocks.count; ++i) {
      const BlockIndex block = request.parts[part].blocks.at(i);
      const auto found = store_.blocks.find({request.file.inode, block});
      ReadRun run{part, {block, request.file.layout.slot_count, 1}, BlockState::Absent, {}, {}};
      if (!store_.is_complete) {
        run.state = BlockState::Unknown;
      } else if (found != store_.blocks.end()) {
        FakeBlock shown = found->second;
        run.version = shown.version;
        run.state = shown.is_hole ? BlockState::Hole : BlockState::Data;
        if (shown.is_damaged && !wants_data) run.state = BlockState::Bad;
        const std::uint64_t limit = request.file.cuts.limit_for(shown.cut);
        for (std::uint64_t at = 0; at < size; ++at)
          if (block * size + at >= limit) shown.bytes[at] = std::byte{0};
        if (run.state == BlockState::Data) {
          run.digests.push_back(sha256(shown.bytes));
          if (shown.is_damaged) shown.bytes[0] ^= std::byte{1};
          if (wants_data) served.data.push_back(Buffer::copy_of(shown.bytes));
        }
      }
      served.reply.runs.push_back(std::move(run));
    }
  }
  co_return served;
}

ServedTask<AuditRequest> FakeDataserver::serve(AuditRequest request, Buffer, Caller caller) {
  ++store_.audits;
  while (store_.audits_hang) co_await sleep_for(env_.loop, std::chrono::milliseconds(50));
  Served<AuditRequest> served;
  const CopySum sum(request.seed);
  for (const AuditFile& file : request.files) {
    ReadRequest one{file.file, {}};
    for (const BlockRun& run : file.blocks) one.parts.push_back({ReadMode::Data, run});
    Result<Served<ReadRequest>> answer = co_await serve(std::move(one), Buffer(), caller);
    AuditAnswer& known = served.reply.files.emplace_back();
    known.is_known = answer.ok();
    if (!answer) continue;
    auto data = answer->data.begin();
    for (const ReadRun& run : answer->reply.runs) {
      known.runs.push_back({run.part, run.blocks, run.state, run.version, {}});
      for (const Digest& digest : run.digests) known.runs.back().sums.push_back(sum.of(*data++, digest));
    }
  }
  co_return served;
}

ServedTask<MapRequest> FakeDataserver::serve(MapRequest request, Buffer, Caller) {
  ++store_.maps;
  MENDFS_CO_TRY_VOID(check(request.file));
  Served<MapRequest> served;
  if (!store_.is_complete) co_return served;
  const Layout& layout = request.file.layout;
  for (const Range range : cluster_.lists.ranges_of(store_.slot)) {
    if (ring_index(range) != ring_index(layout.ring)) continue;
    RangeMap& map = served.reply.ranges.emplace_back();
    map.range = range;
    map.known_until = RangeMap::kAll;
    for (const auto& [key, block] : store_.blocks) {
      const auto [inode, index] = key;
      const bool is_asked = inode == request.file.inode && index >= request.first && range_of(index, layout) == range;
      const bool is_cut = index * layout.block_size >= request.file.cuts.limit_for(block.cut);
      if (!is_asked || block.is_hole || is_cut) continue;
      if (map.data.size() == store_.map_runs_max) {
        map.known_until = index;
        break;
      }
      map.data.push_back({index, layout.slot_count, 1});
    }
  }
  co_return served;
}

ServedTask<RepairRequest> FakeDataserver::serve(RepairRequest request, Buffer, Caller) {
  co_await sleep_for(env_.loop, store_.read_delay);
  Served<RepairRequest> served;
  for (const BlockRun& run : request.blocks) {
    for (std::uint32_t i = 0; i < run.count; ++i) {
      const std::pair<InodeNumber, BlockIndex> key{request.file.inode, run.at(i)};
      for (const Slot slot : cluster_.holders(run.at(i), request.file.layout)) {
        const auto other = cluster_.stores[slot].blocks.find(key);
        if (slot == store_.slot || other == cluster_.stores[slot].blocks.end() || other->second.is_damaged) continue;
        FakeBlock& mine = store_.blocks[key];
        if (!mine.is_damaged && mine.version >= other->second.version) continue;
        mine = other->second;
        ++served.reply.repaired;
      }
    }
  }
  ++store_.repairs;
  co_return served;
}

ServedTask<SyncRequest> FakeDataserver::serve(SyncRequest request, Buffer, Caller) {
  ++store_.syncs;
  co_await until_it_answers();
  if (store_.sync_refusal) co_return *store_.sync_refusal;
  if (request.range) {
    const HolderList* list = cluster_.lists.find(*request.range);
    if (!store_.is_complete || !list->has(store_.slot) || request.lists < list->number)
      co_return Error{ErrorCode::Unavailable, "not complete, or not a holder, or the lists are old"};
  }
  store_.synced = store_.position;
  Served<SyncRequest> served{
      {{store_.slot, store_.boot, store_.generation, store_.synced}, store_.earlier, store_.lost_below}, {}};
  co_return served;
}

ServedTask<ForwardRequest> FakeDataserver::serve(ForwardRequest, Buffer, Caller) {
  co_return Error{ErrorCode::NotSupported, "no client sends this"};
}
ServedTask<FetchRequest> FakeDataserver::serve(FetchRequest, Buffer, Caller) {
  co_return Error{ErrorCode::NotSupported, "no client sends this"};
}
ServedTask<ListRequest> FakeDataserver::serve(ListRequest, Buffer, Caller) {
  co_return Error{ErrorCode::NotSupported, "no client sends this"};
}
ServedTask<HandshakeRequest> FakeDataserver::serve(HandshakeRequest, Buffer, Caller) {
  co_return Error{ErrorCode::NotSupported, "no client sends this"};
}
ServedTask<AskWriteRequest> FakeDataserver::serve(AskWriteRequest, Buffer, Caller) {
  co_return Error{ErrorCode::NotSupported, "no client sends this"};
}
ServedTask<WriteAnewRequest> FakeDataserver::serve(WriteAnewRequest, Buffer, Caller) {
  co_return Error{ErrorCode::NotSupported, "no client sends this"};
}

}  // namespace mendfs::client
