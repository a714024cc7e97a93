"""Who may use a gateway: the password, and the users of its machine."""

import os
import secrets
import signal
import socket
import subprocess
import sys
import unittest

import cluster
from cluster import BIN, Scenario
from gateway import HASH, Gateway, WithGateway
from processes import DEADLINE

NOBODY = 65534
# Python's modules may be out of this user's reach, so they are loaded first.
AS_NOBODY = f"""
import encodings.idna, os, socket, sys
os.setgroups([])
os.setgid({NOBODY})
os.setuid({NOBODY})
with socket.create_connection(("127.0.0.1", int(sys.argv[1]))) as connection:
    connection.sendall(sys.argv[2].encode())
    if "leaves" not in sys.argv:
        connection.shutdown(socket.SHUT_WR)
        print(connection.recv(1024).decode())
"""


class Passwords(WithGateway):
    def test_the_file_as_editors_save_it(self):
        file = self.system.directory / "password"
        for text, encoding in ((f"{HASH}\r\n", "utf-8"), (f"{HASH}\n", "utf-8-sig"), (f"{HASH} \n", "utf-8"),
                               (f"# of the lab\r\n\r\n\t{HASH}", "utf-16")):
            with self.subTest(text=text, encoding=encoding):
                file.write_bytes(text.encode(encoding))
                gateway = self.start_gateway("--password-file", file)
                self.assertEqual([gateway.ask("GET", "/fs/", headers={"Authorization": f"Bearer {secret}"})[0]
                                  for secret in ("open sesame", "wrong")], [200, 401])
                gateway.kill()
        file.write_text(HASH[:-1])
        _, sentence = self.refusal([BIN / "gateway", self.system.ports.take(), self.system.metaserver.port,
                                    "--password-file", file])
        self.assertIn(f"{file} holds no whole hash", sentence)

    def test_what_is_no_base64(self):
        file = self.system.directory / "password"
        file.write_text(HASH)
        gateway = self.start_gateway("--password-file", file)
        for text in ("====", "========", "A===", "=AAA"):
            self.assertEqual(gateway.ask("GET", "/fs/", headers={"Authorization": f"Basic {text}"})[0], 401, text)


