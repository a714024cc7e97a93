#include "gateway/files/file_list.h"

namespace mendfs::gateway {

Task<Result<PagedText::Page>> FileList::next_page() {
  MENDFS_CO_TRY(const Collection::Page listed, co_await files_.list(after_));
  Page page;
  page.text = std::exchange(head_, "");
  for (const Collection::Item& item : listed.items)
    page.text.append(std::exchange(has_some_, true) ? "," : "").append(describe_(item));
  page.is_last = !listed.next;
  if (page.is_last) page.text.append(tail_);
  after_ = listed.next.value_or(0);
  co_return page;
}

}  // namespace mendfs::gateway
