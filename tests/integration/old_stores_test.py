"""Stores that earlier versions made open whole. They are in tests/compat, which says how they were made."""

import base64
import json
import os
import stat
import subprocess
import sys
import tarfile
from contextlib import closing, contextmanager
from http.client import HTTPConnection

import cluster
from cluster import BIN, OLD_STORES_PORTS, SKIPPED, Scenario, eventually
from everything import KEPT, OLD_BYTES, Histories, Level18, plain_manifest_of
from manifest import content_of, manifest_of
from processes import DEADLINE, Server

RELEASE_1_1_0 = KEPT / "6b854e5c.tar.xz"


def differences(expected, actual):
    """Path -> what was expected and what is there. Times that are not expected may be any."""
    different = {}
    for path in expected.keys() | actual.keys():
        wanted, found = expected.get(path), actual.get(path)
        if wanted and found:
            found = {key: value for key, value in found.items() if key in wanted or key not in ("atime", "mtime")}
        if wanted != found:
            different[path] = (wanted, found)
    return different


def sums_by_walk(mnt):
    found = {info.st_ino: info for info in map(os.lstat, mnt.rglob("*"))}.values()
    directories = sum(stat.S_ISDIR(info.st_mode) for info in found)
    return sum(info.st_size for info in found if stat.S_ISREG(info.st_mode)), len(found) - directories, directories


def sums_by_du(mnt):
    """None while the names are being counted."""
    done = subprocess.run([BIN / "mend", "du", "--json", mnt], capture_output=True)
    if done.returncode != 0:
        return None
    told = json.loads(done.stdout)
    return int(told["bytes"]), told["files"], told["directories"]


def kept_of(archive):
    return json.loads(archive.with_name(archive.name.removesuffix(".tar.xz") + ".json").read_text())


def file_kept_in(archive, name):
    with tarfile.open(archive) as packed:
        return packed.extractfile(f"files/{name}").read()


def ask(gateway, method, path, keys=()):
    """The status and the body."""
    login = {"Authorization": "Basic " + base64.b64encode(":".join(keys).encode()).decode()} if keys else {}
    with closing(HTTPConnection("127.0.0.1", gateway.port, timeout=DEADLINE)) as connection:
        connection.request(method, path, headers=login)
        response = connection.getresponse()
        return response.status, response.read()


