// The value of each limit that a command applies, at each level. The value of a released level never changes:
// this release replays that level's logs, or applies the same log as that release during an upgrade.
#include "metaserver/namespace/records/limits.h"

#include <catch2/catch.hpp>
#include <fstream>
#include <iterator>
#include <map>
#include <set>
#include <sstream>
#include <string>

#include "base/name_size.h"
#include "metaserver/namespace/records/command.h"
#include "metaserver/namespace/records/ring_record.h"

namespace mendfs::metaserver::limits_test {
namespace {

using namespace std::chrono_literals;

/// `kept` has each value with the level from which it holds.
template <class Value>
bool is_as_kept(Value (*limit)(), const std::map<int, Value>& kept) {
  for (Level level = kFirstNamedLevel; level <= kLevel; ++level) {
    const AtLevel at(level);
    const auto next = kept.upper_bound(level);
    if (next != kept.begin() && limit() != std::prev(next)->second) return false;
  }
  return true;
}

struct KeptLimits {
  template <class Value>
  void check(const std::string& name, Value (*limit)(), const std::map<int, Value>& kept) {
    checked.insert(name);
    INFO(name << " has changed, so old and new metaservers would apply one command in two ways. Do not change its "
                 "value in this test. Make the limit a function of level_in_use() that keeps the old value at "
                 "released levels, and add {level, value} here. See docs/internals/contributing.md, 'Raise a limit'.");
    CHECK(is_as_kept(limit, kept));
  }

  /// The constants of a header that check() has not seen.
  std::set<std::string> unchecked_in(std::istream&& header) const {
    REQUIRE(header.good());
    std::set<std::string> names;
    for (std::string before, word; header >> word; before = word)
      if (word == "=" && before.starts_with('k') && !checked.contains(before)) names.insert(before);
    return names;
  }

  std::set<std::string> checked;
};

}  // namespace

// clang-format off
#define CHECK_LIMIT(limit, ...) check(#limit, +[] { return (limit); }, {__VA_ARGS__})
// clang-format on

TEST_CASE_METHOD(KeptLimits, "each limit of the namespace has the value that it had at each level", "[formats]") {
  CHECK_LIMIT(kRepliesPerSession, {17, 1024});
  CHECK_LIMIT(kSessionCountMax, {17, 4096});
  CHECK_LIMIT(kClientNameSizeMax, {17, 1024});
  CHECK_LIMIT(kFenceCountMax, {17, 4096});
  CHECK_LIMIT(kXattrCountMax, {17, 256});
  CHECK_LIMIT(kXattrBytesMax, {17, 131'072});
  CHECK_LIMIT(kXattrNameSizeMax, {17, 255});
  CHECK_LIMIT(kCutCountMax, {17, 256});
  CHECK_LIMIT(kDirectoryDepthMax, {17, 16'777'216});
  CHECK_LIMIT(kTrashedPerNameMax, {17, 10});
  CHECK_LIMIT(kSnapshotsPerFolderMax, {17, 256});
  CHECK_LIMIT(kSnapshotCountMax, {17, 65'536});
  CHECK_LIMIT(kSavedFreedAtOnce, {17, 256});
  CHECK_LIMIT(kVersionEvery, {17, 1min});
  CHECK_LIMIT(kReplacedKeptFor, {17, 24h});
  CHECK_LIMIT(kNamesBesideMax, {17, 1000});
  CHECK_LIMIT(kTrashClientSizeMax, {17, 255});
  CHECK_LIMIT(kTrashHeldFor, {17, 24h});
  CHECK_LIMIT(kMergesPausedFor, {17, 24h});
  CHECK_LIMIT(kRestBeforeMerge, {17, 10s});
  CHECK_LIMIT(kEarlyExpiryLasts, {17, 1min});
  CHECK_LIMIT(kEarlyExpiriesKept, {17, 20});
  CHECK_LIMIT(kOrphanEventLasts, {17, 1min});
  CHECK_LIMIT(kOrphanEventsKept, {17, 20});
  CHECK_LIMIT(kUserCountMax, {17, 2000});
  CHECK_LIMIT(kUserNameSizeMax, {17, 64});
  CHECK_LIMIT(kUserGroupCountMax, {17, 32});
  CHECK_LIMIT(kHomeSizeMax, {17, 1024});
  CHECK_LIMIT(kAccessKeySizeMin, {18, 3});
  CHECK_LIMIT(kSecretKeySizeMin, {18, 8});
  CHECK_LIMIT(kOldUserKeySizeMin, {17, 16});
  CHECK_LIMIT(kUserKeySizeMax, {17, 128});
  CHECK_LIMIT(kUserBucketCountMax, {18, 32});
  CHECK_LIMIT(kUserBucketsSizeMax, {18, 512});
  CHECK_LIMIT(kShareCountMax, {18, 1000});
  CHECK_LIMIT(kSharedPathSizeMax, {18, 1024});

  INFO("A new limit needs a line in this test, with the level from which commands apply it.");
  CHECK(unchecked_in(std::ifstream(MENDFS_FORMATS "/../../metaserver/namespace/records/limits.h")) ==
        std::set<std::string>());
}

TEST_CASE_METHOD(KeptLimits, "each other limit that commands apply has the value that it had at each level",
                 "[formats]") {
  CHECK_LIMIT(kNameSizeMax, {17, 255});
  CHECK_LIMIT(kFileSizeMax, {17, 0x7fff'ffff'ffff'f000});
  CHECK_LIMIT(kBlockSizeMin, {17, 512});
  CHECK_LIMIT(kBlockSizeMax, {17, 1'048'576});
  CHECK_LIMIT(kStripeSizeMax, {17, 67'108'864});
  CHECK_LIMIT(kSlotCountMax, {17, 256});
  CHECK_LIMIT(FormerAddresses::kCountMax, {17, 64});
  CHECK_LIMIT(protocol::kLinkCountMax, {17, 65'000});
  CHECK_LIMIT(protocol::kSymlinkSizeMax, {17, 4095});
  CHECK_LIMIT(protocol::kXattrValueSizeMax, {17, 65'536});
  CHECK_LIMIT(protocol::kLayerCountMax, {17, 32});
  CHECK_LIMIT(protocol::kLocksPerFileMax, {17, 4096});
  CHECK_LIMIT(protocol::kLocksPerMountMax, {17, 8192});
  CHECK_LIMIT(protocol::kUnmarkCountMax, {17, 256});
  CHECK_LIMIT(protocol::ReportManyRequest::kCountMax, {17, 256});
  CHECK_LIMIT(protocol::RecordReadsRequest::kCountMax, {17, 256});
  CHECK_LIMIT(protocol::Schedule::kCountMax, {17, 200});
  CHECK_LIMIT(Duration(protocol::FolderSettings::kTrashMax), {17, 3650 * 24h});
}

TEST_CASE_METHOD(KeptLimits, "a limit is noticed if it is new, or raised without a level", "[formats]") {
  const auto raised_at_once = +[] { return 20; };
  const auto raised_with_level = +[] { return level_in_use() >= 18 ? 20 : 10; };
  CHECK_FALSE(is_as_kept(raised_at_once, {{17, 10}, {18, 20}}));
  CHECK_FALSE(is_as_kept(raised_with_level, {{17, 10}}));
  CHECK(is_as_kept(raised_with_level, {{17, 10}, {18, 20}}));
  CHECK(unchecked_in(std::istringstream("constexpr int kNewMax = 1;")).contains("kNewMax"));
}

}  // namespace mendfs::metaserver::limits_test
