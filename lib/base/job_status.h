// What a program reports of one of its background jobs (env/job.h).
#pragma once

#include <cstdint>
#include <string>

namespace mendfs {

struct JobStatus {
  std::string name;
  std::string waits_for;             // empty while it works, has nothing to do, or rests in read-only mode
  std::uint64_t waited_seconds = 0;  // without a break, whatever the reasons were

  template <class V>
  void fields(V& v) {
    v("name", name);
    v("waits_for", waits_for);
    v("waited_seconds", waited_seconds);
  }
};

}  // namespace mendfs
