// Gives the filesystem a trash, and has a folder whose quota is just large enough. While the faults last, a user
// deletes in it, restores, and overwrites a file. In the end each name must be there once, with its inode and its
// bytes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/filesystem.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/models/journal.h"

namespace mendfs::sim {

/// specification/undo.md: "A name keeps 10 versions in the trash: the oldest and the 9 newest." Those of snapshots do
/// not count.
bool is_oldest_of_full_list(InodeNumber inode, std::vector<protocol::TrashEntry> versions);

class Undoer {
 public:
  struct Options {
    Duration kept_elsewhere = 24h;  // by the trash, outside its own folder
    bool has_versions = true;
    bool has_quota = true;
  };
  Undoer(Cluster& cluster, Journal& journal, Options options)
      : cluster_(cluster), journal_(journal), options_(options) {}
  Undoer(Cluster& cluster, Journal& journal) : Undoer(cluster, journal, Options()) {}

  /// In peace. These fail the run if something is wrong.
  Task<void> prepare(client::Filesystem& filesystem);
  /// On a machine of its own, which never dies.
  void start();
  void stop() { is_stopping_ = true; }
  bool is_done() const { return is_done_; }
  /// Restores all that is deleted, and compares it. Requires: is_done().
  Task<void> check(client::Filesystem& filesystem);
  /// All whose time is short must have left the trash by then.
  Task<void> check_expiry(Loop& loop, client::Filesystem& filesystem, Time deadline);
  /// Deletes its folder, and empties the trash of everybody.
  Task<void> clear(client::Filesystem& filesystem);
  /// As somebody does who needs the space.
  Task<void> empty_trash(client::Filesystem& filesystem);
  /// The metadata may have lost its note that files left the trash early.
  void doubt_early_expiries() { may_lack_early_expiries_ = true; }

  std::uint64_t restored_count() const { return restored_count_; }
  bool has_made_versions() const { return std::ranges::count(notes_, true, &Notes::is_whole) > 1; }
  /// False: it is a file of its folder, and has never had such bytes.
  bool may_have(const std::string& path, const std::string& bytes) const;

 private:
  struct Made {
    InodeNumber inode = 0;  // 0: a directory
    std::string content;
    Time seen{};  // in the tree, for the last time
    Layout layout = {};
  };
  struct Notes {
    std::string content;
    bool is_whole = false;  // its fsync and its close have returned
  };
  /// Whether the file may have had these bytes after that overwrite.
  bool is_left_by(std::size_t overwrite, const std::string& bytes) const;
  bool may_have_given_way(const std::vector<Layout>& layouts, Time since) const;
  Task<void> look(client::Filesystem& filesystem);
  Task<Result<void>> make_all(client::Filesystem& filesystem);
  Task<void> work(Env& env, client::Options mount);
  Task<Result<void>> step(client::Filesystem& filesystem, std::uint64_t drawn);
  Task<Result<void>> restore(client::Filesystem& filesystem, std::string path);
  Task<Result<std::string>> compare(client::Filesystem& filesystem);
  Task<Result<std::string>> compare_versions(client::Filesystem& filesystem, bool may_be_gone);
  Task<Result<std::string>> compare_notes(client::Filesystem& filesystem, bool may_be_gone);

  Cluster& cluster_;
  Journal& journal_;
  Options options_;
  std::map<std::string, Made> made_;  // by their paths in the tree
  std::map<InodeNumber, std::string> versions_;
  std::vector<Layout> paper_layouts_;
  std::vector<Layout> notes_layouts_;
  std::vector<Notes> notes_;  // all that was written into one file, in its order
  bool has_restored_by_wrong_clock_ = false;
  bool was_emptied_ = false;
  bool may_lack_early_expiries_ = false;
  bool is_stopping_ = false;
  bool is_done_ = true;
  std::uint64_t restored_count_ = 0;
  Scope scope_;
};

}  // namespace mendfs::sim
