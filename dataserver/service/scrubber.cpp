#include "dataserver/service/scrubber.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "answers/dataserver_status.h"
#include "base/page_size.h"
#include "block/placement.h"
#include "dataserver/replication/repair/repairer.h"
#include "dataserver/service/missing_copies.h"
#include "protocol/common/fields.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::dataserver {
namespace {

using protocol::BlockState;

/// Of one look at the segments.
constexpr std::uint32_t kRunsPerPage = 16;
constexpr const char* kScrubFile = "scrub";
constexpr std::size_t kScrubFileSizeMax = 4096;
constexpr auto kScrubSaveEvery = std::chrono::seconds(10);
/// It reads for so long, or so much, between two pauses. Each pause may cost a hard disk a seek.
constexpr auto kScrubTurn = std::chrono::milliseconds(50);
constexpr std::uint64_t kScrubTurnBytes = 4U << 20;
constexpr auto kScrubPauseMax = std::chrono::seconds(1);
/// The other holders can be asked by then.
constexpr auto kScrubAfterStart = std::chrono::seconds(10);

double seconds_in(Duration duration) { return std::chrono::duration<double>(duration).count(); }

std::string describe_unheard(const ScrubRecord& pass) {
  if (!pass.unheard) return "";
  return fmt::format("dataserver {} did not say whether it has its copies of these blocks", *pass.unheard);
}

}  // namespace

Scrubber::Scrubber(Env& env, JobRunner& jobs, store::BlockStore& store, replication::Replica& replica,
                   const ScrubOptions& options)
    : env_(env),
      store_(store),
      replica_(replica),
      options_(options),
      job_(jobs, {.name = "scrub", .every = ScrubOptions().every, .is_started_by_owner = true},
           [this] { return step(); }) {}

Duration Scrubber::age() const {
  return std::chrono::nanoseconds(std::max<WallTime>(env_.loop.wall_now() - pass_.all_read, 0));
}

void Scrubber::add_methods(rpc::MethodTable& table) {
  table.add({"scrub.start", "S:",
             "Reads and verifies all that is stored here, now, and repairs it: scrub.status tells how it goes. A scrub "
             "that runs is only sped up.",
             [this](std::vector<rpc::Value>) { return begin(); }});
  table.add({"scrub.status", "S:",
             "The scrub that runs or the last one: running, blocks_checked of about blocks_total, blocks_bad, "
             "blocks_mended, bytes_read, seconds; passes: how many came to their end since the start; "
             "unchecked: why the last one has not checked all that belongs here, or empty.",
             [this](std::vector<rpc::Value>) { return status(); }});
}

Task<void> Scrubber::load() {
  const Result<std::string> file = read_small_file(env_.disk, kScrubFile, kScrubFileSizeMax);
  const Result<ScrubRecord> kept = file ? unpack<ScrubRecord>(*file) : Result<ScrubRecord>(file.error());
  if (kept) pass_ = *kept;
  if (!pass_.is_running) unchecked_ = describe_unheard(pass_);
  begun_ = ended_ = env_.loop.now();
  // The clock may have been set back.
  if (pass_.all_read <= 0 || pass_.all_read > env_.loop.wall_now()) {
    pass_.all_read = env_.loop.wall_now();
    co_await save();
  }
  Duration wait = (pass_.has_passed ? options_.every : options_.first) - age();
  if (pass_.is_running || wait < kScrubAfterStart) wait = kScrubAfterStart;
  next_pass_ = env_.loop.now() + wait;
}

/// The step sets each pause itself, because a failed pass must not be repeated within seconds.
Task<Result<Progress>> Scrubber::step() {
  if (!next_pass_) co_await load();
  if (is_wanted_ || env_.loop.now() >= *next_pass_) co_await run_pass();
  Progress progress{.waits_for = failure_, .pause = *next_pass_ - env_.loop.now()};
  co_return progress;
}

Task<void> Scrubber::run_pass() {
  job_.set_waiting({});
  is_hasty_ = std::exchange(is_wanted_, false);
  begun_ = env_.loop.now();
  is_reading_ = true;
  const Result<void> done = co_await scrub();
  pass_.is_running = is_reading_ = false;
  after_pass_();
  ended_ = env_.loop.now();
  next_pass_ = ended_ + (done.ok() ? options_.every : std::min(options_.first, options_.every));
  failure_ = done.ok() ? "" : done.error().message;
  unchecked_ = done.ok() ? what_is_lacking() : failure_;
  if (done.ok()) {
    ++passes_;
    pass_.has_passed = true;
    pass_.all_read = env_.loop.wall_now();
  }
  env_.log.info("scrubbed blocks={} bad={} mended={} seconds={:.0f} ended=\"{}\"", pass_.blocks_checked,
                pass_.blocks_bad, pass_.blocks_mended, seconds_in(ended_ - begun_), done.ok() ? "whole" : failure_);
  co_await save();
}

