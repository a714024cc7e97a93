"""One process of a history: random calls on files that others use too, each logged with its times and its answer."""

import ctypes
import errno
import fcntl
import os
import pathlib
import random
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from history_data import TORN
from history_events import Event, write_events

FILES = ("a", "b", "c", "d/a", "d/b")
FOLDER = "d"
FIRST_MODE = 0o644
UNITS = {"quarters": 128, "blocks": 512}  # files and the size of their units
UNIT_COUNT = 16
LOG = "log"
RECORD_SIZE = 40
AREA_SIZE = 100
AREA_COUNT = 3
PUNCH_HOLE = 3  # FALLOC_FL_PUNCH_HOLE, which wants FALLOC_FL_KEEP_SIZE
RECOVERY = 40_000_000_000  # how long after the death of a mount the last writes of it may show up
MOUNT_IS_DEAD = (errno.ENOTCONN, errno.ECONNABORTED)

_libc = ctypes.CDLL(None, use_errno=True)


def encode(value: str, size: int) -> bytes:
    """The value again and again: whatever piece is missing or foreign is noticed."""
    return (f"{value} ".encode() * size)[:size]


def decode(data: bytes, size: int) -> str:
    if not data.strip(b"\0"):
        return ""
    value = data.split(b" ")[0].decode(errors="replace")
    return value if data == encode(value, size) else f"{TORN} {data[:20]!r}...{data[-20:]!r}"


def pieces(data: bytes, size: int, count: int) -> list[str]:
    return [decode(data[number * size:(number + 1) * size], size) for number in range(count)]


@contextmanager
def opened(path: pathlib.Path, flags: int) -> Iterator[int]:
    descriptor = os.open(path, flags, FIRST_MODE)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


