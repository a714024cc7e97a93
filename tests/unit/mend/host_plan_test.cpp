#include "mend/setup/host_plan.h"

#include <catch2/catch.hpp>

#include "mend/host/tokens.h"
#include "mend/setup/disk_plan.h"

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

ClusterView first_host() {
  ClusterView view;
  view.filesystem = "id";
  view.dataservers.push_back({0, {"h1", 2222}, "h1"});
  view.members.push_back({.address = {"h1", 1111}});
  return view;
}

const Invitation kInvitation{key_of('k'), first_host()};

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
                 !Contains("ProtectHome"));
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
  CHECK_THAT(refusal_for({.folder = "/b", .state = DiskFacts::State::HasStore, .damage = "rot"}),
             Contains("Keep that store"));
  CHECK_THAT(refusal_for({.folder = "/root/b", .closed_by = "/root"}), Contains("chmod o+x /root"));
  CHECK_THAT(refusal_for({.folder = kStateFolder}), Contains("metadata"));
}

/// h2 was installed anew. Its dataservers 1 and 2 are on /b and /a.
struct Reinstalled {
  Reinstalled() {
    cluster.dataservers.push_back({1, {"h2", 2222}, "h2", false, false});
    cluster.dataservers.push_back({2, {"h2", 2223}, "h2", false, false});
    for (std::size_t i = 0; i < 2; ++i) {
      host.named[i].state = DiskFacts::State::HasStore;
      host.named[i].store = StoreFacts{"id", 2 - i, {"h1:2222", "h2:2222", "h2:2223"}, {{"h1", 1111}}, 1, "/renew"};
    }
  }
  Result<HostPlan> join() const { return plan_join(host, {key_of('k'), cluster}); }
  Result<HostPlan> init(bool restores) const { return plan_init(host, key_of('f'), cluster_of_stores(host), restores); }
  Texts places() const {
    Texts texts;
    const HostPlan plan = join().value();
    for (const HostDisk& disk : plan.disks) texts.push_back(to_string(disk.address) + disk.folder);
    return texts;
  }
  void keep_metadata() {
    host.store = host.metastore = "/meta";
    host.metastore_aside = "/meta.before-1";
    host.has_metadata = true;
  }

  HostFacts host = installed("h2", {"/a", "/b"});
  ClusterView cluster = first_host();
};

TEST_CASE_METHOD(Reinstalled, "each store gets its address back", "[mend]") {
  CHECK(places() == Texts{"h2:2222/b", "h2:2223/a"});
  CHECK(join().value().stores == Texts{"/a", "/b"});
  host = after(host, join().value());
  CHECK(join().value().changes_nothing());
  std::swap(host.named[0].store, host.named[1].store);
  CHECK(places() == Texts{"h2:2222/a", "h2:2223/b"});
  CHECK((join().value().stopped.size() == 2 && join().value().servers.size() == 2));
}

TEST_CASE_METHOD(Reinstalled, "a blank disk takes the place of a store only if no metaserver serves", "[mend]") {
  host.named[1] = {.folder = "/b", .device = 2};
  CHECK(places() == Texts{"h2:2223/a", "h2:2224/b"});
  CHECK_THAT(join().value().notes.back(), Contains("mend server drain 1"));
  cluster.why_not_served = "no leader";
  CHECK(places() == Texts{"h2:2222/b", "h2:2223/a"});
  host.named[1].device = host.system_device;
  CHECK(places() == Texts{"h2:2223/a", "h2:2224/b"});
  host = after(host, join().value());
  host.files[kDataserverSettings] += "allow-unmounted = true\n";
  CHECK(places() == Texts{"h2:2222/b", "h2:2223/a"});
  host = installed("new", {"/a"});
  CHECK(join().error().message == "no leader");
}

TEST_CASE_METHOD(Reinstalled, "no store gets a twin or another filesystem", "[mend]") {
  std::string sentence;
  SECTION("a living host") {
    cluster.dataservers[1].answers = true;
    sentence = "h2 is a member already, and runs";
  }
  SECTION("a copy of a living store") {
    host.named[0].store->slot = 0;
    sentence = "which runs at h1:2222";
  }
  SECTION("two of one dataserver") {
    host.named[0].store->slot = 1;
    sentence = "both have a store";
  }
  SECTION("a stranger") {
    host.named[0].store->filesystem = "other";
    sentence = "another filesystem";
  }
  SECTION("its port is in use") {
    host.busy_ports = {2223};
    sentence = "listens on port 2223";
  }
  CHECK_THAT(join().error().message, Contains(sentence) && !Contains("empty") && !Contains("host remove"));
}

TEST_CASE_METHOD(Reinstalled, "old metadata is put aside only beside a leader", "[mend]") {
  keep_metadata();
  CHECK(join().value().moved.size() == 1);
  host.metastore_aside.clear();
  CHECK_THAT(join().error().message, Contains("move its files away"));
  cluster.why_not_served = "no leader";
  CHECK(join().value().moved.empty());
  host.name = "new";
  CHECK(Unfinished::parse(after(host, join().value()).file(kUnfinishedFile)).former_names.contains("h2"));
  cluster.members.push_back({.address = {"h2", 1111}});
  CHECK_THAT(join().error().message, Contains("--address h2"));
}

