"""Checkpoints of the metadata: made while a mount is in use, and gone back to."""

import os
import re
import shutil
import subprocess

import cluster
from cluster import BIN, Scenario, eventually, is_mounted
from installed_settings import BLOCK_SIZE, COPIES
from processes import DEADLINE


class Restoring(Scenario):
    def run_mend(self, system, *words):
        metaservers = ",".join(str(server.port) for server in system.metaservers)
        return subprocess.run([BIN / "mend", *map(str, words)], capture_output=True, text=True, timeout=DEADLINE,
                              stdin=subprocess.DEVNULL, env={**os.environ, "MENDFS_METASERVER": metaservers})

    def mend(self, system, *words):
        done = self.run_mend(system, "checkpoint", *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.split()

    def restore(self, system, name):
        """The paths of files whose data is gone."""
        done = self.run_mend(system, "checkpoint", "restore", name)
        self.assertEqual(done.returncode, 0, done.stderr)
        return [line for line in done.stdout.splitlines() if line.startswith("/")]

    def remounted(self, system):
        """What a new mount shows."""
        eventually(system.metaserver.healthy, "the metaserver serves")
        return system.mount().path


class Checkpoints(Restoring):
    def filled(self):
        system = self.cluster()
        (system.mnt / "folder").mkdir()
        (system.mnt / "folder" / "kept").write_bytes(b"kept" * 1000)
        [name] = self.mend(system, "create")
        self.assertEqual(self.mend(system, "list"), [name])
        (system.mnt / "folder").rename(system.mnt / "moved")
        (system.mnt / "later").write_bytes(b"later")
        return system, name

    def check_restored(self, system):
        path = self.remounted(system)
        self.assertEqual(sorted(entry.name for entry in path.iterdir()), ["folder"])
        self.assertEqual((path / "folder" / "kept").read_bytes(), b"kept" * 1000)
        (path / "new").write_bytes(b"new")
        self.assertEqual((path / "new").read_bytes(), b"new")

    def test_the_list_is_in_the_order_of_making_even_if_the_clock_was_set_back(self):
        system, earlier = self.filled()
        [later] = self.mend(system, "create")
        (system.metaserver.store / "checkpoint-order").write_text(f"{later}\n{earlier}\n")
        self.assertEqual(self.mend(system, "list"), [later, earlier])

    def test_the_metaserver_goes_back_and_goes_on(self):
        system, name = self.filled()
        system.mounts[0].unmount()
        for _ in range(2):
            self.assertEqual(self.restore(system, name), [])
            self.check_restored(system)
            system.mounts[-1].unmount()
        system.metaserver.restart()
        self.assertEqual(self.mend(system, "list")[0], name)
        self.assertEqual((self.remounted(system) / "new").read_bytes(), b"new")

    def test_there_is_a_way_back_from_the_wrong_checkpoint(self):
        system, wrong = self.filled()
        system.mounts[0].unmount()
        done = self.run_mend(system, "checkpoint", "restore", wrong)
        self.assertEqual(done.returncode, 0, done.stderr)
        [saved] = re.findall(r"mend checkpoint restore ([\d-]+)", done.stdout)
        self.check_restored(system)
        system.mounts[-1].unmount()
        self.assertEqual(self.restore(system, saved), [])
        path = self.remounted(system)
        self.assertEqual(sorted(entry.name for entry in path.iterdir()), ["later", "moved"])
        self.assertEqual((path / "later").read_bytes(), b"later")
        self.assertEqual((path / "moved" / "kept").read_bytes(), b"kept" * 1000)

    def test_status_tells_of_the_way_back_until_the_restore_is_accepted(self):
        system, wrong = self.filled()
        system.mounts[0].unmount()
        self.assertIn("no restore waits", " ".join(self.mend(system, "accept", "--yes")))
        done = self.run_mend(system, "checkpoint", "restore", wrong)
        [saved] = re.findall(r"mend checkpoint restore ([\d-]+)", done.stdout)
        eventually(lambda: self.run_mend(system, "status").returncode == 0, "all is well")
        self.assertEqual(self.run_mend(system, "checkpoint", "accept").returncode, 1)
        for flag in ("--dry-run", "--yes"):
            self.assertIn("mend checkpoint accept", self.run_mend(system, "status").stdout)
            said = self.run_mend(system, "checkpoint", "accept", flag).stdout
            self.assertIn(f"Only the checkpoint {saved} has 1 file", said)
            self.assertIn("\n  /later\n", said)
        self.assertNotIn("mend checkpoint accept", self.run_mend(system, "status").stdout)
        refused = self.run_mend(system, "checkpoint", "restore", saved)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("was accepted", refused.stderr)
        self.check_restored(system)

    def test_files_that_have_changed_since_fit_their_data(self):
        system = self.cluster()
        system.mend("set", "--trash", "off", "/")  # The trash would keep the old data.
        mnt = system.mnt
        (mnt / "folder").mkdir()
        for name in ("folder/deleted", "folder/cut", "written anew", "grown", "same"):
            (mnt / name).write_bytes(b"old" * 30_000)
        os.link(mnt / "folder" / "deleted", mnt / "link")
        [checkpoint] = self.mend(system, "create")

        def blocks():
            return sum(int(slot["blocks"]) for slot in system.status()["slots"])
        per_file = -(-90_000 // BLOCK_SIZE)
        eventually(lambda: blocks() >= COPIES * 5 * per_file, "the dataservers have told what they have")
        for name in ("folder/deleted", "link"):
            (mnt / name).unlink()
        os.truncate(mnt / "folder" / "cut", 1000)
        (mnt / "written anew").write_bytes(b"new")
        with open(mnt / "grown", "ab") as file:
            file.write(b"new")
        system.mounts[0].unmount()
        eventually(lambda: blocks() <= COPIES * (2 * per_file + 2), "the dataservers have deleted and cut the files")
        self.assertEqual(sorted(self.restore(system, checkpoint)), ["/folder/deleted", "/link"])
        mnt = self.remounted(system)
        self.assertEqual(sorted(entry.name for entry in mnt.iterdir()), ["folder", "grown", "same", "written anew"])
        self.assertEqual((mnt / "folder" / "cut").read_bytes(), (b"old" * 30_000)[:1000])
        self.assertEqual((mnt / "written anew").read_bytes(), b"new")
        self.assertEqual((mnt / "grown").read_bytes(), b"old" * 30_000 + b"new")
        self.assertEqual((mnt / "same").read_bytes(), b"old" * 30_000)
        for name in ("folder/deleted", "folder/cut", "written anew"):
            (mnt / name).write_bytes(b"newer")
            self.assertEqual((mnt / name).read_bytes(), b"newer")

    def test_three_metaservers_go_back_by_the_commands_that_the_refusal_names(self):
        system = self.cluster(metaservers=3)
        (system.mnt / "kept").write_bytes(b"kept")
        [name] = self.mend(system, "create")
        (system.mnt / "later").write_bytes(b"later")
        system.mounts[0].unmount()
        leader = system.holder_of(name)

        def refusal():
            system.let_lead(leader)
            done = self.run_mend(system, "checkpoint", "restore", name)
            self.assertNotEqual(done.returncode, 0)
            return "mend meta remove" in done.stderr and done
        refused = eventually(refusal, "the one that has the checkpoint names the commands")
        self.assertEqual(refused.returncode, 1)
        commands = [words.split() for words in re.findall(r"mend ((?:meta|checkpoint) \w+ [^;\s]*[^;.\s])", refused.stderr)]
        self.assertEqual([command[1] for command in commands], ["remove", "remove", "restore", "add", "add"])
        for command in commands[:2]:
            system.change_group(leader, lambda command=command: self.run_mend(system, *command))
        done = self.run_mend(system, *commands[2])
        self.assertEqual(done.returncode, 0, done.stderr)
        for other in system.metaservers:
            if other is not leader:
                other.kill()
                shutil.rmtree(other.store)
                other.start(wait=False)
        for command in commands[3:]:
            system.change_group(leader, lambda command=command: self.run_mend(system, *command))
        eventually(lambda: self.run_mend(system, "meta", "status").returncode == 0, "all metaservers follow")
        leader.kill()
        system.leader(among=[server for server in system.metaservers if server is not leader])
        mnt = system.mount().path
        self.assertEqual([entry.name for entry in mnt.iterdir()], ["kept"])
        self.assertEqual((mnt / "kept").read_bytes(), b"kept")

    def test_a_metaserver_whose_log_and_state_are_gone_starts_from_a_checkpoint(self):
        system, name = self.filled()
        system.mounts[0].unmount()
        system.metaserver.kill()
        shutil.rmtree(system.metaserver.store / "state")
        shutil.rmtree(system.metaserver.store / "log")
        (system.metaserver.store / "restore").write_text(name)
        system.metaserver.start()
        self.check_restored(system)

    def test_a_checkpoint_that_does_not_exist_changes_nothing(self):
        system, name = self.filled()
        done = self.run_mend(system, "checkpoint", "restore", "x")
        self.assertEqual(done.returncode, 1)
        self.assertIn("there is no checkpoint x", done.stderr)
        self.assertEqual((system.mnt / "later").read_bytes(), b"later")
        self.assertEqual(self.mend(system, "list"), [name])


class ChangedServers(Restoring):
    """Since the checkpoint, others hold the blocks."""

    FILES = {f"folder/{number}": bytes([number]) * (number * 20_000) for number in range(1, 8)}
    WHOLE_WITHIN = 300

    def begin(self, dataservers=3):
        self.system = self.cluster(dataservers=dataservers)
        (self.system.mnt / "folder").mkdir()
        for path, content in self.FILES.items():
            (self.system.mnt / path).write_bytes(content)
        [self.checkpoint] = self.mend(self.system, "create")

    def by_hand(self, *words):
        done = self.run_mend(self.system, *words)
        self.assertEqual(done.returncode, 0, f"{words}: {done.stdout}{done.stderr}")

    def wait_until_left(self, slot):
        """A restore learns it from the dataservers, which hear it up to a second after the status shows it."""
        witness = self.system.dataserver(0)
        eventually(lambda: witness.rpc.node.identity()["addresses"][slot] == "", f"dataserver {slot} has left")

    def unmount(self):
        for mount in self.system.mounts:
            if is_mounted(mount.path):
                mount.unmount()

    def go_back(self):
        """By the command, and then by hand, with nothing left of the metaserver but the checkpoint."""
        self.unmount()
        self.assertEqual(self.restore(self.system, self.checkpoint), [])
        yield "by the command"
        self.unmount()
        metaserver = self.system.metaserver
        metaserver.kill()
        kept = self.system.directory / "kept"
        (metaserver.store / "checkpoints" / self.checkpoint).rename(kept)
        shutil.rmtree(metaserver.store)
        (metaserver.store / "checkpoints").mkdir(parents=True)
        kept.rename(metaserver.store / "checkpoints" / self.checkpoint)
        (metaserver.store / "restore").write_text(self.checkpoint)
        metaserver.start()
        yield "by hand"

    def check(self, changed=()):
        """All that was written before is there, and can be written."""
        changed = dict(changed)
        for way in self.go_back():
            mnt = self.remounted(self.system)
            for path, content in {**self.FILES, **changed}.items():
                self.assertEqual((mnt / path).read_bytes(), content, f"{path}, restored {way}")
            for path in self.FILES:
                changed[path] = f"{path}, restored {way}".encode() * 5000
                (mnt / path).write_bytes(changed[path])
            (mnt / "folder" / way).write_bytes(b"new" * 50_000)
            self.assertEqual((self.system.mount().path / "folder" / way).read_bytes(), b"new" * 50_000)
            eventually(self.system.is_whole, f"all copies are there, restored {way}", self.WHOLE_WITHIN)
            eventually(lambda: self.run_mend(self.system, "status").returncode == 0, "all is well", self.WHOLE_WITHIN)

    def test_one_was_added(self):
        self.begin()
        self.by_hand("server", "add", f"127.0.0.1:{self.system.new_dataserver().port}")
        (self.system.mnt / "folder" / "later").write_bytes(b"later" * 50_000)
        self.check()
        self.assertIn(3, self.system.status()["lists"][-1]["holders"])

    def test_one_was_replaced_after_its_disk_was_lost(self):
        self.begin()
        lost = self.system.dataserver(1)
        lost.kill()
        lost.wipe()
        self.by_hand("server", "replace", 1, f"127.0.0.1:{self.system.new_dataserver().port}")
        eventually(self.system.is_whole, "the new one has all copies", self.WHOLE_WITHIN)
        eventually(lambda: all(int(slot["slot"]) != 1 for slot in self.system.status()["slots"]), "the lost one has left")
        self.wait_until_left(1)
        self.check()

    def test_one_was_drained_and_stopped(self):
        self.begin(dataservers=4)
        self.by_hand("server", "drain", 2, "--wait")
        self.system.dataserver(2).kill()
        self.wait_until_left(2)
        self.check()

    def test_files_are_kept_otherwise(self):
        self.begin(dataservers=4)
        self.by_hand("set", "--copies", 4, "--write-min", 3, self.system.mnt / "folder")
        (self.system.mnt / "folder" / "later").write_bytes(b"later" * 50_000)
        self.check()

    def test_writes_went_on_without_one_that_was_away(self):
        self.begin()
        away = self.system.dataserver(1)
        away.kill()
        eventually(lambda: all(1 not in held["holders"] for held in self.system.status()["lists"]), "nobody needs it")
        written = {path: b"while one was away" * 3000 for path in list(self.FILES)[:3]}
        for path, content in written.items():
            with open(self.system.mnt / path, "wb") as file:
                file.write(content)
                file.flush()
                os.fsync(file.fileno())
        self.unmount()
        self.assertEqual(self.restore(self.system, self.checkpoint), [])
        mnt = self.remounted(self.system)
        for path, content in {**self.FILES, **written}.items():
            self.assertEqual((mnt / path).read_bytes(), content, path)
        away.start()
        eventually(self.system.is_whole, "it has what it missed", self.WHOLE_WITHIN)
        self.check(written)


if __name__ == "__main__":
    cluster.main()
