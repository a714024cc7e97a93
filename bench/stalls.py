#!/usr/bin/python3
"""Usage: bench/stalls.py [--programs DIR] [--rounds N]

What the loss of one of four dataservers costs, with two copies of which one suffices for a write. Each line is of a
new filesystem: a program writes 256 MiB, and after 96 MiB a dataserver is killed, or stopped with SIGSTOP. Or one is
killed afterwards and drained, so that the others make its 128 MiB again.

  --programs DIR  the programs to measure (default: build/bin)
  --rounds N      how often (default: 3)
"""

import argparse
import functools
import importlib
import os
import pathlib
import signal
import sys
import time
from collections.abc import Callable
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
MIB = 256
STRIKE_AT_MIB = 96
VICTIM = 1
PATIENCE_S = 120.0


def write(path: pathlib.Path, pieces: list[bytes], strike: Callable[[], None]) -> float:
    """The longest call, in seconds."""
    times = [time.monotonic()]
    with open(path, "wb", buffering=0) as file:
        for index, piece in enumerate(pieces):
            if index == STRIKE_AT_MIB:
                strike()
            file.write(piece)
            times.append(time.monotonic())
        os.fsync(file.fileno())
    times.append(time.monotonic())
    return max(after - before for before, after in zip(times, times[1:]))


def measure(cluster: Any, pieces: list[bytes], signal_number: int | None) -> str:
    system = cluster.Cluster(dataservers=4, original_layout=True)
    victim = system.dataservers[VICTIM]
    try:
        (system.mnt / "files").mkdir()
        system.metaserver.rpc.ns.set_redundancy("/files", 2, 1, 0)
        path = system.mnt / "files" / "large"
        if signal_number is not None:
            longest = write(path, pieces, functools.partial(victim.signal, signal_number))
            said = f"{signal.Signals(signal_number).name}: the longest call takes {longest:.2f} s"
        else:
            write(path, pieces, lambda: None)
            begin = time.monotonic()
            victim.kill()
            cluster.eventually(lambda: not system.is_whole(), "the dead server is missed")
            system.metaserver.rpc.ring.drain_server(VICTIM)
            cluster.eventually(system.is_whole, "all copies are there", PATIENCE_S)
            said = f"killed and drained: all copies after {time.monotonic() - begin:.2f} s"
        return said if path.read_bytes() == b"".join(pieces) else f"{said}, WRONG BYTES"
    finally:
        victim.kill()
        system.close()


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--programs", default=str(ROOT / "build/bin"))
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    os.environ["MENDFS_BIN"] = os.path.abspath(arguments.programs)
    sys.path.insert(0, str(ROOT / "tests/integration"))
    cluster: Any = importlib.import_module("cluster")
    pieces = [os.urandom(1 << 20) for _ in range(MIB)]
    for _ in range(arguments.rounds):
        for signal_number in (signal.SIGKILL, signal.SIGSTOP, None):
            print(measure(cluster, pieces, signal_number), flush=True)


if __name__ == "__main__":
    main()
