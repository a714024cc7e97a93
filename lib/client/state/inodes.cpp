#include "client/state/inodes.h"

#include <algorithm>
#include <utility>

namespace mendfs::client {
namespace {

constexpr std::size_t kNamesMax = 4096;

}  // namespace

File Inodes::find(InodeNumber inode) const {
  const auto found = files_.find(inode);
  return found == files_.end() ? nullptr : found->second;
}

File Inodes::open(const protocol::Attributes& attributes, std::uint64_t epoch) {
  File file = find(attributes.inode);
  if (file != nullptr) {
    file->learn(attributes, epoch);
    return file;
  }
  file = std::make_shared<OpenFile>(loop_, attributes, epoch, meta_.session());
  file->first_ctime_ = attributes.ctime;
  files_.emplace(attributes.inode, file);
  return file;
}

void Inodes::inherit(const FileNote& note) {
  const File file = std::make_shared<OpenFile>(loop_, note);
  file->ledger_ = ledger;
  files_.emplace(file->inode, file);
}

protocol::Attributes Inodes::view(const protocol::Attributes& attributes, std::uint64_t epoch) {
  const File file = find(attributes.inode);
  if (file != nullptr) file->learn(attributes, epoch);
  protocol::Attributes seen = file != nullptr ? file->view() : attributes;
  untold_reads.show_in(&seen);
  return seen;
}

Task<Result<protocol::Attributes>> Inodes::get_attributes(InodeNumber inode) {
  const std::optional<protocol::Attributes> known = cache_.attributes(inode);
  cache_.count_look(known.has_value());
  if (known) co_return view(*known, 0);
  protocol::GetAttributesRequest request;
  request.inode = inode;
  MENDFS_CO_TRY(const auto answer, co_await meta_.call(std::move(request), inode));
  cache_.learn(answer.reply, answer.as_of);
  co_return view(answer.reply, answer.change.epoch);
}

Task<Result<void>> Inodes::refresh(File file) {
  protocol::GetAttributesRequest request;
  request.inode = file->inode;
  auto answer = co_await meta_.call(std::move(request), file->inode);
  if (!answer) {
    if (answer.code() == ErrorCode::NotFound || answer.code() == ErrorCode::StaleHandle)
      co_return Error{ErrorCode::StaleHandle, "the file is gone"};
    co_return answer.error();
  }
  cache_.learn(answer->reply, answer->as_of);
  file->learn(answer->reply, answer->change.epoch);
  co_return Result<void>{};
}

Task<Result<void>> Inodes::refresh_uncut(File file) {
  const Mutex::Lock lock = co_await file->metadata.lock();
  const Result<void> refreshed = co_await refresh(file);
  co_return refreshed;
}

Task<Result<void>> Inodes::look_for_freeze(File file) {
  const std::uint64_t freeze = meta_.newest_freeze();
  const Result<void> refreshed = co_await refresh_uncut(file);
  if (refreshed || refreshed.code() == ErrorCode::StaleHandle) record_freeze(*file, freeze);
  co_return refreshed;
}

Task<Result<void>> Inodes::catch_up(File file) {
  const std::uint64_t heard = file->changes_heard_;
  if (file->changes_known_ >= heard) co_return Result<void>{};
  MENDFS_CO_TRY_VOID(co_await get_attributes(file->inode));
  // What is heard meanwhile is for the next to ask.
  file->changes_known_ = std::max(file->changes_known_, heard);
  co_return Result<void>{};
}

void Inodes::hear_of(const protocol::ChangesRequest::Answer& changes) {
  if (changes.unknown)
    for (const auto& [inode, file] : files_) ++file->changes_heard_;
  for (const InodeNumber inode : changes.inodes)
    if (const File file = find(inode)) ++file->changes_heard_;
  if (changes.unknown)
    for (auto& [inode, news] : listeners_) news.has_changed = true;
  for (const InodeNumber inode : changes.inodes)
    for (auto [at, end] = listeners_.equal_range(inode); at != end; ++at) at->second.has_changed = true;
  for (auto [at, end] = listeners_.equal_range(Listener::kAny); at != end; ++at)
    at->second.changed.insert(at->second.changed.end(), changes.inodes.begin(), changes.inodes.end());
}

void Inodes::record_name(InodeNumber inode, std::string name) {
  if (names_.size() >= kNamesMax) names_.clear();
  names_[inode] = std::move(name);
}

std::string Inodes::name_of(InodeNumber inode) const {
  const auto name = names_.find(inode);
  return name == names_.end() ? std::string() : name->second;
}

}  // namespace mendfs::client
