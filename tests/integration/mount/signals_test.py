"""What signals do to calls that wait for a server: nothing, unless they end the process (signal(7): disk I/O is not
interrupted)."""

import re
import signal
import urllib.request

import cluster
from cluster import Scenario, eventually
from processes import DEADLINE

# Calls by way of ctypes, as Python itself tries again after EINTR. A signal with a handler comes ten times a second.
CALLS = """
import atexit, ctypes, signal
libc = ctypes.CDLL(None, use_errno=True)
signal.signal(signal.SIGALRM, lambda *_: None)
signal.siginterrupt(signal.SIGALRM, True)
signal.setitimer(signal.ITIMER_REAL, 0.1, 0.1)
atexit.register(signal.setitimer, signal.ITIMER_REAL, 0)  # Python gives up its handlers at the end
def call(name, *arguments):
    code = getattr(libc, name)(*arguments)
    say(f"{name}:{0 if code >= 0 else ctypes.get_errno()}")
    return code
"""


class Signals(Scenario):
    def test_changes_of_names_happen_once_and_succeed(self):
        system = self.cluster()
        (system.mnt / "old").write_bytes(b"x")
        system.metaserver.kill()
        names = {name: str(system.mnt / name).encode() for name in ("old", "new", "linked", "directory", "created")}
        user = self.user(system, CALLS + f"""
names = {names!r}
call("mkdir", names["directory"], 0o755)
call("link", names["old"], names["linked"])
call("rename", names["old"], names["new"])
call("open", names["created"], os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o644)
call("unlink", names["linked"])
say("done")
""")
        self.assertTrue(user.stands_still())
        system.metaserver.start()
        self.assertEqual(user.wait(), 0)
        self.assertEqual(user.said(), ["mkdir:0", "link:0", "rename:0", "open:0", "unlink:0", "done"])
        self.assertEqual(sorted(path.name for path in system.mnt.iterdir()), ["created", "directory", "new"])

    def test_a_log_gets_each_record_once(self):
        system = self.cluster()
        log = system.mnt / "log"
        user = self.user(system, CALLS + f"""
log = os.open({str(log)!r}, os.O_CREAT | os.O_APPEND | os.O_WRONLY)
say("open")
sys.stdin.readline()
for record in range(20):
    text = b"record %d\\n" % record
    while libc.write(log, text, len(text)) != len(text):
        say("again")
call("fsync", log)
call("close", log)
""")
        eventually(user.said, "the log is open")
        for slot in system.holders("/log")[:2]:
            system.dataserver(slot).kill()
        user.tell("go")
        self.assertTrue(user.stands_still())
        system.restart_servers()
        self.assertEqual(user.wait(), 0)
        self.assertEqual(user.said(), ["open", "fsync:0", "close:0"])
        self.assertEqual(log.read_text(), "".join(f"record {number}\n" for number in range(20)))

    def test_a_signal_that_ends_the_process_ends_its_wait(self):
        system = self.cluster()
        (system.mnt / "file").write_bytes(b"x" * 5000)
        for server in system.dataservers:
            server.kill()
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT, signal.SIGKILL):
            reader = self.user(system, f"""
import resource, signal
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
for number in (signal.SIGINT, signal.SIGQUIT):  # a shell has what it starts in the background ignore them
    signal.signal(number, signal.SIG_DFL)
file = os.open({str(system.mnt / "file")!r}, os.O_RDONLY)
say("open")
os.read(file, 10)
""")
            eventually(reader.said, "the file is open")
            self.assertTrue(reader.stands_still())
            reader.signal(number)
            self.assertEqual(reader.wait(), -number)

    def test_the_lookup_of_a_killed_process_gets_eintr(self):
        """After any other error, Linux 6.1 drops the name and detaches the mounts below it."""
        system = self.cluster(mount=False)
        port = system.ports.take()
        mount = system.mount(options=[f"metrics={port}"])

        def lookup_errors():
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=DEADLINE) as answer:
                return re.findall(r'errors_total{call="lookup",error="(EIO|EINTR)"}', answer.read().decode())

        def kill_a_waiting_user():
            """On a slow machine the kernel's attributes of the root expire, and it does not get to the lookup.
            No cache answers for a ".snap"."""
            system.metaserver.signal(signal.SIGCONT)
            user = self.user(system, f"""
os.stat({str(mount.path)!r})
os.kill({system.metaserver.pid}, {signal.SIGSTOP.value})
os.stat({str(mount.path / ".snap")!r})
""")
            if user.stands_still():
                user.signal(signal.SIGTERM)
            user.wait()
            return lookup_errors()

        self.assertEqual(eventually(kill_a_waiting_user, "a lookup is abandoned"), ["EINTR"])

    def test_a_started_program_does_not_wait_for_what_its_parent_wrote(self):
        system = self.cluster()
        # The settings have just made new replica sets. A write is synchronous until the mount has learnt of them.
        (system.mnt / "first").write_bytes(b"x")
        user = self.user(system, f"""
import subprocess
file = open({str(system.mnt / "file")!r}, "wb", buffering=0)
say("open")
sys.stdin.readline()
file.write(b"x" * 100)
subprocess.run(["true"], close_fds=True, check=True)
subprocess.run(["true"], close_fds=False, check=True, pass_fds=[])
say("ran")
file.close()
say("closed")
""")
        eventually(user.said, "the file is open")
        # The mount does not miss these dataservers yet, so the write returns before any of them has the bytes.
        holders = [system.dataserver(slot) for slot in system.holders("/file")[:2]]
        for holder in holders:
            holder.signal(signal.SIGSTOP)
        user.tell("go")
        eventually(lambda: user.said() == ["open", "ran"], "the programs have run, and the file is not closed")
        for holder in holders:
            holder.signal(signal.SIGCONT)
        self.assertEqual(user.wait(), 0)
        self.assertEqual((system.mnt / "file").read_bytes(), b"x" * 100)


if __name__ == "__main__":
    cluster.main()
