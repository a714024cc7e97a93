#include "tests/sim/cluster/shared_worker.h"

#include <fmt/core.h>

#include "tests/sim/cluster/client_program.h"

namespace mendfs::sim {
namespace {

constexpr const char* kName = "shared";
/// All write at these moments, give or take less than a message needs.
constexpr Duration kTogetherEvery = 40ms;
constexpr std::uint64_t kApartMaxUs = 400;
/// And all have it closed at these, so that others may keep what they have read.
constexpr Duration kClosedEvery = 800ms;
constexpr Duration kClosedFor = 250ms;

std::string any_bytes(SimRandom& random, std::size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.next());
  return bytes;
}

}  // namespace

SharedProgram::SharedProgram(Env& env, client::Options mount, Journal& journal, Role role, SharedModel::Mount number,
                             std::uint32_t operation_count)
    : env_(env),
      mount_(std::move(mount)),
      journal_(journal),
      role_(role),
      number_(number),
      random_(env.random.next()),
      operations_left_(operation_count) {
  scope_.spawn(live(this));
}

SharedProgram::~SharedProgram() {
  scope_.cancel_all();
  filesystem_.reset();
}

std::string SharedProgram::describe() const { return fmt::format("sharer {} is {}", number_, doing_); }

Task<void> SharedProgram::live(SharedProgram* self) {
  client::Options mount = self->mount_;
  self->filesystem_ = co_await mount_patiently(self->env_, std::move(mount));
  if (self->role_ == Role::Maker && self->journal_.shared.inode == 0) {
    const bool made = co_await self->make();
    if (!made) co_return;
  }
  self->doing_ = "waiting for the file";
  while (self->journal_.shared.inode == 0) co_await sleep_for(self->env_.loop, 50ms);
  // A read that waits for servers leaves pages as they are (docs/internals/kernel-caches.md), so who keeps any reads
  // alone.
  self->working_ = self->mount_.keep_pages ? 1 : 2;
  for (std::uint32_t i = self->working_; i > 0; --i) {
    Descriptor descriptor;
    const bool opened = co_await self->open(&descriptor);
    if (!opened) co_return;
    self->scope_.spawn(self->work(std::move(descriptor)));
  }
  while (self->working_ > 0) co_await sleep_for(self->env_.loop, 100ms);
  self->doing_ = "unmounting";
  co_await self->filesystem_->unmount(self->env_.loop.now() + 5s);
  self->doing_ = "done";
  self->finished_ = true;
}

/// With its first content, for good.
Task<bool> SharedProgram::make() {
  doing_ = "making the file";
  protocol::MakeRequest request;
  request.parent = kRootInode;
  request.name = kName;
  request.mode = 0100644;
  client::OpenFlags flags;
  flags.write = true;
  Descriptor first;
  const Result<client::Opened> opened = co_await filesystem_->create(std::move(request), flags);
  if (!opened.ok()) co_return failed(&first, "creation", opened.error());
  journal_.shared.layouts.push_back(opened->attributes.layout);
  const std::string content = any_bytes(random_, Journal::Shared::kSize);
  for (;;) {
    client::PreparedWrite prepared =
        client::prepare_write(0, Buffer::copy_of(bytes_of(content)), client::block_size_of(opened->handle));
    const Result<std::uint32_t> written = co_await filesystem_->write(opened->handle, std::move(prepared));
    Result<void> synced = co_await filesystem_->fsync(opened->handle, false);
    if (!written.ok()) synced = written.error();
    if (synced.ok()) break;
    // The others wait for this file, and somebody makes room.
    if (!failed(&first, "first write", synced.error())) co_return false;
    co_await sleep_for(env_.loop, 1s);
  }
  filesystem_->release(opened->handle);
  journal_.shared.model.emplace(content, kBlockSizeDefault);
  journal_.shared.inode = opened->attributes.inode;
  co_return true;
}

Task<bool> SharedProgram::open(Descriptor* descriptor) {
  client::OpenFlags flags;
  flags.write = role_ != Role::Reader;
  descriptor->fenced_before = journal_.count_fenced(mount_.client_name);
  const Result<client::Opened> opened = co_await filesystem_->open(journal_.shared.inode, flags);
  if (!opened.ok()) co_return failed(descriptor, "open", opened.error());
  descriptor->handle = opened->handle;
  descriptor->close_errors.clear();
  co_return true;
}

Task<void> SharedProgram::work(Descriptor descriptor) {
  while (operations_left_ > 0 && journal_.failure.empty()) {
    --operations_left_;
    const bool good = co_await step(&descriptor);
    if (!good) co_return;
  }
  // What a full disk refused is reported once; after that the rest is there.
  while (!descriptor.unsettled.empty() && journal_.failure.empty()) {
    const bool good = co_await settle(&descriptor, false);
    if (!good) co_return;
  }
  filesystem_->release(descriptor.handle);
  --working_;
}

