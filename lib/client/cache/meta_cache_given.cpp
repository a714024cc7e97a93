// What the front end is given of the cache, for how long it may keep that, and what it must forget.
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "client/cache/meta_cache.h"
#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

constexpr Time kOnceGiven = Time::max();
/// A call that has found a name in the kernel just in time may wait so long for the metaserver with its next name.
constexpr Duration kCallGoesOnFor = timing::kMetaCallTimeout;

}  // namespace

/// For which the front end may keep something.
Duration MetaCache::time_left() const {
  if (!is_kept_true_) return Duration::zero();
  return std::max(Duration::zero(), trusted_until_ - hooks_.now() - timing::kKernelTrustLess);
}

/// The front end keeps the name no more, or not for long.
void MetaCache::take_name(InodeNumber parent, const std::string& name, Name& known) {
  const Span given = std::exchange(known.given, Span());
  if (given.until == Time{}) return;
  if (taken_.size() >= limits_.recent) taken_.clear();
  taken_[known.inode] = {key_of(parent, name), given.until + kCallGoesOnFor};
  if (given.until <= hooks_.now()) return;
  if (leaving_.size() >= limits_.recent) leaving_.clear();
  if (!known.is_asked_again) leaving_[{parent, name}] = given.until;
  if (known.is_directory)
    hooks_.outlast_name(parent, given);
  else
    hooks_.forget_name(parent, name, given);
}

/// The front end moves what it keeps of a name, with the time for which it keeps that. Others may have given the name
/// to another inode meanwhile.
MetaCache::Moved MetaCache::moved_by(const protocol::Touched& touched) {
  Moved moved;
  if (touched.names.size() < 2) return moved;
  const Time now = hooks_.now();
  for (const protocol::NameState& name : touched.names) {
    const Node* parent = find_node(name.parent);
    if (parent == nullptr || parent->directory == nullptr || parent->directory->given_until <= now) continue;
    const auto known = parent->directory->names.find(name.name);
    const bool is_known = known != parent->directory->names.end() && known->second.given.until > now;
    // It may still have what it was told to forget.
    const Span span = is_known ? known->second.given : Span{now, parent->directory->given_until};
    if (span.until > moved.span.until) moved = {span, is_known ? known->second.inode : 0};
  }
  return moved;
}

/// The name was moved here.
void MetaCache::take_over(const protocol::NameState& name, const Moved& moved) {
  if (moved.span.until <= hooks_.now()) return;
  Name unknown;
  if (const Node* named = find_node(name.inode); named != nullptr && named->attributes)
    unknown.is_directory = S_ISDIR(named->attributes->mode);
  unknown.given = moved.span;
  Node* parent = find_node(name.parent);
  if (parent == nullptr || parent->directory == nullptr) return take_name(name.parent, name.name, unknown);
  const auto known = parent->directory->names.find(name.name);
  if (known == parent->directory->names.end() || known->second.inode != name.inode || moved.inode != name.inode)
    return take_name(name.parent, name.name, unknown);
  known->second.given = moved.span;
  parent->directory->given_until = std::max(parent->directory->given_until, moved.span.until);
}

/// Others have changed the inode since the front end was given its attributes.
void MetaCache::outdated(InodeNumber inode, Node& known) {
  known.may_keep_from = kOnceGiven;
  forget_given(inode, known);
}

void MetaCache::forget_given(InodeNumber inode, Node& known) {
  if (const std::optional<Given> given = std::exchange(known.given, std::nullopt))
    hooks_.forget_attributes(inode, given->span);
}

void MetaCache::forget_given(InodeNumber inode) {
  if (Node* known = find_node(inode)) forget_given(inode, *known);
}

void MetaCache::record_dropped(InodeNumber inode) {
  if (Node* known = find_node(inode); known != nullptr && known->given) known->given->is_dropped = true;
}

void MetaCache::forget_given_unless_dropped(InodeNumber inode) {
  Node* known = find_node(inode);
  if (known != nullptr && known->given && !known->given->is_dropped) forget_given(inode, *known);
}

Duration MetaCache::give(const protocol::Attributes& attributes) {
  Node* known = find_node(attributes.inode);
  if (known == nullptr || !known->attributes || known->attributes->change != attributes.change) return Duration::zero();
  const Time now = hooks_.now();
  if (known->may_keep_from == kOnceGiven) known->may_keep_from = now + timing::kKeepAfterChange;
  const Duration left = time_left();
  if (now < known->may_keep_from || left == Duration::zero()) return Duration::zero();
  known->given = Given{{now, now + left}, known->as_of, attributes.change, attributes.size, false};
  return left;
}

std::optional<InodeNumber> MetaCache::kept_name(InodeNumber parent, const std::string& name) const {
  const Time now = hooks_.now();
  const auto leaving = leaving_.find({parent, name});
  if (leaving != leaving_.end() && leaving->second > now) return std::nullopt;
  const Node* known = find_node(parent);
  if (known == nullptr || known->directory == nullptr) return InodeNumber{0};
  const auto kept = known->directory->names.find(name);
  if (kept == known->directory->names.end() || kept->second.is_asked_again) return InodeNumber{0};
  return kept->second.given.until > now ? kept->second.inode : InodeNumber{0};
}

bool MetaCache::was_kept_under_other_name(InodeNumber parent, const std::string& name, InodeNumber inode) const {
  const auto taken = taken_.find(inode);
  return taken != taken_.end() && taken->second.until > hooks_.now() && taken->second.key != key_of(parent, name);
}

Duration MetaCache::give_name(InodeNumber parent, const std::string& name, InodeNumber inode) {
  if (!leaving_.empty()) leaving_.erase({parent, name});
  Node* known = find_node(parent);
  if (known == nullptr || known->directory == nullptr) return Duration::zero();
  Directory& names = *known->directory;
  const auto entry = names.names.find(name);
  if (entry == names.names.end()) return Duration::zero();
  entry->second.is_asked_again = true;
  if (!names.is_alone || entry->second.inode != inode) return Duration::zero();
  Duration left = time_left();
  if (entry->second.is_directory) left = std::min<Duration>(left, timing::kDirectoryNameKept);
  if (left == Duration::zero()) return left;
  const Time now = hooks_.now();
  entry->second.given = {now, std::max(entry->second.given.until, now + left)};
  entry->second.is_asked_again = false;
  names.given_until = std::max(names.given_until, now + left);
  return left;
}

void MetaCache::give_once(InodeNumber inode) {
  if (Node* known = find_node(inode)) known->given.reset();
}

void MetaCache::extend_given(InodeNumber inode, std::uint64_t end) {
  Node* known = find_node(inode);
  if (known != nullptr && known->given) known->given->size = std::max(known->given->size, end);
}

}  // namespace mendfs::client
