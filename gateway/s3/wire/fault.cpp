#include "gateway/s3/wire/fault.h"

#include <fmt/core.h>

#include "gateway/s3/wire/text.h"

namespace mendfs::gateway::s3 {
namespace {

/// "S3 404 NoSuchKey the sentence". No sentence of the filesystem begins like this.
constexpr std::string_view kFaultMark = "S3 ";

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
      return {400, "RequestTimeout"};
    case ErrorCode::NotEmpty:
    case ErrorCode::Busy:
      return {409, "OperationAborted"};
    case ErrorCode::Stale:
      return kPreconditionFailed;
    case ErrorCode::StaleHandle:  // others were faster; clients try again
    case ErrorCode::Unavailable:
    case ErrorCode::OutcomeUnknown:
    case ErrorCode::Io:
      return {503, "ServiceUnavailable"};
    case ErrorCode::OverQuota:  // Amazon has no quotas: this is what Ceph answers
      return {403, "QuotaExceeded"};
    case ErrorCode::NoSpace:
    case ErrorCode::PartlyStored:
      return {507, "InsufficientCapacity"};
    default:
      return {500, "InternalError"};
  }
}

}  // namespace

Error fault(Fault kind, std::string_view sentence) {
  return {ErrorCode::Refused, fmt::format("{}{} {} {}", kFaultMark, kind.status, kind.code, sentence)};
}

Failure failure_of(const Error& error) {
  std::string_view text = error.message;
  if (error.code != ErrorCode::Refused || !text.starts_with(kFaultMark)) {
    const Fault kind = fault_for(error.code);
    return {kind.status, std::string(kind.code), error.message};
  }
  text.remove_prefix(kFaultMark.size());
  Failure failure;
  failure.status = static_cast<unsigned>(number_of(take_until(text, ' ')).value_or(500));
  failure.code = take_until(text, ' ');
  failure.sentence = text;
  return failure;
}

}  // namespace mendfs::gateway::s3
