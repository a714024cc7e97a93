// Our code throws nothing, but libraries do. An exception in one request should end that request, not the process:
//
//   try {
//     co_return co_await answer(std::move(request));
//   } catch (const std::exception& exception) {      // no co_await in here
//     co_return refusal(error_from_exception(exception));
//   }
//
// Catch only around work that changes nothing which others share. An exception can come between any two lines, and
// nobody may go on with half a change. Within a request, give such work to a Scope, where an exception ends the
// process: a restart recovers from the log. Loop thread only.
#pragma once

#include <exception>
#include <string>

#include "base/error.h"
#include "env/task.h"

namespace mendfs {

inline Error error_from_exception(const std::exception& exception) {
  return {ErrorCode::Internal, std::string("this request met a bug of mendfs; please report it: ") + exception.what()};
}

}  // namespace mendfs
