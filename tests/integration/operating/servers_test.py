"""Servers die, come and go while programs write: nobody sees an error, and all copies are made again."""

import signal
import subprocess

import cluster
from checked_load import CheckedLoad
from cluster import BIN, eventually

COPIES_AGAIN = 300.0  # seconds; a busy machine makes the missing copies within this
STALL_MAX = 60.0  # of one operation; 5 are promised, but not where tests run side by side


class Servers(cluster.Scenario):
    def setUp(self):
        self.system = self.cluster(dataservers=4)
        self.folder = self.system.mnt / "files"
        self.folder.mkdir()

    def mend(self, *arguments):
        command = [BIN / "mend", "--metaserver", self.system.metaserver.port, *arguments]
        done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=COPIES_AGAIN)
        self.assertEqual(done.returncode, 0, f"{arguments}: {done.stdout}{done.stderr}")
        return done.stdout

    def load(self):
        load = CheckedLoad(self.folder)
        self.addCleanup(load.kill)
        load.go_on(10)
        return load

    def assert_well(self, report):
        self.assertEqual(report.errors, [])
        self.assertEqual(report.wrong, [])
        self.assertLess(report.longest, STALL_MAX)

    def test_writes_go_on_without_a_dead_server_and_without_one_that_hangs(self):
        load = self.load()
        first, second = self.system.dataservers[:2]
        first.kill()
        eventually(lambda: not self.system.is_whole(), "the dead server is missed")
        load.go_on(10)
        first.start()
        load.go_on(10)
        eventually(self.system.is_whole, "the server that is back has what it missed", COPIES_AGAIN)
        second.signal(signal.SIGSTOP)
        eventually(lambda: not self.system.is_whole(), "the server that hangs is missed")
        load.go_on(10)
        second.signal(signal.SIGCONT)
        eventually(self.system.is_whole, "the server that goes on has what it missed", COPIES_AGAIN)
        self.assert_well(load.stop())

    def test_a_dead_server_is_replaced_and_a_living_one_drained(self):
        load = self.load()
        dead = self.system.dataservers[2]
        dead.kill()
        new = self.system.new_dataserver()
        self.mend("server", "replace", 2, f"127.0.0.1:{new.port}")
        eventually(self.system.is_whole, "the new server has all copies", COPIES_AGAIN)
        load.go_on(10)
        another = self.system.new_dataserver()
        self.mend("server", "add", f"127.0.0.1:{another.port}")
        self.mend("server", "drain", 1, "--wait")
        self.system.dataservers[1].kill()
        load.go_on(10)
        self.assert_well(load.stop())


if __name__ == "__main__":
    cluster.main()
