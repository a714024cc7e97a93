#include "mend/setup/host_plan.h"

#include <catch2/catch.hpp>

#include "mend/host/tokens.h"

namespace mendfs::mend::host_plan_test {

using Catch::Contains;
using Texts = std::vector<std::string>;

KeyLines key_of(char letter) { return {{secret_from(std::string(kKeySize, letter))}, false}; }

/// With the package, and its key.
HostFacts installed(const std::string& name, const Texts& disks) {
  HostFacts host;
  host.name = name;
  host.key = key_of('p');
  host.files[kKeyFile] = host.key->text();
  host.files[kDataserverSettings] = "ports = [\"1\",\n  \"2\"]\nrack = \"r1\"\n#join = \"m0:1111\"\n";
  for (const std::string& folder : disks) host.named.push_back({.folder = folder, .device = host.named.size() + 1});
  host.has_systemd = true;
  host.programs = "/usr/bin";
  return host;
}

/// As it is found once the plan was carried out.
HostFacts after(HostFacts host, const HostPlan& plan) {
  for (const FileChange& change : plan.files) host.files[change.path] = change.content;
  host.key = KeyLines::parse(host.file(kKeyFile), "key").value();
  host.known = cli::KnownMetaservers::parse(host.file(cli::kMetaserversFile));
  host.disks = parse_disks(host.file(kDisksFile)).value();
  for (DiskFacts& disk : host.named) disk.state = DiskFacts::State::HasStore;
  for (const HostDisk& disk : host.disks) host.busy_ports.insert({disk.address.port, 1111, 5000});
  return host;
}

const Invitation kInvitation{key_of('k'), "id", {{"h1", 1111}}, {"h1"}};

TEST_CASE("init writes the settings and a service for each disk, once", "[mend]") {
  HostFacts host = installed("h1", {"/disk/a", "/home/5% of #b"});
  host.busy_ports = {2222};
  const HostPlan plan = plan_init(host, key_of('f')).value();
  REQUIRE(plan.servers.size() == 3);
  CHECK(plan.servers[1].unit == "mendfs-dataserver@2223");
  CHECK(plan.gateway);
  CHECK_THAT(commands_by_hand(host, plan).at(3), Contains("--dir '/home/5% of #b' h1:2224"));
  host = after(host, plan);
  CHECK(host.key == key_of('p'));
  CHECK(host.disks == plan.disks);
  CHECK(host.file(kDataserverSettings) ==
        "#ports = [\"1\",\n#\"2\"]\nrack = \"r1\"\njoin = \"h1:1111\"\nscrub-every = 14\nlisten = \"0.0.0.0\"\n");
  CHECK_THAT(host.file("/etc/systemd/system/mendfs-dataserver@2224.service.d/disk.conf"),
             Contains("RequiresMountsFor=\"/home/5%% of #b\"\n") && Contains("ReadWritePaths=\"/home/5%% of #b\"\n") &&
                 Contains("ProtectHome=read-only"));
  CHECK(plan_init(host, key_of('f')).value().changes_nothing());

  host.busy_ports.erase(2223);
  const HostPlan again = plan_init(host, key_of('f')).value();
  CHECK((again.files.empty() && again.servers.size() == 1));
}

TEST_CASE("settings are changed as editors save them", "[mend]") {
  CHECK(with_setting("\xEF\xBB\xBFPORT = 1 # mine\r\nx = 2", "port", "3") == "port = 3\nx = 2\n");
  CHECK(with_setting(std::string("\xFF\xFEx\0=\0y\0", 8), "port", "3") == "x=y\nport = 3\n");
  CHECK(setting_in("#dir = \"a\"\nDir = '/b c' ; old\n", "dir") == "/b c");
}

TEST_CASE("a disk that does not fit is refused", "[mend]") {
  const auto refusal_for = [](DiskFacts disk) {
    HostFacts host = installed("h1", {"/disk/a"});
    host.named.push_back(std::move(disk));
    return plan_init(host, key_of('f')).error().message;
  };
  CHECK_THAT(refusal_for({.folder = "/disk/a/b"}), Contains("named twice"));
  CHECK_THAT(refusal_for({.folder = "/b\nExecStart=x"}), Contains("cannot be told"));
  CHECK_THAT(refusal_for({.folder = "/b", .state = DiskFacts::State::HasStore}), Contains("another dataserver"));
  CHECK_THAT(refusal_for({.folder = "/root/b", .closed_by = "/root"}), Contains("chmod o+x /root"));
  CHECK_THAT(refusal_for({.folder = kStateFolder}), Contains("metadata"));
}

TEST_CASE("a host that comes back with its stores is not told to have them removed", "[mend]") {
  HostFacts host = installed("h1", {});
  host.named = {{.folder = "/b", .state = DiskFacts::State::HasStore}};
  Invitation invitation = kInvitation;
  invitation.hosts = {"h1"};
  CHECK_THAT(plan_join(host, invitation).error().message, Contains("lost its system disk") && !Contains("host remove"));
}

TEST_CASE("join replaces a key that is not in use, and keeps it", "[mend]") {
  HostFacts host = installed("cl", {});
  const HostPlan plan = plan_join(host, kInvitation).value();
  CHECK((plan.servers.empty() && plan.disks.empty() && !plan.gateway));
  const HostFacts joined = after(host, plan);
  CHECK(joined.key == kInvitation.key);
  CHECK(joined.file(kUnusedKeyFile) == key_of('p').text());
  CHECK(joined.known.around({{"h1", 1111}}) == kInvitation.metaservers);
  CHECK(plan_join(joined, kInvitation).value().changes_nothing());

  SECTION("a mount") { host.has_mounts = true; }
  SECTION("a server") { host.has_servers = true; }
  SECTION("a gateway") { host.has_gateway = true; }
  SECTION("a store") { host.store = "/var/lib/mendfs/datastore0"; }
  CHECK_THAT(plan_join(host, kInvitation).error().message, Contains("in use") && Contains("earlier key of the same"));
  host.key.reset();
  CHECK(plan_join(host, kInvitation).ok());
}

TEST_CASE("init does not take a key that is in use", "[mend]") {
  HostFacts host = installed("h1", {"/disk/a", "/disk/b"});
  host.has_mounts = true;
  CHECK_THAT(plan_init(host, key_of('f')).error().message, Contains("key of another filesystem"));
  host.key.reset();
  CHECK(after(host, plan_init(host, key_of('f')).value()).key == key_of('f'));
}

TEST_CASE("the settings of programs that run are left alone", "[mend]") {
  HostFacts host = installed("h2", {"/disk/a", "/disk/b"});
  host.key = kInvitation.key;
  SECTION("a server") { host.has_servers = true; }
  SECTION("a gateway") { host.has_gateway = true; }
  CHECK_THAT(plan_init(host, key_of('f')).error().message, Contains("on this host already"));
  CHECK_THAT(plan_join(host, kInvitation).error().message, Contains("on this host already"));
}

TEST_CASE("servers listen where somebody has chosen", "[mend]") {
  const char* file = GENERATE(as<const char*>(), kMetaserverSettings, kDataserverSettings);
  HostFacts host = installed("h2", {"/disk/a"});
  host.files[file] = "listen = \"10.0.0.1\"\n";
  CHECK(setting_in(after(host, plan_join(host, kInvitation).value()).file(file), "listen") == "10.0.0.1");
  for (const char* line : {"listen = \"127.0.0.1\"", "listen = \"10.0.0.1:2222\"", "listen = 2222"}) {
    host.files[file] = line;
    CHECK_THAT(plan_join(host, kInvitation).error().message, Contains(file) && Contains("has listen"));
  }
}

TEST_CASE("a host without disks learns of later metaservers when it joins again", "[mend]") {
  Invitation later = kInvitation;
  later.metaservers.push_back({"h3", 1111});
  HostFacts host = installed("cl", {});
  host = after(host, plan_join(host, kInvitation).value());
  CHECK(after(host, plan_join(host, later).value()).known.addresses == later.metaservers);
  host = installed("h2", {"/disk/a"});
  CHECK(plan_join(after(host, plan_join(host, kInvitation).value()), later).value().changes_nothing());
}

TEST_CASE("a token is taken out of the command line", "[mend]") {
  Texts words{"join", "mendfs-12@h:1", "/disk/mendfs-a", "/a@b"};
  std::vector<char*> line{words[0].data(), words[1].data(), words[2].data(), words[3].data()};
  hide_tokens(line);
  CHECK(words == Texts{"join", "xxxxxxxxxxxxx", "/disk/mendfs-a", "/a@b"});
}

TEST_CASE("a member takes a later key of its filesystem, and no earlier one", "[mend]") {
  const HostFacts blank = installed("h2", {"/disk/a"});
  HostFacts host = after(blank, plan_join(blank, kInvitation).value());
  CHECK(setting_in(host.file(kMetaserverSettings), "join") == "true");
  CHECK(setting_in(host.file(kGatewaySettings), "metaserver") == "h1:1111,h2:1111");
  host.named.clear();
  Invitation later = kInvitation;
  later.key = {{key_of('l').last(), key_of('m').last()}, true};
  host = after(host, plan_join(host, later).value());
  CHECK(host.key == later.key);
  later.key = key_of('l');
  CHECK(plan_join(host, later).value().changes_nothing());
  later.filesystem = "other";
  CHECK_FALSE(plan_join(host, later).ok());
}

TEST_CASE("the metaservers of a host are not asked for another filesystem", "[mend]") {
  const cli::KnownMetaservers known{"id", {{"h1", 1111}, {"h2", 1111}}};
  CHECK(known.around({{"h2", 1111}}) == std::vector<Address>{{"h2", 1111}, {"h1", 1111}});
  CHECK(known.around({{"h2", 5}}) == std::vector<Address>{{"h2", 5}});
}

}  // namespace mendfs::mend::host_plan_test
