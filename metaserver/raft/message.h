// What the members of a group send each other. Each message may be lost, late, doubled or overtaken. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/error.h"
#include "metaserver/raft/types.h"

namespace mendfs::raft {

/// "Vote for me." Its trial comes first, for the term after the sender's, and changes nothing: who could not win anyway
/// makes no new term, and so does not disturb a leader that others hear.
struct VoteRequest {
  bool is_trial = false;
  bool is_asked_to_lead = false;  // by the leader (TakeOver): it is no reason to refuse that there is one
  EntryId last = {};              // of the sender's log
  template <class V>
  void fields(V& v) {
    v("is_trial", is_trial);
    v("is_asked_to_lead", is_asked_to_lead);
    v("last", last);
  }
};

struct VoteReply {
  bool is_trial = false;
  bool is_granted = false;
  template <class V>
  void fields(V& v) {
    v("is_trial", is_trial);
    v("is_granted", is_granted);
  }
};

/// The leader's entries after `previous`. Without entries it tells that the leader is alive, and asks whether the
/// member has `previous`.
struct AppendRequest {
  EntryId previous = {};  // zero: the beginning of every log
  Index commit = 0;
  std::int64_t stamp = 0;  // by the leader's clock, another one for each message; the reply brings it back
  std::vector<Entry> entries = {};
  template <class V>
  void fields(V& v) {
    v("previous", previous);
    v("commit", commit);
    v("stamp", stamp);
    v("entries", entries);
  }
};

struct AppendReply {
  bool is_match = false;
  Index index = 0;         // match: all entries up to here are on the member's device; else that of `previous`
  EntryId candidate = {};  // no match: the last entry of the member's log that the leader's may have too
  std::int64_t stamp = 0;
  template <class V>
  void fields(V& v) {
    v("is_match", is_match);
    v("index", index);
    v("candidate", candidate);
    v("stamp", stamp);
  }
};

/// A piece of a snapshot, for a member that needs entries which the leader's log no longer has.
struct PieceRequest {
  SnapshotMark snapshot = {};
  std::uint64_t offset = 0;
  std::string bytes = {};
  bool is_last = false;
  std::int64_t stamp = 0;
  template <class V>
  void fields(V& v) {
    v("snapshot", snapshot);
    v("offset", offset);
    v("bytes", bytes);
    v("is_last", is_last);
    v("stamp", stamp);
  }
};

/// The member has the first `received` bytes. When it has installed the whole, it sends an AppendReply.
struct PieceReply {
  EntryId last = {};
  std::uint64_t received = 0;
  std::int64_t stamp = 0;
  template <class V>
  void fields(V& v) {
    v("last", last);
    v("received", received);
    v("stamp", stamp);
  }
};

/// The leader wants the receiver to be elected at once.
struct TakeOver {
  template <class V>
  void fields(V& /*v*/) {}
};

/// The answer to a request of a term that is over.
struct LaterTerm {
  template <class V>
  void fields(V& /*v*/) {}
};

/// The answer to a message for another directory than the one that is at this address.
struct OtherDirectory {
  MemberId wanted = {};
  template <class V>
  void fields(V& v) {
    v("wanted", wanted);
  }
};

struct Message {
  /// The places of the alternatives travel: append, never reorder.
  using Body = std::variant<VoteRequest, VoteReply, AppendRequest, AppendReply, PieceRequest, PieceReply, TakeOver,
                            LaterTerm, OtherDirectory>;
  Uuid group = {};
  MemberId from = {};
  MemberId to = {};
  Term term = 0;  // of the sender; of a trial and its consent: the one that is tried
  Body body = {};
  Level level = 0;  // in use at the sender; only a decoded message has it
};

std::string encode(const Message& message);
/// Refused: the sender uses a level that this program does not. Malformed: cut short, or with entries that nobody could
/// have sent.
Result<Message> decode_message(std::string_view bytes);

}  // namespace mendfs::raft
