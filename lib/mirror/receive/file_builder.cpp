#include "mirror/receive/file_builder.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "env/future.h"
#include "mirror/base/read_file.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::mirror {
namespace {

/// A new leader refuses clones until each mount has spoken, or has lost its session.
constexpr Duration kCloneWaitMax = 6 * timing::kSessionLease;
constexpr Duration kCloneAgainAfter = std::chrono::milliseconds(500);

client::OpenFlags flags_to_write() {
  client::OpenFlags flags;
  flags.write = true;
  return flags;
}

}  // namespace

Task<Result<void>> make_way(Folder& folder, Purpose purpose, Replaced replaced) {
  if (purpose == Purpose::Receive) return remove_replaced(folder, std::move(replaced));
  return remove_tree(folder, replaced.parent, std::move(replaced.name), std::move(replaced.live), Removal::ToTrash);
}

void FileBuilder::close() {
  if (handle_) files().release(*std::exchange(handle_, std::nullopt));
}

Task<Result<void>> FileBuilder::begin() {
  const std::string& name = entry_.place.name;
  MENDFS_CO_TRY(live_, co_await find_name(files(), site_.is_empty ? 0 : site_.directory, name));
  MENDFS_CO_TRY(before_, co_await find_name(files(), site_.base_directory, name));
  base_ = before_;
  if (entry_.from) {
    MENDFS_CO_TRY(base_, co_await find_below(files(), site_.base_top, *entry_.from));
  }
  MENDFS_CO_TRY(MaybeFile linked,
                co_await find_name(files(), entry_.link == 0 ? 0 : site_.links, std::to_string(entry_.link)));
  if (linked) {
    is_linked_ = true;
    const std::uint64_t size = entry_.state.size;
    co_return co_await put(entry_.state, std::move(linked), true, size);
  }
  const bool is_same = entry_.bytes == Entry::Bytes::Same;
  const bool has_base = base_ && !site_.is_base_lacking && state_of(*base_).size >= entry_.keep &&
                        (base_->attributes.mode & S_IFMT) == (entry_.state.mode & S_IFMT);
  if (entry_.bytes == Entry::Bytes::OfLinked)
    lack_ = Lack::Unreadable;
  else if ((is_same || entry_.keep > 0) && !has_base)
    lack_ = Lack::NoBase;
  if (lack_ != Lack::None) co_return Result<void>();
  if (entry_.resumed_at > 0) co_return co_await go_on();
  const Result<void> made = co_await put(entry_.state, base_, is_same, entry_.keep);
  // The base is damaged here. The next run sends the file whole.
  if (made.code() == ErrorCode::Io) lack_ = Lack::NoBase;
  co_return lack_ == Lack::None ? made : Result<void>();
}

Task<Result<void>> FileBuilder::go_on() {
  if (!live_ || !S_ISREG(live_->attributes.mode))
    co_return Error{ErrorCode::Busy, "it was removed meanwhile: try again"};
  MENDFS_CO_TRY(const client::Opened opened, co_await files().open_found(live_->origin, flags_to_write()));
  handle_ = opened.handle;
  inode_ = live_->origin;
  present_ = state_of(*live_);
  after_ = entry_.state;
  live_.reset();
  co_return Result<void>();
}

Task<Result<void>> FileBuilder::clear_name() {
  close();
  const std::string& name = entry_.place.name;
  if (std::exchange(inode_, 0) != 0)
    co_return co_await remove_name(files(), site_.directory, name, false, Removal::Final);
  if (!live_) co_return Result<void>();
  Replaced replaced{site_.directory, name, std::exchange(live_, std::nullopt), before_};
  replaced.own.push_back(entry_.state);
  for (const MaybeFile* older : {&base_, &before_})
    if (*older) replaced.own.push_back(state_of(**older));
  co_return co_await make_way(folder_, site_.purpose, std::move(replaced));
}

