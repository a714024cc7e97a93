#!/usr/bin/python3
"""Usage: bench/delays.py [--programs DIR] [--delays MS,MS...] [--files N] [--mib N] [--key]

Measures mendfs on six hosts (tests/hosts), as root, with links that take a while: how many small files a program writes
in a second, how many round trips each of its calls takes, and how fast it writes and reads a large file.

  --programs DIR   the programs to measure (default: build/bin)
  --delays MS,...  how long a packet takes from any host to any other, in whole milliseconds (default: 0,1,10)
  --files N        number of small files (default: 200)
  --mib N          size of the large file (default: 64)
  --key            give all programs a key, so that they encrypt what they send

Delays need the Debian packages vde-switch and vde-wirefilter. They pass each packet through a program, which bounds
what a link carries: the row "TCP alone" is that bound.
"""

import argparse
import importlib
import os
import pathlib
import secrets
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]

# Runs on the host with the mount: seconds of each open, write and close of small files, then of a large file.
WORK = """
import os, sys, time
folder, files, mib = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
os.mkdir(folder)
for number in range(files):
    times = [time.monotonic()]
    file = os.open(f"{folder}/{number}", os.O_WRONLY | os.O_CREAT | os.O_EXCL)
    times.append(time.monotonic())
    os.write(file, bytes([1 + number % 255]) * 4096)
    times.append(time.monotonic())
    os.close(file)
    times.append(time.monotonic())
    print(*(after - before for before, after in zip(times, times[1:])))
block = os.urandom(1 << 20)
begin = time.monotonic()
with open(f"{folder}/large", "wb", buffering=0) as large:
    for _ in range(mib):
        large.write(block)
print(time.monotonic() - begin)
os.posix_fadvise(os.open(f"{folder}/large", os.O_RDONLY), 0, 0, os.POSIX_FADV_DONTNEED)
begin = time.monotonic()
with open(f"{folder}/large", "rb", buffering=0) as large:
    while large.read(1 << 20):
        pass
print(time.monotonic() - begin)
"""


class Delays:
    """What each host sends takes so long. The link's halves are joined by a filter that keeps each packet."""

    def __init__(self, network: Any, milliseconds: int) -> None:
        self._processes: list[subprocess.Popen[bytes]] = []
        self._directory = pathlib.Path(tempfile.mkdtemp(prefix="mendfs-delays-"))
        for number, host in enumerate(network.hosts.values(), 1):
            self._slow_down(network.switch, host.port, number, milliseconds)

    def _slow_down(self, switch: Any, port: str, number: int, milliseconds: int) -> None:
        near, far, bridge = f"near{number}", f"far{number}", f"bridge{number}"
        for tap in (near, far):
            switch.run(["ip", "tuntap", "add", tap, "mode", "tap"])
            switch.run(["ip", "link", "set", tap, "up"])
        switch.run(["ip", "link", "add", bridge, "type", "bridge", "forward_delay", "0"])
        switch.run(["ip", "link", "set", bridge, "up"])
        switch.run(["ip", "link", "set", far, "master", "bridge"])
        for link in (near, port):
            switch.run(["ip", "link", "set", link, "master", bridge])
        plug = self._directory / f"switch{number}"
        self._start(switch, ["vde_switch", "--hub", "--tap", near, "--sock", plug])
        while not (plug / "ctl").exists():
            time.sleep(0.01)
        self._start(switch, ["wirefilter", "-v", f"{plug}:tap://{far}", "-d", f"LR{milliseconds}"])

    def _start(self, switch: Any, command: list[object]) -> None:
        # Both end when their standard input does.
        self._processes.append(subprocess.Popen([*switch.enter, *map(str, command)], stdin=subprocess.PIPE,
                                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))

    def close(self) -> None:
        for process in self._processes:
            process.kill()
            process.wait()
        shutil.rmtree(self._directory, ignore_errors=True)


def connect(network: Any, name: str) -> tuple[socket.socket, socket.socket]:
    """From c to that host: both ends."""
    with network[name].inside():
        listener = socket.create_server(("", 9))
    with network["c"].inside():
        sender = socket.create_connection((network[name].address, 9), timeout=60)
    receiver, _ = listener.accept()
    listener.close()
    return sender, receiver


