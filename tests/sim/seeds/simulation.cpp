#include "tests/sim/seeds/simulation.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>

#include "base/page_size.h"
#include "base/rare.h"
#include "block/placement.h"
#include "metaserver/snapshots/schedule.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/census_audit.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/copy_audit.h"
#include "tests/sim/cluster/deletion_audit.h"
#include "tests/sim/cluster/installed.h"
#include "tests/sim/cluster/protocol_watch.h"
#include "tests/sim/cluster/sums_audit.h"
#include "tests/sim/cluster/users.h"
#include "tests/sim/seeds/ballast.h"
#include "tests/sim/seeds/branch_watch.h"
#include "tests/sim/seeds/disk_watch.h"
#include "tests/sim/seeds/host_audit.h"
#include "tests/sim/seeds/mirrorer.h"
#include "tests/sim/seeds/outgrown_spare.h"
#include "tests/sim/seeds/restore_drill.h"
#include "tests/sim/seeds/routine_drill.h"
#include "tests/sim/seeds/snapshotter.h"
#include "tests/sim/seeds/undoer.h"

namespace mendfs::sim {
namespace {

constexpr auto kFaultsLast = 25s;
/// With long absences the same work and the same faults are spread over a longer time.
constexpr int kLongRunFactor = 4;
/// An audit that has waited in vain says why, and has the time for that.
constexpr auto kAuditSpeaksWithin = 30s;
/// So long the operator watches a migration on full disks before more files are deleted.
constexpr auto kRoomMadeEvery = 15s;
/// A nearly full disk excuses the layers of a file only when their merge has had this much time.
constexpr auto kMergesAwaitedIfFull = 30s;

/// The operator frees this many percent of the capacity at a time.
constexpr std::uint64_t kRoomStep = 21;
constexpr std::size_t kFilesAddedAtEnd = 3;

/// While it lives, the product's pages and hours are as short as the seed says.
class ShortLimits {
 public:
  explicit ShortLimits(const Shape& shape)
      : page_size_(std::exchange(page_size_max, shape.page_size)),
        hour_(std::exchange(metaserver::schedule_hour, 6s)) {}
  ShortLimits(const ShortLimits&) = delete;
  ~ShortLimits() {
    page_size_max = page_size_;
    metaserver::schedule_hour = hour_;
  }

 private:
  std::uint64_t page_size_;
  Duration hour_;
};

class Run {
 public:
  explicit Run(Shape shape)
      : shape_(std::move(shape)),
        limits_(shape_),
        world_(shape_.seed),
        cluster_(world_, shape_.seats, shape_.member_count, shape_.redundancy),
        ballast_(cluster_, first_uid(), shape_.is_installed ? RoutineDrill::kUserCount : 1),
        watch_(cluster_, journal_),
        users_(cluster_, journal_),
        faults_(shape_, cluster_, users_, journal_),
        drill_(shape_, cluster_, journal_),
        has_sharers_(shape_.has(Ingredient::SharedWrites)),
        has_lockers_(shape_.has(Ingredient::Locks)) {
    if (shape_.is_installed) cluster_.found_on_first_host();
    if (shape_.has(Ingredient::Trash))
      undoer_.emplace(cluster_, journal_,
                      Undoer::Options{.kept_elsewhere = shape_.has(Ingredient::ShortTrash) ? 4s : installed().trash,
                                      .has_versions = shape_.has(Ingredient::Versions),
                                      .has_quota = shape_.has(Ingredient::Quotas)});
    const auto may_have = [this](const std::string& path, const std::string& bytes) {
      return ballast_.may_have(path, bytes) && (!undoer_ || undoer_->may_have(path, bytes));
    };
    const std::size_t snapshots_kept_max = shape_.random_of(Ingredient::Snapshots, "number").between(2, 6);
    if (shape_.has(Ingredient::Snapshots))
      snapshotter_.emplace(cluster_, journal_,
                           Snapshotter::Options{.folders = snapshot_folders(),
                                                .kept_max = snapshots_kept_max,
                                                .has_schedule = shape_.has(Ingredient::Schedules),
                                                .clones = shape_.has(Ingredient::SnapshotClones),
                                                .diffs = shape_.has(Ingredient::SnapshotDiffs),
                                                .holds = shape_.has(Ingredient::Holds),
                                                .may_have = may_have});
    if (shape_.random_of(Ingredient::Restore, "short hold").one_in(2)) cluster_.hold_after_restore(10s);
    if (shape_.has(Ingredient::CopyOnWrite)) cluster_.copy_on_write();
    cluster_.census_options() = frequent_censuses();
    if (shape_.has(Ingredient::ShortTrash)) cluster_.census_options().keep = 4s;
    journal_.now = [this] { return world_.now(); };
    journal_.holders = [this] { return cluster_.complete_holders(); };
    journal_.is_listed = [this](Slot slot, Range range) {
      return std::ranges::count(cluster_.lists().ranges_of(slot), range) > 0;
    };
    journal_.count_fenced = [this](const std::string& client) { return cluster_.count_fenced(client); };
    journal_.is_recovered = [this](const std::string& client, Time died) {
      return cluster_.is_recovered(client, died);
    };
  }

  Outcome execute() {
    seed_machines_of("preparation");
    cluster_.start_all();
    const DiskWatch disks(cluster_, journal_);
    begin_settling();
    if (shape_.is_installed) {
      begin_as_installed();
    } else if (shape_.has(Ingredient::Stripes) || shape_.has(Ingredient::NoAudit)) {
      perform("making the filesystem", &Run::only_mount);
      faults_.set_first();
    }
    if (undoer_) perform("setting a trash", &Run::prepare_undoer);
    if (shape_.is_full) perform("filling the disks", &Run::fill);
    if (!journal_.failure.empty()) return report();
    start_users();
    if (!first_mounted_at_) first_mounted_at_ = world_.now();
    // The ring is made in peace: making it needs every server at once.
    const auto is_made = [&] { return is_all_made(); };
    for (int tries = 0; shape_.is_full && tries < 6 && !world_.run_until(is_made, 10s); ++tries)
      perform("making room to begin", &Run::make_room);
    // specification/faults.md: "Further writes return ENOSPC at once, until there is space". runbook.md: "Delete
    // files."
    while (!world_.run_until(is_made, 60s) && shape_.is_full && full_percent_ > kRoomStep &&
           journal_.excuse(has_full_disk(), "users wait for a full dataserver")) {
      full_percent_ -= kRoomStep;
      begin_settling();
      perform("making more room to begin", &Run::make_room);
    }
    if (!is_made()) journal_.fail("the users cannot make their first files: " + describe());
    start_keepers_of_history();
    faults_.begin();
    drill_.begin();
    (void)world_.run_until([&] { return stuck_or_done(); },
                           kFaultsLast * (shape_.has(Ingredient::LongAbsences) ? kLongRunFactor : 1));
    faults_.stop();
    begin_settling();
    if (undoer_) undoer_->stop();
    if (snapshotter_) snapshotter_->stop();
    if (mirrorer_) mirrorer_->stop();
    if (shape_.is_full && !users_.done()) perform("the work on full disks", &Run::keep_room);
    if (!world_.run_until([&] { return stuck_or_done(); }, patience()))
      journal_.fail("the users are stuck although all is well: " + describe());
    users_.stop_reader();
    if (journal_.failure.empty()) converge();
    if (journal_.excuse(have_both_copies_failed(), "a damaged replica restarted after the other was replaced"))
      journal_.failure.clear();
    if (!journal_.failure.empty()) journal_.failure += "\nThe servers now: " + diagnose();
    return report();
  }

