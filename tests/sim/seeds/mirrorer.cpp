#include "tests/sim/seeds/mirrorer.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/memory_pipe.h"

namespace mendfs::sim {
namespace {

constexpr auto kSitesTakeTurnsEvery = 10ms;
constexpr auto kRunAwaitedAfterStop = 20s;
/// It may have to wait for the lock of a killed run, and for that one's files.
constexpr auto kLastRunTakesMax = 80s;

/// The errors of a server that is away, or that has lost bytes.
bool is_server_failure(ErrorCode code) {
  using enum ErrorCode;
  // Busy: the lock of a killed run lasts for as long as no metaserver can end its session.
  constexpr std::array kOfServers{Unavailable, OutcomeUnknown, Io, Busy};
  return std::ranges::count(kOfServers, code) > 0;
}

Task<Result<std::vector<mirror::Snapshot>>> received_in(Loop& loop, client::Filesystem& files, std::string path) {
  MENDFS_CO_TRY(mirror::Folder folder,
                co_await mirror::Folder::open(loop, files, std::move(path), mirror::Folder::IfMissing::Fail));
  MENDFS_CO_TRY(std::vector<mirror::Snapshot> all, co_await folder.snapshots());
  std::erase_if(all, [](const mirror::Snapshot& one) { return !one.arrival; });
  co_return all;
}

}  // namespace

/// One command with a session of its own. To destroy it is to kill it.
struct Mirrorer::End {
  End(Env& its_env, client::Options its_mount) : env(its_env), mount(std::move(its_mount)), in(env.loop) {}

  Task<void> mirror_with(End* other, mirror::Hello own) {
    co_await begin();
    MemoryPipe pipe(in, other->in);
    mirror::Wire wire(env.loop, pipe);
    reports = co_await mirror::run_end(env.loop, *files, wire, std::move(own));
    pipe.close();
    co_await end();
  }
  Task<void> roll_back(std::string snapshot) {
    co_await begin();
    const std::function<void(const std::string&)> on_saved = [](const std::string&) {};
    rolled_back = co_await mirror::rollback(env.loop, *files, kFolder, std::move(snapshot), on_saved);
    co_await end();
  }
  Task<void> begin() {
    // From here on it runs in its own process.
    co_await sleep_for(env.loop, 1ms);
    files = co_await mount_patiently(env, mount);
  }
  Task<void> end() {
    co_await files->unmount(env.loop.now() + 5s);
    has_ended = true;
  }

