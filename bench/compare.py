"""Runs the same workloads on mendfs and on other filesystems, in turns. scripts/bench --help explains the options."""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import signal
import sqlite3
import statistics
import subprocess
import sys
import tempfile

import network
from peers import MooseFs, SeaweedFs
from system import Cluster, Rows, System
from workloads import WORKLOADS, Trial

Rounds = dict[str, list[Rows]]  # Each filesystem has the figures of each round.


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench", description=__doc__)
    parser.add_argument("directories", nargs="*")
    parser.add_argument("--programs", required=True)
    parser.add_argument("--against", type=lambda path: os.path.abspath(path))
    parser.add_argument("--peers", action="store_true")
    parser.add_argument("--delay", type=int)
    parser.add_argument("--drop-caches", action="store_true")
    parser.add_argument("--metaservers", type=int, default=1)
    parser.add_argument("--only", type=lambda text: text.split(","), default=list(WORKLOADS))
    parser.add_argument("--mib", type=int, default=512)
    parser.add_argument("--files", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--json")
    options = parser.parse_intermixed_args()
    if not set(options.only) <= set(WORKLOADS):
        parser.error(f"--only takes some of {','.join(WORKLOADS)}")
    if min(options.metaservers, options.mib, options.files, options.rounds) < 1 or (options.delay or 0) < 0:
        parser.error("counts and sizes begin at 1, and --delay at 0")
    if (options.peers or options.delay is not None or options.drop_caches) and os.geteuid() != 0:
        parser.error("--peers, --delay and --drop-caches need root")
    for program in ("mfsmaster", "mfschunkserver", "mfsmount", "weed") if options.peers else ():
        if shutil.which(program) is None:
            parser.error(f"{program} is not in PATH; docs/operating/performance.md says how to install it")
    return options


def mount_all(options: argparse.Namespace, scratch: str, stack: contextlib.ExitStack) -> dict[str, str]:
    """Returns the folder of each filesystem. All end with `stack`."""
    link = network.Link()
    if options.delay is not None:
        link = stack.enter_context(network.link(options.programs, options.delay))
    systems: dict[str, System] = {}
    for name, programs in (("mendfs", options.programs), (options.against, options.against)):
        if programs:
            systems[name] = Cluster(programs, tempfile.mkdtemp(dir=scratch), link, options.metaservers)
    if options.peers:
        systems["MooseFS"] = MooseFs(tempfile.mkdtemp(dir=scratch), link)
        systems["SeaweedFS"] = SeaweedFs(tempfile.mkdtemp(dir=scratch), link)
    mounts = {name: stack.enter_context(system).mount for name, system in systems.items()}
    for system in systems.values():
        if isinstance(system, Cluster):
            system.apply_setting()
    return mounts | {path: path for path in options.directories}


def measure(options: argparse.Namespace, scratch: str, places: dict[str, str]) -> Rounds:
    rounds: Rounds = {name: [{} for _ in range(options.rounds)] for name in places}
    order = list(places)
    for number in range(options.rounds):
        for workload in options.only:
            for name in order:
                print(f"round {number + 1} of {options.rounds}: {workload} on {name}", file=sys.stderr)
                with tempfile.TemporaryDirectory(dir=places[name]) as folder:
                    trial = Trial(pathlib.Path(folder), pathlib.Path(scratch), options.programs, options.mib,
                                  options.files, options.drop_caches)
                    rounds[name][number].update(WORKLOADS[workload](trial))
        # Whoever comes next has to share the machine with what the one before has left to do.
        order.append(order.pop(0))
    return rounds


def ratio(row: str, ours: list[Rows], theirs: list[Rows]) -> float:
    """Says how many times as fast ours is. Each round is compared by itself, as the machine's speed changes."""
    median = statistics.median(our[row] / their[row] for our, their in zip(ours, theirs))
    return 1 / median if row.endswith("seconds") else median


def print_table(rounds: Rounds, medians: dict[str, Rows]) -> None:
    print(f"{'median of rounds (ratio)':40}" + "".join(f"{name[-18:]:>20}" for name in rounds))
    ours = next(iter(rounds))
    for row in medians[ours]:
        digits = 2 if row.endswith("seconds") else 0
        line = f"{row:40}"
        for name, theirs in rounds.items():
            beside = f" ({ratio(row, rounds[ours], theirs):.2f})" if name != ours else ""
            line += f"{medians[name][row]:,.{digits}f}{beside}".rjust(20)
        print(line)


def main() -> None:
    options = parse_options()
    if options.peers or options.delay is not None:
        network.isolate()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The servers are then stopped as after Ctrl-C.
    with tempfile.TemporaryDirectory(prefix="mendfs-bench-") as scratch, contextlib.ExitStack() as stack:
        rounds = measure(options, scratch, mount_all(options, scratch, stack))
    medians = {name: {row: statistics.median(one[row] for one in figures) for row in figures[0]}
               for name, figures in rounds.items()}
    print_table(rounds, medians)
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"medians": medians, "rounds": rounds}, indent=1))


if __name__ == "__main__":
    try:
        main()
    except (OSError, RuntimeError, sqlite3.Error, subprocess.CalledProcessError) as error:
        sys.exit(f"bench: {error}")