 private:
  Outcome report() {
    Outcome outcome{journal_.failure, world_.trace(), summary(), journal_.shared.reads, journal_.excused, met(), {}};
    outcome.checked = {{"locks", journal_.locked.grants},
                       {"locks that a mount granted by itself", journal_.locked.granted_here},
                       {"recalls", journal_.locked.recalls},
                       {"clones", journal_.clones}};
    outcome.checked.merge(routine_checked_);
    if (undoer_) outcome.checked["files restored from the trash"] = undoer_->restored_count();
    if (snapshotter_) outcome.checked["files read in snapshots"] = snapshotter_->read_count();
    if (mirrorer_) outcome.checked["trees of mirrors and rollbacks"] = mirrorer_->compared_count();
    for (const auto& file : journal_.files) {
      const FileModel::Counts& counts = file->model.counts();
      outcome.checks += counts.checks;
      // specification/files.md: writes are lost in a crash if "bytes of a file were still in the worker's memory". All
      // such reads of these files are counted apart, so that the bound for the other files stays tight.
      if (file->was_cut_off) {
        outcome.excused["a read lacks a write that died with a worker"] += counts.excused_bytes + counts.excused_sizes;
        continue;
      }
      // specification/faults.md: "Writes of the last 5 s may be gone". Of a killed client, "everything that was closed
      // or fsync'd is there".
      outcome.excused["a read lacks a write that was not synced, or not delivered"] += counts.excused_bytes;
      outcome.excused["a read ends where the file did before such a write"] += counts.excused_sizes;
    }
    if (journal_.shared.model && journal_.shared.model->may_have_lost())
      ++outcome.excused["the shared file may lack a write that was not synced"];
    return outcome;
  }

  /// A new machine takes the seed of its own generator from the world's generator. This call gives the machines that
  /// are made next the same seeds, whatever was made before them. Each name may be used only once, or two mounts would
  /// choose the same session.
  void seed_machines_of(std::string_view name) {
    world_.random() = random_for(shape_.seed, fmt::format("machines: {}", name));
  }
  void seed_machines_of(Ingredient ingredient) { seed_machines_of(name_of_ingredient(ingredient)); }

  /// A fault has ended, or somebody has given a command.
  void begin_settling() { deadline_ = world_.now() + kSettlesWithin; }
  Duration patience() const { return deadline_ - world_.now(); }

  InstalledSettings installed() const { return installed_settings(shape_.host_count()); }
  std::uint32_t first_uid() const { return shape_.is_installed ? RoutineDrill::kAdministrator : 0; }

  /// The faults begin later, so the routine drill needs no excuses.
  void begin_as_installed() {
    const NetworkFaults faults = std::exchange(world_.network().faults(), {});
    perform("the installation", &Run::install_cluster);
    RoutineDrill routine(cluster_);
    const auto step = [this](const std::function<std::string()>& check) {
      if (journal_.failure.empty()) note(check());
      begin_settling();
    };
    const std::vector<std::size_t> hosts = cluster_.hosts();
    SimRandom random = random_for(shape_.seed, "routine drill");
    const auto any_host = [&] { return hosts[random.below(hosts.size())]; };
    step([&] { return routine.prepare(); });
    step([&] { return routine.meddle(RoutineDrill::kAdministrator + 1); });
    step([&] { return routine.move_files(RoutineDrill::kAdministrator + 1); });
    perform("filling the disks", &Run::fill);
    step([&] { return routine.delete_files(); });
    const bool is_upgrade = random.one_in(4);
    const std::vector<std::size_t> restarted = is_upgrade ? hosts : std::vector{any_host()};
    const auto how = is_upgrade ? RoutineDrill::Restart::ServersOnly : RoutineDrill::Restart::PowerCut;
    step([&] { return routine.restart(restarted, how, random.between(2, 20) * 1s); });
    // Repairs begin only after ten minutes, which take as long to simulate as the rest of a seed.
    const bool is_long = hosts.size() > shape_.redundancy.write_min && random.one_in(8);
    const Duration outage = is_long ? shape_.redundancy.replace_after + 1min : Duration(10s);
    step([&] { return routine.switch_off(any_host(), outage); });
    step([&] { return routine.write_what_fits(); });
    step([&] { return routine.clear(); });
    routine_checked_ = routine.checked();
    world_.network().faults() = faults;
  }

  Task<void> install_cluster(Env& env, client::Filesystem& filesystem) {
    note(co_await install(env, cluster_, filesystem));
    // `mend join` says that a host may be switched off once all copies are made.
    while (!cluster_.healthy() || !find_shared_host(cluster_.placement()).empty()) co_await sleep_for(env.loop, 500ms);
  }

  std::vector<std::string> snapshot_folders() const {
    std::vector<std::string> folders;
    if (!shape_.has(Ingredient::FolderSnapshots)) return folders;
    if (undoer_) folders.emplace_back("/undo");
    if (shape_.has(Ingredient::Names)) folders.emplace_back("/names");
    return folders;
  }

  void start_users() {
    WorkerOptions options;
    options.operation_count = static_cast<std::uint32_t>(random_for(shape_.seed, "operations").between(60, 120));
    if (shape_.is_installed) options.block_size = installed().block_size;
    options.uid = first_uid();
    options.unlinks = shape_.has(Ingredient::OpenUnlinked);
    options.clones = shape_.has(Ingredient::Clones);
    options.punches = shape_.has(Ingredient::Holes);
    options.kills_workers = shape_.has(Ingredient::KillWorker);
    options.upgrades_workers = shape_.has(Ingredient::UpgradeWorker);
    if (shape_.has(Ingredient::LargeFiles)) options.file_size_max *= shape_.is_full ? 2 : 4;
    if (shape_.has(Ingredient::LongAbsences)) options.pause_max *= kLongRunFactor;
    seed_machines_of("writers");
    users_.start(options, shape_.has(Ingredient::Names));
    seed_machines_of(Ingredient::SharedWrites);
    if (has_sharers_) users_.start_sharers();
    seed_machines_of(Ingredient::Locks);
    if (has_lockers_) users_.start_lockers();
    seed_machines_of("making room");
  }

