"""The servers of bench/scale.py, in a directory that outlives them, and the meter that watches them."""

import contextlib
import importlib
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests/integration"))
processes: Any = importlib.import_module("processes")

SERVERS = 3  # of each kind
PATIENCE_S = 1800.0
POLL_S = 0.1
# It runs in a process of its own, because a child of the benchmark would inherit its open files.
LIGHT_USER = """
import itertools, time
def timed(call, *arguments):
    global longest
    begin = time.monotonic()
    answer = call(*arguments)
    longest = max(longest, time.monotonic() - begin)
    return answer
for number in itertools.count():
    longest = 0
    file = timed(os.open, f"user/{number}", os.O_CREAT | os.O_WRONLY)
    timed(os.write, file, b"x" * 100)
    timed(os.fsync, file)
    timed(os.close, file)
    say(f"{longest:.3f}")
    time.sleep(0.1)
"""


def until(condition: Callable[[], object], what: str) -> None:
    def after_pause() -> object:
        time.sleep(POLL_S)
        return condition()
    processes.eventually(after_pause, what, PATIENCE_S)


def proc(server: Any, name: str) -> pathlib.Path:
    return pathlib.Path(f"/proc/{server.pid}/{name}")


def cpu_s(server: Any) -> float:
    return sum(map(int, proc(server, "stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")


def peak_mib(server: Any) -> float:
    return int(proc(server, "status").read_text().split("VmHWM:")[1].split()[0]) / 1024


class Cluster:
    """Nothing runs until it is started. Metaservers 1 and 2 then wait to be added."""

    def __init__(self, programs: pathlib.Path, directory: pathlib.Path) -> None:
        self.programs = programs
        self.directory = directory
        ports = (directory / "ports").read_text().split()
        meta, data = ports[:SERVERS], ports[SERVERS:]
        self.group = ",".join(meta)
        self.metaservers = [self.server("metaserver", i, port, [port, "--join"] if i else [port])
                            for i, port in enumerate(meta)]
        self.dataservers = [self.server("dataserver", i, port, [str(i), *data]) for i, port in enumerate(data)]
        self.servers = self.metaservers + self.dataservers
        self.mount = processes.Mount("mount", [programs / "fuseclient", "mnt", self.group, *data, "-f"],
                                     directory / "mount.log", directory, directory / "mnt")
        self.user: Any = None

    def server(self, program: str, index: int, port: str, arguments: list[str]) -> Any:
        store = self.directory / f"{program}{index}"
        return processes.Server(store.name, [self.programs / program, *arguments, "--dir", store],
                                store.with_suffix(".log"), self.directory, int(port), store)

    def start(self) -> None:
        for server in (self.metaservers[0], *self.dataservers):
            server.start(wait=False)
        until(lambda: all(server.healthy() for server in self.running()), "all answer")
        self.mount.start()
        until(self.is_whole, "all take writes")

    def start_user(self) -> None:
        self.user = processes.User(f"os.chdir({str(self.mount.path)!r})" + LIGHT_USER, self.directory)

    def close(self) -> None:
        if self.user:
            self.user.end()
        self.mount.clear()
        for server in self.servers:
            server.kill()

    def running(self) -> list[Any]:
        return [server for server in self.servers if server.alive()]

    def mend(self, *words: object, check: bool = True) -> bool:
        command = [str(self.programs / "mend"), "--metaserver", self.group, *map(str, words)]
        return subprocess.run(command, check=check, stdout=subprocess.DEVNULL, timeout=PATIENCE_S).returncode == 0

    def leader(self) -> Any:
        def find() -> Any:
            return next((one for one in self.metaservers if one.alive() and one.rpc.meta.members()["leads"]), None)
        return processes.eventually(find, "a metaserver leads")

    def status(self) -> Any:
        return self.leader().rpc.ring.status()

    def term(self) -> int:
        return int(self.leader().rpc.meta.status()["term"])

    def is_whole(self) -> bool:
        status = self.status()
        return (all(slot["state"] == "up" and slot["writable"] for slot in status["slots"])
                and all(len(held["complete"]) == held["copies"] for held in status["lists"]))

    def longest_call_s(self, first_round: int) -> float:
        """It waits for the round that is under way, which may be the longest."""
        rounds = len(self.user.said())
        until(lambda: len(self.user.said()) > rounds or not self.user.alive(), "the user goes on")
        assert self.user.alive(), "a call of the user has failed"
        return max(map(float, self.user.said()[first_round:]))

    @contextlib.contextmanager
    def measured(self, what: str) -> Iterator[None]:
        """Prints a row of the table for the with-block."""
        for server in self.running():
            proc(server, "clear_refs").write_text("5")  # resets the peak
        before = {server.pid: cpu_s(server) for server in self.running()}
        term, rounds = (self.term(), len(self.user.said())) if self.user else (0, 0)
        begin = time.monotonic()
        yield
        cells = [what, f"{time.monotonic() - begin:.2f}",
                 self.of_each(lambda server: f"{cpu_s(server) - before.get(server.pid, 0):.1f}"),
                 self.of_each(lambda server: f"{peak_mib(server):.0f}")]
        cells += [f"{self.longest_call_s(rounds):.2f}", str(self.term() - term)] if self.user else ["", ""]
        print("|", " | ".join(cells), "|", flush=True)

    def of_each(self, figure: Callable[[Any], str]) -> str:
        return "; ".join(" ".join(figure(server) if server.alive() else "-" for server in kind)
                         for kind in (self.metaservers, self.dataservers))
