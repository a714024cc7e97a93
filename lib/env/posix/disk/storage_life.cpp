#include "env/posix/disk/storage_life.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <cstdint>
#include <fstream>
#include <iterator>
#include <sstream>

#include "env/posix/disk/btrfs.h"
#include "env/posix/system/file_descriptor.h"

namespace mendfs {
namespace {

namespace fs = std::filesystem;

/// Of the kernel's, newer than Debian 12's headers.
constexpr unsigned kUniqueMountId = 0x4000;
/// A filesystem in a file of a filesystem in a file of ...
constexpr int kDepthMax = 8;

std::string content_of(const fs::path& file) {
  std::ifstream stream(file);
  return {std::istreambuf_iterator<char>(stream), {}};
}

std::string first_line_of(const fs::path& file) {
  const std::string content = content_of(file);
  return content.substr(0, content.find('\n'));
}

std::string mount_id_of(int descriptor) {
  std::istringstream words(content_of(fmt::format("/proc/self/fdinfo/{}", descriptor)));
  std::string word;
  while (words >> word)
    if (word == "mnt_id:" && words >> word) return word;
  return {};
}

bool add_disks_below(int descriptor, DiskNumbers& disks, int depth);

bool add_disks_below(const std::string& path, DiskNumbers& disks, int depth) {
  const FileDescriptor descriptor(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  return descriptor.valid() && depth < kDepthMax && add_disks_below(descriptor.get(), disks, depth + 1);
}

bool add_disks_of_btrfs(const fs::path& state, DiskNumbers& disks) {
  std::error_code error;
  bool all = false;
  for (const fs::directory_entry& device : fs::directory_iterator(state / "devices", error)) {
    if (!add_disks(device.path(), disks)) return false;
    all = true;
  }
  return all;
}

bool add_disks_below(int descriptor, DiskNumbers& disks, int depth) {
  struct stat status {};
  if (::fstat(descriptor, &status) != 0) return false;
  const fs::path device = fmt::format("/sys/dev/block/{}:{}", major(status.st_dev), minor(status.st_dev));
  std::error_code error;
  if (fs::exists(device, error)) {
    // A file behind a loop device that cannot be seen from here takes the device with it.
    const std::string file = first_line_of(device / "loop" / "backing_file");
    if (!file.empty()) (void)add_disks_below(file, disks, depth);
    return add_disks(device, disks);
  }
  if (const fs::path state = btrfs_state(descriptor); !state.empty()) return add_disks_of_btrfs(state, disks);
  const std::string upper = upper_directory(content_of("/proc/self/mountinfo"), mount_id_of(descriptor));
  return !upper.empty() && add_disks_below(upper, disks, depth);
}

std::string unique_mount_of(int descriptor) {
  struct statx status {};
  if (::statx(descriptor, "", AT_EMPTY_PATH, kUniqueMountId, &status) != 0) return {};
  if ((status.stx_mask & kUniqueMountId) == 0) return {};
  return std::to_string(status.stx_mnt_id);
}

}  // namespace

std::string machine_boot_id() { return first_line_of("/proc/sys/kernel/random/boot_id"); }

std::string storage_life(int directory) {
  const std::string boot = machine_boot_id();
  if (boot.empty()) return {};
  DiskNumbers disks;
  if (add_disks_below(directory, disks, 0)) return fmt::format("{} disks {}", boot, fmt::join(disks, " "));
  const std::string mount = unique_mount_of(directory);
  return mount.empty() ? "" : fmt::format("{} mount {}", boot, mount);
}

bool add_disks(const fs::path& device, DiskNumbers& disks) {
  std::error_code error;
  fs::path disk = fs::canonical(device, error);
  if (error) return false;
  if (fs::exists(disk / "partition", error)) disk = disk.parent_path();
  std::uint64_t number = 0;
  if (!(std::ifstream(disk / "diskseq") >> number)) return false;
  if (!disks.insert(number).second) return true;
  // What dm and md put together.
  for (const fs::directory_entry& slave : fs::directory_iterator(disk / "slaves", error))
    if (!add_disks(slave.path(), disks)) return false;
  return true;
}

std::string upper_directory(std::string_view mountinfo, std::string_view mount_id) {
  std::istringstream lines{std::string(mountinfo)};
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with(fmt::format("{} ", mount_id))) continue;
    // The filesystem's own options are the last word.
    std::istringstream options(line.substr(line.rfind(' ') + 1));
    constexpr std::string_view kUpper = "upperdir=";
    for (std::string option; std::getline(options, option, ',');)
      if (option.starts_with(kUpper)) return option.substr(kUpper.size());
  }
  return {};
}

}  // namespace mendfs
