"""Hosts on this machine: network and mount namespaces of their own, joined by a bridge that lives in one, too.

    network = Network(["m", "d0", "c"])
    network["m"].start("server", ["python3", "-m", "http.server"])     # ends with the network
    network["c"].run(["ping", "-c1", "m"])
    network.cut("m", "c")                # what m sends does not reach c; m still hears c
    network["d0"].unplug()               # nothing in, nothing out
    network.heal()

Nothing of it is seen outside, nothing reaches the outside, and all of it ends with this process. Hosts share the disk,
but each has an /etc/hosts of its own. Needs root, `unshare` and `ip`; cuts need `nft`.
"""

import contextlib
import ctypes
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))

from processes import LET_GO_OF_MOUNTS, Process, die_with_parent  # noqa: E402

CLONE_NEWNET = 0x40000000
SUBNET = "10.77.0"


def why_not():
    """Why there can be no hosts here; nothing if there can."""
    if os.geteuid() != 0:
        return "only root may make network namespaces"
    for tool in ("unshare", "nsenter", "ip", "nft"):
        if shutil.which(tool) is None:
            raise SystemExit(f"{tool} is missing; run scripts/deps")
    tried = subprocess.run(["unshare", "--net", "--mount", "--uts", "ip", "link", "add", "type", "veth"],
                           capture_output=True, text=True)
    return f"namespaces cannot be made here: {tried.stderr.strip()}" if tried.returncode != 0 else None


def run(command):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, f"{command} failed: {done.stderr}{done.stdout}"
    return done.stdout


class Namespaces:
    """Held by a process that does nothing."""

    def __init__(self, name):
        self.name = name
        self._holder = subprocess.Popen(
            ["unshare", "--net", "--mount", "--uts", "--propagation", "private", "sh", "-c",
             LET_GO_OF_MOUNTS + '; hostname "$0" && ip link set lo up && echo ready && exec sleep infinity', name],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent)
        assert self._holder.stdout.readline() == "ready\n", f"no namespaces for {name}"
        self.pid = self._holder.pid
        self.enter = ["nsenter", f"--target={self.pid}", "--net", "--mount", "--uts", "--"]

    def run(self, command):
        return run([*self.enter, *command])

    def close(self):
        self._holder.kill()
        self._holder.wait()
        self._holder.stdout.close()


class Host(Namespaces):
    """Its link is eth0; the other end, on the bridge, is called `port`."""

    def __init__(self, name, number, switch, directory):
        super().__init__(name)
        self._switch = switch
        self.port = f"port{number}"
        self.address = f"{SUBNET}.{number}"
        run(["ip", "link", "add", self.port, "netns", switch.pid, "type", "veth", "peer", "name", "eth0", "netns",
             self.pid])
        switch.run(["ip", "link", "set", self.port, "master", "bridge", "up"])
        self.run(["ip", "link", "set", "eth0", "up"])
        self.run(["ip", "address", "add", f"{self.address}/24", "dev", "eth0"])
        self.run(["nft", "add table inet cuts; add chain inet cuts input { type filter hook input priority 0; }"])
        self.names = directory / f"hosts-{name}"
        self.names.touch()
        nobody = directory / "resolv.conf"
        nobody.touch()
        self.run(["mount", "--bind", self.names, "/etc/hosts"])
        self.run(["mount", "--bind", nobody, "/etc/resolv.conf"])
        self._processes = []

    def know(self, names):
        """Writes /etc/hosts: lines of an address and its names."""
        self.names.write_text("127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for address, name in names))

    def start(self, name, command, log, directory):
        """A Process that runs here."""
        process = Process(name, [*self.enter, *command], log, directory)
        self._processes.append(process)
        process.start()
        return process

    def readdress(self, number):
        """Gets another address, as from a DHCP server that has forgotten it."""
        self.run(["ip", "address", "del", f"{self.address}/24", "dev", "eth0"])
        self.address = f"{SUBNET}.{number}"
        self.run(["ip", "address", "add", f"{self.address}/24", "dev", "eth0"])

    def unplug(self):
        self._switch.run(["ip", "link", "set", self.port, "down"])

    def plug_in(self):
        self._switch.run(["ip", "link", "set", self.port, "up"])

    def refuse(self, address):
        """Hears nothing more from there."""
        self.run(["nft", f"add rule inet cuts input ip saddr {address} drop"])

    def hear_all(self):
        self.run(["nft", "flush chain inet cuts input"])

    @contextlib.contextmanager
    def inside(self):
        """Sockets that this thread makes meanwhile are on this host."""
        with open("/proc/thread-self/ns/net") as home, open(f"/proc/{self.pid}/ns/net") as there:
            set_network(there)
            try:
                yield
            finally:
                set_network(home)

    def path(self, path):
        """Where this process sees a path of the host, also one in a mount there."""
        return pathlib.Path(f"/proc/{self.pid}/root{path}")

    def close(self):
        for process in self._processes:
            process.kill()
        super().close()


def set_network(namespace):
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.setns(namespace.fileno(), CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "setns")


class Network:
    def __init__(self, names):
        self._directory = pathlib.Path(tempfile.mkdtemp(prefix="mendfs-hosts-"))
        self.hosts = {}
        self.switch = Namespaces("switch")
        try:
            self.switch.run(["ip", "link", "add", "bridge", "type", "bridge", "forward_delay", "0"])
            self.switch.run(["ip", "link", "set", "bridge", "up"])
            for number, name in enumerate(names, 1):
                self.hosts[name] = Host(name, number, self.switch, self._directory)
        except BaseException:
            self.close()
            raise
        self.introduce()

    def __getitem__(self, name):
        return self.hosts[name]

    def introduce(self):
        """Every host knows the names of all."""
        for host in self.hosts.values():
            host.know([(other.address, name) for name, other in self.hosts.items()])

    def cut(self, sender, receiver):
        """In this direction only."""
        self[receiver].refuse(self[sender].address)

    def cut_both(self, one, other):
        self.cut(one, other)
        self.cut(other, one)

    def heal(self):
        for host in self.hosts.values():
            host.hear_all()
            host.plug_in()

    def close(self):
        for host in self.hosts.values():
            host.close()
        self.switch.close()
        shutil.rmtree(self._directory, ignore_errors=True)
