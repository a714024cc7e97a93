// The reads of one request, made so that the loop does not wait for the disk. A read of what is not in memory fails
// with Busy and is noted. The caller then has it loaded, and tries the whole request again. Loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.h"
#include "env/kv.h"
#include "env/task.h"

namespace mendfs::metaserver {

class ColdReads {
 public:
  explicit ColdReads(Kv& kv) : kv_(kv) {}

  // These are as in Kv. What was loaded once is read whether it is still in memory or not, so the tries come to an end.
  Result<std::optional<std::string>> get(const std::string& key);
  Result<void> scan(const std::string& begin, const std::string& end,
                    const std::function<bool(std::string_view key, std::string_view value)>& visit);

  /// A read has failed since the last load(), so the result of this try does not count.
  bool has_missed() const { return !missed_keys_.empty() || !missed_spans_.empty(); }
  Task<void> load();

 private:
  using Span = std::pair<std::string, std::string>;

  Kv& kv_;
  std::set<std::string> missed_keys_;
  std::set<Span> missed_spans_;
  std::set<std::string> loaded_keys_;
  std::set<Span> loaded_spans_;
};

}  // namespace mendfs::metaserver
