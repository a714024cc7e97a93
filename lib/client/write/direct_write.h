// DirectWrite: a write under versions that its primaries have promised, sent to all holders of its blocks at the same
// time: a synced one (docs/decisions/0019-promised-versions.md), or the first to a new file (0022). Loop thread only.
#pragma once

#include <map>
#include <vector>

#include "block/holders.h"
#include "client/state/servers.h"
#include "client/state/write_queue.h"
#include "env/future.h"
#include "env/task.h"
#include "protocol/block/write_data.h"

namespace mendfs::client {

class DirectWrite {
 public:
  /// `common`: what the message to each holder has, but for its blocks. `servers` outlive it.
  DirectWrite(Loop& loop, Servers& servers, protocol::DirectWriteRequest common);

  /// Few bytes, since they leave this machine once for each copy.
  static bool is_small(const WriteMessage& message);
  /// Whether a synced write can go this way: it is small, and has whole blocks only.
  static bool is_fit(const WriteMessage& message, const Layout& layout);

  /// Requires: is_fit(), or is_small() of a first write; and that nothing has been sent.
  /// `holders`: of its range, under which the version was promised.
  void add(HolderList holders, const protocol::PromisedVersion& promise, const WriteMessage& message);
  bool has(Range range) const { return ranges_.contains(range); }
  /// Requires: has().
  const HolderList& holders(Range range) const { return ranges_.at(range).holders; }
  /// `on_all_copies`: for each primary, what it has not been told yet.
  void send(std::map<Slot, std::vector<protocol::CopiedPart>>* on_all_copies, Time deadline);

  /// Ends when each holder of these blocks has answered, with what its primary would have answered for all.
  ///   Unavailable      the primary has not taken it
  ///   OutcomeUnknown   it may be stored at some holders and not at others
  Task<Result<protocol::WriteReply>> answer(Range range);

 private:
  struct Part {
    HolderList holders;
    protocol::DirectPart part;
    std::vector<Buffer> data;
  };
  Task<void> send_to(Slot holder, protocol::DirectWriteRequest request, std::vector<Buffer> data, Time deadline);

  Servers& servers_;
  protocol::DirectWriteRequest common_;
  std::map<Range, Part> ranges_;
  std::map<Slot, Result<protocol::DirectWriteReply>> answers_;
  Signal answered_;
  Scope scope_;
};

}  // namespace mendfs::client
