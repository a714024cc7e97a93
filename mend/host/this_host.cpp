#include "mend/host/this_host.h"

#include <fmt/format.h>
#include <pwd.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <utility>

#include "dataserver/store/format/store_folder.h"
#include "env/addresses.h"
#include "env/posix/system/place.h"
#include "env/posix/system/whole_file.h"

namespace mendfs::mend {
namespace {

using Path = std::filesystem::path;

constexpr const char* kUnitsFolder = "/etc/systemd/system";

/// The names are sorted. A new filesystem comes with lost+found, which does not count.
Result<std::vector<std::string>> names_in_folder(const std::string& folder) {
  std::vector<std::string> names;
  std::error_code error;
  constexpr std::size_t kCountMax = 1000;
  for (std::filesystem::directory_iterator entry(folder, error), last;
       !error && entry != last && names.size() < kCountMax; entry.increment(error))
    if (entry->path().filename() != "lost+found") names.push_back(entry->path().filename().string());
  if (error) return error_from_errno(error.value(), "cannot read " + folder);
  std::sort(names.begin(), names.end());
  return names;
}

std::uint64_t device_under(const std::string& path) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 ? status.st_dev : 0;
}

/// Returns a parent that the services' user cannot enter, or nothing. It does not judge folders with an ACL.
std::string closed_folder_above(const Path& folder) {
  const passwd* user = ::getpwnam(kServiceUser);
  for (Path above = folder.parent_path(); user != nullptr && above.has_relative_path(); above = above.parent_path()) {
    const std::optional<FileRights> rights = rights_of_file(above.string());
    if (!rights || !rights->acl.empty()) continue;
    const mode_t needed = rights->user == user->pw_uid ? S_IXUSR : rights->group == user->pw_gid ? S_IXGRP : S_IXOTH;
    if ((rights->mode & needed) == 0) return above.string();
  }
  return "";
}

Result<DiskFacts> look_at_disk(const std::string& named) {
  DiskFacts disk{.folder = full_path_of(named)};
  if (disk.folder.size() > 1 && disk.folder.ends_with('/')) disk.folder.pop_back();
  if (disk.folder.empty()) disk.folder = named;
  const Result<std::vector<std::string>> names = names_in_folder(disk.folder);
  if (names.code() == ErrorCode::NotFound || names.code() == ErrorCode::NotDirectory) {
    disk.state = DiskFacts::State::Missing;
    return disk;
  }
  if (!names.ok()) return names.error();
  if (!names->empty()) {
    const bool is_store = std::ranges::any_of(*names, [](const auto& name) { return name.starts_with("superblock."); });
    disk.state = is_store ? DiskFacts::State::HasStore : DiskFacts::State::HasFiles;
    disk.example = names->front();
  }
  if (disk.state == DiskFacts::State::HasStore) {
    const Result<std::optional<StoreFacts>> store = look_at_store(disk.folder);
    if (store.ok()) disk.store = *store;
    if (!store.ok()) disk.damage = store.error().message;
  }
  disk.closed_by = closed_folder_above(disk.folder);
  disk.device = device_under(disk.folder);
  return disk;
}

Result<std::string> read_up_to(const Path& file, std::size_t size_max) {
  std::ifstream input(file, std::ios::binary | std::ios::ate);
  if (!input) return error_from_errno(errno, "cannot read " + file.string());
  std::string content(std::min(static_cast<std::size_t>(input.tellg()), size_max), '\0');
  if (!input.seekg(0).read(content.data(), static_cast<std::streamsize>(content.size())))
    return Error{ErrorCode::Io, "cannot read " + file.string()};
  return content;
}

bool is_there(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

bool has_files(const std::string& folder) {
  const Result<std::vector<std::string>> names = names_in_folder(folder);
  return names.ok() && !names->empty();
}

void look_at_metastore(HostFacts& host) {
  host.metastore =
      full_path_of(Path(kStateFolder) / setting_in(host.file(kMetaserverSettings), "dir").value_or("metastore"));
  // A spare has a directory too, but no log.
  host.has_metadata = has_files(host.metastore + "/log") || is_there(host.metastore + "/restore");
  if (mount_point_of(host.metastore) == host.metastore) return;
  for (int number = 1; host.metastore_aside.empty() || is_there(host.metastore_aside); ++number)
    host.metastore_aside = fmt::format("{}.before-{}", host.metastore, number);
}

/// Returns a directory in which the package's services keep something, or an empty text.
std::string find_store(const HostFacts& host) {
  std::vector<std::string> places{host.metastore};
  if (const Result<std::vector<std::string>> names = names_in_folder(kStateFolder); names.ok())
    for (const std::string& name : *names)
      if (name.starts_with("datastore")) places.push_back(fmt::format("{}/{}", kStateFolder, name));
  for (const std::string& place : places)
    if (has_files(place)) return place;
  return "";
}

bool has_line_with(const char* file, std::string_view text) {
  std::ifstream table(file);
  for (std::string line; std::getline(table, line);)
    if (line.contains(text)) return true;
  return false;
}

/// The port does not matter. A program of that name is ours if a metaserver lies beside it.
bool is_gateway_running() {
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), last; !error && entry != last;
       entry.increment(error)) {
    std::error_code ignored;
    const Path program = std::filesystem::read_symlink(entry->path() / "exe", ignored);
    // The second is what proc_pid_exe(5) shows after an upgrade.
    if (program.filename() != "gateway" && program.filename() != "gateway (deleted)") continue;
    if (std::filesystem::exists(program.parent_path() / "metaserver", ignored)) return true;
  }
  return false;
}

