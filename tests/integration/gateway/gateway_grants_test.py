"""Keys with fewer rights, links and public buckets: what each kind of caller gets on each route."""

import json
import os
import pathlib
import re
import shlex
import subprocess
import urllib.parse

from s3 import WithS3

import acls
import alone
import cluster
from gateway import login
from processes import DEADLINE

DRAFT = ".upload-0123456789abcdef"
LOCK = b'<lockinfo xmlns="DAV:"><lockscope><shared/></lockscope><locktype><write/></locktype></lockinfo>'
PATCH = b'<propertyupdate xmlns="DAV:"><set><prop><a xmlns="x:">b</a></prop></set></propertyupdate>'
CORS = (b"<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>"
        b"</CORSConfiguration>")

# Method, target, body and fields. {b} is a bucket, {v} an old version in it, and {u} an upload. "s3:" is the port of S3.
PUBLIC = [("GET", "s3:/{b}/a"), ("HEAD", "s3:/{b}/a"), ("GET", "s3:/{b}"), ("GET", "s3:/{b}?list-type=2"),
          ("HEAD", "s3:/{b}"), ("GET", "s3:/{b}?location")]
READS = [
    ("GET", "/fs/{b}"), ("GET", "/fs/{b}/a"), ("HEAD", "/fs/{b}/a"), ("GET", "/fs/{b}/.snap/s/a"), ("GET", "/dav/{b}/a"),
    ("PROPFIND", "/dav/{b}/", b"", {"Depth": "1"}), ("GET", "/api/blocks/{b}/a"), ("GET", "/api/du/{b}"),
    ("GET", "/api/trash/{b}"), ("GET", "/api/versions/{b}/a"), ("GET", "/api/versions/{b}/a?number=1"),
    ("GET", "/api/snapshots/{b}"), ("GET", "s3:/{b}/.snap/s/a"), ("GET", "s3:/{b}?prefix=.snap%2F"),
    ("GET", "s3:/{b}?versions"), ("GET", "s3:/{b}/a?versionId={v}"), ("GET", "s3:/{b}?uploads"), ("GET", "s3:/{b}?acl"),
    ("GET", "s3:/{b}?versioning"), ("GET", "s3:/{b}?cors"), ("GET", "s3:/{b}/a?tagging"), ("GET", "s3:/{b}/a?acl"),
    ("GET", "s3:/{b}/a?attributes"), ("GET", "s3:/{b}/a?response-content-type=x")]
# In this order, each succeeds.
CHANGES = [
    ("PUT", "/fs/{b}/n", b"1"), ("PUT", "/fs/{b}/n", b"2"), ("POST", "/api/versions/{b}/n?number=1"),
    ("MOVE", "/fs/{b}/n", b"", {"Destination": "/fs/{b}/m"}), ("DELETE", "/fs/{b}/m"), ("POST", "/api/trash/{b}/m"),
    ("MKCOL", "/fs/{b}/d"), ("MKCOL", "/dav/{b}/d/e"), ("PUT", "/dav/{b}/d/f", b"1"), ("PROPPATCH", "/dav/{b}/m", PATCH),
    ("COPY", "/dav/{b}/a", b"", {"Destination": "/dav/box/copy"}),
    ("MOVE", "/dav/box/mine", b"", {"Destination": "/dav/{b}/d/moved"}),
    ("COPY", "/dav/box/a", b"", {"Destination": "/dav/{b}/d/copy"}), ("DELETE", "/dav/{b}/d"),
    ("DELETE", "/api/trash/{b}/d"), ("LOCK", "/dav/{b}/locked-{u}", LOCK), ("PUT", "s3:/{b}"), ("PUT", "s3:/{b}/o", b"1"),
    ("PUT", "s3:/box/copy", b"", {"x-amz-copy-source": "{b}/a"}), ("PUT", "s3:/{b}/o?acl", b"", {"x-amz-acl": "private"}),
    ("PUT", "s3:/{b}/o?tagging", b"<Tagging><TagSet/></Tagging>"), ("DELETE", "s3:/{b}/o?tagging"),
    ("DELETE", "s3:/{b}/o"), ("POST", "s3:/{b}?delete", b"<Delete><Object><Key>m</Key></Object></Delete>"),
    ("POST", "s3:/{b}/big?uploads"), ("PUT", "s3:/{b}/big?partNumber=1&uploadId={u}", b"1"),
    ("GET", "s3:/{b}/big?uploadId={u}"),  # only who may add to an upload sees its parts
    ("DELETE", "s3:/{b}/big?uploadId={u}"), ("DELETE", "s3:/{b}?cors"), ("PUT", "s3:/{b}?cors", CORS)]
