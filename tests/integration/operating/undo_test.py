"""The trash, versions, `mend du` and quotas, on a real mount."""

import errno
import json
import os
import secrets
import shutil
import subprocess
import unittest
from time import monotonic, sleep

import cluster
from cluster import BIN, Scenario, eventually
from manifest import manifest_of
from processes import DEADLINE

MIB = 1 << 20
ANN, BOB = 61001, 61002
# A little less than kRoomWaitMax: a mount waits so long for the metaserver, and then goes by the room that it knows.
ROOM_WAIT = 0.45


def as_user(user):
    return ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"]


def write_synced(path, content):
    with open(path, "wb", buffering=0) as file:
        for start in range(0, len(content), MIB):
            file.write(content[start:start + MIB])
        os.fsync(file.fileno())


def without_times(tree):
    return {path: {key: value for key, value in entry.items() if "time" not in key and key != "inode"}
            for path, entry in manifest_of(tree).items()}


class WithTrash(Scenario):
    def start(self, *store_options, mount_options=(), with_key=False):
        self.system = self.cluster(dataservers=2, start=False)
        if with_key:
            key = self.system.directory / "key"
            key.touch(0o600)
            key.write_text(secrets.token_hex(32) + "\n")
            mount_command = self.system.mount_command
            self.system.mount_command = lambda *arguments: [*mount_command(*arguments), "--key", key]
            for server in self.system.servers:
                server.command += ["--key", key]
        for server in self.system.dataservers:
            server.command += store_options
        self.system.restart_servers()
        self.mnt = self.system.mount(mount_options).path
        self.system.until_writable()

    def mend(self, *arguments, who=()):
        """In the folder of the programs: other users may not be able to get there."""
        command = [*who, "./mend", *arguments, "--metaserver", self.system.metaserver.port]
        return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE,
                              cwd=BIN)

    def said(self, *arguments, who=()):
        done = self.mend(*arguments, who=who)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def told(self, *arguments, who=()):
        return json.loads(self.said(*arguments, "--json", who=who))

    def refused(self, *arguments, who=()):
        done = self.mend(*arguments, who=who)
        self.assertNotEqual(done.returncode, 0, (arguments, done.stdout))
        return done.stderr

    def snapshot(self, folder, name):
        """Takes one, and waits for it only if it is pending: a dataserver may be slow to sync."""
        told = self.told("snapshot", "create", folder, name)
        if told["pending"]:
            inside = str(folder).removeprefix(str(self.mnt)).lstrip("/")
            for mount in self.system.mounts:
                eventually((mount.path / inside / ".snap" / name).exists, "the snapshot is shown")
        return told

    def trashed(self, path, who=()):
        return sorted(entry["path"] for entry in self.told("trash", "list", path, who=who)["entries"])

    def sums(self, path):
        told = self.told("du", path)
        return int(told["bytes"]), told["files"], told["directories"]


