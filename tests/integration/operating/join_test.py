"""The life of a dataserver that joins: it waits, is added, starts again with the same line, and leaves for good."""

import json
import subprocess
import urllib.request

import cluster
from cluster import BIN, eventually
from processes import DEADLINE, LONG_DEADLINE


class Join(cluster.Scenario):
    def mend(self, *arguments):
        command = [BIN / "mend", "--metaserver", self.system.metaserver.port, *arguments]
        done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=LONG_DEADLINE)
        self.assertEqual(done.returncode, 0, f"{arguments}: {done.stdout}{done.stderr}")
        return done.stdout

    def state(self, server):
        with urllib.request.urlopen(f"http://127.0.0.1:{server.port}/health", timeout=DEADLINE) as answer:
            return json.load(answer)

    def said(self, server, words):
        return lambda: words in server.log.read_text(errors="replace")

    def test_of_one_dataserver(self):
        self.system = system = self.cluster(dataservers=2)
        port = system.ports.take()
        line = ["dataserver", "--join", system.metaserver.port, port]
        new = system._server("joining", line, port, "joining")
        system.dataservers.append(new)
        new.start()
        eventually(self.said(new, f"waiting to be added to the filesystem: mend server add 127.0.0.1:{port}"),
                   "it says what it waits for")
        self.assertEqual(self.state(new), {"program": "dataserver", "index": None, "state": "waiting",
                                           "takes_writes": False})

        self.mend("server", "add", f"localhost:{port}")
        eventually(lambda: self.state(new)["index"] == 2, "it has a number")
        content = bytes(range(256)) * 4000
        (system.mnt / "file").write_bytes(content)

        # Each starts again as it was started first, though there are more dataservers than two command lines name.
        for server in system.dataservers:
            server.restart()
        eventually(lambda: all(self.state(server)["takes_writes"] for server in system.dataservers), "all take writes")
        self.assertEqual((system.mnt / "file").read_bytes(), content)
        new.kill()
        eventually(lambda: system.status()["slots"][2]["state"] != "up", "the metaserver misses it")
        new.start()
        eventually(lambda: system.status()["slots"][2]["state"] == "up", "it is called again")
        self.assertIn(f"localhost:{port}", self.mend("server", "list"), "others find it where it was added")
        new.kill()
        new.wipe()
        new.start()
        eventually(lambda: self.state(new)["state"] == "serving", "an emptied one is filled again")

        self.mend("server", "drain", 2, "--wait")
        eventually(self.said(new, "this dataserver has left its filesystem for good"), "it says that it can go")
        self.assertEqual(self.state(new)["state"], "left")
        new.kill()
        self.assertEqual((system.mnt / "file").read_bytes(), content)
        # With the old directory it is no part of anything, with an empty one it may join again.
        new.start()
        eventually(lambda: self.state(new)["state"] == "left", "it still says so")
        new.kill()
        new.wipe()
        new.start()
        eventually(lambda: self.state(new)["state"] == "waiting", "it waits to be added")

    def test_command_lines_that_make_no_sense(self):
        for arguments, reason in (
                (["0"], "at least two dataservers"),
                (["--join", "1111", "2222", "3333"], "only its own port"),
                (["--join", "1111"], "index is required"),
                (["--join", "nonsense", "2222"], "nonsense"),
                (["first", "2222", "3333"], "'first' is no index"),
                (["2", "2222", "3333"], "index 2 is not one of the 2 ports named")):
            with self.subTest(arguments=arguments):
                code, line = self.refusal([BIN / "dataserver", *arguments])
                self.assertEqual(code, 2)
                self.assertIn(reason, line)


if __name__ == "__main__":
    cluster.main()