  /// Starts the users of the trash, of snapshots and of mirrors.
  void start_keepers_of_history() {
    seed_machines_of(Ingredient::Trash);
    if (undoer_) undoer_->start();
    seed_machines_of(Ingredient::Snapshots);
    if (snapshotter_) snapshotter_->start();
    seed_machines_of(Ingredient::Mirrors);
    if (shape_.has(Ingredient::Mirrors)) start_mirrorer();
    seed_machines_of("new servers and audits");
  }

  void start_mirrorer() {
    mirrorer_.emplace(cluster_, journal_, shape_.random_of(Ingredient::Mirrors, "runs").next(), shape_.is_full,
                      shape_.has(Ingredient::FolderRollbacks));
    mirrorer_->start();
  }

  Ingredients met() const {
    Ingredients all = faults_.struck();
    all.add(drill_.met());
    for (const Ingredient given :
         {Ingredient::LargeFiles, Ingredient::Group, Ingredient::FullDisks, Ingredient::CopyOnWrite,
          Ingredient::OneWriteCopy, Ingredient::Upgrade, Ingredient::LostMessages, Ingredient::SmallPages})
      all.set(given, shape_.has(given));
    all.set(Ingredient::Defragment, defragmented_.is_reached());
    all.set(Ingredient::SlowDiskLeaves, slow_disk_left_.is_reached());
    all.set(Ingredient::Versions, undoer_ && undoer_->has_made_versions());
    all.set(Ingredient::Quotas, undoer_ && shape_.has(Ingredient::Quotas));
    all.set(Ingredient::Schedules, snapshotter_ && snapshotter_->has_read_scheduled());
    all.set(Ingredient::SnapshotClones, snapshotter_ && snapshotter_->has_cloned());
    all.set(Ingredient::SnapshotDiffs, snapshotter_ && snapshotter_->has_diffed());
    all.set(Ingredient::SharedWrites, journal_.shared.writes > 0);
    all.set(Ingredient::Locks, journal_.locked.grants > 0);
    all.set(Ingredient::Names, users_.names().changes > 0);
    all.set(Ingredient::OpenUnlinked, journal_.unlinks > 0);
    all.set(Ingredient::Clones, journal_.clones > 0);
    all.set(Ingredient::Holes, journal_.punches > 0);
    all.set(Ingredient::KillWorker, journal_.worker_kills > 0);
    all.set(Ingredient::UpgradeWorker, journal_.worker_upgrades > 0);
    all.set(Ingredient::Trash, undoer_ && undoer_->restored_count() > 0);
    all.set(Ingredient::ShortTrash,
            undoer_ && shape_.has(Ingredient::ShortTrash) && journal_.unlinks + users_.names().changes > 0);
    all.set(Ingredient::Snapshots, snapshotter_ && snapshotter_->read_count() > 0);
    all.set(Ingredient::FolderSnapshots, snapshotter_ && snapshotter_->has_read_folder());
    all.set(Ingredient::Holds, snapshotter_ && snapshotter_->has_met_hold());
    all.set(Ingredient::Mirrors, mirrorer_ && mirrorer_->compared_count() > 0);
    all.set(Ingredient::FolderRollbacks, mirrorer_ && mirrorer_->has_rolled_back());
    return all;
  }

  bool is_all_made() const {
    if (has_lockers_ && journal_.locked.inode == 0) return false;
    return journal_.files.size() >= users_.writer_count() && (!has_sharers_ || journal_.shared.inode != 0);
  }

  /// A disk is full for the users as soon as it refuses one of their writes, which have up to 16 KiB.
  /// specification/faults.md: "A write meets a full disk. The write waits 10 s in case space comes back".
  bool has_full_disk() {
    const auto is_full = [](const auto& disk) { return disk.second.free < (16U << 10); };
    return std::ranges::any_of(cluster_.placement().disks, is_full);
  }

  bool stuck_or_done() const { return !journal_.failure.empty() || users_.done(); }

  /// Everything is whole again, all copies agree, and a mount that knows nothing reads what was written.
  void converge() {
    begin_settling();
    if (!world_.run_until([&] { return users_.reader_done() || !journal_.failure.empty(); }, patience()))
      journal_.fail("the reader is stuck: " + describe());
    if (undoer_ && !world_.run_until([&] { return undoer_->is_done(); }, patience()))
      journal_.fail("the user of the trash is stuck: " + describe());
    if (snapshotter_ && !world_.run_until([&] { return snapshotter_->is_done(); }, patience()))
      journal_.fail("the user of snapshots is stuck: " + describe());
    if (mirrorer_ && !world_.run_until([&] { return mirrorer_->is_done(); }, patience()))
      journal_.fail("the user of mirrors is stuck: " + describe());
    if (snapshotter_) snapshotter_->check_names();
    if (!becomes_whole()) return;
    drill_.perform();
    // Decision 39: a rescue copy may lack the last fences, "and a new store hears nothing of them".
    if (drill_.met().has(Ingredient::Rescue)) watch_.forget_fences(drill_.rescued_fence());
    if (drill_.met().has(Ingredient::WayBack)) watch_.forget_fences(0);
    // specification/restore.md: a file that was migrated in between "keeps its new copies and block size".
    if (has_migrated_in_between()) faults_.set_redundancy_again();
    // specification/placement.md: "If at least `--write-min` other replicas remain, writes continue without a replica."
    // With a write minimum of 1, a placement group may have one copy then. A lost disk would be the second fault.
    if (world_.now() < drill_.felt_until()) world_.run_for(drill_.felt_until() - world_.now());
    do {
      begin_settling();
      if (!becomes_whole()) return;
    } while (faults_.strike_at_rest() || faults_.turn_audit_on());
    const Time before_rescue = world_.now();
    // specification/restore.md: for a file that was created since, "garbage collection puts its data into the trash as
    // an orphan".
    lost_.merge(drill_.rescue_amid(faults_));
    if (drill_.met().has(Ingredient::RescueAmidFaults)) watch_.forget_fences(drill_.rescued_fence());
    // specification/undo.md: "Files that were purged early since then stay gone after a restore, and neither `mend
    // status` nor `mend events` mentions them."
    if (undoer_ && drill_.met().has(Ingredient::RescueAmidFaults) && journal_.short_disk_at >= before_rescue)
      undoer_->doubt_early_expiries();
    // Also if the drill gave up: its wait for a rescue copy has used up the deadline.
    if (shape_.has(Ingredient::RescueAmidFaults)) {
      begin_settling();
      if (!becomes_whole()) return;
    }
    journal_.damaged.clear();
    if (shape_.has(Ingredient::SlowDisk) && faults_.may_lists_shrink()) {
      perform("writing beside a slow disk", &Run::write_beside_slow_disk);
      begin_settling();
      if (!becomes_whole()) return;
    }
    if (mirrorer_) {
      begin_settling();
      perform("the last mirrors", &Run::check_mirrors);
      begin_settling();
      if (!becomes_whole()) return;
    }
    perform("the last audit", &Run::audit);
    if (shape_.has(Ingredient::SlowDisk)) {
      perform("the work on hard disks", &Run::use_hard_disks);
      begin_settling();
      if (!becomes_whole()) return;
    }
    lose_a_host();
    if (!journal_.failure.empty()) return;
    watch_.forget_fences(0);
    lose_all_copies();
    if (!journal_.failure.empty() || drill_.go_back_for_good() || journal_.clones == 0) return;
    cluster_.start_all();
    perform("deleting the files", &Run::delete_files);
  }

