#include "mirror/base/paths.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace mendfs::mirror {
namespace {

std::size_t packed_size_of(const std::string& path) { return sizeof(std::uint32_t) + path.size(); }

std::ptrdiff_t depth_of(const std::string& path) { return std::ranges::count(path, '/'); }

}  // namespace

std::vector<std::string> names_in(std::string_view path) {
  std::vector<std::string> names;
  while (!path.empty()) {
    path.remove_prefix(1);
    names.emplace_back(path.substr(0, path.find('/')));
    path.remove_prefix(names.back().size());
  }
  return names;
}

void PathSet::insert(const std::string& path) {
  if (paths_.insert(path).second) size_ += packed_size_of(path);
}

void PathSet::add(const std::string& path) {
  if (contains(path)) return;
  constexpr std::size_t kPathSizeMax = kBytesMax / 4;
  insert(path.size() <= kPathSizeMax ? path : path.substr(0, path.rfind('/', kPathSizeMax)));
  while (size_ > kBytesMax) {
    const std::ptrdiff_t deepest = depth_of(*std::ranges::max_element(paths_, {}, depth_of));
    size_ = 0;
    for (const std::string& one : std::exchange(paths_, {}))
      insert(depth_of(one) == deepest ? one.substr(0, one.rfind('/')) : one);
  }
}

void PathSet::add_all(const std::vector<std::string>& paths) {
  for (const std::string& path : paths) add(path);
}

void PathSet::remove(const std::string& path) {
  if (paths_.erase(path) > 0) size_ -= packed_size_of(path);
}

bool PathSet::contains(std::string_view path) const {
  if (paths_.empty()) return false;
  for (; !path.empty(); path = path.substr(0, path.rfind('/')))
    if (paths_.contains(path)) return true;
  return paths_.contains("");
}

bool PathSet::has_below(const std::string& folder) const {
  const auto next = paths_.lower_bound(folder + "/");
  return next != paths_.end() && next->starts_with(folder + "/");
}

std::string BasePaths::of(const std::string& path) const {
  for (auto folder = folders_.rbegin(); folder != folders_.rend(); ++folder)
    if (folder->from) return *folder->from + path.substr(folder->path_size);
  return path;
}

}  // namespace mendfs::mirror
