"""fuseclient as a program: going into the background, refusing with a sentence, and coming to an end."""

import contextlib
import errno
import os
import pathlib
import re
import signal
import socket
import subprocess
import unittest
import urllib.request

import cluster
from cluster import BIN, Scenario, eventually, is_mounted
from processes import DEADLINE, workers_of


class Ends(Scenario):
    def test_it_returns_once_the_mount_answers_and_ends_with_the_unmount(self):
        system = self.cluster(mount=False)
        mountpoint = system.directory / "background"
        mountpoint.mkdir()
        pid_file = system.directory / "pid"
        reader, writer = os.pipe()
        done = subprocess.run(
            [str(word) for word in system.mount_command(mountpoint)] + ["--pid-file", str(pid_file), "--log-file",
                                                                        str(system.directory / "log")],
            capture_output=True, text=True, timeout=DEADLINE, pass_fds=[writer])
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertTrue(is_mounted(mountpoint))
        (mountpoint / "file").write_bytes(b"at once")
        pid = int(pid_file.read_text())
        os.close(writer)
        self.assertEqual(os.read(reader, 1), b"", "what it inherited is closed")
        self.assertEqual(os.readlink(f"/proc/{pid}/cwd"), "/")

        subprocess.run(["fusermount3", "-u", str(mountpoint)], check=True)
        eventually(lambda: not pathlib.Path(f"/proc/{pid}").exists(), "it ends")

    def test_it_stays_in_the_callers_process_group_until_it_has_mounted(self):
        """During an automount, autofs lets only the automounter's process group reach the mountpoint."""
        system = self.cluster(mount=False)
        mountpoint, pid_file = system.directory / "background", system.directory / "pid"
        mountpoint.mkdir()
        os.mkfifo(pid_file)  # The keeper stops here, just after it has mounted.
        command = [*system.mount_command(mountpoint), "--pid-file", pid_file, "--log-file", system.directory / "log"]
        caller = subprocess.Popen([str(word) for word in command], start_new_session=True)
        self.addCleanup(subprocess.run, ["fusermount3", "-u", "-z", str(mountpoint)])
        eventually(lambda: is_mounted(mountpoint), "it is mounted")
        groups = {}
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):  # others come and go
                groups[int(process.name)] = os.getpgid(int(process.name))
        keeper = int(pid_file.read_text())
        self.assertEqual(caller.wait(DEADLINE), 0)
        self.assertEqual(groups[keeper], caller.pid)
        self.assertNotIn(caller.pid, [os.getsid(pid) for pid in (keeper, *workers_of(keeper))])

    def test_its_log_goes_to_the_users_state_and_not_into_the_current_folder(self):
        system = self.cluster(mount=False)
        mountpoint, folder = system.directory / "mnt", system.directory / "folder"
        for directory in (mountpoint, folder):
            directory.mkdir()
        folder.chmod(0o555)
        environment = {**os.environ, "XDG_STATE_HOME": str(system.directory / "state")}
        subprocess.run([str(word) for word in system.mount_command(mountpoint)], check=True, cwd=folder,
                       env=environment, timeout=DEADLINE)
        self.addCleanup(subprocess.run, ["fusermount3", "-u", str(mountpoint)])
        self.assertEqual(list(folder.iterdir()), [])
        logs = pathlib.Path("/var/log/mendfs") if os.geteuid() == 0 else system.directory / "state" / "mendfs"
        log = logs / f"fuseclient-{str(mountpoint)[1:].replace('/', '-')}.log"
        self.assertIn("mounted", log.read_text())
        log.unlink()

    def test_sigterm_ends_it_for_all_its_users_although_servers_are_away(self):
        system = self.cluster()
        user = self.user(system, f"""
file = open({str(system.mnt / "file")!r}, "wb", buffering=0)
file.write(b"x" * 5000)
say("written")
sys.stdin.read()
""")
        eventually(user.said, "the file is open and written")
        for server in system.servers:
            server.kill()
        self.assertEqual(system.mounts[0].terminate(), 0)

    def test_it_lives_as_long_as_a_file_is_open_there(self):
        system = self.cluster()
        path = system.mnt / "file"
        with open(path, "w+b", buffering=0) as file:
            file.write(b"before")
            subprocess.run(["fusermount3", "-u", "-z", str(system.mnt)], check=True)
            self.assertFalse(is_mounted(system.mnt))
            file.write(b" and after")
            self.assertEqual(os.pread(file.fileno(), 100, 0), b"before and after")
        self.assertEqual(system.mounts[0].wait(), 0)
        self.assertEqual((system.mount().path / "file").read_bytes(), b"before and after")

    @unittest.skipUnless(os.geteuid() == 0, "only root can bind mounts")
    def test_it_lives_as_long_as_it_is_mounted_in_another_place(self):
        system = self.cluster()
        (system.mnt / "file").write_bytes(b"x")
        other = system.directory / "other"
        other.mkdir()
        subprocess.run(["mount", "--bind", str(system.mnt), str(other)], check=True)
        try:
            subprocess.run(["fusermount3", "-u", str(system.mnt)], check=True)
            self.assertEqual((other / "file").read_bytes(), b"x")
            (other / "new").write_bytes(b"y")
        finally:
            subprocess.run(["umount", str(other)], check=True)
        self.assertEqual(system.mounts[0].wait(), 0)

    def test_a_killed_process_leaves_a_directory_in_which_another_one_waits(self):
        system = self.cluster()
        (system.mnt / "directory").mkdir()
        mnt = system.mount().path
        users = [self.user(system, f"""
directory = os.open({str(mnt / "directory")!r}, os.O_RDONLY)
say("open")
sys.stdin.readline()
try:
    os.stat({name!r}, dir_fd=directory)
except FileNotFoundError:
    say("missing")
""") for name in ("a", "b")]
        for user in users:
            eventually(user.said, "the directory is open")
        system.metaserver.signal(signal.SIGSTOP)
        for user in users:
            user.tell("go")
            self.assertTrue(user.stands_still())
        users[1].signal(signal.SIGKILL)
        self.assertEqual(users[1].wait(), -signal.SIGKILL)
        self.assertEqual(users[0].said(), ["open"])
        system.metaserver.signal(signal.SIGCONT)
        self.assertEqual(users[0].wait(), 0)
        self.assertEqual(users[0].said(), ["open", "missing"])

    def test_sequential_reads_come_in_large_requests(self):
        device = os.stat(self.cluster().mnt).st_dev
        setting = pathlib.Path(f"/sys/class/bdi/{os.major(device)}:{os.minor(device)}/read_ahead_kb")
        if not os.access(setting, os.W_OK):  # as an ordinary user, or with /sys read-only as in most containers
            self.skipTest(f"{setting} may not be written here")
        self.assertEqual(setting.read_text().strip(), "1024")

    def test_sigterm_unmounts(self):
        system = self.cluster()
        self.assertEqual(system.mounts[0].terminate(), 0)
        self.assertFalse(is_mounted(system.mnt))