  /// The rest stays as it was, and nothing reads as zeros.
  void lose_all_copies() {
    if (!shape_.has(Ingredient::WipeAllCopies)) return;
    cluster_.start_all();
    begin_settling();
    if (!becomes_whole() || !journal_.needed_holders.empty()) return;
    faults_.wipe_all_copies();
    // specification/placement.md: "If no dataserver has its own directory, the placement group waits for `mend
    // declare-lost`."
    for (begin_settling(); !cluster_.healthy() && world_.now() < deadline_; world_.run_for(3s))
      faults_.declare_lost(journal_.wiped);
    if (becomes_whole()) perform("reading what is left", &Run::read_remains);
  }

  /// Also block by block, since one lost block fails a longer read.
  Task<void> read_remains(Env& env, client::Filesystem& filesystem) {
    co_await read_all(env, filesystem);
    for (const auto& file : journal_.files)
      if (file->inode != 0 && !file->unlinked) note(co_await read_blocks(filesystem, file.get()));
  }

  Task<std::string> read_blocks(client::Filesystem& filesystem, const Journal::File* file) {
    constexpr std::uint64_t kStep = std::uint64_t{3} * kBlockSizeDefault;
    const Result<client::Opened> opened = co_await filesystem.open(file->inode, client::OpenFlags());
    if (!opened.ok()) co_return file->name + ": " + opened.error().message;
    const std::vector<Layout> layouts(1, opened->attributes.layout);
    std::optional<std::string> wrong;
    for (Extent block{0, kBlockSizeDefault}; block.offset < opened->attributes.size && !wrong; block.offset += kStep) {
      const Result<Buffer> bytes = co_await filesystem.read(opened->handle, block.offset, kBlockSizeDefault);
      if (bytes.ok())
        wrong = file->model.check(block.offset, block.size, text_of(*bytes), file->model.seen_by_others());
      else if (!journal_.excuse_away_copy(bytes.code(), ranges_of(layouts, std::vector(1, block)), world_.now()))
        wrong = fmt::format("byte {} was not wiped: {}", block.offset, bytes.error().message);
    }
    filesystem.release(opened->handle);
    co_return wrong ? file->name + ": " + *wrong : std::string();
  }

  bool has_migrated_in_between() const { return drill_.met().has(Ingredient::WayBack) && !journal_.settings.empty(); }

  bool becomes_whole() {
    for (Time room_due = world_.now() + kRoomMadeEvery; journal_.failure.empty();) {
      if (faults_.has_settled() && cluster_.healthy()) break;
      // specification/files.md: "A migration needs room for the old and the new copies of a file".
      // specification/undo.md: if a dataserver "is too full to catch up [...] delete snapshots or files".
      // specification/placement.md: "A drain is refused if the other dataservers lack the space."
      const bool is_waiting =
          world_.now() >= room_due &&
          (!journal_.settings.empty() || cluster_.has_too_full_holder() || faults_.is_told_to_make_room());
      const bool lacks_room = is_waiting && full_percent_ > kRoomStep;
      if (world_.now() >= deadline_) {
        journal_.fail("the cluster does not become whole: " + faults_.describe_waiting() + cluster_.describe());
      } else if (shape_.is_full && (lacks_room || cluster_.is_drain_short())) {
        if (lacks_room) full_percent_ -= kRoomStep;
        perform("making room", &Run::make_room);
        room_due = world_.now() + kRoomMadeEvery;
      } else if (shape_.is_full && is_waiting && journal_.short_disk_at + 1s > world_.now() && !has_grown_) {
        // Nothing is left to delete. specification/faults.md: "the dataserver stays behind until files are deleted or
        // it gets a larger disk".
        has_grown_ = journal_.excuse(true, "the disks had to grow");
        cluster_.grow_disks();
        begin_settling();
      } else if (world_.now() < room_due || !relieve_a_spare()) {
        world_.run_for(50ms);
      }
    }
    return journal_.failure.empty();
  }

  /// specification/faults.md: "If the other dataserver restarts before the new copies are made, and cannot read a
  /// record that it must replay, both copies of those placement groups have failed. The placement groups are declared
  /// lost". The fault plan cannot foresee that if the bits flip before the drain begins. The run ends there.
  bool have_both_copies_failed() {
    if (!faults_.has_flipped() || journal_.failure.find(invariant::kOnEveryHolder) == std::string::npos) return false;
    const std::optional<Range> range = watch_.range_that_lacks_write();
    Ranges declared_lost;
    for (Slot slot = 0; slot < cluster_.slot_count(); ++slot)
      if (store::BlockStore* store = cluster_.store(slot))
        for (const protocol::LostRange& lost : store->superblock().lost)
          if (lost.range == range && !journal_.wiped.contains(lost.range)) declared_lost.insert(lost.range);
    return journal_.was_good_copy_away(declared_lost, world_.now());
  }

  bool relieve_a_spare() {
    const std::optional<Slot> slot = slot_with_outgrown_spare(cluster_);
    if (!slot || !relieved_slots_.insert(*slot).second) return false;
    relieve_outgrown_spare(cluster_, journal_, *slot);
    return true;
  }

  /// Runs a job to its end, with a mount that knows nothing.
  using Job = Task<void> (Run::*)(Env& env, client::Filesystem& filesystem);
  void perform(const char* what, Job job) {
    if (!journal_.failure.empty()) return;
    Scope scope;
    bool done = false;
    scope.spawn(detail::keep_end(with_mount(cluster_.new_client(), job), &done));
    // The job may give commands, which move the deadline.
    while (!world_.run_until([&] { return done || !journal_.failure.empty(); }, patience() + kAuditSpeaksWithin)) {
      if (relieve_a_spare() || has_waited_for_reservations() || grow_disks_for_snapshotter()) begin_settling();
      if (patience() <= -kAuditSpeaksWithin) journal_.fail(fmt::format("{} is stuck: {}", what, describe()));
    }
  }

  /// Snapshots are deleted only after their keeper has checked them, and until then deleted files free nothing. That
  /// keeper may be reading a block whose replicas wait for this very space. specification/faults.md: "the dataserver
  /// stays behind until files are deleted or it gets a larger disk".
  bool grow_disks_for_snapshotter() {
    const bool is_held_up =
        shape_.is_full && snapshotter_ && !snapshotter_->is_done() && cluster_.has_too_full_holder();
    if (has_grown_ || patience() > -kAuditSpeaksWithin || !journal_.excuse(is_held_up, "the disks had to grow"))
      return false;
    has_grown_ = true;
    cluster_.grow_disks();
    return true;
  }

