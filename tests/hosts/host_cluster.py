"""A mendfs cluster on six hosts: a metaserver on m, dataservers on d0 to d3, mounts on c and wherever else."""

import hashlib
import inspect
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
import xmlrpc.client

import hosts  # first: it knows where the modules of the integration tests are
from cluster import BIN, SKIPPED, Scenario, require_fuse
from processes import DEADLINE, LONG_DEADLINE, User, eventually, http_status

META_PORT = 1111
DATA_PORT = 2222
DATA_HOSTS = ["d0", "d1", "d2", "d3"]


class HostMount:
    def __init__(self, host, process, path):
        self.host = host
        self.process = process
        self.point = path            # on the host
        self.path = host.path(path)  # for this process

    def is_mounted(self):
        table = pathlib.Path(f"/proc/{self.host.pid}/mountinfo").read_text()
        return any(line.split()[4] == str(self.point) for line in table.splitlines())


class HostCluster:
    def __init__(self, by_address=False, listen=None, start=True, key=None):
        """`by_address`: the ring knows IP addresses instead of host names. `listen`: for --listen of all servers.
        `key`: for the file that all programs get with --key."""
        self.network = hosts.Network(["m", *DATA_HOSTS, "c"])
        self.listen = listen
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="mendfs-test-"))
        self.with_key = ["--key", self.key_file("key", key)] if key else []
        self.metaserver = None
        self.dataservers = {}
        self.mounts = []
        self.ring = [f"{self.network[name].address if by_address else name}:{DATA_PORT}" for name in DATA_HOSTS]
        if start:
            try:
                self.start_servers()
                self.mount("c")
            except BaseException:
                self.close(show_logs=True)
                raise

    def start_servers(self):
        self.start_metaserver("m")
        for index in range(len(DATA_HOSTS)):
            self.start_dataserver(index)
        for name in DATA_HOSTS:
            eventually(lambda: self.answers(name, DATA_PORT), f"{name} answers")

    def start_metaserver(self, name, port=META_PORT):
        self.metaserver = self.start(name, "metaserver", [f"{name}:{port}", "--dir", self.directory / "metastore"])
        eventually(lambda: self.answers(name, port), f"the metaserver answers\n{self.metaserver.last_words()}")

    def start_dataserver(self, index, ring=None, host=None, metaserver=f"m:{META_PORT}"):
        arguments = [index, *(ring or self.ring), "--dir", self.directory / f"datastore{index}"]
        if metaserver:
            arguments += ["--metaserver", metaserver]
        self.dataservers[index] = self.start(host or DATA_HOSTS[index], "dataserver", arguments)

    def start(self, name, program, arguments):
        command = [BIN / program, *arguments, "--log-level", "debug", *self.with_key]
        if self.listen:
            command += ["--listen", self.listen]
        return self.network[name].start(f"{program} on {name}", command, self.directory / f"{program}-{name}.log",
                                        self.directory)

    def key_file(self, name, content):
        file = self.directory / name
        file.touch(0o600)
        file.write_text(content)
        return file

    def answers(self, name, port):
        host = self.network[name]
        with host.inside():
            return http_status(port, "/ready", host.address) == 200

    def mount_command(self, point):
        """The first mount makes the ring."""
        ring = [] if self.mounts else self.ring
        return [BIN / "fuseclient", point, f"m:{META_PORT}", *ring, *self.with_key]

    def mount(self, name, options=()):
        host = self.network[name]
        point = self.directory / f"mnt{len(self.mounts)}"
        point.mkdir()
        process = host.start(f"mount on {name}", [*self.mount_command(point), "-f", "--log-level", "debug", *options],
                             self.directory / f"mount{len(self.mounts)}-{name}.log", self.directory)
        mount = HostMount(host, process, point)
        self.mounts.append(mount)

        def is_there():
            if not process.alive():
                raise AssertionError(f"{process.name} has ended:\n{process.last_words()}")
            return mount.is_mounted()
        eventually(is_there, f"{point} is mounted\n{process.last_words()}")
        return mount

    @property
    def mnt(self):
        return self.mounts[0].path

    def mend(self, name, *arguments):
        """Its exit code, output and complaint, on that host."""
        done = subprocess.run([*self.network[name].enter, BIN / "mend", *map(str, [*arguments, *self.with_key])], capture_output=True,
                              text=True, timeout=DEADLINE)
        return done.returncode, done.stdout, done.stderr

    def status(self, name="m", port=META_PORT):
        with self.network[name].inside():
            with xmlrpc.client.ServerProxy(f"http://{self.network[name].address}:{port}/RPC2") as server:
                return server.ring.status()

    def is_well(self, name="m", port=META_PORT):
        status = self.status(name, port)
        return all(slot["state"] == "up" and slot["writable"] for slot in status["slots"]) and len(status["slots"]) == 4

    def close(self, show_logs=False):
        if show_logs:
            for log in sorted(self.directory.glob("*.log")):
                lines = log.read_text(errors="replace").splitlines()[-25:]
                print(f"--- {log.name}", *lines, sep="\n", file=sys.stderr)
        self.network.close()  # the mounts end with their namespaces
        shutil.rmtree(self.directory, ignore_errors=True)


