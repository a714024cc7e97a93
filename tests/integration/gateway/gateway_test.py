"""The gateway over HTTP: the tree under /fs, what it refuses, and what becomes of uploads that end early."""

import base64
import json
import os
import random
import re
import socket
import stat
import subprocess

import cluster
from acls import ACCESS, DEFAULT, FOR_NOBODY
from cluster import BIN, Scenario, eventually
from full_disk_test import ON_SMALL_DISK
from gateway import HASH, Gateway, WithGateway, encode

AWKWARD = ['with "quotes"', "<b>bold", "two\nlines", "emoji 🎉", "100%", "a&b=c?d#e", "x" * 255]


class Tree(WithGateway):
    def test_files_are_those_of_the_mount(self):
        content = random.Random(1).randbytes(3_000_001)
        status, fields, _ = self.gateway.ask("PUT", "/fs/thesis.pdf", content)
        self.assertEqual((status, fields["location"]), (201, "/fs/thesis.pdf"))
        self.assertEqual((self.mnt / "thesis.pdf").read_bytes(), content)
        self.assertEqual(stat.S_IMODE((self.mnt / "thesis.pdf").stat().st_mode), 0o644)

        (self.mnt / "other").write_bytes(content[::-1])
        status, fields, body = eventually(lambda: self.found("/fs/other"), "the gateway sees the mount's file")
        self.assertEqual((body, fields["content-length"]), (content[::-1], str(len(content))))
        status, fields, body = self.gateway.ask("HEAD", "/fs/other")
        self.assertEqual((status, fields["content-length"], body), (200, str(len(content)), b""))
        self.assertEqual(self.gateway.ask("PUT", "/fs/empty", b"")[0], 201)
        self.assertEqual(self.gateway.ask("GET", "/fs/empty")[2], b"")
        self.assertEqual(self.names(), ["empty", "other", "thesis.pdf"])

    def found(self, path):
        answer = self.gateway.ask("GET", path)
        return answer if answer[0] == 200 else None

    def test_curl_as_in_the_readme(self):
        (self.system.directory / "thesis.pdf").write_bytes(b"%PDF" * 300_000)
        address = f"localhost:{self.gateway.port}"
        run = {"check": True, "capture_output": True, "cwd": self.system.directory}
        self.assertEqual(self.gateway.ask("MKCOL", "/fs/docs")[0], 201)
        subprocess.run(["curl", "-sfT", "thesis.pdf", f"{address}/fs/docs/thesis.pdf"], **run)
        subprocess.run(["curl", "-sf", "-H", "Transfer-Encoding: chunked", "-T", "thesis.pdf",
                        f"{address}/fs/docs/chunked"], **run)
        for name in ("thesis.pdf", "chunked"):
            self.assertEqual((self.mnt / "docs" / name).read_bytes(), b"%PDF" * 300_000)

    def test_ranges(self):
        self.put("/fs/digits", b"0123456789")
        for wanted, status, content, place in (
                ("bytes=2-4", 206, b"234", "bytes 2-4/10"), ("bytes=7-", 206, b"789", "bytes 7-9/10"),
                ("bytes=-2", 206, b"89", "bytes 8-9/10"), ("bytes=5-99", 206, b"56789", "bytes 5-9/10"),
                ("bytes=4-2", 200, b"0123456789", None), ("bytes=0-1,3-4", 200, b"0123456789", None),
                ("lines=1-2", 200, b"0123456789", None)):
            with self.subTest(wanted):
                answer = self.gateway.ask("GET", "/fs/digits", headers={"Range": wanted})
                self.assertEqual((answer[0], answer[2], answer[1].get("content-range")), (status, content, place))
        status, fields, _ = self.gateway.ask("GET", "/fs/digits", headers={"Range": "bytes=10-"})
        self.assertEqual((status, fields["content-range"]), (416, "bytes */10"))

    def test_names_and_pages(self):
        for name in AWKWARD:
            self.put(f"/fs/{encode(name)}", name.encode())
        self.assertEqual(self.names(), sorted(AWKWARD))
        listed, after = [], "0"
        while after is not None:
            status, page = self.gateway.json("GET", f"/fs/?limit=2&after={after}")
            self.assertEqual(status, 200)
            listed += page["entries"]
            after = page["next"]
        self.assertEqual(sorted(entry["name"] for entry in listed), sorted(AWKWARD))
        for entry in listed:
            status, fields, body = self.gateway.ask("GET", entry["url"])
            self.assertEqual((status, body), (200, entry["name"].encode()))
            self.assertEqual(fields["etag"], entry["etag"])
            self.assertIn("attachment", fields["content-disposition"])

    def test_folders_and_moves(self):
        self.assertEqual(self.gateway.ask("MKCOL", "/fs/a/b")[0], 409)
        self.assertEqual(self.gateway.ask("MKCOL", "/fs/a")[0], 201)
        self.assertEqual(self.gateway.ask("MKCOL", "/fs/a")[0], 405)
        self.put("/fs/a/one", b"1")
        self.put("/fs/two", b"2")
        self.assertEqual(self.gateway.ask("DELETE", "/fs/a")[0], 409)
        move = {"Destination": f"http://localhost:{self.gateway.port}/fs/two"}
        self.assertEqual(self.gateway.ask("MOVE", "/fs/a/one", headers={**move, "Overwrite": "F"})[0], 412)
        self.assertEqual(self.gateway.ask("MOVE", "/fs/a/one", headers=move)[0], 204)
        self.assertEqual((self.mnt / "two").read_bytes(), b"1")
        self.assertEqual(self.gateway.ask("MOVE", "/fs/a", headers={"Destination": "/fs/b"})[0], 201)
        self.assertEqual(self.gateway.ask("DELETE", "/fs/b")[0], 204)
        self.assertEqual(self.names(), ["two"])

    def test_a_folder_that_cannot_be_deleted_says_why(self):
        self.assertEqual(self.gateway.ask("MKCOL", "/fs/a")[0], 201)
        self.snapshot("/a", "monday")
        self.put("/fs/b/one", b"1")
        for path, why in (("/fs/a", "has snapshots"), ("/fs/b", "is not empty")):
            status, answer = self.gateway.json("DELETE", path)
            self.assertEqual(status, 409)
            self.assertIn(why, answer["error"])

    def test_an_upload_makes_the_folders_that_are_missing(self):
        with socket.create_connection(("127.0.0.1", self.gateway.port)) as connection:
            connection.sendall(b"PUT /fs/a/b/c HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5000000\r\n\r\n" + b"x" * 3_000_000)
            eventually(lambda: len(self.names()) == 1, "the upload has begun")
        eventually(lambda: self.names() == [], "it leaves no folders when it breaks off")
        self.put("/fs/docs/2026/thesis.pdf", b"%PDF")
        self.assertEqual((self.mnt / "docs" / "2026" / "thesis.pdf").read_bytes(), b"%PDF")
        self.assertEqual(self.names("docs"), ["2026"])
        self.assertEqual(self.gateway.ask("PUT", "/fs/docs/2026/thesis.pdf/a/b", b"x")[0], 409)
        self.assertEqual(self.gateway.json("GET", "/fs/docs/none/x"), (404, {"error": "There is no /docs/none."}))

    def test_a_replaced_file_keeps_its_mode_and_attributes(self):
        path = self.mnt / "script"
        path.write_bytes(b"old")
        path.chmod(0o750)
        os.setxattr(path, "user.colour", b"red")
        os.setxattr(self.mnt, DEFAULT, FOR_NOBODY)  # what is new inherits it
        with open(path, "rb") as reader:
            self.put("/fs/script", b"new and longer")
            self.assertEqual(reader.read(), b"old")
        self.assertEqual(path.read_bytes(), b"new and longer")
        self.assertEqual(stat.S_IMODE(path.stat().st_mode), 0o750)
        self.assertEqual(os.listxattr(path), ["user.colour"])
        self.put("/fs/new", b"")
        self.assertIn(ACCESS, os.listxattr(self.mnt / "new"))

    def test_an_upload_that_breaks_off_leaves_nothing(self):
        self.put("/fs/kept", b"old")
        with socket.create_connection(("127.0.0.1", self.gateway.port)) as connection:
            connection.sendall(b"PUT /fs/kept HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5000000\r\n\r\n" + b"x" * 3_000_000)
            eventually(lambda: len(self.names()) == 2, "the upload has begun")
        eventually(lambda: self.names() == ["kept"], "it was taken back")
        self.assertEqual((self.mnt / "kept").read_bytes(), b"old")

    def test_what_a_killed_gateway_leaves_is_removed(self):
        with socket.create_connection(("127.0.0.1", self.gateway.port)) as connection:
            connection.sendall(b"PUT /fs/new HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5000000\r\n\r\n" + b"x" * 3_000_000)
            eventually(lambda: len(self.names()) == 1, "the upload has begun")
            self.gateway.kill()
        self.gateway.start()
        eventually(lambda: self.names() == [], "its draft is gone", deadline=90)

    def test_a_dataserver_that_is_away(self):
        content = random.Random(2).randbytes(2_000_000)
        self.put("/fs/before", content)
        self.system.dataserver(1).kill()
        self.assertEqual(self.gateway.ask("GET", "/fs/before")[2], content)
        eventually(lambda: self.gateway.ask("PUT", "/fs/before", content)[0] == 200, "two dataservers take an upload")
        self.system.dataserver(2).kill()
        status, answer = self.gateway.json("PUT", "/fs/new", content)
        self.assertEqual(status, 503)
        self.assertIn("does not answer", answer["error"])
        eventually(lambda: self.names() == ["before"], "the upload was taken back")
        self.system.dataserver(1).start()
        eventually(lambda: self.gateway.ask("PUT", "/fs/new", content)[0] == 201, "uploads go on")
        self.assertEqual((self.mnt / "new").read_bytes(), content)

    def test_slow_clients_delay_nobody(self):
        slow = []
        for i in range(50):
            connection = socket.create_connection(("127.0.0.1", self.gateway.port))
            self.addCleanup(connection.close)
            connection.sendall(b"PUT /fs/slow%d HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\nx" % i)
            slow.append(connection)
        self.put("/fs/fast", b"done")
        self.assertEqual(self.gateway.ask("GET", "/fs/fast")[2], b"done")


    @cluster.original_layout
    def test_what_is_kept_is_never_old(self):
        path = self.mnt / "page"
        path.write_bytes(b"one")

        def page(**headers):
            return self.gateway.ask("GET", "/fs/page", headers=headers)[2]

        for content in (b"one", b"two", b"three"):
            path.write_bytes(content)
            for _ in range(3):
                self.assertEqual(page(), content)
        self.assertEqual(page(Range="bytes=1-2"), b"hr")
        with open(path, "r+b", buffering=0) as file:  # in place, and not closed
            for number in range(20):
                file.write(b"%02d" % number)
                os.fsync(file.fileno())
                file.seek(0)
                self.assertEqual(page(), b"%02dree" % number)
        damaged = self.system.corrupt(0, "/page", "--list")["blocks"][0][0]
        self.system.corrupt(damaged, "/page")
        self.assertEqual(page(**{"Cache-Control": "no-cache"}), b"19ree")
        eventually(lambda: self.system.dataserver(damaged).rpc.node.status()["blocks_mended"] == 1, "it is mended")


