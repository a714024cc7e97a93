"""mend, as people and scripts use it."""

import json
import os
import pathlib
import re
import subprocess
import tempfile
import urllib.request

import cluster
from cluster import BIN, Scenario, eventually
from installed_settings import BLOCK_SIZE, COPIES
from processes import DEADLINE

NOBODY = "127.0.0.1:9"  # discard: no test and no mendfs listens there


class Mend(Scenario):
    def mend(self, *arguments, variable=None, cwd="/"):
        """Its exit code, output and complaint."""
        environment = {name: value for name, value in os.environ.items() if name != "MENDFS_METASERVER"}
        if variable is not None:
            environment["MENDFS_METASERVER"] = str(variable)
        done = subprocess.run([BIN / "mend", *map(str, arguments)], capture_output=True, text=True, timeout=DEADLINE,
                              env=environment, cwd=cwd)
        return done.returncode, done.stdout, done.stderr

    def test_status_of_a_cluster_with_a_dead_dataserver(self):
        system = self.cluster()
        port = system.metaserver.port
        (system.mnt / "file").write_bytes(bytes(5000))
        eventually(lambda: self.mend("status", "--metaserver", port)[0] == 0, "all is well")
        _, output, complaint = self.mend("status", "--metaserver", port)
        self.assertEqual(complaint, "")
        verdict, page = output.split("\n\n")
        self.assertEqual(verdict.splitlines()[0], "All is well")
        lines = page.splitlines()
        self.assertEqual(lines[0], f"metaserver   {f'127.0.0.1:{port}':<21} up, 2 inodes")
        self.assertEqual(lines[1], f"dataserver 0 {f'127.0.0.1:{system.dataserver(0).port}':<21} up")
        self.assertRegex(lines[2], r"^             [\d,]+ blocks, 0 repaired, [\d.]+ GiB free of [\d.]+ GiB, 0 MiB stored$")
        self.assertEqual(lines[3], f"             in {system.dataserver(0).store.resolve()}")
        self.assertRegex(lines[10], "^metadata     .*backup")
        self.assertEqual(lines[11], "trash        empty")
        self.assertTrue(lines[12].startswith("mount        ") and lines[12].endswith(str(system.mnt)), lines[12])
        state = json.loads(self.mend("status", "--json", "--metaserver", port)[1])
        self.assertEqual((state["state"], len(state["slots"]), state["slots"][1]["state"]), ("ok", 3, "up"))

        system.dataserver(1).kill()
        eventually(lambda: self.mend("status", "--metaserver", port)[0] == 1, "it is degraded")
        eventually(lambda: "down for " in self.mend("status", "--metaserver", port)[1], "the metaserver misses it")
        self.assertEqual(json.loads(self.mend("status", "--json", "--metaserver", port)[1])["state"], "degraded")

    def test_status_of_a_group_with_dead_metaservers(self):
        system = self.cluster(metaservers=3)
        ports = ",".join(str(server.port) for server in system.metaservers)
        eventually(lambda: self.mend("status", "--metaserver", ports)[0] == 0, "all is well")

        def until_shown(code, pattern):
            """In one answer: a member that is slow, or an election, gives these codes too."""
            def is_shown():
                found, output, _ = self.mend("status", "--metaserver", ports)
                return found == code and re.search(pattern, output)
            eventually(is_shown, f"mend status exits with {code}, and shows {pattern!r}")

        leader = system.leader()
        dead, second = (server for server in system.metaservers if server is not leader)
        dead.kill()
        until_shown(1, f"\nmetaserver   127.0.0.1:{dead.port} +down.*\n +start it again: ")
        members = json.loads(self.mend("status", "--json", "--metaserver", ports)[1])["group"]["members"]
        self.assertEqual(len(members), 3)
        second.kill()
        until_shown(2, f"metaserver   127.0.0.1:{dead.port} +down.*\n +start it again: until 2 of them are running")
        for server in (dead, second):
            server.start()
        eventually(lambda: self.mend("status", "--metaserver", ports)[0] == 0, "all is well again")

    def test_events_name_the_file_and_who_found_the_damage(self):
        system = self.cluster()
        port = system.metaserver.port
        (system.mnt / "folder").mkdir()
        path = system.mnt / "folder" / "file"
        path.write_bytes(b"x" * 5000)
        self.assertEqual(self.mend("events", "--metaserver", port), (0, "", ""))
        with subprocess.Popen([BIN / "mend", "events", "--follow", "--metaserver", str(port)], text=True,
                              stdout=subprocess.PIPE) as follower:
            self.addCleanup(follower.kill)
            system.corrupt(1, "/folder/file")
            system.dataserver(1).rpc.scrub.start()
            line = follower.stdout.readline()
            follower.terminate()
        self.assertRegex(line, r"^[\d-]+ [\d:.]+ /folder/file: block \d+ was damaged on dataserver 1, found by the scrub, "
                         r"repaired from dataserver [02] in [\d.]+ ms\n$")
        self.assertEqual(self.mend("events", "--metaserver", port), (0, line, ""))
        event = json.loads(self.mend("events", "--json", "--metaserver", port)[1])
        self.assertEqual((event["path"], event["server"], event["mended"]), ("/folder/file", 1, True))
        system.dataserver(2).kill()
        code, output, complaint = self.mend("events", "--metaserver", port)
        self.assertEqual((code, output), (1, line))
        self.assertIn("dataserver 2 does not answer", complaint)

    def test_servers_tell_metrics(self):
        system = self.cluster(dataservers=2)
        (system.mnt / "file").write_bytes(b"x" * 5000)
        primary = system.dataserver(system.holders("/file")[0])
        for server, wanted in ((system.metaserver, 'mendfs_metaserver_dataserver_up{slot="1",'),
                               (primary, 'mendfs_dataserver_call_duration_seconds_count{call="write"}')):
            with urllib.request.urlopen(f"http://127.0.0.1:{server.port}/metrics", timeout=DEADLINE) as answer:
                text = answer.read().decode()
            self.assertIn(wanted, text)
            for line in text.splitlines():
                self.assertRegex(line, r'^(# (HELP|TYPE) \w+ .+|\w+(\{(\w+="[^"]*",?)+\})? [-+.\de]+)$')

    def test_the_metaserver_is_found(self):
        system = self.cluster(dataservers=2)
        port = system.metaserver.port
        folder = system.mnt / "folder"
        folder.mkdir()
        first = f"0 127.0.0.1:{system.dataserver(0).port} up"
        for arguments, others in (
            (["--metaserver", port], {}),
            (["--metaserver", port], {"variable": NOBODY}),
            (["--metaserver", NOBODY, "--metaserver", port], {}),
            ([], {"variable": port}),
            ([], {"cwd": folder}),
            (["--at", folder], {"variable": NOBODY}),
        ):
            with self.subTest(arguments=arguments, others=others):
                code, output, complaint = self.mend("server", "list", *arguments, **others)
                self.assertEqual((code, complaint), (0, ""))
                self.assertEqual(output.splitlines()[0], first)

    def test_the_mount_point_of_an_idle_automount_is_the_root_of_the_filesystem(self):
        """Many kernels lack autofs, so strace imitates it. An idle automount has no extended attributes, and getxattr
        triggers it only if the path goes on after the mount point, if only with a slash."""
        system = self.cluster(dataservers=2)
        idle = ["strace", "-f", "-qq", "-o", os.devnull, "-P", system.mnt, "-e", "inject=getxattr:error=EOPNOTSUPP"]

        def run(*command):
            # LeakSanitizer does not work in a process that is traced.
            return subprocess.run([str(word) for word in (*idle, *command)], capture_output=True, text=True,
                                  timeout=DEADLINE, env={**os.environ, "LC_ALL": "C", "LSAN_OPTIONS": "detect_leaks=0"})
        if run("true").returncode != 0:
            self.skipTest("this system does not allow tracing")
        self.assertIn("not supported", run("getfattr", "-n", "user.mendfs.copies", system.mnt).stderr)
        done = run(BIN / "mend", "set", "--json", "--metaserver", system.metaserver.port, system.mnt)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(done.stdout, system.mend("set", "--json", "/"))

    def test_a_mount_names_its_metaserver_when_nobody_answers(self):
        system = self.cluster(dataservers=2)
        port = system.metaserver.port
        folder = system.mnt / "folder"
        folder.mkdir()
        waiting = subprocess.Popen(["/bin/sh", "-c", f"echo ready; read go; exec {BIN}/mend server list"], cwd=folder, text=True,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(waiting.kill)
        self.assertEqual(waiting.stdout.readline(), "ready\n")  # a shell begins with a look at its folder
        system.metaserver.kill()
        self.user(system, f"import os; os.listdir({str(folder)!r})")
        eventually(lambda: "blocked on the metaserver" in system.mounts[0].last_words(), "others wait")
        output, complaint = waiting.communicate("go\n", timeout=DEADLINE)
        for how, (code, output, complaint) in (
            (f"the mount of {system.mnt}", self.mend("server", "list", "--at", system.mnt)),
            ("the mount of the current folder", (waiting.returncode, output, complaint)),
        ):
            with self.subTest(how=how):
                self.assertEqual((code, output), (2, ""))
                self.assertRegex(complaint, f"^mend: no metaserver: 127.0.0.1:{port} does not answer: .*"
                                            f"\\(named by {how}\\)\n$")

    def test_nobody_there(self):
        code, output, complaint = self.mend("status", "--json", variable=NOBODY)
        self.assertEqual((code, json.loads(output)["state"]), (2, "down"))
        self.assertRegex(complaint, r"^mend: no metaserver: 127.0.0.1:9 does not answer: .*MENDFS_METASERVER\)\n$")

    def test_wrong_command_lines(self):
        for arguments, said in (
            ([], "mend --help"),
            (["server"], "mend server --help"),
            (["server", "move", "1"], "mend server move --help"),
            (["server", "move", "x", "1:2"], "mend server move --help"),
            (["server", "move", "1", "nonsense"], "not a port"),
            (["status", "--metaserver", "0"], "not a port"),
            (["status", "--metaserver", "1", "--at", "/"], "mend status --help"),
            (["status", "--at", "/proc"], "/proc lies in no mount of mendfs"),
            (["status", "and more"], "mend status --help"),
        ):
            with self.subTest(arguments=arguments):
                code, output, complaint = self.mend(*arguments, variable=NOBODY)
                self.assertEqual((code, output, complaint.count("\n")), (2, "", 1), complaint)
                self.assertIn(said, complaint)

    def test_a_misspelt_command_is_named(self):
        for words, wrong in ((["quota", "/a"], "quota"), (["snapshot", "creat", "/a", "b"], "creat")):
            done = subprocess.run([BIN / "mend", *words], capture_output=True, text=True)
            self.assertEqual(done.returncode, 2)
            self.assertIn(f'there is no command "{wrong}"', done.stderr)

    def test_every_subcommand_has_help(self):
        for arguments in ([], ["status"], ["server"], ["server", "list"], ["server", "move"]):
            with self.subTest(arguments=arguments):
                code, output, complaint = self.mend(*arguments, "--help")
                self.assertEqual((code, complaint), (0, ""))
                self.assertIn("--help", output)

    def test_the_copies_of_a_file(self):
        system = self.cluster()
        file = system.mnt / "folder" / "a file"
        file.parent.mkdir()
        file.write_bytes(os.urandom(10 * BLOCK_SIZE - 1))
        code, output, complaint = self.mend("info", file, "--blocks")
        self.assertEqual((code, complaint), (0, ""))
        self.assertIn(f"/folder/a file: {10 * BLOCK_SIZE - 1} bytes", output)
        self.assertEqual(output.count("good on dataserver"), 10 * COPIES, output)
        self.assertEqual(self.mend("verify", file)[0], 0)

        damaged = system.corrupt(1, "/folder/a file")
        code, output, complaint = self.mend("verify", "/folder/a file", "--metaserver", system.metaserver.port)
        self.assertEqual(code, 1)
        self.assertIn(f"block {damaged['block']}:", output)
        self.assertIn("damaged on dataserver 1", output)
        self.assertIn("mend heal /folder/a file", complaint)
        self.assertEqual(json.loads(self.mend("info", file, "--json")[1])["copies_wrong"], 1)
        code, output, complaint = self.mend("heal", file)
        self.assertEqual((code, output, complaint), (0, "/folder/a file: 1 copy repaired\n", ""))
        self.assertEqual(self.mend("verify", file)[0], 0)

        self.assertEqual(self.mend("info", file.parent)[0], 1)
        self.assertIn("/none", self.mend("info", "/none", "--at", system.mnt)[2])

    def test_a_file_that_a_dataserver_has_lost_as_a_whole(self):
        system = self.cluster()
        folder = system.mnt / "folder"
        folder.mkdir()
        (folder / "file").write_bytes(os.urandom(20_000))
        os.sync()
        number = str(system.locate("/folder/file")["data_number"])
        server = system.dataserver(1).rpc
        system.settle_writes()
        for block in server.block.list(number):
            server.block.corrupt(number, block["block"], "delete")
        self.assertEqual(server.block.list(number), [])
        self.assertIn("5 missing", self.mend("info", folder / "file")[1])
        self.assertEqual(self.mend("heal", folder / "file"), (0, "/folder/file: 5 copies repaired\n", ""))
        self.assertEqual(len(server.block.list(number)), 5)

    def test_a_file_whose_bytes_were_moved(self):
        system = self.cluster()
        folder = system.mnt / "folder"
        folder.mkdir()
        (folder / "file").write_bytes(os.urandom(20_000))
        number = system.locate("/folder/file")["data_number"]
        self.assertEqual(self.mend("set", "--block-size", "8192", folder)[0], 0)
        eventually(lambda: system.locate("/folder/file")["data_number"] != number, "the bytes are moved")
        located = system.locate("/folder/file")
        self.assertEqual(located["inode"], number)
        self.assertEqual(self.mend("verify", folder / "file"), (0, "/folder/file: all 9 copies are good\n", ""))
        system.corrupt(1, "/folder/file")
        self.assertEqual(self.mend("verify", folder / "file")[0], 1)
        self.assertEqual(self.mend("heal", folder / "file")[0], 0)
        self.assertIn("/folder/file: block", self.mend("events", "--at", system.mnt)[1])
        paths = system.metaserver.rpc.ns.paths([number, located["data_number"]])
        self.assertEqual(paths, {number: "/folder/file", located["data_number"]: "/folder/file"})

    def test_scrub(self):
        system = self.cluster()
        (system.mnt / "file").write_bytes(os.urandom(5000))
        os.sync()
        system.corrupt(2, "/file")
        code, output, complaint = self.mend("--metaserver", system.metaserver.port, "scrub", "--wait")
        self.assertEqual((code, complaint), (0, ""), output)
        self.assertRegex(output, r"dataserver 2 .* scrubbed \d+ blocks, 1 damaged, 1 repaired")
        self.assertEqual(self.mend("verify", system.mnt / "file")[0], 0)
        system.dataserver(0).kill()
        self.assertIn("does not answer", self.mend("scrub", "--status", "--at", system.mnt)[1])

    def test_locks(self):
        system = self.cluster(dataservers=2)
        user = self.user(system, f"""
import fcntl
file = open({str(system.mnt / 'file')!r}, "w")
fcntl.lockf(file, fcntl.LOCK_EX)
say("locked")
sys.stdin.readline()
""")
        eventually(lambda: user.said() == ["locked"], "it has its lock")
        code, output, complaint = self.mend("locks", "--at", system.mnt)
        self.assertEqual((code, complaint), (0, ""))
        self.assertRegex(output, r"^/file  held exclusive fcntl lock on bytes 0-end .* process \d+ of ")
        self.assertEqual(self.mend("locks", "--break", system.mnt / "file")[:2], (0, "/file: 1 lock broken\n"))
        self.assertEqual(self.mend("locks", "--at", system.mnt)[1], "")

    def test_a_new_key_is_for_its_owner(self):
        with tempfile.TemporaryDirectory() as folder:
            key = pathlib.Path(folder) / "key"
            with open(key, "w") as file:
                subprocess.run([BIN / "mend", "key", "new"], stdout=file, check=True, timeout=DEADLINE)
            self.assertRegex(key.read_text(), r"^[0-9a-f]{64}\n$")
            self.assertEqual(key.stat().st_mode & 0o007, 0)


if __name__ == "__main__":
    cluster.main()
