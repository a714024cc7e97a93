#include "client/write/write_rollback.h"

#include <utility>

#include "base/assert.h"

namespace mendfs::client {

void WriteRollback::begin(const File& file) {
  if (writer_.begin_cutting_off(file)) background_.spawn(truncate(file));
}

Task<void> WriteRollback::truncate(File file) {
  while (file->writes().has_given_up()) {
    if (file->writes().has_in_flight()) {
      auto changed = file->changed.next();
      (void)co_await changed;
      continue;
    }
    const Mutex::Lock lock = co_await file->metadata.lock();
    MENDFS_ASSERT(!file->is_being_cut());  // a user's truncate holds the lock, too
    const std::uint64_t end = file->writes().kept_end(file->attributes().size);
    if (file->writes().has_strays(file->attributes().size) && !file->is_gone()) {
      protocol::AbandonRequest request;
      request.inode = file->inode;
      request.size = end;
      auto answer = co_await meta_.call(request, file->inode);
      if (answer) {
        cache_.forget_given(file->inode);
        file->learn(answer->reply, answer->change.epoch);
      }
    }
    // More was given up meanwhile.
    if (file->writes().kept_end(file->attributes().size) < end) continue;
    writer_.end_cutting_off(file);
  }
  writer_.send_now(file);
}

}  // namespace mendfs::client
