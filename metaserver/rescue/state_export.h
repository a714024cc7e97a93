// The metadata as of one moment, as the bytes of an export (protocol/control/export_file.h). They come piece by piece
// from a view of the store, while all other work goes on. As long as it lives, the store keeps what is overwritten.
// Loop thread only.
#pragma once

#include <memory>
#include <string>

#include "metaserver/cluster/leading.h"
#include "protocol/control/export_file.h"

namespace mendfs::metaserver {

class StateExport {
 public:
  /// A piece of this size holds the loop for some milliseconds.
  static constexpr std::size_t kPieceSize = 128u << 10;

  /// ReadOnly: the metadata is outdated. NotFound: there is no filesystem yet. The export ends before `leading` does.
  static Task<Result<std::unique_ptr<StateExport>>> begin(Leading& leading);

  const protocol::ExportHead& head() const { return head_; }
  bool is_done() const { return !view_; }
  /// Requires: it is not done, and one call at a time.
  Task<Result<std::string>> next(std::size_t size = kPieceSize);

 private:
  protocol::ExportHead head_;
  std::unique_ptr<ColdView> view_;
  std::string next_key_;
  protocol::ExportWriter writer_;
};

}  // namespace mendfs::metaserver