Task<bool> SharedProgram::step(Descriptor* descriptor) {
  if (role_ == Role::Reader) {
    co_await sleep_for(env_.loop, std::chrono::milliseconds(random_.between(30, 120)));
    co_return co_await read(descriptor);
  }
  if (env_.loop.now() % kClosedEvery < kClosedFor) co_return co_await reopen(descriptor);
  const std::uint64_t what = random_.below(8);
  if (what == 0) co_return co_await settle(descriptor, random_.one_in(2));
  if (what == 1) co_return co_await read(descriptor);
  if (what == 2) co_return co_await write_synced(descriptor);
  co_await until_together();
  const bool written = co_await write(descriptor, false);
  if (!written || !random_.one_in(3)) co_return written;
  co_return co_await settle(descriptor, random_.one_in(4));
}

Task<bool> SharedProgram::reopen(Descriptor* descriptor) {
  const bool settled = co_await settle(descriptor, false);
  if (!settled) co_return false;
  filesystem_->release(descriptor->handle);
  const std::uint64_t told_before = losses_told_;
  doing_ = "having it closed";
  co_await sleep_for(env_.loop, kClosedFor + std::chrono::microseconds(random_.below(kApartMaxUs)));
  const bool is_open = co_await open(descriptor);
  // A descriptor does not hear of a loss that was told before it was opened.
  if (losses_told_ != told_before) descriptor->undurable.clear();
  co_return is_open;
}

Task<void> SharedProgram::until_together() {
  const Duration now = env_.loop.now();
  const Duration next = (now / kTogetherEvery + 1) * kTogetherEvery;
  co_await sleep_for(env_.loop, next - now + std::chrono::microseconds(random_.below(kApartMaxUs)));
}

/// As a database does, until the others write too and beyond: each write is followed by an fsync.
Task<bool> SharedProgram::write_synced(Descriptor* descriptor) {
  for (std::uint64_t left = random_.between(2, 40); left > 0; --left) {
    const bool written = co_await write(descriptor, true);
    if (!written || descriptor->unsettled.empty()) co_return written;
    const bool settled = co_await settle(descriptor, true);
    if (!settled) co_return false;
  }
  co_return true;
}

Task<bool> SharedProgram::write(Descriptor* descriptor, bool aligned) {
  SharedModel& model = *journal_.shared.model;
  // Most within one block, many of them at the same places.
  const std::uint64_t most = random_.one_in(3) ? 3 * kBlockSizeDefault : 200;
  std::uint64_t size = random_.between(8, most);
  if (aligned) size = random_.between(1, 3) * kBlockSizeDefault;
  std::uint64_t offset = random_.below(Journal::Shared::kSize - size);
  if (random_.one_in(3)) offset = offset / 128 * 128;
  if (aligned) offset = offset / kBlockSizeDefault * kBlockSizeDefault;
  std::string bytes = any_bytes(random_, size);
  doing_ = fmt::format("writing {}+{}", offset, size);
  Buffer data = Buffer::copy_of(bytes_of(bytes));
  client::PreparedWrite prepared =
      client::prepare_write(offset, std::move(data), client::block_size_of(descriptor->handle));
  const SharedModel::Write write = model.begin(number_, offset, std::move(bytes));
  const Result<std::uint32_t> written = co_await filesystem_->write(descriptor->handle, std::move(prepared));
  if (!written.ok()) co_return failed(descriptor, "write", written.error());
  model.taken(write);
  descriptor->unsettled.push_back(write);
  ++journal_.shared.writes;
  co_return true;
}

Task<bool> SharedProgram::settle(Descriptor* descriptor, bool durable) {
  doing_ = durable ? "syncing" : "flushing";
  const std::vector<SharedModel::Write> before = descriptor->unsettled;
  std::vector<SharedModel::Write> undurable = descriptor->undurable;
  undurable.insert(undurable.end(), before.begin(), before.end());
  SharedModel& model = *journal_.shared.model;
  const Time begun = env_.loop.now();
  Result<void> done;
  if (durable)
    done = co_await filesystem_->fsync(descriptor->handle, random_.one_in(2));
  else
    done = co_await filesystem_->flush(descriptor->handle);
  const bool is_repeated = durable && std::exchange(descriptor->close_errors, {}).contains(done.code());
  if (!done.ok() && !durable) descriptor->close_errors.insert(done.code());
  if (durable && !journal_.has_shared_lost_all_copies(descriptor->synced_at) &&
      journal_.excuse_lost_index(done.code(), journal_.shared.ranges(), descriptor->synced_at)) {
    descriptor->synced_at = env_.loop.now();
    co_return true;
  }
  if (!done.ok()) co_return failed(descriptor, durable ? "fsync" : "flush", done.error(), is_repeated);
  for (const SharedModel::Write write : durable ? undurable : before)
    durable ? model.make_durable(write) : model.settle(write);
  descriptor->unsettled.clear();
  descriptor->settled_at = begun;
  if (durable) descriptor->synced_at = begun;
  descriptor->undurable = durable ? std::vector<SharedModel::Write>() : std::move(undurable);
  co_return true;
}