class Trash(WithTrash):
    def setUp(self):
        self.start()

    def test_a_restore_is_planned_and_goes_into_another_folder(self):
        for name in ("lab", "rescued"):
            (self.mnt / name).mkdir()
        for name in ("one", "two"):
            (self.mnt / "lab" / name).write_text(name)
            (self.mnt / "lab" / name).unlink()
        self.assertIn("would restore 2 files", self.said("trash", "restore", self.mnt / "lab", "--dry-run"))
        planned = self.told("trash", "restore", "/lab/one", "--dry-run", "--to", "/rescued")
        self.assertEqual([entry["path"] for entry in planned["first_entries"]], ["/lab/one"])
        self.assertEqual(os.listdir(self.mnt / "lab"), [])
        self.assertIn("same mount", self.refused("trash", "restore", self.mnt / "lab", "--to", self.system.directory))
        self.assertIn("both", self.refused("trash", "restore", "/lab", "--to", "rescued"))
        self.said("trash", "restore", "/lab/one", "--to", "/rescued")
        self.said("trash", "restore", self.mnt / "lab", "--to", self.mnt / "rescued")
        self.assertEqual([(self.mnt / "rescued" / name).read_text() for name in ("one", "lab/two")], ["one", "two"])

    def test_a_tree_comes_back_after_rm_rf(self):
        tree = self.mnt / "tree"
        (tree / "a" / "b").mkdir(parents=True)
        (tree / "hollow").mkdir(0o700)
        (tree / "a" / "b" / "file").write_bytes(os.urandom(300_000))
        (tree / "a" / "empty").touch()
        (tree / "symlink").symlink_to("a/b/file")
        os.link(tree / "a" / "b" / "file", tree / "link")
        before = without_times(tree)
        self.assertEqual(self.sums(tree), (300_000, 3, 3))

        subprocess.run(["rm", "-rf", tree], check=True)
        self.assertEqual(self.sums(self.mnt), (0, 0, 0))
        entries = self.told("trash", "list", tree)["entries"]
        self.assertEqual(len(entries), 8)
        self.assertEqual({(entry["uid"], entry["reason"]) for entry in entries}, {(os.geteuid(), "deleted")})
        self.assertIn(str(self.mnt), entries[0]["client"])
        self.assertIn("covers the last", self.said("status"))

        self.assertIn("restored 4 files, 4 folders", self.said("trash", "restore", tree))
        self.assertEqual(without_times(tree), before)
        self.assertTrue((tree / "link").samefile(tree / "a" / "b" / "file"))
        self.assertEqual((self.sums("/tree"), self.trashed("/")), ((300_000, 3, 3), []))

    def test_a_restore_says_what_stays(self):
        script = "mkdir t; echo > t/old; rm t/old; sleep 0.1; echo > t/a; echo > t/b; rm t/a; rm t/b; rmdir t"
        subprocess.run(["sh", "-ec", script], cwd=self.mnt, check=True)
        tree = self.mnt / "t"
        self.assertIn(f"1 item stays in the trash, from earlier deletions. To get all back: "
                      f"mend trash restore --all {tree}", self.said("trash", "restore", tree))
        self.assertEqual(sorted(os.listdir(tree)), ["a", "b"])
        self.assertEqual(self.told("trash", "restore", tree / "old")["files"], 1)

    def test_a_restore_replaces_nothing(self):
        file = self.mnt / "file"
        file.write_text("old")
        file.unlink()
        file.write_text("new")
        self.assertEqual(self.told("trash", "restore", "/file")["beside"], [{"path": "/file", "name": "file.restored"}])
        self.assertEqual((file.read_text(), (self.mnt / "file.restored").read_text()), ("new", "old"))

    def test_versions_of_a_name(self):
        file = self.mnt / "file"
        for content in ("1", "22", "333"):
            (self.mnt / "saving").write_text(content)
            (self.mnt / "saving").rename(file)
        self.assertEqual([version["size"] for version in self.told("versions", file)["versions"]], [2, 1])
        self.said("versions", file, "--restore", 2)
        self.assertEqual(file.read_text(), "1")
        self.assertEqual([version["size"] for version in self.told("versions", file)["versions"]], [3, 2])

    def test_a_version_has_the_time_of_its_last_write(self):
        write_synced(self.mnt / "notes", b"first")
        with open(self.mnt / "notes", "r+b", buffering=0) as notes:
            notes.write(b"later")
            written = os.fstat(notes.fileno()).st_mtime_ns
            notes.truncate(0)
        self.said("versions", self.mnt / "notes", "--restore", "1")
        self.assertEqual((self.mnt / "notes").stat().st_mtime_ns, written)

    def test_nothing_is_kept_where_it_is_off_expired_or_emptied(self):
        for name, time in (("off", "off"), ("short", "1s"), ("long", "inherit")):
            (self.mnt / name).mkdir()
            self.said("set", "--trash", time, self.mnt / name)
            (self.mnt / name / "file").write_text(name)
            (self.mnt / name / "file").unlink()
        self.assertEqual(self.trashed("/off"), [])
        eventually(lambda: self.trashed("/") == ["/long/file"], "the short time is over")
        self.assertEqual(self.told("trash", "empty", self.mnt)["files"], 1)
        self.refused("trash", "restore", "/long/file")

    def test_a_local_folder_is_not_taken_for_the_one_of_that_name_in_the_filesystem(self):
        for top in (self.mnt, self.system.directory):
            (top / "src").mkdir()
        (self.mnt / "src" / "file").write_text("kept")
        (self.mnt / "src" / "file").unlink()
        for words in (["trash", "empty", "src"], ["trash", "empty", "."], ["set", "--trash", "off", "src"]):
            done = subprocess.run([BIN / "mend", *words, "--metaserver", str(self.system.metaserver.port)],
                                  cwd=self.system.directory, capture_output=True, text=True)
            self.assertEqual(done.returncode, 2)
            self.assertIn("in no mount", done.stderr)
        self.assertEqual(self.trashed("/"), ["/src/file"])

    def test_bad_input_changes_nothing(self):
        (self.mnt / "file").write_text("12345")
        for arguments in (["set", "--trash", "-1h", "/"], ["set", "--trash", "24", "/"],
                          ["set", "--quota", "much", "/"], ["du", self.mnt / "none"],
                          ["set", "--trash", "99999d", "/"], ["set", "--quota-files", "-1", "/"],
                          ["set", "--quota", "1", "/"], ["set", "--quota", "1G", "/file"], ["du", "/none"],
                          ["set", "--quota", "1G", "--trash", "off", "--copies", 9, "/"],
                          ["set", "--quota", "1", "--copies", 1, "/"],
                          ["trash", "restore", "/none"], ["versions", "/file", "--restore", 0],
                          ["versions", "/file", "--restore", 1]):
            with self.subTest(arguments=arguments):
                self.assertTrue(self.refused(*arguments))
        told = self.told("du", "/")
        self.assertEqual((told["quota_bytes"], told["quota_files"], told["trash_seconds"]), (0, 0, 86400))
        self.assertEqual(self.told("set", "/")["copies"], 2)


