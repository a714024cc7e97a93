"""copy_file_range(2) between files of one mount, which cp(1) and many languages use. Compared with an ordinary filesystem."""

import errno
import fcntl
import os
import random

import cluster
from holes_test import MIB, PAGE, make_sparse, stretches, used
from twin import Twin

FICLONE = 0x40049409


def copy(source, target, size, from_offset=0, to_offset=0):
    """All of it, as a program does; how many bytes there were."""
    done = 0
    with open(source, "rb") as reader, open(target, "r+b" if os.path.exists(target) else "wb") as writer:
        while done < size:
            count = os.copy_file_range(reader.fileno(), writer.fileno(), size - done, from_offset + done, to_offset + done)
            if count == 0:
                break
            done += count
    return done


class Copies(Twin):
    def test_random_ranges_are_copied_as_on_an_ordinary_filesystem(self):
        choose = random.Random(1)
        for root in (self.mnt, self.local):
            (root / "source").write_bytes(random.Random(2).randbytes(300_000))
            (root / "target").write_bytes(b"t" * 100_000)
        for step in range(60):
            size, from_offset, to_offset = (choose.randrange(350_000) for _ in range(3))

            def change(root):
                return copy(root / "source", root / "target", size, from_offset, to_offset)
            self.both(change, f"step {step}: {size} bytes from {from_offset} to {to_offset}")
            self.assert_same_trees(f"step {step}")

    @cluster.original_layout
    def test_random_ranges_across_dataservers(self):
        self.test_random_ranges_are_copied_as_on_an_ordinary_filesystem()

    def test_within_one_file(self):
        def change(root):
            (root / "file").write_bytes(random.Random(3).randbytes(200_000))
            return copy(root / "file", root / "file", 100_000, 0, 100_001)
        self.both(change)
        self.both(lambda root: copy(root / "file", root / "file", 1000, 0, 500), "ranges that overlap are refused")
        self.assert_same_trees()

    def test_holes_stay_holes(self):
        size = 300 * MIB
        make_sparse(self.mnt / "source", size, [5 * MIB, size - PAGE])
        self.assertEqual(copy(self.mnt / "source", self.mnt / "target", size), size)
        self.assertEqual(stretches(self.mnt / "target"), stretches(self.mnt / "source"))
        self.assertEqual(used(self.mnt / "target"), 2 * PAGE)
        # Also where there was data before.
        (self.mnt / "full").write_bytes(b"x" * 6 * MIB)
        self.assertEqual(copy(self.mnt / "source", self.mnt / "full", 6 * MIB), 6 * MIB)
        self.assertEqual(stretches(self.mnt / "full"), [(5 * MIB, 5 * MIB + PAGE)])
        self.assertEqual((self.mnt / "full").read_bytes(), (self.mnt / "target").read_bytes()[:6 * MIB])

    def test_what_was_just_written_or_mapped_is_copied(self):
        with open(self.mnt / "source", "w+b", buffering=0) as source, open(self.mnt / "target", "w+b") as target:
            for number in range(50):
                content = b"%03d" % number * 1000
                os.pwrite(source.fileno(), content, 0)
                os.pread(target.fileno(), 3000, 0)  # the kernel then has the old bytes
                self.assertEqual(os.copy_file_range(source.fileno(), target.fileno(), 10_000, 0, 0), 3000)
                self.assertEqual(os.pread(target.fileno(), 10_000, 0), content)
        self.assertEqual((self.system.mount().path / "target").read_bytes(), content)

    def test_the_kernel_does_not_pass_ficlone_on(self):
        (self.mnt / "source").write_bytes(b"x")
        with open(self.mnt / "source", "rb") as source, open(self.mnt / "target", "wb") as target:
            self.assert_errno(errno.EOPNOTSUPP, fcntl.ioctl, target.fileno(), FICLONE, source.fileno())


if __name__ == "__main__":
    cluster.main()
