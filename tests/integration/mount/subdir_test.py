"""A mount of one folder: -o subdir=PATH, and HOST:/PATH."""

import json
import os
import subprocess

import cluster
from cluster import BIN, Scenario
from processes import DEADLINE


class Subdir(Scenario):
    def test_the_folder_is_the_root_of_the_mount(self):
        system = self.cluster(dataservers=2)
        lab = system.mnt / "groups" / "lab"
        (lab / "inner").mkdir(parents=True)
        (lab / "a").write_text("one")
        part = system.mount(options=["subdir=/groups//lab/"]).path
        self.assertEqual(sorted(os.listdir(part)), ["a", "inner"])
        self.assertEqual(part.stat().st_ino, lab.stat().st_ino)

        # Each call that names the root: as its inode, as a parent, as the target of a rename.
        (part / "a").rename(part / "inner" / "b")
        (part / "inner" / "b").rename(part / "c")
        os.link(part / "c", part / "d")
        os.setxattr(part, "user.note", b"here")
        part.chmod(0o750)
        self.assertEqual(sorted(os.listdir(lab)), ["c", "d", "inner"])
        self.assertEqual((os.getxattr(lab, "user.note"), lab.stat().st_mode & 0o777), (b"here", 0o750))
        self.assertEqual(os.listdir(system.mnt), ["groups"])

        # What the kernel keeps of its root is taken back when another mount changes it.
        self.assertEqual((part / "c").stat().st_size, 3)
        self.assertEqual(part.stat().st_mode & 0o777, 0o750)
        (lab / "c").unlink()
        lab.chmod(0o755)
        self.assertFalse((part / "c").exists())
        self.assertEqual(part.stat().st_mode & 0o777, 0o755)

        # The mount follows the folder, and so does mend.
        lab.rename(system.mnt / "moved")
        (lab / "inner").mkdir(parents=True)
        self.assertEqual((part / "d").read_text(), "one")

        def copies(*arguments):
            command = [BIN / "mend", "set", "--json", *arguments]
            return json.loads(subprocess.run(command, capture_output=True, check=True, timeout=DEADLINE).stdout)["copies"]
        copies("--copies", "1", part / "inner")
        self.assertEqual([copies(path) for path in (system.mnt / "moved" / "inner", lab / "inner", part)], [1, 2, 2])

    def test_a_listing_does_not_lead_out_of_the_folder(self):
        system = self.cluster(dataservers=2)
        whole = system.mount()
        (whole.path / "lab" / "sub").mkdir(parents=True)
        (whole.path / "outside").touch()
        sub = os.open(system.mount(options=["subdir=/lab"]).path / "sub", os.O_RDONLY)
        try:
            (whole.path / "lab" / "sub").rename(whole.path / "sub")
            (whole.path / "lab").rename(whole.path / "sub" / "lab")
            whole.unmount()  # the kernel keeps the names of a listing only where no other mount is
            self.assertEqual(os.listdir(sub), ["lab"])
            with self.assertRaises(OSError):
                os.stat("lab/outside", dir_fd=sub)
        finally:
            os.close(sub)

    def test_only_the_first_folder_is_made(self):
        system = self.cluster(dataservers=2)
        (system.mount(options=["subdir=lab"]).path / "file").touch()
        self.assertEqual(os.listdir(system.mnt / "lab"), ["file"])
        point = system.directory / "refused"
        point.mkdir()
        for path, sentence in (("/lav", "it does not exist"), ("/lab/file", "file is a file")):
            command = [BIN / "fuseclient", point, f"{system.metaserver.port}:{path}", "--log-file", system.directory / "log"]
            self.assertIn(f"cannot mount the folder {path}: {sentence}", self.refusal(command)[1])
        self.assertEqual(os.listdir(system.mnt), ["lab"])


if __name__ == "__main__":
    cluster.main()
