// The numbers that a census has found dead, page by page: in the index, and those in use in memory. A dead number is
// deleted, whatever else the index has of it. Those entries are removed when its page is swept.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/error.h"
#include "block/number_page.h"
#include "dataserver/store/format/record_format.h"
#include "env/kv.h"

namespace mendfs::store {

struct DeadEntry {
  NumberPage numbers;
  Position position = 0;  // of the newest record that says exactly this; 0: there is none
  template <class V>
  void fields(V& v) {
    v("numbers", numbers);
    v("position", position);
  }
};

class DeadNumbers {
 public:
  explicit DeadNumbers(Kv& kv) : kv_(kv) {}

  /// The pointer is valid until the next call.
  Result<const DeadEntry*> page_of(InodeNumber number);
  Result<bool> contains(InodeNumber number);
  /// Returns some of the pages that begin at `from` or later, in order. The list is empty if there are no more.
  Result<std::vector<NumberPage>> list(InodeNumber from);
  /// Replaces a page. A page with new dead numbers is noted for sweeping.
  Result<void> put(DeadEntry entry, bool has_news, Position log_end);

  /// Returns where the log ended when dead numbers were last added, or 0. Records of deletions before that may be
  /// obsolete.
  Result<Position> news_end();
  /// Returns the first number of a page of which the index may still have entries.
  Result<std::optional<InodeNumber>> next_to_sweep();
  /// Notes that the page was swept. If it has grown meanwhile, it has to be swept again.
  Result<void> swept(const NumberPage& page);

 private:
  Result<void> load();
  DeadEntry& remember(DeadEntry entry);

  Kv& kv_;
  bool is_loaded_ = false;
  InodeNumber end_ = 0;  // of the last page
  Position news_end_ = 0;
  std::set<InodeNumber> unswept_;
  std::map<InodeNumber, DeadEntry> cached_;
  std::size_t cached_size_ = 0;
};

/// Returns the cost of a page, in bytes. A page with few spans is work too, because its new numbers are looked up.
inline std::size_t size_of_page(const NumberPage& page) {
  return 8192 + page.spans().size() * sizeof(NumberPage::Span);
}
/// A listing ends with the page that takes it past this size.
constexpr std::size_t kListedPagesSizeMax = 128U << 10;

}  // namespace mendfs::store
