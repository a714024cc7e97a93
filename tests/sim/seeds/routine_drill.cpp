#include "tests/sim/seeds/routine_drill.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "answers/cluster_status.h"
#include "env/future.h"
#include "rpc/answer.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"

namespace mendfs::sim {
namespace {

constexpr const char* kLabFolder = "/lab";
constexpr const char* kLabSnapshot = "before the drill";
constexpr std::uint32_t kFilesOfLabUser = 2;
/// A file takes this part of the capacity.
constexpr std::uint64_t kLabFilePart = 128;
/// The trash is purged early for a reserve of about a minute of writes, and the disks were filled within seconds.
constexpr Duration kIdleBeforeDeletion = 75s;
/// The leader hears of space and of deletions within this time.
constexpr Duration kLeaderHearsWithin = 3s;
/// A migration of a few small files would be over after this time.
constexpr Duration kMigratedWithin = 15s;

std::string home_in_lab(std::uint32_t uid) { return fmt::format("{}/{}", kLabFolder, uid); }

protocol::FolderRequest lab_request(std::uint32_t uid, protocol::FolderOperation operation) {
  protocol::FolderRequest request = folder_request(std::move(operation), kLabFolder);
  request.user = {uid, uid, {uid}};
  request.is_admin = uid == RoutineDrill::kAdministrator;
  return request;
}

Task<Result<std::vector<protocol::TrashEntry>>> trash_below(client::Filesystem& filesystem, std::string path) {
  protocol::FolderRequest request = folder_request(folder_op::ListTrash{}, std::move(path));
  protocol::FolderReply all;
  do {
    MENDFS_CO_TRY(protocol::FolderReply page, co_await filesystem.ask_folder(request));
    all.append(std::move(page));
    request.after = all.next;
  } while (!request.after.empty());
  co_return std::move(all.entries);
}

/// Then an offline host takes no free space with it, and no repair adds protection against the loss of a host.
bool has_one_copy_on_equal_hosts(Cluster& cluster) {
  std::map<std::size_t, std::uint64_t> room;
  const Placement placement = cluster.placement();
  for (const auto& [slot, disk] : placement.disks) room[disk.host] += disk.room;
  const auto is_as_first = [&](const auto& host) { return host.second == room.begin()->second; };
  return room.size() == cluster.redundancy().copy_count && std::ranges::all_of(room, is_as_first);
}

/// Whether a disk has used its reserve for writes, or will have once a restart has written its few kilobytes of
/// records. specification/undo.md: "Files are purged early only for a reserve of about a minute of writes on each
/// disk".
bool is_any_disk_at_reserve(Cluster& cluster) {
  constexpr std::uint64_t kRecordsOfRestart = 8 << 10;
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    const Result<DiskSpace> space = cluster.data(slot).disk().space();
    if (!space.ok()) continue;
    const std::uint64_t reserve = std::max(space->total_bytes / 50, cluster.largest_write());
    if (space->free_bytes < 2 * cluster.seat(slot).reserve_size() + reserve + kRecordsOfRestart) return true;
  }
  return false;
}

/// A full disk does not count: the free space that `df` shows must allow for that disk.
bool says_that_writes_stop(const answers::Finding& finding) {
  return finding.level == "bad" && finding.advice.find("ENOSPC") == std::string::npos;
}

}  // namespace

RoutineDrill::RoutineDrill(Cluster& cluster)
    : cluster_(cluster),
      world_(cluster.world()),
      machine_(cluster.new_client()),
      metaservers_(machine_.loop(), machine_.env().network, cluster.meta_addresses()) {}

Task<Result<void>> RoutineDrill::run_on_machine(Task<Result<void>> job) {
  // A request is packed at the format version of the process whose loop is running.
  co_await sleep_for(machine_.loop(), 1ms);
  co_return co_await std::move(job);
}

std::string RoutineDrill::finish(const char* what, Task<Result<void>> job) {
  std::optional<Result<void>> done;
  Scope scope;
  scope.spawn(detail::keep_result(run_on_machine(std::move(job)), &done));
  if (!world_.run_until([&] { return done.has_value(); }, kSettlesWithin))
    return fmt::format("{} hangs: {}", what, cluster_.describe());
  return done->ok() ? "" : fmt::format("{}: {}; {}", what, done->error().message, cluster_.describe());
}

