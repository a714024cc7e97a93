#include "metaserver/census/census_keeper.h"

#include <algorithm>
#include <utility>

#include "answers/census.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {

CensusKeeper::CensusKeeper(Leading& leading, const RestoreGate& gate, SlotCalls& calls, const CensusOptions& options)
    : leading_(leading),
      gate_(gate),
      calls_(calls),
      options_(options),
      job_(leading.jobs, {.name = "census", .every = options.look_every, .runs_while_read_only = true},
           [this] { return step(); }) {}

void CensusKeeper::add_to(rpc::MethodTable& methods) {
  methods.add({.name = "census.start",
               .signature = "S:,S:b",
               .help = "census.start([force]): begins garbage collection, after which the dataservers forget deleted "
                       "files, and data that no file has is in the trash. Until a restore is accepted it needs "
                       "`force`. Answers as census.status(). Example: census.start()['running'] -> True",
               .handler = [this](Parameters parameters) { return ask(std::move(parameters)); }});
  methods.add({.name = "census.status",
               .signature = "S:",
               .help = "census.status(): running, waits_for, trouble (why the last one did not end), paused_until_ns, "
                       "count (of those that have ended), deleted_since, and of the last one: ended_ns, inodes, dead, "
                       "orphan_files, orphan_bytes, orphans_held. Example: census.status()['dead'] -> 1000",
               .handler = [this](const Parameters&) { return status(); },
               .rights = Rights::Status});
}

void CensusKeeper::start() { last_at_ = leading_.loop.now(); }

/// It runs in a read-only filesystem too, so that whoever has asked hears why there is no census.
Task<Result<Progress>> CensusKeeper::step() {
  if (!std::exchange(is_asked_, false)) {
    Progress due;
    due.add(is_due());
    if (!due.has_more) co_return due;
  }
  // A census that fails again and again has waited since its first failure.
  job_.set_waiting(back_off_reason_);
  trouble_.clear();
  const Result<void> taken = co_await running_.emplace(leading_, gate_, calls_, options_).take(job_);
  running_.reset();
  last_at_ = leading_.loop.now();
  back_off_reason_.clear();
  if (taken.ok()) co_return Progress();
  trouble_ = taken.error().message;
  // A dataserver or a mount is seen to come back. Only another census shows whether any other cause is gone.
  if (check_ready().ok()) back_off_reason_ = "the last garbage collection has failed (" + trouble_ + ")";
  co_return taken.error();
}

Result<void> CensusKeeper::check_ready() const { return Census(leading_, gate_, calls_, options_).check_ready(); }

Result<bool> CensusKeeper::is_due() {
  if (leading_.read_only.is_on()) return false;
  MENDFS_TRY(const CensusRecord record, leading_.names.census());
  MENDFS_TRY(const std::int64_t given_up, leading_.names.numbers_given_up());
  CensusFacts facts;
  facts.given_up = given_up - record.last.given_up;
  facts.is_quiet = std::exchange(given_up_seen_, given_up) == given_up;
  MENDFS_TRY(facts.inodes, leading_.names.inode_count());
  facts.is_new_epoch = leading_.incarnation.epoch > std::max<std::uint64_t>(record.last.epoch, 1);
  facts.since_last = leading_.loop.now() - last_at_;
  if (gate_.is_closed() || (trouble_.empty() && !is_census_due(facts, options_))) return false;
  MENDFS_TRY_VOID(check_ready());
  if (!back_off_reason_.empty() && facts.since_last < options_.every_if_many)
    return Error{ErrorCode::Unavailable, back_off_reason_};
  return true;
}

Task<Result<rpc::Value>> CensusKeeper::ask(Parameters parameters) {
  bool is_forced = false;
  if (!parameters.empty()) {
    MENDFS_CO_TRY(is_forced, rpc::as_bool(parameters, 0, "force"));
  }
  MENDFS_CO_TRY_VOID(leading_.read_only.check());
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  if (!ring) co_return Error{ErrorCode::NotFound, "there is no filesystem yet: the first mount makes it"};
  if (!is_forced && gate_.is_closed())
    co_return Error{ErrorCode::Busy,
                    "the metadata was restored, and the undo window is open. Garbage collection would move the data of "
                    "all newer files to the trash. If the restore was the right one: mend checkpoint accept. To look "
                    "at that data first: mend census --force"};
  is_asked_ = true;
  job_.wake();
  co_return co_await status();
}

Task<Result<rpc::Value>> CensusKeeper::status() {
  MENDFS_CO_TRY(const CensusRecord record, leading_.names.census());
  MENDFS_CO_TRY(const std::int64_t given_up, leading_.names.numbers_given_up());
  answers::CensusStatus out;
  out.running = is_asked_ || running_.has_value();
  out.waits_for = running_ ? running_->waits_for() : std::string();
  out.trouble = is_asked_ ? std::string() : trouble_;
  out.paused_until_ns = gate_.is_closed() ? leading_.loop.wall_now() + gate_.time_left().count() : 0;
  out.count = record.count;
  out.deleted_since = std::max<std::int64_t>(given_up - record.last.given_up, 0);
  out.ended_ns = record.ended_at;
  out.inodes = record.last.inodes;
  out.dead = record.last.dead;
  out.orphan_files = record.last.orphans.files;
  out.orphan_bytes = record.last.orphans.bytes;
  out.orphans_held = record.last.orphans.is_held;
  co_return rpc::to_value(out);
}

}  // namespace mendfs::metaserver
