#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <utility>

#include "gateway/dav/methods.h"
#include "gateway/http/text_source.h"

namespace mendfs::gateway::dav {
namespace {

/// Clients renew their locks, so those of a dead client are in the way for this long at most.
constexpr std::uint64_t kLockSecondsMax = 3600;
constexpr std::size_t kLockOwnerSizeMax = 1024;
constexpr std::size_t kLockRootSizeMax = 4096;
constexpr std::string_view kTokenIsOfOther = "<D:lock-token-matches-request-uri/>";

/// The first value of the field Timeout counts, up to kLockSecondsMax.
Time end_of_lock(Call& call) {
  constexpr std::string_view kUnit = "Second-";
  const std::string wish = call.field("Timeout").value_or("");
  std::uint64_t seconds = kLockSecondsMax;
  if (equals_in_any_case(std::string_view(wish).substr(0, kUnit.size()), kUnit))
    (void)std::from_chars(wish.data() + kUnit.size(), wish.data() + wish.size(), seconds);
  return call.tree.loop().now() + std::chrono::seconds(std::clamp<std::uint64_t>(seconds, 1, kLockSecondsMax));
}

/// The token is a UUID of version 4. It need not be secret, as it works for one account only.
std::string new_lock_token(Random& random) {
  const std::uint64_t high = random.next();
  const std::uint64_t low = random.next();
  return fmt::format("opaquelocktoken:{:08x}-{:04x}-4{:03x}-{:04x}-{:012x}", high >> 32, high >> 16 & 0xffff,
                     high & 0xfff, (low >> 48 & 0x3fff) | 0x8000, low & 0xffff'ffff'ffff);
}

Result<Lock> wished_lock(Call& call, const XmlElement& info) {
  const XmlElement* type = child_of(info, "locktype");
  const XmlElement* scope = child_of(info, "lockscope");
  Lock lock;
  lock.is_exclusive = scope != nullptr && child_of(*scope, "exclusive") != nullptr;
  const bool is_shared = scope != nullptr && child_of(*scope, "shared") != nullptr;
  if (type == nullptr || child_of(*type, "write") == nullptr || is_shared == lock.is_exclusive)
    return Error{ErrorCode::Malformed, "a lock has the locktype write, and the lockscope exclusive or shared"};
  MENDFS_TRY(const Depth depth, call.depth());
  if (depth == Depth::One) return Error{ErrorCode::InvalidArgument, "the field Depth is 0 or infinity here"};
  lock.is_deep = depth == Depth::Infinity;
  lock.root = call.lock_path(call.path);
  if (const XmlElement* owner = child_of(info, "owner")) lock.owner = write_xml(*owner);
  if (lock.owner.size() > kLockOwnerSizeMax || lock.root.size() > kLockRootSizeMax)
    return Error{ErrorCode::TooBig, "the owner of a lock has at most 1024 bytes, and its path 4096"};
  lock.token = new_lock_token(call.tree.random());
  lock.account = call.tokens().account;
  lock.holder = call.tree.account();
  lock.end = end_of_lock(call);
  return lock;
}

Reply tell_of_lock(unsigned status, const Call& call, const Lock& lock) {
  return xml_reply(status, "prop", "<D:lockdiscovery>" + call.describe(lock) + "</D:lockdiscovery>");
}

Reply renew_lock(Call& call) {
  if (!call.field("If")) return refusal(400, "LOCK has a body, or renews the lock that the field If names.");
  for (const Lock* lock : call.locks.on(call.lock_path(call.path))) {
    if (!call.tokens().open(*lock)) continue;
    call.locks.renew(*lock, end_of_lock(call));
    return tell_of_lock(200, call, *lock);
  }
  return refusal(412, "You have no such lock on this.", kTokenIsOfOther);
}

/// A free name that is locked gets an empty file (RFC 4918, 7.3). Returns whether the name was free.
Task<Result<bool>> fill_locked_name(Call* call) {
  const Result<protocol::Attributes> found = co_await call->tree.find(call->path);
  if (found) co_return false;
  if (found.code() != ErrorCode::NotFound) co_return found.error();
  TextSource nothing("");
  Condition is_new;
  is_new.if_none_match = "*";
  const Result<Stored> stored = co_await call->home.uploads.store(call->path, nothing, std::move(is_new));
  if (!stored && stored.code() != ErrorCode::Stale) co_return stored.error();
  co_return stored.ok();
}

}  // namespace

Answer answer_lock(Call& call) {
  MENDFS_CO_TRY(const std::optional<XmlElement> info, co_await call.read_body("lockinfo"));
  if (!info) co_return renew_lock(call);
  MENDFS_CO_TRY(Lock lock, wished_lock(call, *info));
  // Only a user who may write something may lock it.
  const Result<protocol::Attributes> found = co_await call.tree.find(call.path);
  if (found) {
    MENDFS_CO_TRY_VOID(co_await call.tree.check(*found, kMayWrite));
    MENDFS_CO_TRY_VOID(co_await call.tree.check_condition(call.condition(), *found));
    lock.is_folder = S_ISDIR(found->mode);
  } else {
    const Result<Tree::Place> place = co_await call.tree.place_for_file(call.path);
    if (place.code() == ErrorCode::NotFound) co_return refusal(409, "The folder that this is to be in does not exist.");
    if (!place) co_return place.error();
    MENDFS_CO_TRY_VOID(co_await call.tree.check_condition(call.condition(), place->now));
    if (std::optional<Reply> locked = call.refuse_change(call.path, Call::Part::Name)) co_return std::move(*locked);
  }
  if (const Lock* rival = call.locks.rival_of(lock, call.tokens())) {
    co_return refusal(
        423, "Somebody has locked this.",
        fmt::format("<D:no-conflicting-lock><D:href>{}</D:href></D:no-conflicting-lock>", call.root_href(*rival)));
  }
  MENDFS_CO_TRY_VOID(call.locks.add(lock));
  co_await call.locks.until_changed(lock.root);
  const Result<bool> is_new = co_await fill_locked_name(&call);
  if (!is_new) {
    call.locks.remove(lock);
    co_return is_new.error();
  }
  co_return tell_of_lock(*is_new ? 201 : 200, call, lock).with("Lock-Token", "<" + lock.token + ">");
}

Answer answer_unlock(Call& call) {
  const std::optional<std::string> token = call.field("Lock-Token");
  if (!token) co_return refusal(400, "The field Lock-Token names the lock, as in <opaquelocktoken:...>.");
  for (const Lock* lock : call.locks.on(call.lock_path(call.path))) {
    if ("<" + lock->token + ">" != *token) continue;
    if (lock->account != call.tokens().account && !call.home.caller.is_admin())
      co_return refusal(403, "This is the lock of another user.");
    call.locks.remove(*lock);
    co_return Reply{204, {}, ""};
  }
  co_return refusal(409, "There is no such lock on this.", kTokenIsOfOther);
}

}  // namespace mendfs::gateway::dav
