"""Trash, versions, sums and quotas through the gateway."""

import alone
from cluster import eventually
from gateway import login
from s3 import WithS3


class Undo(WithS3):
    def set(self, *arguments):
        done = self.mend("set", *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)

    def status_of(self, method, target, body=None):
        return self.gateway.ask(method, target, body, login(self.ann))[0]

    def told(self, method, target):
        status, answer = self.gateway.json(method, target, None, login(self.ann))
        self.assertEqual(status, 200, answer)
        return answer

    def test_a_user_has_the_snapshots_of_the_home(self):
        (self.mnt / "outside").write_text("secret")
        self.store("file", b"old")
        self.snapshot("/", "monday")
        self.store("file", b"new")
        self.assertEqual([(one["name"], one["path"]) for one in self.told("GET", "/api/snapshots/")["snapshots"]],
                         [("monday", None)])
        self.assertEqual(self.gateway.ask("GET", "/fs/.snap/monday/box/file", None, login(self.ann))[-1], b"old")
        self.assertEqual(self.status_of("GET", "/fs/.snap/monday/outside"), 404)
        self.assertEqual(self.status_of("GET", "/fs/.snap/monday/%2e%2e/outside"), 400)
        self.assertEqual(self.status_of("PUT", "/fs/.snap/monday/box/file", b"x"), 403)
        self.assertEqual(self.status_of("POST", "/api/snapshots/?name=mine"), 403)
        self.assertEqual(self.status_of("DELETE", "/api/snapshots/?name=monday"), 403)
        self.assertEqual(self.told("POST", "/api/versions/box/file?snapshot=monday")["snapshot"], "monday")
        self.assertEqual(self.read("file"), b"old")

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

    def versions(self, **options):
        """(key, id, is latest, size) of all, and None as the size of a delete marker. In no order within a page."""
        found = []
        for page in self.s3.get_paginator("list_object_versions").paginate(Bucket="box", **options):
            found += [(one["Key"], one["VersionId"], one["IsLatest"], one.get("Size"))
                      for one in page.get("DeleteMarkers", []) + page.get("Versions", [])]
            found += [one["Prefix"] for one in page.get("CommonPrefixes", [])]
        return found

    def test_s3_reads_old_versions_and_destroys_none(self):
        etag = self.store("d/k", b"1", Metadata={"m": "first"})
        [(_, first, _, _)] = self.versions()
        self.store("d/k", b"22")
        (self.box / "d/k").write_bytes(b"333")
        self.assertEqual([one[2:] for one in self.versions()], [(True, 3), (False, 2), (False, 1)])
        ids = [one[1] for one in self.versions()]
        self.assertEqual(([self.read("d/k", VersionId=one) for one in ids], ids[2]), ([b"333", b"22", b"1"], first))
        head = self.head("d/k", VersionId=first)
        self.assertEqual((head["ETag"], head["Metadata"], head["VersionId"]), (etag, {"m": "first"}, first))

        named = {"Bucket": "box", "Key": "d/k"}
        self.s3.delete_object(**named, VersionId=ids[0])
        marker, *kept = self.versions()
        self.assertEqual((marker[2:], [one[1] for one in kept], self.tree()), ((True, None), ids, []))
        for one in (marker[1], first):
            self.assertEqual(self.refused(self.s3.delete_object, **named, VersionId=one), "AccessDenied")
        self.assertEqual(self.refused(self.s3.delete_object_tagging, **named, VersionId=first), "AccessDenied")
        for one, code in ((marker[1], "MethodNotAllowed"), ("1-1", "NoSuchVersion"), ("x", "InvalidArgument"), ("null", "NoSuchKey")):
            self.assertEqual(self.refused(self.read, "d/k", VersionId=one), code)
        self.assertEqual(self.refused(self.read, "other", VersionId=first), "NoSuchVersion")

        for one, content in ((ids[1], b"22"), (first, b"1")):
            self.s3.copy_object(**named, CopySource={**named, "VersionId": one})
            self.assertEqual(self.read("d/k"), content)
        self.assertEqual([one[3] for one in self.versions()], [1, 2, 3, 2, 1])
        self.assertNotIn("Status", self.s3.get_bucket_versioning(Bucket="box"))

    def test_s3_shows_what_a_snapshot_has_as_a_version(self):
        self.store("k", b"monday")
        for name in ("monday", "again"):
            self.snapshot("/ann", name)
        with open(self.box / "k", "ab") as file:
            file.write(b", tuesday")
        ids = [one[1] for one in self.versions()]
        self.assertEqual([self.read("k", VersionId=one) for one in ids], [b"monday, tuesday", b"monday"])
        self.assertEqual(self.refused(self.s3.delete_object, Bucket="box", Key="k", VersionId=ids[1]), "AccessDenied")
        self.assertEqual(self.versions(Prefix=".snap/monday/"), [(".snap/monday/k", "null", True, 6)])

    def test_s3_lists_versions_in_pages(self):
        for key in ("a", "a", "a", "b/x", "b/y", "b/y", "c", "d", "e/f/g", "e0", "e0", "z/"):
            self.store(key)
        for key in ("b/x", "c", "d", "e/f/g"):
            self.s3.delete_object(Bucket="box", Key=key)
        one_by_one = self.versions(MaxKeys=1)
        self.assertEqual(" ".join(one[0] + "*" * one[2] for one in one_by_one),
                         "a* a a b/x* b/x b/y* b/y c* c d* d e/f/g* e/f/g e0* e0 z/*")
        for size in (2, 5, 1000):
            self.assertCountEqual(self.versions(MaxKeys=size), one_by_one)
        self.assertEqual(self.versions(Prefix="e/f/", MaxKeys=1), one_by_one[11:13])
        self.assertEqual(self.versions(KeyMarker="c", Delimiter="/", MaxKeys=1), [*one_by_one[9:11], "e/", *one_by_one[13:15], "z/"])
        # As tools empty a bucket.
        self.s3.delete_objects(Bucket="box", Delete={"Objects": [{"Key": one[0], "VersionId": one[1]} for one in one_by_one]})
        self.s3.delete_bucket(Bucket="box")

    def test_s3_shows_only_the_versions_that_the_user_may_have(self):
        (self.box / "of root").write_text("secret")
        (self.box / "of root").chmod(0o600)
        [(_, hidden, _, _)] = self.versions()
        (self.box / "of root").unlink()
        self.assertEqual((self.versions(), self.refused(self.read, "of root", VersionId=hidden)), ([], "NoSuchVersion"))
        self.set("/ann", "--trash", "off")
        self.store("k", b"1")
        self.store("k", b"22")
        self.assertEqual(self.versions(), [("k", "null", True, 2)])

    def test_each_protocol_has_its_error_for_a_quota(self):
        self.set("/ann", "--quota", "1M")
        large = bytes(1_100_000)
        self.assertEqual(self.status_of("PUT", "/fs/box/large", large), 507)
        status, _, body = self.gateway.ask("PUT", "/dav/box/large", large, login(self.ann))
        self.assertEqual((status, b"quota-not-exceeded" in body), (507, True))
        self.assertEqual(self.refused(self.store, "large", large), "QuotaExceeded")
        # They are deleted after the answer, and count for the quota until then.
        eventually(lambda: self.tree() == [], "the refused uploads are gone")
        self.store("small", bytes(1000))
        self.assertEqual((self.tree(), self.told("GET", "/api/trash/")["entries"]), (["small"], []))
        self.set("/ann", "--quota-files", "6")
        self.assertEqual(self.refused(self.store, "1/2/3/4/5/6/7", b"deep"), "QuotaExceeded")
        eventually(lambda: self.tree() == ["small"], "the refused upload is gone, with its folders")
        self.assertEqual(self.told("GET", "/api/trash/")["entries"], [])


if __name__ == "__main__":
    alone.main()