  /// specification/faults.md: "The leader reserves these dataservers for 30 s, and a new leader must wait until that
  /// time is over." Where messages are lost, one leader after the other may end sooner.
  bool has_waited_for_reservations() {
    const Time mounted = first_mounted_at_.value_or(world_.now());
    const bool is_late = mounted > deadline_ - kSettlesWithin + timing::kReserveTimeout;
    const bool may_change = shape_.has(Ingredient::LostMessages) && cluster_.member_count() > 1;
    const bool was_refused = std::ranges::any_of(world_.processes(), [](const auto& process) {
      return process->log().contains("another metaserver is creating its filesystem");
    });
    return journal_.excuse(may_change && was_refused && is_late && mounted < Time{} + 4 * kSettlesWithin,
                           "new leaders wait for reserved dataservers");
  }

  Task<void> with_mount(SimProcess& machine, Job job) {
    Env& env = machine.env();
    const std::unique_ptr<client::Filesystem> filesystem =
        co_await mount_patiently(env, cluster_.mount_options(machine));
    if (!first_mounted_at_) first_mounted_at_ = world_.now();
    co_await (this->*job)(env, *filesystem);
    co_await filesystem->unmount(env.loop.now() + 5s);
  }

  void note(const std::string& wrong) {
    if (!wrong.empty()) journal_.fail(wrong);
  }

  Task<void> only_mount(Env&, client::Filesystem&) { co_return; }
  Task<void> prepare_undoer(Env&, client::Filesystem& filesystem) { return undoer_->prepare(filesystem); }

  Task<void> check_mirrors(Env& env, client::Filesystem& filesystem) {
    const std::array older{Ingredient::WayBack, Ingredient::AcceptOldMetadata, Ingredient::Export,
                           Ingredient::Rescue,  Ingredient::RescueAmidFaults,  Ingredient::RecoverMeta};
    const bool has_gone_back = std::ranges::any_of(older, [this](Ingredient one) { return drill_.met().has(one); });
    return mirrorer_->check(env.loop, filesystem, has_gone_back);
  }

  Task<void> fill(Env& env, client::Filesystem& filesystem) {
    note(co_await ballast_.fill(env.loop, filesystem, shape_.redundancy.copy_count, shape_.full_percent, SIZE_MAX));
  }

  /// What the users have added may not fit. Then somebody deletes files.
  Task<void> keep_room(Env& env, client::Filesystem& filesystem) {
    // A damaged segment gives its space back once its blocks are mended, and so they are read.
    if (faults_.has_flipped()) co_await read_ballast(env, filesystem);
    for (std::uint64_t percent = shape_.full_percent; !users_.done();) {
      co_await delete_snapshots(env, filesystem);
      faults_.switch_off_left();
      faults_.drain_refused();
      note(co_await ballast_.make_room(filesystem, shape_.redundancy.copy_count, percent));
      // A damaged block that nobody reads keeps its segment until the scrub, and a small disk has few segments.
      if (faults_.has_flipped()) percent -= std::min<std::uint64_t>(percent, 2);
      // specification/faults.md: a dataserver without room "stays behind until files are deleted". That can be so below
      // `percent`. Until then each write to it takes 10 s to fail. runbook.md: "Delete files."
      const bool is_slowed = patience() < kSettlesWithin / 2 && (cluster_.has_too_full_holder() || has_full_disk());
      if (faults_.is_told_to_make_room() || journal_.excuse(is_slowed, "users wait for a full dataserver"))
        percent -= percent / 4;
      const Time freed = env.loop.now() + 10s;
      while (!users_.done() && env.loop.now() < freed) co_await sleep_for(env.loop, 200ms);
    }
  }

  /// They keep the files that have to make room.
  Task<void> delete_snapshots(Env& env, client::Filesystem& filesystem) {
    if (mirrorer_ && mirrorer_->is_done()) co_await mirrorer_->clear(filesystem);
    if (!snapshotter_ || !snapshotter_->is_done()) co_return;
    co_await snapshotter_->check(filesystem);
    co_await snapshotter_->clear(env.loop, filesystem);
  }

  Task<void> make_room(Env& env, client::Filesystem& filesystem) {
    co_await delete_snapshots(env, filesystem);
    if (faults_.has_flipped()) co_await read_ballast(env, filesystem);
    note(co_await ballast_.make_room(filesystem, shape_.redundancy.copy_count, full_percent_));
    if (undoer_ && (cluster_.is_drain_short() || full_percent_ < shape_.full_percent))
      co_await undoer_->empty_trash(filesystem);
    co_await sleep_for(env.loop, 10s);
  }

  Task<void> read_files(Env& env, client::Filesystem& filesystem) {
    for (const auto& file : journal_.files) {
      if (file->inode == 0 || file->unlinked) continue;
      const bool good = co_await check_file(filesystem, journal_, *file, "the last audit");
      if (!good) co_return;
    }
    if (has_sharers_) (void)co_await check_shared_file(env, &filesystem, journal_);
  }

  Task<void> read_ballast(Env&, client::Filesystem& filesystem) {
    note(co_await ballast_.check(filesystem, &journal_));
  }
  Task<void> read_all(Env& env, client::Filesystem& filesystem) {
    co_await read_files(env, filesystem);
    co_await read_ballast(env, filesystem);
  }

  void set_latencies(Duration least, Duration most, Serving serving) {
    for (std::size_t i = 0; i < cluster_.member_count(); ++i) cluster_.meta(i).disk().set_latency(least, most, serving);
    for (Slot slot = 0; slot < cluster_.slot_count(); ++slot)
      cluster_.data(slot).disk().set_latency(least, most, serving);
  }

  Task<Result<answers::ClusterStatus>> leader_status() {
    for (std::size_t member = 0; member < cluster_.member_count(); ++member)
      if (Cluster::MetaHost* host = cluster_.meta_host(member); host != nullptr && host->server().is_serving())
        co_return co_await host->server().status();
    co_return Error{ErrorCode::Unavailable, "no metaserver leads"};
  }

  Task<void> keep_writing(Env& env, client::Filesystem& filesystem, Duration length) {
    const std::string bytes(std::size_t{12} * kBlockSizeDefault, 's');
    for (const Time end = env.loop.now() + length; env.loop.now() < end;) {
      const Time begun = env.loop.now();
      const Result<InodeNumber> made = co_await make_path(filesystem, "/beside", S_IFREG | 0644, bytes);
      if (made.ok()) {
        const Result<std::string> read = co_await content_of_inode(filesystem, *made);
        if (!read.ok() || *read != bytes) note("a file that was written beside a slow disk is not whole");
      } else {
        const Result<protocol::Attributes> file = co_await find_path(filesystem, "/beside");
        if (!file.ok() || !journal_.excuse_no_space(made.code(), ranges_of(file->layout), begun))
          co_return note("a write beside a slow disk fails: " + made.error().message);
      }
      (void)co_await remove_path(filesystem, "/beside");
      co_await sleep_for(env.loop, 500ms);
    }
  }

