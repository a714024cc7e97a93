// What a mount or a gateway tells the leader of its callers' work, for `mend top` (docs/internals/protocol.md, "Load").
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/meta/meta_reply.h"

namespace mendfs::protocol {

/// A client reports at the first interval while it works, and at the second while it is idle.
constexpr auto kLoadReportEvery = std::chrono::seconds(1);
constexpr auto kIdleReportEvery = std::chrono::seconds(3);
/// A client reports this many users at most. One more entry stands for all others.
constexpr std::size_t kLoadUsersMax = 256;
constexpr std::size_t kLoadAccountSizeMax = 256;

struct LoadAmounts {
  std::uint64_t read_bytes = 0;
  std::uint64_t write_bytes = 0;
  std::uint64_t calls = 0;    // that have ended
  std::uint64_t wait_ns = 0;  // that these took
  bool operator==(const LoadAmounts&) const = default;
  LoadAmounts& operator+=(const LoadAmounts& more) {
    read_bytes += more.read_bytes;
    write_bytes += more.write_bytes;
    calls += more.calls;
    wait_ns += more.wait_ns;
    return *this;
  }
  template <class V>
  void fields(V& v) {
    v("read_bytes", read_bytes);
    v("write_bytes", write_bytes);
    v("calls", calls);
    v("wait_ns", wait_ns);
  }
};

/// A user is a uid, or an account of the gateways. With neither, it stands for all users for whom there was no room.
struct LoadUser {
  static constexpr std::uint32_t kNoUid = 0xffff'ffff;
  std::uint32_t uid = kNoUid;
  std::string account = {};
  bool operator==(const LoadUser&) const = default;
  bool operator<(const LoadUser& other) const { return uid != other.uid ? uid < other.uid : account < other.account; }
  template <class V>
  void fields(V& v) {
    v("uid", uid);
    v("account", account);
  }
};

struct UserLoad {
  LoadUser user;
  LoadAmounts recent;         // in the period of the report
  LoadAmounts total;          // since the client's start, or since it has made room for this user
  std::uint32_t waiting = 0;  // calls that have not moved in all of the period
  template <class V>
  void fields(V& v) {
    v("user", user);
    v("recent", recent);
    v("total", total);
    v("waiting", waiting);
  }
};

/// A report replaces the session's last one. It is not logged, and not repeated if it is lost.
struct LoadReport {
  static constexpr const char* kMethod = "load.report";
  static constexpr bool kMayChange = false;
  using Reply = Nothing;
  CallHeader call;
  std::uint64_t period_ns = 0;
  std::vector<UserLoad> users;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("period_ns", period_ns);
    v("users", users);
  }
};

}  // namespace mendfs::protocol
