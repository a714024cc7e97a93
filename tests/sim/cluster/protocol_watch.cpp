#include "tests/sim/cluster/protocol_watch.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>

#include "dataserver/replication/replica.h"
#include "protocol/common/fields.h"
#include "tests/sim/cluster/message_log.h"

namespace mendfs::sim {

using protocol::MessageType;

namespace {

/// The type is the first byte of a message, behind the mark of its level.
bool is_of_interest(const Frame& frame) {
  std::string_view header = frame.header;
  take_level_mark(header);
  switch (static_cast<MessageType>(header.front())) {
    case MessageType::Write:
    case MessageType::DirectWrite:
    case MessageType::Read:
    case MessageType::Sync:
    case MessageType::Forward:
    case MessageType::Handshake:
      return true;
    default:
      return false;
  }
}

}  // namespace

ProtocolWatch::ProtocolWatch(Cluster& cluster, Journal& journal)
    : cluster_(cluster),
      journal_(journal),
      invariants_([this](Slot slot, InodeNumber inode, const BlockRun& blocks) { return look(slot, inode, blocks); }) {
  cluster.world().scheduler().set_step_hook([this](const SimLoop* owner) { after_event(owner); });
  journal.see_fsync = [this](const auto&... fsync) { invariants_.see_fsync(fsync...); };
  const bool logs_messages = std::getenv("MENDFS_SIM_MESSAGES") != nullptr;
  cluster.world().network().set_frame_hook(
      [this, logs_messages](std::uint64_t connection, ProcessId from, ProcessId to, const Frame& frame) {
        if (logs_messages) log_message(cluster_.world(), from, to, frame);
        if (is_of_interest(frame)) sent_.push_back({connection, from, frame});
      });
}

ProtocolWatch::~ProtocolWatch() {
  journal_.see_fsync = [](const auto&...) {};
  cluster_.world().scheduler().set_step_hook({});
  cluster_.world().network().set_frame_hook({});
}

void ProtocolWatch::after_event(const SimLoop* owner) {
  if (owner == nullptr) return;
  for (std::size_t member = 0; member < cluster_.member_count(); ++member)
    if (owner->process() == cluster_.meta(member).id()) see_metaserver(member);
  if (const std::optional<Slot> slot = slot_of(owner->process())) see_server(*slot);
  for (const Message& message : std::exchange(sent_, {})) see_message(message);
  if (!invariants_.violation().empty()) journal_.fail("an invariant is false: " + invariants_.violation());
}

std::optional<Slot> ProtocolWatch::slot_of(ProcessId process) const {
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot)
    if (cluster_.data(slot).id() == process) return slot;
  return std::nullopt;
}

void ProtocolWatch::see_metaserver(std::size_t member) {
  Cluster::MetaHost* host = cluster_.meta_host(member);
  const std::uint64_t newest = invariants_.newest_fence();
  if (host != nullptr && newest > invariants_.enforced() && host->server().fence_enforced(newest))
    invariants_.see_enforced(newest);
  if (host == nullptr || !host->server().is_serving())
    serving_.erase(member);
  else if (serving_.insert(member).second && std::exchange(has_had_leader_, true))
    journal_.new_leader_at = cluster_.world().now();
}

