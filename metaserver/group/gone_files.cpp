#include "metaserver/group/gone_files.h"

#include <array>
#include <memory>
#include <string_view>

namespace mendfs::metaserver {
namespace {

constexpr const char* kName = "gone-files";
/// No path is longer.
constexpr std::size_t kReadSize = 1u << 20;

/// Who names a file must not command the terminal of whoever reads the list. U+0080 to U+009F are controls, too.
std::string without_controls(std::string_view path) {
  std::string shown;
  for (const char letter : path) {
    const auto byte = static_cast<unsigned char>(letter);
    if (byte >= 0x80 && byte <= 0x9f && shown.ends_with('\xc2'))
      shown.back() = '?';
    else
      shown += byte < 0x20 || byte == 0x7f ? '?' : letter;
  }
  return shown;
}

}  // namespace

Result<void> forget_gone_files(Disk& disk) {
  const Result<void> removed = disk.remove_now(kName);
  return removed.code() == ErrorCode::NotFound ? Result<void>() : removed;
}

Task<Result<void>> add_gone_files(Disk& disk, std::vector<std::string> paths) {
  if (paths.empty()) co_return Result<void>();
  std::string lines;
  for (const std::string& path : paths) lines += without_controls(path) + '\n';
  MENDFS_CO_TRY(const std::unique_ptr<File> file, disk.open(kName, OpenMode::OpenOrCreate));
  MENDFS_CO_TRY(const std::uint64_t end, file->size());
  const std::array<ByteView, 1> pieces{bytes_of(lines)};
  MENDFS_CO_TRY_VOID(file->write(end, pieces));
  co_return co_await file->sync();
}

Result<answers::GonePage> read_gone_files(Disk& disk, std::uint64_t from) {
  answers::GonePage found;
  const Result<std::unique_ptr<File>> file = disk.open(kName, OpenMode::Existing);
  if (file.code() == ErrorCode::NotFound) return found;
  if (!file.ok()) return file.error();
  MENDFS_TRY(const Buffer bytes, (*file)->read_now(from, kReadSize));
  std::string_view lines = text_of(bytes);
  lines = lines.substr(0, lines.rfind('\n') + 1);
  found.next = lines.empty() ? 0 : from + lines.size();
  for (std::size_t end = lines.find('\n'); end != std::string_view::npos; end = lines.find('\n')) {
    found.files.push_back({std::string(lines.substr(0, end))});
    lines.remove_prefix(end + 1);
  }
  return found;
}

}  // namespace mendfs::metaserver
