// The folder and the systemd unit of each dataserver, so that people find one that is away. Each start of a dataserver
// is asked once. Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "metaserver/cluster/leading.h"

namespace mendfs::metaserver {

class DiskNames {
 public:
  struct Names {
    std::optional<std::string> directory;
    std::optional<std::string> unit;
  };

  explicit DiskNames(Leading& leading) : leading_(leading) { scope_.spawn(run()); }

  /// Of one that this leader has never heard, it knows only where its disk was mounted. And its unit, if
  /// are_set_up_by_join().
  Names of(Slot slot, const RingState& ring) const;
  /// Whether all that were heard run as the units that `mend init` and `mend join` make.
  bool are_set_up_by_join() const;

 private:
  struct Heard {
    Names names;
    bool is_of_join = false;
  };

  Task<void> run();
  Task<void> ask(Slot slot, std::string address);

  Leading& leading_;
  std::map<Slot, Uuid> asked_;  // by the start of its process
  std::map<Slot, Heard> heard_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
