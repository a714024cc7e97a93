#include "mend/base/find.h"

#include <fmt/core.h>
#include <sys/xattr.h>

#include <array>
#include <cerrno>
#include <utility>

#include "cli/known_metaservers.h"
#include "env/addresses.h"
#include "protocol/meta/mount_xattr.h"

namespace mendfs::mend {
namespace {

const Address kDefault{"127.0.0.1", 1111};
/// Unlike ".", it is reached without a look at its rights, for which a mount may wait.
constexpr const char* kCurrentFolder = "/proc/self/cwd";

Result<Found> from_text(const std::string& text, const std::string& namer) {
  Result<std::vector<Address>> addresses = parse_addresses(text);
  if (!addresses.ok())
    return Error{ErrorCode::InvalidArgument, fmt::format("{}: {}", namer, addresses.error().message)};
  return Found{std::move(*addresses), "named by " + namer};
}

}  // namespace

Result<Found> find_metaservers(const Clues& clues, const AskMount& ask_mount) {
  if (!clues.metaservers.empty()) return Found{clues.metaservers, "named by --metaserver"};
  if (!clues.path.empty()) {
    MENDFS_TRY(const std::optional<std::string> named, ask_mount(clues.path));
    if (named) return from_text(*named, "the mount of " + clues.path);
    return Error{ErrorCode::InvalidArgument, fmt::format("{} lies in no mount of mendfs", clues.path)};
  }
  if (!clues.variable.empty()) return from_text(clues.variable, kVariable);
  // Whatever is wrong with the current folder, nobody has asked for it.
  const Result<std::optional<std::string>> here = ask_mount(kCurrentFolder);
  if (here.ok() && *here) return from_text(**here, "the mount of the current folder");
  if (!clues.known.empty()) return Found{clues.known, fmt::format("named by {}", cli::kMetaserversFile)};
  return Found{{kDefault}, fmt::format("by default; --metaserver, --at or {} name another", kVariable)};
}

Result<std::optional<std::string>> metaservers_of_mount(const std::string& path) {
  std::array<char, 4096> value{};
  // A path triggers an automount only if it ends with a slash, or goes on below the mount point.
  ssize_t size = ::getxattr((path + "/").c_str(), protocol::kMetaserverXattr, value.data(), value.size());
  if (size < 0 && errno == ENOTDIR)
    size = ::getxattr(path.c_str(), protocol::kMetaserverXattr, value.data(), value.size());
  if (size >= 0) return std::optional<std::string>(std::string(value.data(), static_cast<std::size_t>(size)));
  if (errno == ENODATA || errno == EOPNOTSUPP) return std::optional<std::string>();
  return error_from_errno(errno, "cannot ask the mount of " + path);
}

}  // namespace mendfs::mend