Task<bool> SharedProgram::read(Descriptor* descriptor) {
  doing_ = "reading";
  const Time begun = env_.loop.now();
  SharedModel& model = *journal_.shared.model;
  // What was there at the open is to be seen; bytes may have been fetched with it.
  const SharedModel::Moment since = model.now();
  const Result<client::Opened> opened = co_await filesystem_->open(journal_.shared.inode, client::OpenFlags());
  if (!opened.ok()) co_return failed(descriptor, "open", opened.error());
  if (!opened->keep_cache) pages_.reset();
  Result<Buffer> bytes = pages_.value_or(Buffer());
  if (pages_)
    ++journal_.shared.kept_reads;
  else
    bytes = co_await filesystem_->read(opened->handle, 0, Journal::Shared::kSize);
  filesystem_->release(opened->handle);
  if (journal_.excuse_away_copy(bytes.code(), journal_.shared.ranges(), begun)) co_return true;
  if (!bytes.ok()) {
    journal_.fail(fmt::format("sharer {} cannot read: {}", number_, bytes.error().message));
    co_return false;
  }
  if (mount_.keep_pages) pages_ = *bytes;
  if (const auto wrong = model.check(text_of(*bytes), since, number_))
    journal_.fail(fmt::format("sharer {} read {}", number_, *wrong));
  ++journal_.shared.reads;
  co_return journal_.failure.empty();
}

Task<bool> check_shared_file(Env& env, client::Filesystem* filesystem, Journal& journal) {
  constexpr SharedModel::Mount kNobody = 0;
  for (int i = 0; i < 2; ++i) {
    const SharedModel::Moment since = journal.shared.model->now();
    const Result<client::Opened> opened = co_await filesystem->open(journal.shared.inode, client::OpenFlags());
    if (!opened.ok()) {
      journal.fail("the shared file cannot be opened: " + opened.error().message);
      co_return false;
    }
    const Result<Buffer> bytes = co_await filesystem->read(opened->handle, 0, Journal::Shared::kSize);
    filesystem->release(opened->handle);
    if (journal.excuse_away_copy(bytes.code(), journal.shared.ranges(), env.loop.now())) co_return true;
    std::optional<std::string> wrong;
    if (bytes.ok())
      wrong = journal.shared.model->check(text_of(*bytes), since, kNobody);
    else
      wrong = bytes.error().message;
    if (wrong) journal.fail("the last audit of the shared file: " + *wrong);
    if (wrong) co_return false;
    co_await sleep_for(env.loop, 1s);
  }
  co_return true;
}

/// Answers whether to go on.
bool SharedProgram::failed(Descriptor* descriptor, const char* what, const Error& error, bool is_repeated) {
  // specification/faults.md: a descriptor "gets the error at its next write, fsync or close".
  const bool is_io = error.code == ErrorCode::Io && std::string_view(what) != "open";
  // The descriptors of a mount hear of each other's losses, so any of the file's eight blocks may be meant.
  const Ranges ranges = journal_.shared.ranges();
  const Time since = descriptor->settled_at;
  // specification/faults.md: "A mount loses its session, and another mount truncates a file in the meantime. A mount
  // also truncates a file when its write meets a full disk."
  const bool was_fenced =
      journal_.was_holder_full(ranges, since) && journal_.count_fenced(mount_.client_name) > descriptor->fenced_before;
  if (journal_.excuse_no_space(error.code, ranges, since) ||
      journal_.excuse(is_io && journal_.has_shared_lost_all_copies(descriptor->synced_at),
                      "fsync says EIO after all holders of a block lost power") ||
      journal_.excuse(is_io && was_fenced, "EIO after a session lapsed while another one met a full disk") ||
      journal_.excuse_away_copy(error.code, ranges, since)) {
    descriptor->unsettled.clear();
    descriptor->undurable.clear();
    ++losses_told_;
    return true;
  }
  // specification/faults.md: "After a close has reported a loss, the next fsync [...] reports the loss again".
  if (journal_.excuse(is_repeated, "fsync repeats the loss that a close has reported")) return true;
  journal_.fail(fmt::format("sharer {}: {} failed: {} ({})", number_, what, to_string(error.code), error.message));
  return false;
}

}  // namespace mendfs::sim
