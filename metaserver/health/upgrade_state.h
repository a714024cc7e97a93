// How far an upgrade has come, and what may be done next (docs/operating/upgrade.md). Pure.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "base/release.h"

namespace mendfs::metaserver {

/// A server or a client of the filesystem.
struct Participant {
  std::string kind = {};  // "metaserver", "dataserver", "mount", "gateway" or "client"
  std::string name = {};  // the address of a server; what a client calls itself
  Release release = {};   // as it has told last
  bool answers = true;
  bool is_ready = true;  // it has found its place since it was started
  std::string trouble = {};

  bool is_server() const { return kind == "metaserver" || kind == "dataserver"; }
};

/// Returns a text such as "the dataserver at h1:2222".
std::string title_of(const Participant& one);
/// Joins the first ten parts with semicolons, and counts the others.
std::string listing_of(std::vector<std::string> parts);

struct UpgradeState {
  Level level = kPromisedLevel;  // the filesystem's
  std::vector<Participant> participants = {};

  /// Returns the level after `level` if any participant knows it, and otherwise `level`.
  Level next_level() const;
  /// Returns true if there is a next level, or not all run one version.
  bool is_under_way() const;
  /// Why no further host should be restarted now: a sentence without its full stop. Empty: the servers are no reason.
  std::string why_to_wait() const;
  /// Fails with Refused, and names those that keep the filesystem from its next level. With `is_forced`, clients do not
  /// count.
  Result<void> check_finish(bool is_forced) const;
};

}  // namespace mendfs::metaserver
