#include "env/limited_disk.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "base/byte_size.h"

namespace mendfs {
namespace {

constexpr std::uint64_t kDiskBlockSize = 4096;
constexpr auto kLookAtKvEvery = std::chrono::milliseconds(100);

std::uint64_t in_disk_blocks(std::uint64_t size) {
  return (size + kDiskBlockSize - 1) / kDiskBlockSize * kDiskBlockSize;
}

}  // namespace

class LimitedDisk::CountedFile final : public File {
 public:
  CountedFile(LimitedDisk& disk, std::unique_ptr<File> file) : disk_(disk), file_(std::move(file)) {}

  Result<void> write(std::uint64_t offset, std::span<const ByteView> pieces) override {
    std::uint64_t end = offset;
    for (const ByteView piece : pieces) end += piece.size();
    return resize(end, [&] { return file_->write(offset, pieces); });
  }
  Result<void> truncate(std::uint64_t size) override {
    return resize(size, [&] { return file_->truncate(size); });
  }
  Result<void> preallocate(std::uint64_t size) override {
    return resize(size, [&] { return file_->preallocate(size); });
  }
  Task<Result<Buffer>> read(std::uint64_t offset, std::size_t size, Reading how) override {
    return file_->read(offset, size, how);
  }
  Result<Buffer> read_now(std::uint64_t offset, std::size_t size) override { return file_->read_now(offset, size); }
  Task<Result<void>> sync() override { return file_->sync(); }
  Result<void> sync_now() override { return file_->sync_now(); }
  Result<std::uint64_t> size() override { return file_->size(); }
  void start_writeback() override { file_->start_writeback(); }

 private:
  /// `change` makes the file longer up to `end` at most. The size is read again afterwards, because a change that fails
  /// may be half made.
  template <class Change>
  Result<void> resize(std::uint64_t end, const Change& change) {
    MENDFS_TRY(const std::uint64_t size, file_->size());
    const std::uint64_t before = in_disk_blocks(size);
    const std::uint64_t wanted = in_disk_blocks(end);
    if (wanted > before && disk_.file_bytes_ + (wanted - before) > disk_.options_.size)
      return Error{ErrorCode::NoSpace, fmt::format("{} has reached its limit of {}", disk_.options_.name,
                                                   byte_size_text(disk_.options_.size))};
    Result<void> changed = change();
    const Result<std::uint64_t> after = file_->size();
    disk_.file_bytes_ += after ? in_disk_blocks(*after) : std::max(before, wanted);
    disk_.give_back(before);
    return changed;
  }

  LimitedDisk& disk_;
  std::unique_ptr<File> file_;
};

LimitedDisk::LimitedDisk(Loop& loop, Disk& below, Options options)
    : loop_(loop), below_(below), options_(std::move(options)) {}

Result<std::unique_ptr<LimitedDisk>> LimitedDisk::over(Loop& loop, Disk& below, Options options) {
  std::unique_ptr<LimitedDisk> disk(new LimitedDisk(loop, below, std::move(options)));
  MENDFS_TRY(disk->file_bytes_, disk->bytes_in(""));
  MENDFS_TRY(const std::vector<DirectoryEntry> entries, below.list(""));
  for (const DirectoryEntry& entry : entries) {
    if (!entry.is_directory || entry.name == disk->options_.kv_directory) continue;
    const Result<std::uint64_t> bytes = disk->bytes_in(entry.name);
    if (bytes.code() == ErrorCode::AccessDenied) continue;  // lost+found
    if (!bytes) return bytes.error();
    disk->file_bytes_ += *bytes;
  }
  return disk;
}

Result<std::uint64_t> LimitedDisk::bytes_in(const std::string& directory) {
  MENDFS_TRY(const std::vector<DirectoryEntry> entries, below_.list(directory));
  std::uint64_t bytes = 0;
  for (const DirectoryEntry& entry : entries)
    if (!entry.is_directory) bytes += in_disk_blocks(entry.size);
  return bytes;
}

Result<std::uint64_t> LimitedDisk::bytes_of_file(const std::string& name) {
  const Result<std::unique_ptr<File>> file = below_.open(name, OpenMode::Existing);
  if (file.code() == ErrorCode::NotFound || file.code() == ErrorCode::IsDirectory) return std::uint64_t{0};
  if (!file) return file.error();
  MENDFS_TRY(const std::uint64_t size, (*file)->size());
  return in_disk_blocks(size);
}

void LimitedDisk::give_back(std::uint64_t bytes) { file_bytes_ -= std::min(file_bytes_, bytes); }

std::uint64_t LimitedDisk::kv_bytes() {
  if (loop_.now() < next_look_at_kv_) return kv_bytes_;
  next_look_at_kv_ = loop_.now() + kLookAtKvEvery;
  if (const Result<std::uint64_t> bytes = bytes_in(options_.kv_directory)) kv_bytes_ = *bytes;
  return kv_bytes_;
}

Result<std::unique_ptr<File>> LimitedDisk::open(const std::string& name, OpenMode mode) {
  MENDFS_TRY(std::unique_ptr<File> file, below_.open(name, mode));
  return std::unique_ptr<File>(std::make_unique<CountedFile>(*this, std::move(file)));
}

Task<Result<void>> LimitedDisk::remove_counted(std::string name) {
  MENDFS_CO_TRY(const std::uint64_t bytes, bytes_of_file(name));
  MENDFS_CO_TRY_VOID(co_await below_.remove(name));
  give_back(bytes);
  co_return Result<void>();
}

Result<void> LimitedDisk::remove_now(const std::string& name) {
  MENDFS_TRY(const std::uint64_t bytes, bytes_of_file(name));
  MENDFS_TRY_VOID(below_.remove_now(name));
  give_back(bytes);
  return {};
}

Result<void> LimitedDisk::rename(const std::string& from, const std::string& to) {
  MENDFS_TRY(const std::uint64_t replaced, bytes_of_file(to));
  MENDFS_TRY_VOID(below_.rename(from, to));
  if (from != to) give_back(replaced);
  return {};
}

Result<DiskSpace> LimitedDisk::space() {
  MENDFS_TRY(DiskSpace space, below_.space());
  if (options_.size >= space.total_bytes) return space;
  space.total_bytes = options_.size;
  space.whole_id = space.id;
  space.whole_free_bytes = space.free_bytes;
  space.free_bytes = std::min(space.free_bytes, options_.size - std::min(options_.size, file_bytes_ + kv_bytes()));
  space.id ^= std::hash<std::string>()(options_.name);
  return space;
}

}  // namespace mendfs
