#include "client/read/auditor.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/page_size.h"
#include "block/placement.h"
#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

/// In blocks of the smallest size, as all the counts of blocks here: it is their bytes that a server has to read, and
/// it refuses too many at once.
std::uint64_t work_of(const AuditQuestion& question, const protocol::FileRef& file) {
  return question.block_count() * (file.layout.block_size / kBlockSizeMin);
}

/// So many blocks of a server may always wait, however slow it is, and never more than these.
constexpr std::uint64_t kWaitingMin = 32u << 10;
constexpr std::uint64_t kWaitingMax = 256u << 10;
/// Of all servers: their sums are in memory.
constexpr std::uint64_t kBlocksMax = 4u << 20;
/// How much a message counts for how long the next is expected to take.
constexpr int kPaceMemory = 8;
/// A message is closed once it has so many.
constexpr std::uint64_t kMessageBlocks = 4096;
constexpr std::size_t kMessageItems = 256;
/// Smaller messages say more of the way than of the disk.
constexpr std::uint64_t kPaceBlocks = 1024;

bool is_same(const protocol::FileRef& a, const protocol::FileRef& b) {
  return a.has_same_layers(b) && a.cuts == b.cuts;
}

/// Of the parts [first_part, end_part). An answer out of order gives fewer, and is refused for it.
std::span<protocol::AuditRun> runs_of(protocol::AuditAnswer& answer, std::uint32_t first_part, std::uint32_t end_part) {
  const auto is_before = [](const protocol::AuditRun& run, std::uint32_t part) { return run.part < part; };
  const auto begin = std::lower_bound(answer.runs.begin(), answer.runs.end(), first_part, is_before);
  const auto end = std::lower_bound(begin, answer.runs.end(), end_part, is_before);
  return {begin, end};
}

}  // namespace

std::uint64_t Auditor::waiting_max(const Lane& lane) {
  return std::clamp(static_cast<std::uint64_t>(Duration(timing::kAuditCatchUp) / lane.per_block), kWaitingMin,
                    kWaitingMax);
}

bool Auditor::has_room() const {
  return blocks_ < kBlocksMax && std::all_of(long_lanes_.begin(), long_lanes_.end(), [this](Slot slot) {
           const Lane& lane = lanes_.at(slot);
           return lane.blocks < 2 * waiting_max(lane);
         });
}

Task<void> Auditor::until_room() {
  while (!has_room()) {
    auto ended = ended_.next();
    (void)co_await ended;
  }
}

void Auditor::mend_bad(InodeNumber inode, const ReadGather& gather) {
  for (SlotBlocks& suspect : gather.suspects())
    scope_.spawn(mend(inode, gather.file(), std::move(suspect), "its copy is damaged"));
}

void Auditor::check(const File& file, const ReadGather& gather, std::uint64_t change_count) {
  last_read_ = loop_.now();
  mend_bad(file->inode, gather);
  const bool audits_all = asks_ && file->attributes().inherited.audit;
  const auto audited = audits_all ? ReadGather::Audited::All : ReadGather::Audited::Missing;
  for (AuditQuestion& question : gather.audit_questions(audited))
    add({last_read_, file, gather.file(), change_count, std::move(question), Item::Of::Read});
}

void Auditor::add(Item item) {
  const Slot slot = item.question.slot;
  // One that is away is behind, not wrong: it catches up before it answers reads again.
  if (servers_.is_down(slot)) return;
  Lane& lane = lanes_[slot];
  // One message finds out whether it answers again.
  if (lane.is_silent && lane.blocks >= kMessageBlocks) return;
  const std::uint64_t count = work_of(item.question, item.ref);
  blocks_ += count;
  lane.blocks += count;
  if (lane.blocks >= kWaitingMin) long_lanes_.insert(slot);
  lane.waiting.push_back(std::move(item));
  if (lane.is_running) return;
  lane.is_running = true;
  scope_.spawn(run(slot));
}

Task<void> Auditor::until_little_waits() {
  while (!long_lanes_.empty()) {
    auto ended = ended_.next();
    (void)co_await ended;
  }
}

