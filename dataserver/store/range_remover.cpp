#include "dataserver/store/range_remover.h"

#include <algorithm>
#include <utility>

#include "base/page_size.h"
#include "dataserver/store/format/index_keys.h"
#include "protocol/common/fields.h"

namespace mendfs::store {
namespace {

/// Index entries looked at in one call, whether or not they are of the ranges.
constexpr std::size_t kEntriesPerCall = 2048;

}  // namespace

Task<Result<RemovedRuns>> RangeRemover::remove(std::vector<Range> ranges, std::string cursor) {
  if (cursor.empty()) cursor = std::string(1, keys::kRun);
  const std::string end = keys::end_of(keys::kRun);
  co_await parts_.kv->load(cursor, end);
  MENDFS_CO_TRY_VOID(parts_.usable());
  MENDFS_CO_TRY_VOID(parts_.complete_index());

  struct Found {
    ClassKey key;
    StoredRun run;
  };
  std::vector<Found> found;
  std::size_t seen = 0;
  RemovedRuns done;
  const auto visit = [&](std::string_view entry_key, std::string_view value) {
    const auto parsed = keys::parse_run(entry_key);
    Result<StoredRun> run = unpack<StoredRun>(value);
    done.cursor = entry_key;
    // Whoever needs it finds it damaged.
    if (parsed && run && std::find(ranges.begin(), ranges.end(), run->range) != ranges.end()) {
      run->first = parsed->unit;
      found.push_back({parsed->key, *run});
    }
    return ++seen < page_size(kEntriesPerCall);
  };
  MENDFS_CO_TRY_VOID(parts_.checked(parts_.kv->scan(cursor, end, visit)));
  for (const Found& entry : found) {
    MENDFS_CO_TRY_VOID(parts_.checked(parts_.index->replace(entry.key, entry.run, {}, parts_.log.end())));
    RunChange change;
    change.removed.push_back(entry.run);
    parts_.account(change);
  }
  done.count = found.size();
  if (seen < page_size(kEntriesPerCall)) {
    done.cursor.clear();
  } else {
    done.cursor += '\0';
  }
  co_return done;
}

}  // namespace mendfs::store
