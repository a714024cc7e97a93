#include "redis/server_facts.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>

#include "base/text.h"

namespace mendfs::redis {
namespace {

/// Of its memory, for the buffers of its connections and its log.
constexpr std::uint64_t kBuffersMin = 8u << 20;
constexpr std::uint64_t kBuffersPart = 16;
/// Keys, and the rest of each file's last chunk.
constexpr std::uint64_t kOverheadPart = 20;

/// INFO answers lines of "name:value".
std::string info_field(const Reply& info, const std::string& name) {
  const std::size_t line = info.text.find("\n" + name + ":");
  if (line == std::string::npos) return {};
  const std::size_t begin = line + name.size() + 2;
  return as_one_line(info.text.substr(begin, info.text.find('\r', begin) - begin));
}

std::uint64_t info_number(const Reply& info, const std::string& name) {
  return std::strtoull(info_field(info, name).c_str(), nullptr, 10);
}

/// False too if CONFIG is forbidden.
Result<bool> has_setting(Connection& redis, const std::string& name, const std::string& value) {
  const Result<Reply> setting = redis.call({"CONFIG", "GET", name});
  MENDFS_TRY_VOID(redis.usable());
  return setting && setting->elements.size() == 2 && setting->elements[1].text == value;
}

}  // namespace

Result<ServerFacts> check_server(Connection& redis, bool must_sync) {
  const auto refused = [&](const std::string& why) { return Error{ErrorCode::Refused, redis.name() + " " + why}; };
  MENDFS_TRY(const Reply info, redis.call({"INFO"}));
  if (info_field(info, "role") != "master" || info_field(info, "cluster_enabled") == "1")
    return refused("is a replica, or part of a cluster: name a Redis that stands alone");
  if (const std::string policy = info_field(info, "maxmemory_policy"); policy != "noeviction")
    return refused(
        fmt::format("evicts keys ({}), and blocks would be lost: set its maxmemory-policy to noeviction", policy));
  MENDFS_TRY(const bool always, has_setting(redis, "appendfsync", "always"));
  MENDFS_TRY(const bool during_rewrites, has_setting(redis, "no-appendfsync-on-rewrite", "no"));
  ServerFacts facts{info_field(info, "run_id"), info_field(info, "aof_enabled") == "1" && always && during_rewrites};
  if (must_sync && !facts.syncs_each_write)
    return refused(
        "does not sync each write: set appendonly yes, appendfsync always and no-appendfsync-on-rewrite no. Or pass "
        "--volatile, and each restart of Redis counts as a wiped disk");
  return facts;
}

Result<DiskSpace> space_of(Connection& redis) {
  MENDFS_TRY(const Reply info, redis.call({"INFO", "memory"}));
  std::uint64_t memory = info_number(info, "maxmemory");
  if (memory == 0) memory = info_number(info, "total_system_memory");
  memory -= std::min(memory, std::max(kBuffersMin, memory / kBuffersPart));
  const std::uint64_t used = info_number(info, "used_memory");
  const std::uint64_t free =
      memory - std::min(memory, used - std::min(used, info_number(info, "mem_not_counted_for_evict")));
  return DiskSpace{.total_bytes = memory - memory / kOverheadPart, .free_bytes = free - free / kOverheadPart, .id = 0};
}

}  // namespace mendfs::redis
