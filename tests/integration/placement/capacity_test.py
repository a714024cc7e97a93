"""Disks of any size are used to their end, and no change of servers fills one."""

import os
import signal

import cluster
from cluster import eventually
from machines import MIB, NOISE, RESERVE, Machines, holds
from processes import LONG_DEADLINE

FILE_MIB = len(NOISE) // MIB


class Capacity(Machines):
    def start(self, disks):
        super().start(disks)
        self.use_large_blocks()
        self.mend("set", "--copies", 2, "/")  # With three copies on three hosts, the metaserver has no disks to choose.

    def df(self):
        """MiB: used, available."""
        disk = os.statvfs(self.mnt)
        return (disk.f_blocks - disk.f_bfree) * disk.f_frsize / MIB, disk.f_bavail * disk.f_frsize / MIB

    def test_small_and_large_disks_are_filled_and_df_tells_it(self):
        disks = [(host, size) for host in ("h1", "h2", "h3") for size in (75, 300)]
        self.start(disks)
        eventually(lambda: self.df()[1] > 0, "df knows the disks")
        used, available = self.df()
        self.assertLess(used, 1)

        files = self.write(50)
        eventually(lambda: 95 <= self.df()[0] <= 110, "df counts 100 MiB as used")
        files += self.fill()
        written = len(files) * FILE_MIB
        self.assertGreaterEqual(written, 0.9 * holds(disks))
        self.assertAlmostEqual(available / written, 1, delta=0.1)
        self.assertEqual(self.sharing_a_host(files, [host for host, _ in disks]), [])
        self.assert_intact(files[::20] + files[-3:])

    def test_a_small_disk_beside_large_ones_adds_to_them(self):
        disks = [("h1", 200), ("h2", 200), ("h3", 200), ("h4", 50)]
        self.start(disks)
        self.assertGreaterEqual(len(self.fill()) * FILE_MIB, 0.9 * holds(disks))

    def test_full_disks_get_a_large_one_beside_them(self):
        self.start([(host, 75) for host in ("h1", "h2", "h3")])
        files = self.fill()
        self.mend("server", "add", self.new_server("h4", 375))
        for _ in range(10):
            files += eventually(self.can_write, "writes work again", LONG_DEADLINE)
        self.assert_intact(files)

    def test_a_drain_that_cannot_fit_is_refused(self):
        self.start([("h1", 75), ("h2", 75), ("h3", 75), ("h3", 75)])
        files = self.write(45)
        eventually(lambda: self.df()[0] > 85, "the metaserver has heard of them")
        self.assertRegex(self.refused("server", "drain", "h3"), r"\d+ MiB")
        self.assertFalse(any(slot["leaving"] for slot in self.system.status()["slots"]))
        self.assert_intact(files + self.write(5))

    def test_a_drain_that_is_stopped_leaves_no_half_made_copies(self):
        self.start([(host, 100) for host in ("h1", "h2", "h3", "h4")])
        files = self.write(40)

        def stored():
            return sum(int(slot["stored_bytes"]) for slot in self.system.status()["slots"]) / MIB
        eventually(lambda: stored() >= 160, "the metaserver has heard of them")
        before = stored()
        # Nothing is copied to or from this one, so the drain cannot end.
        hanging = self.system.dataserver(0)
        hanging.signal(signal.SIGSTOP)
        self.mend("server", "drain", "h4")
        eventually(lambda: any(len(held["holders"]) > held["copies"] for held in self.system.status()["lists"]),
                   "copies are being made")
        self.mend("server", "drain", "h4", "--stop")
        hanging.signal(signal.SIGCONT)
        self.wait_until_well()
        eventually(lambda: stored() < before + 1, "there are two copies of each block, and no more", LONG_DEADLINE)
        self.assert_intact(files)

    def test_a_dead_server_is_replaced_where_two_thirds_are_full(self):
        size = 100
        disks = [(host, size) for host in ("h1", "h2", "h3")]
        self.start(disks)
        files = self.write(int(holds(disks) * 2 / 3 / FILE_MIB))
        self.system.dataserver(2).kill()
        self.mend("server", "replace", 2, self.new_server("h4", size), "--wait")
        self.wait_until_well()
        self.assertLess(max(self.used(slot) for slot in (0, 1, 3)), size - RESERVE)
        self.assert_intact(files[::10] + self.write(5))


if __name__ == "__main__":
    cluster.main()
