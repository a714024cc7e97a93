#include "gateway/s3/wire/signature.h"

#include <fmt/core.h>

#include <cstdlib>
#include <utility>

#include "base/text.h"
#include "gateway/http/date.h"
#include "gateway/s3/wire/fault.h"
#include "gateway/s3/wire/hasher.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::string_view kScheme = "AWS4-HMAC-SHA256";
constexpr std::int64_t kSkewMax = 900;           // seconds
constexpr std::uint64_t kPresignedMax = 604800;  // seconds: a week

Error other_scheme() {
  return fault(kInvalidRequest,
               "The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256.");
}

void set_credential(Claim& claim, std::string_view credential) {
  claim.access_key = take_until(credential, '/');
  claim.scope = credential;
}

Result<Claim> claim_in_field(const Head& head, std::string_view text, std::int64_t now) {
  if (take_until(text, ' ') != kScheme) return other_scheme();
  Claim claim;
  while (!text.empty()) {
    std::string_view value = trimmed(take_until(text, ','));
    const std::string_view name = take_until(value, '=');
    if (name == "Credential") set_credential(claim, value);
    if (name == "SignedHeaders") claim.signed_names = value;
    if (name == "Signature") claim.signature = value;
  }
  const std::optional<std::string> stamp = head.field("x-amz-date");
  const std::optional<std::int64_t> time = stamp ? parse_stamp(*stamp) : parse_date(head.field("date").value_or(""));
  if (!time) return fault(kAccessDenied, "a signature needs the time in x-amz-date or Date");
  if (std::abs(now - *time) > kSkewMax)
    return fault(kRequestTimeTooSkewed, "the time of the request differs from the gateway's by more than 15 minutes");
  const bool has_body = head.field("content-length").value_or("0") != "0" || head.field("transfer-encoding");
  if (has_body && !head.field("x-amz-content-sha256"))
    return fault(kInvalidRequest, "a body needs the field x-amz-content-sha256, with its SHA-256 or UNSIGNED-PAYLOAD");
  claim.stamp = write_stamp(*time);
  return claim;
}

Result<Claim> claim_in_query(const Head& head, std::int64_t now) {
  if (head.parameter("X-Amz-Algorithm") != kScheme) return other_scheme();
  Claim claim;
  claim.is_presigned = true;
  set_credential(claim, head.parameter("X-Amz-Credential").value_or(""));
  claim.stamp = head.parameter("X-Amz-Date").value_or("");
  claim.signed_names = head.parameter("X-Amz-SignedHeaders").value_or("");
  claim.signature = head.parameter("X-Amz-Signature").value_or("");
  const std::optional<std::int64_t> time = parse_stamp(claim.stamp);
  const std::optional<std::uint64_t> life = number_of(head.parameter("X-Amz-Expires").value_or(""));
  if (!time || !life || *life > kPresignedMax)
    return fault(kAccessDenied, "a presigned URL needs X-Amz-Date, and X-Amz-Expires of at most 604800 seconds");
  if (*time - now > kSkewMax) return fault(kAccessDenied, "the URL is not valid yet");
  if (now - *time >= static_cast<std::int64_t>(*life)) return fault(kAccessDenied, "the URL has expired");
  return claim;
}

Result<void> check_claim(const Head& head, const Claim& claim) {
  std::string_view scope = claim.scope;
  const std::string_view day = take_until(scope, '/');
  (void)take_until(scope, '/');
  if (claim.access_key.empty() || claim.signature.empty() || day != claim.stamp.substr(0, 8) ||
      scope != "s3/aws4_request")
    return fault(kAuthorizationHeaderMalformed,
                 "the credential is KEY/DAY/REGION/s3/aws4_request, with the day of the request");
  const std::string names = ";" + claim.signed_names + ";";
  for (const auto& [name, value] : head.fields) {
    const bool must_be_signed = name == "host" || (name.starts_with("x-amz-") && name != "x-amz-content-sha256");
    if (must_be_signed && names.find(";" + name + ";") == std::string::npos)
      return fault(kAccessDenied, "the field " + name + " is not signed");
  }
  return {};
}

/// Returns all of the canonical request that follows the path.
std::string canonical_rest(const Head& head, const Claim& claim) {
  Fields query = head.query;
  if (claim.is_presigned) query.erase("X-Amz-Signature");
  std::string text = write_query(query) + "\n";
  Fields left = head.fields;  // a name that is listed again adds nothing, however long its value is
  for (std::string_view names = claim.signed_names; !names.empty();) {
    const std::string name(take_until(names, ';'));
    text.append(name).append(":");
    for (const char c : std::exchange(left[name], ""))
      if (c != ' ' || text.back() != ' ') text.push_back(c);
    text.push_back('\n');
  }
  std::optional<std::string> payload = head.field("x-amz-content-sha256");
  if (!payload) payload = claim.is_presigned ? "UNSIGNED-PAYLOAD" : to_hex(hash_of(Algorithm::Sha256, ""));
  return fmt::format("{}\n{}\n{}", text, claim.signed_names, *payload);
}

}  // namespace

Result<Claim> claim_of(const Head& head, std::int64_t now) {
  const std::optional<std::string> field = head.field("authorization");
  if (!field && head.parameter("AWSAccessKeyId")) return other_scheme();
  if (!field && !head.parameter("X-Amz-Algorithm")) return fault(kAccessDenied, "the request is not signed");
  MENDFS_TRY(Claim claim, field ? claim_in_field(head, *field, now) : claim_in_query(head, now));
  MENDFS_TRY_VOID(check_claim(head, claim));
  return claim;
}

Signer::Signer(const Claim& claim, std::string_view secret_key)
    : key_(fmt::format("AWS4{}", secret_key)), stamp_and_scope_(claim.stamp + "\n" + claim.scope) {
  for (std::string_view scope = claim.scope; !scope.empty();) key_ = hmac_sha256(key_, take_until(scope, '/'));
}

bool Signer::accepts(std::string_view kind, const std::string& hashes, std::string_view signature) {
  last_ = to_hex(hmac_sha256(key_, fmt::format("{}{}\n{}\n{}", kScheme, kind, stamp_and_scope_, hashes)));
  return is_same_secret(last_, signature);
}

bool Signer::accepts_head(std::string_view hash, std::string_view signature) {
  return accepts("", to_hex(hash), signature);
}

bool Signer::accepts_chunk(std::string_view hash, std::string_view signature) {
  static const std::string kOfNothing = to_hex(hash_of(Algorithm::Sha256, ""));
  return accepts("-PAYLOAD", fmt::format("{}\n{}\n{}", last_, kOfNothing, to_hex(hash)), signature);
}

bool Signer::accepts_trailer(std::string_view hash, std::string_view signature) {
  return accepts("-TRAILER", last_ + "\n" + to_hex(hash), signature);
}

Result<Signer> verify(const Head& head, const Claim& claim, std::string_view secret_key) {
  Signer signer(claim, secret_key);
  const std::string rest = canonical_rest(head, claim);
  // Most clients sign the path in the canonical encoding, and some as they send it.
  for (const std::string& path : {encode_path(decode_percent(head.path).value_or("")), head.path}) {
    const std::string hash = hash_of(Algorithm::Sha256, fmt::format("{}\n{}\n{}", head.method, path, rest));
    if (signer.accepts_head(hash, claim.signature)) return signer;
  }
  return fault(kSignatureDoesNotMatch, "the signature is wrong; check the secret key");
}

}  // namespace mendfs::gateway::s3
