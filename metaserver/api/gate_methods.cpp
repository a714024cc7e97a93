#include "metaserver/api/gate_methods.h"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "answers/checkpoints.h"
#include "metaserver/group/holds.h"
#include "metaserver/group/way_back.h"
#include "rpc/answer.h"

namespace mendfs::metaserver {
namespace {

/// The comparison ends after this time, because the caller does not wait much longer.
constexpr auto kWayBackComparedFor = std::chrono::seconds(3);

}  // namespace

void GateMethods::add_to(rpc::MethodTable& methods) {
  methods.add({.name = "checkpoint.held",
               .signature = "S:",
               .help = "checkpoint.held(): whether the undo window of the last restore is open (is_held, "
                       "seconds_left), and for each checkpoint that this metaserver saved before it, what only that "
                       "one has: name, file_count, bytes, snapshot_count, the first files and snapshots, is_all. "
                       "Example: checkpoint.held()['saved'][0]['file_count'] -> 12",
               .handler = [this](const std::vector<rpc::Value>&) { return held(); }});
  methods.add({.name = "checkpoint.accept",
               .signature = "b:",
               .help = "checkpoint.accept(): closes the undo window of the last restore, and frees what was held for "
                       "it. False: nothing was held. Example: checkpoint.accept() -> True",
               .handler = [this](const std::vector<rpc::Value>&) { return accept(); }});
}

Task<Result<rpc::Value>> GateMethods::held() {
  answers::HeldRestore out;
  out.is_held = gate_.is_closed();
  out.seconds_left = std::int64_t{std::chrono::ceil<std::chrono::seconds>(gate_.time_left()).count()};
  const Time deadline = leading_.loop.now() + kWayBackComparedFor;
  const std::vector<std::string> names =
      gate_.is_closed() ? saved_checkpoints(leading_.env.disk) : std::vector<std::string>();
  for (const std::string& name : names) {
    const Result<answers::CheckpointSurplus> only =
        co_await find_only_in_checkpoint(leading_.env, leading_.names, name, deadline);
    if (only.ok())
      out.saved.push_back({.name = name, .surplus = *only, .trouble = {}});
    else
      out.saved.push_back({.name = name, .surplus = {}, .trouble = only.error().message});
  }
  co_return rpc::to_value(out);
}

Task<Result<rpc::Value>> GateMethods::accept() {
  const bool was_held = gate_.is_closed();
  if (gate_.keeps_held_snapshot())
    MENDFS_CO_TRY_VOID(
        take_permit(leading_.env.disk, "allow-accept", "this may free a held snapshot that the restore has dropped"));
  MENDFS_CO_TRY_VOID(co_await gate_.open());
  co_return rpc::Value(was_held);
}

}  // namespace mendfs::metaserver