TEST_CASE_METHOD(Reinstalled, "a metaserver of a former group is started with a new directory", "[mend]") {
  host = after(host, join().value());
  keep_metadata();
  CHECK(join().value().changes_nothing());
  cluster.outdated.push_back({"h2", 1111});
  const HostPlan plan = join().value();
  CHECK(plan.stopped == Texts{"mendfs-metaserver"});
  CHECK(plan.moved.size() == 1);
  CHECK(plan.servers.at(0).unit == "mendfs-metaserver");
  host.busy_ports.erase(1111);
  cluster.members.push_back({.address = {"h2", 1111}, .answers = false});
  CHECK(join().value().moved.empty());
}

TEST_CASE_METHOD(Reinstalled, "init makes no new filesystem of stores", "[mend]") {
  CHECK_THAT(init(false).error().message, Contains("mend init --restore /a /b"));
  CHECK(Unfinished::parse(after(host, init(true).value()).file(kUnfinishedFile)).restores);
  CHECK_THAT(plan_init(installed("h1", {"/a"}), key_of('f'), {}, true).error().message, Contains("none of these"));
  ClusterView living = cluster_of_stores(host);
  living.members[0].answers = true;
  CHECK_THAT(plan_init(host, key_of('f'), living, true).error().message, Contains("on h1 runs"));
  keep_metadata();
  CHECK_THAT(init(true).error().message, Contains("still has the metadata"));
  CHECK(after(host, init(false).value()).known.filesystem == "id");
}

TEST_CASE_METHOD(Reinstalled, "a disk is retired once it has left, or is gone", "[mend]") {
  host = after(host, join().value());
  host.with_store = {"/a", "/b"};
  host.named[1] = {.folder = "/c", .device = 3};
  CHECK_THAT(join().error().message, Contains("mend server drain h2:2222"));
  host.busy_ports.erase(2222);
  CHECK_FALSE(join().ok());
  SECTION("drained") { cluster.dataservers.erase(cluster.dataservers.begin() + 1); }
  SECTION("taken out") { host.with_store.erase("/b"); }
  CHECK(places() == Texts{"h2:2223/a", "h2:2224/c"});
  CHECK(join().value().stopped == Texts{"mendfs-dataserver@2222"});
}

TEST_CASE_METHOD(Reinstalled, "only a store that has left is renewed", "[mend]") {
  CHECK_FALSE(after(host, join().value()).files.contains("/renew"));
  cluster.dataservers.pop_back();
  CHECK(after(host, join().value()).files.contains("/renew"));
  cluster.why_not_served = "no leader";
  CHECK_FALSE(after(host, join().value()).files.contains("/renew"));
}

TEST_CASE_METHOD(Reinstalled, "neither a second restore nor the old group starts beside a restore", "[mend]") {
  cluster = cluster_of_stores(host);
  cluster.restoring_host = "h1";
  CHECK_THAT(plan_init(host, key_of('f'), cluster, true).error().message, Contains("on h1 runs"));
  CHECK(join().ok());
  keep_metadata();
  CHECK_THAT(join().error().message, Contains("end the restore on h1"));
  host.named.clear();
  CHECK_THAT(join().error().message, Contains("end the restore on h1"));
}

TEST_CASE_METHOD(Reinstalled, "stores are given to the servers also if the settings were put back", "[mend]") {
  host = after(host, join().value());
  host.busy_ports.clear();
  keep_metadata();
  CHECK(join().value().stores == Texts{kStateFolder, "/meta", "/a", "/b"});
}

TEST_CASE_METHOD(Reinstalled, "one disk of a host does not take its metaserver along", "[mend]") {
  host.name = "new";
  host.named.pop_back();
  CHECK(after(host, join().value()).file(kUnfinishedFile).empty());
}

TEST_CASE_METHOD(Reinstalled, "an old disk that turns up can have its place back", "[mend]") {
  host = after(host, join().value());
  host.with_store = {"/a", "/b"};
  host.named[1].folder = "/old";
  cluster.dataservers[1].answers = true;
  CHECK_THAT(join().error().message, Contains("stop that dataserver"));
  cluster.dataservers[1].answers = false;
  CHECK(places() == Texts{"h2:2222/old", "h2:2223/a"});
}

TEST_CASE("join replaces a key that is not in use, and keeps it", "[mend]") {
  HostFacts host = installed("cl", {});
  const HostPlan plan = plan_join(host, kInvitation).value();
  CHECK((plan.servers.empty() && plan.disks.empty() && !plan.gateway));
  const HostFacts joined = after(host, plan);
  CHECK(joined.key == kInvitation.key);
  CHECK(joined.file(kUnusedKeyFile) == key_of('p').text());
  CHECK(joined.known.around({{"h1", 1111}}) == kInvitation.cluster.metaservers());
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
  later.cluster.spares.push_back({"h3", 1111});
  HostFacts host = installed("cl", {});
  host = after(host, plan_join(host, kInvitation).value());
  CHECK(after(host, plan_join(host, later).value()).known.addresses == later.cluster.metaservers());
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
  later.cluster.filesystem = "other";
  CHECK_FALSE(plan_join(host, later).ok());
}

TEST_CASE("the metaservers of a host are not asked for another filesystem", "[mend]") {
  const cli::KnownMetaservers known{"id", {{"h1", 1111}, {"h2", 1111}}};
  CHECK(known.around({{"h2", 1111}}) == std::vector<Address>{{"h2", 1111}, {"h1", 1111}});
  CHECK(known.around({{"h2", 5}}) == std::vector<Address>{{"h2", 5}});
}

}  // namespace mendfs::mend::host_plan_test
