"""Commands, methods, routes and metrics still answer with each key of the last release, and with its type.

With MENDFS_RECORD=1 this writes the keys of the programs in MENDFS_BIN down instead (tests/compat/README.md).
"""

import fcntl
import json
import os
import re
import unittest
import urllib.request

import cluster
from cluster import eventually
from gateway import WithGateway
from processes import DEADLINE

RECORD = cluster.SHARED.parent / "compat" / "answers.txt"
# Sizes depend on the machine, so a small integer fits both forms of a large one. These do not fit each other.
ALSO_FITS = {"int": {"long", "digits"}, "long": {"int"}, "digits": {"int"}, "str": {"digits"}}
# These are there only while a job waits, or once work in the background has ended.
COMES_AND_GOES = re.compile(r"\.jobs\[]|job_waiting_seconds\.|\.snapshots\.(bytes|largest)|_snapshot_(frees_)?bytes|"
                            r"\.rescue\.dataservers\[]|\.kept_in|\.events\[]\.path")
# Only clients called these methods, and no client of an earlier release is served.
RETIRED = {("fs.sync", "method")}
FORM = (b'--x\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\ntext\r\n--x--\r\n',
        {"Content-Type": "multipart/form-data; boundary=x"})


def type_of(value):
    """An integer beyond 32 bits is "long" as a number, and "digits" as a string."""
    if re.fullmatch(r"[0-9]+", str(value)) and int(str(value)) >= 1 << 31:
        return "digits" if isinstance(value, str) else "long"
    return type(value).__name__


def keys_of(value, path=""):
    """The pairs of a path, such as .slots[].state, and a type."""
    keys = {(path or ".", type_of(value))}
    if isinstance(value, dict):
        return keys.union(*(keys_of(member, f"{path}.{name}") for name, member in value.items()))
    if isinstance(value, list):
        return keys.union(*(keys_of(element, f"{path}[]") for element in value))
    return keys


def keys_of_metrics(text):
    keys = set(re.findall(r"^# TYPE (\w+) (\w+)$", text, re.M))
    for name, labels in re.findall(r"^(\w+)\{(.*)\} ", text, re.M):
        keys |= {(f"{name}.{label}", "label") for label in re.findall(r'(\w+)="', labels)}
    return keys


def lost_keys(old, new):
    return sorted((path, kind) for path, kind in old
                  if not any((path, fitting) in new for fitting in {kind, *ALSO_FITS.get(kind, ())}))


def write_record(answers):
    def lasting(keys):
        return " ".join(f"{path}:{kind}" for path, kind in sorted(keys) if not COMES_AND_GOES.search(path))
    RECORD.write_text("".join(f"{question}\t{lasting(keys)}\n" for question, keys in sorted(answers.items())))


def read_record():
    lines = (line.split("\t") for line in RECORD.read_text().splitlines())
    return {question: {tuple(key.split(":")) for key in keys.split()} for question, keys in lines}


class Comparison(unittest.TestCase):
    def test_a_key_may_come_but_not_go_or_change_its_type(self):
        old = keys_of({"slots": [{"term": "7", "free": "5000000000", "up": True}]})

        def lost_in(**slot):
            return [path for path, _ in lost_keys(old, keys_of({"slots": [slot]}))]
        self.assertEqual(lost_in(term="8", free=12, up=False, more=1), [])
        self.assertEqual(lost_in(term="8", free=12), [".slots[].up"])
        self.assertEqual(lost_in(term=7, free=5000000000, up=1), [".slots[].free", ".slots[].term", ".slots[].up"])

    def test_a_metric_keeps_its_type_and_its_labels(self):
        old = keys_of_metrics('# TYPE up gauge\nup{slot="1",host="a"} 1\n')
        new = keys_of_metrics('# TYPE up counter\nup{slot="1"} 1\n')
        self.assertEqual(lost_keys(old, new), [("up", "gauge"), ("up.host", "label")])


