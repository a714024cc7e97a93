"""S3, with Debian's boto3 and rclone, beside a mount of the same files."""

import base64
import hashlib
import io
import os
import random
import re
import socket
import subprocess
import xml.etree.ElementTree
import time
import urllib.parse
import zlib
from concurrent.futures import ThreadPoolExecutor

import alone
import acls
from cluster import eventually
from gateway import Gateway, login
from s3 import WithS3

MIB = 1 << 20


def md5_tag(content):
    return f'"{hashlib.md5(content).hexdigest()}"'


def in_base64(content):
    return base64.b64encode(content).decode()


def crc32(content):
    return in_base64(zlib.crc32(content).to_bytes(4, "big"))


class Objects(WithS3):
    def test_the_load_is_counted_for_the_account(self):
        self.s3.put_object(Bucket="box", Key="a", Body=bytes(5000))
        self.s3.get_object(Bucket="box", Key="a", Range="bytes=0-99")["Body"].read()

        def totals():
            users = self.system.metaserver.rpc.load.status()["users"]
            return [(row["total"]["read_bytes"], row["total"]["write_bytes"]) for row in users if row.get("account") == "ann"]
        eventually(lambda: totals() == [(100, 5000)], "both are counted")

    def test_an_object_is_a_file(self):
        content = os.urandom(2 * MIB + 1)
        tag = self.store("a/b c+ü", content, ContentType="x/y", ContentEncoding="gzip", Metadata={"k": "v", "mtime": "1"},
                         Tagging="t=1", ChecksumAlgorithm="CRC32")
        path = self.box / "a" / "b c+ü"
        self.assertEqual((tag, path.read_bytes(), path.stat().st_uid), (md5_tag(content), content, 1234))
        self.assertEqual(self.read("a/b c+ü", Range="bytes=5-9", IfMatch=tag), content[5:10])
        self.assertEqual(self.refused(self.read, "a/b c+ü", IfNoneMatch=tag), "304")
        self.assertEqual(self.refused(self.read, "a/b c+ü", Range=f"bytes={3 * MIB}-"), "InvalidRange")
        self.assertEqual(self.refused(self.read, "a"), "NoSuchKey")
        url = urllib.parse.urlsplit(self.s3.generate_presigned_url("get_object", {"Bucket": "box", "Key": "a/b c+ü"}))
        self.assertEqual(self.gateway.ask("GET", f"{url.path}?{url.query}", port=self.port)[2], content)

        self.s3.copy_object(Bucket="box", Key="copy", CopySource="box/a/b c+ü")
        self.s3.copy_object(Bucket="box", Key="copy", CopySource="box/copy", MetadataDirective="REPLACE", Metadata={"n": "1"})
        self.assertEqual((self.head("copy")["ETag"], self.head("copy")["Metadata"], self.read("copy")), (tag, {"n": "1"}, content))
        self.assertEqual(self.s3.get_object_tagging(Bucket="box", Key="copy")["TagSet"], [{"Key": "t", "Value": "1"}])
        self.store("copy")
        self.assertEqual(self.head("copy")["Metadata"], {})

        # The ETag changes with the bytes, and only with them.
        path = path.rename(self.box / "moved")
        path.chmod(0o640)
        os.utime(path, (5, 5))
        with open(path, "r+b") as file:
            head = self.head("moved")
            self.assertEqual((head["ETag"], head["ContentType"], head["ContentEncoding"]), (tag, "x/y", "gzip"))
        eventually(lambda: self.head("moved", ChecksumMode="ENABLED").get("ChecksumCRC32") == crc32(content), "it is closed")
        with open(path, "r+b") as file:
            file.write(b"other")
        os.utime(path, (5, 5))
        head = self.head("moved", ChecksumMode="ENABLED")
        self.assertIn("-", head["ETag"])
        self.assertEqual((head["Metadata"], head.get("ChecksumCRC32")), ({"k": "v"}, None))
        self.assertEqual(self.s3.list_objects_v2(Bucket="box", Prefix="m")["Contents"][0]["ETag"], head["ETag"])

    def test_only_implied_folders_go_with_their_last_object(self):
        (self.box / "own").mkdir()
        os.chown(self.box / "own", 1234, -1)
        keys = ["a/b/c", "asked/", "asked/for", "own/x", "late/", "late/x"]
        for key in keys:
            self.store(key)
        self.assertEqual([one["Key"] for one in self.s3.list_objects(Bucket="box")["Contents"]], sorted(keys))
        self.s3.delete_object(Bucket="box", Key="late/")
        self.s3.delete_objects(Bucket="box", Delete={"Objects": [{"Key": key} for key in keys if key[-1] != "/"]})
        self.assertEqual(self.tree(), ["asked", "own"])
        self.assertEqual(self.refused(self.s3.delete_bucket, Bucket="box"), "BucketNotEmpty")
        self.s3.delete_object(Bucket="box", Key="asked/")

        def come_and_go(name):
            for _ in range(10):
                self.store(f"p/q/{name}", b"x")
                self.assertEqual(self.read(f"p/q/{name}"), b"x")
                self.s3.delete_object(Bucket="box", Key=f"p/q/{name}")
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(come_and_go, "abc"))
        self.s3.delete_bucket(Bucket="box")
        self.assertEqual(self.s3.list_buckets()["Buckets"], [])

    def test_one_of_the_writers_with_a_condition_wins(self):
        ports = [self.port, self.start_s3("second")[1]] * 2
        condition = {"If-None-Match": "*"}
        with ThreadPoolExecutor(len(ports)) as pool:
            for _ in range(12):
                answers = list(pool.map(lambda port: self.ask("PUT", "/box/page", os.urandom(8), condition, port), ports))
                self.assertEqual(sorted(status for status, _ in answers), [200, 412, 412, 412])
                condition = {"If-Match": min(answers)[1]}
                self.assertEqual(md5_tag(self.read("page")), condition["If-Match"])
        self.assertEqual(self.ask("DELETE", "/box/page", headers={"If-Match": "other"}), (412, "PreconditionFailed"))
        self.assertEqual(self.ask("DELETE", "/box/page", headers=condition)[0], 204)

    def test_what_is_answered_outlives_all_processes(self):
        tag = self.store("kept", b"bytes")
        self.gateway.kill()
        self.system.kill_all()
        self.system.restart_servers()
        self.gateway.start()
        eventually(lambda: self.ask("GET", "/box/kept") == (200, tag), "it is there, with its MD5")

    def test_uploads_in_parts(self):
        def begin(key, **options):
            upload = {"Bucket": "box", "Key": key}
            return {**upload, "UploadId": self.s3.create_multipart_upload(**upload, **options)["UploadId"]}

        def complete(upload, *parts):
            listed = [{"PartNumber": number, "ETag": md5_tag(content)} for number, content in parts]
            return self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": listed})

        first = os.urandom(5 * MIB)
        self.store("source", b"the end")
        upload, stale, fresh = begin("d/big", ChecksumAlgorithm="CRC32", Metadata={"k": "v"}), begin("stale"), begin("fresh")
        self.s3.upload_part(**upload, PartNumber=1, Body=first)
        self.s3.upload_part(**upload, PartNumber=2, Body=b"unused")
        self.s3.upload_part(**stale, PartNumber=1, Body=b"forgotten")
        self.s3.upload_part_copy(**upload, PartNumber=7, CopySource="box/source", CopySourceRange="bytes=4-6")
        self.assertEqual([part["Size"] for part in self.s3.list_parts(**upload)["Parts"]], [5 * MIB, 6, 3])
        self.assertEqual([one["Key"] for one in self.s3.list_objects(Bucket="box")["Contents"]], ["source"])
        self.assertEqual(self.refused(complete, upload, (2, b"unused"), (7, b"end")), "EntityTooSmall")
        self.assertEqual(self.refused(complete, upload, (1, b"other")), "InvalidPart")
        tag = hashlib.md5(hashlib.md5(first).digest() + hashlib.md5(b"end").digest()).hexdigest()
        # A client that has lost its connection asks again: while the parts are being copied, or afterwards.
        with ThreadPoolExecutor(3) as pool:
            for done in pool.map(lambda _: complete(upload, (1, first), (7, b"end")), range(7)):
                self.assertEqual(done["ETag"], f'"{tag}-2"')
        self.assertEqual(done["ChecksumCRC32"], crc32(base64.b64decode(crc32(first)) + base64.b64decode(crc32(b"end"))) + "-2")
        self.assertEqual((self.box / "d" / "big").read_bytes(), first + b"end")
        self.assertEqual((self.read("d/big", PartNumber=2), self.head("d/big")["Metadata"]), (b"end", {"k": "v"}))

        pages = self.s3.get_paginator("list_multipart_uploads").paginate(Bucket="box", MaxUploads=1)
        self.assertEqual([one["Key"] for page in pages for one in page["Uploads"]], ["fresh", "stale"])
        uploads = self.box / ".s3-uploads"
        # By the clock both are old, but gateways have seen only one of them for so long.
        for upload, days in ((fresh, 6), (stale, 8)):
            folder = uploads / upload["UploadId"]
            os.utime(folder, (0, time.time() - 8 * 86400))
            os.setxattr(folder, "user.mendfs.idle", f"{folder.stat().st_mtime_ns} {days * 86400}".encode())
        self.start_s3("second")
        eventually(lambda: os.listdir(uploads) == [fresh["UploadId"]], "the old upload expires")
        self.s3.abort_multipart_upload(**fresh)
        self.assertEqual(self.refused(self.s3.list_parts, **fresh), "NoSuchUpload")
        self.assertEqual(self.tree(), ["d", "d/big", "source"])

    def test_bad_input_leaves_nothing_behind(self):
        self.store("a", b"old")
        self.store("d/x")
        for key in ("a//b", "../x", "%2E%2E%2Fx", "/x", ".s3-uploads/x"):
            self.assertEqual(self.ask("PUT", f"/box/{key}"), (400, "InvalidArgument"), key)
        for key in ("a/b", "a/b/c", "a/", "d"):
            self.assertEqual(self.ask("PUT", f"/box/{key}"), (400, "InvalidRequest"), key)
        chunked = {"x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "Content-Encoding": "aws-chunked",
                   "x-amz-trailer": "x-amz-checksum-crc32", "x-amz-decoded-content-length": "3"}
        for body, headers, code in (
                (b"new", {"Content-MD5": in_base64(bytes(16))}, "BadDigest"),
                (b"new", {"x-amz-checksum-crc64nvme": in_base64(bytes(8))}, "BadDigest"),
                (b"new", {"x-amz-content-sha256": "0" * 64}, "XAmzContentSHA256Mismatch"),
                (b"3\r\nnew\r\n0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n", chunked, "BadDigest"),
                (b"3\r\nnew\r\n", chunked, "IncompleteBody"),
                (b"new", {"x-amz-server-side-encryption": "AES256"}, "NotImplemented")):
            for key in ("a", "new/folder/a"):
                self.assertEqual(self.ask("PUT", f"/box/{key}", body, headers)[1], code)
        fields = self.signed("PUT", "/box/a", headers={"x-amz-content-sha256": "UNSIGNED-PAYLOAD", "Content-Length": "9"})
        with socket.create_connection(("127.0.0.1", self.port), timeout=60) as connection:
            lines = "".join(f"{name}: {value}\r\n" for name, value in fields.items())
            connection.sendall(f"PUT /box/a HTTP/1.1\r\nHost: 127.0.0.1:{self.port}\r\n{lines}\r\nearly".encode())
            connection.shutdown(socket.SHUT_WR)
            self.assertIn(b"IncompleteBody", connection.makefile("rb").read())
        for text in (b'<!DOCTYPE a [<!ENTITY k "a">]><Delete><Object><Key>&k;</Key></Object></Delete>', b"<Delete>" * 9999):
            self.assertEqual(self.ask("POST", "/box?delete", text), (400, "MalformedXML"))
        for method, target in (("DELETE", "/box?policy"), ("PUT", "/box?versioning"), ("PUT", "/box/a?retention"), ("POST", "/box")):
            self.assertEqual(self.ask(method, target), (501, "NotImplemented"))
        ranged = {"x-amz-copy-source": "box/a", "x-amz-copy-source-range": "bytes=0-0"}
        self.assertEqual(self.ask("PUT", "/box/cut", headers=ranged), (400, "InvalidArgument"))
        deleted = self.s3.delete_objects(Bucket="box", Delete={"Objects": [{"Key": "a/" * 3000}]})
        self.assertEqual(deleted["Errors"][0]["Code"], "KeyTooLongError")
        eventually(lambda: self.tree() == ["a", "d", "d/x"], "nothing is left")
        self.assertEqual(self.read("a"), b"old")

    def test_a_user_stays_in_the_home(self):
        self.store("hers", b"secret")
        bob = self.client(self.port, self.add_user("bob", "--home", "/bob", "--uid", 1235))
        self.assertEqual(self.refused(bob.get_object, Bucket="box", Key="hers"), "NoSuchBucket")
        bob.create_bucket(Bucket="his")
        (self.mnt / "bob" / "his" / "link").symlink_to("../../ann/box")
        self.assertEqual(self.refused(bob.get_object, Bucket="his", Key="link/hers"), "AccessDenied")
        self.assertEqual(self.refused(bob.copy_object, Bucket="his", Key="x", CopySource="../ann/box/hers"), "NoSuchBucket")
        self.assertEqual(bob.list_objects_v2(Bucket="his", Prefix="link/")["KeyCount"], 0)
        os.chown(self.box / "hers", 1235, -1)
        (self.box / "hers").chmod(0o600)
        self.assertIn("-", self.s3.list_objects_v2(Bucket="box")["Contents"][0]["ETag"])
        (self.box / "closed").mkdir(0o700)
        self.assertEqual(self.refused(self.s3.list_objects_v2, Bucket="box"), "AccessDenied")
        for wrong, code in (({"secret_key": "x"}, "SignatureDoesNotMatch"), ({"access_key": "X"}, "InvalidAccessKeyId")):
            self.assertEqual(self.refused(self.client(self.port, {**self.ann, **wrong}).list_buckets), code)
        self.assertEqual(self.gateway.ask("GET", "/box/hers", port=self.port)[0], 403)

    def test_other_machines_need_tls(self):
        files = [self.system.directory / name for name in ("certificate.pem", "key.pem")]
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=test", "-addext", f"subjectAltName=IP:{alone.FAR_ADDRESS}", "-out", files[0],
                        "-keyout", files[1]], check=True, capture_output=True)
        plain = self.client(self.start_s3("plain", "--listen", "0.0.0.0")[1], host=f"http://{alone.FAR_ADDRESS}")
        self.assertEqual(self.refused(plain.list_buckets), "AccessDenied")
        port = self.system.ports.take()
        self.addCleanup(Gateway(self.system, "--s3", port, "--listen", "0.0.0.0", "--tls-cert", files[0], "--tls-key",
                                files[1], name="tls", wait=False).kill)
        eventually(lambda: "serving https" in (self.system.directory / "tls.log").read_text(), "it serves")
        secure = self.client(port, host=f"https://{alone.FAR_ADDRESS}", verify=str(files[0]))
        content = os.urandom(2 * MIB)
        # Over TLS, the checksum comes in the trailer of unsigned chunks, inside the chunks of HTTP.
        stored = secure.put_object(Bucket="box", Key="k", Body=io.BytesIO(content), ChecksumAlgorithm="CRC32")
        self.assertEqual((stored["ChecksumCRC32"], (self.box / "k").read_bytes()), (crc32(content), content))
        self.assertNotIn("ContentEncoding", self.head("k"))


