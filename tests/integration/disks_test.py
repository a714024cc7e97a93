"""A dataserver and its disk: --max-size, small disks, dead bytes, a disk that is missing, the names of its place."""

import errno
import os
import pathlib
import random
import re
import signal
import subprocess
import urllib.request

import cluster
from cluster import BIN, Scenario, eventually
from full_disk_test import ON_SMALL_DISK
from installed_settings import BLOCK_SIZE
from processes import DEADLINE, LET_GO_OF_MOUNTS

MIB = 1 << 20


def block_of(number):
    return random.Random(number).randbytes(4096) * 256


def fill(path):
    """Writes until there is no space."""
    try:
        with open(path, "wb", buffering=0) as file:
            for number in range(1000):
                file.write(block_of(number))
                if number % 4 == 0:
                    os.fsync(file.fileno())
    except OSError as error:
        assert error.errno == errno.ENOSPC, error
        return
    raise AssertionError("the space has no end")


def is_filled(path):
    size = path.stat().st_size
    return path.read_bytes() == b"".join(block_of(number) for number in range(size // MIB + 1))[:size]


def taken_by(directory):
    """As du counts; a file may go meanwhile."""
    said = subprocess.run(["du", "-s", "-B1", directory], capture_output=True, text=True).stdout
    return int(said.split()[0])


class Disks(Scenario):
    def pair(self, *options, wrap=lambda server: []):
        """Two dataservers, so each has all blocks."""
        system = self.cluster(dataservers=2, start=False)
        for server in system.dataservers:
            server.command = [*wrap(server), *server.command, *options]
        system.restart_servers()
        system.mount()
        return system

    def on_tmpfs(self, size):
        probe = subprocess.run([*ON_SMALL_DISK, "1m", "/tmp", "true"], capture_output=True, text=True)
        if probe.returncode != 0:
            self.skipTest(f"no filesystem can be mounted here: {probe.stderr.strip()}")
        return lambda server: [*ON_SMALL_DISK, size, str(server.store)]

    def events(self, system):
        return subprocess.run([BIN / "mend", "events", "--metaserver", str(system.metaserver.port)],
                              capture_output=True, text=True, timeout=DEADLINE).stdout

    def test_a_disk_that_holds_up_the_loop_is_named(self):
        system = self.cluster(dataservers=2, start=False)
        server, image, key = system.dataserver(1), system.directory / "image", system.directory / "key"
        server.store.mkdir()
        subprocess.run(["/sbin/mkfs.ext4", "-q", image, "64M"], check=True, capture_output=True)
        on_image = ["unshare", "--mount", "--propagation", "slave", "sh", "-c",
                    LET_GO_OF_MOUNTS + '; mount -o loop "$0" "$1" && shift && exec "$@"', str(image), str(server.store)]
        if subprocess.run([*on_image, "true"], capture_output=True).returncode != 0:
            self.skipTest("no loop device can be mounted here")
        key.touch(0o600)
        key.write_text(os.urandom(32).hex())
        server.command = [*on_image, *server.command]
        for each in system.servers:
            each.command += ["--key", str(key)]
        system.restart_servers()
        system.mount()
        system.until_writable()
        # The watchdog learns whom to tell from a probe of the loop, and those come between the heartbeats.
        eventually(lambda: system.metaserver.rpc.ring.status()["slots"][1]["since_ms"] > 3000, "it has served a while")

        def headline():
            return system.metaserver.rpc.ring.health()["verdict"]["headline"]
        disk = f"/proc/{server.pid}/root{server.store}"
        self.assertNotEqual(os.stat(disk).st_dev, os.stat(system.directory).st_dev)
        subprocess.run(["/sbin/fsfreeze", "--freeze", disk], check=True)
        try:
            writer = subprocess.Popen(["sh", "-c", 'echo late > "$0" && sync "$0"', system.mnt / "file"])
            named = f"Dataserver 1 runs, but it waits for its disk ({server.store.resolve()})"
            eventually(lambda: headline() == named, "the disk is named")
        finally:
            subprocess.run(["/sbin/fsfreeze", "--unfreeze", disk], check=True)
        self.assertEqual(writer.wait(DEADLINE), 0)
        self.assertEqual((system.mnt / "file").read_text(), "late\n")
        with urllib.request.urlopen(f"http://127.0.0.1:{server.port}/metrics", timeout=DEADLINE) as page:
            self.assertRegex(page.read().decode(), r"(?m)^mendfs_dataserver_disk_busy_seconds_total \d")
        os.kill(server.pid, signal.SIGSTOP)
        eventually(lambda: headline() == "Dataserver 1 does not answer", "a stopped process is not blamed on its disk")

    def test_a_store_stays_below_its_limit_and_refuses_a_lower_one(self):
        system = self.pair("--max-size", "40M")
        server, file = system.dataserver(0), system.mnt / "file"
        self.assertEqual(int(server.rpc.node.status()["total_bytes"]), 40 * MIB)
        fill(file)
        self.assertGreater(file.stat().st_size, 28 * MIB)
        self.assertLessEqual(taken_by(server.store), 40 * MIB)
        server.restart()
        server.kill()
        code, sentence = self.refusal([*server.command[:-1], "20M"])
        self.assertEqual(code, 2)
        server.command[-1] = re.search(r"pass --max-size (\w+) or more", sentence)[1]
        server.start()
        self.assertTrue(is_filled(file))
        file.unlink()
        system.empty_trash()
        eventually(lambda: taken_by(server.store) < 8 * MIB, "a full store frees what is deleted")

    def test_nine_tenths_of_a_small_disk_are_filled_with_data(self):
        system = self.pair(wrap=self.on_tmpfs("150m"))
        file = system.mnt / "file"
        fill(file)
        self.assertGreater(file.stat().st_size, 135 * MIB)
        file.unlink()
        system.empty_trash()
        eventually(lambda: all(int(server.rpc.node.status()["free_bytes"]) > 135 * MIB
                               for server in system.dataservers), "the space is free again")

    def test_overwrites_leave_no_more_dead_bytes_than_live_ones_and_an_allowance(self):
        system = self.pair(wrap=self.on_tmpfs("8g"))
        places, most = random.Random(1), 0
        data = block_of(0)[:MIB // 16]
        with open(system.mnt / "file", "wb", buffering=0) as file:
            file.write(bytes(data) * 256)
            for number in range(4096):
                os.pwrite(file.fileno(), data, places.randrange(256) * len(data))
                if number % 64 == 0:
                    most = max(most, int(system.dataserver(0).rpc.node.status()["stored_bytes"]))
        # 256 MiB were written over 16. What the mount has on its way is stored before it can be slowed down.
        self.assertLess(most, 2 * 17 * MIB + 96 * MIB)

    def test_a_machine_without_its_data_disk_does_not_fill_its_system_disk(self):
        wrap = self.on_tmpfs("64m")
        system = self.pair(wrap=wrap)
        (system.mnt / "file").write_bytes(block_of(1))
        server = system.dataserver(1)
        server.kill()
        system.metaserver.restart()
        server.command = server.command[len(wrap(server)):]
        server.start(wait=False)
        self.assertEqual(server.wait(), 1)
        self.assertRegex(server.last_words(1), f"nothing is mounted at {server.store.resolve()} .* --allow-unmounted")
        self.assertEqual(list(pathlib.Path(server.store, "segments").iterdir()), [])
        server.command.append("--allow-unmounted")
        server.start()
        eventually(lambda: int(server.rpc.node.status()["blocks"]) == MIB // BLOCK_SIZE, "it is rebuilt")

    def test_an_emptied_directory_is_rebuilt_and_that_is_an_event(self):
        system = self.pair()
        (system.mnt / "file").write_bytes(block_of(1))
        self.assertEqual(self.events(system), "")
        server = system.dataserver(1)
        server.kill()
        server.wipe()
        server.start()
        eventually(lambda: int(server.rpc.node.status()["blocks"]) == MIB // BLOCK_SIZE, "it is rebuilt")
        self.assertRegex(self.events(system), r"^[-\d :.]+ dataserver 1 started with an empty store[^\n]*\n$")

    def test_the_days_between_scrubs_are_an_option(self):
        system = self.cluster(dataservers=2, start=False)
        for number, options, days in ((0, [], 7), (1, ["--scrub-every", "30"], 30)):
            server = system.dataserver(number)
            server.command += options
            server.start()
            with urllib.request.urlopen(f"http://127.0.0.1:{server.port}/metrics", timeout=DEADLINE) as page:
                seconds = re.search(r"^mendfs_dataserver_scrub_every_seconds (.+)$", page.read().decode(), re.M)[1]
            self.assertEqual(float(seconds), days * 86400)

    def test_wrong_options_are_refused_with_what_would_work(self):
        command = self.cluster(dataservers=2, start=False).dataserver(0).command
        for options, said in ((["--max-size", "lots"], "512M"), (["--max-size", "500"], "at least 16M"),
                              (["--host", ""], "1 to 64 bytes"), (["--host", "a\nb"], "one line"),
                              (["--rack", "r" * 65], "1 to 64 bytes"), (["--host", "3"], "name it h3"),
                              (["--rack", "3"], "name it r3"),
                              *((["--scrub-every", days], "days from 1 to 365") for days in ("0", "366", "1.5", "12h")),
                              (["--volatile"], "goes with --redis"), (["--redis", "1"], "--max-size 512M"),
                              (["--redis", "elsewhere.invalid:1", "--max-size", "1G"], "--redis 127.0.0.1:1")):
            with self.subTest(options):
                code, sentence = self.refusal([*command, *options])
                self.assertEqual(code, 2)
                self.assertIn(said, sentence)


if __name__ == "__main__":
    cluster.main()
