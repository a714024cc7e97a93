// Who causes the load: the answer to load.status.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace mendfs::answers {

struct LoadTotal {
  std::uint64_t read_bytes = 0;
  std::uint64_t write_bytes = 0;
  std::uint64_t calls = 0;
  double wait_seconds = 0;

  template <class V>
  void fields(V& v) {
    v("read_bytes", read_bytes);
    v("write_bytes", write_bytes);
    v("calls", calls);
    v("wait_seconds", wait_seconds);
  }
};

struct LoadRates {
  double read_bytes_per_second = 0;
  double write_bytes_per_second = 0;
  double calls_per_second = 0;
  double wait_ms = 0;
  std::uint64_t waiting = 0;
  LoadTotal total;

  template <class V>
  void fields(V& v) {
    v("read_bytes_per_second", read_bytes_per_second);
    v("write_bytes_per_second", write_bytes_per_second);
    v("calls_per_second", calls_per_second);
    v("wait_ms", wait_ms);
    v("waiting", waiting);
    v("total", total);
  }
};

struct Load {
  std::string state;               // up, silent or unknown
  std::optional<LoadRates> rates;  // set if it is up

  bool is_silent() const { return state == "silent"; }
  template <class V>
  void fields(V& v) {
    v("state", state);
    v.flat(rates);
  }
};

struct MountLoad {
  std::string session;
  std::string client;
  Load load;

  template <class V>
  void fields(V& v) {
    v("session", session);
    v("client", client);
    v.flat(load);
  }
};

/// One with neither a uid nor an account stands for all other users.
struct UserLoad {
  std::optional<std::uint32_t> uid;
  std::optional<std::string> account;
  Load load;

  template <class V>
  void fields(V& v) {
    v("uid", uid);
    v("account", account);
    v.flat(load);
  }
};

struct DataserverLoad {
  std::uint32_t slot = 0;
  std::string address;
  std::string host;
  Load load;

  template <class V>
  void fields(V& v) {
    v("slot", slot);
    v("address", address);
    v("host", host);
    v.flat(load);
  }
};

struct LoadStatus {
  std::int64_t time_ns = 0;
  std::vector<MountLoad> mounts;
  std::uint64_t mounts_left_out = 0;
  std::vector<UserLoad> users;
  std::uint64_t users_left_out = 0;
  std::vector<DataserverLoad> dataservers;

  template <class V>
  void fields(V& v) {
    v("time_ns", time_ns);
    v("mounts", mounts);
    v("mounts_left_out", mounts_left_out);
    v("users", users);
    v("users_left_out", users_left_out);
    v("dataservers", dataservers);
  }
};

}  // namespace mendfs::answers
