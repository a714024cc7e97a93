"""Who gets the space of nearly full disks: users first, then useful repairs, then the trash. With the settings of
`mend init`."""

import os
import shutil
import signal

import cluster
from cluster import eventually
from machines import MIB, Machines
from processes import LONG_DEADLINE

FILE_SIZE = MIB // 2


class Space(Machines):
    def install(self, hosts=("h1", "h1", "h2", "h2", "h3", "h3"), replace_after=600, disk_size="96M"):
        self.system = self.cluster(dataservers=len(hosts), start=False)
        self.system.metaserver.command += ["--replace-after", str(replace_after)]
        for server, host in zip(self.system.dataservers, hosts):
            server.command += ["--host", host, "--max-size", disk_size]
        self.system.restart_servers()
        self.mnt = self.system.mount().path
        self.system.until_writable()
        self.file_count = 0
        self.wait_until_well()
        self.capacity = eventually(lambda: shutil.disk_usage(self.mnt).total, "df knows the disks")

    def store(self, name, part):
        """Fills this part of the filesystem with a new folder. Returns its files."""
        (self.mnt / name).mkdir()
        return self.write(int(part * self.capacity / FILE_SIZE), FILE_SIZE, self.mnt / name)

    def trash(self):
        return self.system.status()["trash"]

    def advice(self):
        return " ".join(found["advice"] for found in self.system.metaserver.rpc.ring.health()["verdict"]["findings"])

    def stop(self, *slots):
        for slot in slots:
            self.system.dataserver(slot).signal(signal.SIGTERM)
        eventually(lambda: not any(set(slots) & set(held["holders"]) for held in self.system.status()["lists"]),
                   "writes go on without the stopped dataservers")

    def wait_for_repairs_to_stop(self):
        eventually(lambda: "The repair waits" in self.advice()
                   and all(held["complete"] == held["holders"] for held in self.system.status()["lists"]),
                   "the status says that the repair waits", LONG_DEADLINE)

    def test_a_deleted_folder_outlasts_a_reboot_at_90_percent(self):
        # Disks that are filled within seconds differ by some MiB. On smaller ones, the fullest could reach its reserve
        # for writes of 3 MiB, and the trash would rightly be purged without any reboot.
        self.install(disk_size="256M")
        self.store("data", 0.82)
        files = self.store("thesis", 0.08)
        shutil.rmtree(self.mnt / "thesis")
        self.stop(4, 5)
        eventually(lambda: not any(self.system.dataserver(slot).alive() for slot in (4, 5)), "the host is off")
        self.system.restart_servers()
        self.wait_until_well()
        self.mend("trash", "restore", "/thesis")
        self.assertEqual(self.trash()["events"], [])
        self.assert_intact(files, FILE_SIZE)

        self.store("more", 0.02)
        eventually(lambda: any(title.startswith("The filesystem is 9") for title in self.findings()), "the status warns")
        self.assertEqual(self.run_mend("status").returncode, 1)
        eventually(lambda: self.run_mend("upgrade", "status").returncode == 0, "an upgrade may go on")

    def test_a_host_that_is_off_leaves_the_trash_and_room_for_writes(self):
        self.install(replace_after=2)
        self.store("data", 0.65)
        self.store("old", 0.05)
        shutil.rmtree(self.mnt / "old")
        self.stop(4, 5)
        self.wait_for_repairs_to_stop()
        self.assertIn("80 %", self.advice())
        self.assertEqual(self.trash()["events"], [])
        self.assert_intact(self.store("new", 0.1)[-3:], FILE_SIZE)

    def test_the_trash_makes_room_for_a_drain(self):
        self.install(hosts=("h1", "h2", "h3", "h4"))
        files = self.store("data", 0.3)
        self.store("old", 0.6)
        shutil.rmtree(self.mnt / "old")
        self.mend("server", "drain", "3", "--wait")
        self.assertGreater(self.trash()["entries"], 10)
        self.assert_intact(files[::10], FILE_SIZE)

    def test_the_move_of_a_small_file_purges_nothing(self):
        self.install(hosts=("h1", "h2", "h3"))
        (self.mnt / "scratch").mkdir()
        self.mend("set", "--copies", "2", "/scratch")
        (self.mnt / "scratch" / "note").write_bytes(b"note")
        self.store("old", 0.9)
        # Less free space than a migration leaves to users, but more than it leaves on each disk.
        for number in range(1000):
            if shutil.disk_usage(self.mnt).free < 0.048 * self.capacity:
                break
            self.store(f"old/{number}", 1.01 * FILE_SIZE / self.capacity)
            eventually(lambda: shutil.disk_usage(self.mnt).used >= self.file_count * FILE_SIZE, "df shows the file")
        shutil.rmtree(self.mnt / "old")
        (self.mnt / "scratch" / "note").rename(self.mnt / "note")
        eventually(lambda: self.system.metaserver.rpc.ns.set_redundancy("/note", 0, 0, 0)["copies"] == 3,
                   "the file is migrated", LONG_DEADLINE)
        self.assertEqual(self.trash()["events"], [])

    def test_the_trash_makes_room_for_a_migration(self):
        self.install(hosts=("h1", "h2", "h3"))
        (self.mnt / "data").mkdir()
        (self.mnt / "data" / "large").write_bytes(content := os.urandom(self.capacity // 8))
        self.store("old", 0.77)
        shutil.rmtree(self.mnt / "old")
        eventually(lambda: all(int(slot["stored_bytes"]) > 0.85 * self.capacity for slot in self.system.status()["slots"]),
                   "the metaserver has heard of all files")
        self.mend("set", "--block-size", "64K", "/data")
        eventually(lambda: self.system.metaserver.rpc.ns.set_redundancy("/data", 0, 0, 0)["following"] == 0,
                   "the file is migrated", LONG_DEADLINE)
        self.assertGreater(self.trash()["entries"], 10)
        self.assertTrue((self.mnt / "data" / "large").read_bytes() == content)


if __name__ == "__main__":
    cluster.main()
