#include "client/cache/meta_cache.h"

#include <sys/stat.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

/// Look-ups in a directory after which the rest of it is fetched as well; more in large ones, so that a directory that
/// others keep changing is not read again and again for a few names.
constexpr std::size_t kAskedMin = 4;
constexpr std::size_t kAskedShare = 8;

constexpr Time kOnceGiven = Time::max();
/// A call that has found a name in the kernel just in time may wait so long for the metaserver with its next name.
constexpr Duration kCallGoesOnFor = timing::kMetaCallTimeout;

}  // namespace

std::uint64_t MetaCache::key_of(InodeNumber inode) { return std::hash<InodeNumber>{}(inode)*0x9e3779b97f4a7c15u; }

/// Two that share a key only make each other ask once more than needed.
std::uint64_t MetaCache::key_of(InodeNumber parent, const std::string& name) {
  return std::hash<std::string>{}(name) ^ (key_of(parent) + 1);
}

/// Of all of them: who heard that others have changed some knows nothing older.
std::uint64_t MetaCache::key_of_names(InodeNumber directory) { return ~key_of(directory); }

/// A machine that was suspended has heard nothing meanwhile, and timers may be late.
void MetaCache::look_at_time() {
  if (is_kept_true_ && hooks_.now() >= trusted_until_) reset();
}

void MetaCache::note(std::uint64_t key, std::uint64_t index) {
  std::uint64_t& last = changed_at_[key];
  if (last >= index) return;
  last = index;
  changes_.emplace_back(key, index);
  while (changes_.size() > limits_.recent) {
    const auto [old_key, old_index] = changes_.front();
    changes_.pop_front();
    floor_ = std::max(floor_, old_index);
    const auto found = changed_at_.find(old_key);
    if (found != changed_at_.end() && found->second == old_index) changed_at_.erase(found);
  }
}

bool MetaCache::is_fresh(std::uint64_t key, std::uint64_t as_of) const {
  if (!is_kept_true_ || as_of < floor_) return false;
  const auto found = changed_at_.find(key);
  return found == changed_at_.end() || found->second <= as_of;
}

void MetaCache::begin(std::uint64_t index, Time trusted_until) {
  look_at_time();
  if (trusted_until <= hooks_.now()) return;
  trusted_until_ = trusted_until;
  if (is_kept_true_) return;
  is_kept_true_ = true;
  floor_ = std::max(floor_, index);
}

void MetaCache::reset() {
  is_kept_true_ = false;
  forget_before(0);
}

void MetaCache::forget_before(std::uint64_t index) {
  floor_ = std::max(floor_, index);
  listings_.clear();
  while (!by_use_.empty()) tell_and_erase(by_use_.back());
}

/// A snapshot has come or gone at that log entry, or before.
void MetaCache::forget_snapshots(std::uint64_t index) {
  floor_ = std::max(floor_, index);
  if (!std::exchange(has_snapshots_, false)) return;
  listings_.clear();
  std::vector<InodeNumber> numbers;
  std::ranges::copy_if(by_use_, std::back_inserter(numbers), protocol::is_in_snapshot);
  for (const InodeNumber number : numbers) tell_and_erase(number);
}

void MetaCache::changed_here(const protocol::Touched& touched, std::uint64_t index) {
  const Moved moved = moved_by(touched);
  for (const InodeNumber inode : touched.gone) {
    note(key_of(inode), index);
    erase_node(inode);
    listings_.drop(inode);
  }
  for (const protocol::Attributes& attributes : touched.inodes) {
    note(key_of(attributes.inode), index);
    store(attributes, index);
    Node* known = find_node(attributes.inode);
    if (known == nullptr) continue;
    if (known->as_of < index) known->attributes.reset();
    // Nobody else has made the file longer or shorter.
    const bool is_newest = known->attributes && known->attributes->change == attributes.change;
    if (is_newest && known->given && known->given->size == attributes.size) known->given->change = attributes.change;
  }
  for (const protocol::NameState& name : touched.names) {
    const std::uint64_t key = key_of(name.parent, name.name);
    note(key, index);
    listings_.drop(name.parent);
    listings_.drop(name.inode);  // its ".." may be another one
    Node* parent = find_node(name.parent);
    Directory* directory = parent == nullptr ? nullptr : parent->directory.get();
    if (directory != nullptr && !is_fresh(key, index)) {
      // Overtaken by something later: what the name is now is not known.
      directory->is_whole = false;
      directory->listed_up_to.reset();
    }
    if (name.inode != 0) {
      learn_name(name.parent, name.name, name.inode, index);
      parent = find_node(name.parent);
      directory = parent == nullptr ? nullptr : parent->directory.get();
    }
    if (directory == nullptr) continue;
    const auto known = directory->names.find(name.name);
    if (known == directory->names.end()) continue;
    const bool is_gone = name.inode == 0 && known->second.as_of == index;
    if (known->second.as_of < index || is_gone) erase_name(name.parent, *directory, name.name);
  }
  for (const protocol::NameState& name : touched.names)
    if (name.inode != 0) take_over(name, moved);
}