class Worker:
    def __init__(self, root: pathlib.Path, mount: int, number: int, seed: int) -> None:
        self.root = root
        self.mount = mount
        self.name = f"{mount}.{number}"
        self.random = random.Random(f"{seed} {self.name}")
        self.events: list[Event] = []
        self.value_count = 0
        self.locked: dict[str, int] = {}

    def work(self, seconds: float, is_mortal: bool) -> None:
        """`is_mortal`: the mount will be killed. So there are only calls of which the judge knows what is left then."""
        calls: list[Callable[[], None]] = [
            *[self.stat] * 6, *[self.open_file] * 3, *[self.list_folder] * 2, *[self.write] * 6, *[self.read] * 8]
        if not is_mortal:
            calls += [self.create, self.place, self.unlink, self.rename, self.rename, self.mkdir, self.rmdir,
                      self.chmod, self.truncate, self.punch, *[self.append] * 4, *[self.read_log] * 3,
                      *[self.stat_log] * 3, *[self.lock_whole] * 4, *[self.lock_area] * 4]
            self.locked = {name: os.open(self.root / name, os.O_RDWR | os.O_CREAT, FIRST_MODE)
                           for name in ("whole", "areas")}
        end = time.monotonic() + seconds
        try:
            while time.monotonic() < end:
                self.random.choice(calls)()
        except OSError as error:
            if not is_mortal or error.errno not in MOUNT_IS_DEAD:
                raise

    def new_value(self) -> str:
        self.value_count += 1
        return f"{self.name}-{self.value_count}"

    def log(self, part: str, kind: str, begin: int, end: int, **details: Any) -> None:
        self.events.append(Event(part, kind, self.mount, begin, end, process=self.name, **details))

    # Names and modes

    def call(self, kind: str, path: str, action: Callable[[], Any], **details: Any) -> Any:
        """Logs an action on a name; its answer, or None if it failed."""
        begin = time.monotonic_ns()
        try:
            result = action()
            answer, failed = "ok" if result is None else result, False
        except OSError as error:
            if error.errno in MOUNT_IS_DEAD:
                raise
            answer, failed = errno.errorcode[error.errno], True
        end = time.monotonic_ns()
        if isinstance(answer, os.stat_result):
            details["mode"] = answer.st_mode & 0o7777
            answer = answer.st_ino
        self.log("names", kind, begin, end, path=path, answer=answer, **details)
        return None if failed else answer

    def file(self) -> tuple[str, pathlib.Path]:
        path = self.random.choice(FILES)
        return path, self.root / "names" / path

    def create(self) -> None:
        path, full = self.file()

        def action() -> int:
            with opened(full, os.O_CREAT | os.O_EXCL | os.O_RDWR) as descriptor:
                return os.fstat(descriptor).st_ino
        self.call("create", path, action)

    def place(self) -> None:
        """A new file replaces whatever has the name, as careful programs do it."""
        path, full = self.file()
        temporary = self.root / f"new-{self.name}"
        with opened(temporary, os.O_CREAT | os.O_WRONLY) as descriptor:
            inode = os.fstat(descriptor).st_ino
            os.write(descriptor, str(inode).encode())
        if self.call("place", path, lambda: os.rename(temporary, full), inode=inode) is None:
            os.unlink(temporary)

    def unlink(self) -> None:
        path, full = self.file()
        self.call("unlink", path, lambda: os.unlink(full))

    def rename(self) -> None:
        source, target = self.random.sample(FILES, 2)
        names = self.root / "names"
        self.call("rename", source, lambda: os.rename(names / source, names / target), other=target)

    def mkdir(self) -> None:
        self.call("mkdir", FOLDER, lambda: os.mkdir(self.root / "names" / FOLDER))

    def rmdir(self) -> None:
        self.call("rmdir", FOLDER, lambda: os.rmdir(self.root / "names" / FOLDER))

    def stat(self) -> None:
        path, full = self.file()
        self.call("stat", path, lambda: os.stat(full))

    def open_file(self) -> None:
        path, full = self.file()
        content = b""

        def action() -> os.stat_result:
            nonlocal content
            with opened(full, os.O_RDONLY) as descriptor:
                content = os.read(descriptor, 100)
                return os.fstat(descriptor)
        inode = self.call("open", path, action)
        if inode is not None and content not in (b"", str(inode).encode()):
            self.call("open", path, lambda: f"has the content of {content!r}")

    def chmod(self) -> None:
        path, full = self.file()
        mode = 0o600 | self.random.randrange(64)
        try:
            with opened(full, os.O_RDONLY) as descriptor:
                inode = os.fstat(descriptor).st_ino
                self.call("chmod", path, lambda: os.fchmod(descriptor, mode), inode=inode, mode=mode)
        except FileNotFoundError:
            pass

    def list_folder(self) -> None:
        folder = self.random.choice(("", FOLDER))

        def action() -> dict[str, int | str]:
            with os.scandir(self.root / "names" / folder) as entries:
                return {entry.name: "directory" if entry.is_dir() else entry.inode() for entry in entries}
        self.call("list", folder, action)

    # Bytes without locks

    def write(self) -> None:
        path, size = self.random.choice(list(UNITS.items()))
        written: list[Any] = []
        kind = "lost"
        try:
            with opened(self.root / path, self.random.choice((os.O_WRONLY, os.O_RDWR))) as descriptor:
                for _ in range(self.random.choice((1, 1, 3))):
                    value, first = self.new_value(), self.random.randrange(UNIT_COUNT)
                    count = self.random.randint(1, UNIT_COUNT - first)
                    written.append([time.monotonic_ns(), 0, value, first, count])
                    os.pwrite(descriptor, encode(value, size) * count, first * size)
                    written[-1][1] = time.monotonic_ns()
                if self.random.random() < 0.3:
                    os.fsync(descriptor)
            kind = "write"
        finally:
            settled = time.monotonic_ns() + (0 if kind == "write" else RECOVERY)
            for begin, end, value, first, count in written:
                self.log("units", kind, begin, end or settled, path=path, value=value, first=first, units=count,
                         settled=settled)

    def truncate(self) -> None:
        path, size = self.random.choice(list(UNITS.items()))
        first = self.random.randrange(UNIT_COUNT)
        begin = time.monotonic_ns()
        os.truncate(self.root / path, first * size)
        end = time.monotonic_ns()
        self.log("units", "truncate", begin, end, path=path, first=first, units=UNIT_COUNT - first, settled=end)

    def punch(self) -> None:
        path, size = "blocks", UNITS["blocks"]
        first = self.random.randrange(UNIT_COUNT)
        count = self.random.randint(1, UNIT_COUNT - first)
        with opened(self.root / path, os.O_RDWR) as descriptor:
            begin = time.monotonic_ns()
            if _libc.fallocate(descriptor, PUNCH_HOLE, ctypes.c_long(first * size), ctypes.c_long(count * size)) != 0:
                raise OSError(ctypes.get_errno(), "fallocate")
            end = time.monotonic_ns()
        self.log("units", "punch", begin, end, path=path, first=first, units=count, settled=time.monotonic_ns())

    def read(self, path: str = "") -> None:
        path = path or self.random.choice(list(UNITS))
        size = UNITS[path]
        begin = time.monotonic_ns()
        with opened(self.root / path, os.O_RDONLY) as descriptor:
            for _ in range(self.random.choice((1, 1, 2))):
                asked = time.monotonic_ns()
                data = os.pread(descriptor, UNIT_COUNT * size, 0)
                self.log("units", "read", begin, time.monotonic_ns(), path=path, asked=asked,
                         answer=pieces(data, size, UNIT_COUNT))

    def append(self) -> None:
        appended = []
        with opened(self.root / LOG, os.O_WRONLY | os.O_APPEND) as descriptor:
            for _ in range(self.random.choice((1, 1, 3))):
                value = self.new_value()
                begin = time.monotonic_ns()
                os.write(descriptor, encode(value, RECORD_SIZE))
                appended.append((begin, time.monotonic_ns(), value))
        settled = time.monotonic_ns()
        for begin, end, value in appended:
            self.log("logs", "append", begin, end, path=LOG, value=value, settled=settled)

    def read_log(self) -> None:
        begin = time.monotonic_ns()
        with opened(self.root / LOG, os.O_RDONLY) as descriptor:
            asked = time.monotonic_ns()
            data = b"".join(iter(lambda: os.read(descriptor, 1 << 20), b""))
            end = time.monotonic_ns()
        self.log("logs", "read", begin, end, path=LOG, asked=asked,
                 answer=pieces(data, RECORD_SIZE, -(-len(data) // RECORD_SIZE)))

    def stat_log(self) -> None:
        begin = time.monotonic_ns()
        size = os.stat(self.root / LOG).st_size
        self.log("logs", "stat", begin, time.monotonic_ns(), path=LOG, answer=size / RECORD_SIZE)

    # Bytes under locks

    def lock_whole(self) -> None:
        """flock(2): all that there is, the size too."""
        descriptor = self.locked["whole"]
        only_looks = self.random.random() < 0.3
        begin = time.monotonic_ns()
        fcntl.flock(descriptor, fcntl.LOCK_SH if only_looks else fcntl.LOCK_EX)
        asked = time.monotonic_ns()
        content = os.pread(descriptor, 4096, 0).decode(errors="replace")
        size = os.fstat(descriptor).st_size
        found = f"{content}|{size}" if size else ""
        value = self.new_value()
        if only_looks:
            pass
        elif len(content) < 700 and self.random.random() < 0.7:
            os.pwrite(descriptor, value.encode(), len(content))
            value = content + value
        else:
            os.ftruncate(descriptor, 0)
            os.pwrite(descriptor, value.encode(), 0)
        self.release("whole", only_looks, begin, asked, found, found if only_looks else f"{value}|{len(value)}",
                     lambda: fcntl.flock(descriptor, fcntl.LOCK_UN))

    def lock_area(self) -> None:
        """fcntl(2): some bytes, while others lock and write their neighbours."""
        descriptor = self.locked["areas"]
        only_looks = self.random.random() < 0.3
        area = self.random.randrange(AREA_COUNT)
        offset = area * AREA_SIZE
        begin = time.monotonic_ns()
        fcntl.lockf(descriptor, fcntl.LOCK_SH if only_looks else fcntl.LOCK_EX, AREA_SIZE, offset)
        asked = time.monotonic_ns()
        found = decode(os.pread(descriptor, AREA_SIZE, offset), AREA_SIZE)
        value = found if only_looks else self.new_value()
        if not only_looks:
            os.pwrite(descriptor, encode(value, AREA_SIZE), offset)
        self.release("areas", only_looks, begin, asked, found, value,
                     lambda: fcntl.lockf(descriptor, fcntl.LOCK_UN, AREA_SIZE, offset), first=area)

    def release(self, path: str, only_looks: bool, begin: int, asked: int, found: str, value: str,
                unlock: Callable[[], object], first: int = 0) -> None:
        settled = time.monotonic_ns()
        unlock()
        self.log("locks", "look" if only_looks else "section", begin, time.monotonic_ns(), path=path,
                 asked=asked, settled=settled, other=found, value=value, first=first)

    def read_everything(self) -> None:
        """What is there in the end."""
        for path in UNITS:
            self.read(path)
        self.read_log()


def work(root: str, log: str, mount: int, number: int, seed: int, seconds: float, is_mortal: bool) -> None:
    """A process on the mount at `root`. Without seconds it only reads what there is in the end."""
    os.umask(0o022)
    worker = Worker(pathlib.Path(root), mount, number, seed)
    if seconds:
        worker.work(seconds, is_mortal)
    else:
        worker.read_everything()
    write_events(pathlib.Path(log), worker.events)
