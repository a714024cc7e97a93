#!/usr/bin/python3
"""Usage: bench/snapshots.py [--programs DIR] [--files N] [--image-mib N] [--rounds N]

What a snapshot and `mend du` cost in a folder of 1,000 files and in one of many, in turns. Each time is that of the whole
command, so the metaserver's part is less. Then come two diffs, and 4 KiB are written to a large file that a snapshot has.

  --programs DIR  the programs to measure (default: build/bin)
  --files N       in the large folder (default: 1000000)
  --image-mib N   the size of the large file (default: 10240; its two copies need room in $TMPDIR)
  --rounds N      (default: 9)
"""

import argparse
import importlib
import os
import pathlib
import statistics
import subprocess
import sys
from typing import Any

from layers import MIB, PAGE, ROOT, fill, seconds_of, stored_bytes, write_pages

FILES_IN_FOLDER = 1000
CHANGES = 100


def mend(*words: object) -> float:
    """Seconds."""
    command = [os.path.join(os.environ["MENDFS_BIN"], "mend"), *map(str, words)]
    return seconds_of(lambda: subprocess.run(command, check=True, stdout=subprocess.DEVNULL))


def make_files(top: pathlib.Path, count: int) -> None:
    for number in range(count):
        folder = top / str(number // FILES_IN_FOLDER)
        if number % FILES_IN_FOLDER == 0:
            folder.mkdir(parents=True)
        os.close(os.open(folder / str(number), os.O_CREAT | os.O_WRONLY))


def measure_trees(system: Any, count: int, rounds: int) -> None:
    small, large = system.mnt / "small", system.mnt / "large"
    make_files(small, FILES_IN_FOLDER)
    make_files(large, count)
    snapshots = [[mend("snapshot", "create", top, turn) for top in (small, large)] for turn in range(rounds)]
    sums = [[mend("du", top) for top in (small, large)] for _ in range(rounds)]
    for what, pairs in (("mend snapshot create", snapshots), ("mend du", sums)):
        few, many = (statistics.median(pair[side] for pair in pairs) * 1000 for side in (0, 1))
        print(f"{what}: {FILES_IN_FOLDER} files {few:.0f} ms, {count} files {many:.0f} ms, "
              f"ratio {statistics.median(pair[1] / pair[0] for pair in pairs):.2f}, "
              f"slowest {max(seconds for pair in pairs for seconds in pair) * 1000:.0f} ms")
    measure_diffs(large, count, rounds)


def measure_diffs(top: pathlib.Path, count: int, rounds: int) -> None:
    for where, step in (("one folder", 1), ("all over", max(count // CHANGES, 1))):
        mend("snapshot", "create", top, f"before {where}")
        for number in range(0, count, step)[:CHANGES]:
            (top / str(number // FILES_IN_FOLDER) / str(number)).write_text(where)
        mend("snapshot", "create", top, where)
        seconds = statistics.median(mend("snapshot", "diff", top, f"before {where}", where) for _ in range(rounds))
        print(f"mend snapshot diff of {CHANGES} changes among {count} files, {where}: {seconds:.2f} s", flush=True)


def measure_image(system: Any, mib: int) -> None:
    image = system.mnt / "image"
    fill(image, mib)
    mend("snapshot", "create", system.mnt, "before")
    before = stored_bytes(system)
    seconds = seconds_of(lambda: write_pages(image, [mib * MIB // PAGE // 2], os.urandom(PAGE)))
    print(f"first write of 4 KiB to {mib} MiB after a snapshot, with open and fsync: {seconds * 1000:.0f} ms, "
          f"{stored_bytes(system) - before} bytes stored")


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--programs", default=str(ROOT / "build/bin"))
    parser.add_argument("--files", type=int, default=1_000_000)
    parser.add_argument("--image-mib", type=int, default=10240)
    parser.add_argument("--rounds", type=int, default=9)
    arguments = parser.parse_args()
    os.environ["MENDFS_BIN"] = os.path.abspath(arguments.programs)
    sys.path.insert(0, str(ROOT / "tests/integration"))
    cluster: Any = importlib.import_module("cluster")
    system = cluster.Cluster(original_layout=True)
    try:
        measure_trees(system, arguments.files, arguments.rounds)
        measure_image(system, arguments.image_mib)
    finally:
        system.close()


if __name__ == "__main__":
    main()