std::vector<InodeNumber> MetaCache::changed_elsewhere(const protocol::ChangesRequest::Answer& changes) {
  for (const InodeNumber inode : changes.inodes) {
    if (inode == protocol::kAllSnapshots) forget_snapshots(changes.newest);
    note(key_of(inode), changes.newest);
    listings_.drop(inode);
    Node* known = find_node(inode);
    if (known == nullptr) continue;
    if (known->as_of < changes.newest) known->attributes.reset();
    if (known->unchanged_since < changes.newest) known->unchanged_since = 0;
    // An answer may have brought this up to date before, and the front end still keep an older one.
    if (!known->given || known->given->as_of < changes.newest) outdated(inode, *known);
  }
  std::set<InodeNumber> parents;
  for (const protocol::NameState& name : changes.names) {
    note(key_of(name.parent, name.name), changes.newest);
    note(key_of_names(name.parent), changes.newest);
    listings_.drop(name.parent);
    Node* parent = find_node(name.parent);
    if (parent == nullptr || parent->directory == nullptr) continue;
    parents.insert(name.parent);
    parent->directory->is_whole = false;
    parent->directory->is_alone = false;
    parent->directory->listed_up_to.reset();
    const auto known = parent->directory->names.find(name.name);
    if (known == parent->directory->names.end()) continue;
    take_name(name.parent, name.name, known->second);
    if (known->second.as_of >= changes.newest) continue;
    // The inode keeps it, as the name to open it with: the kernel may be on its way by it.
    parent->directory->names.erase(known);
    --size_;
  }
  std::vector<InodeNumber> kept;
  for (const InodeNumber parent : parents)
    if (still_has_names(parent)) kept.push_back(parent);
  // After a chmod of a directory its names are as true as before, and others have to keep them so.
  for (const InodeNumber inode : changes.inodes) {
    const Node* known = find_node(inode);
    if (known != nullptr && known->directory != nullptr && parents.insert(inode).second) kept.push_back(inode);
  }
  return kept;
}

/// Others have changed the directory. Its names are dropped if nobody has looked for any since the change before: then
/// those who go on changing it wait for this client no more.
bool MetaCache::still_has_names(InodeNumber inode) {
  Directory& known = *find_node(inode)->directory;
  const bool was_used = std::exchange(known.is_used, false);
  if (was_used || known.given_until > hooks_.now()) return true;
  size_ -= known.names.size();
  known.names.clear();
  return false;
}

/// Keeps what is newer than what was known. Whether that was something else.
bool MetaCache::store(const protocol::Attributes& attributes, std::uint64_t as_of) {
  if (!is_fresh(key_of(attributes.inode), as_of)) return false;
  Node& known = node(attributes.inode);
  if (known.attributes && known.as_of > as_of) return false;
  const bool was_other = known.attributes && known.attributes->change != attributes.change;
  known.attributes = attributes;
  known.as_of = as_of;
  make_room();
  return was_other;
}

void MetaCache::learn(const protocol::Attributes& attributes, std::uint64_t as_of) {
  const bool was_other = store(attributes, as_of);
  Node* known = find_node(attributes.inode);
  if (known == nullptr) return;
  const bool is_given_old = known->given && known->attributes && known->given->change != known->attributes->change;
  if (was_other || is_given_old) outdated(attributes.inode, *known);
}

void MetaCache::learn_name(InodeNumber parent, const std::string& name, InodeNumber inode, std::uint64_t as_of) {
  Node* named_now = find_node(inode);
  if (!is_fresh(key_of(parent, name), as_of) || !is_fresh(key_of_names(parent), as_of)) {
    // The next open may come by this name, and must not be judged by another one that the inode had.
    if (named_now != nullptr && (named_now->parent != parent || named_now->name != name)) {
      named_now->parent = 0;
      named_now->name.clear();
    }
    return;
  }
  const bool is_directory = named_now != nullptr && named_now->attributes && S_ISDIR(named_now->attributes->mode);
  Directory& names = directory(parent);
  const auto [entry, is_new] = names.names.try_emplace(name, Name{inode, as_of, is_directory});
  if (is_new) ++size_;
  // The front end may still have what it was given before.
  if (!is_new && entry->second.as_of <= as_of)
    entry->second = {inode, as_of, is_directory, entry->second.given, entry->second.is_asked_again};
  if (Node* named = find_node(entry->second.inode)) {
    named->parent = parent;
    named->name = name;
  }
  make_room();
}

