#include "metaserver/cluster/ring_creation.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "env/network.h"

namespace mendfs::metaserver {
namespace {

constexpr std::string_view kThisMachine = "127.0.0.1:";

/// As on a command line: the port alone for this machine.
std::string short_form(const std::string& address) {
  return address.starts_with(kThisMachine) ? address.substr(kThisMachine.size()) : address;
}

std::string line_of(const std::vector<std::string>& addresses) {
  std::string line;
  for (const std::string& address : addresses) line += " " + short_form(address);
  return line;
}

std::string dataserver_line(std::size_t index, const std::vector<std::string>& addresses) {
  return fmt::format("dataserver {}{}", index, line_of(addresses));
}

/// The order that the servers themselves give, if there is one.
std::optional<std::vector<std::string>> own_order(const std::vector<Candidate>& candidates) {
  std::vector<std::string> order(candidates.size());
  for (const Candidate& candidate : candidates) {
    const Slot index = candidate.identity->index;
    if (index >= order.size() || !order[index].empty()) return std::nullopt;
    order[index] = candidate.address;
  }
  return order;
}

Error refused_ring(std::string message) { return {ErrorCode::Refused, std::move(message)}; }

}  // namespace

Result<std::vector<std::string>> normalise_addresses(const std::vector<std::string>& addresses) {
  if (addresses.size() < 2)
    return Error{ErrorCode::InvalidArgument,
                 "a filesystem needs at least two dataservers, since every block is kept on two of them"};
  if (addresses.size() > kSlotCountMax)
    return Error{ErrorCode::InvalidArgument, fmt::format("{} dataservers are more than a filesystem can have ({})",
                                                         addresses.size(), kSlotCountMax)};
  std::vector<std::string> normal;
  std::set<std::string> seen;
  for (const std::string& text : addresses) {
    MENDFS_TRY(const Address address, parse_address(text));
    normal.push_back(to_string(address));
    if (!seen.insert(normal.back()).second)
      return Error{ErrorCode::InvalidArgument, fmt::format("dataserver {} is named twice", normal.back())};
  }
  return normal;
}

Result<void> check_candidates(const std::vector<Candidate>& candidates) {
  std::vector<std::string> addresses;
  std::string missing;
  for (const Candidate& candidate : candidates) {
    addresses.push_back(candidate.address);
    if (candidate.refusal) return *candidate.refusal;
    if (!candidate.identity) missing += (missing.empty() ? "" : ", ") + candidate.address;
  }
  for (const Candidate& candidate : candidates) {
    if (candidate.identity && !candidate.identity->blank)
      return refused_ring(
          fmt::format("dataserver {0} belongs to another filesystem (cluster {1}), and this metaserver is new. Keep "
                      "the dataserver's directory. Start the metaserver with its old directory, or, if that is lost, "
                      "type: mend checkpoint restore --from-dataservers {0}",
                      candidate.address, to_string(candidate.identity->cluster)));
  }
  if (!missing.empty())
    return Error{
        ErrorCode::Unavailable,
        fmt::format("no answer from dataserver {}: all dataservers must run to create the filesystem", missing)};
  // One that was started with --join takes any place.
  for (const Candidate& candidate : candidates) {
    if (candidate.identity->index != protocol::kAnySlot && candidate.identity->slot_count != candidates.size())
      return refused_ring(
          fmt::format("dataserver {} was started as one of {}, but this client names {}: every dataserver and the "
                      "first mount or gateway must name the same ports, as in:{}",
                      candidate.address, candidate.identity->slot_count, candidates.size(), line_of(addresses)));
  }
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    const Slot index = candidates[i].identity->index;
    if (index == i || index == protocol::kAnySlot) continue;
    const std::string difference =
        fmt::format("dataserver {} was started with index {}, but this client names it in place {}",
                    candidates[i].address, index, i);
    if (const auto order = own_order(candidates))
      return refused_ring(difference + "; name the dataservers in this order:" + line_of(*order));
    return refused_ring(difference + "; start it with: " + dataserver_line(i, addresses));
  }
  return {};
}

Result<void> compare_addresses(const std::vector<std::string>& ring, const std::vector<std::string>& named) {
  if (ring == named) return {};
  const auto [ours, theirs] = std::mismatch(ring.begin(), ring.end(), named.begin(), named.end());
  const auto slot = ours - ring.begin();
  std::string difference;
  if (ours == ring.end()) {
    difference = fmt::format("this filesystem has {} dataservers, but this client names {}", ring.size(), named.size());
  } else if (theirs == named.end()) {
    difference = fmt::format("dataserver {} of this filesystem, {}, is not named", slot, *ours);
  } else if (ours->empty()) {
    difference = fmt::format("dataserver {} of this filesystem has left for good, and was not at {}", slot, *theirs);
  } else {
    difference = fmt::format("dataserver {} of this filesystem is {}, not {}", slot, *ours, *theirs);
  }
  // This advice must suit both a mount and a gateway.
  return refused_ring(difference + "; name only the metaserver, which knows the dataservers");
}

}  // namespace mendfs::metaserver
