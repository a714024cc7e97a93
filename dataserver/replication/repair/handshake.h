// Handshake: how a primary with a new term and one other holder of its range come to agree, before any version of the
// term is given: the holder syncs the term and refuses lower ones, then each is given what it lacks of what the other
// has above its watermark. Done again whenever the holder turns out to be another store. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <tuple>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/node.h"
#include "env/task.h"
#include "protocol/block/data.h"
#include "protocol/block/ring_data.h"

namespace mendfs::replication {

class Handshake {
 public:
  /// `on_change` is called whenever one of the answers below may have changed, `on_pulled` with each run that the
  /// holder had and this server lacked.
  Handshake(Node& node, Range range, Slot holder, std::function<void()> on_change,
            std::function<void(const Run&)> on_pulled);

  /// Once.
  void begin(std::uint64_t term);

  /// It has been done with some store in this slot: no lower term's version can be acknowledged any more.
  bool was_done() const { return done_; }
  /// It has been done with the store that is connected now.
  bool is_current() const;
  /// The last try failed because this server or the holder has no room for what the other one has.
  bool lacks_space() const { return lacks_space_; }
  /// What the holder said when asked last.
  bool holder_is_complete() const { return done_ && reply_.complete; }

 private:
  Task<void> run(std::uint64_t term);
  Task<Result<void>> shake(std::uint64_t term);
  /// A run that two servers have alike: file, first block, number of blocks, kind, cut, version, number of the write.
  using Same = std::tuple<InodeNumber, BlockIndex, std::uint32_t, RunKind, std::uint64_t, Version, std::uint64_t>;
  static Same same(const RunHeader& header);

  Task<Result<void>> pull(Version above);
  Task<Result<void>> push(std::uint64_t term, Version above);
  Task<Result<void>> push_page(std::uint64_t term, std::vector<RunSummary> listed);
  Task<Result<void>> send(std::uint64_t term, std::vector<Run> runs);

  Node& node_;
  Range range_;
  Slot holder_;
  std::function<void()> on_change_;
  std::function<void(const Run&)> on_pulled_;
  bool done_ = false;
  bool lacks_space_ = false;
  protocol::HandshakeReply reply_;
  std::set<Same> theirs_;  // what the holder has, during a handshake
  Scope scope_;
};

}  // namespace mendfs::replication
