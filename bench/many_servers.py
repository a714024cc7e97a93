#!/usr/bin/python3
"""Usage: bench/many_servers.py [--programs DIR]... [--servers N,N...] [--files N] [--idle SECONDS]

Whether costs grow with the number of dataservers. Each line is of a new filesystem with two copies, on this machine:

  calls    what all servers are asked when a file of 64 KiB is opened, overwritten and closed
  idle     CPU time while nothing happens, in % of a core: of one dataserver, and of the metaserver
  stopped  the share of such files whose next write waits once dataserver 1 is killed

  --programs DIR  the programs to measure; repeat it to compare builds (default: build/bin)
  --servers N,N   (default: 4,12,40)
  --files N       (default: 100)
  --idle SECONDS  how long the idle servers are watched (default: 10)
"""

import argparse
import importlib
import os
import pathlib
import sys
import time
from concurrent import futures
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
CONTENT = os.urandom(64 << 10)
VICTIM = 1
SETTLE_S = 2.0
STOPPED_AFTER_S = 5.0  # a write that takes longer waits for the dead server
WRITERS_AT_ONCE = 10


def cpu_seconds(servers: list[Any]) -> float:
    tasks = [task for server in servers for task in pathlib.Path(f"/proc/{server.pid}/task").iterdir()]
    return sum(int((task / "schedstat").read_text().split()[0]) for task in tasks) / 1e9


def calls(system: Any) -> int:
    tables = [system.metaserver.rpc.system.calls(), *(server.rpc.node.calls() for server in system.dataservers)]
    return sum(int(call["count"]) for table in tables for call in table.values())


def overwrite(path: pathlib.Path) -> bool:
    try:
        with open(path, "r+b") as file:
            file.write(CONTENT)
    except OSError:
        return False
    return True


def share_stopped(system: Any, paths: list[pathlib.Path]) -> float:
    """A few files at a time, with a new mount for each lot: writes that wait must not hold up the others."""
    system.dataserver(VICTIM).kill()
    mount = system.mounts[0]
    done = 0
    for first in range(0, len(paths), WRITERS_AT_ONCE):
        with futures.ThreadPoolExecutor(WRITERS_AT_ONCE) as writers:
            writes = [writers.submit(overwrite, path) for path in paths[first:first + WRITERS_AT_ONCE]]
            done += sum(write.result() for write in futures.wait(writes, STOPPED_AFTER_S).done)
            mount.kill()
        mount.clear()
        mount.start()
    return 1 - done / len(paths)


def measure(cluster: Any, count: int, files: int, idle: float) -> str:
    system = cluster.Cluster(dataservers=count, start=False, original_layout=True)
    try:
        for server in system.servers:
            server.command[server.command.index("--log-level") + 1] = "info"
        system.restart_servers()
        system.mount()
        cluster.eventually(lambda: all(slot["writable"] for slot in system.status()["slots"]), "all take writes")
        paths = [system.mnt / f"file{number}" for number in range(files)]
        for path in paths:
            path.write_bytes(CONTENT)
        before = calls(system)
        if not all(overwrite(path) for path in paths):
            sys.exit("a write has failed while all servers were up")
        per_file = (calls(system) - before) / files

        time.sleep(SETTLE_S)
        data, meta = cpu_seconds(system.dataservers), cpu_seconds(system.metaservers)
        time.sleep(idle)
        data, meta = cpu_seconds(system.dataservers) - data, cpu_seconds(system.metaservers) - meta
        return f"{per_file:7.1f} {data / count / idle:16.2%} {meta / idle:16.2%} {share_stopped(system, paths):8.0%}"
    finally:
        system.close()


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--programs", action="append")
    parser.add_argument("--servers", type=lambda text: [int(word) for word in text.split(",")], default=[4, 12, 40])
    parser.add_argument("--files", type=int, default=100)
    parser.add_argument("--idle", type=float, default=10.0)
    arguments = parser.parse_args()
    if min(arguments.servers) < 2 or arguments.files < 1 or arguments.idle <= 0:
        parser.error("it takes at least 2 servers, 1 file and some time")
    sys.path.insert(0, str(ROOT / "tests/integration"))
    cluster: Any = importlib.import_module("cluster")
    print("servers   calls  idle dataserver  idle metaserver  stopped  programs")
    for count in arguments.servers:
        for programs in arguments.programs or [ROOT / "build/bin"]:
            cluster.BIN = pathlib.Path(programs).resolve()
            print(f"{count:7} {measure(cluster, count, arguments.files, arguments.idle)}  {programs}", flush=True)


if __name__ == "__main__":
    main()