class HostNames(WithS3):
    def test_the_bucket_may_be_in_the_host_name(self):
        _, port = self.start_s3("named", "--host-name", "files.test", "--host-name", "s3.files.test",
                                "--s3-url", "https://s3.proxy.test:8443")
        for bucket in ("logs", "tmp", "my.photos"):
            self.s3.create_bucket(Bucket=bucket)
        self.s3.put_object(Bucket="logs", Key="today", Body=b"a log")

        def ask(method, host, target, body=b""):
            return self.ask(method, target, body, {"Host": host}, port)[0]

        def get(host, target):
            return self.gateway.ask("GET", target, None, self.signed("GET", target, b"", {"Host": host}, port), port)[2]
        self.assertEqual(ask("PUT", f"box.files.test:{port}", "/logs/today", b"a photo"), 200)
        self.assertEqual(ask("DELETE", "box.files.test", "/tmp"), 204)
        self.assertEqual(self.names("ann"), ["box", "logs", "my.photos", "tmp"])
        self.assertEqual(self.read("logs/today"), b"a photo")
        for host in ("box.files.test", "BOX.Files.Test.", "box.s3.files.test"):
            self.assertEqual(get(host, "/logs/today"), b"a photo", host)
        for host in ("files.test", f"s3.files.test:{port}", "localhost", "gateway", "s3.proxy.test", f"[::1]:{port}"):
            self.assertEqual(get(host, "/logs/today"), b"a log", host)
        for host in ("box.otherfiles.test", "box.localhost", "box.s3.proxy.test", "7.127.0.0.1"):
            self.assertEqual([ask(method, host, "/logs/today") for method in ("PUT", "DELETE", "GET")], [403] * 3, host)
        self.assertEqual(get("files.test", "/logs/today"), b"a log")
        self.assertIn(b"<Key>logs/today</Key>", get("box.files.test", "/?list-type=2"))
        self.assertIn(b"<Name>tmp</Name>", get("files.test", "/"))
        self.assertEqual(ask("PUT", "my.photos.files.test", "/a", b"1"), 200)
        self.assertEqual(self.names("ann/my.photos"), ["a"])
        self.assertEqual([ask("PUT", host, "/logs/today") for host in ("none.files.test", ".files.test")], [404, 400])
        self.assertEqual([ask(method, "new.files.test", "/") for method in ("PUT", "HEAD", "DELETE", "HEAD")],
                         [200, 200, 204, 404])


