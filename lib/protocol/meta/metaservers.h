// The metaservers of a filesystem, as a program that calls them knows them. Only the one that leads serves clients. The
// address of any member is enough: each names the others.
//
// Who leads is found by asking all of them side by side (meta.members), again and again. So one that hangs costs no
// time. Loop thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "answers/group.h"
#include "base/release.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"
#include "rpc/value.h"

namespace mendfs::protocol {

/// A metaserver that takes longer to say whether it leads hangs.
constexpr Duration kLeaderAnswerMax = std::chrono::milliseconds(500);
/// Pause between two questions while there is no leader.
constexpr Duration kLeaderAskEvery = std::chrono::milliseconds(50);

/// How a search for the leader ends.
enum class Search {
  Found,
  NoLeader,  // until the deadline: metaservers answer, and none of them leads
  NoAnswer,  // nobody answers at all
};

class Metaservers {
 public:
  /// Requires: one address at least.
  Metaservers(Loop& loop, Network& network, std::vector<Address> named);

  /// Whom to call: the one that led when somebody looked last, or the first that was named.
  const Address& leader() const { return leader_; }
  /// Of that one; 0: nobody has looked yet.
  std::uint64_t epoch() const { return epoch_; }
  /// The filesystem's, as that one has said; 0: it has not.
  Level level() const { return level_; }
  /// All that are known, the leader first.
  std::vector<Address> all() const;
  /// Somebody says that these are metaservers of the filesystem. They are asked with the others from now on.
  void add(const std::vector<Address>& told);
  /// The filesystem, as meta.members names it. What belongs to another one is not listened to.
  void set_cluster(std::string cluster) { cluster_ = std::move(cluster); }

  /// Ends as soon as one says that it leads, or all have been asked in vain.
  Task<Search> find_leader(Time deadline);
  /// Finds the leader and calls it. While there is none, waits for one, `timeout` at most; the call may then take as
  /// long again. Errors: those of rpc::call.
  Task<Result<rpc::Value>> call(std::string method, std::vector<rpc::Value> parameters, Duration timeout);

 private:
  struct Round;
  void ask_new(Round& round, const std::vector<Address>& servers);
  Task<void> keep_asking(Round* round, Address server);
  void hear(Round& round, const Address& server, const answers::GroupMembers& answer);

  Loop& loop_;
  Network& network_;
  const std::vector<Address> named_;
  std::vector<Address> told_;  // by the last leader, and add()
  Address leader_;
  std::uint64_t epoch_ = 0;
  Level level_ = 0;
  std::string cluster_;  // empty: not known
};

}  // namespace mendfs::protocol
