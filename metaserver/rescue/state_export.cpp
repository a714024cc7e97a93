#include "metaserver/rescue/state_export.h"

#include <optional>

namespace mendfs::metaserver {

Task<Result<std::unique_ptr<StateExport>>> StateExport::begin(Leading& leading) {
  // Outdated names would bear the time of now, and take the place of the export that is needed.
  MENDFS_CO_TRY_VOID(leading.read_only.check());
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, leading.names.cluster());
  if (!cluster)
    co_return Error{ErrorCode::NotFound, "this metaserver has no metadata yet: its first mount makes the filesystem"};
  auto begun = std::make_unique<StateExport>();
  protocol::ExportHead& head = begun->head_;
  head.cluster = cluster->cluster;
  head.time = leading.loop.wall_now();
  head.index = leading.member.applied();
  MENDFS_CO_TRY(head.inode_count, leading.names.inode_count());
  MENDFS_CO_TRY(begun->view_, leading.member.view_state());
  co_return begun;
}

Task<Result<std::string>> StateExport::next(std::size_t size) {
  const bool is_first = next_key_.empty();
  MENDFS_CO_TRY(const protocol::StatePiece piece, co_await view_->read_piece(next_key_, size));
  std::string bytes = is_first ? writer_.begin(head_) : std::string();
  bytes += writer_.add(piece);
  if (next_key_.empty()) {
    bytes += writer_.end();
    view_.reset();
  }
  co_return bytes;
}

}  // namespace mendfs::metaserver
