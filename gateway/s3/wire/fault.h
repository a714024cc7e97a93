// S3's own errors, carried in an Error. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/error.h"

namespace mendfs::gateway::s3 {

struct Fault {
  unsigned status;
  std::string_view code;
};

constexpr Fault kAuthorizationHeaderMalformed{400, "AuthorizationHeaderMalformed"};
constexpr Fault kBadDigest{400, "BadDigest"};
constexpr Fault kContentSha256Mismatch{400, "XAmzContentSHA256Mismatch"};
constexpr Fault kEntityTooLarge{400, "EntityTooLarge"};
constexpr Fault kEntityTooSmall{400, "EntityTooSmall"};
constexpr Fault kIncompleteBody{400, "IncompleteBody"};
constexpr Fault kInvalidArgument{400, "InvalidArgument"};
constexpr Fault kInvalidBucketName{400, "InvalidBucketName"};
constexpr Fault kInvalidDigest{400, "InvalidDigest"};
constexpr Fault kInvalidPart{400, "InvalidPart"};
constexpr Fault kInvalidPartOrder{400, "InvalidPartOrder"};
constexpr Fault kInvalidRequest{400, "InvalidRequest"};
constexpr Fault kInvalidTag{400, "InvalidTag"};
constexpr Fault kInvalidUri{400, "InvalidURI"};
constexpr Fault kKeyTooLong{400, "KeyTooLongError"};
constexpr Fault kMalformedXml{400, "MalformedXML"};
constexpr Fault kMetadataTooLarge{400, "MetadataTooLarge"};
constexpr Fault kAccessDenied{403, "AccessDenied"};
constexpr Fault kInvalidAccessKeyId{403, "InvalidAccessKeyId"};
constexpr Fault kRequestTimeTooSkewed{403, "RequestTimeTooSkewed"};
constexpr Fault kSignatureDoesNotMatch{403, "SignatureDoesNotMatch"};
constexpr Fault kNoSuchBucket{404, "NoSuchBucket"};
constexpr Fault kNoSuchKey{404, "NoSuchKey"};
constexpr Fault kNoSuchUpload{404, "NoSuchUpload"};
constexpr Fault kNoSuchVersion{404, "NoSuchVersion"};
constexpr Fault kMethodNotAllowed{405, "MethodNotAllowed"};
constexpr Fault kBucketAlreadyExists{409, "BucketAlreadyExists"};
constexpr Fault kBucketNotEmpty{409, "BucketNotEmpty"};
constexpr Fault kConditionalRequestConflict{409, "ConditionalRequestConflict"};
constexpr Fault kPreconditionFailed{412, "PreconditionFailed"};
constexpr Fault kInvalidRange{416, "InvalidRange"};
constexpr Fault kNotImplemented{501, "NotImplemented"};

Error fault(Fault kind, std::string_view sentence);

/// What a client is told.
struct Failure {
  unsigned status = 0;
  std::string code;
  std::string sentence;
};
/// Of what fault() made, and of any error of the filesystem.
Failure failure_of(const Error& error);

template <class T>
bool failed_with(const Result<T>& result, Fault kind) {
  return !result.ok() && failure_of(result.error()).code == kind.code;
}

}  // namespace mendfs::gateway::s3
