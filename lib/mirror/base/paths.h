// Paths below the top of a stream: "" and "/a/b". Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace mendfs::mirror {

/// Returns what stands behind each slash.
std::vector<std::string> names_in(std::string_view path);

/// Paths, each with all below it. The set fits into an extended attribute: when it gets too large, the deepest paths
/// are replaced by their folders. So it may contain more than was added, but never less.
class PathSet {
 public:
  static constexpr std::size_t kBytesMax = 24u << 10;

  PathSet() = default;
  explicit PathSet(const std::vector<std::string>& paths) { add_all(paths); }

  void add(const std::string& path);
  void add_all(const std::vector<std::string>& paths);
  /// It stays if it is contained through a folder above.
  void remove(const std::string& path);
  bool contains(std::string_view path) const;
  /// Whether a path lies below this folder.
  bool has_below(const std::string& folder) const;
  std::vector<std::string> paths() const { return {paths_.begin(), paths_.end()}; }

 private:
  void insert(const std::string& path);

  std::set<std::string, std::less<>> paths_;
  std::size_t size_ = 0;
};

/// Follows Enter and Leave, and says where a file of the same name would be in the base snapshot (records.h).
class BasePaths {
 public:
  void enter(const std::string& path, std::optional<std::string> from) {
    folders_.push_back({path.size(), std::move(from)});
  }
  void leave() { folders_.pop_back(); }
  /// Requires: `path` lies in the last folder that was entered.
  std::string of(const std::string& path) const;

 private:
  struct Entered {
    std::size_t path_size = 0;
    std::optional<std::string> from;
  };
  std::vector<Entered> folders_;
};

}  // namespace mendfs::mirror
