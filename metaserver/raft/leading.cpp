// The leader brings the others' logs to its own, and knows by their answers that it still leads.
#include <utility>

#include "metaserver/raft/raft.h"

namespace mendfs::raft {
namespace {

/// Messages with entries that a member may leave unanswered.
constexpr std::size_t kInFlightMax = 32;

}  // namespace

void Raft::lead() {
  Leader leader{.start = log_.last().index + 1, .since = now_};
  for (const Member& member : log_.configuration().members)
    if (member.id != options_.self) leader.members[member.id].next = leader.start;
  role_ = std::move(leader);
  replace_from(log_.last().index + 1, {{.term = state_.term, .kind = EntryKind::Start}});
}

/// A majority has heard the leader after this moment of its clock.
Time Raft::heard_by_majority(const Leader& leader) const {
  return log_.configuration().reached_by_majority([&](const MemberId& id) {
    const auto progress = leader.members.find(id);
    return progress == leader.members.end() ? Time::max() : progress->second.answered;
  });
}

void Raft::confirm_reads(Leader& leader) {
  const Time heard = heard_by_majority(leader);
  // None of that majority votes for another before its `silence` is over, unless this leader asks for it.
  const bool has_lease = !leader.has_asked_successor && heard > now_ - options_.lease;
  const auto is_proven = [&](const Leader::Read& read) {
    return (has_lease && read.may_use_lease) || heard > read.stamp;
  };
  for (auto& reads = leader.reads; !reads.empty() && is_proven(reads.front()); reads.pop_front()) {
    if (reads.front().index > applied_) return;  // the next take() has more of it
    output_.reads.push_back(reads.front().id);
  }
  // One question at a time: reads that come meanwhile share the next.
  if (leader.reads.empty() || leader.reads_asked > heard) return;
  leader.reads_asked = next_stamp();
  for (auto& [id, progress] : leader.members) progress.asked = Time::min();
}

void Raft::replicate(Leader& leader) {
  // Others get nothing before the leader has the configuration on its device. Otherwise a power cut could leave a new
  // member in a group whose leader does not know it.
  const bool may_send = log_.configuration().index <= stores_.entries();
  for (auto& [id, progress] : leader.members) {
    while (may_send && send_next(id, progress)) continue;
    if (progress.snapshot && now_ >= progress.snapshot->asked + options_.silence) want_piece(id, progress);
    if (now_ >= progress.asked + options_.heartbeat) {
      progress.asked = now_;
      send_entries(id, progress, {});
    }
  }
}

/// Sends the next entries, if the member may have more now.
bool Raft::send_next(const MemberId& id, Progress& progress) {
  const Index last = log_.last().index;
  if (!progress.is_matched || progress.is_reading || progress.snapshot) return false;
  // Whatever is in flight: if it is lost, nobody can send it again.
  if (progress.next <= log_.base().index) {
    progress.snapshot = Progress::Outgoing();
    want_piece(id, progress);
    return false;
  }
  if (progress.next > last || progress.in_flight.size() >= kInFlightMax) return false;
  if (progress.next < log_.first_in_memory()) {
    progress.is_reading = true;
    output_.entries_wanted.push_back({id, progress.next, log_.first_in_memory() - 1});
    return false;
  }
  send_entries(id, progress, log_.read(progress.next, last, options_.message_size_max));
  return true;
}

void Raft::send_entries(const MemberId& id, Progress& progress, std::vector<Entry> entries) {
  AppendRequest request{.previous = log_.id_at(progress.next - 1).value_or(EntryId{}),
                        .commit = commit_,
                        .stamp = next_stamp().count(),
                        .entries = std::move(entries)};
  if (!request.entries.empty()) {
    progress.next += request.entries.size();
    progress.in_flight.push_back(progress.next - 1);
  }
  send(id, std::move(request));
}

void Raft::entries_read(const MemberId& member, Index first, std::vector<Entry> entries) {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || !leader->members.contains(member)) return;
  Progress& progress = leader->members[member];
  if (!std::exchange(progress.is_reading, false) || !progress.is_matched || progress.next != first) return;
  // An entry is known by its index and term, so these are the right ones or none.
  for (Index index = first; const Entry& entry : entries)
    if (!log_.has({entry.term, index++})) return;
  if (!entries.empty()) send_entries(member, progress, std::move(entries));
}

void Raft::want_piece(const MemberId& id, Progress& progress) {
  progress.snapshot->asked = now_;
  output_.pieces_wanted.push_back({id, progress.snapshot->mark.last.index, progress.snapshot->offset});
}

void Raft::piece_read(const MemberId& member, SnapshotPiece piece) {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || !leader->members.contains(member)) return;
  auto& snapshot = leader->members[member].snapshot;
  if (!snapshot) return;
  if (piece.offset == 0) {
    if (piece.index > applied_ || !log_.id_at(piece.index)) return;
    snapshot->mark = mark_at(piece.index);
  } else if (piece.offset != snapshot->offset || piece.index != snapshot->mark.last.index) {
    return;
  }
  snapshot->offset = piece.offset;
  send(member, PieceRequest{.snapshot = snapshot->mark,
                            .offset = piece.offset,
                            .bytes = std::move(piece.bytes),
                            .is_last = piece.is_last,
                            .stamp = next_stamp().count()});
}

/// The member has answered the message with that stamp. Nothing if it is not known, or lies.
Progress* Raft::answered(const Message& message, std::int64_t stamp) {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || !leader->members.contains(message.from) || Time(stamp) > last_stamp_) return nullptr;
  Progress& progress = leader->members[message.from];
  progress.answered = std::max(progress.answered, Time(stamp));
  return &progress;
}

void Raft::on(const Message& message, const AppendReply& reply) {
  Progress* progress = answered(message, reply.stamp);
  if (progress == nullptr || reply.index > log_.last().index) return;
  if (reply.is_match) {
    progress->is_matched = true;
    progress->match = std::max(progress->match, reply.index);
    progress->next = std::max(progress->next, progress->match + 1);
    auto& in_flight = progress->in_flight;
    while (!in_flight.empty() && in_flight.front() <= progress->match) in_flight.pop_front();
    if (progress->snapshot && progress->snapshot->mark.last.index <= progress->match) progress->snapshot.reset();
    return;
  }
  // What a later answer has overtaken, or answers an earlier question, says nothing.
  if (Time(reply.stamp) < progress->answered || (!progress->is_matched && reply.index != progress->next - 1)) return;
  // Whole terms are passed over at each end: a log that differs in many entries is repaired in few rounds.
  const EntryId candidate = reply.candidate;
  const Index common = candidate.index < log_.base().index ? candidate.index : log_.common_with(candidate);
  progress->is_matched = false;
  progress->match = std::min(progress->match, common);  // lower only if the member has lost entries
  progress->next = common + 1;
  progress->in_flight.clear();
  progress->asked = Time::min();
}

void Raft::on(const Message& message, const PieceReply& reply) {
  Progress* progress = answered(message, reply.stamp);
  if (progress == nullptr || !progress->snapshot || progress->snapshot->mark.last != reply.last) return;
  if (progress->snapshot->offset == reply.received) return;  // that piece is on its way
  progress->snapshot->offset = reply.received;
  want_piece(message.from, *progress);
}

}  // namespace mendfs::raft
