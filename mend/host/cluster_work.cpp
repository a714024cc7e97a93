#include "mend/host/cluster_work.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <utility>

#include "answers/cluster_status.h"
#include "answers/dataserver_status.h"
#include "answers/files.h"
#include "answers/rescue.h"
#include "env/addresses.h"
#include "env/future.h"
#include "env/posix/sockets/key_lines.h"
#include "mend/base/answer.h"
#include "mend/base/folder_calls.h"
#include "mend/cluster/meta_text.h"
#include "mend/cluster/rescue.h"
#include "mend/host/this_host.h"
#include "mend/host/tokens.h"
#include "metaserver/raft/founding.h"
#include "protocol/meta/session.h"
#include "rpc/xml.h"

namespace mendfs::mend {
namespace {

/// Another host may be taking the same step. That shows soon.
constexpr Duration kRefusalMax = std::chrono::seconds(2);
/// A metaserver that is slow, or that a new leader has not heard yet, looks like one that is down.
constexpr Duration kSilenceMax = std::chrono::seconds(10);

Result<void> read_group(ClusterView& view, const answers::GroupStatus& status) {
  for (const answers::GroupMember& member : status.members) {
    MENDFS_TRY(Address address, parse_address(member.address));
    // A new member may be silent while it stores all names.
    const bool is_new = !member.votes && member.silent_ms && std::chrono::milliseconds(*member.silent_ms) < kAbsenceMax;
    view.members.push_back({.address = std::move(address),
                            .votes = member.votes,
                            .answers = (member_answers(member) || is_new) && !member.is_replaced,
                            .leads = member.address == status.leader});
  }
  view.are_members_changing = status.is_changing;
  return {};
}

/// Only metaservers that have a key tell their hosts.
Task<void> ask_members_for_hosts(Servers* servers, ClusterView* view) {
  std::vector<Address> answering;
  for (const ClusterView::Metaserver& member : view->members)
    if (member.answers) answering.push_back(member.address);
  const std::vector<ServerKeys> answers = co_await ask_for_keys(servers, std::move(answering));
  for (ClusterView::Metaserver& member : view->members)
    for (const ServerKeys& told : answers)
      if (told.address == member.address && told.report) member.host = told.report->server.host();
}

Task<Result<raft::Introduction>> introduction_of(Servers* servers, Address metaserver) {
  return servers->ask_unmarked(std::move(metaserver), raft::IntroduceRequest());
}

/// A restore or a recovery begins a new group. Returns false if that cannot be told.
Task<bool> is_of_former_group(Servers* servers, const ClusterView* view, Address metaserver) {
  const auto leader = std::ranges::find_if(view->members, &ClusterView::Metaserver::leads);
  if (leader == view->members.end()) co_return false;
  const Result<raft::Introduction> present = co_await introduction_of(servers, leader->address);
  const Result<raft::Introduction> other = co_await introduction_of(servers, std::move(metaserver));
  co_return present.ok() && present->hears_leader&& other.ok() && !other->group.is_zero() &&
      other->group != present->group;
}

Task<void> find_spares(Servers* servers, ClusterView* view) {
  std::vector<Address> candidates;
  std::vector<Task<Result<rpc::Value>>> questions;
  for (const std::string& host : view->hosts()) {
    if (view->has_member_on(host)) continue;
    candidates.push_back({host, kMetaserverPort});
    questions.push_back(servers->glance_at(candidates.back(), "meta.members"));
  }
  const std::vector<Result<rpc::Value>> answers = co_await all_of(servers->loop(), std::move(questions));
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    const auto told = rpc::printable_answer<answers::GroupMembers>(answers[i]);
    const auto runs_beside = [&](const ClusterView::Dataserver& server) {
      return server.answers && server.address.host == candidates[i].host;
    };
    if (!told.ok() && std::ranges::any_of(view->dataservers, runs_beside)) view->silent_spares.push_back(candidates[i]);
    if (!told.ok() || told->leads) continue;
    // A spare has a blank directory, or was a member before.
    const std::string& filesystem = told->cluster;
    if (!filesystem.empty() && filesystem != view->filesystem) continue;
    const bool is_outdated = co_await is_of_former_group(servers, view, candidates[i]);
    (is_outdated ? view->outdated : view->spares).push_back(candidates[i]);
  }
}

template <class Request>
Task<Result<void>> call_as_mount(Servers* servers, Request request) {
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(rpc::Bytes{pack(request)});
  MENDFS_CO_TRY(const rpc::Value answer, co_await servers->change(Request::kMethod, std::move(parameters)));
  const auto* packed = answer.get<rpc::Bytes>();
  MENDFS_CO_TRY(const protocol::MetaReply reply, unpack<protocol::MetaReply>(packed != nullptr ? packed->bytes : ""));
  use_level(reply.level);
  if (reply.code != ErrorCode::Ok) co_return Error(reply.code, reply.message);
  co_return Result<void>();
}

/// The first session makes the filesystem. Its root folder is root's.
Task<Result<void>> create_filesystem(Servers* servers, std::vector<Address> dataservers) {
  protocol::OpenSessionRequest opening;
  MENDFS_CO_TRY(const SharedSecret random, random_secret(sizeof opening.call.session));
  std::memcpy(static_cast<void*>(&opening.call.session), random.bytes.data(), random.bytes.size());
  for (const Address& address : dataservers) opening.addresses.push_back(to_string(address));
  opening.client_name = "mend init";
  protocol::CloseSessionRequest closing;
  closing.call = opening.call;
  Result<void> opened = co_await call_as_mount(servers, opening);
  // The answer has told the level of the new filesystem.
  if (!opened.ok() && opening.level < level_in_use()) {
    opening.level = level_in_use();
    opened = co_await call_as_mount(servers, std::move(opening));
  }
  if (!opened.ok()) co_return opened.error();
  co_return co_await call_as_mount(servers, closing);
}

Task<Result<protocol::FolderReply>> ask_about_root(Servers* servers, protocol::FolderOperation operation) {
  Target root;
  root.path = "/";
  return ask_folder(servers, std::move(root), std::move(operation));
}

/// The method is empty if the step is not one call.
rpc::Call call_of(const Step& step) {
  const std::string address = step.addresses.empty() ? "" : to_string(step.addresses[0]);
  switch (step.kind) {
    case Step::Kind::AddDataserver:
      return {"ring.add_server", {address}};
    case Step::Kind::MoveDataserver:
      return {"ring.move_server", {step.slots.at(0), address}};
    case Step::Kind::SetStripes:
      return {"ns.set_redundancy", {"/", 0, 0, kFirstBlockSize, kFirstStripeSize, kFirstAudit}};
    case Step::Kind::SetCopies:
      return {"ns.set_redundancy", {"/", kProtectedCopies, kProtectedWriteMin, 0}};
    case Step::Kind::AddMetaserver:
      return {"meta.add", {address}};
    case Step::Kind::Drain:
      return {"ring.drain_server", std::vector<rpc::Value>(1, rpc::Array(step.slots.begin(), step.slots.end()))};
    case Step::Kind::Transfer:
      return {"meta.transfer", {address}};
    case Step::Kind::RemoveMetaserver:
      return {"meta.remove", {address}};
    case Step::Kind::Create:
    case Step::Kind::SetTrash:
    case Step::Kind::Expect:
    case Step::Kind::Wait:
      break;
  }
  return {};
}

Task<Result<void>> take_step(Servers* servers, Step step) {
  if (step.kind == Step::Kind::Create) co_return co_await create_filesystem(servers, step.addresses);
  if (step.kind == Step::Kind::SetTrash) {
    folder_op::Set set;
    set.settings.trash = Duration(std::chrono::hours(kProtectedTrashHours)).count();
    MENDFS_CO_TRY_VOID(co_await ask_about_root(servers, set));
  }
  if (step.kind == Step::Kind::Expect)
    co_return Error(
        ErrorCode::Unavailable,
        fmt::format("the leader does not take the server at {}: mend status says why. Then type: mend host add",
                    to_string(step.addresses)));
  rpc::Call call = call_of(step);
  if (call.method.empty()) co_return Result<void>();
  MENDFS_CO_TRY_VOID(co_await servers->change(std::move(call.method), std::move(call.parameters)));
  co_return Result<void>();
}

/// The leader also refuses to change the group while a metaserver is merely slow.
Duration patience_with(const Step& step, ErrorCode last_answer) {
  // A dataserver may be opening its store, or be called at its old address.
  if (step.kind == Step::Kind::AddDataserver || step.kind == Step::Kind::MoveDataserver) return kAbsenceMax;
  const bool changes_group = step.kind == Step::Kind::AddMetaserver || step.kind == Step::Kind::Transfer ||
                             step.kind == Step::Kind::RemoveMetaserver;
  return last_answer == ErrorCode::Refused && !changes_group ? kRefusalMax : kAbsenceMax;
}

Task<Result<ClusterView>> look_patiently(Servers* servers) {
  const Time deadline = servers->loop().now() + kAbsenceMax;
  for (;;) {
    Result<ClusterView> view = co_await look_at_cluster(servers);
    if (view.ok() || servers->loop().now() >= deadline) co_return view;
    co_await sleep_for(servers->loop(), kLookAgainAfter);
  }
}

std::optional<StoreFacts> store_in(const Result<rpc::Value>& answer) {
  const auto told = rpc::printable_answer<answers::DataserverIdentity>(answer);
  if (!told.ok() || !told->membership) return std::nullopt;
  const answers::Membership& store = *told->membership;
  const Result<std::vector<Address>> metaservers = parse_addresses(store.metaservers);
  if (!metaservers.ok()) return std::nullopt;
  return StoreFacts{store.cluster, store.slot, store.addresses, *metaservers};
}

Task<std::vector<Result<rpc::Value>>> ask_who_they_are(Servers* servers, const std::vector<Address>& dataservers) {
  std::vector<Task<Result<rpc::Value>>> questions;
  for (const Address& address : dataservers) questions.push_back(servers->glance_at(address, "node.identity"));
  return all_of(servers->loop(), std::move(questions));
}

}  // namespace

