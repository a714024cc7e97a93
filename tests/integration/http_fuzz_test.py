"""Real servers get thousands of requests that are nearly right, for every route and method. None may end them, hold
their loop or meet an exception. A longer run:

    MENDFS_SEED=7 MENDFS_REQUESTS=100000 python3 tests/integration/http_fuzz_test.py

A request can tell a server to call any address. So all of this runs in a network of its own, which leads nowhere.
"""

import collections
import contextlib
import fcntl
import os
import re
import socket
import subprocess
import sys
import threading
import xmlrpc.client

import cluster
from cluster import Scenario, eventually
from mutator import Mutator, call, post
from processes import DEADLINE, LET_GO_OF_MOUNTS

SEED = int(os.environ.get("MENDFS_SEED", 1))
REQUESTS = int(os.environ.get("MENDFS_REQUESTS", 2000))
ROUTES = [b"/health", b"/ready", b"/metrics", b"/metrics?x=%", b"/RPC2", b"/frames", b"*", b"http://x"]
UNDO = {"node.stop": "node.start", "surfstore.crash": "surfstore.restore"}
ANSWER_WAIT = 0.2  # seconds; some calls wait for an event, and the next request does not wait with them


class Recorder:
    """Stands where the others call a server, and keeps what they send: packed calls are made of real ones."""

    def __init__(self, server, inner_port):
        self.sent = []
        self._listener = socket.create_server(("127.0.0.1", server.port))
        server.command += ["--listen", str(inner_port)]
        server.port = self._inner_port = inner_port
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            near = self._listener.accept()[0]
            self.sent.append(bytearray())
            threading.Thread(target=self._serve, args=(near, self.sent[-1]), daemon=True).start()

    def _serve(self, near, kept):
        with near, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self._inner_port)) as far:
            threading.Thread(target=self._pump, args=(far, near, bytearray()), daemon=True).start()
            self._pump(near, far, kept)

    @staticmethod
    def _pump(source, sink, kept):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                kept += data
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def packed_calls(self):
        calls = collections.defaultdict(list)
        for body in re.findall(rb"<methodCall>.*?</methodCall>", b"".join(map(bytes, self.sent)), re.S):
            parameters, method = xmlrpc.client.loads(body, use_builtin_types=True)
            calls[method] += [packed for packed in parameters if isinstance(packed, bytes)]
        return calls


def exchange(server, pieces, wait):
    """What it has answered when it ends the connection, or when the wait is over."""
    answer = b""
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", server.port), timeout=wait) as raw:
        raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for piece in pieces:
            raw.sendall(piece)
        raw.shutdown(socket.SHUT_WR)
        while data := raw.recv(65536):
            answer += data
    return answer


def work_in(folder):
    (folder / "dir").mkdir()
    (folder / "dir" / "file").write_bytes(b"x" * 3000)
    with open(folder / "old", "ab") as file:
        file.write(b"y" * 3000)
        fcntl.lockf(file, fcntl.LOCK_EX)
        os.fsync(file.fileno())
    os.truncate(folder / "old", 1000)
    os.setxattr(folder / "old", "user.a", b"b")
    os.removexattr(folder / "old", os.listxattr(folder / "old")[0])
    os.rename(folder / "old", folder / "new")
    os.link(folder / "new", folder / "hard")
    os.symlink("new", folder / "soft")
    os.unlink(folder / "hard")
    os.statvfs(folder)
    os.listdir(folder)