Task<void> Scrubber::save() {
  ScrubRecord record = pass_;
  // After a power cut no record may begin at the cursor any more.
  record.cursor = store::position_of(store::segment_of(record.cursor), 0);
  const Result<void> saved = co_await replace_file(env_.disk, kScrubFile, pack(record));
  if (!saved) env_.log.debug("the place of the scrub is not saved reason=\"{}\"", saved.error().message);
}

Task<Result<void>> Scrubber::scrub() {
  if (!pass_.is_running) pass_ = ScrubRecord{pass_.all_read, pass_.has_passed, true};
  bytes_before_ = bytes_rested_ = pass_.bytes_read;
  rested_ = env_.loop.now();
  passed_over_.clear();
  MissingCopies missing_copies;
  if (!store_.superblock().adopted) co_return Result<void>();
  MENDFS_CO_TRY(const store::StoreSpace space, store_.space());
  pass_.blocks_total = space.block_count;
  // What is written from now on is left to the next pass, or a fast writer would keep this one from its end.
  std::map<Range, Version> newest;
  for (const Range range : replica_.node().ranges())
    if (replica_.node().is_complete(range)) newest[range] = store_.newest(range);
  bool lacks_a_segment = false;
  for (Time next_save = env_.loop.now();;) {
    if (env_.loop.now() >= next_save) {
      co_await save();
      next_save = env_.loop.now() + kScrubSaveEvery;
    }
    MENDFS_CO_TRY(const store::Listed page, co_await store_.list_all(pass_.cursor, page_size(kRunsPerPage)));
    std::vector<RunHeader> scrubbed;
    for (const RunSummary& listed : page.runs) {
      const auto last = newest.find(range_of(listed.header.blocks.first, listed.header.layout));
      if (last != newest.end() && listed.header.version > last->second) continue;
      MENDFS_CO_TRY_VOID(co_await scrub_listed(listed.header));
      scrubbed.push_back(listed.header);
    }
    MENDFS_CO_TRY(const MissingCopies::Counts elsewhere,
                  co_await missing_copies.repair(&replica_.node(), std::move(scrubbed)));
    pass_.blocks_bad += elsewhere.missing;
    pass_.blocks_mended += elsewhere.repaired;
    if (elsewhere.unheard) pass_.unheard = elsewhere.unheard;
    lacks_a_segment = lacks_a_segment || page.damaged;
    if (page.end) break;
    pass_.cursor = page.cursor;
    co_await keep_pace();
    co_await turn_for_long(env_.loop);
  }
  if (lacks_a_segment)
    co_return Error{ErrorCode::NotFound, "a file of its store is missing; restart it, and it fetches those blocks"};
  co_return check_nothing_passed_over();
}

/// What was given to others for good is no copy any more. But one that was away may get its blocks back.
Result<void> Scrubber::check_nothing_passed_over() const {
  const auto is_held = [this](Range range) { return replica_.node().holds(range); };
  if (passed_over_.empty() || (pass_.blocks_checked > 0 && std::ranges::none_of(passed_over_, is_held))) return {};
  return Error{ErrorCode::Unavailable, "it was no replica of blocks that it has, as after an absence"};
}

/// A pass reads only what is there.
std::string Scrubber::what_is_lacking() const {
  if (!store_.superblock().adopted) return "its store is empty, and has no place in the filesystem yet";
  const replication::Node& node = replica_.node();
  for (const Range range : node.ranges())
    if (!node.is_complete(range)) return "it is still catching up";
  return describe_unheard(pass_);
}

Task<Result<void>> Scrubber::scrub_listed(RunHeader header) {
  const bool is_empty = header.kind == RunKind::Hole || header.kind == RunKind::Unwritten;
  if (is_empty) co_return Result<void>();
  if (const Range range = range_of(header.blocks.first, header.layout); !replica_.node().holds(range)) {
    passed_over_.insert(range);
    co_return Result<void>();
  }
  // What was a hole may be longer than a repair.
  for (std::uint32_t begin = 0; begin < header.blocks.count; begin += page_size(replication::Repairer::kBlocksMax)) {
    RunHeader part = header;
    part.blocks.first = header.blocks.at(begin);
    part.blocks.count = std::min(header.blocks.count - begin, page_size(replication::Repairer::kBlocksMax));
    MENDFS_CO_TRY_VOID(co_await scrub_run(part));
    co_await keep_pace();
  }
  co_return Result<void>();
}

