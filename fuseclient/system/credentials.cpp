#include "fuseclient/system/credentials.h"

#include <fmt/core.h>
#include <linux/capability.h>

#include <algorithm>
#include <cstdint>
#include <sstream>
#include <utility>

#include "fuseclient/system/process.h"

namespace mendfs::fuse {
namespace {

/// The numbers on the line "NAME:" of /proc/TID/status.
std::vector<std::uint64_t> numbers_on_line(const std::string& status, const std::string& name, bool is_hex = false) {
  const std::string label = "\n" + name + ":";
  const std::size_t found = status.find(label);
  if (found == std::string::npos) return {};
  const std::size_t begin = found + label.size();
  std::istringstream line(status.substr(begin, status.find('\n', begin) - begin));
  if (is_hex) line >> std::hex;
  std::vector<std::uint64_t> numbers;
  for (std::uint64_t number = 0; line >> number;) numbers.push_back(number);
  return numbers;
}

/// Each line of a map has the first ID inside the namespace, the first ID as the reader sees it, and a count.
bool is_id_mapped(const std::string& map, std::uint64_t id) {
  std::istringstream lines(map);
  for (std::uint64_t inside = 0, outside = 0, count = 0; lines >> inside >> outside >> count;)
    if (id >= outside && id - outside < count) return true;
  return false;
}

}  // namespace

Credentials Credentials::of(const Caller& caller) {
  const auto read = [&](const char* file) {
    return read_text_file(fmt::format("/proc/{}/{}", caller.thread, file).c_str());
  };
  Texts texts{.status = read("status")};
  const std::string uid_map = read("uid_map");
  // A new namespace has an empty map until its creator fills it.
  if (uid_map != read_text_file("/proc/self/uid_map")) {
    texts.uid_map = uid_map + "\n";
    texts.gid_map = read("gid_map");
  }
  return {caller, std::move(texts)};
}

Credentials::Credentials(const Caller& caller, Texts texts) : groups_{caller.gid} {
  constexpr std::size_t kFilesystemUid = 3;  // after the real, the effective and the saved one
  const std::vector<std::uint64_t> uids = numbers_on_line(texts.status, "Uid");
  // The kernel's NFS server and io_uring act with borrowed credentials, which /proc does not show.
  if (uids.size() <= kFilesystemUid || uids[kFilesystemUid] != caller.uid) {
    has_capability_ = caller.uid == 0;
    return;
  }
  for (const std::uint64_t group : numbers_on_line(texts.status, "Groups"))
    groups_.push_back(static_cast<gid_t>(group));
  const std::vector<std::uint64_t> effective = numbers_on_line(texts.status, "CapEff", true);
  has_capability_ = !effective.empty() && (effective.front() >> CAP_FSETID & 1) != 0;
  uid_map_ = std::move(texts.uid_map);
  gid_map_ = std::move(texts.gid_map);
}

bool Credentials::is_in_group_or_capable(uid_t owner, gid_t group) const {
  if (has_fsetid() || std::ranges::contains(groups_, group)) return true;
  return has_capability_ && is_id_mapped(uid_map_, owner) && is_id_mapped(gid_map_, group);
}

}  // namespace mendfs::fuse
