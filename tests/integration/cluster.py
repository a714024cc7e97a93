"""Real servers and real mounts, for tests that play the user.

    class MyTest(Scenario):
        def test_something(self):
            cluster = self.cluster(dataservers=3)     # all running, mounted on cluster.mnt
            (cluster.mnt / "file").write_bytes(b"...")
            cluster.dataserver(1).kill()
            ...

A cluster has the settings of `mend init` (installed_settings.py). A test of the original layout (512-byte blocks, two
copies, round robin, read audit, no trash) asks for it with the decorator `@cluster.original_layout`.

Everything lives in one temporary directory and ends with the test, also when it fails (then the logs are shown). Ports
are taken from a range of its own, with a lock each, so tests run side by side. Nothing sleeps for a fixed time:
eventually() waits for a condition until a deadline.
"""

import contextlib
import fcntl
import http.client
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
import xmlrpc.client

# Each folder of tests has a link to this file. Who imports it finds the other shared modules too.
SHARED = pathlib.Path(__file__).resolve().parent
sys.path.append(str(SHARED))

import installed_settings  # noqa: E402
from processes import DEADLINE, Mount, Server, User, eventually, is_mounted  # noqa: E402

__all__ = ["BIN", "Cluster", "Scenario", "eventually", "is_mounted", "main", "original_layout"]

BIN = pathlib.Path(os.environ.get("MENDFS_BIN", SHARED.parents[1] / "build" / "bin"))
SKIPPED = 77  # what ctest takes for "cannot be run here"
# A ring keeps the addresses of its dataservers for ever, so the stores in tests/compat need these.
OLD_STORES_PORTS = range(21001, 21004)


class Ports:
    """Free ports below those that the kernel gives to outgoing connections, each locked while this object lives."""

    RANGE = range(OLD_STORES_PORTS.stop, 30000)
    _next = RANGE.start + os.getpid() * 37 % len(RANGE)

    def __init__(self):
        self._locks = []

    def take(self):
        for _ in self.RANGE:
            Ports._next = self.RANGE.start + (Ports._next + 1 - self.RANGE.start) % len(self.RANGE)
            if self.take_this(Ports._next):
                return Ports._next
        raise AssertionError("no free port")

    def take_this(self, port):
        """Whether it was free."""
        directory = pathlib.Path(tempfile.gettempdir()) / "mendfs-test-ports"
        directory.mkdir(exist_ok=True)
        lock = open(directory / str(port), "w")
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            with socket.socket() as probe:
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                probe.bind(("127.0.0.1", port))
        except OSError:
            lock.close()
            return False
        self._locks.append(lock)
        return True

    def release(self):
        for lock in self._locks:
            lock.close()


class PortTaken(OSError):
    """By another program, or by a test that runs beside this one."""


