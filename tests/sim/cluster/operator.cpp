#include "tests/sim/cluster/operator.h"

#include <set>
#include <utility>

#include "dataserver/rebuild/taken_lists.h"
#include "env/future.h"
#include "rpc/client.h"
#include "tests/members.h"

namespace mendfs::sim {
namespace {

bool advises_to_make_room(const Result<rpc::Value>& answer) {
  return !answer.ok() && answer.error().message.find("Delete files") != std::string::npos;
}

}  // namespace

using namespace std::chrono_literals;

Operator::Operator(Cluster& cluster)
    : cluster_(cluster),
      env_(cluster.world().process("operator").env()),
      metaservers_(env_.loop, env_.network, cluster.meta_addresses()) {}

void Operator::begin(Task<void> job) {
  is_busy_ = true;
  scope_.spawn(run(std::move(job)));
}

Task<void> Operator::run(Task<void> job) {
  co_await std::move(job);
  is_busy_ = false;
}

void Operator::add(std::vector<Cluster::Seat> seats) { begin(add_all(std::move(seats))); }
void Operator::drain(std::vector<Slot> slots) { begin(drain_all(std::move(slots))); }
void Operator::replace(Slot slot) { begin(replace_one(slot, cluster_.seat(slot).host)); }
void Operator::give_up_host(std::vector<Slot> slots, bool tries_drain) {
  begin(give_up_all(std::move(slots), tries_drain));
}
void Operator::set(Kept wanted) {
  kept_.reset();
  begin(set_one(wanted));
}

/// The answer to the last attempt; a refusal is an answer.
Task<Result<rpc::Value>> Operator::ask(std::string method, std::vector<rpc::Value> parameters) {
  env_.log.info("{} is asked", method);
  for (;;) {
    std::string name = method;
    std::vector<rpc::Value> copy = parameters;
    const Result<rpc::Value> answer = co_await metaservers_.call(std::move(name), std::move(copy), 10s);
    if (answer.ok()) co_return answer;
    env_.log.info("{}: {}", method, answer.error().message);
    const bool is_final = answer.code() == ErrorCode::Refused || answer.code() == ErrorCode::InvalidArgument ||
                          answer.code() == ErrorCode::NotSupported;
    if (is_final) co_return answer;
    co_await sleep_for(env_.loop, 1s);
  }
}

Task<void> Operator::add_all(std::vector<Cluster::Seat> seats) {
  for (const Cluster::Seat& seat : seats) {
    std::vector<rpc::Value> parameters;
    parameters.emplace_back(to_string(cluster_.data_address(cluster_.add_data(seat))));
    (void)co_await ask("ring.add_server", std::move(parameters));
  }
}

Task<void> Operator::drain_all(std::vector<Slot> slots) {
  for (const Slot slot : slots) (void)co_await ask_to_drain(slot);
}

Task<void> Operator::drain_and_keep(std::vector<Slot> slots, Duration length, std::function<void()> if_stopped) {
  std::vector<Slot> leaving;
  for (const Slot slot : slots) {
    const bool is_leaving = co_await ask_to_drain(slot);
    if (is_leaving) leaving.push_back(slot);
  }
  co_await sleep_for(env_.loop, length);
  for (const Slot slot : leaving) {
    // One that is lost for good has to leave.
    if (cluster_.is_retired(slot)) continue;
    std::vector<rpc::Value> parameters;
    parameters.emplace_back(slot);
    const Result<rpc::Value> kept = co_await ask("ring.keep_server", std::move(parameters));
    if (kept.ok()) if_stopped();
  }
}

Task<void> Operator::move_one(Slot slot, Duration after) {
  const Time heartbeat_fails_by = env_.loop.now() + 5s;
  co_await sleep_for(env_.loop, after);
  // It may leave meanwhile, and is switched off then.
  for (; !cluster_.is_retired(slot); co_await sleep_for(env_.loop, 1s)) {
    std::vector<rpc::Value> parameters;
    parameters.emplace_back(slot);
    parameters.emplace_back(to_string(cluster_.data_address(slot)));
    const Result<rpc::Value> moved = co_await metaservers_.call("ring.move_server", std::move(parameters), 10s);
    if (!moved.ok()) env_.log.info("ring.move_server: {}", moved.error().message);
    if (moved.ok()) break;
    store::BlockStore* const its_store = cluster_.store(slot);
    const bool is_empty = its_store != nullptr && !its_store->superblock().adopted;
    // The leader takes it for running until a heartbeat fails. An empty one cannot tell its new address by itself.
    const bool seems_to_run = moved.error().message.find("stop it first") != std::string::npos;
    if (seems_to_run && is_empty && env_.loop.now() < heartbeat_fails_by) continue;
    if (moved.code() == ErrorCode::Refused || moved.code() == ErrorCode::InvalidArgument) break;
    // specification/restore.md: "A dataserver that has lost its disk must be started with an empty directory at its old
    // address."
    const bool is_awaited = moved.error().message.find("must answer first") != std::string::npos;
    if (!is_awaited || !is_empty) continue;
    if (moved.error().message.find(to_string(cluster_.former_address(slot))) == std::string::npos) continue;
    cluster_.move_data_back(slot);
    cluster_.start(cluster_.data(slot));
    break;
  }
}

Task<void> Operator::call_once(std::string method, rpc::Value parameter, Answered answered) {
  std::vector<rpc::Value> parameters;
  parameters.push_back(std::move(parameter));
  const Result<rpc::Value> answer = co_await metaservers_.call(method, std::move(parameters), 10s);
  env_.log.debug("{}: {}", method, answer.ok() ? "done" : answer.error().message);
  if (answered) answered(answer);
}

Task<bool> Operator::ask_to_drain(Slot slot) {
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(slot);
  const Result<rpc::Value> answer = co_await ask("ring.drain_server", std::move(parameters));
  co_return answer.ok();
}

Task<void> Operator::give_up_all(std::vector<Slot> slots, bool tries_drain) {
  const std::size_t host = cluster_.next_host();
  for (const Slot slot : slots) {
    if (tries_drain) tries_drain = co_await ask_to_drain(slot);
    if (!tries_drain) co_await replace_one(slot, host);
  }
}

Task<void> Operator::replace_one(Slot slot, std::size_t host) {
  // A move leaves some room free, so the disk of a full one has to be larger.
  const std::uint64_t size = cluster_.seat(slot).disk_size;
  const Slot heir = cluster_.add_data({host, std::min(size + size / 4, Cluster::Seat::kLargeDisk)});
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(slot);
  parameters.emplace_back(to_string(cluster_.data_address(heir)));
  const Result<rpc::Value> replaced = co_await ask("ring.replace_server", std::move(parameters));
  if (replaced.ok()) co_return;
  if (advises_to_make_room(replaced)) refused_for_space_.push_back(slot);
  // The new one joins all the same, so that each machine has the number of its slot.
  std::vector<rpc::Value> address;
  address.emplace_back(to_string(cluster_.data_address(heir)));
  (void)co_await ask("ring.add_server", std::move(address));
}

Task<void> Operator::drain_when_there_is_room() {
  for (; !refused_for_space_.empty(); co_await sleep_for(env_.loop, 1s)) {
    std::vector<rpc::Value> parameters;
    parameters.emplace_back(refused_for_space_.back());
    const Result<rpc::Value> drained = co_await ask("ring.drain_server", std::move(parameters));
    if (!advises_to_make_room(drained)) refused_for_space_.pop_back();
  }
}

Task<void> Operator::set_one(Kept wanted) {
  std::vector<rpc::Value> parameters{"/", wanted.copies, 0, wanted.block_size, wanted.stripe_size};
  if (wanted.audit) parameters.emplace_back(*wanted.audit);
  (void)co_await ask("ns.set_redundancy", std::move(parameters));
}

Task<void> Operator::ask_for_scrub(Slot slot) {
  std::vector<rpc::Value> nothing;
  (void)co_await rpc::call(env_.network, cluster_.data_address(slot), "scrub.start", std::move(nothing),
                           env_.loop.now() + 2s);
}

Task<void> Operator::until_followed() {
  for (;;) {
    std::vector<rpc::Value> question{"/", 0, 0, 0};
    const Result<rpc::Value> answer = co_await ask("ns.set_redundancy", std::move(question));
    const auto* members = answer.ok() ? answer->get<rpc::Struct>() : nullptr;
    if (members != nullptr && rpc::number(*members, "following") == 0) {
      kept_ = Kept{rpc::number(*members, "copies"), rpc::number(*members, "block_size"),
                   rpc::number(*members, "stripe_size"), *members->at("audit").get<bool>()};
      co_return;
    }
    if (members != nullptr) env_.log.info("{} files have yet to follow", rpc::number(*members, "following"));
    if (members != nullptr && !rpc::list(*members, "waiting").empty()) {
      const std::string reason = rpc::text(*rpc::list(*members, "waiting").front().get<rpc::Struct>(), "reason");
      env_.log.info("a file is kept as before: {}", reason);
      // specification/files.md: "that folder's lowering waits until an administrator repeats `mend set`".
      const std::vector<rpc::Struct> all_waiting = rpc::structs(*members, "waiting");
      for (const rpc::Struct& waiting : all_waiting) {
        if (rpc::text(waiting, "reason").find("repeat `mend set`") == std::string::npos) continue;
        std::vector<rpc::Value> parameters{rpc::text(waiting, "path"), 0, 0, 0};
        std::vector<rpc::Value> about_folder = parameters;
        // Users may rename or delete the folder at any time, so each call is made only once per round.
        const Result<rpc::Value> setting =
            co_await metaservers_.call("ns.set_redundancy", std::move(about_folder), 10s);
        if (!setting.ok()) continue;
        parameters[1] = rpc::number(*setting->get<rpc::Struct>(), "copies");
        (void)co_await metaservers_.call("ns.set_redundancy", std::move(parameters), 10s);
      }
    }
    co_await sleep_for(env_.loop, 1s);
  }
}

/// Any of them knows: one that was dead when it left has not heard of it itself.
bool Operator::switch_off_left() {
  std::set<Slot> left;
  std::set<Slot> in_use;
  bool is_done = true;
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) {
    Cluster::DataHost* host = cluster_.data_host(slot);
    store::BlockStore* store = host == nullptr ? nullptr : host->server().store();
    if (host != nullptr && (store == nullptr || !store->superblock().ranges.empty())) in_use.insert(slot);
    if (store == nullptr || !store->superblock().adopted) continue;
    is_done = is_done && rebuild::left_ranges(store->superblock()).empty();
    const std::vector<std::string>& addresses = store->superblock().addresses;
    for (Slot other = 0; other < addresses.size(); ++other)
      if (addresses[other].empty()) left.insert(other);
  }
  for (const Slot slot : left) {
    if (in_use.contains(slot))
      is_done = false;
    else if (!cluster_.is_retired(slot))
      cluster_.retire(slot);
  }
  return is_done;
}

}  // namespace mendfs::sim
