#include "metaserver/namespace/records/state.h"

#include <algorithm>

#include "metaserver/namespace/records/state_keys.h"

namespace mendfs::metaserver {

namespace {

constexpr std::size_t kGroupCountMax = 1024;
constexpr std::size_t kGroupBytesMax = 1u << 20;

/// Few and small, and looked at by every command.
bool is_kept_in_memory(std::string_view key) {
  return key.front() == keys::kSingleTag || key.front() == keys::kSessionTag;
}

/// Records with a number in their key are not, since there is no end to the numbers that may be asked for.
bool is_kept_if_absent(std::string_view key) {
  return key.front() == keys::kSingleTag && key.find('\0') == std::string_view::npos;
}

/// By how many bytes a change brings the next commit nearer. A command changes the sums of all folders above its names.
/// If those counted as other records do, each command in a deep tree would write them all to the store.
std::size_t weight_of(std::string_view key, const std::optional<std::string>& value, bool is_first_of_key) {
  const std::size_t size = key.size() + (value ? value->size() : 0);
  if (key.front() == keys::kFolderTag) return is_first_of_key ? size : 0;
  return is_first_of_key ? std::max(size, kGroupBytesMax / kGroupCountMax) : size;
}

}  // namespace

Error State::failed(Error error) const {
  // A record that was not in memory may look like one that is missing. The next try meets real damage again.
  if (on_failure_ && !has_missed()) on_failure_(error);
  return error;
}

/// A store that has stopped for want of space has failed: taken for a refusal, what is logged already would be refused
/// now and done after a restart.
template <class T>
Result<T> State::of_store(Result<T> result) const {
  if (result.code() == ErrorCode::NoSpace) return failed({ErrorCode::Io, result.error().message});
  if (result.code() == ErrorCode::Io || result.code() == ErrorCode::Corruption) return failed(result.error());
  return result;
}

Result<std::optional<std::string>> State::get(const std::string& key) {
  if (auto found = command_.find(key); found != command_.end()) return found->second;
  return get_before(key);
}

Result<std::optional<std::string>> State::get_before(const std::string& key) {
  for (const Changes* changes : {&group_, &kept_})
    if (auto found = changes->find(key); found != changes->end()) return found->second;
  MENDFS_TRY(std::optional<std::string> stored, of_store(cold_ != nullptr ? cold_->get(key) : kv_.get(key)));
  if (stored ? is_kept_in_memory(key) : is_kept_if_absent(key)) kept_.emplace(key, stored);
  return stored;
}

Result<void> State::scan(const std::string& begin, const std::string& end, const ScanVisit& visit) {
  // The changes in the range, the command's in place of the group's.
  auto of_command = command_.lower_bound(begin);
  auto of_group = group_.lower_bound(begin);
  const auto next_change = [&]() -> const Changes::value_type* {
    const bool has_command = of_command != command_.end() && of_command->first < end;
    const bool has_group = of_group != group_.end() && of_group->first < end;
    if (has_command && (!has_group || of_command->first <= of_group->first)) return &*of_command;
    return has_group ? &*of_group : nullptr;
  };
  const auto pass = [&](const std::string& key) {
    if (of_group != group_.end() && of_group->first == key) ++of_group;
    if (of_command != command_.end() && of_command->first == key) ++of_command;
  };

  bool go_on = true;
  const auto visit_changes_before = [&](std::string_view key) {
    for (const auto* change = next_change(); go_on && change != nullptr && change->first < key;
         change = next_change()) {
      if (change->second) go_on = visit(change->first, *change->second);
      pass(change->first);
    }
  };
  const ScanVisit visit_stored = [&](std::string_view key, std::string_view value) {
    visit_changes_before(key);
    const auto* change = next_change();
    const bool changed = change != nullptr && change->first == key;
    if (go_on && !changed) go_on = visit(key, value);
    return go_on;
  };
  MENDFS_TRY_VOID(
      of_store(cold_ != nullptr ? cold_->scan(begin, end, visit_stored) : kv_.scan(begin, end, visit_stored)));
  visit_changes_before(end);
  return {};
}

Result<std::set<InodeNumber>> State::marked_files() {
  if (!marks_) {
    std::set<std::string> marks;
    const std::string prefix(1, keys::kWriteMarkTag);
    Changes changes = lift_changes();
    const Result<void> scanned = scan(prefix, keys::after_prefix(prefix), [&](std::string_view key, std::string_view) {
      marks.emplace(key);
      return true;
    });
    lay_under(std::move(changes));
    if (!scanned.ok()) return scanned.error();
    marks_ = std::move(marks);
  }
  std::set<InodeNumber> files;
  for (const std::string& key : *marks_) files.insert(keys::big_endian_at(key, keys::kWriteMarkInodeOffset));
  return files;
}

void State::accept() {
  while (!command_.empty()) {
    auto change = command_.extract(command_.begin());
    if (marks_ && change.key().front() == keys::kWriteMarkTag) {
      if (change.mapped())
        marks_->insert(change.key());
      else
        marks_->erase(change.key());
    }
    auto placed = group_.insert(std::move(change));
    if (!placed.inserted) placed.position->second = std::move(placed.node.mapped());
    group_bytes_ += weight_of(placed.position->first, placed.position->second, placed.inserted);
  }
}

bool State::is_commit_due() const { return group_bytes_ >= kGroupBytesMax; }

Result<void> State::commit() {
  MENDFS_ASSERT(command_.empty());
  group_bytes_ = 0;
  KvBatch batch;
  while (!group_.empty()) {
    auto change = group_.extract(group_.begin());
    if (is_kept_in_memory(change.key())) {
      if (change.mapped())
        kept_.insert_or_assign(change.key(), change.mapped());
      else
        kept_.erase(change.key());
    }
    if (change.mapped())
      batch.put(std::move(change.key()), std::move(*change.mapped()));
    else
      batch.remove(std::move(change.key()));
  }
  return of_store(kv_.apply(batch));
}

}  // namespace mendfs::metaserver
