#include "tests/sim/raft/group/sim_member.h"

#include <fmt/format.h>

#include <utility>

namespace mendfs::sim {

SimMember::SimMember(SimGroup& group, Host host, metaserver::MemberOptions options, SkewedLoop loop)
    : group_(group),
      host_(host),
      loop_(std::move(loop)),
      wire_(group, host, loop_),
      env_{loop_,
           wire_,
           group.process(host).disk(),
           group.process(host).kv(),
           group.process(host).random(),
           group.process(host).log()},
      member_(env_, observed(std::move(options))) {
  scope_.spawn(run());
}

metaserver::MemberOptions SimMember::observed(metaserver::MemberOptions options) {
  options.observer = this;
  return options;
}

Task<void> SimMember::run() {
  const Result<void> opened = co_await member_.open();
  if (!opened.ok()) co_return end(opened.error());
  is_open_ = true;
  while (!member_.failure()) {
    follow_standing();
    (void)co_await member_.changed().next();
  }
  end(*member_.failure());
}

/// A full disk may end a member. Nothing else may, and each start must succeed.
void SimMember::end(const Error& error) {
  has_ended_ = true;
  if (error.code != ErrorCode::NoSpace && !group_.is_dying(host_))
    group_.watch().fail(fmt::format("m{} has stopped: {}", host_, error.message));
}

/// Whoever waits asks again: what was proposed may be done or not.
void SimMember::follow_standing() {
  if (served_ == standing()) return;
  served_ = standing();
  for (auto& [index, proposed] : std::exchange(proposed_, {})) proposed.answer(std::nullopt);
  member_.listen(served_.leads ? this : nullptr);
  if (!served_.leads) return;
  if (const Result<void> renewed = member_.renew_names(); !renewed.ok()) member_.fail(renewed.error());
  group_.question_others(host_, served_.term);
}

Task<void> SimMember::save_and(bool ends) {
  const Result<void> saved = co_await member_.save_at_end();
  if (!saved.ok() && saved.code() != ErrorCode::NoSpace) end(saved.error());
  has_ended_ = has_ended_ || ends;
}

void SimMember::receive(Host from, std::string header) {
  if (!is_open_) return;
  if (std::shared_ptr<FrameStream> stream = wire_.deliver(from, std::move(header)))
    scope_.spawn(member_.peers().serve(std::move(stream)));
}

void SimMember::serve(const Request& request, Answer answer) {
  if (!served_.leads || served_ != standing()) return answer(std::nullopt);
  if (request.is_read) return scope_.spawn(read(std::move(answer)));
  const raft::Index index = member_.replica()->last().index + 1;
  metaserver::UpdateVersion update{.name = std::to_string(request.number), .record = {}};
  update.record.version = static_cast<std::int64_t>(index);
  const metaserver::Command command{.body = std::move(update)};
  proposed_.insert_or_assign(index, Proposed{served_.term, answer});
  if (member_.propose({encode(command)}).ok()) return;
  proposed_.erase(index);
  answer(std::nullopt);
}

Task<void> SimMember::read(Answer answer) {
  const raft::Index known = group_.watch().may_be_known(served_.term, applied());
  const Result<void> leads = co_await member_.confirm_leading();
  if (!leads.ok()) co_return answer(std::nullopt);
  group_.watch().see_read(known, applied());
  answer(applied());
}

void SimMember::on_applied(raft::EntryId entry, const metaserver::Command& command, metaserver::Outcome /*outcome*/) {
  auto proposed = proposed_.extract(entry.index);
  if (!proposed) return;
  if (proposed.mapped().term != entry.term) return proposed.mapped().answer(std::nullopt);
  const auto record = member_.names().version_of(std::get<metaserver::UpdateVersion>(command.body).name);
  proposed.mapped().answer(static_cast<std::uint64_t>(record.value().value().version));
}

Places SimMember::places() {
  Places places;
  const auto versions = member_.names().versions();
  for (const auto& [name, record] : versions.value())
    places.emplace(std::stoull(name), static_cast<std::uint64_t>(record.version));
  return places;
}

void SimMember::on_start(raft::MemberStore& store, const raft::Raft::Restored& restored) {
  const raft::EntryLog& log = restored.log;
  DeviceImage found{.state = restored.state, .base = {log.base(), log.configuration_at(log.base().index)}};
  while (found.last() < log.last().index) {
    const Result<std::vector<raft::Entry>> entries = store.read(found.last() + 1, log.last().index);
    found.entries.insert(found.entries.end(), entries.value().begin(), entries.value().end());
  }
  group_.see_start(host_, store.id(), std::move(found), restored.applied);
}

/// The watch knows what the member has decided, even if it dies before that is done.
void SimMember::on_output(const raft::Raft& raft, const raft::Output& output) {
  DeviceRecord& record = group_.record_of(host_);
  const raft::Status status = raft.status();
  group_.watch().see(group_.id_of(host_), record.image(), output, status.commit);
  if (!output.stores.empty()) group_.watch().see_members(group_.id_of(host_), status.members);
  for (const raft::Store& store : output.stores) record.add(store);
}

}  // namespace mendfs::sim
