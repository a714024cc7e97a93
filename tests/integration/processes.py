"""The processes of a test: servers, mounts, and users who may block. All of them end with the test, however it ends."""

import contextlib
import ctypes
import http.client
import os
import pathlib
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import xmlrpc.client

DEADLINE = 60.0  # seconds; for what should take one. Only a test that fails waits so long
LONG_DEADLINE = 300.0  # for what should take some ten
# For a shell in a mount namespace of its own, which has got the mounts of the tests beside it too: as long as it keeps
# them they do not end.
LET_GO_OF_MOUNTS = "awk '/ - fuse.mendfs / { print $5 }' /proc/self/mountinfo | xargs -r -n1 umount -l 2> /dev/null"


def eventually(condition, what, deadline=DEADLINE):
    """The first true value of condition(); fails with `what` when there is none before the deadline. What condition()
    raises (an OSError, a refused call) counts as false."""
    end = time.monotonic() + deadline
    last = None
    while True:
        asked = time.monotonic()
        try:
            value = condition()
            if value:
                return value
            last = value
        except (OSError, xmlrpc.client.Error, subprocess.SubprocessError) as error:
            last = error
        if time.monotonic() > end:
            raise AssertionError(f"not within {deadline:g} s: {what} (last: {last!r})")
        # A costly condition must not take the processor from the servers that it waits for.
        time.sleep(min(0.02 + 2 * (time.monotonic() - asked), 0.25))


def die_with_parent():
    PR_SET_PDEATHSIG = 1
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def workers_of(keeper):
    """The pids of the workers of a mount."""
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # others come and go
            if (process / "comm").read_bytes() == b"mendfs-worker\n":
                status = (process / "status").read_text()
                if f"\nPPid:\t{keeper}\n" in status and "\nState:\tZ" not in status:
                    found.append(int(process.name))
    return found


class Process:
    """A program of ours that is started, killed and started again with the same command line."""

    def __init__(self, name, command, log, directory):
        self.name = name
        self.command = [str(word) for word in command]
        self.log = log
        self.directory = directory
        self._process = None

    def start(self):
        assert not self.alive(), f"{self.name} runs already"
        with open(self.log, "ab") as log:
            self._process = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.directory,
                preexec_fn=die_with_parent)

    def alive(self):
        return self._process is not None and self._process.poll() is None

    @property
    def pid(self):
        return self._process.pid

    @property
    def working_pid(self):
        """Of a mount its worker, which has the memory, the threads and the connections."""
        return next(iter(workers_of(self.pid)), self.pid)

    def signal(self, number):
        if number in (signal.SIGSTOP, signal.SIGCONT) and self.is_mount() and self.alive():
            for worker in workers_of(self.pid):
                os.kill(worker, number)
        self._process.send_signal(number)

    def is_mount(self):
        return "fuseclient" in map(os.path.basename, self.command)

    def kill(self):
        """kill -9, and waits until it is gone."""
        if not self.alive():
            return
        workers = []
        with contextlib.suppress(OSError):
            workers = [os.pidfd_open(worker) for worker in workers_of(self.pid)] if self.is_mount() else []
        self._process.kill()
        self._process.wait()
        for worker in workers:
            select.select([worker], [], [], DEADLINE)
            os.close(worker)

    def terminate(self, deadline=DEADLINE):
        """SIGTERM; its exit code."""
        self._process.terminate()
        return self._process.wait(deadline)

    def wait(self, deadline=DEADLINE):
        return self._process.wait(deadline)

    def state(self):
        """For the report of a failed test: a process that a signal has ended says nothing in its log."""
        if self._process is None:
            return "not started"
        return "running" if self.alive() else f"ended with {self._process.returncode}"

    def last_words(self, count=15):
        try:
            return "\n".join(self.log.read_text(errors="replace").splitlines()[-count:])
        except FileNotFoundError:
            return ""


class Server(Process):
    def __init__(self, name, command, log, directory, port, store):
        super().__init__(name, command, log, directory)
        self.port = port
        self.store = store
        self._rpc = None

    def start(self, wait=True):
        super().start()
        if wait:
            eventually(self.healthy, f"{self.name} answers on port {self.port}\n{self.last_words()}")

    def healthy(self):
        if not self.alive():
            raise AssertionError(f"{self.name} has ended:\n{self.last_words()}")
        # A metaserver works before it serves, as during a conversion. Those of earlier versions have only /health.
        status = http_status(self.port, "/ready") if "metaserver" in map(os.path.basename, self.command) else 404
        return (http_status(self.port, "/health") if status == 404 else status) == 200

    def restart(self):
        self.kill()
        self.start()

    def wipe(self):
        """Loses the disk: the store is gone at the next start."""
        assert not self.alive()
        shutil.rmtree(self.store)

    @property
    def rpc(self):
        if self._rpc is None:
            self._rpc = xmlrpc.client.ServerProxy(f"http://127.0.0.1:{self.port}/RPC2")
        return self._rpc

    def kill(self):
        super().kill()
        if self._rpc is not None:
            self._rpc("close")()
            self._rpc = None


