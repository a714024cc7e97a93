#include "dataserver/store/number_survey.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/page_size.h"
#include "dataserver/store/format/index_keys.h"
#include "dataserver/store/run_lister.h"
#include "env/future.h"

namespace mendfs::store {
namespace {

/// These limit one answer, because the metaserver waits for it.
constexpr auto kSurveyTakesMax = std::chrono::seconds(1);
constexpr std::size_t kUnknownMax = 4096;
/// A longer chain of moves is assumed to lead to bytes. Each census shortens it from its end.
constexpr int kMovesFollowedMax = 64;

Result<InodeNumber> next_with_key(StoreParts& parts, char letter, InodeNumber from, InodeNumber until) {
  InodeNumber found = until;
  if (from >= until) return found;
  const auto visit = [&](std::string_view key, std::string_view) {
    found = keys::big_endian_at<InodeNumber>(key, 1);
    return false;
  };
  MENDFS_TRY_VOID(parts.checked(parts.kv->scan(keys::numbered(letter, from), keys::numbered(letter, until), visit)));
  return found;
}

/// Returns whether the bytes that were under this number may still be there, or somewhere else.
Result<bool> may_have_bytes(StoreParts& parts, InodeNumber number) {
  for (int moves = 0; moves < kMovesFollowedMax; ++moves) {
    if (number == 0) return false;
    MENDFS_TRY(const CutEntry* const entry, parts.checked(parts.cuts->get(number)));
    if (!entry->deleted) return true;
    number = entry->moved_to.number;
  }
  return true;
}

Result<void> survey_cuts(StoreParts& parts, const NumberPage& in_use, InodeNumber from, InodeNumber until,
                         protocol::SurveyReply& reply) {
  MENDFS_TRY(const CutTable::Entries entries, parts.checked(parts.cuts->stored(from, until)));
  for (const auto& [number, entry] : entries) {
    // A number that is already dead has an entry only because its page has not been swept yet.
    if (in_use.contains(number) || reply.deleted.contains(number)) continue;
    if (entry.deleted) reply.deleted.add(number);
    for (const InodeNumber next : {entry.moved_to.number, entry.newest ? entry.newest->inode : 0}) {
      MENDFS_TRY(const bool leads, may_have_bytes(parts, next));
      if (leads) reply.leading.add(number);
    }
  }
  return {};
}

/// Requires: survey_cuts() has run for these numbers.
Result<void> survey_runs(StoreParts& parts, const NumberPage& in_use, InodeNumber from, InodeNumber until,
                         protocol::SurveyReply& reply) {
  for (InodeNumber number = from;; ++number) {
    MENDFS_TRY(number, next_with_runs(parts, in_use.next_outside(number), until));
    if (number >= until) return {};
    if (in_use.contains(number) || reply.deleted.contains(number)) continue;
    MENDFS_TRY(const std::optional<Layout> layout, RunLister(parts).find_layout(number));
    reply.unknown.push_back({number, layout.value_or(Layout())});
  }
}

}  // namespace

Result<InodeNumber> next_with_runs(StoreParts& parts, InodeNumber from, InodeNumber until) {
  MENDFS_TRY_VOID(parts.complete_index());
  return next_with_key(parts, keys::kRun, from, until);
}

Task<Result<protocol::SurveyReply>> survey_numbers(StoreParts& parts, NumberPage in_use, InodeNumber from,
                                                   InodeNumber until) {
  MENDFS_CO_TRY_VOID(parts.usable());
  const Time deadline = parts.env.loop.now() + kSurveyTakesMax;
  const InodeNumber end = std::min(in_use.end(), until);
  MENDFS_CO_TRY(const DeadEntry* const dead, parts.checked(parts.cuts->dead().page_of(from)));
  protocol::SurveyReply reply;
  reply.deleted = dead->numbers;
  reply.leading = NumberPage(from);
  reply.next = from;
  do {
    const InodeNumber step_end = std::min(reply.next + page_size(kNumbersAtOnce), end);
    co_await parts.kv->load(keys::numbered(keys::kCuts, reply.next), keys::numbered(keys::kCuts, step_end));
    co_await parts.kv->load(keys::numbered(keys::kRun, reply.next), keys::numbered(keys::kRun, step_end));
    MENDFS_CO_TRY_VOID(parts.usable());
    MENDFS_CO_TRY_VOID(survey_cuts(parts, in_use, reply.next, step_end, reply));
    MENDFS_CO_TRY_VOID(survey_runs(parts, in_use, reply.next, step_end, reply));
    // Runs are searched last, and only up to the next cuts, because a search must step over all entries that were
    // removed lately.
    MENDFS_CO_TRY(const InodeNumber with_cuts, next_with_key(parts, keys::kCuts, step_end, until));
    MENDFS_CO_TRY(reply.next, next_with_runs(parts, step_end, with_cuts));
    co_await turn_for_long(parts.env.loop);
  } while (reply.next < end && reply.unknown.size() < page_size(kUnknownMax) && parts.env.loop.now() < deadline);
  co_return reply;
}

}  // namespace mendfs::store