class OldStores(Scenario):
    def open_all(self, ending, newer=False):
        """The stores from level 18 on are the newer ones. They have other ports."""
        archives = [archive for archive in sorted(KEPT.glob("*.tar.xz"))
                    if (kept_of(archive)["dataservers"] != list(OLD_STORES_PORTS)) == newer]
        self.assertTrue(archives)
        for archive in archives:
            with self.subTest(archive=archive.name):
                self.open_whole(archive, ending)

    @contextmanager
    def meanwhile(self, *cases):
        """Runs these in another process. Most of a case is the wait for the mounts of then."""
        command = [sys.executable, __file__, *(f"OldStores.{case.__name__}" for case in cases)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as other:
            yield
            said = other.communicate()[0]
        if other.returncode == SKIPPED:
            self.skipTest(said)
        self.assertEqual(other.returncode, 0, said)

    def test_of_servers_that_were_stopped(self):
        with self.meanwhile(self.newer_stopped, self.newer_restored_from_an_export):
            self.open_all("stopped")

    def test_of_servers_that_were_killed(self):
        with self.meanwhile(self.newer_killed, self.newer_restored_from_a_rescue_copy):
            self.open_all("killed")

    def newer_stopped(self):
        self.open_all("stopped", newer=True)

    def newer_killed(self):
        self.open_all("killed", newer=True)

    def newer_restored_from_an_export(self):
        kept, system = self.unpack(RELEASE_1_1_0, "stopped")
        system.metaserver.wipe()
        checkpoints = system.metaserver.store / "checkpoints"
        checkpoints.mkdir(parents=True)
        (checkpoints / "metadata.export").write_bytes(file_kept_in(RELEASE_1_1_0, "metadata.export"))
        (system.metaserver.store / "restore").write_text("metadata.export\n")
        self.assert_restored(kept, system)

    def newer_restored_from_a_rescue_copy(self):
        kept, system = self.unpack(RELEASE_1_1_0, "killed")
        system.metaserver.wipe()
        system.restart_servers()
        subprocess.run([BIN / "mend", "checkpoint", "restore", "--from-dataservers", str(system.dataserver(0).port),
                        "--metaserver", str(system.metaserver.port)], check=True, timeout=DEADLINE)
        self.assert_restored(kept, system)

    def assert_restored(self, kept, system):
        mnt = self.start(system)
        self.await_sizes(system)
        for share in kept["level_18"]["shares"]:
            Level18(system, mnt).type(f"mend share resume {share['id']}")
        self.assert_as_kept(kept, system)
        self.change(mnt)

    def test_a_stream_of_1_1_0_is_received(self):
        mnt = self.cluster(options=["noatime"]).mnt
        subprocess.run([BIN / "mend", "receive", mnt / "lab"], input=file_kept_in(RELEASE_1_1_0, "snapshot.stream"),
                       check=True, timeout=DEADLINE)
        sent = json.loads(file_kept_in(RELEASE_1_1_0, "snapshot.json"))
        self.assertGreater(len(sent), 1)
        self.assertEqual(differences(sent, manifest_of(mnt / "lab/.snap/s")), {})

    def test_a_checkpoint_of_then_is_restored(self):
        kept, system = self.unpack(KEPT / "d65722f.tar.xz", "stopped")
        (system.metaserver.store / "restore").write_text(kept["checkpoint"] + "\n")
        mnt = self.start(system)
        self.await_sizes(system)
        self.assertFalse((system.metaserver.store / "restore").exists())
        self.assert_as_kept(kept, system)
        self.change(mnt)

    def test_the_restore_of_a_fresh_checkpoint_changes_nothing_at_level_17(self):
        kept, system = self.unpack(KEPT / "a4535cc5.tar.xz", "stopped")
        self.start(system)
        self.await_sizes(system)
        self.all_up(system)
        system.mounts[0].unmount()
        name = system.metaserver.rpc.checkpoint.create()
        system.metaserver.kill()
        (system.metaserver.store / "restore").write_text(name + "\n")
        self.start(system)
        self.assertFalse((system.metaserver.store / "restore").exists())
        self.assertEqual(int(system.metaserver.rpc.upgrade.status()["level"]), 17)
        self.assert_as_kept(kept, system)
        self.use_histories(kept, system)

    def test_limited_keys_and_shares_wait_for_level_18(self):
        system = self.unpack(KEPT / "a4535cc5.tar.xz", "stopped")[1]
        self.start(system)

        def mend(words):
            command = [BIN / "mend", *words.split(), "--metaserver", str(system.metaserver.port)]
            return subprocess.run(command, capture_output=True, text=True)

        before = mend("user list").stdout
        self.assertRegex(before, r"\Aann \w+ uid 61001 groups 7,8 home ")
        new = ["user add b --home / --read-only", "user add c --home / --bucket box", "user add d --home / --access-key own",
               "share /"]
        for words in new:
            self.assertIn("mend upgrade finish", mend(words).stderr, words)
        eventually(lambda: mend("upgrade finish --force").returncode == 0, "the upgrade is finished")
        self.assertEqual(mend("user list").stdout, before)
        self.assertEqual([mend(words).returncode for words in new], [0] * len(new))

    def test_level_17_takes_no_name_that_its_gateways_would_delete(self):
        _, system = self.unpack(KEPT / "a4535cc5.tar.xz", "stopped")
        self.start(system)
        add = [BIN / "mend", "user", "add", "newcomer", "--home", "/newcomer", "--json", "--metaserver", str(system.metaserver.port)]
        user = json.loads(subprocess.check_output(add, timeout=DEADLINE))
        gateway = self.gateway(system)
        for name, status in ((".upload-settings-backup1", 400), (".upload-settings", 201)):
            self.assertEqual(ask(gateway, "PUT", f"/fs/{name}", (user["access_key"], user["secret_key"]))[0], status)

    def gateway(self, system):
        port = system.ports.take()
        gateway = Server("gateway", [BIN / "gateway", port, system.metaserver.port],
                         system.directory / "gateway.log", system.directory, port, None)
        self.addCleanup(gateway.kill)
        gateway.start()
        return gateway

    def unpack(self, archive, ending):
        kept = kept_of(archive)
        system = self.cluster_at(kept["dataservers"])
        with tarfile.open(archive) as packed:
            packed.extractall(system.directory, [member for member in packed if member.name.startswith(ending + "/")])
        for server in system.servers:
            (system.directory / ending / server.store.name).rename(server.store)
        return kept, system

    def assert_as_kept(self, kept, system, how=None):
        self.assertEqual(differences(kept["files"], plain_manifest_of(system.mnt)), {}, how)
        if "histories" in kept:
            self.assertEqual(Histories(system, system.mnt).changed_since(kept["histories"]), {}, how)
        if "level_18" in kept:
            self.assertEqual(Level18(system, system.mnt).changed_since(kept["level_18"]), {}, how)

    def use_histories(self, kept, system):
        histories = Histories(system, system.mnt)
        self.assertEqual(histories.use(), [])
        changed = histories.changed_since(kept["histories"])
        self.assertLessEqual({"trash", "versions", "clones written/b", "snapshots/.snap/s/a"}, changed.keys())
        self.assertEqual({key.partition("/")[0].partition(":")[0] for key in changed},
                         {"trash", "versions", "version kept", "clones written", "snapshots"})

    def use_level_18(self, kept, system):
        """What is seen afterwards."""
        added = Level18(system, system.mnt)
        gateway = self.gateway(system)
        self.assertEqual(ask(gateway, "GET", "/fs/box/a", added.KEYS), (200, OLD_BYTES))
        self.assertEqual(ask(gateway, "PUT", "/fs/box/b", added.KEYS)[0], 403)
        self.assertEqual(ask(gateway, "GET", "/fs/other/a", added.KEYS)[0], 403)
        self.assertEqual(ask(gateway, "GET", kept["link"] + "a"), (200, OLD_BYTES))
        added.type(f"mend share revoke http://localhost{kept['link']}")
        eventually(lambda: ask(gateway, "GET", kept["link"] + "a")[0] == 404, "the link has ended")
        self.assertEqual(gateway.terminate(), 0)

        self.assertEqual(added.use(), [])
        changed = added.changed_since(kept["level_18"])
        self.assertEqual({key.partition("/")[0].partition(":")[0] for key in changed} - {"shared"},  # times of access
                         {"shares", "schedule", "striped", "held", "received", "rolled back"})
        self.assertEqual([key for key, (before, _) in changed.items() if before and "/.snap/" in key], [])
        return added.look()

    def await_sizes(self, system):
        eventually(lambda: len(system.status()["sessions"]) == 1 and not int(system.status()["sizes_pending"]),
                   "the mounts of then are fenced, and the sizes of what they wrote are recovered", 120)

    def open_whole(self, archive, ending):
        kept, system = self.unpack(archive, ending)
        mnt = self.start(system)
        self.await_sizes(system)
        self.assert_as_kept(kept, system)
        self.scrub(system)
        self.empty_one(system)
        self.assert_as_kept(kept, system, "read from the server that was emptied")
        system.dataserver(0).start()

        self.change(mnt)
        if "histories" in kept:
            self.use_histories(kept, system)
        used = "level_18" in kept and self.use_level_18(kept, system)
        changed = plain_manifest_of(mnt)
        eventually(lambda: sums_by_du(mnt) == sums_by_walk(mnt), "the sums are those of a walk")
        self.assertEqual(differences(kept["files"], changed).keys(), {
            ".", "new", "large", "directory/hard link", "513 bytes", "punched", "overwritten", "many", "many/5", "late",
            "late/5"})
        system.mounts[0].unmount()
        for server in system.servers:
            self.assertEqual(server.terminate(), 0, server.name)
        self.assertEqual(differences(changed, plain_manifest_of(self.start(system))), {})
        if used:
            self.assertEqual(Level18(system, system.mnt).changed_since(used), {})
        system.close()

    def cluster_at(self, ports):
        try:
            return eventually(lambda: self.cluster(start=False, data_ports=ports, original_layout=True),
                              "the stores' ports are free", 120)
        except AssertionError as taken:
            self.skipTest(str(taken))

    def start(self, system):
        system.restart_servers()
        system.mounts.clear()
        return system.mount(options=["noatime", "timeout=60"]).path

    def all_up(self, system):
        eventually(lambda: all(slot["state"] == "up" for slot in system.status()["slots"]), "all dataservers are up")

    def scrub(self, system):
        self.all_up(system)
        for server in system.dataservers:
            server.rpc.scrub.start()
        for server in system.dataservers:
            done = eventually(lambda: (status := server.rpc.scrub.status()) and not status["running"] and status,
                              "the scrub ends")
            self.assertGreater(int(done["blocks_checked"]), 1000)
            self.assertEqual(int(done["blocks_bad"]), 0, server.name)

    def empty_one(self, system):
        """Afterwards another one is down, so a third of all blocks is on that one alone."""
        emptied = system.dataserver(1)
        emptied.kill()
        emptied.wipe()
        emptied.start()
        generation = emptied.rpc.node.identity()["generation"]
        eventually(lambda: system.status()["slots"][1]["generation"] == generation, "the new store is the slot's")
        self.all_up(system)
        system.dataserver(0).kill()

    def change(self, mnt):
        (mnt / "new").write_bytes(content_of(50_000, 9))
        with open(mnt / "large", "r+b") as file:
            file.seek(10_000)
            file.write(b"!" * 1000)
        with open(mnt / "513 bytes", "ab") as file:
            file.write(b"and more")
        (mnt / "punched").unlink()
        os.truncate(mnt / "overwritten", 1234)
        os.rename(mnt / "many" / "5", mnt / "late" / "5")

        old = content_of(100_000, len("large"))
        self.assertEqual((mnt / "new").read_bytes(), content_of(50_000, 9))
        self.assertEqual((mnt / "large").read_bytes(), old[:10_000] + b"!" * 1000 + old[11_000:])
        self.assertEqual((mnt / "513 bytes").read_bytes(), content_of(513, 513) + b"and more")
        self.assertEqual((mnt / "late" / "5").read_bytes(), content_of(5, 5))


if __name__ == "__main__":
    cluster.main()
