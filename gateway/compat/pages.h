// The pages that people see. Everything in gateway/web/ is compiled into the program and served under /web/.
//
// /web/index.html is also the start page. There "{{files}}" becomes a page of the files, with links, and "{{nodes}}"
// a button for each dataserver, so that the page also works without scripts.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "gateway/site/backend.h"

namespace mendfs::gateway {

struct WebFile {
  std::string_view name;
  std::string_view content;
};
/// All files of gateway/web/. Made by the build.
std::vector<WebFile> web_files();

/// Text as HTML that shows just that, also within quotes.
std::string escape_html(std::string_view text);

Answer show_start_page(const Request* request, Backend* backend);
/// Without the files and the dataservers, which are for administrators.
Answer show_bare_start_page();
Answer show_web_file(std::string name);

}  // namespace mendfs::gateway
