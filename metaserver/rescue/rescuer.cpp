#include "metaserver/rescue/rescuer.h"

#include <fmt/chrono.h>
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "metaserver/group/restore.h"
#include "metaserver/recovery/live_leader.h"
#include "metaserver/recovery/newer_ring.h"
#include "metaserver/rescue/rescue_plan.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

constexpr const char* kRescueWishName = "rescue";
constexpr std::size_t kRescueWishSizeMax = 1u << 20;
constexpr std::size_t kRescueAddressesMax = 2048;
constexpr const char* kFetchedName = "fetched.unfinished";
constexpr const char* kRescuedName = "from-dataservers";
constexpr std::int64_t kSecondsShortMax = 600;
/// So long callers can see which copy was taken.
constexpr auto kTakenShownFor = std::chrono::seconds(1);

Task<Result<protocol::RescueCopies>> list_copies(Env& env, std::string dataserver) {
  MENDFS_CO_TRY(Address address, parse_address(dataserver));
  protocol::ListRescueRequest request;
  Result<protocol::RescueCopies> listed = co_await protocol::call_control<protocol::ListRescueRequest>(
      env.network, std::move(address), request, env.loop.now() + timing::kControlTimeout);
  if (listed.ok()) co_return listed;
  if (listed.code() == ErrorCode::NotFound)
    co_return Error{ErrorCode::Refused,
                    fmt::format("the server at {} is no dataserver, or too old to have a metadata backup", dataserver)};
  co_return Error{ErrorCode::Unavailable,
                  fmt::format("the dataserver at {} must answer first: {}", dataserver, listed.error().message)};
}

std::string name_of_copy(const protocol::RescueCopy& copy) { return fmt::format("{:016x}", copy.id); }

