// Makes sure that sealed layers change no more: all their holders record the seals, and then each primary brings what
// any holder has taken to all of them (protocol/control/settle.h).
//
// It does that by itself for the frozen copies of files that were open for writing, and finds their sizes as if the
// writers had died at that moment (namespace/commands/frozen_copies.h). While a holder is away, they stay unsettled.
// Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "env/future.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/sessions/recovered_size.h"

namespace mendfs::metaserver {

class LayerSettler {
 public:
  LayerSettler(Leading& leading, SlotCalls& calls);

  /// Frozen copies were made: they are seen to now, and not within a second.
  void look_now() { job_.wake(); }
  /// This signal is notified when frozen copies have been settled.
  Signal& settled() { return settled_; }

  /// Settles a sealed layer, and answers where the bytes of it and of those below it end. Unavailable: not now.
  Task<Result<std::uint64_t>> settle(protocol::Attributes layer);
  /// Has all holders record the file's layers and their cuts.
  Task<Result<void>> tell(protocol::FileRef file);
  enum class Absent { Fail, AreLeftOut };
  /// Has the holders of this ring sync all that they have stored.
  Task<Result<void>> sync_holders(Layout layout, Duration patience, Absent absent);
  /// Has all reachable dataservers sync. Fails with Unavailable unless each range is on one of them.
  Task<Result<void>> sync_all();

 private:
  Task<Result<Progress>> step();
  Task<void> settle_copies(RingNumber ring, std::vector<InodeRecord> copies);
  /// The files are of one ring. `sizes` has what is known of each, and gets `stored_end` and `first_gap` filled in.
  Task<Result<void>> settle_all(std::vector<protocol::FileRef> files, std::vector<DeadWritersFile>* sizes);
  template <class Request>
  Task<Result<std::vector<typename Request::Reply>>> ask_holders(SharedRing ring, Layout layout, Request request,
                                                                 Duration patience, Absent absent = Absent::Fail);

  Leading& leading_;
  SlotCalls& calls_;
  InodeNumber after_ = 0;  // where the next step goes on
  std::set<RingNumber> settling_;
  std::map<RingNumber, std::string> reasons_;  // why the last attempt has failed
  Signal settled_;
  // These come last, since their coroutines use all of the above.
  Scope scope_;
  Job job_;
};

}  // namespace mendfs::metaserver
