#include "metaserver/migrate/move_gate.h"

#include <sys/stat.h>

#include <utility>
#include <variant>

namespace mendfs::metaserver {

std::vector<MoveGate::Arrival> MoveGate::arrivals_of(const Command::Body& request) {
  if (const auto* link = std::get_if<protocol::LinkRequest>(&request)) return {{link->parent, link->name, link->inode}};
  const protocol::RenameRequest* rename = std::get_if<protocol::RenameRequest>(&request);
  if (rename == nullptr) rename = std::get_if<protocol::KnownRenameRequest>(&request);
  if (rename == nullptr || rename->parent == rename->new_parent) return {};
  std::vector<Arrival> arrivals{{rename->new_parent, rename->new_name, rename->parent, rename->name}};
  if (rename->exchange) arrivals.push_back({rename->parent, rename->name, rename->new_parent, rename->new_name});
  return arrivals;
}

Task<Result<Outcome>> MoveGate::submit(Command::Body request, std::optional<Outcome> known) {
  if (!known && arrivals_of(request).empty()) co_return co_await leading_.submitter.submit(std::move(request));
  // This coroutine is cancelled if the client disconnects, but the move is still applied.
  auto [promise, future] = make_promise<Result<Outcome>>(leading_.loop);
  scope_.spawn(carry_out(std::move(request), std::move(known), promise));
  co_return co_await future;
}

Task<void> MoveGate::carry_out(Command::Body request, std::optional<Outcome> known, Promise<Result<Outcome>> answer) {
  const std::vector<Arrival> arrivals = arrivals_of(request);
  Result<Outcome> outcome = Outcome{};
  if (known) {
    outcome = std::move(*known);
  } else {
    for (const Arrival& arrival : arrivals) co_await protect(arrival);
    outcome = co_await leading_.submitter.submit(std::move(request));
  }
  for (const Arrival& arrival : arrivals) {
    if (!refusal_of(outcome).ok()) break;
    const Result<void> adapted = co_await adapt(arrival);
    // NotFound and StaleHandle: the name has been removed since.
    if (adapted.ok() || adapted.code() == ErrorCode::NotFound || adapted.code() == ErrorCode::StaleHandle) continue;
    leading_.env.log.warn("a moved file or folder may have fewer copies than its new parent parent={} error=\"{}\"",
                          arrival.folder, adapted.error().message);
    // The client repeats the request, and the next leader finishes the work.
    if (leading_.submitter.failure()) outcome = adapted.error();
  }
  answer.set(std::move(outcome));
}

/// After an error here, either the move fails too, or adapt() tries again.
Task<void> MoveGate::protect(Arrival arrival) {
  if (arrival.from_name) {
    const Result<protocol::Attributes> found = leading_.names.lookup(arrival.from, *arrival.from_name);
    if (!found.ok()) co_return;
    arrival.from = found->inode;
  }
  (void)co_await lowerings_.protect(arrival.folder, arrival.from);
}

Task<Result<void>> MoveGate::adapt(Arrival arrival) {
  MENDFS_CO_TRY(const protocol::Attributes moved, leading_.names.lookup(arrival.folder, arrival.name));
  if (!S_ISREG(moved.mode) && !S_ISDIR(moved.mode)) co_return Result<void>();
  // Other commands may have been logged just before the move, and have begun a lowering or changed what was moved.
  MENDFS_CO_TRY_VOID(co_await lowerings_.protect(arrival.folder, moved.inode));
  MENDFS_CO_TRY(const StorageSetting own, storage_setting_of(leading_.names, moved.inode));
  MENDFS_CO_TRY(const StorageSetting around, storage_setting_of(leading_.names, arrival.folder));
  if (around.copy_count <= own.copy_count) co_return Result<void>();
  // This bypasses RedundancyKeeper::set(), which can wait for a long time behind a drain. The parent's settings are
  // already valid and have their stripe sets.
  if (S_ISDIR(moved.mode)) co_return co_await lowerings_.raise(moved.inode, around);
  follower_.raise_copies(moved.inode);
  co_return Result<void>();
}

}  // namespace mendfs::metaserver
