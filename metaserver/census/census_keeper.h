// Takes a census when one is due or asked for, one at a time, and answers the "census.*" methods. What makes one due is
// in the metadata, so the next leader goes on. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "env/future.h"
#include "metaserver/census/census.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class CensusKeeper {
 public:
  CensusKeeper(Leading& leading, const RestoreGate& gate, SlotCalls& calls, const CensusOptions& options);

  void start();
  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;
  Task<Result<Progress>> step();
  Result<void> check_ready() const;
  /// A census that has failed stays due. An error says what a census that is due waits for.
  Result<bool> is_due();
  Task<Result<rpc::Value>> ask(Parameters parameters);
  Task<Result<rpc::Value>> status();

  Leading& leading_;
  const RestoreGate& gate_;
  SlotCalls& calls_;
  const CensusOptions options_;
  std::optional<Census> running_;
  bool is_asked_ = false;
  std::string trouble_;             // why the last one did not end
  std::string back_off_reason_;     // empty if the next one may follow at once
  Time last_at_{};                  // when the last one ended, well or not, or this leader began
  std::int64_t given_up_seen_ = 0;  // at the last look
  Job job_;
};

}  // namespace mendfs::metaserver
