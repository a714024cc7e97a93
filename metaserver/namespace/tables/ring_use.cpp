#include "metaserver/namespace/tables/ring_use.h"

#include <optional>
#include <utility>
#include <vector>

#include "block/placement.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/cluster.h"
#include "metaserver/namespace/tables/operations.h"

namespace mendfs::metaserver {
namespace {

constexpr InodeNumber kAllCounted = UINT64_MAX;

Result<InodeNumber> last_counted(State& state) {
  MENDFS_TRY(const std::optional<InodeNumber> last, state.get_record<InodeNumber>(keys::counted()));
  return last.value_or(0);
}

Result<void> change_use(State& state, const InodeRecord& record, bool enters) {
  if (!record.is_file() && !record.is_directory()) return {};
  MENDFS_TRY(const InodeNumber last, last_counted(state));
  if (record.inode() > last) return {};
  const RingNumber ring = record.attributes.layout.ring;
  MENDFS_TRY(RingUse use, load_ring_use(state, ring));
  std::uint64_t& count = record.is_file() ? use.files : use.directories;
  if (!enters && count == 0) return state.damaged("the metadata store has not counted an inode");
  count = enters ? count + 1 : count - 1;
  state.put_record(keys::ring_use(ring_index(ring)), use);
  return {};
}

}  // namespace

Result<void> enter_ring(State& state, const InodeRecord& record) { return change_use(state, record, true); }

Result<void> leave_ring(State& state, const InodeRecord& record) { return change_use(state, record, false); }

Result<void> change_layout(State& state, InodeRecord& record, const Layout& layout) {
  MENDFS_TRY_VOID(leave_ring(state, record));
  record.attributes.layout = layout;
  return enter_ring(state, record);
}

Result<bool> are_inodes_counted(State& state) {
  MENDFS_TRY(const InodeNumber last, last_counted(state));
  return last == kAllCounted;
}

Result<RingUse> load_ring_use(State& state, RingNumber ring) {
  MENDFS_TRY(const std::optional<RingUse> use, state.get_record<RingUse>(keys::ring_use(ring_index(ring))));
  return use.value_or(RingUse{});
}

Body apply_body(Context& context, const CountInodes& command) {
  State& state = context.state;
  MENDFS_TRY_VOID(load_cluster(state));
  MENDFS_TRY(const InodeNumber last, last_counted(state));
  if (last == kAllCounted || command.count_max == 0) return done();
  std::vector<InodeRecord> page;
  bool readable = true;
  const std::string end = keys::after_prefix(std::string(1, keys::kInodeTag));
  MENDFS_TRY_VOID(state.scan(keys::inode(last + 1), end, [&](std::string_view, std::string_view value) {
    Result<InodeRecord> record = unpack<InodeRecord>(value);
    readable = record.ok();
    if (readable) page.push_back(std::move(*record));
    return readable && page.size() < command.count_max;
  }));
  if (!readable) return context.state.damaged("the metadata store holds an inode that cannot be read");
  state.put_record(keys::counted(), page.size() < command.count_max ? kAllCounted : page.back().inode());
  for (const InodeRecord& record : page) MENDFS_TRY_VOID(enter_ring(state, record));
  return done();
}

}  // namespace mendfs::metaserver