class Metrics(Scenario):
    @cluster.original_layout
    def test_a_mount_tells_metrics_once_it_has_the_port(self):
        system = self.cluster()
        port = system.ports.take()

        def metrics():
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=DEADLINE) as answer:
                return answer.read().decode()

        with socket.create_server(("127.0.0.1", port)):
            mnt = system.mount(options=[f"metrics={port}"]).path
            (mnt / "file").write_bytes(b"x" * 5000)
        text = eventually(metrics, "the port is free, and the mount has it")
        for line in (f'mendfs_mount_info{{mountpoint="{mnt}"}} 1', 'mendfs_mount_call_bytes_total{call="write"} 5000',
                     f'mendfs_mount_server_up{{server="dataserver 1",address="127.0.0.1:{system.dataserver(1).port}"}} 1',
                     "mendfs_mount_failed_calls_total 0"):
            self.assertIn(line, text.splitlines())
        system.dataserver(1).kill()

        def is_missed():
            (mnt / "file").read_bytes()  # only a server that the mount needs can be down
            return re.search(r'^mendfs_mount_server_up{server="dataserver 1".* 0$', metrics(), re.MULTILINE)

        eventually(is_missed, "the dataserver is away")


class Refuses(Scenario):
    def setUp(self):
        self.system = self.cluster(dataservers=2, mount=False)
        self.mountpoint = self.system.directory / "mountpoint"
        self.mountpoint.mkdir()

    def sentence(self, *command):
        return self.sentence_of([BIN / "fuseclient", *command, "--log-file", self.system.directory / "log"])

    def sentence_of(self, command):
        _, line = self.refusal(command)
        self.assertTrue(line.startswith("fuseclient: "), line)
        return line

    def test_a_missing_mountpoint(self):
        self.assertIn("mkdir", self.sentence(self.system.directory / "missing", self.system.metaserver.port))

    def test_a_mountpoint_in_use(self):
        mounted = self.system.mount().path
        self.assertIn("mounted already", self.sentence(mounted, self.system.metaserver.port))

    def test_a_stale_mountpoint(self):
        mount = self.system.mount()
        mount.kill()
        self.assertIn("fusermount3 -u", self.sentence(mount.path, self.system.metaserver.port))

    def test_no_metaserver(self):
        port = self.system.ports.take()
        self.assertIn(str(port), self.sentence(self.mountpoint, port))

    def test_a_missing_dataserver_is_named(self):
        self.system.dataserver(1).kill()
        line = self.sentence(*self.system.mount_command(self.mountpoint)[1:])
        self.assertIn(str(self.system.dataserver(1).port), line)

    def test_another_order_of_dataservers(self):
        self.system.mount()
        ports = [server.port for server in self.system.dataservers]
        line = self.sentence(self.mountpoint, self.system.metaserver.port, *reversed(ports))
        self.assertIn(str(ports[0]), line, "the first difference and the right line")

    def test_too_few_open_files(self):
        command = " ".join(str(word) for word in self.system.mount_command(self.mountpoint))
        line = self.sentence_of(["bash", "-c", f"ulimit -n 64; exec {command} --log-file {self.system.directory}/log"])
        self.assertIn("ulimit -Hn", line)

    def test_unknown_options(self):
        self.assertIn("-o nonsense", self.sentence(self.mountpoint, self.system.metaserver.port, "-o", "nonsense"))

    def test_read_only(self):
        (self.system.mount().path / "file").write_bytes(b"x")
        mnt = self.system.mount(options=["ro"]).path
        self.assertEqual((mnt / "file").read_bytes(), b"x")
        self.assert_errno(errno.EROFS, (mnt / "file").write_bytes, b"y")


