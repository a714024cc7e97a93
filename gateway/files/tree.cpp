#include "gateway/files/tree.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <limits>
#include <set>
#include <tuple>
#include <utility>

#include "block/placement.h"
#include "gateway/files/account.h"
#include "gateway/files/upload.h"
#include "protocol/meta/common_folders.h"
#include "protocol/meta/mode.h"

namespace mendfs::gateway {
namespace {

constexpr std::uint32_t kUmask = 022;
/// A name can lead elsewhere between the look at it and the open; then the look is repeated.
constexpr int kOpenAttemptsMax = 3;

Error denied() { return {ErrorCode::AccessDenied, "the mode or ACL of a file or folder does not allow you that"}; }

protocol::RemoveRequest final_removal_of_folder(InodeNumber parent, const std::string& name) {
  protocol::RemoveRequest request;
  request.parent = parent;
  request.name = name;
  request.directory = request.is_final = true;
  return request;
}

Error no_folder() { return {ErrorCode::NotDirectory, "what it is to be in is no folder"}; }

/// Uploads have such names while they are under way, and are taken away under them.
Result<void> check_new_name(const Path& path) {
  if (path.empty() || !is_draft_name(path.back())) return {};
  return Error{ErrorCode::InvalidArgument, "names such as " + path.back() + " are for unfinished uploads"};
}

/// Each change costs the metaserver a step for each folder above it, and one request can make all these folders.
Result<void> check_new_depth(std::size_t name_count) {
  if (name_count <= kNewDepthMax + 1) return {};
  return Error{ErrorCode::NameTooLong, fmt::format("a new path leads through at most {} folders", kNewDepthMax)};
}

bool is_same_account(const Account& one, const Account& other) {
  const auto members = [](const Account& account) {
    return std::tie(account.name, account.secret_key, account.user.uid, account.user.groups, account.home,
                    account.is_admin, account.grant);
  };
  return members(one) == members(other);
}

/// A key for some buckets may make a missing one. If it could replace one, it would shed that one's quota.
Result<void> check_is_no_granted_bucket(const Grant& grant, const Path& path) {
  if (std::find(grant.within.begin(), grant.within.end(), path) == grant.within.end()) return {};
  return Error{ErrorCode::AccessDenied, "this key cannot delete, rename or replace its buckets"};
}

Result<void> check_is_file(const protocol::Attributes& inode) {
  if (S_ISREG(inode.mode)) return {};
  if (S_ISDIR(inode.mode)) return Error{ErrorCode::IsDirectory, "this is a folder"};
  if (S_ISLNK(inode.mode)) return Error{ErrorCode::AccessDenied, "this is a symbolic link, and none is followed"};
  return Error{ErrorCode::InvalidArgument, "this is neither a file nor a folder"};
}

}  // namespace

std::string to_string(const Path& path) {
  std::string text;
  for (const std::string& name : path) text.append("/").append(name);
  return text.empty() ? "/" : text;
}

Tree::Tree(Tree& other, const Account& account) : Tree(other, account.user, account.home) {
  account_ = std::make_shared<Account>(account);
}

const Grant& Tree::grant() const {
  static const Grant kEverything;
  return account_ ? account_->grant : kEverything;
}

Task<Result<bool>> Tree::is_current(const Account* account) {
  MENDFS_ASSERT(shared_->accounts != nullptr);
  const Result<Account> now = co_await shared_->accounts->find(account->access_key);
  if (now) co_return is_same_account(*now, *account);
  if (now.code() != ErrorCode::NotFound) co_return now.error();
  co_return false;
}

Task<Result<void>> Tree::check_account() {
  if (!account_) co_return Result<void>{};
  MENDFS_CO_TRY_VOID(grant().check_changes());
  MENDFS_CO_TRY(const bool is_unchanged, co_await is_current(account_.get()));
  if (!is_unchanged) co_return Error{ErrorCode::AccessDenied, "your key has ended while the request was under way"};
  co_return Result<void>{};
}

Task<Result<void>> Tree::check(protocol::Attributes inode, unsigned wanted) {
  if ((wanted & kMayWrite) != 0) MENDFS_CO_TRY_VOID(co_await check_account());
  std::string acl;
  if (!user_.is_root() && (inode.mode & protocol::kHasAccessAcl) != 0) {
    Result<std::string> value =
        co_await in_time(filesystem_.get_xattr(inode.inode, std::string(protocol::kAccessAclName)));
    // It may have been taken away just now.
    if (!value && value.code() != ErrorCode::NoAttribute) co_return value.error();
    if (value) acl = std::move(*value);
  }
  if (!may(user_, inode, acl, wanted)) co_return denied();
  co_return Result<void>{};
}

Task<Result<Tree::Reached>> Tree::walk(const Path* path) {
  if (!grant().shows(*path)) co_return grant().check_covers(*path).error();
  Reached reached;
  std::size_t depth = 0;
  MENDFS_CO_TRY(reached.last, co_await in_time(filesystem_.get_attributes(kRootInode)));
  for (const std::string& name : home_) {
    Result<protocol::Attributes> next = co_await in_time(filesystem_.lookup(reached.last.inode, name));
    if (next.code() == ErrorCode::NotFound || (next && !S_ISDIR(next->mode)))
      co_return Error{ErrorCode::NotFound, "the home folder is missing"};
    MENDFS_CO_TRY(reached.last, std::move(next));
    MENDFS_CO_TRY_VOID(grant().check_anchor(++depth, reached.last.inode));
  }
  for (protocol::CommonFolders common; reached.count < path->size(); ++reached.count) {
    if (S_ISLNK(reached.last.mode)) co_return check_is_file(reached.last).error();
    if (!S_ISDIR(reached.last.mode)) break;
    // As with a home, the modes of the folders above a share do not count.
    const bool is_above_share =
        grant().is_visitor && !grant().within.empty() && reached.count < grant().within.front().size();
    if (!is_above_share) MENDFS_CO_TRY_VOID(co_await check(reached.last, kMaySearch));
    Result<protocol::Attributes> next =
        co_await in_time(filesystem_.lookup(reached.last.inode, (*path)[reached.count]));
    if (next.code() == ErrorCode::NotFound) break;
    if (grant().is_visitor && depth >= grant().anchor_depth) common.enter(reached.last);
    MENDFS_CO_TRY(reached.last, std::move(next));
    MENDFS_CO_TRY_VOID(common.check_shared(reached.last));
    MENDFS_CO_TRY_VOID(grant().check_anchor(++depth, reached.last.inode));
  }
  co_return reached;
}

Task<Result<protocol::Attributes>> Tree::find(Path path) {
  MENDFS_CO_TRY(Reached reached, co_await walk(&path));
  if (reached.count == path.size()) co_return std::move(reached.last);
  path.resize(reached.count + 1);
  co_return Error{ErrorCode::NotFound, "there is no " + to_string(path)};
}

Task<Result<protocol::ReadDirectoryReply>> Tree::list(Path path, std::uint64_t cookie, std::uint32_t count_max) {
  MENDFS_CO_TRY(const protocol::Attributes directory, co_await find(path));
  if (!S_ISDIR(directory.mode)) co_return Error{ErrorCode::NotDirectory, "this is no folder"};
  MENDFS_CO_TRY_VOID(co_await check(directory, kMayRead | kMaySearch));
  path.emplace_back();
  // Callers take an empty page for the end.
  while (true) {
    MENDFS_CO_TRY(protocol::ReadDirectoryReply page,
                  co_await in_time(filesystem_.read_directory(directory.inode, cookie, count_max)));
    if (grant().shows_all() || page.entries.empty()) co_return page;
    cookie = page.entries.back().cookie;
    std::erase_if(page.entries, [&](const protocol::Dentry& entry) {
      path.back() = entry.name;
      return !grant().shows(path);
    });
    if (page.end || !page.entries.empty()) co_return page;
    co_await turn_for_long(loop_);
  }
}

Task<Result<protocol::Attributes>> Tree::find_open_directory(Path path) {
  MENDFS_CO_TRY(protocol::Attributes directory, co_await find(std::move(path)));
  if (!S_ISDIR(directory.mode)) co_return no_folder();
  MENDFS_CO_TRY_VOID(co_await check(directory, kMayWrite | kMaySearch));
  co_return directory;
}

Task<Result<Tree::Place>> Tree::find_changeable(Path path) {
  if (path.empty()) co_return Error{ErrorCode::NotPermitted, "the root folder stays as it is"};
  MENDFS_CO_TRY_VOID(grant().check_covers(path));
  MENDFS_CO_TRY_VOID(check_is_no_granted_bucket(grant(), path));
  Place place;
  place.name = std::move(path.back());
  path.pop_back();
  MENDFS_CO_TRY(place.directory, co_await find_open_directory(std::move(path)));
  Result<protocol::Attributes> now = co_await in_time(filesystem_.lookup(place.directory.inode, place.name));
  if (!now && now.code() != ErrorCode::NotFound) co_return now.error();
  if (now) place.now = std::move(*now);
  if (place.now && !may_take_name(user_, place.directory, *place.now)) co_return denied();
  co_return place;
}

Task<Result<Tree::Place>> Tree::place_for_file(Path path) {
  MENDFS_CO_TRY_VOID(check_new_name(path));
  const std::size_t name_count = path.size();
  Result<Place> found = co_await find_changeable(std::move(path));
  if (found ? !found->now : found.code() == ErrorCode::NotFound) MENDFS_CO_TRY_VOID(check_new_depth(name_count));
  MENDFS_CO_TRY(Place place, std::move(found));
  if (place.now) {
    MENDFS_CO_TRY_VOID(check_is_file(*place.now));
    MENDFS_CO_TRY_VOID(co_await check(*place.now, kMayWrite));
  }
  co_return place;
}

Task<Result<protocol::Attributes>> Tree::make_directory(Path path, Condition condition) {
  MENDFS_CO_TRY_VOID(check_new_depth(path.size()));
  MENDFS_CO_TRY_VOID(check_new_name(path));
  if (!check_is_no_granted_bucket(grant(), path)) {
    MENDFS_CO_TRY(const protocol::Attributes home, co_await find_open_directory(Path()));
    MENDFS_CO_TRY_VOID(condition.check(std::nullopt));
    co_return co_await make_directory_in(home.inode, path.front());
  }
  MENDFS_CO_TRY(const Place place, co_await find_changeable(std::move(path)));
  if (place.now) co_return Error{ErrorCode::Exists, "the name is taken"};
  MENDFS_CO_TRY_VOID(condition.check(std::nullopt));
  co_return co_await make_directory_in(place.directory.inode, place.name);
}

Task<Result<void>> Tree::make_directories(Path path, std::string mark) {
  MENDFS_CO_TRY(Reached reached, co_await walk(&path));
  for (std::size_t i = reached.count; i < path.size(); ++i) MENDFS_CO_TRY_VOID(check_new_name({path[i]}));
  if (reached.count < path.size()) MENDFS_CO_TRY_VOID(check_new_depth(path.size()));
  std::vector<protocol::RemoveRequest> undoing;
  for (std::size_t i = reached.count; i < path.size(); ++i) {
    if (!S_ISDIR(reached.last.mode)) co_return no_folder();
    MENDFS_CO_TRY_VOID(co_await check(reached.last, kMayWrite | kMaySearch));
    Result<protocol::Attributes> next = co_await make_directory_in(reached.last.inode, path[i]);
    if (next) undoing.push_back(final_removal_of_folder(reached.last.inode, path[i]));
    // They would fill the quota, and S3 does not list them.
    for (; next.code() == ErrorCode::OverQuota && !undoing.empty(); undoing.pop_back())
      (void)co_await in_time(filesystem_.remove(undoing.back()));
    if (next && !mark.empty()) MENDFS_CO_TRY_VOID(co_await set_xattr(next->inode, mark, ""));
    if (next.code() == ErrorCode::Exists) next = co_await in_time(filesystem_.lookup(reached.last.inode, path[i]));
    MENDFS_CO_TRY(reached.last, std::move(next));
  }
  co_return Result<void>{};
}

Task<Result<std::optional<protocol::Expected>>> Tree::check_condition(Condition condition,
                                                                      std::optional<protocol::Attributes> now) {
  std::optional<Validators> validators;
  if (now) validators = validators_of(*now);
  if (now && condition.names_version() && S_ISREG(now->mode)) {
    Result<OpenFile> file = co_await open_inode(now->inode);
    if (file.code() == ErrorCode::StaleHandle) co_return Error{ErrorCode::Stale, "the file has changed since"};
    if (!file) co_return file.error();
    now = file->attributes;
    validators = file->validators;
  }
  MENDFS_CO_TRY_VOID(condition.check(validators));
  std::optional<protocol::Expected> expected;
  if (now && condition.names_version())
    expected = protocol::Expected{now->inode, now->change};
  else if (condition.if_match)
    expected.emplace();
  co_return expected;
}

Task<Result<Path>> Tree::existing_part(Path path) {
  MENDFS_CO_TRY(const Reached reached, co_await walk(&path));
  path.resize(reached.count);
  co_return path;
}

Task<Result<protocol::Attributes>> Tree::make_directory_in(InodeNumber parent, std::string name) {
  protocol::MakeRequest request;
  request.parent = parent;
  request.name = std::move(name);
  request.mode = protocol::with_umask(S_IFDIR | 0777, kUmask);
  request.uid = user_.uid;
  request.gid = user_.gid;
  co_return co_await in_time(filesystem_.make(std::move(request)));
}

Task<Result<void>> Tree::set_xattr(InodeNumber inode, std::string_view name, std::string value) {
  protocol::SetXattrRequest request;
  request.inode = inode;
  request.name = name;
  request.value = std::move(value);
  return in_time(filesystem_.set_xattr(std::move(request)));
}

Task<Result<protocol::Attributes>> Tree::set_mode(InodeNumber inode, std::uint32_t mode) {
  protocol::SetAttributesRequest request;
  request.inode = inode;
  request.mode = mode & 07777;
  return in_time(filesystem_.set_attributes(request));
}

Task<Result<protocol::FolderReply>> Tree::ask_about(InodeNumber folder, protocol::FolderOperation operation,
                                                    std::string after) {
  protocol::FolderRequest request;
  request.after = std::move(after);
  request.operation = std::move(operation);
  request.top = folder;
  request.path = to_string(Path());
  request.user = User();
  return in_time(filesystem_.ask_folder(std::move(request)));
}

Task<Result<void>> Tree::remove(Path path, Condition condition, Removal removal) {
  MENDFS_CO_TRY(Place place, co_await find_changeable(path));
  const NameLocks::Lock lock = co_await locks().lock({place.directory.inode, place.name});
  MENDFS_CO_TRY(place, co_await find_changeable(std::move(path)));
  if (!place.now) co_return Error{ErrorCode::NotFound, "there is no such file"};
  protocol::RemoveRequest request;
  MENDFS_CO_TRY(request.expected, co_await check_condition(std::move(condition), place.now));
  request.parent = place.directory.inode;
  request.name = place.name;
  request.directory = S_ISDIR(place.now->mode);
  request.by.uid = user_.uid;
  request.is_final = removal == Removal::Final || is_draft_name(place.name);
  co_return co_await in_time(filesystem_.remove(std::move(request)));
}

Task<Result<Tree::Place>> Tree::find_destination(Path path) {
  Result<Place> place = co_await find_changeable(std::move(path));
  if (place.code() == ErrorCode::NotFound) co_return Error{ErrorCode::NotDirectory, place.error().message};
  co_return place;
}

/// A directory that comes into another one gets another "..", which is a change of it.
Task<Result<void>> Tree::check_movable(const Place* from, const Place* to) {
  if (!from->now) co_return Error{ErrorCode::NotFound, "there is no such file"};
  if (to->now && to->now->inode == from->now->inode)
    co_return Error{ErrorCode::NotPermitted, "the old name and the new one are the same file"};
  if (!S_ISDIR(from->now->mode) || from->directory.inode == to->directory.inode) co_return Result<void>{};
  co_return co_await check(*from->now, kMayWrite);
}

Task<Result<bool>> Tree::move(Path from, Path to, Replace replace, Condition condition) {
  MENDFS_CO_TRY_VOID(check_new_name(to));
  if (to.size() > from.size()) MENDFS_CO_TRY_VOID(check_new_depth(to.size()));
  MENDFS_CO_TRY(Place old_place, co_await find_changeable(from));
  MENDFS_CO_TRY(Place new_place, co_await find_destination(to));
  MENDFS_CO_TRY_VOID(co_await check_movable(&old_place, &new_place));
  // Both names change. All who lock two do it in this order, so they cannot wait for one another.
  const std::set<NameLocks::Name> names{{old_place.directory.inode, old_place.name},
                                        {new_place.directory.inode, new_place.name}};
  std::vector<NameLocks::Lock> held;
  for (const NameLocks::Name& name : names) held.push_back(co_await locks().lock(name));
  MENDFS_CO_TRY(old_place, co_await find_changeable(std::move(from)));
  MENDFS_CO_TRY(new_place, co_await find_destination(std::move(to)));
  MENDFS_CO_TRY_VOID(co_await check_movable(&old_place, &new_place));
  protocol::RenameRequest request;
  MENDFS_CO_TRY(request.expected, co_await check_condition(std::move(condition), old_place.now));
  request.parent = old_place.directory.inode;
  request.name = old_place.name;
  request.new_parent = new_place.directory.inode;
  request.new_name = new_place.name;
  request.no_replace = replace == Replace::No;
  request.by.uid = user_.uid;
  MENDFS_CO_TRY_VOID(co_await in_time(filesystem_.rename(std::move(request))));
  co_return new_place.now.has_value();
}

bool Tree::is_writable(const Layout& layout, Bytes bytes) const {
  const std::shared_ptr<const HolderTable> lists = filesystem_.lists();
  const BlockIndex first = bytes.offset / layout.block_size;
  const BlockIndex end = (bytes.offset + bytes.size + layout.block_size - 1) / layout.block_size;
  for (const BlockIndex block : column_starts(first, end, layout)) {
    const HolderList* list = lists->find(range_of(block, layout));
    if (list == nullptr) continue;  // not known yet
    const std::vector<Slot> holders = list->slots();
    const auto count =
        std::count_if(holders.begin(), holders.end(), [&](Slot slot) { return filesystem_.is_reachable(slot); });
    if (count < list->write_min) return false;
  }
  return true;
}

Task<Result<OpenFile>> Tree::open_inode(InodeNumber inode) {
  client::OpenFlags flags;
  MENDFS_CO_TRY(client::Opened opened, co_await in_time(filesystem_.open(inode, flags)));
  co_return take_opened(std::move(opened));
}

OpenFile Tree::take_opened(client::Opened opened) {
  if (!opened.is_unchanged) shared_->kept.forget(opened.attributes.inode);
  // The times of writes are told a little later than the bytes: a tag made of them would stay the same meanwhile.
  Validators validators = validators_of(opened.attributes);
  if (opened.is_written_elsewhere)
    validators = {fmt::format("\"{:016x}\"", random_.next()), std::numeric_limits<std::int64_t>::max()};
  return OpenFile(filesystem_, std::move(opened), std::move(validators));
}

Task<Result<OpenFile>> Tree::open(Path path) {
  MENDFS_CO_TRY_VOID(grant().check_covers(path));
  for (int attempt = 1;; ++attempt) {
    MENDFS_CO_TRY(const protocol::Attributes found, co_await find(path));
    MENDFS_CO_TRY_VOID(check_is_file(found));
    MENDFS_CO_TRY_VOID(co_await check(found, kMayRead));
    Result<OpenFile> opened = co_await open_inode(found.inode);
    if (opened.code() != ErrorCode::StaleHandle || attempt == kOpenAttemptsMax) co_return opened;
  }
}

Task<Result<protocol::FolderReply>> Tree::ask(Path path, protocol::FolderRequest request) {
  MENDFS_CO_TRY_VOID(grant().check_covers(path));
  if (grant().is_visitor) co_return Error{ErrorCode::AccessDenied, "only the present files are shared"};
  MENDFS_CO_TRY(const protocol::Attributes top, co_await find(Path()));
  request.top = top.inode;
  request.path = to_string(path);
  request.user = user_;
  if (request.only_reads()) co_return co_await in_time(filesystem_.ask_folder(std::move(request)));
  MENDFS_CO_TRY_VOID(co_await check_account());
  // A restore takes as long as it has files.
  co_return co_await filesystem_.ask_folder(std::move(request));
}

Task<Result<std::vector<protocol::TrashEntry>>> Tree::versions(Path path, bool is_admin) {
  protocol::FolderRequest request;
  request.operation = protocol::folder_op::ListVersions();
  request.is_admin = is_admin;
  std::vector<protocol::TrashEntry> all;
  do {
    MENDFS_CO_TRY(protocol::FolderReply page, co_await ask(path, request));
    all.insert(all.end(), page.entries.begin(), page.entries.end());
    request.after = std::move(page.next);
  } while (!request.after.empty());
  co_return all;
}

Task<Result<OpenFile>> Tree::open_version(protocol::TrashEntry version) {
  MENDFS_CO_TRY(const protocol::Attributes found, co_await in_time(filesystem_.get_attributes(version.inode)));
  MENDFS_CO_TRY_VOID(check_is_file(found));
  MENDFS_CO_TRY_VOID(co_await check(found, kMayRead));
  client::OpenFlags flags;
  flags.noatime = true;
  MENDFS_CO_TRY(client::Opened opened, co_await in_time(filesystem_.open_found(version.inode, flags)));
  co_return take_opened(std::move(opened));
}

Task<Result<Buffer>> Tree::read(const OpenFile* file, std::uint64_t offset, std::uint32_t size) {
  const InodeNumber inode = file->attributes.inode;
  if (std::optional<Buffer> bytes = shared_->kept.find(inode, offset, size)) co_return std::move(*bytes);
  const std::uint64_t life = shared_->kept.life(inode);
  Piece piece{inode, life, offset, size};
  Result<Buffer> bytes = co_await shared_->fetches.get(piece, in_time(filesystem_.read(file->handle(), offset, size)));
  if (bytes) shared_->kept.keep(inode, offset, *bytes, file->attributes.size, life);
  co_return bytes;
}

}  // namespace mendfs::gateway