HOME_READS = [("GET", "/api/trash/"), ("GET", "/api/du/"), ("GET", "/api/snapshots/"), ("GET", "/fs/.snap/s/other/a")]
HOME_CHANGES = [("PUT", "/fs/top", b"1"), ("MOVE", "/fs/box/mine", b"", {"Destination": "/fs/top"}),
                ("PROPPATCH", "/dav/", PATCH), ("PUT", "s3:/third"), ("DELETE", "s3:/third")]
ADMIN_READS = [("GET", "/metrics"), ("GET", "/api/status"), ("GET", "/api/files"), ("GET", "/api/checkpoints")]
ADMIN_CHANGES = [("PUT", "/api/kv/a", b'{"value": 1}'), ("POST", "/api/snapshots/box?name=t"),
                 ("DELETE", "/api/snapshots/box?name=t"), ("POST", "/recover/node1")]

ROUTES = [(PUBLIC, "box"), (READS, "box"), (CHANGES, "box"), (PUBLIC + READS + HOME_READS, "other"), (CHANGES, "other"),
          (HOME_CHANGES, "box"), (ADMIN_READS, "box"), (ADMIN_CHANGES, "box")]
# The options of a key, and which of ROUTES it gets. "box" is public.
KINDS = {"--admin":                  "xxxxxxxx",
         "--admin --read-only":      "xx.x..x.",
         "":                         "xxxxxx..",
         "--read-only":              "xx.x....",
         "--bucket box":             "xxx.....",
         "--bucket box --read-only": "xx......",
         "no key":                   "x.......",
         "a link's token as a key":  "........"}


