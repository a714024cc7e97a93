// Who has a new key, and who still has an old one, by what the servers report. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "env/network.h"
#include "env/posix/sockets/key_lines.h"
#include "env/posix/sockets/key_report.h"
#include "mend/setup/cluster_steps.h"

namespace mendfs::mend {

struct ServerKeys {
  Address address;
  std::optional<KeyReport> report;  // nothing: it does not answer
};

/// Hosts, each once. Servers are named as their addresses name them, and mounts by their host names.
struct KeySpread {
  std::vector<std::string> silent;   // a server does not answer
  std::vector<std::string> lacking;  // a server lacks the last line of the key
  std::vector<std::string> mounts;   // a mount or gateway has not said that it has that line
  std::vector<std::string> ahead;    // a server has a later line, or has it in the place of that one
  std::vector<std::string> holding;  // a server has that line, and still accepts another
  std::vector<Address> ready;        // the servers that have that line
  std::vector<Address> ended;        // of these, the ones that accept no other

  /// Lists the hosts that may lack the new key, for a message. The text is empty if the old key may end.
  std::string who_lacks() const;
  /// Returns the hosts of `servers` on which one has not said that the old keys have ended.
  std::vector<std::string> unconfirmed(const std::vector<Address>& servers) const;
};

/// `key` is this host's. `clients` are those of the sessions, as ring.status names them.
KeySpread judge_spread(const KeyLines& key, const std::vector<ServerKeys>& servers,
                       const std::vector<std::string>& clients);

/// Checks whether this host may begin a rotation, or go on with one. Errors are refusals, with what to do.
Result<void> check_begin(const KeySpread& spread, bool is_forced);
/// Checks whether this host may end all keys but its last. `has_new` says that its file marks that one as new.
Result<void> check_finish(const KeySpread& spread, const ClusterView& view, bool has_new, bool is_forced);

}  // namespace mendfs::mend
