"""A disk that is really full: one dataserver keeps its store on a small filesystem of its own."""

import errno
import hashlib
import os
import pathlib
import subprocess

import cluster
from cluster import Scenario, eventually
from processes import LET_GO_OF_MOUNTS, Process

MIB = 1 << 20
# Alone in its mount namespace, so that the small filesystem goes with the process. Whoever is not root may not let go of
# other mounts there: where the machine shares its mounts, they end with those outside.
AS_ROOT = [] if os.geteuid() == 0 else ["--user", "--map-root-user"]
ON_SMALL_DISK = ["unshare", *AS_ROOT, "--mount", "--propagation", "slave", "sh", "-c", LET_GO_OF_MOUNTS +
                 '; mkdir -p "$1" && mount -t tmpfs -o size="$0" small "$1" && shift && exec "$@"']


def content_of(size):
    return b"".join(hashlib.sha256(b"%d" % i).digest() for i in range(size // 32 + 1))[:size]


def fill_to_the_last_byte(path):
    with open(path, "ab", buffering=0) as file:
        try:
            while True:
                file.write(bytes(64 << 10))
        except OSError as error:
            assert error.errno == errno.ENOSPC, error


class FullDisk(Scenario):
    def full_cluster(self):
        probe = subprocess.run([*ON_SMALL_DISK, "1m", "/tmp", "true"], capture_output=True, text=True)
        if probe.returncode != 0:
            self.skipTest(f"no filesystem can be mounted here: {probe.stderr.strip()}")
        # A third one would take the place of the small one.
        system = self.cluster(dataservers=2, start=False)
        server = system.dataserver(1)
        # It keeps the disk over restarts of the server.
        keeper = Process("disk", [*ON_SMALL_DISK, "85m", server.store, "sleep", "infinity"],
                         system.directory / "disk.log", system.directory)
        self.addCleanup(keeper.kill)
        keeper.start()
        eventually(lambda: pathlib.Path(f"/proc/{keeper.pid}/comm").read_text() == "sleep\n", "the disk is mounted")
        as_root = ["--user", "--preserve-credentials"] if AS_ROOT else []
        server.command = ["nsenter", f"--target={keeper.pid}", *as_root, "--mount",
                          "env", f"--chdir={server.directory}", *server.command]
        system.restart_servers()
        system.mount()
        # Somebody else's, on the same disk.
        ballast = pathlib.Path(f"/proc/{keeper.pid}/root{server.store}/ballast")
        ballast.write_bytes(bytes(20 * MIB))
        return system, ballast

    def fill(self, path, data):
        """Writes until there is no space; whether somebody said so."""
        fd = os.open(path, os.O_WRONLY | os.O_CREAT, 0o644)
        said = False
        try:
            for offset in range(0, len(data), MIB):
                os.pwrite(fd, data[offset:offset + MIB], offset)
        except OSError as error:
            self.assertEqual(error.errno, errno.ENOSPC)
            said = True
        try:
            os.close(fd)
        except OSError as error:
            self.assertEqual(error.errno, errno.ENOSPC)
            said = True
        return said

    def test_a_file_ends_where_the_space_ended_and_can_be_gone_on_with(self):
        system, ballast = self.full_cluster()
        data = content_of(100 * MIB)
        path = system.mnt / "file"
        self.assertTrue(self.fill(path, data), "somebody is told of the full disk")
        size = path.stat().st_size
        self.assertGreater(size, 10 * MIB)
        self.assertLess(size, len(data))
        self.assertEqual(path.read_bytes(), data[:size], "all of it is as it was written")
        other = system.mount().path / "file"
        self.assertEqual(other.stat().st_size, size, "both mounts have one size")
        self.assertEqual(other.read_bytes(), data[:size])

        ballast.unlink()
        more = size + 2 * MIB

        def go_on():
            have = path.stat().st_size
            if have < more:
                self.fill_from(path, data, have, min(have + MIB, more))
            return path.stat().st_size == more
        eventually(go_on, "there is space again")
        self.assertEqual(other.read_bytes(), data[:more], "nothing is missing where it was gone on with")

    def test_a_server_goes_on_after_others_have_filled_its_disk_to_the_last_byte(self):
        system, ballast = self.full_cluster()
        server = system.dataserver(1)
        (system.mnt / "kept").write_bytes(content_of(MIB))
        (system.mnt / "large").write_bytes(content_of(30 * MIB))
        # After small synced writes the log has room for a few more records.
        for i in range(8):
            with open(system.mnt / f"small{i}", "wb") as file:
                file.write(b"x")
                file.flush()
                os.fsync(file.fileno())
        eventually((ballast.parent / "spare").exists, "the server has set space aside")
        # As on a filesystem that sets nothing aside.
        (ballast.parent / "spare").unlink()
        fill_to_the_last_byte(ballast)
        (system.mnt / "large").unlink()
        system.empty_trash()
        eventually(lambda: b"could not be flushed" in server.log.read_bytes(), "the index finds no space")
        self.assertTrue(server.alive())
        self.assertEqual((system.mnt / "kept").read_bytes(), content_of(MIB))
        fd = os.open(system.mnt / "refused", os.O_WRONLY | os.O_CREAT, 0o644)
        os.write(fd, content_of(8 * MIB))
        self.assert_errno(errno.ENOSPC, os.fsync, fd)
        try:
            os.close(fd)
        except OSError as error:
            self.assertEqual(error.errno, errno.ENOSPC)

        segments = ballast.parent / "segments"
        ballast.unlink()
        eventually(lambda: sum(file.stat().st_size for file in segments.iterdir()) < 10 * MIB,
                   "what was deleted is gone from the disk")
        (system.mnt / "new").write_bytes(content_of(20 * MIB))
        self.assertEqual(system.mount().path.joinpath("new").read_bytes(), content_of(20 * MIB))

    def test_a_server_starts_on_a_disk_without_a_free_byte_and_frees_space(self):
        system, ballast = self.full_cluster()
        server, kept = system.dataserver(1), content_of(MIB)
        (system.mnt / "kept").write_bytes(kept)
        (system.mnt / "large").write_bytes(kept * 30)
        eventually((ballast.parent / "spare").exists, "the server has set space aside")
        system.dataserver(0).kill()
        for _ in range(2):
            server.kill()
            fill_to_the_last_byte(ballast)
            self.assertEqual(os.statvfs(ballast).f_bavail, 0)
            server.start()
            self.assertEqual(system.mount().path.joinpath("kept").read_bytes(), kept)
        system.dataserver(0).start()
        (system.mnt / "large").unlink()
        system.empty_trash()
        eventually(lambda: int(server.rpc.node.status()["free_bytes"]) > 20 * MIB, "what was deleted is free")
        (system.mnt / "new").write_bytes(kept * 10)
        self.assertEqual(system.mount().path.joinpath("new").read_bytes(), kept * 10)

    def fill_from(self, path, data, begin, end):
        with open(path, "r+b", buffering=0) as file:
            file.seek(begin)
            file.write(data[begin:end])


if __name__ == "__main__":
    cluster.main()