def content_of(number):
    return hashlib.sha256(b"%d" % number).digest() * (1 + number % 40 * 50)


class Writer(User):
    """Writes files one after another, each with other bytes, until it is told to stop. Reads each a moment later."""

    _SCRIPT = inspect.getsource(content_of) + """
import hashlib, pathlib, select
folder = pathlib.Path({folder!r})
folder.mkdir()
for number in range({count}):
    if select.select([0], [], [], 0)[0]:
        break
    data = content_of(number)
    with open(folder / str(number), "wb") as file:
        file.write(data)
        os.fsync(file.fileno())
    assert (folder / str(number)).read_bytes() == data, f"{{number}} reads wrong"
    say(str(number))
say("end")
"""
    COUNT_MAX = 100_000

    def __init__(self, mount, folder, directory):
        super().__init__(self._SCRIPT.format(folder=str(mount.point / folder), count=self.COUNT_MAX), directory,
                         enter=mount.host.enter)
        self.folder = folder

    def done(self):
        return len(self.said())

    def goes_on(self, deadline=DEADLINE):
        """Three more files: the last of them was begun after this call."""
        before = self.done()
        eventually(lambda: self.done() >= before + 3, f"{self.folder}: files after the {before}th", deadline)

    def until_it_stands_or_goes_on(self):
        """Nothing for 2 s, or 50 more files: what was done to the network a moment ago has had its effect."""
        before, last, since = self.done(), -1, time.monotonic()

        def has_had_its_effect():
            nonlocal last, since
            if self.done() != last:
                last, since = self.done(), time.monotonic()
            return time.monotonic() - since > 2 or self.done() >= before + 50
        eventually(has_had_its_effect, f"{self.folder}: the writer stands still, or goes on")

    def stop(self):
        """Ends it; the number of files."""
        self.tell("stop")
        assert self.wait(LONG_DEADLINE) == 0, f"{self.folder}: the writer failed"
        return self.done() - 1


class HostScenario(Scenario):
    def host_cluster(self, **options):
        system = HostCluster(**options)
        self.addCleanup(lambda: system.close(show_logs=self._has_failed()))
        return system

    def writer(self, system, mount, folder):
        writer = Writer(mount, folder, system.directory)
        self.addCleanup(writer.end)
        return writer

    def check_files(self, mount, folder, count):
        """All that were written are there, whole, as another mount sees them."""
        self.assertGreater(count, 0)
        self.assertEqual(sorted(map(int, (path.name for path in (mount.path / folder).iterdir()))), list(range(count)))
        for number in range(count):
            self.assertEqual((mount.path / folder / str(number)).read_bytes(), content_of(number), f"{folder}/{number}")


def main():
    """The end of every scenario's file."""
    require_fuse()
    reason = hosts.why_not()
    if reason:
        print(f"skipped: {reason}")
        sys.exit(SKIPPED)
    result = unittest.main(verbosity=2, exit=False).result
    sys.exit(0 if result.wasSuccessful() else 1)
