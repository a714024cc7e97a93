"""mend top and /api/load: who causes the load."""

import fcntl
import json
import os
import pty
import select
import signal
import struct
import subprocess
import termios
import unittest

import cluster
from cluster import BIN, eventually
from gateway import WithGateway, login
from installed_settings import COPIES
from processes import DEADLINE

BUSY, IDLE = 61001, 61002
SIZE = 1 << 20
RATES = ("read_bytes_per_second", "write_bytes_per_second", "calls_per_second")


def row_of(sample, table, key, value):
    """An empty one if there is none."""
    return next((row for row in sample[table] if str(row.get(key)).endswith(str(value))), {})


def bytes_of(row):
    return tuple(int(row.get("total", {}).get(name, 0)) for name in ("read_bytes", "write_bytes"))


class Top(WithGateway):
    def sample_with(self, condition, what):
        def look():
            sample = json.loads(self.mend("top", "--json").stdout)
            return condition(sample) and sample
        return eventually(look, what)

    def as_user(self, uid, folder, script):
        return self.user(self.system, f"import select\nos.chdir({str(folder)!r})\nos.setuid({uid})\n{script}")

    @unittest.skipUnless(os.geteuid() == 0, "only root can be other users")
    def test_the_busy_are_told_from_the_idle(self):
        self.mnt.chmod(0o777)
        (self.mnt / "there").write_bytes(bytes(SIZE))
        busy = self.system.mount(options=["allow_other"]).path
        self.assertEqual(self.as_user(IDLE, busy, "os.mkdir('idle')").wait(), 0)
        writer = self.as_user(BUSY, busy, """
open("there", "rb").read()
file = os.open("written", os.O_WRONLY | os.O_CREAT)
count = 0
while not select.select([0], [], [], 0.02)[0]:
    count += os.write(file, bytes(4096))
    os.fsync(file)
say(str(count))
""")

        def shows_it(sample):
            if not sample["users"]:  # no mount has reported yet
                return False
            mount, user = sample["mounts"][0], sample["users"][0]
            idle = [row_of(sample, "mounts", "client", self.mnt), row_of(sample, "users", "uid", IDLE)]
            return (mount["client"].endswith(str(busy)) and user.get("uid") == BUSY
                    and mount["write_bytes_per_second"] == user["write_bytes_per_second"] > 0 and user["wait_ms"] > 0
                    and all(row.get(rate) == 0 for row in idle for rate in RATES)
                    and all(row.get("write_bytes_per_second", 0) > 0 for row in sample["dataservers"]))
        self.sample_with(shows_it, "the busy mount and user come first, and the idle do nothing")
        writer.tell("enough")
        self.assertEqual(writer.wait(), 0)
        written = int(writer.said()[0])
        sample = self.sample_with(lambda sample: bytes_of(row_of(sample, "users", "uid", BUSY)) == (SIZE, written)
                                  and all(row.get("write_bytes_per_second") == 0 for row in sample["dataservers"]),
                                  "the user has read and written as much as the program says")
        self.assertEqual(bytes_of(row_of(sample, "mounts", "client", busy)), (SIZE, written))
        self.assertEqual(bytes_of(row_of(sample, "mounts", "client", self.mnt)), (0, SIZE))
        self.assertEqual(bytes_of(row_of(sample, "users", "uid", IDLE)), (0, 0))
        # What was sent again counts again.
        self.assertGreaterEqual(sum(bytes_of(row)[1] for row in sample["dataservers"]), COPIES * (SIZE + written))
        self.assertGreaterEqual(sum(bytes_of(row)[0] for row in sample["dataservers"]), SIZE)

    def test_accounts_are_counted_and_only_administrators_see_it(self):
        name = "4915112345678"  # It must not become a number.
        ann, boss = self.add_user(name, "--home", "/ann"), self.add_user("boss", "--home", "/", "--admin")
        self.put("/fs/file", bytes(SIZE), **login(ann))
        self.assertEqual(self.gateway.ask("GET", "/fs/file", headers={"Range": "bytes=0-999", **login(ann)})[0], 206)

        def total_of_ann():
            return row_of(self.gateway.json("GET", "/api/load", headers=login(boss))[1], "users", "account", name).get("total")
        eventually(lambda: (total_of_ann() or {}).get("calls") == 2, "both requests are counted")
        self.assertEqual(bytes_of({"total": total_of_ann()}), (1000, SIZE))
        self.assertIn(f"{name} (account)", self.mend("top", "--once").stdout)
        self.assertEqual(self.gateway.ask("GET", "/api/load", headers=login(ann))[0], 403)

    def test_who_does_not_answer_is_shown_so_and_who_waits_for_it(self):
        eventually(lambda: self.mend("top", "--json").returncode == 0, "all answer")
        stopped = self.system.mount()
        self.sample_with(lambda sample: row_of(sample, "mounts", "client", stopped.path).get("state") == "up", "it reports")
        (self.mnt / "file").touch()
        stopped.signal(signal.SIGSTOP)
        for server in self.system.dataservers[1:]:
            server.kill()
        self.user(self.system, f"file = os.open({str(self.mnt / 'file')!r}, os.O_WRONLY)\nos.write(file, bytes(9000))\nos.fsync(file)")
        sample = self.sample_with(lambda sample: row_of(sample, "mounts", "client", self.mnt).get("waiting") == 1
                                  and row_of(sample, "mounts", "client", stopped.path).get("state") != "up", "a write waits")
        self.assertNotIn("total", row_of(sample, "mounts", "client", stopped.path))  # its session ends soon
        self.assertEqual(row_of(sample, "users", "uid", os.geteuid())["waiting"], 1)
        self.assertEqual((sample["dataservers"][1]["state"], "total" in sample["dataservers"][1]), ("silent", False))
        done = self.mend("top", "--once")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, rf"\n1 127.0.0.1:{self.system.dataserver(1).port} +does not answer\n")
        self.assertIn("dataserver 1", done.stderr)
        self.system.metaserver.kill()
        self.assertEqual(self.mend("top").returncode, 2)

    def test_it_renews_itself_and_fits_the_terminal(self):
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 13, 64, 0, 0))
        top = subprocess.Popen([BIN / "mend", "top", "--metaserver", str(self.system.metaserver.port)], stdout=terminal)
        self.addCleanup(top.wait)
        self.addCleanup(top.kill)
        os.close(terminal)
        shown = b""
        while shown.count(b"\x1b[H\x1b[J") < 2:
            self.assertTrue(select.select([screen], [], [], DEADLINE)[0], shown)
            shown += os.read(screen, 4096)
        lines = shown.split(b"\x1b[H\x1b[J")[1].decode().splitlines()
        self.assertLess(len(lines), 13)
        self.assertEqual(max(map(len, lines)), 64)
        self.assertEqual([line.split()[0] for line in lines if "READ/s" in line], ["MOUNT", "USER", "DATASERVER"])


if __name__ == "__main__":
    cluster.main()
