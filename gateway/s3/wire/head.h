// What a request to S3 says before its body. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "gateway/http/message.h"
#include "gateway/s3/wire/text.h"

namespace mendfs::gateway::s3 {

struct Head {
  std::string method;
  std::string path;    // as it came
  std::string bucket;  // empty: the request is about all of them
  std::string key;     // empty: it is about the bucket
  Fields query;
  Fields fields;  // names in lower case

  std::optional<std::string> field(std::string_view name) const { return find_in(fields, name); }
  std::optional<std::string> parameter(std::string_view name) const { return find_in(query, name); }
};
/// If the Host lies below one of the gateway's `own_names`, and is none of them, what stands before that name is the
/// bucket. Otherwise the first name of the path is.
Result<Head> head_of(const Request& request, const std::vector<std::string>& own_names = {});
/// Fails with AccessDenied if the Host is a name that the gateway does not know. Such a name may begin with a bucket,
/// and then the first name of the object key would be taken for the bucket. Addresses and names without a dot always
/// pass.
Result<void> check_host(const Request& request, const std::vector<std::string>& own_names,
                        const std::vector<std::string>& other_names);

/// A presigned URL may have fields in its query. Once its signature is verified, they count as fields.
void take_fields_from_query(Head& head);
/// Fails with NotImplemented if a field asks for something that is not there: encryption, locks, public access and the
/// like.
Result<void> check_fields(const Head& head);
/// Fails with AccessDenied if the request expects its buckets to belong to somebody else.
Result<void> check_expected_owner(const Head& head, const std::string& owner);
/// Parses a count such as max-keys. A missing count, or one above `max`, gives `max`.
Result<std::uint32_t> count_of(const std::optional<std::string>& text, std::uint32_t max);

struct ObjectName {
  std::string bucket;
  std::string key;
  std::optional<std::string> version_id = {};
};
/// Parses the value of x-amz-copy-source.
Result<ObjectName> copy_source_of(std::string_view text);
/// Parses the value of x-amz-copy-source-range, for a source of `size` bytes.
Result<ByteRange> copy_range_of(const std::optional<std::string>& text, std::uint64_t size);
/// Fails with InvalidArgument unless a version could have this id.
Result<void> check_version(const std::optional<std::string>& version_id);

}  // namespace mendfs::gateway::s3
