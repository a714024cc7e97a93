#include "mirror/receive/older_damage.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <optional>
#include <unordered_map>
#include <utility>

#include "mirror/base/change_walk.h"
#include "protocol/block/data.h"

namespace mendfs::mirror {
namespace {

/// Recognises the damaged files of one snapshot in the snapshot before it. A receiver makes each new version and each
/// new name of a file as a clone, so inodes say nothing, but the versions have a layer in common.
class DamageMatcher {
 public:
  explicit DamageMatcher(const DamagedFiles& damaged) : damaged_(damaged) {
    for (const auto& [path, file] : damaged) {
      const protocol::FileRef ref = protocol::ref_of(file.attributes);
      for (std::uint32_t i = 0; i < ref.layer_count(); ++i) by_layer_[ref.number_of(i)] = &file;
    }
  }

  std::optional<DamagedFile> match(const std::string& path, const SeenFile& seen) const {
    const protocol::Attributes& older = seen.attributes;
    if (!S_ISREG(older.mode) || older.size == 0) return std::nullopt;
    const auto is_same_version = [&](const DamagedFile& newer) {
      const bool was_written = newer.origin == seen.origin && newer.attributes.content_change != older.content_change;
      return !was_written && newer.attributes.size == older.size && newer.attributes.mtime == older.mtime;
    };
    // A migration copies a file into new layers, together with its wrong bytes.
    if (const auto same = damaged_.find(path); same != damaged_.end() && is_same_version(same->second))
      return DamagedFile{older, seen.origin, same->second.is_certain};
    const protocol::FileRef ref = protocol::ref_of(older);
    for (std::uint32_t i = 0; i < ref.layer_count(); ++i)
      if (const auto shared = by_layer_.find(ref.number_of(i)); shared != by_layer_.end())
        return DamagedFile{older, seen.origin, shared->second->is_certain && is_same_version(*shared->second)};
    return std::nullopt;
  }

 private:
  const DamagedFiles& damaged_;
  std::unordered_map<InodeNumber, const DamagedFile*> by_layer_;
};

void erase_at_and_below(DamagedFiles& files, const std::string& path) {
  files.erase(path);
  files.erase(files.lower_bound(path + '/'), files.lower_bound(path + static_cast<char>('/' + 1)));
}

/// Returns the files of the snapshot `older` that correspond to `damaged` in the snapshot `newer`.
Task<Result<DamagedFiles>> follow_damage_back(Folder& folder, InodeNumber newer, InodeNumber older,
                                              DamagedFiles damaged) {
  const DamageMatcher matcher(damaged);
  DamagedFiles found = damaged;
  for (ChangeWalk walk(folder.files(), newer, older);;) {
    MENDFS_CO_TRY(const std::optional<Step> step, co_await walk.next());
    if (!step) co_return found;
    if (step->kind == Step::Kind::Leave || (step->kind == Step::Kind::Enter && !step->is_new)) continue;
    erase_at_and_below(found, step->path);
    if (step->kind != Step::Kind::File) continue;
    if (std::optional<DamagedFile> file = matcher.match(step->path, *step->after))
      found.emplace(step->path, std::move(*file));
  }
}

/// Requires: `damaged` is not empty.
std::string describe_older_damage(const std::string& snapshot, const DamagedFiles& damaged) {
  const auto certain = std::ranges::find_if(damaged, [](const auto& entry) { return entry.second.is_certain; });
  const auto& [path, file] = certain == damaged.end() ? *damaged.begin() : *certain;
  std::string line =
      fmt::format("/.snap/{}{}: this older snapshot {}", snapshot, path.substr(0, Report::kLineSizeMax),
                  file.is_certain ? "keeps the damage" : "has an earlier version, which may be damaged too");
  if (damaged.size() > 1) line += fmt::format(" ({} more of its files may be affected)", damaged.size() - 1);
  return line;
}

}  // namespace

Task<Result<std::vector<std::string>>> find_older_damage(Folder& folder, std::vector<Snapshot> snapshots,
                                                         DamagedFiles damaged) {
  std::vector<std::string> lines;
  InodeNumber newer = snapshots.back().top;
  for (snapshots.pop_back(); !snapshots.empty() && !damaged.empty(); snapshots.pop_back()) {
    const Snapshot& older = snapshots.back();
    Result<DamagedFiles> found = co_await follow_damage_back(folder, newer, older.top, damaged);
    // A schedule has deleted the snapshot meanwhile.
    if (found.code() == ErrorCode::StaleHandle || found.code() == ErrorCode::NotFound) continue;
    if (!found.ok()) co_return found.error();
    if (!found->empty()) lines.push_back(describe_older_damage(older.name, *found));
    // A snapshot of the target's own, such as one from the middle of a run, may lack files that still older ones have.
    if (!older.arrival) continue;
    damaged = std::move(*found);
    newer = older.top;
  }
  co_return lines;
}

}  // namespace mendfs::mirror
