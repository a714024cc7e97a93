#include "mend/base/local_file.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

namespace mendfs::mend {
namespace {

constexpr std::size_t kLocalPieceSize = 256u << 10;
constexpr const char* kOwnDescriptors = "/proc/self/fd";

}  // namespace

Result<void> read_local_file(const std::string& path, const std::function<Result<void>(std::string_view)>& take) {
  const FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.valid()) return error_from_errno(errno, "it cannot be read");
  std::string piece(kLocalPieceSize, '\0');
  for (;;) {
    const ssize_t size = ::read(file.get(), piece.data(), piece.size());
    if (size < 0) return error_from_errno(errno, "it cannot be read");
    if (size == 0) return {};
    MENDFS_TRY_VOID(take(std::string_view(piece).substr(0, static_cast<std::size_t>(size))));
  }
}

Result<void> sync_descriptor(int descriptor, const std::string& what) {
  if (::fsync(descriptor) == 0 || errno == EINVAL || errno == EROFS) return {};
  return error_from_errno(errno, what);
}

Result<void> remove_local_file(const std::string& path) {
  if (::unlink(path.c_str()) == 0 || errno == ENOENT) return {};
  return error_from_errno(errno, "cannot remove " + path);
}

SecretDraft::~SecretDraft() {
  if (!name_.empty()) ::unlink(name_.c_str());
}

Error SecretDraft::failure() const {
  const int number = errno;
  return {ErrorCode::Refused, error_from_errno(number, "cannot write " + path_).message};
}

Result<void> SecretDraft::begin(const std::string& path) {
  struct stat status{};
  if (path.empty() || path.ends_with('/') || (::stat(path.c_str(), &status) == 0 && !S_ISREG(status.st_mode)))
    return Error{ErrorCode::Refused, fmt::format("\"{}\" is no ordinary file: name one that may be replaced", path)};
  std::error_code unresolved;
  std::filesystem::path target = std::filesystem::weakly_canonical(path, unresolved);
  if (unresolved || !target.has_parent_path()) target = std::filesystem::absolute(path, unresolved);
  path_ = target.string();
  folder_ = target.parent_path().string();
  if (::access(kOwnDescriptors, X_OK) == 0)
    file_ = FileDescriptor(::open(folder_.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  if (!file_.valid()) {  // NFS and FUSE may have no files without a name
    std::string name = path_ + ".part-XXXXXX";
    file_ = FileDescriptor(::mkostemp(name.data(), O_CLOEXEC));
    if (!file_.valid()) return failure();
    name_ = name;
  }
  if (::fchmod(file_.get(), 0600) != 0) return failure();  // whatever the umask
  return {};
}

Result<void> SecretDraft::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t size = ::write(file_.get(), bytes.data(), bytes.size());
    if (size < 0) return failure();
    bytes.remove_prefix(static_cast<std::size_t>(size));
  }
  return {};
}

Result<void> SecretDraft::publish() {
  if (::fsync(file_.get()) != 0) return failure();
  // A link cannot replace a file, and a rename needs a name.
  const std::string own = fmt::format("{}/{}", kOwnDescriptors, file_.get());
  for (unsigned attempt = 0; name_.empty(); ++attempt) {
    const std::string name = fmt::format("{}.part-{}", path_, attempt);
    if (::linkat(AT_FDCWD, own.c_str(), AT_FDCWD, name.c_str(), AT_SYMLINK_FOLLOW) == 0)
      name_ = name;
    else if (errno != EEXIST)
      return failure();
  }
  if (::rename(name_.c_str(), path_.c_str()) != 0) return failure();
  name_.clear();
  const FileDescriptor folder(::open(folder_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (folder.valid() && ::fsync(folder.get()) != 0) return failure();
  return {};
}

}  // namespace mendfs::mend
