#!/usr/bin/python3
"""Usage: bench/disks.py [OPTIONS] [COLUMN ...]

Counts what a filesystem asks of hard disks, with a model of one under each dataserver. It needs root, and
`scripts/build bench_hard_disk`. "Hard disks" in docs/operating/performance.md explains the model.

A column is `mendfs` (the default), a block size for mendfs such as `64K`, or `moosefs`. A cell has the counts and the
time of all disks together, for one unit of its row. Rows of reading leave out the writes that happen meanwhile.

  --programs DIR  the programs to measure (default: $MENDFS_BIN, or build/bin)
  --only A,B      some of read, four, small, overwrite, idle, upkeep, grown (default: all); or scrub alone
  --disks N       so many dataservers, on 4 hosts (default: 8)
  --mib N         the size of the large file (default: 256); those of `grown` have 256 for each disk or more,
                  and `scrub` puts so many on each disk
  --json FILE     write all counters of each disk there

MENDFS_SET holds options of `mend set` for the whole filesystem, as in MENDFS_SET="--copies 3".
The disks are sparse files of 4 TB in $TMPDIR, or in /var/tmp. They take up to 15 GiB there.
"""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile

import network
from disk_meter import HEADING, Cost, Meter
from disk_systems import MendfsOnDisks, MooseFsOnDisks, OnDisks
from disk_workloads import RUN_ALONE, WORKLOADS, Work
from model_disk import new_disk

ROOT = pathlib.Path(__file__).resolve().parents[1]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("columns", nargs="*", default=["mendfs"])
    parser.add_argument("--programs", default=os.environ.get("MENDFS_BIN", str(ROOT / "build/bin")))
    parser.add_argument("--only", type=lambda text: text.split(","), default=list(WORKLOADS))
    parser.add_argument("--disks", type=int, default=8)
    parser.add_argument("--mib", type=int, default=256)
    parser.add_argument("--json")
    options = parser.parse_intermixed_args()
    if not all(column in ("mendfs", "moosefs") or column[:1].isdigit() for column in options.columns):
        parser.error("a column is mendfs, moosefs or a block size")
    if not set(options.only) <= set(WORKLOADS) and ",".join(options.only) not in RUN_ALONE:
        parser.error(f"--only takes some of {','.join(WORKLOADS)}, or one of {','.join(RUN_ALONE)}")
    if options.disks < 2 or options.mib < 16:
        parser.error("--disks begins at 2, and --mib at 16")
    if os.geteuid() != 0:
        parser.error("loop devices need root")
    if not os.path.exists(f"{options.programs}/bench_hard_disk"):
        parser.error(f"{options.programs} has no bench_hard_disk; run scripts/build bench_hard_disk")
    if "moosefs" in options.columns and shutil.which("mfsmaster") is None:
        parser.error("mfsmaster is not in PATH; docs/operating/performance.md says how to install it")
    return options


def measure(options: argparse.Namespace, column: str) -> dict[str, Cost]:
    parent = os.path.realpath(os.environ.get("TMPDIR", "/var/tmp"))  # /tmp is often in memory.
    with tempfile.TemporaryDirectory(prefix="mendfs-bench-", dir=parent) as scratch, contextlib.ExitStack() as stack:
        disks = [stack.enter_context(new_disk(options.programs, pathlib.Path(scratch, f"disk{number}")))
                 for number in range(options.disks)]
        system: OnDisks
        if column == "moosefs":
            system = MooseFsOnDisks(scratch, disks)
        else:
            system = MendfsOnDisks(options.programs, scratch, disks, None if column == "mendfs" else column)
        stack.enter_context(system)
        work = Work(Meter(system), options.mib)
        for name, workload in (WORKLOADS | RUN_ALONE).items():
            if name in options.only:
                workload(work)
    return work.meter.rows


def print_table(columns: dict[str, dict[str, Cost]]) -> None:
    print(f"| {HEADING} | {' | '.join(columns)} |")
    print("|---" * (len(columns) + 1) + "|")
    for row in dict.fromkeys(row for rows in columns.values() for row in rows):
        cells = [str(rows.get(row, "")) for rows in columns.values()]
        print(f"| {row} | {' | '.join(cells)} |")


def main() -> None:
    options = parse_options()
    network.isolate()
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)  # The disks are then unmounted as after Ctrl-C.
    columns = {column: measure(options, column) for column in options.columns}
    print_table(columns)
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(columns, default=dataclasses.asdict, indent=1))


if __name__ == "__main__":
    try:
        main()
    except (OSError, RuntimeError, subprocess.SubprocessError) as error:
        sys.exit(f"disks: {error}")