void ProtocolWatch::see_server(Slot slot) {
  Cluster::DataHost* host = cluster_.data_host(slot);
  store::BlockStore* store = host == nullptr ? nullptr : host->server().store();
  if (store == nullptr) return;
  const store::Superblock& superblock = store->superblock();
  // Most events store nothing.
  const Stored stored{cluster_.start_count(slot), superblock.save_number, store->position(), store->durable()};
  if (std::exchange(saved_[slot].stored, stored) == stored && superblock.fence_number >= invariants_.enforced()) return;
  if (Saved& saved = saved_[slot]; std::exchange(saved.fence, superblock.fence_number) != superblock.fence_number) {
    std::erase_if(saved.fenced,
                  [&](const auto& known) { return std::ranges::count(superblock.fenced, known.first) == 0; });
    for (const SessionId& session : superblock.fenced) saved.fenced.emplace(session, cluster_.world().now());
  }
  ServerView view;
  view.slot = slot;
  view.life = cluster_.start_count(slot);
  view.generation = superblock.generation;
  view.boot = superblock.boot;
  // A start that has been granted one keeps the term of the start before it until its own is confirmed.
  if (superblock.term_confirmed == superblock.term_granted) view.term = superblock.term_confirmed;
  view.term_for = superblock.term_for;
  view.fence = superblock.fence_number;
  view.takes_writes = view.fence < invariants_.enforced() && host->server().replica()->status().takes_writes;
  view.position = store->position();
  view.durable = store->durable();
  if (invariants_.lists().lists().empty() || superblock.lists.newest() > invariants_.lists().newest()) {
    for (const HolderList& list : superblock.lists.above(invariants_.lists().newest())) see_new_list(list);
    for (const HolderList& list : superblock.lists.all()) {
      invariants_.see(list);
      for (const Holder& holder : list.holders) journal_.held[holder.slot].insert(list.range);
    }
  }
  view.ranges = saved_ranges(slot, superblock);
  for (RangeView& held : view.ranges) {
    held.watermark = store->watermark(held.range);
    held.newest = store->newest(held.range);
  }
  if (is_old_copy(slot, superblock)) {
    // It counts as a new store, whatever it takes itself for.
    view.generation = {};
    view.term = 0;
    for (RangeView& held : view.ranges) held.is_complete = false;
  }
  invariants_.see(view);
}

void ProtocolWatch::see_new_list(const HolderList& list) {
  const HolderList* const before = invariants_.lists().find(list.range);
  if (before == nullptr) return;
  // A mount does not know what a new holder has of earlier writes. So fsync may say that they are lost when all
  // others have lost their un-synced bytes (docs/internals/protocol.md, "Durability of data").
  for (const Holder& holder : list.holders)
    if (holder.since == list.number) journal_.reset(holder.slot);
  if (!std::ranges::all_of(before->slots(), [&](Slot holder) { return list.has(holder); }))
    journal_.former_holder_at[list.range] = cluster_.world().now();
}

/// Until it is given a new term.
bool ProtocolWatch::is_old_copy(Slot slot, const store::Superblock& superblock) {
  if (!journal_.old_copies.contains(slot)) return false;
  std::optional<std::uint64_t>& term = saved_[slot].term_of_copy;
  if (!term) term = superblock.term_granted;
  if (term == superblock.term_granted) return true;
  term.reset();
  journal_.old_copies.erase(slot);
  return false;
}

/// This is asked after each event, and a superblock seldom changes.
const std::vector<RangeView>& ProtocolWatch::saved_ranges(Slot slot, const store::Superblock& superblock) {
  Saved& saved = saved_[slot];
  const std::pair save{cluster_.start_count(slot), superblock.save_number};
  if (std::exchange(saved.save, save) == save) return saved.ranges;
  saved.ranges.clear();
  for (const store::RangeState& state : superblock.ranges) {
    if (superblock.lists.has_ended(state.range)) continue;  // it is about to be freed
    const HolderList* own = superblock.lists.find(state.range);
    const std::uint64_t number = own == nullptr ? 0 : own->number;
    saved.ranges.push_back({state.range,
                            state.complete && !state.behind,
                            std::max(state.refused_below, number),
                            {},
                            {},
                            number,
                            state.since});
  }
  return saved.ranges;
}

std::optional<Held> ProtocolWatch::look(Slot slot, InodeNumber inode, const BlockRun& blocks) {
  Cluster::DataHost* host = cluster_.data_host(slot);
  store::BlockStore* store = host == nullptr ? nullptr : host->server().store();
  if (store == nullptr) return std::nullopt;
  Result<store::FileCuts> cuts = store->cuts(inode);
  Result<std::vector<store::Piece>> pieces = store->find(inode, blocks);
  if (!cuts.ok() || !pieces.ok()) return std::nullopt;  // the store has failed: the program is about to end
  return Held{std::move(*cuts), std::move(*pieces)};
}

