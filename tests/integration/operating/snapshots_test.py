"""Snapshots, on real mounts."""

import errno
import fcntl
import os
import re
import shutil
import sqlite3
import subprocess
import sys
import unittest

import cluster
from cluster import eventually
from processes import LONG_DEADLINE
from undo_test import ANN, BOB, MIB, WithTrash, as_user, write_synced

# Moves money between accounts for ever, and says how often.
TELLER = """
import random, sqlite3, sys
database = sqlite3.connect(sys.argv[1], isolation_level=None)
database.executescript(f'''pragma journal_mode={sys.argv[2]}; pragma wal_autocheckpoint=20;
    create table account(id integer primary key, balance, filler); create table history(note)''')
database.execute("begin")
database.executemany("insert into account values(?, 0, zeroblob(500))", [(i,) for i in range(200)])
database.execute("commit")
while True:
    database.execute("begin")
    for amount in (7, -7):
        database.execute("update account set balance = balance + ? where id = ?", (amount, random.randrange(200)))
    count = database.execute("insert into history values(randomblob(300))").lastrowid
    database.execute("commit")
    print(count, flush=True)
"""


def described(top):
    found = {}
    for path in [top, *top.rglob("*")]:
        status = path.lstat()
        content = os.readlink(path) if path.is_symlink() else path.read_bytes() if path.is_file() else None
        xattrs = {name: os.getxattr(path, name) for name in ([] if path.is_symlink() else os.listxattr(path))}
        found[str(path.relative_to(top))] = (status.st_mode, status.st_uid, status.st_nlink, status.st_mtime_ns,
                                             content, xattrs)
    return found


