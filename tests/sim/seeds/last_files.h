// Files that are written while all metaservers lose their disks, by a mount that stays. specification/restore.md: "A
// file that was fsync'd 3 s before the last leader died has its name and its bytes", while the status names an
// automatic metadata backup.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <set>
#include <string>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/models/journal.h"

namespace mendfs::sim {

class LastFiles {
 public:
  LastFiles(Cluster& cluster, Journal& journal, std::size_t size_max)
      : cluster_(cluster), journal_(journal), machine_(cluster.new_client()), size_max_(size_max) {}

  /// Mounts. From then on it writes in the background.
  Task<void> begin();
  /// At the moment of the loss. The file that is being written is the last one.
  void stop();
  /// After the restore. Fails the run if the promise is broken. Deletes the files.
  Task<void> check();
  /// Then: the data numbers of those whose names were lost.
  const std::set<InodeNumber>& nameless() const { return nameless_; }

 private:
  struct Written {
    std::string name;
    std::string bytes;
    InodeNumber data = 0;
    Time synced_at = Time::max();
  };

  Task<void> keep_writing();
  Task<Result<void>> write(Written* file);
  Task<void> watch_status(Address member);
  Task<void> check_file(client::Filesystem& filesystem, const Written* file);

  Cluster& cluster_;
  Journal& journal_;
  SimProcess& machine_;
  std::size_t size_max_;
  std::unique_ptr<client::Filesystem> filesystem_;
  std::deque<Written> files_;
  Time promised_until_{};
  bool is_stopped_ = false;
  bool is_done_ = false;
  std::set<InodeNumber> nameless_;
  Scope watching_;
  Scope writing_;
};

}  // namespace mendfs::sim
