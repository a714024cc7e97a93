"""This release and the next one (tests/next), host by host, while files are written and checked."""

import errno
import json
import os
import re

import cluster
from checked_load import CheckedLoad
from cluster import BIN, eventually
from everything import Histories
from processes import Server
from upgrades import UpgradeScenario, install

OLD, NEW = BIN, BIN / "next"
LEVEL_MAGIC = b"\xff\xff\xff\xffLv\xfe"
# What mend says during an election, or while a server is slow.
PASSING = re.compile("does not answer|does not lead|is not ready yet|no metaserver")


class Upgrade(UpgradeScenario):
    old, new = OLD, NEW

    def setUp(self):
        self.assertTrue((NEW / "mend").exists(), "the next release is missing: scripts/build next_programs")

    def finish(self, code, *options):
        """`mend upgrade finish` ends with that code, once a leader has heard all servers."""
        def answered():
            done = self.mend("upgrade", "finish", *options)
            return not PASSING.search(done.stderr) and done
        done = eventually(answered, "all servers answer")
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def newest_levels(self):
        return {(one["kind"], one["newest_level"]) for one in self.state()["programs"]}

    def restart(self, servers, release):
        for server in servers:
            self.assertEqual(server.terminate(), 0)
            install(server, release)
        for server in servers:
            server.start(wait=False)
        self.until_safe()

    def load_in(self, folder):
        folder.mkdir()
        load = CheckedLoad(folder)
        self.addCleanup(load.kill)
        return load

    def assert_unharmed(self, load):
        report = load.stop()
        self.assertEqual((report.errors, report.wrong), ([], []))
        print(f"{report.operations} operations, the longest {report.longest:.1f} s")

    def stores_level(self, server, level):
        """Whether its log or its segments have a value of that level."""
        def has_mark(path):
            try:
                return LEVEL_MAGIC + bytes([level]) in path.read_bytes()
            except OSError:  # a folder, or gone meanwhile
                return False
        return any(has_mark(path) for folder in ("log", "segments") for path in (server.store / folder).glob("*"))

    def test_host_by_host_back_again_forward_and_finished(self):
        old_mount = self.fill_three_hosts()
        system, hosts = self.system, self.hosts
        self.until_safe()
        level = self.state()["level"]
        self.assertIn("No upgrade is under way", self.until_safe(OLD))
        self.assertIn("nothing to finish", self.finish(0).stdout)

        new_mount = self.mount("new", NEW)
        new_mount.start()
        loads = [self.load_in(old_mount.path / "of-old"), self.load_in(new_mount.path / "of-new")]

        def bring_hosts_to(release, some=hosts):
            for host in some:
                self.restart(host, release)
                for load in loads:
                    load.go_on(10)
            self.assert_as_filled(release)

        bring_hosts_to(NEW, hosts[:1])
        eventually(lambda: "the next host may be restarted" in self.mend("status").stdout.partition("\nupgrade ")[2],
                   "mend status tells of the upgrade")
        refusal = self.finish(1, "--force").stderr
        for number, host in enumerate(hosts):
            for server in host:
                self.assertEqual(f":{server.port} runs" in refusal, number > 0, refusal)
        bring_hosts_to(NEW, hosts[1:])
        bring_hosts_to(OLD)
        bring_hosts_to(NEW)

        port = system.ports.take()
        gateway = Server("gateway", [OLD / "gateway", port, system.metaserver.port], system.directory / "gateway.log",
                         system.directory, port, None)
        self.addCleanup(gateway.kill)
        gateway.start()
        eventually(lambda: ("gateway", level) in self.newest_levels(), "the gateway has a session")
        self.assertEqual({(kind, newest - level) for kind, newest in self.newest_levels()},
                         {("metaserver", 1), ("dataserver", 1), ("mount", 1), ("mount", 0), ("gateway", 0)})
        refusal = self.finish(1).stderr
        self.assertIn(f"{old_mount.path} runs", refusal)
        self.assertIn("the gateway", refusal)
        self.assertIn("Now type `mend upgrade mounts`", self.until_safe())
        self.assertNotIn(str(new_mount.path), refusal)
        self.assertEqual([server.name for server in system.servers if self.stores_level(server, level + 1)], [])
        gateway.terminate()
        install(gateway, NEW)
        gateway.start()
        eventually(lambda: ("gateway", level) not in self.newest_levels(), "the session of the old gateway is over")
        self.assert_unharmed(loads.pop(0))

        finished = json.loads(self.finish(0, "--force", "--json").stdout)
        self.assertEqual((finished["level"], len(finished["shut_out"])), (level + 1, 1))
        self.assertEqual({one["newest_level"] for one in self.state()["programs"]}, {level + 1})
        self.assert_errno(errno.EIO, os.mkdir, old_mount.path / "too-late")
        eventually(lambda: "install the newer version" in old_mount.log.read_text(), "the old mount says why")
        loads[0].go_on(10)
        for server in system.servers:
            eventually(lambda server=server: self.stores_level(server, level + 1), f"{server.name} has the level")
        self.done("du", new_mount.path / "of-old")
        self.done("du", "/of-old")

        self.assertIn("install the newer version", self.refusal(self.mount_command("late", OLD))[1])
        for server in hosts[0]:
            server.kill()
            install(server, OLD)
            self.assertIn("install the newer version", self.refusal(server.command)[1])

        def misses_them():
            done = self.mend("upgrade", "status")
            self.assertNotEqual(done.returncode, 0, done.stdout)
            return done.returncode == 1 and "does not answer" in done.stderr
        eventually(misses_them, "a leader misses the first host")
        for server in hosts[0]:
            install(server, NEW)
            server.start(wait=False)
        self.until_safe()
        self.assert_unharmed(loads[0])
        self.assert_as_filled(NEW)
        self.assertEqual(Histories(system, new_mount.path, NEW).use(), [])
        self.done("scrub", "--wait")
        self.done("damaged")

    def test_a_version_two_levels_away_is_refused_and_changes_nothing(self):
        system = self.system = self.cluster()
        (system.mnt / "file").write_text("kept")
        skipping = {**os.environ, "MENDFS_SKIP_A_RELEASE": "1"}
        advice = f"upgrade to a release with format version {self.state()['level'] + 1} first"
        self.assertIn(advice, self.refusal(self.mount_command("ahead", NEW), env=skipping)[1])
        for server in (system.metaserver, system.dataserver(0)):
            self.assertEqual(server.terminate(), 0)
            install(server, NEW)
            self.assertIn(advice, self.refusal(server.command, env=skipping)[1])
            install(server, OLD)
            server.start()
        self.until_safe()
        self.assertEqual((system.mount().path / "file").read_text(), "kept")

    def test_a_new_metaserver_without_its_disk_raises_no_level(self):
        system = self.system = self.cluster()
        server, level = system.metaserver, self.state()["level"]
        server.terminate()
        install(server, NEW)
        away = server.store.rename(system.directory / "away")
        server.start()
        eventually(lambda: "session lapsed" in system.mounts[0].log.read_text() or
                   "newer version" in system.mounts[0].log.read_text(), "the mount has called it")
        server.kill()
        server.wipe()
        away.rename(server.store)
        server.start()
        (system.mnt / "goes-on").mkdir()
        self.assertEqual(self.state()["level"], level)

    def test_a_new_filesystem_has_the_newest_level(self):
        system = self.system = self.cluster(start=False)
        for server in system.servers:
            install(server, NEW)
        system.restart_servers()
        self.mount("new", NEW).start()
        state = self.state()
        self.assertEqual({one["newest_level"] for one in state["programs"]}, {state["level"]})
        self.assertTrue(state["calls_wait_for_a_restart"])

    def test_a_checkpoint_from_before_the_upgrade_gets_the_level_of_the_dataservers(self):
        system = self.system = self.cluster()
        (system.mnt / "file").write_text("kept")
        system.mounts[0].unmount()
        level = self.state()["level"]
        name = self.done("checkpoint", "create").split()[0]
        self.restart(system.servers, NEW)
        self.assertIn("mend upgrade finish", self.until_safe())
        self.finish(0)
        self.done("checkpoint", "restore", name)
        self.until_safe()
        self.assertEqual(self.state()["level"], level + 1)
        mount = self.mount("new", NEW)
        mount.start()
        self.assertEqual((mount.path / "file").read_text(), "kept")


if __name__ == "__main__":
    cluster.main()
