#include "gateway/s3/wire/head.h"

#include <algorithm>
#include <array>

#include "base/text.h"
#include "gateway/s3/wire/fault.h"
#include "gateway/s3/wire/hasher.h"
#include "gateway/s3/wire/keys.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::string_view kAmazonPrefix = "x-amz-";

/// The fields that we support or can ignore, without kAmazonPrefix. With "=", only that value is taken.
constexpr std::string_view kKnownFields =
    " acl=private acl=bucket-owner-full-control acl=bucket-owner-read algorithm api-version"
    " bucket-object-lock-enabled=false bypass-governance-retention checksum-algorithm checksum-crc32 checksum-crc32c"
    " checksum-crc64nvme checksum-mode checksum-sha1 checksum-sha256 checksum-type content-sha256 copy-source"
    " copy-source-if-match copy-source-if-modified-since copy-source-if-none-match copy-source-if-unmodified-since"
    " copy-source-range credential date decoded-content-length expires max-parts metadata-directive=copy"
    " metadata-directive=replace mp-object-size object-attributes object-ownership=bucketownerenforced"
    " optional-object-attributes part-number-marker request-payer sdk-checksum-algorithm signature signedheaders"
    " expected-bucket-owner source-expected-bucket-owner storage-class=glacier_ir storage-class=intelligent_tiering"
    " storage-class=onezone_ia storage-class=reduced_redundancy storage-class=standard_ia"
    " storage-class=standard tagging tagging-directive=access tagging-directive=copy"
    " tagging-directive=replace te trailer user-agent ";

bool is_known_field(const std::string& word) {
  return !word.contains(' ') && kKnownFields.find(" " + word + " ") != std::string_view::npos;
}

bool is_checksum_of_nothing(const std::string& name, const std::string& value) {
  return std::ranges::any_of(kChecksumAlgorithms, [&](Algorithm algorithm) {
    return name == field_of(algorithm) && value == to_base64(hash_of(algorithm, ""));
  });
}

/// Brings a host name into the form in which DNS compares names, without a port.
std::string plain_host(std::string_view name) {
  name = name.substr(0, name.find(':'));
  if (name.ends_with('.')) name.remove_suffix(1);
  return lower_case(name);
}

/// If the host lies below several of the gateway's names, the longest one counts.
std::optional<std::string> bucket_in_host(const Request& request, const std::vector<std::string>& own_names) {
  const std::string host = plain_host(request.find("Host").value_or(""));
  std::optional<std::string> bucket;
  for (const std::string& own_name : own_names) {
    const std::string name = plain_host(own_name);
    if (host == name) return std::nullopt;
    if (!host.ends_with("." + name)) continue;
    const std::size_t size = host.size() - name.size() - 1;
    if (!bucket || size < bucket->size()) bucket = host.substr(0, size);
  }
  return bucket;
}

}  // namespace

Result<Head> head_of(const Request& request, const std::vector<std::string>& own_names) {
  const std::optional<std::string> path = decode_percent(request.path);
  std::optional<Fields> query = parse_query(request.query);
  if (!path || !query || !path->starts_with('/'))
    return fault(kInvalidUri, "the URL has a % without two hex digits, or a parameter twice");
  Head head;
  head.method = request.method;
  head.path = request.path;
  std::string_view rest = std::string_view(*path).substr(1);
  const std::optional<std::string> in_host = bucket_in_host(request, own_names);
  head.bucket = in_host ? std::string_view(*in_host) : take_until(rest, '/');
  head.key = rest;
  if (head.bucket.empty() && !head.key.empty()) return fault(kInvalidUri, "the URL names no bucket");
  head.query = std::move(*query);
  for (const Field& field : request.fields) {
    const auto [place, is_new] = head.fields.emplace(lower_case(field.name), field.value);
    if (!is_new) place->second.append(",").append(field.value);
  }
  return head;
}

