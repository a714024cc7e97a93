// A ring of dataservers in one simulated world, without a metaserver: the fixture adopts them, grants terms, tells them
// who holds what, and asks them as a client would.
#pragma once

#include <cstring>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "block/checksum.h"
#include "dataserver/replication/replica.h"
#include "dataserver/store/block_store.h"
#include "protocol/block/channel.h"
#include "protocol/block/serve.h"
#include "tests/sim/world/world.h"
#include "tests/unit/layouts.h"

namespace mendfs::test {

using namespace std::chrono_literals;
using namespace protocol;

constexpr std::uint32_t kBlock = 512;  // in the original layout
const SessionId kSession{7, 7};
const ClusterId kCluster{1, 2};

inline Address address_of(Slot slot) { return {"10.0.0." + std::to_string(slot + 1), 2222}; }

inline Layout layout_of(std::uint32_t slot_count) { return test_layout(slot_count); }

/// One dataserver: what the service around the replica does at its start, and no more.
class DataProgram final : public ConnectionHandler {
 public:
  struct Options {
    Slot slot = 0;
    std::uint32_t slot_count = 3;
    const HolderTable* lists = nullptr;
    std::uint64_t term = 1;
    bool complete_at_birth = true;
    std::function<std::shared_ptr<void>(Env&, store::BlockStore&, replication::Replica&)> attach;
  };
  DataProgram(Env& env, Options options) : env_(env), options_(std::move(options)) { scope_.spawn(start(this)); }
  ~DataProgram() override {
    scope_.cancel_all();
    listener.reset();
    attached.reset();
    replica.reset();
  }

  Task<HttpReply> on_request(HttpRequest) override { co_return HttpReply{}; }
  Task<void> on_stream(std::shared_ptr<FrameStream> stream) override {
    return serve_stream(env_.loop, env_.log, std::move(stream), *replica);
  }

  /// As the service does with the lists of a heartbeat.
  void take_lists() {
    store::Superblock& superblock = store->superblock();
    std::vector<Range> changed;
    for (const auto& [range, list] : options_.lists->lists()) {
      if (!superblock.lists.update(list)) continue;
      changed.push_back(range);
      const Holder* self = list.find(options_.slot);
      if (self == nullptr) continue;
      if (store::RangeState* known = superblock.range_state(range)) {
        if (self->since > known->since) known->behind = known->returned = true;
        known->since = self->since;
        continue;
      }
      store::RangeState state;
      state.range = range;
      state.since = self->since;
      state.complete = options_.complete_at_birth && list.number == 0;
      superblock.ranges.push_back(state);
    }
    if (replica) replica->follow_lists(changed);
  }

  std::unique_ptr<store::BlockStore> store;
  std::unique_ptr<replication::Replica> replica;
  std::shared_ptr<void> attached;
  std::unique_ptr<Listener> listener;
  std::string stopped;

 private:
  static Task<void> start(DataProgram* self) {
    Result<std::unique_ptr<store::BlockStore>> opened =
        co_await store::BlockStore::open(self->env_, store::StoreOptions());
    if (!opened) {
      self->stopped = opened.error().message;
      co_return;
    }
    self->store = std::move(*opened);
    self->adopt();
    Result<void> saved = co_await self->store->save_superblock();
    if (!saved) self->stopped = saved.error().message;
    self->replica = std::make_unique<replication::Replica>(self->env_, *self->store,
                                                           [self](Error why) { self->stopped = why.message; });
    Result<std::unique_ptr<Listener>> listening = self->env_.network.listen(address_of(self->options_.slot), *self);
    if (!listening) {
      self->stopped = listening.error().message;
      co_return;
    }
    self->listener = std::move(*listening);
    self->replica->join_ring();
    self->take_lists();
    if (self->options_.attach) self->attached = self->options_.attach(self->env_, *self->store, *self->replica);
    self->replica->confirm_term(self->options_.term);
    self->replica->grant_writes_until(self->env_.loop.now() + 24h);
  }

  void adopt() {
    store::Superblock& superblock = store->superblock();
    superblock.term_granted = superblock.term_confirmed = options_.term;
    take_lists();
    if (superblock.adopted) return;
    superblock.adopted = true;
    superblock.cluster = kCluster;
    superblock.ring = 1;
    superblock.slot = options_.slot;
    superblock.slot_count = options_.slot_count;
    for (Slot slot = 0; slot < options_.slot_count; ++slot) superblock.addresses.push_back(to_string(address_of(slot)));
  }

