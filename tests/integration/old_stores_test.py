"""Stores that earlier versions made are converted, and open whole. They are in tests/compat, which says how they were
made. The tests of the conversion itself are here too, because they need the same ports."""

import base64
import ctypes
import json
import os
import re
import stat
import struct
import subprocess
import sys
import tarfile
import time
import xmlrpc.client
from contextlib import closing, contextmanager
from http.client import HTTPConnection

import cluster
from cluster import BIN, OLD_STORES_PORTS, SKIPPED, Scenario, eventually
from everything import KEPT, OLD_BYTES, Histories, Level18, plain_manifest_of
from manifest import content_of, digests_in, manifest_of
from processes import DEADLINE, Server

LEVEL_16 = KEPT / "d65722f.tar.xz"
RELEASE_1_0_0 = KEPT / "a4535cc5.tar.xz"
RELEASE_1_1_0 = KEPT / "6b854e5c.tar.xz"
AMID_MIGRATION = KEPT / "a4535cc5-migration.tar.xz"
CONVERTED_LEVEL = 19
# The servers log these words just before the commit point, and just before a dataserver opens its store.
COMMITS = "the filesystem is converted now"
OPENS = "the directory is converted now"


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
    told = json.loads(subprocess.check_output([BIN / "mend", "du", "--json", mnt], timeout=DEADLINE))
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


def attempt(system, words):
    command = [BIN / "mend", *words.split(), "--metaserver", str(system.metaserver.port)]
    return subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE)


def level_of(system):
    return int(system.metaserver.rpc.upgrade.status()["level"])


def checkpoints_of(system):
    """An unfinished checkpoint counts too."""
    return {path.name for path in system.metaserver.store.glob("checkpoints/*")}


def boot_id_in(superblock):
    """Returns the packed string that names the boot and the disk under which the store was last opened, or None."""
    found = re.search(rb"(?s)(.{4})[0-9a-f-]{36} (disks|mount) ", superblock)
    return found and superblock[found.start():found.end(1) + struct.unpack("<I", found[1])[0]]


def set_boot_id(store, boot_id):
    """docs/internals/disk-format.md describes the superblock: eight bytes of magic, a checksum, and a packed value."""
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    xxh3.argtypes, xxh3.restype = (ctypes.c_char_p, ctypes.c_size_t), ctypes.c_uint64
    for file in store.glob("superblock.[12]"):
        content = file.read_bytes()
        packed = content[16:].replace(boot_id_in(content), boot_id)
        file.write_bytes(content[:8] + struct.pack("<Q", xxh3(packed, len(packed))) + packed)


