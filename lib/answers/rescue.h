// How far a restore from the dataservers has come: the answer to checkpoint.rescue_status.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace mendfs::answers {

struct RescueProgress {
  std::string metaserver;      // the address of the one that answers
  std::string state = "none";  // none, fetching, restoring or failed
  std::string news;            // what it does or waits for, or why it has failed
  /// Of the copy that was taken, until the metaserver starts anew with it: who had it, and when it was last changed.
  std::optional<std::string> dataserver;
  std::optional<std::int64_t> time_ns;

  template <class V>
  void fields(V& v) {
    v("metaserver", metaserver);
    v("state", state);
    v("news", news);
    v("dataserver", dataserver);
    v("time_ns", time_ns);
  }
};

}  // namespace mendfs::answers
