// What a census decides: when one is due, which numbers are dead, and what data is orphaned
// (docs/decisions/0033-census.md). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "metaserver/namespace/number_walk.h"
#include "metaserver/placement/plan_options.h"
#include "protocol/control/census.h"

namespace mendfs::metaserver {

struct CensusFacts {
  std::int64_t given_up = 0;  // numbers, since the last census
  bool is_quiet = false;      // none since the last look
  std::uint64_t inodes = 0;
  bool is_new_epoch = false;  // a restore may have come before it
  Duration since_last{};      // since this leader's last census, or its start
};
/// A census takes time for each inode. So it is due soon only when many have gone, compared with those that are left.
bool is_census_due(const CensusFacts& facts, const CensusOptions& options);

/// Returns whether there are so many orphans that a mistake is likelier than an accident. `inodes` and `bytes` are
/// those of the filesystem.
bool is_unusual(const OrphanCount& orphans, std::uint64_t inodes, std::uint64_t bytes, const CensusOptions& options);

/// What all holders have told of one page.
class PageFindings {
 public:
  explicit PageFindings(InodeNumber first) : deleted_(first), leading_(first) {}

  /// Fails with Malformed if the reply is not about this page.
  Result<void> add(const protocol::SurveyReply& reply);

  // These two require the answers of all holders, up to the end of the page. A number is dead if this metadata has
  // given it out or a dataserver knows it as deleted, and nothing uses it.
  NumberPage dead(const Numbers& numbers) const;
  std::vector<DataPlace> orphans() const;

 private:
  NumberPage deleted_;
  NumberPage leading_;
  std::map<InodeNumber, Layout> unknown_;
};

}  // namespace mendfs::metaserver
