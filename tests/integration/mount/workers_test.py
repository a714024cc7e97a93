"""A mount outlives its worker: upgrades, crashes, and servers that come late."""

import errno
import fcntl
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time
import unittest
import urllib.request

import cluster
from cluster import BIN, Scenario, eventually, is_mounted
from processes import DEADLINE, Mount
from worker_loads import Loads

# Each kind of descriptor, with nothing queued: a close delivers all.
IDLE_USER = """
import mmap
os.mkdir("folder")
names = {f"{number:0200}" for number in range(300)}
for name in names:
    os.mknod("folder/" + name)
listing = os.scandir("folder")
listed = [next(listing).name]
flags = {"appended": os.O_WRONLY | os.O_APPEND, "deleted": os.O_RDWR, "mapped": os.O_RDWR}
files = {name: os.open(name, os.O_CREAT | how) for name, how in flags.items()}
for file in files.values():
    os.write(file, b"a" * 4096)
    os.close(os.dup(file))
os.unlink("deleted")
mapping = mmap.mmap(files["mapped"], 4096)
mapping[:5] = b"dirty"
say("ready")
sys.stdin.readline()
assert sorted(listed + [entry.name for entry in listing]) == sorted(names)
mapping.flush()
for file in files.values():
    os.write(file, b"b")
    os.fsync(file)
os.posix_fadvise(files["deleted"], 0, 0, os.POSIX_FADV_DONTNEED)
assert os.pread(files["deleted"], 5000, 0) == b"a" * 4096 + b"b"
"""


def mend(*words):
    return subprocess.run([BIN / "mend", *map(str, words)], capture_output=True, text=True, timeout=2 * DEADLINE)


def metrics(port):
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=DEADLINE) as answer:
        return answer.read().decode().splitlines()


class WorkerScenario(Scenario):
    def upgrade(self, mount):
        before = mount.working_pid
        # A busy machine may find no pause that is long enough.
        eventually(lambda: mend("upgrade", "mounts", mount.path).returncode == 0, "it is upgraded")
        self.assertNotEqual(mount.working_pid, before)

    def ready_user(self, system, mount, script):
        user = self.user(system, f"os.chdir({str(mount.path)!r})\n{script}")
        eventually(user.said, "the user is ready")
        return user

    def errors_under_load(self, change, options=()):
        system = self.cluster(options=options)
        loads = Loads(system.mnt, system.directory)
        self.addCleanup(loads.kill)
        for _ in range(4):
            loads.go_on()
            change(system.mounts[0])
        loads.go_on()
        return {kind for errors, _ in loads.finish().values() for kind in errors}

    def check_idle_descriptors(self, change):
        system = self.cluster(options=["subdir=/lab"])
        user = self.ready_user(system, system.mounts[0], IDLE_USER)
        other = system.mount().path
        (other / "lab").rename(other / "renamed")
        change(system.mounts[0])
        user.tell("go on")
        self.assertEqual(user.wait(), 0)
        self.assertEqual((other / "renamed/appended").read_bytes(), b"a" * 4096 + b"b")
        self.assertEqual((other / "renamed/mapped").read_bytes(), b"dirty" + b"a" * 4091 + b"b")

    def mount_by(self, system, program, *words):
        path = system.directory / "own"
        mount = Mount("own", [program, *system.mount_command(path)[1:], "-f", *words], system.directory / "own.log",
                      system.directory, path)
        system.mounts.append(mount)
        mount.start()
        system.apply_installed_settings()
        return mount


