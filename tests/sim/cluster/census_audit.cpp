#include "tests/sim/cluster/census_audit.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <optional>
#include <utility>
#include <vector>

#include "env/future.h"
#include "protocol/meta/metaservers.h"
#include "tests/members.h"
#include "tests/sim/cluster/by_path.h"

namespace mendfs::sim {
namespace {

/// A census keeps a number on all dataservers if the record of one of them leads on.
bool leads_on_anywhere(Cluster& cluster, InodeNumber number) {
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    if (cluster.store(slot) == nullptr) continue;
    const Result<store::FileCuts> record = cluster.store(slot)->cuts(number);
    if (record.ok() && (record->moved_to.number != 0 || record->newest)) return true;
  }
  return false;
}

Task<std::string> look_for_records(Cluster& cluster, const std::set<InodeNumber>* in_use) {
  const HolderTable lists = cluster.lists();
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    if (cluster.store(slot) == nullptr || lists.ranges_of(slot).empty()) continue;
    for (const InodeNumber number : *in_use) {
      const Result<bool> is_dead = cluster.store(slot)->is_dead(number);
      if (!is_dead.ok() || *is_dead) co_return fmt::format("data{} takes {} for dead, which is in use", slot, number);
    }
    for (store::Listed page; !page.end;) {
      Result<store::Listed> next = co_await cluster.store(slot)->list_cuts(page.cursor);
      if (!next.ok()) co_return next.error().message;
      page = std::move(*next);
      for (const protocol::CutRecord& record : page.cuts)
        if (record.deleted && record.moved_to.number == 0 && !record.newest && !in_use->contains(record.inode) &&
            !leads_on_anywhere(cluster, record.inode))
          co_return fmt::format("data{} has not forgotten the deleted file {}", slot, record.inode);
    }
  }
  co_return std::string();
}

}  // namespace

metaserver::CensusOptions frequent_censuses() {
  metaserver::CensusOptions options;
  options.many = 1;
  options.look_every = options.after_start = 1s;
  options.every = options.every_if_many = 3s;
  return options;
}

Task<std::string> take_census(Env& env, Cluster& cluster) {
  protocol::Metaservers metaservers(env.loop, env.network, cluster.meta_addresses());
  std::string trouble;
  std::optional<std::uint64_t> before;  // how many had ended when it was asked for
  for (const Time deadline = env.loop.now() + kSettlesWithin; env.loop.now() < deadline;) {
    std::vector<rpc::Value> parameters;
    if (!before) parameters.emplace_back(true);
    const std::string method = before ? "census.status" : "census.start";
    const Result<rpc::Value> answer = co_await metaservers.call(method, std::move(parameters), 2s);
    if (answer.ok()) {
      const rpc::Struct& status = *answer->get<rpc::Struct>();
      const std::uint64_t count = rpc::number(status, "count");
      const bool is_running = rpc::flag(status, "running");
      trouble = rpc::text(status, "waits_for") + rpc::text(status, "trouble");
      if (!is_running && before && count > *before && trouble.empty()) co_return std::string();
      before = is_running ? std::optional(before.value_or(count)) : std::nullopt;
    } else {
      trouble = answer.error().message;
      before.reset();
    }
    co_await sleep_for(env.loop, 100ms);
  }
  co_return "a census does not end: " + trouble;
}

Task<std::string> drop_orphans(Env& env, Cluster& cluster, client::Filesystem& filesystem, std::set<InodeNumber> lost) {
  std::string wrong = co_await take_census(env, cluster);
  if (!wrong.empty()) co_return wrong;
  std::set<std::string> names;
  for (const InodeNumber number : lost) names.insert(fmt::format("/orphan-{}", number));
  protocol::FolderRequest request = folder_request(folder_op::ListTrash{}, "/lost+found");
  do {
    const Result<protocol::FolderReply> page = co_await filesystem.ask_folder(request);
    if (!page.ok()) co_return page.error().message;
    for (const protocol::TrashEntry& entry : page->entries)
      if (S_ISREG(entry.mode) && names.erase(entry.path) == 0)
        co_return entry.path + " is in the trash, and no lost file had it, or it is there twice";
    request.after = page->next;
  } while (!request.after.empty());
  request.operation = folder_op::EmptyTrash{};
  const Result<protocol::FolderReply> emptied = co_await filesystem.ask_folder(request);
  co_return emptied.ok() ? std::string() : emptied.error().message;
}

Task<std::string> find_unforgotten(Env& env, Cluster& cluster, std::set<InodeNumber> in_use) {
  const Time deadline = env.loop.now() + kSettlesWithin;
  for (;;) {
    std::string wrong = co_await take_census(env, cluster);
    if (!wrong.empty()) co_return wrong;
    co_await sleep_for(env.loop, 1500ms);
    wrong = co_await look_for_records(cluster, &in_use);
    if (wrong.empty() || env.loop.now() >= deadline) co_return wrong;
  }
}

}  // namespace mendfs::sim
