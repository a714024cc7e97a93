"""The upgrade from the real programs of a release before 2.0.0, which MENDFS_OLD_BIN names.

scripts/upgrade-check runs this file. It is no test of ctest, because it needs a build of that release.
"""

import errno
import json
import os
import pathlib
import signal
import subprocess
import time

import cluster
from cluster import BIN, eventually
from everything import Histories, Level18
from manifest import content_of, digests_in, manifest_of
from two_sites import Site
from upgrades import UpgradeScenario, install

OLD, NEW = pathlib.Path(os.environ["MENDFS_OLD_BIN"]), BIN
CONVERTED_LEVEL = 19
LEASE_SECONDS = 10
IMAGE_SIZE = 2 << 20
UNSENT_WRITES = "may have unsent writes"
WRITER = """
file = os.open({path!r}, os.O_WRONLY | os.O_CREAT)
os.write(file, b"sent " * 1000)
os.fsync(file)
say("open")
sys.stdin.readline()
say("writing")
os.write(file, b"unsent " * 1000)
os.fsync(file)
os.close(file)
"""


def without_atimes(manifest):
    return {path: {key: value for key, value in entry.items() if key != "atime"} for path, entry in manifest.items()}


def checkpoints_of(system):
    return {path for server in system.metaservers for path in server.store.glob("checkpoints/*")}


