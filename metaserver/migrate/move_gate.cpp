#include "metaserver/migrate/move_gate.h"

#include <sys/stat.h>

#include <utility>
#include <variant>

namespace mendfs::metaserver {

std::vector<MoveGate::Arrival> MoveGate::arrivals_of(const Command::Body& request) {
  if (const auto* link = std::get_if<protocol::LinkRequest>(&request)) return {{link->parent, link->name}};
  const protocol::RenameRequest* rename = std::get_if<protocol::RenameRequest>(&request);
  if (rename == nullptr) rename = std::get_if<protocol::KnownRenameRequest>(&request);
  if (rename == nullptr || rename->parent == rename->new_parent) return {};
  std::vector<Arrival> arrivals{{rename->new_parent, rename->new_name}};
  if (rename->exchange) arrivals.push_back({rename->parent, rename->name});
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
  if (known)
    outcome = std::move(*known);
  else
    outcome = co_await leading_.submitter.submit(std::move(request));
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

Task<Result<void>> MoveGate::adapt(Arrival arrival) {
  MENDFS_CO_TRY(const protocol::Attributes moved, leading_.names.lookup(arrival.folder, arrival.name));
  if (!S_ISREG(moved.mode) && !S_ISDIR(moved.mode)) co_return Result<void>();
  MENDFS_CO_TRY(const StorageSetting own, redundancy_.of(moved.inode));
  MENDFS_CO_TRY(const StorageSetting around, redundancy_.of(arrival.folder));
  if (is_weaker(around, own)) follower_.exempt(arrival.folder, moved.inode);
  if (around.copy_count <= own.copy_count) co_return Result<void>();
  if (S_ISDIR(moved.mode)) co_return co_await raise_folder(moved.inode, arrival.folder);
  follower_.raise_copies(moved.inode);
  co_return Result<void>();
}

/// This bypasses RedundancyKeeper::set(), which can wait for a long time behind a drain. The parent's settings are
/// already valid and have their stripe sets.
Task<Result<void>> MoveGate::raise_folder(InodeNumber folder, InodeNumber parent) {
  // Setting the same values twice would allow the migration to lower files that have even more copies.
  const Mutex::Lock lock = co_await raising_.lock();
  MENDFS_CO_TRY(const StorageSetting own, redundancy_.of(folder));
  MENDFS_CO_TRY(const StorageSetting wanted, redundancy_.of(parent));
  if (wanted.copy_count <= own.copy_count) co_return Result<void>();
  Command::Body body = SetRedundancy{.directory = folder,
                                     .block_size = wanted.block_size,
                                     .copy_count = wanted.copy_count,
                                     .write_min = wanted.write_min,
                                     .servers = {},
                                     .stripe_blocks = wanted.stripe_blocks,
                                     .audit = wanted.audit};
  co_return co_await leading_.commit_durable(std::move(body));
}

}  // namespace mendfs::metaserver
