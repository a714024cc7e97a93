"""A group of metaservers whose directories have moved or are lost, and `mend meta recover`."""

import itertools
import subprocess

import cluster
from cluster import BIN, Scenario, eventually
from installed_settings import COPIES
from processes import DEADLINE


def address(server):
    return f"127.0.0.1:{server.port}"


def move(server, name):
    """Its directory gets another name, with the same number behind it. Requires: it does not run."""
    server.store = server.store.rename(server.store.with_name(f"{name}{server.name[-1]}"))
    server.command[server.command.index("--dir") + 1] = str(server.store)


class Recover(Scenario):
    def mend(self, system, *words):
        metaservers = ",".join(str(server.port) for server in system.metaservers)
        return subprocess.run([BIN / "mend", "meta", *map(str, words), "--metaserver", metaservers],
                              capture_output=True, text=True, timeout=DEADLINE)

    def until_said(self, system, words, text, exit_code):
        """All that it has said."""
        said = []

        def is_said():
            done = self.mend(system, *words)
            said.append(done.stdout + done.stderr)
            return done.returncode == exit_code and text in said[-1]
        try:
            eventually(is_said, f"mend meta {words} says {text!r}")
        except AssertionError as error:
            raise AssertionError(f"{error}: {said[-1:]}") from None
        return said[-1]

    def until_well(self, system):
        self.until_said(system, ["status"], "leads", 0)

    def until_all_have_it(self, system):
        def have_it():
            return len({server.rpc.meta.status()["last"] for server in system.metaservers}) == 1
        eventually(have_it, "all members have the whole log")

    def filled(self):
        system = self.cluster(metaservers=3)
        self.until_well(system)
        for name in ("kept", "deleted", "grown"):
            (system.mnt / name).write_text(name)
        system.mounts[0].unmount()
        self.until_all_have_it(system)
        return system

    def check_files(self, system, **files):
        """As a new mount finds them. It can write, too."""
        mount = system.mount()
        (mount.path / "probe").write_text("new")
        self.assertEqual({path.name: path.read_text() for path in mount.path.iterdir()},
                         {"probe": "new", **(files or {name: name for name in ("kept", "deleted", "grown")})})
        (mount.path / "probe").unlink()
        mount.unmount()

    def recover(self, system, server):
        return self.until_said(system, ["recover", server.port, "--yes"], "is the only metaserver now", 0)

    def add_others(self, system, survivor):
        for server in system.metaservers:
            if server is not survivor:
                server.kill()
                server.wipe()
                server.start(wait=False)
                system.change_group(survivor, lambda server=server: self.mend(system, "add", server.port))
        self.until_well(system)

    def move_all(self, system, name):
        for server in system.metaservers:
            server.kill()
        for server in system.metaservers:
            move(server, name)
            server.start(wait=False)

    def advised(self, system):
        """The metaserver that the status says to go on with."""
        said = self.until_said(system, ["status"], "mend meta recover 127.0.0.1:", 1)
        return next(server for server in system.metaservers if f"mend meta recover {address(server)}" in said)

    def test_one_moved_directory_is_admitted_again(self):
        system = self.filled()
        moved = next(server for server in system.metaservers if server is not system.leader())
        moved.kill()
        move(moved, "new")
        moved.start(wait=False)
        eventually(lambda: any(member["is_self"] and member["votes"] for member in moved.rpc.meta.status()["members"]),
                   "it votes again")
        next(server for server in system.metaservers if server is not moved).kill()
        self.check_files(system)

    def test_three_moved_directories_work_again_in_their_old_places(self):
        system = self.filled()
        self.move_all(system, "new")
        for server in system.metaservers:
            eventually(lambda server=server: server.rpc.meta.status()["why_no_leader"], "it has started")
        self.move_all(system, "metastore")
        self.until_well(system)
        self.check_files(system)

    def test_three_moved_directories_go_on_with_one_of_them(self):
        system = self.filled()
        self.move_all(system, "new")
        for server in system.metaservers:
            eventually(lambda server=server: "mend meta recover" in server.rpc.meta.status()["why_no_leader"],
                       "each says what helps")
        survivor = self.advised(system)
        self.until_said(system, ["recover", survivor.port], "nothing is lost\nnothing was changed", 0)
        self.assertFalse(survivor.rpc.meta.members()["leads"])
        self.recover(system, survivor)
        self.check_files(system)
        self.add_others(system, survivor)
        survivor.kill()
        self.check_files(system)

    def test_two_of_three_lose_their_disks_under_a_mount(self):
        system = self.filled()
        mnt = system.mount().path
        self.assertEqual((mnt / "kept").read_text(), "kept")
        *lost, survivor = system.metaservers
        for server in lost:
            server.kill()
        # They may only have to be started.
        self.assertNotIn("mend meta recover", self.until_said(system, ["status"], "1 of 3 metaservers", 1))
        for server in lost:
            server.wipe()
            server.start(wait=False)
        self.assertIs(self.advised(system), survivor)
        self.until_said(system, ["recover", lost[0].port, "--yes"], "is blank", 1)
        self.recover(system, survivor)
        self.add_others(system, survivor)
        survivor.kill()
        self.check_files(system)
        self.assertEqual((mnt / "grown").read_text(), "grown")

    def test_blank_ones_hide_neither_a_silent_member_nor_one_with_its_directory(self):
        system = self.filled()
        *lost, survivor = system.metaservers
        known = ",".join(map(address, system.metaservers))

        def complaint(*words):
            return subprocess.run([BIN / "mend", *words, "--metaserver", known],
                                  capture_output=True, text=True, timeout=DEADLINE).stderr
        for server in system.metaservers:
            server.kill()
        for server in lost:
            server.wipe()
            server.command = [str(BIN / "metaserver"), str(server.port), "--dir", str(server.store), "--join"]
            server.start(wait=False)
        silent = f"no metaserver leads: {address(survivor)} does not answer: start it"
        self.until_said(system, ["status"], silent, 1)
        eventually(lambda: silent in complaint("status"), "status names the silent one")
        survivor.start(wait=False)
        self.assertIs(self.advised(system), survivor)
        eventually(lambda: f"mend meta recover {address(survivor)}" in complaint("status"), "status names the way on")
        self.assertIn(f"{address(survivor)} has a filesystem",
                      complaint("checkpoint", "restore", "--from-dataservers", address(system.dataserver(0))))
        self.assertEqual([server.rpc.checkpoint.rescue_status()["state"] for server in lost], ["none", "none"])

    def test_it_is_refused_while_there_is_a_better_way(self):
        system = self.filled()
        leader = system.leader()
        behind, ahead = (server for server in system.metaservers if server is not leader)
        self.until_said(system, ["recover", behind.port, "--yes"], "there is nothing to recover", 1)
        behind.kill()
        # An election may cut a call short that is done, so each has a name of its own.
        names = (f"later{number}" for number in itertools.count())
        eventually(lambda: system.leader().rpc.surfstore.updatefile(next(names), 1, []), "the other two have more")
        leader.kill()
        ahead.kill()
        move(ahead, "new")
        ahead.start(wait=False)
        eventually(ahead.rpc.meta.status, "it has started")
        behind.start(wait=False)
        self.until_said(system, ["recover", behind.port, "--yes"], f"{address(ahead)} has more of the log", 1)
        for server in system.dataservers[1:]:
            server.kill()
        self.until_said(system, ["recover", ahead.port, "--yes"], "more than half of the dataservers", 1)
        # No refusal has changed anything.
        system.restart_servers()
        self.until_well(system)
        self.check_files(system)

    def test_a_survivor_that_lags_takes_newer_facts_and_the_old_group_is_refused_for_good(self):
        system = self.filled()
        survivor = next(server for server in system.metaservers if server is not system.leader())
        old = [server for server in system.metaservers if server is not survivor]
        survivor.kill()
        mount = system.mount()

        def blocks():
            return sum(int(slot["blocks"]) for slot in system.leader().rpc.ring.status()["slots"])
        eventually(lambda: blocks() == 3 * COPIES, "the dataservers have told what they have")
        (mount.path / "deleted").unlink()
        system.empty_trash()
        eventually(lambda: blocks() == 2 * COPIES, "the dataservers have deleted the file")
        with open(mount.path / "grown", "a") as file:
            file.write(" since")
        (mount.path / "lost").write_text("its name is in no log that is left")
        mount.unmount()
        for server in old:
            server.kill()
        away = system.dataserver(2)
        away.kill()
        survivor.start(wait=False)
        self.until_said(system, ["recover", survivor.port], "this loses at least", 0)
        self.assertIn("\n/deleted\n", self.recover(system, survivor))

        # The old majority is back, with a dataserver that has never heard of its end.
        survivor.kill()
        away.start()
        for server in old:
            server.start(wait=False)
        for _ in range(3):  # each time with a higher epoch
            ended = eventually(lambda: next((server for server in old if not server.alive()), None), "its leader ends")
            self.assertIn("the dataservers refuse it for good", ended.last_words())
            ended.kill()
            ended.start(wait=False)
        for server in old:
            server.kill()
        survivor.start(wait=False)
        system.leader()
        self.check_files(system, kept="kept", grown="grown since")

        # Nor can one of them take over while the new group leads.
        old[0].start(wait=False)
        self.until_said(system, ["recover", old[0].port, "--yes"], f"hears the leader at {address(survivor)}", 1)
        self.check_files(system, kept="kept", grown="grown since")


if __name__ == "__main__":
    cluster.main()
