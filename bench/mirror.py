#!/usr/bin/python3
"""Usage: bench/mirror.py [--programs DIR] [--first-mib N] [--folders N] [--image-mib N] [--kills N] [--only PART]

`mend mirror` between two clusters on this machine, with sshd and a link of 200 Mbit/s between them. rsync goes over the
same link, from one mount to the other. It needs root, and runs in a network that has only loopback.

  --programs DIR  the programs to measure, with bench_wire (default: build/bin)
  --first-mib N   a first copy, in files of 1 MiB, without a delay and with 50 ms (default: 500)
  --folders N     of 100 small files each, for a nightly run and a renamed folder (default: 1000)
  --image-mib N   the file in which 4 KiB change (default: 10240; its four copies need room in $TMPDIR)
  --kills N       of either end, during one copy (default: 50)
  --only PART     first, nightly, image or kills
"""

import argparse
import contextlib
import importlib
import json
import os
import pathlib
import random
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

import network
from layers import MIB, PAGE, ROOT, fill, seconds_of, write_pages

LINK_BYTES = 200_000_000 // 8
FILES_IN_FOLDER = 100


@contextlib.contextmanager
def reach(site: Any, delay_ms: int) -> Iterator[list[str]]:
    """Gives the words of an ssh that reaches the site over the link. `delay_ms` is the round trip."""
    with network.link(os.environ["MENDFS_BIN"], delay_ms * 500) as link:
        subprocess.run([*link.enter, "tc", "qdisc", "add", "dev", "mounts", "root", "tbf", "rate", "200mbit", "burst",
                        "256k", "latency", "100ms"], check=True)
        listen = ["-o", f"ListenAddress={link.host}:2200"]
        with subprocess.Popen(["/usr/sbin/sshd", "-D", "-f", site.settings, *listen]) as sshd:
            try:
                yield [*link.enter, *site.ssh(f"HostName {link.host}\nPort 2200\nConnectionAttempts 5").split()]
            finally:
                sshd.terminate()


def push(source: Any, ssh: list[str], folder: str, *options: str) -> list[str]:
    return list(source.command("mirror", f"/{folder}", f"site2:/{folder}", "--json", "--ssh", " ".join(ssh), *options))


def mirror(source: Any, ssh: list[str], folder: str, *options: str) -> tuple[float, int]:
    """Seconds, and bytes on the wire."""
    begin = time.monotonic()
    answer = json.loads(subprocess.run(push(source, ssh, folder, *options), check=True, stdout=subprocess.PIPE).stdout)
    return time.monotonic() - begin, int(answer["bytes"])


def rsync(source: Any, target: Any, ssh: list[str], folder: str) -> float:
    command = ["rsync", "-aHAX", "--delete", "-e", " ".join(ssh), f"{source.mnt / folder}/",
               f"site2:{target.mnt / folder}-by-rsync"]
    return seconds_of(lambda: subprocess.run(command, check=True))


def make_large_files(top: pathlib.Path, count: int) -> None:
    top.mkdir()
    for number in range(count):
        (top / str(number)).write_bytes(random.randbytes(MIB))


def measure_first(source: Any, target: Any, mib: int) -> None:
    for delay_ms in (0, 50):
        folder = f"first-{delay_ms}"
        make_large_files(source.mnt / folder, mib)
        with reach(target, delay_ms) as ssh:
            seconds, other = mirror(source, ssh, folder)[0], rsync(source, target, ssh, folder)
        print(f"a first copy of {mib} MiB, {delay_ms} ms: {seconds:.1f} s, {mib * MIB / seconds / LINK_BYTES:.0%} of the "
              f"link; rsync {other:.1f} s", flush=True)


