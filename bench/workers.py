#!/usr/bin/python3
"""Usage: bench/workers.py [--programs DIR] [--rounds N]

What programs notice when the worker of their mount is upgraded, or killed with and without the kernel's resend. They
do what fsx does, use SQLite, wait for locks, append and rename. Prints the errors of each, and its longest step, which
is one call or several. It fails if bytes are lost without an error.

  --programs DIR  the programs to measure (default: build/bin)
  --rounds N      how often (default: 100)
"""

import argparse
import importlib
import os
import pathlib
import random
import subprocess
import sys
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]


def measure(what: str, options: list[str], rounds: int) -> None:
    cluster: Any = importlib.import_module("cluster")
    system = cluster.Cluster(options=options, original_layout=True)
    loads = importlib.import_module("worker_loads").Loads(system.mnt, system.directory)
    try:
        for _ in range(rounds):
            loads.go_on()
            time.sleep(random.uniform(0, 0.1))
            if what == "upgrades":
                subprocess.run([cluster.BIN / "mend", "upgrade", "mounts", system.mnt], check=True, capture_output=True)
            else:
                system.mounts[0].kill_worker()
        loads.go_on()
        print(rounds, what, *options)
        for name, (errors, longest) in loads.finish().items():
            print(f"  {name:8} longest step {longest:.2f} s, errors: {errors or 'none'}", flush=True)
    finally:
        loads.kill()
        system.close(show_logs=sys.exc_info()[0] is not None)


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--programs", default=str(ROOT / "build/bin"))
    parser.add_argument("--rounds", type=int, default=100)
    arguments = parser.parse_args()
    os.environ["MENDFS_BIN"] = os.path.abspath(arguments.programs)
    sys.path.insert(0, str(ROOT / "tests/integration/mount"))
    measure("upgrades", [], arguments.rounds)
    measure("crashes", [], arguments.rounds)
    measure("crashes", ["noresend"], arguments.rounds)


if __name__ == "__main__":
    main()
