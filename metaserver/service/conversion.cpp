#include "metaserver/service/conversion.h"

#include <fmt/core.h>

#include <utility>

#include "answers/upgrade.h"
#include "env/future.h"
#include "metaserver/api/upgrade_methods.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/control/conversion.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

/// A checkpoint that does not fit must not be tried at every survey.
constexpr auto kConversionCheckpointPause = std::chrono::seconds(5);
constexpr auto kConversionAwaitedFor = std::chrono::seconds(15);

template <class Request>
Task<Result<typename Request::Reply>> ask_about_conversion(Env* env, std::string address, Request request) {
  MENDFS_CO_TRY(Address parsed, parse_address(address));
  co_return co_await protocol::call_control<Request>(env->network, std::move(parsed), std::move(request),
                                                     env->loop.now() + timing::kHeartbeatTimeout);
}

Participant missing_server(const char* kind, std::string address, const Error& error) {
  return {.kind = kind, .name = std::move(address), .answers = false, .trouble = error.message};
}

Result<ConversionWaiver> read_waiver(const std::vector<rpc::Value>& parameters) {
  ConversionWaiver waiver;
  if (parameters.empty()) return waiver;
  MENDFS_TRY(waiver.loses_unsent_writes, rpc::as_bool(parameters, 0, "force"));
  if (parameters.size() == 1) return waiver;
  const auto* const addresses = parameters[1].get<rpc::Array>();
  if (addresses == nullptr) return Error{ErrorCode::InvalidArgument, "without is a list of servers: ['HOST:PORT']"};
  for (std::size_t i = 0; i < addresses->size(); ++i) {
    MENDFS_TRY(std::string address, rpc::as_text(*addresses, i, "server"));
    waiver.servers.insert(std::move(address));
  }
  return waiver;
}

}  // namespace

Conversion::Conversion(Leading& leading, const RestoreGate& gate, OldCallers& callers, SaveCheckpoint save_checkpoint)
    : leading_(leading), gate_(gate), callers_(callers), save_checkpoint_(std::move(save_checkpoint)) {
  methods_.add({.name = "upgrade.status",
                .signature = "S:",
                .help = kUpgradeStatusHelp,
                .handler = [this](const std::vector<rpc::Value>&) { return status(); },
                .rights = Rights::Status});
  methods_.add({.name = "upgrade.finish",
                .signature = kUpgradeFinishSignature,
                .help = kUpgradeFinishHelp,
                .handler = [this](std::vector<rpc::Value> parameters) { return finish(std::move(parameters)); }});
}

bool Conversion::lets_through(const std::string& method) const {
  // `mend simulate loss` needs ring.status and ns.loss.
  static const std::set<std::string> kMethods{"upgrade.status", "upgrade.finish",  "ring.status",
                                              "ns.loss",        "checkpoint.held", "checkpoint.accept"};
  return is_waiting_ && kMethods.contains(method);
}

Task<Result<void>> Conversion::until_ready(std::function<void(std::string)> waiting) {
  // A restore takes old metadata on purpose, and its list of dataservers may be outdated.
  if (leading_.names.level() >= kPromisedLevel || leading_.member.restored_over() > 0) co_return Result<void>();
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  if (!ring) co_return Result<void>();
  is_waiting_ = true;
  std::string told;
  const auto tell = [&](const std::string& news) {
    if (std::exchange(told, news) != news) leading_.env.log.warn("{}", news);
    waiting(news);
  };
  // A checkpoint can take minutes, so the servers are asked once more after it.
  for (bool has_checkpoint = false;;) {
    MENDFS_CO_TRY(const ConversionState state, co_await survey());
    if (const std::string missing = state.waits_for(waiver_); !missing.empty()) {
      tell(missing);
      co_await sleep_for(leading_.loop, timing::kLeadAgainAfter);
      continue;
    }
    if (has_checkpoint) break;
    waiting("the conversion saves a checkpoint of the metadata");
    const Result<std::string> saved = co_await save_checkpoint_();
    has_checkpoint = saved.ok();
    checkpoint_trouble_ = saved.ok() ? std::string()
                                     : "the conversion waits until it can save a checkpoint in the metaserver's "
                                       "directory: " +
                                           saved.error().message;
    if (has_checkpoint) continue;
    tell(checkpoint_trouble_);
    co_await sleep_for(leading_.loop, kConversionCheckpointPause);
  }
  is_waiting_ = false;
  leading_.map.restart_watch();
  leading_.env.log.warn("the filesystem is converted now, and earlier versions can no longer open it from={} to={}",
                        leading_.names.level(), oldest_level());
  co_return Result<void>();
}

Task<Result<ConversionState>> Conversion::survey() {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  ConversionState state;
  std::set<SessionId> callers;
  std::vector<Task<Participant>> questions;
  const raft::MemberId self = leading_.member.introduce().id;
  for (const raft::Member& member : leading_.member.replica()->configuration().members)
    questions.push_back(ask_metaserver(member.id == self ? leading_.incarnation.self : member.address, &callers));
  for (Slot slot = 0; slot < ring->slots.size(); ++slot)
    if (!ring->cluster.addresses[slot].empty())
      questions.push_back(ask_dataserver(slot, ring, &state.is_any_dataserver_converted));
  state.servers = co_await all_of(leading_.loop, std::move(questions));

  const bool may_all_be_running = !silence_.is_proof(state.servers, leading_.loop.now());
  MENDFS_CO_TRY(state.writers, find_writers(callers, may_all_be_running));
  state.is_restore_unaccepted = gate_.is_closed();
  co_return state;
}