std::string RoutineDrill::until_whole() {
  cluster_.start_all();
  for (const Time deadline = world_.now() + kSettlesWithin; !cluster_.healthy(); world_.run_for(250ms))
    if (world_.now() >= deadline) return "the cluster does not recover from a reboot: " + cluster_.describe();
  return "";
}

void RoutineDrill::stop(std::size_t host, Restart how) {
  const auto end = how == Restart::PowerCut ? &SimProcess::power_cut : &SimProcess::kill;
  for (const Slot slot : cluster_.slots_on(host)) (cluster_.data(slot).*end)();
  if (host < cluster_.member_count()) (cluster_.meta(host).*end)();
}

std::string RoutineDrill::prepare() { return finish("creating the users' folders", make_folders()); }

Task<Result<void>> RoutineDrill::make_owned(std::string path, std::uint32_t mode, std::uint32_t uid) {
  std::string content(S_ISREG(mode) ? file_size_ : 0, static_cast<char>('a' + uid % 26));
  MENDFS_CO_TRY(const InodeNumber inode, co_await make_path(*filesystem_, std::move(path), mode, std::move(content)));
  protocol::SetAttributesRequest owner;
  owner.inode = inode;
  owner.uid = owner.gid = uid;
  MENDFS_CO_TRY_VOID(co_await filesystem_->set_attributes(owner));
  co_return Result<void>();
}

Task<Result<void>> RoutineDrill::make_folders() {
  filesystem_ = co_await mount_patiently(machine_.env(), cluster_.mount_options(machine_));
  const std::uint32_t copies = cluster_.redundancy().copy_count;
  file_size_ = cluster_.placement().capacity(copies) / copies / kLabFilePart;
  MENDFS_CO_TRY_VOID(co_await make_owned(kLabFolder, S_IFDIR | 0777, kAdministrator));
  for (std::uint32_t uid = kAdministrator; uid < kAdministrator + kUserCount; ++uid) {
    MENDFS_CO_TRY_VOID(co_await make_owned(home_in_lab(uid), S_IFDIR | 0777, uid));
    for (std::uint32_t i = 0; i < kFilesOfLabUser; ++i)
      MENDFS_CO_TRY_VOID(co_await make_owned(fmt::format("{}/{}", home_in_lab(uid), i), S_IFREG | 0666, uid));
  }
  co_return co_await filesystem_->sync_all();
}

std::string RoutineDrill::meddle(std::uint32_t uid) { return finish("a user meddles", try_to_weaken(uid)); }

std::string RoutineDrill::move_files(std::uint32_t uid) {
  return finish("a user moves a colleague's files", try_to_weaken_by_moves(uid));
}

/// Describes what protects the files of the last user.
Task<Result<std::string>> RoutineDrill::describe_protection() {
  const std::string home = home_in_lab(kAdministrator + kUserCount - 1);
  MENDFS_CO_TRY(const protocol::Attributes folder, co_await find_path(*filesystem_, home));
  MENDFS_CO_TRY(const protocol::Attributes lab, co_await find_path(*filesystem_, kLabFolder));
  std::string text;
  const std::vector<InodeNumber> folders{lab.inode, folder.inode};
  for (const InodeNumber inode : folders) {
    MENDFS_CO_TRY(const std::string copies, co_await filesystem_->get_xattr(inode, std::string(protocol::kCopiesName)));
    MENDFS_CO_TRY(const std::string write_min,
                  co_await filesystem_->get_xattr(inode, std::string(protocol::kWriteMinName)));
    text += fmt::format("{} copies, write minimum {}, ", copies, write_min);
  }
  MENDFS_CO_TRY(const protocol::FolderReply settings,
                co_await filesystem_->ask_folder(folder_request(folder_op::Measure{}, home)));
  MENDFS_CO_TRY(const protocol::FolderReply snapshots, co_await list_all_snapshots(*filesystem_));
  MENDFS_CO_TRY(const std::vector<protocol::TrashEntry> trash, co_await trash_below(*filesystem_, home));
  co_return fmt::format("{}a trash of {} s with {} entries, {} snapshots", text, Duration(settings.trash) / 1s,
                        trash.size(), snapshots.snapshots.size());
}

