"""Clients of other systems talk to the gateway as they talk to theirs, byte for byte, while dataservers die."""

import contextlib
import fcntl
import hashlib
import json
import os
import random
import socket
import time
from concurrent import futures
from urllib.parse import quote

import cluster
from cluster import eventually
from gateway import WithGateway
from processes import http_status

BOUNDARY = "------------------------d74496d66958873e"


def form(*parts):
    """As curl -F sends it: (name, file name or None, content)."""
    body = b""
    for name, file_name, content in parts:
        disposition = f'form-data; name="{name}"' + (f'; filename="{file_name}"' if file_name else "")
        body += f"--{BOUNDARY}\r\nContent-Disposition: {disposition}\r\n".encode()
        body += b"Content-Type: application/octet-stream\r\n" if file_name else b""
        body += b"\r\n" + content + b"\r\n"
    return body + f"--{BOUNDARY}--\r\n".encode(), {"Content-Type": f"multipart/form-data; boundary={BOUNDARY}"}


def digest(content):
    return hashlib.sha256(content).hexdigest()


class CoordinatorAndNodes(WithGateway):
    def start_gateway(self, *options, **more):
        self.nodes = [self.system.ports.take() for _ in self.system.dataservers]
        return super().start_gateway("--node-ports", ",".join(map(str, self.nodes)), *options, **more)

    def url(self, node):
        return f"http://127.0.0.1:{self.nodes[node]}"

    def upload(self, name, content):
        body, headers = form(("file", name, content))
        return self.gateway.json("POST", "/files", body, headers)

    def test_a_file_and_its_versions(self):
        content = random.Random(3).randbytes(2_500_000)
        status, answer = self.upload("thesis.pdf", b"draft")
        self.assertEqual(status, 200)
        status, answer = self.upload("thesis.pdf", content)
        self.assertEqual((status, answer), (200, {
            "status": "success", "file_id": digest(b"thesis.pdf"), "filename": "thesis.pdf", "version": 2,
            "replicas": [self.url(0), self.url(1), self.url(2)], "checksum": digest(content)}))
        self.assertEqual((self.mnt / "files" / "thesis.pdf").read_bytes(), content)
        status, fields, body = self.gateway.ask("GET", f"/files/{answer['file_id']}")
        self.assertEqual((status, body), (200, content))
        self.assertEqual(fields["content-disposition"], 'attachment; filename="thesis.pdf"')
        status, answer = self.gateway.json("GET", "/status")
        self.assertEqual(answer, {"nodes": [self.url(node) for node in range(3)], "files": {
            digest(b"thesis.pdf"): {"filename": "thesis.pdf", "nodes": [self.url(node) for node in range(3)]}}})

    def test_uploads_that_come_together_have_different_versions(self):
        with futures.ThreadPoolExecutor(6) as pool:
            done = list(pool.map(lambda i: self.upload("same", b"%d" % i), range(6)))
        self.assertEqual(sorted(answer["version"] for _, answer in done), [1, 2, 3, 4, 5, 6])
        last = max(range(6), key=lambda i: done[i][1]["version"])
        self.assertEqual(self.gateway.ask("GET", "/files/" + digest(b"same"))[2], b"%d" % last)

    def test_a_browser(self):
        body, headers = form(("file", "<b>%22x%22&.txt", b"x"))
        status, fields, _ = self.gateway.ask("POST", "/files", body, {**headers, "Accept": "text/html,*/*;q=0.8"})
        self.assertEqual((status, fields["location"]), (303, "/"))
        status, fields, page = self.gateway.ask("GET", "/")
        self.assertIn("text/html", fields["content-type"])
        file_id = digest(b'<b>"x"&.txt')
        self.assertIn(f'href="/files/{file_id}"'.encode(), page)
        self.assertNotIn(b"<b>", page)
        for form_action in (b'action="/files"', b'action="/checkpoint"', b'action="/recover/node3"'):
            self.assertIn(form_action, page)

    def test_what_is_no_file(self):
        for body, headers in (form(("other", None, b"x")), (b"", {}), (b"x" * 100, form()[1]), form(("file", "..", b"x"))):
            status, answer = self.gateway.json("POST", "/files", body, headers)
            self.assertEqual((status, list(answer)), (400, ["error"]))
        self.assertEqual(self.gateway.json("GET", "/files/unknown")[0], 404)

    def test_a_form_that_is_wrong_behind_the_file_changes_nothing(self):
        self.upload("one", b"before")
        two_files, headers = form(("file", "one", b"1"), ("file", "two", b"2"))
        cut = form(("file", "one", b"1"))[0][:-4]
        for body in (two_files, cut):
            status, answer = self.gateway.json("POST", "/files", body, headers)
            self.assertEqual((status, list(answer)), (400, ["error"]))
        self.assertEqual(self.gateway.ask("GET", "/files/" + digest(b"one"))[2], b"before")
        eventually(lambda: self.names("files") == ["one"], "nothing is left of the other")

    def test_checkpoints_and_recovery(self):
        self.upload("a", b"x")
        status, answer = self.gateway.json("POST", "/checkpoint")
        self.assertEqual((status, sorted(answer["nodes"])), (200, ["node1", "node2", "node3"]))
        saved = json.loads((self.mnt / "files" / ".checkpoints" / "node2.json").read_text())
        self.assertEqual(saved["files"][digest(b"a")]["filename"], "a")
        self.assertEqual(self.gateway.ask("POST", "/recover/node2")[0], 200)
        self.assertEqual(self.gateway.ask("POST", "/recover/node4")[0], 404)
        self.assertEqual(self.gateway.ask("POST", "/recover/node02")[0], 404)

    def test_nodes(self):
        for parts in ([("file", "a.bin", b"first"), ("file_id", None, b"id-1")],
                      [("file_id", None, b"id-1"), ("file", "a.bin", b"second")]):
            body, headers = form(*parts)
            status, answer = self.gateway.json("POST", "/store", body, headers, port=self.nodes[0])
            self.assertEqual((status, answer), (200, {"status": "stored", "file": "a.bin"}))
        self.assertEqual(self.gateway.ask("GET", "/store/id-1", port=self.nodes[1])[2], b"second")
        self.assertEqual(self.gateway.json("GET", "/store/id-2", port=self.nodes[1])[0], 404)
        status, answer = self.gateway.json("POST", "/checkpoint", port=self.nodes[2])
        self.assertEqual((status, answer["status"]), (200, "checkpoint saved"))
        body, headers = form(("file", "a.bin", b"x"))
        self.assertEqual(self.gateway.json("POST", "/store", body, headers, port=self.nodes[0])[0], 400)
        (self.mnt / "files" / "folder").mkdir()
        for file_id, refusals in ((b"a/b", {400}), (b"", {400}), (b".keys", {400}), (b"folder", {409})):
            for parts in ([("file", "a.bin", b"x"), ("file_id", None, file_id)],
                          [("file_id", None, file_id), ("file", "a.bin", b"x")]):
                body, headers = form(*parts)
                self.assertIn(self.gateway.json("POST", "/store", body, headers, port=self.nodes[0])[0], refusals, parts)
        eventually(lambda: self.names("files") == [".checkpoints", "folder", "id-1"], "nothing is left of what was refused")

    def test_a_node_that_is_away(self):
        content = random.Random(4).randbytes(1_000_000)
        self.upload("kept", content)
        self.system.dataserver(1).kill()
        health = [self.gateway.ask("GET", "/health", port=node)[0] for node in self.nodes]
        self.assertEqual(health, [200, 503, 200])
        self.assertEqual(self.gateway.ask("GET", "/files/" + digest(b"kept"))[2], content)
        self.system.dataserver(1).start()
        eventually(lambda: self.gateway.ask("GET", "/health", port=self.nodes[1])[2] == b"OK", "the node is back")


