#include "tests/sim/seeds/restore_drill.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "answers/rescue.h"
#include "client/base/prepared_write.h"
#include "env/future.h"
#include "metaserver/group/restore.h"
#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/records/state_keys.h"
#include "rpc/answer.h"
#include "rpc/client.h"
#include "tests/members.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/permits.h"
#include "tests/sim/seeds/last_files.h"
#include "tests/sim/seeds/outgrown_spare.h"

namespace mendfs::sim {
namespace {

constexpr const char* kLastFile = "/written before the loss";

/// Returns the former data numbers of the files that were migrated between two checkpoints. The journal sees a
/// migration only by its reads, and a file that is empty or has only holes is migrated without a read.
std::set<InodeNumber> find_old_copies(SimProcess& meta, const std::string& earlier, const std::string& later) {
  const auto stores = meta.kv().copy();
  const auto& records_after = stores.at(metaserver::checkpoint_path(later)).durable;
  std::set<InodeNumber> numbers;
  for (const auto& [key, value] : stores.at(metaserver::checkpoint_path(earlier)).durable) {
    const auto value_after = records_after.find(key);
    if (!key.starts_with(metaserver::keys::kInodeTag) || value_after == records_after.end()) continue;
    const protocol::Attributes before = unpack<metaserver::InodeRecord>(value)->attributes;
    const protocol::Attributes after = unpack<metaserver::InodeRecord>(value_after->second)->attributes;
    if (after.data() > before.data() && after.layout != before.layout) numbers.insert(before.data());
  }
  return numbers;
}

}  // namespace

bool lacks_room_for_rescue_copy(const answers::ClusterStatus& status) {
  return status.rescue && status.rescue->dataservers.empty() &&
         status.rescue->trouble.value_or("").ends_with("its disk has too little space");
}

RestoreDrill::RestoreDrill(const Shape& shape, Cluster& cluster, Journal& journal)
    : shape_(shape),
      cluster_(cluster),
      world_(cluster.world()),
      journal_(journal),
      random_(random_for(shape.seed, "restore drill")),
      env_(world_.process("meta operator").env()),
      meta_operator_(cluster) {}

void RestoreDrill::begin() {
  if (shape_.has(Ingredient::WayBack) || shape_.has(Ingredient::OldCheckpoint))
    scope_.spawn(make_checkpoint(std::chrono::milliseconds(random_.below(10'000))));
}

Task<void> RestoreDrill::make_checkpoint(Duration after) {
  co_await sleep_for(env_.loop, after);
  while (old_.empty()) {
    std::vector<rpc::Value> nothing;
    const Result<rpc::Value> made = co_await rpc::call(env_.network, cluster_.meta_address(), "checkpoint.create",
                                                       std::move(nothing), env_.loop.now() + 5s);
    if (made.ok()) old_ = *made->get<std::string>();
    co_await sleep_for(env_.loop, 1s);
  }
}

void RestoreDrill::perform() {
  scope_.cancel_all();
  const bool is_group = cluster_.member_count() > 1;
  const bool recovers = is_group && shape_.has(Ingredient::RecoverMeta);
  // A metaserver that is alone meets this amid the other faults.
  const bool restores = is_group && shape_.has(Ingredient::Restore);
  const bool goes_back = shape_.has(Ingredient::WayBack) && has_old();
  const bool exports = shape_.has(Ingredient::Export);
  const bool accepts = shape_.has(Ingredient::AcceptOldMetadata);
  const bool rescues = shape_.has(Ingredient::Rescue) && has_rescue_copy();
  if (!rescues && !recovers && !restores && !goes_back && !exports && !accepts) return;
  // So that a power cut takes nothing of what the users wrote.
  if (shape_.has(Ingredient::PowerCutData)) world_.run_for(6s);
  cluster_.hold_after_restore(metaserver::PlanOptions().hold_after_restore);
  const bool is_restored = (!recovers || recover()) && (rescues ? rescue() : recovers || leave_alone()) &&
                           (!restores || restore_in_place()) && (!goes_back || go_back_and_forth()) &&
                           (!accepts || accept_old_metadata()) && (!exports || restore_export());
  if (is_restored && ask("checkpoint.accept")) (void)regroup();
  journal_.troubled_until = world_.now() + kFaultFeltFor;
}

void RestoreDrill::begin_step(Ingredient step) {
  met_.set(step);
  random_ = shape_.random_of(step, "drill");
}

/// It goes with a wiped directory.
bool RestoreDrill::has_old() const {
  return std::ranges::count(cluster_.meta().kv().names(), metaserver::checkpoint_path(old_)) > 0;
}

bool RestoreDrill::go_back_for_good() {
  if (!shape_.has(Ingredient::OldCheckpoint) || !has_old()) return false;
  begin_step(Ingredient::OldCheckpoint);
  cluster_.start_all();
  const std::optional<std::string> saved = leave_alone() ? restore(old_) : std::nullopt;
  if (!saved) return true;
  find_wiped_files(*saved);
  if (!ask("checkpoint.accept")) return true;
  // Until all is freed that only this checkpoint has, also what its mounts may have had open.
  world_.run_for(kFaultFeltFor + kUnlinkedKeptFor);
  (void)finish(use_old_metadata(cluster_.new_client()), "the old checkpoint cannot be used");
  return true;
}

void RestoreDrill::wipe(std::size_t member) {
  cluster_.meta(member).kill();
  cluster_.meta(member).wipe();
}

bool RestoreDrill::recover() {
  // What the survivor lacks is lost, and its disk may have been full or slow until now.
  world_.run_for(2s);
  for (std::size_t member = 1; member < cluster_.member_count(); ++member) wipe(member);
  begin_step(Ingredient::RecoverMeta);
  return ask("meta.recover", {rpc::Value(true)}) &&
         world_.run_until([&] { return !cluster_.meta_host()->ended().empty(); }) && start_anew();
}

/// specification/restore.md: "A metaserver restores a checkpoint only while it is the only member of its group."
bool RestoreDrill::leave_alone() {
  for (std::size_t member = 1; member < cluster_.member_count(); ++member) {
    if (!finish(meta_operator_.until_membership_is(member, false), "a metaserver cannot leave")) return false;
    wipe(member);
  }
  return true;
}

bool RestoreDrill::regroup() {
  for (std::size_t member = 1; member < cluster_.member_count(); ++member) {
    cluster_.start(cluster_.meta(member));
    if (!finish(meta_operator_.until_membership_is(member, true), "a metaserver cannot join")) return false;
  }
  return true;
}

bool RestoreDrill::restore_in_place() {
  begin_step(Ingredient::Restore);
  meta_operator_.restore_in_place();
  return start_anew();
}

/// runbook.md, "The metadata is older than the data". It is older by one start, and by what was done in the background.
bool RestoreDrill::accept_old_metadata() {
  cluster_.meta().kill();
  const SimProcess::Backup backup = cluster_.meta().back_up();
  cluster_.start(cluster_.meta());
  // specification/restore.md: "A metaserver restores a checkpoint only while it is the only member of its group." So
  // the other members have left by now.
  const auto is_whole = [&] { return cluster_.meta_host()->serving() && cluster_.are_dataservers_healthy(); };
  bool has_settled = world_.run_until(is_whole, kSettlesWithin);
  if (const std::optional<Slot> slot = has_settled ? std::nullopt : slot_with_outgrown_spare(cluster_)) {
    relieve_outgrown_spare(cluster_, journal_, *slot);
    has_settled = world_.run_until(is_whole, kSettlesWithin);
  }
  // specification/restore.md: "A dataserver that is too full to catch up after a power cut delays the restore". The
  // drill compares all files, so it can delete none.
  if (!has_settled && journal_.excuse(cluster_.has_too_full_holder(), "the disks had to grow")) {
    cluster_.grow_disks();
    has_settled = world_.run_until(is_whole, kSettlesWithin);
  }
  if (!has_settled) {
    journal_.fail("the cluster does not become whole after a start of the metaserver: " + cluster_.describe());
    return false;
  }
  begin_step(Ingredient::AcceptOldMetadata);
  cluster_.meta().kill();
  cluster_.meta().put_back(backup);
  // Half of those that hold something must answer.
  const HolderTable lists = cluster_.lists();
  std::set<Slot> holders;
  for (const auto& [range, list] : lists.lists())
    for (const Holder& holder : list.holders) holders.insert(holder.slot);
  const bool is_one_away = random_.one_in(2) && holders.size() > 1;
  if (is_one_away) cluster_.data(static_cast<Slot>(random_.below(cluster_.slot_count()))).kill();
  journal_.restore_metadata();
  cluster_.start(cluster_.meta());
  if (!ask("ring.accept_old_metadata")) return false;
  if (!is_one_away) return true;
  // "So when all are back, take the three steps above."
  cluster_.start_all();
  world_.run_for(std::chrono::milliseconds(random_.below(5'000)));
  meta_operator_.restore_in_place();
  return start_anew();
}

bool RestoreDrill::go_back_and_forth() {
  begin_step(Ingredient::WayBack);
  journal_.migrated.clear();
  const std::optional<std::string> saved = restore(old_);
  if (!saved) return false;
  if (!finish(use_old_metadata(cluster_.new_client()), "the old checkpoint cannot be used")) return false;
  expect_orphans(*saved);
  disturb();
  // Long enough for merges, the trash and the fences of mounts that only the old checkpoint knows.
  world_.run_for(random_.one_in(6) ? 25s : 2s);
  const std::optional<std::string> between = restore(*saved);
  if (!between) return false;
  migrated_in_between_ = journal_.migrated;
  migrated_in_between_.merge(find_old_copies(cluster_.meta(), *saved, *between));
  return true;
}

/// specification/restore.md: "what was written in between to a file that now only a snapshot has" becomes an orphan.
void RestoreDrill::expect_orphans(const std::string& saved) {
  const KvStore checkpoint = std::move(cluster_.meta().kv().copy().at(metaserver::checkpoint_path(saved)));
  for (const auto& [inode, top] : written_tops_) {
    const auto stored = checkpoint.durable.find(metaserver::keys::inode(inode));
    if (stored == checkpoint.durable.end()) continue;
    const Result<metaserver::InodeRecord> file = unpack<metaserver::InodeRecord>(stored->second);
    if (journal_.excuse(file.ok() && file->snapshots.is_held, "the way back may leave an orphan beside a snapshot"))
      tops_of_deleted_.insert(top);
  }
}

/// The journal does not know which of a file's layouts was the last.
void RestoreDrill::find_wiped_files(const std::string& saved) {
  if (journal_.wiped.empty()) return;
  const KvStore checkpoint = std::move(cluster_.meta().kv().copy().at(metaserver::checkpoint_path(saved)));
  for (const auto& file : journal_.files) {
    const auto stored = checkpoint.durable.find(metaserver::keys::inode(file->inode));
    if (stored == checkpoint.durable.end()) continue;
    const Result<metaserver::InodeRecord> record = unpack<metaserver::InodeRecord>(stored->second);
    if (record.ok() && std::ranges::includes(journal_.wiped, ranges_of(record->attributes.layout)))
      in_wiped_ring_.insert(file->inode);
  }
}

bool RestoreDrill::had_wiped_ring(const Journal::File& file) const {
  // The ring that the checkpoint knows may have ended before the wipe. It counts if no other dataserver ever held it.
  Ranges lost;
  for (const auto& [slot, ranges] : journal_.held)
    if (journal_.wiped_slots.contains(slot)) lost.insert(ranges.begin(), ranges.end());
  for (const auto& [slot, ranges] : journal_.held)
    for (const Range range : ranges)
      if (!journal_.wiped_slots.contains(slot)) lost.erase(range);
  lost.insert(journal_.wiped.begin(), journal_.wiped.end());
  return std::ranges::any_of(file.layouts,
                             [&](const Layout& layout) { return std::ranges::includes(lost, ranges_of(layout)); });
}

/// Those that the old checkpoint knows, also if they were deleted since.
Task<void> RestoreDrill::use_old_metadata(SimProcess& machine) {
  const std::unique_ptr<client::Filesystem> filesystem =
      co_await mount_patiently(machine.env(), cluster_.mount_options(machine));
  const KvStore checkpoint = std::move(cluster_.meta().kv().copy().at(metaserver::checkpoint_path(old_)));
  for (const auto& file : journal_.files) {
    client::OpenFlags flags;
    flags.write = !shape_.is_full && random_.one_in(2);
    const Result<client::Opened> opened = co_await filesystem->open_found(file->inode, flags);
    const bool must_have_name = !file->unlinked && checkpoint.durable.contains(metaserver::keys::inode(file->inode));
    if (must_have_name && (!opened.ok() || opened->attributes.link_count == 0)) {
      // specification/restore.md: "If all dataservers of a file have lost their disks [...] The file may count as
      // deleted".
      if (!journal_.excuse(in_wiped_ring_.contains(file->inode),
                           "a restored file counts as deleted after its whole ring was wiped"))
        journal_.fail(fmt::format("under the old checkpoint, {} has no name", file->name));
      if (opened.ok()) filesystem->release(opened->handle);
      continue;
    }
    if (!opened.ok()) continue;
    const Time begun = world_.now();
    Result<void> used = co_await check_newest(*filesystem, file.get(), opened->handle);
    if (used.ok() && flags.write && opened->attributes.size >= kBlockSizeDefault) {
      used = co_await overwrite(*filesystem, file.get(), opened->handle);
      written_tops_[file->inode] = opened->attributes.data();
    }
    filesystem->release(opened->handle);
    if (!used.ok() && !journal_.excuse_away_copy(used.code(), ranges_of(file->layouts), begun))
      journal_.fail(fmt::format("under the old checkpoint, {}: {}", file->name, used.error().message));
  }
  co_await filesystem->unmount(world_.now() + 5s);
}

/// specification/restore.md: a file that was truncated or written since "has its newest data and size".
Task<Result<void>> RestoreDrill::check_newest(client::Filesystem& filesystem, const Journal::File* file,
                                              client::HandleId handle) {
  constexpr std::uint32_t kWholeFile = 256 << 10;
  if (file->unlinked) co_return Result<void>();
  MENDFS_CO_TRY(const Buffer bytes, co_await filesystem.read(handle, 0, kWholeFile));
  const FileModel& model = file->model;
  // It may be longer, by what dead writers have left.
  std::string found(text_of(bytes));
  // specification/restore.md: "If blocks of a file were declared lost, nobody knows how far the file had grown".
  const bool has_lost_end = found.size() < model.size() && have_common_range(ranges_of(file->layouts), journal_.wiped);
  if (!journal_.excuse(has_lost_end, "a restored file is shorter after all copies were wiped"))
    found.resize(std::max<std::size_t>(found.size(), model.size()));
  if (const auto wrong = model.check(0, found.size(), found, {model.seen_by_others().bytes, 0}))
    co_return Error{ErrorCode::Corruption, *wrong};
  // specification/restore.md: "Zeros at the end of a file are missing [...] if they stand for a last write that a power
  // cut has lost". They may also be missing "if only its former dataservers have lost their disks".
  const bool may_lack_zeros = model.may_have_lost() || had_wiped_ring(*file);
  if (bytes.size() < found.size() && !journal_.excuse(may_lack_zeros, "a restored file lacks zeros at its end"))
    co_return Error{ErrorCode::Corruption, fmt::format("it has {} bytes, not {}", bytes.size(), model.size())};
  co_return Result<void>();
}

/// specification/restore.md: "After a restore is undone [...] A file that was written in between has its newest bytes".
/// No snapshot has them.
Task<Result<void>> RestoreDrill::overwrite(client::Filesystem& filesystem, Journal::File* file,
                                           client::HandleId handle) {
  const std::string bytes(kBlockSizeDefault, 'W');
  if (file->model.size() < bytes.size()) co_return Result<void>();
  file->model.write(0, bytes);
  Buffer data = Buffer::copy_of(bytes_of(bytes));
  client::PreparedWrite prepared = client::prepare_write(0, std::move(data), client::block_size_of(handle));
  MENDFS_CO_TRY_VOID(co_await filesystem.write(handle, std::move(prepared)));
  MENDFS_CO_TRY_VOID(co_await filesystem.fsync(handle, false));
  file->model.report_loss();
  file->model.make_durable(file->model.mark());
  co_return Result<void>();
}

/// The stores of the simulation lie apart from its disks. A real checkpoint has a folder, which is synced.
void RestoreDrill::show_folder(const std::string& checkpoint) {
  SimDisk& disk = cluster_.meta().disk();
  (void)disk.make_directory(metaserver::kCheckpointsName);
  (void)disk.make_directory(metaserver::checkpoint_path(checkpoint));
  (void)run(world_, disk.sync_directory(metaserver::kCheckpointsName));
}

std::optional<std::string> RestoreDrill::restore(const std::string& checkpoint) {
  show_folder(checkpoint);
  const std::optional<rpc::Value> saved = ask("checkpoint.restore", {rpc::Value(checkpoint)});
  if (!saved) return std::nullopt;
  show_folder(*saved->get<std::string>());
  (void)world_.run_until([&] { return !cluster_.meta_host()->ended().empty(); });
  return start_anew() ? std::optional(*saved->get<std::string>()) : std::nullopt;
}

/// specification/restore.md: "A copy of a folder from `metastore/checkpoints` is restored in the same way as an
/// export." The operator has such a copy.
void RestoreDrill::wipe_all_but_old_checkpoint() {
  SimKvFactory::Copy kept = cluster_.meta().kv().copy();
  std::erase_if(kept, [this](const auto& store) { return store.first != metaserver::checkpoint_path(old_); });
  for (std::size_t member = 0; member < cluster_.member_count(); ++member) wipe(member);
  cluster_.meta().kv().put_back(kept);
}

/// After all the faults of this seed, there must be one again.
bool RestoreDrill::has_rescue_copy() {
  std::string trouble;
  for (const Time deadline = world_.now() + kSettlesWithin; world_.now() < deadline; world_.run_for(1s)) {
    for (const Address& member : cluster_.meta_addresses()) {
      const auto status = rpc::from_answer<answers::ClusterStatus>(
          run(world_, rpc::call(env_.network, member, "ring.status", {}, world_.now() + 5s)));
      if (!status.ok()) continue;
      if (!status->rescue || !status->rescue->dataservers.empty()) return status->rescue.has_value();
      trouble = status->rescue->trouble.value_or("");
    }
  }
  env_.log.debug("no dataserver has a rescue copy reason={}", trouble);
  // specification/restore.md: "This is not promised while all disks are full".
  if (!journal_.excuse(shape_.is_full, "no disk has room for a rescue copy"))
    journal_.fail("no dataserver gets a rescue copy: " + trouble);
  return false;
}

bool RestoreDrill::rescue() {
  begin_step(Ingredient::Rescue);
  std::optional<std::string> promised;
  if (!finish(write_until_loss(cluster_.new_client(), &promised), "nothing can be written before the loss"))
    return false;
  return restore_rescue_copy() &&
         finish(check_rescued(cluster_.new_client(), promised), "the rescued metadata cannot be used");
}

/// specification/restore.md: "A file that was fsync'd 3 s before the last leader died has its name and its bytes".
Task<void> RestoreDrill::write_until_loss(SimProcess& machine, std::optional<std::string>* promised) {
  const auto filesystem = co_await mount_patiently(machine.env(), cluster_.mount_options(machine));
  // The leader may be a new one.
  SimProcess& member = cluster_.meta(random_.below(cluster_.member_count()));
  if (shape_.has(Ingredient::KillMeta) && member.alive()) cluster_.start(member);
  const std::string bytes(shape_.is_full ? 0 : random_.below(3'000), 'R');
  const Result<InodeNumber> made = co_await make_path(*filesystem, kLastFile, S_IFREG | 0644, bytes);
  if (made.ok()) *promised = bytes;
  const Time loss = world_.now() + 3s;
  co_await filesystem->unmount(loss);
  co_await sleep_until(env_.loop, loss);
  if (!shape_.is_full) co_return;
  // specification/restore.md: "This is not promised while all disks are full". They may have filled up since the drill
  // began.
  for (const Address& asked : cluster_.meta_addresses()) {
    std::vector<rpc::Value> nothing;
    const auto status = rpc::from_answer<answers::ClusterStatus>(
        co_await rpc::call(machine.env().network, asked, "ring.status", std::move(nothing), loss + 1s));
    const bool lacks_room = status.ok() && lacks_room_for_rescue_copy(*status);
    if (journal_.excuse(lacks_room, "no disk has room for a rescue copy")) promised->reset();
  }
}

std::set<InodeNumber> RestoreDrill::rescue_amid(FaultPlan& faults) {
  if (!shape_.has(Ingredient::RescueAmidFaults)) return {};
  // No oracle of the users allows for the loss of what was done until now.
  world_.run_for(6s);
  if (!has_rescue_copy()) return {};
  begin_step(Ingredient::RescueAmidFaults);
  LastFiles files(cluster_, journal_, shape_.is_full ? 0 : 3'000);
  if (!finish(files.begin(), "nothing can be written before the loss")) return {};
  const Duration drain_after = std::chrono::milliseconds(random_.between(2'000, 8'000));
  faults.begin_again(drain_after);
  world_.run_for(drain_after + std::chrono::milliseconds(random_.between(1, 4'000)));
  files.stop();
  // specification/restore.md: "A restore from the dataservers needs an answer from all dataservers that hold blocks."
  // No time passes until the loss.
  faults.heal();
  env_.log.debug("all metaservers lose their disks");
  const bool is_restored =
      restore_rescue_copy() && finish(files.check(), "the rescued metadata cannot be used") && ask("checkpoint.accept");
  if (is_restored) (void)regroup();
  journal_.troubled_until = world_.now() + kFaultFeltFor;
  return files.nameless();
}

bool RestoreDrill::restore_rescue_copy() {
  wipe_all_but_old_checkpoint();
  if (!fetch_rescue_copy() || !start_anew()) return false;
  rescued_fence_ = 0;
  for (const auto& [name, store] : cluster_.meta().kv().copy()) {
    if (name.starts_with(metaserver::kCheckpointsName)) continue;
    const auto after = store.durable.upper_bound(metaserver::keys::fence(UINT64_MAX));
    if (after == store.durable.begin() || std::prev(after)->first < metaserver::keys::fence(0)) continue;
    rescued_fence_ = std::max(rescued_fence_, metaserver::keys::big_endian_at(std::prev(after)->first, 1));
  }
  return true;
}

bool RestoreDrill::fetch_rescue_copy() {
  cluster_.start(cluster_.meta());
  rpc::Array named;
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot)
    if (!cluster_.is_retired(slot)) named.emplace_back(to_string(cluster_.data_address(slot)));
  if (!ask("checkpoint.rescue", {rpc::Value(named)})) return false;
  const auto is_fetched = [&] { return cluster_.meta().disk().content(metaserver::kRestoreName).has_value(); };
  if (world_.run_until(is_fetched, kSettlesWithin)) return true;
  const std::optional<rpc::Value> progress = ask("checkpoint.rescue_status");
  if (progress)
    journal_.fail("no rescue copy is fetched: " + rpc::from_value<answers::RescueProgress>(*progress)->news);
  return false;
}

Task<void> RestoreDrill::check_rescued(SimProcess& machine, std::optional<std::string> promised) {
  const auto filesystem = co_await mount_patiently(machine.env(), cluster_.mount_options(machine));
  const Result<protocol::Attributes> found = co_await find_path(*filesystem, kLastFile);
  if (promised && !found.ok()) journal_.fail("a file that was synced 3 s before the loss has no name");
  if (promised && found.ok()) {
    const Time begun = world_.now();
    const Result<std::string> bytes = co_await content_of_inode(*filesystem, found->inode);
    if (bytes.ok() ? *bytes != *promised : !journal_.excuse_away_copy(bytes.code(), ranges_of(found->layout), begun))
      journal_.fail("a file that was synced 3 s before the loss lacks its bytes");
  }
  (void)co_await remove_path(*filesystem, kLastFile);
  co_await filesystem->unmount(world_.now() + 5s);
}

bool RestoreDrill::restore_export() {
  begin_step(Ingredient::Export);
  const std::optional<rpc::Value> id = ask("checkpoint.export");
  std::string file;
  for (bool is_last = !id; !is_last;) {
    const std::optional<rpc::Value> piece = ask("checkpoint.read", {*id, rpc::Value(std::to_string(file.size()))});
    if (!piece) return false;
    file += piece->get<rpc::Struct>()->at("bytes").get<rpc::Bytes>()->bytes;
    is_last = rpc::flag(*piece->get<rpc::Struct>(), "is_last");
  }
  if (!id) return false;
  wipe_all_but_old_checkpoint();
  cluster_.meta().disk().put(metaserver::checkpoint_path("metadata.export"), file);
  cluster_.meta().disk().put(metaserver::kRestoreName, "metadata.export\n");
  return start_anew();
}

/// With the kinds of faults that the seed has drawn. All servers run afterwards.
void RestoreDrill::disturb() {
  while (random_.one_in(2)) {
    world_.run_for(Duration(std::int64_t{1} << random_.between(20, 31)));
    SimProcess& data = cluster_.data(static_cast<Slot>(random_.below(cluster_.slot_count())));
    SimProcess& process = random_.one_in(2) ? cluster_.meta() : data;
    const Duration length = std::chrono::milliseconds(random_.below(4'000));
    const Ingredient power_cut = &process == &data ? Ingredient::PowerCutData : Ingredient::PowerCutMeta;
    const Ingredient fault =
        std::array{power_cut, Ingredient::Partition, Ingredient::Pause, Ingredient::KillData}[random_.below(4)];
    env_.log.debug("{} at {}", shape_.has(fault) ? name_of_ingredient(fault) : "kill", process.name());
    if (shape_.has(fault) && fault == Ingredient::Partition) {
      world_.network().block_both_ways(cluster_.meta().id(), data.id());
      world_.run_for(length);
      world_.network().heal_all();
      felt_until_ = world_.now() + 4s;
    } else if (shape_.has(fault) && fault == Ingredient::Pause) {
      process.loop().set_paused(true);
      world_.run_for(length);
      process.loop().set_paused(false);
    } else {
      if (shape_.has(fault) && fault == power_cut) process.power_cut();
      cluster_.start(process);
    }
  }
}

bool RestoreDrill::start_anew() {
  journal_.restore_metadata();
  cluster_.start(cluster_.meta());
  disturb();
  // After an early power cut it fetches the rescue copy once more, and ends again.
  const auto has_fetched = [&] { return cluster_.meta_host()->ended().ends_with("anew from the metadata backup"); };
  // After a recovery the program is ready before it serves. A blank one serves while it fetches, and a second longer.
  const auto serves = [&] {
    SimDisk& disk = cluster_.meta().disk();
    return cluster_.meta_host()->serving() && !disk.content("rescue") &&
           !disk.content(metaserver::kRestoreName).value_or("").starts_with("from-dataservers");
  };
  if (world_.run_until([&] { return has_fetched() || serves(); }, kSettlesWithin))
    return has_fetched() ? start_anew() : ask("ring.status").has_value();
  journal_.fail("a restore does not end: " + cluster_.describe());
  return false;
}

bool RestoreDrill::finish(Task<void> job, const char* what) {
  bool is_done = false;
  Scope scope;
  scope.spawn(detail::keep_end(std::move(job), &is_done));
  if (!world_.run_until([&] { return is_done; }, kSettlesWithin)) journal_.fail(what);
  return is_done;
}

std::optional<rpc::Value> RestoreDrill::ask(const std::string& method, const std::vector<rpc::Value>& parameters) {
  for (const Time deadline = world_.now() + kSettlesWithin;; world_.run_for(1s)) {
    Result<rpc::Value> answer =
        run(world_, rpc::call(env_.network, cluster_.meta_address(), method, parameters, world_.now() + 20s));
    if (answer.ok()) return std::move(*answer);
    // The drill goes back on purpose, also behind a hold.
    if (method == "checkpoint.restore") (void)give_permit(cluster_, answer.error().message);
    if (world_.now() < deadline) continue;
    journal_.fail(fmt::format("{}: {}", method, answer.error().message));
    return std::nullopt;
  }
}

}  // namespace mendfs::sim