class Cluster:
    """One metaserver or a group of them, some dataservers, any number of mounts; the first is `mnt`."""

    def __init__(self, dataservers=3, mount=True, options=(), start=True, data_ports=(), metaservers=1,
                 original_layout=False):
        self._needs_settings = not original_layout
        self.ports = Ports()
        for port in data_ports:
            if not self.ports.take_this(port):
                self.ports.release()
                raise PortTaken(f"port {port} is taken, and no other will do")
        meta_ports = [self.ports.take() for _ in range(metaservers)]
        data_ports = data_ports or [self.ports.take() for _ in range(dataservers)]
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="mendfs-test-"))
        self.mounts = []
        self._settled_bytes = 0
        self.metaservers = self._metaservers(meta_ports)
        self.dataservers = [
            self._server(f"dataserver{i}", ["dataserver", i, *data_ports], port, f"datastore{i}")
            for i, port in enumerate(data_ports)
        ]
        try:
            if start:
                for server in self.servers:
                    server.start(wait=False)
                for server in self.servers:
                    eventually(server.healthy, f"{server.name} answers")
            if start and mount:
                self.mount(options=options)
                self.until_writable()
        except BaseException:
            self.close(show_logs=True)
            raise

    def _metaservers(self, ports):
        if len(ports) == 1:
            return [self._server("metaserver", ["metaserver", ports[0]], ports[0], "metastore")]
        config = self.directory / "cluster.conf"
        config.write_text("".join([f"M: {len(ports)}\n", *(f"metadata{i}: {port}\n" for i, port in enumerate(ports))]))
        return [self._server(f"metaserver{i}", ["metaserver", "--config", config, i], port, f"metastore{i}")
                for i, port in enumerate(ports)]

    def _server(self, name, command, port, store):
        store = self.directory / store
        program, *arguments = command
        return Server(name, [BIN / program, *arguments, "--dir", store, "--log-level", "debug"],
                      self.directory / f"{name}.log", self.directory, port, store)

    def new_dataserver(self):
        """Runs, and has no place yet."""
        port = self.ports.take()
        name = f"dataserver{len(self.dataservers)}"
        server = self._server(name, ["dataserver", "--join", self.metaserver.port, port], port, name)
        self.dataservers.append(server)
        server.start()
        return server

    @property
    def metaserver(self):
        """The first, or the only one."""
        return self.metaservers[0]

    def leader(self, among=None):
        """The metaserver that serves mounts, once there is one. `among`: those that would answer."""
        def leads(server):
            try:
                return server.rpc.meta.members()["leads"]
            except (OSError, xmlrpc.client.Error, http.client.HTTPException):
                return False
        return eventually(lambda: next(
            (server for server in among or self.metaservers if server.alive() and leads(server)), None),
            "a metaserver leads")

    def let_lead(self, server):
        eventually(lambda: self.leader().rpc.meta.transfer(f"127.0.0.1:{server.port}"), f"{server.name} leads")

    def change_group(self, leader, mend):
        """mend() runs `mend meta add` or `remove`. An election refuses that, or cuts it short when it is done."""
        is_repeated = False

        def is_changed():
            nonlocal is_repeated
            self.let_lead(leader)
            done = mend()
            was_done = is_repeated and ("is a member already" in done.stderr or "is no member" in done.stderr)
            if done.returncode == 0 or was_done:
                return True
            is_repeated = True
            raise subprocess.SubprocessError(done.stderr)
        eventually(is_changed, "the group is changed")

    @property
    def servers(self):
        return [*self.metaservers, *self.dataservers]

    @property
    def mnt(self):
        return self.mounts[0].path

    def dataserver(self, index):
        return self.dataservers[index]

    def mount_command(self, path, options=()):
        metaservers = ",".join(str(server.port) for server in self.metaservers)
        command = [BIN / "fuseclient", path, metaservers, *(server.port for server in self.dataservers)]
        for option in options:
            command += ["-o", option]
        return command

    def mount(self, options=()):
        name = f"mnt{len(self.mounts)}"
        path = self.directory / name
        mount = Mount(name, [*self.mount_command(path, options), "-f", "--log-level", "debug"],
                      self.directory / f"{name}.log", self.directory, path)
        self.mounts.append(mount)
        mount.start()
        # With "wait", the servers may not be running yet.
        if self._needs_settings and "wait" not in options:
            self.apply_installed_settings()
        return mount

    def apply_installed_settings(self, programs=BIN):
        """Requires a mount, because the first mount creates the filesystem. A dataserver without --host counts as a
        host of its own."""
        hosts = {server.command[server.command.index("--host") + 1] if "--host" in server.command else server.name
                 for server in self.dataservers}

        def set_root(*options):
            return json.loads(self.mend("set", "--json", *options, "/", programs=programs))
        # An election can refuse the command. A mount with "subdir" has made a folder, which is migrated first.
        if eventually(lambda: set_root(*installed_settings.options_for(len(hosts))), "the root is set")["following"]:
            eventually(lambda: set_root()["following"] == 0, "all folders have the settings")
        self._needs_settings = False

    def mend(self, *arguments, programs=BIN):
        """Runs a command that must succeed, and returns its output."""
        command = [programs / "mend", "--metaserver", ",".join(str(server.port) for server in self.metaservers), *arguments]
        done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE)
        if done.returncode != 0:
            raise subprocess.SubprocessError(f"mend {arguments}: {done.stdout}{done.stderr}")
        return done.stdout

    def empty_trash(self):
        """Deleted files and old versions keep their inodes and their blocks until then."""
        eventually(lambda: self.mend("trash", "empty", "--json", "/"), "the trash is emptied")

    def settle_writes(self):
        """Call it before damaging a block. Half a second after a direct write that the mount has not confirmed, the
        primary forwards the data once more (timing::kDirectConfirm), which would overwrite the damage."""
        if self._segment_bytes() != self._settled_bytes:
            time.sleep(1.5)
            self._settled_bytes = self._segment_bytes()

    def _segment_bytes(self):
        total = 0
        for segment in self.directory.glob("datastore*/segments/*"):
            with contextlib.suppress(FileNotFoundError):
                total += segment.stat().st_size
        return total

    def corrupt(self, index, path, *arguments):
        """Runs `corrupt` on that dataserver; what it says with --json."""
        done = self.run_corrupt(index, path, *arguments, "--json")
        assert done.returncode == 0, f"corrupt failed: {done.stderr}"
        return json.loads(done.stdout)

    def run_corrupt(self, index, path, *arguments):
        self.settle_writes()
        command = [BIN / "corrupt", self.dataserver(index).port, path, *arguments]
        return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE)

    def kill_all(self):
        for process in [*self.mounts, *self.servers]:
            process.kill()

    def restart_servers(self):
        for server in self.servers:
            if not server.alive():
                server.start(wait=False)
        for server in self.servers:
            eventually(server.healthy, f"{server.name} answers")

    def close(self, show_logs=False):
        if show_logs:
            for process in [*self.servers, *self.mounts]:
                print(f"--- {process.name} ({process.state()})\n{process.last_words()}", file=sys.stderr)
        for mount in self.mounts:
            mount.clear()
        for server in self.servers:
            server.kill()
        self.ports.release()
        shutil.rmtree(self.directory, ignore_errors=True)

    # What the servers say of themselves, in one place: the methods people call (system.listMethods).

    def status(self):
        return self.metaserver.rpc.ring.status()

    def until_writable(self):
        """The first mount waits only 2 s for the dataservers, which sync several times before they take writes.

        New placement groups count as incomplete until their dataservers have reported them, and `mend status` exits
        with 1 until then, so this also waits for those reports."""
        def is_ready():
            status = self.leader().rpc.ring.status()
            return (all(slot["state"] == "up" and slot["writable"] for slot in status["slots"])
                    and all(len(held["complete"]) == len(held["holders"]) for held in status["lists"]))
        eventually(is_ready, "all dataservers take writes and have reported their placement groups")

    def holder_of(self, checkpoint):
        """It led when that was made, and may not lead any more."""
        return next(server for server in self.metaservers if checkpoint in server.rpc.checkpoint.list())

    def is_whole(self):
        """Every block has as many good copies as are wanted, on servers that run."""
        return all(len(held["complete"]) == len(held["holders"]) == held["copies"] for held in self.status()["lists"])

    def locate(self, path):
        return self.metaserver.rpc.ns.locate(path)

    def holders(self, path, block=0):
        """Returns the numbers of the dataservers that store this block of the file, the primary first."""
        located = self.locate(path)
        return located["holders"][(located["start"] + block // located["stripe_blocks"]) % located["slot_count"]]


def original_layout(test):
    """Decorates a test, or a class of tests, whose clusters keep the layout of servers that are started by hand."""
    test.has_original_layout = True
    return test


class Scenario(unittest.TestCase):
    """A test with clusters that end with it."""

    maxDiff = 2000
    has_original_layout = False
    SECONDS_MAX = 800  # of one test that hangs; ctest's own limit would leave mounts behind

    def run(self, result=None):
        def too_long(*_):
            raise AssertionError(f"the test took longer than {self.SECONDS_MAX} s")
        signal.signal(signal.SIGALRM, too_long)
        signal.alarm(self.SECONDS_MAX)
        try:
            return super().run(result)
        finally:
            signal.alarm(0)

    def user(self, system, script):
        user = User(script, system.directory)
        self.addCleanup(user.end)
        return user

    def cluster(self, **options):
        test = getattr(self, self._testMethodName)
        options.setdefault("original_layout", getattr(test, "has_original_layout", self.has_original_layout))
        cluster = Cluster(**options)
        self.addCleanup(lambda: cluster.close(show_logs=self._has_failed()))
        return cluster

    def _has_failed(self):
        outcome = self._outcome
        result = getattr(outcome, "result", None)
        return any(test is self for test, _ in [*result.failures, *result.errors]) or not outcome.success

    def refusal(self, command, **options):
        """Runs a command that must fail; its exit code and the one line it says."""
        done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE,
                              **options)
        self.assertNotEqual(done.returncode, 0, f"{command} succeeded: {done.stdout}")
        lines = done.stderr.strip().splitlines()
        self.assertTrue(lines, f"{command} failed without a word")
        return done.returncode, lines[-1]

    def assert_errno(self, number, function, *arguments):
        with self.assertRaises(OSError) as caught:
            function(*arguments)
        self.assertEqual(caught.exception.errno, number, f"{os.strerror(caught.exception.errno)}, "
                         f"not {os.strerror(number)}")


def require_fuse():
    if not os.path.exists("/dev/fuse"):
        sys.exit("/dev/fuse is missing, so nothing can be mounted: run `modprobe fuse`, or give the container the device")


def main():
    """The end of every scenario's file."""
    require_fuse()
    result = unittest.main(verbosity=2, exit=False).result
    if result.skipped and len(result.skipped) == result.testsRun:
        sys.exit(SKIPPED)
    sys.exit(0 if result.wasSuccessful() else 1)
