#include "mend/host/arrival.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/known_metaservers.h"
#include "env/future.h"
#include "env/posix/system/whole_file.h"
#include "mend/base/local_file.h"
#include "mend/cluster/rescue.h"
#include "mend/host/cluster_work.h"
#include "mend/host/this_host.h"

namespace mendfs::mend {
namespace {

Task<Result<void>> until_it_answers(Servers* servers, Address server, std::string method) {
  const Time deadline = servers->loop().now() + kAbsenceMax;
  for (;;) {
    const Result<rpc::Value> answer = co_await servers->glance_at(server, method);
    if (answer.ok()) co_return Result<void>();
    if (servers->loop().now() >= deadline)
      co_return Error(
          ErrorCode::Unavailable,
          answer.error().message + ". Start it, or see in its log why it has ended. Then type: mend host add");
    co_await sleep_for(servers->loop(), kLookAgainAfter);
  }
}

Unfinished read_unfinished() {
  const Result<std::string> content = read_whole(kUnfinishedFile);
  return Unfinished::parse(content.ok() ? *content : "");
}

bool lacks_dataservers(const Result<ClusterView>& view) {
  return view.ok() && !std::ranges::all_of(view->dataservers, &ClusterView::Dataserver::answers);
}

/// It gives up early while dataservers or most metaserver directories are missing, because somebody has to act first.
Task<Result<ClusterView>> until_served(Servers* servers, std::vector<Address> own) {
  const Time begun = servers->loop().now();
  for (;;) {
    Result<ClusterView> view = co_await look_at_cluster_or_ask(servers, own);
    if (view.ok() && view->is_served()) co_return view;
    // No host is left out, because this host's metaserver may be the one that has the metadata.
    if (view.ok()) co_await ask_other_metaservers(servers, &*view, std::string());
    const bool needs_help = lacks_dataservers(view) || (view.ok() && needs_recovery(*view));
    if (servers->loop().now() >= begun + (needs_help ? 2 * kNoticeMax : kAbsenceMax)) co_return view;
    co_await sleep_for(servers->loop(), kLookAgainAfter);
  }
}

/// Waits for the restore only if no other host has to come back first. The metaserver goes on by itself.
Task<Result<ClusterView>> restore_metadata(Servers* servers, Address metaserver, std::vector<Address> own) {
  // It is asked for once. It must not happen some later day, when the leader is just away.
  Unfinished work = read_unfinished();
  work.restores = false;
  MENDFS_CO_TRY_VOID(write_whole(kUnfinishedFile, work.text(), FileRights()));
  Result<ClusterView> view = co_await look_at_cluster_or_ask(servers, own);
  if (!view.ok() || view->is_served()) co_return view;
  co_await ask_other_metaservers(servers, &*view, metaserver.host);
  MENDFS_CO_TRY_VOID(check_no_other_metaserver(*view, "DISK..."));
  say_now("restore the metadata from the dataservers, as soon as all of them answer\n");
  MENDFS_CO_TRY_VOID(co_await begin_restore_from_dataservers(servers, metaserver, own));
  if (lacks_dataservers(view)) co_return view;
  MENDFS_CO_TRY_VOID(co_await await_restore_from_dataservers(servers, metaserver));
  co_return co_await until_served(servers, std::move(own));
}

/// The first host notes the filesystem last of all, so a command that was interrupted goes on as it began.
Result<void> note_arrival(cli::KnownMetaservers known, const ClusterView& view) {
  MENDFS_TRY_VOID(remove_local_file(kUnfinishedFile));
  if (!known.filesystem.empty()) return {};
  known.filesystem = view.filesystem;
  known.add(view.metaservers());
  return write_whole(cli::kMetaserversFile, known.text(), FileRights());
}

}  // namespace

ComingHost look_at_coming_host(const std::vector<HostDisk>& disks) {
  ComingHost host{{}, read_unfinished().former_names};
  for (const HostDisk& disk : disks) {
    const Result<std::optional<StoreFacts>> store = look_at_store(disk.folder);
    host.disks.push_back({disk.address, store.ok() ? *store : std::nullopt});
  }
  return host;
}

Task<Result<ClusterView>> add_this_host(Servers* servers, std::vector<HostDisk> disks) {
  const Address metaserver{disks.at(0).address.host, kMetaserverPort};
  MENDFS_CO_TRY_VOID(co_await until_it_answers(servers, metaserver, "meta.members"));
  std::vector<Address> own;
  for (const HostDisk& disk : disks) {
    MENDFS_CO_TRY_VOID(co_await until_it_answers(servers, disk.address, "node.identity"));
    own.push_back(disk.address);
  }
  Task<Result<ClusterView>> serving =
      read_unfinished().restores ? restore_metadata(servers, metaserver, own) : until_served(servers, own);
  MENDFS_CO_TRY(ClusterView view, co_await std::move(serving));
  if (!view.is_served()) co_return view;
  const cli::KnownMetaservers known = cli::KnownMetaservers::read();
  const bool is_new = known.filesystem.empty();
  if (!is_new && view.filesystem != known.filesystem)
    co_return Error(ErrorCode::Refused,
                    fmt::format("the metaserver {} lacks the filesystem that {} names. Start it with the right "
                                "directory, and keep the disks as they are",
                                servers->metaserver(), cli::kMetaserversFile));
  StepPlanner plan = [&disks, is_new](const ClusterView& now) {
    return Result<std::vector<Step>>(steps_to_add(now, look_at_coming_host(disks), is_new));
  };
  MENDFS_CO_TRY(view, co_await carry_out(servers, std::move(plan)));
  MENDFS_CO_TRY_VOID(note_arrival(known, view));
  co_return co_await confirm_silence(servers, std::move(view));
}

std::string describe_wait(const ClusterView& view, const std::vector<HostDisk>& disks) {
  std::vector<std::string> folders;
  for (const HostDisk& disk : disks) folders.push_back(shell_word(disk.folder));
  return describe_wait(view, fmt::format("{}", fmt::join(folders, " ")));
}

}  // namespace mendfs::mend