class Fuzz(Scenario):
    SECONDS_MAX = 800 + REQUESTS // 10

    def test_no_request_ends_a_server(self):
        self.assertEqual(os.environ.get("MENDFS_OWN_NETWORK"), os.readlink("/proc/self/ns/net"))
        self.system = system = self.cluster(dataservers=2, start=False)
        mount_command = system.mount_command(system.directory / "mnt0")
        system.mount_command = lambda *_: mount_command
        known = ["/", "/dir", "/dir/file", "/new", "/soft", "0", "1", *(str(server.port) for server in system.servers)]
        targets = [system.metaserver, system.dataserver(0)]
        recorders = [Recorder(server, system.ports.take()) for server in targets]
        system.restart_servers()
        mount = system.mount()
        work_in(mount.path)
        known += [str(os.stat(mount.path / name).st_ino) for name in ("new", "dir/file")] * 3
        eventually(lambda: recorders[1].packed_calls(), "a metaserver has called")
        mount.clear()

        self.mutator = Mutator(SEED, known)
        self.last = collections.deque(maxlen=3)
        seeds = []
        for server, recorder in zip(targets, recorders):
            recorded = recorder.packed_calls()
            seeds += [(server, None, route) for route in ROUTES]
            for method in server.rpc.system.listMethods():
                signatures = server.rpc.system.methodSignature(method)
                is_packed = signatures == [["base64", "base64"]]
                seeds.append((server, method, recorded[method] if is_packed else signatures))
        self.assertGreater(sum(bool(method and seed and isinstance(seed[0], bytes)) for _, method, seed in seeds), 12)

        answers = collections.Counter()
        for number in range(REQUESTS):
            server, method, seed = seeds[number % len(seeds)]
            answer = self.send(server, self.request(method, seed))
            answers["carried out" if b"<params>" in answer else answer[9:12].decode(errors="replace") or "none"] += 1
            if method in UNDO:
                self.send(server, post(call(UNDO[method], [])))
        print(dict(answers), file=sys.stderr)
        # The requests reach the methods, and are not all turned away at the door.
        self.assertGreater(answers["carried out"], REQUESTS // 10)

    def request(self, method, seed):
        mutator = self.mutator
        pick = mutator.random.choice
        if method is None:
            return mutator.http(b"%b %b HTTP/1.1\r\nHost: x\r\n\r\n" % (pick([b"GET", b"HEAD", b"POST"]), seed))
        # Nobody has made this packed call: zeros of the right length are one.
        form = pick(seed) if seed else bytes(4 * mutator.random.randrange(32) + pick([0, 0, 0, 1]))
        parameters = [mutator.packed(form)] if isinstance(form, bytes) else [mutator.value(kind) for kind in form[1:]]
        body = call(method, parameters)
        return pick([post(body)] * 5 + [post(mutator.xml(body)), mutator.http(post(body))])

    def send(self, server, request):
        self.last.append(request[:1500])
        story = f"seed {SEED}; the last requests: {list(self.last)}"
        answer = exchange(server, self.mutator.pieces(request), ANSWER_WAIT)
        self.assertNotIn(b"met a bug", answer, story)

        def goes_on():
            for each in self.system.servers:
                self.assertTrue(each.alive(), f"{each.name} has ended; {story}")
            return exchange(server, [b"GET /health HTTP/1.0\r\n\r\n"], DEADLINE).startswith(b"HTTP/1.1 ")
        eventually(goes_on, f"{server.name} answers; {story}")
        return answer


def enter_own_network():
    if os.environ.get("MENDFS_OWN_NETWORK") == os.readlink("/proc/self/ns/net"):
        return
    as_root = [] if os.geteuid() == 0 else ["--user", "--map-root-user"]
    unshare = ["unshare", *as_root, "--net", "--mount", "--propagation", "slave"]
    if subprocess.run([*unshare, "true"]).returncode != 0:
        print("skipped: namespaces cannot be made here")
        sys.exit(cluster.SKIPPED)
    script = '; ip link set lo up && MENDFS_OWN_NETWORK=$(readlink /proc/self/ns/net) exec "$@"'
    os.execvp("unshare", [*unshare, "sh", "-c", LET_GO_OF_MOUNTS + script, "sh", sys.executable, *sys.argv])


if __name__ == "__main__":
    enter_own_network()
    cluster.main()