void Auditor::compare_copies(const File& file, std::uint64_t begin, std::uint64_t end, Time asked) {
  const Layout& layout = file->layout();
  const BlockIndex first = begin / layout.block_size;
  const auto count = static_cast<std::uint32_t>((end - 1) / layout.block_size - first + 1);
  for (const Range range : all_ranges(layout)) {
    const BlockRun blocks = share_of(first, count, range, layout);
    const HolderList* holders = servers_.find(range);
    if (blocks.count == 0 || holders == nullptr) continue;
    const Slot slot = holders->primary();
    AuditQuestion question{slot, {{blocks, slot, CopyState::Unasked, {}, {}}}};
    add({asked, file, file->ref(), file->writes().change_count(), std::move(question), Item::Of::FirstCopy});
  }
}

void Auditor::ask_others(const Item& item, std::span<const protocol::AuditRun> answer) {
  Result<std::vector<GivenRun>> given = given_by(item.question, answer);
  if (!given) {
    log_.error("audit refused server={} error=\"{}\"", item.question.slot, given.error().message);
    return;
  }
  if (given->empty()) return;
  for (const Slot other : servers_.slots_of(range_of(given->front().blocks.first, item.ref.layout)))
    if (other != item.question.slot)
      add({item.read, item.file, item.ref, item.change_count, {other, *given}, Item::Of::OtherCopy});
}

Task<void> Auditor::finish(Time deadline) {
  is_finishing_ = true;
  while (blocks_ > 0 && loop_.now() < deadline) co_await sleep_for(loop_, timing::kAuditQuiet);
}

bool Auditor::reads_go_first(const Lane& lane) const {
  const Time now = loop_.now();
  return !is_finishing_ && lane.blocks < waiting_max(lane) &&
         (reading_ > 0 || now - last_read_ < timing::kAuditQuiet) &&
         now - lane.waiting.front().read < timing::kAuditWaitMax;
}

std::vector<Auditor::Item> Auditor::take_message(Lane& lane) {
  std::vector<Item> items;
  std::uint64_t count = 0;
  while (!lane.waiting.empty() && count < kMessageBlocks && items.size() < page_size(kMessageItems)) {
    count += work_of(lane.waiting.front().question, lane.waiting.front().ref);
    items.push_back(std::move(lane.waiting.front()));
    lane.waiting.pop_front();
  }
  return items;
}

Task<void> Auditor::run(Slot slot) {
  Lane& lane = lanes_[slot];
  while (!lane.waiting.empty()) {
    // Looked at anew for each message: what was read later may wait longer.
    if (reads_go_first(lane)) {
      co_await sleep_for(loop_, timing::kAuditQuiet);
      continue;
    }
    std::vector<Item> items = take_message(lane);
    std::uint64_t count = 0;
    for (const Item& item : items) count += work_of(item.question, item.ref);
    const Time asked = loop_.now();
    const Result<void> answered = co_await ask(slot, std::move(items));
    if (count >= kPaceBlocks)
      lane.per_block += ((loop_.now() - asked) / static_cast<std::int64_t>(count) - lane.per_block) / kPaceMemory;
    lane.per_block = std::max(lane.per_block, Duration(1));
    if (!answered) count += drop_waiting(slot, answered.error());
    lane.is_silent = !answered;
    blocks_ -= count;
    lane.blocks -= count;
    if (lane.blocks < kWaitingMin) long_lanes_.erase(slot);
    ended_.notify_all();
  }
  lane.is_running = false;
}

/// A server whose disk hangs may still answer pings. Reads would soon wait for room behind what waits for it.
std::uint64_t Auditor::drop_waiting(Slot slot, const Error& why) {
  Lane& lane = lanes_[slot];
  std::uint64_t count = 0;
  for (const Item& item : lane.waiting) count += work_of(item.question, item.ref);
  lane.waiting.clear();
  if (!lane.is_silent)
    log_.warn("copies not checked server={} bytes={} error=\"{}\"", slot, lane.blocks * kBlockSizeMin, why.message);
  return count;
}

