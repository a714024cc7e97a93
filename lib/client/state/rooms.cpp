#include "client/state/rooms.h"

#include <algorithm>

namespace mendfs::client {

void Rooms::learn(const std::vector<protocol::Room>& rooms, std::uint64_t epoch) {
  for (const protocol::Room& room : rooms) {
    Known& known = rooms_[room.directory];
    const Change as_of{epoch, room.as_of};
    if (as_of >= known.as_of) known = {room.bytes, as_of};
  }
}

void Rooms::learn(const File& file, const std::vector<protocol::Room>& rooms, std::uint64_t epoch) {
  learn(rooms, epoch);
  if (rooms.empty()) {
    files_.erase(file->inode);
    return;
  }
  Limited& limited = files_[file->inode];
  limited = {file, {}};
  for (const protocol::Room& room : rooms) limited.directories.push_back(room.directory);
  growing_[file->inode] = file;
}

void Rooms::forget_unused() {
  std::erase_if(files_, [](const auto& entry) { return entry.second.file.expired(); });
  (void)unreported();
}

std::vector<File> Rooms::unreported() {
  std::vector<File> files;
  std::erase_if(growing_, [&](const auto& entry) {
    File file = entry.second.lock();
    if (file == nullptr || file->is_gone() || !files_.contains(entry.first)) return true;
    const bool is_longer = file->size() > file->attributes().size;
    // A write that was admitted may not be in its size yet.
    const bool may_grow = file->use().writer_count > 0;
    if (is_longer) files.push_back(std::move(file));
    return !is_longer && !may_grow;
  });
  return files;
}

bool Rooms::admit(const File& file, std::uint64_t more) {
  const auto own = files_.find(file->inode);
  if (more == 0 || own == files_.end()) return true;
  growing_[file->inode] = file;
  const std::vector<File> others = unreported();
  for (const InodeNumber directory : own->second.directories) {
    std::uint64_t left = rooms_[directory].bytes;
    for (const File& other : others)
      if (std::ranges::count(files_.at(other->inode).directories, directory) > 0)
        left -= std::min(left, other->size() - other->attributes().size);
    if (more > left) return false;
  }
  return true;
}

}  // namespace mendfs::client