class Colleagues(WithS3):
    def setUp(self):
        super().setUp()
        self.bob = self.add_user("bob", "--home", "/ann", "--uid", 2345, "--groups", 77)
        for folder in (self.box.parent, self.box):
            folder.chmod(0o777)
        self.bobs = self.client(self.port, self.bob)
        self.bobs.put_object(Bucket="box", Key="source", Body=b"new")

    def as_bob(self, method, target, body=None, **headers):
        return self.gateway.ask(method, target, body, {**login(self.bob), **headers})[0]

    def anns_file(self, mode, acl=None):
        path = self.box / "file"
        path.unlink(missing_ok=True)
        path.write_bytes(b"old")
        os.chown(path, 1234, 55)
        path.chmod(mode)
        if acl:
            os.setxattr(path, acls.ACCESS, acl)
        return path

    def rights(self, path):
        found = path.stat()
        acl = os.getxattr(path, acls.ACCESS) if acls.ACCESS in os.listxattr(path) else None
        return found.st_uid, found.st_gid, found.st_mode, acl

    def test_a_file_that_a_colleague_saves_keeps_its_readers(self):
        file = {"Bucket": "box", "Key": "file"}

        def in_parts():
            upload = {**file, "UploadId": self.bobs.create_multipart_upload(**file)["UploadId"]}
            tag = self.bobs.upload_part(**upload, PartNumber=1, Body=b"new")["ETag"]
            self.bobs.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": tag}]})
        ways = {
            "PutObject": lambda: self.bobs.put_object(**file, Body=b"new"),
            "CopyObject": lambda: self.bobs.copy_object(**file, CopySource="box/source"),
            "in parts": in_parts,
            "PUT /fs": lambda: self.as_bob("PUT", "/fs/box/file", b"new"),
            "PUT /dav": lambda: self.as_bob("PUT", "/dav/box/file", b"new"),
            "COPY": lambda: self.as_bob("COPY", "/dav/box/source", Destination="/dav/box/file"),
        }
        for_bob = acls.acl((acls.OWNER, 6), (acls.USER, 6, 2345), (acls.OWNING_GROUP, 4), (acls.MASK, 6), (acls.OTHERS, 0))
        for way, save in ways.items():
            for mode, acl in ((0o640, for_bob), (0o642, None)):
                with self.subTest(way=way, mode=oct(mode)):
                    path = self.anns_file(mode, acl)
                    before = self.rights(path)
                    save()
                    self.assertEqual((path.read_bytes(), self.rights(path)), (b"new", before))
        with self.subTest("nobody writes a program that runs as another user"):
            path = self.anns_file(0o6777)
            ways["PutObject"]()
            self.assertEqual(self.rights(path), (1234, 55, 0o100777, None))
        with self.subTest("nor a file in the name of somebody who has not allowed it"):
            path = self.anns_file(0o644)
            self.assertEqual((ways["COPY"](), ways["PUT /dav"](), path.read_bytes()), (403, 403, b"old"))

    def test_an_upload_is_not_for_the_colleagues_group_meanwhile(self):
        path = self.anns_file(0o642)
        with socket.create_connection(("127.0.0.1", self.gateway.port), timeout=60) as connection:
            connection.sendall(f"PUT /fs/box/file HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n"
                               f"Authorization: {login(self.bob)['Authorization']}\r\n\r\nne".encode())
            draft = eventually(lambda: next(self.box.glob(".upload-*"), None), "the upload has begun")
            self.assertEqual(draft.stat().st_mode, 0o100600)
            path.unlink()
            connection.sendall(b"w")
            self.assertIn(b" 201 ", connection.recv(4096))
        self.assertEqual(self.rights(path), (2345, 77, 0o100642, None))