  Env& env_;
  Options options_;
  Scope scope_;
};

/// What a read of one block answered.
struct BlockRead {
  BlockState state = BlockState::Unknown;
  Version version;
  std::string bytes;
  bool verified = false;
};

class Ring {
 public:
  explicit Ring(std::uint32_t slot_count = 3, std::uint64_t seed = 1, std::optional<std::uint32_t> copy_count = {})
      : settings(slot_count),
        world(seed),
        slot_count_(slot_count),
        copy_count_(copy_count.value_or(settings.copy_count)) {
    std::vector<Slot> servers;
    for (Slot slot = 0; slot < slot_count; ++slot) servers.push_back(slot);
    const std::uint32_t write_min = copy_count.value_or(settings.write_min);
    for (HolderList& list : first_lists(1, servers, copy_count_, write_min)) lists.update(std::move(list));
    programs_.resize(slot_count);
    client_ = &world.process("client");
    client_->loop().levels().in_use = kLevel;
    for (Slot slot = 0; slot < slot_count; ++slot) {
      start(slot);
      channels_.push_back(std::make_unique<Channel>(client_->loop(), client_->env().network, address_of(slot),
                                                    [slot] { return hello_to(slot); }));
      uses_.emplace_back(*channels_.back());
    }
  }
  ~Ring() {
    uses_.clear();
    channels_.clear();
    for (Slot slot = 0; slot < slot_count_; ++slot)
      if (process(slot).alive()) kill(slot);
  }

  sim::SimProcess& process(Slot slot) { return world.process("data" + std::to_string(slot)); }
  DataProgram& server(Slot slot) { return *programs_[slot]; }
  Channel& channel(Slot slot) { return *channels_[slot]; }
  Time soon() { return world.now() + 60s; }

  /// Each start has a higher term.
  void start(Slot slot, bool complete_at_birth = true) {
    DataProgram::Options options;
    options.slot = slot;
    options.slot_count = slot_count_;
    options.lists = &lists;
    options.term = ++terms_;
    options.complete_at_birth = complete_at_birth;
    options.attach = attach;
    process(slot).start([&](Env& env) {
      use_level(kLevel);
      programs_[slot] = std::make_shared<DataProgram>(env, options);
      return programs_[slot];
    });
  }
  void kill(Slot slot) {
    programs_[slot].reset();
    process(slot).kill();
  }
  void cut_power(Slot slot) {
    programs_[slot].reset();
    process(slot).power_cut();
  }

  /// The metaserver's next list of a range. Servers hear of it when they are told, or at their next start.
  void change(Range range, const std::vector<Slot>& holders, std::uint32_t write_min = 1) {
    const HolderList before = *lists.find(range);
    HolderList next = before;
    next.number = ++terms_;
    next.write_min = write_min;
    next.holders.clear();
    for (const Slot slot : holders) {
      const Holder* known = before.find(slot);
      next.holders.push_back(known != nullptr ? *known : Holder{slot, next.number});
    }
    lists.update(std::move(next));
  }
  void tell(Slot slot) {
    if (process(slot).alive() && programs_[slot]->replica) programs_[slot]->take_lists();
  }
  void tell_all() {
    for (Slot slot = 0; slot < slot_count_; ++slot) tell(slot);
  }

  bool become_ready() {
    return world.run_until([&] {
      for (Slot slot = 0; slot < slot_count_; ++slot) {
        if (process(slot).alive() && (!programs_[slot]->replica || !programs_[slot]->replica->status().takes_writes))
          return false;
        if (process(slot).alive() && !channels_[slot]->is_up()) return false;
      }
      return true;
    });
  }

  FileRef file(InodeNumber inode) const {
    FileRef ref;
    ref.inode = inode;
    ref.layout = layout_of(slot_count_);
    ref.layout.copy_count = copy_count_;
    ref.lists = lists.newest();
    return ref;
  }

