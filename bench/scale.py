#!/usr/bin/python3
"""Usage: bench/scale.py [--programs DIR] [--files N] [--segments N] DIRECTORY [STEP...]

What grows with the data. Fills a filesystem of three dataservers in DIRECTORY/filled, unless that is there. Then it
runs real servers on a copy in DIRECTORY/run, beside a user who writes and syncs ten small files a second. For each step
it prints the time, each server's CPU time and peak memory, the user's longest call, and the elections.

A tenth of the files are in the trash. Three files for each segment have 5,500 bytes, and the others are empty. Only
dataserver 0 has small segments. The page cache is warm. The defaults need 16 GB, and DIRECTORY is yours to delete.
Run `scripts/build bench_fill` first.

  --programs DIR  the programs to measure (default: build/bin)
  --files N       (default: 10000000)
  --segments N    of dataserver 0 (default: 240000, as many as 16 TB have)
  STEP            group, idle, status, restart, failover, catch-up, census, trash, drain (default: all, in this order).
                  Until `group` there is one metaserver, so `failover` needs it
"""

import argparse
import contextlib
import importlib
import os
import pathlib
import shutil
import subprocess
import time

from scale_cluster import ROOT, SERVERS, Cluster, until

FIRST_FILES = 60  # enough to reach each range
MISSED_FILES = 1000
IDLE_S = 30


def write_files(folder: pathlib.Path, count: int) -> None:
    folder.mkdir(exist_ok=True)
    for number in range(count):
        (folder / str(number)).write_bytes(b"x" * 100)


def fill(programs: pathlib.Path, directory: pathlib.Path, files: int, segments: int) -> None:
    directory.mkdir(parents=True)
    ports = importlib.import_module("cluster").Ports()
    (directory / "ports").write_text(" ".join(str(ports.take()) for _ in range(2 * SERVERS)))
    with contextlib.closing(Cluster(programs, directory)) as cluster:
        cluster.start()
        cluster.mend("set", "/", "--block-size", "4K", "--stripe", "4M", "--audit", "off", "--write-min", 1,
                     "--trash", "365d")
        write_files(cluster.mount.path / "first", FIRST_FILES)
        (cluster.mount.path / "user").mkdir()
        cluster.mount.unmount()
        servers = cluster.running()
        for server in servers:
            server.terminate()
    subprocess.run([programs / "bench_fill", str(files), str(segments), *(one.store for one in servers)], check=True)


def link_or_copy(source: str, target: str) -> None:
    """Tables and the segments of a stopped server do not change any more."""
    if source.endswith((".sst", ".segment")):
        os.link(source, target)
    else:
        shutil.copy(source, target)


def group(cluster: Cluster) -> None:
    for server in cluster.metaservers[1:]:
        with cluster.measured(f"{server.name} joins and gets all metadata"):
            server.start(wait=False)
            until(server.rpc.meta.members, "it answers")
            cluster.mend("meta", "add", server.port)
            until(lambda: all(one["votes"] for one in cluster.leader().rpc.meta.status()["members"]), "it votes")


def idle(cluster: Cluster) -> None:
    with cluster.measured("only the user"):
        time.sleep(IDLE_S)


def status(cluster: Cluster) -> None:
    for command in ("status", "du /", "trash list /files/9", "checkpoint create"):
        with cluster.measured(f"mend {command}"):
            cluster.mend(*command.split(), check=command != "status")


def restart(cluster: Cluster) -> None:
    for server in cluster.dataservers[:2]:
        with cluster.measured(f"{server.name} is killed and starts"):
            server.restart()
            until(lambda: server.rpc.node.status()["takes_writes"] and cluster.is_whole(), "it takes writes")


def failover(cluster: Cluster) -> None:
    leader = cluster.leader()
    with cluster.measured("the leader is killed, until a change works"):
        leader.kill()
        cluster.mount.path.chmod(0o755)
    with cluster.measured("it starts and catches up"):
        committed = int(cluster.leader().rpc.meta.status()["committed"])
        leader.start(wait=False)
        until(lambda: int(leader.rpc.meta.status()["committed"]) >= committed, "it has caught up")


def catch_up(cluster: Cluster) -> None:
    for server in cluster.dataservers[:2]:
        with cluster.measured(f"{server.name} is killed and misses {MISSED_FILES} files"):
            server.kill()
            write_files(cluster.mount.path / server.name, MISSED_FILES)
        with cluster.measured("it starts and catches up"):
            server.start()
            until(cluster.is_whole, "it has caught up")


def census(cluster: Cluster) -> None:
    until(lambda: not cluster.leader().rpc.census.status()["running"], "no other census runs")
    with cluster.measured("mend census"):
        cluster.mend("census", "--wait")


def trash(cluster: Cluster) -> None:
    def are_all_deleted() -> bool:
        now = cluster.status()
        return bool(now["inodes"] == now["sums"]["files"] + now["sums"]["folders"] + 1 and now["cuts_pending"] == 0)
    with cluster.measured(f"mend trash empty, {cluster.status()['trash']['entries']} files"):
        until(lambda: cluster.mend("trash", "empty", "/", check=False), "no election cuts it short")
    with cluster.measured("until the dataservers know"):
        until(are_all_deleted, "all are deleted")
    census(cluster)


def drain(cluster: Cluster) -> None:
    with cluster.measured("mend server drain 2"):
        cluster.mend("server", "drain", 2, "--wait")


STEPS = {"group": group, "idle": idle, "status": status, "restart": restart, "failover": failover,
         "catch-up": catch_up, "census": census, "trash": trash, "drain": drain}


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--programs", type=pathlib.Path, default=ROOT / "build/bin")
    parser.add_argument("--files", type=int, default=10_000_000)
    parser.add_argument("--segments", type=int, default=240_000)
    parser.add_argument("directory", type=pathlib.Path)
    parser.add_argument("steps", nargs="*", default=list(STEPS))
    arguments = parser.parse_args()
    if unknown := set(arguments.steps) - set(STEPS):
        parser.error(f"no such step: {', '.join(unknown)}")
    programs = arguments.programs.resolve()
    filled, run = (arguments.directory.resolve() / name for name in ("filled", "run"))
    if (run / "ports").exists():
        shutil.rmtree(run)
    if not filled.exists():
        fill(programs, run, arguments.files, arguments.segments)
        run.rename(filled)
    shutil.copytree(filled, run, copy_function=link_or_copy)
    os.sync()
    print("| step | s | CPU s: metaservers; dataservers | peak MiB | longest call, s | elections |")
    print("|---" * 6 + "|")
    with contextlib.closing(Cluster(programs, run)) as cluster:
        with cluster.measured(f"all start, with {len(os.listdir(run / 'dataserver0/segments'))} segments"):
            cluster.start()
        cluster.start_user()
        for step in arguments.steps:
            STEPS[step](cluster)
        assert set((cluster.mount.path / "files/0/file0").read_bytes()) == set(b"x"), "a file has lost its bytes"


if __name__ == "__main__":
    main()
