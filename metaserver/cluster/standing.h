// Whether a start of the metaserver may lead its ring, from what the dataservers answered (protocol/control/leader.h).
// Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "protocol/control/leader.h"

namespace mendfs::metaserver {

enum class Standing {
  Leads,      // every dataserver that answered obeys it, and these are at least half
  TooFew,     // fewer have answered
  Rival,      // another metaserver leads, and may be alive
  OldBackup,  // another one led last, which this metadata does not know, or it told of changes that are missing here
};

struct Poll {
  /// Of each dataserver that holds something; nothing where no answer came.
  std::vector<std::optional<protocol::LeadReply>> answers;

  Standing standing() const;
  std::size_t answer_count() const;
  std::size_t disobeying_count() const;
  /// The first that is obeyed in the caller's place.
  std::optional<protocol::Leader> other_leader() const;
};

}  // namespace mendfs::metaserver