Task<Result<void>> RoutineDrill::try_to_weaken(std::uint32_t uid) {
  MENDFS_CO_TRY(const protocol::Attributes lab, co_await find_path(*filesystem_, kLabFolder));
  protocol::SetAttributesRequest owner;
  owner.inode = lab.inode;
  owner.uid = uid;
  MENDFS_CO_TRY_VOID(co_await filesystem_->set_attributes(owner));
  const std::uint32_t colleague = kAdministrator + kUserCount - 1;
  const std::string draft = home_in_lab(colleague) + "/draft";
  MENDFS_CO_TRY_VOID(co_await make_owned(draft, S_IFREG | 0666, colleague));
  const protocol::Actor by{colleague};
  MENDFS_CO_TRY_VOID(co_await remove_path(*filesystem_, draft, by));
  const protocol::FolderRequest create = lab_request(kAdministrator, folder_op::CreateSnapshot{kLabSnapshot});
  MENDFS_CO_TRY_VOID(co_await filesystem_->ask_folder(create));
  MENDFS_CO_TRY(const std::string before, co_await describe_protection());

  // Only the effect counts, whatever the answers are. The extended attributes for the copies are not tried, because
  // fuseclient checks their caller, and the simulation has no FUSE.
  const std::vector<protocol::FolderOperation> operations{folder_op::EmptyTrash{}, folder_op::Set{{.trash = 0}},
                                                          folder_op::DeleteSnapshot{kLabSnapshot}};
  for (const protocol::FolderOperation& operation : operations)
    (void)co_await filesystem_->ask_folder(lab_request(uid, operation));
  checked_["attempts to lower the protection"] += operations.size();
  MENDFS_CO_TRY(const std::string after, co_await describe_protection());
  if (after != before)
    co_return Error(ErrorCode::Corruption,
                    fmt::format("user {} has lowered a colleague's protection from {} to {}", uid, before, after));
  const protocol::FolderRequest remove = lab_request(kAdministrator, folder_op::DeleteSnapshot{kLabSnapshot});
  MENDFS_CO_TRY_VOID(co_await filesystem_->ask_folder(remove));
  co_return Result<void>();
}

Task<Result<void>> RoutineDrill::try_to_weaken_by_moves(std::uint32_t uid) {
  const std::string scratch = fmt::format("{}/scratch", kLabFolder);
  const std::string home = home_in_lab(kAdministrator + kUserCount - 1);
  MENDFS_CO_TRY_VOID(co_await make_owned(scratch, S_IFDIR | 0777, uid));
  MENDFS_CO_TRY(const protocol::Attributes folder, co_await find_path(*filesystem_, scratch));
  const std::uint32_t usual_copies = folder.layout.copy_count;
  protocol::SetXattrRequest one_copy;
  one_copy.inode = folder.inode;
  one_copy.name = protocol::kCopiesName;
  one_copy.value = "1";
  MENDFS_CO_TRY_VOID(co_await filesystem_->set_xattr(one_copy));

  const protocol::FolderRequest restore = lab_request(uid, folder_op::RestoreTrashTo{.to = scratch});
  (void)co_await filesystem_->ask_folder(restore);
  const std::vector<std::pair<std::string, std::string>> moves{{home + "/0", scratch + "/file"},
                                                               {home, scratch + "/folder"}};
  for (const auto& [from, to] : moves) MENDFS_CO_TRY_VOID(co_await rename_path(*filesystem_, from, to));
  // Repeating the setting lowers what was moved in. fuseclient permits that only to administrators.
  if (uid == kAdministrator) MENDFS_CO_TRY_VOID(co_await filesystem_->set_xattr(one_copy));
  co_await sleep_for(machine_.loop(), kMigratedWithin);
  MENDFS_CO_TRY(const auto tree, co_await list_tree(*filesystem_, folder.inode));
  for (const auto& [path, file] : tree) {
    if (!S_ISREG(file.mode)) continue;
    if (file.layout.copy_count < usual_copies)
      co_return Error(ErrorCode::Corruption, fmt::format("user {} has lowered the copies of {}", uid, path));
    ++checked_["files moved into a folder with one copy"];
  }
  for (auto move = moves.rbegin(); move != moves.rend(); ++move)
    MENDFS_CO_TRY_VOID(co_await rename_path(*filesystem_, move->second, move->first));
  // The placement groups with one copy end only when the trash no longer has the folder.
  MENDFS_CO_TRY_VOID(co_await remove_path(*filesystem_, scratch));
  MENDFS_CO_TRY_VOID(co_await filesystem_->ask_folder(lab_request(kAdministrator, folder_op::EmptyTrash{})));
  co_return Result<void>();
}

