"""`mend census`, on a real mount."""

import json
import os
import subprocess

import cluster
from cluster import BIN, Scenario, eventually
from processes import DEADLINE


class Census(Scenario):
    def setUp(self):
        self.system = self.cluster(dataservers=2)

    def mend(self, *arguments):
        command = [BIN / "mend", *arguments, "--metaserver", self.system.metaserver.port]
        return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE)

    def said(self, *arguments):
        done = self.mend(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_deleted_files_are_forgotten(self):
        self.assertIn("No garbage collection has finished yet", self.said("census", "--status"))
        for number in range(20):
            (self.system.mnt / str(number)).write_bytes(b"bytes")
        for number in range(1, 20):
            (self.system.mnt / str(number)).unlink()
        self.system.empty_trash()
        eventually(lambda: (status := self.system.status())["inodes"] == 2 and status["cuts_pending"] == 0,
                   "the files are deleted")
        told = json.loads(self.said("census", "--wait", "--json"))
        self.assertEqual((told["running"], told["inodes"], told["dead"], told["orphan_files"]), (False, 2, 19, 0))
        self.assertEqual((self.system.mnt / "0").read_bytes(), b"bytes")

    def test_a_file_that_a_restore_has_lost_comes_back(self):
        checkpoint = self.said("checkpoint", "create").strip()
        content = os.urandom(100_001)
        (self.system.mnt / "later").write_bytes(content)
        name = f"orphan-{(self.system.mnt / 'later').stat().st_ino}"
        self.system.mounts[0].unmount()
        self.said("checkpoint", "restore", checkpoint)
        eventually(self.system.metaserver.healthy, "the metaserver serves")
        mnt = self.system.mount().path
        refused = self.mend("census")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("mend census --force", refused.stderr)
        self.assertIn("found 1 orphan", self.said("census", "--force", "--wait"))
        self.assertIn("found 1 orphan", self.said("events"))
        self.assertIn(name, self.said("trash", "list", mnt))
        self.said("trash", "restore", mnt / "lost+found")
        self.assertEqual((mnt / "lost+found" / name).read_bytes(), content)


if __name__ == "__main__":
    cluster.main()
