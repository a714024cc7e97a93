"""open_by_handle_at(2), with which servers of NFS find a file again that the kernel has forgotten."""

import ctypes
import errno
import os
import struct
import unittest

import cluster
from cluster import Scenario, eventually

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


@unittest.skipUnless(os.geteuid() == 0, "only root may open by a handle")
class Handles(Scenario):
    def test_a_handle_leads_to_its_file_under_any_name_and_to_no_other(self):
        system = self.cluster()
        (system.mnt / "a/b").mkdir(parents=True)
        (system.mnt / "a/b/file").write_text("old")
        (system.mnt / "gone").mkdir()
        file, folder, gone = (handle_of(system.mnt / name) for name in ("a/b/file", "a/b", "gone"))
        if LIBC.open_by_handle_at(AT_FDCWD, None, 0) < 0 and ctypes.get_errno() == errno.EPERM:
            self.skipTest("this root lacks CAP_DAC_READ_SEARCH")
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

        def is_stale():
            try:
                os.close(open_handle(other, gone))
            except OSError as error:
                return error.errno == errno.ESTALE
            return False
        eventually(is_stale, "the handle of a deleted folder is stale")


if __name__ == "__main__":
    cluster.main()