Task<Result<ClusterView>> look_at_cluster(Servers* servers) {
  ClusterView view;
  MENDFS_CO_TRY(const auto status, rpc::printable_answer<answers::ClusterStatus>(co_await servers->ask("ring.status")));
  view.filesystem = status.cluster;
  for (const answers::Dataserver& slot : status.slots) {
    MENDFS_CO_TRY(Address address, parse_address(slot.address));
    view.dataservers.push_back({slot.slot, std::move(address), slot.host, slot.leaving, !slot.is_down()});
  }
  view.lacks_copies = are_copies_missing(status);
  MENDFS_CO_TRY(const auto group, rpc::printable_answer<answers::GroupStatus>(co_await servers->ask("meta.status")));
  if (group.role != "leader") co_return Error(ErrorCode::Unavailable, "no metaserver leads just now");
  MENDFS_CO_TRY_VOID(read_group(view, group));
  if (view.filesystem.empty()) co_return view;
  co_await ask_members_for_hosts(servers, &view);
  co_await find_spares(servers, &view);
  std::vector<rpc::Value> question{"/", 0, 0, 0};
  MENDFS_CO_TRY(const auto root, rpc::printable_answer<answers::Redundancy>(
                                     co_await servers->ask("ns.set_redundancy", std::move(question))));
  view.copies = root.copies;
  view.write_min = root.write_min;
  view.has_stripes = root.stripe_size != kBlockSizeDefault;
  view.is_migrating = root.following > 0;
  MENDFS_CO_TRY(const protocol::FolderReply folder, co_await ask_about_root(servers, folder_op::Measure()));
  view.has_trash = folder.trash != 0;
  co_return view;
}

