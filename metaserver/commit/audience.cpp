#include "metaserver/commit/audience.h"

#include <algorithm>
#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

bool have_common_inode(const std::vector<InodeNumber>& some, const std::vector<InodeNumber>& others) {
  return std::ranges::find_first_of(some, others) != some.end();
}

}  // namespace

Audience::Member& Audience::member(const SessionId& session) {
  const auto [entry, is_new] = members_.try_emplace(session);
  if (is_new) entry->second.view = ++last_view_;
  return entry->second;
}

void Audience::expect(const SessionId& session, Time now) {
  Member& old = member(session);
  old.may_know_all = old.is_to_hear_of_start = true;
  old.trusts_until = old_trust_ends_ = now + timing::kCacheTrust;
}

void Audience::tell(const SessionId& session, InodeNumber inode, std::uint64_t as_of) {
  Member& told = member(session);
  if (told.known.size() >= inodes_max_) {
    told.known.clear();
    told.may_know_all = true;
    told.view = ++last_view_;
  }
  std::uint64_t& last = told.known[inode];
  last = std::max(last, as_of);
}

std::vector<SessionId> Audience::change(std::uint64_t index, const SessionId& origin, std::vector<InodeNumber> inodes,
                                        Time now) {
  while (!changes_.empty() && !latest_trust(changes_.begin()->second, now)) changes_.erase(changes_.begin());
  std::erase_if(lapsed_, [&](const SessionId& session) {
    const auto gone = members_.find(session);
    if (gone != members_.end() && gone->second.trusts_until > now) return false;
    members_.erase(session);
    return true;
  });
  std::vector<SessionId> audience;
  for (const auto& [session, other] : members_) {
    if (session == origin || other.heir == origin || other.trusts_until <= now) continue;
    const auto may_know = [&known_by = other](InodeNumber inode) { return known_by.may_know(inode); };
    if (std::any_of(inodes.begin(), inodes.end(), may_know)) audience.push_back(session);
  }
  if (!audience.empty()) changes_[index] = {std::move(inodes), audience};
  return audience;
}

void Audience::hear(const SessionId& session, const protocol::ChangesRequest& question, bool is_of_this_start,
                    Time now) {
  Member& asking = member(session);
  asking.trusts_until = now + timing::kCacheTrust;
  if (!is_of_this_start) return;
  asking.is_to_hear_of_start = false;
  asking.unfinished = question.unfinished;
  asking.heard = question.since;
  if (asking.may_know_all && question.view == asking.view) {
    asking.may_know_all = false;
    for (const InodeNumber inode : question.unfinished) tell(session, inode, question.since);
  }
  for (auto next = changes_.begin(); next != changes_.end() && next->first <= question.since;) {
    auto& [index, change] = *next;
    const auto place = std::find(change.unheard.begin(), change.unheard.end(), session);
    if (place != change.unheard.end() && !have_common_inode(question.unfinished, change.inodes)) {
      change.unheard.erase(place);
      for (const InodeNumber inode : change.inodes) {
        const auto known = asking.known.find(inode);
        // What it was told later it may have cached again.
        if (known != asking.known.end() && known->second < index && !std::ranges::contains(question.kept, inode))
          asking.known.erase(known);
      }
    }
    next = change.unheard.empty() ? changes_.erase(next) : std::next(next);
  }
}

void Audience::inherit(const SessionId& session, const SessionId& heir) {
  for (auto& [id, dead] : members_)
    if (id == session || dead.heir == session) dead.heir = heir;
}

void Audience::forget(InodeNumber inode) {
  for (auto& [session, member] : members_) member.known.erase(inode);
}

/// Nothing: nobody who has not heard of the change trusts what was before it.
std::optional<Time> Audience::latest_trust(const Change& change, Time now) const {
  std::optional<Time> latest;
  for (const SessionId& session : change.unheard) {
    const auto unheard = members_.find(session);
    if (unheard == members_.end() || unheard->second.trusts_until <= now) continue;
    latest = std::max(latest.value_or(now), unheard->second.trusts_until);
  }
  return latest;
}

std::optional<Time> Audience::waits_until(std::uint64_t index, Time now) {
  const auto change = changes_.find(index);
  if (change == changes_.end()) return std::nullopt;
  const std::optional<Time> latest = latest_trust(change->second, now);
  if (!latest) changes_.erase(change);
  return latest;
}

std::optional<Time> Audience::old_waits_until(const SessionId& origin, const std::vector<InodeNumber>& inodes,
                                              Time now) const {
  std::optional<Time> latest;
  for (const auto& [session, other] : members_) {
    if (other.trusts_until <= now) continue;
    // Not for all that its kernel has to forget: that may have to wait for a change of its own, which waits for this
    // one.
    const bool has_some = session != origin && have_common_inode(inodes, other.unfinished);
    if (other.is_to_hear_of_start || has_some) latest = std::max(latest.value_or(now), other.trusts_until);
  }
  return latest;
}

/// `asking` drops its own cache when it gets the answer.
bool Audience::may_answer_from_before_start(const SessionId& asking, const std::vector<InodeNumber>& inodes,
                                            Time now) const {
  if (now >= old_trust_ends_ || inodes.empty()) return false;
  return std::any_of(members_.begin(), members_.end(), [&](const auto& entry) {
    const Member& other = entry.second;
    return entry.first != asking && (other.is_to_hear_of_start || have_common_inode(inodes, other.unfinished));
  });
}

std::optional<Time> Audience::waits_until(const SessionId& asking, const std::vector<InodeNumber>& inodes,
                                          std::uint64_t as_of, Time now) const {
  std::optional<Time> latest;
  if (may_answer_from_before_start(asking, inodes, now)) latest = old_trust_ends_;
  const auto end = changes_.upper_bound(as_of);
  for (auto next = changes_.begin(); next != end; ++next) {
    const auto& [index, change] = *next;
    if (!have_common_inode(inodes, change.inodes)) continue;
    for (const SessionId& session : change.unheard) {
      const auto unheard = members_.find(session);
      if (unheard == members_.end() || unheard->second.trusts_until <= now) continue;
      if (session == asking && unheard->second.heard >= index) continue;
      if (unheard->second.heir == asking) continue;
      latest = std::max(latest.value_or(now), unheard->second.trusts_until);
    }
  }
  return latest;
}

std::optional<Time> Audience::last_asked(const SessionId& session) const {
  const auto found = members_.find(session);
  if (found == members_.end() || found->second.trusts_until == Time{}) return std::nullopt;
  return found->second.trusts_until - timing::kCacheTrust;
}

bool Audience::is_alone(const SessionId& session, InodeNumber inode, Time now) const {
  return std::none_of(members_.begin(), members_.end(), [&](const auto& entry) {
    return entry.first != session && entry.second.trusts_until > now && entry.second.may_know(inode);
  });
}

}  // namespace mendfs::metaserver
