"""`mend set` on a folder with files: they follow while people use them, and nobody notices."""

import mmap
import os
import subprocess

import cluster
from cluster import BIN, eventually
from installed_settings import BLOCK_SIZE

SPARSE_SIZE = 64 << 20
PIECE = 1 << 20
FOLLOW_MAX = 300.0  # seconds; after a restart it begins 13 s later


class Follow(cluster.Scenario):
    def setUp(self):
        super().setUp()
        self.system = self.cluster(dataservers=4)
        self.top = self.system.mnt / "top"
        self.sub = self.top / "sub"
        self.top.mkdir()
        self.mend("set", "--copies", "2", self.top)  # as before the third host has joined
        self.sub.mkdir()

    def mend(self, *arguments):
        command = [BIN / "mend", "--metaserver", f"127.0.0.1:{self.system.metaserver.port}", *arguments]
        done = subprocess.run([str(word) for word in command], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def left(self):
        return self.system.metaserver.rpc.ns.set_redundancy("/top", 0, 0, 0)

    def until_followed(self):
        eventually(lambda: self.left()["following"] == 0, "all has followed", deadline=FOLLOW_MAX)

    def is_kept(self, path, copies, block_size):
        return (os.getxattr(path, "user.mendfs.copies") == str(copies).encode()
                and os.getxattr(path, "user.mendfs.block_size") == str(block_size).encode())

    def numbers_on_servers(self):
        return {int(file["inode"]) for server in self.system.dataservers for file in server.rpc.file.list()}

    def test_all_follow_and_nobody_notices(self):
        contents = {self.top / "large": os.urandom(5 * PIECE + 77), self.sub / "small": b"x", self.top / "none": b""}
        for path, content in contents.items():
            path.write_bytes(content)
        sparse = self.top / "sparse"
        with open(sparse, "wb") as file:
            file.write(b"begin")
            file.seek(SPARSE_SIZE // 2)
            file.write(b"middle")
            file.truncate(SPARSE_SIZE)
        os.link(self.top / "large", self.sub / "other name")
        os.setxattr(self.top / "large", "user.note", b"kept")
        os.utime(self.sub / "small", ns=(10**18, 10**18))
        files = [*contents, sparse]
        before = {path: path.stat() for path in files}

        reader = open(self.top / "large", "rb", buffering=0)
        self.addCleanup(reader.close)
        self.assertEqual(reader.read(1000), contents[self.top / "large"][:1000])
        mapped = mmap.mmap(reader.fileno(), 0, prot=mmap.PROT_READ)
        self.addCleanup(mapped.close)
        busy = open(self.top / "busy", "wb", buffering=0)
        self.addCleanup(busy.close)
        busy.write(b"first ")

        self.assertIn("are migrated", self.mend("set", "--copies", "3", self.top))
        for path in files:
            eventually(lambda path=path: self.is_kept(path, 3, BLOCK_SIZE), f"{path} follows", deadline=FOLLOW_MAX)
        eventually(lambda: [file["path"] for file in self.left()["waiting"]] == ["/top/busy"], "one file is named",
                   deadline=FOLLOW_MAX)
        self.assertIn("/top/busy: it is open for writing", self.mend("set", self.top))
        self.assertTrue(self.is_kept(self.top / "busy", 2, BLOCK_SIZE))
        busy.write(b"second")
        busy.close()
        self.until_followed()
        self.assertTrue(self.is_kept(self.top / "busy", 3, BLOCK_SIZE))
        self.check(before, contents)
        self.assertEqual(reader.read(), contents[self.top / "large"][1000:])
        self.assertEqual(mapped[:], contents[self.top / "large"])

        self.mend("set", "--block-size", 2 * BLOCK_SIZE, self.top)
        self.until_followed()
        for path in [*files, self.top / "busy"]:
            self.assertTrue(self.is_kept(path, 3, 2 * BLOCK_SIZE), path)
        self.check(before, contents)
        self.assertEqual((self.top / "busy").read_bytes(), b"first second")
        # What was there before uses no space any more.
        with_bytes = [self.top / "large", self.sub / "small", sparse, self.top / "busy"]
        eventually(lambda: len(self.numbers_on_servers()) == len(with_bytes), "the old bytes are gone",
                   deadline=FOLLOW_MAX)
        # And the files are what they were for those who write them.
        with open(self.sub / "other name", "r+b") as file:
            file.write(b"new")
        self.assertEqual((self.top / "large").read_bytes()[:4], b"new" + contents[self.top / "large"][3:4])

    def check(self, before, contents):
        elsewhere = self.system.mount()
        for path, was in before.items():
            for root in (self.system.mnt, elsewhere.path):
                now = (root / path.relative_to(self.system.mnt)).stat()
                for name in ("st_ino", "st_nlink", "st_size", "st_mtime_ns", "st_ctime_ns", "st_mode"):
                    self.assertEqual(getattr(now, name), getattr(was, name), f"{name} of {path}")
        for path, content in contents.items():
            self.assertEqual((elsewhere.path / path.relative_to(self.system.mnt)).read_bytes(), content)
        sparse = elsewhere.path / "top" / "sparse"
        self.assertLess(sparse.stat().st_blocks * 512, PIECE)
        with open(sparse, "rb") as file:
            self.assertEqual(file.read(5), b"begin")
            file.seek(SPARSE_SIZE // 2)
            self.assertEqual(file.read(7), b"middle\0")
        self.assertEqual(os.getxattr(self.top / "large", "user.note"), b"kept")
        elsewhere.unmount()

    def test_writers_go_on_while_files_follow(self):
        """Each file is opened, written and closed again and again, and holds in the end what was written last."""
        last = {}
        for turn in range(6):
            self.mend("set", "--copies", str(2 + turn % 2), self.top)
            for number in range(20):
                path = self.top / str(number % 5)
                last[path] = os.urandom(3000 + number)
                path.write_bytes(last[path])
                self.assertEqual(path.read_bytes(), last[path])
        self.until_followed()
        elsewhere = self.system.mount()
        for path, content in last.items():
            self.assertTrue(self.is_kept(path, 3, BLOCK_SIZE))
            self.assertEqual((elsewhere.path / "top" / path.name).read_bytes(), content)

    def test_a_restarted_metaserver_goes_on(self):
        contents = {self.top / str(number): os.urandom(PIECE) for number in range(8)}
        for path, content in contents.items():
            path.write_bytes(content)
        self.mend("set", "--copies", "3", self.top)
        self.system.metaserver.restart()
        self.until_followed()
        for path, content in contents.items():
            self.assertTrue(self.is_kept(path, 3, BLOCK_SIZE))
            self.assertEqual(path.read_bytes(), content)

    def test_a_file_is_set_with_its_folder(self):
        file = self.top / "a"
        file.write_bytes(b"x")
        _, said = self.refusal([BIN / "mend", "--metaserver", f"127.0.0.1:{self.system.metaserver.port}", "set",
                                "--copies", "3", file])
        self.assertIn("set the folder", said)


if __name__ == "__main__":
    cluster.main()
