"""The kernel keeps a file's size and pages. Programs must not get old bytes, too few or zeros because of that."""

import fcntl
import mmap
import os

import cluster
from cluster import Scenario, eventually
from processes import DEADLINE, LONG_DEADLINE

REWRITER = """
os.sched_setaffinity(0, [{processor}])
os.nice(19)
for _ in range(30):
    with open({path!r}, "wb", buffering=0) as file:
        file.write(b"x" * 20000)
"""
# It keeps the rewriter's processor busy until the test ends it.
BUSY = """
os.sched_setaffinity(0, [{processor}])
while True:
    pass
"""
READER = """
import select
reads = 0
while not select.select([sys.stdin], [], [], 0.001)[0]:
    with open({path!r}, "rb", buffering=0) as file:
        data = file.read(30000)
    assert data == b"x" * len(data), f"{{data.count(0)}} of {{len(data)}} bytes are zeros"
    reads += 1
    if reads == 1:
        say("reading")
"""


class KernelCaches(Scenario):
    def setUp(self):
        self.system = self.cluster()
        self.system.mount()
        self.here, self.there = (mount.path for mount in self.system.mounts)

    def open(self, path, flags):
        descriptor = os.open(path, flags)
        self.addCleanup(os.close, descriptor)
        return descriptor

    def test_every_way_to_read_under_a_lock_gets_all_that_another_mount_wrote(self):
        def mapped(source, target):
            # The kernel reads the pages, so one beyond the end is a short write and no SIGBUS.
            return os.write(target, mapping)
        ways = {"copy_file_range": lambda source, target: os.copy_file_range(source, target, 20000, 0),
                "sendfile": lambda source, target: os.sendfile(target, source, 0, 20000),
                "mmap": mapped}
        data = os.urandom(10000)
        for name, way in ways.items():
            with self.subTest(name):
                (self.here / name).write_bytes(data)
                source = self.open(self.there / name, os.O_RDONLY)
                mapping = mmap.mmap(source, len(data), prot=mmap.PROT_READ)
                self.addCleanup(mapping.close)
                os.truncate(self.here / name, 1000)
                self.assertEqual(os.fstat(source).st_size, 1000)
                self.assertEqual(os.pread(source, 20000, 0), data[:1000])
                with open(self.here / name, "ab", buffering=0) as file:
                    fcntl.flock(file, fcntl.LOCK_EX)
                    file.write(data[1000:])
                copy = self.there / f"{name}.copy"
                target = self.open(copy, os.O_WRONLY | os.O_CREAT)
                fcntl.flock(source, fcntl.LOCK_SH)
                self.assertEqual(way(source, target), len(data))
                self.assertEqual(copy.read_bytes(), data)

    def test_an_open_reads_no_old_pages_while_another_read_waits(self):
        far = 64 << 20
        with open(self.here / "file", "wb") as file:
            file.write(b"old" * 4096)
            file.seek(far)
            file.write(b"far")
        waiting = self.user(self.system, f"""
file = os.open({str(self.there / "file")!r}, os.O_RDONLY)
say(os.pread(file, 3, 0).decode())
sys.stdin.readline()
say("asking")
say(os.pread(file, 3, {far}).decode())
""")
        eventually(waiting.said, "the beginning is in the kernel")
        with open(self.here / "file", "r+b") as file:
            file.write(b"new")
        for server in self.system.dataservers:
            server.kill()
        waiting.tell("go")
        eventually(lambda: "asking" in waiting.said(), "it asks for the end")
        self.assertTrue(waiting.stands_still())
        later = self.user(self.system, f"""
file = os.open({str(self.there / "file")!r}, os.O_RDONLY)
say("open")
say(os.pread(file, 3, 0).decode())
""")
        eventually(later.said, "the open does not wait")
        self.system.restart_servers()
        for user, said in ((waiting, ["old", "asking", "far"]), (later, ["open", "new"])):
            self.assertEqual(user.wait(DEADLINE), 0)
            self.assertEqual(user.said(), said)

    def test_readers_see_no_zeros_while_a_starved_process_rewrites_the_file(self):
        details = {"path": str(self.here / "file"), "processor": min(os.sched_getaffinity(0))}
        (self.here / "file").write_bytes(b"x" * 20000)
        reader = self.user(self.system, READER.format(**details))
        eventually(reader.said, "the reader reads")
        busy = self.user(self.system, BUSY.format(**details))
        self.assertEqual(self.user(self.system, REWRITER.format(**details)).wait(LONG_DEADLINE), 0)
        busy.end()
        if reader.alive():
            reader.tell("stop")
        self.assertEqual(reader.wait(DEADLINE), 0)


if __name__ == "__main__":
    cluster.main()