class OldStores(Scenario):
    def open_all(self, ending, newer=False):
        """The stores from level 18 on are the newer ones. They have other ports."""
        archives = [archive for archive in sorted(KEPT.glob("*.tar.xz"))
                    if archive != AMID_MIGRATION
                    and (kept_of(archive)["dataservers"] != list(OLD_STORES_PORTS)) == newer]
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
        with self.meanwhile(self.newer_stopped, self.newer_restored_from_an_export,
                            self.newer_converted_without_a_dataserver, self.killed_amid_a_migration):
            self.open_all("stopped")

    def test_of_servers_that_were_killed(self):
        with self.meanwhile(self.newer_killed, self.newer_restored_from_a_rescue_copy,
                            self.newer_killed_during_the_conversion):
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
        self.assertEqual(level_of(system), CONVERTED_LEVEL)
        self.assert_as_kept(kept, system)
        self.change(mnt)

    def killed_amid_a_migration(self):
        kept, system = self.unpack(AMID_MIGRATION, "killed")
        mnt = self.convert(system)
        self.assertEqual({path: (mnt / path).stat().st_ino for path in kept["inodes"]}, kept["inodes"])
        self.assert_as_kept(kept, system)
        eventually(lambda: json.loads(system.mend("set", "--json", kept["migrating"]))["following"] == 0,
                   "the migration ends")
        eventually(lambda: int(system.status()["inodes"]) == len(set(kept["inodes"].values())),
                   "the unfinished copies are deleted")
        files = [path for path, entry in kept["files"].items() if entry["type"] == "file"]
        self.assertEqual({int(system.locate(f"/{path}")["block_size"]) for path in files}, {4096})
        system.mounts[0].unmount()
        self.start(system)
        self.assert_as_kept(kept, system, "after the migration")

    def newer_converted_without_a_dataserver(self):
        kept, system = self.unpack(RELEASE_1_1_0, "stopped")
        self.hide_the_reboot(system)
        *present, missing = system.dataservers
        checkpoints = checkpoints_of(system)
        stored = [digests_in(server.store) for server in present]
        for server in (*present, system.metaserver):
            server.start(wait=False)
        self.assert_waits_for(system, missing)
        self.assertEqual([digests_in(server.store) for server in present], stored)
        self.assertEqual((level_of(system), checkpoints_of(system)), (18, checkpoints))

        # The killed mounts count as running for one lease.
        eventually(lambda: "unsent writes" not in system.metaserver.rpc.upgrade.status()["why_not_finish"],
                   "only the dataserver is waited for")
        done = attempt(system, "upgrade finish --without-missing --yes")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(f"has format version {CONVERTED_LEVEL} now", done.stdout)
        eventually(system.metaserver.healthy, "the metaserver serves")
        self.assert_converted(system, checkpoints)
        system.mount(options=["noatime", "timeout=60"])
        # The size of a killed mount's file is recovered only when all its dataservers answer.
        self.assertLessEqual(differences(kept["files"], plain_manifest_of(system.mnt)).keys(), {"left open"})
        self.assertEqual(Histories(system, system.mnt).changed_since(kept["histories"]), {})

        generation = system.status()["slots"][2]["generation"]
        missing.start()
        self.await_sizes(system)
        self.all_up(system)
        self.assertIn(OPENS, missing.log.read_text())
        self.assertEqual(missing.rpc.node.identity()["generation"], generation)
        system.mounts[0].unmount()
        self.start(system)
        present[0].kill()
        self.assert_as_kept(kept, system, "read from the server that has returned")

    def hide_the_reboot(self, system):
        """To a kept store, its host has rebooted, and after a reboot a replica serves only once the other replicas have
        answered. So the stores get the boot ID of a store that is made here."""
        blank = self.cluster(start=False).dataserver(0)
        blank.start()
        blank.kill()
        boot_id = boot_id_in((blank.store / "superblock.1").read_bytes())
        if not boot_id:
            self.skipTest("on this disk, each start of a dataserver counts as a reboot")
        for server in system.dataservers:
            set_boot_id(server.store, boot_id)

    def assert_waits_for(self, system, missing):
        """No command without --yes goes on without that dataserver."""
        eventually(lambda: self.silent_servers(system) == [f"127.0.0.1:{missing.port}"], "the other servers answer")
        named = f"the dataserver at 127.0.0.1:{missing.port} does not answer"
        for words, code in (("status", 2), ("upgrade finish", 1), ("upgrade finish --force", 1)):
            done = attempt(system, words)
            self.assertEqual(done.returncode, code, done)
            self.assertIn(named, done.stderr)
        done = attempt(system, "upgrade finish --without-missing")
        self.assertEqual(done.returncode, 1, done)
        self.assertIn("nothing was changed: --yes", done.stderr)
        self.assertIn(f"127.0.0.1:{missing.port} does not answer", done.stdout)
        self.assertRegex(done.stdout, r"files with copies 2, write-min 2: 0 lost, [1-9]\d* read-only")

    def silent_servers(self, system):
        return [one["name"] for one in system.metaserver.rpc.upgrade.status()["programs"] if not one["answers"]]

    def newer_killed_during_the_conversion(self):
        for moment, victims in (("checkpoint", "metaserver"), ("commit", "metaserver"), ("opening", "dataserver0"),
                                ("opening", "all")):
            with self.subTest(moment=moment, victims=victims):
                self.kill_during_the_conversion(RELEASE_1_1_0, moment, victims)

    def test_a_kill_during_the_conversion_of_level_16(self):
        """At that level the metaserver also counts names and inodes, and the dataservers count their runs."""
        self.kill_during_the_conversion(LEVEL_16, "opening", "all")

    def kill_during_the_conversion(self, archive, moment, victims):
        kept, system = self.unpack(archive, "killed")
        checkpoints = checkpoints_of(system)
        has_come = {"checkpoint": lambda: checkpoints_of(system) != checkpoints,
                    "commit": lambda: COMMITS in system.metaserver.log.read_text(),
                    "opening": lambda: OPENS in system.dataserver(0).log.read_text()}[moment]
        for server in system.servers:
            server.start(wait=False)
        eventually(lambda: not self.silent_servers(system), "all servers answer")
        with closing(HTTPConnection("127.0.0.1", system.metaserver.port, timeout=DEADLINE)) as connection:
            # This call gives up the killed mounts. Its reply comes too late for the kill, so it is not read.
            connection.request("POST", "/RPC2", xmlrpc.client.dumps((True,), "upgrade.finish"))
            end = time.monotonic() + DEADLINE
            while not has_come():  # eventually() would look too seldom
                self.assertLess(time.monotonic(), end, f"the conversion has not reached the {moment}")
                time.sleep(0.0005)
            for server in system.servers:
                if victims in (server.name, "all"):
                    server.kill()

        mnt = self.convert_at_once(system)
        self.assert_converted(system, checkpoints)
        self.await_sizes(system)
        self.assert_as_kept(kept, system)
        self.scrub(system)
        self.change(mnt)
        eventually(lambda: sums_by_du(mnt) == sums_by_walk(mnt), "the sums are those of a walk")
        system.close()

    def test_a_stream_of_1_1_0_is_received(self):
        mnt = self.cluster(options=["noatime"]).mnt
        subprocess.run([BIN / "mend", "receive", mnt / "lab"], input=file_kept_in(RELEASE_1_1_0, "snapshot.stream"),
                       check=True, timeout=DEADLINE)
        sent = json.loads(file_kept_in(RELEASE_1_1_0, "snapshot.json"))
        self.assertGreater(len(sent), 1)
        self.assertEqual(differences(sent, manifest_of(mnt / "lab/.snap/s")), {})

    def test_a_checkpoint_of_then_is_restored(self):
        kept, system = self.unpack(LEVEL_16, "stopped")
        (system.metaserver.store / "restore").write_text(kept["checkpoint"] + "\n")
        mnt = self.start(system)
        self.await_sizes(system)
        self.assertFalse((system.metaserver.store / "restore").exists())
        self.assertEqual(level_of(system), CONVERTED_LEVEL)
        self.assert_as_kept(kept, system)
        self.change(mnt)

    def test_the_restore_of_a_fresh_checkpoint_changes_nothing_in_stores_of_1_0_0(self):
        """Those dataservers have outdated records of the newest layers."""
        kept, system = self.unpack(RELEASE_1_0_0, "stopped")
        self.convert_at_once(system)
        self.await_sizes(system)
        self.all_up(system)
        system.mounts[0].unmount()
        name = system.metaserver.rpc.checkpoint.create()
        system.metaserver.kill()
        (system.metaserver.store / "restore").write_text(name + "\n")
        self.start(system)
        self.assertFalse((system.metaserver.store / "restore").exists())
        self.assert_as_kept(kept, system)
        self.use_histories(kept, system)

    def test_stores_of_1_0_0_take_limited_keys_and_shares(self):
        system = self.unpack(RELEASE_1_0_0, "stopped")[1]
        self.convert_at_once(system)
        self.assertRegex(system.mend("user", "list"), r"\Aann \w+ uid 61001 groups 7,8 home ")
        for words in ("user add b --home / --read-only", "user add c --home / --bucket box",
                      "user add d --home / --access-key own", "share /"):
            done = attempt(system, words)
            self.assertEqual(done.returncode, 0, done)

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
        mnt = self.convert(system)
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

    def convert(self, system):
        """Starts the servers with their old command lines, and types nothing else. They wait 10 s for the killed mounts
        that had files open for writing."""
        checkpoints = checkpoints_of(system)
        mnt = self.start(system)
        self.assert_converted(system, checkpoints)
        return mnt

    def convert_at_once(self, system):
        """Does not wait for the killed mounts."""
        for server in system.servers:
            if not server.alive():
                server.start(wait=False)
        eventually(lambda: system.metaserver.rpc.upgrade.finish(True), "the conversion ends")
        return self.start(system)

    def assert_converted(self, system, checkpoints_before):
        self.assertEqual(level_of(system), CONVERTED_LEVEL)
        self.assertTrue(set(system.metaserver.rpc.checkpoint.list()) - checkpoints_before, "no checkpoint was saved")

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