void MetaCache::learn_alone(InodeNumber inode, bool is_alone, std::uint64_t as_of) {
  Node* known = find_node(inode);
  if (known == nullptr || known->directory == nullptr) return;
  known->directory->is_alone = is_alone && is_fresh(key_of_names(inode), as_of);
}

void MetaCache::learn_new_directory(InodeNumber inode, std::uint64_t as_of) {
  // Others may have made names in it since, and that have been told before it was known here.
  if (!is_fresh(key_of(inode), as_of) || find_node(inode) == nullptr) return;
  directory(inode).is_whole = true;
  directory(inode).is_alone = true;
}

void MetaCache::learn_unchanged(InodeNumber inode, std::uint64_t as_of) {
  node(inode).unchanged_since = is_fresh(key_of(inode), as_of) ? as_of : 0;
  make_room();
}

bool MetaCache::is_unchanged(InodeNumber inode) {
  look_at_time();
  const Node* known = find_node(inode);
  return known != nullptr && known->unchanged_since != 0;
}

void MetaCache::drop_name(const protocol::NameState& name) {
  listings_.drop(name.parent);
  lose_name(name);
}

/// Nothing is known of the name any more.
void MetaCache::lose_name(const protocol::NameState& name) {
  if (Node* named = find_node(name.inode)) named->parent = 0;
  Node* known = find_node(name.parent);
  if (known == nullptr || known->directory == nullptr) return;
  known->directory->is_whole = false;
  known->directory->listed_up_to.reset();
  const auto entry = known->directory->names.find(name.name);
  if (entry != known->directory->names.end()) take_name(name.parent, name.name, entry->second);
  erase_name(name.parent, *known->directory, name.name);
}

void MetaCache::learn_that_it_exists(InodeNumber parent, const std::string& name) {
  if (find(parent, name) == InodeNumber{0}) drop_name({parent, name, 0});
}

std::optional<protocol::Attributes> MetaCache::attributes(InodeNumber inode) {
  look_at_time();
  Node* known = find_node(inode);
  if (known == nullptr) return std::nullopt;
  by_use_.splice(by_use_.begin(), by_use_, known->place);
  return known->attributes;
}

std::optional<InodeNumber> MetaCache::find(InodeNumber parent, const std::string& name) {
  look_at_time();
  Node* known = find_node(parent);
  if (known == nullptr || known->directory == nullptr) return std::nullopt;
  known->directory->is_used = true;
  by_use_.splice(by_use_.begin(), by_use_, known->place);
  const auto entry = known->directory->names.find(name);
  if (entry != known->directory->names.end()) {
    if (Node* named = find_node(entry->second.inode); named != nullptr && named->name != name) {
      named->parent = parent;
      named->name = name;
    }
    return entry->second.inode;
  }
  if (known->directory->is_whole) return InodeNumber{0};
  return std::nullopt;
}

std::optional<protocol::NameState> MetaCache::name_of(InodeNumber inode) const {
  const Node* known = find_node(inode);
  if (known == nullptr || known->parent == 0) return std::nullopt;
  return protocol::NameState{known->parent, known->name, inode};
}

MetaCache::Node* MetaCache::find_node(InodeNumber inode) {
  const auto found = nodes_.find(inode);
  return found == nodes_.end() ? nullptr : &found->second;
}

const MetaCache::Node* MetaCache::find_node(InodeNumber inode) const {
  const auto found = nodes_.find(inode);
  return found == nodes_.end() ? nullptr : &found->second;
}

MetaCache::Node& MetaCache::node(InodeNumber inode) {
  const auto [found, is_new] = nodes_.try_emplace(inode);
  if (is_new) {
    by_use_.push_front(inode);
    found->second.place = by_use_.begin();
    has_snapshots_ = has_snapshots_ || protocol::is_in_snapshot(inode);
    ++size_;
  } else {
    by_use_.splice(by_use_.begin(), by_use_, found->second.place);
  }
  return found->second;
}

MetaCache::Directory& MetaCache::directory(InodeNumber inode) {
  Node& known = node(inode);
  if (known.directory == nullptr) known.directory = std::make_unique<Directory>();
  return *known.directory;
}

void MetaCache::erase_name(InodeNumber parent, Directory& directory, const std::string& name) {
  const auto entry = directory.names.find(name);
  if (entry == directory.names.end()) return;
  Node* named = find_node(entry->second.inode);
  if (named != nullptr && named->parent == parent && named->name == name) named->parent = 0;
  directory.names.erase(entry);
  --size_;
}

