#include "env/posix/sockets/shared_memory.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

namespace mendfs {
namespace {

/// Whole pages, of whatever size: the halves begin with one.
constexpr std::size_t kControlSize = SharedMemory::kUnitSize;
constexpr std::size_t kMapSize = kControlSize + 2 * SharedMemory::kSize;

/// Neither side can take pages away from under the other, which would be killed by a signal.
constexpr int kSeals = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL;
/// MFD_NOEXEC_SEAL, which Debian 12's C library does not know yet: nobody runs what is there. The kernel adds a seal.
constexpr unsigned kNeverRun = 8;
constexpr const char* kName = "mendfs";
constexpr const char* kLinkTarget = "/memfd:mendfs (deleted)";

FileDescriptor make_memory_file() {
  constexpr unsigned kFlags = MFD_CLOEXEC | MFD_ALLOW_SEALING;
  FileDescriptor file(::memfd_create(kName, kFlags | kNeverRun));
  // Before Linux 6.3 there is no such flag.
  return file.valid() || errno != EINVAL ? std::move(file) : FileDescriptor(::memfd_create(kName, kFlags));
}

/// Opening some other thing than such memory could have effects of its own.
bool names_our_memory(const std::string& path) {
  std::array<char, 64> target{};
  const ssize_t size = ::readlink(path.c_str(), target.data(), target.size());
  return size > 0 && std::string_view(target.data(), static_cast<std::size_t>(size)) == kLinkTarget;
}

}  // namespace

/// At the beginning.
struct SharedMemory::Control {
  Token token;
  /// Of each side's pieces, by their first unit: the other side has no use for it any more.
  std::array<std::array<std::atomic<std::uint8_t>, kUnitCount>, 2> returned;
};
static_assert(std::atomic<std::uint8_t>::is_always_lock_free);

SharedMemory::SharedMemory(FileDescriptor file, std::byte* memory, Side side)
    : file_(std::move(file)), memory_(memory), side_(side) {
  static_assert(sizeof(Control) <= kControlSize);
}

SharedMemory::~SharedMemory() { ::munmap(memory_, kMapSize); }

std::shared_ptr<SharedMemory> SharedMemory::make() {
  FileDescriptor file = make_memory_file();
  if (!file.valid() || ::ftruncate(file.get(), kMapSize) != 0) return nullptr;
  if (::fcntl(file.get(), F_ADD_SEALS, kSeals) != 0) return nullptr;
  std::shared_ptr<SharedMemory> made = map(std::move(file), Side::Maker);
  if (!made) return nullptr;
  Token token{};
  if (::getrandom(token.data(), sizeof token, 0) != static_cast<ssize_t>(sizeof token)) return nullptr;
  made->control().token = token;
  return made;
}

std::shared_ptr<SharedMemory> SharedMemory::open(std::string_view offer) {
  int process = 0;
  int descriptor = 0;
  Token token{};
  const std::string text(offer);
  if (std::sscanf(text.c_str(), "%d.%d.%16lx%16lx", &process, &descriptor, &token[0], &token[1]) != 4) return nullptr;
  const std::string path = fmt::format("/proc/{}/fd/{}", process, descriptor);
  if (!names_our_memory(path)) return nullptr;
  FileDescriptor file(::open(path.c_str(), O_RDWR | O_CLOEXEC | O_NONBLOCK));
  struct stat status {};
  if (!file.valid() || ::fstat(file.get(), &status) != 0 || status.st_size != kMapSize) return nullptr;
  if ((::fcntl(file.get(), F_GET_SEALS) & kSeals) != kSeals) return nullptr;
  std::shared_ptr<SharedMemory> opened = map(std::move(file), Side::Opener);
  // The same numbers may mean another process's memory here: only the token proves that it is the offered one.
  if (!opened || opened->control().token != token) return nullptr;
  return opened;
}

std::shared_ptr<SharedMemory> SharedMemory::map(FileDescriptor file, Side side) {
  void* const memory = ::mmap(nullptr, kMapSize, PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0);
  if (memory == MAP_FAILED) return nullptr;
  return std::shared_ptr<SharedMemory>(new SharedMemory(std::move(file), static_cast<std::byte*>(memory), side));
}

std::string SharedMemory::offer() const {
  const Token& token = control().token;
  return fmt::format("{}.{}.{:016x}{:016x}", ::getpid(), file_.get(), token[0], token[1]);
}

SharedMemory::Control& SharedMemory::control() const { return *reinterpret_cast<Control*>(memory_); }

std::byte* SharedMemory::half(Side side) const { return memory_ + kControlSize + (side == Side::Maker ? 0 : kSize); }

void SharedMemory::take_back() {
  const auto& returned = control().returned[static_cast<std::size_t>(side_)];
  std::erase_if(lent_, [&](const Piece& piece) {
    if (returned[piece.first].load(std::memory_order_acquire) == 0) return false;
    for (std::uint32_t unit = piece.first; unit < piece.end; ++unit) used_.reset(unit);
    return true;
  });
}

/// The lowest place: it was used last, so it is still in the processor's cache.
std::optional<SharedMemory::Piece> SharedMemory::find_free(std::uint32_t unit_count) const {
  Piece free;
  while (free.end < kUnitCount && free.end - free.first < unit_count)
    if (used_[free.end++]) free.first = free.end;
  if (free.end - free.first < unit_count) return std::nullopt;
  return free;
}

bool SharedMemory::make_present(std::uint32_t unit_count) {
  if (unit_count <= present_) return true;
  const int failed =
      ::madvise(half(side_) + present_ * kUnitSize, (unit_count - present_) * kUnitSize, MADV_POPULATE_WRITE);
  // Before Linux 5.14 there is no such call, and each page comes when it is touched.
  if (failed != 0 && errno != EINVAL) return false;
  present_ = unit_count;
  return true;
}

void SharedMemory::shrink() {
  if (present_ == 0) return;
  take_back();
  if (lent_.empty() && ::madvise(half(side_), present_ * kUnitSize, MADV_REMOVE) == 0) present_ = 0;
}

std::optional<std::uint32_t> SharedMemory::put(const std::vector<Buffer>& pieces, ByteView last) {
  std::size_t size = last.size();
  for (const Buffer& piece : pieces) size += piece.size();
  if (size == 0 || size > kSize) return std::nullopt;
  take_back();
  const std::optional<Piece> free = find_free(static_cast<std::uint32_t>((size + kUnitSize - 1) / kUnitSize));
  if (!free || !make_present(free->end)) return std::nullopt;
  lent_.push_back(*free);
  for (std::uint32_t unit = free->first; unit < free->end; ++unit) used_.set(unit);
  control().returned[static_cast<std::size_t>(side_)][free->first].store(0, std::memory_order_relaxed);
  std::byte* target = half(side_) + free->first * kUnitSize;
  for (const Buffer& piece : pieces) {
    if (piece.empty()) continue;
    std::memcpy(target, piece.data(), piece.size());
    target += piece.size();
  }
  if (!last.empty()) std::memcpy(target, last.data(), last.size());
  return free->first;
}

Result<Buffer> SharedMemory::take(std::uint32_t place, std::size_t size) {
  if (place >= kUnitCount || size == 0 || size > (kUnitCount - place) * kUnitSize)
    return Error{ErrorCode::Malformed, "data outside the shared memory"};
  const Side owner = side_ == Side::Maker ? Side::Opener : Side::Maker;
  std::byte* const data = half(owner) + place * kUnitSize;
  std::atomic<std::uint8_t>& returned = control().returned[static_cast<std::size_t>(owner)][place];
  const std::shared_ptr<std::byte[]> held(
      data, [self = shared_from_this(), &returned](std::byte*) { returned.store(1, std::memory_order_release); });
  return Buffer::share(held, {data, size});
}

}  // namespace mendfs