class PlannedStop(UpgradeScenario):
    old, new = OLD, NEW

    def test_back_before_the_commit_point_then_forward_and_converted(self):
        # 1.0.0 has level 17, and no mirrors.
        self.has_level_18 = "1.0.0" not in subprocess.check_output([OLD / "mend", "--version"], text=True)
        old_mount = self.fill_three_hosts()
        if self.has_level_18:
            self.begin_mirror(old_mount.path / "lab")
        self.until_safe(OLD)
        self.old_level = self.state(OLD)["level"]
        self.assertLess(self.old_level, CONVERTED_LEVEL)

        self.restart_one_host_too_early(old_mount.path)
        writer = self.stop_beside_a_writer(old_mount.path / "open")
        self.start_and_wait()
        self.go_back(writer)
        self.convert()
        self.check_refusals(old_mount)

        self.assert_as_filled(NEW)
        mount = self.mount("new", NEW)
        mount.start()
        self.assertEqual((mount.path / "beside a new host").read_bytes(), content_of(5000))
        self.assertEqual((mount.path / "open").read_bytes(), b"sent " * 1000 + b"unsent " * 1000)
        self.assertFalse((mount.path / "too-late").exists())
        self.assertEqual(Histories(self.system, mount.path).use(), [])
        if self.has_level_18:
            self.assertEqual(Level18(self.system, mount.path).use(), [])
            self.continue_mirror(mount.path / "lab")
        self.done("scrub", "--wait")
        self.done("damaged")

    def stop(self, servers):
        """Stops them together, as `systemctl stop` on all hosts does."""
        for server in servers:
            server.signal(signal.SIGTERM)
        for server in servers:
            self.assertEqual(server.wait(), 0, server.name)

    def start(self, servers, release):
        for server in servers:
            install(server, release)
            server.start(wait=False)

    def until_waits(self, is_expected, what):
        """Waits until is_expected() accepts what the conversion waits for."""
        def has_reason():
            reason = json.loads(self.mend("upgrade", "status", "--json").stdout).get("why_not_finish")
            return reason and "does not answer" not in reason and is_expected(reason)
        eventually(has_reason, what)

    def assert_held_up(self, words):
        """`mend status` names the obstacle, and `mend upgrade finish` does not pass it."""
        for command, code in ((["status"], 2), (["upgrade", "finish"], 1)):
            done = self.mend(*command)
            self.assertEqual(done.returncode, code, done)
            self.assertIn(words, done.stderr)

    def restart_one_host_too_early(self, mnt):
        """That happens if a host reboots between the installation of the package and the planned stop."""
        metaserver, dataserver = host = self.hosts[0]
        self.stop(host)
        stored = digests_in(dataserver.store)
        self.start(host, NEW)
        eventually(lambda: "does not serve yet" in dataserver.log.read_text(), "the new dataserver waits")
        with open(mnt / "beside a new host", "wb", buffering=0) as file:
            file.write(content_of(5000))
            os.fsync(file.fileno())
        self.assertTrue(metaserver.alive(), metaserver.last_words())
        self.assertEqual(digests_in(dataserver.store), stored)

    def stop_beside_a_writer(self, path):
        """The administrator forgets to unmount. Returns the user whose writes cannot be sent."""
        writer = self.user(self.system, WRITER.format(path=str(path)))
        eventually(lambda: "open" in writer.said(), "the file is open")
        self.stop(self.system.metaservers)
        self.stop(self.system.dataservers)
        writer.tell("go on")
        eventually(lambda: "writing" in writer.said(), "the user writes")
        self.assertTrue(writer.stands_still())
        return writer

    def start_and_wait(self):
        """The new programs start on two hosts and then on all, and convert nothing."""
        *upgraded, late = self.hosts
        stored = [digests_in(dataserver.store) for _, dataserver in upgraded]
        checkpoints = checkpoints_of(self.system)
        for host in upgraded:
            self.start(host, NEW)
        self.start(late, OLD)
        named = [f":{server.port} still runs an earlier version" for server in late]
        self.until_waits(lambda reason: all(words in reason for words in named), "the old servers are named")
        self.assert_held_up(named[1])
        self.assertEqual(self.mend("upgrade", "finish", "--force", "--without-missing", "--yes").returncode, 1)

        self.stop(late)
        self.start(late, NEW)
        self.until_waits(lambda reason: UNSENT_WRITES in reason and "still runs" not in reason,
                         "the old mount is named")
        # Each old session counts as running for the first lease. After that, only one that still calls is waited for.
        time.sleep(LEASE_SECONDS + 2)
        self.assert_held_up(UNSENT_WRITES)
        self.assertEqual(self.state()["level"], self.old_level)
        self.assertEqual([digests_in(dataserver.store) for _, dataserver in upgraded], stored)
        self.assertEqual(checkpoints_of(self.system), checkpoints)

    def go_back(self, writer):
        self.stop(self.system.servers)
        self.start(self.system.servers, OLD)
        self.assertEqual(writer.wait(), 0, "the old mount has not delivered its writes")
        self.until_safe(OLD)
        self.assertEqual(self.state(OLD)["level"], self.old_level)
        self.assert_as_filled(OLD)

    def convert(self):
        """The old mount is still running, but has no file open for writing. Nobody types a command."""
        checkpoints = checkpoints_of(self.system)
        self.stop(self.system.servers)
        self.start(self.system.servers, NEW)
        eventually(lambda: self.state()["level"] == CONVERTED_LEVEL, "the filesystem is converted")
        self.assertIn("No upgrade is under way", self.until_safe())
        self.assertTrue(checkpoints_of(self.system) - checkpoints, "no checkpoint was saved")

    def check_refusals(self, old_mount):
        advice = "install the newer version"
        self.assert_errno(errno.EIO, os.mkdir, old_mount.path / "too-late")
        eventually(lambda: advice in old_mount.log.read_text(), "the old mount says why")
        self.assertIn(advice, self.refusal(self.mount_command("late", OLD))[1])

        metaserver, dataserver = host = self.hosts[0]
        self.stop(host)
        stored = [digests_in(dataserver.store), digests_in(metaserver.store / "log")]
        for server in host:
            install(server, OLD)
            self.assertIn(advice, self.refusal(server.command)[1])
        self.assertEqual([digests_in(dataserver.store), digests_in(metaserver.store / "log")], stored)
        self.start(host, NEW)
        self.until_safe()

    def push(self):
        return self.first.answer("mirror", "/lab", "site2:/lab", "--ssh", self.second.ssh())

    def begin_mirror(self, lab):
        target = self.cluster(dataservers=2, start=False, original_layout=True)
        self.start(target.servers, OLD)
        target.restart_servers()
        self.mount("old", OLD, target).start()
        self.first, self.second = Site(self.system, "site1", OLD), Site(target, "site2", OLD)
        (lab / "papers").mkdir(parents=True)
        (lab / "papers/draft").write_bytes(content_of(3000))
        (lab / "image").write_bytes(os.urandom(IMAGE_SIZE))
        self.assertGreater(int(self.push()["bytes"]), IMAGE_SIZE)
        target.mounts[0].unmount()

    def continue_mirror(self, lab):
        target = self.second.system
        self.stop(target.servers)
        self.start(target.servers, NEW)
        target.restart_servers()
        for site in (self.first, self.second):
            site.install(NEW)
        with open(lab / "image", "r+b") as image:
            image.write(b"x" * 4096)
        (lab / "papers").rename(lab / "published")
        pushed = self.push()
        self.assertLess(int(pushed["bytes"]), IMAGE_SIZE // 20)
        snapshot = pushed["streams"][-1]["snapshot"]
        copy = self.mount("new", NEW, target)
        copy.start()
        arrived = without_atimes(manifest_of(copy.path / "lab/.snap" / snapshot))
        self.assertIn("published/draft", arrived)
        self.assertEqual(arrived, without_atimes(manifest_of(lab / ".snap" / snapshot)))


if __name__ == "__main__":
    cluster.main()
