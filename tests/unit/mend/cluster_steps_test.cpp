#include "mend/setup/cluster_steps.h"

#include <fmt/format.h>

#include <catch2/catch.hpp>

#include "mend/setup/key_spread.h"

namespace mendfs::mend::cluster_steps_test {

using Catch::Contains;
using enum Step::Kind;
using Kinds = std::vector<Step::Kind>;
using Names = std::set<std::string>;

/// Hosts h1 and up, with a disk each. The first ones are members, and h1 leads.
ClusterView cluster_of(std::size_t host_count, std::size_t member_count) {
  ClusterView view;
  view.filesystem = "id";
  view.copies = view.write_min = 2;
  for (std::size_t i = 0; i < host_count; ++i) {
    const std::string host = fmt::format("h{}", i + 1);
    view.dataservers.push_back({i, {host, 2222}, host + ".example.org", false});
    if (i < member_count)
      view.members.push_back({.address = {host, 1111}, .leads = i == 0});
    else
      view.spares.push_back({host, 1111});
  }
  return view;
}

ComingHost host_with(const Address& address, const std::optional<StoreFacts>& store = {}) {
  ComingHost host;
  host.disks.push_back({address, store});
  return host;
}

Kinds kinds_of(const std::vector<Step>& steps) {
  Kinds kinds;
  for (const Step& step : steps)
    if (step.kind != Wait) kinds.push_back(step.kind);
  return kinds;
}

TEST_CASE("the third host makes three metaservers and three copies", "[mend]") {
  CHECK(kinds_of(steps_to_add({}, host_with({"h1", 2222}))) == Kinds{Create, SetStripes, SetTrash});
  CHECK(kinds_of(steps_to_add(cluster_of(2, 1), host_with({"h2", 2223}))) == Kinds{AddDataserver});
  ClusterView view = cluster_of(3, 1);
  view.dataservers.pop_back();
  const ComingHost disks = host_with({"h3", 2222});
  CHECK(kinds_of(steps_to_add(view, disks)) == Kinds{AddDataserver, SetTrash, SetCopies, AddMetaserver, AddMetaserver});
  SECTION("not against somebody's choice") {
    view.write_min = 1;
    CHECK(kinds_of(steps_to_add(view, disks)) == Kinds{AddDataserver, AddMetaserver, AddMetaserver});
  }
  SECTION("not two, while a host is off") {
    view.spares.pop_back();
    CHECK(kinds_of(steps_to_add(view, disks)) == Kinds{AddDataserver});
  }
  CHECK(steps_to_add(cluster_of(5, 3), disks).empty());
}

TEST_CASE("a host has joined only when a majority knows that its metaserver votes", "[mend]") {
  ClusterView view = cluster_of(3, 3);
  const ComingHost disks = host_with({"h3", 2222});
  view.members[2].votes = false;
  CHECK(steps_to_add(view, disks).at(0).kind == Wait);
  view.members[2].votes = view.are_members_changing = true;
  CHECK(steps_to_add(view, disks).at(0).kind == Wait);
  view.are_members_changing = false;
  CHECK(steps_to_add(view, disks).empty());
}

TEST_CASE("only a new filesystem gets stripes and a trash on one host", "[mend]") {
  ClusterView view = cluster_of(1, 1);
  const ComingHost disks = host_with({"h1", 2222});
  CHECK(kinds_of(steps_to_add(view, disks, true)) == Kinds{SetStripes, SetTrash});
  CHECK(steps_to_add(view, disks, false).empty());
  view.has_stripes = true;
  CHECK(kinds_of(steps_to_add(view, disks, true)) == Kinds{SetTrash});
  view.has_trash = true;
  CHECK(steps_to_add(view, disks, true).empty());
}

TEST_CASE("a host's metaserver moves to a spare", "[mend]") {
  const auto steps = [](const ClusterView& view, const char* host) {
    return kinds_of(steps_to_remove(view, find_host(view, host).value()).value());
  };
  CHECK(steps(cluster_of(4, 3), "h1") == Kinds{Drain, AddMetaserver, Transfer, RemoveMetaserver});
  CHECK(steps(cluster_of(2, 1), "h1") == Kinds{Drain, AddMetaserver, Transfer, RemoveMetaserver});
  CHECK(steps(cluster_of(5, 4), "h2") == Kinds{Drain, RemoveMetaserver});
  CHECK(steps(cluster_of(3, 3), "h2") == Kinds{Drain, RemoveMetaserver});
  CHECK(steps(cluster_of(4, 3), "h4") == Kinds{Drain});
  CHECK_THAT(steps_to_remove(cluster_of(1, 1), {"h1", {"h1"}}).error().message, Contains("the only metaserver"));
  ClusterView view = cluster_of(3, 3);
  view.members[2].answers = false;
  CHECK_THAT(steps_to_remove(view, {"h2", {"h2"}}).error().message, Contains("too few"));
  CHECK(steps(view, "h3") == Kinds{Drain, RemoveMetaserver});
  CHECK(find_host(view, "h2.example.org").value().in_addresses == Names{"h2"});
}

TEST_CASE("a host leaves with all of its servers, whatever their addresses call it", "[mend]") {
  ClusterView view = cluster_of(3, 3);
  view.dataservers[0] = {0, {"10.0.0.1", 2222}, "h1", false};
  SECTION("the metaserver's address has its name") {}
  SECTION("the metaserver tells its name") { view.members[0] = {.address = {"m0", 1111}, .leads = true, .host = "h1"}; }
  const LeavingHost host = find_host(view, "h1").value();
  CHECK(kinds_of(steps_to_remove(view, host).value()) == Kinds{Drain, Transfer, RemoveMetaserver});
  CHECK_THAT(find_host(view, "10.0.0.1").error().message, Contains("call it h1"));
  CHECK(view.has_member_on("10.0.0.1"));
  view.members.resize(1);
  CHECK_FALSE(view.has_member_on("h2"));
  CHECK_THAT(steps_to_remove(view, host).error().message, Contains("the only metaserver"));
}

TEST_CASE("machines of one host name leave one by one", "[mend]") {
  ClusterView view = cluster_of(3, 3);
  for (ClusterView::Dataserver& server : view.dataservers) server.host = fmt::format("debian/{}", server.slot);
  for (ClusterView::Metaserver& member : view.members) member.host = "debian";
  CHECK(find_host(view, "h2").value().in_addresses == Names{"h2"});
  CHECK_FALSE(find_host(view, "debian").ok());
}

TEST_CASE("what is not protected is said", "[mend]") {
  CHECK_THAT(describe_protection(cluster_of(1, 1)), Contains("on one host") && Contains("two more hosts"));
  ClusterView view = cluster_of(3, 3);
  CHECK_THAT(describe_protection(view), Contains("Writes wait") && Contains("mend set --copies 3"));
  view.copies = 3;
  CHECK_THAT(describe_protection(view), Contains("Any one host"));
  view.members[2].votes = false;
  CHECK_THAT(describe_protection(view), Contains("h3:1111 does not vote yet") && !Contains("Any one host"));
  view.members.resize(2);
  CHECK_THAT(describe_protection(view), Contains("two metaservers") && Contains("mend host add"));
}

TEST_CASE("nothing is promised while a server is away", "[mend]") {
  ClusterView view = cluster_of(4, 3);
  view.copies = 3;
  view.lacks_copies = true;
  CHECK_THAT(describe_protection(view), Contains("keep all hosts running") && !Contains("switched off"));
  view.members[0].answers = false;
  CHECK_THAT(describe_protection(view), Contains("h1:1111") && !Contains("Any one host") && !Contains("host remove"));
  view.dataservers[0].answers = false;
  CHECK_THAT(describe_protection(view), Contains("mend host remove h1"));
  view.members[0].answers = true;
  CHECK_THAT(describe_protection(view), Contains("h1:2222") && !Contains("Any one host"));
}

TEST_CASE("no host may be switched off while files are migrated", "[mend]") {
  ClusterView view = cluster_of(3, 3);
  view.copies = 3;
  view.is_migrating = true;
  CHECK_THAT(describe_protection(view), Contains("keep all hosts running") && !Contains("switched off"));
}

TEST_CASE("copies count only when they are complete and on different hosts", "[mend]") {
  answers::ClusterStatus status;
  for (const char* host : {"h1", "h2", "h3", "h1"}) {
    answers::Dataserver& server = status.slots.emplace_back();
    server.slot = static_cast<std::uint32_t>(status.slots.size() - 1);
    server.host = host;
    server.state = "up";
    server.writable = true;
  }
  answers::PlacementGroup& group = status.lists.emplace().emplace_back();
  group.copies = 3;
  group.complete = {0, 1, 2};
  REQUIRE_FALSE(are_copies_missing(status));
  SECTION("a copy is incomplete") { group.complete = {0, 1}; }
  SECTION("another host has stood in during an outage") { group.complete = {0, 1, 3}; }
  SECTION("a blank disk is rebuilding") { status.slots[3].state = "rebuilding"; }
  SECTION("a dataserver takes no writes yet") { status.slots[2].writable = false; }
  CHECK(are_copies_missing(status));
}

TEST_CASE("a host that finds no leader is told of the recovery that fits", "[mend]") {
  ClusterView view = cluster_of(3, 3);
  view.members[0].answers = view.members[2].answers = false;
  CHECK(needs_recovery(view));
  CHECK_THAT(describe_wait(view, "/a"),
             Contains("put these back, type: mend meta recover h2:1111") && !Contains("init"));

  view.unasked = {{"h3", 1111}};
  view.dataservers[2].answers = false;
  CHECK_FALSE(needs_recovery(view));
  CHECK_THAT(describe_wait(view, "/a"), Contains("Dataservers of h3") && Contains("No answer from h3:1111") &&
                                            Contains("lost for good, type: mend meta recover h2:1111"));

  view.members[0].answers = true;
  CHECK_THAT(describe_wait(view, "/a"), !Contains("recover") && !Contains("init"));

  view.members[0].answers = view.members[1].answers = false;
  CHECK_THAT(describe_wait(view, "/a"), !Contains("recover") && !Contains("init"));
  view.unasked.clear();
  view.dataservers[2].answers = true;
  CHECK_FALSE(needs_recovery(view));
  CHECK_THAT(describe_wait(view, "/a"), Contains("mend init --restore /a") && !Contains("recover"));
}

TEST_CASE("a host with most of the dataservers may not be switched off", "[mend]") {
  ClusterView view = cluster_of(3, 3);
  view.copies = 3;
  view.dataservers.push_back({3, {"h1", 2223}, "h1"});
  CHECK_THAT(describe_protection(view), Contains("Any one host"));
  view.dataservers.push_back({4, {"h1", 2224}, "h1"});
  CHECK_THAT(describe_protection(view), Contains("h1 has more than half") && !Contains("Any one host"));
}

TEST_CASE("a host that comes back takes its places again", "[mend]") {
  ClusterView view = cluster_of(3, 3);
  view.dataservers[2].answers = view.members[2].answers = false;
  CHECK(kinds_of(steps_to_add(view, host_with({"h3", 2222}, StoreFacts{"id", 2}))) == Kinds{Expect, Expect});
  ComingHost renamed = host_with({"new", 2222}, StoreFacts{"id", 2});
  CHECK(kinds_of(steps_to_add(view, renamed)) == Kinds{MoveDataserver});
  renamed.former_names = {"h3"};
  CHECK(kinds_of(steps_to_add(view, renamed)) == Kinds{MoveDataserver, AddMetaserver, RemoveMetaserver});
  view.members[2].answers = true;
  CHECK(kinds_of(steps_to_add(view, renamed)) == Kinds{MoveDataserver});
  view.dataservers[2].answers = true;
  CHECK(kinds_of(steps_to_add(view, renamed)) == Kinds{MoveDataserver});
  view.dataservers[2].address.host = "new";
  CHECK(steps_to_add(view, renamed).empty());
}

TEST_CASE("a host with two names is one host", "[mend]") {
  ClusterView view = cluster_of(2, 1);
  view.dataservers.push_back({2, {"10.0.0.1", 2223}, "h1.example.org", false});
  CHECK_THAT(describe_protection(view), Contains("when a third host has joined"));
}

TEST_CASE("a disk that has left joins again only if it was named", "[mend]") {
  StoreFacts store{"id", 7};
  CHECK(steps_to_add(cluster_of(3, 3), host_with({"h3", 2223}, store)).empty());
  store.is_renewing = true;
  CHECK(steps_to_add(cluster_of(3, 3), host_with({"h3", 2223}, store)).at(0).kind == Wait);
}

TEST_CASE("a spare that has not answered is waited for if it matters", "[mend]") {
  const auto silenced = [](ClusterView view) {
    view.silent_spares.push_back(view.spares.back());
    view.spares.pop_back();
    view.dataservers[0].is_leaving = true;
    return view;
  };
  const StepPlanner add = [](const ClusterView& view) { return steps_to_add(view, host_with({"h2", 2222})); };
  const StepPlanner remove = [](const ClusterView& view) { return steps_to_remove(view, {"h1", {"h1"}}); };
  CHECK(hangs_on_silent_spare(add, silenced(cluster_of(3, 1))));
  CHECK_FALSE(hangs_on_silent_spare(add, silenced(cluster_of(4, 3))));
  CHECK(hangs_on_silent_spare(remove, silenced(cluster_of(4, 3))));
  CHECK(hangs_on_silent_spare(remove, silenced(cluster_of(2, 1))));
  CHECK_FALSE(hangs_on_silent_spare(remove, silenced(cluster_of(5, 3))));
}

TEST_CASE("who may lack a new key is named", "[mend]") {
  const KeyLines key{{{"old", ""}, {"new", ""}}, true};
  const auto server = [](const char* host, std::vector<std::string> keys) {
    return ServerKeys{{host, 1111}, KeyReport{{"h:1", std::move(keys)}, {}, {}}};
  };
  std::vector<ServerKeys> servers{server("h1", {"old", "new"})};
  servers[0].report->callers = {{"cl:7", {"old", "new"}}, {"cl2:7", {"old"}}};
  CHECK(judge_spread(key, servers, {"cl:7:/mnt", "the metaserver"}).who_lacks().empty());
  servers.push_back(server("h2", {"old"}));
  servers.push_back({{"h3", 2222}, std::nullopt});
  const KeySpread spread = judge_spread(key, servers, {"h2:5:gateway on :5000", "cl2:7:/mnt", "cl3:1:/mnt"});
  CHECK(spread.who_lacks() == "h2, h3 (a server does not answer), cl2 (a mount or gateway), cl3 (a mount or gateway)");
  CHECK((spread.ahead.empty() && spread.holding == std::vector<std::string>{"h1"}));
  CHECK_FALSE(judge_spread(key, {server("h4", {"old", "another"})}, {}).ahead.empty());
}

TEST_CASE("a server that does not answer has not ended the old key", "[mend]") {
  const KeyLines key{{{"new", ""}}, false};
  const std::vector<Address> ready{{"h1", 1111}, {"h2", 1111}, {"h2", 2222}};
  const KeyReport ended{{"h:1", {"new"}}, {}, {}};
  std::vector<ServerKeys> servers{{ready[0], ended}, {ready[1], std::nullopt}, {ready[2], ended}};
  CHECK(judge_spread(key, servers, {}).unconfirmed(ready) == std::vector<std::string>{"h2"});
  CHECK_FALSE(check_finish(judge_spread(key, servers, {}), ClusterView(), false, false).ok());
  CHECK(check_finish(judge_spread(key, servers, {}), ClusterView(), false, true).ok());
  servers[1].report = ended;
  servers.push_back({{"shut out", 1111}, std::nullopt});
  CHECK(judge_spread(key, servers, {}).unconfirmed(ready).empty());
}

/// The metaservers of h1 and up have the old key, and these as their last ones.
KeySpread spread_of(const KeyLines& key, const std::vector<std::string>& last_keys) {
  std::vector<ServerKeys> servers;
  servers.reserve(last_keys.size());
  for (const std::string& last : last_keys)
    servers.push_back({{fmt::format("h{}", servers.size() + 1), 1111}, KeyReport{{"h:1", {"old", last}}, {}, {}}});
  return judge_spread(key, servers, {});
}

TEST_CASE("the old key ends only if a metaserver can lead with the new one", "[mend]") {
  const KeyLines key{{{"old", ""}, {"new", ""}}, true};
  ClusterView view = cluster_of(3, 3);
  CHECK(check_finish(spread_of(key, {"new", "new", "new"}), view, true, false).ok());
  CHECK_THAT(check_finish(spread_of(key, {"new", "old", "old"}), view, true, true).error().message,
             Contains("could lead") && Contains("h2:1111,h3:1111"));
  const KeySpread two = spread_of(key, {"new", "new", "old"});
  CHECK_THAT(check_finish(two, view, true, false).error().message, Contains("lack the new key: h3"));
  CHECK(check_finish(two, view, true, true).ok());
  view.members[1].votes = false;
  CHECK_FALSE(check_finish(two, view, true, true).ok());
}

TEST_CASE("a server with a key of its own does not stop a forced rotation", "[mend]") {
  const ClusterView view = cluster_of(3, 3);
  const KeySpread spread = spread_of({{{"old", ""}, {"new", ""}}, true}, {"new", "new", "new", "its own"});
  CHECK_THAT(check_begin(spread, false).error().message, Contains("h4 has a key") && Contains("--force"));
  CHECK(check_begin(spread, true).ok());
  CHECK_FALSE(check_finish(spread, view, true, false).ok());
  CHECK(check_finish(spread, view, true, true).ok());
  // A host that has no new key is the one that is behind.
  CHECK_FALSE(check_finish(spread_of({{{"old", ""}}, false}, {"new", "new", "new"}), view, false, true).ok());
}

}  // namespace mendfs::mend::cluster_steps_test
