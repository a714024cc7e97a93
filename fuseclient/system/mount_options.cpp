#include "fuseclient/system/mount_options.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"
#include "cli/quantities.h"

namespace mendfs::fuse {
namespace {

struct Switch {
  std::string_view word;
  bool MountOptions::*member;
  bool value;
};
constexpr std::array kSwitches = {
    Switch{"allow_other", &MountOptions::allow_other, true},
    Switch{"ro", &MountOptions::read_only, true},
    Switch{"rw", &MountOptions::read_only, false},
    Switch{"sync", &MountOptions::sync, true},
    Switch{"async", &MountOptions::sync, false},
    Switch{"dirsync", &MountOptions::dirsync, true},
    Switch{"noatime", &MountOptions::noatime, true},
    Switch{"atime", &MountOptions::noatime, false},
    Switch{"relatime", &MountOptions::noatime, false},
    Switch{"nonempty", &MountOptions::nonempty, true},
    Switch{"auto_cache", &MountOptions::auto_cache, true},
    Switch{"noauto_cache", &MountOptions::auto_cache, false},
    Switch{"audit", &MountOptions::audit, true},
    Switch{"noaudit", &MountOptions::audit, false},
    Switch{"wait", &MountOptions::wait, true},
 Switch{"resend", &MountOptions::resend, true},
 Switch{"noresend", &MountOptions::resend, false},
Switch{"clone", &MountOptions::clones, true},
    Switch{"noclone", &MountOptions::clones, false},
};
constexpr std::array<std::string_view, 6> kKernelFlags = {"dev", "nodev", "suid", "nosuid", "exec", "noexec"};
constexpr std::array<std::string_view, 2> kAlwaysSo = {"default_permissions", "defaults"};

Result<void> set_timeout(std::string_view value, MountOptions& options) {
  constexpr std::uint64_t kSecondsMax = 365ULL * 24 * 3600;
  const Result<std::uint64_t> seconds = cli::parse_duration_in(value, std::chrono::seconds(1));
  if (!seconds.ok() || *seconds > kSecondsMax) {
    return Error{
        ErrorCode::InvalidArgument,
        fmt::format("-o timeout={}: must be whole seconds, such as 30 or 5min, or 0 to wait for ever", value)};
  }
  options.timeout = std::chrono::seconds(*seconds);
  return {};
}

Result<void> set_metrics_port(std::string_view value, MountOptions& options) {
  const std::uint16_t port = number_of<std::uint16_t>(value).value_or(0);
  if (port == 0)
    return Error{ErrorCode::InvalidArgument, fmt::format("-o metrics={}: must be a port, 1 to 65535", value)};
  options.metrics_port = port;
  return {};
}

Result<void> set_thread_count(std::string_view value, MountOptions& options) {
  constexpr int kCountMax = 64;
  const int count = number_of<int>(value).value_or(0);
  if (count < 1 || count > kCountMax)
    return Error{ErrorCode::InvalidArgument, fmt::format("-o threads={}: must be a count, 1 to {}", value, kCountMax)};
  options.thread_count = count;
  return {};
}

/// As libfuse has it, a comma after a backslash belongs to the word.
std::string take_word(std::string_view& list) {
  std::string word;
  while (!list.empty() && list.front() != ',') {
    if (list.front() == '\\' && list.size() > 1) list.remove_prefix(1);
    word += list.front();
    list.remove_prefix(1);
  }
  if (!list.empty()) list.remove_prefix(1);
  return word;
}

std::string escaped(std::string_view value) {
  std::string text;
  for (const char letter : value) {
    if (letter == ',' || letter == '\\') text += '\\';
    text += letter;
  }
  return text;
}

Result<void> add_word(std::string_view word, MountOptions& options) {
  for (const Switch& known : kSwitches) {
    if (known.word == word) {
      options.*known.member = known.value;
      return {};
    }
  }
  if (std::ranges::contains(kAlwaysSo, word)) return {};
  if (std::ranges::contains(kKernelFlags, word)) {
    options.kernel_flags += fmt::format(",{}", word);
    return {};
  }
  if (word.starts_with("timeout=")) return set_timeout(word.substr(8), options);
  if (word.starts_with("metrics=")) return set_metrics_port(word.substr(8), options);
  if (word.starts_with("threads=")) return set_thread_count(word.substr(8), options);
  if (word.starts_with("subdir=") && word.size() > 7) {
    options.subdir = word.substr(7);
    return {};
  }
  if (word.starts_with("fsname=") && word.size() > 7) {
    options.fsname = word.substr(7);
    return {};
  }
  return Error{ErrorCode::InvalidArgument, fmt::format("-o {}: no such mount option; --help lists them", word)};
}

}  // namespace

Result<void> add_mount_options(std::string_view list, MountOptions& options) {
  while (!list.empty()) {
    const std::string word = take_word(list);
    if (!word.empty()) MENDFS_TRY_VOID(add_word(word, options));
  }
  return {};
}

std::string take_subdir(std::string_view source, MountOptions& options) {
  const std::size_t end = source.find(":/");
  if (end == std::string_view::npos) return std::string(source);
  options.subdir = source.substr(end + 1);
  std::string metaservers;
  for (std::string_view rest = source.substr(0, end); !rest.empty();) {
    const std::string one = take_word(rest);
    const bool is_port = one.find_first_not_of("0123456789") == std::string::npos;
    const bool has_port = is_port || (one.find(':') != std::string::npos && one.back() != ']');
    metaservers += fmt::format("{}{}{}", metaservers.empty() ? "" : ",", one, has_port ? "" : ":1111");
  }
  return metaservers;
}

std::string libfuse_options(const MountOptions& options) {
  std::string list = "default_permissions,subtype=mendfs,fsname=" + escaped(options.fsname);
  if (options.allow_other) list += ",allow_other";
  if (options.read_only) list += ",ro";
  if (options.sync) list += ",sync";
  if (options.dirsync) list += ",dirsync";
  if (options.noatime) list += ",noatime";
  return list + options.kernel_flags;
}

}  // namespace mendfs::fuse
