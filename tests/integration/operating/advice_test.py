"""What mend and the logs tell an operator to do is what helps."""

import json
import os
import subprocess
import threading
import xmlrpc.client
import xmlrpc.server

import cluster
from cluster import BIN, Scenario, eventually
from processes import DEADLINE

NOT_FOUND = 2  # the code of a fault
LEADER = {"leads": True, "epoch": "1", "level": 19, "members": []}


def mend(metaserver, *arguments):
    """Its exit code, output and complaint."""
    done = subprocess.run([BIN / "mend", "--metaserver", str(metaserver), *map(str, arguments)], capture_output=True,
                          text=True, timeout=DEADLINE)
    return done.returncode, done.stdout, done.stderr


class FakeServer(xmlrpc.server.SimpleXMLRPCServer):
    """A server of mendfs names the reason of a fault in a comment behind it."""

    def _marshaled_dispatch(self, *arguments):
        reply = super()._marshaled_dispatch(*arguments)
        return reply + b"<!-- reason: NoSuchMethod -->\r\n" if b"there is no method" in reply else reply


class Advice(Scenario):
    def serve(self, methods):
        """Starts a fake server, and returns its port."""
        server = FakeServer(("127.0.0.1", 0), logRequests=False)
        server.register_instance(methods)
        self.addCleanup(server.server_close)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        return server.server_address[1]

    def test_a_group_that_waits_for_its_dataservers(self):
        system = self.cluster(metaservers=3)
        system.kill_all()
        for server in system.metaservers:
            server.start(wait=False)
        for server in system.metaservers:
            with self.subTest(asked=server.name):
                eventually(lambda: mend(server.port, "meta", "status")[0] == 0, "all members are seen to run")
                eventually(lambda: "dataserver" in mend(server.port, "status")[2], "it names the reason")
                eventually(lambda: mend(server.port, "status")[1].count(" up\n") == 2, "both followers are up")

    def test_heal_is_advised_only_if_there_is_a_good_copy(self):
        system = self.cluster(dataservers=2)
        port = system.metaserver.port
        (system.mnt / "file").write_bytes(os.urandom(100))
        os.sync()
        system.corrupt(0, "/file")
        self.assertIn("mend heal /file", mend(port, "verify", "/file")[2])
        system.corrupt(1, "/file")
        for command in ("verify", "info"):
            complaint = mend(port, command, "/file")[2]
            self.assertIn("1 block with no good copy", complaint)
            self.assertNotIn("mend heal", complaint)

    def test_a_dataserver_that_was_taken_out(self):
        system = self.cluster(dataservers=2)
        with xmlrpc.client.ServerProxy(f"http://127.0.0.1:{system.dataservers[1].port}/RPC2") as dataserver:
            dataserver.node.stop()
            eventually(lambda: "Dataserver 1 was taken out" in mend(system.metaserver.port, "status")[1], "it is seen")
            slots = system.status()["slots"]
            self.assertEqual([slot["taken_out"] for slot in slots], [False, True])
            self.assertIn("node.start", slots[1]["trouble"])
            dataserver.node.start()
        eventually(lambda: not system.status()["slots"][1]["taken_out"], "it is back")

    def test_set_announces_only_a_real_migration_and_refuses_in_units(self):
        system = self.cluster(dataservers=2)
        port = system.metaserver.port
        (system.mnt / "empty").mkdir()
        self.assertNotIn("migrat", mend(port, "set", "--block-size", "4K", "/empty")[1])
        # A migration cannot finish while a file is open for writing.
        with open(system.mnt / "empty/open", "wb", buffering=0) as file:
            file.write(bytes(3072))
            os.fsync(file.fileno())
            code, output, _ = mend(port, "set", "--block-size", "4K", "/empty")
            self.assertEqual(code, 0)
            self.assertNotIn("migrat", output)
            self.assertIn("Existing files are migrated", mend(port, "set", "--block-size", "8K", "/empty")[1])
        for folder in ("/empty", system.mnt / "empty"):
            code, _, complaint = mend(port, "set", "--quota", "2K", folder)
            self.assertEqual(code, 1)
            self.assertIn("/empty already holds 3.0 KiB, which is 1.0 KiB more than a quota of 2.0 KiB", complaint)
        self.assertEqual(mend(port, "set", "--quota", "3K", "/empty")[0], 0)

    def test_a_gateway_with_wrong_dataservers_is_not_told_to_mount(self):
        system = self.cluster(dataservers=2)
        ports = [server.port for server in (system.metaserver, *reversed(system.dataservers))]
        done = subprocess.run([BIN / "gateway", *map(str, [system.ports.take(), *ports])], capture_output=True, text=True,
                              timeout=DEADLINE)
        self.assertIn("name only the metaserver", done.stderr)
        self.assertNotIn("fuseclient", done.stderr)

    def test_a_metaserver_of_an_older_version(self):
        class Older:
            def _dispatch(self, method, _):
                if method == "meta.members":
                    return LEADER
                raise xmlrpc.client.Fault(NOT_FOUND, f"there is no method '{method}': system.listMethods lists those")

        port = self.serve(Older())
        for command in (["status"], ["damaged"], ["meta", "recover", port]):
            with self.subTest(command=command):
                code, output, complaint = mend(port, *command)
                self.assertEqual(code, 2)
                self.assertNotIn("No metaserver", output)
                self.assertIn("runs an older version of mendfs than this mend: restart the servers", complaint)
        self.assertEqual(json.loads(mend(port, "status", "--json")[1])["state"], "unknown")

    def test_a_metaserver_from_before_the_planned_stop(self):
        class Earlier:
            def _dispatch(self, method, _):
                return LEADER | {"level": 18} if method == "meta.members" else {}

        port = self.serve(Earlier())
        for command in (["status"], ["upgrade", "status"], ["upgrade", "finish"]):
            with self.subTest(command=command):
                code, _, complaint = mend(port, *command)
                self.assertEqual(code, 2)
                self.assertRegex(complaint, "before 2.0.0.* one planned stop")

    def test_a_dataserver_that_refuses_a_scrub(self):
        class Refusing:
            def _dispatch(self, method, _):
                if method == "meta.members":
                    return LEADER
                if method == "ring.status":
                    return {"slots": [{"slot": 0, "address": f"127.0.0.1:{port}"}]}
                raise xmlrpc.client.Fault(NOT_FOUND, self.sentence)

        server = Refusing()
        port = self.serve(server)
        for sentence, shown in (("not\nnow", "refuses: not?now"), ("there is no method 'x'", "runs an older version")):
            with self.subTest(sentence=sentence):
                server.sentence = sentence
                code, output, _ = mend(port, "scrub")
                self.assertEqual(code, 1)
                self.assertIn(shown, output)


if __name__ == "__main__":
    cluster.main()
