#include "metaserver/namespace/records/cold_reads.h"

namespace mendfs::metaserver {

Result<std::optional<std::string>> ColdReads::get(const std::string& key) {
  kv_.set_memory_only(!loaded_keys_.contains(key));
  Result<std::optional<std::string>> found = kv_.get(key);
  kv_.set_memory_only(false);
  if (found.code() == ErrorCode::Busy) missed_keys_.insert(key);
  return found;
}

Result<void> ColdReads::scan(const std::string& begin, const std::string& end,
                             const std::function<bool(std::string_view key, std::string_view value)>& visit) {
  Span rest(begin, end);
  kv_.set_memory_only(true);
  Result<void> scanned = kv_.scan(begin, end, [&](std::string_view key, std::string_view value) {
    rest.first.assign(key).push_back('\0');
    return visit(key, value);
  });
  kv_.set_memory_only(false);
  if (scanned.code() != ErrorCode::Busy) return scanned;
  if (loaded_spans_.contains(rest)) return kv_.scan(rest.first, end, visit);
  missed_spans_.insert(std::move(rest));
  return scanned;
}

Task<void> ColdReads::load() {
  std::vector<std::string> keys(missed_keys_.begin(), missed_keys_.end());
  co_await kv_.load_keys(std::move(keys));
  for (const Span& span : missed_spans_) co_await kv_.load(span.first, span.second);
  loaded_keys_.merge(std::exchange(missed_keys_, {}));
  loaded_spans_.merge(std::exchange(missed_spans_, {}));
}

}  // namespace mendfs::metaserver
