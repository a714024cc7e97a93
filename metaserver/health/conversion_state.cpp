#include "metaserver/health/conversion_state.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

void add_obstacle(std::vector<std::string>& obstacles, std::vector<std::string> names, std::string_view advice) {
  if (!names.empty()) obstacles.push_back(fmt::format("{}. {}", listing_of(std::move(names)), advice));
}

}  // namespace

std::string ConversionState::waits_for(const ConversionWaiver& waiver) const {
  if (is_any_dataserver_converted) return "";
  std::vector<std::string> old_servers;
  std::vector<std::string> missing_servers;
  for (const Participant& server : servers) {
    if (server.answers && server.release.newest < kPromisedLevel)
      old_servers.push_back(title_of(server) + " still runs an earlier version");
    else if (!server.answers && !waiver.servers.contains(server.name))
      missing_servers.push_back(fmt::format("{} does not answer ({})", title_of(server), server.trouble));
  }
  std::vector<std::string> old_writers;
  old_writers.reserve(writers.size());
  for (const Participant& writer : writers)
    old_writers.push_back(fmt::format("a {} of the earlier version on {} may have unsent writes", writer.kind,
                                      writer.name.substr(0, writer.name.find(':'))));

  std::vector<std::string> obstacles;
  add_obstacle(obstacles, std::move(old_servers), "Install the new version there, and restart the servers");
  add_obstacle(obstacles, std::move(missing_servers),
               "Start these servers with the new version, or give them up with `mend upgrade finish "
               "--without-missing`");
  if (!waiver.loses_unsent_writes)
    add_obstacle(obstacles, std::move(old_writers),
                 "To save those writes, start the earlier version of all servers again, and unmount. To lose them, "
                 "type `mend upgrade finish --force`");
  if (is_restore_unaccepted)
    obstacles.emplace_back("the last restore is not accepted. Type `mend checkpoint accept`, or undo the restore");
  if (obstacles.empty()) return "";
  return fmt::format("the conversion to format version {} waits: {}", oldest_level(), fmt::join(obstacles, ". Also, "));
}

bool ClientSilence::is_proof(const std::vector<Participant>& servers, Time now) {
  const auto is_deaf = [](const Participant& server) {
    return server.kind == "metaserver" && server.release.newest < kPromisedLevel;
  };
  // A running mount may be calling only the metaserver that is missing, so its silence proves nothing then.
  if (!listening_since_ || std::ranges::any_of(servers, is_deaf)) listening_since_ = now;
  return now >= *listening_since_ + timing::kSessionLease;
}

}  // namespace mendfs::metaserver