@unittest.skipUnless(os.geteuid() == 0, "only root can be another user")
class OtherUsers(Scenario):
    def setUp(self):
        self.system = self.cluster(dataservers=2, start=False)
        self.system.directory.chmod(0o755)
        self.key = self.system.directory / "key"
        self.key.touch(0o640)
        self.key.write_text(secrets.token_hex(32) + "\n")

    def start(self, *options, with_key=True):
        key = ["--key", str(self.key)] if with_key else []
        for server in self.system.servers:
            server.command += key
        self.system.restart_servers()
        self.text_ports = [self.system.ports.take() for _ in range(3)]
        self.gateway = Gateway(self.system, *(server.port for server in self.system.dataservers), *key, *options,
                               "--text-ports", ",".join(map(str, self.text_ports)))
        self.addCleanup(self.gateway.kill)

    def nobody_says(self, port, text, *how):
        return subprocess.run([sys.executable, "-c", AS_NOBODY, str(port), text, *how], check=True,
                              capture_output=True, text=True, timeout=DEADLINE).stdout.strip()

    def nobody_asks(self, request, fields=""):
        return int(self.nobody_says(self.gateway.port, f"{request} HTTP/1.0\r\n{fields}\r\n").split()[1])

    def assert_nobody_may_do_all(self):
        self.assertEqual(self.nobody_asks("PUT /fs/file"), 201)
        self.assertEqual(self.nobody_says(self.text_ports[1], "CREATE_FILE:a"), "FILE_CREATED")

    def test_who_may_not_read_the_key_may_only_ask_for_the_status(self):
        node_port = self.system.ports.take()
        self.start("--node-ports", node_port)
        self.assertEqual(self.gateway.ask("PUT", "/fs/file", b"x")[0], 201)
        for request in ("GET /fs/file", "DELETE /fs/file", "POST /api/nodes/node1/kill", "GET /", "GET /status",
                        "GET /api/locks", "POST /health"):
            self.assertEqual(self.nobody_asks(request), 403, request)
        self.assertIn(" 403 ", self.nobody_says(node_port, "GET /store/file HTTP/1.0\r\n\r\n"))
        self.assertEqual(self.nobody_says(self.text_ports[1], "CREATE_FILE:a"), "ACCESS_DENIED")
        for request in ("GET /health", "GET /metrics", "GET /api/status"):
            self.assertEqual(self.nobody_asks(request), 200, request)
        self.assertEqual([entry["name"] for entry in self.gateway.json("GET", "/fs/")[1]["entries"]], ["file"])

    def test_who_may_read_the_key_may_do_all(self):
        os.chown(self.key, NOBODY, 0)
        self.start()
        self.assert_nobody_may_do_all()

    def test_who_has_ended_sending_is_still_known_but_who_has_left_is_not(self):
        self.start()
        self.gateway.signal(signal.SIGSTOP)  # it looks only after both have ended
        self.nobody_says(self.text_ports[1], "CREATE_FILE:stranger", "leaves")
        with socket.create_connection(("127.0.0.1", self.text_ports[1]), timeout=DEADLINE) as connection:
            connection.sendall(b"CREATE_FILE:root")
            connection.shutdown(socket.SHUT_WR)
            self.gateway.signal(signal.SIGCONT)
            self.assertEqual(connection.recv(1024).strip(), b"FILE_CREATED")
        self.assertEqual([entry["name"] for entry in self.gateway.json("GET", "/fs/files/")[1]["entries"]], ["root"])

    def test_the_key_may_come_from_a_pipe(self):
        self.start()
        self.gateway.kill()
        command = [word for word in self.gateway.command if word not in ("--key", str(self.key))]
        self.gateway.command = ["bash", "-c", 'exec "$@" --key <(cat "$0")', str(self.key), *command]
        self.gateway.start()
        self.assertEqual(self.gateway.ask("PUT", "/fs/file", b"x")[0], 201)
        self.assertEqual(self.nobody_asks("GET /fs/file"), 403)

    def test_without_a_key_others_may_only_ask_for_the_status(self):
        node_port, s3_port = self.system.ports.take(), self.system.ports.take()
        self.start("--node-ports", node_port, "--s3", s3_port, with_key=False)
        self.assertEqual(self.gateway.ask("PUT", "/fs/file", b"x")[0], 201)
        for request in ("GET /fs/file", "DELETE /fs/file", "GET /dav/file"):
            self.assertEqual(self.nobody_asks(request), 403, request)
        for port, target in ((node_port, "/store/file"), (s3_port, "/")):
            self.assertIn(" 403 ", self.nobody_says(port, f"GET {target} HTTP/1.0\r\n\r\n"))
        self.assertEqual(self.nobody_says(self.text_ports[1], "CREATE_FILE:a"), "ACCESS_DENIED")
        for request in ("GET /health", "GET /metrics", "GET /api/status"):
            self.assertEqual(self.nobody_asks(request), 200, request)

    def test_without_a_key_anonymous_lets_everybody_in(self):
        self.start("--anonymous", with_key=False)
        self.assert_nobody_may_do_all()

    def test_a_gateway_that_is_for_everybody(self):
        self.start("--no-password")
        self.assert_nobody_may_do_all()

    def test_a_password_lets_others_in_but_not_by_the_text_protocol(self):
        file = self.system.directory / "password"
        file.write_text(HASH)
        self.start("--password-file", file)
        self.assertEqual(self.nobody_asks("PUT /fs/file"), 401)
        self.assertEqual(self.nobody_asks("PUT /fs/file", "Authorization: Bearer open sesame\r\n"), 201)
        self.assertEqual(self.nobody_says(self.text_ports[1], "CREATE_FILE:a"), "ACCESS_DENIED")


if __name__ == "__main__":
    cluster.main()
