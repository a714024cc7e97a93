#include "gateway/s3/wire/fault.h"

#include <utility>

namespace mendfs::gateway::s3 {
namespace {

std::pair<unsigned, const char*> status_and_code(Fault kind) {
  // clang-format off
  switch (kind) {
    case kAuthorizationHeaderMalformed: return {400, "AuthorizationHeaderMalformed"};
    case kBadDigest: return {400, "BadDigest"};
    case kEntityTooLarge: return {400, "EntityTooLarge"};
    case kEntityTooSmall: return {400, "EntityTooSmall"};
    case kIncompleteBody: return {400, "IncompleteBody"};
    case kInvalidArgument: return {400, "InvalidArgument"};
    case kInvalidBucketName: return {400, "InvalidBucketName"};
    case kInvalidDigest: return {400, "InvalidDigest"};
    case kInvalidPart: return {400, "InvalidPart"};
    case kInvalidPartOrder: return {400, "InvalidPartOrder"};
    case kInvalidRequest: return {400, "InvalidRequest"};
    case kInvalidTag: return {400, "InvalidTag"};
    case kInvalidUri: return {400, "InvalidURI"};
    case kKeyTooLong: return {400, "KeyTooLongError"};
    case kMalformedXml: return {400, "MalformedXML"};
    case kMetadataTooLarge: return {400, "MetadataTooLarge"};
    case kRequestTimeout: return {400, "RequestTimeout"};
    case kContentSha256Mismatch: return {400, "XAmzContentSHA256Mismatch"};
    case kAccessDenied: return {403, "AccessDenied"};
    case kInvalidAccessKeyId: return {403, "InvalidAccessKeyId"};
    case kQuotaExceeded: return {403, "QuotaExceeded"};
    case kRequestTimeTooSkewed: return {403, "RequestTimeTooSkewed"};
    case kSignatureDoesNotMatch: return {403, "SignatureDoesNotMatch"};
    case kNoSuchBucket: return {404, "NoSuchBucket"};
    case kNoSuchCorsConfiguration: return {404, "NoSuchCORSConfiguration"};
    case kNoSuchKey: return {404, "NoSuchKey"};
    case kNoSuchUpload: return {404, "NoSuchUpload"};
    case kNoSuchVersion: return {404, "NoSuchVersion"};
    case kMethodNotAllowed: return {405, "MethodNotAllowed"};
    case kBucketAlreadyExists: return {409, "BucketAlreadyExists"};
    case kBucketNotEmpty: return {409, "BucketNotEmpty"};
    case kConditionalRequestConflict: return {409, "ConditionalRequestConflict"};
    case kOperationAborted: return {409, "OperationAborted"};
    case kMissingContentLength: return {411, "MissingContentLength"};
    case kPreconditionFailed: return {412, "PreconditionFailed"};
    case kInvalidRange: return {416, "InvalidRange"};
    case kNotImplemented: return {501, "NotImplemented"};
    case kServiceUnavailable: return {503, "ServiceUnavailable"};
    case kInsufficientCapacity: return {507, "InsufficientCapacity"};
    case kInternalError: break;
  }
  // clang-format on
  return {500, "InternalError"};
}

Fault fault_for(ErrorCode code) {
  switch (code) {
    case ErrorCode::NotFound:
      return kNoSuchKey;
    case ErrorCode::NotPermitted:
    case ErrorCode::AccessDenied:
    case ErrorCode::ReadOnly:
      return kAccessDenied;
    case ErrorCode::InvalidArgument:
      return kInvalidArgument;
    case ErrorCode::NameTooLong:
      return kKeyTooLong;
    case ErrorCode::Exists:
    case ErrorCode::NotDirectory:
    case ErrorCode::IsDirectory:
    case ErrorCode::TooManyLinks:
    case ErrorCode::Malformed:
      return kInvalidRequest;
    case ErrorCode::FileTooBig:
    case ErrorCode::TooBig:
      return kEntityTooLarge;
    case ErrorCode::Interrupted:
      return kRequestTimeout;
    case ErrorCode::NotEmpty:
    case ErrorCode::Busy:
      return kOperationAborted;
    case ErrorCode::Stale:
      return kPreconditionFailed;
    case ErrorCode::StaleHandle:  // others were faster; clients try again
    case ErrorCode::Unavailable:
    case ErrorCode::OutcomeUnknown:
    case ErrorCode::Io:
      return kServiceUnavailable;
    case ErrorCode::OverQuota:  // Amazon has no quotas: this is what Ceph answers
      return kQuotaExceeded;
    case ErrorCode::NoSpace:
    case ErrorCode::PartlyStored:
      return kInsufficientCapacity;
    case ErrorCode::Ok:
    case ErrorCode::CrossDevice:
    case ErrorCode::NoAttribute:
    case ErrorCode::TooSmall:
    case ErrorCode::NotSupported:
    case ErrorCode::Corruption:
    case ErrorCode::Refused:
    case ErrorCode::Internal:
      break;
  }
  return kInternalError;
}

}  // namespace

Error fault(Fault kind, std::string_view sentence) {
  return {ErrorCode::Refused, static_cast<Reason>(static_cast<int>(Reason::FirstOfS3) + kind), std::string(sentence)};
}

Fault fault_of(const Error& error) {
  const int kind = static_cast<int>(error.reason) - static_cast<int>(Reason::FirstOfS3);
  return kind >= 0 ? static_cast<Fault>(kind) : fault_for(error.code);
}

Failure failure_of(const Error& error) {
  const auto [status, code] = status_and_code(fault_of(error));
  return {status, code, error.message};
}

}  // namespace mendfs::gateway::s3
