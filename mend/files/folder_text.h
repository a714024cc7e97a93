// Sums, quotas, the trash and versions, as people type and read them. Pure, but for the names of users and the time
// zone.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/meta/folder.h"
#include "rpc/value.h"

namespace mendfs::mend {

/// Parses "24h", "30m", "7d", "off" or "inherit" into a FolderSettings::trash. Other text fails with InvalidArgument.
Result<std::int64_t> parse_retention(std::string_view text);
/// Returns a text such as "24 hours", "90 seconds".
std::string time_span_text(std::int64_t nanoseconds);
/// Returns a text such as "2026-03-01 14:05:09".
std::string moment_text(std::int64_t nanoseconds);
/// Returns a text such as "512 B", "1.5 GiB".
std::string bytes_text(std::uint64_t size);
/// Returns the user's name on this machine, or else the number.
std::string user_name(std::uint32_t uid);
/// Returns "file", "directory", "symlink" or "other".
const char* kind_of_mode(std::uint32_t mode);
/// Returns "added", "removed" or "modified".
const char* change_text(protocol::PathChange::Kind kind);
/// Returns a text such as "3 files, 1 folder, 1.5 GiB".
std::string amount_text(const protocol::Amount& amount);

// These return whole lines. `path` is as the user has typed it.
std::string describe_settings(const protocol::FolderReply& reply);
std::string describe_trash(const std::string& path, const protocol::FolderReply& reply);
std::string describe_restore(const std::string& path, const protocol::FolderReply& reply, bool was_all,
                             const std::optional<std::string>& to = std::nullopt);
std::string describe_plan(const std::string& path, const protocol::FolderReply& reply);
std::string describe_versions(const std::string& path, const protocol::FolderReply& reply);

/// For --json: a number beyond 32 bits becomes a string, as in the answers of servers.
rpc::Value json_number(std::uint64_t number);

}  // namespace mendfs::mend
