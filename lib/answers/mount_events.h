// The answer to mount.events: what has happened to mounts since this metaserver leads.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace mendfs::answers {

struct MountEvent {
  static constexpr const char* kRestarted = "restarted";  // its worker died, and a new one goes on
  static constexpr const char* kUpgraded = "upgraded";
  static constexpr const char* kVanished = "vanished";  // its session lapsed, without an unmount

  std::int64_t found_ns = 0;
  std::string what;
  std::string mount;  // HOST:PID:MOUNTPOINT
  template <class V>
  void fields(V& v) {
    v("found_ns", found_ns);
    v("what", what);
    v("mount", mount);
  }
};

struct MountEvents {
  std::vector<MountEvent> events;  // the newest, in their order
  /// Of all events, by what has happened.
  std::map<std::string, std::uint64_t> counts = {
      {MountEvent::kRestarted, 0}, {MountEvent::kUpgraded, 0}, {MountEvent::kVanished, 0}};
  template <class V>
  void fields(V& v) {
    v("events", events);
    v("counts", counts);
  }
};

}  // namespace mendfs::answers
