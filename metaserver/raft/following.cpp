// A follower's log becomes the leader's.
#include <utility>

#include "base/rare.h"
#include "metaserver/raft/raft.h"

namespace mendfs::raft {

/// This member follows the sender from now on. Nothing if it leads itself: no term has two leaders.
Follower* Raft::heed(const MemberId& leader) {
  if (std::holds_alternative<Leader>(role_)) return nullptr;
  auto* follower = std::get_if<Follower>(&role_);
  if (follower == nullptr || follower->leader != leader)
    follower = &role_.emplace<Follower>(Follower{.leader = leader});
  heard_leader_ = now_;
  await_leader();
  return follower;
}

/// Tells the leader what is on the device: after each store, and at once when there was nothing to store, so that a
/// slow disk does not make a member look dead.
void Raft::acknowledge(const Follower& follower) {
  send(follower.leader,
       AppendReply{.is_match = true, .index = std::min(follower.matched, stores_.entries()), .stamp = follower.stamp});
}

void Raft::acknowledge_piece(const Follower& follower) {
  const auto& snapshot = follower.snapshot;
  if (snapshot && stores_.is_finished(snapshot->store))
    send(follower.leader, PieceReply{snapshot->last, snapshot->received, follower.stamp});
}

void Raft::on(const Message& message, AppendRequest& request) {
  Follower* follower = heed(message.from);
  if (follower == nullptr) return;
  follower->stamp = std::max(follower->stamp, request.stamp);
  // What is committed here, the leader has too.
  if (request.previous.index > commit_ && !log_.has(request.previous)) {
    const EntryId candidate = log_.id_at(log_.common_with(request.previous)).value_or(log_.base());
    send(message.from, AppendReply{.index = request.previous.index, .candidate = candidate, .stamp = request.stamp});
    return;
  }
  // A late message may end before what is there already: only a contradiction replaces anything.
  Index index = request.previous.index;
  auto entry = request.entries.begin();
  while (entry != request.entries.end() && (index + 1 <= commit_ || log_.has({entry->term, index + 1}))) {
    ++entry;
    ++index;
  }
  const bool is_news = entry != request.entries.end();
  if (is_news) {
    const Index first = index + 1;
    request.entries.erase(request.entries.begin(), entry);
    index += request.entries.size();
    replace_from(first, std::move(request.entries));
  }
  follower->matched = std::max({follower->matched, index, commit_});
  commit_ = std::max(commit_, std::min(request.commit, follower->matched));
  if (!is_news) acknowledge(*follower);
}

void Raft::on(const Message& message, PieceRequest& request) {
  Follower* follower = heed(message.from);
  if (follower == nullptr) return;
  follower->stamp = std::max(follower->stamp, request.stamp);
  const EntryId last = request.snapshot.last;
  if (last.index <= commit_ || log_.has(last)) {  // no need of it
    follower->snapshot.reset();
    follower->matched = std::max({follower->matched, last.index, commit_});
    acknowledge(*follower);
    return;
  }
  auto& snapshot = follower->snapshot;
  if (!snapshot || snapshot->last != last || request.offset == 0) snapshot = {.last = last};
  if (request.offset != snapshot->received) {
    rare_branch<"raft: a piece of the state comes out of turn">();
    acknowledge_piece(*follower);
    return;
  }
  Store store{.piece = Store::Piece{request.offset, std::move(request.bytes)}};
  snapshot->received += store.piece->bytes.size();
  if (request.is_last) {
    rare_branch<"raft: a follower installs the state of the leader">();
    store.install = request.snapshot;
    log_ = EntryLog(std::move(request.snapshot));
    commit_ = applied_ = follower->matched = last.index;
    install_store_ = store.number = stores_.begin(1, last.index);
    snapshot.reset();
  } else {
    snapshot->store = store.number = stores_.begin(log_.last().index + 1, log_.last().index);
  }
  output_.stores.push_back(std::move(store));
}

}  // namespace mendfs::raft
