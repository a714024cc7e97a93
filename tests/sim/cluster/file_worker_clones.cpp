// How a file worker clones a file. The oracle of the clone begins as a copy of that of its source.
#include <utility>

#include "tests/sim/cluster/file_worker.h"

namespace mendfs::sim {

Task<bool> FileWorker::clone(std::size_t source) {
  Journal::File& file = *mine_[source].file;
  const bool synced = co_await sync(mine_[source]);
  const bool is_known = file.model.is_all_durable() && !file.in_doubt && !file.size_in_doubt && !file.growth_in_doubt;
  if (!synced || !is_known || mine_[source].lost_bytes || mine_[source].gone || file.model.size() == 0)
    co_return synced;

  begin("cloning " + file.name);
  const Result<client::Opened> opened = co_await filesystem_.open_found(file.inode, client::OpenFlags());
  if (!opened.ok()) co_return failed(mine_[source], "open", opened.error());
  filesystem_.release(mine_[source].handle);
  file.is_cloned = true;
  FileModel model = file.model;
  model.forget_counts();
  // What a dead writer has left beyond the end is no part of the clone.
  model.truncate(model.size());
  model.make_durable(model.mark());
  const Result<Uuid> offer = filesystem_.offer(opened->handle);
  if (!offer.ok()) co_return failed(mine_[source], "offer", offer.error());
  const bool made = co_await create(&model);
  if (!made) co_return false;
  const bool filled = co_await fill_clone(*offer, mine_.back());
  filesystem_.release(opened->handle);
  if (!filled) co_return false;
  co_return co_await find_and_open(mine_[source]);
}

Task<bool> FileWorker::fill_clone(Uuid offer, Mine& target) {
  Journal::File& file = *target.file;
  const Result<void> cloned = co_await filesystem_.clone(offer, target.handle);
  file.may_be_empty = false;
  file.inode = target.made_as;
  if (cloned.ok()) {
    ++journal_.clones;
    co_return true;
  }
  file.model = FileModel(kBlockSizeDefault);
  // The metaserver has restarted, a dataserver is away, or the files are about to be kept otherwise.
  const bool is_refused = cloned.code() == ErrorCode::Busy || cloned.code() == ErrorCode::InvalidArgument;
  if (journal_.excuse(is_refused, "a clone is refused")) co_return true;
  co_return failed(target, "clone", cloned.error());
}

}  // namespace mendfs::sim
