#include "metaserver/recovery/ring_news.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver::ring_news_test {
namespace {

constexpr RingNumber kRing = RingNumber{1} << kEpochShift | 1;

std::string home(Slot slot) { return "d" + std::to_string(slot) + ":2222"; }
Generation born(Slot slot) { return {10, slot + 1}; }

HolderList list_of(std::uint32_t range, std::uint64_t number, const std::vector<Slot>& slots) {
  HolderList list{.range = Range{range}, .number = number, .copy_count = 2, .write_min = 2, .holders = {}};
  for (const Slot slot : slots) list.holders.push_back({slot, number});
  return list;
}

/// As the checkpoint has it: dataservers 0, 1 and 2, in term 5.
RingState checkpoint() {
  RingState ring;
  ring.cluster.ring = kRing;
  HolderTable lists;
  for (HolderList& list : first_lists(kRing, {0, 1, 2}, 2, 2)) lists.update(std::move(list));
  ring.lists = std::make_shared<const HolderTable>(std::move(lists));
  for (Slot slot = 0; slot < 3; ++slot) {
    ring.cluster.addresses.push_back(home(slot));
    ring.slots.push_back({.generation = born(slot),
                          .born_generation = born(slot),
                          .confirmed_term = 5,
                          .granted_term = 5,
                          .granted_to = {}});
  }
  return ring;
}

/// Dataserver 2 was drained, and has left.
RingState after_drain() {
  RingState ring = checkpoint();
  HolderTable lists = *ring.lists;
  lists.update(list_of(1, 70, {1, 0}));
  lists.update(list_of(2, 71, {0, 1}));
  ring.lists = std::make_shared<const HolderTable>(std::move(lists));
  ring.cluster.addresses[2] = "";
  return ring;
}

/// It knows what the checkpoint does.
RingAnswer answer_of(Slot slot) {
  const RingState ring = checkpoint();
  RingAnswer answer{home(slot), {}};
  answer.ring.addresses = ring.cluster.addresses;
  for (const auto& [range, list] : ring.lists->lists()) answer.ring.lists.push_back(list);
  answer.ring.slot = slot;
  answer.ring.confirmed_generation = born(slot);
  answer.ring.confirmed_term = 5;
  return answer;
}

std::vector<RingAnswer> all_answers() { return {answer_of(0), answer_of(1), answer_of(2)}; }

using Slots = std::set<Slot>;

}  // namespace

TEST_CASE("dataservers that know nothing better change nothing", "[newer_ring]") {
  const NewerRing newer = find_newer_ring(checkpoint(), all_answers());
  CHECK_FALSE(newer.is_news);
  CHECK(newer.holders == Slots{0, 1, 2});
  CHECK(newer.silent.empty());
  CHECK_FALSE(find_newer_ring(checkpoint(), {}).is_news);
  CHECK(find_newer_ring(checkpoint(), {}).silent == Slots{0, 1, 2});
}

TEST_CASE("a copy of a store at another address does not take the place of the one that runs", "[newer_ring]") {
  auto answers = all_answers();
  answers.insert(answers.begin(), answer_of(1))->address = "a-copy:2222";
  CHECK_FALSE(find_newer_ring(checkpoint(), answers).is_news);
}

TEST_CASE("an old disk that is put back does not count, as the others know its successor", "[newer_ring]") {
  const Generation successor{20, 1};
  auto answers = all_answers();
  answers[1].ring.stores = {{born(0), 5}, {born(1), 5}, {born(2), 5}};
  answers[0].ring.stores = {{born(0), 5}, {successor, 9}, {born(2), 5}};
  answers[0].ring.durable_index = 71;
  // It was told last when the successor had its term, and was still being filled.
  answers[2].ring.stores = {{born(0), 5}, {born(1), 9}, {born(2), 5}};
  answers[2].ring.durable_index = 70;
  const std::vector<TakeRing::Store> stores = find_newer_ring(checkpoint(), answers).news.stores;
  REQUIRE(stores.size() == 1);
  CHECK((stores[0].slot == 1 && stores[0].generation == successor && stores[0].confirmed_term == 9));
}

