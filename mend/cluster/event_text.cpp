#include "mend/cluster/event_text.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>

#include "mend/base/answer.h"
#include "mend/files/folder_text.h"

namespace mendfs::mend {
namespace {

std::string time_of(const rpc::Struct& event) {
  const std::uint64_t milliseconds = number(event, "found_ns") / 1'000'000;
  const auto seconds = static_cast<std::time_t>(milliseconds / 1000);
  return fmt::format("{:%Y-%m-%d %H:%M:%S}.{:03}", fmt::localtime(seconds), milliseconds % 1000);
}

std::string finder_of_event(const rpc::Struct& event) {
  const std::string how = text(event, "found_by");
  if (how != "read") return how == "scrub" ? "the scrub" : "a " + how;
  const std::string client = text(event, "client");
  return client.empty() ? "a read" : "a read of " + client;
}

std::string file_of_event(const rpc::Struct& event) {
  const std::string path = text(event, "path");
  if (path.empty()) return fmt::format("inode {}", number(event, "inode"));
  const std::string kept_in = text(event, "kept_in");
  if (kept_in == "past") return "an earlier state of " + path;
  return kept_in == "trash" ? path + " in the trash" : path;
}

std::string outcome_of(const rpc::Struct& event) {
  if (!flag(event, "mended")) return "not mended: no other copy could be had";
  return fmt::format("mended from dataserver {} in {:.1f} ms", number(event, "source"), real(event, "seconds") * 1000);
}

std::string describe_early_expiry(const rpc::Struct& event) {
  const std::string why = event.contains("server")
                              ? fmt::format("dataserver {} needed the space", number(event, "server"))
                              : "it had too many names";
  return fmt::format("{} the trash expired {} early ({}): {}\n", time_of(event),
                     count_of(number(event, "files"), "file", "files"), bytes_text(number(event, "bytes")), why);
}

}  // namespace

std::vector<rpc::Struct> events_of(const rpc::Value& listed, std::uint64_t server) {
  std::vector<rpc::Struct> events = structs({{"events", listed}}, "events");
  for (rpc::Struct& event : events) event["server"] = server;
  return events;
}

void sort_events(std::vector<rpc::Struct>& events) {
  std::stable_sort(events.begin(), events.end(),
                   [](const auto& a, const auto& b) { return number(a, "found_ns") < number(b, "found_ns"); });
}

void add_names(rpc::Struct& event, const EventNames& names) {
  const auto path = names.paths.find(std::to_string(number(event, "inode")));
  if (path != names.paths.end()) event["path"] = path->second;
  const auto client = names.clients.find(text(event, "session"));
  if (client != names.clients.end()) event["client"] = client->second;
}

std::string orphans_text(std::uint64_t files, std::uint64_t bytes, bool is_held) {
  return fmt::format("found {} ({}), data that no file had. The trash keeps it {}: mend trash list /lost+found",
                     count_of(files, "orphan", "orphans"), bytes_text(bytes),
                     is_held ? "until you empty it, since that is unusually much" : "for a week");
}

std::string describe_event(const rpc::Struct& event) {
  if (text(event, "what") == "orphans")
    return fmt::format("{} a census {}\n", time_of(event),
                       orphans_text(number(event, "files"), number(event, "bytes"), flag(event, "held")));
  if (text(event, "what") == "expired early") return describe_early_expiry(event);
  if (text(event, "what") == "emptied")
    return fmt::format("{} dataserver {} started with an empty store, and is rebuilt from the other copies\n",
                       time_of(event), number(event, "server"));
  if (text(event, "what") == "token")
    return fmt::format("{} {} at {} fetched the key from dataserver {}, with the token {}\n", time_of(event),
                       text(event, "host"), text(event, "peer"), number(event, "server"), text(event, "token"));
  const std::string file = file_of_event(event);
  const std::uint64_t count = number(event, "blocks");
  const std::uint64_t first = number(event, "first");
  const std::string blocks =
      count == 1 ? fmt::format("block {} was", first) : fmt::format("{} blocks from {} on were", count, first);
  return fmt::format("{} {}: {} {} on dataserver {}, found by {}, {}\n", time_of(event), file, blocks,
                     text(event, "what"), number(event, "server"), finder_of_event(event), outcome_of(event));
}

}  // namespace mendfs::mend
