#include "mend/setup/cluster_steps.h"

#include <fmt/format.h>

#include <catch2/catch.hpp>

#include "mend/setup/key_spread.h"

namespace mendfs::mend::cluster_steps_test {

using Catch::Contains;
using enum Step::Kind;
using Kinds = std::vector<Step::Kind>;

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

Kinds kinds_of(const std::vector<Step>& steps) {
  Kinds kinds;
  for (const Step& step : steps)
    if (step.kind != Wait) kinds.push_back(step.kind);
  return kinds;
}

TEST_CASE("the third host makes three metaservers and three copies", "[mend]") {
  CHECK(kinds_of(steps_to_add({}, {{{"h1", 2222}, "/a"}, {{"h1", 2223}, "/b"}})) == Kinds{Create});
  CHECK(kinds_of(steps_to_add(cluster_of(2, 1), {{{"h2", 2223}, "/b"}})) == Kinds{AddDataserver});
  ClusterView view = cluster_of(3, 1);
  view.dataservers.pop_back();
  const std::vector<HostDisk> disks{{{"h3", 2222}, "/a"}};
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

TEST_CASE("a host's metaserver moves to a spare", "[mend]") {
  const auto steps = [](const ClusterView& view, const char* host) {
    return kinds_of(steps_to_remove(view, host).value());
  };
  CHECK(steps(cluster_of(4, 3), "h1") == Kinds{Drain, AddMetaserver, Transfer, RemoveMetaserver});
  CHECK(steps(cluster_of(2, 1), "h1") == Kinds{Drain, AddMetaserver, Transfer, RemoveMetaserver});
  CHECK(steps(cluster_of(5, 4), "h2") == Kinds{Drain, RemoveMetaserver});
  CHECK(steps(cluster_of(3, 3), "h2") == Kinds{Drain, RemoveMetaserver});
  CHECK(steps(cluster_of(4, 3), "h4") == Kinds{Drain});
  CHECK_THAT(steps_to_remove(cluster_of(1, 1), "h1").error().message, Contains("the only metaserver"));
  ClusterView view = cluster_of(3, 3);
  view.members[2].answers = false;
  CHECK_THAT(steps_to_remove(view, "h2").error().message, Contains("too few"));
  CHECK(steps(view, "h3") == Kinds{Drain, RemoveMetaserver});
  CHECK(find_host(view, "h2.example.org").value() == "h2");
}

TEST_CASE("what is not protected is said", "[mend]") {
  CHECK_THAT(describe_protection(cluster_of(1, 1)), Contains("on one host") && Contains("two more hosts"));
  ClusterView view = cluster_of(3, 3);
  CHECK_THAT(describe_protection(view), Contains("Writes wait") && Contains("mend set --copies 3"));
  view.copies = 3;
  CHECK_THAT(describe_protection(view), Contains("Any one host"));
  view.members.resize(2);
  CHECK_THAT(describe_protection(view), Contains("two metaservers") && Contains("mend host add"));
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

}  // namespace mendfs::mend::cluster_steps_test
