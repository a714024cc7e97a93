"""Trash, versions, sums and quotas through the gateway."""

import alone
from gateway import login
from s3 import WithS3


class Undo(WithS3):
    def setUp(self):
        super().setUp()
        self.set("/", "--trash", "1h")

    def set(self, *arguments):
        done = self.mend("set", *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)

    def status_of(self, method, target, body=None):
        return self.gateway.ask(method, target, body, login(self.ann))[0]

    def told(self, method, target):
        status, answer = self.gateway.json(method, target, None, login(self.ann))
        self.assertEqual(status, 200, answer)
        return answer

    def test_a_user_has_the_trash_of_the_home(self):
        (self.mnt / "outside").write_text("secret")
        (self.mnt / "outside").unlink()
        self.store("file", b"12345")
        self.assertEqual(self.told("GET", "/api/du/box")["bytes"], 5)
        self.s3.delete_object(Bucket="box", Key="file")
        entries = self.told("GET", "/api/trash/")["entries"]
        self.assertEqual([(entry["path"], entry["by"]) for entry in entries], [("/box/file", 1234)])
        self.assertEqual(self.status_of("POST", "/api/trash/outside"), 404)
        self.assertEqual(self.status_of("POST", "/api/trash/box?all=yes"), 400)
        self.assertEqual(self.told("POST", "/api/trash/box/file")["files"], 1)
        self.assertEqual(self.read("file"), b"12345")

        self.s3.delete_object(Bucket="box", Key="file")
        self.assertEqual(self.told("DELETE", "/api/trash/")["files"], 1)
        self.assertIn("/outside", self.mend("trash", "list", "/").stdout)

    def test_versions_are_read_and_restored(self):
        for content in (b"1", b"22", b"333"):
            self.store("file", content)
        target = "/api/versions/box/file"
        self.assertEqual([version["size"] for version in self.told("GET", target)["versions"]], [2, 1])
        self.assertEqual(self.gateway.ask("GET", target + "?number=2", None, login(self.ann))[2], b"1")
        self.assertEqual([self.status_of("GET", f"{target}?number={n}") for n in (0, "x", 3)], [400, 400, 404])
        self.told("POST", target + "?number=1")
        self.assertEqual(self.read("file"), b"22")

    def test_each_protocol_has_its_error_for_a_quota(self):
        self.set("/ann", "--quota", "1M")
        large = bytes(1_100_000)
        self.assertEqual(self.status_of("PUT", "/fs/box/large", large), 507)
        status, _, body = self.gateway.ask("PUT", "/dav/box/large", large, login(self.ann))
        self.assertEqual((status, b"quota-not-exceeded" in body), (507, True))
        self.assertEqual(self.refused(self.store, "large", large), "QuotaExceeded")
        self.store("small", bytes(1000))
        self.assertEqual((self.tree(), self.told("GET", "/api/trash/")["entries"]), (["small"], []))


if __name__ == "__main__":
    alone.main()
