// How a group begins. Its configuration file names the members; one of them founds the group, once all of them have
// answered and all are blank. So a disk that is not mounted, or was emptied, never begins a second group beside the
// first: whoever has been in a group remembers it. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "metaserver/raft/output.h"
#include "metaserver/raft/types.h"

namespace mendfs::raft {

/// How a metaserver answers the question who it is.
struct Introduction {
  MemberId id = {};
  std::string address = {};                 // at which it wants to be called
  Uuid group = {};                          // zero: its directory is blank
  std::vector<std::string> addresses = {};  // of all members, as its own configuration file has them
  MemberId former = {};                     // its id in its old place, until a leader admits it here
  EntryId last = {};                        // of its log
  std::vector<Member> members = {};         // as its log has them
  bool hears_leader = false;                // or leads
  Release release = {};
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("address", address);
    v("group", group);
    v("addresses", addresses);
    v.since(17, "former", former);
    v.since(17, "last", last);
    v.since(17, "members", members);
    v.since(17, "hears_leader", hears_leader);
    v.since(17, "release", release);
  }
};

struct IntroduceRequest {
  static constexpr const char* kMethod = "meta.introduce";
  using Reply = Introduction;
  template <class V>
  void fields(V& /*v*/) {}
};

struct Founding {
  std::vector<Member> members = {};  // of the group that this one founds; none: not yet
  std::string waits_for = {};        // a sentence then
};

/// For the blank member `self` of `addresses`. `answers` are in the same order, its own among them; nothing: no answer.
/// The first address founds a group, and calls the others into it; they wait.
Founding decide_founding(const std::vector<std::string>& addresses, std::size_t self,
                         const std::vector<std::optional<Introduction>>& answers);

/// What the founder stores before its Raft starts. `group` is random.
Store founding_store(const Uuid& group, const std::vector<Member>& members);

}  // namespace mendfs::raft
