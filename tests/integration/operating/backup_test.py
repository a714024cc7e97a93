"""docs/operating/backup.md: its commands, taken from the page, and what it says of exports."""

import contextlib
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import subprocess
import threading
import unittest

import cluster
from cluster import BIN, Scenario, eventually
from processes import DEADLINE, LONG_DEADLINE, Server

PAGE = pathlib.Path(__file__).resolve().parents[3] / "docs" / "operating" / "backup.md"
# The tests below unpack as many blocks as this says.
BLOCKS_RUN = {"With restic": 3, "With rsync": 2, "Back up the metadata": 1, "Restore on a new disk": 1, "Checkpoints": 1,
              "Restore from the dataservers": 1, "Undo or accept a restore": 1, "If the metaserver does not start": 1,
              "Several metaservers": 2}
EXAMPLE_NAME = "20260131-120000"


def blocks_by_heading():
    parts = re.split(r"^#+ (.*)\n", PAGE.read_text(), flags=re.M)
    found = {heading: re.findall(r"(?:^    .*\n)+", text, re.M) for heading, text in zip(parts[1::2], parts[2::2])}
    return {heading: blocks for heading, blocks in found.items() if blocks}


def tree_of(folder):
    def described(path):
        status = path.lstat()
        if path.is_symlink():
            return os.readlink(path)
        marks = {name: os.getxattr(path, name) for name in os.listxattr(path)}
        content = (path.read_bytes(), status.st_nlink, status.st_mtime_ns) if path.is_file() else None
        return status.st_mode, status.st_uid, marks, content
    return {str(path.relative_to(folder)): described(path) for path in folder.rglob("*")}


def heed_modes(server):
    """From its next start on, also as root."""
    if os.geteuid() == 0:
        server.command[:0] = ["setpriv", "--bounding-set", "-dac_override,-dac_read_search"]


class WithPage(Scenario):
    def begin(self, **options):
        self.system = self.cluster(dataservers=2, **options)
        self.mnt = self.system.mnt
        self.backup = self.system.directory / "backup"
        self.backup.mkdir()
        self.export = self.backup / "metadata.export"
        self.places = {"/mnt": self.mnt, "/backup": self.backup, "/etc/mendfs": self.backup,
                       "/var/lib/mendfs/metastore": self.system.metaserver.store}
        lab = self.mnt / "lab"
        lab.mkdir(0o750)
        (lab / "paper.tex").write_bytes(b"paper" * 1000)
        os.setxattr(lab / "paper.tex", "user.state", b"draft")
        os.link(lab / "paper.tex", lab / "same paper")
        (lab / "latest").symlink_to("paper.tex")

    def environment(self):
        return {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}", "RESTIC_CACHE_DIR": str(self.backup / "cache"),
                "MENDFS_METASERVER": ",".join(str(server.port) for server in self.system.metaservers)}

    def attempt(self, commands):
        """With this cluster's places. There is no systemd here, and no user mendfs: the tests start the servers."""
        places = "|".join(map(re.escape, self.places))
        commands = re.sub(rf"(?<=[ =])(?:{places})", lambda found: str(self.places[found[0]]), commands)
        return subprocess.run(["sh", "-ec", "systemctl() { :; }; chown() { :; }\n" + commands], capture_output=True,
                              text=True, timeout=LONG_DEADLINE, env=self.environment(), cwd=self.system.directory)

    def type(self, commands):
        done = self.attempt(commands)
        self.assertEqual(done.returncode, 0, f"{commands}{done.stdout}{done.stderr}")
        return done.stdout

    def mend(self, *words, **options):
        return subprocess.run([BIN / "mend", *map(str, words)], capture_output=True, text=True, timeout=DEADLINE,
                              env=self.environment(), **options)

    def new_metaserver(self):
        """In another directory and at another address. It does not run yet."""
        port, store = self.system.ports.take(), self.system.directory / "elsewhere"
        self.places["/var/lib/mendfs/metastore"] = store
        server = Server("new", [BIN / "metaserver", port, "--dir", store], self.system.directory / "new.log",
                        self.system.directory, port, store)
        self.addCleanup(server.kill)
        return server


