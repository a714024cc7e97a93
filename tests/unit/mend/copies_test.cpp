#include "mend/files/copies.h"

#include <catch2/catch.hpp>

#include "mend/files/file_text.h"

namespace mendfs::mend {
namespace {

using enum CopyState;

using protocol::BlockState;
using protocol::CheckedPart;
using Answers = std::vector<std::optional<CheckedPart>>;

CheckedPart says(BlockState state, std::uint64_t version = 1) {
  const bool is_stored = state != BlockState::Absent && state != BlockState::Unknown;
  return {{{1, state, is_stored ? Version{1, version} : Version{}}}};
}

/// Of one block. None: it is a hole.
std::vector<CopyState> copies(const Answers& answers) {
  std::vector<BlockCopies> found;
  CHECK(judge({1, 3, 1}, answers, found) == 1);
  return found.empty() ? std::vector<CopyState>() : found.front().copies;
}

TEST_CASE("the metaserver's answer says who holds each column", "[mend]") {
  rpc::Array holders;
  for (const std::vector<int>& slots : {std::vector{0, 3}, std::vector{3, 2, 0}}) {
    rpc::Array column;
    for (const int slot : slots) column.emplace_back(slot);
    holders.emplace_back(std::move(column));
  }
  rpc::Array addresses;
  for (const char* address : {"d0:1", "", "d2:1", "d3:1"}) addresses.emplace_back(std::string(address));
  rpc::Struct answer{{"inode", 7}, {"data_number", 9}, {"size", 1100},      {"ring", "1"},
                     {"start", 1}, {"slot_count", 2},  {"block_size", 512}, {"copy_count", 2}};
  answer["holders"] = std::move(holders);
  answer["addresses"] = std::move(addresses);
  const Result<LocatedFile> file = read_located("/a", rpc::Value(answer));
  REQUIRE(file);
  CHECK(file->data_number == 9);
  CHECK(file->holders_of(0) == std::vector<Slot>{3, 2, 0});
  CHECK(file->holders_of(1) == std::vector<Slot>{0, 3});
  CHECK(file->slots() == std::set<Slot>{0, 2, 3});
  answer["slot_count"] = 3;
  CHECK(read_located("/a", rpc::Value(answer)).code() == ErrorCode::Refused);
}

TEST_CASE("each copy is judged beside the other one", "[mend]") {
  CHECK(copies({says(BlockState::Data), says(BlockState::Data)}) == std::vector{Good, Good});
  CHECK(copies({says(BlockState::Data), says(BlockState::Bad)}) == std::vector{Good, Damaged});
  CHECK(copies({says(BlockState::Data, 9), says(BlockState::Hole, 12)}) == std::vector{Outdated, Good});
  CHECK(copies({says(BlockState::Absent), says(BlockState::Data)}) == std::vector{Missing, Good});
  CHECK(copies({says(BlockState::Lost), says(BlockState::Lost)}) == std::vector{Missing, Missing});
  CHECK(copies({std::nullopt, says(BlockState::Data)}) == std::vector{Unknown, Good});
}

TEST_CASE("a hole needs the word of a complete holder: silence is none", "[mend]") {
  CHECK(copies({says(BlockState::Absent), says(BlockState::Absent)}).empty());
  CHECK(copies({says(BlockState::Absent), std::nullopt}).empty());
  CHECK(copies({says(BlockState::Unknown), std::nullopt}) == std::vector{Unknown, Unknown});
  CHECK(copies({std::nullopt, std::nullopt}) == std::vector{Unknown, Unknown});
}

TEST_CASE("blocks are judged as far as all holders tell, and runs are joined", "[mend]") {
  const CheckedPart first{{{2, BlockState::Data, {1, 1}}, {7, BlockState::Data, {1, 2}}}};
  const CheckedPart second{
      {{2, BlockState::Data, {1, 1}}, {3, BlockState::Data, {1, 2}}, {1, BlockState::Bad, {1, 2}}}};
  std::vector<BlockCopies> found;
  CHECK(judge({1, 3, 100}, {first, second}, found) == 6);
  CHECK(found == std::vector<BlockCopies>{{{1, 3, 5}, {Good, Good}}, {{16, 3, 1}, {Good, Damaged}}});
}

TEST_CASE("a file is described by its servers, and by what is wrong", "[mend]") {
  CheckedFile checked;
  checked.file = {"/a", 7, 2000, {.ring = 1, .slot_count = 3}, {"d0:1", "d1:1", "d2:1"}, {{0}, {1, 2}, {2, 0}}};
  checked.blocks = {{{0, 3, 2}, {Good}}, {{1, 3, 1}, {Good, Damaged}}, {{2, 3, 1}, {Good, Good}}};
  CHECK(count_copies(checked).good == 5);
  CHECK(count_copies(checked).wrong == 1);
  CHECK(count_copies(checked).unplaced == 2);
  CHECK(describe(checked, false) ==
        "/a: 2000 bytes, inode 7, 4 blocks of 512 bytes, 2 copies of each\n"
        "dataserver 0 d0:1                  3 good\n"
        "dataserver 1 d1:1                  1 good\n"
        "dataserver 2 d2:1                  1 good, 1 damaged\n");
  CHECK(describe_wrong(checked) ==
        "2 blocks from 0 to 3, one in 3: good on dataserver 0, 1 on no dataserver\n"
        "block 1: good on dataserver 1, damaged on dataserver 2\n");
}

}  // namespace
}  // namespace mendfs::mend
