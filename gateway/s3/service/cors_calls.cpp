#include "gateway/s3/service/cors_calls.h"

#include <sys/stat.h>

#include <set>
#include <utility>

#include "gateway/s3/store/buckets.h"
#include "gateway/s3/wire/cors.h"

namespace mendfs::gateway::s3 {
namespace {

/// The extended attribute of a bucket that has its rules, as XML.
constexpr const char* kCorsName = "user.mendfs.cors";
/// Anybody can send a preflight, so it must stay cheap.
constexpr std::size_t kSearchedUsersMax = 200;

Task<Result<CorsRules>> read_cors(Tree& tree, InodeNumber bucket) {
  const Result<std::string> xml = co_await tree.in_time(tree.filesystem().get_xattr(bucket, kCorsName));
  if (xml.code() == ErrorCode::NoAttribute) co_return fault(kNoSuchCorsConfiguration, "the bucket has no CORS rules");
  if (!xml) co_return xml.error();
  co_return parse_cors(*xml);
}

/// Not verified: the signature in a preflight's URL is that of another method.
std::string named_access_key(const Head& head) {
  constexpr std::string_view kMark = "Credential=";
  const std::string field = head.field("authorization").value_or("");
  const std::size_t at = field.find(kMark);
  const std::string credential =
      at != std::string::npos ? field.substr(at + kMark.size()) : head.parameter("X-Amz-Credential").value_or("");
  return credential.substr(0, credential.find('/'));
}

/// Those whose bucket may be meant. If a page signs by itself, its preflight names no key, and so no home. Any bucket
/// of that name can allow it then; the request that follows is judged by its own bucket.
Task<Result<std::vector<Account>>> bucket_users(const Head* head, Accounts& accounts) {
  std::vector<Account> users;
  if (const std::string key = named_access_key(*head); !key.empty()) {
    Result<Account> account = co_await accounts.find(key);
    if (account) users.push_back(std::move(*account));
    co_return users;
  }
  if (head->method == "OPTIONS") {
    MENDFS_CO_TRY(users, co_await accounts.all());
    if (users.size() > kSearchedUsersMax) users.clear();
  }
  std::vector<PublicPart> parts = co_await accounts.public_parts(head->bucket);
  if (!parts.empty()) users.insert(users.begin(), std::move(parts.front().visitor));
  co_return users;
}

Task<Result<InodeNumber>> changeable_bucket(Call& call) {
  MENDFS_CO_TRY(const protocol::Attributes bucket, co_await find_bucket(call.tree, call.head.bucket));
  MENDFS_CO_TRY_VOID(co_await call.tree.check(bucket, kMayWrite));
  // As in xattr(7).
  if ((bucket.mode & S_ISVTX) != 0 && bucket.uid != call.account.user.uid)
    co_return fault(kAccessDenied, "only the owner of a sticky bucket may change its CORS rules");
  co_return bucket.inode;
}

}  // namespace

Task<Result<bool>> apply_cors(Exchange& exchange, const Head* head, Tree& tree, Accounts& accounts) {
  // Also without an Origin: a page may fetch what it has shown as an image before.
  exchange.add_to_answer({"Vary", "Origin"});
  if (!head->field("origin")) co_return false;
  MENDFS_CO_TRY(const std::vector<Account> users, co_await bucket_users(head, accounts));
  std::set<InodeNumber> tried;
  for (const Account& user : users) {
    if (users.size() > 1) co_await turn_for_long(tree.loop());
    Tree home(tree, user);
    const Result<protocol::Attributes> bucket = co_await find_bucket(home, head->bucket);
    if (bucket.code() == ErrorCode::Unavailable) co_return bucket.error();
    if (!bucket || !tried.insert(bucket->inode).second) continue;
    const Result<CorsRules> rules = co_await read_cors(home, bucket->inode);
    if (rules.code() == ErrorCode::Unavailable) co_return rules.error();
    if (!rules) continue;
    const std::vector<Field> fields = cors_fields(*rules, *head);
    for (const Field& field : fields) exchange.add_to_answer(field);
    if (!fields.empty()) co_return true;
  }
  co_return false;
}

Result<Reply> preflight_reply(const Head& head, bool is_allowed) {
  if (!head.field("origin") || !head.field("access-control-request-method"))
    return fault(kInvalidRequest, "OPTIONS needs the fields Origin and Access-Control-Request-Method");
  if (!is_allowed)
    return fault(kAccessDenied, "no CORS rule of the bucket allows this origin, method and these headers");
  return Reply();
}

Outcome answer_get_cors(Call& call) {
  MENDFS_CO_TRY(const protocol::Attributes bucket, co_await find_bucket(call.tree, call.head.bucket));
  MENDFS_CO_TRY(const CorsRules rules, co_await read_cors(call.tree, bucket.inode));
  co_return cors_document(rules);
}

Outcome answer_put_cors(Call& call) {
  MENDFS_CO_TRY(std::string xml, co_await call.read_text());
  MENDFS_CO_TRY_VOID(parse_cors(xml));
  MENDFS_CO_TRY(const InodeNumber bucket, co_await changeable_bucket(call));
  MENDFS_CO_TRY_VOID(co_await call.tree.set_xattr(bucket, kCorsName, std::move(xml)));
  co_return Reply();
}

Outcome answer_delete_cors(Call& call) {
  MENDFS_CO_TRY(const InodeNumber bucket, co_await changeable_bucket(call));
  const Result<void> removed = co_await call.tree.in_time(call.tree.filesystem().remove_xattr(bucket, kCorsName));
  if (!removed && removed.code() != ErrorCode::NoAttribute) co_return removed.error();
  co_return Reply{204, {}, ""};
}

}  // namespace mendfs::gateway::s3