void ProtocolWatch::see_message(const Message& message) {
  Unpacker unpacker(message.frame.header);
  protocol::MessageHeader header;
  unpacker.get(header);
  const std::pair key{message.connection, header.id};
  const Time now = cluster_.world().now();
  if (!header.reply) {
    if (header.type == MessageType::Forward)
      if (const auto forward = unpack<protocol::ForwardRequest>(unpacker.rest()); forward.ok())
        invariants_.see(*forward);
    if (header.type == MessageType::Write) see_file<protocol::WriteRequest>(message.from, unpacker.rest());
    if (header.type == MessageType::DirectWrite) see_file<protocol::DirectWriteRequest>(message.from, unpacker.rest());
    if (header.type == MessageType::Read) see_file<protocol::ReadRequest>(message.from, unpacker.rest());
    questions_.insert_or_assign(key, Question{now, std::string(unpacker.rest())});
    return;
  }
  const auto question = questions_.extract(key);
  const std::optional<Slot> server = slot_of(message.from);
  if (header.code != ErrorCode::Ok || question.empty() || !server) return;
  const Answered answered{*server, question.mapped().asked, now};
  const ByteView data = message.frame.data.empty() ? ByteView() : message.frame.data.front().view();
  switch (header.type) {
    case MessageType::Write:
      return see_answer<protocol::WriteRequest>(answered, question.mapped(), unpacker.rest(), data);
    case MessageType::DirectWrite:
      return see_answer<protocol::DirectWriteRequest>(answered, question.mapped(), unpacker.rest(), data);
    case MessageType::Read:
      return see_answer<protocol::ReadRequest>(answered, question.mapped(), unpacker.rest(), data);
    case MessageType::Sync:
      return see_answer<protocol::SyncRequest>(answered, question.mapped(), unpacker.rest(), data);
    case MessageType::Handshake:
      return see_answer<protocol::HandshakeRequest>(answered, question.mapped(), unpacker.rest(), data);
    default:
      return;
  }
}

/// A mount follows a migration without telling its user.
template <class Request>
void ProtocolWatch::see_file(ProcessId from, std::string_view body) {
  if (journal_.settings.empty()) return;
  const Result<Request> request = unpack<Request>(body);
  if (!request.ok()) return;
  const protocol::FileRef& file = request->file;
  if (file.owner != 0) journal_.see_layout(file.owner, file.layout);
  // A migration writes to an inode of its own, whose number the file then takes for its data.
  if (file.owner != 0 && file.owner != file.inode && journal_.migrated.contains(file.inode))
    invariants_.see_fsync(file.inode, Time(), invariants_.lists());
  for (std::size_t member = 0; member < cluster_.member_count(); ++member)
    if (from == cluster_.meta(member).id())
      for (std::uint32_t layer = 0; layer < file.layer_count(); ++layer)
        journal_.migrated.insert(file.number_of(layer));
}

template <class Request>
void ProtocolWatch::see_answer(const Answered& answered, const Question& question, std::string_view body,
                               ByteView data) {
  const Result<Request> request = unpack<Request>(question.body);
  const Result<typename Request::Reply> reply = unpack<typename Request::Reply>(body);
  if (!request.ok() || !reply.ok()) return;
  if constexpr (std::is_same_v<Request, protocol::WriteRequest>) {
    // What is sent again may have been taken before the fence.
    const std::map<SessionId, Time>& fenced = saved_[answered.by].fenced;
    const auto found = fenced.find(request->id.session);
    if (!request->retry && found != fenced.end() && found->second < answered.asked)
      journal_.fail(fmt::format("data{} takes a new write of a session that it has fenced", answered.by));
  }
  if constexpr (std::is_same_v<Request, protocol::ReadRequest>)
    invariants_.see(answered, *request, *reply, data);
  else
    invariants_.see(answered, *request, *reply);
}

}  // namespace mendfs::sim