  /// Amid the faults, a disk is seldom the only trouble for long enough to leave its lists.
  Task<void> write_beside_slow_disk(Env& env, client::Filesystem& filesystem) {
    const Slot slot = cluster_.lists().lists().rbegin()->second.primary();
    cluster_.data(slot).disk().set_latency(200ms, 400ms);
    co_await keep_writing(env, filesystem, 60s);
    cluster_.data(slot).disk().set_latency(kUsualLatencyMin, kUsualLatencyMax);
    // specification/placement.md: the "requests of the last 30 s" count, so the replica may still leave.
    co_await sleep_for(env.loop, 35s);
  }

  /// All dataservers must save the fence of a lost mount, and that takes longer than a heartbeat may.
  /// The handshakes of all lists up to `settled_list` have ended.
  Task<void> lose_mount_on_slow_disks(Env& env, std::uint64_t settled_list) {
    SimProcess& machine = cluster_.new_client();
    (void)co_await mount_patiently(machine.env(), cluster_.mount_options(machine));
    for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) cluster_.data(slot).disk().set_latency(700ms, 1s);
    const HolderTable before = cluster_.lists();
    const Time sudden_until = env.loop.now() + 10s;
    std::set<Slot> blockers;
    for (const Time end = env.loop.now() + 2 * timing::kSessionLease; env.loop.now() < end;) {
      co_await sleep_for(env.loop, 1s);
      const HolderTable after = cluster_.lists();
      std::set<Slot> absent;
      for (const auto& [range, old] : before.lists()) {
        const HolderList* const list = after.find(range);
        if (list == nullptr) continue;
        // A set that was being moved has a replica to spare, so it can lose one without becoming short.
        const bool is_short = list->holders.size() < std::min<std::size_t>(old.holders.size(), old.copy_count);
        // specification/placement.md: "At the beginning of sudden load", a set that has just changed may lose a
        // replica.
        const bool is_sudden = old.number > settled_list && env.loop.now() <= sudden_until;
        for (const Slot slot : old.slots()) {
          if (list->has(slot)) continue;
          if (is_short) absent.insert(slot);
          if (is_sudden) blockers.insert(slot);
        }
      }
      // "Its dataserver may leave its other replica sets too", but only until it is back.
      if (!std::ranges::includes(blockers, absent)) note("slow disks cost a copy");
      blockers = std::move(absent);
    }
  }

  /// Slow disks, with no other fault, cause no election and no false death.
  Task<void> use_hard_disks(Env& env, client::Filesystem& filesystem) {
    const Result<answers::ClusterStatus> before = co_await leader_status();
    const Time begun = env.loop.now();
    const BranchWatch<"heartbeats: a dataserver waits for its disk"> late;
    set_latencies(4ms, 12ms, Serving::InTurn);
    co_await read_files(env, filesystem);
    for (std::size_t i = 0; i < kFilesAddedAtEnd; ++i) {
      const std::string path = fmt::format("/on-hard-disks-{}", i);
      const Result<InodeNumber> made = co_await make_path(filesystem, path, S_IFDIR | 0755);
      if (made.ok()) (void)co_await remove_path(filesystem, path);
    }
    co_await keep_writing(env, filesystem, 3s);
    const std::uint64_t settled_list = cluster_.lists().newest();
    // So long the metaserver takes to miss a dataserver.
    co_await sleep_for(env.loop, 3s);
    if (late.is_reached()) note("a dataserver misses a heartbeat on a hard disk");
    co_await lose_mount_on_slow_disks(env, settled_list);
    set_latencies(kUsualLatencyMin, kUsualLatencyMax, Serving::SideBySide);
    const Result<answers::ClusterStatus> after = co_await leader_status();
    if (!before.ok() || !after.ok() || after->epoch != before->epoch) co_return note("hard disks cause an election");
    for (const answers::Dataserver& server : after->slots)
      if (server.state == "down" || server.since_ms * 1ms < env.loop.now() - begun - 1s)
        note(fmt::format("dataserver {} is taken for dead on a hard disk", server.slot));
  }

  /// All that is there can be read without any one host, unless no other one had room for a copy.
  void lose_a_host() {
    const std::vector<std::size_t> hosts = cluster_.hosts();
    if (!journal_.failure.empty()) return;
    begin_settling();
    const std::size_t host = hosts[random_for(shape_.seed, "last lost host").below(hosts.size())];
    const std::string within = find_range_within(cluster_, host);
    if (faults_.keeps_hosts_apart()) note(within);
    // A damaged block of the ballast is mended only once it was read, or scrubbed.
    if (!within.empty() || faults_.has_flipped()) perform("reading the ballast", &Run::read_ballast);
    const auto is_needed = [this](Slot slot) { return journal_.needed_holders.contains(slot); };
    if (!within.empty() || std::ranges::any_of(cluster_.slots_on(host), is_needed)) return;
    if (faults_.has_flipped()) world_.run_for(2s);
    for (const Slot slot : cluster_.slots_on(host)) cluster_.data(slot).kill();
    perform("reading without a host", &Run::read_all);
  }

  Task<void> audit(Env& env, client::Filesystem& filesystem) {
    // A read checks no copy of a server that the mount has not reached yet.
    co_await sleep_for(env.loop, 2s);
    if (shape_.has(Ingredient::Scrub) && faults_.has_flipped()) co_await check_scrub(env, filesystem);
    co_await read_files(env, filesystem);
    // Reading has reported what was bad; the mending is to be over by now.
    co_await sleep_for(env.loop, 5s);
    std::string difference;
    // A move that begins meanwhile adds a holder that has nothing yet.
    for (std::optional<std::uint64_t> compared; compared != cluster_.lists().newest();) {
      // A dataserver that others could not reach at the end of the faults leaves its lists, and is back after a pause.
      while (!faults_.has_settled() || !cluster_.healthy()) co_await sleep_for(env.loop, 1s);
      compared = cluster_.lists().newest();
      difference = co_await compare_copies(env, this, &filesystem);
      if (difference.empty()) break;
      // specification/faults.md: "The disk of another copy is full. The write reaches that copy when there is space."
      const bool lacks_room = journal_.full_disk_at + 1s > world_.now() &&
                              journal_.was_holder_full(compared_, world_.now()) && full_percent_ > kRoomStep;
      if (!journal_.excuse(lacks_room, "a copy waits for space")) continue;
      full_percent_ -= kRoomStep;
      co_await make_room(env, filesystem);
      // specification/faults.md: "The space of a deleted snapshot comes back within about a minute."
      for (const Time end = world_.now() + 1min; cluster_.has_used_up_reserve() && world_.now() < end;)
        co_await sleep_for(env.loop, 1s);
      compared.reset();
    }
    if (!difference.empty()) journal_.fail("the copies differ: " + difference);
    if (snapshotter_) co_await snapshotter_->take_by(env.loop, filesystem, deadline_);
    co_await delete_snapshots(env, filesystem);
    begin_settling();
    const auto copies = static_cast<std::uint32_t>(faults_.kept()->copies);
    note(co_await ballast_.fill(env.loop, filesystem, copies, shape_.full_percent, kFilesAddedAtEnd, &journal_));
    if (undoer_) co_await undoer_->check(filesystem);
    note(co_await find_wrong_sums(filesystem));
    if (undoer_) co_await undoer_->check_expiry(env.loop, filesystem, deadline_);
    if (undoer_) co_await undoer_->clear(filesystem);
    begin_settling();
    co_await make_room_for_census(env, filesystem);
    std::set<InodeNumber> inodes = other_inodes();
    for (const auto& file : journal_.files) {
      if (file->unlinked) continue;
      const Result<protocol::Attributes> found = co_await filesystem.get_attributes(file->inode);
      inodes.insert(file->inode);
      check_kept(file->name, found);
    }
    // specification/restore.md: "the old copies of files that were migrated in between" become orphans.
    lost_.insert(drill_.migrated_in_between().begin(), drill_.migrated_in_between().end());
    // So does "what was written in between to a file that now only a snapshot has".
    lost_.insert(drill_.tops_of_deleted().begin(), drill_.tops_of_deleted().end());
    note(co_await drop_orphans(env, cluster_, filesystem, lost_));
    co_await check_merges(env, filesystem, inodes);
    std::set<std::uint32_t> rings = co_await check_leftovers(env, filesystem, std::move(inodes));
    std::set<std::uint64_t> copy_counts = co_await copies_of_moved_folders(filesystem);
    copy_counts.insert(copies);
    note(co_await find_misplaced(env.loop, cluster_, std::move(rings), std::move(copy_counts), patience()));
  }