  /// A write within the blocks of one primary: `bytes` from `begin` of block `first` on.
  WriteRequest write_request(const FileRef& target, BlockIndex first, std::string_view bytes, std::uint32_t begin = 0) {
    WriteRequest request;
    request.id = {kSession, ++sequence_};
    request.file = target;
    const std::uint32_t size = settings.block_size;
    WritePart part;
    const auto end = static_cast<std::uint32_t>(begin + bytes.size());
    part.blocks = run_in(layout_of(slot_count_), first, (end + size - 1) / size);
    part.first_begin = begin;
    part.last_end = end - (part.blocks.count - 1) * size;
    for (std::uint32_t i = 0; i < part.blocks.count; ++i) {
      const std::uint32_t from = i == 0 ? 0 : i * size - begin;
      const std::uint32_t to =
          std::min<std::uint32_t>((i + 1) * size - begin, static_cast<std::uint32_t>(bytes.size()));
      part.digests.push_back(sha256(bytes_of(bytes.substr(from, to - from))));
    }
    request.parts.push_back(std::move(part));
    return request;
  }
  Task<Result<Answer<WriteRequest>>> send(WriteRequest request, std::string bytes, Time deadline) {
    std::vector<Buffer> data;
    data.push_back(Buffer::copy_of(bytes_of(bytes)));
    const std::uint32_t column = column_of(request.parts.front().blocks.first, request.file.layout);
    const Slot primary = lists.find(range_at(column, 1))->primary();
    return channel(primary).call(std::move(request), std::move(data), deadline);
  }
  /// As a client does that hears of new lists while it waits.
  Result<WriteReply> write_until_done(WriteRequest request, const std::string& bytes) {
    for (int i = 0; i < 100; ++i) {
      WriteRequest copy = request;
      copy.file.lists = lists.newest();
      Result<Answer<WriteRequest>> answer = sim::run(world, send(std::move(copy), bytes, world.now() + 1s));
      if (answer) return answer->reply;
      if (answer.code() != ErrorCode::Unavailable && answer.code() != ErrorCode::OutcomeUnknown) return answer.error();
      request.retry = true;
      world.run_for(20ms);
    }
    return Error{ErrorCode::Unavailable, "not written in time"};
  }
  Result<WriteReply> write(InodeNumber inode, BlockIndex first, const std::string& bytes, std::uint32_t begin = 0) {
    WriteRequest request = write_request(file(inode), first, bytes, begin);
    Result<Answer<WriteRequest>> answer = sim::run(world, send(std::move(request), bytes, soon()));
    if (!answer) return answer.error();
    return answer->reply;
  }

  Result<BlockRead> read(Slot slot, InodeNumber inode, BlockIndex block, ReadMode mode = ReadMode::Data) {
    ReadRequest request;
    request.file = file(inode);
    request.parts.push_back({mode, run_in(request.file.layout, block, 1)});
    Result<Answer<ReadRequest>> answer =
        sim::run(world, channel(slot).call(std::move(request), std::vector<Buffer>(), soon()));
    if (!answer) return answer.error();
    if (answer->reply.runs.size() != 1) return Error{ErrorCode::Internal, "a block in several runs"};
    const ReadRun& run = answer->reply.runs.front();
    BlockRead read{run.state, run.version, std::string(text_of(answer->data)), false};
    if (run.state == BlockState::Data && mode == ReadMode::Data)
      read.verified = sha256(answer->data) == run.digests.front();
    return read;
  }

  /// Until every range of the server is complete.
  bool until_complete(Slot slot, Duration limit = 60s) {
    return world.run_until(
        [&] {
          const DataProgram& program = *programs_[slot];
          if (!program.replica) return false;
          for (Range range : program.replica->node().ranges())
            if (!program.replica->node().is_complete(range)) return false;
          return true;
        },
        limit);
  }

  const ChosenSettings settings;
  sim::SimWorld world;
  /// What servers are told at their start.
  HolderTable lists;
  /// What else runs in each server, from its next start on.
  decltype(DataProgram::Options::attach) attach;

 private:
  static HelloRequest hello_to(Slot slot) {
    HelloRequest hello;
    hello.cluster = kCluster;
    hello.ring = 1;
    hello.to_slot = slot;
    hello.session = kSession;
    return hello;
  }

  const AtLevel at_level_{kLevel};  // for calls that begin outside the loop of a process
  std::uint32_t slot_count_;
  std::uint32_t copy_count_;
  std::uint64_t terms_ = 0;
  std::uint64_t sequence_ = 0;
  sim::SimProcess* client_ = nullptr;
  std::vector<std::shared_ptr<DataProgram>> programs_;
  std::vector<std::unique_ptr<Channel>> channels_;
  std::vector<Channel::Use> uses_;  // keep the channels connected
};

/// A write that may have to wait. Gives it up at its end.
struct SentWrite {
  SentWrite(Ring& ring, WriteRequest request, std::string bytes) {
    scope.spawn(sim::detail::keep_result(ring.send(std::move(request), std::move(bytes), ring.soon()), &answer));
  }
  SentWrite(Ring& ring, InodeNumber inode, BlockIndex first, const std::string& bytes)
      : SentWrite(ring, ring.write_request(ring.file(inode), first, bytes), bytes) {}

  std::optional<Result<Answer<WriteRequest>>> answer;
  Scope scope;
};

inline std::string filled(std::size_t size, char with) { return std::string(size, with); }

}  // namespace mendfs::test