class Upgrades(WorkerScenario):
    def test_no_call_fails(self):
        self.assertEqual(self.errors_under_load(self.upgrade), set())

    def test_descriptors_go_on(self):
        self.check_idle_descriptors(self.upgrade)

    def test_locks_stay_and_waits_for_them_go_on(self):
        system = self.cluster()
        script = "import fcntl\nfile = open('file', 'w')\nsay('open')\nfcntl.lockf(file, fcntl.LOCK_EX)\nsay('has')\ninput()"
        holder = self.ready_user(system, system.mounts[0], script)
        eventually(lambda: "has" in holder.said(), "the lock is taken")
        killed, waiter = (self.ready_user(system, system.mounts[0], script) for _ in range(2))
        self.upgrade(system.mounts[0])
        self.upgrade(system.mounts[0])
        with open(system.mount().path / "file", "w") as file:
            self.assert_errno(errno.EAGAIN, fcntl.lockf, file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        killed.signal(signal.SIGTERM)
        self.assertEqual((killed.wait(), waiter.said()), (-signal.SIGTERM, ["open"]))
        holder.tell("end")
        eventually(lambda: "has" in waiter.said(), "the waiter has the lock")

    def test_only_an_upgrade_runs_the_installed_program_and_only_one_that_works(self):
        system = self.cluster(mount=False)
        program = system.directory / "fuseclient"

        def install(source):
            os.rename(shutil.copy(source, system.directory / "new"), program)
        install(BIN / "fuseclient")
        mount = self.mount_by(system, program)
        install("/bin/false")
        refused = mend("upgrade", "mounts", mount.path)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("cannot take over", refused.stdout)
        mount.kill_worker()
        (mount.path / "folder").mkdir()
        install(BIN / "fuseclient")
        self.upgrade(mount)
        self.assertTrue(program.samefile(f"/proc/{mount.working_pid}/exe"))
        self.assertIn("no mount", mend("upgrade", "mounts", system.directory).stderr)
        mount.unmount()

    def upgrade_servers(self, system):
        """Returns what runs `mend upgrade finish`."""
        for server in system.servers:
            server.command[0] = str(BIN / "next" / os.path.basename(server.command[0]))
            server.restart()
        command = [BIN / "next/mend", "upgrade", "finish", "--metaserver", str(system.metaserver.port)]
        return lambda *words: subprocess.run([*command, *words], capture_output=True, text=True, timeout=DEADLINE)

    def test_a_mount_that_is_shut_out_goes_on_with_the_installed_program_after_a_crash(self):
        system = self.cluster(mount=False)
        program = shutil.copy(BIN / "fuseclient", system.directory)
        mount = self.mount_by(system, program)
        finish = self.upgrade_servers(system)
        eventually(lambda: finish("--force").returncode == 0, "the upgrade is finished")
        self.assert_errno(errno.EIO, os.mkdir, mount.path / "folder")
        os.rename(shutil.copy(BIN / "next/fuseclient", system.directory / "new"), program)
        mount.kill_worker()
        eventually(lambda: os.path.samefile(program, f"/proc/{mount.working_pid}/exe"), "the installed program runs")
        (mount.path / "folder").mkdir()

    def test_so_does_one_that_is_shut_out_while_its_worker_takes_over(self):
        system = self.cluster(mount=False)
        program = shutil.copy(BIN / "fuseclient", system.directory)
        mount = self.mount_by(system, program)
        finish = self.upgrade_servers(system)
        eventually(lambda: f"{mount.path} runs" in finish().stderr, "only the mount is too old")
        os.rename(shutil.copy(BIN / "next/fuseclient", system.directory / "new"), program)
        system.dataserver(0).signal(signal.SIGSTOP)  # so the fence does not hold
        mount.kill_worker()
        eventually(lambda: "is fenced" in system.metaserver.log.read_text(), "the worker takes over")
        mount.signal(signal.SIGSTOP)
        eventually(lambda: any('"fs.take_over"' in line for line in metrics(system.metaserver.port)), "it is told to ask again")
        system.dataserver(0).signal(signal.SIGCONT)
        eventually(lambda: finish("--force").returncode == 0, "the upgrade is finished")
        mount.signal(signal.SIGCONT)
        # A very slow machine finishes the take-over first, and then calls fail. But none hangs.
        self.user(system, f"os.mkdir({str(mount.path / 'folder')!r})").wait()
        self.assertIn("mount anew", mount.log.read_text())
        if "serving" in mount.log.read_text().partition("mount anew")[0]:
            self.skipTest("the take-over ended before the worker was shut out")
        self.assertTrue((mount.path / "folder").is_dir())

    def test_a_mount_of_the_last_release_does_not_hold_up_the_finish_once_it_is_upgraded(self):
        system = self.cluster(mount=False)
        program = shutil.copy(BIN / "fuseclient", system.directory)
        mount = self.mount_by(system, program)
        user = self.ready_user(system, mount, IDLE_USER)
        finish = self.upgrade_servers(system)
        eventually(lambda: f"{mount.path} runs" in finish().stderr, "the mount is too old")
        os.rename(shutil.copy(BIN / "next/fuseclient", system.directory / "new"), program)
        self.upgrade(mount)
        eventually(lambda: finish().returncode == 0, "the upgrade is finished")
        (mount.path / "noted at the new level").mkdir()
        mount.kill_worker()
        user.tell("go on")
        self.assertEqual(user.wait(), 0)

    def test_the_old_worker_goes_on_while_its_writes_wait(self):
        system = self.cluster(dataservers=2)
        system.dataserver(1).kill()
        user = self.ready_user(system, system.mounts[0], "with open('file', 'w') as file: say('open'); file.write('x')")
        self.assertTrue(user.stands_still())
        self.assertIn("it waits for", json.loads(mend("upgrade", "mounts", "--json", system.mnt).stdout)["error"])
        system.dataserver(1).start()
        self.assertEqual(user.wait(), 0)


class Crashes(WorkerScenario):
    def test_nothing_is_lost_in_silence_or_done_twice(self):
        # SQLite's words for a failed write, read and open. It opens for reading if it cannot for writing.
        of_sqlite = ("disk I/O error", "database disk image is malformed", "unable to open database file",
                     "attempt to write a readonly database")
        allowed = {"EIO", "ECONNABORTED", *(f"SQLite: {words}" for words in of_sqlite)}
        for options in ([], ["noresend"]):
            self.assertLessEqual(self.errors_under_load(Mount.kill_worker, options), allowed)

    def test_descriptors_with_nothing_queued_go_on(self):
        self.check_idle_descriptors(Mount.kill_worker)

    def test_a_file_in_a_snapshot_stays_open(self):
        system = self.cluster()
        (system.mnt / "file").write_bytes(b"old")
        eventually(lambda: mend("snapshot", "create", system.mnt, "then").returncode == 0, "there is a snapshot")
        (system.mnt / "file").write_bytes(b"new")
        with open(system.mnt / ".snap/then/file", "rb") as file:
            system.mounts[0].kill_worker()
            self.assertEqual(file.read(), b"old")

    def test_a_file_keeps_its_stripes_through_two_crashes(self):
        system = self.cluster()
        mount = system.mounts[0]
        user = self.ready_user(system, mount, """
old = os.open("file", os.O_RDWR | os.O_CREAT)
os.write(old, b"." * 65536)
os.fsync(old)
say("synced")
input()
try:
    os.pwrite(old, b".", 0)
except OSError:
    pass  # It has waited for the dataservers until the crash.
input()
new = os.open("file", os.O_RDWR)
os.pwrite(new, b"a" * 8192, 20480)
try:
    os.fsync(new)
except OSError:
    os.fsync(new)  # The first one reports the lost byte.
""")
        for server in system.dataservers:
            server.signal(signal.SIGSTOP)
        user.tell("write")
        self.assertTrue(user.stands_still())
        mount.kill_worker()
        for server in system.dataservers:
            server.signal(signal.SIGCONT)
        eventually(lambda: "crashes=1" in mount.log.read_text(), "the second worker serves")
        mount.kill_worker()
        user.tell("open it again")
        self.assertEqual(user.wait(), 0)
        self.assertEqual((system.mount().path / "file").read_bytes(), b"." * 20480 + b"a" * 8192 + b"." * 36864)

    def test_an_open_outlasts_two_crashes(self):
        system = self.cluster()
        mount = system.mounts[0]
        # For some seconds after a crash, the kernel has to look a cached name up again, and it does so only once.
        user = self.ready_user(system, mount, """
with open("file", "w") as file:
    file.write("content")
say("ready")
input()
os.stat("file")
say("cached")
input()
say(open("file").read())
""")
        # The open must get as far as the file without a request. So the kernel needs fresh attributes, which it fetches
        # only after the old ones have expired (timing::kCacheTrust).
        time.sleep(3.5)
        user.tell("stat")
        eventually(lambda: "cached" in user.said(), "the kernel has the name")
        mount.kill_worker()
        eventually(lambda: "crashes=1" in mount.log.read_text(), "the second worker serves")
        system.metaserver.signal(signal.SIGSTOP)
        user.tell("open")
        self.assertTrue(user.stands_still())
        mount.kill_worker()
        system.metaserver.signal(signal.SIGCONT)
        # Before Linux 6.9, a crash aborts every call that is under way.
        if user.wait() != 0 and tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) < (6, 9):
            self.skipTest("this kernel does not send requests again")
        self.assertEqual(user.said()[-1], "content")

    def test_a_change_that_was_under_way_is_not_repeated(self):
        for options in ([], ["noresend"]):
            system = self.cluster(options=options)
            user = self.ready_user(system, system.mounts[0], f"""
os.mkdir("folder")
os.chdir("folder")
os.mknod("kept")
os.stat("."), os.stat("kept")
os.kill({system.metaserver.pid}, {signal.SIGSTOP.value})
say("ready")
try:
    os.mkdir("once")
except OSError as error:
    sys.exit(error.errno)
""")
            self.assertTrue(user.stands_still())
            if options:  # a thread of the worker is to wait in the kernel: to forget "kept" needs the folder's lock
                system.metaserver.kill()
                self.assertTrue(user.stands_still())
            system.mounts[0].kill_worker()
            system.metaserver.signal(signal.SIGCONT)
            system.restart_servers()
            # On a slow machine it has only come to the lookup, which may be repeated.
            self.assertIn(user.wait(), (errno.EIO, errno.ECONNABORTED, 0))

    def test_a_mount_is_not_given_up_while_its_workers_serve(self):
        system = self.cluster()
        for number in range(12):
            system.mounts[0].kill_worker(signal.SIGUSR1)
            (system.mnt / str(number)).mkdir()
        system.mounts[0].unmount()

    def test_the_next_worker_needs_neither_the_key_file_nor_the_log(self):
        system = self.cluster(start=False)
        key, copy, log = (system.directory / name for name in ("key", "copy", "log"))
        key.touch(0o600)
        key.write_text(os.urandom(32).hex() + "\n")
        for server in system.servers:
            server.command += ["--key", str(key)]
        system.restart_servers()
        mount = self.mount_by(system, BIN / "fuseclient", "--key", shutil.copy(key, copy), "--log-file", log)
        eventually(lambda: "mounted" in log.read_text(), "it has logged")
        (mount.path / "before").mkdir()
        copy.unlink()
        log.unlink()
        log.mkdir()
        mount.kill_worker()
        (mount.path / "after").mkdir()

    def test_a_lock_ends_that_was_closed_while_one_worker_after_the_other_waited(self):
        system = self.cluster(options=["noresend"])
        user = self.ready_user(system, system.mounts[0],
                               "import fcntl\nfile = open('file', 'w')\nfcntl.flock(file, fcntl.LOCK_EX)\nsay('has')\ninput()")
        system.metaserver.kill()
        system.mounts[0].kill_worker()
        user.signal(signal.SIGKILL)
        user.wait()
        later = self.user(system, f"os.statvfs({str(system.mnt)!r})")
        self.assertTrue(later.stands_still())
        system.mounts[0].kill_worker()
        system.metaserver.start()
        with open(system.mnt / "file", "w") as file:
            eventually(lambda: not fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB), "the lock is free")

    def test_a_close_tells_of_lost_bytes_after_a_release_was_sent_again(self):
        system = self.cluster(dataservers=2)
        mount = system.mounts[0]
        # The end of a mapping releases its file, and waits for nothing.
        other = self.ready_user(system, mount, """
import ctypes, mmap
file = os.open("file", os.O_RDWR | os.O_CREAT)
ctypes.CDLL(None).mmap(None, ctypes.c_size_t(4096), mmap.PROT_READ, mmap.MAP_PRIVATE, file, ctypes.c_long(0))
os.close(file)
say("mapped")
input()
""")
        writer = self.ready_user(system, mount, """
file = os.open("file", os.O_WRONLY)
say("open")
input()
try:
    os.write(file, b"lost")
except OSError:
    input()
os.open("file", os.O_WRONLY)
try:
    os.close(file)
except OSError as error:
    say(str(error.errno))
""")
        system.dataserver(1).kill()
        writer.tell("write")
        eventually(lambda: "write blocked" in mount.log.read_text(), "the bytes are queued")
        system.metaserver.kill()
        mount.kill_worker()
        other.signal(signal.SIGKILL)
        other.wait()
        self.assertTrue(self.user(system, f"os.statvfs({str(system.mnt)!r})").stands_still())
        mount.kill_worker()
        system.restart_servers()
        writer.tell("close")
        self.assertEqual((writer.wait(), writer.said()[-1]), (0, str(errno.EIO)))

    def test_a_keeper_whose_mount_is_gone_leaves_the_next_one_alone(self):
        system = self.cluster(mount=False)
        old = self.mount_by(system, BIN / "fuseclient")
        old.signal(signal.SIGSTOP)
        subprocess.run(["fusermount3", "-u", "-z", old.path], check=True, timeout=DEADLINE)
        new = self.mount_by(system, BIN / "fuseclient")
        old.signal(signal.SIGTERM)
        old.signal(signal.SIGCONT)
        old.wait()
        self.assertTrue(is_mounted(new.path))

    def test_the_worker_has_its_own_name_and_goes_first_when_memory_is_short(self):
        mount = self.cluster().mounts[0]
        keeper, worker = (pathlib.Path(f"/proc/{pid}") for pid in (mount.pid, mount.working_pid))
        self.assertEqual([(one / "comm").read_text() for one in (keeper, worker)], ["fuseclient\n", "mendfs-worker\n"])
        self.assertGreater(*(int((one / "oom_score").read_text()) for one in (worker, keeper)))

    def test_each_restart_and_an_end_without_unmount_are_events_and_metrics(self):
        system = self.cluster(mount=False)
        port = system.ports.take()
        system.mount().unmount()
        mount = system.mount(options=[f"metrics={port}"])

        def events():
            lines = mend("events", "--json", "--metaserver", system.metaserver.port).stdout.splitlines()
            return [event["what"] for event in map(json.loads, lines) if "mount" in event]
        self.upgrade(mount)
        eventually(events, "the upgrade is told")
        mount.kill_worker()
        for after in ("crash", "upgrade"):
            self.assertIn(f'mendfs_mount_restarts_total{{after="{after}"}} 1', eventually(lambda: metrics(port), "metrics"))
        mount.kill()
        eventually(lambda: 'mendfs_metaserver_mount_events_total{what="vanished"} 1' in metrics(system.metaserver.port),
                   "the mount is missed")
        self.assertEqual(events(), ["upgraded", "restarted", "vanished"])


