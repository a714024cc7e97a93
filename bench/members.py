#!/usr/bin/python3
"""Usage: bench/members.py [--programs DIR]... [--members N,N...] [--rounds N] [--files N] [--cpu]

Measures what it costs that several metaservers keep the same names: how long a single change takes, and how many files
4 programs create and close in a second. All groups run at once and are measured in turns.

  --programs DIR   the programs to measure (default: build/bin); several are compared with each other
  --members N,...  metaservers in each group (default: 1,3)
  --rounds N       how often all is measured (default: 9)
  --files N        files of each program in a round (default: 300)
  --cpu            show the microseconds of a core that each kind of process needs for a file
"""

import argparse
import contextlib
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

from leaders import ROOT, Group

CALLERS = 4
CHANGES = 200

# A program of its own, so that none waits for another's interpreter: begins when it is told to.
CREATE = """
import os, sys
folder, files = sys.argv[1], int(sys.argv[2])
print(flush=True)
sys.stdin.readline()
for number in range(files):
    os.close(os.open(f"{folder}/{number}", os.O_WRONLY | os.O_CREAT | os.O_EXCL))
"""

Rows = dict[str, float]  # figures by the names of their rows


def median_change(folder: str) -> float:
    """Microseconds that a program waits for one directory."""
    times = []
    for number in range(CHANGES):
        begin = time.perf_counter()
        os.mkdir(f"{folder}/{number}")
        times.append(time.perf_counter() - begin)
    return statistics.median(times) * 1e6


def files_a_second(folder: str, files: int) -> float:
    callers = []
    for number in range(CALLERS):
        own = f"{folder}/caller{number}"
        os.mkdir(own)
        callers.append(subprocess.Popen([sys.executable, "-c", CREATE, own, str(files)], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True))
    for caller in callers:
        assert caller.stdout is not None
        caller.stdout.readline()
    begin = time.perf_counter()
    for caller in callers:
        assert caller.stdin is not None
        caller.stdin.write("\n")
        caller.stdin.close()
    if any(caller.wait() != 0 for caller in callers):
        sys.exit("members.py: a program could not create its files")
    return CALLERS * files / (time.perf_counter() - begin)


def threads_seconds(process: int) -> float:
    tasks = pathlib.Path(f"/proc/{process}/task")
    return sum(int((task / "schedstat").read_text().split()[0]) for task in tasks.iterdir()) / 1e9


def process_of(mount: str) -> int:
    """Its worker. Version 1.0.0 has only one process."""
    found: dict[bool, int] = {}
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # others come and go
            if mount.encode() in (words := (process / "cmdline").read_bytes().split(b"\0")):
                found[words[0] == b"mendfs-worker"] = int(process.name)
    if not found:
        sys.exit(f"members.py: nothing serves {mount}")
    return found[max(found)]


def cpu_of(group: Group) -> Rows:
    """Seconds so far."""
    leader = group.leader()
    rows = {"mount": threads_seconds(process_of(group.mount)), "followers": 0.0}
    for number, process in group.metaservers.items():
        name = "leader" if number == leader else "followers"
        rows[name] = rows.get(name, 0.0) + threads_seconds(process.pid)
    return rows


def measure(group: Group, files: int, shows_cpu: bool) -> Rows:
    folder = tempfile.mkdtemp(dir=group.mount)
    rows = {"one change, us": median_change(folder)}
    before = cpu_of(group) if shows_cpu else {}
    rows["create + close, files/s"] = files_a_second(folder, files)
    if shows_cpu:
        for name, seconds in cpu_of(group).items():
            rows[f"{name}, us/file"] = (seconds - before.get(name, 0.0)) * 1e6 / (CALLERS * files)
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(usage=(__doc__ or "").strip().removeprefix("Usage: "))
    parser.add_argument("--programs", action="append")
    parser.add_argument("--members", default="1,3")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--files", type=int, default=300)
    parser.add_argument("--cpu", action="store_true")
    options = parser.parse_args()
    builds = options.programs or [str(ROOT / "build" / "bin")]
    with tempfile.TemporaryDirectory(prefix="mendfs-members-") as directory, contextlib.ExitStack() as groups:
        running = {}
        for build in builds:
            for count in options.members.split(","):
                name = f"{count} of {build[-20:]}"
                place = tempfile.mkdtemp(dir=directory)
                running[name] = groups.enter_context(Group(build, place, int(count)))
        rounds: dict[str, list[Rows]] = {name: [] for name in running}
        for _ in range(options.rounds):
            for name, group in running.items():
                rounds[name].append(measure(group, options.files, options.cpu))
    first = next(iter(rounds.values()))
    print(f"{'median of rounds (beside the first)':36}" + "".join(f"{name:>32}" for name in rounds))
    for row in rounds[next(iter(rounds))][0]:
        line = f"{row:36}"
        for measured in rounds.values():
            ratios = [one[row] / other[row] for one, other in zip(measured, first) if other.get(row)]
            ratio = f"({statistics.median(ratios):.2f})" if ratios else ""
            line += f"{statistics.median(one[row] for one in measured):24,.0f}{ratio:>8}"
        print(line)


if __name__ == "__main__":
    main()
