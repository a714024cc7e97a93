#include "client/state/rooms.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

/// This is longer than the time between size reports, whose answers tell the room. So a steady writer never has to ask.
constexpr Duration kRoomGoodFor = Duration(timing::kSizeReportEvery) * 3 / 2;
/// A larger step always asks the metaserver: it makes a hole, which takes no time to write.
constexpr std::uint64_t kUnaskedGrowthMax = std::uint64_t{8} << 20;

}  // namespace

void Rooms::learn(const std::vector<protocol::Room>& rooms, std::uint64_t epoch) {
  for (const protocol::Room& room : rooms) {
    Known& known = rooms_[room.directory];
    const Change as_of{epoch, room.as_of};
    if (as_of >= known.as_of) known = {room.bytes, as_of};
  }
}

Rooms::Written& Rooms::entry_of(const File& file) {
  Written& written = files_[file->inode];
  if (written.file.lock() != file) written = {.file = file, .directories = {}};
  return written;
}

void Rooms::learn(const File& file, const std::vector<protocol::Room>& rooms, std::uint64_t epoch) {
  learn(rooms, epoch);
  Written& written = entry_of(file);
  if (rooms.empty() && !written.directories.empty()) {
    written.good_until = {};
    return;
  }
  std::vector<InodeNumber> directories;
  directories.reserve(rooms.size());
  for (const protocol::Room& room : rooms) directories.push_back(room.directory);
  written.is_deleted = false;
  set_directories(file, std::move(directories));
}

void Rooms::learn(const protocol::Touched& touched) {
  for (const protocol::Attributes& inode : touched.inodes) {
    const auto written = files_.find(inode.inode);
    if (written == files_.end() || written->second.directories.empty()) continue;
    written->second.is_deleted = inode.link_count == 0;
    growing_[inode.inode] = written->second.file;
  }
}

void Rooms::set_directories(const File& file, std::vector<InodeNumber> directories) {
  Written& written = entry_of(file);
  written.directories = std::move(directories);
  written.good_until = loop_.now() + kRoomGoodFor;
  if (!written.directories.empty()) growing_[file->inode] = file;
}

void Rooms::forget_unused() {
  std::erase_if(files_, [](const auto& entry) { return entry.second.file.expired(); });
  (void)growing();
}

bool Rooms::begin_question(const File& file, std::uint64_t more) {
  Written& written = entry_of(file);
  if (loop_.now() < written.good_until && more <= kUnaskedGrowthMax) return false;
  written.good_until = loop_.now() + kRoomGoodFor;
  return true;
}

std::vector<InodeNumber> Rooms::directories_of(const File& file) const {
  const auto written = files_.find(file->inode);
  return written == files_.end() ? std::vector<InodeNumber>() : written->second.directories;
}

bool Rooms::is_deleted(const File& file) const {
  const auto written = files_.find(file->inode);
  return file->attributes().link_count == 0 || (written != files_.end() && written->second.is_deleted);
}

std::uint64_t Rooms::uncounted(const File& file) const {
  if (!is_deleted(file)) return file->size() - file->attributes().size;
  return file->use().handle_count > 0 ? file->size() : 0;
}

std::vector<File> Rooms::growing() {
  std::vector<File> files;
  std::erase_if(growing_, [&](const auto& entry) {
    File file = entry.second.lock();
    const auto written = files_.find(entry.first);
    if (file == nullptr || file->is_gone() || written == files_.end() || written->second.directories.empty())
      return true;
    // A write that was admitted may not be in its size yet.
    if (uncounted(file) == 0) return file->use().writer_count == 0;
    files.push_back(std::move(file));
    return false;
  });
  return files;
}

std::vector<File> Rooms::unreported() {
  std::vector<File> files = growing();
  std::erase_if(files, [](const File& file) { return file->size() == file->attributes().size; });
  return files;
}

bool Rooms::admit(const File& file, std::uint64_t more) {
  const auto own = files_.find(file->inode);
  if (more == 0 || own == files_.end() || own->second.directories.empty()) return true;
  growing_[file->inode] = file;
  const std::vector<File> others = growing();
  for (const InodeNumber directory : own->second.directories) {
    std::uint64_t left = rooms_[directory].bytes;
    for (const File& other : others)
      if (std::ranges::contains(files_.at(other->inode).directories, directory))
        left -= std::min(left, uncounted(other));
    if (more > left) return false;
  }
  return true;
}

}  // namespace mendfs::client
