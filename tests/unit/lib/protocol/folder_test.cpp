// The same bytes go to fs.folder and through the ioctl of a mount.
#include "protocol/meta/folder.h"

#include <fmt/core.h>

#include <catch2/catch.hpp>

#include "protocol/meta/folder_ioctl.h"

namespace mendfs::protocol::folder_test {
namespace {

using namespace folder_op;

constexpr std::size_t kCallHeaderSize = 32;
constexpr const char* kUserAndPath = "0700000008000000010000000900000001010000006305000000000000000100000070";
constexpr const char* kAfter = "010000006e";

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

void check_bytes(FolderOperation operation, const char* number, const char* arguments = "") {
  INFO("operation " << number);
  const std::string packed = pack(request_for(std::move(operation)), kPromisedLevel);
  std::string hex;
  for (const char byte : packed) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  CHECK_THAT(hex, Catch::EndsWith(std::string(number) + kUserAndPath + kAfter + arguments));
  const Result<FolderRequest> read = unpack<FolderRequest>(packed);
  REQUIRE(read.ok());
  CHECK(pack(*read, kPromisedLevel) == packed);
}

TEST_CASE("each operation on a folder has the bytes of 2.0.0", "[folder]") {
  check_bytes(Measure{}, "00");
  check_bytes(ListTrash{}, "01");
  check_bytes(ListVersions{}, "02");
  check_bytes(ListSnapshots{}, "03");
  check_bytes(CompareSnapshots{"a", "b"}, "04", "01000000610100000062");
  check_bytes(Set{{1, 2, 3}}, "05", "010100000000000000010200000000000000010300000000000000");
  check_bytes(RestoreTrash{true}, "06", "01");
  check_bytes(EmptyTrash{}, "07");
  check_bytes(RestoreVersion{2, "a"}, "08", "02000000000000000100000061");
  check_bytes(CreateSnapshot{"a"}, "09", "0100000061");
  check_bytes(DeleteSnapshot{"a"}, "0a", "0100000061");
  check_bytes(ScheduleSnapshots{{1, 2, 3, 4}}, "0b", "0100000002000000030000000400000000000000");
  check_bytes(PlanRestore{true, "a"}, "0c", "01010100000061");
  check_bytes(HoldSnapshot{"a", 2}, "0d", "01000000610200000000000000");
  check_bytes(RestoreTrashTo{true, "a"}, "0e", "010100000061");
  CHECK(kFolderIoctl == 0xfffc6df4);
}

TEST_CASE("a folder request with an unknown operation, or without its end, is malformed", "[folder]") {
  std::string packed = pack(request_for(Measure{}), 17);
  SECTION("unknown") { packed[kCallHeaderSize] = std::variant_size_v<FolderOperation>; }
  SECTION("short") { packed.pop_back(); }
  CHECK(unpack<FolderRequest>(packed).code() == ErrorCode::Malformed);
}

TEST_CASE("a folder request in the layout of 1.0.0 is malformed", "[folder]") {
  // In that layout, the path is followed by the arguments of all operations, which take 36 bytes if they are empty.
  std::string packed = pack(request_for(Measure{}), 17);
  packed.resize(kCallHeaderSize + 1 + std::string_view(kUserAndPath).size() / 2);
  packed.append(36, '\0');
  for (std::size_t number = 0; number < std::variant_size_v<FolderOperation>; ++number) {
    packed[kCallHeaderSize] = static_cast<char>(number);
    CHECK(unpack<FolderRequest>(packed).code() == ErrorCode::Malformed);
  }
}

TEST_CASE("an operation on a folder says whether it only reads", "[folder]") {
  using Operations = std::vector<FolderOperation>;
  for (const auto& read :
       Operations{Measure{}, ListTrash{}, ListVersions{}, ListSnapshots{}, CompareSnapshots{}, PlanRestore{}})
    CHECK(request_for(read).only_reads());
  for (const auto& change : Operations{Set{}, RestoreTrash{}, EmptyTrash{}, RestoreVersion{}, CreateSnapshot{},
                                       DeleteSnapshot{}, ScheduleSnapshots{}, HoldSnapshot{}, RestoreTrashTo{}})
    CHECK_FALSE(request_for(change).only_reads());
}

}  // namespace
}  // namespace mendfs::protocol::folder_test
