"""The work behind each row of bench/disks.py."""

import contextlib
import dataclasses
import os
import pathlib
import random
import shutil
import time
from concurrent import futures

from caches import forget_file
from disk_meter import Meter
from disk_systems import MendfsOnDisks
from model_disk import Disk
from system import require

KIB = 1 << 10
MIB = 1 << 20
PAGE = 4 * KIB
CONTENT = random.Random(1).randbytes(MIB)
DEFRAGMENTED_AFTER_S = 60  # A dataserver begins after 15 to 20 s, and tries again what compaction has disturbed.
GROWN_MIB = 512  # From here on, a store has segments of the full size.
READS_BESIDE_SCRUB = 20  # A second, for each disk.
WRITEBACK_S = 35  # The kernel keeps dirty pages for 30 s, and looks for them every 5 s.


def write_file(path: pathlib.Path, size: int, sync: bool = False) -> None:
    with open(path, "wb", buffering=0) as file:
        for done in range(0, size, MIB):
            file.write(CONTENT[:size - done])
        if sync:
            os.fsync(file.fileno())


def read_file(path: pathlib.Path, size: int, offset: int = 0) -> None:
    forget_file(path)
    with open(path, "rb", buffering=0) as file:
        for done in range(0, size, MIB):
            read_piece(file.fileno(), min(MIB, size - done), offset + done)


def read_piece(descriptor: int, size: int, offset: int) -> None:
    require(len(os.pread(descriptor, size, offset)) == size, "a read was short")


def stored_mib(disk: Disk) -> float:
    return sum(path.stat().st_blocks for path in disk.files() if path.suffix == ".segment") * 512 / MIB


