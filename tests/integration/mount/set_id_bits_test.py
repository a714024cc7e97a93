"""Which changes of a file clear its setuid and setgid bits: the same as on an ordinary filesystem."""

import ctypes
import errno
import itertools
import json
import mmap
import os
import unittest

import cluster
from acls import ACCESS, DEFAULT, FOR_NOBODY, NOBODY
from twin import FALLOC_KEEP_SIZE, FALLOC_PUNCH_HOLE, FALLOC_ZERO_RANGE, Twin, fallocate

LIBC = ctypes.CDLL(None, use_errno=True)
TEAM = 1234
CAP_FSETID = 4
CLONE_NEWUSER = 0x10000000


def with_descriptor(flags, action):
    def change(path):
        descriptor = os.open(path, flags)
        try:
            action(descriptor)
        finally:
            os.close(descriptor)
    return change


def store_in_mapping(descriptor):
    with mmap.mmap(descriptor, 1) as mapping:
        mapping[0] = 1
        mapping.flush()


def allocate(mode):
    return with_descriptor(os.O_WRONLY, lambda descriptor: fallocate(descriptor, mode, 0, 8192))


CHANGES = {
    "write": with_descriptor(os.O_WRONLY, lambda descriptor: os.write(descriptor, b"x")),
    "cached write": with_descriptor(os.O_RDWR, lambda descriptor: os.write(descriptor, b"x")),
    "mmap": with_descriptor(os.O_RDWR, store_in_mapping),
    "O_TRUNC": with_descriptor(os.O_WRONLY | os.O_TRUNC, lambda descriptor: None),
    "ftruncate": with_descriptor(os.O_WRONLY, lambda descriptor: os.ftruncate(descriptor, 9)),
    "truncate": lambda path: os.truncate(path, 9),
    "fallocate": allocate(0),
    "keep size": allocate(FALLOC_KEEP_SIZE),
    "punch hole": allocate(FALLOC_PUNCH_HOLE | FALLOC_KEEP_SIZE),
    "zero range": allocate(FALLOC_ZERO_RANGE),
    "copy_file_range": with_descriptor(os.O_RDWR, lambda descriptor: os.copy_file_range(descriptor, descriptor, 1, 0, 2)),
    "chgrp": lambda path: os.chown(path, -1, os.getegid()),
    "chown to the same": lambda path: os.chown(path, -1, -1),
    "chmod": lambda path: os.chmod(path, 0o6777),
    "setfacl": lambda path: os.setxattr(path, ACCESS, FOR_NOBODY),
    "utimes": os.utime,
}


def become(groups=()):
    os.setgroups(groups)
    os.setgid(NOBODY)
    os.setuid(NOBODY)


def become_root_of_own_namespace():
    """Where user namespaces are turned off, this stays an ordinary user."""
    become()
    LIBC.unshare(CLONE_NEWUSER)


def drop_fsetid():
    header, sets = (ctypes.c_uint32 * 2)(0x20080522, 0), (ctypes.c_uint32 * 6)()
    assert LIBC.capget(header, sets) == 0
    sets[0] &= ~(1 << CAP_FSETID)
    assert LIBC.capset(header, sets) == 0


def in_child(work):
    """What work() returns in a process of its own."""
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            os.write(writer, json.dumps(work()).encode())
        finally:
            os._exit(0)
    os.close(writer)
    with os.fdopen(reader) as answer:
        result = answer.read()
    os.waitpid(child, 0)
    return json.loads(result)


def mode_after(change, path):
    try:
        change(path)
    except OSError as error:
        return errno.errorcode[error.errno]
    return oct(path.stat().st_mode)


@unittest.skipUnless(os.geteuid() == 0, "only root can become somebody else")
class SetIdBits(Twin):
    maxDiff = None

    def setUp(self):
        super().setUp()
        self.mnt = self.system.mount(options=["allow_other", "suid"]).path
        for root in (self.system.directory, self.local):
            root.chmod(0o755)

    def test_each_change_by_each_kind_of_user(self):
        def modes_after(root, who, prepare):
            cases = {root / f"{who}, {mode:o}, {name}": (mode, CHANGES[name])
                     for mode, name in itertools.product((0o2666, 0o6666, 0o6676), CHANGES)}
            for path in cases:
                path.write_bytes(b"x")
            for name in (ACCESS, DEFAULT):
                folder = root / f"{who}, folder, {name}"
                folder.mkdir()
                cases[folder] = (0o2777, lambda path, name=name: os.setxattr(path, name, FOR_NOBODY))
            for path, (mode, _) in cases.items():
                os.chown(path, NOBODY, TEAM)
                path.chmod(mode)

            def change_all():
                prepare()
                return {path.name: mode_after(change, path) for path, (_, change) in cases.items()}
            return in_child(change_all)

        users = {"outsider": become, "member": lambda: become([TEAM]), "namespace": become_root_of_own_namespace,
                 "root": lambda: None, "limited root": drop_fsetid}
        for who, prepare in users.items():
            with self.subTest(who):
                self.assertEqual(modes_after(self.mnt, who, prepare), modes_after(self.local, who, prepare))

    def test_bits_that_another_mount_sets_while_the_file_is_open(self):
        for name, change in (("write", "os.write(file, b'x')"), ("fallocate", "os.posix_fallocate(file, 0, 9)"),
                             ("truncate", "os.ftruncate(file, 9)")):
            elsewhere = self.system.mnt / name
            elsewhere.touch()
            elsewhere.chmod(0o666)
            user = self.user(self.system, f"""
os.setuid({NOBODY})
file = os.open({str(self.mnt / name)!r}, os.O_WRONLY)
say("open")
input()
{change}
""")
            cluster.eventually(user.said, "the file is open")
            elsewhere.chmod(0o6777)
            user.tell("change it")
            self.assertEqual(user.wait(), 0)
            self.assertEqual(oct(elsewhere.stat().st_mode), "0o100777", name)


if __name__ == "__main__":
    cluster.main()