class FromDataservers(WithPage):
    def write_until(self, is_over, synced):
        with contextlib.suppress(OSError):  # the restore may not know the file that is open
            while not is_over.wait(0.002):
                name = f"file {len(synced)}"
                with open(self.mnt / name, "wb", buffering=0) as file:
                    file.write(name.encode())
                    os.fsync(file.fileno())
                synced.append(name)

    def test_all_metaservers_lose_their_directories_under_load(self):
        self.begin(metaservers=3)
        lab = tree_of(self.mnt / "lab")
        [restore] = blocks_by_heading()["Restore from the dataservers"]
        self.places["h1:2222"] = f"127.0.0.1:{self.system.dataserver(0).port}"
        eventually(lambda: "backup on 2 disks (0, 1)" in self.mend("status").stdout, "status names the copies")
        eventually(lambda: f"in {self.system.dataserver(1).store.resolve()}" in self.mend("status").stdout, "and folders")
        self.assertIn("has a filesystem", self.attempt(restore).stderr)
        is_over, synced = threading.Event(), []
        writer = threading.Thread(target=self.write_until, args=(is_over, synced), daemon=True)
        writer.start()
        self.addCleanup(is_over.set)
        eventually(lambda: len(synced) > 50, "files are written")
        # The simulation checks the 3 s. Here it is enough that a later name has reached a disk.
        promised, copies = list(synced), self.system.dataserver(1).store / "metadata"
        later = f"file {len(promised)}".encode()
        eventually(lambda: any(later in log.read_bytes() for log in copies.glob("*.log")), "the copy follows")
        self.assertEqual({file.stat().st_mode & 0o777 for file in copies.iterdir()}, {0o600})
        for server in self.system.metaservers:
            server.kill()
        is_over.set()
        for server in self.system.metaservers:
            server.wipe()
        new = self.new_metaserver()
        new.start()
        self.system.metaservers[:] = [new]
        self.assertIn("whose last change was at", self.type(restore))
        said = self.type("mend checkpoint accept --dry-run")
        self.assertIn("from the dataservers", said)
        self.assertNotIn("meta transfer", said)
        writer.join(LONG_DEADLINE)
        for mount in (self.system.mount().path, self.mnt):
            self.assertEqual(tree_of(mount / "lab"), lab)
            self.assertEqual([(mount / name).read_text() for name in promised], promised)

    def test_a_copy_that_cannot_be_written_is_replaced(self):
        self.begin()
        eventually(lambda: "backup on 2 disks" in self.mend("status").stdout, "there are copies")
        server = self.system.dataserver(0)
        server.kill()
        [log] = server.store.glob("metadata/*.log")
        log.chmod(0o444)
        heed_modes(server)
        server.start()
        eventually(lambda: not log.exists() and any(server.store.glob("metadata/*.export")), "it has a new one")

    def test_the_backups_are_listed_without_a_metaserver(self):
        self.begin()
        eventually(lambda: "backup on" in self.mend("status").stdout, "there is a copy")
        self.system.metaserver.kill()
        listing = ["checkpoint", "restore", "--copy", "list", "--from-dataservers", self.system.dataserver(0).port]
        done = self.mend(*listing)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertRegex(done.stdout, r"\Aname +last change +dataserver\n(\w{16}  [-0-9]+ [:0-9]+  \S+\n)+\Z")
        self.system.dataserver(1).kill()
        done = self.mend(*listing)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, f"may be incomplete.*:{self.system.dataserver(1).port}")

    def test_wrong_words_are_refused(self):
        self.begin()
        eventually(lambda: "backup on" in self.mend("status").stdout, "there is a copy")
        source = ["--from-dataservers", self.system.dataserver(0).port]
        for words in ([], ["name", *source], ["name", "--until", "2026-01-31 12:00:00"], [*source, "--until", "noon"]):
            self.assertEqual(self.mend("checkpoint", "restore", *words).returncode, 2, words)
        self.system.metaserver.kill()
        self.system.metaserver.wipe()
        self.system.metaserver.start()
        self.assertIn("is no dataserver", self.mend("checkpoint", "restore", source[0], self.system.metaserver.port).stderr)
        self.assertRegex(self.mend("checkpoint", "restore", *source, "--copy", "none").stderr, r"There are: \w{16} on ")
        self.assertIn("reaches back", self.mend("checkpoint", "restore", *source, "--until", "2001-01-31 12:00:00").stderr)