/// proc_net(5) describes the tables. State 0A is TCP_LISTEN.
std::set<std::uint16_t> listening_ports() {
  std::set<std::uint16_t> ports;
  for (const char* file : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream table(file);
    for (std::string line; std::getline(table, line);) {
      unsigned short port = 0;
      unsigned state = 0;
      if (std::sscanf(line.c_str(), " %*s %*[0-9A-F]:%hx %*s %x", &port, &state) == 2 && state == 0x0A)
        ports.insert(port);
    }
  }
  return ports;
}

/// Detects systemd in the way of sd_booted(3).
bool has_systemd_with_services() {
  const std::vector<std::string> places{"/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"};
  return is_there("/run/systemd/system") && std::ranges::any_of(places, [&](const std::string& place) {
           return is_there(place + "/systemd/system/mendfs-dataserver@.service");
         });
}

Result<void> read_into(HostFacts& host, const std::string& path) {
  Result<std::string> content = read_whole(path);
  if (content.code() == ErrorCode::NotFound) return {};
  MENDFS_TRY(host.files[path], std::move(content));
  return {};
}

Result<void> make_folders(const Path& folder) {
  std::error_code error;
  const mode_t before = ::umask(022);
  std::filesystem::create_directories(folder, error);
  ::umask(before);
  return error ? error_from_errno(error.value(), "cannot make " + folder.string()) : Result<void>();
}

Result<void> give_to_service(const std::string& folder) {
  MENDFS_TRY_VOID(make_folders(folder));
  const passwd* user = ::getpwnam(kServiceUser);
  if ((user != nullptr && ::chown(folder.c_str(), user->pw_uid, user->pw_gid) != 0) ||
      ::chmod(folder.c_str(), 0750) != 0)
    return error_from_errno(errno, fmt::format("cannot give {} to the user {}", folder, kServiceUser));
  return {};
}

/// A file that is there keeps the readers that somebody chose.
FileRights rights_for(const FileChange& change) {
  if (std::optional<FileRights> rights = rights_of_file(change.is_secret ? kKeyFile : change.path)) return *rights;
  if (!change.is_secret) return {};
  const passwd* user = ::getpwnam(kServiceUser);
  return user == nullptr ? FileRights{.mode = 0600} : FileRights{.mode = 0640, .group = user->pw_gid};
}

}  // namespace

Result<std::vector<HostDisk>> read_disks() {
  const Result<std::string> content = read_whole(kDisksFile);
  if (!content.ok() && content.code() != ErrorCode::NotFound) return content.error();
  return parse_disks(content.ok() ? *content : "");
}

Result<std::optional<StoreFacts>> look_at_store(const std::string& folder) {
  // The names come first, as a store that is renewed loses its superblock first.
  MENDFS_TRY(const std::vector<std::string> names, names_in_folder(folder));
  const Result<store::Superblock> found =
      store::read_superblock([&](const char* name, std::size_t size) { return read_up_to(Path(folder) / name, size); });
  if (!found.ok() && found.code() != ErrorCode::NotFound) return found.error();
  if (!found.ok() || !found->adopted) return std::optional<StoreFacts>();
  const Result<std::vector<Address>> metaservers = parse_addresses(found->metaserver);
  const std::string renewal = store::renewal_name(found->generation);
  return std::optional(StoreFacts{.filesystem = to_string(found->cluster),
                                  .slot = found->slot,
                                  .dataservers = found->addresses,
                                  .metaservers = metaservers.ok() ? *metaservers : std::vector<Address>(),
                                  .epoch = found->metadata_epoch,
                                  .renewal_file = folder + "/" + renewal,
                                  .is_renewing = std::ranges::contains(names, renewal)});
}

