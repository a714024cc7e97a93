#include "fuseclient/keeper/shared_files.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>

#include "env/posix/sockets/key.h"

namespace mendfs::fuse {

namespace {

/// That is room for some ten million files that are open, or were written in the last seconds.
constexpr rlim_t kLedgerSize = rlim_t{8} << 30;
constexpr std::size_t kPipedKeySizeMax = 1U << 20;

bool store_key_in(int file, std::string_view key) {
  const auto size = static_cast<off_t>(key.size());
  return ::fchmod(file, S_IRUSR) == 0 && ::pwrite(file, key.data(), key.size(), 0) == size &&
         ::ftruncate(file, size) == 0;
}

std::string path_of_inherited(int file) { return "/proc/self/fd/" + std::to_string(file); }

}  // namespace

Result<FileDescriptor> make_ledger_file() {
  rlimit of_files{RLIM_INFINITY, RLIM_INFINITY};
  rlimit of_addresses = of_files;
  ::getrlimit(RLIMIT_FSIZE, &of_files);
  ::getrlimit(RLIMIT_AS, &of_addresses);
  const rlim_t size = std::min({kLedgerSize, of_files.rlim_cur, of_addresses.rlim_cur / 8});
  FileDescriptor file(::memfd_create("mendfs-ledger", MFD_CLOEXEC));
  if (!file.valid() || ::ftruncate(file.get(), static_cast<off_t>(size)) != 0)
    return error_from_errno(errno, "make the memory that workers share");
  return file;
}

Result<std::span<std::uint64_t>> map_ledger_file(int file) {
  const auto size = static_cast<std::size_t>(::lseek(file, 0, SEEK_END));
  void* const memory = ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) return error_from_errno(errno, "map the memory that workers share");
  ::madvise(memory, size, MADV_DONTDUMP);
  return std::span(static_cast<std::uint64_t*>(memory), size / sizeof(std::uint64_t));
}

Result<std::string> keep_key_readable(const std::string& key_file) {
  struct stat status{};
  // A worker has another standard input.
  const bool is_stdin = key_file == "/dev/stdin" || key_file.ends_with("/fd/0");
  if (::stat(key_file.c_str(), &status) != 0 || (!S_ISFIFO(status.st_mode) && !is_stdin)) return key_file;
  std::string key(kPipedKeySizeMax, '\0');
  const std::streamsize size = std::ifstream(key_file).read(key.data(), kPipedKeySizeMax).gcount();
  const int file = ::memfd_create("mendfs-key", 0);
  if (file < 0 || !store_key_in(file, {key.data(), static_cast<std::size_t>(size)}))
    return error_from_errno(errno, "keep the key from " + key_file);
  return path_of_inherited(file);
}

bool SpareKey::renew(const std::string& key_file) {
  const std::string source = key_file.empty() ? kKeyFile : key_file;
  std::error_code unknown;
  if (!std::filesystem::is_regular_file(source, unknown)) return content_.empty();
  const Result<Key> key = Key::read(source);
  if (!key.ok()) return content_.empty();
  if (!file_.valid()) file_ = FileDescriptor(::memfd_create("mendfs-spare-key", 0));
  const std::string content = key->lines().text();
  if (content != content_ && store_key_in(file_.get(), content)) content_ = content;
  return true;
}

std::string SpareKey::path() const { return path_of_inherited(file_.get()); }

}  // namespace mendfs::fuse
