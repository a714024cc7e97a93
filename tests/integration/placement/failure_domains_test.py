"""Copies lie on different hosts, and people see and name these hosts."""

import json
import re
import signal
import urllib.request

import cluster
from cluster import eventually
from machines import Machines
from processes import DEADLINE, LONG_DEADLINE

SIZE = 20_000  # has blocks in each column of its ring
PAIRS = [(host, size) for host in ("h1", "h2", "h3") for size in (150, 600)]
SHARED = "Copies of some blocks share a host"


@cluster.original_layout
class FailureDomains(Machines):
    def sharing_metric(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.system.metaserver.port}/metrics", timeout=DEADLINE) as page:
            return int(re.search(r"^mendfs_metaserver_ranges_sharing_a_host (\d+)$", page.read().decode(), re.M)[1])

    def test_a_host_with_two_disks_is_switched_off(self):
        self.start(PAIRS)
        (self.mnt / "three").mkdir()
        self.assertIn("survives the loss of 2 hosts for reading, 1 for writing\n",
                      self.mend("set", "--copies", 3, "--write-min", 2, "/three"))
        files = self.write(45, SIZE)
        self.assertEqual(self.sharing_a_host(files, [host for host, _ in PAIRS]), [])
        self.wait_until_well()
        self.assertRegex(self.mend("simulate", "loss", "h1"), "^45 files with copies 2, write-min 2: 0 lost, ")
        self.assertNotIn(" 0 lost", self.mend("simulate", "loss", "h1", "h2"))

        for server in self.system.dataservers[:2]:
            server.kill()
        eventually(lambda: "Host h1 does not answer" in self.findings(), "the host is missed")
        self.system.mounts[0].unmount()
        self.system.mounts[0].start()
        self.assert_intact(files, SIZE)
        self.assert_intact(self.write(10, SIZE, self.mnt / "three"), SIZE)

    def test_rescue_copies_on_the_disk_of_the_metaserver_are_not_enough(self):
        self.start([("h1", None), ("h1", None), ("h2", 50)])
        eventually(lambda: "backup on 3 disks" in self.run_mend("status").stdout, "all have a copy")
        self.system.dataserver(2).kill()
        eventually(lambda: "only the metaserver's own disk" in self.run_mend("status").stdout, "none counts")

    def test_mend_names_hosts(self):
        self.start(PAIRS)
        self.write(1, SIZE)
        self.wait_until_well()
        self.assertRegex(self.mend("status"), r"\nhost h2: 2 dataservers, \d+ MiB free of 750 MiB, 0 MiB stored\n"
                         r"dataserver 2 .* up\n .* free of 150 MiB.*\n +in /.*\n"
                         r"dataserver 3 .* up\n .* free of 600 MiB.*\n +in /.*\n\nhost h3")
        self.assertEqual([slot["host"] for slot in json.loads(self.mend("server", "list", "--json"))],
                         [host for host, _ in PAIRS])
        self.assertIn(f"\n2 127.0.0.1:{self.system.dataserver(2).port} up (host h2)\n", self.mend("server", "list"))
        self.assertRegex(self.mend("info", "/file0"), r"\ndataserver [45] .* good \(host h3\)\n")
        for name, code in (("h4", 2), ("6", 1)):
            done = self.run_mend("server", "drain", name)
            self.assertEqual(done.returncode, code)
            self.assertIn(f"there is no dataserver, host or rack {name}", done.stderr)

        (self.mnt / "four").mkdir()
        said = self.mend("set", "--copies", 4, "--write-min", 2, "/four")
        self.assertIn("survives the loss of 2 hosts for reading", said)
        self.assertIn("warning: there are only 3 hosts for 4 copies", said)
        self.write(1, SIZE, self.mnt / "four")
        self.wait_until_well()
        self.assertIn("Some folders have more copies than there are hosts", self.findings())

    def test_a_host_with_two_disks_comes_and_goes(self):
        hosts = ["h1", "h2", "h3", "h4", "h4"]
        self.start([(host, 300) for host in hosts[:3]])
        files = self.write(20, SIZE)
        for host in hosts[3:]:
            self.mend("server", "add", self.new_server(host, 300))

        def uses_both():
            files.extend(self.write(1, SIZE))
            return {3, 4} <= {slot for path in files[-5:] for slots in self.slots_of(path) for slot in slots}
        eventually(uses_both, "new files use the new disks")
        self.wait_until_well()
        self.assertEqual(self.sharing_a_host(files, hosts), [])

        # A dataserver that does not answer cannot be given copies, so the host stays until it is told to.
        self.system.dataserver(0).signal(signal.SIGSTOP)
        self.system.dataserver(1).signal(signal.SIGSTOP)
        self.mend("server", "drain", "h4")
        self.assertEqual([slot["slot"] for slot in self.system.status()["slots"] if slot["leaving"]], [3, 4])
        self.assertEqual(self.mend("server", "drain", "h4", "--stop"), "dataserver 3 stays\ndataserver 4 stays\n")
        self.system.dataserver(0).signal(signal.SIGCONT)
        self.system.dataserver(1).signal(signal.SIGCONT)
        self.wait_until_well()

        self.assertIn("dataserver 4 is empty and has left", self.mend("server", "drain", "h4", "--wait"))
        for server in self.system.dataservers[3:]:
            server.kill()
        self.wait_until_well()
        self.assertEqual(self.sharing_a_host(files, hosts), [])
        self.assert_intact(files, SIZE)

    def test_one_host_has_the_promised_layout_and_is_well(self):
        count = 8
        self.start([("lab", 200)] * count)
        for path in self.write(10, SIZE):
            located = self.system.locate("/" + path.name)
            self.assertEqual(located["holders"], [[i, (i + 1) % count] for i in range(count)])
            on_first = {int(block["block"]) for block in self.system.dataserver(0).rpc.block.list(str(located["inode"]))}
            self.assertEqual(on_first, {i for i in range(-(-SIZE // 512)) if (located["start"] + i) % count in (0, count - 1)})
        self.wait_until_well()
        self.assertRegex(self.mend("status"), "^All is well\nAll dataservers are on one host, lab\n")
        self.assertEqual(self.sharing_metric(), 0)

    def test_a_cluster_with_both_copies_on_one_host_mends_itself(self):
        self.start([("lab", None)] * 4)
        files = self.write(20, SIZE)
        hosts = ["h1", "h1", "h2", "h2"]
        self.assertEqual(len(self.sharing_a_host(files, hosts)), len(files))
        for server, host in zip(self.system.dataservers, hosts):
            server.kill()
            server.command[-1] = host
        for server in self.system.dataservers[2:]:  # while the others are away, nothing can move
            server.start()
        eventually(lambda: SHARED in self.findings(), "the verdict warns")
        self.assertGreater(self.sharing_metric(), 0)

        self.system.restart_servers()
        eventually(lambda: not self.sharing_a_host(files, hosts), "the copies move apart", LONG_DEADLINE)
        self.wait_until_well()
        self.assertEqual(self.sharing_metric(), 0)
        for server in self.system.dataservers[:2]:
            server.kill()
        self.system.mounts[0].unmount()
        self.system.mounts[0].start()
        self.assert_intact(files, SIZE)


if __name__ == "__main__":
    cluster.main()
