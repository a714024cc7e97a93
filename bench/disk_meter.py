"""Counts what a piece of work asks of the disks of a filesystem."""

import contextlib
import dataclasses
import os
import pathlib
import sys
import time
from collections.abc import Iterator

from caches import forget_file
from disk_systems import OnDisks
from model_disk import COUNTERS, Counts
from system import output_of

HEADING = "requests / seeks / flushes / KiB / ms"


@dataclasses.dataclass
class Cost:
    """All figures are for one unit of the work."""

    disks: list[Counts]
    clock_ms: float
    with_writes: bool

    def total(self, of_reads: str | None, of_writes: str) -> float:
        names = (of_reads, of_writes) if self.with_writes else (of_reads,)
        return sum(disk[name] for disk in self.disks for name in names if name)

    def __str__(self) -> str:
        figures = (self.total("reads", "writes"), self.total("read_seeks", "write_seeks"), self.total(None, "flushes"),
                   self.total("read_bytes", "written_bytes") / 1024, self.total("read_ns", "write_ns") / 1e6)
        return " / ".join(map(rounded, figures))


def rounded(figure: float) -> str:
    if figure >= 20 or figure == 0:
        return f"{figure:.0f}"
    return f"{figure:.1f}" if figure >= 1 else f"{figure:.2f}"


class Meter:
    def __init__(self, system: OnDisks) -> None:
        self.system = system
        self.rows: dict[str, Cost] = {}
        self.flushed_bytes = 0.0

    @contextlib.contextmanager
    def row(self, name: str, units: float, *, writes: bool = False, same_mount: bool = False,
            sync: bool = True) -> Iterator[None]:
        """Counts the with-block, which begins cold. With `writes` and `sync`, its dirty pages count too."""
        if not same_mount:
            self.system.forget_reads()
        self.sync()
        if not writes:
            self.wait_for_index_flush()
        self.wait_for_quiet()
        self.make_cold([path for disk in self.system.disks for path in disk.files()])
        with self.real_speed():
            before = self.counts()
            begin = time.monotonic()
            yield
            clock_ms = 1000 * (time.monotonic() - begin) / units
            if writes and sync:
                self.sync()
            self.wait_for_quiet()
        disks = [{key: (new[key] - old[key]) / units for key in COUNTERS} for old, new in zip(before, self.counts())]
        self.rows[name] = Cost(disks, clock_ms, writes)
        print(f"{name}: {self.rows[name]}; by the clock {clock_ms:.1f} ms", file=sys.stderr)

    @contextlib.contextmanager
    def alone(self) -> Iterator[None]:
        """Within a row, the with-block gains nothing from the reads before it."""
        self.make_cold(self.open_files())  # A walk over all files would take too long here.
        yield
        self.wait_for_quiet(0.2)  # The other copy is read after the call has returned.

    @contextlib.contextmanager
    def real_speed(self) -> Iterator[None]:
        """Speed decides which requests meet in a queue. Between the rows it would only cost time."""
        try:
            for disk in self.system.disks:
                disk.registers.takes_time = 1
            yield
        finally:
            for disk in self.system.disks:
                disk.registers.takes_time = 0

    def counts(self) -> list[Counts]:
        return [disk.counts() for disk in self.system.disks]

    def sync(self) -> None:
        output_of("sync", "--file-system", *(disk.folder for disk in self.system.disks))

    def wait_for_index_flush(self) -> None:
        """A dataserver flushes its index 10 s after large writes. That is no cost of the reads that follow."""
        written = sum(disk["written_bytes"] for disk in self.counts())
        if written > self.flushed_bytes + (8 << 20):
            self.flushed_bytes = written
            time.sleep(13)

    def wait_for_quiet(self, seconds: float = 0.7) -> None:
        for _ in range(100):
            before = self.counts()
            time.sleep(seconds)
            if before == self.counts():
                return
        print("warning: the disks stay busy, so the next row may count other work too", file=sys.stderr)

    def open_files(self) -> list[pathlib.Path]:
        folders = tuple(f"{disk.folder}/" for disk in self.system.disks)
        targets = []
        for process in self.system.processes:
            for link in pathlib.Path(f"/proc/{process.pid}/fd").glob("*"):
                with contextlib.suppress(FileNotFoundError):  # The server may have closed it since.
                    targets.append(os.readlink(link))
        return [pathlib.Path(target) for target in targets if target.startswith(folders)]

    def make_cold(self, paths: list[pathlib.Path]) -> None:
        for path in paths:
            with contextlib.suppress(FileNotFoundError):  # The server may have removed it since.
                forget_file(path)
        for disk in self.system.disks:
            disk.park_head()
