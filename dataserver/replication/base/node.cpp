#include "dataserver/replication/base/node.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "block/run.h"

namespace mendfs::replication {
namespace {

/// A filesystem that meets errors of its disk makes itself read-only.
bool is_store_failure(ErrorCode code) {
  return code == ErrorCode::Io || code == ErrorCode::Corruption || code == ErrorCode::ReadOnly;
}

/// The operating system refuses a file of the store. To a caller these would say something about its own file.
bool is_about_own_files(ErrorCode code) {
  return code == ErrorCode::NotFound || code == ErrorCode::Exists || code == ErrorCode::AccessDenied ||
         code == ErrorCode::NotPermitted || code == ErrorCode::ReadOnly;
}

}  // namespace

Node::Node(Env& environment, store::BlockStore& block_store, std::function<void(Error)> stop)
    : env(environment),
      store(block_store),
      changed(environment.loop),
      stop_(std::move(stop)),
      metadata_guard_(environment, block_store, [this](const Error& error) { stop_if_store_failed(error); }) {}

void Node::join_ring() {
  if (std::exchange(joined_, true)) return;
  follow_lists();
}

void Node::follow_addresses() {
  for (const auto& [peer, channel] : channels_) follow_address(peer, *channel);
}

void Node::follow_address(Slot peer, protocol::Channel& channel) {
  const std::vector<std::string>& addresses = store.superblock().addresses;
  // One that has left for good has none.
  if (peer >= addresses.size() || addresses[peer].empty()) return;
  Result<Address> address = parse_address(addresses[peer]);
  if (address) return channel.move_to(std::move(*address));
  env.log.error("cannot read the address of a dataserver slot={} address=\"{}\"", peer, addresses[peer]);
}

std::uint64_t Node::list_number(Range range) const {
  const HolderList* known = list(range);
  return known == nullptr ? 0 : known->number;
}

bool Node::holds(Range range) const {
  const HolderList* known = list(range);
  return known != nullptr && known->has(slot());
}

bool Node::is_primary(Range range) const {
  const HolderList* known = list(range);
  return known != nullptr && known->primary() == slot();
}

std::vector<Slot> Node::other_holders(Range range) const {
  const HolderList* known = list(range);
  if (known == nullptr) return {};
  std::vector<Slot> holders = known->slots();
  std::erase(holders, slot());
  return holders;
}

std::uint32_t Node::copy_of(Range range, Slot holder) const {
  const HolderList* known = list(range);
  if (known == nullptr) return 0;
  const std::vector<Slot> holders = known->slots();
  const auto place = static_cast<std::uint32_t>(std::find(holders.begin(), holders.end(), holder) - holders.begin());
  // While a holder is replaced there is one more.
  return std::min(place, known->copy_count - 1);
}

std::uint64_t Node::refused_below(Range range) const {
  if (lists_.has_ended(range)) return UINT64_MAX;
  const store::RangeState* state = std::as_const(store.superblock()).range_state(range);
  return std::max(state == nullptr ? 0 : state->refused_below, list_number(range));
}

bool Node::has_returned(Range range) const {
  const store::RangeState* state = std::as_const(store.superblock()).range_state(range);
  return state != nullptr && state->returned;
}

bool Node::is_in_doubt(Range range, Version version) const {
  const store::RangeState* state = std::as_const(store.superblock()).range_state(range);
  return state != nullptr && !state->counts(version, store.watermark(range));
}

protocol::Channel& Node::channel(Slot peer) {
  MENDFS_ASSERT(joined_ && peer != slot());
  std::unique_ptr<protocol::Channel>& channel = channels_[peer];
  if (channel) return *channel;
  channel =
      std::make_unique<protocol::Channel>(env.loop, env.network, Address(), [this, peer] { return make_hello(peer); });
  follow_address(peer, *channel);
  return *channel;
}

Completeness Node::completeness(Range range) const {
  const store::RangeState* state = std::as_const(store.superblock()).range_state(range);
  if (state == nullptr || !state->complete)
    return has_no_source(range) ? Completeness::NoSource : Completeness::Incomplete;
  return state->behind ? Completeness::Behind : Completeness::Complete;
}

std::uint64_t Node::lost_below(Range range) const {
  return is_complete(range) ? std::as_const(store.superblock()).range_state(range)->lost_below : UINT64_MAX;
}

bool Node::needs_a_source(Range range) const {
  const store::RangeState* state = std::as_const(store.superblock()).range_state(range);
  return state == nullptr || !state->complete || state->returned;
}

bool Node::has_no_source(Range range) const {
  const auto found = no_source_.find(range);
  return found != no_source_.end() && found->second && needs_a_source(range);
}

void Node::set_waits_for_space(Range range, bool waits) {
  if (waits)
    waiting_for_space_.insert(range);
  else
    waiting_for_space_.erase(range);
}

void Node::set_no_source(Range range, bool no_source) {
  bool& known = no_source_[range];
  if (known == no_source) return;
  known = no_source;
  changed.notify_all();
}

Task<Result<void>> Node::set_completeness(Range range, Completeness completeness) {
  store::RangeState* state = store.superblock().range_state(range);
  if (state == nullptr)
    co_return Error{ErrorCode::Internal, "completeness of a placement group that this server does not hold"};
  const bool complete = completeness == Completeness::Complete || completeness == Completeness::Behind;
  if (!complete && state->complete) {
    state->complete = false;
    changed.notify_all();
  }
  if (complete) {
    state->complete = true;
    state->behind = completeness == Completeness::Behind;
  }
  Result<void> saved = co_await store.save_superblock();
  if (!saved) stop_if_store_failed(saved.error());
  changed.notify_all();
  co_return saved;
}

bool Node::is_declared_lost(Range range, InodeNumber inode) const {
  for (const protocol::LostRange& lost : store.superblock().lost) {
    if (lost.range != range || inode > lost.inode_high) continue;
    const Result<store::FileCuts> known = store.cuts(inode);
    return lost.later_cuts == 0 || !known || known->cuts.limit_for(lost.later_cuts) != 0;
  }
  return false;
}

Result<void> Node::check_lists(std::uint64_t newest_known) const {
  if (newest_known <= lists_.newest() && !lists_.lists().empty()) return {};
  return Error{ErrorCode::Unavailable, "this dataserver has not heard yet who holds what now"};
}

Result<void> Node::check_knows_list(std::uint64_t lists, Range range) const {
  if (lists >= list_number(range)) return {};
  return Error{ErrorCode::Unavailable, "other dataservers hold these blocks now"};
}

Result<void> Node::check_ring(const Layout& layout) const {
  const Range first = range_at(0, layout.ring);
  if (lists_.has_ended(first)) return Error{ErrorCode::StaleHandle, "the file is deleted, or its bytes were moved"};
  const HolderList* known = list(first);
  if (known == nullptr || column_count(first) != layout.slot_count)
    return Error{ErrorCode::Refused,
                 fmt::format("this filesystem has no stripe set {} of {} columns", layout.ring, layout.slot_count)};
  // A ring whose files have all gone may keep fewer. Whoever still asks for one is to hear where it is now.
  if (known->copy_count > layout.copy_count)
    return Error{ErrorCode::Refused, fmt::format("stripe set {} keeps {} copies, not {}", layout.ring,
                                                 known->copy_count, layout.copy_count)};
  return {};
}

Result<void> Node::check_file(const protocol::FileRef& file) const {
  if (!store.superblock().adopted) return Error{ErrorCode::Unavailable, "this dataserver belongs to no cluster yet"};
  MENDFS_TRY_VOID(check_lists(file.lists));
  if (Result<void> layout = check_layout(file.layout); !layout)
    return Error{ErrorCode::Malformed, layout.error().message};
  return check_ring(file.layout);
}

Result<Range> Node::check_blocks(const protocol::FileRef& file, const BlockRun& blocks) const {
  RunHeader shape;
  shape.kind = RunKind::Hole;
  shape.layout = file.layout;
  shape.blocks = blocks;
  shape.version = {1, 1};
  MENDFS_TRY_VOID(check_run(shape, 0));
  const Range range = range_of(blocks.first, file.layout);
  if (!holds(range))
    return Error{ErrorCode::Unavailable, fmt::format("dataserver {} holds no copy of these blocks", slot())};
  return range;
}

Result<void> Node::admit_cuts(const protocol::FileRef& file) {
  CutList theirs;
  theirs.merge(file.cuts);
  if (theirs != file.cuts) return Error{ErrorCode::Malformed, "a truncation history that is out of order"};
  MENDFS_TRY(const store::FileCuts known, store.cuts(file.inode));
  if (known.moved_to.number != 0) return Error{ErrorCode::Stale, "the file's bytes were moved: fetch its inode anew"};
  if (known.deleted) return Error{ErrorCode::StaleHandle, "the file is deleted"};
  if (known.cuts.number() > theirs.number())
    return Error{ErrorCode::Stale, "the file has been truncated since: fetch its inode anew"};
  std::vector<protocol::CutRecord> news;
  for (const Layer& layer : file.below) {
    MENDFS_TRY(store::FileCuts lower, store.cuts(layer.number));
    if (lower.deleted || lower.cuts.number() > layer.cuts.number())
      return Error{ErrorCode::Stale, "layers of the file were merged: fetch its inode anew"};
    // An old copy of the store may have heard of the seal, and not of the truncate before it.
    if (lower.cuts.merge(layer.cuts)) news.push_back({layer.number, layer.cuts});
  }
  CutList merged = known.cuts;
  if (merged.merge(theirs)) news.push_back({file.inode, merged});
  if (!news.empty()) MENDFS_TRY_VOID(check_after_restore(file.epoch));
  return record(news);
}

/// The restore has asked the dataservers where each file is, and does not ask again.
Result<void> Node::check_after_restore(std::uint64_t epoch) const {
  if (epoch == 0) return {};
  if (epoch < restore_epoch) return Error{ErrorCode::Stale, "the metadata was restored: fetch the file's inode anew"};
  if (env.loop.now() < restore_known_until) return {};
  return Error{ErrorCode::Unavailable, "the metaserver has not been heard of: no writes are taken"};
}

Result<void> Node::admit_write(const protocol::FileRef& file) {
  MENDFS_TRY_VOID(check_after_restore(file.epoch));
  MENDFS_TRY_VOID(admit_cuts(file));
  if (!file.is_elsewhere()) return {};
  MENDFS_TRY(const store::FileCuts known, store.cuts(file.owner));
  if (known.newest && known.newest->inode >= file.inode) return {};
  return record(protocol::records_of(file));
}

Result<void> Node::record(std::span<const protocol::CutRecord> news) {
  if (news.empty()) return {};
  MENDFS_TRY_VOID(checked(store.add_cuts(news)));
  return {};
}

Task<Result<protocol::HolderPosition>> Node::sync(store::Position position) {
  if (store.durable() < std::min(position, store.position())) {
    // Repairs, and cuts that a reader has brought, are stored without a wait.
    co_await metadata_guard_.before_write();
    MENDFS_CO_TRY_VOID(checked(co_await store.sync()));
  }
  co_return position_here(store.durable());
}

protocol::HolderPosition Node::position_here(store::Position position) {
  return {slot(), store.boot(), store.generation(), position, is_full()};
}

void Node::stop_if_store_failed(const Error& error) {
  if (!is_store_failure(error.code)) return;
  if (std::exchange(stopped_, true)) return;
  env.log.error("the store has failed: {}", error.message);
  stop_(error);
}

Error Node::answer_for(const Error& error) {
  if (const Result<void> usable = store.usable(); !usable) stop_if_store_failed(usable.error());
  if (!stopped_ && !is_about_own_files(error.code)) return error;
  return {ErrorCode::Unavailable, fmt::format("dataserver {} cannot use its disk: {}", slot(), error.message)};
}

protocol::HelloRequest Node::make_hello(Slot peer) const {
  protocol::HelloRequest hello;
  hello.role = protocol::Role::Dataserver;
  hello.cluster = store.superblock().cluster;
  hello.ring = store.superblock().ring;
  hello.to_slot = peer;
  hello.from_slot = slot();
  return hello;
}

}  // namespace mendfs::replication
