"""For tests that run other people's programs, or listen beyond 127.0.0.1: a network that has only loopback."""

import os
import sys

import cluster
from processes import LET_GO_OF_MOUNTS

# For documentation, so no machine has it. Whoever calls it here comes from it, as if from another machine.
FAR_ADDRESS = "192.0.2.1"


def main():
    """As cluster.main(), in such a network."""
    if os.environ.get("MENDFS_OWN_NETWORK") != os.readlink("/proc/self/ns/net"):
        as_root = [] if os.geteuid() == 0 else ["--user", "--map-root-user"]
        script = (f'{LET_GO_OF_MOUNTS}; ip link set lo up && ip address add {FAR_ADDRESS}/32 dev lo && '
                  'MENDFS_OWN_NETWORK=$(readlink /proc/self/ns/net) exec "$@"')
        os.environ["PATH"] += ":/usr/sbin"
        unshare = ["unshare", *as_root, "--net", "--mount", "--propagation", "slave"]
        if os.spawnvp(os.P_WAIT, "unshare", [*unshare, "true"]) != 0:
            print("skipped: this user may make no network namespace")
            sys.exit(cluster.SKIPPED)
        os.execvp("unshare", [*unshare, "sh", "-c", script, "sh", sys.executable, *sys.argv])
    cluster.main()
