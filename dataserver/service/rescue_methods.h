// The calls about rescue copies (protocol/control/rescue.h). Only the leader that this dataserver obeys may change
// them. Nobody else knows whether a copy is the last one with some names, so none is deleted unasked. Loop thread only.
#pragma once

#include <cstdint>
#include <string>

#include "dataserver/service/rescue_store.h"
#include "dataserver/store/block_store.h"
#include "env/env.h"
#include "env/mutex.h"
#include "rpc/method_table.h"

namespace mendfs::dataserver {

class RescueMethods {
 public:
  RescueMethods(Env& env, store::BlockStore& store)
      : env_(env), store_(store), copies_(env), turn_(env.loop), scrubbing_(env.loop) {}

  void add_methods(rpc::MethodTable& table);
  void start() { scope_.spawn(run()); }
  /// In the background.
  void scrub(std::uint64_t bytes_per_second);

 private:
  template <class Request>
  void add_method(rpc::MethodTable& table, const char* help);
  template <class Request>
  Task<std::string> answer(std::string packed);
  Task<Result<protocol::RescueCopies>> handle(protocol::ListRescueRequest request);
  Task<Result<protocol::RescueCopies>> handle(protocol::AppendRescueRequest request);
  Task<Result<protocol::RescueCopies>> handle(protocol::FillRescueRequest request);
  Task<Result<protocol::RescueCopies>> handle(protocol::DropRescueRequest request);
  Task<Result<protocol::ReadRescueReply>> handle(protocol::ReadRescueRequest request);
  Result<void> check_caller(const Uuid& start) const;
  protocol::RescueCopies listed() const;
  Task<void> run();
  Task<void> drop_needless();
  Task<void> scrub_copies(std::uint64_t bytes_per_second);

  Env& env_;
  store::BlockStore& store_;
  RescueStore copies_;
  Mutex turn_;  // of `copies_`
  Mutex scrubbing_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::dataserver
