#include "tests/sim/cluster/file_worker.h"

#include <fmt/core.h>

#include <algorithm>

#include "env/future.h"
#include "tests/sim/cluster/cluster.h"

namespace mendfs::sim {
namespace {

constexpr std::uint32_t kReadSize = 128 * 1024;
constexpr std::size_t kClonesMax = 3;  // beside the files of a worker

}  // namespace

FileWorker::FileWorker(Env& env, client::Filesystem& filesystem, Journal& journal, std::string name, std::uint64_t seed,
                       WorkerOptions options)
    : loop_(env.loop),
      log_(env.log),
      filesystem_(filesystem),
      journal_(journal),
      name_(std::move(name)),
      random_(seed),
      options_(options),
      operations_left_(options.operation_count) {}

std::vector<Journal::File*> FileWorker::die(bool all_delivered) {
  std::vector<Journal::File*> left = std::move(inherited_);
  for (const Mine& mine : mine_) {
    Journal::File& file = *mine.file;
    file.deleted = mine.removed;
    if (file.deleted) continue;
    left.push_back(&file);
    // It may have owed a size to the metaserver, which is then to be found in the data, and some of that is gone.
    if (journal_.has_lost_all_copies(file)) file.model.lose_owed_size();
    // What a full disk refused may not have been told yet.
    if (all_delivered && !mine.has_lost_queue && !file.changing && !may_have_given_up(mine)) {
      file.model.settle_bytes(file.model.mark());
      file.model.change_writer();
      // specification/faults.md: "If bytes were stored beyond such a gap, and a later writer of that file is killed
      // too, the file keeps the size that this writer reported last".
      file.size_untold = !file.model.has_untold_gap() && !file.model.may_have_strays();
    } else if (may_have_given_up(mine)) {
      file.model.give_up();
    } else {
      file.model.lose_writer();
    }
    file.changing = false;
  }
  return left;
}

bool FileWorker::may_have_given_up(const Mine& mine) const {
  const Ranges ranges = mine.unsettled_ranges();
  return journal_.was_holder_full(ranges, mine.settled_at) || journal_.was_good_copy_away(ranges, mine.settled_at);
}

void FileWorker::begin(std::string what) {
  doing_since_ = loop_.now();
  doing_ = std::move(what);
  log_.debug("{}: {}", name_, doing_);
}

/// Answers whether to go on.
bool FileWorker::failed(Mine& mine, const char* what, const Error& error, bool is_repeated) {
  mine.file->changing = false;
  mine.fsync_at = Time::max();
  // specification/faults.md: "deleted files that it may have had open keep their space for another 24 hours, or until
  // other writers need that space".
  const bool is_over = loop_.now() >= mine.unlinked_at + kUnlinkedKeptFor || journal_.short_disk_at >= mine.unlinked_at;
  const bool may_be_given_up = mine.removed && is_over && journal_.count_fenced(options_.client) > mine.fenced_before;
  if (error.code == ErrorCode::StaleHandle &&
      journal_.excuse(may_be_given_up, "ESTALE of a removed file whose session lapsed for long, or on a full disk")) {
    mine.file->unlinked = true;
    mine.gone = true;
    return true;
  }
  const bool is_full = journal_.excuse_no_space(error.code, mine.unsettled_ranges(), mine.settled_at);
  if (is_full || journal_.excuse_away_copy(error.code, mine.unsettled_ranges(), mine.settled_at)) {
    // What was not settled is lost or not; what was, stays.
    mine.file->model.give_up();
    mine.lost_bytes = true;
    if (is_full) ++journal_.full_disks;
    return true;
  }
  // specification/faults.md: "After a close has reported a loss, the next fsync [...] reports the loss again".
  if (journal_.excuse(is_repeated, "fsync repeats the loss that a close has reported")) return true;
  // specification/files.md: after a crash of the worker, "the same loss may be reported a second time". A write or a
  // close may report it too.
  const bool is_inherited = error.code == mine.reported && error.message.find("earlier worker") != std::string::npos;
  if (journal_.excuse(mine.may_report_again && is_inherited, "a loss is reported again after the worker has died")) {
    mine.file->model.give_up();
    mine.lost_bytes = true;
    return true;
  }
  journal_.fail(
      fmt::format("{}: {} of {} failed: {} ({})", name_, what, mine.file->name, to_string(error.code), error.message));
  return false;
}

Task<void> FileWorker::run(Inheritance inheritance, KeptMount* kept) {
  inherited_ = std::move(inheritance.files);
  if (!inherited_.empty()) begin("waiting for the fence of " + inheritance.clients.back());
  const auto is_recovered = [&](const std::string& client) { return journal_.is_recovered(client, inheritance.died); };
  while (!inherited_.empty() && !std::all_of(inheritance.clients.begin(), inheritance.clients.end(), is_recovered))
    co_await sleep_for(loop_, std::chrono::milliseconds(200));
  while (!inherited_.empty()) {
    Journal::File* file = inherited_.back();
    const bool taken = co_await take_over(file);
    if (!taken) co_return;
  }
  while (mine_.size() < options_.file_count) {
    const bool made = co_await create();
    if (!made) co_return;
  }
  for (; operations_left_ > 0; --operations_left_) {
    const bool good = co_await step(mine_[random_.below(mine_.size())]);
    if (!good || !journal_.failure.empty()) co_return;
    if (kept != nullptr && random_.one_in(10)) {
      const bool goes_on = co_await change_worker(*kept);
      if (!goes_on) co_return;
    }
    co_await sleep_for(loop_, Duration(random_.below(static_cast<std::uint64_t>(options_.pause_max.count()) + 1)));
  }
  for (Mine& mine : mine_) {
    const bool flushed = co_await flush(mine);
    if (!flushed) co_return;
    // Whoever writes the file next builds on the size that the oracle has.
    if (mine.lost_bytes && !mine.gone) {
      const bool known = co_await learn_size(mine);
      if (!known) co_return;
    }
    filesystem_.release(mine.handle);
    mine.file->deleted = mine.removed;
  }
  begin("done");
  finished_ = true;
}

/// What a dead worker was in the middle of has happened or not; from here on it is known.
Task<bool> FileWorker::take_over(Journal::File* file) {
  begin("taking over " + file->name);
  const std::optional<protocol::Attributes> found = co_await find(file);
  inherited_.pop_back();
  if (!found) {
    if (file->inode != 0 && !file->unlinked) journal_.fail(fmt::format("{}: {} has lost its name", name_, file->name));
    file->unlinked = file->deleted = true;
    co_return journal_.failure.empty();
  }
  mine_.push_back({file});
  Mine& mine = mine_.back();
  mine.settled_at = mine.fsync_at = loop_.now();
  file->unlinked = false;
  file->inode = found->inode;
  if (std::exchange(file->may_be_empty, false) && found->size == 0) file->model = FileModel(kBlockSizeDefault);
  if (file->size_untold) file->model.settle(file->model.mark());
  // specification/faults.md: "A recovered size ends before the first byte that did not arrive".
  journal_.excuse(!file->size_untold && found->size != file->model.size(), "a dead writer's last size is not found");
  file->size_untold = false;
  if (const auto wrong = file->model.adopt_size(found->size)) {
    journal_.fail(fmt::format("{}: {} has {}", name_, file->name, *wrong));
    co_return false;
  }
  const bool opened = co_await open(mine);
  if (!opened) co_return false;
  co_return co_await check_file(filesystem_, journal_, *file, name_);
}

Task<bool> FileWorker::step(Mine& mine) {
  if (mine.lost_bytes && !mine.gone) {
    const bool known = co_await learn_size(mine);
    if (!known || mine.gone || mine.lost_bytes) co_return known;
  }
  co_return co_await step_of(mine);
}

Task<bool> FileWorker::step_of(Mine& mine) {
  if (mine.removed || mine.gone) {
    if (mine.gone || random_.one_in(8)) return replace(mine);
  } else if (options_.unlinks && random_.one_in(24)) {
    return unlink(mine);
  }
  if (options_.clones && !mine.removed && mine_.size() < options_.file_count + kClonesMax && random_.one_in(10))
    return clone(static_cast<std::size_t>(&mine - mine_.data()));
  if (options_.punches && random_.one_in(12)) return punch(mine);
  switch (random_.below(17)) {
    case 0:
      return sync(mine);
    case 1:
      return write_synced(mine);
    case 2:
    case 3:
      return flush(mine);
    case 4:
      return truncate(mine);
    case 5:
      return mine.removed ? write(mine) : reopen(mine);
    case 6:
      return mine.removed ? write(mine) : rename(mine);
    case 7:
    case 8:
    case 9:
    case 10:
      return read(mine);
    case 11:
      return change_mode(mine);
    case 12:
      return find_holes(mine);
    default:
      return write(mine);
  }
}

/// Looks under its name, and under the one that a rename of its dead writer was to give it. Nothing: it has neither.
Task<std::optional<protocol::Attributes>> FileWorker::find(Journal::File* file) {
  begin("looking for " + file->name);
  std::vector<std::string> names{file->name};
  if (!file->new_name.empty()) names.push_back(file->new_name);
  std::optional<protocol::Attributes> found;
  for (std::size_t i = 0; i < names.size() && !found; ++i) {
    const std::string name = names[i];
    const Result<protocol::Attributes> there = co_await filesystem_.lookup(kRootInode, name);
    if (!there.ok() || (file->inode != 0 && there->inode != file->inode)) continue;
    found = *there;
    if (name != file->name) file->old_names.push_back(std::exchange(file->name, name));
  }
  file->new_name.clear();
  co_return found;
}

/// After a write failed: the rest of what was queued goes, or fails too.
Task<bool> FileWorker::learn_size(Mine& mine) {
  begin("looking how long " + mine.file->name + " is");
  const Result<void> flushed = co_await filesystem_.flush(mine.handle);
  if (!flushed.ok()) mine.close_errors.insert(flushed.code());
  if (!flushed.ok()) co_return failed(mine, "flush", flushed.error());
  mine.lost_bytes = false;
  const Result<protocol::Attributes> found = co_await filesystem_.get_attributes(mine.file->inode);
  if (!found.ok()) co_return failed(mine, "getattr", found.error());
  if (const auto wrong = mine.file->model.adopt_size(found->size))
    journal_.fail(fmt::format("{}: after a loss {} has {}", name_, mine.file->name, *wrong));
  co_return journal_.failure.empty();
}

Task<Result<void>> check_holes(client::Filesystem& filesystem, Journal& journal, Journal::File& file,
                               client::HandleId handle, FileModel::Seen seen, std::string reader) {
  MENDFS_CO_TRY(const protocol::Attributes attributes, co_await filesystem.get_attributes(file.inode));
  const auto check = [&](std::uint64_t begin, std::uint64_t end) {
    const std::string zeros(end - begin, '\0');
    const auto wrong = file.model.check(begin, zeros.size(), zeros, seen);
    if (wrong)
      journal.fail(fmt::format("{}: takes {}+{} of {} for a hole: {}", reader, begin, zeros.size(), file.name, *wrong));
  };
  const std::uint64_t used = co_await filesystem.used_size(attributes);
  if (used == 0) check(0, attributes.size);
  for (std::uint64_t offset = 0; offset < attributes.size;) {
    MENDFS_CO_TRY(const auto hole, co_await filesystem.seek(handle, offset, client::SeekTo::Hole));
    if (!hole || *hole >= attributes.size) break;
    MENDFS_CO_TRY(const auto data, co_await filesystem.seek(handle, *hole, client::SeekTo::Data));
    offset = std::min(data.value_or(attributes.size), attributes.size);
    check(*hole, offset);
    ++journal.holes;
  }
  co_return Result<void>{};
}

Task<bool> check_file(client::Filesystem& filesystem, Journal& journal, Journal::File& file, std::string reader,
                      bool looks_for_holes) {
  // What was settled before the open must be seen; power may be lost while we read.
  const FileModel::Seen seen = file.model.seen_by_others();
  const Time begun = journal.now();
  client::OpenFlags flags;
  Result<client::Opened> opened = co_await filesystem.open(file.inode, flags);
  if (opened.code() == ErrorCode::StaleHandle && file.unlinked) co_return true;
  if (!opened.ok()) {
    journal.fail(fmt::format("{}: open of {} failed: {} ({})", reader, file.name, to_string(opened.code()),
                             opened.error().message));
    co_return false;
  }
  Result<Buffer> bytes = co_await filesystem.read(opened->handle, 0, kReadSize);
  if (bytes.ok() && looks_for_holes) {
    const Result<void> found = co_await check_holes(filesystem, journal, file, opened->handle, seen, reader);
    if (!found.ok()) bytes = found.error();
  }
  filesystem.release(opened->handle);
  if (bytes.code() == ErrorCode::StaleHandle && file.unlinked) co_return true;
  if (journal.excuse_away_copy(bytes.code(), ranges_of(file.layouts), begun)) co_return true;
  if (!bytes.ok()) {
    journal.fail(fmt::format("{}: read of {} failed: {} ({})", reader, file.name, to_string(bytes.code()),
                             bytes.error().message));
    co_return false;
  }
  const FileModel::Seen now = file.model.seen_by_others();
  const FileModel::Seen both{std::min(seen.bytes, now.bytes), std::min(seen.size, now.size)};
  const auto wrong = journal.check_read(file, {0, kReadSize}, text_of(*bytes), both);
  if (wrong)
    journal.fail(
        fmt::format("{}: opened {} with {} bytes, and read {}", reader, file.name, opened->attributes.size, *wrong));
  ++journal.reads;
  co_return !wrong;
}

}  // namespace mendfs::sim