Result<HostFacts> look_at_host(const std::string& address, const std::vector<std::string>& disks) {
  HostFacts host;
  for (const char* path : {kKeyFile, kMetaserverSettings, kDataserverSettings, kGatewaySettings, kDisksFile,
                           kUnfinishedFile, cli::kMetaserversFile})
    MENDFS_TRY_VOID(read_into(host, path));
  if (host.files.contains(kKeyFile)) {
    MENDFS_TRY(host.key, KeyLines::parse(host.file(kKeyFile), kKeyFile));
  }
  host.known = cli::KnownMetaservers::parse(host.file(cli::kMetaserversFile));
  MENDFS_TRY(host.disks, parse_disks(host.file(kDisksFile)));
  for (const HostDisk& disk : host.disks) MENDFS_TRY_VOID(read_into(host, drop_in_path(disk)));
  host.name = !host.disks.empty() ? host.disks[0].address.host : address.empty() ? host_name() : address;
  if (!address.empty() && address != host.name)
    return Error{ErrorCode::Refused,
                 fmt::format("this host is a member already, as {}: leave --address out", host.name)};
  for (const std::string& named : disks) {
    MENDFS_TRY(host.named.emplace_back(), look_at_disk(named));
  }
  host.system_device = device_under("/");
  for (const HostDisk& disk : host.disks)
    if (const Result<std::optional<StoreFacts>> store = look_at_store(disk.folder); store.ok() && *store)
      host.with_store.insert(disk.folder);
  look_at_metastore(host);
  host.store = find_store(host);
  host.has_mounts = has_line_with("/proc/self/mountinfo", " - fuse.mendfs ");
  host.has_servers = has_line_with("/proc/net/unix", " @mendfs ");
  host.has_gateway = is_gateway_running();
  host.busy_ports = listening_ports();
  host.has_systemd = has_systemd_with_services();
  host.has_user = ::getpwnam(kServiceUser) != nullptr;
  host.programs = Path(full_path_of("/proc/self/exe")).parent_path().string();
  return host;
}

Result<void> HostWorker::prepare(const HostPlan& plan) const {
  for (const std::string& unit : plan.stopped)
    MENDFS_TRY_VOID(run({"systemctl", "disable", "--quiet", "--now", unit}, "a service has not stopped"));
  for (const std::string& file : plan.removed) MENDFS_TRY_VOID(run({"rm", "-f", file}, "a file was not removed"));
  for (const auto& [from, to] : plan.moved) MENDFS_TRY_VOID(run({"mv", "-T", from, to}, "a directory was not moved"));
  for (const std::string& folder : plan.folders) {
    say_now(fmt::format("give {} to the servers\n", folder));
    if (!is_dry_run_) MENDFS_TRY_VOID(give_to_service(folder));
  }
  if (::getpwnam(kServiceUser) != nullptr)
    for (const std::string& store : plan.stores)
      MENDFS_TRY_VOID(run({"chown", "-R", std::string(kServiceUser) + ":", store}, "the servers have not got a store"));
  // The files say that all this is done, so it must be on the disks before them.
  std::set<std::string> changed(plan.folders.begin(), plan.folders.end());
  changed.insert(plan.stores.begin(), plan.stores.end());
  if (!plan.stopped.empty()) changed.insert(kUnitsFolder);
  MENDFS_TRY_VOID(sync(changed));
  for (const FileChange& change : plan.files) {
    say_now(fmt::format("write {}\n", change.path));
    if (is_dry_run_) continue;
    MENDFS_TRY_VOID(make_folders(Path(change.path).parent_path()));
    MENDFS_TRY_VOID(write_whole(change.path, change.content, rights_for(change)));
  }
  return {};
}

Result<void> HostWorker::start(const std::vector<Service>& services, bool waits) const {
  if (services.empty()) return {};
  std::vector<std::string> command{"systemctl", "enable", "--quiet", "--now"};
  if (!waits) command.emplace_back("--no-block");
  for (const Service& service : services) command.push_back(service.unit);
  // "enable" has systemd read the files anew.
  MENDFS_TRY_VOID(run(std::move(command), "a service has not started: journalctl -u 'mendfs-*' says why"));
  return sync({kUnitsFolder});
}

Result<void> HostWorker::sync(const std::set<std::string>& folders) const {
  if (folders.empty()) return {};
  std::vector<std::string> command{"sync", "-f"};
  command.insert(command.end(), folders.begin(), folders.end());
  return run(std::move(command), "a disk was not synced");
}

Result<void> HostWorker::run(std::vector<std::string> command, const char* failure) const {
  const std::string line = fmt::format("{}", fmt::join(command, " "));
  say_now(line + "\n");
  if (is_dry_run_) return {};
  std::vector<char*> words;
  words.reserve(command.size() + 1);
  for (std::string& word : command) words.push_back(word.data());
  words.push_back(nullptr);
  pid_t child = 0;
  if (const int error = ::posix_spawnp(&child, words[0], nullptr, nullptr, words.data(), environ); error != 0)
    return error_from_errno(error, "cannot run " + command[0]);
  int status = 0;
  if (::waitpid(child, &status, 0) == child && status == 0) return {};
  return Error{ErrorCode::Refused, fmt::format("{}. Correct that, and type this command again", failure)};
}

void say_now(const std::string& text) {
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
}

}  // namespace mendfs::mend
