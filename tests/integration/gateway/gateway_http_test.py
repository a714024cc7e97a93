"""The gateway keeps the rules of HTTP and WebDAV: conditions, moves, heads, and the names in forms."""

import email.utils
import json
import os
import socket
import subprocess
import time

import cluster
from cluster import eventually
from gateway import WithGateway

THEN = 784111777
AT_THAT_TIME, BEFORE = "Sun, 06 Nov 1994 08:49:37 GMT", "Sun, 06 Nov 1994 08:49:36 GMT"
FORM = {"Content-Type": "multipart/form-data; boundary=b"}


def parts_of(answer):
    """Status, fields (lower-case names) and all that follows."""
    head, _, rest = answer.partition(b"\r\n\r\n")
    first, *lines = head.decode().split("\r\n")
    return int(first.split()[1]), {name.lower(): value for name, value in (line.split(": ", 1) for line in lines)}, rest


class Conditions(WithGateway):
    def status(self, method, target, body=None, **headers):
        return self.gateway.ask(method, target, body, {name.replace("_", "-"): text for name, text in headers.items()})[0]

    def test_tags(self):
        tag = self.put("/fs/file", b"old")
        for fields in (f"If-Match: W/{tag}", f'If-Match: "x{tag}', f"If-None-Match: W/{tag}",
                       f'If-None-Match: "other"\r\nIf-None-Match: {tag}', 'If-None-Match: "other"\r\nIf-None-Match: *'):
            with self.subTest(fields):
                request = f"PUT /fs/file HTTP/1.1\r\nHost: localhost\r\n{fields}\r\nContent-Length: 3\r\n\r\nnew"
                self.assertEqual(parts_of(self.gateway.say(request.encode()))[0], 412)
        self.assertEqual(self.gateway.ask("GET", "/fs/file")[2], b"old")
        self.assertEqual(self.status("GET", "/fs/file", If_None_Match=f'"other", W/{tag}'), 304)
        self.assertEqual(self.status("PUT", "/fs/file", b"new", If_Match=f'"other",{tag}'), 200)

    def test_dates(self):
        self.put("/fs/file", b"old")
        os.utime(self.mnt / "file", (THEN, THEN + 0.5))
        self.assertEqual(self.gateway.ask("GET", "/fs/file")[1].get("last-modified"), AT_THAT_TIME)
        for method in ("GET", "PUT", "DELETE", "MOVE"):
            self.assertEqual(self.status(method, "/fs/file", If_Unmodified_Since=BEFORE, Destination="/fs/new"), 412)
        self.assertEqual([self.status("GET", "/fs/file", If_Modified_Since=date)
                          for date in (AT_THAT_TIME, BEFORE, "yesterday")], [304, 200, 200])
        with open(self.mnt / "file", "r+b"):  # the times of its writes are told later
            self.assertEqual(self.status("GET", "/fs/file", If_Modified_Since=AT_THAT_TIME), 200)
            self.assertEqual(self.status("PUT", "/fs/file", b"new", If_Unmodified_Since=AT_THAT_TIME), 412)
        eventually(lambda: self.status("PUT", "/fs/file", b"new", If_Unmodified_Since=AT_THAT_TIME) == 200,
                   "the file is replaced once it is closed")

    def test_folders(self):
        self.assertEqual(self.status("MKCOL", "/fs/folder", If_Match="*"), 412)
        tag = self.gateway.json("MKCOL", "/fs/folder", headers={"If-None-Match": "*"})[1]["etag"]
        self.assertEqual([self.status("GET", "/fs/folder", If_Match=wanted) for wanted in ('"other"', tag)], [412, 200])
        status, fields, _ = self.gateway.ask("MKCOL", "/fs/folder")
        self.assertEqual((status, fields.get("allow")), (405, "GET, HEAD, PUT, DELETE, MOVE"))

    def test_keys(self):
        key = "/api/kv/key"
        self.assertEqual([self.status("PUT", key, f'{{"value": {n}}}', If_None_Match="*") for n in (1, 2)], [200, 412])
        _, fields, body = self.gateway.ask("GET", key)
        self.assertEqual(json.loads(body), {"value": 1})
        self.assertEqual(self.status("GET", key, If_None_Match=fields["etag"]), 304)
        self.assertEqual([self.status("PUT", key, '{"value": 3}', If_Match=fields["etag"]) for _ in "12"], [200, 412])
        self.assertEqual(self.status("DELETE", key, If_Match=fields["etag"]), 412)
        self.assertEqual([self.status("DELETE", key, If_Match="*") for _ in "12"], [200, 412])

    def test_forms(self):
        for content, status in (("first", 200), ("second", 412)):
            body = f'--b\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\n{content}\r\n--b--'
            self.assertEqual(self.status("POST", "/files", body, If_None_Match="*", **FORM), status)
        self.assertEqual((self.mnt / "files" / "a").read_text(), "first")

    def test_moves_that_must_not_happen(self):
        self.put("/fs/one", b"1")
        self.put("/fs/two", b"2")
        os.link(self.mnt / "one", self.mnt / "link")
        port = self.gateway.port
        for destination, overwrite, status in (
                ("/fs/two", "f", 412), ("/fs/two", "false", 412), ("/fs/two", "no", 400), ("/fs/none/two", "T", 409),
                ("/fs/one", "T", 403), ("/fs/link", "T", 403), (f"http://other.example:{port}/fs/two", "T", 502),
                (f"http://127.0.0.1:{port + 1}/fs/two", "T", 502)):
            with self.subTest(destination=destination, overwrite=overwrite):
                self.assertEqual(self.status("MOVE", "/fs/one", Destination=destination, Overwrite=overwrite), status)
        self.assertEqual([(self.mnt / name).read_bytes() for name in ("one", "two")], [b"1", b"2"])
        self.assertEqual(self.status("MOVE", "/fs/none", Destination="/fs/two"), 404)
        self.assertEqual(self.status("MOVE", "/fs/one", Destination=f"HTTP://127.0.0.1:{port}/fs/two?x"), 204)


