"""`mend clone` and cp(1): files that share their blocks."""

import json
import os
import random
import shutil
import subprocess
import unittest
import cluster
from cluster import BIN, Scenario, eventually
from installed_settings import BLOCK_SIZE, COPIES
from processes import DEADLINE

MIB = 1 << 20
GIB = 1 << 30
NOBODY = 65534
BYTES = random.Random(1).randbytes(2 * MIB)


def write(path, offset, content):
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT, 0o644)
    os.pwrite(descriptor, content, offset)
    os.fsync(descriptor)
    os.close(descriptor)


def read(path, offset, size):
    with open(path, "rb") as file:
        return os.pread(file.fileno(), size, offset)


class Clones(Scenario):
    def setUp(self):
        self.system = self.cluster()
        self.mnt = self.system.mnt
        self.source = self.mnt / "source"
        write(self.source, 0, BYTES)

    def mend(self, *arguments, **options):
        done = subprocess.run([BIN / "mend", *map(str, arguments)], capture_output=True, text=True, timeout=DEADLINE,
                              cwd=self.mnt.parent, **options)
        return done.returncode, done.stdout, done.stderr

    def info(self, path):
        return json.loads(self.mend("info", "--json", path)[1])

    def block_count(self):
        return sum(int(file["blocks"]) for server in self.system.dataservers for file in server.rpc.file.list())

    def test_a_clone_of_10_gib_takes_space_only_for_what_is_written(self):
        write(self.source, 10 * GIB - 3, b"end")
        before = self.block_count()
        code, output, complaint = self.mend("clone", "--json", self.source, self.mnt / "clone")
        self.assertEqual((code, complaint), (0, ""))
        self.assertEqual(json.loads(output)["size"], str(10 * GIB))
        self.assertEqual((self.mnt / "clone").stat().st_size, 10 * GIB)
        self.assertEqual(self.block_count(), before)

        write(self.mnt / "clone", 4096, b"c" * 4096)
        write(self.source, 8192, b"s" * 4096)
        self.assertEqual(self.block_count(), before + 2 * COPIES * 4096 // BLOCK_SIZE)
        other = self.system.mount().path
        self.assertEqual(read(other / "clone", 0, 2 * MIB), BYTES[:4096] + b"c" * 4096 + BYTES[8192:])
        self.assertEqual(read(other / "source", 0, 2 * MIB), BYTES[:8192] + b"s" * 4096 + BYTES[12288:])
        self.assertEqual(read(other / "clone", 10 * GIB - 3, 100), b"end")
        self.source.unlink()
        (self.mnt / "clone").unlink()
        self.system.empty_trash()
        eventually(lambda: self.block_count() == 0, "all space is free")

    def test_cp_clones_a_large_file_unless_the_mount_says_no(self):
        before = self.block_count()
        subprocess.run(["cp", self.source, self.mnt / "clone"], check=True)
        self.assertEqual(self.block_count(), before)
        self.assertEqual((self.mnt / "clone").read_bytes(), BYTES)
        self.assertEqual(self.info(self.mnt / "clone")["blocks_shared"], len(BYTES) // BLOCK_SIZE)
        self.assertIn(f"{len(BYTES) // BLOCK_SIZE} blocks are shared", self.mend("info", self.source)[1])

        other = self.system.mount(options=["noclone"]).path
        subprocess.run(["cp", other / "source", other / "copy"], check=True)
        self.assertEqual(self.block_count(), 2 * before)
        with open(self.source, "r+b"):
            subprocess.run(["cp", self.source, self.mnt / "of an open file"], check=True)
        for name in ("copy", "of an open file"):
            self.assertEqual((self.mnt / name).read_bytes(), BYTES)
            self.assertEqual(self.info(self.mnt / name)["blocks_shared"], 0)

    def test_copy_file_range_clones_in_pieces(self):
        write(self.source, 10 * GIB - 3, b"end")
        before = self.block_count()
        with open(self.source, "rb") as source, open(self.mnt / "clone", "wb") as target:
            while os.copy_file_range(source.fileno(), target.fileno(), 1 << 62):
                pass
        self.assertEqual(self.block_count(), before)
        self.assertEqual(read(self.mnt / "clone", 0, 2 * MIB), BYTES)
        self.assertEqual(read(self.mnt / "clone", 10 * GIB - 3, 100), b"end")

    def test_what_cannot_be_cloned_is_refused_in_a_sentence(self):
        (self.mnt / "two").mkdir()
        self.assertEqual(self.mend("set", "--copies", "2", self.mnt / "two")[0], 0)
        other = self.system.mount().path
        target = self.mnt / "clone"
        for source, into, sentence in [(self.mnt / "none", target, "No such file"),
                                       (self.mnt / "two", target, "only files"),
                                       (__file__, target, "not in a mount"),
                                       (self.source, self.source, "the name is taken"),
                                       (self.source, self.mnt / "none" / "clone", "No such file"),
                                       (self.source, other / "clone", "the same mount"),
                                       (self.source, self.mnt / "two" / "clone", "other copies")]:
            code, output, complaint = self.mend("clone", source, into)
            self.assertEqual((code, output), (1, ""))
            self.assertIn(sentence, complaint)
        with open(other / "source", "r+b"):
            self.assertIn("open for writing", self.mend("clone", self.source, target)[2])
        self.assertEqual(sorted(path.name for path in self.mnt.rglob("*")), ["source", "two"])
        self.assertEqual(self.source.read_bytes(), BYTES)

    @unittest.skipUnless(os.geteuid() == 0, "only root can become somebody else")
    def test_the_callers_own_rights_count(self):
        mnt = self.system.mount(options=["allow_other"]).path
        self.system.directory.chmod(0o755)
        mend = shutil.copy(BIN / "mend", self.system.directory)
        (mnt / "open").mkdir()
        (mnt / "open").chmod(0o777)

        def clone_as_nobody(target):
            return subprocess.run([mend, "clone", mnt / "source", target], capture_output=True, text=True, user=NOBODY,
                                  group=NOBODY, extra_groups=[], cwd="/", timeout=DEADLINE).stderr
        self.assertIn("Permission denied", clone_as_nobody(mnt / "clone"))
        self.assertEqual(clone_as_nobody(mnt / "open" / "clone"), "")
        self.assertEqual((mnt / "open" / "clone").stat().st_uid, NOBODY)
        (mnt / "source").chmod(0o600)
        self.assertIn("Permission denied", clone_as_nobody(mnt / "open" / "secret"))

    def test_damage_in_a_shared_block_is_found_and_healed_through_a_clone(self):
        clone = self.mnt / "clone"
        self.assertEqual(self.mend("clone", self.source, clone)[0], 0)
        write(clone, 0, b"c")
        self.assertEqual(self.mend("verify", clone)[0], 0)
        self.system.corrupt(0, "/clone")
        self.assertEqual(self.mend("verify", clone)[0], 1)
        self.assertEqual(self.mend("heal", clone)[0], 0)
        for path in (clone, self.source):
            self.assertEqual(self.mend("verify", path)[0], 0)

    def test_a_file_that_is_overwritten_has_a_version(self):
        self.source.write_bytes(b"new")
        self.source.write_bytes(b"newer")
        self.assertEqual(self.mend("versions", self.source)[1].count("truncated"), 1)
        self.assertEqual(self.mend("versions", self.source, "--restore", "1")[0], 0)
        self.assertEqual(self.source.read_bytes(), BYTES)


if __name__ == "__main__":
    cluster.main()
