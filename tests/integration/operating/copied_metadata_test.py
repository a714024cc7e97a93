"""A metaserver that is started from a copy of another one's directory: a backup that somebody tries, an old machine that
boots again."""

import shutil
import subprocess

import cluster
from cluster import BIN, Scenario, eventually
from processes import DEADLINE, Server


class CopiedMetadata(Scenario):
    def copy_of(self, system, name):
        """A metaserver on a port of its own, on a copy of the present metadata."""
        store = system.directory / name
        shutil.copytree(system.metaserver.store, store)
        port = system.ports.take()
        server = Server(name, [BIN / "metaserver", port, "--dir", store], system.directory / f"{name}.log",
                        system.directory, port, store)
        self.addCleanup(server.kill)
        return server

    def test_a_second_one_serves_nothing_and_says_which_one_leads(self):
        system = self.cluster()
        (system.mnt / "file").write_bytes(b"before")
        copy = self.copy_of(system, "copy")
        writer = self.user(system, f"""
import time
file = open({str(system.mnt / "log")!r}, "ab", buffering=0)
for i in range(10 ** 9):
    file.write(b"x" * 600)
    os.fsync(file.fileno())
    say(str(i))
    time.sleep(0.05)
""")
        eventually(writer.said, "the writer writes")
        Server.start(copy, wait=False)
        self.assertEqual(copy.wait(), 1)
        self.assertIn(f"127.0.0.1:{system.metaserver.port} leads", copy.last_words())
        before = len(writer.said())
        eventually(lambda: len(writer.said()) > before + 5, "the writer goes on")
        (system.mnt / "new").write_bytes(b"after")
        self.assertEqual((system.mnt / "new").read_bytes(), b"after")

    def test_the_real_one_goes_on_after_a_restart_and_the_copy_needs_its_owners_word(self):
        system = self.cluster()
        (system.mnt / "file").write_bytes(b"before")
        copy = self.copy_of(system, "copy")
        system.metaserver.restart()
        (system.mnt / "file").write_bytes(b"after a restart")

        system.mounts[0].unmount()
        system.metaserver.kill()
        copy.start()
        self.assertIn("ring.accept_old_metadata", eventually(lambda: copy.rpc.ring.status()["read_only"], "it refuses"))
        self.assertTrue(copy.rpc.ring.accept_old_metadata())
        eventually(lambda: all(slot["writable"] for slot in copy.rpc.ring.status()["slots"]), "the dataservers obey it")
        mountpoint = system.directory / "other"
        mountpoint.mkdir()
        subprocess.run([BIN / "fuseclient", mountpoint, str(copy.port), "--log-file", system.directory / "other.log"],
                       check=True, timeout=DEADLINE)
        self.addCleanup(subprocess.run, ["fusermount3", "-u", str(mountpoint)])
        (mountpoint / "new").write_bytes(b"goes on")
        self.assertEqual((mountpoint / "new").read_bytes(), b"goes on")

        Server.start(system.metaserver, wait=False)
        self.assertEqual(system.metaserver.wait(), 1)
        self.assertIn(f"127.0.0.1:{copy.port} leads", system.metaserver.last_words())


if __name__ == "__main__":
    cluster.main()
