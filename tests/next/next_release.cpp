// Linked into a program, this makes its next release: one that knows a further level, at which each struct has one more
// field (protocol/common/fields.h, kTrialField). With MENDFS_SKIP_A_RELEASE set, it is the release after that.
#include <cstdlib>

#include "base/release.h"

namespace {

[[gnu::constructor]] void become_next_release() {
  const bool skips = std::getenv("MENDFS_SKIP_A_RELEASE") != nullptr;
  mendfs::program_levels().newest = static_cast<mendfs::Level>(mendfs::kLevel + (skips ? 2 : 1));
}

}  // namespace
