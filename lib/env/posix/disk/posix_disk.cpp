#include "env/posix/disk/posix_disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/core.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "env/posix/disk/free_space.h"
#include "env/posix/disk/posix_file.h"
#include "env/posix/disk/read_ring.h"
#include "env/posix/disk/storage_life.h"
#include "env/posix/system/file_descriptor.h"
#include "env/posix/system/place.h"
#include "env/posix/system/thread_pool.h"

namespace mendfs {
namespace {

constexpr int kThreadCount = 4;
constexpr const char* kLockName = "lock";
constexpr std::uint64_t kHeldPart = 1u << 20;
/// A process that was killed a moment ago may still be on its way out.
constexpr auto kLockWaitMax = std::chrono::seconds(1);
constexpr auto kLockPause = std::chrono::milliseconds(10);

/// One or two levels below the root, and nothing that leads elsewhere.
Result<void> check_name(const std::string& name) {
  const std::size_t slash = name.find('/');
  const std::string first = name.substr(0, slash);
  const std::string second = slash == std::string::npos ? "x" : name.substr(slash + 1);
  for (const std::string& part : {first, second}) {
    const bool is_plain = !part.empty() && part != "." && part != ".." && part.find('/') == std::string::npos &&
                          part.find('\0') == std::string::npos;
    if (!is_plain) return Error{ErrorCode::InvalidArgument, "'" + name + "' is not a name of at most two levels"};
  }
  if (name == kLockName) return Error{ErrorCode::InvalidArgument, "'lock' is the directory's own lock"};
  return {};
}

/// The folder of a disk that is not mounted is empty and usually belongs to root, or it is immutable. The bare errno
/// would lead an administrator to change the folder's owner, and so to put the store on the system disk.
Error cannot_create_store(int number, const std::string& what, const std::string& directory) {
  Error error = error_from_errno(number, what);
  const std::string lock = directory + "/" + kLockName;
  const bool has_no_store = ::access(lock.c_str(), F_OK) != 0 && errno == ENOENT;
  if ((number != EACCES && number != EPERM) || !has_no_store) return error;
  const std::string path = full_path_of(directory);
  const std::string mount = mount_point_of(directory);
  if (path == mount) {
    error.message = fmt::format(
        "the disk at {} has no store, and the server's user may not create one: make that user the folder's owner",
        path);
  } else {
    error.message = fmt::format(
        "nothing is mounted at {}, and the server's user may not create a store there: mount the disk. If the store "
        "belongs on the filesystem at {}, make that user the folder's owner",
        path, mount);
  }
  return error;
}

Result<FileDescriptor> open_root(const std::string& directory) {
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error && !std::filesystem::is_directory(directory))
    return cannot_create_store(error.value(), "make directory " + directory, directory);
  FileDescriptor root(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!root.valid()) return failure("open directory", directory);
  return root;
}

Result<FileDescriptor> lock_root(const FileDescriptor& root, const std::string& directory) {
  FileDescriptor lock(::openat(root.get(), kLockName, O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (const int number = errno; !lock.valid())
    return cannot_create_store(number, "open " + directory + "/" + kLockName, directory);
  const auto deadline = std::chrono::steady_clock::now() + kLockWaitMax;
  while (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return failure("lock", directory);
    if (std::chrono::steady_clock::now() >= deadline)
      return Error{
          ErrorCode::Busy,
          fmt::format("{} is in use by another process: stop that one or choose another directory", directory)};
    std::this_thread::sleep_for(kLockPause);
  }
  return lock;
}

struct CloseDirectory {
  void operator()(DIR* directory) const { ::closedir(directory); }
};

/// One that this user may only read. A sync fails too, so whoever is going to write finds out early.
class ReadOnlyFile final : public File {
 public:
  ReadOnlyFile(std::unique_ptr<File> file, Error refusal) : file_(std::move(file)), refusal_(std::move(refusal)) {}

  Task<Result<Buffer>> read(std::uint64_t offset, std::size_t size, Reading how) override {
    return file_->read(offset, size, how);
  }
  Result<Buffer> read_now(std::uint64_t offset, std::size_t size) override { return file_->read_now(offset, size); }
  Result<std::uint64_t> size() override { return file_->size(); }
  Result<void> write(std::uint64_t /*offset*/, std::span<const ByteView> /*pieces*/) override { return refusal_; }
  Task<Result<void>> sync() override { co_return refusal_; }
  Result<void> sync_now() override { return refusal_; }
  Result<void> truncate(std::uint64_t /*size*/) override { return refusal_; }
  Result<void> preallocate(std::uint64_t /*size*/) override { return refusal_; }
  void start_writeback() override {}

 private:
  std::unique_ptr<File> file_;
  Error refusal_;
};

/// A file without a name.
class PosixHeldSpace final : public HeldSpace {
 public:
  explicit PosixHeldSpace(FileDescriptor file) : file_(std::move(file)) {}
  void shrink(std::uint64_t size) override {
    // If it fails, it is given back at the end.
    (void)!::ftruncate(file_.get(), static_cast<off_t>(size));
  }

 private:
  FileDescriptor file_;
};

}  // namespace

Result<std::unique_ptr<PosixDisk>> PosixDisk::open(PosixLoop& loop, const std::string& directory) {
  MENDFS_TRY(FileDescriptor root, open_root(directory));
  MENDFS_TRY(FileDescriptor lock, lock_root(root, directory));
  return std::unique_ptr<PosixDisk>(new PosixDisk(loop, directory, std::move(root), std::move(lock)));
}

PosixDisk::PosixDisk(PosixLoop& loop, std::string directory, FileDescriptor root, FileDescriptor lock)
    : loop_(loop),
      directory_(std::move(directory)),
      root_(std::make_unique<FileDescriptor>(std::move(root))),
      lock_(std::make_unique<FileDescriptor>(std::move(lock))),
      threads_(std::make_unique<ThreadPool>(kThreadCount)),
      ring_(std::make_unique<ReadRing>(loop)),
      space_id_(find_space_id()) {}

PosixDisk::~PosixDisk() = default;

std::uint64_t PosixDisk::find_space_id() {
  struct stat status {};
  if (::fstat(root_->get(), &status) != 0) return 0;
  return std::hash<std::string>()(fmt::format("{} {}", machine_boot_id(), status.st_dev));
}

std::string PosixDisk::where(const std::string& name) const {
  return name.empty() ? directory_ : directory_ + "/" + name;
}

Result<std::unique_ptr<File>> PosixDisk::open(const std::string& name, OpenMode mode) {
  MENDFS_TRY_VOID(check_name(name));
  int flags = O_CLOEXEC | O_NOFOLLOW;
  if (mode == OpenMode::CreateNew) flags |= O_CREAT | O_EXCL;
  if (mode == OpenMode::OpenOrCreate) flags |= O_CREAT;
  int opened = ::openat(root_->get(), name.c_str(), flags | O_RDWR, 0600);
  std::optional<Error> refusal;
  // What an operator has put here may belong to root.
  if (opened < 0 && errno == EACCES && mode == OpenMode::Existing) {
    refusal = error_from_errno(EACCES, "write " + where(name));
    opened = ::openat(root_->get(), name.c_str(), flags | O_RDONLY);
  }
  FileDescriptor descriptor(opened);
  if (!descriptor.valid()) return failure("open", where(name));
  std::unique_ptr<File> file = std::make_unique<PosixFile>(ReadTools{loop_, *threads_, *ring_, pace_, around_},
                                                           sync_pace_, std::move(descriptor), where(name));
  if (refusal) file = std::make_unique<ReadOnlyFile>(std::move(file), std::move(*refusal));
  return file;
}

// The name is copied by the call: when the task is awaited, the caller's may be gone.
Task<Result<void>> PosixDisk::remove(const std::string& name) {
  return [](PosixDisk* disk, std::string removed) -> Task<Result<void>> {
    MENDFS_CO_TRY_VOID(check_name(removed));
    // Whoever lets go of it last frees its blocks: a thread.
    auto held = std::make_shared<FileDescriptor>(
        ::openat(disk->root_->get(), removed.c_str(), O_PATH | O_CLOEXEC | O_NOFOLLOW));
    MENDFS_CO_TRY_VOID(disk->remove_now(removed));
    std::function<Unit()> job = [last = std::move(held)]() mutable {
      last.reset();
      return Unit{};
    };
    (void)co_await run_on(*disk->threads_, disk->loop_, std::move(job));
    co_return Result<void>{};
  }(this, name);
}

Result<void> PosixDisk::remove_now(const std::string& name) {
  MENDFS_TRY_VOID(check_name(name));
  if (::unlinkat(root_->get(), name.c_str(), 0) == 0) return {};
  if (errno == EISDIR && ::unlinkat(root_->get(), name.c_str(), AT_REMOVEDIR) == 0) return {};
  return failure("remove", where(name));
}

Result<void> PosixDisk::rename(const std::string& from, const std::string& to) {
  MENDFS_TRY_VOID(check_name(from));
  MENDFS_TRY_VOID(check_name(to));
  if (::renameat(root_->get(), from.c_str(), root_->get(), to.c_str()) != 0) return failure("rename", where(from));
  return {};
}

Result<std::vector<DirectoryEntry>> PosixDisk::list(const std::string& directory) {
  if (!directory.empty()) MENDFS_TRY_VOID(check_name(directory));
  const char* path = directory.empty() ? "." : directory.c_str();
  const int descriptor = ::openat(root_->get(), path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return failure("open directory", where(directory));
  const std::unique_ptr<DIR, CloseDirectory> stream(::fdopendir(descriptor));
  if (!stream) return failure("open directory", where(directory));

  std::vector<std::pair<ino_t, std::string>> names;
  errno = 0;
  while (const dirent* entry = ::readdir(stream.get())) {
    names.emplace_back(entry->d_ino, entry->d_name);
    errno = 0;
  }
  if (errno != 0) return failure("list", where(directory));
  // Names come in the order of their hashes. In that of their inodes, a hard disk reads its inode tables straight on.
  std::sort(names.begin(), names.end());
  std::vector<DirectoryEntry> entries;
  for (const auto& [inode, name] : names) {
    const bool is_own = name == "." || name == ".." || (directory.empty() && name == kLockName);
    struct stat status {};
    if (!is_own && ::fstatat(descriptor, name.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0)
      entries.push_back({name, S_ISDIR(status.st_mode), static_cast<std::uint64_t>(status.st_size)});
  }
  std::sort(entries.begin(), entries.end(),
            [](const DirectoryEntry& a, const DirectoryEntry& b) { return a.name < b.name; });
  return entries;
}

Result<void> PosixDisk::make_directory(const std::string& name) {
  MENDFS_TRY_VOID(check_name(name));
  if (::mkdirat(root_->get(), name.c_str(), 0700) != 0 && errno != EEXIST)
    return failure("make directory", where(name));
  return {};
}

Task<Result<void>> PosixDisk::sync_directory(const std::string& directory) {
  return [](PosixDisk* disk, std::string synced) -> Task<Result<void>> {
    if (!synced.empty()) MENDFS_CO_TRY_VOID(check_name(synced));
    const char* path = synced.empty() ? "." : synced.c_str();
    auto descriptor =
        std::make_shared<FileDescriptor>(::openat(disk->root_->get(), path, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!descriptor->valid()) co_return failure("open directory", disk->where(synced));
    std::function<Result<void>()> job = [descriptor, name = disk->where(synced)] {
      if (::fsync(descriptor->get()) != 0) return Result<void>(failure("sync directory", name));
      return Result<void>();
    };
    co_return co_await run_on(*disk->threads_, disk->loop_, std::move(job));
  }(this, directory);
}

Result<DiskSpace> PosixDisk::space() {
  MENDFS_TRY(const FreeSpace space, free_space(root_->get(), directory_));
  return DiskSpace{.total_bytes = space.total_bytes, .free_bytes = space.free_bytes, .id = space_id_};
}

Result<std::unique_ptr<HeldSpace>> PosixDisk::hold(std::uint64_t size) {
  FileDescriptor file(::openat(root_->get(), ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  bool is_held = file.valid();
  // In parts, as btrfs gives back what was reserved at once only when none of it is left.
  for (std::uint64_t begin = 0; is_held && begin < size; begin += kHeldPart)
    is_held = ::fallocate(file.get(), 0, static_cast<off_t>(begin),
                          static_cast<off_t>(std::min(kHeldPart, size - begin))) == 0;
  if (!is_held) return failure("hold space in", directory_);
  return std::unique_ptr<HeldSpace>(std::make_unique<PosixHeldSpace>(std::move(file)));
}

std::string PosixDisk::boot_id() { return storage_life(root_->get()); }

}  // namespace mendfs
