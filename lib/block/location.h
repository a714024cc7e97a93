// Where a dataserver stands, and so what it fails together with. Pure; any thread.
#pragma once

#include <cstddef>
#include <string>

namespace mendfs {

struct Location {
  static constexpr std::size_t kNameSizeMax = 64;

  std::string host = {};     // --host, or the machine's host name; empty: not known yet
  std::string machine = {};  // the machine id, which tells hosts of one name apart; empty with --host
  std::string rack = {};     // --rack; empty: none was named
  bool is_volatile = false;  // its store does not survive a restart of the host
  std::string mount = {};    // where the filesystem of its directory is mounted; empty: not known

  bool is_same_host(const Location& other) const { return host == other.host && machine == other.machine; }
  bool operator==(const Location&) const = default;
  template <class V>
  void fields(V& v) {
    v("host", host);
    v("machine", machine);
    v("rack", rack);
    v("is_volatile", is_volatile);
    v("mount", mount);
  }
};

}  // namespace mendfs