Task<Result<ClusterView>> look_at_cluster_or_ask(Servers* servers, std::vector<Address> witnesses) {
  Result<ClusterView> served = co_await look_at_cluster(servers);
  if (served.ok()) co_return served;
  std::vector<Result<rpc::Value>> answers = co_await ask_who_they_are(servers, witnesses);
  const auto knowing = std::ranges::find_if(answers, [](const auto& answer) { return store_in(answer).has_value(); });
  if (knowing == answers.end()) co_return served;
  ClusterView view = ClusterView::as_known_to(*store_in(*knowing));
  view.why_not_served = served.error().message;
  std::vector<Address> asked = std::move(witnesses);
  for (const ClusterView::Dataserver& server : view.dataservers) asked.push_back(server.address);
  answers = co_await ask_who_they_are(servers, asked);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const std::optional<StoreFacts> store = store_in(answers[i]);
    for (ClusterView::Dataserver& server : view.dataservers) {
      const bool is_it = store ? store->filesystem == view.filesystem && store->slot == server.slot
                               : answers[i].ok() && asked[i] == server.address;
      if (is_it && !std::exchange(server.answers, true)) server.address = asked[i];
    }
  }
  co_return view;
}

Task<void> ask_other_metaservers(Servers* servers, ClusterView* view, std::string own) {
  std::vector<Address> others = view->metaservers();
  for (const std::string& host : view->hosts()) others.push_back({host, kMetaserverPort});
  std::erase_if(others, [&](const Address& other) { return other.host == own; });
  std::vector<Task<Result<rpc::Value>>> questions;
  for (const Address& other : others) {
    questions.push_back(servers->glance_at(other, "meta.members"));
    questions.push_back(servers->glance_at(other, "checkpoint.rescue_status"));
  }
  const std::vector<Result<rpc::Value>> told = co_await all_of(servers->loop(), std::move(questions));
  for (std::size_t i = 0; i < others.size(); ++i) {
    const auto group = rpc::from_answer<answers::GroupMembers>(told[2 * i]);
    const auto rescue = rpc::from_answer<answers::RescueProgress>(told[2 * i + 1]);
    if (group.ok() || rescue.ok()) {
      // A former name of this host may still lead to it.
      const Result<raft::Introduction> met = co_await introduction_of(servers, others[i]);
      if (met.ok() && met->address == to_string(Address{own, kMetaserverPort})) continue;
    }
    if (rescue.ok() && (rescue->state == "fetching" || rescue->state == "restoring"))
      view->restoring_host = others[i].host;
    const auto member = std::ranges::find(view->members, others[i], &ClusterView::Metaserver::address);
    if (member == view->members.end()) continue;
    member->answers =
        group.ok() ? may_have_metadata(*group, view->filesystem) : told[2 * i].reason() == Reason::WrongKey;
    if (!group.ok() && !std::ranges::contains(view->unasked, others[i])) view->unasked.push_back(others[i]);
  }
}

