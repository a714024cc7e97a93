#include "gateway/options.h"

#include <grp.h>
#include <netdb.h>
#include <pwd.h>
#include <unistd.h>

#include <fstream>
#include <optional>
#include <utility>
#include <vector>

#include "cli/command_line.h"
#include "cli/help.h"
#include "cli/host_disks.h"
#include "cli/known_metaservers.h"
#include "env/addresses.h"
#include "env/posix/system/place.h"
#include "env/sntp.h"

namespace mendfs::gateway {
namespace {

constexpr std::streamsize kPasswordFileSizeMax = 64 << 10;

struct Words {
  std::uint16_t port = 0;
  std::string listen = "127.0.0.1";
  std::string user;
  std::string password_file;
  std::string folder = "/files";
  std::vector<std::string> time_servers;
  bool no_password = false;
  bool anonymous = false;
  bool admits_owner = false;
};

Result<User> find_user(const std::string& name) {
  const passwd* entry = name.empty() ? ::getpwuid(::geteuid()) : ::getpwnam(name.c_str());
  if (entry == nullptr && !name.empty())
    return Error{ErrorCode::InvalidArgument, "--user: there is no user " + name + " on this machine"};
  User user;
  user.uid = entry != nullptr ? entry->pw_uid : ::geteuid();
  user.gid = entry != nullptr ? entry->pw_gid : ::getegid();
  user.groups = {user.gid};
  if (entry == nullptr) return user;
  int count = 0;
  (void)::getgrouplist(entry->pw_name, entry->pw_gid, nullptr, &count);
  user.groups.resize(static_cast<std::size_t>(count));
  (void)::getgrouplist(entry->pw_name, entry->pw_gid, user.groups.data(), &count);
  return user;
}

Result<std::string> read_hash(const std::string& file) {
  std::ifstream stream(file);
  if (!stream) return Error{ErrorCode::InvalidArgument, "--password-file: " + file + " cannot be read"};
  std::string text(kPasswordFileSizeMax, '\0');
  stream.read(text.data(), kPasswordFileSizeMax);
  text.resize(static_cast<std::size_t>(stream.gcount()));
  Result<std::string> hash = Password::hash_in(text);
  if (!hash) return Error{hash.code(), "--password-file: " + file + " " + hash.error().message};
  return hash;
}

/// Their port is nearly always the same.
Result<std::vector<Address>> time_servers(const std::vector<std::string>& names) {
  std::vector<Address> servers;
  for (const std::string& name : names) {
    const bool has_port = name.find(':') != std::string::npos;
    MENDFS_TRY(servers.emplace_back(), parse_address(has_port ? name : name + ":" + std::to_string(kSntpPort)));
  }
  return servers;
}

/// These are the names of hostname(1) with -s and -f, and the one by which the other hosts call this one.
std::vector<std::string> names_of_machine() {
  const std::string name = host_name();
  std::vector<std::string> names{name, name.substr(0, name.find('.'))};
  addrinfo wanted{};
  wanted.ai_flags = AI_CANONNAME;
  if (addrinfo* found = nullptr; ::getaddrinfo(name.c_str(), nullptr, &wanted, &found) == 0) {
    if (found->ai_canonname != nullptr) names.emplace_back(found->ai_canonname);
    ::freeaddrinfo(found);
  }
  for (const Address& address : cli::dataservers_of_host()) names.push_back(address.host);
  return names;
}

Result<void> take(const Words& words, GatewayOptions& options) {
  options.address = {words.listen, words.port};
  if (!is_loopback(words.listen)) options.guard.machine_names = names_of_machine();
  options.client.metaservers = cli::KnownMetaservers::read().around(options.client.metaservers);
  MENDFS_TRY(options.user, find_user(words.user));
  options.client.root_uid = options.user.uid;
  options.client.root_gid = options.user.gid;
  options.client.keep_pages = true;
  MENDFS_TRY(options.clock.time_servers, time_servers(words.time_servers));
  options.folder = protocol::split_path(words.folder);
  for (const std::string& name : options.folder) MENDFS_TRY_VOID(check_name(name));
  if (options.text_ports.size() == 1)
    return Error{ErrorCode::InvalidArgument, "--text-ports names the master's port, and then one for each dataserver"};
  if (!words.password_file.empty()) {
    MENDFS_TRY(options.guard.password_hash, read_hash(words.password_file));
  }
  if (words.admits_owner && (words.no_password || words.anonymous || !words.password_file.empty()))
    return Error{ErrorCode::InvalidArgument,
                 "--admit-owner cannot be combined with --anonymous, --no-password or --password-file"};
  const bool needs_no_account = words.anonymous || words.admits_owner;
  if (needs_no_account) options.guard.anonymous = GuardOptions::Anonymous::Always;
  if (is_loopback(words.listen) || words.no_password || needs_no_account) return {};
  // Other machines are never let in just because the last user has gone.
  if (words.password_file.empty()) options.guard.anonymous = GuardOptions::Anonymous::Never;
  if (!options.text_ports.empty())
    return Error{ErrorCode::InvalidArgument,
                 "the text protocol knows no password: leave --text-ports away, or say --no-password"};
  return {};
}

/// The URL that was given, or else the most likely one.
Result<std::string> url_of_port(std::string given, std::uint16_t port, const Options& options) {
  if (!given.empty()) {
    while (given.ends_with('/')) given.pop_back();
    if (!split_target(given).authority.value_or("").empty() && protocol::is_made_of(given, ":/.-_~%[]")) return given;
    return Error{ErrorCode::InvalidArgument, "--url and --s3-url take a URL such as https://files.example.org"};
  }
  if (port == 0) return given;
  Address address{options.gateway.address.host, port};
  if (const std::vector<std::string>& names = options.gateway.guard.own_names; !names.empty()) {
    address.host = names.front();
  } else if (address.host == "0.0.0.0" || address.host == "::") {
    address.host = host_name();
  }
  return (options.tls_certificate_file.empty() ? "http://" : "https://") + to_string(address);
}

Result<void> take_urls(Options& options) {
  GatewayOptions& gateway = options.gateway;
  MENDFS_TRY(gateway.url, url_of_port(gateway.url, gateway.address.port, options));
  gateway.is_s3_url_given = !gateway.s3_url.empty();
  MENDFS_TRY(gateway.s3_url, url_of_port(gateway.s3_url, gateway.s3_port, options));
  return {};
}

void add_access_options(CLI::App& app, Words& words, Options& options) {
  app.add_option(
      "--user", words.user,
      "The local user whose permissions apply to visitors without an account (default: the user who runs the gateway)");
  app.add_option("--listen", words.listen, "Address to listen on")->capture_default_str();
  CLI::Option* password = app.add_option("--password-file", words.password_file,
                                         "A file with the hash of a shared password for visitors without an account. "
                                         "Create it with openssl passwd -6")
                              ->type_name("FILE");
  app.add_flag("--no-password", words.no_password,
               "As long as no accounts exist, let everybody in, including other machines and local users who may not "
               "read the cluster key");
  app.add_flag("--anonymous", words.anonymous, "Require no login, even if accounts exist (mend user add)")
      ->excludes(password);
  app.add_flag("--admit-owner", words.admits_owner,
               "Like --anonymous, but only for root, the gateway's user and local users who may read the cluster key");
  CLI::Option* certificate = app.add_option("--tls-cert", options.tls_certificate_file,
                                            "Serve HTTPS with this certificate and its chain (PEM)")
                                 ->type_name("FILE");
  CLI::Option* key =
      app.add_option("--tls-key", options.tls_key_file, "The private key of that certificate (PEM)")->type_name("FILE");
  certificate->needs(key);
  key->needs(certificate);
  app.add_option(
         "--trusted-proxy", options.trusted_proxies,
         "A reverse proxy that terminates TLS. Logins that it forwards over plain HTTP are accepted. Can be repeated")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("ADDRESS[/BITS]")
      ->excludes(certificate);
  app.add_option(
         "--url", options.gateway.url,
         "The public URL of the gateway, for the links of mend share (default: derived from --host-name or --listen)")
      ->type_name("URL");
  app.add_option("--s3-url", options.gateway.s3_url, "The public URL of the S3 port")->type_name("URL");
  app.add_option("--host-name", options.gateway.guard.own_names,
                 "A name by which clients may call the gateway. For S3, BUCKET.NAME is then that bucket")
      ->allow_extra_args(false);
}

}  // namespace

std::variant<Options, int> parse_options(int argc, const char* const* argv) {
  Options options;
  Words words;
  cli::CommandLine line("gateway",
                        "Serve a mendfs filesystem over HTTP, WebDAV and S3, with a dashboard. In an installed "
                        "cluster, the service mendfs-gateway runs this program.");
  CLI::App& app = line.app();
  cli::add_examples(app, {"gateway 5000 h1:1111",
                          "gateway --listen 0.0.0.0 --s3 9000 --tls-cert cert.pem --tls-key key.pem 5000 h1:1111"});
  app.add_option("port", words.port, "Port to listen on")->required();
  cli::add_address_list(
      app, "metaserver", options.gateway.client.metaservers,
      "The metaserver as PORT or HOST:PORT, or several members of the metaserver group, separated by commas")
      ->required();
  cli::add_addresses(app, "dataservers", options.gateway.client.dataservers,
                     "The dataservers, each as PORT or HOST:PORT. They are needed only to create a filesystem from "
                     "servers started by hand");
  add_access_options(app, words, options);
  app.add_option("--s3", options.gateway.s3_port, "Serve the users' files by S3 on this port (mend user add)")
      ->check(CLI::Range(1, 65535))
      ->type_name("PORT");
  app.add_option("--folder", words.folder, "The folder for the files that clients of other systems address by ID")
      ->capture_default_str();
  app.add_option("--time-server", words.time_servers, "A time server (SNTP) to compare the clock with; can be repeated")
      ->allow_extra_args(false)
      ->type_name("HOST[:PORT]");
  app.add_flag("--lab", options.gateway.has_lab, "Let the dashboard damage blocks, to demonstrate their repair");
  app.add_option("--node-ports", options.gateway.node_ports,
                 "For clients that expect storage nodes: one port per dataserver, in the order of their IDs")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("PORT,...");
  app.add_option("--text-ports", options.gateway.text_ports,
                 "Ports of the text protocol: the master's, then one for each dataserver")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("PORT,...");
  if (const std::optional<int> exit_code = line.parse(argc, argv)) return *exit_code;
  if (const Result<void> taken = take(words, options.gateway); !taken) return cli::report("gateway", taken.error());
  if (const Result<void> taken = take_urls(options); !taken) return cli::report("gateway", taken.error());
  options.log_level = line.log_level();
  options.log_file = line.log_file();
  options.key_file = line.key_file();
  options.is_for_everybody = words.no_password;
  options.is_for_owner = words.admits_owner || (is_loopback(words.listen) && !words.anonymous);
  return options;
}

}  // namespace mendfs::gateway
