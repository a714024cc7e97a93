"""Processes on two mounts take jobs from one folder: each job has one owner."""

import os

import cluster
from cluster import Scenario, eventually
from processes import LONG_DEADLINE

JOBS = [str(number) for number in range(200)]
WORKER = """
import ctypes
ctypes.CDLL(None).prctl(0x59616d61, ctypes.c_ulong(-1), 0, 0, 0)  # PR_SET_PTRACER_ANY: Yama lets the mount look
os.chdir({root!r})
say("ready")
sys.stdin.readline()
for job in {jobs!r}:
    try:
        os.rename(f"new/{{job}}", f"cur/{{job}}{suffix}")
        say(job)
    except FileNotFoundError:
        pass
"""


class Claims(Scenario):
    def setUp(self):
        self.system = self.cluster()
        self.system.mount()
        for folder in ("new", "cur"):
            (self.system.mnt / folder).mkdir()

    def assert_each_is_claimed_once(self, make, suffixes=("", "")):
        workers = [self.user(self.system, WORKER.format(root=str(mount.path), jobs=JOBS, suffix=suffix))
                   for mount, suffix in zip(self.system.mounts, suffixes)]
        eventually(lambda: all(worker.said() for worker in workers), "the workers are ready")
        for job in JOBS:
            make(self.system.mnt / "new" / job)
        for worker in workers:
            worker.tell("go")
        for worker in workers:
            self.assertEqual(worker.wait(LONG_DEADLINE), 0)
        self.assertCountEqual([job for worker in workers for job in worker.said()[1:]], JOBS)
        self.assertEqual(len(os.listdir(self.system.mnt / "cur")), len(JOBS))

    def test_by_the_same_rename_of_names_that_one_kernel_keeps(self):
        self.assert_each_is_claimed_once(os.mknod)

    def test_by_the_same_rename_of_names_that_no_kernel_keeps(self):
        os.listdir(self.system.mounts[1].path / "new")
        self.assert_each_is_claimed_once(lambda path: (os.mknod(path), os.stat(
            self.system.mounts[1].path / "new" / path.name)))

    def test_by_the_same_rename_of_folders(self):
        self.assert_each_is_claimed_once(os.mkdir)

    def test_by_a_rename_to_a_name_of_ones_own(self):
        self.assert_each_is_claimed_once(os.mknod, suffixes=(".here", ".there"))

    def test_a_rename_below_renamed_folders(self):
        here, there = (mount.path for mount in self.system.mounts)
        (here / "a/b/c").mkdir(parents=True)
        os.mknod(here / "a/b/c/job")
        for old, new in (("a/b/c/job", "a/b/c/task"), ("a/b/c", "a/b/z"), ("a/b", "a/y"), ("a", "x")):
            os.rename(there / old, there / new)
        os.rename(here / "x/y/z/task", here / "x/y/z/done")
        self.assertEqual(os.listdir(there / "x/y/z"), ["done"])

    def test_a_folder_that_was_moved_elsewhere_can_be_moved_on(self):
        here, there = (mount.path for mount in self.system.mounts)
        (here / "done").mkdir()
        (here / "new/job/part").mkdir(parents=True)
        for mount, old, new in ((there, "new", "cur"), (here, "cur", "done"), (there, "done", "new"),
                                (here, "new", "cur")):
            os.rename(mount / old / "job", mount / new / "job")
        self.assertEqual(os.listdir(there / "cur/job"), ["part"])

    def test_other_calls_find_a_file_that_was_just_renamed(self):
        here, there = (mount.path for mount in self.system.mounts)
        for call in (os.mkdir, os.mknod, lambda path: os.symlink("nowhere", path)):
            os.mknod(here / "a")
            os.stat(here / "a")
            os.rename(there / "a", there / "b")
            self.assertRaises(FileExistsError, call, here / "b")
            os.unlink(here / "b")


if __name__ == "__main__":
    cluster.main()
