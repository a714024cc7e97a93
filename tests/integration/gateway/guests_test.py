"""What local users get from servers and a gateway that they do not run, if they lack the cluster key."""

import json
import os
import re
import secrets
import stat
import subprocess
import unittest

import cluster
from cluster import BIN, Scenario, eventually
from gateway import Gateway
from processes import DEADLINE

AS_NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
STREAM = cluster.SHARED.parent / "compat/level-18-monday.stream"
UPGRADE = ["-H", "Connection: Upgrade", "-H", "Upgrade: mendfs"]


def run(*command, **options):
    """Runs in the folder of the programs, which other users may not be able to reach by its path."""
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE, cwd=BIN,
                          **options)


def fetch(who, port, target, *options):
    return run(*who, "curl", "-sS", "--noproxy", "*", *options, f"http://127.0.0.1:{port}{target}").stdout


def call(who, port, method):
    return fetch(who, port, "/RPC2", "-d", f"<methodCall><methodName>{method}</methodName><params/></methodCall>")


@unittest.skipUnless(os.geteuid() == 0, "only root can be another user")
class Guests(Scenario):
    def test_servers_without_a_key_serve_only_root_and_their_own_user(self):
        system = self.cluster(dataservers=2)
        meta, data = system.metaserver.port, system.dataserver(0).port
        for port, method in ((meta, "checkpoint.list"), (meta, "surfstore.getfileinfomap"), (data, "file.list")):
            self.assertIn("admits only root and its own user", call(AS_NOBODY, port, method), method)
            self.assertIn("<params>", call([], port, method), method)
        for port, method in ((meta, "ring.status"), (data, "node.status")):
            self.assertIn("<params>", call(AS_NOBODY, port, method), method)
            self.assertIn("mendfs_", fetch(AS_NOBODY, port, "/metrics"))
            # The block protocol begins with this request.
            self.assertRegex(fetch(AS_NOBODY, port, "/", "-i", "-m", 20, *UPGRADE), r"\AHTTP/1.1 404 ")
        self.assertIn("admits only root", run(*AS_NOBODY, "./mend", "checkpoint", "list", "--metaserver", meta).stderr)

        databases = [file.parent for server in system.servers for file in server.store.glob("*/CURRENT")]
        self.assertEqual([stat.S_IMODE(folder.stat().st_mode) for folder in databases], [0o700] * 3)

    def test_a_server_without_a_key_serves_its_own_user_and_root(self):
        system = self.cluster(dataservers=0, start=False)
        server = system.metaserver
        os.chown(system.directory, 65534, 65534)
        server.command[:1] = ["env", "-C", str(BIN), *AS_NOBODY, "./metaserver"]
        server.start()
        for who in (AS_NOBODY, []):
            eventually(lambda who=who: "<params>" in call(who, server.port, "checkpoint.list"), "the call is answered")

    def test_guests_see_figures_but_no_names(self):
        system = self.cluster(dataservers=2, start=False)
        key = system.directory / "key"
        key.touch(0o600)
        key.write_text(secrets.token_hex(32))
        for server in system.servers:
            server.command += ["--key", str(key)]
        system.restart_servers()
        mnt = system.mount().path
        system.until_writable()
        meta = system.metaserver.port
        gateway = Gateway(system, "--key", key)
        self.addCleanup(gateway.kill)
        for name in ("secret-a", "secret-b"):
            with open(STREAM, "rb") as stream:
                self.assertEqual(run("./mend", "receive", mnt / name, stdin=stream).returncode, 0)
            folder = mnt / f"{name}-own"
            folder.mkdir(0o700)
            (folder / "file").write_bytes(os.urandom(100_000))
            self.assertEqual(run("./mend", "snapshot", "create", folder, "secret-name").returncode, 0)
            eventually((folder / ".snap/secret-name").exists, "the snapshot is taken")
            (folder / "file").unlink()
        system.empty_trash()  # so that only the snapshots keep the deleted files

        def snapshots(who):
            return json.loads(fetch(who, gateway.port, "/api/status"))["snapshots"]
        eventually(lambda: [len(snapshots([]).get(kind, [])) for kind in ("largest", "received")] == [2, 2],
                   "the snapshots are counted")
        questions = {"/api/status": lambda who: fetch(who, gateway.port, "/api/status"),
                     "/metrics": lambda who: fetch(who, meta, "/metrics"),
                     "mend status": lambda who: run(*who, "./mend", "status", "--json", "--metaserver", meta).stdout,
                     **{method: lambda who, method=method: call(who, meta, method)
                        for method in ("ring.status", "ring.health", "upgrade.status")}}
        private = re.compile(f"secret-|monday|{re.escape(str(mnt))}")
        for name, ask in questions.items():
            with self.subTest(name):
                self.assertRegex(ask([]), private)
                self.assertNotRegex(ask(AS_NOBODY), private)
                self.assertIn("(hidden)", ask(AS_NOBODY))
        self.assertEqual(snapshots(AS_NOBODY)["count"], snapshots([])["count"])
        series = [line.rpartition(" ")[0] for line in fetch(AS_NOBODY, meta, "/metrics").splitlines() if line[0] != "#"]
        self.assertEqual(len(series), len(set(series)), "Prometheus refuses duplicate series")
        self.assertIn('mendfs_metaserver_mirror_late{path="(hidden)"}', series)


if __name__ == "__main__":
    cluster.main()
