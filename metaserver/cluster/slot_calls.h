// Calls to the dataservers of the ring. If the way from here to one of them is cut, another one passes the call on.
//
// What such a call grants ends no later than what a direct one grants: the grant runs from the clock that the called
// dataserver gave with its last answer (protocol/control/control.h). Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "block/types.h"
#include "env/future.h"
#include "metaserver/cluster/leading.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {

class SlotCalls {
 public:
  explicit SlotCalls(Leading& leading) : leading_(leading) {}

  /// One attempt: as protocol::call_control(). Requires: there is a ring.
  template <class Request>
  Task<Result<typename Request::Reply>> call(Slot slot, Request request, Duration wait) {
    std::string packed = protocol::pack_control_request(request);
    const Result<std::string> answer = co_await exchange(slot, Request::kMethod, std::move(packed), wait);
    co_return protocol::unpack_control_reply<Request>(answer);
  }

  /// Who passes calls to this one on; nothing: it is called directly.
  std::optional<Slot> helper_of(Slot slot) const;

 private:
  struct Way {
    bool is_open = false;        // the last direct call was answered
    std::optional<Slot> helper;  // it passed the last call on, and brought an answer
    bool is_tried = false;       // a direct call is on its way to find out whether it works again
  };

  Task<Result<std::string>> exchange(Slot slot, std::string method, std::string packed, Duration wait);
  Task<Result<std::string>> call_directly(Slot slot, std::string method, std::string packed, Duration wait);
  Task<Result<std::string>> call_through(Slot helper, Slot slot, std::string method, std::string packed, Duration wait);
  Task<void> try_direct_way(Slot slot);
  std::optional<Slot> choose_helper(Slot slot) const;

  Leading& leading_;
  std::map<Slot, Way> ways_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
