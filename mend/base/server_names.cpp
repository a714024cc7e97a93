#include "mend/base/server_names.h"

#include <fmt/format.h>

#include <algorithm>

namespace mendfs::mend {
namespace {

using SlotSet = std::set<std::uint64_t>;

Error bad_name(std::string message) { return {ErrorCode::InvalidArgument, std::move(message)}; }

Error ambiguous(const std::string& name, const char* kind, const SlotSet& of_kind, const SlotSet& others) {
  return bad_name(
      fmt::format("{} is the {} of dataserver {}, but also stands for dataserver {}: name each by its address "
                  "(mend server list)",
                  name, kind, fmt::join(of_kind, ", "), fmt::join(others, ", ")));
}

Result<SlotSet> slots_named(const std::vector<answers::Dataserver>& slots, const std::string& name) {
  SlotSet by_rack;
  SlotSet by_host;
  SlotSet otherwise;
  std::set<std::string> namesakes;  // machines with this host name, which the metaserver calls NAME/MACHINE
  for (const answers::Dataserver& slot : slots) {
    const std::uint64_t id = slot.slot;
    const std::string& address = slot.address;
    const std::string& host = slot.host;
    if (!name.empty() && slot.rack == name) by_rack.insert(id);
    if (!host.empty() && host == name) by_host.insert(id);
    if (host.starts_with(name + "/")) namesakes.insert(host);
    if (name == std::to_string(id) || name == address || address.starts_with(name + ":")) otherwise.insert(id);
  }
  if (by_host.empty() && namesakes.size() > 1)
    return bad_name(
        fmt::format("{} hosts are called {}: name one of {}", namesakes.size(), name, fmt::join(namesakes, ", ")));
  if (!by_host.empty() && !std::ranges::includes(by_host, otherwise))
    return ambiguous(name, "host", by_host, otherwise);
  const SlotSet& smaller = by_host.empty() ? otherwise : by_host;
  if (!by_rack.empty() && !smaller.empty() && by_rack != smaller) return ambiguous(name, "rack", by_rack, smaller);
  if (!smaller.empty()) return smaller;
  if (!by_rack.empty()) return by_rack;
  const bool is_number = !name.empty() && name.find_first_not_of("0123456789") == std::string::npos;
  return Error{is_number ? ErrorCode::NotFound : ErrorCode::InvalidArgument,
               fmt::format("there is no dataserver, host or rack {}: mend status shows all", name)};
}

}  // namespace

Result<SlotSet> find_servers(const answers::ClusterStatus& status, const std::vector<std::string>& names) {
  SlotSet found;
  for (const std::string& name : names) {
    MENDFS_TRY(const SlotSet meant, slots_named(status.slots, name));
    if (std::ranges::includes(found, meant)) return bad_name(fmt::format("dataserver {} is named twice", name));
    found.insert(meant.begin(), meant.end());
  }
  return found;
}

std::string host_suffix(const std::string& host, std::uint64_t host_count) {
  return host.empty() || host_count < 2 ? "" : fmt::format(" (host {})", host);
}

}  // namespace mendfs::mend
