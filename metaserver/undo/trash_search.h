// The entries of the trash at and below a path, as far as the user sees them, some at a time and in no order. It passes
// over all entries of a folder that lies elsewhere at once. The trash may change between two calls. Loop thread only.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "metaserver/undo/subject.h"

namespace mendfs::metaserver {

struct Trashed {
  TrashRecord entry;
  protocol::Attributes inode;
  const Subject::Folder* parent = nullptr;  // lives as long as the subject
  /// A search that begins at this cursor finds this entry first.
  std::string cursor;
};

class TrashSearch {
 public:
  explicit TrashSearch(Subject& subject) : subject_(subject) {}

  /// Fails with InvalidArgument if this is no Trashed::cursor.
  Result<void> begin_at(const std::string& cursor);
  /// Says where the search goes on.
  std::string cursor() const;
  bool is_done() const { return is_done_; }
  /// Brings what next() reads into memory, and keeps the loop free.
  Task<void> load();
  /// Returns the next entries. There may be none, although the search is not done.
  Result<std::vector<Trashed>> next();

 private:
  Subject& subject_;
  TrashPlace place_;
  std::uint64_t first_id_ = 0;  // of those at that place
  bool is_done_ = false;
};

/// Returns the files that have had the subject's path, the newest first.
Result<std::vector<Trashed>> trashed_versions(Subject& subject);
/// Also returns the backups of editors: vim and Emacs rename a file to NAME~ before they write it anew.
Result<std::vector<Trashed>> trashed_versions_and_backups(Subject& subject);

/// Returns whether a folder has or has had the subject's path.
Result<bool> may_be_folder(Subject& subject);

protocol::TrashEntry describe(const Subject& subject, const Trashed& trashed);

}  // namespace mendfs::metaserver