class Servers(Scenario):
    def test_a_taken_port_is_named(self):
        system = self.cluster(dataservers=2, mount=False)
        for program, arguments in (("metaserver", [system.metaserver.port]),
                                   ("dataserver", [0, *(server.port for server in system.dataservers)])):
            _, line = self.refusal([BIN / program, *arguments, "--dir", system.directory / f"second-{program}"])
            self.assertIn(str(arguments[-2] if program == "dataserver" else arguments[0]), line)

    def test_one_process_to_a_directory(self):
        system = self.cluster(dataservers=2, mount=False)
        _, line = self.refusal([BIN / "metaserver", system.ports.take(), "--dir", system.metaserver.store])
        self.assertIn("use", line)

    def test_a_store_of_another_slot_is_refused(self):
        system = self.cluster(dataservers=2)
        for server in system.dataservers:
            server.kill()
        ports = [server.port for server in system.dataservers]
        _, line = self.refusal([BIN / "dataserver", 0, *ports, "--dir", system.dataserver(1).store])
        self.assertRegex(line, "slot|dataserver 1")

    def test_sigterm_ends_a_server(self):
        system = self.cluster(dataservers=2, mount=False)
        for server in system.servers:
            self.assertEqual(server.terminate(), 0, server.name)
            server.start()

    def test_help_and_version(self):
        for program in ("metaserver", "dataserver", "fuseclient", "corrupt"):
            for option in ("--help", "--version"):
                done = subprocess.run([BIN / program, option], capture_output=True, text=True)
                self.assertEqual(done.returncode, 0)
                self.assertTrue(done.stdout)
            self.refusal([BIN / program, "--nonsense"])


class Corrupt(Scenario):
    def test_it_says_what_it_did_and_refuses_what_it_cannot(self):
        system = self.cluster(dataservers=5)
        (system.mnt / "file").write_bytes(b"x" * 100)
        listed = system.corrupt(0, "/file", "--list")
        first, *others = listed["blocks"][0]
        told = system.run_corrupt(first, "/file")
        self.assertEqual(told.returncode, 0, told.stderr)
        self.assertRegex(told.stdout, r"block 0 .*byte \d+ .*was 0x[0-9a-f]{2}, is 0x[0-9a-f]{2}")
        elsewhere = next(slot for slot in range(5) if slot not in (first, *others))
        refused = system.run_corrupt(elsewhere, "/file")
        self.assertEqual(refused.returncode, 1)
        self.assertIn(str(system.dataserver(first).port), refused.stderr)
        self.assertEqual(system.run_corrupt(0, "/missing").returncode, 1)

    def test_the_same_seed_damages_the_same(self):
        system = self.cluster()
        (system.mnt / "file").write_bytes(os.urandom(20_000))
        told = []
        for _ in range(2):
            told.append(system.corrupt(1, "/file", "--seed", 42))
            del told[-1]["place"]  # a mended copy lies elsewhere
            system.mend("heal", "/file")
            inode = str(told[-1]["inode"])
            eventually(lambda: not system.dataserver(1).rpc.block.verify(inode)["bad"], "it is mended")
        self.assertEqual(told[0], told[1])


if __name__ == "__main__":
    cluster.main()