class QuorumStore(WithGateway):
    def test_keys(self):
        for key, value in (("name", "Ann"), ("a/b", [1, {"c": None}]), ("%C3%A9%20", 0)):
            self.assertEqual(self.gateway.json("GET", f"/api/kv/{key}")[0], 404)
            status, answer = self.gateway.json("PUT", f"/api/kv/{key}", json.dumps({"value": value}))
            self.assertEqual((status, answer), (200, {"status": "success"}))
            self.assertEqual(self.gateway.json("GET", f"/api/kv/{key}"), (200, {"value": value}))
            self.assertEqual(self.gateway.json("DELETE", f"/api/kv/{key}"), (200, {"status": "success"}))
            self.assertEqual(self.gateway.json("GET", f"/api/kv/{key}")[0], 404)
        large = 12345678901234567890123
        self.gateway.json("PUT", "/api/kv/large", json.dumps({"value": [large, -large]}))
        self.assertEqual(self.gateway.json("GET", "/api/kv/large"), (200, {"value": [large, -large]}))
        for body in ("", "{}", '{"value": ""}', "[1", '"value"'):
            self.assertEqual(self.gateway.json("PUT", "/api/kv/name", body)[0], 400)

    def test_each_key_has_a_value_of_its_own(self):
        keys = ["a/b", "a//b", "/a/b", "a/b/", "a%2Fb", ".", "..", "é" * 60, "user:" * 40, "x" * 1000, "x" * 1001]
        for key in keys:
            self.assertEqual(self.gateway.json("PUT", f"/api/kv/{quote(key)}", json.dumps({"value": key}))[0], 200, key)
        for key in keys:
            for safe in ("", "/"):
                self.assertEqual(self.gateway.json("GET", f"/api/kv/{quote(key, safe)}"), (200, {"value": key}))

    def test_files_in_chunks(self):
        content = random.Random(5).randbytes((2 << 20) + 5)
        body, headers = form(("file", "data.bin", content))
        file_id = digest(b"data.bin")
        before = time.time()
        self.assertEqual(self.gateway.json("POST", "/api/files", body, headers), (200, {
            "status": "success", "file_id": file_id, "filename": "data.bin", "size": len(content), "chunks": 3}))
        self.assertEqual(self.gateway.json("GET", "/api/files"), (200, {"files": [file_id]}))
        self.assertEqual(self.gateway.ask("GET", f"/api/files/{file_id}")[2], content)
        status, about = self.gateway.json("GET", f"/api/files/{file_id}/metadata")
        self.assertAlmostEqual(about.pop("upload_time"), before, delta=60)
        self.assertEqual(about, {"filename": "data.bin", "size": len(content), "chunks": 3,
                                 "nodes": ["node1", "node2", "node3"]})
        status, listed = self.gateway.json("GET", f"/api/files/{file_id}/chunks")
        self.assertEqual((listed["file_id"], listed["total_chunks"]), (file_id, 3))
        for index, chunk in enumerate(listed["chunks"]):
            part = content[index << 20:(index + 1) << 20]
            self.assertEqual((chunk["chunk_index"], chunk["size"], chunk["hash"]), (index, len(part), digest(part)))
        self.assertEqual(len(listed["chunks"][2]["nodes"]), 3)  # one block, with its three copies
        self.assertEqual(self.gateway.json("GET", "/api/files/unknown/metadata")[0], 404)

    def test_the_cluster(self):
        status, nodes = self.gateway.json("GET", "/api/cluster/status")
        self.assertEqual([node["role"] for node in nodes.values()], ["primary", "replica", "replica"])
        self.system.dataserver(0).kill()

        def next_primary():
            nodes = self.gateway.json("GET", "/api/cluster/status")[1]
            return (nodes["node1"]["status"], nodes["node2"]["role"]) == ("inactive", "primary")
        eventually(next_primary, "the next one is the primary")
        self.assertEqual(self.gateway.json("GET", "/api/raft/status")[1]["state"], "leader")
        for name, value in self.gateway.json("GET", "/api/time/sync")[1].items():
            self.assertIsInstance(value, (int, float), name)
        address = {"id": "node1", "host": "127.0.0.1", "port": self.system.dataserver(0).port, "role": "replica"}
        self.assertEqual(self.gateway.json("POST", "/api/nodes", json.dumps(address))[0], 200)
        self.assertEqual(self.gateway.json("POST", "/api/nodes", "{}")[0], 400)
        address = {"id": "node2", "host": "localhost", "port": str(self.system.dataserver(1).port)}
        status, answer = self.gateway.json("POST", "/api/nodes", json.dumps(address))
        self.assertEqual((status, answer["message"]), (200, "The server is node2 of the filesystem."), answer)

    def test_a_node_is_added(self):
        port = self.system.ports.take()
        address = json.dumps({"id": "node4", "host": "127.0.0.1", "port": port, "role": "replica"})
        self.assertEqual(self.gateway.json("POST", "/api/nodes", address)[0], 500)  # nobody is there
        command = ["dataserver", "--join", self.system.metaserver.port, port]
        self.system.dataservers.append(self.system._server("joining", command, port, "joining"))
        self.system.dataservers[-1].start()
        status, answer = self.gateway.json("POST", "/api/nodes", address)
        self.assertEqual((status, answer["message"]), (200, "The server is node4 of the filesystem."), answer)
        eventually(lambda: "node4" in self.gateway.json("GET", "/api/cluster/status")[1], "it is one of them")

    @cluster.original_layout
    def test_nodes_are_taken_out_and_in(self):
        content = random.Random(6).randbytes(500_000)
        (self.mnt / "file").write_bytes(content)
        port = self.system.dataserver(1).port
        for _ in range(2):  # whoever is out stays out
            status, answer = self.gateway.json("POST", "/api/nodes/node2/kill")
            self.assertEqual((status, answer["status"]), (200, "success"))
            self.assertIn("Writes wait where they need a copy", answer["message"])
        node = self.gateway.json("GET", "/api/cluster/status")[1]["node2"]
        self.assertEqual((node["status"], node["quorum_status"]), ("inactive", "healthy"))  # two of three are active
        self.assertEqual(self.gateway.ask("POST", "/api/nodes/node3/kill")[0], 200)
        self.assertEqual(self.gateway.json("GET", "/api/cluster/status")[1]["node1"]["quorum_status"], "degraded")
        self.assertEqual(self.gateway.ask("POST", "/api/nodes/node3/start")[0], 200)
        eventually(lambda: self.system.status()["slots"][2]["state"] == "up", "the third takes part again")
        self.assertEqual(http_status(port, "/health"), 503)
        self.assertEqual(self.gateway.ask("GET", "/fs/file")[2], content)
        status, answer = self.gateway.json("POST", "/api/nodes/node2/start")
        self.assertEqual((status, answer["status"]), (200, "success"))
        eventually(lambda: self.system.status()["slots"][1]["writable"], "it takes part again")
        (self.mnt / "file").write_bytes(content[::-1])
        self.assertEqual(self.gateway.ask("GET", "/fs/file")[2], content[::-1])
        self.assertEqual(self.gateway.ask("POST", "/api/nodes/node4/kill")[0], 404)
        self.system.dataserver(1).kill()
        self.assertEqual(self.gateway.ask("POST", "/api/nodes/node2/start")[0], 500)

    def test_a_connection_too_many_is_refused_and_counted(self):
        with contextlib.ExitStack() as opened:
            for _ in range(513):
                last = opened.enter_context(socket.create_connection(("127.0.0.1", self.gateway.port), timeout=60))
            self.assertIn(b" 429 ", last.recv(100))
        eventually(lambda: b'mendfs_gateway_requests_total{code="429"}' in self.gateway.ask("GET", "/metrics")[2],
                   "the refusal is counted")

    def test_state_and_metrics(self):
        # The first mount does not wait long for the dataservers to take writes.
        eventually(lambda: self.gateway.json("GET", "/api/status")[1]["state"] == "ok", "all is well")
        self.assertEqual(len(self.gateway.json("GET", "/api/status")[1]["slots"]), 3)
        text = self.gateway.ask("GET", "/metrics")[2].decode()
        port = self.system.dataserver(1).port
        for line in (f'mendfs_dataserver_up{{node_id="node2",address="127.0.0.1:{port}"}} 1',
                     f'raft_state{{node_id="127.0.0.1:{self.system.metaserver.port}"}} 2'):
            self.assertIn(line, text.splitlines())
        self.assertRegex(text, r'\nmendfs_gateway_requests_total\{code="200"\} [1-9]')
        self.system.metaserver.kill()
        self.assertEqual(self.gateway.json("GET", "/api/status")[1]["state"], "down")
        self.assertIn("mendfs_metaserver_up 0", self.gateway.ask("GET", "/metrics")[2].decode().splitlines())


