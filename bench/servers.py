#!/usr/bin/python3
"""Usage: bench/servers.py [--programs DIR] [--megabytes N]

Five dataservers die for good, one after another, and each is replaced by a new one, while a program writes and checks
files in a mount. Then a sixth joins, and one is emptied. Prints what the program saw, and how long it took each time
until all copies were there again.

  --programs DIR  the programs to measure (default: build/bin)
  --megabytes N   so much lies in the mount before (default: 128)
"""

import argparse
import importlib
import os
import pathlib
import subprocess
import sys
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
SERVERS = 5
PATIENCE_S = 300.0


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--programs", default=str(ROOT / "build/bin"))
    parser.add_argument("--megabytes", type=int, default=128)
    arguments = parser.parse_args()
    os.environ["MENDFS_BIN"] = os.path.abspath(arguments.programs)
    sys.path.insert(0, str(ROOT / "tests/integration"))
    cluster: Any = importlib.import_module("cluster")
    checked_load: Any = importlib.import_module("checked_load")
    eventually = cluster.eventually
    system = cluster.Cluster(dataservers=SERVERS, original_layout=True)

    def mend(*words: object) -> None:
        subprocess.run([str(cluster.BIN / "mend"), "--metaserver", str(system.metaserver.port), *map(str, words)], check=True,
                       stdout=subprocess.DEVNULL)

    def join() -> str:
        return f"127.0.0.1:{system.new_dataserver().port}"

    def measure(what: str, begin: float) -> None:
        eventually(system.is_whole, "all copies are there", PATIENCE_S)
        print(f"{what}: all copies after {time.monotonic() - begin:.1f} s", flush=True)

    try:
        folder = system.mnt / "files"
        folder.mkdir()
        mend("set", "--copies", 3, "--write-min", 2, folder)
        with open(folder / "large", "wb") as file:
            for _ in range(arguments.megabytes):
                file.write(os.urandom(1 << 20))
        load = checked_load.CheckedLoad(folder)
        load.go_on(20)
        for slot in range(SERVERS):
            begin = time.monotonic()
            system.dataservers[slot].kill()
            mend("server", "replace", slot, join())
            measure(f"server {slot} is killed and replaced", begin)
        begin = time.monotonic()
        mend("server", "add", join())
        measure("one more joins", begin)
        begin = time.monotonic()
        mend("server", "drain", SERVERS, "--wait")
        measure("one is emptied", begin)
        report = load.stop(PATIENCE_S)
        print(f"{report.operations} operations: {len(report.errors)} errors, {len(report.wrong)} files with wrong bytes, "
              f"longest wait {report.longest:.1f} s")
    finally:
        system.close()


if __name__ == "__main__":
    main()
