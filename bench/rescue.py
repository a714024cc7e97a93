#!/usr/bin/python3
"""Usage: bench/rescue.py [--programs DIR] [--files N]

How long the metadata takes to come back from the dataservers. Makes N small files, deletes the metaserver's directory
3 s later, and times `mend checkpoint restore --from-dataservers`. Fails if a file is missing then.

  --programs DIR  the programs to measure (default: build/bin)
  --files N       (default: 1000000)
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
FILES_IN_FOLDER = 1000
PROMISED_S = 3.0


def measure(system: Any, mend: pathlib.Path, count: int) -> None:
    begin = time.monotonic()
    for number in range(count):
        folder = system.mnt / str(number // FILES_IN_FOLDER)
        if number % FILES_IN_FOLDER == 0:
            folder.mkdir()
        (folder / str(number)).write_bytes(b"x" * 100)
    print(f"{count} files: {count / (time.monotonic() - begin):.0f} made each second", flush=True)
    time.sleep(PROMISED_S)
    system.metaserver.kill()
    system.metaserver.wipe()
    for server in system.dataservers:
        files = sorted((server.store / "metadata").iterdir())
        print(f"{server.name}:", ", ".join(f"{file.suffix[1:]} {file.stat().st_size >> 10} KiB" for file in files), flush=True)
    system.metaserver.start()
    begin = time.monotonic()
    subprocess.run([mend, "checkpoint", "restore", "--from-dataservers", str(system.dataservers[0].port),
                    "--metaserver", str(system.metaserver.port)], check=True)
    print(f"restored in {time.monotonic() - begin:.1f} s", flush=True)
    found = sum(len(os.listdir(folder)) for folder in system.mount().path.iterdir())
    if found != count:
        sys.exit(f"only {found} files are back")


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--programs", default=str(ROOT / "build/bin"))
    parser.add_argument("--files", type=int, default=1_000_000)
    arguments = parser.parse_args()
    os.environ["MENDFS_BIN"] = os.path.abspath(arguments.programs)
    sys.path.insert(0, str(ROOT / "tests/integration"))
    cluster: Any = importlib.import_module("cluster")
    system = cluster.Cluster(original_layout=True)
    try:
        measure(system, cluster.BIN / "mend", arguments.files)
    finally:
        system.close()


if __name__ == "__main__":
    main()