class Work:
    def __init__(self, meter: Meter, mib: int) -> None:
        self.meter = meter
        self.mount = pathlib.Path(meter.system.mount)
        self.mib = mib
        self.random = random.Random(2)

    def large_file(self) -> pathlib.Path:
        path = self.mount / "large"
        if not path.exists():
            with self.meter.row("write in order, a MiB", self.mib, writes=True):
                write_file(path, self.mib * MIB, sync=True)
        return path

    def read_at_random(self, row: str, path: pathlib.Path, size: int, count: int) -> None:
        self.meter.system.forget_reads()
        forget_file(path)
        with open(path, "rb", buffering=0) as file, self.meter.row(row, count, same_mount=True):
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
            for place in self.random.sample(range(1, self.mib * MIB // size), count):
                with self.meter.alone():
                    read_piece(file.fileno(), size, place * size)

    def write_at_random(self, row: str, path: pathlib.Path, count: int, sync_each: bool) -> None:
        with self.meter.row(row, count, writes=True), open(path, "r+b", buffering=0) as file:
            for _ in range(count):
                os.pwrite(file.fileno(), CONTENT[:PAGE], self.random.randrange(self.mib * MIB // PAGE) * PAGE)
                if sync_each:
                    os.fsync(file.fileno())
            os.fsync(file.fileno())

    def scrub(self) -> None:
        system = self.meter.system
        if not isinstance(system, MendfsOnDisks):
            return
        folder = self.mount / "scrubbed"
        folder.mkdir()
        size = 16 * KIB
        paths = [folder / str(number) for number in range(self.mib * MIB // size * len(system.disks) // 2)]
        for path in paths:
            write_file(path, size)
        # The scrub comes to these last, so they stay cold.
        newest = paths[-len(paths) // 8:]
        self.random.shuffle(newest)
        row = "scrub of files of 16 KiB beside 20 reads a second, a MiB of each disk"
        with self.meter.row(row, self.mib), futures.ThreadPoolExecutor(8 * len(system.disks)) as pool:
            calls: list[futures.Future[object]] = [pool.submit(system.mend, "scrub", "--wait")]
            begin = time.monotonic()
            while not calls[0].done():
                calls.append(pool.submit(read_file, newest[len(calls) % len(newest)], size))
                time.sleep(max(0, begin + len(calls) / READS_BESIDE_SCRUB / len(system.disks) - time.monotonic()))
            for call in calls:
                call.result()

    def read(self) -> None:
        path = self.large_file()
        with self.meter.row("cold read in order, a MiB", self.mib):
            read_file(path, self.mib * MIB)
        with self.meter.row("open and close that file again", 1, same_mount=True):
            open(path, "rb").close()
            time.sleep(1)  # The mount checks the copies in the background.
        self.read_at_random("cold random read of 4 KiB", path, PAGE, 30)
        self.read_at_random("cold random read of a MiB", path, MIB, 8)

    def four(self) -> None:
        mib = self.mib // 4
        paths = [self.mount / f"four{number}" for number in range(4)]
        with contextlib.ExitStack() as stack:
            files = [stack.enter_context(open(path, "wb", buffering=0)) for path in paths]
            for _ in range(mib):
                for file in files:
                    file.write(CONTENT)
            for file in files:
                os.fsync(file.fileno())
        with self.meter.row("cold read of one of 4 files written together, a MiB", mib):
            read_file(paths[0], mib * MIB)
        large = self.large_file()
        with self.meter.row("4 cold readers in order, at different places, a MiB", 4 * mib):
            with futures.ThreadPoolExecutor(4) as pool:
                list(pool.map(lambda number: read_file(large, mib * MIB, number * mib * MIB), range(4)))

    def small(self) -> None:
        for kib, count in ((16, 1000), (200, 300)):
            folder = self.mount / str(kib)
            folder.mkdir()
            paths = [folder / str(number) for number in range(count)]
            with self.meter.row(f"write a file of {kib} KiB", count, writes=True):
                for path in paths:
                    write_file(path, kib * KIB)
            sample = self.random.sample(paths, 20)
            with self.meter.row(f"cold read of a file of {kib} KiB", len(sample)):
                for path in sample:
                    with self.meter.alone():
                        read_file(path, kib * KIB)
            with self.meter.row(f"the same, all in the order of writing ({kib} KiB)", count):
                for path in paths:
                    read_file(path, kib * KIB)
        with self.meter.row("write a file of 16 KiB with fsync", 100, writes=True):
            for number in range(100):
                write_file(self.mount / f"synced{number}", 16 * KIB, sync=True)

    def overwrite(self) -> None:
        path = self.large_file()
        self.write_at_random("random write of 4 KiB with fsync", path, 100, sync_each=True)
        self.write_at_random("random write of 4 KiB", path, self.mib * MIB // PAGE // 20, sync_each=False)
        with self.meter.row("upkeep after that, a MiB of the file", self.mib, writes=True):
            time.sleep(DEFRAGMENTED_AFTER_S)
        # Each piece is cold, as in a file so large that the neighbours of a new page leave the cache before their turn.
        self.read_at_random("cold read of a MiB after 5 % were overwritten at random", path, MIB, 8)

    def idle(self) -> None:
        time.sleep(WRITEBACK_S)
        with self.meter.row("idle, a minute", 1, writes=True, same_mount=True, sync=False):
            time.sleep(60)
        with self.meter.row("a minute with a mkdir every 5 s", 1, writes=True, sync=False):
            for number in range(12):
                (self.mount / f"folder{number}").mkdir()
                time.sleep(5)

    def upkeep(self) -> None:
        system = self.meter.system
        if isinstance(system, MendfsOnDisks):
            self.large_file()
            with self.meter.row("scrub, a stored MiB", sum(map(stored_mib, system.disks))):
                system.mend("scrub", "--wait")
            self.restarts(system)

    def restarts(self, system: MendfsOnDisks) -> None:
        disk = system.disks[0]
        mib = stored_mib(disk)
        with self.meter.row("start after kill -9, a MiB of that server", mib, writes=True), system.killed(0):
            pass
        with self.meter.row("start after a power cut, likewise", mib, writes=True):
            disk.cut_power()
            with system.killed(0):
                disk.mount_anew()
        with self.meter.row("start without its index, likewise", mib, writes=True), system.killed(0):
            shutil.rmtree(disk.store / "index")

    def grown(self) -> None:
        """Small stores have small segments, and their start costs as much as their rebuild."""
        system = self.meter.system
        mib = max(self.mib, GROWN_MIB * len(system.disks) // 2)
        write_file(self.mount / "filling", mib * MIB, sync=True)
        with self.meter.row("write in order to grown stores, a MiB", mib, writes=True):
            write_file(self.mount / "more", mib * MIB, sync=True)
        if isinstance(system, MendfsOnDisks):
            self.rebuilds(system)

    def rebuilds(self, system: MendfsOnDisks) -> None:
        mib = stored_mib(system.disks[0])
        row = "rebuild of a wiped server, a MiB of it"
        with self.meter.row(row, mib, writes=True), system.killed(0):
            shutil.rmtree(system.disks[0].store)
        self.add_busiest("of that, its own disk", row, slice(1))
        self.add_busiest("of that, the busiest other disk", row, slice(1, None))
        if len(system.disks) > 2:
            row = "the others replace a dead server, a MiB of it"
            with self.meter.row(row, mib, writes=True):
                system.kill(0)
                # The drain of a dead disk exits with 1, because that disk may keep a metadata backup.
                said = system.mend("server", "drain", "0", "--wait", exit_codes=(0, 1))
                require("has left" in said, f"the drain has not finished: {said}")
            self.add_busiest("of that, the busiest disk", row, slice(1, None))

    def add_busiest(self, name: str, row: str, among: slice) -> None:
        cost = self.meter.rows[row]
        busiest = max(cost.disks[among], key=lambda counts: counts["read_ns"] + counts["write_ns"])
        self.meter.rows[name] = dataclasses.replace(cost, disks=[busiest])


# They run in this order, since the last one leaves a server dead.
WORKLOADS = {work.__name__: work
             for work in (Work.read, Work.four, Work.small, Work.overwrite, Work.idle, Work.upkeep, Work.grown)}
# These need stores with nothing else in them.
RUN_ALONE = {"scrub": Work.scrub}
