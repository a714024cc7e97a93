#include <utility>

#include "gateway/s3/service/call.h"
#include "gateway/s3/store/buckets.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::uint32_t kBucketsPerPageMax = 10'000;

/// An empty location stands for us-east-1.
Task<Result<std::string>> location_of(Call* call) {
  MENDFS_CO_TRY(protocol::Attributes bucket, co_await find_bucket(call->tree, call->head.bucket));
  MENDFS_CO_TRY(Record record, co_await call->records.of(std::move(bucket)));
  co_return std::move(record.location);
}

Task<Result<std::vector<protocol::Dentry>>> buckets_in_region(Call* call) {
  MENDFS_CO_TRY(std::vector<protocol::Dentry> all, co_await list_buckets(call->tree));
  const std::optional<std::string> region = call->head.parameter("bucket-region");
  if (!region) co_return all;
  std::vector<protocol::Dentry> there;
  for (protocol::Dentry& bucket : all) {
    MENDFS_CO_TRY(const Record record, co_await call->records.of(bucket.attributes));
    if (region == (record.location.empty() ? "us-east-1" : record.location)) there.push_back(std::move(bucket));
  }
  co_return there;
}

}  // namespace

Outcome answer_list_buckets(Call& call) {
  const std::optional<std::string> limit = call.head.parameter("max-buckets");
  MENDFS_CO_TRY(const std::uint32_t count_max, count_of(limit, kBucketsPerPageMax));
  if (count_max == 0) co_return fault(kInvalidArgument, "max-buckets is at least 1");
  const std::string prefix = call.head.parameter("prefix").value_or("");
  const std::string after = call.head.parameter("continuation-token").value_or("");
  MENDFS_CO_TRY(std::vector<protocol::Dentry> buckets, co_await buckets_in_region(&call));
  std::erase_if(buckets,
                [&](const protocol::Dentry& each) { return each.name <= after || !each.name.starts_with(prefix); });
  Document document("ListAllMyBucketsResult");
  call.add_user(document);
  // A client that sends no max-buckets does not expect pages, so it gets all buckets.
  if (limit && buckets.size() > count_max) {
    buckets.resize(count_max);
    document.add("ContinuationToken", buckets.back().name);
  }
  if (!prefix.empty()) document.add("Prefix", prefix);
  document.open("Buckets");
  for (const protocol::Dentry& bucket : buckets)
    document.open("Bucket").add("Name", bucket.name).add("CreationDate", write_time(bucket.attributes.mtime)).close();
  co_return document.reply();
}

Outcome answer_create_bucket(Call& call) {
  MENDFS_CO_TRY(const std::string xml, co_await call.read_text());
  MENDFS_CO_TRY(std::string location, parse_location(xml));
  MENDFS_CO_TRY_VOID(co_await make_bucket(call.tree, call.records, call.head.bucket, std::move(location)));
  co_return Reply().with("Location", "/" + call.head.bucket);
}

Outcome answer_head_bucket(Call& call) {
  MENDFS_CO_TRY(const std::string location, co_await location_of(&call));
  co_return Reply().with("x-amz-bucket-region", location.empty() ? "us-east-1" : location);
}

Outcome answer_delete_bucket(Call& call) {
  MENDFS_CO_TRY_VOID(co_await remove_bucket(call.tree, call.head.bucket));
  co_return Reply{204, {}, ""};
}

Outcome answer_get_location(Call& call) {
  MENDFS_CO_TRY(const std::string location, co_await location_of(&call));
  co_return Document("LocationConstraint").add_text(location).reply();
}

/// The answer has no Status, even where a trash is set. A Status promises versions that stay until the client deletes
/// them, and `rclone purge` would try that, and fail.
Outcome answer_get_versioning(Call&) { co_return Document("VersioningConfiguration").reply(); }

/// S3 grants nothing to anybody else. What other users may do is decided by their homes, and by the modes of the files.
Outcome answer_get_acl(Call& call) {
  if (!call.head.key.empty()) MENDFS_CO_TRY_VOID(co_await call.open_object());
  Document document("AccessControlPolicy");
  call.add_user(document);
  document.open("AccessControlList").open("Grant");
  document.open("Grantee", " xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"CanonicalUser\"");
  document.add("ID", call.account.name).add("DisplayName", call.account.name).close();
  co_return document.add("Permission", "FULL_CONTROL").reply();
}

/// check_fields() lets only those values of x-amz-acl pass that change nothing.
Outcome answer_put_acl(Call& call) {
  if (!call.head.key.empty()) MENDFS_CO_TRY_VOID(co_await call.open_object());
  MENDFS_CO_TRY(const std::string xml, co_await call.read_text());
  if (!xml.empty() || !call.head.field("x-amz-acl")) co_return fault(kNotImplemented, "the only ACL is \"private\"");
  co_return Reply();
}

}  // namespace mendfs::gateway::s3
