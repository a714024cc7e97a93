#include "metaserver/namespace/records/command.h"

#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {
namespace {

protocol::LockRequest lock_request() {
  protocol::LockRequest request;
  request.inode = 5;
  request.lock.owner.number = 6;
  request.name = "name";
  return request;
}

/// Returns one command of each kind, in the order of their tags, with something in every field that has room for it.
std::vector<Command> one_of_each() {
  std::vector<Command::Body> bodies = {
      StartEpoch{},
      NamespaceFixture::cluster_of(3),
      GrantTerm{1, {2, 3}},
      ConfirmTerm{1, 9},
      ConfirmGeneration{1, {4, 5}},
      DeclareLost{{Range{0}, Range{2}}},
      OpenSession{{1, 2}, "client"},
      CloseSession{{1, 2}},
      LapseSession{{1, 2}},
      AcknowledgeCuts{5, 6},
      DeleteInode{5},
      ForgetInode{5},
      RecoverSize{5, 1, 2, 3},
      NamespaceFixture::make_request(1, "name", S_IFREG),
      NamespaceFixture::remove_request(1, "name", true),
      NamespaceFixture::link_request(5, 1, "name"),
      NamespaceFixture::rename_request(1, "a", 2, "b"),
      NamespaceFixture::set_size(5, 100),
      NamespaceFixture::open_for_write(5),
      NamespaceFixture::settle_size(5, 1, 100),
      protocol::SetXattrRequest{{}, 5, "user.a", "value", true, false},
      protocol::RemoveXattrRequest{{}, 5, "user.a"},
      protocol::AbandonRequest{{}, 5, 100},
      protocol::UnmarkRequest{{}, {5, 6}},
      BeginEpoch{{7, 8}, 9},
      lock_request(),
      protocol::UnlockRequest{{}, 5, {{}, 6, protocol::LockKind::Flock}, {}, true, {lock_request().lock}},
      protocol::ClaimLocksRequest{{}, {{5, {{}, {}}}}},
      EndLocks{{1, 2}},
      protocol::ReportRequest{},
      protocol::RecordReadsRequest{},
      MoveSlot{2, "d2:2222"},
      UpdateVersion{"a", {3, {{true, "5"}, {false, "x"}}, {1, 2}}},
      KeepBytes{"ab", "bytes"},
      SetAttributes{NamespaceFixture::set_size(5, 100), true},
      FenceSession{{1, 2}, {5, 6}},
      protocol::KnownRenameRequest{NamespaceFixture::rename_request(1, "a", 2, "b"), 5},
      protocol::ReportManyRequest{{}, {protocol::ReportRequest{}}},
      AcceptLoss{7},
      DropDeleted{1, "name"},
      TakeData{5, {}, 100},
      MakeCluster{NamespaceFixture::cluster_of(3), 1},
      SetHolders{{{Range{1}, 7, {2, 3}}}},
      AddServer{{"d5:2222", {4, 5}}},
      SetLeaving{2, true, 5},
      RemoveServer{2},
      RenewRings{{0, 1, 5}},
      SetRedundancy{1, 4096, 3, 2, {0, 1, 5}},
      MakeCopy{},
      MoveData{5, 6, 7},
      TakePlace{5, {6, {}}},
      EndFollowing{5, 6},
      TakeRing{{"d0:2222", ""}, {{0, {4, 5}, 6}}, {{Range{1}, 7, 2, 1, {{2, 3}}}}, {{Range{1}, 8}}},
      LimitCopies{3},
      SetLocation{2, {.host = "h1", .rack = "r1"}},
      SetManyLeaving{{{2, true, 5}}},
      SetPool{{}, {{1, 5}}, {{{{0, 1}, {1, 0}}, 7}}},
      EndRings{{1, 2}},
      CountInodes{5},
      ChangeUser{ChangeUser::Change::Rotate, {"ann", "key", "secret", 5, {6}, "/a", true}},
      CountNames{5},
      SetFolder{5, {6, 7, 8}},
      DropTrash{{5, 6}, Shortage{2}},
      RestoreTrash{{{5, 6}}},
      RestoreVersion{5, 6, {7, 8}, "client"},
      ThawFile{5},
      SettleCopy{5, 6},
      TidyLayer{5, LayerStep::Merge},
      EndMerge{5, 6},
      protocol::CloneRequest{{}, 5, 6, 7, 8, 9},
      TakeSnapshot{5, "monday", true},
      AdvanceSnapshot{5, AdvanceSnapshot::Step::Free},
      SetSchedule{5, {6, 7, 8}},
      TrashOrphans{{{{5, {}}, {}, 6}}, 7},
      EndCensus{{5, 6, 7, 8, {9, 10, true}}},
      RaiseLevel{17},
      LogRunningTime{5},
      AcceptRestore{},
      EndRestore{},
      SetInherited{5, {false}},
      ChangeShare{ChangeShare::Change::Resume, {"id", "hash", "/a", true, 1, 5, 6, {7}, 8, 9, 10}, 11},
      HoldSnapshot{5, {6, 7}}};
  REQUIRE(bodies.size() == std::variant_size_v<Command::Kinds>);
  std::vector<Command> commands;
  for (Command::Body& body : bodies) {
    REQUIRE(std::size_t{traits_of(body).tag} == commands.size());
    commands.push_back({-5, 7, std::move(body)});
  }
  return commands;
}

TEST_CASE("commands come back from their encoding as they were", "[namespace]") {
  for (const Command& command : one_of_each()) {
    const Result<Command> decoded = decode_command(encode(command));
    REQUIRE(decoded.ok());
    CHECK(decoded->body.index() == command.body.index());
    CHECK(decoded->time == -5);
    CHECK(decoded->epoch == 7);
    CHECK(encode(*decoded) == encode(command));
  }
}

TEST_CASE("the encoding of a command is what the disk format says", "[namespace]") {
  Command command;
  command.time = 0x0102;
  command.epoch = 3;
  command.body = ForgetInode{0x0405};
  const char expected[] =
      "\x01\x0b"
      "\x02\x01\0\0\0\0\0\0"
      "\x03\0\0\0\0\0\0\0"
      "\x05\x04\0\0\0\0\0\0";
  CHECK(encode(command) == std::string(expected, sizeof expected - 1));
}

TEST_CASE("what is cut short, too long, or of another version is malformed", "[namespace]") {
  for (const Command& command : one_of_each()) {
    const std::string bytes = encode(command);
    for (std::size_t size = 0; size < bytes.size(); ++size)
      CHECK(decode_command(bytes.substr(0, size)).code() == ErrorCode::Malformed);
    CHECK(decode_command(bytes + '\0').code() == ErrorCode::Malformed);
    std::string other = bytes;
    other[0] = 2;
    CHECK(decode_command(other).code() == ErrorCode::Malformed);
    other = bytes;
    other[1] = static_cast<char>(std::variant_size_v<Command::Kinds>);
    CHECK(decode_command(other).code() == ErrorCode::Malformed);
  }
}

TEST_CASE("only what clients ask has a call, and it leaves the cluster map alone", "[namespace]") {
  std::vector<int> with_call;
  for (const Command& command : one_of_each()) {
    if (call_of(command) == nullptr) continue;
    with_call.push_back(traits_of(command.body).tag);
    CHECK(traits_of(command.body).affects == Affects::Files);
  }
  CHECK(with_call == std::vector<int>{13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 25, 26, 27, 29, 30, 34, 36, 37, 69});
}

// A command that leaves out a trait does not compile.
static_assert(!std::is_default_constructible_v<CommandTraits>);
static_assert(!std::is_constructible_v<CommandTraits, std::uint8_t, Level, Affects, Announce, Quotas>);

TEST_CASE("the fields of a command adjust its traits", "[namespace]") {
  CHECK(traits_of(SetPool{}).affects == Affects::Files);
  SetPool growing;
  growing.added.emplace_back();
  CHECK(traits_of(growing).affects == Affects::Cluster);

  CHECK_FALSE(traits_of(AdvanceSnapshot{.id = 5, .step = AdvanceSnapshot::Step::Hide}).has(Special::LoadsFirst));
  CHECK(traits_of(AdvanceSnapshot{.id = 5, .step = AdvanceSnapshot::Step::Free}).has(Special::LoadsFirst));

  SetAttributes resize;
  CHECK(traits_of(resize).quotas == Quotas::Obeyed);
  resize.cuts_writes = true;
  CHECK(traits_of(resize).quotas == Quotas::Ignored);
}

}  // namespace
}  // namespace mendfs::metaserver