class LateServers(WorkerScenario):
    def test_calls_wait_for_them(self):
        system = self.cluster(start=False)
        mount = system.mount(options=["wait", "subdir=/lab"])
        os.statvfs(mount.path)
        mount.kill_worker()
        patient = self.user(system, f"os.mkdir({str(mount.path / 'patient')!r})")
        self.assertTrue(patient.stands_still())
        system.restart_servers()
        self.assertEqual(patient.wait(), 0)
        self.assertIn("patient", os.listdir(system.mount().path / "lab"))
        mount.unmount()
        self.assertEqual(os.listdir(mount.path), [])

    @unittest.skipUnless(os.geteuid() == 0, "only root can become somebody else")
    def test_a_user_who_has_waited_is_not_judged_by_what_root_was_shown(self):
        system = self.cluster(start=False)
        system.directory.chmod(0o755)
        mount = system.mount(options=["wait", "allow_other"])
        user = self.user(system, f"os.setuid(65534)\nos.listdir({str(mount.path)!r})")
        self.assertTrue(user.stands_still())
        mount.path.stat()
        system.restart_servers()
        self.assertEqual(user.wait(), 0)

    def test_calls_and_the_mount_can_end_without_them(self):
        system = self.cluster(start=False)
        mount = system.mount(options=["wait"])
        user = self.user(system, f"os.stat({str(mount.path / 'file')!r})")
        self.assertTrue(user.stands_still())
        user.signal(signal.SIGTERM)
        self.assertEqual(user.wait(), -signal.SIGTERM)
        mount.unmount()
        mount = system.mount(options=["wait", "timeout=1"])
        self.assert_errno(errno.EIO, os.listdir, mount.path)
        self.assertEqual(mount.terminate(), 0)
        self.assertFalse(is_mounted(mount.path))


if __name__ == "__main__":
    cluster.main()
