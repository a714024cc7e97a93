"""A gateway of a cluster, and how tests talk to it."""

import base64
import http.client
import json
import os
import socket
import subprocess

from cluster import BIN, Scenario, eventually
from processes import DEADLINE, Server

# openssl passwd -6 -salt mendfs "open sesame"
HASH = "$6$mendfs$VBPszRFmSLVAYo5JdMc1xVb4ACTLI1pLCeWrbquSk4UIw/8.hMOcL35YgetDDFG5uHJO/vyfeEPdlhsnZB5wi1"


class Gateway(Server):
    """`gateway` on a free port of a cluster."""

    def __init__(self, system, *options, name="gateway", wait=True):
        port = system.ports.take()
        super().__init__(name, [BIN / "gateway", port, system.metaserver.port, *options, "--log-level", "debug"],
                         system.directory / f"{name}.log", system.directory, port, None)
        self.start(wait)

    def ask(self, method, target, body=None, headers=None, port=None):
        """Status, fields (lower-case names) and body of the answer."""
        connection = http.client.HTTPConnection("127.0.0.1", port or self.port, timeout=60)
        try:
            connection.request(method, target, body, headers or {})
            answer = connection.getresponse()
            fields = {name.lower(): value for name, value in answer.getheaders()}
            return answer.status, fields, answer.read()
        finally:
            connection.close()

    def json(self, method, target, body=None, headers=None, port=None):
        status, _, content = self.ask(method, target, body, headers, port)
        return status, json.loads(content)

    def say(self, text):
        """Sends these bytes and returns all that comes until the gateway closes."""
        with socket.create_connection(("127.0.0.1", self.port), timeout=60) as connection:
            connection.sendall(text)
            connection.shutdown(socket.SHUT_WR)
            answer = b""
            while piece := connection.recv(65536):
                answer += piece
        return answer


def encode(name):
    return "".join(f"%{byte:02X}" for byte in name.encode())


def login(user):
    """The fields for what `mend user add --json` has printed, or for None."""
    if user is None:
        return {}
    return {"Authorization": "Basic " + base64.b64encode(f"{user['access_key']}:{user['secret_key']}".encode()).decode()}


class WithGateway(Scenario):
    def setUp(self):
        self.system = self.cluster()
        self.mnt = self.system.mnt
        self.gateway = self.start_gateway()

    def start_gateway(self, *options, name="gateway"):
        gateway = Gateway(self.system, *options, name=name)
        self.addCleanup(gateway.kill)
        return gateway

    def put(self, path, content, **headers):
        status, fields, _ = self.gateway.ask("PUT", path, content, headers)
        self.assertIn(status, (200, 201))
        return fields["etag"]

    def names(self, folder=""):
        return sorted(os.listdir(self.mnt / folder))

    def mend(self, *arguments):
        command = [BIN / "mend", *arguments, "--metaserver", self.system.metaserver.port]
        return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE)

    def snapshot(self, folder, name):
        """Takes one, and waits for it only if it is pending: a dataserver may be slow to sync."""
        done = self.mend("snapshot", "create", folder, name, "--json")
        self.assertEqual(done.returncode, 0, done.stderr)
        if json.loads(done.stdout)["pending"]:
            eventually((self.mnt / folder.lstrip("/") / ".snap" / name).exists, "the snapshot is shown")

    def add_user(self, name, *options):
        """What `mend user add --json` prints."""
        done = self.mend("user", "add", name, *options, "--json")
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)
