"""The key's file on one machine: how it is made, and what those may do who can read it or cannot."""

import os
import secrets
import socket
import subprocess
import unittest

import cluster
from cluster import BIN, Scenario, eventually
from processes import DEADLINE, LET_GO_OF_MOUNTS

ANN, BOB, LAB = 61001, 61002, 61100
CALL = "<methodCall><methodName>checkpoint.list</methodName><params></params></methodCall>"
only_as_root = unittest.skipUnless(os.geteuid() == 0, "only root can be other users")


def as_user(user, *groups):
    return ["setpriv", f"--reuid={user}", f"--regid={user}", "--groups=" + ",".join(map(str, (user, *groups)))]


def run(*command):
    """In the folder of the programs: other users may not be able to get there."""
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE, cwd=BIN)


class Keyed(Scenario):
    def setUp(self):
        self.system = self.cluster(dataservers=2, start=False)
        self.system.directory.chmod(0o755)
        self.meta = self.system.metaserver
        self.etc = self.system.directory / "etc"
        self.key = self.etc / "mendfs" / "key"
        self.key.parent.mkdir(parents=True)
        for folder in (self.etc, self.key.parent):
            folder.chmod(0o755)
        self.key.touch(0o600)
        self.key.write_text(secrets.token_hex(32) + "\n")
        (self.etc / "passwd").write_text(f"ann:x:{ANN}:{ANN}::/:/bin/sh\nbob:x:{BOB}:{BOB}::/:/bin/sh\n")
        (self.etc / "group").write_text(f"lab:x:{LAB}:ann\n")
        self.with_own_etc = ["unshare", "--mount", "--propagation", "slave", "sh", "-c",
                             LET_GO_OF_MOUNTS + '; mount --bind "$0" /etc && exec "$@"', str(self.etc)]

    def start(self):
        self.meta.command[:0] = self.with_own_etc
        self.meta.start()

    def may(self, who):
        """Whether `who` has all rights: over TCP, and over the Unix socket."""
        by_curl = run(*who, "curl", "-sS", "--noproxy", "*", f"http://127.0.0.1:{self.meta.port}/RPC2", "-d", CALL)
        return [self.verdict(by_curl), self.may_with_mend(who)]

    def may_with_mend(self, who, *options):
        return self.verdict(run(*who, "./mend", *options, "checkpoint", "list", "--metaserver", self.meta.port))

    def verdict(self, done):
        if "who have the filesystem" in done.stdout + done.stderr:
            return False
        self.assertEqual((done.returncode, "<fault>" in done.stdout), (0, False), done.stdout + done.stderr)
        return True

    def share_with_lab(self):
        os.chown(self.key, 0, LAB)
        self.key.chmod(0o640)

    @only_as_root
    def test_the_group_of_the_file_may_do_everything(self):
        self.share_with_lab()
        self.start()
        self.assertEqual(self.may(as_user(ANN, LAB)), [True, True])
        self.assertEqual(self.may(as_user(BOB)), [False, False])

    @only_as_root
    def test_an_acl_lets_in_and_shuts_out(self):
        self.share_with_lab()
        subprocess.run(["setfacl", "-m", f"g::-,u:{BOB}:r", self.key], check=True)
        self.start()
        self.assertEqual(self.may(as_user(ANN, LAB)), [False, False])
        self.assertEqual(self.may(as_user(BOB)), [True, True])

    @only_as_root
    def test_a_closed_folder_shuts_out(self):
        self.share_with_lab()
        self.key.parent.chmod(0o700)
        self.start()
        self.assertEqual(self.may(as_user(ANN, LAB)), [False, False])

    @only_as_root
    def test_a_copy_of_the_key_is_as_good_as_the_key(self):
        self.start()
        copy = self.system.directory / "copy"
        copy.touch(0o600)
        os.chown(copy, BOB, BOB)
        copy.write_bytes(b"\xef\xbb\xbf" + self.key.read_bytes().strip() + b" \r\n")
        self.assertTrue(self.may_with_mend(as_user(BOB), "--key", copy))
        copy.write_text(secrets.token_hex(32))
        done = run(*as_user(BOB), "./mend", "--key", copy, "checkpoint", "list", "--metaserver", self.meta.port)
        self.assertIn("it has another key", done.stderr)

    @only_as_root
    def test_a_server_that_cannot_read_its_key_does_not_start(self):
        for closed in (self.key, self.key.parent):
            closed.chmod(0o700)
            for server in (self.meta, self.system.dataserver(0)):
                done = run(*self.with_own_etc, *as_user(BOB), "./" + os.path.basename(server.command[0]),
                           *server.command[1:])
                self.assertEqual(done.returncode, 2, done.stderr)
                self.assertIn("the key /etc/mendfs/key cannot be read: Permission denied", done.stderr)

    def test_a_socket_of_ipv6_tells_its_user_too(self):
        self.meta.command += ["--key", str(self.key)]
        self.meta.start()
        try:
            raw = socket.socket(socket.AF_INET6)
        except OSError:
            self.skipTest("this machine has no IPv6")
        with raw:
            raw.settimeout(DEADLINE)
            raw.connect(("::ffff:127.0.0.1", self.meta.port))
            raw.sendall(f"POST /RPC2 HTTP/1.0\r\nContent-Length: {len(CALL)}\r\n\r\n{CALL}".encode())
            with raw.makefile("rb") as reply:
                self.assertIn(b"<params>", reply.read())

    def test_an_unknown_alert_is_an_error_like_others(self):
        with socket.create_server(("127.0.0.1", self.meta.port)) as other:
            other.settimeout(0.05)
            command = [BIN / "mend", "--key", self.key, "checkpoint", "list", "--metaserver", str(self.meta.port)]
            with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as caller:
                def has_ended():
                    if caller.poll() is not None:
                        return True
                    with other.accept()[0] as called:
                        called.recv(4096)
                        called.sendall(b"\x15\x03\x03\x00\x02\x02\xf9")  # fatal, number 249
                    return False
                eventually(has_ended, "mend gives up")
                self.assertEqual(caller.returncode, 2)
                self.assertIn("the keys could not be compared", caller.stderr.read())

    def test_the_first_key_gets_its_folder_and_is_never_overwritten(self):
        file = self.system.directory / "new" / "key"
        self.assertEqual(run("./mend", "key", "new", file).returncode, 0)
        key = file.read_text()
        self.assertRegex(key, r"^[0-9a-f]{64}\n$")
        self.assertEqual((file.stat().st_mode & 0o037, file.parent.stat().st_mode & 0o777), (0, 0o755))
        self.assertIn("is there already", self.refusal([BIN / "mend", "key", "new", file])[1])
        self.assertEqual(file.read_text(), key)
        self.assertRegex(run("./mend", "key", "new").stdout, r"^[0-9a-f]{64}\n$")


if __name__ == "__main__":
    cluster.main()
