#include "metaserver/api/share_methods.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "answers/users.h"
#include "env/future.h"
#include "metaserver/api/share_plan.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

constexpr std::chrono::seconds kShareTimeMax = std::chrono::days(3650);
/// The logged running time is behind the true one, by less than this.
constexpr Duration kLoggedTimeLag = std::chrono::minutes(15);

}  // namespace

void ShareMethods::add_to(rpc::MethodTable& methods) {
  const auto changes = [this](ChangeShare::Change what) {
    return [this, what](Parameters parameters) { return change(what, std::move(parameters)); };
  };
  methods.add({"share.add", "S:ssibs,S:6sibs",
               "share.add(path, token, seconds, public, user): lets people read a file or a folder without an account, "
               "under /share/TOKEN/ of the gateways, or by S3 if it is public. 0 seconds: until it is revoked. Without "
               "a user it is read with its owner's permissions. Example: share.add('/docs', secrets.token_hex(20), "
               "3600, False, '') -> as in share.list()",
               [this](Parameters parameters) { return add(std::move(parameters)); }});
  methods.add({"share.revoke", "S:s",
               "share.revoke(id): ends a share. Example: share.revoke('a1b2c3d4') -> as in share.list()",
               changes(ChangeShare::Change::Revoke)});
  methods.add({"share.resume", "S:s",
               "share.resume(id): a share that a restore has paused holds again. Example: share.resume('a1b2c3d4') -> "
               "as in share.list()",
               changes(ChangeShare::Change::Resume)});
  methods.add({"share.list", "A:",
               "share.list(): all shares by path. Example: share.list() -> [{'id': 'a1b2c3d4', 'path': '/docs', "
               "'folder': True, 'public': False, 'state': 'active', 'uid': 1000, 'until': 1800000000.0, ...}]",
               [this](const Parameters&) { return list(); }});
}

rpc::Value ShareMethods::describe(const protocol::ShareRecord& share, const protocol::ShareClock& clock) {
  answers::Share told;
  told.id = share.id;
  told.path = share.path;
  told.is_folder = share.is_folder;
  told.is_public = share.is_public();
  told.uid = share.uid;
  if (share.ends != 0) told.until = std::chrono::duration<double>(Duration(share.ends)).count();
  if (const protocol::ShareState state = share.state(clock); state != protocol::ShareState::Active)
    told.state = state == protocol::ShareState::Expired ? "expired" : "paused";
  else
    told.state = is_in_place(leading_.names, share) ? "active" : "missing";
  told.gateway = share.is_public() ? table_.s3_url() : table_.url();
  if (share.is_public()) {
    const std::vector<std::string> names = protocol::split_path(share.path);
    told.s3_path.emplace();
    for (std::size_t i = share.anchor_depth - 1; i < names.size(); ++i) told.s3_path->append("/").append(names[i]);
  }
  return rpc::to_value(told);
}

Task<Result<rpc::Value>> ShareMethods::add(Parameters parameters) {
  ShareWish wish;
  MENDFS_CO_TRY(wish.path, rpc::as_text(parameters, 0, "path"));
  MENDFS_CO_TRY(wish.token, rpc::as_text(parameters, 1, "token"));
  MENDFS_CO_TRY(const std::uint64_t seconds, rpc::as_integer(parameters, 2, "seconds"));
  MENDFS_CO_TRY(wish.is_public, rpc::as_bool(parameters, 3, "public"));
  MENDFS_CO_TRY(wish.user, rpc::as_text(parameters, 4, "user"));
  if (std::cmp_greater(seconds, kShareTimeMax.count()))
    co_return Error{ErrorCode::InvalidArgument, "a share lasts up to 3650 days, or forever"};
  ChangeShare command;
  MENDFS_CO_TRY(command.share, plan_share(leading_.names, wish));
  co_await table_.until_gateways_are_known();
  MENDFS_CO_TRY(const protocol::ShareClock clock, table_.clock());
  command.ran = clock.ran;
  if (seconds > 0) {
    const Duration time = std::chrono::seconds(seconds);
    command.share.ends = std::max<WallTime>(clock.wall, 0) + time.count();
    command.share.ends_ran = clock.ran + (time + kLoggedTimeLag).count();
  }
  co_return co_await commit(std::move(command));
}

Task<Result<rpc::Value>> ShareMethods::change(ChangeShare::Change what, Parameters parameters) {
  ChangeShare command;
  command.change = what;
  MENDFS_CO_TRY(command.share.id, rpc::as_text(parameters, 0, "id"));
  co_return co_await commit(std::move(command));
}

Task<Result<rpc::Value>> ShareMethods::commit(ChangeShare command) {
  Command::Body body = std::move(command);
  MENDFS_CO_TRY(const Outcome outcome, co_await table_.change(std::move(body)));
  MENDFS_CO_TRY(const protocol::ShareRecord share, unpack<protocol::ShareRecord>(outcome.body));
  MENDFS_CO_TRY(const protocol::ShareClock clock, table_.clock());
  co_return describe(share, clock);
}

Task<Result<rpc::Value>> ShareMethods::list() {
  MENDFS_CO_TRY(protocol::UserTable table, leading_.names.users(""));
  MENDFS_CO_TRY(const protocol::ShareClock clock, table_.clock());
  std::stable_sort(table.shares.begin(), table.shares.end(), [](auto& a, auto& b) { return a.path < b.path; });
  rpc::Array shares;
  for (const protocol::ShareRecord& share : table.shares) {
    co_await turn_for_long(leading_.loop);
    shares.push_back(describe(share, clock));
  }
  co_return rpc::Value(std::move(shares));
}

}  // namespace mendfs::metaserver
