// The storage settings of the unit fixtures. A test runs with the settings of `mend init`, and then again in the
// original layout, in which even a small file lies on every dataserver.
//
// A test that counts on the original layout says so before it creates its fixture:
//
//   const OriginalLayout original_layout;                     // in a TEST_CASE
//   TEST_CASE_METHOD(InOriginalLayout<Fixture>, "...")
#pragma once

#include <catch2/catch.hpp>
#include <chrono>
#include <cstdint>
#include <vector>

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

/// While this object lives, new fixtures have 512-byte blocks, two copies, round robin, the read audit and no trash.
class OriginalLayout {
 public:
  OriginalLayout() { ++count(); }
  ~OriginalLayout() { --count(); }
  OriginalLayout(const OriginalLayout&) = delete;
  OriginalLayout& operator=(const OriginalLayout&) = delete;

  static bool is_wanted() { return count() > 0; }

 private:
  static int& count() {
    static int living = 0;
    return living;
  }
};

template <class Fixture>
struct InOriginalLayout : private OriginalLayout, Fixture {};

/// A member of a fixture. It makes Catch2 run the test once for each layout, and names the layout in each failure.
/// Fixtures that live at the same time have the same layout.
class ChosenSettings : public TestSettings {
 public:
  /// Stripes and a read without the audit exist since format version 18.
  explicit ChosenSettings(std::uint32_t host_count, Level level = kLevel)
      : TestSettings(level >= 18 && is_turn_of_installed() ? installed_test_settings(host_count) : TestSettings{}) {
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

}  // namespace mendfs
