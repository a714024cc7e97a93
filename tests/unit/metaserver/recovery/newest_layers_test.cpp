#include "metaserver/recovery/newest_layers.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver::newest_layers_test {

CutList cuts_of(const std::vector<Cut>& cuts) {
  CutList list;
  for (const Cut& cut : cuts) list.add(cut);
  return list;
}

/// The file 5 has the top 30, and 700 bytes of the layer 20, which sees 400 bytes of the layer 10.
struct ThreeLayers {
  ThreeLayers() {
    old.inode = 5;
    old.moved_data = 30;
    old.size = 9000;
    old.below = {{20, sealed, 700}, {10, sealed, 400}};
  }
  void merge(InodeNumber gone, InodeNumber into) { add_known(known, {gone, {}, true, {into, {}}}); }
  void cut(InodeNumber number, const std::vector<Cut>& cuts) { add_known(known, {number, cuts_of(cuts)}); }
  void tell(const protocol::FileRef& file) { add_known(known, {old.inode, {}, false, {}, file}); }
  NewestLayers find() {
    for (;;) {
      std::set<InodeNumber> missing;
      if (std::optional<NewestLayers> found = find_newest_layers(old, known, {100}, missing)) return *found;
      REQUIRE_FALSE(missing.empty());
      for (const InodeNumber number : missing) known.try_emplace(number);
    }
  }

  CutList sealed = cuts_of({{1, kEndless}});
  protocol::Attributes old;
  KnownRecords known;
};

TEST_CASE_METHOD(ThreeLayers, "what dataservers heard before the checkpoint changes no file", "[recovery]") {
  SECTION("of the same top") { tell({30, {}, {}, 0, {{20, sealed, kEndless}, {10, sealed, 400}}}); }
  SECTION("of a top that was merged away") { tell({40, {}, {}, 0, {{30, sealed, kEndless}}}); }
  const NewestLayers found = find();
  CHECK_FALSE(found.is_deleted);
  CHECK_FALSE(has_other_layers(old, found.file));
  CHECK(found.least_size == old.size);
}

TEST_CASE_METHOD(ThreeLayers, "a merge counts that only the metadata knows of", "[recovery]") {
  // The way back meets a top of the wrong way, which lies on layers that this metadata has merged.
  tell({200, {}, {}, 0, {{20, sealed, 700}, {10, sealed, 400}}});
  KnownRecords untold;
  add_known(untold, {10, {}, true, {20, {}}});
  add_known(known, untold.at(10));
  const NewestLayers found = find();
  REQUIRE(found.file.below.size() == 1);
  CHECK(found.file.below.front().number == 20);
}

TEST_CASE_METHOD(ThreeLayers, "a file keeps its own bytes if a newer top lies on bytes that are gone", "[recovery]") {
  tell({200, {}, {}, 0, {{7, sealed, kEndless}}});
  SECTION("they were migrated") { merge(7, 30); }
  SECTION("they were deleted") { add_known(known, {7, {}, true}); }
  const NewestLayers found = find();
  CHECK_FALSE(found.is_deleted);
  CHECK_FALSE(has_other_layers(old, found.file));
  add_known(known, {200, {}, true});
  CHECK(find().is_deleted);
}

TEST_CASE_METHOD(ThreeLayers, "a file keeps its own bytes if such a top was merged down", "[recovery]") {
  tell({201, {}, {}, 0, {{200, sealed, kEndless}, {7, sealed, kEndless}}});
  merge(201, 200);
  add_known(known, {7, {}, true});
  CHECK_FALSE(find().is_deleted);
  CHECK_FALSE(has_other_layers(old, find().file));
  add_known(known, {200, {}, true});
  CHECK(find().is_deleted);
}

TEST_CASE_METHOD(ThreeLayers, "a truncate counts although the merge before it is not recorded", "[recovery]") {
  cut(20, {{2, 700}, {3, kEndless}});
  CHECK(find().least_size == old.size);
  cut(20, {{4, 100}});
  CHECK(find().least_size == 100);
}

TEST_CASE_METHOD(ThreeLayers, "a top that the metadata has not given out is news", "[recovery]") {
  tell({200, {}, {}, 0, {{20, sealed, 700}}});
  CHECK(find().file.inode == 200);
}

TEST_CASE_METHOD(ThreeLayers, "a file is as long as its last truncate at least", "[recovery]") {
  cut(30, {{1, 100}, {2, 5000}});
  const NewestLayers found = find();
  CHECK(found.least_size == 5000);
  CHECK(found.file.below.at(0).limit == 100);
  CHECK(has_other_layers(old, found.file));
}

TEST_CASE_METHOD(ThreeLayers, "a cut that a restore has handed on to a new top is no later truncate", "[recovery]") {
  old.below = {{20, cuts_of({{6, kEndless}}), kEndless}};
  const CutList merged = cuts_of({{5, 700}, {6, kEndless}});
  cut(20, merged.cuts());
  const bool is_truncated = GENERATE(false, true);
  tell({200, {}, cuts_of({{5, 700}}), 0, {{20, merged, is_truncated ? 700 : kEndless}}});
  CHECK(find().least_size == (is_truncated ? 700 : old.size));
}

TEST_CASE_METHOD(ThreeLayers, "a merge just after the saved checkpoint does not shorten the way back", "[recovery]") {
  const bool is_truncated = GENERATE(false, true);
  const Cut last{5, is_truncated ? 600U : 700U};
  const CutList merged = cuts_of({last, {6, kEndless}});
  merge(30, 20);
  cut(20, merged.cuts());
  tell({200, {}, cuts_of({last}), 0, {{20, merged, kEndless}}});
  CHECK(find().least_size == (is_truncated ? 600 : old.size));
}

TEST_CASE_METHOD(ThreeLayers, "a cut that a top was born with hides nothing below it", "[recovery]") {
  cut(30, {{1, 100}});
  tell({30, {}, cuts_of({{1, 100}}), 0, old.below});
  CHECK(find().file.below.at(0).limit == 700);
}

TEST_CASE_METHOD(ThreeLayers, "layers are followed through merges in both directions", "[recovery]") {
  std::vector<Layer> expected;
  SECTION("down") {
    merge(20, 10);
    cut(10, {{2, 400}, {3, kEndless}});
    expected = {{10, cuts_of({{2, 400}, {3, kEndless}}), 700}};
  }
  SECTION("up") {
    merge(10, 20);
    expected = {{20, sealed, 700}};
  }
  SECTION("up into the top") {
    merge(20, 30);
    expected = {{10, sealed, 400}};
  }
  SECTION("down and then up") {
    merge(20, 10);
    merge(10, 30);
  }
  const NewestLayers found = find();
  CHECK(found.file.inode == 30);
  CHECK(found.file.below == expected);
}

TEST_CASE_METHOD(ThreeLayers, "a file is deleted with a layer that it sees, and with no other", "[recovery]") {
  add_known(known, {10, {}, true});
  CHECK(find().is_deleted);
  cut(30, {{1, 0}});
  CHECK_FALSE(find().is_deleted);
}

TEST_CASE_METHOD(ThreeLayers, "a layer between two that were merged needs no record of its own", "[recovery]") {
  const InodeNumber survivor = GENERATE(10u, 30u);
  merge(40 - survivor, survivor);
  const NewestLayers found = find();
  CHECK(found.file.inode == survivor);
  CHECK(found.file.below.empty());
}

}  // namespace mendfs::metaserver::newest_layers_test
