"""A network that reaches nothing outside, and a link in it between mounts and servers. Both need root."""

import contextlib
import dataclasses
import os
import subprocess
import sys
from collections.abc import Iterator

# MooseFS refuses 127.0.0.0/8, so the loopback device has this address too. RFC 2544 reserves it for benchmarks.
SERVERS = "198.18.0.1"


@dataclasses.dataclass(frozen=True)
class Link:
    """How a mount reaches its servers. By default, they share a loopback device."""

    host: str = "127.0.0.1"  # The servers listen here.
    enter: tuple[str, ...] = ()  # These words stand before a command that runs on the mount's side.


def ip(command: str, enter: tuple[str, ...] = ()) -> None:
    subprocess.run([*enter, "ip", *command.split()], check=True)


def isolate() -> None:
    """Starts this program again in a network that has only loopback, and returns there."""
    if os.environ.get("MENDFS_OUTER_NETWORK") in (None, network := os.readlink("/proc/self/ns/net")):
        os.environ["MENDFS_OUTER_NETWORK"] = network
        os.execvp("unshare", ["unshare", "--net", sys.executable, *sys.argv])
    ip("link set lo up")
    ip(f"address add {SERVERS}/32 dev lo")


@contextlib.contextmanager
def running(*command: str) -> Iterator[int]:
    """Gives the pid of a program that prints a line when it is ready, and ends with its standard input."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        if not process.stdout.readline():
            raise RuntimeError(f"{command[0]} has not started")
        yield process.pid


@contextlib.contextmanager
def link(programs: str, delay_us: int) -> Iterator[Link]:
    """Makes a second network for the mounts. A packet takes `delay_us` each way. Call isolate() first."""
    with contextlib.ExitStack() as stack:
        pid = stack.enter_context(running("unshare", "--net", "sh", "-c", "echo; exec cat"))
        enter = ("nsenter", f"--target={pid}", "--net")
        if delay_us:
            stack.enter_context(running(f"{programs}/bench_wire", "servers", "mounts", str(delay_us)))
        else:
            ip("link add servers type veth peer name mounts")
        ip(f"link set mounts netns {pid}")
        for device, address, side in (("servers", "198.18.1.1", ()), ("mounts", "198.18.1.2", enter)):
            ip(f"address add {address}/24 dev {device}", side)
            ip(f"link set {device} mtu 9000 up", side)
        ip("link set lo up", enter)
        ip(f"route add {SERVERS} via 198.18.1.1", enter)
        yield Link(SERVERS, enter)
