// Takes away the unfinished uploads of gateways that were killed. It searches the whole tree, slowly: after the start,
// and whenever another gateway has gone. Loop thread only.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/job.h"
#include "env/task.h"
#include "gateway/files/tree.h"
#include "gateway/site/cluster.h"

namespace mendfs::gateway {

class Sweeper {
 public:
  /// `own`: the mark of this gateway's uploads. It works as root, since those of users lie in their homes.
  Sweeper(JobRunner& jobs, Tree& tree, Cluster& cluster, std::string own);

  void start() { job_.start(); }

 private:
  Task<Result<Progress>> step();
  Task<std::vector<Path>> find_drafts();
  /// Returns the drafts that are still there.
  Task<std::vector<Path>> remove_abandoned(std::vector<Path> drafts);
  /// Returns the marks of the clients of this kind, or of all if it is empty. Fails if no metaserver answers.
  Task<Result<std::set<std::string>>> living(std::string kind);

  Tree tree_;
  Cluster& cluster_;
  const std::string own_;
  std::optional<std::set<std::string>> gateways_;  // their marks at the last look
  std::vector<Path> drafts_;
  Job job_;
};

}  // namespace mendfs::gateway