class Page(unittest.TestCase):
    def test_all_commands_are_run(self):
        self.assertEqual({heading: len(blocks) for heading, blocks in blocks_by_heading().items()}, BLOCKS_RUN)


class Files(WithPage):
    def go_there_and_back(self, back_up, restore):
        """What the second backup has said."""
        (self.mnt / "deleted").write_bytes(b"only in the first backup")
        self.type(back_up)
        (self.mnt / "deleted").unlink()
        (self.mnt / "lab" / "new").write_bytes(b"new")
        said = self.type(back_up)
        before = tree_of(self.mnt)
        shutil.rmtree(self.mnt / "lab")
        self.type(restore)
        self.assertEqual(tree_of(self.mnt), before)
        self.assertEqual(sorted(before), ["lab", "lab/latest", "lab/new", "lab/paper.tex", "lab/same paper"])
        return said

    def test_restic(self):
        self.begin()
        once, back_up, restore = blocks_by_heading()["With restic"]
        variables = once.splitlines(keepends=True)[0]
        self.type(once)
        self.assertRegex(self.go_there_and_back(variables + back_up, variables + restore), r"Files: +1 new, +0 changed")

    def test_rsync(self):
        self.begin()
        self.go_there_and_back(*blocks_by_heading()["With rsync"])


