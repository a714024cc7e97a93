#include "gateway/s3/service/call.h"

#include <utility>

#include "gateway/http/date.h"

namespace mendfs::gateway::s3 {
namespace {

/// This is enough for 10,000 parts with their checksums, or for 1,000 of the longest keys.
constexpr std::size_t kXmlSizeMax = 2u << 20;

}  // namespace

Task<Result<std::string>> Call::read_text(Payload payload) {
  Body body(tree.loop(), threads, exchange, std::move(payload), signer);
  const std::uint64_t size_max =
      std::min<std::uint64_t>(exchange.request().body_size.value_or(kXmlSizeMax), kXmlSizeMax);
  co_return co_await body.read_all(size_max);
}

Task<Result<std::string>> Call::read_text() {
  MENDFS_CO_TRY(Payload payload, payload_of(head));
  co_return co_await read_text(std::move(payload));
}

Task<Result<Object>> Call::open_object() {
  MENDFS_CO_TRY_VOID(check_version(head.parameter("versionId")));
  Result<Key> key = key_of(head.bucket, head.key);
  if (!key) co_return fault(kNoSuchKey, key.error().message);
  co_return co_await versions.open(std::move(*key), head.parameter("versionId"));
}

Task<Result<Upload>> Call::find_upload() {
  return multipart.find({head.bucket, head.key}, head.parameter("uploadId").value_or(""));
}

Condition Call::condition(const std::string& prefix) const {
  Condition condition;
  if (const std::optional<std::string> tags = head.field(prefix + "if-match")) condition.if_match = in_quotes(*tags);
  if (const std::optional<std::string> tags = head.field(prefix + "if-none-match"))
    condition.if_none_match = in_quotes(*tags);
  condition.if_unmodified_since = parse_date(head.field(prefix + "if-unmodified-since").value_or(""));
  condition.if_modified_since = parse_date(head.field(prefix + "if-modified-since").value_or(""));
  return condition;
}

void Call::add_user(Document& document, const char* name) const {
  document.open(name).add("ID", account.name).add("DisplayName", account.name).close();
}

std::string in_quotes(const std::string& etag) { return etag == "*" || etag.contains('"') ? etag : '"' + etag + '"'; }

void add_checksum_fields(std::vector<Field>& fields, const Checksum& checksum) {
  if (!checksum.algorithm || checksum.value.empty()) return;
  fields.push_back({field_of(*checksum.algorithm), checksum.value});
  fields.push_back({"x-amz-checksum-type", type_of(checksum)});
}

}  // namespace mendfs::gateway::s3