Task<Result<void>> Scrubber::scrub_run(RunHeader header) {
  MENDFS_CO_TRY(const std::vector<store::ReadPiece> pieces,
                co_await store_.read(header.inode, header.blocks, store::ReadWhat::VerifiedDigests));
  std::vector<BlockRun> bad;
  for (const store::ReadPiece& piece : pieces) {
    // Cut or replaced since it was listed: the newer run comes later.
    if (piece.state == BlockState::Absent) continue;
    pass_.blocks_checked += piece.blocks.count;
    pass_.bytes_read += std::uint64_t{piece.blocks.count} * header.layout.block_size;
    if (piece.state != BlockState::Bad && piece.state != BlockState::Lost) continue;
    pass_.blocks_bad += piece.blocks.count;
    bad.push_back(piece.blocks);
  }
  if (bad.empty()) co_return Result<void>();
  co_return co_await mend(std::move(header), std::move(bad));
}

/// As if a client had reported them. Those that cannot be mended now are left to the next pass.
Task<Result<void>> Scrubber::mend(RunHeader header, std::vector<BlockRun> bad) {
  MENDFS_CO_TRY(const store::FileCuts cuts, store_.cuts(header.inode));
  if (cuts.deleted) co_return Result<void>();
  protocol::RepairRequest request;
  request.file = {header.inode, header.layout, cuts.cuts};
  request.blocks = std::move(bad);
  protocol::Caller caller;
  caller.role = protocol::Role::Tool;
  Buffer nothing;
  const Result<protocol::Served<protocol::RepairRequest>> served =
      co_await replica_.serve(std::move(request), std::move(nothing), std::move(caller));
  if (served.ok()) {
    pass_.blocks_mended += served->reply.repaired;
  } else {
    env_.log.warn("scrub found damage that cannot be repaired now inode={} first={} reason=\"{}\"", header.inode,
                  header.blocks.first, served.error().message);
  }
  co_return Result<void>();
}

/// Beside clients it takes half of the disk's time, whatever the size of the records.
Task<void> Scrubber::keep_pace() {
  const Duration worked = env_.loop.now() - rested_;
  if (worked < kScrubTurn && pass_.bytes_read < bytes_rested_ + kScrubTurnBytes) co_return;
  if (store_.clients().is_serving()) co_await sleep_for(env_.loop, std::min<Duration>(worked, kScrubPauseMax));
  if (!is_hasty_) {
    const auto due = std::chrono::duration<double>(static_cast<double>(pass_.bytes_read - bytes_before_) /
                                                   static_cast<double>(options_.bytes_per_second));
    co_await job_.pause(begun_ + std::chrono::duration_cast<Duration>(due) - env_.loop.now());
  }
  rested_ = env_.loop.now();
  bytes_rested_ = pass_.bytes_read;
}

Task<Result<rpc::Value>> Scrubber::begin() {
  is_hasty_ = true;
  is_wanted_ = !is_reading_;
  job_.wake();
  co_return co_await status();
}

Task<Result<rpc::Value>> Scrubber::status() const {
  answers::ScrubStatus members;
  members.running = pass_.is_running || is_wanted_;
  members.passes = passes_;
  members.unchecked = unchecked_;
  // The pass has yet to begin, and `pass_` still counts the last one.
  if (is_wanted_ && !pass_.is_running) {
    if (const Result<store::StoreSpace> space = store_.space()) members.blocks_total = space->block_count;
    co_return rpc::to_value(members);
  }
  // What compaction moves may be read twice, and so is one segment after a restart.
  members.blocks_total = std::max(pass_.blocks_total, pass_.blocks_checked);
  members.blocks_checked = pass_.blocks_checked;
  members.blocks_bad = pass_.blocks_bad;
  members.blocks_mended = pass_.blocks_mended;
  members.bytes_read = pass_.bytes_read;
  members.seconds = seconds_in((pass_.is_running ? env_.loop.now() : ended_) - begun_);
  co_return rpc::to_value(members);
}

}  // namespace mendfs::dataserver
