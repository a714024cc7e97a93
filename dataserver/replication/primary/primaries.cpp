#include "dataserver/replication/primary/primaries.h"

#include <algorithm>
#include <utility>

#include "block/placement.h"

namespace mendfs::replication {

void Primaries::follow_lists(const std::vector<Range>& changed) {
  node_.follow_lists();
  for (const Range range : changed) {
    Version last_given;
    if (const std::shared_ptr<Primary> before = find(range)) {
      before->end();
      last_given = before->last_given();
      primaries_.erase(range);
    }
    // What this server knows as stored may not be on all copies now.
    window_.doubt(range);
    if (!node_.is_primary(range)) continue;
    primaries_.emplace(range, std::make_shared<Primary>(node_, range, window_, repairer_, licence_));
    if (term_ != 0) begin(range, last_given);
  }
  node_.changed.notify_all();
}

void Primaries::confirm_term(std::uint64_t term) {
  if (std::exchange(term_, term_ == 0 ? term : term_) != 0) return;
  for (const auto& [range, primary] : primaries_) begin(range, Version());
  node_.changed.notify_all();
}

void Primaries::begin(Range range, Version last_given) {
  primaries_.at(range)->begin(std::max(term_, node_.list_number(range)), last_given);
}

std::shared_ptr<Primary> Primaries::find(Range range) const {
  const auto found = primaries_.find(range);
  return found == primaries_.end() ? nullptr : found->second;
}

Result<std::shared_ptr<Primary>> Primaries::find(const protocol::WriteRequest& request) const {
  MENDFS_TRY_VOID(node_.check_file(request.file));
  if (request.parts.empty()) return Error{ErrorCode::Malformed, "a write of nothing"};
  MENDFS_TRY(const Range range, node_.check_blocks(request.file, request.parts.front().blocks));
  if (std::shared_ptr<Primary> primary = find(range)) return primary;
  return Error{ErrorCode::Unavailable, "another dataserver is the primary of these blocks"};
}

bool Primaries::take_writes() const {
  return term_ != 0 && licence_.check_granted(node_.env.loop.now()).ok() &&
         std::all_of(primaries_.begin(), primaries_.end(), [](const auto& one) { return one.second->takes_writes(); });
}

BlockedWrites Primaries::blocked() const {
  BlockedWrites all;
  for (const auto& [range, primary] : primaries_) {
    const BlockedWrites one = primary->blocked();
    all.count += one.count;
    if (one.longest <= all.longest) continue;
    all.longest = one.longest;
    all.on = one.on;
  }
  return all;
}

Task<Result<std::vector<Range>>> Primaries::settle(Layout layout, std::uint64_t lists) {
  const protocol::FileRef any{0, layout, {}, lists};
  MENDFS_CO_TRY_VOID(node_.check_file(any));
  std::vector<Range> settled;
  for (const Range range : all_ranges(layout)) {
    const std::shared_ptr<Primary> primary = find(range);
    if (!primary) continue;
    MENDFS_CO_TRY_VOID(co_await primary->settle());
    settled.push_back(range);
  }
  co_return settled;
}

}  // namespace mendfs::replication
