"""Hosts with the same key, with another one and with none."""

import os
import secrets
import signal
import subprocess
import xmlrpc.client

import host_cluster
from cluster import BIN
from host_cluster import DATA_PORT, META_PORT, HostScenario
from processes import DEADLINE, eventually, http_status, workers_of

OPEN_PORT = 9100
# As a user of that host who has no key, and may not be able to read Python's modules.
ASK = """
import encodings.idna, os, xmlrpc.client
os.setgroups([])
os.setgid(65534)
os.setuid(65534)
server = xmlrpc.client.ServerProxy("http://127.0.0.1:1111/RPC2")
print(len(server.ring.status()["slots"]))
try:
    server.ns.list("/")
except xmlrpc.client.Fault as fault:
    print(fault.faultString)
"""


class Keys(HostScenario):
    def refused_mount(self, system, with_key):
        point = system.directory / "refused"
        point.mkdir(exist_ok=True)
        command = [BIN / "fuseclient", point, f"m:{META_PORT}", "--log-file", system.directory / "log", *with_key]
        done = subprocess.run([*system.network["c"].enter, *map(str, command)], capture_output=True, text=True,
                              timeout=DEADLINE)
        self.assertNotEqual(done.returncode, 0)
        return done.stderr

    def test_who_has_the_key_works_as_always(self):
        key = secrets.token_hex(32)
        system = self.host_cluster(key=key)
        writer = self.writer(system, system.mounts[0], "files")
        writer.goes_on(60)
        self.assertNotIn("whoever reaches this port", system.metaserver.log.read_text())
        self.check_files(system.mount("d0"), "files", writer.stop())
        self.assertEqual(system.mend("c", "status", "--metaserver", f"m:{META_PORT}")[0], 0)

        # Nobody else gets in, and each hears why.
        other = system.key_file("other", secrets.token_hex(32))
        self.assertIn("it has another key", self.refused_mount(system, ["--key", other]))
        self.assertIn("it wants the filesystem's key", self.refused_mount(system, []))
        done = subprocess.run([*system.network["c"].enter, BIN / "mend", "status", "--metaserver", f"m:{META_PORT}"],
                              capture_output=True, text=True, timeout=DEADLINE)
        self.assertEqual((done.returncode, done.stdout), (2, "This user cannot ask the leading metaserver\n"))
        self.assertIn("requires the cluster key", done.stderr)
        done = subprocess.run([*done.args, "--json"], capture_output=True, text=True, timeout=DEADLINE)
        self.assertEqual(done.returncode, 2)
        self.assertIn('"state": "unknown"', done.stdout)
        with system.network["c"].inside():
            for name, port in (("m", META_PORT), ("d0", DATA_PORT)):
                self.assertEqual(http_status(port, "/health", system.network[name].address), 403)

        # A dataserver with another key is as good as none.
        system.dataservers[1].kill()
        system.with_key = ["--key", other]
        system.start_dataserver(1)
        eventually(lambda: "it has another key" in system.status()["slots"][1].get("trouble", ""), "it is not known")

    def test_the_next_worker_of_a_mount_has_the_last_good_key(self):
        first = secrets.token_hex(32)
        system = self.host_cluster(start=False, key=first)
        system.start_servers()
        host, folder = system.network["c"], system.directory / "keys"
        for made in (folder, system.directory / "etc/mendfs"):
            made.mkdir(parents=True)
        host.run(["mount", "-t", "overlay", "none", "-o", f"lowerdir={system.directory}/etc:/etc", "/etc"])
        host.run(["mount", "--bind", host.names, "/etc/hosts"])
        host.run(["mount", "--bind", folder, "/etc/mendfs"])
        default = system.key_file("keys/key", first)
        system.with_key = []
        mount = system.mount("c")
        keeper = mount.process.pid

        def works():
            self.assertEqual(self.user(system, f"os.statvfs({str(mount.path)!r})").wait(), 0)
        works()
        for spoil in (default.unlink, lambda: default.write_text("mistyped"), lambda: default.chmod(0o644)):
            spoil()
            worker = mount.process.working_pid
            os.kill(worker, signal.SIGKILL)
            eventually(lambda worker=worker: set(workers_of(keeper)) - {worker}, "there is a new worker")
            works()
            # That worker follows the file once it is good again.
            new = secrets.token_hex(32)
            for name in ("key", "keys/key"):
                system.key_file(name, new).chmod(0o600)
            system.metaserver.kill()
            system.metaserver.start()
            works()

    def test_strangers_see_what_is_open_to_them(self):
        system = self.host_cluster(start=False, key=secrets.token_hex(32))
        arguments = ["--dir", system.directory / "metastore", "--listen", "0.0.0.0", "--plain", f"m:{OPEN_PORT}"]
        system.metaserver = system.start("m", "metaserver", [f"m:{META_PORT}", *arguments])
        eventually(lambda: system.answers("m", META_PORT), "the metaserver answers")
        address = system.network["m"].address
        with system.network["c"].inside():
            self.assertEqual(http_status(META_PORT, "/health", address), 403)
            eventually(lambda: http_status(OPEN_PORT, "/health", address) == 200, "the metaserver is healthy")
            with xmlrpc.client.ServerProxy(f"http://{address}:{OPEN_PORT}/RPC2") as server:
                eventually(lambda: "ring.status" in server.system.listMethods(), "the metaserver leads")
                with self.assertRaisesRegex(xmlrpc.client.Fault, "have the filesystem's key"):
                    server.ring.status()
        done = subprocess.run([*system.network["m"].enter, "python3", "-c", ASK], capture_output=True, text=True,
                              timeout=DEADLINE)
        self.assertEqual(done.stderr, "")
        slots, refusal = done.stdout.splitlines()
        self.assertEqual(slots, "0")
        self.assertIn("have the filesystem's key", refusal)


if __name__ == "__main__":
    host_cluster.main()
