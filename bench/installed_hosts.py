#!/usr/bin/python3
"""Usage: bench/installed_hosts.py [OPTION...] PROGRAMS...

Compares builds of mendfs on the cluster that `mend init` and `mend join` set up. Each build gets three hosts with two
disks each, and a workstation. All four are network namespaces of this machine, so the program needs root. The workloads
run on the workstation's mount and on a mount of the first host. The builds take turns, and the brackets say how many
times as fast the first build is.

  PROGRAMS      a folder with the programs of a build, such as build/bin
  --delay US    microseconds that a packet takes on the link of each host, in each direction (default: 0, a veth pair)
  --hard-disks  gives the dataservers the modelled hard disks of bench/disks.py; the metaservers keep this machine's disk
  --cold        drops all caches of this machine before each cold step, and not only the mount's pages
  --only A,B    the workloads, as for scripts/bench
  --mib N       size of the large file (default: 256)
  --files N     number of small files (default: 500)
  --rounds N    how often everything is measured (default: 5)
"""

import argparse
import contextlib
import importlib
import json
import os
import pathlib
import statistics
import sys
import tempfile
from typing import Any

import network
from compare import Rounds, print_table
from model_disk import new_disk
from system import Rows, output_of, require, when_ready
from workloads import WORKLOADS, Trial

ROOT = pathlib.Path(__file__).resolve().parents[1]
MOUNT = "/media/mnt"
SERVERS = ("h1", "h2", "h3")
MOUNTS = {"workstation": "w", "server": "h1"}


def slow_down(hosts: Any, programs: str, delay_us: int, stack: contextlib.ExitStack) -> None:
    """Replaces each host's link by one with a delay. Such links carry no Ethernet, so the switch becomes a router."""
    hosts.switch.run(["sysctl", "--quiet", "net.ipv4.ip_forward=1"])
    for name, host in hosts.hosts.items():
        wire = (f"{programs}/bench_wire", f"to-{name}", "wire", str(delay_us))
        stack.enter_context(network.running(*hosts.switch.enter, *wire))
        for command in (f"link set wire netns {host.pid}", f"link set to-{name} mtu 9000 up",
                        f"route add {host.address} dev to-{name}"):
            network.ip(command, hosts.switch.enter)
        for command in ("address flush dev eth0", "link set wire mtu 9000 up", f"address add {host.address}/24 dev wire"):
            network.ip(command, host.enter)


def storage(programs: str, is_hard_disk: bool, scratch: str, stack: contextlib.ExitStack) -> pathlib.Path:
    """The hosts of the tests keep their files in memory, where a sync would cost nothing. This folder is on a disk."""
    folder = pathlib.Path(tempfile.mkdtemp(dir=scratch))
    if not is_hard_disk:
        return folder
    disk = stack.enter_context(new_disk(programs, folder / "disk"))
    disk.registers.takes_time = 1
    return disk.store


def install(programs: str, options: argparse.Namespace, scratch: str, stack: contextlib.ExitStack) -> dict[str, Any]:
    """Returns the machines of a new cluster by their names. The cluster ends with `stack`."""
    installed = importlib.import_module("installed")
    # A host sees only the mounts that exist before it does.
    folders = {name: {place: storage(programs, options.hard_disks and place in installed.DISKS, scratch, stack)
                      for place in (*installed.DISKS.split(), "/var/lib/mendfs")} for name in SERVERS}
    hosts = stack.enter_context(contextlib.closing(importlib.import_module("hosts").Network([*SERVERS, "w"])))
    if options.delay:
        slow_down(hosts, programs, options.delay, stack)
    machines = {}
    for name, host in hosts.hosts.items():
        machines[name] = machine = installed.Installed(host)
        stack.callback(machine.end)
        machine.install(programs)
        machine.switch_on()
        for place, folder in folders.get(name, {}).items():
            machine.type(f"mkdir -p {place} && mount --bind {folder} {place}")
    token = installed.token_in(machines["h1"].set_up(f"mend init {installed.DISKS}"))
    for name in SERVERS[1:]:
        machines[name].set_up(f"mend join {token} {installed.DISKS}")
    machines["w"].type(f"mend join {token}")
    when_ready(lambda: require(machines["h1"].attempt("mend status").returncode == 0, "the cluster is not well"), 120, 1)
    for name in MOUNTS.values():
        machines[name].type(f"mount -t mendfs h1:/ {MOUNT}")
        stack.callback(machines[name].type, f"umount {MOUNT}")
    return machines


def work(options: argparse.Namespace) -> Rows:
    """Runs on a host that has a mount."""
    rows: Rows = {}
    for workload in options.only.split(","):
        with tempfile.TemporaryDirectory(dir=MOUNT) as folder:
            rows.update(WORKLOADS[workload](Trial(pathlib.Path(folder), pathlib.Path(options.work_with), "/media/bin",
                                                  options.mib, options.files, options.cold)))
    return rows


def measure(options: argparse.Namespace, scratch: str, clusters: dict[str, dict[str, Any]]) -> None:
    for place, name in MOUNTS.items():
        rounds: Rounds = {build: [] for build in clusters}
        order = list(clusters)
        for _ in range(options.rounds):
            for build in order:
                command = [*clusters[build][name].host.enter, sys.executable, os.path.abspath(__file__), *sys.argv[1:]]
                rounds[build].append(json.loads(output_of(*command, "--work-with", scratch)))
            order.append(order.pop(0))
        print(f"The mount is on a {place}.")
        print_table(rounds, {build: {row: statistics.median(one[row] for one in figures) for row in figures[0]}
                             for build, figures in rounds.items()})


def main() -> None:
    parser = argparse.ArgumentParser(usage=(__doc__ or "").strip().removeprefix("Usage: "))
    parser.add_argument("programs", nargs="+", type=lambda path: os.path.abspath(path))
    parser.add_argument("--delay", type=int, default=0)
    parser.add_argument("--hard-disks", action="store_true")
    parser.add_argument("--cold", action="store_true")
    parser.add_argument("--only", default="large,random,small,sqlite")
    parser.add_argument("--mib", type=int, default=256)
    parser.add_argument("--files", type=int, default=500)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--work-with", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.work_with:
        print(json.dumps(work(options)))
        return
    if not set(options.only.split(",")) <= set(WORKLOADS):
        parser.error(f"--only takes some of {','.join(WORKLOADS)}")
    os.environ["MENDFS_BIN"] = options.programs[0]
    # The hosts see the programs in another folder, from where they would not find their private C++ library.
    os.environ["LD_LIBRARY_PATH"] = os.path.normpath(f"{options.programs[0]}/../lib/mendfs")
    sys.path.insert(0, str(ROOT / "tests" / "hosts"))
    if reason := importlib.import_module("hosts").why_not():
        parser.error(reason)
    with tempfile.TemporaryDirectory(prefix="mendfs-bench-") as scratch, contextlib.ExitStack() as stack:
        measure(options, scratch, {build: install(build, options, scratch, stack) for build in options.programs})


if __name__ == "__main__":
    main()
