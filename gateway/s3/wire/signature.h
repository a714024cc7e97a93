// Signature Version 4, in the field Authorization or in a presigned URL. Any region will do. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/error.h"
#include "gateway/s3/wire/head.h"

namespace mendfs::gateway::s3 {

/// Who a request says that it is from.
struct Claim {
  std::string access_key;
  std::string scope;         // "20130524/us-east-1/s3/aws4_request"
  std::string stamp;         // "20130524T000000Z"
  std::string signed_names;  // "host;x-amz-date"
  std::string signature;
  bool is_presigned = false;
};
/// `now` is in seconds since 1970. A signature that is too old, or does not cover all that matters, is refused here.
Result<Claim> claim_of(const Head& head, std::int64_t now);

/// Each signature of a body's chunks goes on from the one before, and the first from that of the head.
class Signer {
 public:
  Signer() = default;
  Signer(const Claim& claim, std::string_view secret_key);
  /// `hash` is the SHA-256 of what is signed, as bytes.
  bool accepts_head(std::string_view hash, std::string_view signature);
  bool accepts_chunk(std::string_view hash, std::string_view signature);
  bool accepts_trailer(std::string_view hash, std::string_view signature);

 private:
  bool accepts(std::string_view kind, const std::string& hashes, std::string_view signature);

  std::string key_;
  std::string stamp_and_scope_;
  std::string last_;
};

Result<Signer> verify(const Head& head, const Claim& claim, std::string_view secret_key);

}  // namespace mendfs::gateway::s3
