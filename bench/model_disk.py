"""ext4 on a loop device, with the model of bench/hard_disk behind it. It needs root."""

import contextlib
import ctypes
import fcntl
import mmap
import os
import pathlib
import struct
import subprocess
from collections.abc import Iterator

from system import output_of, require, when_ready

SIZE_MIB = 4 * 10**12 >> 20
COUNTERS = ("reads", "writes", "flushes", "read_seeks", "write_seeks", "read_bytes", "written_bytes", "read_ns",
            "write_ns")
CONTROLS = ("head", "takes_time", "extra_ns", "extra_flush_ns", "hangs")
EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2

Counts = dict[str, float]


class Registers(ctypes.Structure):
    """The model maps the same memory. bench/hard_disk/drive.h explains the fields."""

    _fields_ = [(name, ctypes.c_int64) for name in COUNTERS + CONTROLS]


class Disk:
    def __init__(self, folder: pathlib.Path, device: pathlib.Path, registers: Registers) -> None:
        self.folder = folder
        self.store = folder / "store"
        self.device = device
        self.registers = registers

    def mount(self) -> None:
        loop = output_of("losetup", "--find", "--show", "--direct-io=on", self.device)
        try:
            # ext4 would read its bitmaps in the background, and the first rows would count that.
            output_of("mount", "-o", "noatime,no_prefetch_block_bitmaps", loop, self.folder)
        finally:
            output_of("losetup", "--detach", loop)  # The kernel puts this off until the unmount.

    def mount_anew(self) -> None:
        output_of("umount", self.folder)
        self.mount()

    def cut_power(self) -> None:
        """What ext4 has not written is lost. End the server next, and call mount_anew()."""
        descriptor = os.open(self.folder, os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        finally:
            os.close(descriptor)

    def park_head(self) -> None:
        """The next request then needs a seek, wherever it goes."""
        self.registers.head = -(1 << 40)

    def counts(self) -> Counts:
        return {name: getattr(self.registers, name) for name in COUNTERS}

    def files(self) -> list[pathlib.Path]:
        return [pathlib.Path(folder, name) for folder, _, names in os.walk(self.folder) for name in names]


def sparse_file(path: pathlib.Path, size: int) -> pathlib.Path:
    path.touch()
    os.truncate(path, size)
    return path


@contextlib.contextmanager
def new_disk(programs: str, folder: pathlib.Path) -> Iterator[Disk]:
    """Makes the folder and mounts an empty disk on it. The model's files lie beside it."""
    folder.mkdir()
    image = sparse_file(folder.with_suffix(".image"), SIZE_MIB << 20)
    device = sparse_file(folder.with_suffix(".device"), 0)
    registers = sparse_file(folder.with_suffix(".registers"), ctypes.sizeof(Registers))
    output_of("mkfs.ext4", "-qF", "-m0", "-T", "largefile", "-E", "nodiscard,assume_storage_prezeroed=1", image)
    with open(registers, "r+b") as file:
        disk = Disk(folder, device, Registers.from_buffer(mmap.mmap(file.fileno(), 0)))
    # Ctrl-C must not reach the model, since ext4 needs it to unmount.
    with subprocess.Popen([f"{programs}/bench_hard_disk", image, registers, device], process_group=0) as model:
        try:
            when_ready(lambda: require(device.stat().st_size > 0, "bench_hard_disk has not started"))
            disk.mount()
            disk.store.mkdir()
            yield disk
        finally:
            for path in (folder, device):
                subprocess.run(["umount", "--lazy", "--quiet", path], check=False)
            try:
                model.wait(10)
            except subprocess.TimeoutExpired:
                model.kill()