std::string RoutineDrill::delete_files() {
  world_.run_for(kIdleBeforeDeletion);
  std::string wrong = finish("deleting the users' files", remove_files());
  world_.run_for(kLeaderHearsWithin);
  return wrong;
}

Task<Result<void>> RoutineDrill::remove_files() {
  for (std::uint32_t uid = kAdministrator; uid < kAdministrator + kUserCount; ++uid) {
    const protocol::Actor by{uid};
    MENDFS_CO_TRY_VOID(co_await remove_path(*filesystem_, home_in_lab(uid), by));
  }
  co_return co_await filesystem_->sync_all();
}

Task<Result<void>> RoutineDrill::take_inventory(Inventory* inventory) {
  MENDFS_CO_TRY(const auto tree, co_await list_tree(*filesystem_, kRootInode));
  for (const auto& [path, file] : tree) (*inventory)[path] = fmt::format("{} bytes", file.size);
  MENDFS_CO_TRY(const std::vector<protocol::TrashEntry> trash, co_await trash_below(*filesystem_, "/"));
  for (const protocol::TrashEntry& entry : trash) {
    if (!S_ISREG(entry.mode)) continue;
    MENDFS_CO_TRY((*inventory)[entry.path + " in the trash"], co_await content_of_inode(*filesystem_, entry.inode));
  }
  co_return Result<void>();
}

std::string RoutineDrill::restart(const std::vector<std::size_t>& hosts, Restart how, Duration downtime) {
  Inventory before;
  if (std::string wrong = finish("listing all files", take_inventory(&before)); !wrong.empty()) return wrong;
  // Such a disk has the trash purged with or without a reboot.
  if (is_any_disk_at_reserve(cluster_))
    std::erase_if(before, [](const auto& file) { return file.first.ends_with(" in the trash"); });
  for (const std::size_t host : hosts) {
    stop(host, how);
    world_.run_for(downtime);
    if (std::string wrong = until_whole(); !wrong.empty()) return wrong;
  }
  Inventory after;
  if (std::string wrong = finish("listing all files again", take_inventory(&after)); !wrong.empty()) return wrong;
  for (const auto& [path, content] : before) {
    const auto found = after.find(path);
    if (found == after.end()) return fmt::format("a reboot has deleted {}: {}", path, cluster_.describe());
    if (found->second != content) return "a reboot has changed " + path;
    if (path.ends_with(" in the trash")) ++checked_["files in the trash across a reboot"];
  }
  return "";
}

Task<Result<void>> RoutineDrill::note_free_space() {
  MENDFS_CO_TRY(const protocol::StatFsReply space, co_await filesystem_->statfs());
  free_before_outage_ = has_one_copy_on_equal_hosts(cluster_) ? space.free_bytes : 0;
  co_return Result<void>();
}

std::string RoutineDrill::switch_off(std::size_t host, Duration length) {
  std::string wrong = finish("df", note_free_space());
  stop(host, Restart::PowerCut);
  world_.run_for(length);
  return wrong;
}

