#include "mirror/whole_state.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "env/future.h"
#include "mirror/receive/folder_checks.h"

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

/// Returns when neither the folder nor a folder above or below it is partly received.
Task<Result<void>> wait_for_receiver(Folder& folder, Time deadline) {
  // A receiver can finish or start between the look at the note and the look at the lock, so one look is not enough.
  for (bool was_abandoned = false;; co_await sleep_for(folder.loop(), kLookAtReceiverEvery)) {
    MENDFS_CO_TRY(InodeNumber target, co_await find_partly_received(folder));
    std::string subject = target == folder.inode() ? "this folder" : "a folder above this one";
    if (target == 0) {
      MENDFS_CO_TRY(const std::optional<PartlyReceived> below,
                    co_await find_partly_received_below(folder, folder.inode()));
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

}  // namespace

Task<Result<std::optional<PartlyReceived>>> find_partly_received_below(Folder& folder, InodeNumber top) {
  MENDFS_CO_TRY(const std::vector<std::string> paths, co_await folder.folders_with_snapshots());
  std::optional<PartlyReceived> found;
  for (const std::string& path : paths) {
    MENDFS_CO_TRY(const MaybeFile seen, co_await find_below(folder.files(), top, path));
    if (!seen || !is_partly_received(*seen)) continue;
    found = PartlyReceived{path, seen->attributes.inode};
    break;
  }
  co_return found;
}

Task<Result<Snapshot>> take_whole(Folder& folder, std::string prefix, std::string suffix, std::set<std::string> avoided,
                                  Duration patience) {
  for (const Time deadline = folder.loop().now() + patience;;) {
    MENDFS_CO_TRY_VOID(co_await wait_for_receiver(folder, deadline));
    MENDFS_CO_TRY(Snapshot snapshot, co_await folder.take_new(prefix, suffix, avoided));
    // A receiver may have started in between. The snapshot does not show the notes of the folders above.
    MENDFS_CO_TRY(const InodeNumber target, co_await find_partly_received(folder));
    MENDFS_CO_TRY(const std::optional<PartlyReceived> below, co_await find_partly_received_below(folder, snapshot.top));
    if (!snapshot.is_partial && target == 0 && !below) co_return snapshot;
    MENDFS_CO_TRY_VOID(co_await folder.drop(snapshot.name));
  }
}

Task<Result<Snapshot>> trace_to_first_site(Folder& folder, Snapshot snapshot) {
  if (snapshot.arrival) co_return snapshot;
  MENDFS_CO_TRY(std::vector<Snapshot> earlier, co_await folder.snapshots());
  earlier.erase(std::ranges::find(earlier, snapshot.key, &Snapshot::key), earlier.end());
  std::erase_if(earlier, [](const Snapshot& one) { return !one.arrival; });
  if (earlier.empty()) co_return snapshot;
  const Snapshot& received = earlier.back();
  MENDFS_CO_TRY(const std::optional<std::string> change, co_await find_change(folder, received.top, snapshot.top));
  if (change) co_return snapshot;
  snapshot.time = received.time;
  snapshot.arrival = received.arrival;
  co_return snapshot;
}

}  // namespace mendfs::mirror
