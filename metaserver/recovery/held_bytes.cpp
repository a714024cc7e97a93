#include "metaserver/recovery/held_bytes.h"

#include <sys/stat.h>

#include <set>
#include <utility>
#include <vector>

#include "base/rare.h"
#include "block/placement.h"
#include "env/future.h"
#include "metaserver/namespace/commands/writers.h"
#include "protocol/common/timing.h"
#include "protocol/control/known_cuts.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {

bool HeldBytes::is_held(const Result<protocol::Attributes>& file) const {
  return file.ok() && S_ISREG(file->mode) && !protocol::is_layer(file->mode) && file->data() <= gate_.last_held();
}

Task<Result<void>> HeldBytes::check(InodeNumber inode) {
  if (!gate_.is_closed()) co_return Result<void>();
  const Result<protocol::Attributes> before = leading_.names.attributes(inode);
  if (!is_held(before)) co_return Result<void>();
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  if (ring->lists->has_ended(range_at(0, before->layout.ring)))
    co_return Error{ErrorCode::StaleHandle, "the file was deleted after the checkpoint"};
  std::set<Slot> holders;
  for (const Range range : all_ranges(before->layout))
    if (const HolderList* list = ring->lists->find(range))
      for (const Holder& holder : list->holders) holders.insert(holder.slot);
  protocol::KnownCutsRequest request;
  request.cluster = ring->cluster.cluster;
  request.inodes.push_back(before->data());
  std::vector<Task<Result<protocol::KnownCutsReply>>> questions;
  for (const Slot slot : holders) {
    const SlotView& view = leading_.map.watch()->view(slot);
    if (view.reachable || !view.was_called())
      questions.push_back(calls_.call<protocol::KnownCutsRequest>(slot, request, timing::kHeartbeatTimeout));
  }
  const std::vector<Result<protocol::KnownCutsReply>> answers = co_await all_of(leading_.loop, std::move(questions));

  const Result<protocol::Attributes> file = leading_.names.attributes(inode);
  if (!is_held(file)) co_return Result<void>();
  bool is_answered = false;
  for (const Result<protocol::KnownCutsReply>& answer : answers) {
    if (!answer.ok()) continue;
    is_answered = true;
    for (const protocol::CutRecord& record : answer->records)
      if (record.deleted || record.cuts.number() > file->cuts.number()) {
        rare_branch<"gate: the dataservers know of later changes of a file">();
        co_return Error{ErrorCode::Io,
                        "the dataservers know of later changes of this file. When all of them run, restore the "
                        "metadata as it is: see \"The metadata is older than the data\" in runbook.md"};
      }
  }
  if (is_answered) co_return Result<void>();
  co_return Error{ErrorCode::Unavailable, "the metadata was restored, and a dataserver of this file must answer first"};
}

/// Nobody writes the top meanwhile. After a restore each mount opens its files again, and that leads here.
Task<Result<bool>> HeldBytes::freeze(InodeNumber inode) {
  if (!gate_.is_closed() || !is_held(leading_.names.attributes(inode))) co_return false;
  MENDFS_CO_TRY_VOID(co_await check(inode));
  const Result<InodeRecord> file = leading_.names.record(inode);
  if (!file.ok() || !is_held(file->attributes)) co_return true;
  const protocol::Attributes& old = file->attributes;
  TakePlace frozen{.inode = inode, .place = {0, old.layout}, .below = old.below};
  frozen.below.insert(frozen.below.begin(), Layer{old.data(), old.cuts, kEndless});
  std::vector<Task<Result<Outcome>>> commands;
  commands.push_back(leading_.submitter.submit(std::move(frozen)));
  // No file with a write mark may count as having an empty top.
  if (size_is_unsure(*file)) {
    rare_branch<"gate: a file with a writer is frozen">();
    commands.push_back(leading_.submitter.submit(ThawFile{inode}));
  }
  const std::vector<Result<Outcome>> outcomes = co_await all_of(leading_.loop, std::move(commands));
  for (const Result<Outcome>& outcome : outcomes) MENDFS_CO_TRY_VOID(refusal_of(outcome));
  co_return true;
}

}  // namespace mendfs::metaserver
