// S3's own errors, carried in an Error. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.h"

namespace mendfs::gateway::s3 {

/// Each has an HTTP status and a code, in fault.cpp.
enum Fault : std::uint8_t {
  kAuthorizationHeaderMalformed,
  kBadDigest,
  kContentSha256Mismatch,
  kEntityTooLarge,
  kEntityTooSmall,
  kIncompleteBody,
  kInvalidArgument,
  kInvalidBucketName,
  kInvalidDigest,
  kInvalidPart,
  kInvalidPartOrder,
  kInvalidRequest,
  kInvalidTag,
  kInvalidUri,
  kKeyTooLong,
  kMalformedXml,
  kMetadataTooLarge,
  kAccessDenied,
  kInvalidAccessKeyId,
  kRequestTimeTooSkewed,
  kSignatureDoesNotMatch,
  kNoSuchBucket,
  kNoSuchCorsConfiguration,
  kNoSuchKey,
  kNoSuchUpload,
  kNoSuchVersion,
  kMethodNotAllowed,
  kBucketAlreadyExists,
  kBucketNotEmpty,
  kConditionalRequestConflict,
  kMissingContentLength,
  kPreconditionFailed,
  kInvalidRange,
  kNotImplemented,
  kRequestTimeout,
  kOperationAborted,
  kQuotaExceeded,
  kServiceUnavailable,
  kInsufficientCapacity,
  kInternalError,
};

Error fault(Fault kind, std::string_view sentence);
/// The kind that fault() was given, or the nearest one for an error of the filesystem.
Fault fault_of(const Error& error);

/// What a client is told.
struct Failure {
  unsigned status = 0;
  std::string code;
  std::string sentence;
};
Failure failure_of(const Error& error);

template <class T>
bool failed_with(const Result<T>& result, Fault kind) {
  return !result.ok() && fault_of(result.error()) == kind;
}

}  // namespace mendfs::gateway::s3
