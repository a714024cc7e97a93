#include "rpc/call_counts.h"

#include <algorithm>

#include "rpc/answer.h"

namespace mendfs::rpc {
namespace {

struct CallCounts {
  std::uint64_t count = 0;
  double seconds = 0;
  std::uint64_t bytes = 0;
  std::vector<std::uint64_t> counts;  // by CallTimes::kSeconds

  template <class V>
  void fields(V& v) {
    v("count", count);
    v("seconds", seconds);
    v("bytes", bytes);
    v("counts", counts);
  }
};
using CountsByCall = std::map<std::string, CallCounts>;

}  // namespace

Value describe_calls(const CallTable& calls) {
  CountsByCall told;
  for (const auto& [name, times] : calls)
    told[name] = {times.count(), times.seconds, times.bytes, {times.counts.begin(), times.counts.end()}};
  return to_value(told);
}

Result<CallTable> read_calls(const Result<Value>& answer) {
  MENDFS_TRY(const CountsByCall told, from_answer<CountsByCall>(answer));
  CallTable calls;
  for (const auto& [name, call] : told) {
    CallTimes& times = calls[name];
    std::copy_n(call.counts.begin(), std::min(call.counts.size(), times.counts.size()), times.counts.begin());
    times.seconds = call.seconds;
    times.bytes = call.bytes;
  }
  return calls;
}

}  // namespace mendfs::rpc
