
#include <catch2/catch.hpp>

#include "mend/base/answer.h"
#include "mend/base/command.h"
#include "mend/cluster/host_text.h"
#include "mend/cluster/meta_text.h"
#include "mend/cluster/status_text.h"

using namespace mendfs;
using namespace mendfs::mend;

namespace {

rpc::Struct slot_in(const std::string& state) {
  return {{"slot", 1}, {"address", "127.0.0.1:3333"}, {"state", state}, {"since_ms", 12'400}, {"writable", true}};
}

answers::Dataserver read_slot(const rpc::Struct& slot) { return *rpc::from_value<answers::Dataserver>(slot); }

answers::StatusReport read_status(const rpc::Struct& status) {
  return *rpc::printable_answer<answers::StatusReport>(rpc::Value(status));
}

rpc::Struct status_with(const rpc::Struct& slot) {
  return {{"slots", rpc::Array{slot_in("up"), slot}},
          {"sessions", rpc::Array{}},
          {"lost_ranges", rpc::Array{}},
          {"read_only", ""},
          {"verdict", rpc::Struct{{"is_well", true}, {"headline", "All is well"}}},
          {"inodes", 1'234'567}};
}

}  // namespace

TEST_CASE("the verdict is the metaserver's, and none is no good one", "[mend]") {
  rpc::Struct status = status_with(slot_in("up"));
  CHECK(trouble_in(read_status(status)).empty());
  const rpc::Struct finding{{"title", "It burns"}, {"advice", "Run."}};
  status["verdict"] = rpc::Struct{{"is_well", false}, {"headline", "It burns"}, {"findings", rpc::Array{finding}}};
  CHECK(trouble_in(read_status(status)) == "It burns. Run.");
  CHECK_THAT(describe("m", read_status(status)), Catch::StartsWith("It burns\n  Run.\n\nmetaserver "));
  status.erase("verdict");
  CHECK_FALSE(trouble_in(read_status(status)).empty());
}

TEST_CASE("the state of a server in words", "[mend]") {
  rpc::Struct slot = slot_in("up");
  CHECK(state_of(read_slot(slot)) == "up");
  slot["writable"] = false;
  CHECK(state_of(read_slot(slot)) == "up, not taking writes yet");
  slot["writable"] = true;
  slot["total_bytes"] = "1000000000000";
  slot["free_bytes"] = 1000;
  CHECK(state_of(read_slot(slot)) == "up, its disk is full");
  slot["total_bytes"] = 48 << 20;
  slot["free_bytes"] = 7 << 20;
  CHECK(state_of(read_slot(slot)) == "up");

  slot = slot_in("down");
  CHECK(state_of(read_slot(slot)) == "down for 12 s");
  slot["since_ms"] = 3 * 60'000;
  slot["trouble"] = "another cluster";
  CHECK(state_of(read_slot(slot)) == "down for 3 min (another cluster)");
  slot["since_ms"] = 9 * 3'600'000;
  CHECK(state_of(read_slot(slot)) == "down for 9.0 h (another cluster)");

  slot = slot_in("rebuilding");
  CHECK(state_of(read_slot(slot)) == "rebuilding");
  slot["blocks_left"] = "5000000000";
  slot["blocks_per_second"] = 100'000;
  slot["eta_s"] = 50'000;
  CHECK(state_of(read_slot(slot)) == "rebuilding, 5,000,000,000 blocks left, 100,000/s, 13.9 h to go");
  slot["no_source"] = true;
  CHECK_THAT(state_of(read_slot(slot)), Catch::StartsWith("cannot rebuild: no other server has its blocks either"));
}

TEST_CASE("a drain with no placement group to go says what it waits for", "[mend]") {
  answers::ClusterStatus status;
  answers::PlacementGroup& group = status.lists.emplace().emplace_back();
  group.copies = 1;
  answers::Dataserver slot = read_slot(slot_in("up"));
  slot.range_count = 2;
  CHECK(describe_leaving(status, slot) == "dataserver 1 is draining: 2 of its placement groups to go\n");
  slot.range_count = 0;
  CHECK_THAT(describe_leaving(status, slot), Catch::Contains("waits for the missing copies of 1 placement group "));
  group.complete.push_back(2);
  CHECK_THAT(describe_leaving(status, slot), Catch::Contains("freed its old copies"));
  CHECK_THAT(describe_leaving(status, read_slot(slot_in("down"))), Catch::Contains("waits for the metaserver"));
}

TEST_CASE("stores with limits have no more free than their disk", "[mend]") {
  const auto line_with = [](int disk_free) {
    const rpc::Struct part{{"disk", 1},
                           {"whole_disk", 7},
                           {"whole_free_bytes", disk_free << 20},
                           {"free_bytes", 100 << 20},
                           {"total_bytes", 200 << 20}};
    return describe_disks({read_slot(part), read_slot(part)});
  };
  CHECK(line_with(150) == "150 MiB free of 400 MiB, 0 MiB stored");
  CHECK(line_with(900) == "200 MiB free of 400 MiB, 0 MiB stored");
}

TEST_CASE("the page has a line for everything", "[mend]") {
  rpc::Struct slot = slot_in("up");
  slot["blocks"] = 2048;
  slot["blocks_mended"] = 3;
  slot["free_bytes"] = "16106127360";
  slot["total_bytes"] = "21474836480";
  slot["stored_bytes"] = 1 << 20;
  slot["writes_blocked"] = 7;
  slot["blocked_on"] = 2;
  slot["blocked_ms"] = 5000;
  rpc::Struct status = status_with(slot);
  status["lost_ranges"] = rpc::Array{0, 2};
  status["sessions"] = rpc::Array{rpc::Struct{{"client", rpc::Bytes{"box:12:/mnt/a\nb"}}, {"kind", "mount"}},
                                  rpc::Struct{{"client", "box:13:gateway on http://box:5000"}, {"kind", "gateway"}}};
  CHECK(describe("127.0.0.1:1111", read_status(status)) ==
        "All is well\n\n"
        "metaserver   127.0.0.1:1111        up, 1,234,567 inodes\n"
        "dataserver 1 127.0.0.1:3333        up\n"
        "             0 blocks, 0 repaired, size not known\n"
        "dataserver 1 127.0.0.1:3333        up\n"
        "             2,048 blocks, 3 repaired, 15.0 GiB free of 20.0 GiB, 1 MiB stored\n"
        "             7 writes blocked on dataserver 2 for 5 s\n"
        "declared lost earlier: the placement groups 0, 2\n"
        "mount        box:12:/mnt/a?b\n"
        "client       box:13:gateway on http://box:5000\n");
}

TEST_CASE("the page names the folder and the unit of a dataserver", "[mend]") {
  rpc::Struct slot = slot_in("down");
  slot["directory"] = "/disk/a";
  slot["unit"] = "mendfs-dataserver@2222";
  CHECK(describe("h1:1111", read_status(status_with(slot))).find("in /disk/a, unit mendfs-dataserver@2222\n") !=
        std::string::npos);
}

TEST_CASE("dataservers stand under their hosts, and a hundred take a line each", "[mend]") {
  const auto page_of = [](int count, int finding_count) {
    rpc::Array slots;
    for (int i = 0; i < count; ++i) {
      rpc::Struct slot = slot_in(i == 1 ? "down" : "up");
      slot["slot"] = i;
      slot["host"] = "h" + std::to_string(10 - i / 2 % 10);
      slot["rack"] = "r1";
      slot["disk"] = i == 3 ? 2 : i;
      slot["total_bytes"] = 600 << 20;
      slot["free_bytes"] = 400 << 20;
      slot["stored_bytes"] = 100 << 20;
      slot["volatile"] = i == 0;
      slots.emplace_back(slot);
    }
    const rpc::Array findings(static_cast<std::size_t>(finding_count), rpc::Struct{{"title", "It burns"}});
    return describe("m", read_status({{"slots", slots}, {"verdict", rpc::Struct{{"findings", findings}}}}));
  };
  CHECK_THAT(page_of(4, 0),
             Catch::EndsWith("inodes\n\n"
                             "host h9, rack r1: 2 dataservers, 400 MiB free of 600 MiB, 200 MiB stored\n"
                             "dataserver 2 127.0.0.1:3333        up\n"
                             "             0 blocks, 0 repaired, 400 MiB free of 600 MiB, 100 MiB stored\n"
                             "dataserver 3 127.0.0.1:3333        up\n"
                             "             0 blocks, 0 repaired, 400 MiB free of 600 MiB, 100 MiB stored\n\n"
                             "host h10, rack r1: 2 dataservers (1 down), 800 MiB free of 1.2 GiB, 200 MiB stored\n"
                             "dataserver 0 127.0.0.1:3333        up\n"
                             "             0 blocks, 0 repaired, 400 MiB free of 600 MiB, 100 MiB stored, volatile\n"
                             "dataserver 1 127.0.0.1:3333        down for 12 s\n"
                             "             0 blocks, 0 repaired, 400 MiB free of 600 MiB, 100 MiB stored\n\n"));
  const std::string page = page_of(100, 50);
  CHECK(std::count(page.begin(), page.end(), '\n') < 145);
  CHECK_THAT(page,
             Catch::Contains("And 42 more") &&
                 Catch::Contains("dataserver 99 127.0.0.1:3333        up; 400 MiB free of 600 MiB, 100 MiB stored\n"));
}

TEST_CASE("a dataserver knows its numbers better than the metaserver", "[mend]") {
  rpc::Struct slot = slot_in("up");
  slot["blocks"] = 1;
  slot["writes_blocked"] = 7;
  slot["blocked_on"] = 2;
  slot["blocked_ms"] = 5000;
  answers::Dataserver server = read_slot(slot);
  answers::DataserverStatus now;
  now.blocks = 2;
  refresh(server, now);
  CHECK(server.figures().blocks == 2);
  CHECK_FALSE(server.blocked);
  now.writes_blocked = 1;
  now.blocked_on = 3;
  now.blocked_seconds = 1.5;
  refresh(server, now);
  CHECK(server.blocked.value().blocked_on == 3);
  CHECK(server.blocked.value().blocked_ms == 1500);
}

TEST_CASE("a metaserver that is away is named, with what to do", "[mend]") {
  const auto member = [](const std::string& address, int silent_ms, bool votes = true) {
    return rpc::Struct{{"address", address}, {"votes", votes}, {"is_self", silent_ms == 0}, {"silent_ms", silent_ms}};
  };
  rpc::Struct status = status_with(slot_in("up"));
  const auto set_group = [&](const rpc::Array& members) {
    status["group"] = rpc::Struct{{"leader", "m0:1111"}, {"members", members}};
  };
  const auto shows = [&](const std::string& lines) {
    return describe("m0:1111", read_status(status)).find("inodes\n" + lines + "dataserver 1") != std::string::npos;
  };
  set_group({member("m0:1111", 0)});
  CHECK(shows(""));

  set_group({member("m0:1111", 0), member("m1:1111", 100), member("m2:1111", 12'400)});
  CHECK(
      shows("metaserver   m1:1111               up\n"
            "metaserver   m2:1111               down for 12 s\n"
            "             start it again: if one more metaserver fails, the filesystem is unavailable\n"));

  rpc::Struct never_heard = member("m1:1111", 1);
  never_heard.erase("silent_ms");
  rpc::Struct replaced = member("m2:1111", 1);
  replaced["is_replaced"] = true;
  set_group({member("m0:1111", 0), never_heard, replaced, member("m3:1111", 1), member("m4:1111", 1, false),
             member("m5:1111", 1)});
  CHECK(
      shows("metaserver   m1:1111               down\n"
            "             start it again: if one more metaserver fails, the filesystem is unavailable\n"
            "metaserver   m2:1111               up, with another directory than before\n"
            "             add it again: mend meta add m2:1111\n"
            "metaserver   m3:1111               up\n"
            "metaserver   m4:1111               up, catching up\n"
            "metaserver   m5:1111               up\n"));
}

TEST_CASE("nobody is told to add a metaserver while none leads", "[mend]") {
  answers::GroupStatus status;
  for (const char* address : {"m0:1111", "m1:1111", "m2:1111"}) {
    answers::GroupMember& member = status.members.emplace_back();
    member.address = address;
    member.votes = true;
  }
  status.members[0].is_self = true;
  status.members[1].is_replaced = true;
  status.members[1].silent_ms = 1;
  CHECK_THAT(describe_followers(status),
             !Catch::Contains("meta add") && Catch::Contains("until 2 of them are running"));
  CHECK_THAT(describe_group(status), !Catch::Contains("meta add") && Catch::Contains("cannot vote"));
  status.leader = "m0:1111";
  CHECK_THAT(describe_followers(status), Catch::Contains("mend meta add m1:1111"));
  CHECK_THAT(describe_group(status), Catch::Contains("mend meta add"));
}

TEST_CASE("the trash is counted in items", "[mend]") {
  answers::StatusReport status = read_status(status_with(slot_in("up")));
  status.trash.entries = 3;
  CHECK_THAT(describe("m", status), Catch::Contains("trash        3 items, "));
}

TEST_CASE("a group is not well while only its leader knows who votes", "[mend]") {
  answers::GroupStatus status;
  status.role = "leader";
  status.leader = "m0:1111";
  for (const char* address : {"m0:1111", "m1:1111", "m2:1111"}) {
    answers::GroupMember& member = status.members.emplace_back();
    member.address = address;
    member.votes = true;
    member.silent_ms = 1;
  }
  CHECK(trouble_in_group(status).empty());
  status.is_changing = true;
  CHECK(trouble_in_group(status).find("keep them all running") != std::string::npos);
}

TEST_CASE("JSON has integers as they travel, and any bytes", "[mend]") {
  const rpc::Struct answer{{"small", 12}, {"large", "5000000000"}, {"well", true}, {"bytes", rpc::Bytes{"a\xff"}}};
  const auto json = nlohmann::json::parse(print(to_json(answer)));
  CHECK(json["small"] == 12);
  CHECK(json["large"] == "5000000000");
  CHECK(json["well"] == true);
  CHECK(json["bytes"] == "a\ufffd");
}

TEST_CASE("a clock that is wrong is named", "[mend]") {
  rpc::Struct slot = slot_in("up");
  slot["clock_lead_ms"] = 49.0;
  CHECK(describe("m", read_status(status_with(slot))).find("clock") == std::string::npos);
  slot["clock_lead_ms"] = -73.4;
  CHECK(describe("m", read_status(status_with(slot))).find("its clock is 73 ms behind the metaserver's") !=
        std::string::npos);
}

TEST_CASE("a refusal is exit code 1, silence 2", "[mend]") {
  CHECK(complain({ErrorCode::Refused, "no"}).exit_code == kExitNotWell);
  CHECK(complain({ErrorCode::Unavailable, "nobody"}).exit_code == kExitNoAnswer);
  CHECK(complain({ErrorCode::OutcomeUnknown, "perhaps"}).exit_code == kExitNoAnswer);
}
