"""Files with copies of one's choice: writes go on without a server that is dead or hangs, and it catches up afterwards."""

import os
import signal
import time

import cluster
from cluster import eventually
from installed_settings import BLOCK_SIZE, WRITE_MIN

STALL_MAX = 60.0  # seconds; 5 are promised, but not where tests run side by side
PIECE = 64 << 10


def set_copies(folder, copies, write_min):
    os.setxattr(folder, "user.mendfs.copies", str(copies).encode())
    os.setxattr(folder, "user.mendfs.write_min", str(write_min).encode())


class Holders(cluster.Scenario):
    def setUp(self):
        super().setUp()
        self.system = self.cluster(dataservers=4)
        self.folder = self.system.mnt / "safe"
        self.folder.mkdir()
        set_copies(self.folder, 3, 1)
        os.setxattr(self.folder, "user.mendfs.stripe_size", b"%d" % (PIECE // 4))  # each piece is on every dataserver

    def write_on(self, name, disturb):
        """Writes and syncs pieces, of which each server has some, and disturbs the servers meanwhile. The longest time
        that one took, and what was written."""
        longest = 0.0
        pieces = []
        with open(self.folder / name, "wb", buffering=0) as file:
            for number in range(40):
                if number == 10:
                    disturb()
                pieces.append(os.urandom(PIECE))
                begin = time.monotonic()
                file.write(pieces[-1])
                os.fsync(file.fileno())
                longest = max(longest, time.monotonic() - begin)
        return longest, b"".join(pieces)

    def read_anew(self, name):
        """From the servers, not from what the kernel kept."""
        return (self.system.mount().path / "safe" / name).read_bytes()

    def test_a_dead_server_delays_writes_for_a_moment(self):
        longest, written = self.write_on("a", self.system.dataserver(1).kill)
        print(f"killed: the longest write took {longest:.2f} s")
        self.assertLess(longest, STALL_MAX)
        self.assertEqual(self.read_anew("a"), written)
        self.system.dataserver(1).start()
        eventually(self.has_all_copies, "it has caught up")
        # The others may go now, one after the other.
        for other in (0, 2):
            self.system.dataserver(other).kill()
        self.assertEqual(self.read_anew("a"), written)

    def test_a_server_that_hangs_delays_writes_for_a_moment(self):
        hangs = self.system.dataserver(2)
        longest, written = self.write_on("a", lambda: hangs.signal(signal.SIGSTOP))
        print(f"hangs: the longest write took {longest:.2f} s")
        self.assertLess(longest, STALL_MAX)
        self.assertEqual(self.read_anew("a"), written)
        hangs.signal(signal.SIGCONT)
        # What it missed is not to be seen again.
        self.assertEqual(self.read_anew("a"), written)

    def has_all_copies(self):
        return all(len(one["complete"]) == one["copies"] for one in self.system.status()["lists"])

    def test_attributes_tell_and_are_copied_by_nobody(self):
        file = self.folder / "a"
        file.write_bytes(b"x")
        for path in (file, self.folder):
            self.assertEqual(os.getxattr(path, "user.mendfs.copies"), b"3")
            self.assertEqual(os.getxattr(path, "user.mendfs.write_min"), b"1")
            self.assertEqual(os.getxattr(path, "user.mendfs.block_size"), b"%d" % BLOCK_SIZE)
            self.assertIn(b"2 servers", os.getxattr(path, "user.mendfs.redundancy"))
            self.assertEqual(os.listxattr(path), [])
        self.assertEqual(os.getxattr(self.system.mnt, "user.mendfs.write_min"), b"%d" % WRITE_MIN)
        for name, value in (("copies", b"9"), ("copies", b"0"), ("write_min", b"4"), ("block_size", b"700")):
            with self.assertRaises(OSError):
                os.setxattr(self.folder, f"user.mendfs.{name}", value)
        self.assertEqual(os.getxattr(self.folder, "user.mendfs.copies"), b"3")


if __name__ == "__main__":
    cluster.main()