  /// specification/restore.md: "A dataserver whose reserve is used up cannot record a garbage collection."
  Task<void> make_room_for_census(Env& env, client::Filesystem& filesystem) {
    while (must_make_room_for_records()) {
      co_await sleep_for(env.loop, 20s);
      if (!journal_.excuse(cluster_.has_used_up_reserve(), "a census waits for space")) break;
      full_percent_ -= kRoomStep;
      co_await make_room(env, filesystem);
      begin_settling();
    }
  }

  /// A moved folder can keep its setting. specification/files.md: "If the destination has the same number of copies or
  /// fewer [...] nothing changes." New files in such a folder need rings, too.
  Task<std::set<std::uint64_t>> copies_of_moved_folders(client::Filesystem& filesystem) {
    std::set<std::uint64_t> counts;
    const std::set<InodeNumber> nodes = users_.names().nodes();
    for (const InodeNumber inode : nodes) {
      const Result<protocol::Attributes> found = co_await filesystem.get_attributes(inode);
      if (found.ok() && S_ISDIR(found->mode)) counts.insert(found->layout.copy_count);
    }
    co_return counts;
  }

  /// specification/faults.md: "Each dataserver therefore scrubs: it reads everything that it stores, and has damaged
  /// and lost blocks repaired."
  Task<void> check_scrub(Env& env, client::Filesystem& filesystem) {
    note(co_await scrub_all(env, cluster_, deadline_));
    co_await sleep_for(env.loop, 2s);
    CopyAudit copies(env, cluster_, journal_);
    for (const auto& file : journal_.files) {
      if (file->inode == 0 || file->unlinked) continue;
      const Result<protocol::Attributes> attributes = co_await attributes_now(&filesystem, file->inode);
      if (attributes.ok()) (void)co_await copies.compare(*attributes);
    }
    if (copies.has_met_damage()) journal_.fail("a scrub has left a damaged copy");
  }

  /// All that are no files of the workers.
  std::set<InodeNumber> other_inodes() {
    std::set<InodeNumber> inodes = users_.names().nodes();
    if (has_sharers_) inodes.insert(journal_.shared.inode);
    if (has_lockers_) inodes.insert(journal_.locked.inode);
    inodes.merge(ballast_.inodes());
    return inodes;
  }

  /// Without snapshots and trash, only clones keep layers (docs/decisions/0030-layers.md), and what has no room to
  /// merge.
  Task<void> check_merges(Env& env, client::Filesystem& filesystem, std::set<InodeNumber> inodes) {
    for (const auto& file : journal_.files)
      if (file->is_cloned) inodes.erase(file->inode);
    InodeNumber truncated = 0;
    const Time merged_by = env.loop.now() + kMergesAwaitedIfFull;
    while (!inodes.empty() && journal_.failure.empty()) {
      const Result<protocol::Attributes> file = co_await filesystem.get_attributes(*inodes.begin());
      // specification/undo.md: "A merge pauses if it would make a disk that is short of space fuller."
      const bool is_done = !file.ok() || file->below.empty() ||
                           journal_.excuse(env.loop.now() >= merged_by && journal_.full_disk_at + 2s > env.loop.now() &&
                                               journal_.was_holder_full(ranges_of(file->layout), env.loop.now()),
                                           "a file keeps its layers on a full disk");
      // specification/undo.md: after a mount's death, "that last merge waits for the next truncation".
      if (journal_.excuse(!is_done && (file->mode & protocol::kHasStrays) != 0 && truncated != file->inode,
                          "a dead writer's file keeps its layers until a truncate")) {
        protocol::SetAttributesRequest request;
        request.inode = truncated = file->inode;
        request.size = file->size;
        (void)co_await filesystem.set_attributes(std::move(request));
        begin_settling();
      }
      if (is_done)
        inodes.erase(inodes.begin());
      else if (env.loop.now() >= deadline_)
        journal_.fail(fmt::format("the layers of file {} are not merged", file->inode));
      else
        co_await sleep_for(env.loop, 1s);
    }
  }

  /// Nothing is stored but these. Answers the rings in which they lie.
  Task<std::set<std::uint32_t>> check_leftovers(Env& env, client::Filesystem& filesystem,
                                                std::set<InodeNumber> inodes) {
    std::set<InodeNumber> files;
    std::set<InodeNumber> others;
    std::set<std::uint32_t> rings;
    for (const InodeNumber inode : inodes) {
      const Result<protocol::Attributes> found = co_await filesystem.get_attributes(inode);
      files.insert(found.ok() ? found->data() : inode);
      if (!found.ok()) continue;
      // A folder that is moved while a setting is followed may keep its old one.
      if (S_ISREG(found->mode) || S_ISDIR(found->mode)) rings.insert(ring_index(found->layout.ring));
      for (const Layer& layer : found->below) others.insert(layer.number);
    }
    std::string left = co_await find_leftovers(env, cluster_, files, others, patience());
    files.insert(inodes.begin(), inodes.end());
    if (left.empty()) left = co_await find_unforgotten(env, cluster_, std::move(files));
    // specification/faults.md: "Once its reserve is used up, it records only the deletions that free something on its
    // own disk."
    if (!journal_.excuse(!left.empty() && must_make_room_for_records(), "deletions wait for space")) {
      note(left);
      co_return rings;
    }
    for (const InodeNumber inode : ballast_.inodes()) inodes.erase(inode);
    full_percent_ -= kRoomStep;
    co_await make_room(env, filesystem);
    begin_settling();
    inodes.merge(ballast_.inodes());
    co_return co_await check_leftovers(env, filesystem, std::move(inodes));
  }

