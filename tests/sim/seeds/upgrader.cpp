#include "tests/sim/seeds/upgrader.h"

#include <fmt/core.h>

#include <algorithm>

#include "env/future.h"
#include "tests/members.h"

namespace mendfs::sim {

bool Upgrader::is_old_and_alive(SimProcess* process) const {
  return process->alive() && process->loop().levels().newest < kNextLevel;
}

/// A dataserver that is about to be added is no reason to refuse, and would be refused itself afterwards.
bool Upgrader::has_old_outsider() const {
  const HolderTable lists = cluster_.lists();
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot)
    if (is_old_and_alive(&cluster_.data(slot)) && lists.ranges_of(slot).empty()) return true;
  return false;
}

Upgrader::Upgrader(Cluster& cluster, Users& users, Journal& journal, std::uint64_t seed, bool may_kill_users)
    : cluster_(cluster),
      users_(users),
      journal_(journal),
      random_(seed),
      may_kill_users_(may_kill_users),
      env_(cluster.world().process("upgrader").env()),
      metaservers_(env_.loop, env_.network, cluster.meta_addresses()) {
  cluster.world().set_release_hook([this](const SimProcess& process) { return release_for(process); });
}

Upgrader::~Upgrader() { cluster_.world().set_release_hook({}); }

std::vector<SimProcess*> Upgrader::servers() {
  std::vector<SimProcess*> all;
  all.reserve(cluster_.member_count() + cluster_.slot_count());
  for (std::size_t member = 0; member < cluster_.member_count(); ++member) all.push_back(&cluster_.meta(member));
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot) all.push_back(&cluster_.data(slot));
  return all;
}

Level Upgrader::release_for(const SimProcess& process) {
  if (phase_ >= Phase::Forward) return kNextLevel;
  // A new filesystem has the newest level of its first leader.
  if (phase_ == Phase::Founding && process.name().starts_with("meta")) return kLevel;
  if (!may_kill_users_ && process.name().starts_with("client")) return kNextLevel;
  const bool is_old = random_.one_in(2);
  const bool is_server = process.name().starts_with("meta") || process.name().starts_with("data");
  if (is_server && !is_old) once_new_.insert(&process);
  if (is_old && phase_ == Phase::Mixed && once_new_.contains(&process)) has_gone_back_ = true;
  return is_old ? kLevel : kNextLevel;
}

void Upgrader::begin() {
  phase_ = Phase::Mixed;
  restart_one_later();
  cluster_.world().after(std::chrono::milliseconds(random_.between(500, 8'000)), [this] { go_forward(); });
}

void Upgrader::restart_one_later() {
  const std::uint64_t most_ms = phase_ == Phase::Mixed ? 2'000 : 400;
  cluster_.world().after(std::chrono::milliseconds(random_.below(most_ms)), [this] {
    if (is_stopped_) return;
    std::vector<SimProcess*> some = servers();
    std::erase_if(some,
                  [this](SimProcess* one) { return phase_ == Phase::Mixed ? !one->alive() : !is_old_and_alive(one); });
    if (some.empty() && phase_ != Phase::Mixed) return;
    if (!some.empty()) {
      ++restart_count_;
      cluster_.start(*some[random_.below(some.size())]);
    }
    restart_one_later();
  });
}

void Upgrader::go_forward() {
  if (phase_ >= Phase::Forward) return;
  phase_ = Phase::Forward;
  if (may_kill_users_) {
    for (std::size_t which = 0; which < users_.count(); ++which) users_.kill(which);
    users_.restart_dead();
  }
  scope_.spawn(finish());
}

void Upgrader::stop() {
  is_stopped_ = true;
  go_forward();
  for (SimProcess* process : servers())
    if (is_old_and_alive(process)) cluster_.start(*process);
}

/// It begins too early, and is refused until all servers are new.
Task<void> Upgrader::finish() {
  const bool is_forced = random_.one_in(2);
  for (;;) {
    co_await sleep_for(env_.loop, 200ms);
    if (has_old_outsider()) continue;
    std::vector<rpc::Value> parameters;
    parameters.emplace_back(is_forced);
    const Result<rpc::Value> answer = co_await metaservers_.call("upgrade.finish", std::move(parameters), 25s);
    const rpc::Struct* done = answer.ok() ? answer->get<rpc::Struct>() : nullptr;
    if (done != nullptr && rpc::number(*done, "level") == kNextLevel) break;
    if (!answer.ok()) env_.log.debug("upgrade.finish: {}", answer.error().message);
  }
  phase_ = Phase::Finished;
  finished_at_ = env_.loop.now();
  check_logs();
}

/// A server that has met what it cannot read is started again, sooner or later with the next release.
void Upgrader::check_logs() {
  for (const auto& process : cluster_.world().processes())
    if (process->log().contains("install the newer version"))
      journal_.fail(process->name() + " has met the next level, and did not know it");
}

bool Upgrader::is_done() {
  if (phase_ != Phase::Finished) return false;
  // A dataserver that was never adopted, or has left, hears nothing.
  const HolderTable lists = cluster_.lists();
  for (Slot slot = 0; slot < cluster_.slot_count(); ++slot)
    if (!lists.ranges_of(slot).empty() && cluster_.data(slot).loop().levels().in_use != kNextLevel) return false;
  return true;
}

std::string Upgrader::describe() const {
  if (phase_ != Phase::Finished) return fmt::format("an upgrade with {} restarts is not finished", restart_count_);
  return fmt::format("an upgrade with {} restarts was finished after {} s", restart_count_, finished_at_ / 1s);
}

}  // namespace mendfs::sim
