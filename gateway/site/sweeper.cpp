#include "gateway/site/sweeper.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <utility>

#include "env/future.h"
#include "gateway/files/implied_folders.h"
#include "gateway/files/upload.h"

namespace mendfs::gateway {
namespace {

constexpr std::uint32_t kNamesPerPage = 256;
constexpr auto kPagePause = std::chrono::milliseconds(2);
/// The session of a killed gateway ends within some seconds.
constexpr auto kLookAgainAfter = std::chrono::seconds(3);

}  // namespace

Sweeper::Sweeper(JobRunner& jobs, Tree& tree, Cluster& cluster, std::string own)
    : tree_(tree, User()),
      cluster_(cluster),
      own_(std::move(own)),
      job_(jobs, {.name = "abandoned-uploads", .every = kLookAgainAfter, .is_started_by_owner = true},
           [this] { return step(); }) {}

Task<std::vector<Path>> Sweeper::find_drafts() {
  std::vector<Path> drafts;
  std::deque<Path> folders = {Path()};
  std::uint64_t cookie = 0;
  while (!folders.empty()) {
    const Result<protocol::ReadDirectoryReply> page = co_await tree_.list(folders.front(), cookie, kNamesPerPage);
    const bool is_unavailable = page.code() == ErrorCode::Unavailable;
    job_.set_waiting(is_unavailable ? "the filesystem is unavailable" : "");
    if (is_unavailable) {
      co_await job_.pause(kLookAgainAfter);
      continue;
    }
    const Path folder = folders.front();
    if (page) {
      for (const protocol::Dentry& entry : page->entries) {
        cookie = entry.cookie;
        const bool is_draft = S_ISREG(entry.attributes.mode) && is_draft_name(entry.name);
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

Task<Result<std::set<std::string>>> Sweeper::living(std::string kind) {
  MENDFS_CO_TRY(const auto status,
                rpc::from_answer<answers::ClusterStatus>(co_await cluster_.ask_metaserver("ring.status")));
  std::set<std::string> marks;
  for (const answers::Session& session : status.sessions)
    if (kind.empty() || session.kind == kind) marks.insert(draft_mark(session.client));
  co_return marks;
}

Task<std::vector<Path>> Sweeper::remove_abandoned(std::vector<Path> drafts) {
  const Result<std::set<std::string>> marks = co_await living("");
  if (!marks) co_return drafts;
  std::vector<Path> left;
  for (Path& draft : drafts) {
    const Result<protocol::Attributes> found = co_await tree_.find(draft);
    if (found.code() == ErrorCode::NotFound) continue;
    if (marks->contains(mark_in(draft.back()))) {
      left.push_back(draft);
      continue;
    }
    const Result<void> removed = co_await tree_.remove(draft, Condition());
    if (removed.code() == ErrorCode::Unavailable) left.push_back(draft);
    draft.pop_back();
    if (removed) co_await remove_implied(tree_, std::move(draft));
  }
  co_return left;
}

Task<Result<Progress>> Sweeper::step() {
  Progress progress;
  Result<std::set<std::string>> gateways = co_await living("gateway");
  if (gateways) {
    const bool must_search = !gateways_ || !std::ranges::includes(*gateways, *gateways_);
    gateways_ = std::move(*gateways);
    if (must_search) drafts_ = co_await find_drafts();
  } else {
    progress.wait_for("the metaserver does not answer: " + gateways.error().message);
  }
  if (!drafts_.empty()) drafts_ = co_await remove_abandoned(std::move(drafts_));
  co_return progress;
}

}  // namespace mendfs::gateway