class Copies(WithGateway):
    """Each file is on three servers. Clients of a coordinator need one of them to store it, others two."""

    def upload(self, address, name):
        body, headers = form(("file", name, name.encode() * 1000))
        return self.gateway.ask("POST", address, body, headers)[0]

    def put_key(self, key):
        return self.gateway.ask("PUT", f"/api/kv/{key}", json.dumps({"value": key}))[0]

    @cluster.original_layout
    def test_each_interface_has_its_own_write_minimum(self):
        one, two = "/files", "/api/files"
        self.assertEqual((self.upload(one, "a"), self.upload(two, "b"), self.put_key("k")), (200, 200, 200))
        for name in ("a", "b", ".keys/k"):
            self.assertEqual(os.getxattr(self.mnt / "files" / name, "user.mendfs.copies"), b"3", name)
        self.system.dataserver(0).kill()
        eventually(lambda: self.upload(two, "c") == 200, "an upload goes on with two servers")
        eventually(lambda: self.put_key("l") == 200, "a key is stored on two servers")
        self.system.dataserver(1).kill()
        eventually(lambda: self.upload(one, "d") == 200, "an upload goes on with one server")
        self.assertEqual((self.upload(two, "e"), self.put_key("m"), self.upload(two, "a")), (503, 503, 503))
        self.system.dataserver(2).kill()
        self.assertEqual((self.upload(one, "f"), self.upload(one, "b")), (503, 503))
        eventually(lambda: self.names("files") == [".keys", "a", "b", "c", "d"], "nothing is left of what was refused")
        eventually(lambda: self.names("files/.keys") == ["k", "l"], "nor of keys")

        self.system.restart_servers()
        for name in "abcd":
            content = name.encode() * 1000
            for address in (one, two):
                eventually(lambda: self.gateway.ask("GET", f"{address}/{digest(name.encode())}")[2] == content,
                           "each interface has the files of both")
        eventually(lambda: self.upload(two, "a") == 200, "uploads go on")

    def settings_of(self, path):
        return [int(os.getxattr(self.mnt / path, f"user.mendfs.{name}")) for name in ("copies", "write_min")]

    def test_an_upload_leaves_the_settings_of_an_existing_folder(self):
        (self.mnt / "files").mkdir()
        self.assertEqual((self.upload("/files", "a"), self.put_key("k")), (200, 200))
        for path in ("files", "files/a", "files/.keys/k"):
            self.assertEqual(self.settings_of(path), [3, 2], path)

    def test_the_keys_keep_their_write_minimum_in_a_new_folder(self):
        settings = self.system.metaserver.rpc.ns.set_redundancy
        self.assertEqual(self.put_key("k"), 200)
        eventually(lambda: settings("/", 0, 0, 0)["following"] == 0, "no migration is left")
        self.assertEqual([self.settings_of(path) for path in ("files", "files/.keys/k")], [[3, 1], [3, 2]])

    def test_a_refused_upload_leaves_nothing_to_wait_for(self):
        self.assertEqual((self.upload("/files", "a"), self.upload("/api/files", "b"), self.put_key("k")), (200, 200, 200))
        self.assertEqual(self.gateway.ask("POST", "/checkpoint")[0], 200)
        self.system.dataserver(0).kill()
        self.system.dataserver(1).kill()

        def saves_checkpoint():
            return self.gateway.json("POST", "/checkpoint")[1]["nodes"]["node3"].startswith("checkpoint saved")
        eventually(saves_checkpoint, "the last node saves a checkpoint")
        self.assertEqual((self.upload("/api/files", "c"), self.put_key("k")), (503, 503))
        self.assertEqual(self.gateway.ask("DELETE", "/api/kv/k")[0], 503)
        self.assertTrue(saves_checkpoint())
        self.assertEqual(self.gateway.json("GET", "/api/kv/k"), (200, {"value": "k"}))
        self.system.dataserver(2).kill()
        status, answer = self.gateway.json("POST", "/checkpoint")
        self.assertEqual((status, answer["error"]), (503, "No node has saved a checkpoint."))

    @cluster.original_layout
    def test_first_uploads_that_come_together(self):
        with futures.ThreadPoolExecutor(8) as pool:
            done = list(pool.map(lambda i: self.upload(("/files", "/api/files")[i % 2], f"file{i}"), range(8)))
        self.assertEqual(done, [200] * 8)
        eventually(lambda: self.names() == ["files"], "the folders of those that came second are gone")
        copies = [os.getxattr(self.mnt / "files" / f"file{i}", "user.mendfs.copies") for i in range(8)]
        self.assertEqual(copies, [b"3"] * 8)


