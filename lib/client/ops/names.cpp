#include "client/ops/names.h"

#include <sys/stat.h>

#include <algorithm>

#include "base/name_size.h"
#include "base/page_size.h"
#include "client/base/errors.h"
#include "env/addresses.h"
#include "protocol/meta/known_rename.h"
#include "protocol/meta/mode.h"
#include "protocol/meta/mount_xattr.h"

namespace mendfs::client {

using namespace protocol;

namespace {

/// A directory is read whole for the sake of its names up to this many pages.
constexpr std::size_t kWholePagesMax = 16;

/// Whether this mount knows that the inode has no such extended attribute. The kernel looks for a program's
/// capabilities before each write, which waits for no metaserver, and for ACLs with each file that is not the user's.
bool is_known_to_lack(MetaCache& cache, const Inodes& inodes, InodeNumber inode, const std::string& xattr) {
  const std::uint32_t mark = mark_of(xattr);
  if (mark == 0) return false;
  if (const std::optional<Attributes> known = cache.attributes(inode)) return (known->mode & mark) == 0;
  const File file = inodes.find(inode);
  return file != nullptr && !Inodes::is_behind(*file) && (file->attributes().mode & mark) == 0;
}

Task<Result<void>> report_all_closed(Reporter* reporter) {
  co_await reporter->report_closed();
  co_return Result<void>{};
}

}  // namespace

Task<Result<Attributes>> Names::lookup(InodeNumber parent, std::string name) {
  if (name.size() > kNameSizeMax) co_return name_too_long();
  // Who has a file handle (NFS, open_by_handle_at) asks for these, of files too.
  if (name == ".") co_return co_await inodes_.get_attributes(parent);
  const std::optional<InodeNumber> known = name == ".." ? std::nullopt : cache_.find(parent, name);
  const std::optional<Attributes> attributes = known ? cache_.attributes(*known) : std::nullopt;
  // No listing has a ".snap", and no change of a directory tells that it comes or goes.
  const bool is_missing = known == InodeNumber{0} && name != kSnapshotsName;
  // What has no link is under no name any more, whatever is still to be heard of that.
  const bool is_there = attributes && attributes->link_count > 0;
  cache_.count_look(is_missing || is_there);
  if (is_missing) co_return Error{ErrorCode::NotFound, "no such name"};
  if (is_there) {
    inodes_.record_name(*known, std::move(name));
    co_return inodes_.view(*attributes, 0);  // news only if they are newer than what is known
  }
  if (cache_.is_worth_reading(parent) && being_read_.insert(parent).second) background_.spawn(read_whole(parent));
  LookupRequest request;
  request.parent = parent;
  request.name = name;
  MENDFS_CO_TRY(const auto answer, co_await meta_.call(std::move(request), parent));
  cache_.learn(answer.reply, answer.as_of);
  if (!is_snapshots_directory(answer.reply.inode)) cache_.learn_name(parent, name, answer.reply.inode, answer.as_of);
  cache_.learn_alone(parent, answer.is_alone, answer.as_of);
  inodes_.record_name(answer.reply.inode, std::move(name));
  co_return inodes_.view(answer.reply, answer.change.epoch);
}

Task<Result<Attributes>> Names::make(MakeRequest request) {
  MENDFS_CO_TRY_VOID(check_writable(options_));
  request.open_for_write = false;
  MENDFS_CO_TRY(const auto answer, co_await make_inode(std::move(request)));
  co_return answer.reply;
}

Task<Result<Answered<MakeRequest>>> Names::make_inode(MakeRequest request) {
  std::string name = request.name;
  const InodeNumber parent = request.parent;
  auto answer = co_await meta_.call(std::move(request));
  if (answer.code() == ErrorCode::Exists) cache_.learn_that_it_exists(parent, name);
  if (!answer) co_return answer.error();
  cache_.learn_alone(parent, answer->is_alone, answer->as_of);
  inodes_.record_name(answer->reply.inode, std::move(name));
  if (S_ISDIR(answer->reply.mode)) cache_.learn_new_directory(answer->reply.inode, answer->as_of);
  co_return std::move(*answer);
}

template <class Request>
Task<Result<void>> Names::change_directory(Request request) {
  MENDFS_CO_TRY_VOID(check_writable(options_));
  MENDFS_CO_TRY_VOID(co_await meta_.call(std::move(request)));
  writer_.expect_space();
  co_return Result<void>{};
}

Task<Result<void>> Names::remove(RemoveRequest request) { return change_directory(std::move(request)); }

Task<Result<Attributes>> Names::link(LinkRequest request) {
  MENDFS_CO_TRY_VOID(check_writable(options_));
  const InodeNumber parent = request.parent;
  const std::string name = request.name;
  auto answer = co_await meta_.call(std::move(request));
  if (answer.code() == ErrorCode::Exists) cache_.learn_that_it_exists(parent, name);
  if (!answer) co_return answer.error();
  cache_.learn_alone(parent, answer->is_alone, answer->as_of);
  co_return inodes_.view(answer->reply, answer->change.epoch);
}

Task<Result<void>> Names::rename(RenameRequest request) {
  if (!request.no_replace && !request.exchange) MENDFS_CO_TRY_VOID(co_await protect_source(&request));
  // The kernel moves what it has under the name. If that is not what the metaserver moves, it has to look again.
  const std::optional<InodeNumber> kept = cache_.kept_name(request.parent, request.name);
  if (!kept) co_return Error{ErrorCode::StaleHandle, "another mount has just changed the name"};
  if (*kept == 0) co_return co_await change_directory(std::move(request));
  const NameState name{request.parent, request.name, *kept};
  KnownRenameRequest known;
  static_cast<RenameRequest&>(known) = std::move(request);
  known.source = *kept;
  const Result<void> renamed = co_await change_directory(std::move(known));
  if (renamed.code() == ErrorCode::StaleHandle) cache_.drop_name(name);
  co_return renamed;
}

/// Before a file takes another one's place: one copy of each of its blocks is durable, so that a power cut leaves the
/// old content or the new, not neither.
Task<Result<void>> Names::protect_source(const RenameRequest* request) {
  if (!may_be_unsynced(request->parent, request->name)) co_return Result<void>{};
  const Result<Attributes> target = co_await lookup(request->new_parent, request->new_name);
  if (!target) co_return target.code() == ErrorCode::NotFound ? Result<void>{} : target.error();
  const Result<Attributes> source = co_await lookup(request->parent, request->name);
  if (!source) co_return source.code() == ErrorCode::NotFound ? Result<void>{} : source.error();
  const File file = inodes_.find(source->inode);
  if (file == nullptr) co_return Result<void>{};
  co_await writer_.until_all_done(file);
  co_return co_await syncer_.sync_one_copy(file);
}

/// Asks nobody.
bool Names::may_be_unsynced(InodeNumber parent, const std::string& name) {
  const auto is_unsynced = [](const File& file) { return !file->unsynced().empty() || file->writes().has_queued(); };
  // First: thousands of files may have been closed a moment ago.
  if (const std::optional<InodeNumber> inode = cache_.find(parent, name)) {
    const File file = inodes_.find(*inode);
    return file != nullptr && is_unsynced(file);
  }
  const auto& files = inodes_.open_files();
  return std::any_of(files.begin(), files.end(), [&](const auto& entry) { return is_unsynced(entry.second); });
}

Task<Result<ReadDirectoryReply>> Names::read_directory(InodeNumber inode, std::uint64_t cookie, std::uint32_t count_max,
                                                       ListForm form) {
  count_max = std::min(count_max, page_size(kDirectoryPageMax));
  std::optional<ReadDirectoryReply> known;
  if (form != ListForm::Fresh) known = cache_.find_page(inode, cookie, count_max, form);
  if (known) {
    if (form == ListForm::NamesWithAttributes)
      for (Dentry& entry : known->entries) entry.attributes = inodes_.view(entry.attributes, 0);
    co_return std::move(*known);
  }
  ReadDirectoryRequest request;
  request.inode = inode;
  request.cookie = cookie;
  request.count_max = count_max;
  MENDFS_CO_TRY(auto answer, co_await meta_.call(std::move(request), inode));
  cache_.learn_page(inode, cookie, answer.reply, answer.as_of);
  cache_.learn_alone(inode, answer.is_alone, answer.as_of);
  for (Dentry& entry : answer.reply.entries) entry.attributes = inodes_.view(entry.attributes, answer.change.epoch);
  co_return std::move(answer.reply);
}

Task<Result<ChangedNamesRequest::Answer>> Names::changed_names(InodeNumber inode, FeedPosition since) {
  ChangedNamesRequest request;
  request.inode = inode;
  request.since = since;
  MENDFS_CO_TRY(auto answer, co_await meta_.call(request, inode));
  co_return std::move(answer.reply);
}

/// Up to kWholePagesMax pages of a directory, for the cache alone. Requires: it is marked as being read.
Task<void> Names::read_whole(InodeNumber directory) {
  std::uint64_t cookie = 0;
  for (std::size_t i = 0; i < kWholePagesMax; ++i) {
    const Result<ReadDirectoryReply> page =
        co_await read_directory(directory, cookie, kDirectoryPageMax, ListForm::NamesWithAttributes);
    if (!page || page->end || page->entries.empty()) break;
    cookie = page->entries.back().cookie;
  }
  being_read_.erase(directory);
}

Task<Result<std::string>> Names::read_link(InodeNumber inode) {
  ReadLinkRequest request;
  request.inode = inode;
  MENDFS_CO_TRY(auto answer, co_await meta_.call(std::move(request), inode));
  co_return std::move(answer.reply.target);
}

Task<Result<std::string>> Names::get_xattr(InodeNumber inode, std::string name) {
  if (name == protocol::kMetaserverXattr) co_return to_string(meta_.metaservers());
  if (is_known_to_lack(cache_, inodes_, inode, name))
    co_return Error{ErrorCode::NoAttribute, "no such extended attribute"};
  GetXattrRequest request;
  request.inode = inode;
  request.name = std::move(name);
  MENDFS_CO_TRY(auto answer, co_await meta_.call(std::move(request), inode));
  co_return std::move(answer.reply.value);
}

Task<Result<std::vector<std::string>>> Names::list_xattrs(InodeNumber inode) {
  ListXattrRequest request;
  request.inode = inode;
  MENDFS_CO_TRY(auto answer, co_await meta_.call(std::move(request), inode));
  co_return std::move(answer.reply.names);
}

template <class Request>
Task<Result<void>> Names::change_xattr(Request request) {
  MENDFS_CO_TRY_VOID(check_writable(options_));
  const InodeNumber inode = request.inode;
  MENDFS_CO_TRY_VOID(co_await meta_.call(std::move(request), inode));
  if (const File file = inodes_.find(inode)) {
    // An ACL is seen in the mode, and who writes has to know of capabilities.
    MENDFS_CO_TRY_VOID(co_await inodes_.refresh_uncut(file));
  }
  co_return Result<void>{};
}

Task<Result<void>> Names::set_xattr(SetXattrRequest request) { return change_xattr(std::move(request)); }

Task<Result<void>> Names::remove_xattr(InodeNumber inode, std::string name) {
  RemoveXattrRequest request;
  request.inode = inode;
  request.name = std::move(name);
  return change_xattr(std::move(request));
}

Task<Result<StatFsReply>> Names::statfs(InodeNumber at) {
  // A quota shows what is used to the byte.
  if (at != 0 && !inodes_.rooms.unreported().empty()) co_await report_closed();
  StatFsRequest request;
  request.at = at;
  MENDFS_CO_TRY(const auto answer, co_await meta_.call(request));
  co_return answer.reply;
}

/// It goes on if whoever asks gives up.
Task<void> Names::report_closed() {
  Task<Result<void>> work = report_all_closed(&reporter_);
  (void)co_await background_.run(std::move(work));
}

Task<Result<FolderReply>> Names::ask_folder(FolderRequest request, Time now) {
  if (!request.only_reads()) MENDFS_CO_TRY_VOID(check_writable(options_));
  request.client = options_.client_name;
  co_await report_closed();
  const bool only_reads = request.only_reads();
  Task<Result<Answered<FolderRequest>>> call =
      only_reads ? meta_.call(std::move(request)) : meta_.try_call(std::move(request), now + kFolderChangeWaitMax);
  MENDFS_CO_TRY(auto answer, co_await std::move(call));
  if (!only_reads) writer_.expect_space();
  co_return std::move(answer.reply);
}

}  // namespace mendfs::client