class Quotas(WithTrash):
    def setUp(self):
        self.start()
        self.folder = self.mnt / "folder"
        self.folder.mkdir()

    def test_of_bytes(self):
        self.said("set", "--quota", "4M", self.folder)
        write_synced(self.folder / "first", bytes(MIB))
        self.assertEqual(shutil.disk_usage(self.folder), (4 * MIB, MIB, 3 * MIB))
        self.assert_errno(errno.EDQUOT, write_synced, self.folder / "large", bytes(8 * MIB))
        self.assertLessEqual(self.sums(self.folder)[0], 4 * MIB)
        write_synced(self.mnt / "outside", bytes(8 * MIB))
        self.assert_errno(errno.EDQUOT, os.rename, self.mnt / "outside", self.folder / "moved")
        (self.folder / "large").unlink()
        write_synced(self.folder / "second", bytes(3 * MIB))
        self.assertIn("quota", self.refused("trash", "restore", self.folder / "large"))

    def test_a_deleted_file_that_is_open_keeps_to_it(self):
        self.said("set", "--quota", "4M", self.folder)
        other = self.system.mount().path / "folder"
        for deleter in (self.folder, other):
            with open(self.folder / "scratch", "wb", buffering=0) as scratch:
                scratch.write(bytes(MIB))
                (deleter / "scratch").unlink()
                for _ in range(3):
                    os.fsync(scratch.fileno())
                    scratch.write(bytes(MIB))
                self.assert_errno(errno.EDQUOT, scratch.write, b"more")
                self.assert_errno(errno.EDQUOT, scratch.truncate, 5 * MIB)
                self.assert_errno(errno.EDQUOT, os.posix_fallocate, scratch.fileno(), 0, 5 * MIB)
                self.assert_errno(errno.EDQUOT, write_synced, self.folder / "beside", bytes(MIB))
        write_synced(self.folder / "afterwards", bytes(4 * MIB))

    def test_an_open_file_that_is_moved_out_leaves_it(self):
        self.said("set", "--quota", "1M", self.folder)
        with open(self.folder / "log", "wb", buffering=0) as log:
            (self.folder / "log").rename(self.mnt / "log")
            for _ in range(2):
                self.assertEqual(log.write(bytes(MIB)), MIB)

    def is_over_quota(self, write, *arguments):
        """It may succeed only if the metaserver was too slow to tell the room."""
        begin = monotonic()
        try:
            write(*arguments)
        except OSError as error:
            self.assertEqual(error.errno, errno.EDQUOT, error)
            return True
        self.assertGreater(monotonic() - begin, ROOM_WAIT, "it was written beyond the quota")
        return False

    def test_an_idle_descriptor_goes_by_the_room_of_now(self):
        other = self.system.mount().path

        def are_refused_in(name):
            folder = self.mnt / name
            folder.mkdir()
            with open(folder / "older", "wb", buffering=0) as older:
                self.said("set", "--quota", "4M", folder)
                if not self.is_over_quota(os.pwrite, older.fileno(), b"far", 10 << 30):
                    return False
                with open(folder / "idle", "wb", buffering=0) as idle:
                    write_synced(other / name / "large", bytes(4 * MIB))
                    sleep(2)  # to be idle
                    return all(self.is_over_quota(file.write, b"more") for file in (older, idle))
        self.assertTrue(any(are_refused_in(f"try{number}") for number in range(5)), "the metaserver was never in time")

    def test_of_files(self):
        self.said("set", "--quota-files", 2, self.folder)
        (self.folder / "a").touch()
        (self.folder / "b").mkdir()
        self.assert_errno(errno.EDQUOT, (self.folder / "b" / "c").write_text, "")
        (self.folder / "a").unlink()
        (self.folder / "b" / "c").touch()
        self.assertIn("quota: off for files", self.said("set", "--quota-files", "off", self.folder))
        (self.folder / "d").touch()


