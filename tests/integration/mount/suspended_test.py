"""A mount that stands still for longer than its session lives, as that of a laptop that was closed."""

import os
import signal

import cluster
from cluster import Scenario, eventually


class Suspended(Scenario):
    def test_files_that_are_open_and_have_no_name_are_there_afterwards(self):
        system = self.cluster()
        # Whatever leaves the trash is kept for a lapsed session, so the test could not see which files are deleted.
        system.mend("set", "--trash", "off", "/")
        sleeper, other = system.mounts[0], system.mount().path
        (other / "deleted meanwhile").write_bytes(b"x" * 10_000)
        user = self.user(system, f"""
file = os.open({str(system.mnt / "temporary")!r}, os.O_CREAT | os.O_RDWR)
os.write(file, b"before" * 1000)
os.unlink({str(system.mnt / "temporary")!r})
say("open")
sys.stdin.readline()
assert os.pread(file, 10_000, 0) == b"before" * 1000
os.pwrite(file, b"after!", 3000)
os.fsync(file)
assert os.pread(file, 10_000, 0) == b"before" * 500 + b"after!" + b"before" * 499
say("unharmed")
sys.stdin.readline()
""")
        eventually(lambda: user.said() == ["open"], "the file is open")
        sleeper.signal(signal.SIGSTOP)
        self.addCleanup(sleeper.signal, signal.SIGCONT)
        eventually(lambda: len(system.status()["sessions"]) == 1, "the session has lapsed")
        # Files are deleted in the order in which they were made, so the user's file was looked at too.
        (other / "new").touch()
        os.unlink(other / "deleted meanwhile")
        os.unlink(other / "new")
        eventually(lambda: system.status()["inodes"] == 2, "the root and the user's file are left")
        system.metaserver.restart()
        sleeper.signal(signal.SIGCONT)
        user.tell("go on")
        eventually(lambda: user.said() == ["open", "unharmed"], "the user has gone on")
        user.tell("close it")
        self.assertEqual(user.wait(), 0)
        eventually(lambda: system.status()["inodes"] == 1, "the closed file is gone")


if __name__ == "__main__":
    cluster.main()
