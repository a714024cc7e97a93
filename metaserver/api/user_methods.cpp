#include "metaserver/api/user_methods.h"

#include <utility>

#include "answers/users.h"
#include "env/future.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

using UserChange = ChangeUser::Change;

/// Leaves the secret out.
rpc::Value describe_user(const protocol::UserRecord& user) {
  return rpc::to_value(answers::User{.name = user.name,
                                     .access_key = user.access_key,
                                     .uid = user.uid,
                                     .groups = user.groups,
                                     .home = user.home,
                                     .admin = user.is_admin,
                                     .read_only = user.is_read_only,
                                     .buckets = user.buckets});
}

Result<std::uint32_t> owner_id_in(const rpc::Value& value) {
  const Result<std::uint64_t> id = rpc::as_integer({value}, 0, "id");
  if (id.ok() && *id < UINT32_MAX) return static_cast<std::uint32_t>(*id);
  return Error{ErrorCode::InvalidArgument, "a uid or a gid is a number below 4294967295"};
}

Result<ChangeUser> user_change_in(UserChange what, const std::vector<rpc::Value>& parameters) {
  ChangeUser command;
  command.change = what;
  protocol::UserRecord& user = command.user;
  MENDFS_TRY(user.name, rpc::as_text(parameters, 0, "name"));
  if (what == UserChange::Remove) return command;
  MENDFS_TRY(user.access_key, rpc::as_text(parameters, 1, "access_key"));
  MENDFS_TRY(user.secret_key, rpc::as_text(parameters, 2, "secret_key"));
  if (what == UserChange::Rotate) return command;
  MENDFS_TRY(user.home, rpc::as_text(parameters, 3, "home"));
  MENDFS_TRY(user.is_admin, rpc::as_bool(parameters, 6, "admin"));
  MENDFS_TRY(user.uid, owner_id_in(parameters[4]));
  const rpc::Array* groups = parameters[5].get<rpc::Array>();
  if (groups == nullptr) return Error{ErrorCode::InvalidArgument, "parameter 6 (groups) must be a list of numbers"};
  for (const rpc::Value& group : *groups) {
    MENDFS_TRY(user.groups.emplace_back(), owner_id_in(group));
  }
  if (parameters.size() <= 7) return command;
  MENDFS_TRY(user.is_read_only, rpc::as_bool(parameters, 7, "read_only"));
  const rpc::Array* buckets = parameters.back().get<rpc::Array>();
  if (buckets == nullptr) return Error{ErrorCode::InvalidArgument, "parameter 9 (buckets) must be a list of names"};
  for (std::size_t i = 0; i < buckets->size(); ++i) {
    MENDFS_TRY(user.buckets.emplace_back(), rpc::as_text(*buckets, i, "bucket"));
  }
  return command;
}

}  // namespace

void UserMethods::add_to(rpc::MethodTable& methods) {
  const auto changes = [this](UserChange what) {
    return [this, what](Parameters parameters) { return change(what, std::move(parameters)); };
  };
  methods.add({"user.add", "S:ssssiAb,S:sss6iAb",
               "user.add(name, access_key, secret_key, home, uid, groups, admin): a user of the gateways. The caller "
               "makes the keys, of random letters and digits. A home that is missing is made. Uid 0 and no groups "
               "stand for those of the home. Example: user.add('ann', secrets.token_hex(10), secrets.token_hex(20), "
               "'/students/ann', 0, [], False) -> as in user.list()",
               changes(UserChange::Add)});
  methods.add(
      {"user.add_limited", "S:ssssiAbbA,S:sss6iAbbA",
       "user.add_limited(name, access_key, secret_key, home, uid, groups, admin, read_only, buckets): as user.add, "
       "with restrictions. No buckets stand for all. Example: user.add_limited('web', secrets.token_hex(10), "
       "secrets.token_hex(20), '/students/ann', 0, [], False, True, ['photos']) -> as in user.list()",
       changes(UserChange::Add)});
  methods.add({"user.rotate", "S:sss",
               "user.rotate(name, access_key, secret_key): the old keys end. Example: user.rotate('ann', "
               "secrets.token_hex(10), secrets.token_hex(20)) -> as in user.list()",
               changes(UserChange::Rotate)});
  methods.add({"user.remove", "S:s",
               "user.remove(name): the keys end, and the files stay. Example: user.remove('ann') -> as in user.list()",
               changes(UserChange::Remove)});
  methods.add({"user.list", "A:",
               "user.list(): all users by name, without their secrets. Example: user.list() -> [{'name': 'ann', "
               "'access_key': '...', 'uid': 1000, 'groups': [1000], 'home': '/students/ann', 'admin': False}]",
               [this](const Parameters&) { return list(); }});
}

Task<Result<rpc::Value>> UserMethods::change(UserChange what, Parameters parameters) {
  MENDFS_CO_TRY(ChangeUser command, user_change_in(what, parameters));
  Command::Body body = std::move(command);
  MENDFS_CO_TRY(const Outcome outcome, co_await table_.change(std::move(body)));
  // A home may have been made.
  std::vector<InodeNumber> changed;
  co_await leading_.feed.until_seen(outcome.index, SessionId{}, std::move(changed));
  MENDFS_CO_TRY(const protocol::UserRecord user, unpack<protocol::UserRecord>(outcome.body));
  co_return describe_user(user);
}

Task<Result<rpc::Value>> UserMethods::list() {
  MENDFS_CO_TRY(const protocol::UserTable table, leading_.names.users(""));
  rpc::Array users;
  if (table.users)
    for (const protocol::UserRecord& user : *table.users) users.push_back(describe_user(user));
  co_return rpc::Value(std::move(users));
}

}  // namespace mendfs::metaserver