class Metadata(WithPage):
    def test_a_new_metaserver_starts_from_an_export_but_not_beside_a_leader(self):
        self.begin()
        for number in range(20):  # more than fits into one piece
            (self.mnt / f"marked {number}").touch()
            os.setxattr(self.mnt / f"marked {number}", "user.mark", os.urandom(20_000))
        secret = json.loads(self.mend("user", "add", "ann", "--home", "/", "--json").stdout)["access_key"]
        before = tree_of(self.mnt)
        [back_up], [restore] = (blocks_by_heading()[name] for name in ("Back up the metadata", "Restore on a new disk"))
        self.assertIn("is good", self.type(back_up))
        self.assertEqual(self.export.stat().st_mode & 0o7777, 0o600)
        (self.mnt / "later").write_bytes(b"later")

        new = self.new_metaserver()
        self.type(restore)
        self.system.dataserver(1).kill()  # the word of one is enough
        new.start(wait=False)
        self.assertEqual(new.wait(), 1)
        self.system.dataserver(1).start()
        self.assertIn(f"127.0.0.1:{self.system.metaserver.port} leads", new.last_words())
        (self.mnt / "later").write_bytes(b"the leader goes on")
        self.system.metaserver.kill()
        new.start(wait=False)
        self.assertEqual(new.wait(), 2)
        self.assertIn("was refused", new.last_words())

        self.system.metaserver.wipe()
        self.type(restore)
        new.start()
        self.system.metaservers[0] = new
        self.assertEqual(os.listdir(new.store / "checkpoints"), ["metadata.export"])
        self.assertIn(secret, self.mend("user", "list", "--json").stdout)
        eventually(lambda: "later" not in os.listdir(self.mnt), "the mount has found the new metaserver")
        restored = tree_of(self.system.mount().path)
        self.assertEqual(restored, before)
        (self.mnt / "new").write_bytes(b"new")
        self.assertEqual((self.system.mounts[1].path / "new").read_bytes(), b"new")

    def test_a_mount_goes_on_after_a_restore_although_there_were_elections_since_the_export(self):
        self.begin(metaservers=3)
        [back_up], [restore] = (blocks_by_heading()[name] for name in ("Back up the metadata", "Restore on a new disk"))
        eventually(lambda: self.attempt(back_up).returncode == 0, "no election cuts the export short")
        for _ in range(4):
            other = next(server for server in self.system.metaservers if server is not self.system.leader())
            eventually(lambda: self.mend("meta", "transfer", other.port).returncode == 0, "another one leads")
            os.utime(self.mnt / "lab")  # the mount hears of the epoch, and no file is made in it
        for server in self.system.metaservers:
            server.kill()
        new = self.new_metaserver()
        self.type(restore)
        new.start()
        user = self.user(self.system, f"os.mkdir({str(self.mnt / 'after')!r})")
        self.assertEqual(user.wait(), 0)
        self.assertEqual((self.mnt / "lab" / "paper.tex").read_bytes(), b"paper" * 1000)

    def test_an_export_is_of_the_moment_at_which_it_began(self):
        self.begin()
        meta = self.system.metaserver.rpc
        begun = meta.checkpoint.export()
        (self.mnt / "lab").rename(self.mnt / "moved")
        content, piece = b"", {"is_last": False}
        while not piece["is_last"]:
            piece = meta.checkpoint.read(begun, len(content))
            content += piece["bytes"].data
        (self.system.metaserver.store / "checkpoints").mkdir()
        (self.system.metaserver.store / "checkpoints" / "by-hand").write_bytes(content)
        self.type("mend checkpoint restore by-hand")
        self.assertEqual(os.listdir(self.system.mount().path), ["lab"])

    def test_outdated_metadata_does_not_replace_an_export(self):
        self.begin()
        metaserver = self.system.metaserver
        metaserver.kill()
        shutil.copytree(metaserver.store, self.backup / "old")
        metaserver.start()
        (self.mnt / "later").write_bytes(b"later")
        self.type("mend checkpoint export /backup/metadata.export")
        good = self.export.read_bytes()
        metaserver.kill()
        metaserver.wipe()
        (self.backup / "old").rename(metaserver.store)
        metaserver.start()
        eventually(lambda: self.system.status()["read_only"], "it knows that it is outdated")
        self.assertIn("metadata older than data", self.mend("checkpoint", "export", self.export).stderr)
        self.assertEqual(self.export.read_bytes(), good)

    def test_damaged_and_foreign_files_are_refused(self):
        self.begin()
        written = json.loads(self.mend("checkpoint", "export", self.export, "--json").stdout)
        good = self.export.read_bytes()
        self.assertEqual((written["bytes"], written["inodes"], written["checksum"]), (len(good), 4, good[-32:].hex()))
        other = self.cluster(dataservers=2).metaserver
        (other.store / "checkpoints").mkdir()
        shutil.copy(self.export, other.store / "checkpoints" / "foreign")
        self.assertIn("is of the filesystem", self.mend("checkpoint", "restore", "foreign", "--metaserver", other.port).stderr)
        self.assertEqual(os.listdir(other.store / "checkpoints"), ["foreign"])

        self.system.mounts[0].unmount()
        metaserver = self.system.metaserver
        metaserver.kill()
        self.assertEqual(json.loads(self.mend("checkpoint", "verify", self.export, "--json").stdout), written)
        (metaserver.store / "checkpoints").mkdir()
        bad = metaserver.store / "checkpoints" / "bad"
        (metaserver.store / "restore").write_text("bad\n")
        for content, why in ((good[:200] + bytes([good[200] ^ 1]) + good[201:], "it is damaged"),
                             (good[:-40], "it is cut off"), (PAGE.read_bytes(), "it is no export")):
            bad.write_bytes(content)
            done = self.mend("checkpoint", "verify", bad, "--json")
            self.assertEqual((done.returncode, json.loads(done.stdout)["is_good"]), (1, False))
            self.assertIn(why, done.stderr)
            metaserver.start(wait=False)
            self.assertEqual(metaserver.wait(), 1)
            self.assertIn(why, metaserver.last_words(1))
            self.assertEqual(os.listdir(bad.parent), ["bad"])
        self.assertEqual(self.mend("checkpoint", "verify", self.backup / "missing").returncode, 1)
        (metaserver.store / "restore").unlink()
        metaserver.start()
        self.assertEqual((self.system.mount().path / "lab" / "paper.tex").read_bytes(), b"paper" * 1000)

    def test_an_export_that_fails_leaves_the_older_file_and_nothing_else(self):
        def with_little_room():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (100, 100))

        self.begin()
        (self.mnt / "exports").mkdir()
        for folder in (self.backup, self.mnt / "exports"):  # a mount has no files without a name
            (folder / "file").write_bytes(b"older")
            done = self.mend("checkpoint", "export", folder / "file", preexec_fn=with_little_room)
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertIn("cannot write", done.stderr)
            self.assertEqual((os.listdir(folder), (folder / "file").read_bytes()), (["file"], b"older"))
            self.type(f"mend checkpoint export '{folder}/file'; mend checkpoint verify '{folder}/file'")
            self.assertEqual((os.listdir(folder), (folder / "file").stat().st_mode & 0o777), (["file"], 0o600))
        self.assertIn("no ordinary file", self.mend("checkpoint", "export", self.backup).stderr)
        self.system.metaserver.kill()
        self.assertEqual(self.mend("checkpoint", "export", self.export).returncode, 2)
        self.assertEqual(os.listdir(self.backup), ["file"])