/// The best come first.
std::string describe_offers(std::vector<OfferedCopy> offers) {
  std::ranges::stable_sort(offers, is_better_copy, &OfferedCopy::copy);
  std::string text;
  for (const OfferedCopy& offer : offers)
    text += fmt::format("{}{} on {}, up to {:%Y-%m-%d %H:%M:%S} UTC", text.empty() ? "" : "; ",
                        name_of_copy(offer.copy), to_string(offer.dataserver),
                        fmt::gmtime(static_cast<std::time_t>(offer.copy.end.time / 1'000'000'000)));
  return text;
}

/// A copy that was left behind, or is of another history than the newest one, is taken only by its name.
Result<void> check_recent(const OfferedCopy& taken, const std::vector<OfferedCopy>& all, WallTime until) {
  const protocol::ChangeMark newest = std::ranges::min(all, is_better_copy, &OfferedCopy::copy).copy.end;
  const protocol::ChangeMark& end = taken.copy.end;
  const bool is_far = std::min(until, newest.time) / 1'000'000'000 - end.time / 1'000'000'000 >= kSecondsShortMax;
  if (end.rank() >= newest.rank() || (end.start == newest.start && !is_far)) return {};
  return Error{ErrorCode::Refused, fmt::format("the best copy that can be used ends well before the newest one. To "
                                               "take it all the same, add --copy {}. There are: {}",
                                               name_of_copy(taken.copy), describe_offers(all))};
}

}  // namespace

void Rescuer::add_to(rpc::MethodTable& methods) {
  methods.add({.name = "checkpoint.rescue",
               .signature = "S:A,S:As,S:Ass",
               .help = "checkpoint.rescue(dataservers [, until_ns [, copy]]): a metaserver without a filesystem begins "
                       "to restore the newest metadata backup. Name one dataserver at least. It answers as "
                       "checkpoint.rescue_status. Example: checkpoint.rescue(['h1:2222'])",
               .handler = [this](std::vector<rpc::Value> parameters) { return ask(std::move(parameters)); }});
  methods.add({.name = "checkpoint.rescue_status",
               .signature = "S:",
               .help = "checkpoint.rescue_status(): state is none, fetching, restoring or failed. Example: "
                       "checkpoint.rescue_status() -> {'state': 'none', 'news': ''}",
               .handler = [this](const std::vector<rpc::Value>&) { return status(); }});
}

Task<Result<rpc::Value>> Rescuer::status() {
  answers::RescueProgress progress = progress_;
  progress.metaserver = member_.introduce().address;
  if (member_.restored_over() > 0) progress.state = "restoring";
  co_return rpc::to_value(progress);
}

Task<Result<rpc::Value>> Rescuer::ask(std::vector<rpc::Value> parameters) {
  const rpc::Array* named = parameters.empty() ? nullptr : parameters[0].get<rpc::Array>();
  if (named == nullptr || named->empty() || named->size() > kRescueAddressesMax)
    co_return Error{ErrorCode::InvalidArgument, "checkpoint.rescue takes a list of dataservers: ['HOST:PORT']"};
  Wish wish;
  for (std::size_t i = 0; i < named->size(); ++i) {
    MENDFS_CO_TRY(const std::string text, rpc::as_text(*named, i, "dataserver"));
    MENDFS_CO_TRY(const Address address, parse_address(text));
    wish.dataservers.push_back(to_string(address));
  }
  if (parameters.size() > 1) {
    MENDFS_CO_TRY(const std::uint64_t until, rpc::as_integer(parameters, 1, "until_ns"));
    wish.until = static_cast<WallTime>(std::min<std::uint64_t>(until, INT64_MAX));
  }
  if (parameters.size() > 2) {
    MENDFS_CO_TRY(wish.copy, rpc::as_text(parameters, 2, "copy"));
    if (wish.copy.size() > name_of_copy({}).size())
      co_return Error{ErrorCode::InvalidArgument, "the name of a metadata backup has 16 characters"};
  }
  const Mutex::Lock turn = co_await asking_.lock();
  const bool is_rescued = member_.restored_over() > 0 && env_.disk.list(checkpoint_path(kRescuedName)).ok();
  if (is_rescued || progress_.dataserver) co_return co_await status();
  MENDFS_CO_TRY_VOID(check_blank());
  MENDFS_CO_TRY(wish.cluster, co_await find_filesystem(wish.dataservers));
  if (is_fetching() && (wish.cluster != wish_.cluster || wish.until != wish_.until || wish.copy != wish_.copy))
    co_return Error{ErrorCode::Busy, fmt::format("another restore is under way. To end it, delete the file {} in the "
                                                 "metaserver's directory, and restart the metaserver",
                                                 kRescueWishName)};
  MENDFS_CO_TRY_VOID(co_await replace_file(env_.disk, kRescueWishName, pack(wish)));
  resume();
  co_return co_await status();
}

void Rescuer::resume() {
  const Result<std::string> file = read_small_file(env_.disk, kRescueWishName, kRescueWishSizeMax);
  if (!file.ok() || progress_.dataserver) return;
  Result<Wish> wish = unpack<Wish>(*file);
  if (!wish.ok() || !check_blank().ok()) {
    (void)env_.disk.remove_now(kRescueWishName);
    return;
  }
  wish_ = std::move(*wish);
  addresses_.insert(wish_.dataservers.begin(), wish_.dataservers.end());
  if (is_fetching()) return;
  tell("fetching", "the dataservers are asked for their metadata backups");
  scope_.spawn(run());
}

void Rescuer::hear_announcement(const std::vector<rpc::Value>& parameters) {
  if (!is_fetching() || addresses_.size() >= kRescueAddressesMax) return;
  const Result<std::string> address = rpc::as_text(parameters, 0, "address");
  if (address.ok() && parse_address(*address).ok()) addresses_.insert(*address);
}

Result<void> Rescuer::check_blank() {
  MENDFS_TRY(const std::optional<ClusterRecord> cluster, member_.names().cluster());
  if (cluster)
    return Error{ErrorCode::Refused,
                 "this metaserver has a filesystem. To take the dataservers' metadata backup in its place, stop all "
                 "metaservers, move their directories away, start one, and try again"};
  if (member_.introduce().members.size() > 1)
    return Error{ErrorCode::Refused,
                 "only a metaserver that is alone restores. If its group has no filesystem, stop all members, move "
                 "their directories away, start only one, and try again"};
  return {};
}

Task<Result<ClusterId>> Rescuer::find_filesystem(std::vector<std::string> dataservers) {
  std::vector<Task<Result<protocol::RescueCopies>>> questions;
  for (const std::string& address : dataservers) questions.push_back(list_copies(env_, address));
  const std::vector<Result<protocol::RescueCopies>> lists = co_await all_of(env_.loop, std::move(questions));
  Result<ClusterId> found =
      Error{ErrorCode::Refused, "these dataservers are empty: mount their disks, or name one that has data"};
  std::string wanted = member_.lacked_filesystem();
  for (std::size_t i = 0; i < lists.size(); ++i) {
    if (!lists[i].ok() && !found.ok()) found = lists[i].error();
    if (!lists[i].ok() || lists[i]->cluster.is_zero()) continue;
    found = lists[i]->cluster;
    if (!wanted.empty() && wanted != to_string(*found))
      co_return Error{ErrorCode::Refused, fmt::format("the dataserver at {} belongs to the filesystem {}, not to {}",
                                                      dataservers[i], to_string(*found), wanted)};
    wanted = to_string(*found);
  }
  co_return found;
}

void Rescuer::tell(const char* state, std::string news) {
  progress_.state = state;
  if (news == progress_.news) return;
  progress_.news = std::move(news);
  member_.set_rescue_news(fmt::format("the restore from the dataservers {}: {}",
                                      progress_.state == "failed" ? "has failed" : "is under way", progress_.news));
  env_.log.warn("{}", member_.rescue_news());
}

Task<void> Rescuer::run() {
  Result<void> done = co_await attempt();
  while (done.code() == ErrorCode::Unavailable) {
    tell("fetching", done.error().message);
    co_await sleep_for(env_.loop, timing::kHeartbeatEvery);
    done = co_await attempt();
  }
  // A wish that was refused must not come true the next time that the leader is away.
  (void)env_.disk.remove_now(kRescueWishName);
  (void)co_await env_.disk.sync_directory("");
  if (!done.ok()) {
    (void)env_.kv.destroy(checkpoint_path(kFetchedName));
    co_return tell("failed", done.error().message);
  }
  co_await sleep_for(env_.loop, kTakenShownFor);
  on_restore_();
  member_.fail(Error{ErrorCode::Unavailable, "it starts anew from the metadata backup"});
}

Task<Result<void>> Rescuer::attempt() {
  MENDFS_CO_TRY_VOID(check_blank());
  Restored present;
  MENDFS_CO_TRY(present.dataservers, co_await find_dataservers());
  std::vector<OfferedCopy> all;
  for (const std::string& dataserver : present.dataservers) {
    MENDFS_CO_TRY(const protocol::RescueCopies listed, co_await list_copies(env_, dataserver));
    MENDFS_CO_TRY(const Address address, parse_address(dataserver));
    for (const protocol::RescueCopy& copy : listed.copies)
      if (copy.is_whole) all.push_back({address, copy});
  }
  std::vector<OfferedCopy> offers = all;
  if (!wish_.copy.empty())
    std::erase_if(offers, [this](const auto& one) { return name_of_copy(one.copy) != wish_.copy; });
  if (offers.empty() && !all.empty())
    co_return Error{ErrorCode::NotFound, "no metadata backup has that name. There are: " + describe_offers(all)};
  std::erase_if(offers, [this](const auto& one) { return one.copy.export_time > wish_.until; });
  MENDFS_CO_TRY_VOID(env_.disk.make_directory(kCheckpointsName));
  MENDFS_CO_TRY(const OfferedCopy taken, co_await fetch_best(std::move(offers)));
  if (wish_.copy.empty()) MENDFS_CO_TRY_VOID(check_recent(taken, all, wish_.until));
  MENDFS_CO_TRY_VOID(env_.kv.replace(checkpoint_path(kFetchedName), checkpoint_path(kRescuedName)));
  // A checkpoint is found by its folder, wherever the store keeps its files.
  MENDFS_CO_TRY_VOID(env_.disk.make_directory(checkpoint_path(kRescuedName)));
  MENDFS_CO_TRY_VOID(co_await env_.disk.sync_directory(kCheckpointsName));
  // That folder is new too. A power cut must not take it and leave the wish that names it.
  MENDFS_CO_TRY_VOID(co_await env_.disk.sync_directory(""));
  MENDFS_CO_TRY_VOID(check_blank());
  MENDFS_CO_TRY(present.over, member_.names().epoch());
  MENDFS_CO_TRY_VOID(co_await ask_for_restore(env_.disk, kRescuedName, std::move(present)));
  progress_.dataserver = to_string(taken.dataserver);
  progress_.time_ns = taken.copy.end.time;
  tell("restoring", fmt::format("the copy of {} is taken, whose last change is {} s old", *progress_.dataserver,
                                env_.loop.wall_now() / 1'000'000'000 - taken.copy.end.time / 1'000'000'000));
  co_return Result<void>();
}

/// All that have blocks must answer, since one that is away may have a newer copy.
Task<Result<std::vector<std::string>>> Rescuer::find_dataservers() {
  RingState unknown;
  unknown.cluster.cluster = wish_.cluster;
  unknown.lists = std::make_shared<const HolderTable>();
  const std::vector<std::string> named(addresses_.begin(), addresses_.end());
  MENDFS_CO_TRY_VOID(co_await until_no_leader_is_heard(env_, unknown, std::string(), named));
  const RingSurvey survey = co_await survey_ring(env_, unknown, Answers::All, named);
  if (!survey.has_enough.ok())
    co_return Error{ErrorCode::Unavailable, survey.has_enough.error().message +
                                                ". If it has a new address, name that too. Only if its disk is lost "
                                                "for good, start a dataserver with a new directory at its address"};
  if (survey.newer.present.empty()) co_return Error{ErrorCode::Unavailable, "no dataserver answers"};
  std::vector<std::string> found;
  for (const RingAnswer& answer : survey.answers) {
    found.push_back(answer.address);
    if (answer.ring.addresses.empty())
      env_.log.warn("a dataserver is empty, and counts as a lost disk address={}", answer.address);
  }
  co_return found;
}

/// A copy may end earlier than it was offered. Then another one may be better.
Task<Result<OfferedCopy>> Rescuer::fetch_best(std::vector<OfferedCopy> offers) {
  std::string why_none =
      wish_.until == INT64_MAX ? "no dataserver has a metadata backup" : "no metadata backup reaches back to that time";
  // Without its log, only the export itself tells how new it is.
  for (OfferedCopy& offer : offers)
    if (offer.copy.log_size == 0) offer.copy.end.epoch = UINT64_MAX;
  while (!offers.empty()) {
    const auto best = std::ranges::min_element(offers, is_better_copy, &OfferedCopy::copy);
    const std::string name = "the metadata backup on " + to_string(best->dataserver);
    tell("fetching",
         fmt::format("{} is being read, {} KiB", name, (best->copy.export_size + best->copy.log_size) >> 10));
    const Result<Fetched> fetched =
        co_await fetch_rescue_copy(env_, *best, wish_.cluster, wish_.until, checkpoint_path(kFetchedName));
    if (!fetched.ok()) {
      why_none = fmt::format("{} cannot be used: {}", name, fetched.error().message);
      if (fetched.code() != ErrorCode::Corruption) co_return Error{fetched.code(), why_none};
      tell("fetching", why_none);
      offers.erase(best);
      continue;
    }
    protocol::ChangeMark end = fetched->end;
    end.start = best->copy.end.start;
    // All copies of one leader have the same changes, and reach the limit at the same one.
    for (OfferedCopy& other : offers)
      if (fetched->is_at_limit && other.copy.end.start == end.start && other.copy.end.rank() > end.rank())
        other.copy.end = end;
    best->copy.end = end;
    const auto has_more = [&](const OfferedCopy& other) { return other.copy.end.rank() > end.rank(); };
    if (std::ranges::none_of(offers, has_more)) co_return *best;
  }
  co_return Error{ErrorCode::NotFound, why_none +
                                           ". Keep the directories of the dataservers, and restore an export: "
                                           "see \"Restore on a new disk\" in backup.md"};
}

}  // namespace mendfs::metaserver
