#include "env/posix/system/open_files.h"

#include <fmt/core.h>
#include <sys/resource.h>

#include <cerrno>

namespace mendfs {
namespace {

constexpr rlim_t kOpenFilesMin = 256;

}  // namespace

Result<void> raise_open_files_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return error_from_errno(errno, "getrlimit(RLIMIT_NOFILE)");
  limit.rlim_cur = limit.rlim_max;
  if (::setrlimit(RLIMIT_NOFILE, &limit) != 0) return error_from_errno(errno, "setrlimit(RLIMIT_NOFILE)");
  if (limit.rlim_max < kOpenFilesMin) {
    return Error{ErrorCode::InvalidArgument,
                 fmt::format("only {} open files are allowed and {} are needed; raise it: ulimit -Hn {}",
                             limit.rlim_max, kOpenFilesMin, 1024)};
  }
  return {};
}

}  // namespace mendfs
