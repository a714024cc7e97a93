// Keeps this mount in step with the metaserver: hears what other mounts change, and finds out what has become of open
// files after the metaserver has restarted or the session was lost. Loop thread only.
#pragma once

#include "client/state/mount.h"
#include "client/state/open_file.h"
#include "client/write/reporter.h"
#include "client/write/writer.h"
#include "env/task.h"

namespace mendfs::client {

class MetaserverWatch {
 public:
  MetaserverWatch(Mount& mount, Writer& writer, Reporter& reporter)
      : mount_(mount), writer_(writer), reporter_(reporter) {}

  /// Hears of others' changes for as long as the mount lives. When it does not, the cache holds nothing.
  Task<void> watch_changes();

  /// The metaserver has restarted, or the session is a new one: looks at each open file again.
  void look_again_at_all(bool is_new_session);
  /// Looks whether the file is still there and still the same; then its writes go on.
  void look_again(const File& file) { mount_.background.spawn(look_at(file, false)); }

 private:
  Task<void> look_at(File file, bool is_new_session);

  Mount& mount_;
  Writer& writer_;
  Reporter& reporter_;
};

}  // namespace mendfs::client
