#include "gateway/http/paged_text.h"

#include <utility>

namespace mendfs::gateway {

Task<Result<std::size_t>> PagedText::read(Buffer room) {
  std::size_t filled = 0;
  while (true) {
    MENDFS_CO_TRY(const std::size_t size, co_await page_.read(room.slice(filled, room.size() - filled)));
    filled += size;
    if (filled == room.size() || is_last_) co_return filled;
    MENDFS_CO_TRY(Page page, co_await next_page());
    page_ = TextSource(std::move(page.text));
    is_last_ = page.is_last;
  }
}

}  // namespace mendfs::gateway