Task<Result<ClusterView>> carry_out(Servers* servers, StepPlanner plan) {
  std::string said;
  Time since = servers->loop().now();
  Time silence_deadline = Time::max();
  Result<void> taken;
  for (;;) {
    MENDFS_CO_TRY(ClusterView view, co_await look_patiently(servers));
    const Result<std::vector<Step>> steps = plan(view);
    const bool all_answer = std::ranges::all_of(view.members, &ClusterView::Metaserver::answers);
    const bool is_in_doubt = (!steps.ok() && !all_answer) || hangs_on_silent_spare(plan, view);
    silence_deadline =
        is_in_doubt ? std::min<Time>(silence_deadline, servers->loop().now() + kSilenceMax) : Time::max();
    if (is_in_doubt && servers->loop().now() < silence_deadline) {
      co_await sleep_for(servers->loop(), kLookAgainAfter);
      continue;
    }
    if (!steps.ok()) co_return steps.error();
    if (steps->empty()) co_return view;
    const Step& step = steps->front();
    if (std::exchange(said, step.words) != step.words) {
      say_now(step.words + "\n");
      since = servers->loop().now();
    } else if (step.kind != Step::Kind::Wait) {
      const Duration patience = patience_with(step, taken.code());
      if (servers->loop().now() > since + patience)
        co_return taken.ok() ? Error(ErrorCode::Refused, "this step has no effect: " + said) : taken.error();
    }
    taken = co_await take_step(servers, step);
    if (!taken.ok() || step.kind == Step::Kind::Wait) co_await sleep_for(servers->loop(), kLookAgainAfter);
  }
}

std::string describe_steps(const std::vector<Step>& steps) {
  std::string lines;
  for (const Step& step : steps) lines += step.words + "\n";
  return lines;
}

Task<ClusterView> confirm_silence(Servers* servers, ClusterView view) {
  const Time deadline = servers->loop().now() + kNoticeMax;
  // The copies of a new, empty cluster are complete within moments. They matter only once it can lose a host.
  const auto is_unsettled = [&view] {
    return !view.silent_servers().empty() || (view.lacks_copies && view.members.size() >= kGroupSize);
  };
  while (is_unsettled() && servers->loop().now() < deadline) {
    co_await sleep_for(servers->loop(), kLookAgainAfter);
    Result<ClusterView> later = co_await look_at_cluster(servers);
    if (later.ok()) view = std::move(*later);
  }
  co_return view;
}

}  // namespace mendfs::mend