Task<Participant> Conversion::ask_metaserver(std::string address, std::set<SessionId>* callers) {
  Result<protocol::MetaserverConversionReply> reply = callers_.report();
  if (address != leading_.incarnation.self) {
    // An earlier release that does not serve turns unknown methods away as if it were starting. It does introduce
    // itself, so it cannot be mistaken for a missing server and be given up.
    const Result<raft::Introduction> met =
        co_await ask_about_conversion(&leading_.env, address, raft::IntroduceRequest());
    if (!met.ok()) co_return missing_server("metaserver", std::move(address), met.error());
    if (met->release.newest < kPromisedLevel)
      co_return Participant{.kind = "metaserver", .name = std::move(address), .release = met->release};
    reply = co_await ask_about_conversion(&leading_.env, address, protocol::MetaserverConversionRequest());
  }
  if (!reply.ok()) co_return missing_server("metaserver", std::move(address), reply.error());
  callers->insert(reply->callers.begin(), reply->callers.end());
  co_return Participant{.kind = "metaserver", .name = std::move(address), .release = reply->release};
}

/// The watch takes the reply as a heartbeat, so that ring.status and ns.loss know which replicas are there.
Task<Participant> Conversion::ask_dataserver(Slot slot, SharedRing ring, bool* is_converted) {
  const std::string& address = ring->cluster.addresses[slot];
  const protocol::DataserverConversionRequest request{.cluster = ring->cluster.cluster};
  const Result<protocol::DataserverConversionReply> reply =
      co_await ask_about_conversion(&leading_.env, address, request);
  if (!reply.ok()) {
    if (is_waiting_) leading_.map.watch()->missed(slot, reply.error(), leading_.loop.now());
    // An earlier release lacks the method. The code has to tell that, because the faults of 1.0.0 name no reason.
    if (reply.code() == ErrorCode::NotFound) co_return Participant{.kind = "dataserver", .name = address};
    co_return missing_server("dataserver", address, reply.error());
  }
  if (is_waiting_) leading_.map.watch()->heard(slot, reply->state, leading_.loop.now());
  *is_converted = *is_converted || reply->is_converted;
  co_return Participant{.kind = "dataserver", .name = address, .release = reply->state.identity.release};
}

/// A client that has been silent for a whole lease would have lost its unsent writes under the earlier release too.
Result<std::vector<Participant>> Conversion::find_writers(const std::set<SessionId>& callers,
                                                          bool may_all_be_running) const {
  MENDFS_TRY(const std::vector<OpenSessionInfo> sessions, leading_.names.open_sessions());
  std::vector<Participant> writers;
  for (const OpenSessionInfo& open : sessions) {
    if (!may_all_be_running && !callers.contains(open.session)) continue;
    MENDFS_TRY(const bool is_writing, leading_.names.has_write_marks_of(open.session));
    if (is_writing) writers.push_back(participant_of(open));
  }
  return writers;
}

Task<Result<rpc::Value>> Conversion::status() {
  MENDFS_CO_TRY(const ConversionState state, co_await survey());
  answers::UpgradeStatus out;
  out.level = leading_.names.level();
  out.next_level = oldest_level();
  out.is_under_way = true;
  // Nothing is served before the conversion, so no restart can interrupt anything.
  out.may_restart = true;
  out.calls_wait_for_a_restart = true;
  out.why_not_finish = state.waits_for(waiver_);
  if (out.why_not_finish.empty()) out.why_not_finish = checkpoint_trouble_;
  out.may_finish = out.why_not_finish.empty();
  for (const Participant& server : state.servers) out.programs.push_back(describe_participant(server));
  for (const Participant& writer : state.writers) out.programs.push_back(describe_participant(writer));
  co_return rpc::to_value(out);
}

Task<Result<rpc::Value>> Conversion::finish(std::vector<rpc::Value> parameters) {
  MENDFS_CO_TRY(ConversionWaiver waiver, read_waiver(parameters));
  answers::FinishedUpgrade out;
  out.level_before = leading_.names.level();
  MENDFS_CO_TRY(const ConversionState state, co_await survey());
  if (std::string missing = state.waits_for(waiver); !missing.empty())
    co_return Error{ErrorCode::Refused, std::move(missing)};
  waiver_ = std::move(waiver);
  for (const Time end = leading_.loop.now() + kConversionAwaitedFor; leading_.names.level() < kPromisedLevel;) {
    if (leading_.loop.now() >= end)
      co_return Error{ErrorCode::OutcomeUnknown,
                      checkpoint_trouble_.empty() ? "the conversion has not ended yet" : checkpoint_trouble_};
    co_await sleep_for(leading_.loop, timing::kLeadAgainAfter);
  }
  out.level = leading_.names.level();
  for (const Participant& writer : state.writers) out.shut_out.push_back(writer.name);
  co_return rpc::to_value(out);
}

}  // namespace mendfs::metaserver