  bool must_make_room_for_records() {
    return shape_.is_full && full_percent_ > kRoomStep && cluster_.has_used_up_reserve();
  }

  /// Half of them first, so that the others are read while their layers are merged. At last no layer is left.
  Task<void> delete_files(Env& env, client::Filesystem& filesystem) {
    co_await delete_every(2, filesystem);
    for (int i = 0; i < 3; ++i) {
      co_await sleep_for(env.loop, 2s);
      co_await read_files(env, filesystem);
    }
    co_await delete_every(1, filesystem);
    (void)co_await check_leftovers(env, filesystem, other_inodes());
  }

  Task<void> delete_every(std::size_t step, client::Filesystem& filesystem) {
    std::set<InodeNumber> doomed;
    for (std::size_t i = 0; i < journal_.files.size(); i += step) {
      journal_.files[i]->unlinked = true;
      doomed.insert(journal_.files[i]->inode);
    }
    note(co_await remove_from_root(filesystem, std::move(doomed)));
    if (undoer_) co_await undoer_->empty_trash(filesystem);
    begin_settling();
  }

  void check_kept(const std::string& name, const Result<protocol::Attributes>& file) {
    const Operator::Kept& kept = *faults_.kept();
    if (!file.ok())
      journal_.fail(fmt::format("{}: {}", name, file.error().message));
    else if (file->layout.copy_count != kept.copies || file->layout.block_size != kept.block_size)
      journal_.fail(fmt::format("{} has {} copies in blocks of {} bytes, and its folder says {} and {}", name,
                                file->layout.copy_count, file->layout.block_size, kept.copies, kept.block_size));
    else if (file->layout.stripe_size() != kept.stripe_size || file->inherited.audit != kept.audit)
      journal_.fail(name + " has another stripe or audit than its folder");
  }

  /// For the report of a failure: what the servers have now.
  std::string diagnose() {
    SimProcess& machine = cluster_.new_client();
    std::string difference = "unknown";
    bool done = false;
    Scope scope;
    scope.spawn(detail::keep_end(look(machine.env(), this, cluster_.mount_options(machine), &difference), &done));
    (void)world_.run_until([&] { return done; }, 60s);
    return difference.empty() ? "all copies are the same" : difference;
  }

  static Task<void> look(Env& env, Run* self, client::Options mount, std::string* difference) {
    std::unique_ptr<client::Filesystem> filesystem = co_await mount_patiently(env, std::move(mount));
    *difference = co_await compare_copies(env, self, filesystem.get());
  }

  static Task<Result<protocol::Attributes>> attributes_now(client::Filesystem* filesystem, InodeNumber inode) {
    MENDFS_CO_TRY(client::Opened opened, co_await filesystem->open_found(inode, client::OpenFlags()));
    filesystem->release(opened.handle);
    co_return std::move(opened.attributes);
  }

  /// The first difference between two copies of a block of any file; empty: none.
  static Task<std::string> compare_copies(Env& env, Run* self, client::Filesystem* filesystem) {
    CopyAudit copies(env, self->cluster_, self->journal_);
    std::vector<std::pair<std::string, InodeNumber>> files;
    for (const auto& file : self->journal_.files)
      if (file->inode != 0 && !file->unlinked) files.emplace_back(file->name, file->inode);
    if (self->journal_.shared.inode != 0) files.emplace_back("the shared file", self->journal_.shared.inode);
    for (std::size_t i = 0; i < files.size();) {
      const Result<protocol::Attributes> attributes = co_await attributes_now(filesystem, files[i].second);
      if (!attributes.ok()) co_return files[i].first + ": " + attributes.error().message;
      self->compared_ = ranges_of(attributes->layout);
      const std::string difference = co_await copies.compare(*attributes);
      if (difference.empty()) {
        ++i;
        continue;
      }
      // Unless its layers were merged meanwhile. A merge also writes blocks that show, with the bytes that they had.
      if (!attributes->below.empty()) co_await sleep_for(env.loop, 1s);
      const Result<protocol::Attributes> after = co_await attributes_now(filesystem, files[i].second);
      const bool has_same_layers = after.ok() && protocol::ref_of(*after) == protocol::ref_of(*attributes);
      if (!after.ok() || has_same_layers) co_return files[i].first + ": " + difference;
    }
    co_return std::string();
  }

  std::string describe() { return users_.describe() + cluster_.describe(); }
  std::string describe_world() const {
    std::string text;
    const Ingredients all = met();
    const Ingredients struck = faults_.struck();
    for (std::size_t i = 0; i < kIngredientCount; ++i)
      if (const auto one = static_cast<Ingredient>(i); all.has(one) && !struck.has(one))
        text += fmt::format(", {}", kIngredientNames[i]);
    return text;
  }
  std::string summary() const {
    const double seconds = std::chrono::duration<double>(world_.now()).count();
    return fmt::format(
        "{}{}; {} servers, {:.0f} s, {} messages; {} writes, {} "
        "reads, {} syncs, {} cuts, {} unlinks, {} clones, {} full disks, {} names, {} and {} shared, {} from kept "
        "pages; {}",
        shape_.describe(), describe_world(), cluster_.slot_count(), seconds, world_.network().delivered_count(),
        journal_.writes, journal_.reads, journal_.syncs, journal_.cuts, journal_.unlinks, journal_.clones,
        journal_.full_disks, users_.names().changes, journal_.shared.writes, journal_.shared.reads,
        journal_.shared.kept_reads, faults_.describe());
  }

  const Shape shape_;
  const ShortLimits limits_;
  BranchWatch<"defragmenter: a span is written anew"> defragmented_;
  BranchWatch<"lists: a slow disk leaves"> slow_disk_left_;
  Journal journal_;
  mutable SimWorld world_;
  Cluster cluster_;
  Ballast ballast_;
  ProtocolWatch watch_;
  Users users_;
  FaultPlan faults_;
  RestoreDrill drill_;
  std::optional<Undoer> undoer_;
  std::optional<Snapshotter> snapshotter_;
  std::optional<Mirrorer> mirrorer_;
  bool has_sharers_;            // mounts that write the same blocks
  bool has_lockers_;            // mounts that lock the same file
  std::set<InodeNumber> lost_;  // these may become orphans
  Ranges compared_;             // of the file whose copies were compared last
  std::map<std::string, std::uint64_t> routine_checked_;
  std::optional<Time> first_mounted_at_;
  Time deadline_{};  // see kSettlesWithin
  std::uint64_t full_percent_ = shape_.full_percent;
  bool has_grown_ = false;         // the disks
  std::set<Slot> relieved_slots_;  // Each disk gets space for its spare file only once.
};

}  // namespace

Outcome simulate(std::uint64_t seed) { return Run(shape_of(seed)).execute(); }

}  // namespace mendfs::sim
