"""mendfs and MooseFS with each data server on a model of a hard disk. Call network.isolate() first."""

import contextlib
import os
import pathlib
import subprocess
import time
from collections.abc import Iterator

from model_disk import Disk
from network import Link
from peers import MooseFs
from system import Cluster, fetch, output_of, require, when_ready

HOSTS = 4
NOTICED_WITHIN_S = 3
WHOLE_WITHIN_S = 900


class MendfsOnDisks(Cluster):
    def __init__(self, programs: str, directory: str, disks: list[Disk], block_size: str | None) -> None:
        super().__init__(programs, directory, dataservers=len(disks))
        self.disks = disks
        self.running: dict[int, subprocess.Popen[bytes]] = {}
        if block_size:
            self.metaserver_options = ("--block-size", block_size)

    def start(self) -> None:
        super().start()
        self.wait_until_whole()
        self.apply_setting()

    def start_dataserver(self, index: int) -> None:
        self.run("dataserver", str(index), *self.data, "--dir", str(self.disks[index].store),
                 "--host", f"h{index % HOSTS}")
        self.running[index] = self.processes[-1]

    def kill(self, index: int) -> None:
        process = self.running.pop(index)
        process.kill()
        process.wait()

    @contextlib.contextmanager
    def killed(self, index: int) -> Iterator[None]:
        """That dataserver is dead during the with-block, and has all its copies again afterwards."""
        self.kill(index)
        yield
        self.start_dataserver(index)
        self.wait_until_whole()

    def forget_reads(self) -> None:
        output_of("umount", self.mount)
        self.start_mount()

    def wait_until_whole(self) -> None:
        def require_all_up() -> None:
            states = [line.split()[2:3] for line in self.mend("server", "list").splitlines()]
            require(states == [["up"]] * len(self.disks), "a dataserver is not up")

        when_ready(lambda: [fetch(f"http://{address}/health") for address in self.data], WHOLE_WITHIN_S)
        time.sleep(NOTICED_WITHIN_S)  # The metaserver may still show the state from before a restart.
        when_ready(require_all_up, WHOLE_WITHIN_S, pause_s=0.5)


class MooseFsOnDisks(MooseFs):
    def __init__(self, directory: str, disks: list[Disk]) -> None:
        super().__init__(directory, Link())
        self.disks = disks
        # Its programs would raise their priority above that of the models.
        self.niceness = os.nice(0)
        self.mount_options = ("-o", f"mfsnice={self.niceness}")

    def stores(self) -> list[pathlib.Path]:
        return [disk.store for disk in self.disks]

    def serve(self, program: str, folder: pathlib.Path, **settings: object) -> None:
        # Its scrub never pauses, and would count in each row.
        super().serve(program, folder, HDD_TEST_SPEED=0, NICE_LEVEL=self.niceness, **settings)

    def forget_reads(self) -> None:
        """Its mount leaves caching to the kernel, whose pages each reader drops."""


OnDisks = MendfsOnDisks | MooseFsOnDisks
