"""Who may change a folder's storage settings, where they show, and what moves and snapshots make of them."""

import json
import os
import subprocess
import unittest

import cluster
from cluster import BIN, eventually
from processes import DEADLINE

NOBODY = 65534
SETTINGS = {"copies": 1, "write_min": 1, "block_size": 512, "stripe_size": 65536, "audit": 1}


def copies_of(path):
    return int(os.getxattr(path, "user.mendfs.copies"))


class Settings(cluster.Scenario):
    def start(self, dataservers=3, options=()):
        self.system = self.cluster(dataservers=dataservers, options=options)
        self.mnt = self.system.mnt

    def run_mend(self, *arguments):
        command = [BIN / "mend", "--metaserver", self.system.metaserver.port, *arguments]
        return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE)

    def mend(self, *arguments):
        done = self.run_mend(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def folder(self, name, *settings):
        (self.mnt / name).mkdir(parents=True)
        if settings:
            self.mend("set", *settings, f"/{name}")
        return self.mnt / name

    def until_migrated(self):
        eventually(lambda: self.system.metaserver.rpc.ns.set_redundancy("/", 0, 0, 0)["following"] == 0,
                   "no migration is left")

    def root_settings(self, **options):
        [root] = json.loads(self.cluster(**options).mend("set", "--list", "--json"))["folders"]
        return [root.get(name) for name in ("copies", "write_min", "block_size", "stripe_size", "audit", "trash_seconds")]

    def test_the_clusters_of_the_tests_have_the_settings_of_mend_init(self):
        self.assertEqual(self.root_settings(), [3, 2, 4096, 4 << 20, False, 86400])
        self.assertEqual(self.root_settings(dataservers=2), [2, 2, 4096, 4 << 20, False, 86400])

    @cluster.original_layout
    def test_a_test_can_ask_for_the_original_layout(self):
        self.assertEqual(self.root_settings()[:5], [2, 2, 512, 512, True])

    @unittest.skipUnless(os.geteuid() == 0, "only root can be another user")
    def test_only_administrators_change_settings(self):
        self.start(options=["allow_other"])
        self.system.directory.chmod(0o755)
        own = self.folder("own")
        os.chown(own, NOBODY, NOBODY)

        def as_nobody(*command):
            return subprocess.run(command, user=NOBODY, group=NOBODY, extra_groups=[], cwd=own, capture_output=True,
                                  text=True, timeout=DEADLINE, env={**os.environ, "LC_ALL": "C"})
        before = self.mend("set", "/own")
        for name, value in SETTINGS.items():
            for action in (["-v", str(value), "-n"], ["-x"]):
                self.assertIn("not permitted", as_nobody("setfattr", *action, f"user.mendfs.{name}", ".").stderr, name)
        self.assertEqual(self.mend("set", "/own").splitlines()[:2], before.splitlines()[:2])

        copied = as_nobody("sh", "-ec", "mkdir a; setfattr -n user.note -v kept a; cp -a a b; getfattr -d b")
        self.assertEqual((copied.returncode, copied.stderr), (0, ""))
        self.assertIn('user.note="kept"', copied.stdout)
        os.setxattr(own, "user.mendfs.copies", b"2")
        self.assertEqual(as_nobody("getfattr", "--only-values", "-n", "user.mendfs.copies", ".").stdout, "2")

    def test_a_snapshot_keeps_its_copies_when_the_folder_is_lowered(self):
        self.start()
        shared = self.folder("shared")
        contents = {f"file{i}": os.urandom(5000 + i) for i in range(6)}
        for name, content in contents.items():
            (shared / name).write_bytes(content)
        self.mend("snapshot", "create", "/shared", "monday")
        self.mend("set", "--copies", 1, "/shared")
        self.until_migrated()
        for name, content in contents.items():
            self.assertEqual((copies_of(shared / name), copies_of(shared / ".snap/monday" / name)), (1, 3))
            self.assertEqual((shared / name).read_bytes(), content)
        self.assertIn("snapshots need 3 dataservers", self.drain_after_lowering_the_root())
        reader = self.system.mount().path / "shared/.snap/monday"
        self.system.dataserver(self.system.locate("/shared/file0")["holders"][0][0]).kill()
        for name, content in contents.items():
            self.assertEqual((reader / name).read_bytes(), content)

    def drain_after_lowering_the_root(self):
        self.mend("set", "--copies", 2, "--trash", "off", "/")
        self.until_migrated()
        return self.run_mend("server", "drain", 0).stderr

    def test_a_move_raises_copies_and_never_lowers_them(self):
        self.start()
        scratch = self.folder("scratch", "--copies", 1)
        self.folder("scratch/tree/sub")
        for path in ("scratch/moved", "scratch/linked", "scratch/tree/sub/file", "precious", "scratch/deleted"):
            (self.mnt / path).write_text(path)
        (scratch / "moved").rename(self.mnt / "moved")
        (scratch / "tree").rename(self.mnt / "tree")
        os.link(scratch / "linked", self.mnt / "linked")
        (self.mnt / "precious").rename(scratch / "precious")
        # A restore from the trash starts a migration of the whole folder.
        (self.mnt / "other").write_text("other")
        (self.mnt / "other").rename(scratch / "other")
        (scratch / "other").unlink()
        self.mend("trash", "restore", "/scratch/other")
        self.until_migrated()
        for path in ("moved", "linked", "tree/sub/file"):
            self.assertEqual((copies_of(self.mnt / path), (self.mnt / path).read_text()), (3, f"scratch/{path}"), path)
        self.assertEqual((copies_of(scratch / "precious"), copies_of(scratch / "deleted")), (3, 1))

    def test_repeating_only_the_audit_lowers_no_file(self):
        self.start()
        scratch = self.folder("scratch", "--copies", 1)
        (self.mnt / "thesis").write_text("thesis")
        (self.mnt / "thesis").rename(scratch / "thesis")
        self.mend("set", "--audit", "off", "/scratch")
        self.until_migrated()
        self.assertEqual(copies_of(scratch / "thesis"), 3)

    def test_a_rollback_raises_a_file_to_the_copies_of_its_folder(self):
        self.start()
        file = self.folder("project", "--copies", 1) / "file"
        file.write_text("old")
        self.mend("snapshot", "create", "/project", "monday")
        file.write_text("newer")
        self.mend("set", "--copies", 3, "--write-min", 2, "/project")
        self.until_migrated()
        self.mend("snapshot", "rollback", "/project", "monday")
        eventually(lambda: copies_of(file) == 3, "the file has the copies of its folder")
        self.assertEqual(file.read_text(), "old")

    def test_own_settings_are_listed(self):
        self.start()
        self.folder("plain/deep")
        self.folder("private/scratch", "--copies", 1, "--trash", "off")
        self.folder("private/scratch/inherits")
        self.folder("private-too", "--quota", "1G")
        self.folder("deleted", "--copies", 2).rmdir()
        for number in range(300):
            (self.mnt / "plain" / str(number)).mkdir()
        self.folder("plain/last")
        self.mend("snapshot", "schedule", "--daily", 7, "/plain/last")

        listed = {own.pop("path"): own for own in json.loads(self.mend("set", "--list", "--json"))["folders"]}
        self.assertEqual(list(listed), ["/", "/plain/last", "/private-too", "/private/scratch"])
        self.assertEqual(listed["/private/scratch"], {"copies": 1, "write_min": 1, "block_size": 4096,
                                                      "stripe_size": 4 << 20, "audit": False, "trash_seconds": 0})
        self.assertEqual((listed["/private-too"]["quota_bytes"], listed["/plain/last"]["schedule"]["daily"]), (1 << 30, 7))
        self.assertEqual(self.mend("set", "--list", self.mnt / "private"),
                         "/private/scratch: copies 1, write-min 1, block size 4K, stripe 4M, audit off, trash off\n")
        status = self.run_mend("status").stdout
        self.assertIn("2 folders keep only one copy", status)
        self.assertNotIn("private", json.dumps(self.system.metaserver.rpc.ring.health()))
        self.mend("set", "--copies", 2, "/private/scratch")
        eventually(lambda: "only one copy" not in self.run_mend("status").stdout, "the note is gone")
        for wrong in (["--list", "--copies", 2], ["--list", "/missing"], ["--copies", 2]):
            self.assertNotEqual(self.run_mend("set", *wrong).returncode, 0, wrong)

    def test_a_disk_that_was_drained_while_offline_deletes_its_secrets(self):
        self.start(dataservers=4)
        slot = eventually(lambda: self.system.status()["rescue"]["dataservers"], "a dataserver has a backup")[0]
        drained = self.system.dataserver(slot)
        drained.kill()
        self.assertTrue(list((drained.store / "metadata").iterdir()))
        eventually(lambda: self.system.status()["slots"][slot]["state"] == "down", "the leader misses it")
        done = self.run_mend("server", "drain", "--wait", slot)
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"dataserver {slot} has left", done.stdout)
        self.assertIn("secret keys", done.stderr)
        drained.start(wait=False)
        eventually(lambda: not list((drained.store / "metadata").iterdir()), "the backup is deleted")


if __name__ == "__main__":
    cluster.main()
