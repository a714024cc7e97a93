#include "gateway/s3/wire/payload.h"

#include "base/text.h"
#include "gateway/s3/wire/fault.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::string_view kChecksumPrefix = "x-amz-checksum-";

Result<void> set_algorithm(Checksum& checksum, std::string_view name) {
  const std::optional<Algorithm> algorithm = algorithm_named(name);
  if (!algorithm) return fault(kNotImplemented, "the checksums are CRC32, CRC32C, CRC64NVME, SHA1 and SHA256");
  if (checksum.algorithm.value_or(*algorithm) != *algorithm)
    return fault(kInvalidRequest, "a request has one kind of checksum");
  checksum.algorithm = algorithm;
  return {};
}

Result<void> set_framing(Payload& payload, const Head& head) {
  const std::string hash = head.field("x-amz-content-sha256").value_or("UNSIGNED-PAYLOAD");
  payload.is_chunked = hash.starts_with("STREAMING-");
  if (!payload.is_chunked) {
    if (hash == "UNSIGNED-PAYLOAD") return {};
    payload.sha256 = from_hex(hash);
    if (payload.sha256 && payload.sha256->size() == 32) return {};
    return fault(kInvalidArgument, "x-amz-content-sha256 is a SHA-256 in hex, UNSIGNED-PAYLOAD or STREAMING-...");
  }
  payload.has_signed_chunks =
      hash == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" || hash == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER";
  if (!payload.has_signed_chunks && hash != "STREAMING-UNSIGNED-PAYLOAD-TRAILER")
    return fault(kNotImplemented, hash + " is not implemented");
  payload.has_trailer = hash.ends_with("-TRAILER") && head.field("x-amz-trailer");
  return {};
}

}  // namespace

Result<Checksum> checksum_in(const Head& head) {
  Checksum checksum;
  for (const Algorithm algorithm : kChecksumAlgorithms) {
    std::optional<std::string> value = head.field(field_of(algorithm));
    if (!value) continue;
    MENDFS_TRY_VOID(set_algorithm(checksum, name_of(algorithm)));
    checksum.value = std::move(*value);
  }
  if (const std::optional<std::string> trailer = head.field("x-amz-trailer")) {
    const std::string name = lower_case(*trailer);
    MENDFS_TRY_VOID(
        set_algorithm(checksum, name.starts_with(kChecksumPrefix) ? name.substr(kChecksumPrefix.size()) : ""));
  }
  for (const char* field : {"x-amz-checksum-algorithm", "x-amz-sdk-checksum-algorithm"}) {
    const std::optional<std::string> name = head.field(field);
    if (name && !checksum.algorithm) MENDFS_TRY_VOID(set_algorithm(checksum, *name));
  }
  return checksum;
}

Result<Payload> payload_of(const Head& head) {
  Payload payload;
  MENDFS_TRY_VOID(set_framing(payload, head));
  MENDFS_TRY(payload.checksum, checksum_in(head));
  if (head.field("x-amz-trailer") && (!payload.has_trailer || !payload.checksum.value.empty()))
    return fault(kInvalidRequest, "x-amz-trailer needs a body with a trailer, and no checksum in the head");
  // The size counts even if no chunks are announced. If some come anyway, their heads must not be stored as data.
  if (const std::optional<std::string> size = head.field("x-amz-decoded-content-length")) {
    payload.size = number_of(*size);
    if (!payload.size) return fault(kInvalidArgument, "x-amz-decoded-content-length is no number");
  }
  if (const std::optional<std::string> md5 = head.field("content-md5")) {
    payload.md5 = from_base64(*md5);
    if (!payload.md5 || payload.md5->size() != 16) return fault(kInvalidDigest, "Content-MD5 is no MD5 in base64");
  }
  return payload;
}

}  // namespace mendfs::gateway::s3
