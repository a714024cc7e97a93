// What a metaserver says of its group.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace mendfs::answers {

/// The answer to meta.members.
struct GroupMembers {
  bool leads = false;
  std::string leader;
  std::uint64_t epoch = 0;
  std::uint32_t level = 0;
  std::string cluster;  // empty while its directory has no filesystem
  std::vector<std::string> members;

  template <class V>
  void fields(V& v) {
    v("leads", leads);
    v("leader", leader);
    v.decimal("epoch", epoch);
    v("level", level);
    v("cluster", cluster);
    v("members", members);
  }
};

struct GroupMember {
  std::string address;
  std::string id;
  bool votes = false;
  bool is_self = false;
  bool is_replaced = false;
  std::optional<std::int64_t> silent_ms;  // empty if it was never heard
  std::optional<std::uint64_t> has;       // how far it has the log

  template <class V>
  void fields(V& v) {
    v("address", address);
    v("id", id);
    v("votes", votes);
    v("is_self", is_self);
    v("is_replaced", is_replaced);
    v("silent_ms", silent_ms);
    v.decimal("has", has);
  }
};

/// The answer to meta.status.
struct GroupStatus {
  std::string role;  // leader, candidate or follower
  std::uint64_t term = 0;
  std::string leader;  // empty if none leads
  std::string why_no_leader;
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::uint64_t committed = 0;
  bool is_changing = false;
  std::vector<GroupMember> members;

  template <class V>
  void fields(V& v) {
    v("role", role);
    v.decimal("term", term);
    v("leader", leader);
    v("why_no_leader", why_no_leader);
    v.decimal("first", first);
    v.decimal("last", last);
    v.decimal("committed", committed);
    v("is_changing", is_changing);
    v("members", members);
  }
};

/// The answer to meta.recover.
struct RecoveryFindings {
  std::uint64_t last = 0;  // the last change in this metaserver's log
  std::uint64_t told = 0;  // the last change of which a dataserver knows
  std::vector<std::string> missing_metaservers;
  std::vector<std::uint32_t> missing_dataservers;

  template <class V>
  void fields(V& v) {
    v.decimal("last", last);
    v.decimal("told", told);
    v("missing_metaservers", missing_metaservers);
    v("missing_dataservers", missing_dataservers);
  }
};

}  // namespace mendfs::answers
