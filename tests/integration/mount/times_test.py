"""One clock for all times, and files that the kernel keeps in memory."""

import contextlib
import mmap
import os
import shutil
import subprocess
import time

import cluster
from cluster import Scenario, eventually
from processes import LONG_DEADLINE

SECOND = 1_000_000_000
AHEAD = 20

# For a program that is to take the time from a clock that is AHEAD seconds ahead.
OTHER_CLOCK = f"""
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* time) {{
  const long done = syscall(SYS_clock_gettime, clock, time);
  if (done == 0 && clock == CLOCK_REALTIME) time->tv_sec += {AHEAD};
  return (int)done;
}}
"""


class OneClock(Scenario):
    def cluster_with_another_clock(self):
        if shutil.which("cc") is None:
            self.skipTest("no C compiler")
        system = self.cluster(start=False)
        library = system.directory / "clock.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-", "-o", str(library)], input=OTHER_CLOCK, text=True,
                       check=True)
        system.metaserver.command = ["env", f"LD_PRELOAD={library}", *system.metaserver.command]
        system.restart_servers()
        system.mount()
        return system

    def test_all_times_come_from_the_metaservers_clock(self):
        system = self.cluster_with_another_clock()
        source, target = system.mnt / "source", system.mnt / "target"
        for i in range(5):
            target.write_bytes(b"made %d" % i)  # a write
            source.touch()                      # and a time that the metaserver gives
            self.assertGreater(source.stat().st_mtime_ns, target.stat().st_mtime_ns, f"make sees it, round {i}")
            begin = time.time()
            target.write_bytes(b"made again")
            self.assertGreaterEqual(target.stat().st_mtime_ns, source.stat().st_mtime_ns, f"and is done, round {i}")
        self.assertLess(begin + AHEAD - 1, target.stat().st_mtime)
        self.assertLess(target.stat().st_mtime, time.time() + AHEAD + 1)

    def test_closing_and_syncing_are_no_changes(self):
        system = self.cluster()
        for i in range(50):
            path = system.mnt / f"file{i}"
            with open(path, "wb") as file:
                file.write(b"x" * i * 100)
                file.flush()
                if i % 2:
                    os.fchmod(file.fileno(), 0o755)
                written = os.fstat(file.fileno())
                if i % 3:
                    os.fsync(file.fileno())
            closed = path.stat()
            self.assertEqual((closed.st_mtime_ns, closed.st_ctime_ns), (written.st_mtime_ns, written.st_ctime_ns))
        time.sleep(0.2)  # what is told of a file after its fsync and its close
        self.assertEqual(closed.st_ctime_ns, path.stat().st_ctime_ns)

    def test_what_a_lost_mount_has_overwritten_gets_a_new_mtime(self):
        system = self.cluster()
        seen = system.mount().path / "table"
        seen.write_bytes(b"first")
        with contextlib.suppress(OSError):  # of the close
            with open(system.mnt / "table", "r+b", buffering=0) as table:
                table.write(b"again")
                os.fsync(table.fileno())
                before = seen.stat().st_mtime_ns
                os.pwrite(table.fileno(), b"later", 0)
                system.mounts[0].kill()
        eventually(lambda: seen.stat().st_mtime_ns > before, "backups see it", LONG_DEADLINE)

    def test_when_something_was_read_is_known_after_an_unmount_and_elsewhere(self):
        system = self.cluster()
        second = system.mount().path
        (system.mnt / "file").write_bytes(b"content")
        (system.mnt / "directory").mkdir()
        (system.mnt / "link").symlink_to("file")

        def atimes(root):
            return [os.lstat(root / name).st_atime_ns for name in ("file", "directory", "link")]
        before = atimes(system.mnt)
        (system.mnt / "file").read_bytes()
        os.listdir(system.mnt / "directory")
        os.readlink(system.mnt / "link")
        read = atimes(system.mnt)
        for old, new in zip(before, read):
            self.assertGreater(new, old)
        system.mounts[0].unmount()
        eventually(lambda: atimes(second) == read, "the other mount sees them")


MAP_LOCKED = 0x2000  # of mmap(2); Python has no name for it


class KeptInMemory(Scenario):
    @cluster.original_layout
    def test_a_second_read_asks_no_server_for_data_and_mends(self):
        system = self.cluster()
        data = os.urandom(3_000_000)
        path = system.mnt / "file"
        path.write_bytes(data)
        self.assertEqual(path.read_bytes(), data)
        start = system.locate("/file")["start"]
        # Some machines take idle pages away to save memory. They spare locked ones; a mount that drops them does not.
        with open(path, "rb") as file:
            locked = mmap.mmap(file.fileno(), 0, mmap.MAP_SHARED | MAP_LOCKED, mmap.PROT_READ)
        self.addCleanup(locked.close)

        def mended():
            return sum(int(slot.get("blocks_mended", 0)) for slot in system.status()["slots"])
        for copy in (0, 1):
            for block in (0, 5000):
                before = mended()
                server = (start + block + copy) % 3
                inode = system.locate("/file")["inode"]
                system.corrupt(server, "/file", "--block", block, "--copy", copy)
                self.assertEqual(path.read_bytes(), data)
                eventually(lambda: system.dataserver(server).rpc.block.verify(str(inode))["bad"] == [], "it is mended")
                eventually(lambda: mended() > before, "and counted")
        for server in system.dataservers:
            server.kill()
        self.assertEqual(path.read_bytes(), data, "from memory")

    def test_noauto_cache_reads_from_the_servers_at_each_open(self):
        system = self.cluster(options=["noauto_cache"])
        path = system.mnt / "file"
        path.write_bytes(b"x" * 5000)
        self.assertEqual(path.read_bytes(), b"x" * 5000)
        for server in system.dataservers:
            server.kill()
        reader = self.user(system, f"open({str(path)!r}, 'rb').read()")
        self.assertTrue(reader.stands_still(), "it waits for a server")


if __name__ == "__main__":
    cluster.main()
