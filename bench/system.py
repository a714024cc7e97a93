"""Whole filesystems for the benchmarks: their processes are started, mounted and stopped."""

import abc
import os
import pathlib
import socket
import subprocess
import time
import urllib.request
from collections.abc import Callable
from typing import Self

from network import Link

DATASERVERS = 4
READY_WITHIN_S = 90
COMMAND_WITHIN_S = 900

Rows = dict[str, float]  # figures by the names of their rows


def free_ports(count: int) -> list[str]:
    sockets = [socket.socket() for _ in range(count)]
    for one in sockets:
        one.bind(("127.0.0.1", 0))
    ports = [str(one.getsockname()[1]) for one in sockets]
    for one in sockets:
        one.close()
    return ports


class System(abc.ABC):
    """Processes and a mount in a directory of their own; gone when the with-block ends, however it ends."""

    def __init__(self, directory: str, link: Link) -> None:
        self.link = link
        self.directory = directory
        self.mount = os.path.join(directory, "mnt")
        self.processes: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> Self:
        os.mkdir(self.mount)
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    @abc.abstractmethod
    def start(self) -> None:
        """Returns when the mount works."""

    def folder(self, name: str) -> pathlib.Path:
        path = pathlib.Path(self.directory, name)
        path.mkdir()
        return path

    def spawn(self, name: str, *command: str) -> None:
        with open(os.path.join(self.directory, f"{name}{len(self.processes)}.log"), "wb") as log:
            self.processes.append(subprocess.Popen(command, cwd=self.directory, stdout=log, stderr=log))

    def stop(self) -> None:
        if os.path.ismount(self.mount):
            subprocess.run(["fusermount3", "-u", "-z", self.mount], check=False)
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            process.wait()


class Cluster(System):
    """mendfs with two copies, on free ports."""

    metaserver_options: tuple[str, ...] = ()

    def __init__(self, programs: str, directory: str, link: Link = Link(), metaservers: int = 1,
                 dataservers: int = DATASERVERS) -> None:
        super().__init__(directory, link)
        self.programs = os.path.abspath(programs)
        self.metaservers = metaservers
        self.dataservers = dataservers

    def run(self, name: str, *arguments: str) -> None:
        self.spawn(name, os.path.join(self.programs, name), *arguments)

    def start(self) -> None:
        addresses = [f"{self.link.host}:{port}" for port in free_ports(self.dataservers + self.metaservers)]
        self.data, meta = addresses[:self.dataservers], addresses[self.dataservers:]
        self.metaserver = ",".join(meta)
        if len(meta) == 1:
            self.run("metaserver", *meta, *self.metaserver_options)
        else:
            members = "".join(f"metadata{index}: {address}\n" for index, address in enumerate(meta))
            pathlib.Path(self.directory, "cluster.conf").write_text(f"M: {len(meta)}\n{members}")
            for index in range(len(meta)):
                self.run("metaserver", "--config", "cluster.conf", str(index), *self.metaserver_options)
        for index in range(self.dataservers):
            self.start_dataserver(index)
        when_ready(lambda: [fetch(f"http://{address}/health") for address in meta])
        self.start_mount()

    def start_dataserver(self, index: int) -> None:
        self.run("dataserver", str(index), *self.data)

    def start_mount(self) -> None:
        command = [*self.link.enter, os.path.join(self.programs, "fuseclient"), self.mount, self.metaserver, *self.data]
        subprocess.run(command, cwd=self.directory, check=True)

    def mend(self, *words: str, exit_codes: tuple[int, ...] = (0,)) -> str:
        return output_of(f"{self.programs}/mend", *words, "--metaserver", self.metaserver, exit_codes=exit_codes)

    def apply_setting(self) -> None:
        """Gives the whole filesystem the options of `mend set` that MENDFS_SET holds."""
        if options := os.environ.get("MENDFS_SET"):
            self.mend("set", *options.split(), "/")


def require(is_true: bool, complaint: str) -> None:
    if not is_true:
        raise RuntimeError(complaint)


def output_of(*command: str | pathlib.Path, exit_codes: tuple[int, ...] = (0,)) -> str:
    done = subprocess.run(command, capture_output=True, text=True, timeout=COMMAND_WITHIN_S)
    require(done.returncode in exit_codes, f"{command[0]} has failed: {(done.stdout + done.stderr).strip()}")
    return done.stdout.strip()


def when_ready(work: Callable[[], object], within_s: float = READY_WITHIN_S, pause_s: float = 0.05) -> None:
    """Repeats the work until it succeeds."""
    deadline = time.monotonic() + within_s
    while True:
        try:
            work()
            return
        except (OSError, RuntimeError):
            if time.monotonic() > deadline:
                raise
            time.sleep(pause_s)


def fetch(url: str) -> bytes:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=1) as answer:
        return bytes(answer.read())


def wait_for_answer(port: str) -> None:
    when_ready(lambda: fetch(f"http://127.0.0.1:{port}/health"))


def per_second(count: int, operation: Callable[[int], object]) -> float:
    begin = time.perf_counter()
    for i in range(count):
        operation(i)
    return count / (time.perf_counter() - begin)
