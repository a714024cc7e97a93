"""POSIX ACLs, file capabilities and trusted attributes: kept and obeyed as an ordinary filesystem does it."""

import errno
import os
import shutil
import struct
import subprocess
import unittest

import cluster
from acls import ACCESS, DEFAULT, FOR_NOBODY, NOBODY, OTHERS, OWNER, OWNING_GROUP, acl
from attributes_test import as_user
from twin import Twin

CAPABILITY = "security.capability"


def capability(bits):
    """Permitted and effective, as setcap(8) stores them."""
    return struct.pack("<IIIII", 0x02000001, bits, 0, 0, 0)


@unittest.skipUnless(os.geteuid() == 0, "only root can become somebody else")
class Rights(Twin):
    def setUp(self):
        super().setUp()
        try:
            os.setxattr(self.local, ACCESS, acl((OWNER, 7), (OWNING_GROUP, 5), (OTHERS, 5)))
        except OSError as error:
            self.assertEqual(error.errno, errno.EOPNOTSUPP)
            self.skipTest("the ordinary filesystem here has no ACLs to compare with")
        self.mnt = self.system.mount(options=["allow_other", "suid"]).path
        for root in (self.system.directory, self.local):
            root.chmod(0o755)

    def both_as_nobody(self, action):
        return self.both(lambda root: as_user(NOBODY, lambda: action(root)))

    def test_an_acl_lets_somebody_in(self):
        def read(root):
            (root / "file").read_bytes()
        for root in (self.mnt, self.local):
            (root / "file").write_bytes(b"secret")
            (root / "file").chmod(0o600)
        self.assertEqual(self.both_as_nobody(read), ("returned", "EACCES"))
        self.both(lambda root: os.setxattr(root / "file", ACCESS, FOR_NOBODY))
        self.assertEqual(self.both_as_nobody(read), ("returned", "ok"))
        self.both(lambda root: (oct((root / "file").stat().st_mode), os.listxattr(root / "file")))
        self.both(lambda root: (root / "file").chmod(0o700))
        self.assertEqual(self.both_as_nobody(read), ("returned", "EACCES"))
        self.both(lambda root: os.getxattr(root / "file", ACCESS))
        self.both(lambda root: os.removexattr(root / "file", ACCESS))
        self.both(lambda root: os.getxattr(root / "file", ACCESS))
        self.assert_same_trees()

    def test_an_acl_that_is_not_there_is_removed_without_an_error(self):
        for root in (self.mnt, self.local):
            (root / "folder").mkdir()
        for name in (ACCESS, DEFAULT, "user.absent"):
            self.both(lambda root: os.removexattr(root / "folder", name), name)
        for name in (ACCESS, DEFAULT):
            self.both(lambda root: os.setxattr(root / "folder", name, acl()), name)

    def test_what_is_made_inherits_the_default_acl(self):
        def make(root):
            os.umask(0o077)
            (root / "team").mkdir()
            os.setxattr(root / "team", DEFAULT, FOR_NOBODY)
            (root / "team" / "file").write_bytes(b"x")
            (root / "team" / "below").mkdir()
            (root / "team" / "below" / "program").touch(0o777)
            os.symlink("file", root / "team" / "link")
            os.mkfifo(root / "team" / "fifo")
            (root / "alone").touch()
            return [(path.name, oct(path.lstat().st_mode), sorted(os.listxattr(path, follow_symlinks=False)))
                    for path in sorted(root.rglob("*"))]
        try:
            self.both(make)
        finally:
            os.umask(0o022)
        for name in ("team/file", "team/below", "team/below/program"):
            self.both(lambda root: os.getxattr(root / name, ACCESS), name)
        self.both(lambda root: os.getxattr(root / "team" / "below", DEFAULT))
        self.assert_same_trees()

    def test_a_program_has_its_capabilities_until_it_is_written_to(self):
        def has_raw_sockets(root):
            said = subprocess.run([root / "program", "CapEff", "/proc/self/status"], capture_output=True, text=True,
                                  user=NOBODY, group=NOBODY, extra_groups=[])
            return said.returncode, said.stdout
        for root in (self.mnt, self.local):
            shutil.copy(shutil.which("grep"), root / "program")
            (root / "program").chmod(0o755)
        self.both(lambda root: os.getxattr(root / "program", CAPABILITY))
        self.both(lambda root: os.setxattr(root / "program", CAPABILITY, capability(1 << 13)))
        self.both(lambda root: os.getxattr(root / "program", CAPABILITY))
        self.assertIn("2000", self.both(has_raw_sockets)[1][1])
        for flags in (os.O_WRONLY, os.O_RDWR):
            def write(root):
                os.setxattr(root / "program", CAPABILITY, capability(1 << 13))
                fd = os.open(root / "program", flags)
                os.pwrite(fd, b"\x7f", 0)
                os.close(fd)
                return os.listxattr(root / "program")
            self.assertEqual(self.both(write, flags), ("returned", []))

    def test_root_stores_the_acls_of_windows(self):
        self.both(lambda root: (root / "file").touch())
        self.both(lambda root: (root / "file").chmod(0o666))
        self.both(lambda root: os.setxattr(root / "file", "security.NTACL", b"1"))
        self.both_as_nobody(lambda root: os.setxattr(root / "file", "security.NTACL", b"2"))
        self.both(lambda root: (os.listxattr(root / "file"), os.getxattr(root / "file", "security.NTACL")))
        self.both(lambda root: os.removexattr(root / "file", "security.NTACL"))

    def test_trusted_attributes_are_for_root(self):
        for root in (self.mnt, self.local):
            (root / "file").touch()
            (root / "file").chmod(0o666)
        self.both(lambda root: os.setxattr(root / "file", "trusted.mark", b"1"))
        self.both(lambda root: (os.listxattr(root / "file"), os.getxattr(root / "file", "trusted.mark")))
        self.both_as_nobody(lambda root: os.getxattr(root / "file", "trusted.mark"))
        self.both_as_nobody(lambda root: os.setxattr(root / "file", "trusted.mark", b"2"))
        self.both_as_nobody(lambda root: os.listxattr(root / "file") and os.stat(root / "unseen"))

    def test_others_do_not_exist(self):
        (self.mnt / "file").touch()
        for name in ("system.other", "security.other", "nothing"):
            with self.assertRaises(OSError) as refused:
                os.setxattr(self.mnt / "file", name, b"1")
            self.assertEqual(refused.exception.errno, errno.EOPNOTSUPP, name)


if __name__ == "__main__":
    cluster.main()