class Snapshots(WithTrash):
    def setUp(self):
        self.start(mount_options=["allow_other"] if os.geteuid() == 0 else [])
        self.lab = self.mnt / "lab"
        (self.lab / "sub").mkdir(parents=True)
        (self.lab / "paper.tex").write_text("first")
        (self.lab / "sub/data").write_text("data")
        self.monday = self.lab / ".snap/monday"

    def names(self, folder, who=()):
        return [snapshot["name"] for snapshot in self.told("snapshot", "list", folder, who=who)["snapshots"]]

    def changes(self, *names, who=()):
        told = self.told("snapshot", "diff", self.lab, *names, who=who)
        return sorted((change["change"], change["path"]) for change in told["changes"])

    def snapshot_of_closed_files(self, folder, name):
        """A mount tells of a close in the background. If that comes late, the file counts as open, and has the time of
        the snapshot in it."""
        def take():
            told = self.snapshot(folder, name)
            if self.changes(name) == []:
                return told
            self.said("snapshot", "delete", folder, name)
            return None
        return eventually(take, "a snapshot does not differ from its folder")

    def test_a_snapshot_stays_as_it_was_until_it_is_deleted(self):
        os.link(self.lab / "paper.tex", self.lab / "sub/link")
        os.symlink("paper.tex", self.lab / "symlink")
        os.setxattr(self.lab / "sub/data", "user.kind", b"raw")
        other = self.system.mount().path / "lab"
        before = described(other)
        self.assertFalse((other / ".snap").exists())
        self.assertEqual(self.snapshot_of_closed_files(self.lab, "monday")["files"], 3)
        self.assertEqual(os.listdir(other / "sub/.snap"), ["monday"])
        self.assertIn("already", self.refused("snapshot", "create", self.lab, "monday"))
        self.assertEqual(self.changes("monday"), [])

        (self.lab / "paper.tex").write_text("second")
        os.setxattr(self.lab / "sub/data", "user.kind", b"cooked")
        (self.lab / "symlink").rename(self.lab / "moved")
        self.snapshot(self.lab, "tuesday")
        self.assertEqual(sorted(os.listdir(other / "sub/.snap")), ["monday", "tuesday"])
        self.assertNotIn(".snap", os.listdir(other))
        self.assertEqual(self.changes("monday", "tuesday"), [
            ("added", "moved"), ("modified", "paper.tex"), ("modified", "sub/data"), ("modified", "sub/link"),
            ("removed", "symlink")])
        self.assertTrue((self.monday / "paper.tex").samefile(self.lab / "sub/.snap/monday/link"))
        self.assertFalse((self.monday / "sub/data").samefile(self.lab / "sub/data"))

        removed = subprocess.run(["rm", "-rf", self.lab], capture_output=True, text=True)
        self.assertIn("not empty", removed.stderr)
        self.assertEqual(described(other / ".snap/monday"), before)
        self.assertEqual(self.names(self.mnt), ["monday", "tuesday"])
        with open(other / ".snap/monday/paper.tex", "rb", buffering=0):
            for name in ("monday", "tuesday"):
                self.said("snapshot", "delete", self.lab, name)
            self.assertFalse((other / ".snap/monday").exists())
        self.assertIn("no snapshot", self.refused("snapshot", "delete", self.lab, "monday"))
        self.lab.rmdir()

    def test_nothing_in_it_can_be_changed(self):
        self.snapshot(self.lab, "monday")
        paper = self.monday / "paper.tex"
        for change in (lambda: open(paper, "r+"), lambda: open(self.monday / "new", "w"), paper.unlink,
                       lambda: os.truncate(paper, 0), lambda: paper.chmod(0o600), lambda: os.utime(paper),
                       lambda: os.setxattr(paper, "user.a", b""), lambda: paper.rename(self.lab / "out"),
                       lambda: os.link(paper, self.lab / "out"), lambda: (self.lab / "sub").rename(self.monday / "in"),
                       lambda: os.symlink("a", self.monday / "new"), (self.lab / ".snap/new").mkdir,
                       self.monday.rmdir, (self.lab / ".snap").rmdir, lambda: (self.lab / ".snap").rename(self.lab / "a"),
                       lambda: (self.lab / "sub").rename(self.lab / ".snap")):
            with self.assertRaises(OSError) as raised:
                change()
            self.assertEqual(raised.exception.errno, errno.EROFS, raised.exception)
        with open(paper) as file:
            fcntl.lockf(file, fcntl.LOCK_SH)
            self.assertEqual(file.read(), "first")
        self.assertIn("in a snapshot", self.refused("du", self.monday))

    def test_its_files_are_cloned_verified_and_restored(self):
        content = os.urandom(2 * MIB)
        write_synced(self.lab / "image", content)
        self.snapshot_of_closed_files("/lab", "monday")
        with open(self.lab / "image", "r+b") as file:
            file.write(b"changed")
        self.said("clone", self.monday / "image", self.mnt / "cloned")
        subprocess.run(["cp", self.monday / "image", self.mnt / "copied"], check=True)
        for name in ("cloned", "copied"):
            self.assertEqual(len(self.system.locate("/" + name)["layers"]), 1)
            self.assertEqual((self.mnt / name).read_bytes(), content)
        self.said("info", self.monday / "image")
        self.said("verify", self.monday / "image")
        self.assertEqual([version["snapshot"] for version in self.told("versions", self.lab / "image")["versions"]],
                         ["monday"])
        self.said("versions", self.lab / "image", "--restore", "1")
        self.assertEqual((self.lab / "image").read_bytes(), content)

    def test_a_backup_has_what_was_written_to_an_open_file(self):
        backup = self.system.directory / "backup"
        write_synced(self.lab / "table", bytes(4096))
        with open(self.lab / "table", "r+b", buffering=0) as table:
            for turn in range(6):
                row = f"row {turn}".encode()
                os.pwrite(table.fileno(), row, 0)
                if turn < 4:
                    os.fdatasync(table.fileno())
                self.said("snapshot", "create", self.lab, turn)
                frozen = self.lab / ".snap" / str(turn)
                eventually(frozen.exists, "it is shown")
                subprocess.run(["rsync", "-a", "--modify-window=-1", f"{frozen}/", backup], check=True)
                self.assertEqual((backup / "table").read_bytes(), (frozen / "table").read_bytes())
                self.assertTrue(turn >= 4 or (backup / "table").read_bytes().startswith(row))

    def test_a_file_that_was_just_closed_keeps_its_mtime(self):
        def mtime_in(name):
            with open(self.lab / "paper.tex", "r+b") as paper:
                os.utime(paper.fileno(), (1000, 1000))
            self.snapshot("/lab", name)
            return (self.lab / ".snap" / name / "paper.tex").stat().st_mtime
        # The metaserver waits a tenth of a second to hear of the close, which a busy machine may miss.
        self.assertTrue(any(mtime_in(f"try{number}") == 1000 for number in range(5)))

    def test_a_folder_named_snap_can_be_copied_in(self):
        home = self.system.directory / "home"
        (home / ".snap/data").mkdir(parents=True)
        (home / ".snap/data/settings").write_text("mine")
        self.snapshot(self.mnt, "backup")
        for name, command in (("cp", 'cp -a "$0" "$1"'), ("rsync", 'rsync -a "$0/" "$1"'),
                              ("tar", 'mkdir "$1" && tar -C "$0" -c . | tar -C "$1" -x')):
            subprocess.run(["sh", "-c", command, home, self.mnt / name], check=True)
            self.assertEqual((self.mnt / name / ".snap/data/settings").read_text(), "mine")
        self.assertEqual(os.listdir(self.lab / ".snap"), ["backup"])
        self.said("snapshot", "delete", self.mnt, "backup")
        (self.lab / ".snap").mkdir()
        self.snapshot(self.mnt, "backup")
        self.assertEqual((self.mnt / ".snap/backup/cp/.snap/data/settings").read_text(), "mine")

    def test_a_schedule_begins_at_once(self):
        self.assertEqual(self.told("snapshot", "schedule", self.lab, "--hourly", 24, "--daily", 7)["daily"], 7)
        self.assertTrue(self.names(self.lab))
        shown = eventually(lambda: os.listdir(self.lab / ".snap"), "it is pending no more")
        self.assertRegex(shown[0], r"^@GMT-\d{4}\.\d\d\.\d\d-\d\d\.\d\d\.\d\d$")
        self.assertIn("at most", self.refused("snapshot", "schedule", self.lab, "--hourly", 200, "--daily", 1))
        self.assertIn("24 hourly", self.said("snapshot", "schedule", self.lab))
        self.assertEqual(self.told("snapshot", "schedule", self.lab, "--off")["hourly"], 0)

    def test_a_held_snapshot_goes_only_with_a_file_on_the_host_of_the_metaserver(self):
        self.snapshot(self.lab, "monday")
        for time in ("0", "off", "inherit", "soon"):
            self.assertRegex(self.refused("snapshot", "hold", self.lab, "monday", "--for", time), "like .*24h")
        self.assertIn("the limit is 3650 days", self.refused("snapshot", "hold", self.lab, "monday", "--for", "3651d"))
        held = self.told("snapshot", "hold", self.lab, "monday", "--for", "90d")
        self.assertAlmostEqual((int(held["held_until_ns"]) - int(held["time_ns"])) / 86_400e9, 90, places=1)
        self.assertIn("held until", self.said("snapshot", "list", self.lab))
        self.assertIn("held until", self.refused("snapshot", "delete", "/lab", "monday"))
        refusal = self.refused("snapshot", "delete", self.lab, "monday")
        (self.system.metaserver.store / re.search(r"create the file (\S+)", refusal)[1]).touch()
        self.said("snapshot", "delete", self.lab, "monday")

        self.assertIn("--hourly", self.refused("snapshot", "schedule", self.lab, "--hold", "1h"))
        self.assertIn("a longer --hold", self.refused("snapshot", "schedule", self.lab, "--daily", 7, "--hold", "6m"))
        self.assertEqual(self.told("snapshot", "schedule", self.lab, "--daily", 7, "--hold", "2d")["hold_seconds"], 172_800)
        eventually(lambda: "held until" in self.said("snapshot", "list", self.lab), "the schedule holds its snapshot")

    @unittest.skipUnless(os.geteuid() == 0, "only root can be other users")
    def test_users_see_what_they_could_read(self):
        self.system.directory.chmod(0o755)
        os.chown(self.lab / "sub", BOB, BOB)
        (self.lab / "sub").chmod(0o700)
        self.snapshot(self.lab, "monday")
        (self.lab / "sub").chmod(0o755)
        for path in ("paper.tex", "sub/data"):
            (self.lab / path).write_text("newer")
        ann = as_user(ANN)
        self.assertEqual(self.names(self.lab, ann), ["monday"])
        self.assertEqual(self.changes("monday", who=ann), [("modified", "paper.tex"), ("modified", "sub")])
        self.assertEqual(self.told("versions", self.lab / "sub/data", who=ann)["versions"], [])
        for path in (self.monday / "sub/data", self.lab / "sub/.snap/monday/data"):
            self.assertIn("denied", subprocess.run([*ann, "cat", path], capture_output=True, text=True).stderr)
        for words in (("create", self.lab, "mine"), ("delete", self.lab, "monday"), ("schedule", self.lab, "--off")):
            self.assertIn("administrators", self.refused("snapshot", *words, who=ann))

    def test_sqlite_recovers_from_each_snapshot(self):
        other = self.system.mount().path / "lab"
        for mode in ("delete", "wal"):
            committed = {}
            with subprocess.Popen([sys.executable, "-c", TELLER, other / f"{mode}.db", mode], stdout=subprocess.PIPE,
                                  text=True) as teller:
                try:
                    for turn in range(5):
                        committed[f"{mode}{turn}"] = [int(teller.stdout.readline()) for _ in range(5)][-1]
                        self.said("snapshot", "create", self.lab, f"{mode}{turn}")
                finally:
                    teller.kill()
            for name, count in committed.items():
                eventually((self.lab / ".snap" / name).exists, "it is shown", LONG_DEADLINE)
                copy = shutil.copytree(self.lab / ".snap" / name, self.system.directory / name)
                database = sqlite3.connect(copy / f"{mode}.db")
                self.addCleanup(database.close)
                self.assertEqual(database.execute("pragma integrity_check").fetchall(), [("ok",)])
                self.assertEqual(database.execute("select sum(balance) from account").fetchone(), (0,))
                self.assertGreaterEqual(database.execute("select count(*) from history").fetchone()[0], count)


if __name__ == "__main__":
    cluster.main()
