#include "metaserver/commit/audience.h"

#include <catch2/catch.hpp>
#include <map>
#include <string>
#include <vector>

#include "protocol/common/timing.h"
#include "tests/sim/world/random.h"

namespace mendfs::metaserver::audience_test {
namespace {

using namespace std::chrono_literals;

constexpr SessionId kA{1, 1};
constexpr SessionId kB{2, 2};
constexpr SessionId kC{3, 3};
constexpr InodeNumber kDirectory = 7;

protocol::ChangesRequest question(Audience& audience, const SessionId& session, std::uint64_t since) {
  protocol::ChangesRequest asked;
  asked.since = since;
  asked.view = audience.view_of(session);
  return asked;
}

struct Fixture {
  Fixture() {
    for (const SessionId& session : {kA, kB, kC}) hear(session, 10);
  }
  void hear(const SessionId& session, std::uint64_t since) {
    audience.hear(session, question(audience, session, since), true, now);
  }
  bool may_go(std::uint64_t index) { return !audience.waits_until(index, now); }
  Time now = 100s;
  Audience audience;
};

}  // namespace

TEST_CASE("a change waits for those who were told of what it changes, and for nobody else", "[audience]") {
  Fixture f;
  f.audience.tell(kA, kDirectory, 10);
  CHECK(f.audience.is_alone(kA, kDirectory, f.now));
  CHECK(f.audience.change(11, kA, {kDirectory}, f.now).empty());
  CHECK(f.may_go(11));
  f.audience.tell(kB, kDirectory, 11);
  CHECK_FALSE(f.audience.is_alone(kA, kDirectory, f.now));
  CHECK(f.audience.change(12, kA, {kDirectory, 8}, f.now) == std::vector<SessionId>{kB});
  CHECK_FALSE(f.may_go(12));
  f.hear(kB, 11);
  f.hear(kC, 12);
  CHECK_FALSE(f.may_go(12));
  f.hear(kB, 12);
  CHECK(f.may_go(12));
  // It has dropped all of it.
  CHECK(f.audience.change(13, kA, {kDirectory}, f.now).empty());
}

TEST_CASE("nobody is told of a change that others can still answer without", "[audience]") {
  Fixture f;
  const auto waits = [&](const SessionId& asking, InodeNumber inode, std::uint64_t as_of) {
    return f.audience.waits_until(asking, {inode}, as_of, f.now).has_value();
  };
  f.audience.tell(kB, kDirectory, 10);
  (void)f.audience.change(11, kA, {kDirectory}, f.now);
  CHECK(waits(kC, kDirectory, 11));
  CHECK(waits(kB, kDirectory, 11));
  CHECK_FALSE(waits(kC, kDirectory, 10));
  CHECK_FALSE(waits(kC, 8, 11));
  // Its kernel may need an answer before it can forget.
  protocol::ChangesRequest heard = question(f.audience, kB, 11);
  heard.unfinished = {kDirectory};
  f.audience.hear(kB, heard, true, f.now);
  CHECK(waits(kC, kDirectory, 11));
  CHECK_FALSE(waits(kB, kDirectory, 11));
  f.hear(kB, 11);
  CHECK_FALSE(waits(kC, kDirectory, 11));
  // Who is silent is waited for as long as it may trust its cache.
  f.audience.tell(kB, kDirectory, 11);
  (void)f.audience.change(12, kA, {kDirectory}, f.now);
  CHECK(waits(kC, kDirectory, 12));
  f.now += timing::kCacheTrust;
  CHECK_FALSE(waits(kC, kDirectory, 12));
}

TEST_CASE("a directory of which a session keeps names goes on concerning it", "[audience]") {
  Fixture f;
  f.audience.tell(kB, kDirectory, 10);
  (void)f.audience.change(11, kA, {kDirectory}, f.now);
  protocol::ChangesRequest heard = question(f.audience, kB, 11);
  heard.kept = {kDirectory};
  f.audience.hear(kB, heard, true, f.now);
  CHECK(f.may_go(11));
  CHECK(f.audience.change(12, kA, {kDirectory}, f.now) == std::vector<SessionId>{kB});
}

TEST_CASE("a change waits until a kernel has forgotten, but others do not wait for that", "[audience]") {
  Fixture f;
  f.audience.tell(kB, kDirectory, 10);
  f.audience.tell(kB, 8, 10);
  (void)f.audience.change(11, kA, {kDirectory}, f.now);
  (void)f.audience.change(12, kA, {8}, f.now);
  protocol::ChangesRequest heard = question(f.audience, kB, 12);
  heard.unfinished = {kDirectory};
  f.audience.hear(kB, heard, true, f.now);
  CHECK_FALSE(f.may_go(11));
  CHECK(f.may_go(12));
  f.hear(kB, 12);
  CHECK(f.may_go(11));
}

TEST_CASE("a silent session delays a change once, and only for as long as it may trust its cache", "[audience]") {
  Fixture f;
  f.audience.tell(kB, kDirectory, 10);
  const Time asked = f.now;
  f.now += 1s;
  SECTION("while it is silent") {}
  SECTION("also when it has lapsed") { f.audience.lapse(kB); }
  CHECK(f.audience.change(11, kA, {kDirectory}, f.now) == std::vector<SessionId>{kB});
  CHECK(f.audience.waits_until(11, f.now) == asked + timing::kCacheTrust);
  f.now = asked + timing::kCacheTrust;
  CHECK(f.may_go(11));
  CHECK(f.audience.change(12, kA, {kDirectory}, f.now).empty());
  CHECK(f.audience.is_alone(kA, kDirectory, f.now));
}

TEST_CASE("after a restart a session may have cached anything until it has heard of that", "[audience]") {
  Fixture f;
  f.audience.expect(kB, f.now);
  CHECK(f.audience.change(11, kA, {12345}, f.now) == std::vector<SessionId>{kB});
  const auto may_old_go = [&](const SessionId& origin) {
    return !f.audience.old_waits_until(origin, {kDirectory}, f.now);
  };
  CHECK_FALSE(may_old_go(kA));
  CHECK_FALSE(may_old_go(kB));
  f.audience.hear(kB, question(f.audience, kB, 500), false, f.now);
  CHECK_FALSE(f.may_go(11));
  f.hear(kB, 11);
  CHECK(f.may_go(11));
  CHECK(may_old_go(kA));
  CHECK(may_old_go(kB));
  CHECK(f.audience.change(12, kA, {12345}, f.now).empty());
}

TEST_CASE("after a restart answers wait until the others have dropped what they had cached", "[audience]") {
  Fixture f;
  f.audience.expect(kB, f.now);
  const Time end = f.now + timing::kCacheTrust;
  CHECK(f.audience.waits_until(kA, {kDirectory}, 10, f.now) == end);
  CHECK_FALSE(f.audience.waits_until(kA, {}, 10, f.now));
  CHECK_FALSE(f.audience.waits_until(kB, {kDirectory}, 10, f.now));
  CHECK_FALSE(f.audience.waits_until(kA, {kDirectory}, 10, end));
  protocol::ChangesRequest heard = question(f.audience, kB, 10);
  heard.unfinished = {kDirectory};
  f.audience.hear(kB, heard, true, f.now);
  CHECK(f.audience.waits_until(kA, {kDirectory}, 10, f.now) == end);
  CHECK_FALSE(f.audience.waits_until(kA, {kDirectory + 1}, 10, f.now));
  f.hear(kB, 10);
  CHECK_FALSE(f.audience.waits_until(kA, {kDirectory}, 10, f.now));
}

TEST_CASE("two whose changes are repeated after a restart do not wait for each other", "[audience]") {
  Fixture f;
  for (const auto& [session, directory] : {std::pair{kA, kDirectory}, std::pair{kB, kDirectory + 1}}) {
    f.audience.expect(session, f.now);
    // Its kernel can forget the directory once it has its answer.
    protocol::ChangesRequest heard = question(f.audience, session, 11);
    heard.unfinished = {directory};
    f.audience.hear(session, heard, true, f.now);
  }
  CHECK_FALSE(f.audience.old_waits_until(kA, {kDirectory}, f.now));
  CHECK_FALSE(f.audience.old_waits_until(kB, {kDirectory + 1}, f.now));
  CHECK(f.audience.old_waits_until(kC, {kDirectory}, f.now));
}

TEST_CASE("a session that was told too much has to begin anew", "[audience]") {
  Audience audience(3);
  const Time now = 100s;
  audience.hear(kB, question(audience, kB, 10), true, now);
  const protocol::ChangesRequest before = question(audience, kB, 11);
  for (InodeNumber inode = 1; inode <= 4; ++inode) audience.tell(kB, inode, 10);
  REQUIRE(audience.view_of(kB) > before.view);
  CHECK(audience.change(11, kA, {99}, now).size() == 1);
  audience.hear(kB, before, true, now);
  CHECK(audience.change(12, kA, {99}, now).size() == 1);
  audience.hear(kB, question(audience, kB, 12), true, now);
  CHECK(audience.change(13, kA, {99}, now).empty());
  CHECK(audience.change(14, kA, {4}, now).size() == 1);  // told under the new view
}

namespace {

/// A mount as lib/client has it, whose answers and questions take their time.
struct Client {
  struct Answer {
    InodeNumber inode;
    std::uint64_t as_of;
    std::uint64_t view;
  };
  std::map<InodeNumber, std::uint64_t> cached;      // and as of which entry
  std::map<InodeNumber, std::uint64_t> changed_at;  // as was heard
  std::vector<Answer> on_their_way;
  std::uint64_t heard = 0;
  std::uint64_t floor = 0;
  std::uint64_t view = 0;
  Time trusted_until{};

