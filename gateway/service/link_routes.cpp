#include "gateway/service/link_routes.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <map>
#include <utility>

#include "base/text.h"
#include "gateway/compat/pages.h"
#include "gateway/http/date.h"
#include "gateway/site/replies.h"
#include "gateway/site/send_file.h"

namespace mendfs::gateway {
namespace {

/// A page of HTML has this many pages of a folder, which come in the order of a hash, and is sorted in itself.
constexpr int kSharedPagesAtOnce = 4;

constexpr std::string_view kSharedPage = R"(<!doctype html>
<meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>{0}</title>
<style>
:root {{ color-scheme: light dark; font: 16px/1.6 system-ui, sans-serif }}
body {{ max-width: 60em; margin: 2em auto; padding: 0 1em; overflow-wrap: anywhere }}
table {{ width: 100% }} th {{ text-align: left }} td + td, th + th {{ text-align: right; padding-left: 1em }}
</style>
<h1>{0}</h1>
<table>
<tr><th>Name<th>Bytes<th>Changed
{1}</table>
)";

std::string shared_row(const protocol::Dentry& entry) {
  const bool is_folder = S_ISDIR(entry.attributes.mode);
  return fmt::format("<tr><td><a href=\"{0}{2}\">{1}{2}</a><td>{3}<td>{4}\n", encode_percent(entry.name),
                     escape_html(as_one_line(entry.name)), is_folder ? "/" : "",
                     is_folder ? "" : std::to_string(entry.attributes.size),
                     write_date(second_of(entry.attributes.mtime)));
}

Answer show_shared_folder(const Request* request, Tree* tree, Path path) {
  const std::optional<std::uint64_t> after = query_number(request->query, "after", 0);
  if (!after) co_return Error{ErrorCode::InvalidArgument, "\"after\" is a number that the page before has given"};
  std::map<std::string, std::string> by_name;
  std::uint64_t cookie = *after;
  bool has_more = true;
  for (int i = 0; i < kSharedPagesAtOnce && has_more; ++i) {
    MENDFS_CO_TRY(const protocol::ReadDirectoryReply page,
                  co_await tree->list(path, cookie, protocol::kDirectoryPageMax));
    has_more = !page.end && !page.entries.empty();
    for (const protocol::Dentry& entry : page.entries) {
      cookie = entry.cookie;
      if (S_ISDIR(entry.attributes.mode) || S_ISREG(entry.attributes.mode)) by_name[entry.name] = shared_row(entry);
    }
  }
  std::string rows = path.empty() ? "" : "<tr><td><a href=\"../\">../</a>\n";
  for (const auto& named : by_name) rows += named.second;
  if (has_more) rows += fmt::format("<tr><td><a rel=\"next\" href=\"?after={}\">More files</a>\n", cookie);
  const std::string title = (tree->home().empty() ? "" : tree->home().back()) + to_string(path);
  Reply reply;
  reply.body = fmt::format(kSharedPage, escape_html(as_one_line(title)), rows);
  co_return std::move(reply)
      .with("Content-Type", "text/html; charset=utf-8")
      .with("Cache-Control", "no-store")
      .with("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'");
}

/// The path begins with the token.
Answer read_shared(Exchange& exchange, Home& home, Path path) {
  const std::string last = path.back();
  path.erase(path.begin());
  if (const std::vector<Path>& within = home.caller.account->grant.within; !within.empty()) {
    // It is the link to a file, and stays that if a folder gets the name.
    if (!path.empty() && path != within.front()) co_return Error{ErrorCode::NotFound, "the link is for one file"};
    path = within.front();
  } else {
    MENDFS_CO_TRY(const protocol::Attributes found, co_await home.tree.find(path));
    // The page's links are relative, so they hold behind any proxy.
    if (S_ISDIR(found.mode) && !exchange.request().path.ends_with('/'))
      co_return text_reply("", 302).with("Location", encode_percent(last) + "/");
    if (S_ISDIR(found.mode)) co_return co_await show_shared_folder(&exchange.request(), &home.tree, std::move(path));
  }
  MENDFS_CO_TRY(OpenFile file, co_await home.tree.open(path));
  co_return co_await send_file(exchange, home.tree, std::move(file), path.back());
}

Answer follow_link(Exchange& exchange, Home& home, Path path) {
  Result<Reply> reply = co_await read_shared(exchange, home, std::move(path));
  if (reply.code() == ErrorCode::NotFound || reply.code() == ErrorCode::IsDirectory)
    co_return error_reply(404, "The link has no such file or folder. It may have been moved or deleted.");
  co_return reply;
}

}  // namespace

void add_link_routes(Routes& routes, Tree& tree, Uploads& uploads) {
  routes.add_for_visitors("GET", std::string(protocol::kLinkPrefix) + "*/**", in_home(tree, uploads, &follow_link));
}

}  // namespace mendfs::gateway