class Group(Scenario):
    def test_requests_go_on_when_the_leader_dies(self):
        system = self.cluster(metaservers=3)
        gateway = Gateway(system)  # knows one of them, and learns who the others are
        self.addCleanup(gateway.kill)
        self.assertEqual(gateway.ask("PUT", "/fs/before", b"x")[0], 201)
        leader = system.leader()
        leader.kill()
        eventually(lambda: gateway.ask("PUT", "/fs/after", b"y")[0] in (200, 201), "uploads go on")
        self.assertEqual([gateway.ask("GET", f"/fs/{name}")[2] for name in ("before", "after")], [b"x", b"y"])
        eventually(lambda: gateway.json("GET", "/api/status")[1]["state"] == "degraded", "the dead one is missed")

        def names_the_leader():
            """On a busy machine the two that are left may elect anew at any moment."""
            leads = system.leader()
            voted_for = gateway.json("GET", "/api/raft/status")[1].get("voted_for")
            states = re.findall(r'^raft_state{node_id="(.*)"} (\d)$', gateway.ask("GET", "/metrics")[2].decode(), re.M)
            expected = [(f"127.0.0.1:{server.port}", "2" if server is leads else "0") for server in system.metaservers]
            return voted_for == f"127.0.0.1:{leads.port}" and sorted(states) == sorted(expected)
        eventually(names_the_leader, "the status and the metrics name the next leader")