class Listings(WithS3):
    def listed(self, operation="list_objects_v2", **options):
        names = []
        for page in self.s3.get_paginator(operation).paginate(Bucket="box", **options):
            names += sorted([one["Key"] for one in page.get("Contents", [])]
                            + [one["Prefix"] for one in page.get("CommonPrefixes", [])])
        return names

    def test_keys_come_in_the_order_of_their_bytes(self):
        choose = random.Random(1)
        keys = sorted({"/".join(choose.choices(["a", "a-", "a0", "é"], k=choose.randint(0, 2)) + [choose.choice(["a!", "a.b", "a1", "\x01"])])
                       for _ in range(40)})
        for key in keys:
            (self.box / key).parent.mkdir(parents=True, exist_ok=True)
            (self.box / key).touch()
        self.assertEqual([one["Key"] for one in self.s3.list_objects_v2(Bucket="box")["Contents"]], keys)
        for _ in range(40):
            prefix, after = (choose.choice(keys)[:choose.randint(0, most)] for most in (3, 6))
            prefix, delimiter = prefix.strip("\x01"), choose.choice(["", "/", "/", ".", "/a"])
            rolled = {prefix + "".join(key[len(prefix):].partition(delimiter or "\0")[:2]) for key in keys if key.startswith(prefix)}
            operation, marker = choose.choice([("list_objects", "Marker"), ("list_objects_v2", "StartAfter")])
            options = {"Prefix": prefix, "Delimiter": delimiter, marker: after, "MaxKeys": choose.choice([2, 7])}
            self.assertEqual(self.listed(operation, **options), sorted(key for key in rolled if key > after), options)

    def test_a_name_that_is_no_text_has_a_key_that_is(self):
        names = [b"caf\xe9/\xff", b"caf\xc3\xa9", b"cafe", "caf\uffe9".encode(), "caf\U0010fee9".encode()]
        for name in names:
            (self.box / os.fsdecode(name)).parent.mkdir(exist_ok=True)
            (self.box / os.fsdecode(name)).write_bytes(name)
        page = self.gateway.ask("GET", "/box", None, self.signed("GET", "/box"), self.port)[2]
        keys = [key.text for key in xml.etree.ElementTree.fromstring(page).iterfind(".//{*}Key")]
        self.assertEqual((keys, sorted(map(self.read, keys))), (sorted(keys), sorted(names)))
        self.assertEqual(self.listed("list_objects", MaxKeys=1), keys)
        self.store("new\U0010feff", b"new")
        self.assertEqual((self.box / os.fsdecode(b"new\xff")).read_bytes(), b"new")

    def test_a_large_folder_is_read_once_for_a_listing(self):
        (self.box / "0").touch()
        for number in range(1, 1030):
            os.link(self.box / "0", self.box / str(number))
        first = self.s3.list_objects_v2(Bucket="box", Prefix="99", MaxKeys=9)
        (self.box / "998").rename(self.box / "99new")
        rest = self.s3.list_objects_v2(Bucket="box", Prefix="99", ContinuationToken=first["NextContinuationToken"])
        self.assertEqual([one["Key"] for one in rest["Contents"]], ["999"])
        self.assertEqual(self.listed(Prefix="99", StartAfter="997"), ["999", "99new"])

    def test_a_large_folder_is_not_read_again_when_it_changes(self):
        def pages_read():
            metrics = self.gateway.ask("GET", "/metrics", port=self.system.metaserver.port)[2]
            return int(re.search(rb'_count{\w+="fs.readdir"} (\d+)', metrics)[1])

        def listed():
            return self.listed(Prefix="x", Delimiter="/")

        self.assertEqual(self.mend("set", "/", "--trash", "1h").returncode, 0)
        for name in ("0", "xa", "xb", "xc"):
            (self.box / name).touch()
        for number in range(1, 1030):
            os.link(self.box / "0", self.box / str(number))
        self.assertEqual(listed(), ["xa", "xb", "xc"])
        reads = []
        for change, expected in (
                (lambda: self.store("xa-"), "xa xa- xb xc"),
                (lambda: (self.box / "xb").unlink(), "xa xa- xc"),
                (lambda: self.mend("trash", "restore", "/ann/box/xb"), "xa xa- xb xc"),
                (lambda: ((self.box / "xa").rename(self.box / "xz"), (self.box / "xa").mkdir()), "xa- xa/ xb xc xz"),
                (lambda: ((self.box / "xa").rmdir(), (self.box / "xa").symlink_to("0")), "xa- xb xc xz")):
            change()
            before = pages_read()
            self.assertEqual(listed(), expected.split())
            reads.append(pages_read() - before)
        # The gateway may also read it for the sake of its cache, or to look for unfinished uploads.
        self.assertEqual(min(reads), 0)
        # A new metaserver knows nothing of this change.
        (self.box / "xc").rename(self.box / "xd")
        self.system.metaserver.restart()
        self.assertEqual(listed(), ["xa-", "xb", "xd", "xz"])

    def test_rclone_syncs_once(self):
        source = self.system.directory / "source"
        for name in ("a/b", "a.b", "a-/c", "ü &<"):
            (source / name).parent.mkdir(parents=True, exist_ok=True)
            (source / name).write_text(name)
        (source / "large").write_bytes(os.urandom(5 * MIB + 1))
        settings = {"TYPE": "s3", "PROVIDER": "Other", "ENDPOINT": f"http://127.0.0.1:{self.port}", "UPLOAD_CUTOFF": "5M",
                    "ACCESS_KEY_ID": self.ann["access_key"], "SECRET_ACCESS_KEY": self.ann["secret_key"]}
        environment = {"PATH": os.environ["PATH"], **{f"RCLONE_CONFIG_M_{name}": value for name, value in settings.items()}}

        def rclone(*arguments):
            done = subprocess.run(["rclone", "--config", "", "--retries", "1", "-v", *arguments], env=environment,
                                  capture_output=True, errors="replace", timeout=120)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stderr

        self.assertEqual(rclone("sync", source, "m:box").count("Copied"), 5)
        self.assertNotIn("Copied", rclone("sync", source, "m:box"))
        (self.box / "large").write_bytes(bytes(5 * MIB + 1))
        rclone("sync", "m:box", source)
        self.assertEqual((source / "large").read_bytes(), bytes(5 * MIB + 1))
        self.assertEqual(self.mend("set", "/", "--trash", "1h").returncode, 0)
        self.store("a.b", b"new")
        rclone("copy", "--s3-versions", "--include", "a-v*", "m:box", source / "old")
        self.assertEqual([path.read_text() for path in (source / "old").iterdir()], ["a.b"])
        rclone("purge", "m:box")
        self.assertFalse(self.box.exists())


if __name__ == "__main__":
    alone.main()