TEST_CASE("the newest list of each range counts, whoever knows it", "[newer_ring]") {
  auto answers = all_answers();
  answers[0].ring.lists.push_back(list_of(1, 70, {2}));
  answers[2].ring.lists.push_back(list_of(1, 71, {2, 0}));
  answers[2].ring.lists.push_back(list_of(256, 72, {0, 1}));
  const NewerRing newer = find_newer_ring(checkpoint(), answers);
  CHECK(newer.news.lists == std::vector<HolderList>{list_of(1, 71, {2, 0}), list_of(256, 72, {0, 1})});
  CHECK(newer.news.addresses.empty());
  CHECK(newer.is_news);
}

TEST_CASE("only those that hold something now must answer", "[newer_ring]") {
  auto answers = all_answers();
  answers.pop_back();
  CHECK(find_newer_ring(checkpoint(), answers).silent == Slots{2});
  // Its disk was lost: an empty store in its place does.
  answers.push_back({home(2), {}});
  CHECK(find_newer_ring(checkpoint(), answers).silent.empty());
  // Another one has taken its place.
  answers.pop_back();
  answers[1].ring.addresses = {home(0), home(1), "", home(3)};
  answers[1].ring.lists = {list_of(0, 70, {0, 1}), list_of(1, 71, {1, 3}), list_of(2, 72, {3, 0})};
  NewerRing newer = find_newer_ring(checkpoint(), answers);
  CHECK(newer.silent == Slots{3});
  CHECK(newer.news.addresses == answers[1].ring.addresses);
  RingAnswer heir = answers[1];
  heir.address = home(3);
  heir.ring.slot = 3;
  heir.ring.confirmed_generation = born(3);
  heir.ring.confirmed_term = 69;
  answers.push_back(heir);
  newer = find_newer_ring(checkpoint(), answers);
  CHECK(newer.silent.empty());
  REQUIRE(newer.news.stores.size() == 1);
  CHECK(newer.news.stores[0].slot == 3);
  CHECK(newer.news.stores[0].generation == born(3));
  CHECK(newer.news.stores[0].confirmed_term == 69);
}

TEST_CASE("empty dataservers alone do not answer for those that had the blocks", "[newer_ring]") {
  std::vector<RingAnswer> answers = {{home(0), {}}, {home(1), {}}, {home(2), {}}};
  CHECK(find_newer_ring(checkpoint(), answers).silent == Slots{0, 1, 2});
  answers[1] = answer_of(1);
  CHECK(find_newer_ring(checkpoint(), answers).silent.empty());
}

TEST_CASE("a dataserver is where it answers, whatever others were told", "[newer_ring]") {
  auto answers = all_answers();
  answers[2].address = "new:2222";
  const std::vector<std::string> expected = {home(0), home(1), "new:2222"};
  CHECK(find_newer_ring(checkpoint(), answers).news.addresses == expected);
}

TEST_CASE("a dataserver that has moved and lost its disk is awaited where it was last", "[newer_ring]") {
  auto answers = all_answers();
  answers.pop_back();
  answers[1].ring.addresses[2] = "new:2222";
  answers[1].ring.durable_index = 9;
  const NewerRing newer = find_newer_ring(checkpoint(), answers);
  CHECK(newer.silent == Slots{2});
  CHECK(newer.news.addresses == std::vector<std::string>{home(0), home(1), "new:2222"});
  answers.push_back({"new:2222", {}});
  CHECK(find_newer_ring(checkpoint(), answers).silent.empty());
}

TEST_CASE("who has left stays away, also if some were not told", "[newer_ring]") {
  auto answers = all_answers();
  answers[0].ring.lists = {list_of(1, 70, {1, 0}), list_of(2, 71, {0, 1})};
  answers[0].ring.addresses[2] = "";
  CHECK(find_newer_ring(checkpoint(), answers).news.addresses == std::vector<std::string>{home(0), home(1), ""});
  CHECK(find_newer_ring(after_drain(), {answer_of(1), answer_of(2)}).news.addresses.empty());
}