class Space(WithTrash):
    def test_the_oldest_go_before_a_write_fails(self):
        self.start("--max-size", "64M")
        content = os.urandom(10 * MIB)
        for number in range(10):
            write_synced(self.mnt / str(number), content)
            (self.mnt / str(number)).unlink()
        kept = self.trashed("/")
        self.assertNotIn("/0", kept)
        self.assertEqual(kept, [f"/{number}" for number in range(10 - len(kept), 10)])
        eventually(lambda: shutil.disk_usage(self.mnt).used < 5 * MIB, "df counts the trash as free")
        self.assertIn("Space was short", self.said("status"))
        self.assertIn("trash", self.said("events"))

    def test_set_and_status_tell_of_a_trash_without_space(self):
        self.start("--max-size", "64M")
        self.assertNotIn("trash_warning", self.told("set", "--trash", "7d", self.mnt))
        self.assertNotIn("purged from the trash early", self.said("status"))
        for number in range(20):
            write_synced(self.mnt / f"small{number}", os.urandom(4096))
        write_synced(self.mnt / "large", os.urandom(shutil.disk_usage(self.mnt).total * 84 // 100))
        # The trash is purged below 3 MiB of free space.
        with open(self.mnt / "large", "ab", buffering=0) as file:
            while min(int(server.rpc.node.status()["free_bytes"]) for server in self.system.dataservers) > 2.5 * MIB:
                file.write(os.urandom(MIB // 4))
                os.fsync(file.fileno())
        eventually(lambda: "Files are purged from the trash early" in self.mend("status").stdout, "the status tells")
        self.assertIn("is almost out of space", self.said("set", "--trash", "7d", self.mnt))
        for number in range(20):
            (self.mnt / f"small{number}").unlink()
        (self.mnt / "large").unlink()
        eventually(lambda: "/large" not in self.trashed("/"), "the large file gives way")
        self.assertEqual(len(self.trashed("/")), 20)


@unittest.skipUnless(os.geteuid() == 0, "only root can be other users")
class Users(WithTrash):
    def test_users_have_their_own_files_and_no_settings(self):
        self.start(mount_options=["allow_other"], with_key=True)
        self.system.directory.chmod(0o755)
        shared, ann, bob = self.mnt / "shared", as_user(ANN), as_user(BOB)
        shared.mkdir()
        shared.chmod(0o1777)
        for who, name in ((ann, "ann"), (bob, "bob")):
            subprocess.run([*who, "sh", "-c", f"umask 077; echo {name} > {name}; rm {name}"], cwd=shared, check=True)

        self.assertEqual(self.trashed(shared, who=ann), ["/shared/ann"])
        self.refused("trash", "restore", shared / "bob", who=ann)
        self.refused("set", "--trash", "off", shared, who=ann)
        self.refused("set", "--quota", "1G", shared, who=ann)
        self.said("trash", "restore", shared / "ann", who=ann)
        self.assertEqual(((shared / "ann").read_text(), (shared / "ann").stat().st_uid), ("ann\n", ANN))
        self.assertEqual(self.told("trash", "empty", shared, who=ann)["files"], 0)
        self.assertEqual(self.trashed(shared), ["/shared/bob"])

    def test_a_mount_lets_no_user_change_settings_without_a_key_either(self):
        self.start(mount_options=["allow_other"])
        self.system.directory.chmod(0o755)
        self.said("set", "--quota", "1G", self.mnt)
        settings = self.told("set", self.mnt)
        for setting in ("--quota", "--quota-files", "--trash"):
            self.assertRegex(self.refused("set", setting, "off", self.mnt, who=as_user(ANN)),
                             "administrators|admits only root")
        self.assertEqual(self.told("set", self.mnt), settings)


class ReadOnly(WithTrash):
    def setUp(self):
        self.start()
        for text in ("first", "second"):
            (self.mnt / "new").write_text(text)
            (self.mnt / "new").rename(self.mnt / "notes")
        self.snapshot(self.mnt, "monday")

    def assert_changes_nothing(self, top):
        for words in (("versions", top / "notes", "--restore", "1"), ("trash", "restore", top), ("trash", "empty", top),
                      ("snapshot", "create", top, "tuesday"), ("snapshot", "delete", top, "monday"),
                      ("snapshot", "schedule", top, "--daily", "1"), ("set", "--trash", "off", top)):
            self.assertIn("read-only", self.refused(*words))
        self.assertEqual(self.trashed(top), ["/notes"])
        self.assertEqual((os.listdir(top / ".snap"), (top / "notes").read_text()), (["monday"], "second"))

    def test_a_read_only_mount_undoes_nothing(self):
        self.assert_changes_nothing(self.system.mount(["ro"]).path)

    @unittest.skipUnless(os.geteuid() == 0, "only root can remount")
    def test_remounts_and_bind_mounts_count(self):
        top = self.system.mount().path
        helper = [cluster.SHARED.parents[1] / "packaging/mount.mendfs", "mendfs", top]
        subprocess.run([*helper, "-o", "remount,ro"], check=True)
        self.assert_changes_nothing(top)
        subprocess.run([*helper, "-o", "remount,rw"], check=True)
        bound = self.system.directory / "bound"
        bound.mkdir()
        subprocess.run(["mount", "-o", "bind,ro", top, bound], check=True)
        try:
            self.assert_changes_nothing(bound)
            self.said("trash", "empty", top)
        finally:
            subprocess.run(["umount", bound], check=True)


if __name__ == "__main__":
    cluster.main()