def measure_nightly(source: Any, target: Any, count: int) -> None:
    top = source.mnt / "nightly"
    for number in range(count * FILES_IN_FOLDER):
        folder = top / "all" / str(number // FILES_IN_FOLDER)
        folder.mkdir(parents=True, exist_ok=True)
        (folder / str(number)).write_bytes(b"x" * 1000)
    with reach(target, 0) as ssh:
        seconds, other = mirror(source, ssh, "nightly")[0], rsync(source, target, ssh, "nightly")
        print(f"a first copy of {count * FILES_IN_FOLDER} small files: {seconds:.1f} s; rsync {other:.1f} s", flush=True)
        for night in range(3):
            for number in range(night, count, 100):
                (top / "all" / str(number) / str(number * FILES_IN_FOLDER)).write_text(f"night {night}")
            seconds, other = mirror(source, ssh, "nightly")[0], rsync(source, target, ssh, "nightly")
            print(f"changes in 1 % of the folders: {seconds:.1f} s; rsync {other:.1f} s; ratio {seconds / other:.2f}")
        (top / "all/0").rename(top / "renamed")
        print(f"a renamed folder: {mirror(source, ssh, 'nightly')[1] // FILES_IN_FOLDER} bytes for each file", flush=True)


def measure_image(source: Any, target: Any, mib: int) -> None:
    (source.mnt / "images").mkdir()
    fill(source.mnt / "images/one", mib)
    ssh = target.ssh().split()
    mirror(source, ssh, "images")
    write_pages(source.mnt / "images/one", [mib * MIB // PAGE // 2], bytes(PAGE))
    seconds, size = mirror(source, ssh, "images")
    print(f"4 KiB changed in {mib} MiB: {size} bytes in {seconds:.1f} s", flush=True)


def descendants_of(pid: int) -> list[int]:
    children: list[int] = []
    for task in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a thread may end meanwhile
            children += map(int, task.read_text().split())
    return children + [one for child in children for one in descendants_of(child)]


def measure_kills(source: Any, target: Any, count: int) -> None:
    rate, seconds_each = MIB // 2, 10
    make_large_files(source.mnt / "kills", count * seconds_each * rate // MIB)
    ssh = target.ssh().split()
    for turn in range(count):
        command = push(source, ssh, "kills", "--bwlimit", str(rate), "--progress")
        with subprocess.Popen(command, stderr=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as run:
            assert run.stderr is not None
            lines = (line for line in run.stderr if line.startswith("mirror-"))
            for _ in range(seconds_each):
                next(lines)
            ends = [pid for pid in descendants_of(run.pid) if pathlib.Path(f"/proc/{pid}/comm").read_text() == "mend\n"]
            os.kill(ends[0] if turn % 2 else run.pid, signal.SIGKILL)
    left = mirror(source, ssh, "kills")[1]
    mirror(source, ssh, "kills", "--verify")
    print(f"{count} kills, each after {seconds_each} s: equal trees; {left / rate / count:.1f} s of work were lost each time")


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--programs", default=str(ROOT / "build/bin"))
    parser.add_argument("--first-mib", type=int, default=500)
    parser.add_argument("--folders", type=int, default=1000)
    parser.add_argument("--image-mib", type=int, default=10240)
    parser.add_argument("--kills", type=int, default=50)
    parser.add_argument("--only", choices=["first", "nightly", "image", "kills"])
    arguments = parser.parse_args()
    network.isolate()
    os.environ["MENDFS_BIN"] = os.path.abspath(arguments.programs)
    sys.path.insert(0, str(ROOT / "tests/integration"))
    cluster: Any = importlib.import_module("cluster")
    two_sites: Any = importlib.import_module("two_sites")
    parts = {"first": (measure_first, arguments.first_mib), "nightly": (measure_nightly, arguments.folders),
             "image": (measure_image, arguments.image_mib), "kills": (measure_kills, arguments.kills)}
    for name, (measure, size) in parts.items():
        if arguments.only not in (None, name):
            continue
        with contextlib.ExitStack() as stack:
            sites = [two_sites.Site(stack.enter_context(contextlib.closing(cluster.Cluster(original_layout=True))), f"site{number}")
                     for number in (1, 2)]
            for site in sites:
                subprocess.run(site.command("set", "--block-size", "4K", "--stripe", "4M", "--audit", "off", "/"),
                               check=True, stdout=subprocess.DEVNULL)
            measure(sites[0], sites[1], size)


if __name__ == "__main__":
    main()
