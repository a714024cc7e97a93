#include "metaserver/census/census_rules.h"

#include <algorithm>

namespace mendfs::metaserver {
namespace {

constexpr std::uint64_t kInodesForOneGivenUp = 8;
constexpr std::uint64_t kUsualOrphansOneIn = 100;

}  // namespace

bool is_census_due(const CensusFacts& facts, const CensusOptions& options) {
  if (facts.is_new_epoch && facts.since_last >= options.after_start) return true;
  if (facts.given_up <= 0) return false;
  const bool are_many =
      static_cast<std::uint64_t>(facts.given_up) >= std::max(options.many, facts.inodes / kInodesForOneGivenUp);
  if (!are_many) return facts.since_last >= options.every;
  return facts.is_quiet || facts.since_last >= options.every_if_many;
}

bool is_unusual(const OrphanCount& orphans, std::uint64_t inodes, std::uint64_t bytes, const CensusOptions& options) {
  return orphans.files > std::max(options.usual_files, inodes / kUsualOrphansOneIn) ||
         orphans.bytes > std::max(options.usual_bytes, bytes / kUsualOrphansOneIn);
}

Result<void> PageFindings::add(const protocol::SurveyReply& reply) {
  const auto fits = [&](const NumberPage& page) { return page.is_sound() && page.first() == deleted_.first(); };
  const auto is_here = [&](const DataPlace& place) { return NumberPage::first_of(place.number) == deleted_.first(); };
  if (!fits(reply.deleted) || !fits(reply.leading) || !std::ranges::all_of(reply.unknown, is_here))
    return Error{ErrorCode::Malformed, "a dataserver tells of other numbers than it was asked for"};
  deleted_.add(reply.deleted);
  leading_.add(reply.leading);
  for (const DataPlace& place : reply.unknown) unknown_.emplace(place.number, place.layout);
  return {};
}

/// What any holder knows as deleted is no orphan: another holder may have missed the deletion in a range that it has
/// left.
std::vector<DataPlace> PageFindings::orphans() const {
  std::vector<DataPlace> found;
  for (const auto& [number, layout] : unknown_)
    if (!deleted_.contains(number)) found.push_back({number, layout});
  return found;
}

NumberPage PageFindings::dead(const Numbers& numbers) const {
  const InodeNumber first = deleted_.first();
  NumberPage orphaned(first);
  for (const DataPlace& place : orphans()) orphaned.add(place.number);
  NumberPage dead = numbers.given_in_page_of(first);
  dead.add(deleted_);
  dead.remove(numbers.inodes.page_of(first));
  dead.remove(numbers.data.page_of(first));
  dead.remove(leading_);
  dead.remove(orphaned);
  return dead;
}

}  // namespace mendfs::metaserver
