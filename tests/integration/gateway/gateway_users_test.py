"""Users: `mend user`, what each may see at a gateway, and TLS."""

import http.client
import json
import os
import socket
import ssl
import subprocess

import cluster
import alone
from gateway import HASH, Gateway, WithGateway, login

NOBODY = 65534


class Users(WithGateway):
    def status(self, user, method, target, body=None, gateway=None, **headers):
        return (gateway or self.gateway).ask(method, target, body, {**login(user), **headers})[0]

    def test_a_user_sees_the_home_and_nothing_else(self):
        (self.mnt / "outside").write_text("not for her")
        self.assertEqual(self.names(), ["outside"])
        ann = self.add_user("ann", "--home", "/students/ann", "--uid", 1234, "--groups", "20,30")
        cluster.eventually(lambda: self.names() == ["outside", "students"], "the mount shows the home")
        self.assertEqual(self.status(ann, "PUT", "/fs/docs/a", b"hers"), 201)
        made = self.gateway.json("GET", "/fs/docs", headers=login(ann))[1]["entries"]
        self.assertEqual([(one["url"], one["uid"], one["gid"]) for one in made], [("/fs/docs/a", 1234, 20)])
        root = self.add_user("root", "--home", "/", "--uid", 1234, "--admin")
        self.assertEqual(self.gateway.ask("GET", "/fs/students/ann/docs/a", headers=login(root))[2], b"hers")

        for target, status in (("/fs/outside", 404), ("/fs/../outside", 400), ("/fs/%2E%2E/outside", 400),
                               ("/fs/..%2F..%2Foutside", 400), ("/api/blocks/outside", 404), ("/api/blocks/docs/a", 200),
                               ("/", 200), ("/web/main.js", 200)):
            self.assertEqual(self.status(ann, "GET", target), status, target)
        self.assertEqual(self.status(ann, "MOVE", "/fs/docs/a", Destination="/fs/../a"), 400)
        self.assertNotIn(b"Recover", self.gateway.ask("GET", "/", headers=login(ann))[2])
        for target in ("/api/status", "/metrics", "/api/events", "/api/locks", "/api/history", "/api/metadata",
                       "/status", "/api/files", "/api/cluster/status", "/api/raft/status", "/api/time/sync",
                       "/api/checkpoints"):
            self.assertEqual([self.status(user, "GET", target) for user in (None, ann, root)], [401, 403, 200], target)
        for method, target in (("POST", "/api/nodes/node1/kill"), ("PUT", "/api/kv/a"), ("POST", "/files")):
            self.assertEqual(self.status(ann, method, target), 403, target)
        self.assertEqual(self.status(None, "GET", "/health"), 200)

    def test_links_and_modes_hold_in_a_home(self):
        home = self.mnt / "home"
        home.mkdir()
        home.chmod(0o755)
        (self.mnt / "outside").write_text("not for her")
        (home / "up").symlink_to("..")
        (home / "closed").touch(0o600)
        done = self.mend("user", "add", "ann", "--home", home, "--json")
        ann = json.loads(done.stdout)
        self.assertEqual((ann["uid"], ann["home"]), (NOBODY, "/home"))
        self.assertIn(f"chown {NOBODY}", done.stderr)
        for target in ("/fs/up/outside", "/fs/closed", "/api/blocks/closed"):
            self.assertEqual(self.status(ann, "GET", target), 403, target)
        self.assertEqual(self.status(ann, "PUT", "/fs/new", b""), 403)
        home.rename(self.mnt / "moved")
        home.symlink_to(".")
        self.assertEqual(self.status(ann, "GET", "/fs/outside"), 404)

    def test_changes_hold_at_once_at_all_gateways_and_after_a_restart(self):
        gateways = [self.gateway, self.start_gateway(name="second")]

        def statuses(user):
            return [self.status(user, "GET", "/fs/", gateway=gateway) for gateway in gateways]

        self.assertEqual(statuses(None), [200, 200])
        old = self.add_user("ann", "--home", "/ann")
        self.assertEqual(statuses(None) + statuses(old), [401, 401, 200, 200])
        new = json.loads(self.mend("user", "rotate", "ann", "--json").stdout)
        self.assertEqual(statuses(old) + statuses(new), [401, 401, 200, 200])
        self.assertEqual(statuses({**new, "secret_key": old["secret_key"]}), [401, 401])
        bob = self.add_user("bob", "--home", "/bob")
        self.system.metaserver.kill()
        self.system.metaserver.start()
        self.assertEqual(self.mend("user", "remove", "bob").returncode, 0)
        listed = self.mend("user", "list", "--json").stdout
        self.assertEqual([user["access_key"] for user in json.loads(listed)], [new["access_key"]])
        self.gateway.kill()
        self.gateway.start()
        self.assertEqual([self.status(user, "GET", "/fs/") for user in (bob, new)], [401, 200])
        told = listed + "".join(process.log.read_text() for process in [*self.system.servers, *gateways])
        for user in (old, new, bob):
            self.assertNotIn(user["secret_key"], told)

    def test_what_mend_refuses(self):
        self.add_user("ann", "--home", "/ann")
        (self.mnt / "link").symlink_to("ann")
        for arguments, code, words in (
                (["add", "ann", "--home", "/other"], 1, "already"), (["add", "a b", "--home", "/other"], 1, "name"),
                (["add", "bob", "--home", "/link/a"], 1, "no folder"), (["add", "bob", "--home", "/a/../b"], 1, '".."'),
                (["add", "bob", "--home", "/other", "--uid", 0], 2, "--uid"), (["add", "bob"], 2, "--home"),
                (["rotate", "bob"], 1, "no user bob"), (["remove", "bob"], 1, "no user bob")):
            done = self.mend("user", *arguments)
            self.assertEqual(done.returncode, code, arguments)
            self.assertIn(words, done.stderr)
        self.assertEqual(self.names(), ["ann", "link"])
        self.assertRegex(self.mend("user", "list").stdout, r"\Aann \w{20} uid 65534 groups 65534 home /ann\n\Z")

    def test_without_an_account(self):
        ann = self.add_user("ann", "--home", "/ann")
        wrong = {"access_key": "unknown", "secret_key": "open sesame"}
        file = self.system.directory / "password"
        file.write_text(HASH)
        for options, statuses, text in (([], [401, 401, 404], b"ACCESS_DENIED"),
                                        (["--no-password"], [401, 401, 404], b"ACCESS_DENIED"),
                                        (["--anonymous"], [200, 401, 404], b"FILE_NOT_FOUND"),
                                        (["--password-file", file], [401, 200, 404], b"ACCESS_DENIED")):
            ports = [self.system.ports.take() for _ in range(2)]
            gateway = self.start_gateway(*options, "--text-ports", f"{ports[0]},{ports[1]}", name="other")
            self.assertEqual([self.status(user, "GET", "/fs/ann", gateway=gateway) for user in (None, wrong, ann)],
                             statuses, options)
            with socket.create_connection(("127.0.0.1", ports[1]), timeout=60) as connection:
                connection.sendall(b"READ_FILE:a")
                self.assertEqual(connection.recv(100), text, options)
            gateway.kill()

    def test_what_a_killed_gateway_leaves_in_a_home_is_removed(self):
        (self.mnt / "ann").mkdir(0o700)
        (self.mnt / "ann/.upload-0123456789abcdef").touch()
        (self.mnt / ".upload-settings-backup1").touch()
        self.start_gateway("--user", "nobody", name="next")
        cluster.eventually(lambda: self.names("ann") == [], "the draft is gone")
        self.assertEqual(self.names(), [".upload-settings-backup1", "ann"])

    def make_certificate(self, name):
        files = [self.system.directory / f"{name}.{ending}" for ending in ("pem", "key")]
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=mendfs", "-addext", f"subjectAltName=IP:{alone.FAR_ADDRESS}",
                        "-out", files[0], "-keyout", files[1]], check=True, capture_output=True)
        return files

    def test_keys_are_taken_from_trusted_proxies_only(self):
        ann = self.add_user("ann", "--home", "/ann")
        for proxies, expected in ((alone.FAR_ADDRESS, [401, 200]), ("::1,192.0.2.0/31", [401, 200]),
                                  ("192.0.2.2/31,192.0.2.10", [403, 403])):
            gateway = self.start_gateway("--listen", "0.0.0.0", "--trusted-proxy", proxies, "--url", "https://a.example/",
                                         name="behind")
            for user, status in zip((None, ann), expected):
                connection = http.client.HTTPConnection(alone.FAR_ADDRESS, gateway.port, timeout=60)
                self.addCleanup(connection.close)
                connection.request("GET", "/fs/", headers={"X-Forwarded-Proto": "https", **login(user)})
                self.assertEqual(connection.getresponse().status, status, proxies)
        self.assertRegex(self.mend("share", "/ann").stdout, r"\Ahttps://a.example/share/\w+/\n\Z")
        for wrong in ("proxy.example", "192.0.2.0/33", "192.0.2.0/", "cafe"):
            self.assertIn("no IP address", self.refusal([*gateway.command, "--trusted-proxy", wrong])[1])

    def test_a_share_is_no_user(self):
        self.assertEqual(self.mend("share", "/").returncode, 0)
        self.assertEqual(self.status(None, "GET", "/fs/"), 200)

    def test_other_machines_need_tls(self):
        ann = self.add_user("ann", "--home", "/ann")
        plain = self.start_gateway("--listen", "0.0.0.0", name="plain")
        for headers in ({}, login(ann)):
            connection = http.client.HTTPConnection(alone.FAR_ADDRESS, plain.port, timeout=60)
            self.addCleanup(connection.close)
            connection.request("GET", "/fs/", headers=headers)
            answer = connection.getresponse()
            self.assertEqual((answer.status, answer.getheader("WWW-Authenticate")), (403, None))

        certificate, key = self.make_certificate("own")
        trusting = ssl.create_default_context(cafile=certificate)
        certificate.write_bytes(b"\xef\xbb\xbf" + certificate.read_bytes().replace(b"\n", b"\r\n"))
        sealed = Gateway(self.system, "--listen", "0.0.0.0", "--tls-cert", certificate, "--tls-key", key, wait=False,
                         name="sealed")
        self.addCleanup(sealed.kill)
        cluster.eventually(lambda: b"use https://" in sealed.say(b"GET / HTTP/1.1\r\n\r\n"), "it refuses plain HTTP")
        sealed.say(b"\x16\x03\x01\x00\x05hello")
        content = os.urandom(3 << 20)
        for version in (ssl.TLSVersion.TLSv1_3, ssl.TLSVersion.TLSv1_2):
            trusting.maximum_version = version
            connection = http.client.HTTPSConnection(alone.FAR_ADDRESS, sealed.port, timeout=60, context=trusting)
            self.addCleanup(connection.close)
            connection.request("PUT", "/fs/a", content, login(ann))
            connection.getresponse().read()
            connection.request("GET", "/fs/a", headers={**login(ann), "Connection": "close"})
            self.assertTrue(connection.getresponse().read() == content)

        def served():
            return ssl.get_server_certificate((alone.FAR_ADDRESS, sealed.port))

        old = served()
        renewed = self.make_certificate("renewed")
        renewed[0].rename(certificate)
        cluster.eventually(lambda: served() == old and "old certificate stays" in sealed.log.read_text(), "half is seen")
        key.write_bytes(renewed[1].read_bytes())
        cluster.eventually(lambda: served() == certificate.read_text(), "the renewed certificate is served")

        for files, words in (((key, key), "gives no certificate"), ((certificate, "/missing"), "No such file"),
                             ((certificate, self.make_certificate("other")[1]), "does not give the key")):
            code, sentence = self.refusal([*plain.command, "--tls-cert", files[0], "--tls-key", files[1]])
            self.assertEqual(code, 2)
            self.assertIn(words, sentence)
        self.mend("user", "remove", "ann")
        for gateway in (plain, self.gateway):
            self.assertEqual([self.status(user, "GET", "/fs/", gateway=gateway) for user in (None, ann)], [401, 401])


if __name__ == "__main__":
    alone.main()