class Grants(WithS3):
    def share(self, path, *options):
        done = self.mend("share", path, *options, "--json")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return json.loads(done.stdout)["url"]

    def get(self, url, method="GET", **headers):
        parts = urllib.parse.urlsplit(url)
        return self.gateway.ask(method, url.partition(parts.netloc)[2], None, headers, parts.port)

    def states(self):
        return [share["state"] for share in json.loads(self.mend("share", "list", "--json").stdout)]

    def send(self, user, names, method, target, body=b"", fields=None):
        target = target.format(**names)
        fields = {name: value.format(**names) for name, value in (fields or {}).items()}
        if not target.startswith("s3:"):
            return self.gateway.ask(method, target, body, {**fields, **login(user)})
        if user:
            fields = self.signed(method, target[3:], body, fields, user=user)
        return self.gateway.ask(method, target[3:], body, fields, self.port)

    def test_each_kind_of_key_on_each_route(self):
        self.assertEqual(self.mend("set", "--trash", "1h", "/ann").returncode, 0)
        versions = {}
        for bucket in ("box", "other"):
            self.s3.create_bucket(Bucket=bucket)
            self.ask("PUT", f"/{bucket}?cors", CORS)
            for content in (b"old", b"new"):
                self.s3.put_object(Bucket=bucket, Key="a", Body=content)
            versions[bucket] = self.s3.list_object_versions(Bucket=bucket)["Versions"][1]["VersionId"]
        self.snapshot("/ann", "s")
        self.share("/ann/box", "--public")
        token = self.share("/ann").split("/")[-2]
        users = {"no key": None, "a link's token as a key": {"access_key": token[:8], "secret_key": token}}
        wrong = []
        for number, (kind, marks) in enumerate(KINDS.items()):
            if kind not in users:
                users[kind] = self.add_user(f"user{number}", "--home", "/ann", *kind.split())
            for (requests, bucket), mark in zip(ROUTES, marks):
                self.store("mine")
                upload = self.s3.create_multipart_upload(Bucket=bucket, Key="big")["UploadId"]
                for request in requests:
                    status, _, body = self.send(users[kind], {"b": bucket, "v": versions[bucket], "u": upload}, *request)
                    if status not in (range(200, 300) if mark == "x" else (401, 403)):
                        wrong.append(f"{kind!r} in {bucket}: {request[:2]} got {status} {body[:200]!r}")
        self.assertFalse(wrong, "\n".join(wrong))

        limited = users["--bucket box"]
        for request in (("GET", "s3:/"), ("GET", "/fs/"), ("GET", "/fs/?limit=1"), ("PROPFIND", "/dav/", b"", {"Depth": "1"})):
            self.assertEqual(set(re.findall(rb"\b(box|other|top)\b", self.send(limited, {}, *request)[2])), {b"box"}, request)
        for request in (("LOCK", "/dav/", LOCK), ("DELETE", "/api/trash/"), ("POST", "/api/trash/?all=1"),
                        ("DELETE", "s3:/box"), ("DELETE", "/fs/box"),
                        ("GET", "/fs/box2"), ("MOVE", "/fs/box", b"", {"Destination": "/fs/box2"})):
            self.assertEqual(self.send(limited, {}, *request)[0], 403, request)
        self.assertEqual(self.read("a"), b"new")
        early = self.add_user("early", "--home", "/ann", "--bucket", "new")
        requests = [("PUT", "/fs/new"), ("PUT", "s3:/new"), ("MKCOL", "/dav/new"), ("DELETE", "s3:/new"),
                    ("DELETE", "/dav/new")]
        self.assertEqual([self.send(early, {}, *request)[0] for request in requests], [403, 200, 405, 403, 403])
        self.assertIn(" read-only buckets box home /ann\n", self.mend("user", "list").stdout)

    def test_keys_of_ones_choice(self):
        keys = {"access_key": "minio-admin", "secret_key": "a/b+c:d e#"}
        self.add_user("bob", "--home", "/ann", "--read-only", "--access-key", keys["access_key"], "--secret-key", "12345678")
        subprocess.run([cluster.BIN / "mend", "user", "rotate", "bob", "--access-key", keys["access_key"], "--secret-key", "-",
                        "--metaserver", str(self.system.metaserver.port)], input=f"\ufeff{keys['secret_key']}\r\n".encode(),
                       check=True, capture_output=True)
        for target in ("/fs/box", "s3:/box"):
            self.assertEqual([self.send(keys, {}, method, target)[0] for method in ("GET", "DELETE")], [200, 403])
            self.assertIn(self.send({**keys, "secret_key": "12345678"}, {}, "GET", target)[0], (401, 403))
        for options, words in ((["--access-key", "minio-admin"], "in use"), (["--access-key", "a/b"], "3 to 128"),
                               (["--secret-key", "short"], "8 to 128"), (["--bucket", "box/a"], "bucket's name"),
                               (["--bucket", ""], "bucket"), (["--bucket", ".snap"], "bucket's name"),
                               (["--bucket", "box", "--admin"], "administrator"), (["--bucket", "box"] * 33, "32 buckets")):
            done = self.mend("user", "add", "eve", "--home", "/eve", *options)
            self.assertNotEqual(done.returncode, 0, options)
            self.assertIn(words, done.stderr)

    def test_a_link_shows_the_present_files_of_its_folder(self):
        self.store("d/a b", b"shared")
        self.s3.create_multipart_upload(Bucket="box", Key="big")
        (self.box / DRAFT).touch()
        (self.box / "closed").touch(0o600)
        (self.box / "up").symlink_to("..")
        self.snapshot("/ann", "s")
        link = self.share(self.box)
        self.assertRegex(link, rf"\Ahttp://127.0.0.1:{self.gateway.port}/share/\w{{40}}/\Z")
        self.assertEqual(re.findall(rb'href="(.*?)"', self.get(link)[2]), [b"closed", b"d/"])
        status, fields, body = self.get(link + "d/a%20b", Range="bytes=1-", Host="any.example.org")
        self.assertEqual((status, fields["referrer-policy"], body), (206, "no-referrer", b"hared"))
        for path, status in (("d", 302), ("closed", 403), ("up/box/", 403), (".snap/s/", 403), ("d/.snap/", 403), (DRAFT, 403),
                             (".s3-uploads/", 403), ("../", 400), ("..%2Fbox/", 400), ("missing", 404)):
            self.assertEqual(self.get(link + path)[0], status, path)
        for method in ("PUT", "DELETE", "POST", "MKCOL", "MOVE"):
            self.assertEqual(self.get(link + "d/a%20b", method)[0], 403, method)
        self.assertEqual(self.get(link[:-2] + "0/")[0], 404)
        frozen = self.share("/ann/box/.snap/s")
        self.store("d/a b", b"later")
        self.assertEqual([self.get(url + "d/a%20b")[2] for url in (link, frozen)], [b"later", b"shared"])
        self.assertEqual(self.mend("share", "revoke", "WRONG", link).returncode, 1)
        self.assertEqual((self.get(link)[0], self.states()), (404, ["active"]))
        for process in (self.gateway, *self.system.servers):
            self.assertNotIn(link[-30:-2], process.log.read_text())
        self.add_user("limited", "--home", "/ann", "--bucket", "box")
        self.share("/ann/box/d", "--user", "limited")
        for arguments, words in (([], "name one"), ([""], "name one"), (["/missing"], "no such"), (["/ann/box/up"], "symbolic"),
                                 (["/ann/box/up/box"], "symbolic"), (["/ann/box/closed"], "uid 65534"), (["/ann/../ann"], '".."'),
                                 (["/ann", "--for", "0"], "--for"), (["/ann", "--public"], "only a bucket"),
                                 ([self.box / "up"], "symbolic"), ([self.box / "up/box"], "symbolic"),
                                 (["/ann/box/.s3-uploads"], "unfinished"), (["/ann", "--user", "limited"], "other buckets"),
                                 (["/ann", "--user", "eve"], "no user")):
            done = self.mend("share", *arguments)
            self.assertNotEqual(done.returncode, 0, arguments)
            self.assertIn(words, done.stderr)

    def test_the_wget_command_of_the_manual_fetches_a_whole_share(self):
        page = pathlib.Path(__file__).parents[3] / "docs/using/sharing.md"
        [command] = re.findall(r"(?m)^ +\$ (wget .*)", page.read_text())
        # By default, wget follows only five links in a row.
        files = {"sub folder/" * depth + "file": f"at depth {depth}".encode() for depth in range(9)}
        for name, content in files.items():
            self.store(name, content)
        link = self.share(self.box)
        local = self.system.directory / "download"
        local.mkdir()
        subprocess.run([link if word == "LINK" else word for word in shlex.split(command)], cwd=local, check=True,
                       env={"PATH": os.environ["PATH"], "no_proxy": "127.0.0.1"}, capture_output=True, timeout=DEADLINE)
        self.assertEqual({str(path.relative_to(local)): path.read_bytes() for path in local.rglob("file")}, files)

    def test_a_share_does_not_pass_to_what_takes_its_place(self):
        self.store("a", b"first")
        self.store("b")
        (self.box / os.fsdecode(b"caf\xe9 #1")).write_text("odd")
        odd = self.share(self.box / os.fsdecode(b"caf\xe9 #1"))
        self.assertEqual(self.get(odd)[2], b"odd")
        urls = [self.share("/ann/box/a"), self.share("/ann/box") + "a", self.share("/ann/box/a", "--public")]
        self.store("a", b"saved again")
        self.assertEqual([self.get(url)[2] for url in urls], [b"saved again"] * 3)
        self.assertEqual([self.get(url[:-1] + "b")[0] for url in urls], [404, 200, 403])

        def statuses(more=""):
            return [self.get(url + more)[0] for url in urls]

        moved = self.box.rename(self.box.with_name("moved"))
        self.assertEqual((statuses(), set(self.states())), ([404] * 3, {"missing"}))
        self.box.symlink_to("moved")
        self.assertEqual(statuses(), [404] * 3)
        self.box.unlink()
        self.s3.create_bucket(Bucket="box")
        self.store("a", b"private")
        self.assertEqual(statuses(), [404] * 3)
        (self.box / "a").unlink()
        moved.rename(self.box)
        self.assertEqual(statuses(), [200] * 3)
        (self.box / "a").unlink()
        self.store("a/b")
        self.assertEqual(statuses("/b") + statuses("/"), [404, 200, 403] * 2)

    def test_a_public_prefix(self):
        for key in ("pub/a", "pub2/a", "a"):
            self.store(key, b"bytes")
        self.add_user("all", "--home", "/")
        box = f"http://127.0.0.1:{self.port}/box"
        self.assertEqual(self.share("/ann/box/pub", "--public"), box + "/pub/")
        for target, status in (("/pub/a", 200), ("/pub/b", 404), ("/pub2/a", 403), ("/a", 403), ("/b", 403), ("/pub/../a", 403),
                               ("", 403), ("?prefix=pub", 403), ("?prefix=pub/../", 403), ("2/a", 403)):
            self.assertEqual(self.get(box + target)[0], status, target)
        self.assertEqual([self.get(box + key, "HEAD")[0] for key in ("/pub", "/pub2")], [404, 403])
        self.assertEqual(re.findall(rb"<Key>(.*?)<", self.get(box + "?prefix=pub/&marker=a")[2]), [b"pub/a"])
        self.s3.delete_object(Bucket="box", Key="pub/a")
        self.assertEqual(self.get(box + "?prefix=pub/")[0], 200)
        self.store("pub/b")
        self.assertEqual(self.get(box + "/pub/b")[0], 200)
        self.client(self.port, self.add_user("bob", "--home", "/bob")).create_bucket(Bucket="box")
        self.assertIn("another bucket box is public", self.mend("share", "/bob/box", "--public").stderr)
        self.mend("share", "revoke", self.mend("share", "list").stdout.split()[0])
        self.assertEqual(self.get(box + "/pub/b")[0], 403)

    def test_a_common_bucket_is_not_published_or_ruled_by_one_of_its_users(self):
        self.ask("PUT", "/box?cors", CORS)
        for key in ("open", "private"):
            self.store(key)
        (self.box / "private").chmod(0o600)
        os.chown(self.box, 0, 0)
        self.box.chmod(0o1777)
        url = self.share("/ann/box", "--public")
        self.assertEqual([self.get(url + key)[0] for key in ("", "open", "private")], [200, 200, 403])
        self.assertEqual([self.ask("PUT", "/box?cors", CORS)[0], self.ask("DELETE", "/box?cors")[0]], [403, 403])
        self.assertEqual([self.get(url, "OPTIONS", **{"Origin": "a", "Access-Control-Request-Method": method})[0]
                          for method in ("GET", "PUT")], [200, 403])

    def test_a_link_keeps_its_prefix(self):
        for shared, rest in (("implied/a", ""), ("implied", "a")):
            self.store("implied/a")
            link = self.share(f"/ann/box/{shared}")
            self.s3.delete_object(Bucket="box", Key="implied/a")
            self.store("implied/a")
            self.assertEqual(self.get(link + rest)[0], 200, shared)
            self.mend("share", "revoke", link)
            self.s3.delete_object(Bucket="box", Key="implied/a")
            self.assertEqual(self.tree(), [])

    def test_a_colleague_cannot_move_a_private_file_into_a_share(self):
        for key in ("own", "common/report", "common/notes"):
            self.store(key)
        for name, mode in (("own", 0o600), ("common/notes", 0o600), ("common", 0o2775)):
            (self.box / name).chmod(mode)
        self.assertIn("only its owner", self.mend("share", "/ann/box/common/notes").stderr)
        link = self.share("/ann/box")
        urls = [link + "own", link + "common/report", self.share("/ann/box/common/report"),
                self.share("/ann/box/common/report", "--public")]
        self.assertEqual([self.get(url)[0] for url in urls], [200] * 4)
        (self.box / "common/notes").rename(self.box / "common/report")
        self.assertEqual([self.get(url)[0] for url in urls], [200, 403, 403, 403])

    def test_a_common_bucket_shows_only_what_its_writers_may_read(self):
        keys = ["acl", "all", "d/own", "hr", "lab", "private/a", "unsearchable/a"]
        for key in keys:
            self.store(key)
        for name, mode in (("d/own", 0o600), ("hr", 0o660), ("lab", 0o640), ("private", 0o700), ("unsearchable", 0o744)):
            (self.box / name).chmod(mode)
        os.chown(self.box / "hr", -1, 77)
        os.setxattr(self.box / "acl", acls.ACCESS, acls.acl(
            (acls.OWNER, 6), (acls.USER, 4, 2345), (acls.OWNING_GROUP, 0), (acls.MASK, 4), (acls.OTHERS, 0)))
        url = self.share("/ann/box", "--public")
        for mode, shown in ((0o755, keys), (0o2775, ["all", "lab"]), (0o777, ["all"])):
            self.box.chmod(mode)
            self.assertEqual([key for key in keys if self.get(url + key)[0] == 200], shown)
            for prefix in ("", "d/"):
                listed = re.findall("<Key>(.*?)<", self.get(f"{url}?prefix={prefix}")[2].decode())
                self.assertEqual(listed, [key for key in shown if key.startswith(prefix)])
            self.assertEqual(self.s3.list_objects_v2(Bucket="box")["KeyCount"], len(keys))

    def test_no_link_in_a_mount_chooses_a_share(self):
        def run(folder, *words):
            return subprocess.run([cluster.BIN / "mend", *words], cwd=folder, env={**os.environ, "PWD": str(folder)},
                                  capture_output=True, text=True, timeout=DEADLINE)
        (self.mnt / "bob/d").mkdir(parents=True)
        (self.box / "results").symlink_to("../../bob")
        outside = self.mnt.parent
        (outside / "bad").symlink_to(self.box / "results")
        (outside / "good").symlink_to(self.box.relative_to(outside))
        for folder, path in ((outside, "bad"), (outside, "bad/d"), (outside, "bad/.."), (self.box / "results", ".")):
            self.assertIn("symbolic", run(folder, "share", path).stderr)
        self.assertIn("home /bob/d\n", run(outside, "user", "add", "bob", "--home", "bad/d", "--uid", "2345").stdout)
        for number, (folder, path) in enumerate(((outside, "good/"), (outside / "good", "."), (self.box, "../box"))):
            self.assertIn(" /ann/box is shared with the permissions of uid 1234", run(folder, "share", path).stderr)
            self.assertIn("home /ann/box/new\n", run(folder, "user", "add", f"u{number}", "--home", f"{path}/new").stdout)

    def test_a_link_expires_and_a_restore_revives_none(self):
        self.store("a")
        brief, revoked, kept = self.share("/ann", "--for", "1s"), self.share("/ann/box"), self.share("/ann/box/a")
        cluster.eventually(lambda: self.get(brief)[0] == 410, "the link has expired")
        metaserver = self.system.metaserver
        metaserver.kill()
        metaserver.start()
        cluster.eventually(lambda: self.get(kept)[0] == 200, "a restart pauses nothing")
        checkpoint = metaserver.rpc.checkpoint.create()
        self.assertEqual(self.mend("share", "revoke", revoked).returncode, 0)
        metaserver.kill()
        (metaserver.store / "restore").write_text(checkpoint + "\n")
        metaserver.start()
        cluster.eventually(lambda: self.mend("share", "resume", kept).returncode == 0, "the restore is over")
        cluster.eventually(lambda: self.get(kept)[0] == 200, "the gateway is back")
        self.assertEqual(self.states(), ["expired", "paused", "active"])
        cluster.eventually(lambda: self.get(revoked)[0] == 403, "the revoked link is paused")


if __name__ == "__main__":
    alone.main()
