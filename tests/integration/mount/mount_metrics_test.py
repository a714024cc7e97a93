"""What a mount's metrics say of dataservers that leave."""

import re
import subprocess
import urllib.request

import cluster
from cluster import BIN, Scenario, eventually
from processes import DEADLINE, LONG_DEADLINE


class MountMetrics(Scenario):
    @cluster.original_layout
    def test_a_drained_dataserver_is_not_missed(self):
        system = self.cluster(dataservers=3, mount=False)
        port = system.ports.take()
        file = system.mount(options=[f"metrics={port}"]).path / "file"

        def servers():
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=DEADLINE) as answer:
                return dict(re.findall(r'^mendfs_mount_server_up{server="dataserver (\d)".* (\d)$',
                                       answer.read().decode(), re.MULTILINE))

        eventually(lambda: servers() == {"0": "1", "1": "1", "2": "1"}, "the metaserver reaches all")
        file.write_bytes(b"x" * 5000)
        subprocess.run([BIN / "mend", "--metaserver", str(system.metaserver.port), "server", "drain", "1", "--wait"],
                       check=True, capture_output=True, timeout=LONG_DEADLINE)
        for server in system.dataservers[1:]:
            server.kill()
        eventually(lambda: servers() == {"0": "1"}, "an idle mount misses nobody")

        def servers_after_a_read():
            file.read_bytes()
            return servers()

        eventually(lambda: servers_after_a_read() == {"0": "1", "2": "0"},
                   "only the dataserver that holds something is missed")


if __name__ == "__main__":
    cluster.main()