class TextProtocol(WithGateway):
    def start_gateway(self, *options, **more):
        self.ports = [self.system.ports.take() for _ in range(4)]
        # Clients are told the address that they have reached, however it is written here.
        options = ("--listen", "127.1", "--text-ports", ",".join(map(str, self.ports)), *options)
        return super().start_gateway(*options, **more)

    def connect(self, port):
        connection = socket.create_connection(("127.0.0.1", port), timeout=60)
        self.addCleanup(connection.close)

        def ask(request):
            try:
                connection.sendall(request.encode())
                return connection.recv(1024).decode()
            except ConnectionError:  # the other side has gone
                return ""
        return ask

    def test_a_client(self):
        self.assertEqual(self.connect(self.ports[0])("FIND_PRIMARY_SERVER"),
                         f"PRIMARY_SERVER_INFO:127.0.0.1,{self.ports[1]}")
        ask = self.connect(self.ports[1])
        long = "é" * 100_000
        for request, answer in (
                ("READ_FILE:a.txt", "FILE_NOT_FOUND"), ("WRITE_FILE:a.txt:x", "FILE_NOT_FOUND"),
                ("CREATE_FILE:a.txt", "FILE_CREATED"), ("READ_FILE:a.txt", "FILE_CONTENT:"),
                ("WRITE_FILE:a.txt:12:30 o'clock\n", "FILE_WRITTEN"), ("READ_FILE:a.txt", "FILE_CONTENT:12:30 o'clock\n"),
                (f"WRITE_FILE:a.txt:{long}", "FILE_WRITTEN"), ("READ_FILE:a.txt", "FILE_CONTENT:" + "é" * 505),
                ("CREATE_FILE:a.txt", "FILE_CREATED"), ("READ_FILE:a.txt", "FILE_CONTENT:"),
                ("DELETE_FILE:a.txt", "FILE_DELETED"), ("DELETE_FILE:a.txt", "FILE_NOT_FOUND")):
            self.assertEqual(ask(request), answer, request[:40])
        self.assertEqual(ask("CREATE_FILE:b.txt"), "FILE_CREATED")
        self.assertEqual(ask("WRITE_FILE:b.txt:old"), "FILE_WRITTEN")
        self.assertEqual(ask("WRITE_FILE:b.txt:" + "x" * (9 << 20)), "COPY_ERROR")  # longer than it may be
        self.assertEqual(ask("READ_FILE:b.txt"), "FILE_CONTENT:old")
        self.assertEqual(self.connect(self.ports[1])("WRITE_FILE:b.txt"), "INVALID_REQUEST")
        self.assertEqual(ask("READ_FILE:b.txt"), "FILE_CONTENT:old")
        self.assertEqual(ask("GET / HTTP/1.1\r\n\r\n"), "INVALID_REQUEST")
        self.assertEqual(ask("CREATE_FILE:b"), "")

    def test_locks_of_a_mount_count(self):
        ask = self.connect(self.ports[1])
        self.assertEqual(ask("CREATE_FILE:a"), "FILE_CREATED")
        path = self.mnt / "files" / "a"
        eventually(path.exists, "the mount sees the file")
        with open(path, "r+") as file:
            fcntl.flock(file, fcntl.LOCK_SH)
            self.assertEqual(ask("READ_FILE:a"), "FILE_CONTENT:")
            self.assertEqual(ask("WRITE_FILE:a:x"), "FILE_LOCKED_ERROR")
            fcntl.flock(file, fcntl.LOCK_UN)
            fcntl.lockf(file, fcntl.LOCK_EX, 1)
            for request in ("READ_FILE:a", "WRITE_FILE:a:x", "DELETE_FILE:a"):
                self.assertEqual(ask(request), "FILE_LOCKED_ERROR")
        self.assertEqual(ask("WRITE_FILE:a:x"), "FILE_WRITTEN")

    def test_the_primary_dies(self):
        master = self.connect(self.ports[0])
        self.system.dataserver(0).kill()
        self.assertEqual(master("FIND_PRIMARY_SERVER"), f"PRIMARY_SERVER_INFO:127.0.0.1,{self.ports[2]}")
        ask = self.connect(self.ports[2])
        self.assertEqual(ask("CREATE_FILE:a"), "FILE_CREATED")
        self.assertEqual(ask("WRITE_FILE:a:without it"), "FILE_WRITTEN")
        self.assertEqual(ask("READ_FILE:a"), "FILE_CONTENT:without it")
        for other in (1, 2):
            self.system.dataserver(other).kill()
        self.assertEqual(ask("WRITE_FILE:a:" + "x" * 5000), "COPY_ERROR")


if __name__ == "__main__":
    cluster.main()