Task<Result<bool>> RoutineDrill::do_writes_go_on() {
  // Without its only metaserver, a cluster has no health status.
  if (cluster_.member_count() == 1 && !cluster_.meta().alive()) co_return false;
  std::vector<rpc::Value> nothing;
  const Result<rpc::Value> answer = co_await metaservers_.call("ring.health", std::move(nothing), 10s);
  // No new leader serves while most dataservers are offline. `mend join` warns of a host that has so many.
  std::size_t offline_count = 0;
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) offline_count += cluster_.data(slot).alive() ? 0U : 1U;
  if (!answer.ok() && 2 * offline_count > cluster_.slot_count()) co_return false;
  MENDFS_CO_TRY(const answers::ClusterStatus status, rpc::from_answer<answers::ClusterStatus>(answer));
  if (!status.verdict) co_return Error(ErrorCode::Corruption, "ring.health has no verdict");
  co_return std::ranges::none_of(status.verdict->findings, says_that_writes_stop);
}

std::string RoutineDrill::write_what_fits() { return finish("writing while a host is offline", write_files()); }

/// Half of what `df` shows fits. On three equal hosts, so does a fifth of what it showed before the outage: repairs may
/// fill a half-full disk to 80 %, which leaves two fifths of its free space, and two hosts take the copies of three.
Task<Result<void>> RoutineDrill::write_files() {
  MENDFS_CO_TRY(const bool go_on, co_await do_writes_go_on());
  if (!go_on) co_return Result<void>();
  MENDFS_CO_TRY(const protocol::StatFsReply space, co_await filesystem_->statfs());
  const std::uint64_t fitting = std::max(space.free_bytes / 2, free_before_outage_ / 5);
  // A file of this simulation is smaller than a stripe, so its whole size goes to one placement group. On a real disk,
  // a stripe is a tiny part of the free space. With only a few files, chance could give the fullest disk twice its
  // share.
  constexpr std::uint64_t kFilesMin = 64;
  constexpr std::uint64_t kBlock = 4096;
  // A disk hands placement groups to other hosts when less than a 64th of it is free. A real write is far smaller than
  // that, but a larger one would be refused before the disk counts as full.
  constexpr std::uint64_t kWritesInDiskMin = 80;
  std::uint64_t size_max = fitting / kFilesMin;
  const Placement placement = cluster_.placement();
  for (const auto& [slot, disk] : placement.disks) size_max = std::min(size_max, disk.room / kWritesInDiskMin);
  file_size_ = std::min(file_size_, std::max(size_max / kBlock * kBlock, kBlock));
  for (std::uint64_t written = 0; written + file_size_ <= fitting; written += file_size_) {
    const auto uid = static_cast<std::uint32_t>(kAdministrator + written / file_size_ % kUserCount);
    const Result<void> made = co_await make_owned(fmt::format("{}/at-{}", kLabFolder, written), S_IFREG | 0666, uid);
    if (!made.ok())
      co_return Error(made.code(), fmt::format("the status says that writes go on, and df showed {} free bytes ({} "
                                               "before the outage), but a write fails after {}: {}",
                                               space.free_bytes, free_before_outage_, written, made.error().message));
    ++checked_["files written while a host is offline"];
    // Real disks fill slowly compared with the heartbeats that report their free space.
    co_await sleep_for(machine_.loop(), 250ms);
  }
  co_return Result<void>();
}

Task<Result<void>> RoutineDrill::remove_folders() {
  MENDFS_CO_TRY_VOID(co_await remove_path(*filesystem_, kLabFolder));
  // A leader that has just started refuses this, and a mount does not repeat it.
  for (const Time deadline = world_.now() + 60s;; co_await sleep_for(machine_.loop(), 1s)) {
    const Result<protocol::FolderReply> emptied =
        co_await filesystem_->ask_folder(folder_request(folder_op::EmptyTrash{}));
    if (emptied.ok()) break;
    if (world_.now() >= deadline) co_return emptied.error();
  }
  co_await filesystem_->unmount(world_.now() + 5s);
  filesystem_.reset();
  co_return Result<void>();
}

std::string RoutineDrill::clear() {
  cluster_.start_all();
  const std::string wrong = finish("removing the users' folders", remove_folders());
  return wrong.empty() ? until_whole() : wrong;
}

}  // namespace mendfs::sim
