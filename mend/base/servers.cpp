#include "mend/base/servers.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "answers/group.h"
#include "answers/rescue.h"
#include "env/future.h"
#include "protocol/common/level.h"
#include "protocol/control/control_call.h"
#include "rpc/answer.h"
#include "rpc/client.h"
#include "rpc/xml.h"

namespace mendfs::mend {
namespace {

using namespace std::chrono_literals;

constexpr Duration kAskTimeout = 2s;
/// Of servers that run, on a busy machine. One that does not run is known at once by its closed port.
constexpr Duration kLeaderTimeout = 15s;
constexpr Duration kDataserverTimeout = 30s;

Error older_version(const std::string& server) {
  return {ErrorCode::NotSupported, Reason::NoSuchMethod,
          fmt::format("the server at {} runs an older version of mendfs than this mend: restart the servers with the "
                      "new version, or use the mend of theirs",
                      server)};
}

/// The server has answered, and the answer is no.
bool is_declined(const Result<rpc::Value>& answer) {
  return answer.code() == ErrorCode::Refused || answer.code() == ErrorCode::NotSupported;
}

/// What one metaserver says while none serves.
struct MetaserverView {
  /// The first knows best why.
  enum class Kind { HasDirectory, Restores, Starts, Blank, Silent };

  Address address;
  Kind kind = Kind::Silent;
  answers::GroupStatus status;
  std::string silence;  // a sentence
};

Task<MetaserverView> ask_for_view(Servers* servers, Address address) {
  using Kind = MetaserverView::Kind;
  std::vector<Task<Result<rpc::Value>>> questions;
  questions.push_back(servers->glance_at(address, "meta.status"));
  questions.push_back(servers->glance_at(address, "meta.members"));
  questions.push_back(servers->glance_at(address, "checkpoint.rescue_status"));
  const std::vector<Result<rpc::Value>> said = co_await all_of(servers->loop(), std::move(questions));
  const auto status = rpc::printable_answer<answers::GroupStatus>(said[0]);
  const auto group = rpc::from_answer<answers::GroupMembers>(said[1]);
  const auto restore = rpc::from_answer<answers::RescueProgress>(said[2]);
  MetaserverView view;
  view.address = std::move(address);
  if (status.ok()) view.status = *status;
  // After a restart, the filesystem may be only in the log, which is not applied without a leader.
  if (group.ok() && (!group->cluster.empty() || group->members.size() > 1))
    view.kind = Kind::HasDirectory;
  else if (restore.ok() && restore->state != "none")
    view.kind = Kind::Restores;
  else if (status.ok() && status->members.empty())
    view.kind = Kind::Blank;
  else if (status.ok() || group.ok())
    view.kind = Kind::Starts;
  else if (const Reason why = said[1].reason();
           why == Reason::NoKey || why == Reason::WrongKey || why == Reason::Starting)
    view.silence = said[1].error().message + ". ";
  else
    view.silence = fmt::format("{} does not answer: start it. ", to_string(view.address));
  co_return view;
}

/// What the metaservers say while none of them serves.
struct Election {
  std::optional<Address> winner;
  bool does_winner_answer = false;
  std::string why_no_leader;
  std::vector<Address> best_first;
};

/// Requires: one member at least.
Task<Election> ask_who_is_elected(Servers* servers, std::vector<Address> members) {
  std::vector<Task<MetaserverView>> questions;
  for (const Address& member : members) questions.push_back(ask_for_view(servers, member));
  std::vector<MetaserverView> views = co_await all_of(servers->loop(), std::move(questions));
  std::ranges::stable_sort(views, {}, &MetaserverView::kind);
  Election election;
  std::string silent;
  for (const MetaserverView& view : views) {
    election.best_first.push_back(view.address);
    const Result<Address> named = parse_address(view.status.leader);
    if (view.status.role == "leader") {
      election.winner = view.address;
      election.does_winner_answer = true;
    }
    if (!election.winner && named.ok()) election.winner = *named;
    if (election.why_no_leader.empty()) election.why_no_leader = view.status.why_no_leader;
    silent += view.silence;
  }
  // A blank one cannot tell a host that is off from a loss.
  if (views.front().kind == MetaserverView::Kind::Blank && !silent.empty())
    election.why_no_leader = silent +
                             "Those that answer have blank directories. Only if all directories are lost, see "
                             "\"Restore from the dataservers\" in backup.md. A host that you have removed can stay off";
  co_return election;
}

/// The answer of one metaserver to meta.status, with the reason that was found by asking all.
Result<rpc::Value> with_reason_of(const Election& election, Result<rpc::Value> answer) {
  auto status = rpc::from_answer<answers::GroupStatus>(answer);
  if (!status.ok() || !status->leader.empty() || election.why_no_leader.empty()) return answer;
  status->why_no_leader = election.why_no_leader;
  return rpc::to_value(*status);
}

}  // namespace

Servers::Servers(Loop& loop, Network& network, Found found)
    : loop_(loop),
      network_(network),
      metaservers_(loop, network, std::move(found.addresses)),
      source_(std::move(found.source)) {}

std::string Servers::metaserver() const { return to_string(metaservers_.leader()); }

Task<Result<rpc::Value>> Servers::call(Address server, std::string method, std::vector<rpc::Value> parameters,
                                       Duration timeout) {
  const rpc::Call called{std::move(method), std::move(parameters)};
  const Time deadline = loop_.now() + timeout;
  MENDFS_CO_TRY(const std::string reply,
                co_await network_.post(server, rpc::kTarget, rpc::write_call(called), deadline));
  Result<rpc::Value> answer = rpc::parse_reply(reply);
  if (answer.reason() == Reason::NoSuchMethod) co_return older_version(to_string(server));
  // A fault may have any code; what came before it is known to be of the network.
  if (!answer.ok()) co_return Error{ErrorCode::Refused, answer.reason(), answer.error().message};
  co_return answer;
}

Task<Result<rpc::Value>> Servers::change(std::string method, std::vector<rpc::Value> parameters, Duration timeout) {
  const protocol::Search search = co_await metaservers_.find_leader(loop_.now() + kAskTimeout);
  if (search == protocol::Search::Found && metaservers_.level() < kPromisedLevel)
    co_return earlier_release(metaserver());
  use_level(metaservers_.level());
  std::vector<Address> able{metaservers_.leader()};
  Election election;
  if (search == protocol::Search::NoLeader) {
    able = metaservers_.all();
    election = co_await ask_who_is_elected(this, able);
    able = election.best_first;
  }
  // Only the one that is elected hears all members, and knows why it does not serve. Without it, any that answers.
  if (election.winner) {
    std::erase(able, *election.winner);
    able.insert(able.begin(), *election.winner);
  }
  // A leader that waits for the conversion answers some calls too, after it has waited for each missing server.
  const bool asks_leader = search == protocol::Search::Found || election.does_winner_answer;
  const Duration first_timeout = asks_leader ? std::max(timeout, kLeaderTimeout) : timeout;
  Result<rpc::Value> answer = co_await call(able.front(), method, parameters, first_timeout);
  if (election.winner && answer.reason() == Reason::NoKey)
    co_return Error{ErrorCode::NotPermitted,
                    fmt::format("the metaserver at {} leads, and this user lacks the cluster key to ask it from here: "
                                "repeat the command as root or as a member of the group mendfs",
                                to_string(*election.winner))};
  for (std::size_t i = 1; i < able.size() && answer.code() == ErrorCode::Unavailable; ++i) {
    Result<rpc::Value> next = co_await call(able[i], method, parameters, timeout);
    if (!election.winner || next.code() != ErrorCode::Unavailable) answer = std::move(next);
  }
  // A metaserver says who its members are, even if it was too slow to say so in time.
  if (search == protocol::Search::NoAnswer && is_declined(answer)) {
    const Result<rpc::Value> members = co_await call(able.front(), "meta.members", {}, kAskTimeout);
    if (is_declined(members))
      co_return Error{ErrorCode::Unavailable,
                      fmt::format("the server at {} is no metaserver ({})", metaserver(), source_)};
  }
  if (method == "meta.status") answer = with_reason_of(election, std::move(answer));
  if (answer.ok() || is_declined(answer) || answer.reason() == Reason::Starting) co_return answer;
  if (answer.code() == ErrorCode::Unavailable && !election.winner && !election.why_no_leader.empty())
    co_return Error{ErrorCode::Unavailable, "no metaserver leads: " + election.why_no_leader};
  if (answer.reason() == Reason::NoKey)
    co_return Error{ErrorCode::Unavailable, Reason::NoKey,
                    fmt::format("the metaserver at {} requires the cluster key: run this as root or as a member of the "
                                "group mendfs, on a machine that has joined (mend join), or name the key with --key",
                                metaserver())};
  const bool may_be_done = answer.code() == ErrorCode::OutcomeUnknown;
  co_return Error{may_be_done ? ErrorCode::OutcomeUnknown : ErrorCode::Unavailable,
                  fmt::format("no metaserver: {} ({})", answer.error().message, source_)};
}

Task<void> Servers::learn_level() {
  if (level_in_use() == newest_level()) co_return;
  (void)co_await metaservers_.find_leader(loop_.now() + kAskTimeout);
  use_level(metaservers_.level());
}

Task<Result<rpc::Value>> Servers::ask(std::string method, std::vector<rpc::Value> parameters) {
  return change(std::move(method), std::move(parameters), kAskTimeout);
}

Task<Result<rpc::Value>> Servers::ask_server(Address server, std::string method, std::vector<rpc::Value> parameters) {
  co_return co_await call(std::move(server), std::move(method), std::move(parameters), kDataserverTimeout);
}

Task<Result<rpc::Value>> Servers::glance_at(Address server, std::string method) {
  return call(std::move(server), std::move(method), {}, kAskTimeout);
}

Task<Result<std::string>> Servers::glance_at_target(Address server, std::string target) {
  return network_.post(std::move(server), std::move(target), "", loop_.now() + kAskTimeout);
}

Task<Result<protocol::CheckReply>> Servers::check(std::string address, protocol::CheckRequest request) {
  MENDFS_CO_TRY(Address server, parse_address(address));
  const std::size_t count = request.parts.size();
  Result<protocol::CheckReply> reply = co_await protocol::call_control<protocol::CheckRequest>(
      network_, std::move(server), std::move(request), loop_.now() + kDataserverTimeout);
  if (reply.reason() == Reason::NoSuchMethod) co_return older_version(address);
  if (reply.ok() && !protocol::goes_on(*reply, count))
    co_return Error{ErrorCode::Malformed, "its answer makes no sense"};
  co_return reply;
}

Task<Result<protocol::KnownCutsReply>> Servers::known_cuts(std::string address, protocol::KnownCutsRequest request) {
  MENDFS_CO_TRY(Address server, parse_address(address));
  co_return co_await protocol::call_control<protocol::KnownCutsRequest>(network_, std::move(server), std::move(request),
                                                                        loop_.now() + kDataserverTimeout);
}

}  // namespace mendfs::mend
