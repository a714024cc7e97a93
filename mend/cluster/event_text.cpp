#include "mend/cluster/event_text.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <ctime>

#include "mend/base/answer.h"
#include "mend/files/folder_text.h"

namespace mendfs::mend {
namespace {

std::string time_of(std::uint64_t found_ns) {
  const std::uint64_t milliseconds = found_ns / 1'000'000;
  const auto seconds = static_cast<std::time_t>(milliseconds / 1000);
  return fmt::format("{:%Y-%m-%d %H:%M:%S}.{:03}", fmt::localtime(seconds), milliseconds % 1000);
}

std::string finder_of_event(const NamedDamage& event) {
  const std::string& how = event.found_by;
  if (how != "read") return how == "scrub" ? "the scrub" : "a " + how;
  const std::string client = event.client.value_or("");
  return client.empty() ? "a read" : "a read of " + client;
}

std::string file_of_event(const NamedDamage& event) {
  const std::string path = event.owner.path.value_or("");
  if (path.empty()) return fmt::format("a file that was deleted or not found (inode {})", event.place.inode);
  const std::string kept_in = event.owner.kept_in.value_or("");
  if (kept_in == "past") return "an earlier state of " + path;
  return kept_in == "trash" ? path + " in the trash" : path;
}

std::string outcome_of(const NamedDamage& event) {
  if (!event.mended) return "not repaired: no other copy was available";
  return fmt::format("repaired from dataserver {} in {:.1f} ms", event.source.value_or(0), event.seconds * 1000);
}

std::string describe_event(const answers::TrashEvent& event) {
  if (event.what == "orphans")
    return fmt::format("{} garbage collection {}\n", time_of(event.found_ns),
                       orphans_text(event.files, event.bytes, event.held.value_or(false)));
  const std::string why =
      event.server ? fmt::format("dataserver {} needed the space", *event.server) : "the trash had too many items";
  return fmt::format("{} {} purged from the trash early ({}): {}\n", time_of(event.found_ns),
                     count_of(event.files, "file was", "files were"), bytes_text(event.bytes), why);
}

std::string describe_event(const answers::MountEvent& event) {
  std::string what = "was " + event.what;
  if (event.what == answers::MountEvent::kRestarted)
    what += " because its worker process had died: see the mount's log";
  if (event.what == answers::MountEvent::kVanished)
    what = "exited without an unmount, or its machine is asleep or unreachable";
  return fmt::format("{} the mount {} {}\n", time_of(event.found_ns), event.mount, what);
}

std::string describe_event(const TokenEvent& event) {
  return fmt::format("{} {} at {} fetched the cluster key from dataserver {}, with the token {}\n",
                     time_of(event.found_ns), event.host, event.peer, event.server, event.token);
}

std::string describe_event(const NamedDamage& event) {
  if (event.what == "emptied")
    return fmt::format("{} dataserver {} started with an empty store, and is being rebuilt from the other copies\n",
                       time_of(event.found_ns), event.server);
  const std::string file = file_of_event(event);
  const std::uint64_t count = event.place.blocks;
  const std::uint64_t first = event.place.first;
  const std::string blocks =
      count == 1 ? fmt::format("block {} was", first) : fmt::format("{} blocks from {} on were", count, first);
  return fmt::format("{} {}: {} {} on dataserver {}, found by {}, {}\n", time_of(event.found_ns), file, blocks,
                     event.what, event.server, finder_of_event(event), outcome_of(event));
}

}  // namespace

void EventLines::add(const NamedDamage& event) {
  lines_.emplace(event.found_ns, as_json_ ? print_line(json_of_answer(event)) : describe_event(for_terminal(event)));
}

void EventLines::add(const answers::TrashEvent& event) {
  lines_.emplace(event.found_ns, as_json_ ? print_line(json_of_answer(event)) : describe_event(event));
}

void EventLines::add(const answers::MountEvent& event) {
  lines_.emplace(event.found_ns, as_json_ ? print_line(json_of_answer(event)) : describe_event(for_terminal(event)));
}

void EventLines::add(const TokenEvent& event) {
  // Scripts get its time as a number, and that of the other events as a string.
  lines_.emplace(event.found_ns,
                 as_json_ ? print_line(to_json(rpc::to_value(event))) : describe_event(for_terminal(event)));
}

std::string EventLines::text() const {
  std::string all;
  for (const auto& [time, line] : lines_) all += line;
  return all;
}

std::string orphans_text(std::uint64_t files, std::uint64_t bytes, bool is_held) {
  return fmt::format("found {} ({}), data that belongs to no file. The trash keeps it {}: mend trash list /lost+found",
                     count_of(files, "orphan", "orphans"), bytes_text(bytes),
                     is_held ? "until you empty it, because the amount is unusually large" : "for a week");
}

}  // namespace mendfs::mend
