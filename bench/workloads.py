"""What is measured on each filesystem. A workload yields its rows, and raises an error if a result is wrong."""

import contextlib
import dataclasses
import pathlib
import sqlite3
import subprocess
import time
from collections.abc import Iterator

import caches
from source_tree import LAST_LINE, source_tree
from system import per_second, require

FILES_IN_FOLDER = 100  # bench_load has the same number.
CACHES_EXPIRE_S = 6

Figures = Iterator[tuple[str, float]]


def timed(*command: object) -> tuple[float, str]:
    """Returns the seconds that a command took, and what it printed."""
    begin = time.perf_counter()
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True)
    require(done.returncode == 0, done.stderr.strip() or f"{command[0]} has ended with code {done.returncode}")
    return time.perf_counter() - begin, done.stdout


@dataclasses.dataclass
class Trial:
    """One run of a workload."""

    folder: pathlib.Path  # It is empty, and lies on the filesystem that is measured.
    scratch: pathlib.Path  # It lies on a local disk.
    programs: str
    mib: int
    files: int
    drops_caches: bool = False

    def make_cold(self, needed_mib: int = 0) -> None:
        if self.drops_caches:
            caches.drop_all(needed_mib)
        else:
            caches.forget_large_files(self.folder)

    def load(self, operation: str, count: int, threads: int = 1) -> tuple[int, float]:
        """The threads of bench_load share `count` steps. Returns how many were done, and how many in a second."""
        _, output = timed(f"{self.programs}/bench_load", operation, self.folder, max(1, count // threads), threads)
        done, seconds = output.split()
        return int(done), int(done) / float(seconds)

    def rate(self, operation: str, count: int, threads: int = 1) -> float:
        return self.load(operation, count, threads)[1]


def by(threads: int) -> str:
    return f" by {threads} threads" if threads > 1 else ""


def large_files(trial: Trial) -> Figures:
    for threads in (1, 4):
        trial.make_cold(3 * trial.mib + 256)
        yield f"write{by(threads)}, MiB/s", trial.rate("write", trial.mib, threads)
        trial.make_cold(2 * trial.mib + 128)
        yield f"read{by(threads)}, MiB/s", trial.rate("read", trial.mib, threads)
        yield f"read again{by(threads)}, MiB/s", trial.rate("read", trial.mib, threads)
        for path in trial.folder.iterdir():
            path.unlink()


def random_pages(trial: Trial) -> Figures:
    trial.load("write", trial.mib)
    for threads in (1, 8):
        trial.make_cold()
        yield f"random 4 KiB read{by(threads)}, ops/s", trial.rate("random-read", 256 * trial.mib, threads)
    trial.make_cold()
    written, rate = trial.load("random-write", 64 * trial.mib)
    yield "random 4 KiB write, ops/s", rate
    trial.make_cold()
    yield "4 KiB write + fsync, ops/s", trial.rate("random-sync", min(written, 400))
    trial.make_cold()
    trial.load("random-check", written)


def small_files(trial: Trial) -> Figures:
    folders = [trial.folder / str(first // FILES_IN_FOLDER) for first in range(0, trial.files, FILES_IN_FOLDER)]
    for folder in folders:
        folder.mkdir()
    for row, operation in (("create + write 4 KiB + close", "small-write"), ("stat", "small-stat"),
                           ("read 4 KiB files", "small-read")):
        trial.make_cold()
        yield f"{row}, files/s", trial.rate(operation, trial.files)
    trial.make_cold()
    seconds, listing = timed("ls", "-lR", trial.folder)
    listed = listing.count("\n-")
    require(listed == trial.files, f"ls lists {listed} of {trial.files} files")
    yield "ls -lR, files/s", trial.files / seconds
    yield "rm -rf, files/s", trial.files / timed("rm", "-rf", *folders)[0]


def names(trial: Trial) -> Figures:
    for thread in range(4):
        (trial.folder / str(thread)).mkdir()
    for threads in (1, 4):
        trial.make_cold()
        for operation in ("mkdir", "create", "rename", "unlink", "rmdir"):
            yield f"{operation}{by(threads)}, files/s", trial.rate(operation, trial.files, threads)


def tar_and_grep(trial: Trial) -> Figures:
    archive = source_tree(trial.scratch, trial.files) / "tree.tar"
    trial.make_cold()
    archive.read_bytes()  # The local disk is not what is measured.
    yield "tar x, seconds", timed("tar", "xf", archive, "-C", trial.folder)[0]
    trial.make_cold()
    seconds, output = timed("grep", "-rl", LAST_LINE, trial.folder)
    found = output.count("\n")
    require(found == trial.files, f"grep finds {found} of {trial.files} files")
    yield "grep -r, seconds", seconds


def git(trial: Trial) -> Figures:
    repository = source_tree(trial.scratch, trial.files) / "tree.git"
    status = ("git", "-C", trial.folder, "status", "--short")
    trial.make_cold()
    yield "git clone, seconds", timed("git", "clone", "-q", repository.as_uri(), trial.folder)[0]
    timed(*status)
    time.sleep(CACHES_EXPIRE_S)  # A person pauses between two commands.
    seconds, changes = timed(*status)
    require(not changes, f"git sees changes in a new clone:\n{changes}")
    yield "git status, seconds", seconds


def sqlite(trial: Trial) -> Figures:
    rows = 100
    with contextlib.closing(sqlite3.connect(trial.folder / "db", isolation_level=None)) as database:
        def select(_: int) -> None:
            require(database.execute("select count(*) from t").fetchall() == [(rows,)], "SQLite has lost rows")

        database.execute("create table t(x)")
        yield "SQLite commit, ops/s", per_second(rows, lambda i: database.execute("insert into t values(?)", (i,)))
        yield "SQLite select, ops/s", per_second(300, select)


WORKLOADS = {"large": large_files, "random": random_pages, "small": small_files, "names": names, "tar": tar_and_grep,
             "git": git, "sqlite": sqlite}
