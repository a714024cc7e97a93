// What metaservers answer about checkpoints, restores and exports.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "rpc/value.h"

namespace mendfs::answers {

struct NamedPath {
  std::string path;

  template <class V>
  void fields(V& v) {
    v("path", path);
  }
};

/// What a checkpoint has and the filesystem lacks. The lists have only the first paths.
struct CheckpointSurplus {
  std::uint64_t file_count = 0;
  std::uint64_t bytes = 0;
  std::vector<NamedPath> files;
  std::uint64_t snapshot_count = 0;
  std::vector<NamedPath> snapshots;
  bool is_all = false;  // the comparison has come to its end

  template <class V>
  void fields(V& v) {
    v("file_count", file_count);
    v("bytes", bytes);
    v("files", files);
    v("snapshot_count", snapshot_count);
    v("snapshots", snapshots);
    v("is_all", is_all);
  }
};

/// It has either a surplus or a trouble.
struct SavedCheckpoint {
  std::string name;
  std::optional<CheckpointSurplus> surplus;
  std::optional<std::string> trouble;

  template <class V>
  void fields(V& v) {
    v("name", name);
    v.flat(surplus);
    v("trouble", trouble);
  }
};

/// The answer to checkpoint.held.
struct HeldRestore {
  bool is_held = false;
  std::int64_t seconds_left = 0;
  std::vector<SavedCheckpoint> saved;

  template <class V>
  void fields(V& v) {
    v("is_held", is_held);
    v("seconds_left", seconds_left);
    v("saved", saved);
  }
};

/// The answer to checkpoint.gone.
struct GonePage {
  std::vector<NamedPath> files;
  std::uint64_t next = 0;  // 0 on the last page

  template <class V>
  void fields(V& v) {
    v("files", files);
    v.decimal("next", next);
  }
};

/// The answer to checkpoint.read.
struct ExportPiece {
  rpc::Bytes bytes;
  bool is_last = false;

  template <class V>
  void fields(V& v) {
    v("bytes", bytes);
    v("is_last", is_last);
  }
};

}  // namespace mendfs::answers
