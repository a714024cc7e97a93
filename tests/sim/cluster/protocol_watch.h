// Shows the invariants what happens in a cluster: after each event the dataserver in which it happened, then the
// messages of the block protocol that it sent. It changes nothing, except that a store looked into keeps that part of
// its index in memory.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/models/invariants.h"
#include "tests/sim/models/journal.h"

namespace mendfs::sim {

class ProtocolWatch {
 public:
  /// From now on, a false invariant fails the run. Both outlive it.
  ProtocolWatch(Cluster& cluster, Journal& journal);
  ProtocolWatch(const ProtocolWatch&) = delete;
  ProtocolWatch& operator=(const ProtocolWatch&) = delete;
  ~ProtocolWatch();

  /// See Invariants.
  void forget_fences(std::uint64_t kept) { invariants_.forget_fences(kept); }
  std::optional<Range> range_that_lacks_write() const { return invariants_.range_that_lacks_write(); }

 private:
  struct Message {
    std::uint64_t connection = 0;
    ProcessId from = 0;
    Frame frame;
  };
  struct Question {
    Time asked{};
    std::string body;
  };
  /// The start of a dataserver, the number of its superblock's save, and how far its log is written and synced.
  using Stored = std::tuple<std::uint64_t, std::uint64_t, store::Position, store::Position>;
  struct Saved {
    Stored stored;
    std::map<SessionId, Time> fenced;  // since when its store knows that
    std::uint64_t fence = 0;
    std::pair<std::uint64_t, std::uint64_t> save;  // the start of the dataserver, and the number of the save
    std::vector<RangeView> ranges;
    std::optional<std::uint64_t> term_of_copy;
  };

  const std::vector<RangeView>& saved_ranges(Slot slot, const store::Superblock& superblock);
  bool is_old_copy(Slot slot, const store::Superblock& superblock);
  void after_event(const SimLoop* owner);
  void see_server(Slot slot);
  void see_new_list(const HolderList& list);
  void see_metaserver(std::size_t member);
  void see_message(const Message& message);
  template <class Request>
  void see_file(ProcessId from, std::string_view body);
  template <class Request>
  void see_answer(const Answered& answered, const Question& question, std::string_view body, ByteView data);
  std::optional<Slot> slot_of(ProcessId process) const;
  std::optional<Held> look(Slot slot, InodeNumber inode, const BlockRun& blocks);

  Cluster& cluster_;
  Journal& journal_;
  Invariants invariants_;
  std::map<Slot, Saved> saved_;
  std::set<std::size_t> serving_;  // metaservers
  bool has_had_leader_ = false;
  std::vector<Message> sent_;                                              // in this event
  std::map<std::pair<std::uint64_t, std::uint64_t>, Question> questions_;  // by connection and id
};

}  // namespace mendfs::sim
