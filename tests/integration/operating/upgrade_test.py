"""This release and the next one (tests/next), host by host, while files are written and checked.

scripts/upgrade-check runs the first test with the last release and this one.
"""

import errno
import json
import os
import pathlib
import re
import subprocess

import cluster
from checked_load import CheckedLoad
from cluster import BIN, Scenario, eventually
from everything import Histories, change_plain, fill_plain
from manifest import manifest_of
from processes import DEADLINE, Mount, Server

# With the programs of the last release, these are the new ones.
OLD, NEW = (pathlib.Path(os.environ["MENDFS_OLD_BIN"]), BIN) if "MENDFS_OLD_BIN" in os.environ else (BIN, BIN / "next")
LEVEL_MAGIC = b"\xff\xff\xff\xffLv\xfe"
# What mend says during an election, or while a server is slow.
PASSING = re.compile("does not answer|does not lead|is not ready yet|no metaserver")


def install(process, release):
    process.command[0] = str(release / os.path.basename(process.command[0]))


class Upgrade(Scenario):
    maxDiff = None

    def setUp(self):
        self.assertTrue((NEW / "mend").exists(), "the next release is missing: scripts/build next_programs")

    def mend(self, *arguments, release=NEW):
        metaservers = ",".join(str(server.port) for server in self.system.metaservers)
        command = [release / "mend", *arguments, "--metaserver", metaservers]
        return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE)

    def done(self, *arguments, release=NEW):
        done = self.mend(*arguments, release=release)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def finish(self, code, *options):
        """`mend upgrade finish` ends with that code, once a leader has heard all servers."""
        def answered():
            done = self.mend("upgrade", "finish", *options)
            return not PASSING.search(done.stderr) and done
        done = eventually(answered, "all servers answer")
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def state(self):
        """One that does not answer in time has no version."""
        def complete():
            state = json.loads(self.mend("upgrade", "status", "--json").stdout)
            return "programs" in state and all(one["answers"] for one in state["programs"]) and state
        return eventually(complete, "all programs answer")

    def until_safe(self, release=NEW):
        """What `mend upgrade status` says then."""
        def page():
            done = self.mend("upgrade", "status", release=release)
            return done.returncode == 0 and done.stdout
        return eventually(page, "the next host may be restarted")

    def newest_levels(self):
        return {(one["kind"], one["newest_level"]) for one in self.state()["programs"]}

    def restart(self, servers, release):
        for server in servers:
            self.assertEqual(server.terminate(), 0)
            install(server, release)
        for server in servers:
            server.start(wait=False)
        self.until_safe()

    def mount(self, name, release):
        path = self.system.directory / name
        command = [*self.system.mount_command(path, ["noatime"]), "-f"]
        mount = Mount(name, command, path.with_suffix(".log"), path.parent, path)
        install(mount, release)
        self.system.mounts.append(mount)
        return mount

    def fill(self, mnt):
        (mnt / "plain").mkdir()
        fill_plain(mnt / "plain")
        change_plain(mnt / "plain")
        Histories(self.system, mnt, OLD).fill()

    def look(self, release):
        """At all that fill() has made. A new mount has none of it in its caches."""
        mount = self.mount(f"look{len(self.system.mounts)}", release)
        mount.start()
        seen = manifest_of(mount.path / "plain") | Histories(self.system, mount.path, release).look()
        mount.unmount()
        return seen

    def assert_as_filled(self, release):
        now = self.look(release)
        self.assertEqual({key: (self.filled.get(key), now.get(key)) for key in self.filled.keys() | now.keys()
                          if self.filled.get(key) != now.get(key)}, {})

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

    # The stories of everything.py begin in this layout, and an older release may have no other.
    @cluster.original_layout
    def test_host_by_host_back_again_forward_and_finished(self):
        system = self.system = self.cluster(dataservers=3, metaservers=3, start=False)
        hosts = list(zip(system.metaservers, system.dataservers))
        for number, server in enumerate(system.dataservers):
            server.command += ["--host", f"h{number}"]
        for server in system.servers:
            install(server, OLD)
        system.restart_servers()
        old_mount = self.mount("old", OLD)
        old_mount.start()
        self.done("set", "--copies", "3", "--write-min", "2", "/", release=OLD)
        self.fill(old_mount.path)
        self.filled = self.look(OLD)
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
        if OLD == BIN:  # only the next release of the tests marks all that it stores
            for server in system.servers:
                eventually(lambda server=server: self.stores_level(server, level + 1), f"{server.name} has the level")
        self.done("du", new_mount.path / "of-old")
        self.done("du", "/of-old")

        self.assertIn("install the newer version", self.refusal(self.mount_command("late"))[1])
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

    def mount_command(self, name, release=OLD):
        mount = self.mount(name, release)
        mount.path.mkdir()
        return mount.command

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