  Env& env;
  client::Options mount;
  Channel in;
  std::unique_ptr<client::Filesystem> files;
  Reports reports = Error();
  Result<mirror::RolledBack> rolled_back = Error();
  bool has_ended = false;
  Scope scope;
};

Mirrorer::Mirrorer(Cluster& cluster, Journal& journal, std::uint64_t seed, bool is_full, bool rolls_back)
    : cluster_(cluster),
      journal_(journal),
      random_(seed),
      sizes_(is_full ? TreeSizes{600, 1'500} : TreeSizes{2'000, 20'000}),
      rolls_back_(rolls_back),
      machine_(cluster.new_client()),
      site_(seed) {
  (void)site_.perform(make_path(site_.files(), inward_.from, S_IFDIR | 0755));
}

void Mirrorer::start() {
  is_done_ = false;
  scope_.spawn(work());
}

Task<void> Mirrorer::work() {
  Loop& loop = machine_.loop();
  const auto files = co_await mount_patiently(machine_.env(), cluster_.mount_options(machine_));
  for (; !is_stopping_ && journal_.failure.empty(); co_await sleep_for(loop, random_.below(1500) * 1ms)) {
    if (rolls_back_ && !inward_.sent.empty() && random_.one_in(3)) {
      co_await roll_back(*files);
      continue;
    }
    Direction* const direction = random_.one_in(3) ? &outward_ : &inward_;
    mirror::Wishes wishes{.keep = 3, .verify = random_.one_in(8)};
    // A slow run meets more faults.
    if (random_.one_in(2)) wishes.bytes_per_second = direction->is_outward ? 500'000 : sizes_.usual * 4;
    const Duration limit = random_.one_in(5) ? Duration(random_.below(6'000) * 1ms) : Duration(1h);
    (void)co_await run_mirror(loop, direction, wishes, limit);
    co_await compare(loop, *files, direction, false);
  }
  co_await files->unmount(loop.now() + 5s);
  is_done_ = true;
}

Task<void> Mirrorer::wait_for(Loop& loop, std::vector<const End*> ends, Duration limit) {
  for (Time end = loop.now() + limit; loop.now() < end && !std::ranges::all_of(ends, &End::has_ended);) {
    if (is_stopping_ && !is_done_) end = std::min(end, loop.now() + kRunAwaitedAfterStop);
    site_.run_for(kSitesTakeTurnsEvery);
    co_await sleep_for(loop, kSitesTakeTurnsEvery);
  }
  if (!ends.front()->has_ended) journal_.troubled_until = std::max(journal_.troubled_until, loop.now() + kFaultFeltFor);
}

Task<bool> Mirrorer::run_mirror(Loop& loop, Direction* direction, mirror::Wishes wishes, Duration limit) {
  const bool is_outward = direction->is_outward;
  const int change_count = static_cast<int>(random_.between(4, 16));
  if (!is_outward) (void)site_.perform(change_tree(site_.files(), random_, direction->from, change_count, sizes_));
  wishes.force = direction->needs_force;
  const Time begun = loop.now();
  End here(machine_.env(), cluster_.mount_options(machine_));
  End there(site_.env(), site_.mount_options());
  here.scope.spawn(here.mirror_with(&there, {is_outward, is_outward ? direction->from : direction->to, wishes}));
  site_.spawn(there.scope,
              there.mirror_with(&here, {!is_outward, is_outward ? direction->to : direction->from, wishes}));
  std::vector<const End*> both{&here, &there};
  co_await wait_for(loop, std::move(both), limit);
  here.scope.cancel_all();
  there.scope.cancel_all();
  if (!here.has_ended || !there.has_ended) {
    machine_.log().debug("the mirror to {} is killed", direction->to);
    direction->is_interrupted = true;
    co_return false;
  }
  judge(*direction, is_outward ? there.reports : here.reports, begun);
  direction->is_interrupted = !here.reports.ok() || !there.reports.ok();
  co_return !direction->is_interrupted;
}

bool Mirrorer::lacks_space() {
  return journal_.full_disk_at + kFaultFeltFor >= journal_.now() || cluster_.has_too_full_holder() ||
         cluster_.is_drain_short();
}

void Mirrorer::judge(Direction& direction, const Reports& reports, Time begun) {
  machine_.log().debug("the mirror to {} ends: {}", direction.to, reports.ok() ? "well" : reports.error().message);
  if (reports.ok()) {
    direction.needs_force = false;
    for (const mirror::Report& report : *reports)
      if (!report.problems.empty() && !excuse_unreadable(ErrorCode::Io, begun))
        journal_.fail(fmt::format("the mirror to {}: {}", direction.to, report.problems.front()));
    return;
  }
  const std::string& why = reports.error().message;
  const bool is_troubled = journal_.troubled_until >= begun;
  const ErrorCode code = reports.code();
  // specification/mirror.md: "A run that is cut off from its metaserver for longer than that stops, and may leave the
  // target changed."
  if (journal_.excuse(is_troubled && why.find("cut off from the metaserver") != std::string::npos,
                      "a mirror loses its lock")) {
    direction.needs_force = true;
    return;
  }
  const bool is_changed = code == ErrorCode::Refused && why.find("With --force, it is saved") != std::string::npos;
  // specification/mirror.md: "An interrupted run is resumed, unless somebody changed the target more than a minute
  // after the run stopped, or the metaserver's clock was set in the meantime." A run is also refused "after a metadata
  // restore at the target".
  const bool is_misled = direction.is_interrupted && journal_.meta_skews.size() > 1;
  if (!direction.is_outward &&
      (journal_.excuse(is_changed && is_misled, "a mirror needs --force after a clock was set") ||
       journal_.excuse(is_changed && has_gone_back_, "a mirror needs --force after a restore"))) {
    direction.needs_force = true;
    return;
  }
  // specification/mirror.md: "A source above a target is not passed on either while that target is partly received."
  const bool is_held_back = why.find("has only partly received") != std::string::npos;
  if (journal_.excuse(direction.is_outward && inward_.is_interrupted && is_held_back,
                      "a mirror does not pass on a partly received folder"))
    return;
  // specification/mirror.md: "A target that is full keeps its snapshots."
  if (journal_.excuse(code == ErrorCode::NoSpace && journal_.full_disk_at + kFaultFeltFor >= begun,
                      "a mirror meets a full disk"))
    return;
  // specification/mirror.md: "If a server fails, a run may stop with an error, and the next run continues its work."
  if (journal_.excuse(is_troubled && is_server_failure(code), "a mirror ends amid faults")) return;
  journal_.fail(fmt::format("the mirror to {} fails: {}", direction.to, why));
}

Task<void> Mirrorer::roll_back(client::Filesystem& files) {
  Loop& loop = machine_.loop();
  const auto wanted = std::next(inward_.sent.begin(), static_cast<long>(random_.below(inward_.sent.size())));
  const Time begun = loop.now();
  inward_.needs_force = true;
  End here(machine_.env(), cluster_.mount_options(machine_));
  here.scope.spawn(here.roll_back(wanted->first));
  co_await wait_for(loop, std::vector<const End*>(1, &here), 1h);
  if (!here.has_ended) co_return;
  const std::string what = "the rollback to " + wanted->first;
  const Result<mirror::RolledBack>& done = here.rolled_back;
  machine_.log().debug("{} ends: {}", what, done.ok() ? "well" : done.error().message);
  const bool is_troubled = journal_.troubled_until >= begun;
  if (!done.ok()) {
    // specification/undo.md: "A rollback that is interrupted [...] must be run again."
    const bool is_full = done.code() == ErrorCode::NoSpace && lacks_space();
    const bool has_server_failed = is_troubled && is_server_failure(done.code());
    if (!journal_.excuse(is_full || has_server_failed, "a rollback ends amid faults"))
      journal_.fail(what + " fails: " + done.error().message);
    co_return;
  }
  if (done->copied_size > 0) journal_.fail(what + " has copied bytes");
  const Result<TreeText> found = co_await describe_tree(files, kFolder);
  expect_equal(what, found, wanted->second, begun);
  has_rolled_back_ = true;
}

Task<Result<TreeText>> Mirrorer::describe(client::Filesystem& files, bool is_here, std::string path) {
  if (path.starts_with("//")) path.erase(0, 1);
  if (!is_here) co_return site_.perform(describe_tree(site_.files(), std::move(path)));
  co_return co_await describe_tree(files, std::move(path));
}

bool Mirrorer::excuse_unreadable(ErrorCode code, Time begun) {
  return journal_.excuse_away_copy(code, journal_.damaged, begun);
}

void Mirrorer::expect_equal(const std::string& what, const Result<TreeText>& found, const TreeText& wanted,
                            Time begun) {
  if (!found.ok()) {
    if (!excuse_unreadable(found.code(), begun)) journal_.fail(what + " cannot be read: " + found.error().message);
    return;
  }
  ++compared_count_;
  const auto [one, other] = std::ranges::mismatch(*found, wanted);
  const auto text = [](auto at, const TreeText& all) {
    return at == all.end() ? "no more" : at->first + " " + at->second;
  };
  if (*found != wanted)
    journal_.fail(fmt::format("{} has {}, and not {}", what, text(one, *found), text(other, wanted)));
}

Task<void> Mirrorer::compare(Loop& loop, client::Filesystem& files, Direction* direction, bool again) {
  Result<std::vector<mirror::Snapshot>> received = Error();
  if (direction->is_outward)
    received = site_.perform(received_in(site_.env().loop, site_.files(), direction->to));
  else
    received = co_await received_in(loop, files, direction->to);
  if (!received.ok() && again) journal_.fail("received snapshots cannot be listed: " + received.error().message);
  if (!received.ok()) co_return;
  std::erase_if(direction->sent, [&](const auto& one) {
    return std::ranges::count(*received, one.first, &mirror::Snapshot::name) == 0;
  });
  for (const mirror::Snapshot& snapshot : *received) {
    const std::string below = "/.snap/" + snapshot.name;
    const Time begun = loop.now();
    const bool is_known = direction->sent.contains(snapshot.name);
    if (is_known && !again) continue;
    if (!snapshot.lacking().empty()) {
      // It is judged once: it goes on lacking the file when the damage is mended.
      if (direction->lacking.insert(snapshot.name).second && !excuse_unreadable(ErrorCode::Io, Time()))
        journal_.fail(snapshot.name + " lacks " + snapshot.lacking().front());
      continue;
    }
    if (!is_known) {
      Result<TreeText> source = co_await describe(files, direction->is_outward, direction->from + below);
      // The source keeps only its last two.
      const bool is_deleted = source.code() == ErrorCode::NotFound && &snapshot != &received->back();
      if (is_deleted || excuse_unreadable(source.code(), begun)) continue;
      if (!source.ok())
        co_return journal_.fail(snapshot.name + " cannot be read at its source: " + source.error().message);
      direction->sent[snapshot.name] = std::move(*source);
    }
    const Result<TreeText> found = co_await describe(files, !direction->is_outward, direction->to + below);
    expect_equal(direction->to + below, found, direction->sent.at(snapshot.name), begun);
  }
}

Task<void> Mirrorer::check(Loop& loop, client::Filesystem& files, bool has_gone_back) {
  has_gone_back_ = has_gone_back;
  if (is_cleared_) co_return;
  // Nothing that was felt before is an excuse now.
  const Time troubled_until = std::exchange(journal_.troubled_until, Time(-1));
  for (Direction* const direction : {&inward_, &outward_}) {
    const bool is_forced = direction->needs_force;
    bool has_arrived = co_await run_mirror(loop, direction, mirror::Wishes(), kLastRunTakesMax);
    if (!has_arrived && !is_forced && direction->needs_force)
      has_arrived = co_await run_mirror(loop, direction, mirror::Wishes(), kLastRunTakesMax);
    if (has_arrived) co_await compare(loop, files, direction, !direction->is_outward);
    // specification/undo.md: a snapshot "stays pending while a dataserver is too full to catch up".
    if (!has_arrived && !journal_.excuse(lacks_space(), "a mirror waits for space"))
      journal_.fail(fmt::format("the mirror to {} is stuck although all is well", direction->to));
  }
  journal_.troubled_until = std::max(journal_.troubled_until, troubled_until);
}

Task<void> Mirrorer::clear(client::Filesystem& files) {
  if (std::exchange(is_cleared_, true)) co_return;
  const Result<protocol::FolderReply> all = co_await list_all_snapshots(files);
  if (!all.ok()) co_return journal_.fail("the snapshots cannot be listed: " + all.error().message);
  for (const protocol::SnapshotInfo& snapshot : all->snapshots) {
    if (snapshot.path != kFolder && !snapshot.name.starts_with("mirror-")) continue;
    protocol::FolderRequest request = folder_request(folder_op::DeleteSnapshot{snapshot.name}, snapshot.path);
    const Result<protocol::FolderReply> deleted = co_await files.ask_folder(std::move(request));
    if (!deleted.ok()) journal_.fail("a mirror's snapshot cannot be deleted: " + deleted.error().message);
  }
  const Result<void> removed = co_await remove_path(files, kFolder);
  if (!removed.ok() && removed.code() != ErrorCode::NotFound)
    journal_.fail("a mirror's folder cannot be deleted: " + removed.error().message);
}

}  // namespace mendfs::sim
