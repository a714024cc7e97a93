"""Uploads that meet other users, quotas, the end of a key or of a gateway; and what particular clients send."""

import gzip
import hashlib
import os
import signal
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import alone
import acls
from cluster import eventually
from gateway import login
from processes import DEADLINE, LONG_DEADLINE
from s3 import WithS3

MIB = 1 << 20
OVERDRAFT = "user.mendfs.overdraft."
SANDBOX = "sandbox allow-downloads"
UNSIGNED = {"x-amz-content-sha256": "UNSIGNED-PAYLOAD"}


class Upload:
    """A PUT that has sent its head, and has got a first answer with this `status`."""

    def __init__(self, port, target, fields):
        self.connection = socket.create_connection(("127.0.0.1", port), timeout=60)
        lines = "".join(f"{name}: {value}\r\n" for name, value in fields.items())
        head = f"PUT {target} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nExpect: 100-continue\r\n{lines}\r\n"
        self.status = self.send(head.encode())

    def send(self, content):
        """The status of the next answer."""
        self.connection.sendall(content)
        with self.connection.makefile("rb", 0) as answer:
            status = int(answer.readline().split()[1])
            while answer.readline().strip():
                pass
        return status


class WithUploads(WithS3):
    def begin(self, target, size):
        is_s3 = target.startswith("/box/")
        fields = self.signed("PUT", target, headers=UNSIGNED) if is_s3 else login(self.ann)
        length = {} if size is None else {"Content-Length": size}
        upload = Upload(self.port if is_s3 else self.gateway.port, target, {**fields, **length})
        self.addCleanup(upload.connection.close)
        return upload

    def in_parts(self, client, key, *contents):
        """Uploads them, and returns the arguments of the completion."""
        upload = {"Bucket": "box", "Key": key}
        upload["UploadId"] = client.create_multipart_upload(**upload)["UploadId"]
        parts = [{"PartNumber": number, "ETag": client.upload_part(**upload, PartNumber=number, Body=content)["ETag"]}
                 for number, content in enumerate(contents, 1)]
        return {**upload, "MultipartUpload": {"Parts": parts}}

    def command(self, *arguments):
        done = self.mend(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)


