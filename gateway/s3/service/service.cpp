#include "gateway/s3/service/service.h"

#include <fmt/core.h>

#include <utility>

#include "gateway/files/metered_request.h"
#include "gateway/http/date.h"
#include "gateway/s3/service/call.h"
#include "gateway/s3/service/cors_calls.h"
#include "gateway/s3/service/sender.h"
#include "gateway/s3/store/buckets.h"
#include "gateway/s3/store/expiry.h"

namespace mendfs::gateway::s3 {
namespace {

enum class About { All, Bucket, Object };

struct Operation {
  std::string_view method;
  About about;
  std::string_view selector;    // a parameter that the request has
  std::string_view parameters;  // the others that it may have
  Outcome (*answer)(Call&);
  Public if_public = Public::Never;
};

constexpr std::string_view kOfReads =
    "versionId partNumber response-cache-control response-content-disposition response-content-encoding "
    "response-content-language response-content-type response-expires";

constexpr Operation kOperations[] = {
    {"GET", About::All, "", "bucket-region continuation-token max-buckets prefix", &answer_list_buckets},
    {"PUT", About::Bucket, "", "", &answer_create_bucket},
    {"HEAD", About::Bucket, "", "", &answer_head_bucket, Public::AnyPart},
    {"DELETE", About::Bucket, "", "", &answer_delete_bucket},
    {"GET", About::Bucket, "location", "", &answer_get_location, Public::AnyPart},
    {"GET", About::Bucket, "versioning", "", &answer_get_versioning},
    {"GET", About::Bucket, "acl", "", &answer_get_acl},
    {"PUT", About::Bucket, "acl", "", &answer_put_acl},
    {"GET", About::Bucket, "", "delimiter encoding-type marker max-keys prefix", &answer_list_objects, Public::Prefix},
    {"GET", About::Bucket, "list-type",
     "continuation-token delimiter encoding-type fetch-owner max-keys metadata prefix start-after",
     &answer_list_objects_v2, Public::Prefix},
    {"GET", About::Bucket, "versions", "delimiter encoding-type key-marker max-keys metadata prefix version-id-marker",
     &answer_list_versions},
    {"GET", About::Bucket, "uploads", "delimiter encoding-type key-marker max-uploads prefix upload-id-marker",
     &answer_list_uploads},
    {"GET", About::Bucket, "cors", "", &answer_get_cors},
    {"PUT", About::Bucket, "cors", "", &answer_put_cors},
    {"DELETE", About::Bucket, "cors", "", &answer_delete_cors},
    {"POST", About::Bucket, "delete", "", &answer_delete_objects},
    {"GET", About::Object, "", kOfReads, &answer_get_object, Public::Key},
    {"HEAD", About::Object, "", kOfReads, &answer_get_object, Public::Key},
    {"PUT", About::Object, "", "", &answer_put_object},
    {"DELETE", About::Object, "", "versionId", &answer_delete_object},
    {"GET", About::Object, "attributes", "versionId", &answer_get_attributes},
    {"GET", About::Object, "acl", "versionId", &answer_get_acl},
    {"PUT", About::Object, "acl", "versionId", &answer_put_acl},
    {"GET", About::Object, "tagging", "versionId", &answer_get_tags},
    {"PUT", About::Object, "tagging", "versionId", &answer_put_tags},
    {"DELETE", About::Object, "tagging", "versionId", &answer_delete_tags},
    {"POST", About::Object, "uploads", "", &answer_create_upload},
    {"PUT", About::Object, "uploadId", "partNumber", &answer_put_part},
    {"GET", About::Object, "uploadId", "max-parts part-number-marker", &answer_list_parts},
    {"POST", About::Object, "uploadId", "", &answer_complete_upload},
    {"DELETE", About::Object, "uploadId", "", &answer_abort_upload},
};

bool takes_parameter(const Operation& operation, const std::string& name) {
  for (std::string_view names = operation.parameters; !names.empty();)
    if (take_until(names, ' ') == name) return true;
  return name == "x-id" || name == operation.selector;  // some SDKs add the name of the operation
}

/// A parameter that is not known may make it quite another operation: DELETE /bucket?policy must not delete the bucket.
Result<const Operation*> operation_of(const Head& head) {
  About about = head.key.empty() ? About::Bucket : About::Object;
  if (head.bucket.empty()) about = About::All;
  for (const Operation& operation : kOperations) {
    bool fits = operation.method == head.method && operation.about == about &&
                (operation.selector.empty() || head.query.contains(operation.selector));
    for (const auto& parameter : head.query) fits = fits && takes_parameter(operation, parameter.first);
    if (fits) return &operation;
  }
  return fault(kNotImplemented, "this operation is not implemented");
}

Public public_need_of(const Head& head) {
  const Result<const Operation*> operation = operation_of(head);
  return operation ? (*operation)->if_public : Public::Never;
}

}  // namespace

struct Service::Parts {
  Records records;
  SortedFolders folders;
  TrashedKeys trashed;
  Expiry expiry;
};

Service::Service(JobRunner& jobs, Tree& tree, Uploads& uploads, Accounts& accounts, Threads& threads, Logger& log,
                 client::LoadMeter& load, Names names)
    : tree_(tree),
      uploads_(uploads),
      accounts_(accounts),
      threads_(threads),
      load_(load),
      names_(std::move(names)),
      parts_(new Parts{Records(tree), SortedFolders(tree, threads), TrashedKeys(), Expiry(jobs, tree, accounts, log)}),
      server_(tree.loop(), log, *this) {}

Service::~Service() = default;

Result<void> Service::start(ByteNetwork& network, const Address& address) {
  MENDFS_TRY_VOID(server_.listen(network, address));
  parts_->expiry.start();
  return {};
}

Task<Result<Reply>> Service::answer(Exchange* exchange, std::string request_id) {
  MENDFS_CO_TRY_VOID(check_host(exchange->request(), names_.own, names_.others));
  MENDFS_CO_TRY(Head head, head_of(exchange->request(), names_.own));
  MENDFS_CO_TRY(const bool has_cors_rule, co_await apply_cors(*exchange, &head, tree_, accounts_));
  if (head.method == "OPTIONS") co_return preflight_reply(head, has_cors_rule);
  const std::int64_t now = second_of(tree_.loop().wall_now());
  MENDFS_CO_TRY(const Sender sender, co_await sender_of(*exchange, &head, public_need_of(head), accounts_, now));
  const Account* const account = &sender.account;
  const protocol::LoadUser user{.account = account->name};
  MeteredRequest metered(tree_.loop(), load_, *exchange, user);
  take_fields_from_query(head);
  MENDFS_CO_TRY(const Operation* operation, operation_of(head));
  MENDFS_CO_TRY_VOID(check_fields(head));
  MENDFS_CO_TRY_VOID(check_expected_owner(head, account->name));

  Tree tree(tree_, *account);
  Uploads uploads(uploads_, tree);
  Objects objects(tree, uploads, parts_->records);
  KeyVersions versions(tree, objects, parts_->records, account->is_admin);
  Multipart multipart(tree, uploads, objects, parts_->records, threads_);
  Call call{*exchange,       request_id,      head,    sender.signer, *account,  threads_,  tree, parts_->records,
            parts_->folders, parts_->trashed, objects, versions,      multipart, names_.url};
  if (operation->about != About::All && operation->answer != &answer_create_bucket)
    MENDFS_CO_TRY_VOID(co_await find_bucket(tree, head.bucket));
  co_return co_await operation->answer(call);
}

Task<void> Service::serve(Exchange& exchange) {
  const std::string request_id = fmt::format("{:016X}", tree_.random().next());
  Result<Reply> answered = co_await answer(&exchange, request_id);
  if (exchange.has_begun()) co_return;
  Reply reply = answered ? std::move(*answered) : error_reply(failure_of(answered.error()), request_id);
  reply.fields.push_back({"x-amz-request-id", request_id});
  (void)co_await exchange.answer(std::move(reply));
}

Reply Service::reply_to(const Refusal& refusal) const {
  // Clients of S3 try again after these two answers, and know no 429.
  if (refusal.status == 429) return error_reply({503, "SlowDown", refusal.sentence}, "");
  if (refusal.status == 408) return error_reply({400, "RequestTimeout", refusal.sentence}, "");
  const char* code = refusal.status == 501 ? "NotImplemented" : "InternalError";
  return error_reply({refusal.status, refusal.status < 500 ? "InvalidRequest" : code, refusal.sentence}, "");
}

}  // namespace mendfs::gateway::s3