Task<Result<void>> Auditor::ask(Slot slot, std::vector<Item> items) {
  protocol::AuditRequest message;
  message.seed = sum.seed();
  const protocol::FileRef* last = nullptr;
  for (const Item& item : items) {
    if (last == nullptr || !is_same(item.ref, *last)) message.files.push_back({item.ref, {}});
    last = &item.ref;
    const std::vector<BlockRun> blocks = item.question.blocks();
    std::vector<BlockRun>& all = message.files.back().blocks;
    all.insert(all.end(), blocks.begin(), blocks.end());
  }
  const std::size_t file_count = message.files.size();
  MENDFS_CO_TRY(auto answer, co_await servers_.call(slot, std::move(message), {}, loop_.now() + timing::kAuditTimeout));
  if (answer.reply.files.size() != file_count) {
    log_.error("audit refused server={} error=\"it answers other questions than it was asked\"", slot);
    co_return Result<void>{};
  }
  // Each question's part of its file's answer, as if it had been asked alone.
  last = nullptr;
  std::size_t file = 0;
  std::uint32_t first_part = 0;
  for (const Item& item : items) {
    if (last != nullptr && !is_same(item.ref, *last)) {
      ++file;
      first_part = 0;
    }
    last = &item.ref;
    protocol::AuditAnswer& whole = answer.reply.files[file];
    const auto end_part = static_cast<std::uint32_t>(first_part + item.question.given.size());
    const std::span<protocol::AuditRun> own = runs_of(whole, first_part, end_part);
    for (protocol::AuditRun& run : own) run.part -= first_part;
    // Deleted, cut or given to other holders meanwhile: there is nothing to compare any more.
    if (whole.is_known) take(item, own);
    first_part = end_part;
  }
  co_return Result<void>{};
}

void Auditor::take(const Item& item, std::span<const protocol::AuditRun> answer) {
  if (item.of == Item::Of::FirstCopy) return ask_others(item, answer);
  Result<AuditResult> result = compare(item.question, answer);
  if (!result) {
    log_.error("audit refused server={} error=\"{}\"", item.question.slot, result.error().message);
    return;
  }
  counters_.audited += result->agreed;
  for (SlotBlocks& suspect : result->damaged) {
    if (item.of == Item::Of::OtherCopy) {
      // Which of the two is wrong, they have to find out.
      SlotBlocks first{item.question.given.front().slot, suspect.blocks};
      scope_.spawn(mend(item.file->inode, item.ref, std::move(first), "another copy is not the same"));
    }
    scope_.spawn(mend(item.file->inode, item.ref, std::move(suspect),
                      "its copy is not what another server has, or what was read"));
  }
  // What this mount has written since, or is writing, is newer than what was read.
  if (item.file->writes().has_queued() || item.file->writes().change_count() != item.change_count) return;
  for (SlotBlocks& suspect : result->older)
    scope_.spawn(mend(item.file->inode, item.ref, std::move(suspect), "its copy is old"));
}

/// Has a server look at its copy and fetch a good one.
Task<void> Auditor::mend(InodeNumber inode, protocol::FileRef file, SlotBlocks request, std::string why) {
  std::uint64_t count = 0;
  for (const BlockRun& run : request.blocks) count += run.count;
  const BlockIndex first = request.blocks.front().first;
  protocol::RepairRequest message{std::move(file), std::move(request.blocks)};
  // finish() waits for these too: the server gives a repair up when its caller goes.
  blocks_ += count;
  auto answer = co_await servers_.call(request.slot, std::move(message), {}, loop_.now() + timing::kRepairTimeout);
  blocks_ -= count;
  ended_.notify_all();
  if (!answer) {
    log_.warn("repair not done server={} file={} first_block={} blocks={} because=\"{}\" error=\"{}\"", request.slot,
              inode, first, count, why, answer.error().message);
    co_return;
  }
  counters_.mended += answer->reply.repaired;
  if (answer->reply.repaired > 0)
    log_.info("repaired server={} file={} first_block={} blocks={} because=\"{}\"", request.slot, inode, first,
              answer->reply.repaired, why);
  else
    log_.info("nothing to repair server={} file={} first_block={} blocks={} though=\"{}\"", request.slot, inode, first,
              count, why);
}

}  // namespace mendfs::client
