#include "metaserver/namespace/commands/cuts.h"

#include <algorithm>

#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/cluster.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"

namespace mendfs::metaserver {

Result<void> cut(Context& context, InodeRecord& record, std::uint64_t size) {
  CutList& cuts = record.attributes.cuts;
  CutList longer = cuts;
  std::uint64_t before = cuts.number();
  MENDFS_TRY(const ClusterRecord cluster, load_cluster(context.state));
  for (const LostRange& lost : cluster.lost) before = std::max(before, lost.later_cuts);
  longer.add({before + 1, size});
  if (longer.cuts().size() > kCutCountMax)
    return Error{ErrorCode::Unavailable, "a dataserver that is down must first learn how the file was truncated"};
  cuts = std::move(longer);
  context.queues.add(context.state, keys::kCutTag, record.inode());
  record.attributes.merge_cuts = 0;
  return limit_layers(context, record, size);
}

void set_size_and_tell(Context& context, InodeRecord& record, std::uint64_t size) {
  record.attributes.size = size;
  if (old_logs::keeps_sizes_from_dataservers(context.level)) return;
  record.untold_truncate = {context.epoch, context.index, size};
  context.queues.add(context.state, keys::kCutTag, record.inode());
}

Body apply_body(Context& context, const AcknowledgeCuts& command) {
  MENDFS_TRY(InodeRecord record, load_inode(context.state, command.inode));
  CutList& cuts = record.attributes.cuts;
  if (command.number > cuts.number())
    return Error{ErrorCode::InvalidArgument, "the file has no truncation of that number"};
  // The last truncate stays below a seal too. An old copy of a store lacks it, and would tell too large a size.
  std::uint64_t first_kept = command.number;
  if (!old_logs::drops_truncate_before_seal(context.level) && cuts.is_sealed() && cuts.cuts().size() > 1)
    first_kept = std::min(first_kept, cuts.cuts().end()[-2].number);
  CutList unknown;
  for (const Cut& each : cuts.cuts())
    if (each.number >= first_kept) unknown.add(each);
  cuts = std::move(unknown);
  if (record.untold_truncate && record.untold_truncate->index == command.truncated_at) record.untold_truncate.reset();
  if (command.number == cuts.number() && !record.untold_truncate) {
    context.queues.remove(context.state, keys::kCutTag, command.inode);
    record.layering.news.reset();
  }
  store_inode(context.state, record);
  return done();
}

}  // namespace mendfs::metaserver
