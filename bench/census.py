#!/usr/bin/python3
"""Usage: bench/census.py [--programs DIR] [--files N]

What deleted files leave behind. Makes N small files and deletes them. Prints the size of a dataserver's directory and
of the metaserver's, and how long each takes to serve again after kill -9: when they are empty, with the files, once
these are deleted, and after a census.

  --programs DIR  the programs to measure (default: build/bin)
  --files N       (default: 1000000)
"""

import argparse
import contextlib
import importlib
import os
import pathlib
import shutil
import subprocess
import sys
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
FILES_IN_FOLDER = 1000
PATIENCE_S = 3600.0
STILL_S = 4.0  # longer than any pause of compaction


def size_of(folder: pathlib.Path) -> int:
    size = 0
    for path in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            size += path.stat().st_size
    return size


def restart_ms(server: Any) -> float:
    server.kill()
    begin = time.monotonic()
    server.start(wait=False)
    while True:
        with contextlib.suppress(OSError):
            if server.healthy():
                return (time.monotonic() - begin) * 1000
        time.sleep(0.002)


def report(system: Any, when: str) -> None:
    data, meta = system.dataservers[0], system.metaserver
    sizes = [size_of(folder) / 1024 for folder in (data.store / "segments", data.store / "index", meta.store / "state")]
    print(f"{when}: segments {sizes[0]:.0f} KiB, index {sizes[1]:.0f} KiB, restart {restart_ms(data):.0f} ms; "
          f"metadata {sizes[2]:.0f} KiB, restart {restart_ms(meta):.0f} ms", flush=True)


def wait_until_still(folder: pathlib.Path) -> None:
    before = -1
    while before != (before := size_of(folder)):
        time.sleep(STILL_S)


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
        report(system, "empty")
        for number in range(arguments.files):
            folder = system.mnt / "files" / str(number // FILES_IN_FOLDER)
            if number % FILES_IN_FOLDER == 0:
                folder.mkdir(parents=True)
            (folder / str(number)).write_bytes(b"x" * 100)
        report(system, f"{arguments.files} files")
        shutil.rmtree(system.mnt / "files")
        cluster.eventually(lambda: (status := system.status())["inodes"] == 1 and status["cuts_pending"] == 0,
                           "all files are deleted", PATIENCE_S)
        report(system, "deleted")
        begin = time.monotonic()
        subprocess.run([cluster.BIN / "mend", "census", "--wait", "--metaserver", str(system.metaserver.port)], check=True,
                       stdout=subprocess.DEVNULL)
        print(f"mend census --wait: {time.monotonic() - begin:.1f} s", flush=True)
        wait_until_still(system.dataservers[0].store)
        report(system, "after the census")
    finally:
        system.close()


if __name__ == "__main__":
    main()
