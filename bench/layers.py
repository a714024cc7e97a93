#!/usr/bin/python3
"""Usage: bench/layers.py [--programs DIR] [--clone-mib N] [--read-mib N] [--layers N] [--rounds N]

What clones and layers cost. First a large file is cloned, and 4 KiB are written to it. Then two files get the same
writes, 1 % of their size at random places in each step. One of them is cloned before each step, and so has a layer for
each. Both are read in turns, past the kernel's cache of the mount.

  --programs DIR  the programs to measure (default: build/bin)
  --clone-mib N   the size of the large file (default: 10240; its two copies need room in $TMPDIR)
  --read-mib N    the size of the two others (default: 256)
  --layers N      steps (default: 30)
  --rounds N      of reading (default: 5)
"""

import argparse
import importlib
import os
import pathlib
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
MIB = 1 << 20
PAGE = 4096
RANDOM_READS = 3000
HEARTBEATS_S = 3.0  # until the metaserver knows what the dataservers store


def fill(path: pathlib.Path, mib: int) -> None:
    piece = random.Random(1).randbytes(MIB)
    with open(path, "wb", buffering=0) as file:
        for _ in range(mib):
            file.write(piece)
        os.fsync(file.fileno())


def write_pages(path: pathlib.Path, pages: list[int], content: bytes) -> None:
    with open(path, "r+b", buffering=0) as file:
        for page in pages:
            os.pwrite(file.fileno(), content, page * PAGE)
        os.fsync(file.fileno())


def clone(source: pathlib.Path, target: pathlib.Path) -> None:
    mend = pathlib.Path(os.environ["MENDFS_BIN"]) / "mend"
    subprocess.run([mend, "clone", source, target], check=True, stdout=subprocess.DEVNULL)


def seconds_of(work: Callable[[], object]) -> float:
    begin = time.monotonic()
    work()
    return time.monotonic() - begin


def stored_bytes(system: Any) -> int:
    time.sleep(HEARTBEATS_S)
    return sum(int(slot["stored_bytes"]) for slot in system.status()["slots"])


def measure_clone(system: Any, mib: int) -> None:
    large = system.mnt / "large"
    fill(large, mib)
    before = stored_bytes(system)
    seconds = seconds_of(lambda: clone(large, system.mnt / "clone"))
    cloned = stored_bytes(system)
    print(f"mend clone of {mib} MiB: {seconds * 1000:.0f} ms, {cloned - before} bytes stored")
    seconds = seconds_of(lambda: write_pages(large, [mib * MIB // PAGE // 2], os.urandom(PAGE)))
    print(f"first write of 4 KiB, with open and fsync: {seconds * 1000:.0f} ms, {stored_bytes(system) - cloned} bytes stored")
    seconds = seconds_of(lambda: subprocess.run(["cp", system.mnt / "clone", system.mnt / "copy"], check=True))
    print(f"cp of {mib} MiB: {seconds * 1000:.0f} ms", flush=True)


def read_in_order(path: pathlib.Path) -> float:
    """MiB/s."""
    with open(path, "rb", buffering=0) as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        seconds = seconds_of(lambda: sum(map(len, iter(lambda: file.read(MIB), b""))))
    return path.stat().st_size / MIB / seconds


def read_at_random(path: pathlib.Path) -> float:
    """Reads a second."""
    count = path.stat().st_size // PAGE
    pages = random.Random(2).sample(range(count), min(count, RANDOM_READS))
    with open(path, "rb", buffering=0) as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        return len(pages) / seconds_of(lambda: [os.pread(file.fileno(), PAGE, page * PAGE) for page in pages])


def measure_reads(system: Any, mib: int, layers: int, rounds: int) -> None:
    plain, layered = system.mnt / "plain", system.mnt / "layered"
    fill(plain, mib)
    fill(layered, mib)
    count = mib * MIB // PAGE
    for step in range(layers):
        clone(layered, system.mnt / f"step-{step}")
        pages, content = random.Random(step).sample(range(count), count // 100), os.urandom(PAGE)
        write_pages(plain, pages, content)
        write_pages(layered, pages, content)
    if len(system.locate("/layered")["layers"]) != layers or plain.read_bytes() != layered.read_bytes():
        sys.exit("the file with layers is not as it should be")
    for what, read in (("read in order, MiB/s", read_in_order), ("random reads of 4 KiB a second", read_at_random)):
        pairs = [(read(plain), read(layered)) for _ in range(rounds)]
        print(f"{what}: plain {statistics.median(pair[0] for pair in pairs):.0f}, "
              f"{layers} layers {statistics.median(pair[1] for pair in pairs):.0f}, "
              f"ratio {statistics.median(pair[1] / pair[0] for pair in pairs):.2f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--programs", default=str(ROOT / "build/bin"))
    parser.add_argument("--clone-mib", type=int, default=10240)
    parser.add_argument("--read-mib", type=int, default=256)
    parser.add_argument("--layers", type=int, default=30)
    parser.add_argument("--rounds", type=int, default=5)
    arguments = parser.parse_args()
    os.environ["MENDFS_BIN"] = os.path.abspath(arguments.programs)
    sys.path.insert(0, str(ROOT / "tests/integration"))
    cluster: Any = importlib.import_module("cluster")
    measures: list[Callable[[Any], None]] = [
        lambda system: measure_clone(system, arguments.clone_mib),
        lambda system: measure_reads(system, arguments.read_mib, arguments.layers, arguments.rounds),
    ]
    for measure in measures:
        system = cluster.Cluster(original_layout=True)
        try:
            measure(system)
        finally:
            system.close()


if __name__ == "__main__":
    main()
