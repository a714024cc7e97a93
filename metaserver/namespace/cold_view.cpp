#include "metaserver/namespace/cold_view.h"

#include "base/page_size.h"
#include "metaserver/namespace/records/cold_reads.h"

namespace mendfs::metaserver {
namespace {

/// One Kv::load() brings these in, and the entry behind them.
constexpr std::size_t kEntriesInSpan = 255;
/// Kv::load() needs an end, and each key begins with a letter.
constexpr const char* kBehindAllKeys = "\xff";

}  // namespace

Task<Result<void>> ColdView::scan(std::string begin, std::string end, Visit visit) {
  bool goes_on = true;
  const Visit visit_and_note = [&](std::string_view key, std::string_view value) {
    goes_on = visit(key, value);
    return goes_on;
  };
  for (;; begin = loaded_until_) {
    if (!is_all_loaded_ && begin >= loaded_until_) MENDFS_CO_TRY_VOID(co_await load_span(begin, end));
    MENDFS_CO_TRY_VOID(view_->scan(begin, is_all_loaded_ ? end : loaded_until_, visit_and_note));
    if (!goes_on || is_all_loaded_) co_return Result<void>();
  }
}

Task<Result<void>> ColdView::load_span(std::string begin, std::string end) {
  if (end.empty()) end = kBehindAllKeys;
  ColdReads cold(kv_);
  for (;;) {
    std::size_t count = 0;
    const Result<void> passed = cold.scan(begin, end, [&](std::string_view key, std::string_view) {
      if (++count <= page_size(kEntriesInSpan)) return true;
      loaded_until_ = key;
      return false;
    });
    is_all_loaded_ = passed.ok() && count <= page_size(kEntriesInSpan);
    if (!cold.has_missed()) co_return passed;
    co_await cold.load();
  }
}

Task<Result<protocol::StatePiece>> ColdView::read_piece(std::string& next_key, std::size_t size) {
  protocol::StatePiece piece;
  std::size_t taken = 0;
  std::string behind;
  Visit take = [&](std::string_view key, std::string_view value) {
    if (taken >= size) {
      behind = key;
      return false;
    }
    taken += key.size() + value.size();
    piece.push_back({std::string(key), std::string(value)});
    return true;
  };
  MENDFS_CO_TRY_VOID(co_await scan(next_key, std::string(), std::move(take)));
  next_key = std::move(behind);
  co_return piece;
}

}  // namespace mendfs::metaserver
