#include "mirror/mirror.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "mirror/receive/checker.h"
#include "mirror/receive/edits.h"
#include "mirror/receive/receiver.h"
#include "mirror/send/sender.h"
#include "mirror/whole_state.h"

namespace mendfs::mirror {
namespace {

constexpr const char* kMirrorPrefix = "mirror-";
/// The source keeps so many of the snapshots that the target has. The older one serves if the target loses the newer.
constexpr std::size_t kBasesKept = 2;
/// A run without a timer waits this long for a source that is itself receiving. A run with a timer waits for its whole
/// period, since two timers with the same period could otherwise overlap on every run.
constexpr Duration kReceivingSourceWait = std::chrono::seconds(30);

/// A held one stays.
Task<Result<void>> drop_unless_held(Folder& folder, std::string name) {
  const Result<void> dropped = co_await folder.drop(std::move(name));
  co_return dropped.code() == ErrorCode::Refused ? Result<void>() : dropped;
}

class SourceEnd {
 public:
  SourceEnd(Folder& folder, Wire& wire, Wishes wishes) : folder_(folder), wire_(wire), wishes_(wishes) {}

  Task<Result<std::vector<Report>>> run() {
    MENDFS_CO_TRY_VOID(co_await read_offer());
    if (std::optional<Sending> rest = rest_of_begun()) MENDFS_CO_TRY_VOID(co_await send_one(std::move(*rest)));
    MENDFS_CO_TRY(Snapshot sent, co_await send_new(PathSet()));
    if (wishes_.verify) {
      Sending check{std::move(sent)};
      check.is_check = true;
      MENDFS_CO_TRY_VOID(co_await send_one(std::move(check)));
      // Later snapshots would be built on what is wrong.
      if (!reports_.back().differing.empty()) MENDFS_CO_TRY_VOID(co_await send_new(PathSet(reports_.back().differing)));
    }
    MENDFS_CO_TRY_VOID(co_await wire_.put_now(End()));
    co_return std::move(reports_);
  }

 private:
  std::string suffix() const { return fmt::format("-{:08x}", offer_.target); }

  /// Also deletes the snapshots that were taken for this target, and are of no more use.
  Task<Result<void>> read_offer() {
    MENDFS_CO_TRY(offer_, co_await wire_.expect<Offer>());
    MENDFS_CO_TRY(own_, co_await folder_.snapshots());
    for (const Offer::Snapshot& one : offer_.snapshots) target_names_.insert(one.name);
    std::erase_if(offer_.snapshots, [&](const Offer::Snapshot& one) {
      const Snapshot* const own = with_key(own_, one.key);
      return own == nullptr || own->name != one.name;
    });
    std::vector<SnapshotKey> kept;
    for (auto one = offer_.snapshots.rbegin(); one != offer_.snapshots.rend() && kept.size() < kBasesKept; ++one)
      kept.push_back(one->key);
    if (offer_.begun) kept.push_back(offer_.begun->key);
    if (offer_.begun && offer_.begun->base) kept.push_back(*offer_.begun->base);
    // A target under an old checkpoint offers too little, and has these again after its way back.
    std::size_t spared_count = reports_.empty() ? kBasesKept : 0;
    for (const Snapshot& one : own_) {
      const bool is_own = one.name.starts_with(kMirrorPrefix) && one.name.ends_with(suffix()) && !one.arrival;
      if (!is_own || one.is_inherited || std::ranges::contains(kept, one.key)) continue;
      if (spared_count > 0)
        --spared_count;
      else
        MENDFS_CO_TRY_VOID(co_await drop_unless_held(folder_, one.name));
    }
    co_return Result<void>();
  }

  void set_base(Sending& sending, const SnapshotKey& key) const {
    const auto offered = std::ranges::find(offer_.snapshots, key, &Offer::Snapshot::key);
    if (offered == offer_.snapshots.end()) return;
    sending.base = *with_key(own_, key);
    sending.whole.add_all(offered->lacking);
  }

  std::optional<Sending> rest_of_begun() const {
    const Snapshot* const snapshot = offer_.begun ? with_key(own_, offer_.begun->key) : nullptr;
    if (snapshot == nullptr || snapshot->is_partial) return std::nullopt;
    Sending sending{*snapshot};
    if (offer_.begun->base) set_base(sending, *offer_.begun->base);
    if (offer_.begun->base && !sending.base) return std::nullopt;
    sending.whole.add_all(offer_.begun->whole);
    sending.from = offer_.begun->position;
    return sending;
  }

