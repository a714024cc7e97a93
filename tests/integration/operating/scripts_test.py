"""scripts/up, status and down, in a folder of their own and on free ports."""

import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

import cluster
from cluster import BIN, Ports, Scenario, eventually, is_mounted
from processes import LONG_DEADLINE

SCRIPTS = pathlib.Path(__file__).parents[3] / "scripts"


def has_ended(pid):
    """With all its threads: they keep its files and ports while the first one is a zombie already."""
    try:
        status = pathlib.Path(f"/proc/{pid}/status").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return True
    return "State:\tZ" in status and "Threads:\t1\n" in status


class Scripts(Scenario):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="mendfs-scripts-")
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        self.mnt = self.root / "mnt"
        self.ports = Ports()
        self.addCleanup(self.ports.release)
        self.meta_port, self.gateway_port, mount_port, *self.data_ports = [self.ports.take() for _ in range(8)]
        self.s3_port = self.ports.take()
        shutil.copytree(SCRIPTS, self.root / "scripts")
        (self.root / "build").symlink_to(BIN.parent.resolve())
        for name in ("build", "deps"):  # what is tested is built and installed
            (self.root / "scripts" / name).write_text("#!/bin/sh\n")
        self.replace("cluster.sh", r"^metaserver_port=.*", f"metaserver_port={self.meta_port}")
        self.replace("cluster.sh", r"^gateway_port=.*", f"gateway_port={self.gateway_port}")
        self.replace("cluster.sh", r"^s3_port=.*", f"s3_port={self.s3_port}")
        self.replace("cluster.sh", r"^mount_port=\S+", f"mount_port={mount_port}")
        self.replace("cluster.sh", r"^dataserver_ports=.*", f"dataserver_ports=({' '.join(map(str, self.data_ports))})")
        self.addCleanup(self.end)

    def replace(self, script, pattern, text):
        path = self.root / "scripts" / script
        changed, count = re.subn(pattern, text, path.read_text(), flags=re.MULTILINE)
        self.assertEqual(count, 1, f"{pattern} in {script}")
        path.write_text(changed)

    def end(self):
        for name in self.names():
            self.kill(name)
        if is_mounted(self.mnt):
            subprocess.run(["umount", "-l", self.mnt], capture_output=True)

    def names(self):
        folder = self.root / ".mendfs" / "pid"
        return [path.name for path in folder.iterdir()] if folder.exists() else []

    def pid(self, name):
        return int((self.root / ".mendfs" / "pid" / name).read_text().split()[0])

    def kill(self, name):
        pid = self.pid(name)
        try:
            os.kill(pid, signal.SIGKILL)
        except ProcessLookupError:
            return
        # Until then the scripts take it for one that runs.
        eventually(lambda: has_ended(pid), f"{name} has ended")

    def script(self, name, *arguments):
        with tempfile.TemporaryFile("w+") as output:  # a pipe would be kept open by what the script starts
            done = subprocess.run([self.root / "scripts" / name, *arguments], stdout=output, stderr=output,
                                  stdin=subprocess.DEVNULL, timeout=LONG_DEADLINE)
            output.seek(0)
            return done.returncode, output.read()

    def up(self):
        code, output = self.script("up")
        self.assertEqual(code, 0, output)
        return output

    def status(self):
        return self.script("status")[0]

    def test_up_twice_status_and_down(self):
        self.assertEqual(self.status(), 2)
        self.assertIn(f"http://127.0.0.1:{self.gateway_port}", self.up())
        (self.mnt / "file").write_bytes(b"kept")
        eventually(lambda: self.status() == 0, "all is well")
        self.assertIn("up already", self.up())
        (self.mnt / "file").unlink()
        subprocess.run([BIN / "mend", "trash", "restore", self.mnt / "file"], check=True, capture_output=True)
        self.assertEqual(self.script("down")[0], 0)
        self.assertFalse(is_mounted(self.mnt))
        self.assertEqual(self.names(), [])
        self.up()
        self.assertEqual((self.mnt / "file").read_bytes(), b"kept")
        self.assertEqual(self.script("down", "--wipe")[0], 0)
        self.assertFalse((self.root / ".mendfs").exists())

    def test_up_prints_keys_for_s3(self):
        keys = re.findall(r"export AWS_\w+_KEY\w*=(\w+)", self.up())
        self.assertEqual(os.listdir(self.mnt), [])
        subprocess.run(["curl", "-fsS", "--noproxy", "*", "-X", "PUT", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u",
                        ":".join(keys), "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
                        f"http://127.0.0.1:{self.s3_port}/photos"], check=True, timeout=LONG_DEADLINE)
        self.assertEqual(os.listdir(self.mnt), ["photos"])

    @unittest.skipUnless(os.geteuid() == 0, "only root can be another user")
    def test_up_admits_no_other_user(self):
        self.root.chmod(0o755)
        self.up()
        (self.mnt / "file").write_bytes(b"private")
        (self.mnt / "file").chmod(0o600)
        curl = ["curl", "-fsS", "--noproxy", "*", f"http://127.0.0.1:{self.gateway_port}/fs/file"]
        self.assertEqual(subprocess.run(curl, capture_output=True, timeout=LONG_DEADLINE).stdout, b"private")
        for command in (curl, [*curl, "-X", "DELETE"], ["rm", "-f", self.mnt / "file"], ["ls", self.root / ".mendfs"]):
            done = subprocess.run(command, capture_output=True, text=True, user=65534, group=65534, extra_groups=[],
                                  cwd="/", env={**os.environ, "LC_ALL": "C"}, timeout=LONG_DEADLINE)
            self.assertRegex(done.stderr, "error: 40[13]|Permission denied", command)

    def test_up_starts_what_was_killed(self):
        self.up()
        (self.mnt / "file").write_bytes(b"kept")
        for name in sorted(self.names()):
            with self.subTest(name):
                self.kill(name)
                self.up()
                self.assertEqual((self.mnt / "file").read_bytes(), b"kept")

    def test_up_after_everything_was_killed(self):
        self.up()
        (self.mnt / "file").write_bytes(b"kept")
        for name in self.names():
            self.kill(name)
        self.up()
        self.assertEqual((self.mnt / "file").read_bytes(), b"kept")

    def test_down_works_when_parts_are_dead(self):
        for dead in (["metaserver"], ["dataserver0", "dataserver1"], ["fuseclient"]):
            with self.subTest(dead=dead):
                self.up()
                for name in dead:
                    self.kill(name)
                code, output = self.script("down")
                self.assertEqual(code, 0, output)
                self.assertFalse(is_mounted(self.mnt))
                self.assertEqual(self.names(), [])

    def test_a_taken_port_is_named_and_nothing_started(self):
        with socket.socket() as other:
            # Connections of the test before to a server on this port may not be forgotten yet.
            other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            other.bind(("127.0.0.1", self.data_ports[2]))
            other.listen()
            code, output = self.script("up")
        self.assertEqual(code, 1)
        self.assertIn(f"port {self.data_ports[2]}, wanted by dataserver2, is taken", output.splitlines()[-1])
        self.assertEqual(self.names(), [])

    def test_a_mountpoint_with_files_is_refused(self):
        self.mnt.mkdir()
        (self.mnt / "precious").touch()
        code, output = self.script("up")
        self.assertEqual(code, 1)
        self.assertIn("is not empty", output.splitlines()[-1])
        self.assertEqual(self.names(), [])


if __name__ == "__main__":
    cluster.main()
