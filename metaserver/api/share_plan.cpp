#include "metaserver/api/share_plan.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>

#include "base/text.h"
#include "protocol/meta/common_folders.h"
#include "protocol/meta/mode.h"
#include "protocol/meta/rights.h"

namespace mendfs::metaserver {
namespace {

std::string shared_path_of(const std::vector<std::string>& names) { return fmt::format("/{}", fmt::join(names, "/")); }

Result<protocol::Attributes> find_shared(Namespace& names, const std::string& path) {
  for (const std::string& name : protocol::split_path(path))
    if (name == "." || name == "..")
      return Error{ErrorCode::InvalidArgument, "a shared path has no \".\" and no \"..\" in it"};
  Result<protocol::Attributes> found = names.resolve(path);
  if (found ? S_ISDIR(found->mode) || S_ISREG(found->mode) : found.code() != ErrorCode::NotDirectory) return found;
  return Error{ErrorCode::InvalidArgument, "only files and folders can be shared; symbolic links are not followed"};
}

/// How many names of the path lead to the user's bucket. 0: it lies in none.
std::uint32_t bucket_depth(const protocol::UserRecord& user, const protocol::ShareRecord& share) {
  const std::vector<std::string> home = protocol::split_path(user.home);
  std::vector<std::string> folder = protocol::split_path(share.path);
  if (!share.is_folder) folder.pop_back();
  if (folder.size() <= home.size() || !std::equal(home.begin(), home.end(), folder.begin())) return 0;
  return protocol::names_a_bucket(folder[home.size()]) ? static_cast<std::uint32_t>(home.size() + 1) : 0;
}

bool is_in_buckets_of(const protocol::UserRecord& user, const protocol::ShareRecord& share) {
  const std::uint32_t depth = bucket_depth(user, share);
  return depth != 0 && std::ranges::contains(user.buckets, protocol::split_path(share.path)[depth - 1]);
}

/// Homes can lie in one another. The innermost one counts.
Result<void> put_in_bucket(protocol::ShareRecord& share, const std::vector<protocol::UserRecord>& users) {
  for (const protocol::UserRecord& user : users)
    share.anchor_depth = std::max(share.anchor_depth, bucket_depth(user, share));
  if (share.anchor_depth == 0)
    return Error{ErrorCode::InvalidArgument,
                 "only a bucket or a part of one can be public, and a bucket is a folder in a user's home. For other "
                 "paths, make a link with --for forever"};
  return {};
}

/// The gateways decide at each request, and read the ACLs. This only spares people a link that cannot work.
Result<void> check_is_readable(const protocol::ShareRecord& share, const protocol::Attributes& shared) {
  const protocol::User reader{share.uid, share.groups.front(), share.groups};
  const unsigned wanted = protocol::kMayRead | (share.is_folder ? protocol::kMaySearch : 0);
  if ((shared.mode & protocol::kHasAccessAcl) != 0 || protocol::may(reader, shared, "", wanted)) return {};
  return Error{ErrorCode::AccessDenied, fmt::format("it would be read with the permissions of uid {}, who may not read "
                                                    "it: change its mode or owner, or name another --user",
                                                    share.uid)};
}

}  // namespace

Result<protocol::ShareRecord> plan_share(Namespace& names, const ShareWish& wish) {
  if (wish.token.size() != protocol::kLinkTokenSize || !protocol::is_made_of(wish.token, ""))
    return Error{ErrorCode::InvalidArgument, "a token has 40 random letters and digits"};
  MENDFS_TRY(const protocol::Attributes shared, find_shared(names, wish.path));
  MENDFS_TRY(protocol::UserTable table, names.users(""));
  std::vector<protocol::UserRecord>& users = *table.users;
  const std::vector<std::string> path = protocol::split_path(wish.path);
  if (std::ranges::contains(path, ".s3-uploads"))
    return Error{ErrorCode::InvalidArgument, "unfinished uploads cannot be shared"};
  protocol::ShareRecord share;
  share.id = wish.token.substr(0, protocol::kShareIdSize);
  share.path = shared_path_of(path);
  share.is_folder = S_ISDIR(shared.mode);
  share.uid = shared.uid != 0 ? shared.uid : protocol::kNobody;
  share.groups = {shared.gid != 0 ? shared.gid : protocol::kNobody};
  if (!wish.user.empty()) {
    std::erase_if(users, [&](const protocol::UserRecord& user) { return user.name != wish.user; });
    if (users.empty())
      return Error{ErrorCode::NotFound, fmt::format("there is no user {}: see mend user list", as_one_line(wish.user))};
    if (!users.front().buckets.empty() && !is_in_buckets_of(users.front(), share))
      return Error{ErrorCode::AccessDenied, "the key of this user is only for other buckets"};
    share.uid = users.front().uid;
    share.groups = users.front().groups;
  }
  if (wish.is_public) {
    MENDFS_TRY_VOID(put_in_bucket(share, users));
  } else {
    share.token_hash = protocol::hash_of_token(wish.token);
    share.anchor_depth = static_cast<std::uint32_t>(path.size() - (share.is_folder ? 0 : 1));
  }
  MENDFS_TRY_VOID(check_is_readable(share, shared));
  MENDFS_TRY(const protocol::Attributes anchor, names.resolve(shared_path_of(share.anchor_names())));
  protocol::CommonFolders common;
  if (anchor.inode != shared.inode) common.enter(anchor);
  MENDFS_TRY_VOID(common.check_shared(shared));
  share.anchor = anchor.inode;
  return share;
}

bool is_in_place(Namespace& names, const protocol::ShareRecord& share) {
  const Result<protocol::Attributes> anchor = names.resolve(shared_path_of(share.anchor_names()));
  const Result<protocol::Attributes> shared = find_shared(names, share.path);
  return anchor && anchor->inode == share.anchor && shared && S_ISDIR(shared->mode) == share.is_folder;
}

}  // namespace mendfs::metaserver
