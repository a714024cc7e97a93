"""What the servers answer to plain HTTP, and what they tell whoever waits for their start."""

import contextlib
import email.utils
import http.client
import os
import socket
import xmlrpc.client

import cluster
from cluster import Scenario, eventually
from processes import DEADLINE, http_status


def reply_to(raw):
    reply = http.client.HTTPResponse(raw)
    reply.begin()
    reply.read()
    return reply


def connect(server):
    raw = socket.create_connection(("127.0.0.1", server.port), timeout=DEADLINE)
    raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return raw


def ask(server, *pieces):
    with connect(server) as raw:
        try:
            for piece in pieces:
                raw.sendall(piece)
                http_status(server.port, "/health")  # its loop has had a turn: the pieces arrive one by one
        except ConnectionError:
            pass  # it has answered already
        return reply_to(raw)


class Requests(Scenario):
    def setUp(self):
        system = self.cluster(dataservers=2, mount=False)
        self.servers = [system.metaserver, system.dataserver(0)]

    def test_a_head_has_16_kib_however_it_comes(self):
        begin = b"GET /health HTTP/1.1\r\nHost: x\r\nA"
        field = b": " + b"v" * 5000 + b"\r\nA"  # ends one letter into the next field
        chunked = b"POST /RPC2 HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
        for server in self.servers:
            self.assertEqual(ask(server, begin, *[field] * 3, b": v\r\n\r\n").status, 200)
            self.assertEqual(ask(server, begin, *[field] * 4, b": v\r\n\r\n").status, 431)
            self.assertEqual(ask(server, b"GET /%b HTTP/1.1\r\nHost: %b\r\n\r\n" % (b"a" * 9000, b"b" * 9000)).status, 431)
            for size, status in ((16384, 200), (16385, 431)):
                self.assertEqual(ask(server, (begin + b": ").ljust(size - 4, b"v") + b"\r\n\r\n").status, status)
            self.assertEqual(ask(server, chunked + b"0\r\nA: " + b"v" * 70000 + b"\r\n\r\n").status, 431)
            self.assertEqual(ask(server, chunked + b"10000\r\n" + b"v" * 0x10000 + b"\r\n0\r\n\r\n").status, 200)

    def test_the_last_chunk_may_come_in_pieces(self):
        head = b"GET /health HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
        for server in self.servers:
            self.assertEqual(ask(server, head + b"0\r\n", b"\r", b"\n").status, 200)

    def test_the_rules_of_http(self):
        for server in self.servers:
            for head, status in ((b"GET /metrics?x=1 HTTP/1.1\r\nHost: x", 200),
                                 (b"GET http://x/health HTTP/1.1\r\nHost: x", 200),
                                 (b"GET /health HTTP/1.0", 200),
                                 (b"GET /health HTTP/1.1", 400),
                                 (b"GET /health HTTP/1.1\r\nHost: x\r\nHost: y", 400),
                                 (b"POST /RPC2 HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: gzip", 400),
                                 (b"GET /RPC2 HTTP/1.1\r\nHost: x", 405)):
                reply = ask(server, head + b"\r\n\r\n")
                self.assertEqual(reply.status, status, head)
                self.assertEqual(email.utils.parsedate_to_datetime(reply.headers["Date"]).tzname(), "UTC")
                self.assertEqual(reply.headers["Allow"], "POST" if status == 405 else None)

    def test_xml_has_limits_of_depth_and_of_values(self):
        def fault(server, value, encoding="utf-8"):
            body = f"<methodCall><methodName>system.listMethods</methodName><params><param><value>{value}" \
                   "</value></param></params></methodCall>"
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", server.port, timeout=DEADLINE)) as connection:
                connection.request("POST", "/RPC2", body.encode(encoding))
                try:
                    xmlrpc.client.loads(connection.getresponse().read())
                except xmlrpc.client.Fault as refusal:
                    return refusal.faultString
                return None

        for server in self.servers:
            for opening in ("<a>", "<a b='/>'>", "<a><!--</a>-->", "<a><![CDATA[</a>]]>", "<a><?b </a>?>"):
                self.assertIn("nested too deeply", fault(server, opening * (3_000_000 // len(opening))))
            self.assertIn("not UTF-8", fault(server, "<a>" * 1_000_000, "utf-16"))
            self.assertIn("at most 131072 values", fault(server, f"<array><data>{'<value/>' * 131072}</data></array>"))
            member = "<struct><member><name>a</name><value>"
            self.assertIsNone(fault(server, member * 30 + "<!-- it's -->" + "</value></member></struct>" * 30))
            self.assertIsNone(fault(server, f"<array><data>{'<value/><value>a</value>' * 500}</data></array>"))

    def test_http_1_0_hears_whether_the_connection_stays(self):
        head = b"GET /health HTTP/1.0\r\nConnection: keep-alive\r\n"
        with connect(self.servers[0]) as raw:
            raw.sendall(head + b"\r\n")
            self.assertEqual(reply_to(raw).headers["Connection"], "keep-alive")
            raw.sendall(head + b"Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n")
            self.assertEqual(reply_to(raw).headers["Connection"], "close")
            self.assertEqual(raw.recv(1), b"")


class Start(Scenario):
    def service_manager(self, system):
        """The socket at which it listens, and how a command is started to report there."""
        manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(manager.close)
        manager.bind(str(system.directory / "notify"))
        return manager, ["env", f"NOTIFY_SOCKET={system.directory}/notify"]

    def test_a_metaserver_works_before_its_dataservers_are_back(self):
        system = self.cluster(dataservers=2)
        system.kill_all()
        manager, reporting = self.service_manager(system)
        meta = system.metaserver
        meta.command[:0] = reporting
        meta.start(wait=False)

        def waits():
            self.assertNotEqual(http_status(meta.port, "/ready"), 200)
            return http_status(meta.port, "/health") == 200
        eventually(waits, "the metaserver works")
        manager.settimeout(DEADLINE)
        self.assertEqual(manager.recv(64), b"READY=1")
        self.assertEqual([http_status(meta.port, route) for route in ("/health", "/ready")], [200, 503])
        system.restart_servers()
        for server in system.servers:
            self.assertEqual([http_status(server.port, route) for route in ("/health", "/ready")], [200, 200])

    def test_a_member_without_a_leader_works_but_is_not_ready(self):
        system = self.cluster(dataservers=2, metaservers=3, start=False)
        system.metaserver.start(wait=False)
        eventually(lambda: http_status(system.metaserver.port, "/health") == 200, "it works")
        self.assertEqual(http_status(system.metaserver.port, "/ready"), 503)
        system.restart_servers()
        eventually(lambda: [http_status(server.port, "/ready") for server in system.metaservers] == [200] * 3,
                   "all are ready while no election is under way")

    def test_a_server_that_cannot_open_its_store_never_says_that_it_is_ready(self):
        system = self.cluster(dataservers=2)
        system.kill_all()
        manager, reporting = self.service_manager(system)
        (system.metaserver.store / "state" / "CURRENT").write_text("damaged")
        first, second = system.dataservers
        for command in (system.metaserver.command, [word.replace(str(first.store), str(second.store))
                                                    for word in first.command]):
            self.refusal([*reporting, *command])
            with self.assertRaises(BlockingIOError):
                manager.recv(64, socket.MSG_DONTWAIT)
        first.command[:0] = reporting
        first.start()
        manager.settimeout(DEADLINE)
        self.assertEqual(manager.recv(64), b"READY=1")

    def test_a_store_that_hangs_does_not_hold_up_the_boot(self):
        system = self.cluster(dataservers=2)
        system.kill_all()
        manager, reporting = self.service_manager(system)
        for server in (system.metaserver, system.dataserver(0)):
            [current] = server.store.glob("*/CURRENT")
            current.unlink()
            os.mkfifo(current)  # opening it blocks for ever
            server.command[:0] = reporting
            server.start(wait=False)
        manager.settimeout(DEADLINE)
        heard = sorted(manager.recv(128).partition(b";")[0] for _ in range(4))
        self.assertEqual(heard, [b"READY=1"] * 2 + [b"STATUS=Opening the store"] * 2)


class Log(Scenario):
    def test_a_name_stays_on_its_line(self):
        system = self.cluster(dataservers=2, start=False)
        server = system.metaserver
        name = os.fsdecode(b"a\n2026-01-01 error \x1b[2J\xe9")
        server.command[1:2] = [f"{name}:{server.port}", "--listen", "127.0.0.1"]
        server.start()
        eventually(lambda: b"a\\x0A2026-01-01 error \\x1B[2J\\xE9" in server.log.read_bytes(), "the name is logged")
        self.assertNotIn("\x1b", server.log.read_text())


if __name__ == "__main__":
    cluster.main()
