#include "gateway/compat/pages.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "gateway/site/replies.h"

namespace mendfs::gateway {
namespace {

struct ContentType {
  std::string_view ending;
  const char* type;
};
constexpr ContentType kContentTypes[] = {
    {".html", "text/html; charset=utf-8"},
    {".css", "text/css; charset=utf-8"},
    {".js", "text/javascript; charset=utf-8"},
    {".svg", "image/svg+xml"},
    {".png", "image/png"},
    {".ico", "image/x-icon"},
    {".woff2", "font/woff2"},
    {".json", "application/json"},
};
constexpr const char* kStartPage = "index.html";

const char* type_of_content(std::string_view name) {
  for (const auto& [ending, type] : kContentTypes)
    if (name.ends_with(ending)) return type;
  return "application/octet-stream";
}

Result<std::string> content_of(std::string_view name) {
  for (const WebFile& file : web_files())
    if (file.name == name) return std::string(file.content);
  return Error{ErrorCode::NotFound, "there is no such page"};
}

void fill_in(std::string& page, std::string_view mark, const std::string& html) {
  const std::size_t at = page.find(mark);
  if (at != std::string::npos) page.replace(at, mark.size(), html);
}

Reply page_reply(std::string_view name, std::string content) {
  Reply reply;
  reply.fields = {{"Content-Type", type_of_content(name)},
                  {"Cache-Control", "no-cache"},
                  // Whatever gets into a page, it runs nothing of others and loads nothing from elsewhere. The charts'
                  // library writes styles.
                  {"Content-Security-Policy",
                   "default-src 'self'; style-src 'self' 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'"},
                  {"X-Content-Type-Options", "nosniff"}};
  reply.body = std::move(content);
  return reply;
}

std::string list_items_of(const Result<Collection::Page>& page) {
  if (!page) return "<li>" + escape_html(page.error().message) + "</li>\n";
  std::string html;
  for (const Collection::Item& item : page->items)
    html.append(fmt::format("<li><a href=\"/files/{}\">{}</a></li>\n", item.id, escape_html(item.name)));
  if (page->next)
    html.append(fmt::format("<li><a rel=\"next\" href=\"/?after={}\">More files</a></li>\n", *page->next));
  return html;
}

}  // namespace

std::string escape_html(std::string_view text) {
  std::string html;
  for (const char c : text) {
    if (c == '<' || c == '>' || c == '&' || c == '"' || c == '\'')
      html.append(fmt::format("&#{};", static_cast<int>(c)));
    else
      html.push_back(c);
  }
  return html;
}

Answer show_start_page(const Request* request, Backend* backend) {
  const std::optional<std::uint64_t> after = query_number(request->query, "after", 0);
  if (!after) co_return Error{ErrorCode::InvalidArgument, "\"after\" is a number that the page before has given"};
  MENDFS_CO_TRY(std::string page, content_of(kStartPage));
  // The page comes also when servers are away: what is known of them is what one wants to see then.
  const Result<Collection::Page> files = co_await backend->files.list(*after);
  const Result<std::vector<Address>> servers = co_await backend->cluster.dataservers();
  std::string nodes;
  for (std::uint32_t slot = 0; servers && slot < servers->size(); ++slot)
    if ((*servers)[slot].port != 0)
      nodes.append(fmt::format("<form action=\"/recover/{0}\" method=\"post\"><button>Recover {0}</button></form>\n",
                               node_name(slot)));
  // The names of files last: what looks like a mark in them is theirs.
  fill_in(page, "{{nodes}}", nodes);
  fill_in(page, "{{files}}", list_items_of(files));
  co_return page_reply(kStartPage, std::move(page));
}

Answer show_bare_start_page() {
  MENDFS_CO_TRY(std::string page, content_of(kStartPage));
  fill_in(page, "{{nodes}}", "");
  fill_in(page, "{{files}}", "");
  co_return page_reply(kStartPage, std::move(page));
}

Answer show_web_file(std::string name) {
  MENDFS_CO_TRY(std::string content, content_of(name));
  co_return page_reply(name, std::move(content));
}

}  // namespace mendfs::gateway
