"""Three metaservers that keep the same names: one may die, hang or lose its disk at any moment."""

import hashlib
import itertools
import signal
import subprocess
import xmlrpc.client

import cluster
from cluster import BIN, Scenario, eventually
from processes import DEADLINE, Server

# Makes a file after the other, with their numbers in them, and says each that is done.
MAKER = """
import time
i = 0
while True:
    with open(f"{directory}/{{i}}", "x") as file:
        file.write(str(i))
    say(str(i))
    i += 1
"""


def is_refused(method, *arguments):
    try:
        method(*arguments)
    except xmlrpc.client.Fault:
        return True
    return False


class Group(Scenario):
    """On a busy machine another member may be elected at any moment."""

    def group(self, **options):
        return self.cluster(metaservers=3, **options)

    def mend(self, system, *arguments):
        command = [BIN / "mend", "meta", *arguments, "--metaserver", system.leader().port]
        return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE)

    def mend_until_done(self, system, *arguments):
        """The leader refuses to change the group while a member is slow."""
        def output():
            done = self.mend(system, *arguments)
            if done.returncode != 0:
                raise subprocess.SubprocessError(done.stderr)
            return done.stdout
        return eventually(output, f"mend meta {arguments[0]} is done")

    def follower(self, system):
        leader = system.leader()
        return next(server for server in system.metaservers if server is not leader)

    def at_leader(self, system, method, *arguments, among=None):
        """The answer to surfstore.`method`. Only a call that has changed nothing is made again."""
        def answer():
            try:
                return [getattr(system.leader(among).rpc.surfstore, method)(*arguments)]
            except xmlrpc.client.Fault as fault:
                self.assertIn("this server does not lead", fault.faultString)
                raise
        return eventually(answer, f"a leader answers {method}")[0]

    def check_files(self, system, maker):
        """All that the maker has said is there, and right."""
        count = len(maker.said())
        for i in range(count):
            self.assertEqual((system.mnt / "files" / str(i)).read_text(), str(i))
        return count

    def test_work_goes_on_while_the_leader_dies_hangs_and_comes_back(self):
        system = self.group()
        (system.mnt / "files").mkdir()
        maker = self.user(system, MAKER.format(directory=system.mnt / "files"))
        eventually(maker.said, "files are made")
        for trouble in (signal.SIGKILL, signal.SIGSTOP, signal.SIGKILL, signal.SIGSTOP):
            leader = system.leader()
            leader.signal(trouble)
            others = [server for server in system.metaservers if server is not leader]
            system.leader(among=others)
            before = len(maker.said())
            eventually(lambda before=before: len(maker.said()) > before + 10, "files are made under the next leader")
            if trouble == signal.SIGSTOP:
                leader.signal(signal.SIGCONT)
            else:
                leader.kill()
                leader.start()
            eventually(lambda: self.mend(system, "status").returncode == 0, "all metaservers follow")
        self.assertTrue(maker.alive(), "the program met an error")
        self.check_files(system, maker)

    def test_without_a_majority_changes_wait_and_go_on_by_themselves(self):
        system = self.group()
        (system.mnt / "files").mkdir()
        maker = self.user(system, MAKER.format(directory=system.mnt / "files"))
        eventually(maker.said, "files are made")
        leader = system.leader()
        others = [server for server in system.metaservers if server is not leader]
        for server in others:
            server.kill()
        self.assertTrue(maker.stands_still())
        eventually(lambda: "1 of 3 metaservers can be reached" in leader.rpc.meta.status()["why_no_leader"],
                   "it says why nobody leads")
        before = len(maker.said())
        for server in others:
            server.start(wait=False)
        eventually(lambda: len(maker.said()) > before + 10, "files are made again")
        self.check_files(system, maker)

    def test_a_member_that_lost_its_disk_gets_everything_anew(self):
        system = self.group()
        (system.mnt / "before").write_text("kept")
        lost = self.follower(system)
        lost.kill()
        lost.wipe()
        lost.start(wait=False)
        eventually(lambda: any(member["is_self"] and member["votes"] for member in lost.rpc.meta.status()["members"]),
                   "its new directory votes")
        # Now it is needed for the majority.
        leader = system.leader()
        leader.kill()
        (system.mnt / "after").write_text("made")
        self.assertEqual((system.mnt / "before").read_text(), "kept")

    def test_one_metaserver_grows_to_three_while_files_are_made(self):
        system = self.cluster()
        (system.mnt / "files").mkdir()
        maker = self.user(system, MAKER.format(directory=system.mnt / "files"))
        eventually(maker.said, "files are made")
        for i in (1, 2):
            port = system.ports.take()
            store = system.directory / f"metastore{i}"
            server = Server(f"metaserver{i}", [BIN / "metaserver", port, "--join", "--dir", store],
                            system.directory / f"metaserver{i}.log", system.directory, port, store)
            system.metaservers.append(server)
            server.start(wait=False)

            def is_added(port=port):
                done = self.mend(system, "add", port)
                return done.returncode == 0 or "is a member already" in done.stderr  # by a try that was cut short
            eventually(is_added, "it is added")
            eventually(lambda: self.mend(system, "status").returncode == 0, "it votes")
        first = system.metaserver
        self.mend_until_done(system, "transfer", system.metaservers[1].port)
        # The mount was given only the first one, and hears of the others from it.
        before = len(maker.said())
        eventually(lambda: len(maker.said()) > before + 10, "the mount has found the next leader")
        first.kill()
        before = len(maker.said())
        eventually(lambda: len(maker.said()) > before + 10, "files are made without the first one")
        self.check_files(system, maker)
        self.assertEqual(self.mend_until_done(system, "remove", first.port),
                         f"127.0.0.1:{first.port} is no member any more\n")

    def test_clients_of_another_kind_find_versions_and_hash_lists(self):
        system = self.cluster(metaservers=5, dataservers=0, mount=False)
        self.assertTrue(self.at_leader(system, "updatefile", "a", 3, ["x", "y"]))
        self.assertFalse(self.at_leader(system, "updatefile", "a", 3, ["z"]))
        self.assertFalse(self.at_leader(system, "updatefile", "a", 5, ["z"]))
        self.assertTrue(self.at_leader(system, "updatefile", "a", 4, ["0"]))
        self.assertTrue(self.at_leader(system, "updatefile", "b", 1, [1, -2]))
        self.assertEqual(self.at_leader(system, "getfileinfomap"), {"a": [4, ["0"]], "b": [1, [1, -2]]})
        # During an election a call waits and is done, so each try has a name of its own.
        names = (f"try{i}" for i in itertools.count())

        def refusal():
            server, name = self.follower(system), next(names)
            calls = server.rpc.surfstore
            return ((calls.isLeader(), calls.isleader()) == (False, False) and is_refused(calls.updatefile, name, 1, [])
                    and is_refused(calls.getfileinfomap) and (server, name))
        follower, refused_name = eventually(refusal, "a follower refuses what is the leader's")
        self.assertNotIn(refused_name, self.at_leader(system, "getfileinfomap"))
        eventually(lambda: follower.rpc.surfstore.tester_getversion("a") == 4, "a follower knows the version")
        self.assertEqual(follower.rpc.surfstore.tester_getversion("none"), 0)
        block = b"some\0bytes"
        digest = hashlib.sha256(block).hexdigest()
        self.assertTrue(follower.rpc.surfstore.putblock(xmlrpc.client.Binary(block)))
        self.assertEqual(follower.rpc.surfstore.getblock(digest).data, block)
        leader = system.leader()
        store = leader.rpc.surfstore
        self.assertEqual(store.hasblocks([digest, "0" * 64]), [digest])

        self.assertTrue(store.crash() and store.crash() and store.isCrashed())
        self.assertFalse(store.isLeader())
        others = [server for server in system.metaservers if server is not leader]
        self.assertTrue(self.at_leader(system, "updatefile", "a", 5, ["w"], among=others))
        self.assertEqual(store.tester_getversion("a"), 4)
        self.assertTrue(store.restore() and not store.isCrashed())
        eventually(lambda: store.tester_getversion("a") == 5, "the one that seemed dead learns of it")

    def test_bad_input_changes_nothing_and_names_the_cause(self):
        system = self.group(mount=False)
        config = system.directory / "cluster.conf"
        # Before that a directory may be blank, and belongs to nobody.
        eventually(lambda: self.mend(system, "status").returncode == 0, "all metaservers follow")
        follower = self.follower(system)
        self.assertTrue(self.at_leader(system, "updatefile", "a", 1, []))
        eventually(lambda: follower.rpc.surfstore.tester_getversion("a") == 1, "the follower has the log")
        follower.kill()
        directory = ["--dir", follower.store, "--listen", system.ports.take()]
        for arguments, cause in (
            ([config, 7], "there is no metaserver 7 in the configuration file"),
            ([config, (system.metaservers.index(follower) + 1) % 3, *directory], "belongs to the metaserver at"),
        ):
            self.assertIn(cause, self.refusal([BIN / "metaserver", "--config", *arguments])[1])
        self.assertIn("belongs to the metaserver at", self.refusal([BIN / "metaserver", system.ports.take(), *directory])[1])
        wrong = system.directory / "wrong.conf"
        wrong.write_text("M: 2\nmetadata0: 5001\nmetadata1: 5001\n")
        self.assertIn("line 3: 127.0.0.1:5001 is named twice", self.refusal([BIN / "metaserver", "--config", wrong, 0])[1])
        alone = self.cluster(mount=False)

        def is_turned_away():
            done = self.mend(system, "add", alone.metaserver.port)
            self.assertNotEqual(done.returncode, 0)
            return done.returncode == 1 and "has a filesystem of its own" in done.stderr
        eventually(is_turned_away, "a metaserver with a filesystem of its own is refused")
        follower.start()
        eventually(lambda: self.mend(system, "status").returncode == 0, "the group is as before")


if __name__ == "__main__":
    cluster.main()
