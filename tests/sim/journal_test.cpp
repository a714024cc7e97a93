#include "tests/sim/models/journal.h"

#include <catch2/catch.hpp>

namespace mendfs::sim {

TEST_CASE("a file is in doubt only if all holders of one of its own blocks lose power", "[journal]") {
  Journal journal;
  journal.holders = [] {
    return std::map<Range, std::vector<Slot>>{{Range{0}, {0, 1}}, {Range{1}, {1, 2}}, {Range{kSlotCountMax}, {3, 4}}};
  };
  Journal::File& file = *journal.files.emplace_back(std::make_unique<Journal::File>());
  file.see_layout({.ring = 1, .slot_count = 2});
  for (const Slot slot : {0, 1}) journal.reset(slot);
  file.model.write(0, "a");
  for (const Slot slot : {3, 4, 1}) journal.reset(slot);
  CHECK_FALSE(journal.has_lost_all_copies(file));
  const bool catches_up = GENERATE(false, true);
  if (catches_up) journal.forget_resets();
  journal.reset(2);
  CHECK(journal.has_lost_all_copies(file) == !catches_up);
}

TEST_CASE("a holder that is filled after a power cut does not bring back what that took", "[journal]") {
  const bool is_filled_before = GENERATE(false, true);
  std::vector<Slot> complete{0};
  if (is_filled_before) complete.push_back(1);
  Journal journal;
  journal.holders = [&] { return std::map<Range, std::vector<Slot>>{{Range{0}, complete}}; };
  Journal::File& file = *journal.files.emplace_back(std::make_unique<Journal::File>());
  file.see_layout({.ring = 1, .slot_count = 1});
  file.model.write(0, "a");
  journal.reset(0);
  journal.lose_unsynced({0});
  complete = {0, 1};
  CHECK(journal.has_lost_all_copies(file) == !is_filled_before);
}

TEST_CASE("EIO is excused only for a damaged block, and while a former holder has it", "[journal]") {
  using namespace std::chrono_literals;
  Journal journal;
  journal.damaged = {Range{0}, Range{1}};
  journal.former_holder_at = {{Range{1}, Time(10s)}, {Range{2}, Time(10s)}};
  CHECK(journal.excuse_away_copy(ErrorCode::Io, {Range{1}}, Time(9s)));
  CHECK_FALSE(journal.excuse_away_copy(ErrorCode::Io, {Range{1}}, Time(20s)));
  CHECK_FALSE(journal.excuse_away_copy(ErrorCode::Io, {Range{0}, Range{2}}, Time(9s)));
}

TEST_CASE("ENOSPC is excused only for blocks whose holder was full at that time", "[journal]") {
  using namespace std::chrono_literals;
  const std::vector<Layout> layouts{{.ring = 1, .slot_count = 3}};
  Journal journal;
  journal.full_holder_at[Range{1}] = Time(10s);
  CHECK(journal.excuse_no_space(ErrorCode::NoSpace, ranges_of(layouts, {{0, 513}}), Time(15s)));
  CHECK_FALSE(journal.excuse_no_space(ErrorCode::NoSpace, ranges_of(layouts, {{0, 512}, {1024, 1024}}), Time(15s)));
  CHECK_FALSE(journal.excuse_no_space(ErrorCode::NoSpace, ranges_of(layouts), Time(21s)));
}

TEST_CASE("the shared file is in doubt only for power cuts since its last fsync", "[journal]") {
  Journal journal;
  journal.holders = [] { return std::map<Range, std::vector<Slot>>{{Range{0}, {0, 1}}}; };
  journal.shared.layouts = {{.ring = 1, .slot_count = 1}};
  journal.shared.reset_at = {{0, Time(1)}, {1, Time(3)}};
  CHECK(journal.has_shared_lost_all_copies(Time(1)));
  CHECK_FALSE(journal.has_shared_lost_all_copies(Time(2)));
}

TEST_CASE("a write may be seen cut short only on a full disk, and only until it is settled", "[journal]") {
  Journal journal;
  Journal::File file;
  file.see_layout({.ring = 1, .slot_count = 1});
  file.model.write(1, "aaa");
  file.model.write(0, "bbbb");
  const auto is_wrong = [&] {
    return journal.check_read(file, {0, 4}, "baaa", file.model.seen_by_others()).has_value();
  };
  CHECK(is_wrong());
  journal.full_holder_at[Range{0}] = Time(1);
  CHECK_FALSE(is_wrong());
  file.model.settle(file.model.mark());
  CHECK(is_wrong());
}

}  // namespace mendfs::sim
