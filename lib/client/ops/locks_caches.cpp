// Locks: what a lock guards. Its owner leaves nothing queued, and the next one finds nothing cached.
#include "client/ops/locks.h"

namespace mendfs::client {

/// Brings what was written to the file to all copies, and reports its size. If bytes are given up instead, the next
/// fsync or close says so. How often this mount had changed the file then.
Task<std::uint64_t> Locks::deliver(InodeNumber inode) {
  const File file = mount_.inodes.find(inode);
  if (file == nullptr) co_return 0;
  const std::uint64_t changes = file->writes().change_count();
  co_await writer_.until_all_done(file);
  co_await writer_.until_cut_off(file);
  if (file->is_to_report()) (void)co_await reporter_.report(file);
  co_return changes;
}

/// Others have changed the file to which this mount may append. The kernel holds the page to which it appends until
/// this is done, so nobody waits for it to forget. Whoever takes a lock does, which `known` is for.
void Locks::learn_end(const protocol::Attributes& attributes, const Change& as_of) {
  const InodeNumber inode = attributes.inode;
  mount_.cache.learn(attributes, as_of.index);
  if (const File file = mount_.inodes.find(inode)) file->learn(attributes, as_of.epoch);
  mount_.kept_pages.forget(inode);
  mount_.cache.forget_given(inode);
  mount_.hooks.invalidate(inode);
}

/// Others have changed the file: nothing that is cached of it counts. Once for all who get locks after the same change:
/// the first of them may be reading, and the kernel ignores a new size that arrives while it is told to forget.
Task<void> Locks::forget_cached(Locked locked, protocol::Attributes attributes, Change as_of) {
  const InodeNumber inode = attributes.inode;
  const Mutex::Lock lock = co_await locked->forgetting.lock();
  const Change changed{as_of.epoch, attributes.change};
  if (locked->forgotten == changed) co_return;
  mount_.cache.learn(attributes, as_of.index);
  const File file = mount_.inodes.find(inode);
  if (file != nullptr) file->learn(attributes, as_of.epoch);
  mount_.kept_pages.forget(inode);
  mount_.cache.forget_given(inode);
  mount_.hooks.finish_forgetting(inode);
  // read(2) asks for the size when it meets the end; copy_file_range(2), sendfile(2) and mapped pages do not.
  if (file != nullptr && file->size() > 0) mount_.hooks.raise_size(inode, file->size());
  auto [promise, future] = make_promise<Unit>(mount_.loop);
  mount_.hooks.forget_pages(inode, [done = promise] { done.set({}); });
  (void)co_await future;
  locked->forgotten = changed;
}

}  // namespace mendfs::client