class FullDisk(Scenario):
    def test_an_upload_without_space_is_told_so_and_leaves_the_old_file(self):
        system = self.cluster(dataservers=2, start=False)
        server = system.dataserver(1)
        server.command = [*ON_SMALL_DISK, "100m", str(server.store), *server.command]
        if subprocess.run([*ON_SMALL_DISK, "1m", "/tmp", "true"], capture_output=True).returncode != 0:
            self.skipTest("no filesystem can be mounted here")
        system.restart_servers()
        system.mount()
        gateway = Gateway(system)
        self.addCleanup(gateway.kill)
        self.assertEqual(gateway.ask("PUT", "/fs/file", b"old")[0], 201)
        status, answer = gateway.json("PUT", "/fs/file", iter([bytes(range(256)) * 600_000]))  # of unknown size
        self.assertEqual((status, "full" in answer["error"]), (507, True), answer)
        eventually(lambda: os.listdir(system.mnt) == ["file"], "the upload was taken back")
        self.assertEqual((system.mnt / "file").read_bytes(), b"old")


class Rules(WithGateway):
    def test_paths_stay_inside(self):
        (self.mnt / "folder").mkdir()
        (self.mnt / "link").symlink_to("folder")
        (self.mnt / "folder" / "link").symlink_to("../secret")
        (self.mnt / "secret").write_bytes(b"secret")
        for target in ("/fs/../secret", "/fs/folder/%2e%2e/secret", "/fs/folder%2f..%2fsecret", "/fs/a%00b",
                       "/fs/%zz", "/fs/folder/./x"):
            self.assertEqual(self.gateway.ask("GET", target)[0], 400, target)
        for target in ("/fs/link/link", "/fs/link", "/fs/folder/link"):
            eventually(lambda path=target: self.gateway.ask("GET", path)[0] == 403, f"{target} is refused")
        self.assertEqual(self.gateway.ask("PUT", "/fs/folder/link", b"x")[0], 403)
        self.assertEqual((self.mnt / "secret").read_bytes(), b"secret")

    def test_the_rights_are_those_of_one_user(self):
        (self.mnt / "open").mkdir()
        (self.mnt / "open").chmod(0o777)
        (self.mnt / "open" / "private").write_bytes(b"private")
        (self.mnt / "open" / "private").chmod(0o600)
        (self.mnt / "sticky").mkdir()
        (self.mnt / "sticky").chmod(0o1777)
        (self.mnt / "sticky" / "file").write_bytes(b"x")
        (self.mnt / "closed").mkdir(0o700)
        (self.mnt / "closed" / "file").write_bytes(b"x")
        gateway = self.start_gateway("--user", "nobody", name="nobody")
        self.assertEqual(gateway.ask("PUT", "/fs/open/new", b"mine")[0], 201)
        self.assertEqual((self.mnt / "open" / "new").stat().st_uid, 65534)
        for method, target in (("GET", "/fs/open/private"), ("PUT", "/fs/open/private"), ("GET", "/fs/closed/file"),
                               ("GET", "/fs/closed"), ("PUT", "/fs/new"), ("MKCOL", "/fs/new"),
                               ("DELETE", "/fs/closed"), ("DELETE", "/fs/sticky/file")):
            self.assertEqual(gateway.ask(method, target)[0], 403, (method, target))
        os.setxattr(self.mnt / "open" / "private", ACCESS, FOR_NOBODY)
        eventually(lambda: gateway.ask("GET", "/fs/open/private")[2] == b"private", "the ACL counts")

    def test_foreign_sites_are_refused(self):
        port = self.gateway.port
        own = f"localhost:{port}"
        for headers, status in (({"Host": own, "Origin": f"http://{own}"}, 201), ({"Host": "evil.example"}, 403),
                                ({"Host": own, "Origin": "http://evil.example"}, 403),
                                ({"Host": own, "Origin": "null"}, 403),
                                ({"Host": own, "Origin": f"http://localhost:{port + 1}"}, 403)):
            self.assertEqual(self.gateway.ask("PUT", f"/fs/{status}", b"x", headers)[0], status, headers)
        self.assertEqual(self.names(), ["201"])

    def test_a_password(self):
        file = self.system.directory / "password"
        file.write_text(HASH + "\n")
        gateway = self.start_gateway("--password-file", file)
        basic = {"Authorization": "Basic " + base64.b64encode(b"anybody:open sesame").decode()}
        for headers, status in (({}, 401), ({"Authorization": "Bearer wrong"}, 401), (basic, 200), (basic, 200),
                                ({"Authorization": "Bearer open sesame"}, 200), ({"Authorization": "Basic %%%"}, 401)):
            self.assertEqual(gateway.ask("GET", "/fs/", headers=headers)[0], status, headers)
        self.assertEqual(gateway.ask("GET", "/health")[0], 200)

    def test_other_machines_need_a_password(self):
        code, sentence = self.refusal([BIN / "gateway", self.system.ports.take(), self.system.metaserver.port,
                                        "--listen", "192.0.2.1"])  # for documentation: no machine has it
        self.assertEqual(code, 2)
        self.assertIn("--password-file", sentence)

    def test_limits_have_a_sentence(self):
        for text, status in ((b"GET / HTTP/1.1\r\nX: " + b"y" * 20000 + b"\r\n\r\n", b"431"), (b"nonsense\r\n\r\n", b"400"),
                             (b"GET /fs/ HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n",
                              b"400")):
            head, _, body = self.gateway.say(text).partition(b"\r\n\r\n")
            self.assertEqual(head.split()[1], status)
            self.assertTrue(json.loads(body)["error"].endswith("."), body)
        self.assertEqual(self.gateway.ask("PATCH", "/fs/x")[0], 405)
        self.assertEqual(self.gateway.ask("GET", "/nothing")[0], 404)

    def status_of(self, text):
        """Of the answers to these bytes."""
        return re.findall(rb"HTTP/1.1 (\d+) ", self.gateway.say(text))

    def test_a_body_that_would_be_misunderstood_is_not_stored(self):
        chunks = b"3\r\nabc\r\n0\r\n\r\n"
        for fields, body, status in (
                (b"Transfer-Encoding: gzip", b"abc", b"501"), (b"Transfer-Encoding: gzip, chunked", chunks, b"501"),
                (b"Content-Encoding: gzip\r\nContent-Length: 3", b"abc", b"415"),
                (b"Transfer-Encoding: chunked\r\nContent-Length: 3", chunks, b"400"),
                (b"Transfer-Encoding: chunked", b"zz\r\nabc\r\n0\r\n\r\n", b"400"),
                (b"Transfer-Encoding: chunked", b"ffffffffffffffffff\r\nabc", b"400"),
                (b"Transfer-Encoding: chunked", b"5\r\nab", b"400"), (b"Content-Length: 100", b"ab", b"400"),
                (b"Content-Length: -1", b"ab", b"400"), (b"Content-Length: 18446744073709551615", b"ab", b"507")):
            with self.subTest(fields=fields, body=body):
                head = b"PUT /fs/x HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + fields + b"\r\n\r\n"
                self.assertEqual(self.status_of(head + body), [status])
        eventually(lambda: self.names() == [], "nothing is left")

    def test_odd_requests(self):
        self.put("/fs/file", b"x")
        end = b"Connection: close\r\n\r\n"
        for text, status in (
                (b"\r\n\r\nGET /fs/file HTTP/1.1\r\nHost: localhost\r\n" + end, [b"200"]),
                (b"GET /fs/file HTTP/1.1\r\nHost: localhost\r\nHost: localhost\r\n" + end, [b"400"]),
                (b"GET http://localhost/fs/file HTTP/1.1\r\nHost: evil.example\r\n" + end, [b"200"]),
                (b"GET http://evil.example/fs/file HTTP/1.1\r\nHost: localhost\r\n" + end, [b"403"]),
                (b"GET * HTTP/1.1\r\nHost: localhost\r\n" + end, [b"400"]),
                (b"GET /fs/file HTTP/1.0\r\n\r\n", [b"200"]), (b"GET /fs/file HTTP/2.0\r\n\r\n", [b"400"]),
                (b"GET /fs/file HTTP/1.1\r\nHost: localhost\r\n\r\n" * 3, [b"200"] * 3),
                (b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + b"\0" * 300, [b"400"])):
            with self.subTest(text[:60]):
                self.assertEqual(self.status_of(text), status)

    def test_names_that_the_gateway_uses_itself(self):
        draft = ".upload-0123456789abcdef"
        self.put("/fs/file", b"x")
        self.assertEqual(self.gateway.ask("PUT", f"/fs/{draft}", b"x")[0], 400)
        self.assertEqual(self.gateway.ask("MKCOL", f"/fs/{draft}")[0], 400)
        self.assertEqual(self.gateway.ask("MOVE", "/fs/file", headers={"Destination": f"/fs/{draft}"})[0], 400)
        form = {"Content-Type": "multipart/form-data; boundary=b"}
        for name in (".keys", ".checkpoints", draft):
            body = f'--b\r\nContent-Disposition: form-data; name="file"; filename="{name}"\r\n\r\nx\r\n--b--'
            self.assertEqual(self.gateway.ask("POST", "/files", body, form)[0], 400, name)
        self.assertEqual(self.gateway.ask("PUT", "/api/kv/key", '{"value": "x"}')[0], 200)


if __name__ == "__main__":
    cluster.main()
