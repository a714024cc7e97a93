#include "tests/sim/cluster/monitor.h"

#include <fmt/core.h>

#include "env/future.h"

namespace mendfs::sim {
namespace {

using namespace std::chrono_literals;

std::string text_in(const rpc::Struct& members, const char* name) {
  const auto member = members.find(name);
  if (member == members.end()) return {};
  if (const auto* text = member->second.get<std::string>()) return *text;
  if (const auto* number = member->second.get<std::int64_t>()) return std::to_string(*number);
  if (const auto* flag = member->second.get<bool>()) return *flag ? "yes" : "no";
  return {};
}

}  // namespace

Monitor::Monitor(Env& env, std::vector<Address> metaservers)
    : env_(env), metaservers_(env.loop, env.network, std::move(metaservers)) {
  scope_.spawn(watch(this));
}

Task<void> Monitor::watch(Monitor* self) {
  for (;;) {
    std::vector<rpc::Value> nothing;
    const Time asked = self->env_.loop.now();
    const Result<rpc::Value> status = co_await self->metaservers_.call("ring.status", std::move(nothing), 1s);
    if (status.ok()) self->take(*status, asked);
    co_await sleep_for(self->env_.loop, 250ms);
  }
}

bool Monitor::is_recovered(const std::string& client, Time since) const {
  return reported_ > since && !sizes_pending_ && !clients_.contains(client);
}

std::set<std::string> Monitor::sessions_of(const std::string& client) const {
  const auto found = sessions_.find(client);
  return found == sessions_.end() ? std::set<std::string>() : found->second;
}

void Monitor::take(const rpc::Value& status, Time asked) {
  const auto* members = status.get<rpc::Struct>();
  if (members == nullptr || !members->contains("slots")) return;
  if (const std::string id = text_in(*members, "cluster"); id.size() == 32)
    cluster_ = {std::stoull(id.substr(0, 16), nullptr, 16), std::stoull(id.substr(16), nullptr, 16)};
  reported_ = asked;
  sizes_pending_ = text_in(*members, "sizes_pending") != "0";
  clients_.clear();
  for (const rpc::Value& session : *members->at("sessions").get<rpc::Array>()) {
    const rpc::Struct& described = *session.get<rpc::Struct>();
    clients_.insert(text_in(described, "client"));
    sessions_[text_in(described, "client")].insert(text_in(described, "session"));
  }
  const auto* slots = members->at("slots").get<rpc::Array>();
  if (slots == nullptr || slots->empty()) return;
  bool all_up = true;
  text_.clear();
  for (const rpc::Value& slot : *slots) {
    const rpc::Struct& described = *slot.get<rpc::Struct>();
    const std::string state = text_in(described, "state");
    const std::string writable = text_in(described, "writable");
    const std::string lost = text_in(described, "no_source");
    const std::string leaving = text_in(described, "leaving");
    all_up = all_up && state == "up" && writable == "yes" && leaving != "yes";
    text_ += fmt::format(" data{}: {}{}{}{} left={} {}", text_in(described, "slot"), state,
                         writable == "yes" ? "" : " not-writable", lost == "yes" ? " no-source" : "",
                         leaving == "yes" ? " leaving" : "", text_in(described, "blocks_left"),
                         text_in(described, "trouble"));
  }
  for (const rpc::Value& list : *members->at("lists").get<rpc::Array>()) {
    const rpc::Struct& described = *list.get<rpc::Struct>();
    const std::size_t holders = described.at("holders").get<rpc::Array>()->size();
    const std::size_t complete = described.at("complete").get<rpc::Array>()->size();
    const bool is_whole = std::to_string(holders) == text_in(described, "copies") && complete == holders;
    if (!is_whole)
      text_ += fmt::format(" range {}: {} of {} holders are complete, {} wanted", text_in(described, "range"), complete,
                           holders, text_in(described, "copies"));
    all_up = all_up && is_whole;
  }
  if (all_up) all_up_at_ = env_.loop.now();
}

}  // namespace mendfs::sim