Task<Result<void>> FileBuilder::put(FileState state, MaybeFile from, bool is_same, std::uint64_t keep) {
  after_ = state;
  if (is_same && live_ && (is_linked_ ? live_->origin == from->origin : have_same_bytes(*live_, *from))) {
    inode_ = live_->origin;
    // Its first name has set the state, unless a restore took that. To set it again would hide a write since.
    const bool is_old = before_ && have_same_bytes(*live_, *before_);
    const bool lacks_state = is_unfinished(live_->attributes) && live_->attributes.mtime_set_at == 0;
    present_ = is_linked_ && !is_old && !lacks_state ? std::move(state) : state_of(*live_);
    if ((!is_linked_ || is_old) && site_.purpose != Purpose::RollBack) guarded_ = std::move(live_);
    live_.reset();
    co_return Result<void>();
  }
  MENDFS_CO_TRY_VOID(co_await clear_name());
  if (is_same && (entry_.link != 0 || from->attributes.link_count > 1)) {
    MENDFS_CO_TRY(const bool has_linked, co_await link_original(*from, state));
    if (has_linked) co_return Result<void>();
  }
  MENDFS_CO_TRY_VOID(co_await make(std::move(state)));
  if (keep == 0) co_return Result<void>();
  co_return co_await fill_from(std::move(*from), keep);
}

/// Its other names may not be in the stream, as when the folder of this one was renamed.
Task<Result<bool>> FileBuilder::link_original(SeenFile from, FileState state) {
  if (!is_linked_) {
    const Result<SeenFile> original = co_await see_inode(files(), from.origin);
    if (original.code() == ErrorCode::StaleHandle) co_return false;
    if (!original.ok()) co_return original.error();
    if (!have_same_bytes(*original, from) || state_of(*original) != state) co_return false;
  }
  const Result<void> linked = co_await link_as(files(), from.origin, site_.directory, entry_.place.name);
  const ErrorCode code = linked.code();
  if (code == ErrorCode::NotFound || code == ErrorCode::StaleHandle || code == ErrorCode::CrossDevice ||
      code == ErrorCode::TooManyLinks)
    co_return false;
  if (!linked.ok()) co_return linked.error();
  inode_ = from.origin;
  present_ = std::move(state);
  co_return true;
}

Task<Result<void>> FileBuilder::make(FileState state) {
  protocol::MakeRequest request = make_request(site_.directory, entry_.place.name, state);
  SeenFile made;
  if (state.size > 0) {
    MENDFS_CO_TRY(client::Opened opened, co_await files().create(std::move(request), flags_to_write()));
    handle_ = opened.handle;
    made.attributes = std::move(opened.attributes);
  } else {
    MENDFS_CO_TRY(made.attributes, co_await files().make(std::move(request)));
  }
  inode_ = made.attributes.inode;
  if ((made.attributes.mode & protocol::kHasAccessAcl) != 0) {
    MENDFS_CO_TRY(made, co_await see_inode(files(), inode_));
  }
  present_ = state_of(made);
  co_return Result<void>();
}

Task<Result<bool>> FileBuilder::clone(client::HandleId source) {
  MENDFS_CO_TRY(const Uuid offer, files().offer(source));
  for (const Time end = folder_.loop().now() + kCloneWaitMax;; co_await sleep_for(folder_.loop(), kCloneAgainAfter)) {
    Result<void> cloned = co_await files().clone(offer, *handle_, protocol::CloneUse::NextVersion);
    if (cloned.code() == ErrorCode::InvalidArgument && site_.purpose == Purpose::RollBack) {
      cloned = co_await files().clone(offer, *handle_, protocol::CloneUse::Rollback);
      has_other_setting_ = cloned.ok();
    }
    if (cloned.code() == ErrorCode::OverQuota) co_return cloned.error();
    if (cloned.code() != ErrorCode::Busy) co_return cloned.ok();
    if (folder_.loop().now() >= end) co_return Error{ErrorCode::Unavailable, cloned.error().message};
  }
}

Task<Result<void>> FileBuilder::fill_from(SeenFile from, std::uint64_t keep) {
  ReadFile source(folder_.loop(), files(), from.attributes);
  MENDFS_CO_TRY(const client::HandleId open, co_await source.handle());
  MENDFS_CO_TRY(const bool is_cloned, co_await clone(open));
  present_.size = is_cloned ? from.attributes.size : 0;
  while (present_.size < keep) {
    const client::FilePlace next_from{open, present_.size};
    const client::FilePlace next_to{*handle_, present_.size};
    MENDFS_CO_TRY(const std::uint64_t size, co_await files().copy(next_from, next_to, keep - present_.size));
    if (size == 0) co_return Error{ErrorCode::Internal, "a file is shorter than its size"};
    present_.size += size;
    copied_size_ += size;
  }
  co_return co_await resize(keep);
}

