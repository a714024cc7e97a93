#include "fuseclient/system/read_ahead.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <unistd.h>

#include <cerrno>

#include "env/posix/system/file_descriptor.h"
#include "fuseclient/system/convert.h"

namespace mendfs::fuse {

Result<void> raise_read_ahead(const std::string& device) {
  const std::string path = fmt::format("/sys/class/bdi/{}/read_ahead_kb", device);
  const FileDescriptor file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (!file.valid()) return error_from_errno(errno, "open " + path);
  const std::string kib = std::to_string(kRequestSizeMax / 1024);
  if (::write(file.get(), kib.data(), kib.size()) != std::ssize(kib)) return error_from_errno(errno, "write " + path);
  return {};
}

}  // namespace mendfs::fuse