void MetaCache::erase_node(InodeNumber inode) {
  const auto found = nodes_.find(inode);
  if (found == nodes_.end()) return;
  if (found->second.directory != nullptr) size_ -= found->second.directory->names.size();
  by_use_.erase(found->second.place);
  nodes_.erase(found);
  --size_;
}

void MetaCache::tell_and_erase(InodeNumber inode) {
  Node* known = find_node(inode);
  forget_given(inode, *known);
  if (known->directory != nullptr)
    for (auto& [name, entry] : known->directory->names) take_name(inode, name, entry);
  erase_node(inode);
}

void MetaCache::make_room() {
  while (size_ > limits_.entries && by_use_.size() > 1) {
    const InodeNumber oldest = by_use_.back();
    // A directory that is in use never goes, so its names alone would fill the cache, and then all memory.
    const std::optional<protocol::NameState> name = name_of(oldest);
    const Node* parent = name ? find_node(name->parent) : nullptr;
    if (parent != nullptr && parent->directory != nullptr && are_too_many(parent->directory->names.size()))
      lose_name(*name);
    tell_and_erase(oldest);
  }
}

// What the cache learns from listings, and which of them it answers.

void MetaCache::learn_page(InodeNumber inode, std::uint64_t cookie, const protocol::ReadDirectoryReply& page,
                           std::uint64_t as_of) {
  // A change of the directory that the page does not know of may have been a name that it lacks.
  if (cookie == 0 && is_fresh(key_of(inode), as_of)) directory(inode).listed_up_to = 0;
  if (is_fresh(key_of(inode), as_of)) listings_.add(inode, cookie, page);
  if (Node* listed = find_node(inode); listed != nullptr && listed->directory != nullptr)
    listed->directory->is_used = true;
  for (const protocol::Dentry& entry : page.entries) {
    learn(entry.attributes, as_of);
    learn_name(inode, entry.name, entry.attributes.inode, as_of);
  }
  Node* read = find_node(inode);
  if (read == nullptr || read->directory == nullptr || read->directory->listed_up_to != cookie) return;
  Directory& names = *read->directory;
  names.listed_up_to.reset();
  if (!is_kept_true_ || as_of < floor_) return;
  if (page.end) {
    names.is_whole = true;
  } else if (!page.entries.empty()) {
    names.listed_up_to = page.entries.back().cookie;
  }
}

std::optional<protocol::ReadDirectoryReply> MetaCache::find_page(InodeNumber inode, std::uint64_t cookie,
                                                                 std::uint32_t count_max, ListForm form) {
  look_at_time();
  std::optional<protocol::ReadDirectoryReply> page = listings_.page(inode, cookie, count_max);
  // Who lists names often looks at the files next. So attributes that are missing are fetched, if they can stay.
  if (!page || (form == ListForm::Names && are_too_many(listings_.count(inode)))) return page;
  for (protocol::Dentry& entry : page->entries) {
    std::optional<protocol::Attributes> known = attributes(entry.attributes.inode);
    if (!known || known->link_count == 0 || find(inode, entry.name) != known->inode) return std::nullopt;
    entry.attributes = std::move(*known);
  }
  return page;
}

bool MetaCache::is_worth_reading(InodeNumber inode) {
  if (!is_kept_true_) return false;
  Directory& names = directory(inode);
  if (++names.asked < std::max(kAskedMin, names.names.size() / kAskedShare)) return false;
  names.asked = 0;
  // Whoever lists it wants more than names.
  if (are_too_many(listings_.count(inode))) listings_.drop(inode);
  return !names.is_whole;
}

// What the front end is given of the cache, for how long it may keep that, and what it must forget.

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
  const auto is_emptied = [](const protocol::NameState& name) { return name.inode == 0; };
  const bool is_exchange = std::ranges::none_of(touched.names, is_emptied);
  for (const protocol::NameState& name : touched.names) {
    if (!is_exchange && !is_emptied(name)) continue;  // what the front end had under the target is dropped
    const Node* parent = find_node(name.parent);
    if (parent == nullptr || parent->directory == nullptr || parent->directory->given_until <= now) continue;
    const auto known = parent->directory->names.find(name.name);
    const bool is_cached = known != parent->directory->names.end();
    const bool is_known = is_cached && known->second.given.until > now;
    // It has asked, and was given nothing to keep.
    if (is_cached && !is_known && known->second.is_asked_again && !taken_.contains(known->second.inode)) continue;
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
  known->second.is_asked_again = false;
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
  // Such a name only runs out, and the kernel counts from when the program that has asked gets a core.
  const Time until = now + left + (entry->second.is_directory ? timing::kKernelTrustLess : Duration::zero());
  entry->second.given = {now, std::max(entry->second.given.until, until)};
  entry->second.is_asked_again = false;
  names.given_until = std::max(names.given_until, until);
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
