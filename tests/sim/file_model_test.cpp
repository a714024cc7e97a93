#include "tests/sim/models/file_model.h"

#include <catch2/catch.hpp>

namespace mendfs::sim {
namespace {

bool allows(const FileModel& model, std::string_view bytes, FileModel::Mark seen) {
  return !model.check(0, 100, bytes, {seen, seen}).has_value();
}

}  // namespace

TEST_CASE("a power cut excuses only the blocks that it has hit", "[oracle]") {
  FileModel model(4);
  model.write(0, "aaaaaaaa");
  model.make_durable(model.mark());
  model.write(0, "bbbbbbbb");
  model.lose_power([](std::uint64_t offset) { return offset >= 4; });
  CHECK(allows(model, "bbbbaaaa", model.mark()));
  CHECK_FALSE(allows(model, "aaaabbbb", model.mark()));
}

TEST_CASE("a copy of the oracle can forget later changes", "[oracle]") {
  FileModel model(4);
  model.write(0, "aaaa");
  const FileModel::Mark moment = model.mark();
  model.write(2, "bbbb");
  REQUIRE(allows(model, "aabbbb", moment));
  model.forget_after(moment);
  CHECK(allows(model, "aaaa", moment));
  CHECK_FALSE(allows(model, "aabb", moment));
  CHECK_FALSE(allows(model, "aabbbb", moment));
}

TEST_CASE("only a restore may make a file as long as its dead writer wanted", "[oracle]") {
  FileModel model(4);
  model.write(0, "aaaa");
  model.make_durable(model.mark());
  model.write(4, "bbbb");
  model.lose_writer();
  REQUIRE_FALSE(model.adopt_size(4));
  model.make_durable(model.mark());
  CHECK_FALSE(allows(model, "aaaabbbb", model.mark()));
  model.show_strays();
  CHECK(allows(model, "aaaabbbb", model.mark()));
  CHECK_FALSE(allows(model, "aaaacccc", model.mark()));
}

TEST_CASE("a file may have strays from a short size until the next truncate", "[oracle]") {
  const std::uint64_t found = GENERATE(0U, 4U);
  FileModel model(4);
  model.write(0, "aaaa");
  model.lose_writer();
  REQUIRE_FALSE(model.adopt_size(found));
  model.write(0, "bbbbbbbb");
  model.make_durable(model.mark());
  CHECK(model.may_have_strays() == (found == 0));
  model.truncate(8);
  CHECK(model.may_have_strays() == (found == 0));
  model.settle_size(model.mark());
  CHECK_FALSE(model.may_have_strays());
}

TEST_CASE("only a truncate that has happened cuts off what a dead writer has left", "[oracle]") {
  const bool has_happened = GENERATE(false, true);
  const int attempts = GENERATE(1, 2);
  CAPTURE(has_happened, attempts);
  FileModel model(4);
  model.write(0, "aaaa");
  model.make_durable(model.mark());
  model.write(4, "bbb");
  model.lose_writer();
  REQUIRE_FALSE(model.adopt_size(4));
  model.make_durable(model.mark());
  for (int attempt = 0; attempt < attempts; ++attempt) {
    model.truncate(2);
    model.lose_writer();
    REQUIRE_FALSE(model.adopt_size(has_happened ? 2 : 4));
    model.make_durable(model.mark());
  }
  CHECK_FALSE(allows(model, "aaaabbb", model.mark()));
  model.show_strays();
  CHECK(allows(model, "aaaabbb", model.mark()) == !has_happened);
  CHECK_FALSE(allows(model, std::string_view("aaaabbb\0", 8), model.mark()));
}

TEST_CASE("the oracle allows what may be in doubt and nothing else", "[oracle]") {
  FileModel model(4);
  model.write(0, "aaaa");
  model.settle(model.mark());
  model.make_durable(model.mark());
  model.write(0, "bbbb");
  model.settle(model.mark());
  model.write(0, "cccc");

  CHECK(allows(model, "cccc", model.mark()));
  CHECK_FALSE(allows(model, "bbbb", model.mark()));
  CHECK(allows(model, "bbbb", model.seen_by_others().bytes));
  CHECK_FALSE(allows(model, "aaaa", model.seen_by_others().bytes));
  CHECK_FALSE(allows(model, "bbcc", model.seen_by_others().bytes));
  CHECK_FALSE(allows(model, std::string_view("\0\0\0\0", 4), model.seen_by_others().bytes));
  model.lose_power();
  CHECK(allows(model, "aaaa", model.mark()));
  CHECK(allows(model, "bbbb", model.mark()));
  CHECK_FALSE(allows(model, std::string_view("\0\0\0\0", 4), model.seen_by_others().bytes));
  model.make_durable(model.mark());
  CHECK_FALSE(allows(model, "aaaa", model.mark()));
  CHECK_FALSE(allows(model, "bbbb", model.mark()));
  model.write(0, "cccd");
  model.lose_power();
  model.report_loss();
  model.make_durable(model.mark());
  CHECK(allows(model, "cccc", model.mark()));
  model.write(0, "dddd");
  model.make_durable(model.mark());
  CHECK_FALSE(allows(model, "aaaa", model.mark()));
  CHECK(allows(model, "dddd", model.mark()));
}

TEST_CASE("the oracle lets a part of a cell build on what a loss has left, and on nothing else", "[oracle]") {
  FileModel model(4);
  model.write(0, "aaaa");
  model.make_durable(model.mark());
  model.write(0, "bb");
  model.lose_power();
  model.report_loss();
  model.write(3, "c");
  model.make_durable(model.mark());
  CHECK(allows(model, "bbac", model.mark()));
  CHECK(model.counts().excused_bytes == 0);
  CHECK(allows(model, "aaac", model.mark()));
  CHECK(model.counts().excused_bytes == 1);
  CHECK_FALSE(allows(model, "baac", model.mark()));
  CHECK_FALSE(allows(model, "bbaa", model.mark()));
  CHECK_FALSE(allows(model, std::string_view("\0\0\0c", 4), model.mark()));
}

TEST_CASE("the oracle lets what was given up be cut short beyond the known size only", "[oracle]") {
  FileModel model(8);
  model.write(0, "aaa");
  model.settle(model.mark());
  model.write(1, "bbbbb");
  model.give_up();
  model.truncate(6);
  CHECK(allows(model, std::string_view("abbb\0\0", 6), model.mark()));
  CHECK(allows(model, std::string_view("aaa\0\0\0", 6), model.mark()));
  CHECK_FALSE(allows(model, std::string_view("aba\0\0\0", 6), model.mark()));
  CHECK_FALSE(allows(model, std::string_view("ab\0\0\0\0", 6), model.mark()));
}

TEST_CASE("only a write that was given up may take the strays of a dead writer along", "[oracle]") {
  const bool gives_up = GENERATE(false, true);
  FileModel model(4);
  model.write(4, "aaaa");
  model.settle_bytes(model.mark());
  model.change_writer();
  REQUIRE_FALSE(model.adopt_size(0));
  model.write(0, "bb");
  model.make_durable(model.mark());
  model.write(2, "cc");
  gives_up ? model.give_up() : model.lose_writer();
  REQUIRE_FALSE(model.adopt_size(2));
  model.truncate(8);
  const auto may_be = [&](std::uint64_t offset, std::string_view bytes) {
    return !model.check(offset, bytes.size(), bytes, model.seen_by_writer());
  };
  const std::string zeros(4, '\0');
  CHECK(may_be(4, "aaaa"));
  CHECK(may_be(4, zeros) == gives_up);
  CHECK_FALSE(may_be(0, zeros));
}

TEST_CASE("the oracle knows sizes, holes and cuts", "[oracle]") {
  FileModel model(4);
  model.write(6, "xy");
  const std::string expected("\0\0\0\0\0\0xy", 8);
  CHECK(allows(model, expected, model.mark()));
  CHECK_FALSE(allows(model, expected.substr(0, 6), model.mark()));
  CHECK_FALSE(allows(model, expected + "z", model.mark()));
  CHECK(allows(model, "", 0));
  model.truncate(7);
  CHECK(allows(model, expected.substr(0, 7), model.mark()));
  CHECK_FALSE(allows(model, expected, model.mark()));
  model.truncate(8);
  CHECK(allows(model, std::string("\0\0\0\0\0\0x\0", 8), model.mark()));
  CHECK_FALSE(allows(model, expected, model.mark()));
}

TEST_CASE("the oracle leaves open what a dead writer had in hand, and takes the size that was found", "[oracle]") {
  FileModel model(4);
  model.write(0, "aaaabbbb");
  model.settle(model.mark());
  model.write(8, "cccc");
  model.truncate(4);
  model.lose_writer();
  CHECK(model.adopt_size(13).has_value());
  CHECK(model.adopt_size(3).has_value());
  REQUIRE_FALSE(model.adopt_size(12).has_value());
  CHECK(model.size() == 12);
  model.settle(model.mark());
  const FileModel::Mark all = model.seen_by_others().bytes;
  CHECK(allows(model, "aaaabbbbcccc", all));
  CHECK(allows(model, std::string("aaaabbbb\0\0\0\0", 12), all));
  CHECK_FALSE(allows(model, "aaaabbbb", all));
  CHECK_FALSE(allows(model, std::string("\0\0\0\0bbbbcccc", 12), all));
}

TEST_CASE("the oracle takes an fsync to speak only of what its own writer wrote", "[oracle]") {
  const bool has_died = GENERATE(false, true);
  FileModel model(4);
  model.write(0, "aaaa");
  model.settle(model.mark());
  model.lose_power();
  if (has_died) model.change_writer();
  model.make_durable(model.mark());
  CHECK(allows(model, "aaaa", model.mark()));
  CHECK(allows(model, std::string(4, '\0'), model.mark()) == has_died);
}

TEST_CASE("the oracle lets a size lag behind its bytes until it was told", "[oracle]") {
  FileModel model(4);
  model.write(0, "aaaa");
  model.settle_bytes(model.mark());
  CHECK_FALSE(model.check(0, 100, "", model.seen_by_others()).has_value());
  CHECK(model.check(0, 100, "bbbb", model.seen_by_others()).has_value());
  model.settle(model.mark());
  CHECK(model.check(0, 100, "", model.seen_by_others()).has_value());
}

}  // namespace mendfs::sim
