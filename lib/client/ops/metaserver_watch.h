// Keeps this mount in step with the metaserver: hears what other mounts change, and finds out what has become of open
// files after the metaserver has restarted or the session was lost. Loop thread only.
#pragma once

#include <functional>
#include <vector>

#include "client/cache/forgetting.h"
#include "client/cache/meta_cache.h"
#include "client/session/meta_client.h"
#include "client/state/inodes.h"
#include "client/state/open_file.h"
#include "client/write/reporter.h"
#include "client/write/writer.h"
#include "env/background.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::client {

class MetaserverWatch {
 public:
  MetaserverWatch(Loop& loop, Background& background, MetaClient& meta, MetaCache& cache, Forgetting& forgetting,
                  Inodes& inodes, Writer& writer, Reporter& reporter)
      : loop_(loop),
        background_(background),
        meta_(meta),
        cache_(cache),
        forgetting_(forgetting),
        inodes_(inodes),
        writer_(writer),
        reporter_(reporter) {}

  /// Hears of others' changes for as long as the mount lives. When it does not, the cache holds nothing.
  /// Recalls of delegations come the same way.
  Task<void> watch_changes(std::function<void(const std::vector<protocol::Recall>&)> on_recalls);

  /// While this is off the cache holds nothing, and so the kernel is given nothing to keep.
  void set_caching(bool is_on) {
    is_caching_ = is_on;
    if (!is_on) cache_.reset();
  }
  /// The metaserver has restarted, or the session is a new one: looks at each open file again.
  void look_again_at_all(bool is_new_session);
  /// Looks whether the file is still there and still the same; then its writes go on.
  void look_again(const File& file) { background_.spawn(look_at(file, false)); }

 private:
  Task<void> look_at(File file, bool is_new_session);

  Loop& loop_;
  Background& background_;
  MetaClient& meta_;
  MetaCache& cache_;
  Forgetting& forgetting_;
  Inodes& inodes_;
  Writer& writer_;
  Reporter& reporter_;
  bool is_caching_ = true;
};

}  // namespace mendfs::client
