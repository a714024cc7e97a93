#include "env/disk.h"

#include <array>
#include <utility>

#include "env/future.h"

namespace mendfs {

Task<Result<std::vector<Buffer>>> read_all(Loop& loop, std::vector<Extent> extents) {
  std::vector<Task<Result<Buffer>>> reads;
  reads.reserve(extents.size());
  for (const Extent& extent : extents) reads.push_back(extent.file->read(extent.offset, extent.size, extent.how));
  std::vector<Result<Buffer>> answers = co_await all_of(loop, std::move(reads));
  std::vector<Buffer> buffers;
  buffers.reserve(answers.size());
  for (Result<Buffer>& answer : answers) {
    if (!answer) co_return answer.error();
    buffers.push_back(std::move(*answer));
  }
  co_return buffers;
}

namespace {

bool has_content(File& file, std::string_view content) {
  const Result<Buffer> found = file.read_now(0, content.size());
  return found.ok() && text_of(*found) == content;
}

}  // namespace

Task<Result<void>> replace_file(Disk& disk, std::string name, std::string content) {
  const std::string fresh = name + ".new";
  MENDFS_CO_TRY(std::unique_ptr<File> file, disk.open(fresh, OpenMode::OpenOrCreate));
  MENDFS_CO_TRY(const std::uint64_t size, file->size());
  // Another caller may have synced the same content, and be about to rename it.
  if (size != content.size() || !has_content(*file, content)) MENDFS_CO_TRY_VOID(file->truncate(0));
  const std::array<ByteView, 1> pieces{bytes_of(content)};
  MENDFS_CO_TRY_VOID(file->write(0, pieces));
  MENDFS_CO_TRY_VOID(co_await file->sync());
  file.reset();
  MENDFS_CO_TRY_VOID(disk.rename(fresh, name));
  const std::size_t slash = name.rfind('/');
  const std::string directory = slash == std::string::npos ? "" : name.substr(0, slash);
  co_return co_await disk.sync_directory(directory);
}

Result<std::string> read_small_file(Disk& disk, const std::string& name, std::size_t size_max) {
  MENDFS_TRY(std::unique_ptr<File> file, disk.open(name, OpenMode::Existing));
  MENDFS_TRY(const std::uint64_t size, file->size());
  if (size > size_max) return Error{ErrorCode::Corruption, name + " is larger than such a file can be"};
  MENDFS_TRY(const Buffer content, file->read_now(0, static_cast<std::size_t>(size)));
  return std::string(text_of(content));
}

}  // namespace mendfs
