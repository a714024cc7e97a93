// How a file worker clones a file. The oracle of the clone begins as a copy of that of its source.
#include <algorithm>
#include <utility>

#include "protocol/meta/clone.h"
#include "tests/sim/cluster/file_worker.h"

namespace mendfs::sim {

Task<bool> FileWorker::clone(std::size_t source) {
  Journal::File& file = *mine_[source].file;
  Task<bool> settling = random_.one_in(2) ? sync(mine_[source]) : flush(mine_[source]);
  const bool is_good = co_await std::move(settling);
  const FileModel::Seen seen = file.model.seen_by_others();
  const bool is_known = std::min(seen.bytes, seen.size) == file.model.mark() && !file.model.may_show_strays();
  if (!is_good || !is_known || mine_[source].lost_bytes || mine_[source].gone || file.model.size() == 0)
    co_return is_good;

  begin("cloning " + file.name);
  Result<client::Opened> opened = co_await filesystem_.open_found(file.inode, client::OpenFlags());
  // specification/undo.md: "counts as open for writing until its size has been recovered". A host that was lost for
  // good delays that beyond the end of the faults, when no refusal is excused any more, so the user waits.
  while (opened.ok() && opened->is_written_elsewhere && journal_.troubled_until < doing_since_) {
    filesystem_.release(opened->handle);
    co_await sleep_for(loop_, std::chrono::milliseconds(200));
    opened = co_await filesystem_.open_found(file.inode, client::OpenFlags());
  }
  if (!opened.ok()) co_return failed(mine_[source], "open", opened.error());
  filesystem_.release(mine_[source].handle);
  file.is_cloned = true;
  FileModel model = file.model;
  model.forget_counts();
  // What a dead writer has left beyond the end is no part of the clone.
  model.truncate(model.size());
  model.change_writer();
  file.model.is_all_durable() ? model.make_durable(model.mark()) : model.settle(model.mark());
  const Result<Uuid> offer = filesystem_.offer(opened->handle);
  if (!offer.ok()) co_return failed(mine_[source], "offer", offer.error());
  const bool made = co_await create(&model, file.layouts);
  if (!made) co_return false;
  const bool filled = co_await fill_clone(*offer, opened->attributes, mine_.back());
  filesystem_.release(opened->handle);
  if (!filled) co_return false;
  co_return co_await find_and_open(mine_[source]);
}

Task<bool> FileWorker::fill_clone(Uuid offer, protocol::Attributes source, Mine& target) {
  Journal::File& file = *target.file;
  const Result<void> cloned = co_await filesystem_.clone(offer, target.handle);
  file.may_be_empty = false;
  file.inode = target.made_as;
  if (cloned.ok()) {
    ++journal_.clones;
    // What a power cut has not taken of the source by now, the clone has for good.
    file.model.make_durable(file.model.mark());
    co_return true;
  }
  file.model = FileModel(kBlockSizeDefault);
  // specification/undo.md: "the source and the target must have the same copies, block size and stripe size". A fault
  // can also hold a clone up.
  const bool blames_restore = cloned.error().message.contains("was restored");
  const bool is_held_up =
      blames_restore ? journal_.may_wait_for_claims(doing_since_) : journal_.troubled_until >= doing_since_;
  const bool may_differ = journal_.may_migrate(source.layout) || journal_.may_migrate(target.made_in);
  const bool is_refused =
      (cloned.code() == ErrorCode::Busy && is_held_up) || (cloned.code() == ErrorCode::InvalidArgument && may_differ);
  if (journal_.excuse(is_refused, "a clone is refused")) co_return true;
  if (cloned.code() == ErrorCode::TooManyLinks) {
    // specification/undo.md: "A file that has 32 layers is not cloned again". Snapshots add layers meanwhile, and
    // merges remove some.
    const Result<client::Opened> now = co_await filesystem_.open_found(source.inode, client::OpenFlags());
    if (now.ok()) filesystem_.release(now->handle);
    const std::size_t layers = std::max(source.below.size(), now.ok() ? now->attributes.below.size() : 0);
    if (journal_.excuse(layers >= protocol::kLayerCountMax, "a file has too many layers for a clone")) co_return true;
  }
  co_return failed(target, "clone", cloned.error());
}

}  // namespace mendfs::sim