Result<void> check_host(const Request& request, const std::vector<std::string>& own_names,
                        const std::vector<std::string>& other_names) {
  const std::string host = plain_host(request.find("Host").value_or(""));
  const auto dots = std::ranges::count(host, '.');
  if (dots == 0 || (dots == 3 && host.find_first_not_of("0123456789.") == std::string::npos)) return {};
  const auto is_host = [&host](const std::string& name) { return plain_host(name) == host; };
  if (std::ranges::any_of(own_names, is_host) || std::ranges::any_of(other_names, is_host)) return {};
  if (bucket_in_host(request, own_names)) return {};
  return fault(kAccessDenied, "this gateway is not called " + host +
                                  ": start it with --host-name and the name of the endpoint, without the bucket");
}

void take_fields_from_query(Head& head) {
  std::erase_if(head.query, [&](const auto& parameter) {
    const std::string name = lower_case(parameter.first);
    if (!name.starts_with(kAmazonPrefix)) return false;
    // Amazon's SDK for JavaScript signs that into a URL whose body it does not know.
    if (!is_checksum_of_nothing(name, parameter.second)) head.fields.emplace(name, parameter.second);
    return true;
  });
}

Result<void> check_fields(const Head& head) {
  for (const auto& [name, value] : head.fields) {
    if (name == "content-range") return fault(kNotImplemented, "an object is replaced as a whole: no Content-Range");
    if (!name.starts_with(kAmazonPrefix) || name.starts_with("x-amz-meta-")) continue;
    const std::string word = name.substr(kAmazonPrefix.size());
    if (!value.empty() && !is_known_field(word) && !is_known_field(word + "=" + lower_case(value)))
      return fault(kNotImplemented, "what the field " + name + " asks for is not implemented");
  }
  return {};
}

Result<void> check_expected_owner(const Head& head, const std::string& owner) {
  for (const char* name : {"x-amz-expected-bucket-owner", "x-amz-source-expected-bucket-owner"}) {
    const std::string expected = head.field(name).value_or("");
    if (!expected.empty() && expected != owner)
      return fault(kAccessDenied, std::string(name) + " names another owner: an owner's ID is the name of the user");
  }
  return {};
}

Result<std::uint32_t> count_of(const std::optional<std::string>& text, std::uint32_t max) {
  if (!text) return max;
  const std::optional<std::uint64_t> count = number_of(*text);
  if (!count) return fault(kInvalidArgument, "\"" + *text + "\" is no count");
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(*count, max));
}

Result<ObjectName> copy_source_of(std::string_view text) {
  const std::optional<std::string> path = decode_percent(take_until(text, '?'));
  const std::optional<Fields> query = parse_query(text);
  Error wrong = fault(kInvalidArgument, "x-amz-copy-source is BUCKET/KEY, percent-encoded");
  if (!path || !query || query->size() > query->count("versionId")) return wrong;
  std::string_view rest = std::string_view(*path).substr(path->starts_with('/') ? 1 : 0);
  ObjectName name;
  name.version_id = find_in(*query, "versionId");
  MENDFS_TRY_VOID(check_version(name.version_id));
  name.bucket = take_until(rest, '/');
  name.key = rest;
  if (name.bucket.empty() || name.key.empty()) return wrong;
  return name;
}

Result<ByteRange> copy_range_of(const std::optional<std::string>& text, std::uint64_t size) {
  if (!text) return ByteRange{0, size};
  std::string_view rest = *text;
  const std::string_view unit = take_until(rest, '=');
  const std::optional<std::uint64_t> first = number_of(take_until(rest, '-'));
  const std::optional<std::uint64_t> last = number_of(rest);
  if (unit != "bytes" || !first || !last || *last < *first)
    return fault(kInvalidArgument, "x-amz-copy-source-range is bytes=FIRST-LAST");
  if (*last >= size) return fault(kInvalidRange, "the source is shorter than that");
  return ByteRange{*first, *last - *first + 1};
}

Result<void> check_version(const std::optional<std::string>& version_id) {
  if (!version_id || *version_id == kCurrentVersion) return {};
  std::string_view rest = *version_id;
  if (number_of(take_until(rest, '-'), 16) && number_of(rest, 16)) return {};
  return fault(kInvalidArgument, "this is no id of a version: ListObjectVersions shows them");
}

}  // namespace mendfs::gateway::s3