class Uploads(WithUploads):
    def test_a_key_that_has_ended_finishes_no_upload(self):
        self.store("file", b"old")
        body = b'{"value": 1}'
        targets = ["/box/file", "/fs/box/file", "/dav/box/file"]
        unharmed = self.begin("/box/other", len(body))
        for change, options, more in (("remove", [], []), ("rotate", ["--admin"], ["/api/kv/key"])):
            self.ann = self.add_user("bob", "--home", "/ann", "--uid", 1234, *options)
            uploads = [self.begin(target, len(body)) for target in targets + more]
            self.command("user", change, "bob")
            self.assertEqual([(one.status, one.send(body)) for one in uploads], [(100, 403)] * len(uploads))
        self.assertEqual((unharmed.send(body), self.read("file")), (200, b"old"))
        eventually(lambda: self.tree() == ["file", "other"], "nothing is left")

    def test_the_location_of_a_completed_upload_is_its_url(self):
        def location(client):
            return client.complete_multipart_upload(**self.in_parts(client, "a b", b"1"))["Location"]
        self.assertEqual(location(self.s3), f"http://127.0.0.1:{self.port}/box/a%20b")
        _, port = self.start_s3("proxied", "--s3-url", "https://s3.example.org")
        self.assertEqual(location(self.client(port)), "https://s3.example.org/box/a%20b")

    def test_who_may_put_a_small_object_may_put_a_large_one(self):
        bob = self.client(self.port, self.add_user("bob", "--home", "/ann", "--uid", 2345, "--groups", 77))
        self.box.parent.chmod(0o755)
        (self.box / "his").mkdir()
        os.chown(self.box / "his", 2345, 77)
        self.assertEqual(self.refused(self.in_parts, bob, "not his"), "AccessDenied")
        os.setxattr(self.box, acls.DEFAULT, acls.acl((acls.OWNER, 7), (acls.USER, 0, 2345), (acls.OWNING_GROUP, 0),
                                                     (acls.MASK, 7), (acls.OTHERS, 0)))
        bob.complete_multipart_upload(**self.in_parts(bob, "his/a", b"1"))
        self.assertEqual(self.tree(), ["his", "his/a"])
        os.removexattr(self.box, acls.DEFAULT)

        # The folder of the uploads is now Ann's, with mode 0755, as version 1.0.0 leaves it.
        hers = self.in_parts(self.s3, "hers", b"2")
        os.chown(self.box, 1234, 77)
        self.box.chmod(0o2775)
        his = self.in_parts(bob, "shared", b"3")
        self.assertEqual([one["Key"] for one in bob.list_multipart_uploads(Bucket="box")["Uploads"]], ["shared"])
        self.assertEqual(self.refused(bob.abort_multipart_upload, Bucket="box", Key="hers", UploadId=hers["UploadId"]),
                         "AccessDenied")
        self.s3.complete_multipart_upload(**hers)
        bob.complete_multipart_upload(**his)
        self.assertEqual(self.tree(), ["hers", "his", "his/a", "shared"])

        self.box.parent.chmod(0o777)
        self.s3.create_bucket(Bucket="ours")
        os.setxattr(self.box.parent / "ours", acls.ACCESS, acls.acl(
            (acls.OWNER, 7), (acls.USER, 7, 2345), (acls.OWNING_GROUP, 0), (acls.MASK, 7), (acls.OTHERS, 0)))
        bob.create_multipart_upload(Bucket="ours", Key="abandoned")
        bob.delete_bucket(Bucket="ours")

    def test_an_upload_in_parts_needs_its_quota_once(self):
        self.store("inner/")
        self.command("set", "/ann", "--quota", "8M")
        too_large = self.in_parts(self.s3, "inner/a", bytes(101))
        self.command("set", "/ann/box/inner", "--quota", "100")
        self.assertEqual(self.refused(self.s3.complete_multipart_upload, **too_large), "QuotaExceeded")
        parts = os.urandom(5 * MIB), os.urandom(2 * MIB)
        self.s3.complete_multipart_upload(**self.in_parts(self.s3, "new/folder/a", *parts))
        self.assertEqual(self.read("new/folder/a"), b"".join(parts))
        self.assertEqual(self.refused(self.in_parts, self.s3, "more", parts[1]), "QuotaExceeded")

    def test_a_tag_holds_if_the_last_write_was_reported_before_the_end(self):
        def body():
            yield bytes(MIB)
            eventually(lambda: [one.stat().st_size for one in self.box.rglob(".upload-*")] == [MIB], "the size is reported")
        upload = self.in_parts(self.s3, "joined")
        for target in ("/box/a", "/dav/box/b", "/fs/box/c", "/box/joined?partNumber=1&uploadId=" + upload["UploadId"]):
            def tag_from(method, content=None, target=target):
                is_s3 = target.startswith("/box/")
                fields = self.signed(method, target, headers=UNSIGNED) if is_s3 else login(self.ann)
                return self.gateway.ask(method, target, content, fields, self.port if is_s3 else self.gateway.port)[1]["etag"]
            with self.subTest(target):
                tag = tag_from("PUT", body())
                self.store("later")
                if "partNumber" in target:
                    upload["MultipartUpload"]["Parts"].append({"PartNumber": 1, "ETag": tag})
                    self.s3.complete_multipart_upload(**upload)
                else:
                    self.assertEqual(tag_from("HEAD"), tag)

    def test_nested_quotas_are_needed_once_too(self):
        self.store("inner/")
        for folder in ("/ann", "/ann/box/inner"):
            self.command("set", folder, "--quota", "2M")
        self.s3.complete_multipart_upload(**self.in_parts(self.s3, "inner/new/a", bytes(2 * MIB)))
        self.assertEqual((self.tree(), self.overdrafts()), (["inner", "inner/new", "inner/new/a"], []))

    def overdrafts(self):
        return [name for name in os.listxattr(self.box.parent) if name.startswith(OVERDRAFT)]

    def test_a_completion_notes_its_overdraft(self):
        self.command("set", "/ann", "--quota", "3M")
        upload = self.in_parts(self.s3, "a", os.urandom(2 * MIB))
        with ThreadPoolExecutor(1) as pool:
            tries = []

            def is_noted():
                """A completion waits for the stopped dataservers, but only for some seconds."""
                if not tries or tries[-1].done():
                    tries.append(pool.submit(self.s3.complete_multipart_upload, **upload))
                return self.overdrafts()
            try:
                for server in self.system.dataservers:
                    server.signal(signal.SIGSTOP)
                eventually(is_noted, "the quota's folder has a note")
            finally:
                for server in self.system.dataservers:
                    server.signal(signal.SIGCONT)
        self.assertEqual(self.overdrafts(), [])

    def test_uploads_wait_for_the_overdraft_of_another_gateway(self):
        self.store("inner/")
        self.command("set", "/ann", "--quota", "8M")
        self.command("set", "/ann/box/inner", "--quota", "1M")
        self.store("parts", bytes(8 * MIB))
        os.setxattr(self.box.parent, OVERDRAFT + "lapsed", b"1")
        self.assertEqual((self.begin("/box/a", 2 * MIB).status, self.overdrafts()), (403, []))
        os.setxattr(self.box.parent, OVERDRAFT + "fresh", b"%d" % time.time_ns())
        with ThreadPoolExecutor(4) as pool:
            large = [pool.submit(self.begin, target, 2 * MIB) for target in ("/box/b", "/fs/box/b", "/dav/box/b")]
            small = pool.submit(self.store, "small", b"bytes")
            eventually(lambda: len(list(self.box.glob(".upload-*"))) >= 4, "all have begun")
            self.assertEqual((self.begin("/box/c", 9 * MIB).status, self.begin("/box/inner/c", 2 * MIB).status), (403, 403))
            (self.box / "parts").unlink()
            self.assertEqual([one.result().status for one in large], [100] * 3)
            small.result()
        self.assertEqual(self.read("small"), b"bytes")

    def test_no_overdraft_begins_far_beyond_a_quota(self):
        upload = self.in_parts(self.s3, "a", b"1")
        (self.mnt / "large").write_bytes(bytes(300))
        os.link(self.mnt / "large", self.box / "large")
        self.command("set", "/ann", "--quota", "100")
        (self.mnt / "large").unlink()
        self.assertEqual(self.refused(self.s3.complete_multipart_upload, **upload), "QuotaExceeded")

    def test_a_completion_that_cannot_fit_on_the_disks_is_refused_at_once(self):
        eventually(lambda: os.statvfs(self.mnt).f_blocks, "the disks are known")
        space = os.statvfs(self.mnt)
        size = 1 << 39
        upload = self.in_parts(self.s3, "a", *[b""] * (space.f_blocks * space.f_frsize // size + 1))
        for part in self.box.glob(".s3-uploads/*/*"):
            os.truncate(part, size)
            part.chmod(0)  # so a gateway that begins to copy does not fill this machine's disk
        parts = self.s3.list_parts(Bucket="box", Key="a", UploadId=upload["UploadId"])["Parts"]
        upload["MultipartUpload"] = {"Parts": [{"PartNumber": one["PartNumber"], "ETag": one["ETag"]} for one in parts]}
        for quota in (0, size * len(parts)):
            self.command("set", "/ann", "--quota", quota)
            with self.assertRaisesRegex(self.s3.exceptions.ClientError, "disks are too full"):
                self.s3.complete_multipart_upload(**upload)

    def completed_before_a_crash(self):
        upload = self.in_parts(self.s3, "a", b"part")
        etag = self.store("a", b"joined").strip('"').encode()
        joined = hashlib.md5(hashlib.md5(b"part").digest()).hexdigest() + "-1&upload=" + upload["UploadId"]
        record = os.getxattr(self.box / "a", "user.mendfs.s3")
        os.setxattr(self.box / "a", "user.mendfs.s3", record.replace(etag, joined.encode()))
        return upload

    def test_a_repeated_completion_with_other_parts_joins_them(self):
        upload = self.completed_before_a_crash()
        other = self.ask("PUT", "/box/a?partNumber=1&uploadId=" + upload["UploadId"], b"other")[1]
        self.s3.complete_multipart_upload(**{**upload, "MultipartUpload": {"Parts": [{"PartNumber": 1, "ETag": other}]}})
        self.assertEqual((self.tree(), self.read("a")), (["a"], b"other"))
        self.assertEqual(self.refused(self.s3.complete_multipart_upload, **upload), "NoSuchUpload")

    def test_a_repeated_part_needs_no_more_quota(self):
        self.command("set", "/ann", "--quota", "3M")
        part = os.urandom(2 * MIB)
        upload = self.in_parts(self.s3, "a", part)
        target = "/box/a?partNumber=1&uploadId=" + upload["UploadId"]
        self.assertEqual((self.ask("PUT", target, part)[0], self.begin(target, 4 * MIB).status), (200, 403))
        fields = self.signed("PUT", target, headers=UNSIGNED)
        self.assertEqual(self.gateway.ask("PUT", target, iter([part + b"1"]), fields, self.port)[0], 403)
        self.s3.complete_multipart_upload(**upload)
        self.assertEqual((self.read("a"), self.overdrafts()), (part, []))

    def test_a_part_that_broke_off_does_not_end_the_upload(self):
        self.command("set", "/ann", "--quota", "10M")
        part = bytes(8 * MIB)
        upload_id = self.in_parts(self.s3, "a")["UploadId"]
        target = "/box/a?partNumber=1&uploadId=" + upload_id
        folder = self.box / ".s3-uploads" / upload_id
        broken = self.begin(target, len(part))
        broken.connection.sendall(part[:6 * MIB])
        eventually(lambda: sum(draft.stat().st_size for draft in folder.iterdir()) > 3 * MIB, "its bytes count")
        eventually(lambda: self.begin(target, len(part)).status == 503, "the next try is put off")
        self.assertEqual(self.begin(target, 11 * MIB).status, 403)
        broken.connection.close()
        eventually(lambda: not os.listdir(folder), "the draft goes")
        self.assertEqual(self.ask("PUT", target, part)[0], 200)

    def test_a_part_lends_its_room_only_once(self):
        self.command("set", "/ann", "--quota", "3M")
        other = self.client(self.start_s3("other")[1])
        part = bytes(2 * MIB)
        upload_id = self.in_parts(self.s3, "a", part)["UploadId"]
        target = "/box/a?partNumber=1&uploadId=" + upload_id
        slow = self.begin(target, len(part))
        self.assertEqual((slow.status, self.begin(target, len(part)).status), (100, 503))
        other.upload_part(Bucket="box", Key="a", UploadId=upload_id, PartNumber=1, Body=b"1")
        self.assertEqual(slow.send(part), 503)

    def test_an_empty_object_keeps_its_etag_under_another_change_number(self):
        etags = {"a": self.store("a"), "b": self.s3.complete_multipart_upload(**self.in_parts(self.s3, "b", b""))["ETag"],
                 "full": self.store("full", b"bytes")}
        for size, kept in ((1, []), (0, ["a", "b"])):
            for key in etags:
                os.truncate(self.box / key, size)
            self.assertEqual([key for key, etag in etags.items() if self.head(key)["ETag"] == etag], kept)

    def test_a_repeated_completion_removes_the_parts_that_a_crash_has_left(self):
        for condition in ({}, {"If-None-Match": "*"}):
            upload = self.completed_before_a_crash()
            part = "<Part><PartNumber>1</PartNumber><ETag>{ETag}</ETag></Part>".format(**upload["MultipartUpload"]["Parts"][0])
            body = f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode()
            self.assertEqual(self.ask("POST", "/box/a?uploadId=" + upload["UploadId"], body, condition)[0], 200)
            self.assertEqual((self.tree(), self.read("a")), (["a"], b"joined"))

    def test_the_parts_of_a_removed_user_expire(self):
        bob = self.client(self.port, self.add_user("bob", "--home", "/ann", "--uid", 2345))
        self.box.parent.chmod(0o755)
        self.box.chmod(0o777)
        his = self.box / ".s3-uploads" / self.in_parts(bob, "a", b"1")["UploadId"]
        self.command("user", "remove", "bob")
        no_upload = his.with_name("0" * 32)
        no_upload.mkdir(0o700)
        (no_upload / "00001").touch()
        renamed = his.with_name("0" * 31 + "1")
        renamed.mkdir(0o700)
        (renamed / "thesis").touch()
        os.chown(renamed, 1234, -1)
        for folder in (his, no_upload, renamed):
            os.utime(folder, (0, 0))
            os.setxattr(folder, "user.mendfs.idle", b"0 700000")
        self.start_s3("next")
        eventually(lambda: not his.exists(), "the upload expires")
        self.assertEqual((os.listdir(no_upload), os.listdir(renamed)), (["00001"], ["thesis"]))

    def test_a_prefix_with_settings_of_its_own_stays_when_it_is_empty(self):
        plain = [(acls.OWNER, 7), (acls.OWNING_GROUP, 7), (acls.OTHERS, 0)]
        named = acls.acl(plain[0], (acls.USER, 7, 2345), plain[1], (acls.MASK, 7), plain[2])
        for name, acl in (("named", named), ("plain", acls.acl(*plain))):
            self.store(f"{name}/")
            os.setxattr(self.box / name, acls.DEFAULT, acl)
        kept = ["acl", "audit", "block-size", "copies", "group", "home", "mode", "named", "plain", "quota", "schedule",
                "stripe", "trash", "write-min"]
        for name in (*kept, "usual"):
            self.store(f"{name}/goes/a" if name != "home" else "home/a")
        os.setxattr(self.box / "acl", acls.ACCESS, named)
        (self.box / "mode").chmod(0o700)
        os.chown(self.box / "group", -1, 77)
        (self.box / "group").chmod(0o2755)
        self.add_user("bob", "--home", "/ann/box/home", "--uid", 1234)
        for name, value in (("audit", "on"), ("block-size", 8192), ("stripe", "1M"), ("copies", 2), ("quota", "1M"),
                            ("trash", "1h"), ("write-min", 1)):
            self.command("set", f"/ann/box/{name}", f"--{name}", value)
        for name, attribute in (("audit", "audit"), ("block-size", "block_size"), ("stripe", "stripe_size")):
            folder, setting = self.box / name, "user.mendfs." + attribute
            eventually(lambda: os.getxattr(folder / "goes", setting) == os.getxattr(folder, setting), "the folder follows")
        eventually(lambda: os.getxattr(self.box / "copies/goes", "user.mendfs.copies") == b"2", "the folder follows")
        eventually(lambda: os.getxattr(self.box / "write-min/goes", "user.mendfs.write_min") == b"1", "the folder follows")
        self.command("snapshot", "schedule", "/ann/box/schedule", "--daily", 1)
        for file in list(self.box.rglob("a")):
            self.s3.delete_object(Bucket="box", Key=str(file.relative_to(self.box)))
        self.assertEqual(self.tree(), kept)
        self.store("quota/")
        (self.box / "of a mount").mkdir(0o700)
        for name in (*kept, "of a mount"):
            self.s3.delete_object(Bucket="box", Key=f"{name}/")
        self.assertEqual((self.tree(), self.refused(self.head, "quota/")), (kept, "404"))

    def test_a_prefix_with_another_owner_or_group_stays(self):
        self.box.chmod(0o750)
        for name, uid, gid, mode in (("group", -1, 77, 0o750), ("owner", 2345, -1, 0o755), ("usual", -1, -1, 0o750)):
            self.store(f"{name}/a")
            (self.box / name / "a").unlink()
            os.chown(self.box / name, uid, gid)
            (self.box / name).chmod(mode)
            self.s3.delete_object(Bucket="box", Key=f"{name}/")
        self.assertEqual(self.tree(), ["group", "owner"])

    def test_parts_are_held_to_the_quota_of_their_object(self):
        bob = self.client(self.port, self.add_user("bob", "--home", "/ann", "--uid", 2345))
        self.box.parent.chmod(0o755)
        self.store("his/file", bytes(30))
        (self.box / "his").chmod(0o777)
        self.command("set", "/ann/box/his", "--quota", "100")
        self.in_parts(self.s3, "history", bytes(500))
        self.assertEqual(self.refused(self.in_parts, bob, "his/a", bytes(10), bytes(61)), "QuotaExceeded")
        fitting = self.in_parts(bob, "his/new/b", bytes(70))

        # The parts of all users now have 80 bytes.
        hers = self.in_parts(self.s3, "his/c")["UploadId"]
        first, second = (f"/box/his/c?partNumber={number}&uploadId={hers}" for number in (1, 2))
        self.assertEqual(self.begin(first, 21).status, 403)
        fields = self.signed("PUT", first, headers={"x-amz-copy-source": "box/his/file"})
        self.assertIn(b"QuotaExceeded", self.gateway.ask("PUT", first, b"", fields, self.port)[2])
        fields = self.signed("PUT", first, headers=UNSIGNED)
        self.assertEqual(self.gateway.ask("PUT", first, iter([bytes(21)]), fields, self.port)[0], 403)
        eventually(lambda: not list(self.box.rglob(".upload-*")), "the refused parts are gone")
        racing = [self.begin(target, 20) for target in (first, second)]
        self.assertEqual([(one.status, one.send(bytes(20))) for one in racing], [(100, 200), (100, 403)])
        eventually(lambda: not list(self.box.rglob(".upload-*")), "the refused part is gone")
        self.assertEqual(self.ask("PUT", first, bytes(20))[0], 200)
        bob.complete_multipart_upload(**fitting)

    def test_only_s3_puts_anything_among_the_parts(self):
        self.store("file")
        folder = "box/.s3-uploads/" + self.in_parts(self.s3, "a", b"1")["UploadId"]
        self.snapshot("/ann", "monday")
        before = self.tree()
        for method, target, destination in (
                ("PUT", f"/fs/{folder}/d/x", ""), ("MKCOL", f"/fs/{folder}/d", ""),
                ("MOVE", f"/fs/{folder}/00001", "/fs/box/part"), ("MOVE", "/fs/box/file", f"/fs/{folder}/00002"),
                ("POST", f"/api/versions/{folder}/00001?snapshot=monday", ""), ("POST", f"/api/trash/{folder}", ""),
                ("POST", f"/api/snapshots/{folder}?name=kept", "")):
            fields = {**login(self.ann), **({"Destination": destination} if destination else {})}
            status, _, said = self.gateway.ask(method, target, None, fields)
            self.assertEqual((status, b"unfinished uploads" in said), (403, True), target)
        self.assertEqual(self.tree(), before)

    def test_a_home_and_a_bucket_outlast_the_upload_of_a_killed_gateway(self):
        for folder in ("bob", "eve/bucket/folder", "the/deepest/goes/last"):
            self.store(f"{folder}/file")
        for name in ("bob", "eve"):
            self.add_user(name, "--home", f"/ann/box/{name}", "--uid", 1234)
        for file in list(self.box.rglob("file")):
            file.rename(file.with_name(".upload-0123456789abcdef"))
        self.start_s3("next")
        eventually(lambda: "the" not in self.names("ann/box"), "the uploads are gone", LONG_DEADLINE)
        self.assertEqual(self.tree(), ["bob", "eve", "eve/bucket"])

    def test_an_upload_that_cannot_fit_is_refused_at_once(self):
        targets = ["/box/a", "/fs/box/a", "/dav/box/a"]
        eventually(lambda: os.statvfs(self.mnt).f_blocks, "the disks are known")
        self.assertEqual([self.begin(target, 1 << 55).status for target in targets], [507] * 3)
        self.command("set", "/ann", "--quota", "2M")
        self.assertEqual([self.begin(target, 2 * MIB + 1).status for target in targets], [403, 507, 507])
        eventually(lambda: self.tree() == [], "nothing is left")
        self.assertEqual([self.begin(target, 2 * MIB).status for target in targets], [100] * 3)

    def test_a_broken_upload_leaves_nothing(self):
        self.start_s3("survivor")
        for end in (lambda upload: upload.connection.close(), lambda _: self.gateway.kill()):
            self.store("a/b/last")
            upload = self.begin("/box/a/b/c/broken", 9)
            self.s3.delete_object(Bucket="box", Key="a/b/last")
            end(upload)
            eventually(lambda: self.names("ann/box") == [], "the upload is gone, with its folders", LONG_DEADLINE)


class Clients(WithUploads):
    def test_bodies(self):
        with self.subTest("botocore needs 100 Continue for an empty one too"):
            upload = self.begin("/box/a", 0)
            self.assertEqual((upload.status, upload.send(b"")), (100, 200))
        with self.subTest("in a query, only the checksum of no bytes is ignored"):
            for checksum, status in (("AAAAAA%3D%3D", 200), ("AAAAAQ%3D%3D", 400)):
                self.assertEqual(self.ask("PUT", f"/box/a?x-amz-checksum-crc32={checksum}", b"bytes")[0], status)
            self.assertEqual(self.ask("PUT", "/box/a", b"other", {"x-amz-checksum-crc32": "AAAAAA=="}), (400, "BadDigest"))
        with self.subTest("a missing one empties nothing"):
            self.assertEqual((self.begin("/box/a", None).send(b""), self.read("a")), (411, b"bytes"))
        with self.subTest("without one, curl needs no x-amz-content-sha256"):
            curl = ["curl", "-s", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3",
                    "-u", "{access_key}:{secret_key}".format(**self.ann), f"http://127.0.0.1:{self.port}/box/a"]
            self.assertEqual(subprocess.check_output(curl, timeout=DEADLINE), b"bytes")
            fields = self.signed("PUT", "/box/a")
            del fields["X-Amz-Content-SHA256"]
            self.assertEqual(self.gateway.ask("PUT", "/box/a", b"other", fields, self.port)[0], 400)

    def test_parameters_and_names(self):
        self.store("a", b"bytes", StorageClass="STANDARD_IA", ExpectedBucketOwner="ann")
        self.assertEqual(self.refused(self.store, "a", ExpectedBucketOwner="bob"), "AccessDenied")
        self.assertEqual(self.refused(self.store, "a", StorageClass="GLACIER"), "NotImplemented")
        self.assertEqual(self.ask("GET", "/box?list-type=2&metadata=true")[0], 200)
        self.assertEqual(self.ask("GET", "/box/a", headers={"x-amz-tagging-directive": "ACCESS"})[0], 200)
        os.utime(self.box / "a", (0, 1000.75))
        self.assertEqual(self.s3.list_objects_v2(Bucket="box")["Contents"][0]["LastModified"], self.head("a")["LastModified"])
        self.assertEqual(self.get("/box/a", Range="bytes=9-")[1]["content-range"], "bytes */5")
        self.assertEqual(self.refused(self.s3.create_bucket, Bucket="192.168.1.1"), "InvalidBucketName")
        self.assertEqual([b">box<" in self.get(f"/?bucket-region={one}")[2] for one in ("us-east-1", "far")], [True, False])

        doomed = ["\x01", "%41\ufffe", ".upload-settings-backup1"]
        for key in (*doomed, "%01", "\x02", "%02"):
            self.store(key)
        self.s3.delete_objects(Bucket="box", Delete={"Objects": [{"Key": key} for key in doomed]})
        self.ask("POST", "/box?delete", b"<Delete><Object><Key>&#x2;</Key></Object><Object><Key>&#37;61</Key></Object></Delete>")
        self.assertEqual(self.tree(), ["%01", "%02", "a"])

        (self.box / "own").mkdir()
        self.store("implied/a")
        self.assertEqual((self.head("own/")["ContentType"], self.refused(self.head, "implied/")), ("application/x-directory", "404"))

    def test_types(self):
        for name, kind, policy in (("a.JPG", "image/jpeg", None), ("a.html", "text/html", SANDBOX),
                                   ("a.svg", "image/svg+xml", SANDBOX), ("a.xml", "application/xml", SANDBOX),
                                   ("a.js", "text/plain", None), ("html", "application/octet-stream", None)):
            (self.box / name).write_text("<script>")
            beside_dashboard = [self.gateway.ask("GET", f"/{top}/box/{name}", None, login(self.ann))[1] for top in ("fs", "dav")]
            for fields in (self.get(f"/box/{name}")[1], *beside_dashboard):
                self.assertEqual((fields["content-type"], fields.get("content-security-policy"), fields["x-content-type-options"]),
                                 (kind, policy, "nosniff"))
            self.assertTrue(all(fields["content-disposition"].startswith("attachment") for fields in beside_dashboard))

        self.store("a.txt", gzip.compress(b"packed"), ContentType="x/y", ContentEncoding="gzip")
        self.snapshot("/ann/box", "monday")
        (self.box / "a.txt").write_text("plain")
        heads = [self.head(key) for key in ("a.txt", ".snap/monday/a.txt")]
        self.assertEqual([(head["ContentType"], head.get("ContentEncoding")) for head in heads], [("x/y", None), ("x/y", "gzip")])
        self.snapshot("/ann/box", "tuesday")
        self.assertNotIn("ContentEncoding", self.head(".snap/tuesday/a.txt"))
        self.assertIn(b"snapshots", self.gateway.ask("PUT", "/box/.snap", b"", self.signed("PUT", "/box/.snap"), self.port)[2])

    def test_an_encoding_holds_only_for_bytes_that_have_it(self):
        def told(*keys):
            return [self.head(key).get("ContentEncoding") for key in keys]
        for encoding, packed, repacked in (("gzip", gzip.compress(b"a"), "gzip"), ("zstd", b"\x28\xb5\x2f\xfd", "zstd"),
                                           ("br", b"\x06", None)):
            self.store("a", packed, ContentEncoding=encoding, Metadata={"mc-attrs": "mtime:1"})
            for name in ("copy", "edited", "emptied"):
                subprocess.run(["cp", "-a", "a", name], cwd=self.box, check=True)
            (self.box / "edited").write_text("plain")
            (self.box / "emptied").write_text("")
            (self.box / "a").write_text("plain")
            subprocess.run(["cp", "-a", "a", "late"], cwd=self.box, check=True)
            self.assertEqual(told("copy", "edited", "emptied", "a", "late"), [encoding] + [None] * 4)
            (self.box / "a").write_bytes(packed)
            self.assertEqual((told("a"), self.head("a")["Metadata"]), ([repacked], {}))
            self.assertEqual(self.head("edited")["Metadata"], {})

    def test_an_encoding_does_not_make_conditions_need_the_bytes(self):
        for encoding in ("gzip", "br"):
            self.store(encoding, b"packed", ContentEncoding=encoding)
            os.truncate(self.box / encoding, 5)
        try:
            for server in self.system.dataservers:
                server.signal(signal.SIGSTOP)
            self.assertEqual(self.head("br")["ContentLength"], 5)
            self.assertEqual(self.ask("DELETE", "/box/gzip", headers={"If-Match": "*"})[0], 204)
        finally:
            for server in self.system.dataservers:
                server.signal(signal.SIGCONT)

    def get(self, target, **headers):
        return self.gateway.ask("GET", target, None, self.signed("GET", target, headers=headers), self.port)


if __name__ == "__main__":
    alone.main()
