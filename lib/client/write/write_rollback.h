// Truncates a file after a lost write. Some of the bytes that were given up may be stored, and would show once the file
// is longer again. Nothing of the file is sent until that is done. Loop thread only.
#pragma once

#include "client/cache/meta_cache.h"
#include "client/session/meta_client.h"
#include "client/state/open_file.h"
#include "client/write/writer.h"
#include "env/background.h"
#include "env/task.h"

namespace mendfs::client {

class WriteRollback {
 public:
  WriteRollback(Background& background, MetaClient& meta, MetaCache& cache, Writer& writer)
      : background_(background), meta_(meta), cache_(cache), writer_(writer) {}

  /// Call it when bytes of the file were given up. It goes on in the background; Writer::until_cut_off() waits for it.
  void begin(const File& file);

 private:
  Task<void> truncate(File file);

  Background& background_;
  MetaClient& meta_;
  MetaCache& cache_;
  Writer& writer_;
};

}  // namespace mendfs::client
