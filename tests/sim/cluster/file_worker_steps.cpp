// What a file worker does to its files, one step at a time, and what the oracle learns of it.
#include <fmt/core.h>
#include <sys/stat.h>

#include "base/release.h"
#include "client/base/prepared_write.h"
#include "protocol/meta/mode.h"
#include "tests/sim/cluster/file_worker.h"

namespace mendfs::sim {
namespace {

std::string random_bytes(SimRandom& random, std::size_t size) {
  std::string bytes(size, '\0');
  for (std::size_t i = 0; i < size; i += 8) {
    const std::uint64_t word = random.next() | 1;  // never all zeros: a lost block would go unseen
    std::memcpy(bytes.data() + i, &word, std::min<std::size_t>(8, size - i));
  }
  return bytes;
}

}  // namespace

Task<bool> FileWorker::create(const FileModel* model, std::vector<Layout> layouts) {
  journal_.files.push_back(std::make_unique<Journal::File>());
  Journal::File* file = journal_.files.back().get();
  file->name = fmt::format("{}-{}", name_, creations_++);
  if (model != nullptr) {
    file->model = *model;
    file->may_be_empty = file->is_cloned = true;
  }
  file->layouts = std::move(layouts);
  mine_.push_back({file});
  mine_.back().settled_at = mine_.back().fsync_at = loop_.now();
  begin("creating " + file->name);
  protocol::MakeRequest request;
  request.parent = kRootInode;
  request.name = file->name;
  request.mode = 0100644;
  request.uid = request.gid = options_.uid;
  client::OpenFlags flags;
  flags.write = true;
  Result<client::Opened> opened = co_await filesystem_.create(std::move(request), flags);
  if (!opened.ok()) co_return failed(mine_.back(), "creation", opened.error());
  file->settled_at = loop_.now();
  file->see_layout(opened->attributes.layout);
  mine_.back().made_as = opened->attributes.inode;
  mine_.back().made_in = opened->attributes.layout;
  if (model == nullptr) file->inode = opened->attributes.inode;
  mine_.back().handle = opened->handle;
  co_return true;
}

Task<bool> FileWorker::write(Mine& mine, bool aligned) {
  std::uint64_t offset = random_.below(options_.file_size_max);
  std::uint64_t size = random_.one_in(3) ? random_.between(1, 600) : random_.between(1, options_.file_size_max / 3);
  // A mount gathers what is written in order to a file with stripes.
  const bool has_stripes = !mine.file->layouts.empty() && mine.file->layouts.back().stripe_blocks > 1;
  if (has_stripes && !mine.unsettled.empty() && !random_.one_in(3)) {
    const std::uint64_t end = mine.unsettled.back().offset + mine.unsettled.back().size;
    if (end < options_.file_size_max) offset = end;
  }
  if (aligned) {
    const std::uint64_t block_size = options_.block_size;
    offset = offset / block_size * block_size;
    size = (size + block_size - 1) / block_size * block_size;
  }
  co_return co_await write_at(mine, offset, random_bytes(random_, static_cast<std::size_t>(size)));
}

Task<bool> FileWorker::write_at(Mine& mine, std::uint64_t offset, std::string bytes) {
  const std::uint64_t size = bytes.size();
  begin(fmt::format("writing {} {}+{}", mine.file->name, offset, size));
  mine.file->model.write(offset, bytes);
  mine.unsettled.push_back({offset, size});
  mine.file->changing = true;
  Buffer data = Buffer::copy_of(bytes_of(bytes));
  client::PreparedWrite prepared = client::prepare_write(offset, std::move(data), client::block_size_of(mine.handle));
  Result<std::uint32_t> written = co_await filesystem_.write(mine.handle, std::move(prepared));
  if (!written.ok()) co_return failed(mine, "write", written.error());
  mine.file->changing = false;
  if (*written != size) journal_.fail(fmt::format("{}: {} of {} bytes written", name_, *written, size));
  ++journal_.writes;
  co_return true;
}

Task<bool> FileWorker::read(Mine& mine) {
  const std::uint64_t offset = random_.below(options_.file_size_max);
  const auto size = static_cast<std::uint32_t>(random_.between(1, options_.file_size_max));
  begin(fmt::format("reading {} {}+{}", mine.file->name, offset, size));
  const FileModel& model = mine.file->model;
  const FileModel::Seen settled = model.seen_by_others();
  Result<Buffer> bytes = co_await filesystem_.read(mine.handle, offset, size);
  const Ranges ranges = ranges_of(mine.file->layouts, {{offset, size}});
  if (journal_.excuse_away_copy(bytes.code(), ranges, doing_since_)) co_return true;
  if (!bytes.ok()) co_return failed(mine, "read", bytes.error());
  const FileModel::Seen seen = may_have_given_up(mine) ? settled : model.seen_by_writer();
  const auto wrong = journal_.check_read(*mine.file, {offset, size}, text_of(*bytes), seen);
  if (wrong)
    journal_.fail(fmt::format("{}: its own read of {} {}+{} got {}", name_, mine.file->name, offset, size, *wrong));
  ++journal_.reads;
  co_return !wrong;
}

Task<bool> FileWorker::find_holes(Mine& mine) {
  begin("looking for holes in " + mine.file->name);
  const FileModel& model = mine.file->model;
  const FileModel::Seen seen = may_have_given_up(mine) ? model.seen_by_others() : model.seen_by_writer();
  const Result<void> found = co_await check_holes(filesystem_, journal_, *mine.file, mine.handle, seen, name_);
  if (!found.ok()) co_return failed(mine, "seek", found.error());
  co_return journal_.failure.empty();
}

Task<bool> FileWorker::sync(Mine& mine) {
  begin("syncing " + mine.file->name);
  const FileModel::Mark mark = mine.file->model.mark();
  const std::set<Slot> reset_before = mine.file->reset;
  const bool data_only = random_.one_in(2);
  Result<void> synced = co_await filesystem_.fsync(mine.handle, data_only);
  const bool is_repeated = std::exchange(mine.close_errors, {}).contains(synced.code());
  mine.reported = synced.code();
  mine.reported_at = loop_.now();
  mine.may_report_again = false;
  const Time last_fsync = std::exchange(mine.fsync_at, loop_.now());
  if (synced.ok()) journal_.see_fsync(mine.file->inode, last_fsync, *filesystem_.lists());
  const bool bytes_may_be_lost = synced.code() == ErrorCode::Io && journal_.has_lost_all_copies(*mine.file);
  if ((synced.ok() || bytes_may_be_lost) && mine.file->all_reset_at < doing_since_) mine.file->all_reset_at.reset();
  // specification/faults.md: "The next fsync returns EIO for the lost writes".
  if (journal_.excuse(bytes_may_be_lost, "fsync says EIO after all holders of a block lost power")) {
    mine.file->model.report_loss();
    if (journal_.was_good_copy_away(mine.unsettled_ranges(), mine.settled_at))
      co_return failed(mine, "fsync", synced.error());
    co_return true;
  }
  if (journal_.excuse_lost_index(synced.code(), ranges_of(mine.file->layouts), last_fsync) &&
      !journal_.was_good_copy_away(mine.unsettled_ranges(), mine.settled_at))
    co_return true;
  if (!synced.ok()) co_return failed(mine, "fsync", synced.error(), is_repeated);
  for (const Slot slot : reset_before) mine.file->reset.erase(slot);
  mine.file->model.make_durable(mark);
  settled(mine, mark);
  ++journal_.syncs;
  co_return true;
}

/// As a database does: each write is followed by an fsync, so the client soon has them made durable at once.
Task<bool> FileWorker::write_synced(Mine& mine) {
  for (std::uint64_t left = random_.between(1, 8); left > 0 && mine.is_known(); --left) {
    const bool written = co_await write(mine, random_.one_in(2));
    if (!written || !mine.is_known()) co_return written;
    const bool synced = co_await sync(mine);
    if (!synced) co_return false;
  }
  co_return true;
}

Task<bool> FileWorker::flush(Mine& mine) {
  begin("flushing " + mine.file->name);
  const FileModel::Mark mark = mine.file->model.mark();
  Result<void> flushed = co_await filesystem_.flush(mine.handle);
  if (!flushed.ok()) mine.close_errors.insert(flushed.code());
  if (!flushed.ok()) co_return failed(mine, "flush", flushed.error());
  settled(mine, mark);
  co_return true;
}

void FileWorker::settled(Mine& mine, FileModel::Mark mark) {
  mine.file->model.settle(mark);
  mine.settled_at = mine.file->settled_at = loop_.now();
  mine.unsettled.clear();
}

Task<bool> FileWorker::truncate(Mine& mine) {
  const std::uint64_t size = mine.file->is_cloned && random_.one_in(5) ? 0 : random_.below(options_.file_size_max);
  return truncate_to(mine, size);
}

Task<bool> FileWorker::truncate_to(Mine& mine, std::uint64_t size) {
  protocol::SetAttributesRequest request;
  request.inode = mine.file->inode;
  request.size = size;
  begin(fmt::format("cutting {} to {}", mine.file->name, size));
  Journal::File& file = *mine.file;
  file.model.truncate(size);
  const FileModel::Mark mark = file.model.mark();
  file.changing = true;
  Result<protocol::Attributes> attributes = co_await filesystem_.set_attributes(std::move(request));
  if (!attributes.ok()) co_return failed(mine, "truncate", attributes.error());
  file.changing = false;
  file.see_layout(attributes->layout);
  if (attributes->size != size)
    journal_.fail(fmt::format("{}: {} cut to {} has {} bytes", name_, file.name, size, attributes->size));
  file.model.settle_size(mark);
  file.settled_at = loop_.now();
  ++journal_.cuts;
  co_return true;
}

/// To the oracle that is a write of zeros.
Task<bool> FileWorker::punch(Mine& mine) {
  Journal::File& file = *mine.file;
  const std::uint64_t offset = random_.below(options_.file_size_max);
  const std::uint64_t size = random_.between(1, options_.file_size_max / 3);
  if (offset + size >= file.model.size()) co_return true;
  begin(fmt::format("punching {} {}+{}", file.name, offset, size));
  file.model.write(offset, std::string(size, '\0'));
  mine.unsettled.push_back({offset, size});
  file.changing = true;
  const Result<void> made = co_await filesystem_.allocate(mine.handle, client::AllocateMode::PunchHole, offset, size);
  if (!made.ok()) co_return failed(mine, "punch", made.error());
  file.changing = false;
  ++journal_.punches;
  co_return true;
}

/// Size and times of what was written may go with it, and the write mark.
Task<bool> FileWorker::change_mode(Mine& mine) {
  protocol::SetAttributesRequest request;
  request.inode = mine.file->inode;
  const auto mode = static_cast<std::uint32_t>(random_.below(01000));
  request.mode = mode;
  begin("changing the mode of " + mine.file->name);
  const Result<protocol::Attributes> attributes = co_await filesystem_.set_attributes(std::move(request));
  if (!attributes.ok()) co_return failed(mine, "chmod", attributes.error());
  if ((attributes->mode & protocol::kStatBits) != (S_IFREG | mode))
    journal_.fail(fmt::format("{}: {} has mode {:o}, not {:o}", name_, mine.file->name, attributes->mode, mode));
  co_return true;
}

Task<bool> FileWorker::reopen(Mine& mine) {
  const bool flushed = co_await flush(mine);
  if (!flushed || mine.lost_bytes) co_return flushed;
  filesystem_.release(mine.handle);
  co_return co_await find_and_open(mine);
}

Task<bool> FileWorker::find_and_open(Mine& mine) {
  Journal::File& file = *mine.file;
  begin("opening " + file.name);
  const Result<protocol::Attributes> found = co_await filesystem_.lookup(kRootInode, file.name);
  if (!found.ok()) co_return failed(mine, "lookup", found.error());
  if (file.model.may_show_strays()) {
    // specification/faults.md: a dead writer's bytes beyond the end "can show again [...] after a restore".
    journal_.excuse(found->size != file.model.size(), "a size came with a restore");
    if (const auto wrong = mine.file->model.adopt_size(found->size))
      journal_.fail(fmt::format("{}: {} has {}", name_, mine.file->name, *wrong));
  } else if (found->size != mine.file->model.size())
    journal_.fail(
        fmt::format("{}: {} has {} bytes, not {}", name_, mine.file->name, found->size, mine.file->model.size()));
  co_return co_await open(mine);
}

Task<bool> FileWorker::open(Mine& mine) {
  client::OpenFlags flags;
  flags.write = true;
  Result<client::Opened> opened = co_await filesystem_.open(mine.file->inode, flags);
  // A kernel looks the name up, and tries again.
  if (options_.changes_workers() && opened.code() == ErrorCode::StaleHandle)
    opened = co_await filesystem_.open_found(mine.file->inode, flags);
  if (!opened.ok()) co_return failed(mine, "open", opened.error());
  mine.handle = opened->handle;
  mine.close_errors.clear();
  mine.reported = ErrorCode::Ok;
  mine.file->see_layout(opened->attributes.layout);
  co_return true;
}

Task<bool> FileWorker::rename(Mine& mine) {
  protocol::RenameRequest request;
  request.parent = kRootInode;
  request.name = mine.file->name;
  request.new_parent = kRootInode;
  request.new_name = fmt::format("{}-renamed-{}", name_, renames_++);
  const std::string new_name = request.new_name;
  Journal::File& file = *mine.file;
  begin("renaming " + mine.file->name + " to " + new_name);
  file.new_name = new_name;
  Result<void> renamed = co_await filesystem_.rename(std::move(request));
  file.new_name.clear();
  if (!renamed.ok()) co_return failed(mine, "rename", renamed.error());
  file.old_names.push_back(std::exchange(file.name, new_name));
  co_return true;
}

/// The file stays open and in use.
Task<bool> FileWorker::unlink(Mine& mine) {
  begin("unlinking " + mine.file->name);
  mine.file->unlinked = true;
  mine.unlinked_at = loop_.now();
  mine.fenced_before = journal_.count_fenced(options_.client);
  protocol::RemoveRequest request;
  request.parent = kRootInode;
  request.name = mine.file->name;
  Result<void> removed = co_await filesystem_.remove(std::move(request));
  if (!removed.ok()) co_return failed(mine, "unlink", removed.error());
  mine.removed = true;
  ++journal_.unlinks;
  co_return true;
}

/// Gives an unlinked file up: its blocks are to go.
Task<bool> FileWorker::replace(Mine& mine) {
  filesystem_.release(mine.handle);
  mine.file->deleted = true;
  mine_.erase(mine_.begin() + (&mine - mine_.data()));
  if (options_.clones && mine_.size() >= options_.file_count) co_return true;
  co_return co_await create();
}

}  // namespace mendfs::sim