def http_status(port, path, host="127.0.0.1"):
    connection = http.client.HTTPConnection(host, port, timeout=DEADLINE)
    try:
        connection.request("GET", path)
        return connection.getresponse().status
    except http.client.HTTPException:
        return None
    finally:
        connection.close()


class Mount(Process):
    def __init__(self, name, command, log, directory, path):
        super().__init__(name, command, log, directory)
        self.path = path

    def start(self):
        self.path.mkdir(exist_ok=True)
        super().start()

        def answers():
            if not self.alive():
                raise AssertionError(f"{self.name} has ended:\n{self.last_words()}")
            return is_mounted(self.path) and self.path.stat()
        eventually(answers, f"{self.path} is mounted\n{self.last_words()}")

    def unmount(self, lazily=False, deadline=DEADLINE):
        """fusermount3 -u, as soon as nothing is open there; the seconds until the program has ended."""
        command = ["fusermount3", "-u"] + (["-z"] if lazily else []) + [str(self.path)]
        eventually(lambda: subprocess.run(command, capture_output=True).returncode == 0, f"{self.path} is unmounted")
        begin = time.monotonic()
        code = self.wait(deadline)
        assert code == 0, f"{self.name} ended with {code}:\n{self.last_words()}"
        return time.monotonic() - begin

    def kill_worker(self, number=signal.SIGKILL):
        """And waits until there is another one."""
        worker = eventually(lambda: workers_of(self.pid), "there is a worker")[0]
        os.kill(worker, number)
        eventually(lambda: set(workers_of(self.pid)) - {worker}, "there is a new worker")

    def clear(self):
        self.kill()
        if is_mounted(self.path):
            subprocess.run(["umount", "-l", str(self.path)], capture_output=True)


def is_mounted(path):
    escaped = str(path).replace("\\", "\\134").replace(" ", "\\040")
    with open("/proc/self/mountinfo") as table:
        return any(line.split()[4] == escaped for line in table)


class User:
    """A process that works in the mount. What may block there is done by one of these, never by the test itself: a fork
    of the test would inherit its open files, and their close would wait with it.

    `script` is Python; it says how far it is with say("..."). `enter` is a command that runs another one elsewhere.
    """

    _PRELUDE = """
import os, sys
def say(text):
    os.write(1, (text + "\\n").encode())
"""

    def __init__(self, script, directory, enter=()):
        self._said = tempfile.TemporaryFile(dir=directory)
        self._process = subprocess.Popen([*enter, sys.executable, "-c", self._PRELUDE + script], stdin=subprocess.PIPE,
                                         stdout=self._said, preexec_fn=die_with_parent)

    def said(self):
        return os.pread(self._said.fileno(), 1 << 20, 0).decode().split()

    def tell(self, line):
        self._process.stdin.write(line.encode() + b"\n")
        self._process.stdin.flush()

    def stands_still(self):
        """Waits until it has done nothing but wait for a second; whether it still runs then."""
        last, since = None, time.monotonic()

        def still():
            nonlocal last, since
            if not self.alive():
                return True
            now = self._steps()
            if now is None or now != last:
                last, since = now, time.monotonic()
            return time.monotonic() - since > 1.0
        eventually(still, "the user stands still")
        return self.alive()

    def _steps(self):
        """How often it has gone on after a wait; None while it runs, or would if there were a processor for it."""
        with open(f"/proc/{self._process.pid}/status") as file:
            status = dict(line.split(":", 1) for line in file)
        return None if status["State"].split()[0] == "R" else int(status["voluntary_ctxt_switches"])

    def alive(self):
        return self._process.poll() is None

    def signal(self, number):
        self._process.send_signal(number)

    def wait(self, deadline=DEADLINE):
        return self._process.wait(deadline)

    def end(self):
        self._process.kill()
        self._process.stdin.close()
        self._said.close()
        try:
            self._process.wait(1)
        except subprocess.TimeoutExpired:
            pass  # its exit waits for a server; it ends with the mount
