#include "redis/server_facts.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>

#include "base/text.h"

namespace mendfs::redis {
namespace {

/// This part of the memory of Redis is left for the buffers of its connections and its log.
constexpr std::uint64_t kBuffersMin = 8u << 20;
constexpr std::uint64_t kBuffersPart = 16;
/// This part is left for keys, and for the unused rest of each file's last chunk.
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

/// The field is "calls=3,usec=...", and missing before the first call.
std::uint64_t calls_of(const Reply& statistics, const std::string& command) {
  const std::string field = info_field(statistics, "cmdstat_" + command);
  return std::strtoull(field.substr(field.find('=') + 1).c_str(), nullptr, 10);
}

/// Also returns false if CONFIG is forbidden.
Result<bool> always_syncs(Connection& redis) {
  const Result<std::vector<Reply>> settings =
      redis.call_all({{"CONFIG", "GET", "appendfsync"}, {"CONFIG", "GET", "no-appendfsync-on-rewrite"}});
  MENDFS_TRY_VOID(redis.usable());
  const auto is = [](const Reply& setting, std::string_view value) {
    return setting.elements.size() == 2 && setting.elements[1].text == value;
  };
  return settings && is(settings->front(), "always") && is(settings->back(), "no");
}

}  // namespace

Result<ServerFacts> check_server(Connection& redis, bool must_sync) {
  const auto refused = [&](const std::string& why) { return Error{ErrorCode::Refused, redis.name() + " " + why}; };
  const std::vector<Command> questions{Command(1, "INFO"), {"INFO", "commandstats"}};
  MENDFS_TRY(const std::vector<Reply> answers, redis.call_all(questions));
  const Reply& info = answers.front();
  if (info_field(info, "role") != "master" || info_field(info, "cluster_enabled") == "1")
    return refused("is a replica, or part of a cluster: name a Redis that stands alone");
  if (const std::string policy = info_field(info, "maxmemory_policy"); policy != "noeviction")
    return refused(
        fmt::format("evicts keys ({}), and blocks would be lost: set its maxmemory-policy to noeviction", policy));
  ServerFacts facts{.run_id = info_field(info, "run_id"),
                    .is_rewriting = info_number(info, "aof_rewrite_in_progress") != 0,
                    .will_rewrite = info_number(info, "aof_rewrite_scheduled") != 0,
                    .rewrites = info_number(info, "aof_rewrites"),
                    .settings_changed = calls_of(answers.back(), "config|set"),
                    .evicted_keys = info_number(info, "evicted_keys")};
  if (info_number(info, "aof_enabled") != 0) {
    MENDFS_TRY(facts.syncs_each_write, always_syncs(redis));
  }
  if (must_sync && !facts.syncs_each_write)
    return refused(
        "does not sync each write: set appendonly yes, appendfsync always and no-appendfsync-on-rewrite no. Or pass "
        "--volatile, and each restart of Redis counts as a wiped disk");
  return facts;
}

Result<void> check_meanwhile(const Connection& redis, const ServerFacts& before, const ServerFacts& now,
                             bool must_sync) {
  if (now.evicted_keys > before.evicted_keys)
    return Error{ErrorCode::Refused, redis.name() +
                                         " has evicted keys: leave its maxmemory-policy at noeviction, start the "
                                         "dataserver, and run mend scrub"};
  // Switching the file off ends a rewrite, so one that goes on is not the first.
  const bool is_new =
      now.will_rewrite || (now.is_rewriting && (!before.is_rewriting || now.rewrites != before.rewrites));
  if (must_sync && is_new && now.settings_changed != before.settings_changed)
    return Error{ErrorCode::Refused, redis.name() +
                                         " writes its append-only file anew after a change of its settings, and may "
                                         "sync nothing meanwhile: start the dataserver again, it waits for that"};
  return {};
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
