"""The tools say no when they must: of one file, of the whole filesystem, and of what is lost."""

import contextlib
import errno
import json
import os
import shutil
import signal
import subprocess
import threading
import urllib.request
import xmlrpc.server

import cluster
from cluster import BIN, Scenario, eventually
from full_disk_test import ON_SMALL_DISK
from installed_settings import BLOCK_SIZE, COPIES
from processes import DEADLINE

MIB = 1 << 20
TEN_BLOCKS = 10 * BLOCK_SIZE


class WithMend(Scenario):
    def command(self, *arguments):
        return [str(word) for word in (BIN / "mend", "--metaserver", self.system.metaserver.port, *arguments)]

    def mend(self, *arguments):
        """Its exit code, output and complaint."""
        done = subprocess.run(self.command(*arguments), capture_output=True, text=True, timeout=DEADLINE)
        return done.returncode, done.stdout, done.stderr

    def write(self, name, content):
        with open(self.system.mnt / name, "wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())

    def damage(self, path, block, copy):
        self.system.settle_writes()
        slot = self.system.holders(path, block)[copy]
        self.system.dataserver(slot).rpc.block.corrupt(str(self.system.locate(path)["data_number"]), str(block), "flip")
        return slot

    def damage_all_copies(self, path, block):
        for copy in range(len(self.system.holders(path, block))):
            self.damage(path, block, copy)

    def verdict(self):
        code, output, _ = self.mend("status")
        return code, output.split("\n")[0]

    def wait_for(self, code, headline):
        try:
            eventually(lambda: self.verdict() == (code, headline), f"the verdict is: {headline}")
        except AssertionError as late:
            self.fail(f"{late}; `mend status` says: {self.mend('status')}")

    def metrics(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.system.metaserver.port}/metrics", timeout=DEADLINE) as page:
            return page.read().decode().splitlines()

    def damaged(self, *options):
        code, output, complaint = self.mend("damaged", "--json", *options)
        files = {file["path"]: file["reason"] for file in map(json.loads, output.splitlines())}
        self.assertEqual(code, 1 if files else 0, complaint)
        return files


class OneFile(WithMend):
    def setUp(self):
        self.system = self.cluster()

    @cluster.original_layout
    def test_every_block_of_a_large_file_is_verified(self):
        self.write("file", os.urandom(16 * MIB))
        self.assertEqual(self.mend("verify", "/file"), (0, "/file: all 65536 copies are good\n", ""))
        slots = {block: self.damage("/file", block, 1) for block in (0, 4097, 32767)}
        code, output, _ = self.mend("verify", "/file")
        self.assertEqual((code, len(output.splitlines())), (1, 3), output)
        for block, slot in slots.items():
            self.assertRegex(output, f"block {block}: good on dataserver \\d, damaged on dataserver {slot}\n")
        self.assertEqual(json.loads(self.mend("info", "/file", "--json")[1])["copies_wrong"], 3)
        self.assertEqual(self.mend("heal", "/file"), (0, "/file: 3 copies repaired\n", ""))

    def test_the_holes_of_a_huge_file_cost_nothing(self):
        size = 200 << 30
        with open(self.system.mnt / "image", "wb") as file:
            for offset in (0, 1 << 30, size - 4096):
                os.pwrite(file.fileno(), b"x" * 4096, offset)
            os.fsync(file.fileno())
        self.assertEqual(self.mend("verify", "/image"), (0, f"/image: all {3 * COPIES} copies are good\n", ""))
        self.damage("/image", size // BLOCK_SIZE - 1, 0)
        self.assertEqual(self.mend("heal", "/image"), (0, "/image: 1 copy repaired\n", ""))

    def test_no_answer_is_no_good_answer(self):
        self.write("file", bytes(5000))
        for server in self.system.dataservers:
            server.kill()
        for command in ("verify", "heal", "info"):
            with self.subTest(command=command):
                code, output, complaint = self.mend(command, "/file")
                self.assertEqual(code, 1, output)
                self.assertNotIn("good", output)
                self.assertIn("do not answer", complaint)

    @cluster.original_layout
    def test_verify_waits_for_a_slow_server(self):
        self.write("file", b"x" * 5000)
        slow = self.system.dataserver(1)
        slow.signal(signal.SIGSTOP)
        with subprocess.Popen(self.command("verify", "/file"), stdout=subprocess.PIPE, text=True) as verify:
            # Longer than the metaserver waits for it.
            eventually(lambda: self.system.status()["slots"][1]["state"] == "down", "it is missed")
            eventually(lambda: self.system.status()["slots"][1]["since_ms"] > 1000, "it is still missed")
            slow.signal(signal.SIGCONT)
            self.assertEqual(verify.communicate(timeout=DEADLINE)[0], "/file: all 20 copies are good\n")

    def test_a_file_whose_reads_are_refused_is_not_called_good(self):
        names = ("cut", "deleted", "whole")
        for name in names:
            self.write(name, os.urandom(5000))
        metaserver = self.system.metaserver
        metaserver.kill()
        shutil.copytree(metaserver.store, self.system.directory / "old")
        metaserver.start()
        os.truncate(self.system.mnt / "cut", 4000)
        (self.system.mnt / "deleted").unlink()
        self.system.empty_trash()
        self.assertEqual(self.mend("verify", "/cut")[0], 0)
        eventually(lambda: all(len(server.rpc.file.list()) == 2 for server in self.system.dataservers), "all have heard")
        self.system.mounts[0].unmount()
        metaserver.kill()
        metaserver.wipe()
        (self.system.directory / "old").rename(metaserver.store)
        metaserver.start(wait=False)
        eventually(lambda: self.mend("verify", "/whole")[0] == 0, "the old metadata is served")
        for name in names[:2]:
            code, output, complaint = self.mend("verify", f"/{name}")
            self.assertEqual((code, output), (1, ""))
            self.assertIn("that the metadata lacks", complaint)

    def read_until_mended(self, name, count):
        """A mount drops the checks for a server that is silent for some seconds. Only another read makes up for them:
        that of a new mount, which has nothing in its caches."""
        def read_and_wait(deadline):
            with open(self.system.mount().path / name, "rb", buffering=0) as file:
                while file.read(4 * MIB):
                    pass
            eventually(lambda: sum(int(server.rpc.node.status()["blocks_mended"]) for server in self.system.dataservers)
                       == count, "all damaged copies are mended", deadline)
        with contextlib.suppress(AssertionError):
            return read_and_wait(DEADLINE / 2)
        return read_and_wait(DEADLINE)

    @cluster.original_layout
    def test_a_read_checks_the_other_copies_of_large_blocks(self):
        for size, block_size in (("64K", 64 << 10), ("1M", MIB)):
            (self.system.mnt / size).mkdir()
            self.assertEqual(self.mend("set", "--copies", 3, "--block-size", size, f"/{size}")[0], 0)
            name = f"{size}/file"
            self.write(name, os.urandom(MIB) * 48)
            for number in range(16):
                self.damage(f"/{name}", number * 3 * MIB // block_size, number % 3)
            self.read_until_mended(name, 16 if size == "64K" else 32)

    def test_a_locked_file_is_listed_under_its_present_name(self):
        user = self.user(self.system, f"""
import fcntl, os
os.chdir({str(self.system.mnt)!r})
file = open("first", "w")
fcntl.lockf(file, fcntl.LOCK_EX)
os.rename("first", "second")
say("locked")
sys.stdin.readline()
""")
        eventually(lambda: user.said() == ["locked"], "it has its lock")
        self.assertRegex(self.mend("locks")[1], "^/second  held exclusive")


class Losses(WithMend):
    def checks(self):
        """How often the dataservers were asked how their blocks are."""
        return sum(int(server.rpc.system.calls().get("node.check", {"count": 0})["count"])
                   for server in self.system.dataservers)

    def wipe_all(self):
        for server in self.system.dataservers:
            server.kill()
        for server in self.system.dataservers:
            server.wipe()
        self.system.restart_servers()
        # They find that out group by group, and declare-lost gives up only those of which it is known.
        eventually(lambda: all(held["no_source"] for held in self.system.status()["lists"]), "nobody has the blocks")

    def test_a_file_without_a_good_copy_is_listed_until_it_is_deleted_or_written_anew(self):
        self.system = self.cluster(options=["noauto_cache"])
        for name in ("deleted", "rewritten", "whole"):
            self.write(name, os.urandom(TEN_BLOCKS - 100))
        self.wait_for(0, "All is well")
        self.assertIn("mendfs_metaserver_all_is_well 1", self.metrics())
        for name in ("deleted", "rewritten"):
            self.damage_all_copies(f"/{name}", 4)
        self.assert_errno(errno.EIO, (self.system.mnt / "deleted").read_bytes)
        self.wait_for(1, "1 file cannot be read")
        self.assertEqual(self.mend("scrub", "--wait")[0], 1)
        self.wait_for(1, "2 files cannot be read")
        self.assertEqual(self.damaged(), {"/deleted": "damaged", "/rewritten": "damaged"})
        self.assertLessEqual({"mendfs_metaserver_all_is_well 0", "mendfs_metaserver_unreadable_files 2"},
                             set(self.metrics()))
        self.system.metaserver.restart()
        self.wait_for(1, "2 files cannot be read")
        (self.system.mnt / "deleted").unlink()
        self.assertEqual(self.damaged(), {"/rewritten": "damaged"})
        self.write("rewritten", os.urandom(TEN_BLOCKS - 100))
        self.assertEqual(self.damaged(), {})
        self.wait_for(0, "All is well")

    def test_damage_is_remembered_while_its_file_is_in_the_trash(self):
        self.system = self.cluster(dataservers=2)
        for name in ("file", "whole"):
            self.write(name, os.urandom(TEN_BLOCKS - 100))
        self.damage_all_copies("/file", 4)
        for name in ("file", "whole"):
            (self.system.mnt / name).unlink()
        self.assertEqual(self.mend("scrub", "--wait")[0], 1)
        self.wait_for(0, "All is well")
        self.assertEqual(self.mend("trash", "restore", "/file")[0], 0)
        self.assertFalse(self.system.metaserver.rpc.ring.health(0)["verdict"]["is_well"])
        self.assertEqual(self.verdict(), (1, "1 file cannot be read"))
        self.assertEqual((self.damaged(), self.damaged("--trash")), ({"/file": "damaged"}, {}))
        (self.system.mnt / "file").unlink()
        self.wait_for(0, "All is well")
        self.assertIn("1 file in the trash cannot be read", self.mend("status")[1])
        self.assertEqual((self.damaged(), self.damaged("--trash")), ({}, {"/file": "damaged"}))
        self.assertIn(" /file in the trash: block 4 ", self.mend("events")[1])
        self.assertEqual(self.mend("trash", "empty", "/file")[0], 0)
        eventually(lambda: "cannot be read" not in self.mend("status")[1], "it is gone for good")

    def test_a_lost_file_from_the_trash_is_not_well(self):
        self.system = self.cluster(dataservers=2)
        self.write("file", os.urandom(TEN_BLOCKS - 100))
        (self.system.mnt / "file").unlink()
        self.wipe_all()
        eventually(lambda: self.mend("declare-lost", "--yes")[0] == 0, "the blocks are given up")
        eventually(self.system.is_whole, "the servers go on")
        self.wait_for(0, "All is well")
        self.assertEqual(self.mend("trash", "restore", "/file")[0], 0)
        self.assertEqual(self.verdict(), (1, "1 file cannot be read"))

    def test_a_block_that_was_written_anew_can_be_damaged_again(self):
        self.system = self.cluster(dataservers=2)
        self.write("file", os.urandom(TEN_BLOCKS))
        for _ in range(2):
            self.damage_all_copies("/file", 4)
            self.assertEqual(self.mend("scrub", "--wait")[0], 1)
            self.assertEqual(self.verdict(), (1, "1 file cannot be read"))
            with open(self.system.mnt / "file", "r+b", buffering=0) as file:
                file.write(os.urandom(TEN_BLOCKS))
                os.fsync(file.fileno())
            self.wait_for(0, "All is well")

    def test_a_block_without_a_good_copy_is_told_beside_one_that_was_mended(self):
        self.system = self.cluster(dataservers=2)
        self.write("file", os.urandom(TEN_BLOCKS))
        for block, copy in ((2, 0), (4, 0), (4, 1), (6, 1)):
            self.damage("/file", block, copy)
        self.assertEqual(self.mend("scrub", "--wait")[0], 1)
        self.assertEqual(self.damaged(), {"/file": "damaged"})

    def test_waiting_for_a_scrub_that_never_ran_is_no_success(self):
        self.system = self.cluster(dataservers=2)
        self.assertEqual(self.mend("scrub", "--status", "--wait")[0], 1)
        eventually(lambda: self.mend("scrub", "--wait")[0] == 0, "the new servers are ready, and have scrubbed")
        self.assertEqual(self.mend("scrub", "--status", "--wait")[0], 0)

    def test_a_scrub_does_not_speak_for_blocks_that_a_server_lacks(self):
        self.system = self.cluster(dataservers=2)
        self.write("file", os.urandom(TEN_BLOCKS - 100))
        self.wipe_all()
        code, output, _ = self.mend("scrub", "--wait")
        self.assertEqual((code, output.count("not all was checked: it is still catching up")), (1, 2), output)

    def test_new_damage_is_not_well_before_its_files_are_counted(self):
        self.system = self.cluster(options=["noauto_cache"])
        self.write("file", os.urandom(TEN_BLOCKS - 100))
        self.wait_for(0, "All is well")

        def is_well_without_waiting():
            return self.system.metaserver.rpc.ring.health(0)["verdict"]["is_well"]
        eventually(is_well_without_waiting, "an unfinished count without suspects is well")
        self.wait_for(0, "All is well")  # no count runs any more
        self.damage_all_copies("/file", 4)
        self.assertEqual(self.mend("scrub", "--wait")[0], 1)
        self.assertFalse(is_well_without_waiting())

    def test_damage_counts_before_the_metaserver_knows_the_new_size(self):
        self.system = self.cluster()
        self.write("file", os.urandom(TEN_BLOCKS))
        located = self.system.locate("/file")
        primary = self.system.dataserver(self.system.holders("/file", 10)[0])
        primary.rpc.block.put(str(located["data_number"]), "10", os.urandom(BLOCK_SIZE), located)
        self.damage_all_copies("/file", 10)
        self.assertEqual(self.mend("scrub", "--wait")[0], 1)
        self.assertEqual(self.damaged(), {"/file": "damaged"})
        self.wait_for(1, "1 file cannot be read")
        os.truncate(self.system.mnt / "file", BLOCK_SIZE)
        self.wait_for(0, "All is well")

    def test_lost_blocks_are_given_up_and_told_in_files(self):
        self.system = self.cluster(dataservers=2)
        (self.system.mnt / "folder").mkdir()
        names = [f"folder/{number}" for number in range(700)]  # more than a page
        for name in names:
            (self.system.mnt / name).write_bytes(b"x")
        self.write("rewritten", bytes(5000))
        self.write("empty", b"")
        self.assertEqual(self.mend("declare-lost", "--yes")[0], 1, "nothing is lost")
        self.wipe_all()
        self.wait_for(1, "701 files cannot be read")
        self.assertEqual(self.mend("declare-lost")[0], 1)
        self.assertEqual(self.system.status()["lost_ranges"], [])
        self.assertEqual(self.mend("declare-lost", "--yes")[0], 0)
        eventually(self.system.is_whole, "the servers go on")
        self.assertEqual(self.damaged(), {f"/{name}": "lost" for name in [*names, "rewritten"]})
        self.assertEqual(self.mend("verify", "/rewritten")[0], 1)
        self.write("rewritten", b"y" * 5001)
        self.assertEqual((self.system.mnt / "rewritten").read_bytes(), b"y" * 5001)
        self.wait_for(1, "700 files cannot be read")
        for name in names:
            (self.system.mnt / name).unlink()
        self.wait_for(0, "All is well")

    def test_a_block_that_a_rebuild_cannot_copy_is_told_before_anybody_reads_it(self):
        self.system = self.cluster(dataservers=4, options=["noauto_cache"])
        content = os.urandom(TEN_BLOCKS - 100)
        self.write("file", content)
        good = self.system.holders("/file", 4)[0]
        for copy in range(1, COPIES):
            self.damage("/file", 4, copy)
        self.system.dataserver(good).kill()
        self.assertEqual(self.mend("server", "drain", good, "--wait")[0], 1, "its disk may keep secrets")
        self.wait_for(1, "1 file cannot be read")
        self.assertEqual(list(self.damaged()), ["/file"])
        self.system.dataserver(good).start(wait=False)
        self.wait_for(0, "All is well")
        self.assertEqual((self.system.mnt / "file").read_bytes(), content)

    def test_blocks_that_no_read_would_get_are_not_called_good(self):
        self.system = self.cluster(dataservers=2, options=["noauto_cache"])
        content = os.urandom(TEN_BLOCKS - 100)
        self.write("file", content)
        for directory in ("wrong", "right"):
            for server in self.system.dataservers:
                server.kill()
                if directory == "wrong":
                    server.store.rename(f"{server.store}.right")
                else:
                    server.wipe()
                    server.store.with_name(f"{server.store.name}.right").rename(server.store)
            self.system.restart_servers()
            eventually(lambda: all(held["no_source"] for held in self.system.status()["lists"]), "nobody is complete")
            eventually(lambda: self.mend("verify", "/file")[0] == 1, "verify says no")
            self.assertIn("Delete none yet", self.mend("status")[1])
            eventually(lambda: self.mend("declare-lost", "--yes")[0] == 0, "what is there is accepted")
            eventually(self.system.is_whole, "the servers go on")
            self.write(f"in the {directory} directories", content)  # only a write makes the others out of date
        self.assertEqual((self.system.mnt / "file").read_bytes(), content)

    def test_a_file_that_was_rewritten_after_a_loss_is_lost_by_the_next_one(self):
        self.system = self.cluster(dataservers=2)
        for content in (b"first", b"second"):
            self.write("file", content)
            self.wipe_all()
            eventually(lambda: self.mend("declare-lost", "--yes")[0] == 0, "the blocks are given up")
            eventually(self.system.is_whole, "the servers go on")
            self.assertFalse(self.system.metaserver.rpc.ring.health(0)["verdict"]["is_well"])
            self.wait_for(1, "1 file cannot be read")
            self.assertEqual(self.damaged(), {"/file": "lost"})
            self.write("file", b"anew")
            self.system.empty_trash()  # which has the lost version
            self.wait_for(0, "All is well")
            checks = self.checks()
            self.assertGreater(checks, 0)
            self.wait_for(0, "All is well")
            self.assertEqual(self.checks(), checks, "a loss that harms no file is no reason to walk")

    @cluster.original_layout
    def test_a_simulated_loss_is_the_real_one(self):
        self.system = self.cluster(dataservers=4)
        (self.system.mnt / "unused").mkdir()
        self.assertEqual(self.mend("set", "--copies", 3, "/unused")[0], 0)
        for number in range(10):
            self.write(f"large{number}", bytes(64 << 10))
            self.write(f"small{number}", b"x")
        self.wait_for(0, "All is well")
        self.assertRegex(self.mend("simulate", "loss", 0)[1], r"^20 files with copies 2, write-min 2: 0 lost, [^\n]*\n$")
        lost = sum(kind["files_lost"] for kind in json.loads(self.mend("simulate", "loss", 0, 1, "--json")[1]))
        self.assertIn(lost, range(10, 20))
        self.system.dataserver(0).kill()
        self.wait_for(1, "Dataserver 0 does not answer")
        self.system.dataserver(1).kill()
        self.wait_for(1, f"{lost} files cannot be read")
        self.assertEqual(list(self.damaged().values()), ["away"] * lost)
        self.system.restart_servers()
        self.wait_for(0, "All is well")

    @cluster.original_layout
    def test_a_full_disk_is_not_well(self):
        probe = subprocess.run([*ON_SMALL_DISK, "1m", "/tmp", "true"], capture_output=True, text=True)
        if probe.returncode != 0:
            self.skipTest(f"no filesystem can be mounted here: {probe.stderr.strip()}")
        self.system = self.cluster(start=False)
        # New files avoid a disk that is small or full. So all are of one size, and the file is made first.
        for server in self.system.dataservers:
            server.command = [*ON_SMALL_DISK, "125m", str(server.store), *server.command]
        server = self.system.dataserver(1)
        self.system.restart_servers()
        self.system.mount()
        self.wait_for(0, "All is well")
        self.write("file", b"")
        ballast = f"/proc/{server.pid}/root{server.store}/ballast"
        with open(ballast, "wb") as file:
            os.posix_fallocate(file.fileno(), 0, int(server.rpc.node.status()["free_bytes"]))
        self.wait_for(1, "The disk of dataserver 1 is full")
        # A store that has looked at its disk before the ballast came looks again after 4 MiB at the latest.
        self.assert_errno(errno.ENOSPC, self.write, "file", b"x" * 12 * MIB)
        os.unlink(ballast)
        self.wait_for(0, "All is well")


class Events(WithMend):
    def named(self):
        """Whom the events blame, by block."""
        lines = [line.split(" ", 2)[2].split(": block ") for line in self.mend("events")[1].splitlines()]
        return {int(rest.split()[0]): name for name, rest in lines}

    def test_an_event_names_who_has_the_block(self):
        self.system = self.cluster(dataservers=2)
        (self.system.mnt / "lab").mkdir()
        for name in ("data", "gone", "anew"):
            self.write(f"lab/{name}", os.urandom(16 * BLOCK_SIZE))
        self.assertEqual(self.mend("snapshot", "create", "/lab", "monday")[0], 0)
        eventually((self.system.mnt / "lab/.snap/monday").exists, "the snapshot is shown")
        with open(self.system.mnt / "lab/data", "r+b", buffering=0) as file:
            file.write(os.urandom(8 * BLOCK_SIZE))
            os.fsync(file.fileno())
        (self.system.mnt / "lab/gone").unlink()
        self.write("lab/anew", b"other bytes")
        self.system.empty_trash()
        for name, block in (("data", 1), ("data", 12), ("gone", 5), ("anew", 0)):
            located = self.system.locate(f"/lab/.snap/monday/{name}")
            number = (located["layers"] or [located])[-1]["data_number"]
            self.system.settle_writes()
            for server in self.system.dataservers:
                server.rpc.block.corrupt(str(number), str(block), "flip")
        self.assertEqual(self.mend("scrub", "--wait")[0], 1)
        self.assertEqual(self.named(), {1: "/lab/.snap/monday/data", 12: "/lab/data", 5: "/lab/.snap/monday/gone",
                                        0: "/lab/.snap/monday/anew"})
        (self.system.mnt / "lab/anew").rename(self.system.mnt / "lab/moved")
        self.assertEqual(self.mend("snapshot", "delete", "/lab", "monday")[0], 0)
        eventually(lambda: self.named()[0] == "an earlier state of /lab/moved", "no snapshot has it any more")


class ScriptedServer(xmlrpc.server.SimpleXMLRPCServer):
    """A metaserver and its one dataserver, which answer as the test says."""

    class Handler(xmlrpc.server.SimpleXMLRPCRequestHandler):
        def do_POST(self):
            if self.path == "/keys" and self.server.hides_keys:
                self.close_connection = True
            else:
                super().do_POST()

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler, logRequests=False)
        self.port = self.server_address[1]
        self.hides_keys = False
        self.slot = {"slot": 0, "address": f"127.0.0.1:{self.port}", "state": "up", "leaving": True}
        self.status = {"cluster": "1" * 32, "slots": [self.slot]}
        self.answer("meta.members", {"leads": True, "epoch": 1, "level": 19, "members": []})
        self.answer("ring.status", self.status)

    def answer(self, method, *answers):
        """One after the other, and then the last one again."""
        left = list(answers)
        self.register_function(lambda *_: left.pop(0) if len(left) > 1 else left[0], method)


class ScriptedAnswers(Scenario):
    def setUp(self):
        self.server = self.enterContext(ScriptedServer())
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.addCleanup(self.server.shutdown)

    def mend(self, *arguments, stdout=subprocess.PIPE):
        done = subprocess.run([BIN / "mend", "--metaserver", str(self.server.port), *arguments], stdout=stdout,
                              stderr=subprocess.PIPE, text=True, timeout=DEADLINE)
        return done.returncode, done.stderr

    def test_a_scrub_that_was_under_way_is_followed_by_a_whole_one(self):
        state = {"running": True, "passes": 0}

        def start():
            state.update(running=True, is_hurried=True)
            return dict(state)

        def status():
            if state.pop("is_hurried", False):
                # Only the second pass reads the block that was damaged behind the first one.
                state.update(running=False, blocks_bad=state["passes"], passes=state["passes"] + 1)
            return dict(state)
        self.server.register_function(start, "scrub.start")
        self.server.register_function(status, "scrub.status")
        code, complaint = self.mend("scrub", "--wait")
        self.assertEqual(code, 1)
        self.assertIn("1 block could not be repaired", complaint)

    def test_a_drain_is_not_done_because_nobody_reads_its_progress(self):
        self.server.answer("ring.drain_server", True)
        stays = {**self.server.status, "slots": [{**self.server.slot, "leaving": False}]}
        self.server.answer("ring.status", self.server.status, self.server.status, stays)
        with open("/dev/full", "w") as full:
            self.assertEqual(self.mend("server", "drain", "0", "--wait", stdout=full),
                             (1, "mend: dataserver 0 stays after all\n"))

    def test_a_drain_is_not_done_because_the_metaserver_has_lost_its_directory(self):
        self.server.answer("ring.drain_server", True)
        self.server.answer("ring.status", self.server.status, self.server.status, {"cluster": "", "slots": []})
        code, complaint = self.mend("server", "drain", "0", "--wait")
        self.assertEqual(code, 1)
        self.assertIn("keep its disk", complaint)

    def test_events_are_not_complete_without_the_uses_of_tokens(self):
        self.server.answer("events.list", [])
        self.assertEqual(self.mend("events"), (0, ""))
        self.server.hides_keys = True
        self.assertEqual(self.mend("events"), (1, "mend: dataserver 0 does not answer: its events are missing here\n"))


if __name__ == "__main__":
    cluster.main()
