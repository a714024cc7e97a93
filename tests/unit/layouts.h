// The storage settings of the unit fixtures. A test runs with the settings of `mend init`, and then again in the
// original layout, in which even a small file lies on every dataserver.
//
// A test that counts on the original layout says so before it creates its fixture:
//
//   const OriginalLayout original_layout;                     // in a TEST_CASE
//   TEST_CASE_METHOD(InOriginalLayout<Fixture>, "...")
//
// A test that counts on only one of the original settings uses NoTrash, TwoCopies, ReadAudit or SmallBlocks instead.
#pragma once

#include <catch2/catch.hpp>
#include <chrono>
#include <cstdint>
#include <vector>

#include "base/release.h"
#include "block/types.h"
#include "mend/setup/cluster_steps.h"

namespace mendfs {

struct TestSettings {
  bool is_installed = false;
  std::uint32_t block_size = kBlockSizeDefault;
  std::uint32_t stripe_blocks = 1;
  std::uint32_t copy_count = kCopyCountDefault;
  std::uint32_t write_min = kCopyCountDefault;
  bool audit = true;
  std::chrono::hours trash{0};
};

/// Each dataserver of a fixture counts as a host.
inline TestSettings installed_test_settings(std::uint32_t host_count) {
  const bool is_protected = host_count >= mend::kProtectedCopies;
  return {.is_installed = true,
          .block_size = mend::kFirstBlockSize,
          .stripe_blocks = mend::kFirstStripeSize / mend::kFirstBlockSize,
          .copy_count = is_protected ? mend::kProtectedCopies : kCopyCountDefault,
          .write_min = is_protected ? mend::kProtectedWriteMin : kCopyCountDefault,
          .audit = mend::kFirstAudit,
          .trash = std::chrono::hours(mend::kProtectedTrashHours)};
}

/// While an object of this type lives, new fixtures deviate from the installed settings in the way that `Tag` names.
template <class Tag>
class Deviation {
 public:
  Deviation() { ++count(); }
  ~Deviation() { --count(); }
  Deviation(const Deviation&) = delete;
  Deviation& operator=(const Deviation&) = delete;

  static bool is_wanted() { return count() > 0; }

 private:
  static int& count() {
    static int living = 0;
    return living;
  }
};

/// The test runs only once: with 512-byte blocks, two copies, round robin, the read audit and no trash.
using OriginalLayout = Deviation<struct OriginalLayoutTag>;
// Each of these takes one setting from the original layout. The test still runs twice.
using NoTrash = Deviation<struct NoTrashTag>;
using TwoCopies = Deviation<struct TwoCopiesTag>;
using ReadAudit = Deviation<struct ReadAuditTag>;
using SmallBlocks = Deviation<struct SmallBlocksTag>;

template <class Fixture>
struct InOriginalLayout : private OriginalLayout, Fixture {};
template <class Fixture>
struct WithNoTrash : private NoTrash, Fixture {};
template <class Fixture>
struct WithTwoCopies : private TwoCopies, Fixture {};

/// A member of a fixture. It makes Catch2 run the test once for each layout, and names the layout in each failure.
/// Fixtures that live at the same time have the same layout.
class ChosenSettings : public TestSettings {
 public:
  explicit ChosenSettings(std::uint32_t host_count)
      : TestSettings(is_turn_of_installed() ? wanted(host_count) : TestSettings{}) {
    living().push_back(this);
  }
  ~ChosenSettings() { std::erase(living(), this); }
  ChosenSettings(const ChosenSettings&) = delete;
  ChosenSettings& operator=(const ChosenSettings&) = delete;

  /// Returns the settings of the running test's fixture, or the original layout if the test has no fixture.
  static TestSettings current() { return living().empty() ? TestSettings{} : TestSettings(*living().back()); }

 private:
  static std::vector<const TestSettings*>& living() {
    static std::vector<const TestSettings*> all;
    return all;
  }
  static TestSettings wanted(std::uint32_t host_count) {
    const TestSettings original;
    TestSettings settings = installed_test_settings(host_count);
    if (NoTrash::is_wanted()) settings.trash = original.trash;
    if (TwoCopies::is_wanted()) settings.copy_count = settings.write_min = original.copy_count;
    if (ReadAudit::is_wanted()) settings.audit = original.audit;
    if (SmallBlocks::is_wanted()) settings.block_size = original.block_size;
    return settings;
  }
  static bool is_turn_of_installed() {
    if (OriginalLayout::is_wanted()) return false;
    if (!living().empty()) return current().is_installed;
    const int turn = GENERATE(0, 1);
    return turn == 0;
  }

  Catch::ScopedMessage message_{Catch::MessageBuilder("INFO", CATCH_INTERNAL_LINEINFO, Catch::ResultWas::Info)
                                << (is_installed ? "with the installed settings" : "in the original layout")};
};

inline std::uint32_t test_block_size() { return ChosenSettings::current().block_size; }

/// Returns the layout of a file in the first stripe set, with the settings of the running test.
inline Layout test_layout(std::uint32_t slot_count) {
  const TestSettings settings = ChosenSettings::current();
  return {.ring = 1,
          .slot_count = slot_count,
          .block_size = settings.block_size,
          .copy_count = slot_count >= settings.copy_count ? settings.copy_count : kCopyCountDefault,
          .stripe_blocks = settings.stripe_blocks};
}

/// The tests of the dataserver number blocks as round robin does: with three columns, 0, 3 and 6 are the first blocks
/// of the first column. Returns the run that has the same place in a file of this layout.
inline BlockRun run_in(const Layout& layout, BlockIndex first, std::uint32_t count) {
  const Striping striping = layout.striping();
  return {striping.block_at(static_cast<std::uint32_t>(first % layout.slot_count), first / layout.slot_count), striping,
          count};
}

/// The same for a file with three columns and the settings of the running test.
inline BlockRun test_run(BlockIndex first, std::uint32_t count) { return run_in(test_layout(3), first, count); }
inline BlockIndex test_block(BlockIndex block) { return test_run(block, 1).first; }
/// Returns the offset in that file at which the block begins.
inline std::uint64_t test_offset(BlockIndex block) { return test_block(block) * test_block_size(); }

/// Returns how many whole blocks fit into `size` bytes.
inline std::uint32_t test_blocks_in(std::uint64_t size) { return static_cast<std::uint32_t>(size / test_block_size()); }

}  // namespace mendfs
