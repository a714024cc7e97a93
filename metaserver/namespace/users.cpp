// The users and the shares of the gateways (protocol/meta/users.h, shares.h).
#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>

#include "base/text.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/dentries.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"

namespace mendfs::metaserver {
namespace {

using protocol::is_made_of;
using protocol::ShareRecord;
using protocol::UserRecord;

template <class Record>
Result<std::vector<Record>> load_for_gateways(State& state, const std::string& prefix) {
  std::vector<Record> records;
  Result<void> readable;
  MENDFS_TRY_VOID(state.scan(prefix, keys::after_prefix(prefix), [&](std::string_view, std::string_view value) {
    Result<Record> record = unpack<Record>(value);
    if (!record.ok()) readable = state.damaged("the metadata store holds a user or a share that cannot be read");
    if (record.ok()) records.push_back(std::move(*record));
    return record.ok();
  }));
  if (!readable.ok()) return readable.error();
  return records;
}

Result<std::vector<UserRecord>> load_users(State& state) {
  return load_for_gateways<UserRecord>(state, keys::user(""));
}

Result<std::vector<ShareRecord>> load_shares(State& state) {
  return load_for_gateways<ShareRecord>(state, keys::share(""));
}

/// An access key has none of the signs that end it in the field Authorization.
Result<void> check_key_signs(const UserRecord& user, Level level) {
  const bool is_old = old_logs::allows_only_alphanumeric_keys(level);
  const bool have_sizes = user.access_key.size() >= (is_old ? kOldUserKeySizeMin : kAccessKeySizeMin) &&
                          user.secret_key.size() >= (is_old ? kOldUserKeySizeMin : kSecretKeySizeMin) &&
                          std::max(user.access_key.size(), user.secret_key.size()) <= kUserKeySizeMax;
  if (is_old) {
    if (have_sizes && is_made_of(user.access_key + user.secret_key, "")) return {};
    return Error{ErrorCode::InvalidArgument, "an access key and a secret have 16 to 128 letters and digits"};
  }
  const bool is_printable =
      std::all_of(user.secret_key.begin(), user.secret_key.end(), [](char c) { return c >= ' ' && c <= '~'; });
  if (have_sizes && is_made_of(user.access_key, "._-@+") && is_printable) return {};
  return Error{
      ErrorCode::InvalidArgument,
      "an access key has 3 to 128 of the signs A-Z a-z 0-9 . _ - @ +, and a secret 8 to 128 printable signs of ASCII"};
}

Result<void> check_user_buckets(const UserRecord& user) {
  if (user.is_admin && !user.buckets.empty())
    return Error{ErrorCode::InvalidArgument, "an administrator cannot be limited to buckets"};
  std::size_t size = 0;
  for (const std::string& name : user.buckets) {
    if (!protocol::names_a_bucket(name))
      return Error{ErrorCode::InvalidArgument,
                   "a bucket's name has only the signs A-Z a-z 0-9 . _ -, and begins with no dot"};
    size += name.size();
  }
  if (user.buckets.size() <= kUserBucketCountMax && size <= kUserBucketsSizeMax) return {};
  return Error{ErrorCode::InvalidArgument, "a user can be limited to 32 buckets, whose names have 512 bytes together"};
}

Result<void> check_user_keys(const UserRecord& user, const std::vector<UserRecord>& all, Level level) {
  MENDFS_TRY_VOID(check_key_signs(user, level));
  // Who has chosen an access key may keep it with a new secret.
  const auto takes_it = [&](const UserRecord& one) {
    return one.access_key == user.access_key && (one.name != user.name || old_logs::refuses_own_access_key(level));
  };
  if (std::any_of(all.begin(), all.end(), takes_it)) return Error{ErrorCode::Exists, "this access key is in use"};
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
  MENDFS_TRY_VOID(check_user_keys(user, all, context.level));
  MENDFS_TRY_VOID(check_user_buckets(user));
  MENDFS_TRY_VOID(move_in(context, user));
  return user;
}

Result<void> make_room_for_share(Context& context, const ChangeShare& command) {
  if (command.share.path.size() > kSharedPathSizeMax)
    return Error{ErrorCode::InvalidArgument, "a shared path has at most 1024 bytes"};
  MENDFS_TRY(const std::vector<ShareRecord> all, load_shares(context.state));
  const std::string bucket = command.share.bucket();
  std::size_t count = 0;
  for (const ShareRecord& other : all) {
    if (other.ends != 0 && other.ends_ran <= command.ran) {
      context.state.remove(keys::share(other.id));
      continue;
    }
    ++count;
    // A request without a key names no home.
    if (!bucket.empty() && other.bucket() == bucket &&
        (other.anchor != command.share.anchor || other.anchor_names() != command.share.anchor_names()))
      return Error{ErrorCode::Exists,
                   fmt::format("another bucket {} is public, by the share {}: see mend share list", bucket, other.id)};
  }
  if (count < kShareCountMax) return {};
  return Error{ErrorCode::NoSpace, "a filesystem has at most 1000 shares: see mend share list"};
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
    MENDFS_TRY_VOID(check_user_keys(command.user, all, context.level));
    user->access_key = command.user.access_key;
    user->secret_key = command.user.secret_key;
  }
  context.state.put_record(keys::user(name), *user);
  return pack(*user);
}

Body apply_body(Context& context, const ChangeShare& command) {
  const std::string key = keys::share(command.share.id);
  MENDFS_TRY(std::optional<ShareRecord> share, context.state.get_record<ShareRecord>(key));
  if (command.change == ChangeShare::Change::Add) {
    if (share) return Error{ErrorCode::Exists, "there is a share with this ID already"};
    MENDFS_TRY_VOID(make_room_for_share(context, command));
    share = command.share;
  }
  if (!share) return Error{ErrorCode::NotFound, "there is no such share: see mend share list"};
  context.state.put(keys::shares_edition(), fmt::format("{}-{}", context.epoch, context.index));
  if (command.change == ChangeShare::Change::Revoke) {
    context.state.remove(key);
  } else {
    share->epoch = context.epoch;
    context.state.put_record(key, *share);
  }
  return pack(*share);
}

Result<protocol::UserTable> Namespace::users(const std::string& known_edition) {
  protocol::UserTable table;
  MENDFS_TRY(const std::optional<std::string> edition, state_.get(keys::users_edition()));
  MENDFS_TRY(const std::optional<std::string> of_shares, state_.get(keys::shares_edition()));
  table.edition = edition.value_or(std::string(protocol::UserTable::kFirstEdition));
  if (of_shares) table.edition += "/" + *of_shares;
  if (table.edition != known_edition) {
    MENDFS_TRY(table.users, load_users(state_));
    MENDFS_TRY(table.shares, load_shares(state_));
  }
  return table;
}

}  // namespace mendfs::metaserver
