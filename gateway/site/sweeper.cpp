#include "gateway/site/sweeper.h"

#include <sys/stat.h>

#include <chrono>
#include <deque>
#include <utility>

#include "env/future.h"
#include "gateway/files/upload.h"

namespace mendfs::gateway {
namespace {

constexpr std::uint32_t kNamesPerPage = 256;
constexpr auto kPagePause = std::chrono::milliseconds(2);
/// The session of a killed gateway ends within some seconds.
constexpr auto kLookAgainAfter = std::chrono::seconds(3);

/// A mount can give a file any name that is refused here. Only what a gateway would call a draft is taken away.
bool is_made_by_gateway(const std::string& name) {
  return is_draft_name(name) && name.find_first_not_of("0123456789abcdef", name.find('-') + 1) == std::string::npos;
}

}  // namespace

Task<std::vector<Path>> Sweeper::find_drafts() {
  std::vector<Path> drafts;
  std::deque<Path> folders = {Path()};
  std::uint64_t cookie = 0;
  while (!folders.empty()) {
    const Result<protocol::ReadDirectoryReply> page = co_await tree_.list(folders.front(), cookie, kNamesPerPage);
    if (!page && page.code() == ErrorCode::Unavailable) {
      co_await sleep_for(tree_.loop(), kLookAgainAfter);
      continue;
    }
    const Path folder = folders.front();
    if (page) {
      for (const protocol::Dentry& entry : page->entries) {
        cookie = entry.cookie;
        const bool is_draft = S_ISREG(entry.attributes.mode) && is_made_by_gateway(entry.name);
        if (!S_ISDIR(entry.attributes.mode) && !is_draft) continue;
        Path path = folder;
        path.push_back(entry.name);
        if (!is_draft)
          folders.push_back(std::move(path));
        else if (mark_in(entry.name) != own_)
          drafts.push_back(std::move(path));
      }
    }
    if (!page || page->end || page->entries.empty()) {
      folders.pop_front();
      cookie = 0;
    }
    co_await sleep_for(tree_.loop(), kPagePause);
  }
  co_return drafts;
}

Task<Result<std::set<std::string>>> Sweeper::living() {
  MENDFS_CO_TRY(const auto status,
                rpc::from_answer<answers::ClusterStatus>(co_await cluster_.ask_metaserver("ring.status")));
  std::set<std::string> marks;
  for (const answers::Session& session : status.sessions) marks.insert(draft_mark(session.client));
  co_return marks;
}

Task<void> Sweeper::run() {
  std::vector<Path> drafts = co_await find_drafts();
  while (!drafts.empty()) {
    const Result<std::set<std::string>> marks = co_await living();
    std::vector<Path> left;
    for (std::size_t i = 0; i < drafts.size(); ++i) {
      bool is_gone = false;
      if (marks && !marks->contains(mark_in(drafts[i].back()))) {
        const Result<void> removed = co_await tree_.remove(drafts[i], Condition());
        is_gone = removed.ok() || removed.code() != ErrorCode::Unavailable;
      }
      if (!is_gone) left.push_back(drafts[i]);
    }
    drafts = std::move(left);
    co_await sleep_for(tree_.loop(), kLookAgainAfter);
  }
}

}  // namespace mendfs::gateway
