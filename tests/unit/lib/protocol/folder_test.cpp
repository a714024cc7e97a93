// The same bytes go to fs.folder and through the ioctl of a mount. Those below were packed by the code of 1.0.0.
#include "protocol/meta/folder.h"

#include <fmt/core.h>

#include <catch2/catch.hpp>

#include "protocol/meta/folder_ioctl.h"

namespace mendfs::protocol::folder_test {
namespace {

using namespace folder_op;

constexpr std::size_t kCallHeaderSize = 32;
constexpr const char* kUserAndPath = "0700000008000000010000000900000001010000006305000000000000000100000070";
constexpr const char* kNoArguments = "000000010000006e0000000000000000000000000000000000000000000000000000000000";

FolderRequest request_for(FolderOperation operation) {
  FolderRequest request;
  request.operation = std::move(operation);
  request.user = {7, 8, {9}};
  request.is_admin = true;
  request.client = "c";
  request.top = 5;
  request.path = "p";
  request.after = "n";
  return request;
}

void check_bytes(FolderOperation operation, const char* number, const char* arguments = kNoArguments) {
  INFO("operation " << number);
  const std::string packed = pack(request_for(std::move(operation)), 17);
  std::string hex;
  for (const char byte : packed) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  CHECK(hex == std::string(2 * kCallHeaderSize, '0') + number + kUserAndPath + arguments);
  const Result<FolderRequest> read = unpack<FolderRequest>(packed);
  REQUIRE(read.ok());
  CHECK(pack(*read, 17) == packed);
}

TEST_CASE("each operation on a folder has the bytes of 1.0.0", "[folder]") {
  check_bytes(Measure{}, "00");
  check_bytes(ListTrash{}, "01");
  check_bytes(ListVersions{}, "02");
  check_bytes(ListSnapshots{}, "03");
  check_bytes(CompareSnapshots{"a", "b"}, "04",
              "000000010000006e00000000000000000001000000610100000062000000000000000000000000");
  check_bytes(Set{{1, 2, 3}}, "05",
              "010100000000000000010200000000000000010300000000000000"
              "010000006e0000000000000000000000000000000000000000000000000000000000");
  check_bytes(RestoreTrash{true}, "06", "000000010000006e0100000000000000000000000000000000000000000000000000000000");
  check_bytes(EmptyTrash{}, "07");
  check_bytes(RestoreVersion{2, "a"}, "08",
              "000000010000006e000200000000000000010000006100000000000000000000000000000000");
  check_bytes(CreateSnapshot{"a"}, "09",
              "000000010000006e000000000000000000010000006100000000000000000000000000000000");
  check_bytes(DeleteSnapshot{"a"}, "0a",
              "000000010000006e000000000000000000010000006100000000000000000000000000000000");
  check_bytes(ScheduleSnapshots{{1, 2, 3}}, "0b",
              "000000010000006e0000000000000000000000000000000000010000000200000003000000");
  CHECK(kFolderIoctl == 0xfffc6df5);
}

TEST_CASE("a folder request with an unknown operation, or without its end, is malformed", "[folder]") {
  std::string packed = pack(request_for(Measure{}), 17);
  SECTION("unknown") { packed[kCallHeaderSize] = std::variant_size_v<FolderOperation>; }
  SECTION("short") { packed.pop_back(); }
  CHECK(unpack<FolderRequest>(packed).code() == ErrorCode::Malformed);
}

TEST_CASE("the answer of a mount of an earlier release is refused with advice", "[folder]") {
  const auto answer_at = [](Level level) {
    const AtLevel of_mount(level);
    return pack_answer(FolderReply());
  };
  CHECK(unpack_answer(answer_at(kPromisedLevel)).ok());
  const Result<FolderReply> old = unpack_answer(answer_at(kPromisedLevel - 1));
  REQUIRE(old.code() == ErrorCode::NotSupported);
  CHECK_THAT(old.error().message, Catch::Contains("before 2.0.0") && Catch::Contains("mount it again"));
}

TEST_CASE("an operation on a folder says whether it only reads", "[folder]") {
  using Operations = std::vector<FolderOperation>;
  for (const auto& read :
       Operations{Measure{}, ListTrash{}, ListVersions{}, ListSnapshots{}, CompareSnapshots{}, PlanRestore{}})
    CHECK(request_for(read).only_reads());
  for (const auto& change :
       Operations{Set{}, RestoreTrash{}, EmptyTrash{}, RestoreVersion{}, CreateSnapshot{}, DeleteSnapshot{},
                  ScheduleSnapshots{}, ScheduleHeldSnapshots{}, HoldSnapshot{}, RestoreTrashTo{}})
    CHECK_FALSE(request_for(change).only_reads());
}

}  // namespace
}  // namespace mendfs::protocol::folder_test
