#include "dataserver/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "base/byte_size.h"
#include "base/text.h"
#include "block/types.h"
#include "cli/command_line.h"
#include "cli/help.h"
#include "cli/host_disks.h"
#include "cli/known_metaservers.h"
#include "cli/lab.h"
#include "cli/quantities.h"
#include "env/addresses.h"
#include "env/posix/system/place.h"

namespace mendfs::dataserver {
namespace {

constexpr std::uint64_t kScrubDaysMax = 365;
/// A service may not listen on a lower port.
constexpr std::uint16_t kServicePortMin = 1024;

Error wrong(std::string sentence) { return {ErrorCode::InvalidArgument, std::move(sentence)}; }

/// `first` is an index, or the address of one that joins.
Result<void> take_place(DataServerOptions& options, const std::string& first) {
  if (options.joins) {
    if (!options.addresses.empty())
      return wrong("with --join, only its own port, or host:port, is named, as in: dataserver --join m0:1111 2222");
    MENDFS_TRY(Address self, parse_address(first));
    const bool is_port = first.find_first_not_of("0123456789") == std::string::npos;
    const bool is_local = std::all_of(options.metaservers.begin(), options.metaservers.end(),
                                      [](const Address& metaserver) { return is_loopback(metaserver.host); });
    if (is_port && !is_local) {
      // The metaserver is elsewhere: others call this machine by its name.
      if (std::string name = host_name(); !name.empty()) self.host = std::move(name);
      options.listen = Address{"0.0.0.0", self.port};
    }
    options.addresses.push_back(std::move(self));
    return {};
  }
  const auto [rest, error] = std::from_chars(first.data(), first.data() + first.size(), options.index);
  if (error == std::errc{} && rest == first.data() + first.size()) return {};
  return wrong(fmt::format("'{}' is no index: it says which of the ports named is its own, counted from 0", first));
}

Result<void> check(const DataServerOptions& options) {
  const std::size_t count = options.addresses.size();
  if (options.joins) return {};
  if (count < 2)
    return wrong(
        "a filesystem begins with at least two dataservers: name the ports of all of them, as in: dataserver 0 2222 "
        "3333");
  if (count > kSlotCountMax)
    return wrong(fmt::format("a filesystem begins with at most {} dataservers", kSlotCountMax));
  if (options.index >= count)
    return wrong(
        fmt::format("index {} is not one of the {} ports named: they are counted from 0", options.index, count));
  std::vector<Address> sorted = options.addresses;
  std::sort(sorted.begin(), sorted.end());
  const auto twin = std::adjacent_find(sorted.begin(), sorted.end());
  if (twin != sorted.end()) return wrong(fmt::format("{} is named twice", to_string(*twin)));
  return {};
}

/// Why it is no name; empty: it is one.
std::string check_name(const std::string& name) {
  const bool is_plain = as_one_line(name) == name && trimmed(name) == name && !name.starts_with('-');
  if (is_plain && !name.empty() && name.size() <= Location::kNameSizeMax) return {};
  return fmt::format("a name has 1 to {} bytes of text in one line, with no space around it and no - in front",
                     Location::kNameSizeMax);
}

/// `letter` begins the name that is proposed for a number.
CLI::Validator name_of_place(char letter) {
  const auto check = [letter](const std::string& name) {
    if (name.empty() || name.find_first_not_of("0123456789") != std::string::npos) return check_name(name);
    return fmt::format("mend would take a number for a dataserver's ID: name it {}{}, for example", letter, name);
  };
  return {check, ""};
}

void add_location(CLI::App& app, DataServerOptions& server) {
  app.add_option("--host", server.location.host,
                 "The name of the physical machine. Copies are kept on different hosts, so set this in containers and "
                 "virtual machines (default: host name and machine ID)")
      ->check(name_of_place('h'))
      ->type_name("NAME");
  app.add_option("--rack", server.location.rack,
                 "The rack or room of that machine. Copies are kept in different racks if there are enough of them")
      ->check(name_of_place('r'))
      ->type_name("NAME");
  app.add_flag("--allow-unmounted", server.allows_unmounted,
               "Rebuild the store in --dir, even though the disk that used to be mounted there is missing");
}

/// Zero if `text` is no number of days that may pass between scrubs.
std::chrono::days scrub_days_in(const std::string& text) {
  const Result<std::uint64_t> days = cli::parse_duration_in(text, std::chrono::days(1));
  return std::chrono::days(days.ok() && *days <= kScrubDaysMax ? *days : 0);
}

std::string check_scrub_days(const std::string& text) {
  if (scrub_days_in(text).count() > 0) return {};
  return fmt::format("give a whole number of days from 1 to {}, such as 14, 14d or 2w", kScrubDaysMax);
}

void add_scrub(CLI::App& app, ScrubOptions& scrub) {
  app.add_option_function<std::string>(
         "--scrub-every", [&scrub](const std::string& text) { scrub.every = scrub_days_in(text); },
         fmt::format(
             "Time from the end of one scrub, which verifies all blocks, to the start of the next: 1 to 365 days, such "
             "as 14d. A number without a unit counts days (default: {}; mend init and mend join set 14)",
             std::chrono::floor<std::chrono::days>(scrub.every).count()))
      ->check(CLI::Validator(check_scrub_days, ""))
      ->type_name("TIME");
}

struct DiskWords {
  std::string max_size;
  Address redis;
  bool is_volatile = false;
};

std::string check_max_size(const std::string& text) {
  const Result<std::uint64_t> size = parse_byte_size(text);
  if (!size) return size.error().message;
  if (*size >= kStoreSizeMin) return {};
  return fmt::format("a store needs at least {}; a number without a letter counts bytes",
                     byte_size_text(kStoreSizeMin));
}

void add_disk(CLI::App& app, DiskWords& words) {
  app.add_option("--max-size", words.max_size, "Limit the size of the store, such as 500G (default: the whole disk)")
      ->check(CLI::Validator(check_max_size, ""))
      ->type_name("SIZE");
  cli::add_address(app, "--redis", words.redis,
                   "Keep the blocks in this Redis server, which must run on this machine. Requires --max-size. The "
                   "index stays in --dir");
  app.add_flag("--volatile", words.is_volatile,
               "Accept a Redis that does not sync each write. Each of its restarts then counts as a wiped disk");
}

Result<void> take_disk(ProcessOptions& options, const DiskWords& words) {
  if (!words.max_size.empty()) {
    MENDFS_TRY(options.max_size, parse_byte_size(words.max_size));
  }
  if (words.redis == Address()) return words.is_volatile ? wrong("--volatile goes with --redis") : Result<void>();
  const std::string& host = words.redis.host;
  const bool is_number = host.find_first_not_of("0123456789.:") == std::string::npos;
  if (!is_loopback(host) || !(is_number || host == "localhost"))
    return wrong(
        fmt::format("Redis must run on this machine, as each write waits for it: pass --redis 127.0.0.1:{}. "
                    "For a Redis on another machine, start a dataserver there",
                    words.redis.port));
  if (options.max_size == 0) return wrong("--redis needs a limit, as in: --max-size 512M");
  const char* const password = std::getenv("REDISCLI_AUTH");
  options.redis = RedisOptions{words.redis, password == nullptr ? "" : password, words.is_volatile};
  options.server.location.is_volatile = words.is_volatile;
  // No block is on the directory's disk.
  options.server.location.mount.clear();
  return {};
}

void find_location(DataServerOptions& server) {
  Location& location = server.location;
  if (location.host.empty()) {
    location.host = as_one_line(host_name()).substr(0, Location::kNameSizeMax);
    if (location.host.empty()) location.host = "localhost";
    location.machine = as_one_line(machine_id().substr(0, Location::kNameSizeMax));
  }
  server.full_directory = full_path_of(server.directory);
  location.mount = mount_point_of(server.directory);
}

/// The services of a host's disks have the port in their names. Who takes the ID for it would start one without a disk.
Result<void> check_service(const DataServerOptions& server, const std::vector<Address>& of_host) {
  const Address& self = server.addresses[server.index];
  if (!server.joins || of_host.empty() || self.port >= kServicePortMin || std::ranges::count(of_host, self) > 0)
    return {};
  std::vector<std::string> units;
  for (const Address& address : of_host) units.push_back(cli::dataserver_unit(address.port));
  return wrong(
      fmt::format("no disk of this host has the port {}: its services are {}", self.port, fmt::join(units, ", ")));
}

/// Counts the dataservers of a host from 0. The first has the port that is set, whatever its own is. The others keep
/// their numbers when disks come and go, so that none needs a port which a running one still has.
int number_on_host(const DataServerOptions& server, const std::vector<Address>& of_host) {
  const auto self = server.addresses.begin() + server.index;
  if (std::ranges::count(of_host, *self) == 0)
    return static_cast<int>(std::ranges::count(server.addresses.begin(), self, self->host, &Address::host));
  const bool is_first = self->port == std::ranges::min_element(of_host, {}, &Address::port)->port;
  return is_first ? 0 : std::max(self->port - cli::kFirstDataserverPort, 0);
}

/// All dataservers of a host read the package's file of settings, and cannot share the port that it names.
Result<void> share_settings(Options& options, const CLI::App& app) {
  // Not as<std::string>(): CLI11 2.4 crashes in it if the option was not given.
  if (std::ranges::count(app.get_config_ptr()->results(), cli::kDataserverSettings) == 0) return {};
  const std::vector<Address> of_host = cli::dataservers_of_host();
  MENDFS_TRY_VOID(check_service(options.process.server, of_host));
  const bool is_typed = std::ranges::count(app.parse_order(), app.get_option("--plain")) > 0;
  if (!options.plain || is_typed) return {};
  const int port = options.plain->port + number_on_host(options.process.server, of_host);
  if (port > UINT16_MAX) return wrong("plain needs a port for each dataserver of this host: name a lower one");
  options.plain->port = static_cast<std::uint16_t>(port);
  return {};
}

}  // namespace

std::optional<int> parse_options(int argc, const char* const* argv, Options& options) {
  DataServerOptions& server = options.process.server;
  std::string directory;
  cli::CommandLine line("dataserver",
                        "Store the blocks of a mendfs filesystem on one disk. In an installed cluster, the service "
                        "mendfs-dataserver@PORT runs this program for each disk.");
  cli::add_examples(line.app(),
                    {"dataserver --join h1:1111 --dir /disk/a 2222", "dataserver --dir /tmp/store0 0 2222 3333"});
  std::string first;
  line.app()
      .add_option("index", first,
                  "This dataserver's ID, which is its position in PORTS, counted from 0. With --join, give its own "
                  "PORT or HOST:PORT instead")
      ->required();
  cli::add_addresses(line.app(), "ports", server.addresses,
                     "All dataservers that the filesystem was created with, in order, each as PORT or HOST:PORT");
  CLI::Option* const join =
      cli::add_address_list(line.app(), "--join", server.metaservers,
                            "Join the filesystem of this metaserver, or of these members of a metaserver group. The "
                            "dataserver waits until mend join or mend server add admits it");
  line.app().add_option("--dir", directory,
                        "The directory for the blocks, which is created if it is missing (default: ./datastoreINDEX, "
                        "or with --join ./datastorePORT)");
  cli::add_address_list(
      line.app(), "--metaserver", server.metaservers,
      "Contact this metaserver, or these members of a metaserver group, instead of waiting to be contacted");
  add_location(line.app(), server);
  DiskWords disk;
  add_disk(line.app(), disk);
  add_scrub(line.app(), server.scrub);
  std::string listen;
  cli::add_listen(line.app(), listen);
  cli::add_plain(line.app(), options.plain);
  cli::add_lab(line.app(), "corrupt, block.put, block.remove and node.stop", server.has_lab);
  if (const std::optional<int> exit_code = line.parse(argc, argv)) return exit_code;
  cli::apply_lab_default(line.app(), server.has_lab);
  server.joins = join->count() > 0;
  if (const Result<void> placed = take_place(server, first); !placed.ok())
    return cli::report("dataserver", placed.error());
  if (const Result<void> checked = check(server); !checked.ok()) return cli::report("dataserver", checked.error());
  if (const Result<void> shared = share_settings(options, line.app()); !shared.ok())
    return cli::report("dataserver", shared.error());
  server.metaservers = cli::KnownMetaservers::read().around(server.metaservers);
  options.process.on_metaservers = cli::note_metaservers;
  if (!listen.empty() || !server.listen) {
    const Result<Address> address = cli::listening_address(listen, server.addresses[server.index]);
    if (!address.ok()) return cli::report("dataserver", address.error());
    server.listen = *address;
  }

  const std::uint32_t own = server.joins ? server.addresses[0].port : server.index;
  server.directory = directory.empty() ? fmt::format("./datastore{}", own) : directory;
  find_location(server);
  if (const Result<void> taken = take_disk(options.process, disk); !taken)
    return cli::report("dataserver", taken.error());
  options.log_level = line.log_level();
  options.log_file = line.log_file();
  options.key_file = line.key_file();
  return std::nullopt;
}

}  // namespace mendfs::dataserver