Task<Result<void>> FileBuilder::resize(std::uint64_t size) {
  if (std::exchange(present_.size, size) == size) co_return Result<void>();
  protocol::SetAttributesRequest request;
  request.inode = inode_;
  request.size = size;
  MENDFS_CO_TRY_VOID(co_await files().set_attributes(request, handle_));
  co_return Result<void>();
}

Task<Result<void>> FileBuilder::add(Record piece) {
  if (is_linked_ || lack_ != Lack::None) co_return Result<void>();
  if (const Data* const data = std::get_if<Data>(&piece)) {
    client::PreparedWrite prepared =
        client::prepare_write(data->offset, Buffer::copy_of(bytes_of(data->bytes)), client::block_size_of(*handle_));
    present_.size = std::max(present_.size, data->offset + data->bytes.size());
    MENDFS_CO_TRY_VOID(co_await files().write(*handle_, std::move(prepared)));
  } else if (const Hole* const hole = std::get_if<Hole>(&piece)) {
    MENDFS_CO_TRY_VOID(co_await files().allocate(*handle_, client::AllocateMode::PunchHole, hole->offset, hole->size));
  } else {
    lack_ = Lack::Unreadable;
  }
  co_return Result<void>();
}

Task<Result<void>> FileBuilder::put_older_version() {
  if (inode_ != 0) MENDFS_CO_TRY_VOID(co_await clear_name());
  const MaybeFile older = base_ ? base_ : before_;
  if (older && as_directory(older) == 0) {
    const FileState state = state_of(*older);
    // At the source, this name has left the others. The stream may change the file under one of them.
    const bool has_left = entry_.link == 0 && older->attributes.link_count > 1;
    const Result<void> made = co_await put(state, older, !has_left, state.size);
    if (made.ok()) co_return co_await complete();
    if (made.code() != ErrorCode::Io) co_return made;
  }
  after_.reset();
  co_return co_await clear_name();
}

Task<Result<void>> FileBuilder::end_writing() {
  MENDFS_CO_TRY_VOID(co_await resize(after_->size));
  MENDFS_CO_TRY_VOID(co_await files().flush(*handle_));
  // After a power cut, the other names are linked to it without a look at its bytes.
  if (entry_.link != 0) MENDFS_CO_TRY_VOID(co_await files().fsync(*handle_, false));
  if (entry_.link == 0 && !gets_mode_early(*after_)) co_return Result<void>();
  // A dead writer's file keeps its mtime only if that was its last change. Else the next run takes it for another's.
  close();
  MENDFS_CO_TRY(SeenFile file, co_await see_inode(files(), inode_));
  MENDFS_CO_TRY_VOID(co_await see_when_closed(folder_, std::move(file)));
  co_return Result<void>();
}

Task<Result<void>> FileBuilder::complete() {
  if (!handle_ && present_ == *after_) co_return Result<void>();
  if (handle_) MENDFS_CO_TRY_VOID(co_await end_writing());
  MENDFS_CO_TRY_VOID(co_await set_state(files(), inode_, present_, *after_));
  if (!guarded_) co_return Result<void>();
  // The mtime that was just set would hide a write from the last check of the tree.
  co_return co_await check_unwritten(folder_, std::move(*guarded_));
}

Task<Result<void>> FileBuilder::finish() {
  if (lack_ != Lack::None) co_return co_await put_older_version();
  MENDFS_CO_TRY_VOID(co_await complete());
  if (entry_.link == 0 || is_linked_) co_return Result<void>();
  const Result<void> linked = co_await link_as(files(), inode_, site_.links, std::to_string(entry_.link));
  co_return linked.code() == ErrorCode::TooManyLinks ? Result<void>() : linked;
}

}  // namespace mendfs::mirror