  void take(const Answer& answer, Time now) {
    if (answer.view > view) {
      view = answer.view;
      cached.clear();
    }
    if (answer.view == view && now < trusted_until && answer.as_of >= floor && answer.as_of >= changed_at[answer.inode])
      cached[answer.inode] = std::max(cached[answer.inode], answer.as_of);
  }
};

}  // namespace

TEST_CASE("whatever comes late or never, nobody trusts what was before an answered change", "[audience]") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    INFO("seed " << seed);
    sim::SimRandom random(seed);
    Audience audience(random.one_in(4) ? 4 : 1000);
    Time now = 100s;
    std::uint64_t last = 10;
    std::map<InodeNumber, std::vector<std::uint64_t>> changes;
    std::map<std::uint64_t, std::pair<InodeNumber, std::size_t>> unanswered;  // by whom
    std::vector<Client> clients(3);
    const auto session_of = [](std::size_t client) { return SessionId{1, client + 1}; };
    std::uint64_t answered = 0;
    for (int step = 0; step < 2000; ++step) {
      now += std::chrono::milliseconds(random.one_in(50) ? random.below(8000) : random.below(20));
      const std::size_t who = random.below(clients.size());
      const SessionId session = session_of(who);
      const InodeNumber inode = 1 + random.below(8);
      Client& client = clients[who];
      if (now >= client.trusted_until) client.cached.clear();
      switch (random.below(5)) {
        case 0: {  // asks for an inode
          audience.tell(session, inode, last);
          client.on_their_way.push_back({inode, last, audience.view_of(session)});
          break;
        }
        case 1: {  // hears an answer, any of them
          if (client.on_their_way.empty()) break;
          const std::size_t which = random.below(client.on_their_way.size());
          client.take(client.on_their_way[which], now);
          client.on_their_way.erase(client.on_their_way.begin() + static_cast<std::ptrdiff_t>(which));
          break;
        }
        case 2: {  // changes an inode
          (void)audience.change(++last, session, {inode}, now);
          audience.tell(session, inode, last);
          changes[inode].push_back(last);
          unanswered[last] = {inode, who};
          client.changed_at[inode] = last;
          client.cached.erase(inode);
          break;
        }
        default: {  // asks for changes; the answer comes at once, or the question is lost on its way back
          protocol::ChangesRequest asked;
          asked.since = client.heard;
          asked.view = client.view;
          audience.hear(session, asked, true, now);
          if (random.one_in(8)) {
            client.cached.clear();
            client.trusted_until = Time{};
            break;
          }
          for (const auto& [changed, entries] : changes)
            for (const std::uint64_t entry : entries)
              if (entry > client.heard) {
                client.changed_at[changed] = std::max(client.changed_at[changed], entry);
                if (client.cached.contains(changed) && client.cached[changed] < entry) client.cached.erase(changed);
              }
          client.heard = last;
          if (now >= client.trusted_until) client.floor = last;
          client.trusted_until = now + timing::kCacheTrust;
          if (audience.view_of(session) > client.view) client.cached.clear();
          client.view = audience.view_of(session);
          break;
        }
      }
      for (auto next = unanswered.begin(); next != unanswered.end();) {
        const auto [changed, by] = next->second;
        const bool may_go = !audience.waits_until(next->first, now);
        for (std::size_t i = 0; i < clients.size() && may_go; ++i) {
          const auto known = clients[i].cached.find(changed);
          if (i == by || known == clients[i].cached.end() || now >= clients[i].trusted_until) continue;
          INFO("client " << i << " at step " << step);
          REQUIRE(known->second >= next->first);
        }
        answered += may_go ? 1 : 0;
        next = may_go ? unanswered.erase(next) : std::next(next);
      }
    }
    CHECK(answered > 100);
  }
}

}  // namespace mendfs::metaserver::audience_test