  Task<Result<Snapshot>> send_new(PathSet whole) {
    const Duration period(std::min(wishes_.every, protocol::kHoldMax));
    const Duration patience = std::max(period, kReceivingSourceWait);
    Sending sending;
    sending.whole = std::move(whole);
    if (!offer_.snapshots.empty()) set_base(sending, offer_.snapshots.back().key);
    const InodeNumber base = sending.base ? sending.base->top : 0;
    MENDFS_CO_TRY(Snapshot snapshot,
                  co_await take_whole(folder_, base, kMirrorPrefix, suffix(), target_names_, patience));
    sending.snapshot = snapshot;
    MENDFS_CO_TRY_VOID(co_await send_one(std::move(sending)));
    co_return snapshot;
  }

  Task<Result<void>> send_one(Sending sending) {
    sending.wants_total = wishes_.wants_total;
    MENDFS_CO_TRY(sending.snapshot, co_await trace_to_first_site(folder_, sending.snapshot));
    MENDFS_CO_TRY_VOID(co_await send_stream(folder_, wire_, std::move(sending)));
    MENDFS_CO_TRY(Report report, co_await wire_.expect<Report>());
    reports_.push_back(std::move(report));
    co_return co_await read_offer();
  }

  Folder& folder_;
  Wire& wire_;
  const Wishes wishes_;
  Offer offer_;  // only with the snapshots that both ends have
  std::set<std::string> target_names_;
  std::vector<Snapshot> own_;
  std::vector<Report> reports_;
};

/// Deletes the oldest snapshots that mirrors have brought from the folder that `head` is of, but not its base.
Task<Result<void>> drop_oldest(Folder& folder, Head head, std::uint32_t keep) {
  MENDFS_CO_TRY(std::vector<Snapshot> all, co_await folder.snapshots());
  std::erase_if(all, [&](const Snapshot& one) {
    return !one.arrival || !one.arrival->is_mirrored || !is_same_folder(one.key, head.key);
  });
  all.resize(all.size() - std::min<std::size_t>(all.size(), std::max(keep, 1U)));
  for (const Snapshot& one : all)
    if (one.key != head.base) MENDFS_CO_TRY_VOID(co_await drop_unless_held(folder, one.name));
  co_return Result<void>();
}

Task<Result<std::vector<Report>>> run_target(Folder& folder, Wire& wire, Wishes wishes) {
  MENDFS_CO_TRY_VOID(co_await folder.lock());
  Receiver receiver(folder, wire, Receiver::Source::Mirror, wishes);
  MENDFS_CO_TRY_VOID(co_await receiver.recover());
  std::vector<Report> reports;
  // A new snapshot, its check, and one more for what that has found. A source must not push out the target's history.
  int streams_left = wishes.verify ? 3 : 1;
  Head last;
  for (;;) {
    MENDFS_CO_TRY(Offer offer, co_await receiver.offer());
    MENDFS_CO_TRY_VOID(co_await wire.put_now(std::move(offer)));
    MENDFS_CO_TRY(Record first, co_await wire.next());
    if (std::holds_alternative<End>(first) && !reports.empty()) break;
    if (!std::holds_alternative<Head>(first)) co_return Wire::out_of_turn();
    last = std::get<Head>(std::move(first));
    if ((!last.is_resumed || last.is_check) && streams_left-- == 0) co_return Wire::out_of_turn();
    // An earlier run may have failed for want of what this frees.
    if (last.base) MENDFS_CO_TRY_VOID(co_await drop_oldest(folder, last, wishes.keep));
    Task<Result<Report>> taking = last.is_check ? check_stream(folder, wire, last) : receiver.receive(last);
    MENDFS_CO_TRY(Report report, co_await std::move(taking));
    if (report.was_there) co_return Wire::out_of_turn();
    reports.push_back(report);
    MENDFS_CO_TRY_VOID(co_await wire.put(std::move(report)));
  }
  last.base.reset();
  MENDFS_CO_TRY_VOID(co_await drop_oldest(folder, std::move(last), wishes.keep));
  co_return reports;
}

Task<Result<std::vector<Report>>> run_role(Loop& loop, client::Filesystem& files, Wire& wire, Hello own) {
  const auto if_missing = own.is_source ? Folder::IfMissing::Fail : Folder::IfMissing::Make;
  MENDFS_CO_TRY(Folder folder, co_await Folder::open(loop, files, own.path, if_missing));
  if (!own.is_source) {
    MENDFS_CO_TRY(std::vector<Report> reports, co_await run_target(folder, wire, own.wishes));
    MENDFS_CO_TRY_VOID(co_await wire.put_now(End()));
    co_return reports;
  }
  wire.limit(own.wishes.bytes_per_second);
  SourceEnd source(folder, wire, own.wishes);
  MENDFS_CO_TRY(std::vector<Report> reports, co_await source.run());
  MENDFS_CO_TRY_VOID(co_await wire.expect<End>());
  co_return reports;
}

Task<Result<void>> check_whole(Folder& folder, InodeNumber base, Snapshot snapshot) {
  std::string subject = "the folder";
  if (!snapshot.is_partial) {
    MENDFS_CO_TRY(const std::optional<std::string> below,
                  co_await find_partly_received_below(folder, base, snapshot.top));
    if (!below) co_return Result<void>();
    subject = "its subfolder " + *below;
  }
  co_return Error{ErrorCode::Refused,
                  fmt::format("{}: {} was taken when {} had only partly received a snapshot, so it mixes old "
                              "and new files. Send another snapshot",
                              folder.path(), snapshot.name, subject)};
}

}  // namespace

Task<Result<std::vector<Report>>> run_end(Loop& loop, client::Filesystem& files, Wire& wire, Hello own) {
  Result<std::vector<Report>> reports = co_await run_role(loop, files, wire, std::move(own));
  if (reports.ok()) co_return reports;
  co_return co_await wire.fail(reports.error());
}

Task<Result<Report>> send(Loop& loop, client::Filesystem& files, Wire& wire, Hello own, std::string snapshot,
                          std::string since) {
  MENDFS_CO_TRY(Folder folder, co_await Folder::open(loop, files, own.path, Folder::IfMissing::Fail));
  Sending sending;
  MENDFS_CO_TRY(Snapshot named, co_await folder.snapshot(std::move(snapshot)));
  MENDFS_CO_TRY(sending.snapshot, co_await trace_to_first_site(folder, std::move(named)));
  if (!since.empty()) {
    MENDFS_CO_TRY(Snapshot base, co_await folder.snapshot(std::move(since)));
    MENDFS_CO_TRY(sending.base, co_await trace_to_first_site(folder, std::move(base)));
    MENDFS_CO_TRY(const SeenFile earlier, co_await see_inode(folder.files(), sending.base->top));
    MENDFS_CO_TRY(const SeenFile later, co_await see_inode(folder.files(), sending.snapshot.top));
    if (earlier.attributes.change >= later.attributes.change)
      co_return Error{ErrorCode::InvalidArgument, "--since needs a snapshot from before the one that is sent"};
  }
  const InodeNumber base_top = sending.base ? sending.base->top : 0;
  MENDFS_CO_TRY_VOID(co_await check_whole(folder, base_top, sending.snapshot));
  sending.wants_total = own.wishes.wants_total;
  wire.limit(own.wishes.bytes_per_second);
  MENDFS_CO_TRY(Report report, co_await send_stream(folder, wire, std::move(sending)));
  MENDFS_CO_TRY_VOID(co_await wire.end());
  co_return report;
}

Task<Result<Report>> receive(Loop& loop, client::Filesystem& files, Wire& wire, Hello own) {
  MENDFS_CO_TRY(Head head, co_await wire.expect<Head>());
  if (head.is_check) co_return Wire::out_of_turn();
  MENDFS_CO_TRY(Folder folder, co_await Folder::open(loop, files, own.path, Folder::IfMissing::Make));
  MENDFS_CO_TRY_VOID(co_await folder.lock());
  Receiver receiver(folder, wire, Receiver::Source::File, own.wishes);
  MENDFS_CO_TRY_VOID(co_await receiver.recover());
  co_return co_await receiver.receive(std::move(head));
}

Task<Result<RolledBack>> rollback(Loop& loop, client::Filesystem& files, std::string path, std::string snapshot,
                                  std::function<void(const std::string&)> on_saved) {
  MENDFS_CO_TRY(Folder folder, co_await Folder::open(loop, files, std::move(path), Folder::IfMissing::Fail));
  MENDFS_CO_TRY(Snapshot to, co_await folder.snapshot(std::move(snapshot)));
  MENDFS_CO_TRY_VOID(co_await folder.lock());
  MENDFS_CO_TRY_VOID(co_await check_rollback(folder, to.top));
  MENDFS_CO_TRY(Snapshot present, co_await folder.take_new("before-rollback-"));
  on_saved(present.name);
  // No interrupted mirror may go on with this folder. A partly received one stays marked until it is whole again.
  const bool was_partial = present.is_partial;
  Task<Result<void>> noting = was_partial ? note_as_spoiled(folder) : remove_notes(folder);
  MENDFS_CO_TRY_VOID(co_await std::move(noting));
  MENDFS_CO_TRY(RolledBack done, co_await roll_back(folder, std::move(present), std::move(to), Purpose::RollBack));
  if (!was_partial) co_return done;
  MENDFS_CO_TRY_VOID(co_await remove_notes(folder));
  co_return done;
}

}  // namespace mendfs::mirror