TEST_CASE("who has left is back if an older checkpoint has given it blocks since", "[newer_ring]") {
  auto answers = all_answers();
  for (RingAnswer& answer : answers) answer.ring.lists = {list_of(1, 70, {1, 0}), list_of(2, 90, {0, 2})};
  const bool is_silent = GENERATE(false, true);
  if (is_silent) answers.pop_back();
  const NewerRing newer = find_newer_ring(after_drain(), answers);
  CHECK(newer.news.addresses == std::vector<std::string>{home(0), home(1), home(2)});
  CHECK(newer.present.contains(2) == !is_silent);
  CHECK(newer.silent.contains(2) == is_silent);
}

TEST_CASE("the store with the highest confirmed term is the slot's", "[newer_ring]") {
  const auto stores = [](std::uint64_t term, const Generation& generation) {
    RingAnswer answer = answer_of(1);
    answer.ring.confirmed_term = term;
    answer.ring.confirmed_generation = generation;
    return find_newer_ring(checkpoint(), {answer_of(0), answer, answer_of(2)}).news.stores;
  };
  const Generation other{77, 77};
  CHECK(stores(5, born(1)).empty());
  CHECK(stores(4, other).empty());
  CHECK(stores(0, other).empty());
  REQUIRE(stores(6, other).size() == 1);
  CHECK(stores(6, other)[0].generation == other);
  // An earlier version did not note which one it was.
  REQUIRE(stores(6, {}).size() == 1);
  CHECK(stores(6, {})[0].generation == born(1));
  CHECK(stores(5, {}).empty());
}

TEST_CASE("what was declared lost stays so", "[newer_ring]") {
  auto answers = all_answers();
  answers[1].ring.lost = {{Range{1}, 300}, {Range{99}, 300}};
  answers[2].ring.lost = {{Range{1}, 200}};
  const std::vector<LostRange> lost = find_newer_ring(checkpoint(), answers).news.lost;
  REQUIRE(lost.size() == 1);
  CHECK(lost[0].range == Range{1});
  CHECK(lost[0].inode_high == 300);
  RingState declared = checkpoint();
  declared.cluster.lost = lost;
  CHECK_FALSE(find_newer_ring(declared, answers).is_news);
}

TEST_CASE("a list that nobody heard of before other metadata led is undone, under a new number", "[newer_ring]") {
  constexpr std::uint64_t kUnheard = std::uint64_t{2} << kEpochShift | 7;
  HolderList unheard = list_of(0, kUnheard, {1, 2});
  auto answers = all_answers();
  for (RingAnswer& answer : answers) answer.ring.leader.epoch = 4;
  std::vector<Slot> expected{0, 1};
  SECTION("it moves a replica") {}
  SECTION("it ends the ring") { unheard.holders.clear(); }
  SECTION("it stays if one of its holders is away") {
    answers.pop_back();
    expected = {1, 2};
  }
  RingState ring = checkpoint();
  const auto take = [&ring](const HolderList& list) {
    HolderTable lists = *ring.lists;
    lists.update(list);
    ring.lists = std::make_shared<const HolderTable>(std::move(lists));
  };
  take(unheard);
  auto same_start = answers;
  for (RingAnswer& answer : same_start) answer.ring.leader.epoch = 2;
  CHECK_FALSE(find_newer_ring(ring, same_start).is_news);

  const std::vector<HolderList> news = find_newer_ring(ring, answers).news.lists;
  REQUIRE(news.size() == 1);
  CHECK(news[0].slots() == expected);
  CHECK(news[0].number >> kEpochShift == 5);
  take(news[0]);
  CHECK_FALSE(find_newer_ring(ring, answers).is_news);
}

}  // namespace mendfs::metaserver::ring_news_test
