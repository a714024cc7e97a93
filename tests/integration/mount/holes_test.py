"""Files with holes: found, kept by copies, and counted by what they use. Compared with an ordinary filesystem at multiples
of 4096 bytes, since its holes are whole pages."""

import errno
import mmap
import os
import random
import subprocess

import cluster
from cluster import eventually
from twin import FALLOC_KEEP_SIZE, FALLOC_PUNCH_HOLE, Twin, fallocate

PAGE = 4096
MIB = 1 << 20


def stretches(path):
    """Where the file has data, as lseek(2) says."""
    found = []
    with open(path, "rb") as file:
        end = 0
        while True:
            try:
                begin = os.lseek(file.fileno(), end, os.SEEK_DATA)
            except OSError as error:
                assert error.errno == errno.ENXIO
                return found
            end = os.lseek(file.fileno(), begin, os.SEEK_HOLE)
            found.append((begin, end))


def used(path):
    return os.stat(path).st_blocks * 512


def make_sparse(path, size, places):
    with open(path, "wb") as file:
        for place in places:
            os.pwrite(file.fileno(), b"data" * (PAGE // 4), place)
        file.truncate(size)


class Holes(Twin):
    def test_random_files_have_the_holes_of_an_ordinary_filesystem(self):
        for seed in range(1, 6):
            operations = random.Random(seed)
            for step in range(30):
                offset, size = (operations.randrange(1, 100) * PAGE for _ in range(2))
                name = operations.choice(["write", "write", "punch", "truncate"])

                def change(root):
                    fd = os.open(root / f"file{seed}", os.O_RDWR | os.O_CREAT)
                    if name == "write":
                        os.pwrite(fd, b"x" * size, offset)
                    elif name == "punch":
                        fallocate(fd, FALLOC_PUNCH_HOLE | FALLOC_KEEP_SIZE, offset, size)
                    else:
                        os.ftruncate(fd, offset)
                    os.close(fd)
                    return stretches(root / f"file{seed}")
                what = f"seed {seed}, step {step}: {name} {offset} {size}"
                _, found = self.both(change, what)
                self.assertEqual(used(self.mnt / f"file{seed}"), sum(end - begin for begin, end in found), what)

    @cluster.original_layout
    def test_random_files_across_dataservers(self):
        self.test_random_files_have_the_holes_of_an_ordinary_filesystem()

    def test_copies_keep_holes(self):
        size = 2 << 30
        image = self.mnt / "image"
        places = [0, 5 * MIB, size - PAGE]
        make_sparse(image, size, places)
        expected = [(place, place + PAGE) for place in places]
        self.assertEqual(stretches(image), expected)
        subprocess.run(["cp", image, self.mnt / "copy"], check=True)
        subprocess.run(["tar", "-C", self.mnt, "-cSf", self.local / "image.tar", "image"], check=True)
        self.assertLess(os.stat(self.local / "image.tar").st_size, MIB)
        (self.mnt / "new").mkdir()
        subprocess.run(["tar", "-C", self.mnt / "new", "-xf", self.local / "image.tar"], check=True)
        for path in (image, self.mnt / "copy", self.mnt / "new" / "image"):
            self.assertEqual(os.stat(path).st_size, size)
            self.assertEqual(used(path), len(places) * PAGE)
            self.assertEqual(stretches(path), expected)
            with open(path, "rb") as file:
                for place in places:
                    self.assertEqual(os.pread(file.fileno(), PAGE, place), b"data" * (PAGE // 4))

    def test_other_mounts_and_restarted_servers_know_them(self):
        make_sparse(self.mnt / "sparse", 10 * MIB, [MIB])
        with open(self.mnt / "empty", "wb") as file:
            file.truncate(10 * MIB)
        other = self.system.mount().path

        def found(root):
            return [(stretches(root / name), used(root / name)) for name in ("sparse", "empty")]
        expected = [([(MIB, MIB + PAGE)], PAGE), ([], 0)]
        self.assertEqual(found(self.mnt), expected)
        self.assertEqual(found(other), expected)
        for server in self.system.servers:
            server.restart()
        # As long as a server is not back, its answers are missing and all may be data.
        # The mount keeps st_blocks in its cache, so that alone does not show that they answer.
        eventually(lambda: found(other) == expected, "the restarted servers tell of the holes")
        with open(other / "empty", "r+b") as file:
            file.write(b"x")
        eventually(lambda: used(self.mnt / "empty") > 0, "the other mount hears of the write")

    def test_what_a_mapping_wrote_is_data(self):
        path = self.mnt / "mapped"
        with open(path, "w+b") as file:
            file.truncate(MIB)
            with mmap.mmap(file.fileno(), MIB) as mapped:
                mapped[5 * PAGE] = 1
                # tar(1) takes a file that uses no space for one without data.
                self.assertGreater(used(path), 0)
                self.assertEqual(stretches(path), [(5 * PAGE, 6 * PAGE)])
                subprocess.run(["tar", "-C", self.mnt, "-cSf", self.local / "mapped.tar", "mapped"], check=True)
                subprocess.run(["tar", "-C", self.local, "-xf", self.local / "mapped.tar"], check=True)
                self.assertEqual((self.local / "mapped").read_bytes(), path.read_bytes())

    def test_files_without_holes_use_their_size(self):
        for size in (1, 511, 513, 100_000):
            path = self.mnt / f"dense{size}"
            path.write_bytes(b"x" * size)
            self.assertEqual(os.stat(path).st_blocks, (size + 511) // 512)
            self.assertEqual(stretches(path), [(0, size)])

    def test_without_its_servers_a_file_is_data(self):
        path = self.mnt / "sparse"
        make_sparse(path, 10 * MIB, [MIB])
        first, *others = (self.system.dataserver(slot) for slot in self.system.holders("/sparse"))
        first.kill()
        self.assertEqual(stretches(path), [(MIB, MIB + PAGE)], "the other copies know")
        for server in others:
            server.kill()
        self.assertEqual(stretches(path), [(0, 10 * MIB)])


if __name__ == "__main__":
    cluster.main()
