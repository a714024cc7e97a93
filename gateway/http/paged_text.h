// A text of any length that is made page by page while it is read: a list of files, for example. Only one page is in
// memory, and the loop serves others between two pages.
#pragma once

#include <string>

#include "gateway/http/byte_source.h"
#include "gateway/http/text_source.h"

namespace mendfs::gateway {

class PagedText : public ByteSource {
 public:
  Task<Result<std::size_t>> read(Buffer room) final;

 protected:
  struct Page {
    std::string text;
    bool is_last = false;
  };
  /// Waits at least once, for a server or another core.
  virtual Task<Result<Page>> next_page() = 0;

 private:
  TextSource page_{""};
  bool is_last_ = false;
};

}  // namespace mendfs::gateway
