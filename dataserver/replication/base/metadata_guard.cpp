#include "dataserver/replication/base/metadata_guard.h"

#include <algorithm>
#include <utility>

#include "base/rare.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {

MetadataGuard::MetadataGuard(Env& env, store::BlockStore& store, std::function<void(const Error&)> on_failure)
    : env_(env), store_(store), on_failure_(std::move(on_failure)), saved_(told()), writing_(env.loop) {}

MetadataGuard::Told MetadataGuard::told() const {
  const store::Superblock& superblock = store_.superblock();
  return {superblock.metadata_index, superblock.inode_high, superblock.lists.newest()};
}

void MetadataGuard::look() {
  const Time now = env_.loop.now();
  // A write is ahead of the heartbeats that tell of its file and of its size. So the saves go on for a while after it.
  if (std::exchange(log_end_, store_.position()) != store_.position()) busy_until_ = now + timing::kToldSaveEvery;
  const bool is_needed = saved_.metadata_index < needed_index_;
  // A restore asks all dataservers for the lists, also for those of the others.
  if (now < busy_until_ || is_needed || told().lists != saved_.lists) wanted_ = told();
  if (now < next_save_ || writing_.is_locked()) return;
  if (wanted_ <= saved_) {
    is_put_off_ = !is_saved();
    return;
  }
  next_save_ = now + timing::kToldSaveEvery;
  // A busy disk may take longer than the metaserver waits for its heartbeat.
  scope_.spawn(write_beside());
}

Task<void> MetadataGuard::before_write() {
  if (!is_put_off_) co_return;
  rare_branch<"store: a write waits for a save that was put off">();
  busy_until_ = env_.loop.now() + timing::kToldSaveEvery;
  if (!writing_.is_locked()) scope_.spawn(write_beside());
  co_await writing_.until_unlocked();
}

Task<Result<void>> MetadataGuard::save() {
  next_save_ = env_.loop.now() + timing::kToldSaveEvery;
  co_return co_await write();
}

Task<Result<void>> MetadataGuard::write() {
  const Told written = told();
  Result<void> saved = co_await store_.save_superblock();
  is_put_off_ = false;
  if (saved)
    saved_ = std::max(saved_, written);
  else
    on_failure_(saved.error());
  co_return saved;
}

Task<void> MetadataGuard::write_beside() {
  const Mutex::Lock lock = co_await writing_.lock();
  const Result<void> saved = co_await write();
  if (!saved) env_.log.warn("how far the metadata has come could not be saved: {}", saved.error().message);
}

}  // namespace mendfs::replication
