// Takes snapshots of the whole filesystem while others write it and the faults last, and deletes some. Each one must
// have what the oracles of the files allow at its moment, and must stay exactly as it was first read.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/filesystem.h"
#include "env/task.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/models/journal.h"

namespace mendfs::sim {

class Snapshotter {
 public:
  struct Options {
    /// Half of the snapshots are of one of these. They must never be deleted.
    std::vector<std::string> folders = {};
    std::size_t kept_max = 3;
    bool has_schedule = false;
    bool clones = false;
    bool diffs = false;
    bool holds = false;
    /// The oracle of files that the journal does not have, by their paths from the root.
    std::function<bool(const std::string& path, const std::string& bytes)> may_have = {};
  };
  Snapshotter(Cluster& cluster, Journal& journal, Options options)
      : cluster_(cluster), journal_(journal), options_(std::move(options)) {}
  Snapshotter(Cluster& cluster, Journal& journal) : Snapshotter(cluster, journal, Options()) {}

  /// On a machine of its own, which never dies.
  void start();
  void stop() { is_stopping_ = true; }
  bool is_done() const { return is_done_; }

  // These fail the run if something is wrong.
  /// They are called "s1", "s2", ...
  Task<void> take(client::Filesystem& filesystem);
  /// Without faults, one must be shown by then. Requires: is_done().
  Task<void> take_by(Loop& loop, client::Filesystem& filesystem, Time deadline);
  /// Reads all that it has kept.
  Task<void> check(client::Filesystem& filesystem);
  /// The names that each one had are those of one moment. Requires: nobody changes names any more.
  void check_names();
  /// Deletes all. Requires: is_done().
  Task<void> clear(Loop& loop, client::Filesystem& filesystem);

  std::uint64_t read_count() const { return read_count_; }
  bool has_read_folder() const { return has_read_folder_; }
  bool has_read_scheduled() const { return has_read_scheduled_; }
  bool has_cloned() const { return has_cloned_; }
  bool has_diffed() const { return has_diffed_; }
  bool has_met_hold() const { return has_met_hold_; }

 private:
  /// A file of the journal, as it was before the snapshot was asked for.
  struct Before {
    Journal::File* file = nullptr;
    FileModel::Seen seen;
    std::set<std::string> names;
    bool must_be_there = false;
    FileModel::Mark last = UINT64_MAX;              // when it was answered: nothing later is in it
    std::optional<FileModel> model = std::nullopt;  // when it was first known to be shown: no later loss reaches it
  };
  struct Kept {
    std::string folder;  // empty: the root
    std::string name;
    std::vector<Before> files;
    bool is_shown = false;
    std::optional<std::map<std::string, std::string>> entries = std::nullopt;  // described, by their paths
    std::map<std::string, std::string> contents = {};
    std::map<std::string, protocol::Attributes> tree = {};
    // Before it was asked for.
    SharedModel::Moment shared_moment = 0;
    std::uint64_t locked_number = 0;
    std::size_t name_tree_count = 0;
  };
  struct SeenNames {
    std::string snapshot;
    std::size_t first = 0;  // of Journal::name_trees
    std::size_t last = 0;   // a change may have been under way
    std::set<std::string> paths;
  };

  Task<void> work(Env& env, client::Options mount);
  Kept about_to_take(std::string name, std::string folder) const;
  Task<void> set_schedule(Loop& loop, client::Filesystem& filesystem, std::uint32_t hourly);
  Task<void> check_expiry(Loop& loop, client::Filesystem& filesystem);
  Task<void> check_scheduled(client::Filesystem& filesystem);
  Task<void> clone_from(client::Filesystem& filesystem, const Kept* kept, std::uint64_t drawn);
  Task<void> check_clones(client::Filesystem& filesystem);
  Task<void> check_one(client::Filesystem& filesystem, Kept* kept);
  /// What is wrong; empty: nothing.
  Task<Result<std::string>> compare(client::Filesystem& filesystem, Kept* kept);
  Task<void> check_diff(client::Filesystem& filesystem, const Kept* earlier, const Kept* later);
  void check_mtimes(const Kept& earlier, const Kept& later);
  void note_names(const Kept& kept);
  std::string compare_common_file(const Kept& kept, const std::string& path, const std::string& bytes) const;
  std::string next_folder() const;
  static void fix_moment(Kept& kept);
  static std::string compare_with_oracle(Kept& kept, const std::string& path, InodeNumber number,
                                         const std::string& bytes);
  Task<void> hold(client::Filesystem& filesystem, const Kept* kept, Duration length);
  /// Returns false if a hold keeps it. At the end it gets past that as the manual says.
  Task<Result<bool>> delete_one(client::Filesystem& filesystem, std::string folder, std::string name);
  /// Of its own that it does not keep.
  Task<Result<void>> delete_others(client::Filesystem& filesystem);

  Cluster& cluster_;
  Journal& journal_;
  Options options_;
  std::map<std::string, std::optional<std::string>> clones_;  // their bytes, by their paths; nothing: it may be empty
  std::map<std::string, Time> held_until_;  // at least; by the names of all for which a hold was asked
  std::vector<Kept> kept_;
  std::vector<SeenNames> seen_names_;
  std::uint64_t taken_count_ = 0;
  std::uint64_t read_count_ = 0;
  bool has_read_folder_ = false;
  bool has_read_scheduled_ = false;
  bool has_cloned_ = false;
  bool has_diffed_ = false;
  bool has_met_hold_ = false;
  bool is_stopping_ = false;
  bool is_done_ = true;
  Scope scope_;
};

}  // namespace mendfs::sim
