"""open_by_handle_at(2), with which servers of NFS find a file again that the kernel has forgotten."""

import ctypes
import errno
import mmap
import os
import struct
import subprocess
import unittest

import cluster
from cluster import BIN, Scenario, eventually
from processes import DEADLINE

LIBC = ctypes.CDLL(None, use_errno=True)
AT_FDCWD = -100
HANDLE_SIZE_MAX = 128


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def handle_of(path):
    handle = ctypes.create_string_buffer(struct.pack("Ii", HANDLE_SIZE_MAX, 0), 8 + HANDLE_SIZE_MAX)
    checked(LIBC.name_to_handle_at(AT_FDCWD, os.fsencode(path), handle, ctypes.byref(ctypes.c_int()), 0))
    return handle


def open_handle(mount, handle, flags=os.O_RDONLY):
    root = os.open(mount, os.O_RDONLY)
    try:
        return checked(LIBC.open_by_handle_at(root, handle, flags))
    finally:
        os.close(root)


def is_stale(mount, handle, flags=os.O_RDONLY):
    try:
        os.close(open_handle(mount, handle, flags))
    except OSError as error:
        return error.errno == errno.ESTALE
    return False


@unittest.skipUnless(os.geteuid() == 0, "only root may open by a handle")
class Handles(Scenario):
    def setUp(self):
        if LIBC.open_by_handle_at(AT_FDCWD, None, 0) < 0 and ctypes.get_errno() == errno.EPERM:
            self.skipTest("this root lacks CAP_DAC_READ_SEARCH")

    def test_a_handle_leads_to_its_file_under_any_name_and_to_no_other(self):
        system = self.cluster()
        system.mend("set", "--trash", "off", "/")
        (system.mnt / "a/b").mkdir(parents=True)
        (system.mnt / "a/b/file").write_text("old")
        (system.mnt / "gone").mkdir()
        file, folder, gone = (handle_of(system.mnt / name) for name in ("a/b/file", "a/b", "gone"))
        (system.mnt / "a").rename(system.mnt / "moved")
        (system.mnt / "gone").rmdir()
        (system.mnt / "gone").mkdir()
        system.metaserver.kill()
        system.metaserver.start()
        # Its kernel has never seen any of them.
        other = system.mount().path

        with open(open_handle(other, file, os.O_RDWR), "r+") as opened:
            self.assertEqual(opened.read(), "old")
            opened.write(" and new")
        self.assertEqual((system.mnt / "moved/b/file").read_text(), "old and new")
        descriptor = open_handle(other, folder)
        try:
            self.assertEqual(os.listdir(descriptor), ["file"])
            self.assertEqual(os.readlink(f"/proc/self/fd/{descriptor}"), str(other / "moved/b"))
        finally:
            os.close(descriptor)
        eventually(lambda: is_stale(other, gone), "the handle of a deleted folder is stale")

    def test_a_handle_is_stale_from_the_moment_of_the_deletion_with_and_without_a_trash(self):
        system = self.cluster()
        here, other = system.mnt, system.mount().path
        for trash in ("off", "24h"):
            subprocess.run([BIN / "mend", "set", "--trash", trash, here], check=True, capture_output=True, timeout=DEADLINE)
            # The file is never opened, because a mount hears of a close only a moment later.
            os.mknod(here / "file")
            (here / "folder").mkdir()
            file, folder = (handle_of(other / name) for name in ("file", "folder"))
            (here / "file").unlink()
            (here / "folder").rmdir()
            for mount in (here, other):
                for name, handle, flags in (("read", file, os.O_RDONLY), ("write", file, os.O_RDWR),
                                            ("list", folder, os.O_RDONLY)):
                    self.assertTrue(is_stale(mount, handle, flags), f"{name} on {mount} with --trash {trash}")

    def test_what_is_in_the_trash_is_stale_except_for_its_open_descriptors(self):
        system = self.cluster()
        here, other = system.mnt, system.mount().path

        def mend(*words):
            subprocess.run([BIN / "mend", *words], check=True, capture_output=True, timeout=DEADLINE)
        (here / "lab/folder").mkdir(parents=True)
        for name in ("open", "file"):
            (here / "lab" / name).write_text(name)
        user = self.user(system, f"""
file, folder = os.open({str(here / "lab/open")!r}, os.O_RDWR), os.open({str(here / "lab")!r}, os.O_RDONLY)
say("open")
input()
assert (os.fstat(file).st_nlink, os.fstat(folder).st_nlink) == (0, 0)
os.pwrite(file, b"O", 0)
os.fsync(file)
with open(f"/proc/self/fd/{{file}}", "r+") as again:
    assert again.read() == "Open"
""")
        eventually(user.said, "the descriptors are open")
        # Only the other mount's kernel still has the inodes after the deletion.
        file, folder = (handle_of(other / "lab" / name) for name in ("file", "folder"))
        for name in ("open", "file"):
            (here / "lab" / name).unlink()
        (here / "lab/folder").rmdir()
        (here / "lab").rmdir()
        for mount in (here, other):
            for handle, flags in ((file, os.O_RDWR), (file, os.O_RDONLY), (folder, os.O_RDONLY)):
                eventually(lambda: is_stale(mount, handle, flags), f"the handle is stale on {mount}")
        system.mounts[0].kill_worker()
        user.tell("go on")
        self.assertEqual(user.wait(), 0)

        mend("trash", "restore", here / "lab")
        for mount in (here, other):
            # A shared mapping fails while another mount counts as a writer of the file.
            descriptor = open_handle(mount, file)
            with mmap.mmap(descriptor, 0, prot=mmap.PROT_READ) as mapping:
                self.assertEqual(mapping[:], b"file")
            os.close(descriptor)


if __name__ == "__main__":
    cluster.main()
