"""The gateway with large values, long lists and deep paths."""

import hashlib
import json
import os
import re

import cluster
from gateway import WithGateway


class Sizes(WithGateway):
    def test_values_of_the_greatest_size(self):
        for value in ([{"id": n} for n in range(300_000)], {str(n): 0 for n in range(350_000)}):
            body = json.dumps({"value": value}, separators=(",", ":"))
            self.assertEqual(self.gateway.json("PUT", "/api/kv/large", body), (200, {"status": "success"}))
            self.assertEqual(self.gateway.ask("GET", "/api/kv/large")[2].strip(), body.encode())

    def test_what_only_begins_as_json(self):
        for rest in (b'{"value":}', b'{"\\x":1}', b'{"value":2}', b""):
            self.assertEqual(self.gateway.ask("PUT", "/api/kv/key", b'{"value":1}\0' + rest)[0], 400, rest)
        self.assertEqual(self.gateway.ask("PUT", "/api/kv/key", '{"value": 1}')[0], 200)
        file = self.mnt / "files" / ".keys" / "key"
        file.write_bytes(b"\xef\xbb\xbf[2]\r\n")
        self.assertEqual(self.gateway.json("GET", "/api/kv/key"), (200, {"value": [2]}))
        for content in (b"1\0x", b"1" + b" " * (5 << 20) + b"x"):
            file.write_bytes(content)
            self.assertEqual(self.gateway.ask("GET", "/api/kv/key")[0], 500)

    def test_lists_of_several_pages(self):
        folder = self.mnt / "files"
        folder.mkdir()
        names = {hashlib.sha256(name.encode()).hexdigest(): name for name in (f"{n:0250}" for n in range(1100))}
        for name in names.values():
            os.mknod(folder / name)

        def names_in(answer):
            return {file_id: file["filename"] for file_id, file in json.loads(answer)["files"].items()}
        self.assertEqual(names_in(self.gateway.ask("GET", "/status")[2]), names)
        self.assertEqual(names_in(self.gateway.say(b"GET /status HTTP/1.0\r\n\r\n").partition(b"\r\n\r\n")[2]), names)
        self.assertTrue(self.gateway.say(b"HEAD /status HTTP/1.1\r\nHost: localhost\r\n\r\n").endswith(b"GMT\r\n\r\n"))
        self.assertEqual(sorted(self.gateway.json("GET", "/api/files")[1]["files"]), sorted(names))
        self.assertEqual(self.gateway.ask("POST", "/checkpoint")[0], 200)
        self.assertEqual(names_in((folder / ".checkpoints" / "node1.json").read_bytes()), names)

        pages, more = [], ["/"]
        while more:
            page = self.gateway.ask("GET", more[0])[2].decode()
            pages.append(re.findall(r'href="/files/(\w+)"', page))
            more = re.findall(r'rel="next" href="(.*?)"', page)
        self.assertEqual((len(pages), sorted(sum(pages, []))), (2, sorted(names)))
        self.assertEqual(self.gateway.json("GET", f"/api/files/{pages[1][-1]}/chunks"),
                         (200, {"file_id": pages[1][-1], "total_chunks": 0, "chunks": []}))

    def test_a_deep_path(self):
        path = "/fs" + "/d" * 513
        self.assertEqual(self.gateway.ask("PUT", path + "/d", b"")[0], 400)
        self.assertEqual(self.names(), [])
        self.put(path, b"deep")
        self.assertEqual(self.gateway.ask("GET", path)[2], b"deep")
        self.assertEqual(self.gateway.ask("PUT", "/fs/a/.upload-0123456789abcdef/b", b"x")[0], 400)
        self.assertNotIn("a", self.names())
        self.assertEqual(self.gateway.ask("MKCOL", path + "2")[0], 201)
        self.assertEqual(self.gateway.ask("MKCOL", path + "2/new")[0], 400)
        self.assertEqual(self.gateway.ask("MOVE", path, None, {"Destination": path + "2/new"})[0], 400)
        # What a mount has made deeper can be read, replaced, renamed and deleted.
        deeper = path + "2/file"
        (self.mnt / deeper.removeprefix("/fs/")).write_bytes(b"deeper")
        self.assertEqual(self.gateway.ask("GET", deeper)[2], b"deeper")
        self.put(deeper, b"new")
        self.assertEqual(self.gateway.ask("MOVE", deeper, None, {"Destination": deeper + "2"})[0], 201)
        self.assertEqual((self.gateway.ask("DELETE", "/dav/d")[0], self.names()), (204, []))


if __name__ == "__main__":
    cluster.main()