class PageOnCheckpoints(WithPage):
    def make_checkpoint(self, command="mend checkpoint create"):
        self.places[EXAMPLE_NAME] = self.type(command).strip()
        (self.mnt / "later").touch()

    def test_one_metaserver(self):
        self.begin()
        [commands], [by_hand] = (blocks_by_heading()[name] for name in ("Checkpoints", "If the metaserver does not start"))
        create, restore = commands.splitlines()
        self.make_checkpoint(create)
        self.type(restore)
        eventually(lambda: os.listdir(self.mnt) == ["lab"], "the command has restored it")
        [accept] = blocks_by_heading()["Undo or accept a restore"]
        self.assertIn("the restore is accepted", self.type("exec < /dev/null\n" + accept))
        (self.mnt / "later").touch()
        self.system.metaserver.kill()
        self.type(by_hand)
        self.system.metaserver.start()
        eventually(lambda: os.listdir(self.mnt) == ["lab"], "the start has restored it")

    def test_what_the_operator_writes_needs_only_to_be_readable(self):
        self.begin()
        metaserver = self.system.metaserver
        export, wish = metaserver.store / "checkpoints" / "export", metaserver.store / "restore"
        export.parent.mkdir()
        self.type(f"mend checkpoint export '{export}'")
        (self.mnt / "later").touch()
        metaserver.kill()
        heed_modes(metaserver)
        wish.write_text("export\n")
        for path, mode in ((wish, 0o444), (export.parent, 0o700), (export, 0o444)):
            path.chmod(0)
            metaserver.start(wait=False)
            self.assertNotEqual(metaserver.wait(), 0)
            self.assertIn("chown -R", metaserver.last_words(1))
            path.chmod(mode)
        metaserver.start()
        eventually(lambda: os.listdir(self.mnt) == ["lab"], "the start has restored it")

    def test_several_metaservers(self):
        self.begin(metaservers=3)
        alone, together = blocks_by_heading()["Several metaservers"]
        self.make_checkpoint()
        leader = self.system.holder_of(self.places[EXAMPLE_NAME])
        others = [server for server in self.system.metaservers if server is not leader]
        self.places.update({f"m{number}:1111": f"127.0.0.1:{server.port}" for number, server in enumerate(others, 1)})
        *removals, restore = alone.splitlines()
        for line in removals:
            self.system.change_group(leader, lambda line=line: self.attempt(line))
        self.type(restore)
        for server in others:
            server.kill()
            server.wipe()
            server.command = [str(word) for word in (BIN / "metaserver", server.port, "--join", "--dir", server.store)]
            server.start(wait=False)
            eventually(server.rpc.meta.members, "it waits to be added")
        for line in together.splitlines():
            self.system.change_group(leader, lambda line=line: self.attempt(line))
        self.assertEqual(len(leader.rpc.meta.members()["members"]), 3)
        eventually(lambda: os.listdir(self.mnt) == ["lab"], "it is restored")


if __name__ == "__main__":
    cluster.main()
