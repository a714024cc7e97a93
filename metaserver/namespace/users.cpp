// The users of the gateways (protocol/meta/users.h).
#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>

#include "base/text.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/dentries.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/operations.h"

namespace mendfs::metaserver {
namespace {

using protocol::UserRecord;

/// Whether the text has only ASCII letters, digits and `signs`.
bool is_made_of(std::string_view text, std::string_view signs) {
  return std::all_of(text.begin(), text.end(), [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           signs.find(c) != std::string_view::npos;
  });
}

Result<std::vector<UserRecord>> load_users(State& state) {
  std::vector<UserRecord> users;
  Result<void> readable;
  const std::string prefix = keys::user("");
  MENDFS_TRY_VOID(state.scan(prefix, keys::after_prefix(prefix), [&](std::string_view, std::string_view value) {
    Result<UserRecord> user = unpack<UserRecord>(value);
    if (!user.ok()) readable = state.damaged("the metadata store holds a user that cannot be read");
    if (user.ok()) users.push_back(std::move(*user));
    return user.ok();
  }));
  if (!readable.ok()) return readable.error();
  return users;
}

Result<void> check_user_keys(const UserRecord& user, const std::vector<UserRecord>& all) {
  for (const std::string* key : {&user.access_key, &user.secret_key})
    if (key->size() < kUserKeySizeMin || key->size() > kUserKeySizeMax || !is_made_of(*key, ""))
      return Error{ErrorCode::InvalidArgument, "an access key and a secret have 16 to 128 letters and digits"};
  if (std::any_of(all.begin(), all.end(), [&](const UserRecord& one) { return one.access_key == user.access_key; }))
    return Error{ErrorCode::Exists, "this access key is in use"};
  return {};
}

Result<std::vector<std::string>> names_of_home(std::string_view path) {
  if (!path.starts_with('/') || path.size() > kHomeSizeMax)
    return Error{ErrorCode::InvalidArgument, "a home is a path that begins with '/' and has at most 1024 bytes"};
  std::vector<std::string> names;
  while (!path.empty()) {
    const std::string_view name = path.substr(0, path.find('/'));
    path.remove_prefix(std::min(name.size() + 1, path.size()));
    if (name.empty()) continue;
    if (is_dot_or_dot_dot(name)) return Error{ErrorCode::InvalidArgument, "a home has no \".\" and no \"..\" in it"};
    MENDFS_TRY_VOID(check_name(name));
    names.emplace_back(name);
  }
  return names;
}

/// No user gets root's rights by default.
void take_owner(UserRecord& user, const protocol::Attributes& folder) {
  if (user.uid == 0) user.uid = folder.uid != 0 ? folder.uid : protocol::kNobody;
  if (user.groups.empty()) user.groups = {folder.gid != 0 ? folder.gid : protocol::kNobody};
}

/// New folders belong to the owner of the one above them, but a new home to its user alone.
Result<void> move_in(Context& context, UserRecord& user) {
  MENDFS_TRY(const std::vector<std::string> names, names_of_home(user.home));
  if (!Dentries::open(context.state, kRootInode).ok())
    return Error{ErrorCode::Unavailable, "there is no filesystem yet: the first mount makes it"};
  MENDFS_TRY(const InodeRecord root, load_directory(context.state, kRootInode));
  protocol::Attributes at = root.attributes;
  user.home = names.empty() ? "/" : "";
  for (const std::string& name : names) {
    user.home.append("/").append(name);
    MENDFS_TRY(const Dentries dentries, Dentries::open(context.state, at.inode));
    MENDFS_TRY(const std::optional<InodeNumber> found, dentries.find(name));
    if (found) {
      MENDFS_TRY(const InodeRecord next, load_inode(context.state, *found));
      at = next.attributes;
      if (S_ISDIR(at.mode)) continue;
      return Error{ErrorCode::NotDirectory, as_one_line(user.home) + " is no folder; symbolic links are not followed"};
    }
    const bool is_home = &name == &names.back();
    if (is_home) take_owner(user, at);
    protocol::MakeRequest request;
    request.parent = at.inode;
    request.name = name;
    request.mode = S_IFDIR | (is_home ? 0700 : 0755);
    request.uid = is_home ? user.uid : at.uid;
    request.gid = is_home ? user.groups.front() : at.gid;
    MENDFS_TRY(const std::string made, apply_body(context, request));
    MENDFS_TRY(at, unpack<protocol::Attributes>(made));
  }
  take_owner(user, at);
  return {};
}

Result<UserRecord> new_user(Context& context, UserRecord user, const std::vector<UserRecord>& all) {
  if (all.size() >= kUserCountMax) return Error{ErrorCode::NoSpace, "a filesystem has at most 2000 users"};
  if (user.groups.size() > kUserGroupCountMax) return Error{ErrorCode::InvalidArgument, "a user has at most 32 groups"};
  MENDFS_TRY_VOID(check_user_keys(user, all));
  MENDFS_TRY_VOID(move_in(context, user));
  return user;
}

}  // namespace

Body apply_body(Context& context, const ChangeUser& command) {
  const std::string& name = command.user.name;
  if (name.empty() || name.size() > kUserNameSizeMax || name.front() == '-' || !is_made_of(name, "._-@"))
    return Error{ErrorCode::InvalidArgument, "a user's name has 1 to 64 of the signs A-Z a-z 0-9 . _ - @"};
  MENDFS_TRY(std::optional<UserRecord> user, context.state.get_record<UserRecord>(keys::user(name)));
  const bool adds = command.change == ChangeUser::Change::Add;
  if (adds && user) return Error{ErrorCode::Exists, fmt::format("there is a user {} already", name)};
  if (!adds && !user) return Error{ErrorCode::NotFound, fmt::format("there is no user {}: see mend user list", name)};
  context.state.put(keys::users_edition(), fmt::format("{}-{}", context.epoch, context.index));
  if (command.change == ChangeUser::Change::Remove) {
    context.state.remove(keys::user(name));
    return pack(*user);
  }
  MENDFS_TRY(const std::vector<UserRecord> all, load_users(context.state));
  if (adds) {
    MENDFS_TRY(user, new_user(context, command.user, all));
  } else {
    MENDFS_TRY_VOID(check_user_keys(command.user, all));
    user->access_key = command.user.access_key;
    user->secret_key = command.user.secret_key;
  }
  context.state.put_record(keys::user(name), *user);
  return pack(*user);
}

Result<protocol::UserTable> Namespace::users(const std::string& known_edition) {
  protocol::UserTable table;
  MENDFS_TRY(const std::optional<std::string> edition, state_.get(keys::users_edition()));
  table.edition = edition.value_or("0-0");
  if (table.edition != known_edition) {
    MENDFS_TRY(table.users, load_users(state_));
  }
  return table;
}

}  // namespace mendfs::metaserver
