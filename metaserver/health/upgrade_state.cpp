#include "metaserver/health/upgrade_state.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/common/level.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kParticipantsNamedMax = 10;

}  // namespace

std::string title_of(const Participant& one) {
  return fmt::format("the {} {}{}", one.kind, one.is_server() ? "at " : "", one.name);
}

std::string listing_of(std::vector<std::string> parts) {
  if (const std::size_t count = parts.size(); count > kParticipantsNamedMax) {
    parts.resize(kParticipantsNamedMax);
    parts.push_back(fmt::format("and {} more", count - kParticipantsNamedMax));
  }
  return fmt::format("{}", fmt::join(parts, "; "));
}

Level UpgradeState::next_level() const {
  const auto knows_more = [this](const Participant& one) { return one.release.newest > level; };
  return std::ranges::any_of(participants, knows_more) ? static_cast<Level>(level + 1) : level;
}

bool UpgradeState::is_under_way() const {
  const auto differs = [this](const Participant& one) {
    return one.answers && one.release != participants.front().release;
  };
  return next_level() > level || std::ranges::any_of(participants, differs);
}

std::string UpgradeState::why_to_wait() const {
  for (const Participant& one : participants) {
    if (!one.is_server()) continue;
    if (!one.answers)
      return fmt::format("{} does not answer{}", title_of(one), one.trouble.empty() ? "" : " (" + one.trouble + ")");
    if (const Result<void> fits = check_release(title_of(one), one.release, level); !fits) return fits.error().message;
    if (!one.is_ready) return title_of(one) + " is still catching up";
  }
  return "";
}

Result<void> UpgradeState::check_finish(bool is_forced) const {
  const Level next = next_level();
  std::vector<std::string> servers;
  std::vector<std::string> clients;
  for (const Participant& one : participants) {
    std::vector<std::string>& named = one.is_server() ? servers : clients;
    if (!one.answers)
      named.push_back(title_of(one) + " does not answer");
    else if (one.release.newest < next)
      named.push_back(fmt::format("{} runs {}", title_of(one),
                                  one.release.version.empty() ? "an older version" : one.release.version));
  }
  if (servers.empty() && (clients.empty() || is_forced)) return {};
  const char* advice =
      servers.empty()
          ? "Upgrade these mounts (mend upgrade mounts), and restart these gateways. A client that has just exited is "
            "listed for 10 s more. Or shut them out with --force, which loses the data that they have not written yet"
          : "Start these with the new version, or take them out of the filesystem";
  if (!is_forced) servers.insert(servers.end(), clients.begin(), clients.end());
  return Error{ErrorCode::Refused, fmt::format("not all are ready for format version {}: {}. {}", next,
                                               listing_of(std::move(servers)), advice)};
}

}  // namespace mendfs::metaserver
