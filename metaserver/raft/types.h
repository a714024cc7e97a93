// The words of the Raft algorithm as this folder uses them: entries, members, and what a member must not forget. Pure.
//
// Raft: D. Ongaro, J. Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014, and Ongaro's thesis.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "block/types.h"
#include "protocol/common/fields.h"

namespace mendfs::raft {

using Term = std::uint64_t;
using Index = std::uint64_t;  // of an entry, from 1 on; 0: before the first
/// A life of a metaserver's directory: an emptied or copied directory has another one, so it is another member.
using MemberId = Uuid;

/// Names an entry for ever: the logs of two members that both have it are equal up to it. Of two logs, the one whose
/// last entry is greater in this order is more up to date.
struct EntryId {
  Term term = 0;
  Index index = 0;
  auto operator<=>(const EntryId&) const = default;
  template <class V>
  void fields(V& v) {
    v("term", term);
    v("index", index);
  }
};

enum class EntryKind : std::uint8_t {
  Command,  // for the state machine
  Start,    // the first entry of a leader, empty: with it, all that earlier leaders left is committed
  Members,  // the configuration from here on: a packed vector of Member
  kMax = Members,
};

struct Entry {
  Term term = 0;
  EntryKind kind = EntryKind::Command;
  std::string bytes = {};
  bool operator==(const Entry&) const = default;
  template <class V>
  void fields(V& v) {
    v("term", term);
    v("kind", kind);
    v("bytes", bytes);
  }
};

struct Member {
  MemberId id = {};
  std::string address = {};
  bool votes = false;  // else it is a learner: it gets all entries, and votes once it has caught up
  bool operator==(const Member&) const = default;
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("address", address);
    v("votes", votes);
  }
};

/// Who belongs to the group. It counts from the moment that its entry is in a member's log, committed or not.
struct Configuration {
  Index index = 0;  // of its entry
  std::vector<Member> members = {};
  bool operator==(const Configuration&) const = default;
  template <class V>
  void fields(V& v) {
    v("index", index);
    v("members", members);
  }

  const Member* find(const MemberId& id) const {
    const auto found = std::find_if(members.begin(), members.end(), [&](const Member& m) { return m.id == id; });
    return found == members.end() ? nullptr : &*found;
  }
  bool has_voter(const MemberId& id) const {
    const Member* member = find(id);
    return member != nullptr && member->votes;
  }
  std::size_t voter_count() const {
    return static_cast<std::size_t>(
        std::count_if(members.begin(), members.end(), [](const Member& m) { return m.votes; }));
  }
  /// The greatest value that a majority of the voters has reached; T() without voters. Each decision by majority is
  /// this one: what is committed, who has won, whether the leader is still heard.
  template <class ValueOf>
  auto reached_by_majority(ValueOf value_of) const {
    std::vector<decltype(value_of(MemberId()))> values;
    for (const Member& member : members)
      if (member.votes) values.push_back(value_of(member.id));
    if (values.empty()) return decltype(value_of(MemberId()))();
    std::sort(values.rbegin(), values.rend());
    return values[values.size() / 2];
  }
};

/// What a member has promised to others: it is on the device before any message that follows from it leaves.
struct HardState {
  Uuid group = {};  // zero: the directory is blank
  Term term = 0;
  MemberId vote = {};  // in this term; zero: none
  /// It had all entries up to this one, and others may count on it. Kept about once a second, so that a log which has
  /// lost its end is noticed.
  EntryId acknowledged = {};
  bool operator==(const HardState&) const = default;
  template <class V>
  void fields(V& v) {
    v("group", group);
    v("term", term);
    v("vote", vote);
    v("acknowledged", acknowledged);
  }
};

/// What a snapshot of the state machine covers: all entries up to `last`.
struct SnapshotMark {
  EntryId last = {};
  Configuration configuration = {};  // as of then
  bool operator==(const SnapshotMark&) const = default;
  template <class V>
  void fields(V& v) {
    v("last", last);
    v("configuration", configuration);
  }
};

}  // namespace mendfs::raft
