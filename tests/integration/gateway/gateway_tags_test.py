"""Entity tags of the gateway, and the conditions that name them."""

import os
from concurrent.futures import ThreadPoolExecutor

import cluster
from cluster import eventually
from gateway import WithGateway


class Tags(WithGateway):
    def test_conditions(self):
        first = self.put("/fs/page", b"one")
        self.assertEqual(self.gateway.ask("GET", "/fs/page", headers={"If-None-Match": first})[0], 304)
        self.assertEqual(self.gateway.ask("PUT", "/fs/page", b"no", {"If-None-Match": "*"})[0], 412)
        second = self.put("/fs/page", b"two", **{"If-Match": first})
        self.assertNotEqual(first, second)
        for method in ("PUT", "DELETE", "GET"):
            self.assertEqual(self.gateway.ask(method, "/fs/page", headers={"If-Match": first})[0], 412)
        answer = self.gateway.ask("GET", "/fs/page", headers={"If-Range": first, "Range": "bytes=0-0"})
        self.assertEqual((answer[0], answer[2]), (200, b"two"))
        self.assertEqual(self.gateway.ask("DELETE", "/fs/page", headers={"If-Match": second})[0], 204)
        self.assertEqual(self.gateway.ask("PUT", "/fs/page", b"x", {"If-Match": "*"})[0], 412)
        self.assertEqual(self.names(), [])

    def test_of_writers_with_one_tag_one_wins_whichever_gateway_they_ask(self):
        gateways = [self.gateway, self.start_gateway(name="second")] * 2
        tag = self.put("/fs/page", b"first")
        with ThreadPoolExecutor(len(gateways)) as pool:
            for _ in range(15):
                answers = list(pool.map(lambda each: each.ask("PUT", "/fs/page", b"mine", {"If-Match": tag}), gateways))
                self.assertEqual(sorted(status for status, _, _ in answers), [200, 412, 412, 412])
                tag = next(fields["etag"] for status, fields, _ in answers if status == 200)

    def test_a_tag_stays_until_the_file_changes(self):
        other = self.system.mount().path
        for folder, content in (("a", b""), ("b", b"one"), ("c", bytes(2 << 20))):
            def tag(path=f"/fs/{folder}/page"):
                return self.gateway.ask("GET", path)[1]["etag"]

            # Nobody else knows the folder, so the metaserver need not hear of the size yet.
            given = self.put(f"/fs/{folder}/page", content)
            self.assertEqual(tag(), given)
            read_before = os.stat(other / folder / "page").st_atime_ns
            self.assertEqual((self.mnt / folder / "page").read_bytes(), content)
            if content:
                eventually(lambda seen=read_before, path=other / folder / "page": os.stat(path).st_atime_ns > seen,
                           "all know the time of the read")
            self.assertEqual(tag(), given)
            (self.mnt / folder / "page").chmod(0o600)
            self.assertNotEqual(tag(), given)

    def test_a_folder_has_a_tag(self):
        def tag():
            return self.gateway.json("GET", "/fs/")[1]["entries"][0]["etag"]

        self.assertEqual(self.gateway.ask("MKCOL", "/fs/a")[0], 201)
        empty = tag()
        (self.mnt / "a" / "b").touch()
        (self.mnt / "a" / "b").unlink()
        self.assertNotEqual(tag(), empty)
        self.assertEqual(self.gateway.ask("DELETE", "/fs/a", headers={"If-Match": empty})[0], 412)
        self.assertEqual(self.gateway.ask("DELETE", "/fs/a", headers={"If-Match": tag()})[0], 204)

    def test_a_file_that_a_mount_writes_has_no_tag_that_stays(self):
        before = self.put("/fs/page", b"one")
        with open(self.mnt / "page", "r+b", buffering=0) as file:
            for content in (b"two", b"six"):
                file.seek(0)
                file.write(content)
                os.fsync(file.fileno())
                status, fields, body = self.gateway.ask("GET", "/fs/page", headers={"If-None-Match": before})
                self.assertEqual((status, body), (200, content))
                self.assertNotEqual(fields["etag"], before)
                before = fields["etag"]
            self.assertEqual(self.gateway.ask("PUT", "/fs/page", b"x", {"If-Match": before})[0], 412)

        def replaced():
            tag = self.gateway.ask("GET", "/fs/page")[1]["etag"]
            return self.gateway.ask("PUT", "/fs/page", b"new", {"If-Match": tag})[0] == 200
        eventually(replaced, "it has one when the file is closed")


if __name__ == "__main__":
    cluster.main()