@cluster.original_layout  # in which the answers of the last release were recorded
class OldAnswers(WithGateway):
    def setUp(self):
        self.system = self.cluster(mount=False)
        self.metrics_port = self.system.ports.take()
        self.mnt = self.system.mount(options=[f"metrics={self.metrics_port}"]).path
        self.system.until_writable()
        self.gateway = self.start_gateway("--lab", "--anonymous")
        self.answers = {}
        self.when = ""

    def note(self, question, answer):
        self.answers[question + self.when] = keys_of(answer)
        return answer

    def command(self, words, *more):
        done = self.mend(*words.split(), *more, "--json")
        self.assertTrue(done.stdout, f"mend {words}: {done.stderr}")
        has_lines = words in ("events", "damaged")
        answer = [json.loads(line) for line in done.stdout.splitlines()] if has_lines else json.loads(done.stdout)
        return self.note(f"mend {words}", answer)

    def method(self, name, *parameters, server=None):
        return self.note(name, getattr((server or self.system.metaserver).rpc, name)(*parameters))

    def route(self, request, *content, file_id=""):
        status, answer = self.gateway.json(*request.replace("ID", file_id).split(), *content)
        self.assertLess(status, 300, f"{request}: {answer}")
        return self.note(request, answer)

    def write(self, path):
        with open(self.mnt / path, "wb") as file:
            file.write(b"x" * 4096)
            file.flush()
            os.fsync(file.fileno())

    def ask_about_blocks(self):
        self.write("file")
        located = self.method("ns.locate", "/file")
        slot, number = located["holders"][located["start"]][0], located["data_number"]
        server = self.system.dataserver(slot)
        self.method("block.put", number, 0, b"x" * 512, server=server)
        self.method("block.corrupt", number, 0, "flip", server=server)
        for name in ("block.repair", "block.verify", "block.get", "block.list"):
            self.method(name, number, 0, server=server)
        self.note("corrupt --list", self.system.corrupt(slot, "/file", "--list"))
        self.note("corrupt", self.system.corrupt(slot, "/file", "--block", 0))
        for words in ("info /file --blocks", "heal /file", "verify /file"):
            self.command(words)
        self.route("GET /api/blocks/file")
        self.route("POST /api/lab/damage", json.dumps({"path": "/file", "block": 0, "copy": 0, "mode": "flip"}))
        self.command("scrub --wait")
        for name in ("node.identity", "node.status", "rebuild.status", "scrub.status", "file.list", "events.list"):
            self.method(name, server=server)
        self.note("node.calls", list(server.rpc.node.calls().values()))
        self.command("events")
        events = self.route("GET /api/events")
        self.note("GET /api/events", {**events, "paths": list(events["paths"].values())})

    def ask_about_folders(self):
        (self.mnt / "docs").mkdir()
        self.command("set /docs --trash 1h --quota 1G")
        for name in ("a", "b", "c", "d", "kept"):
            self.write(f"docs/{name}")
        self.command("clone", self.mnt / "docs/kept", self.mnt / "docs/clone")
        self.note("ns.locate of a clone", self.system.locate("/docs/clone"))
        self.command("snapshot create /docs one")
        self.route("POST /api/snapshots/docs?name=two")
        eventually(lambda: len(os.listdir(self.mnt / "docs" / ".snap")) == 2, "the snapshots are shown")
        for name in "abcd":
            (self.mnt / "docs" / name).unlink()
        self.put("/fs/docs/kept", b"new")
        for path in ("api/du/docs", "api/trash/docs", "api/versions/docs/kept", "api/snapshots/docs", "fs/docs/"):
            self.route(f"GET /{path}")
        for words in ("du /docs", "trash list /docs", "versions /docs/kept", "snapshot list /docs",
                      "snapshot diff /docs one", "trash restore /docs/a", "trash empty /docs/b",
                      "versions /docs/kept --restore 1", "snapshot delete /docs one", "snapshot schedule /docs --daily 1"):
            self.command(words)
        for request in ("POST /api/trash/docs/c", "DELETE /api/trash/docs/d", "POST /api/versions/docs/kept?number=1"):
            self.route(request)
        self.method("ns.stat", "/docs")
        self.method("ns.list", "/docs")
        self.method("ns.set_redundancy", "/docs", 0, 0, 0)

    def ask_about_locks(self):
        with open(self.mnt / "file") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            self.method("locks.list")
            self.command("locks")
            self.route("GET /api/locks")

    def ask_as_clients_of_other_stores(self):
        self.route("POST /files", *FORM)
        file_id = self.route("POST /api/files", *FORM)["file_id"]
        self.route("PUT /api/kv/key", '{"value": "text"}')
        for request in ("GET /api/files", "GET /api/files/ID/metadata", "GET /api/files/ID/chunks", "GET /api/kv/key",
                        "DELETE /api/kv/key", "POST /checkpoint", "POST /recover/node1", "GET /api/cluster/status",
                        "GET /api/raft/status", "POST /api/nodes/node1/start"):
            self.route(request, file_id=file_id)
        self.route("POST /api/nodes", json.dumps({"id": "a", "host": "127.0.0.1", "port": self.system.dataserver(0).port}))
        status = self.route("GET /status")
        self.note("GET /status", {**status, "files": list(status["files"].values())})

    def ask_about_the_load(self):
        def is_complete(load):
            return load["users"] and all(row["state"] == "up" for row in load["dataservers"]) and \
                any(row["state"] == "up" for row in load["mounts"])
        for ask in (lambda: self.method("load.status"), lambda: self.command("top"), lambda: self.route("GET /api/load")):
            eventually(lambda: self.write("busy") or is_complete(ask()), "all have figures")
        eventually(lambda: self.route("GET /api/history")["samples"], "the gateway has taken a sample")
        self.note("system.calls", list(self.system.metaserver.rpc.system.calls().values()))

    def ask_about_the_cluster(self):
        eventually(lambda: "upgrade" in self.command("status"), "all is well")
        for words in ("server list", "meta status", "simulate loss 0", "census --status", "upgrade status",
                      "upgrade finish"):
            self.command(words)
        for words in ("checkpoint export", "checkpoint verify"):
            self.command(words, self.system.directory / "export")
        self.route("POST /api/checkpoints")
        for name in ("status", "metadata", "checkpoints", "me", "time/sync"):
            self.route(f"GET /api/{name}")
        for name in ("ring.status", "ring.health", "meta.members", "meta.status", "census.status", "upgrade.status",
                     "upgrade.finish", "checkpoint.list"):
            self.method(name)
        self.method("ns.loss", [0])
        self.method("checkpoint.gone", "0")
        self.method("checkpoint.read", self.system.metaserver.rpc.checkpoint.export(), 0)

    def ask_each_program(self):
        servers = {"metaserver": self.system.metaserver, "dataserver": self.system.dataserver(0)}
        for name, server in servers.items():
            self.answers[f"methods of a {name}"] = {(method, "method") for method in server.rpc.system.listMethods()}
        ports = {name: server.port for name, server in servers.items()}
        for name, port in {**ports, "gateway": self.gateway.port, "mount": self.metrics_port}.items():
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=DEADLINE) as answer:
                self.answers[f"metrics of a {name}"] = keys_of_metrics(answer.read().decode())

    def ask_about_users(self):
        self.command("user add ann --home /docs --uid 61001")
        self.method("user.list")
        for words in ("user list", "user rotate ann", "user remove ann"):
            self.command(words)

    def ask_while_servers_are_down(self):
        self.when = " without two dataservers"
        for server in self.system.dataservers[1:]:
            server.kill()
        eventually(lambda: self.method("ns.damaged")["files"], "files cannot be read")
        self.method("ring.health")
        for words in ("status", "damaged", "scrub --status"):
            self.command(words)
        self.route("GET /api/status")
        self.when = " without a metaserver"
        self.system.metaserver.kill()
        self.command("status")
        self.command("upgrade status")
        self.route("GET /api/status")

    def test_no_key_is_lost(self):
        self.ask_about_blocks()
        self.ask_about_locks()
        self.ask_about_folders()
        self.ask_as_clients_of_other_stores()
        self.ask_about_the_load()
        self.ask_about_the_cluster()
        self.ask_each_program()
        self.ask_about_users()
        self.ask_while_servers_are_down()
        if os.environ.get("MENDFS_RECORD"):
            write_record(self.answers)
        old = read_record()
        self.assertEqual(sorted(old), sorted(self.answers), "a new question needs a new record")
        lost = [f"{question}: {path} ({kind})" for question in old
                for path, kind in lost_keys(old[question] - RETIRED, self.answers[question])]
        self.assertFalse(lost, "these are missing, or have another type")


if __name__ == "__main__":
    cluster.main()