def round_trip_of(network: Any) -> float:
    """In seconds."""
    near, far = connect(network, "d0")
    trips = []
    for _ in range(20):
        begin = time.monotonic()
        near.send(b"?")
        far.recv(1)
        far.send(b"!")
        near.recv(1)
        trips.append(time.monotonic() - begin)
    near.close()
    far.close()
    return statistics.median(trips)


def tcp_alone(network: Any, mib: int) -> float:
    """MiB/s from c to all dataservers at once, which is how a large file is written."""
    pairs = [connect(network, name) for name in ("d0", "d1", "d2", "d3")]
    data = bytes(1 << 20)

    def send(sender: socket.socket) -> None:
        for _ in range(mib // len(pairs)):
            sender.sendall(data)
        sender.close()

    def receive(receiver: socket.socket) -> None:
        buffer = bytearray(1 << 20)
        while receiver.recv_into(buffer):
            pass
        receiver.close()

    threads = [threading.Thread(target=send, args=(near,)) for near, _ in pairs]
    threads += [threading.Thread(target=receive, args=(far,)) for _, far in pairs]
    begin = time.monotonic()
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return mib / (time.monotonic() - begin)


def cpu_of(system: Any) -> float:
    """Seconds that all programs of mendfs have used."""
    programs = [system.metaserver, *system.dataservers.values(), *(mount.process for mount in system.mounts)]
    ticks = 0
    for program in programs:
        fields = pathlib.Path(f"/proc/{program.working_pid}/stat").read_text().rsplit(")", 1)[1].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def measure(host_cluster: Any, delay: int, files: int, mib: int, key: str | None) -> None:
    system = host_cluster.HostCluster(key=key)
    delays = Delays(system.network, delay) if delay else None
    try:
        round_trip, link = round_trip_of(system.network), tcp_alone(system.network, mib)
        host, point = system.mounts[0].host, system.mounts[0].point
        cpu = cpu_of(system)
        done = subprocess.run([*host.enter, sys.executable, "-c", WORK, point / "work", str(files), str(mib)],
                              capture_output=True, text=True, timeout=600, check=True)
        cpu = cpu_of(system) - cpu
    finally:
        if delays:
            delays.close()
        system.close()
    *small, write, read = [[float(word) for word in line.split()] for line in done.stdout.splitlines()]
    calls = [statistics.median(times) for times in zip(*small)]
    print(f"{delay} ms each way (round trip {round_trip * 1000:.1f} ms)")
    print(f"  small files       {files / sum(sum(times) for times in small):8.0f} /s")
    for name, seconds in zip(("open", "write", "close"), calls):
        trips = f", {seconds / round_trip:.1f} round trips" if delay else ""
        print(f"    {name:<15} {seconds * 1000:8.2f} ms{trips}")
    print(f"  large write       {mib / write[0]:8.0f} MiB/s")
    print(f"  large read        {mib / read[0]:8.0f} MiB/s")
    print(f"  TCP alone         {link:8.0f} MiB/s")
    print(f"  CPU of mendfs     {cpu:8.1f} s", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(usage=(__doc__ or "").strip().removeprefix("Usage: "), add_help=True)
    parser.add_argument("--programs", default=str(ROOT / "build" / "bin"))
    parser.add_argument("--delays", default="0,1,10")
    parser.add_argument("--files", type=int, default=200)
    parser.add_argument("--mib", type=int, default=64)
    parser.add_argument("--key", action="store_const", const=secrets.token_hex(32))
    options = parser.parse_args()
    os.environ["MENDFS_BIN"] = os.path.abspath(options.programs)
    sys.path.insert(0, str(ROOT / "tests" / "hosts"))
    delays = [int(word) for word in options.delays.split(",")]
    missing = [tool for tool in ("vde_switch", "wirefilter") if any(delays) and shutil.which(tool) is None]
    reason = f"{missing[0]} is missing" if missing else importlib.import_module("hosts").why_not()
    if reason:
        print(f"delays.py: {reason}", file=sys.stderr)
        return 1
    host_cluster = importlib.import_module("host_cluster")
    for delay in delays:
        measure(host_cluster, delay, options.files, options.mib, options.key)
    return 0


if __name__ == "__main__":
    sys.exit(main())
