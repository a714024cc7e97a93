#include "mirror/whole_state.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "env/future.h"
#include "mirror/base/change_walk.h"
#include "mirror/base/paths.h"
#include "mirror/receive/folder_checks.h"
#include "protocol/meta/snapshot_numbers.h"

namespace mendfs::mirror {
namespace {

constexpr Duration kLookAtReceiverEvery = std::chrono::milliseconds(500);

Task<Result<bool>> is_receiver_at_work(Folder& folder, InodeNumber target) {
  protocol::FileLock wish;
  wish.owner.kind = protocol::LockKind::Flock;
  wish.type = protocol::LockType::Exclusive;
  MENDFS_CO_TRY(const std::optional<protocol::FileLock> held, co_await folder.files().test_lock(target, wish));
  co_return held.has_value();
}

/// Returns the inode of the folder, or of a folder above it, that is partly received. Returns 0 if there is none.
Task<Result<InodeNumber>> find_partly_received(Folder& folder) {
  for (const InodeNumber inode : folder.inodes_from_root()) {
    MENDFS_CO_TRY(const SeenFile seen, co_await see_inode(folder.files(), inode));
    if (is_partly_received(seen)) co_return inode;
    if (!has_progress_note(seen)) continue;
    // The files are complete, but trace_to_first_site() needs the snapshot that the receiver is about to take.
    MENDFS_CO_TRY(const bool is_finishing, co_await is_receiver_at_work(folder, inode));
    if (is_finishing) co_return inode;
  }
  co_return InodeNumber{0};
}

struct PartlyReceived {
  std::string path;  // from the top
  InodeNumber inode = 0;
};

/// Examines only the subfolders that have snapshots and those in `suspects`, so it is cheap enough to be repeated.
Task<Result<std::optional<PartlyReceived>>> find_among_known_targets(Folder& folder, InodeNumber top,
                                                                     std::vector<std::string> suspects) {
  MENDFS_CO_TRY(std::vector<std::string> paths, co_await folder.folders_with_snapshots());
  paths.insert(paths.end(), suspects.begin(), suspects.end());
  std::optional<PartlyReceived> found;
  for (const std::string& path : paths) {
    MENDFS_CO_TRY(const MaybeFile seen, co_await find_below(folder.files(), top, path));
    if (!seen || !is_partly_received(*seen)) continue;
    found = PartlyReceived{path, seen->attributes.inode};
    break;
  }
  co_return found;
}

/// Returns when neither the folder, nor a folder above it, nor a known target below it is partly received.
Task<Result<void>> wait_for_receiver(Folder& folder, std::vector<std::string> suspects, Time deadline) {
  // A receiver can finish or start between the look at the note and the look at the lock, so one look is not enough.
  for (bool was_abandoned = false;; co_await sleep_for(folder.loop(), kLookAtReceiverEvery)) {
    MENDFS_CO_TRY(InodeNumber target, co_await find_partly_received(folder));
    std::string subject = target == folder.inode() ? "this folder" : "a folder above this one";
    if (target == 0) {
      MENDFS_CO_TRY(const std::optional<PartlyReceived> below,
                    co_await find_among_known_targets(folder, folder.inode(), suspects));
      if (!below) co_return Result<void>();
      target = below->inode;
      subject = "its subfolder " + below->path;
    }
    MENDFS_CO_TRY(const bool is_at_work, co_await is_receiver_at_work(folder, target));
    const bool is_abandoned = std::exchange(was_abandoned, !is_at_work) && !is_at_work;
    if (!is_abandoned && folder.loop().now() < deadline) continue;
    const char* const advice = is_at_work ? "Try again when the running transfer has finished"
                                          : "Repeat the interrupted mirror or receive into that folder, or choose its "
                                            "state with mend snapshot rollback";
    co_return Error{ErrorCode::Refused, folder.path() + ": " + subject +
                                            " has only partly received a snapshot, and is not passed on. " + advice};
  }
}

/// Returns the paths that concern `subfolder`, as they are seen from there.
std::vector<std::string> paths_within(const std::vector<std::string>& paths, const std::string& subfolder) {
  if (PathSet(paths).contains(subfolder)) return {""};
  std::vector<std::string> within;
  for (const std::string& path : paths)
    if (path.starts_with(subfolder + "/")) within.push_back(path.substr(subfolder.size()));
  return within;
}

/// A snapshot that the folder inherits has its notes at the folder above that has received it.
Task<Result<Snapshot>> with_notes_from_above(Folder& folder, Snapshot snapshot) {
  if (!snapshot.is_inherited) co_return snapshot;
  const std::vector<InodeNumber>& inodes = folder.inodes_from_root();
  for (std::size_t depth = 0; depth + 1 < inodes.size(); ++depth) {
    const Result<protocol::Attributes> all =
        co_await folder.files().lookup(inodes[depth], std::string(protocol::kSnapshotsName));
    if (!all.ok() && all.code() != ErrorCode::NotFound) co_return all.error();
    if (!all.ok() || !protocol::is_snapshots_directory(all->inode)) continue;
    MENDFS_CO_TRY(const MaybeFile top, co_await find_name(folder.files(), all->inode, snapshot.name));
    if (!top) continue;
    snapshot.is_partial = snapshot.is_partial || is_partly_received(*top);
    std::optional<protocol::Arrival> arrival = protocol::find_arrival(snapshot.name, top->xattrs);
    if (!arrival) continue;
    arrival->lacking = paths_within(arrival->lacking, folder.path_below(depth));
    snapshot.time = arrival->time;
    snapshot.arrival = std::move(arrival);
  }
  co_return snapshot;
}

}  // namespace

Task<Result<std::optional<std::string>>> find_partly_received_below(Folder& folder, InodeNumber base, InodeNumber top) {
  MENDFS_CO_TRY(std::optional<PartlyReceived> known,
                co_await find_among_known_targets(folder, top, std::vector<std::string>()));
  if (known) co_return std::optional(std::move(known->path));
  // During its first run a target has no snapshot yet, so only its progress note tells it from other folders.
  ChangeWalk walk(folder.files(), base, top);
  for (;;) {
    MENDFS_CO_TRY(std::optional<Step> step, co_await walk.next());
    if (!step) co_return std::optional<std::string>();
    if (step->kind == Step::Kind::Enter && !step->path.empty() && is_partly_received(*step->after))
      co_return std::optional(std::move(step->path));
  }
}

Task<Result<Snapshot>> take_whole(Folder& folder, InodeNumber base, std::string prefix, std::string suffix,
                                  std::set<std::string> avoided, Duration patience) {
  std::vector<std::string> suspects;
  for (const Time deadline = folder.loop().now() + patience;;) {
    MENDFS_CO_TRY_VOID(co_await wait_for_receiver(folder, suspects, deadline));
    MENDFS_CO_TRY(Snapshot snapshot, co_await folder.take_new(prefix, suffix, avoided));
    // A receiver may have started in between. The snapshot does not show the notes of the folders above.
    MENDFS_CO_TRY(const InodeNumber target, co_await find_partly_received(folder));
    if (!snapshot.is_partial && target == 0) {
      MENDFS_CO_TRY(std::optional<std::string> below, co_await find_partly_received_below(folder, base, snapshot.top));
      if (!below) co_return snapshot;
      suspects.push_back(std::move(*below));
    }
    MENDFS_CO_TRY_VOID(co_await folder.drop(snapshot.name));
  }
}

Task<Result<Snapshot>> trace_to_first_site(Folder& folder, Snapshot snapshot) {
  MENDFS_CO_TRY(snapshot, co_await with_notes_from_above(folder, snapshot));
  if (snapshot.arrival) co_return snapshot;
  MENDFS_CO_TRY(std::vector<Snapshot> earlier, co_await folder.snapshots());
  earlier.erase(std::ranges::find(earlier, snapshot.key, &Snapshot::key), earlier.end());
  for (; !earlier.empty(); earlier.pop_back()) {
    MENDFS_CO_TRY(const Snapshot received, co_await with_notes_from_above(folder, earlier.back()));
    if (!received.arrival) continue;
    MENDFS_CO_TRY(const std::optional<std::string> change, co_await find_change(folder, received.top, snapshot.top));
    if (change) break;
    snapshot.time = received.time;
    snapshot.arrival = received.arrival;
    break;
  }
  co_return snapshot;
}

}  // namespace mendfs::mirror