class Heads(WithGateway):
    def test_what_every_answer_says(self):
        self.put("/fs/file", b"0123456789")
        status, fields, _ = self.gateway.ask("HEAD", "/fs/file", headers={"Range": "bytes=2-4"})
        self.assertEqual((status, fields["content-length"]), (200, "10"))
        self.assertAlmostEqual(email.utils.parsedate_to_datetime(fields["date"]).timestamp(), time.time(), delta=600)

    def test_refusals_are_json(self):
        put = b"PUT /fs/x HTTP/1.1\r\nHost: localhost\r\n"
        for request, status in (
                (b"GET /health HTTP/1.1\r\n\r\n", 400), (put + b"Transfer-Encoding: gzip\r\n\r\n", 501),
                (put + b"Content-Encoding: identity\r\nContent-Encoding: gzip\r\n\r\n", 415),
                (b"GET /" + b"x" * 15000 + b" HTTP/1.1\r\nHost: localhost\r\nX: " + b"y" * 15000 + b"\r\n\r\n", 431),
                (b"\r\n" * 9000 + b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n", 431),
                (b"PUT /api/kv/x HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n"
                 b"Content-Length: 1000000000\r\n\r\n", 413)):
            with self.subTest(request[:70]):
                found, fields, body = parts_of(self.gateway.say(request))
                self.assertEqual((found, fields.get("content-type")), (status, "application/json"))
                self.assertEqual(list(json.loads(body)), ["error"])

    def test_http_1_0(self):
        again = b"GET /health HTTP/1.0\r\n\r\n"
        status, fields, rest = parts_of(self.gateway.say(
            b"PUT /fs/a HTTP/1.0\r\nConnection: keep-alive\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\nx" + again))
        self.assertEqual((status, fields.get("connection"), rest[-2:]), (201, "keep-alive", b"OK"))
        status, fields, rest = parts_of(self.gateway.say(
            b"PUT /fs/b HTTP/1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n" + again))
        self.assertEqual((status, fields.get("connection"), len(rest)), (201, "close", int(fields["content-length"])))

    def test_a_body_that_breaks_off_in_its_last_chunk(self):
        with socket.create_connection(("127.0.0.1", self.gateway.port), timeout=60) as connection:
            connection.sendall(b"PUT /fs/a HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n")
            eventually(self.names, "the upload has begun")
            connection.sendall(b"\r")
            connection.shutdown(socket.SHUT_WR)
            self.assertEqual(connection.recv(12), b"HTTP/1.1 400")

    def test_names_as_curl_sends_them(self):
        (self.system.directory / "content").write_bytes(b"x")
        names = ["ends\\", "a\\\\b", 'a"b']
        for name in names:
            (self.system.directory / "content").rename(self.system.directory / name)
            quoted = name.replace("\\", "\\\\").replace('"', '\\"')
            subprocess.run(["curl", "-sf", "-F", f'file=@"{quoted}"', f"127.0.0.1:{self.gateway.port}/files"],
                           check=True, capture_output=True, cwd=self.system.directory)
            (self.system.directory / name).rename(self.system.directory / "content")
        self.assertEqual(self.names("files"), sorted(names))

    def test_a_name_that_is_no_utf_8(self):
        self.put("/fs/caf%E9", b"x")
        self.assertEqual(self.gateway.ask("GET", "/fs/caf%E9")[1]["content-disposition"], 'attachment; filename="caf_"')


if __name__ == "__main__":
    cluster.main()
