"""The alert rules fit the programs and the runbook. promtool cannot see that."""

import re
import subprocess
import urllib.request

import cluster
from cluster import eventually
from gateway import WithGateway
from processes import DEADLINE

ROOT = cluster.SHARED.parent.parent
RULES = (ROOT / "packaging/monitoring/alerts.yml").read_text()


def unknown_metrics(rules, ports):
    unknown = set(re.findall(r"\bmendfs_\w+", rules))
    for port in ports:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=DEADLINE) as answer:
            unknown -= set(re.findall(r"^(?:# TYPE )?(\w+)", answer.read().decode(), re.M))
    return unknown


class Alerts(WithGateway):
    def setUp(self):
        """Only one of the tests needs servers."""

    def test_some_program_has_each_metric(self):
        self.system = self.cluster(mount=False)
        mount_port = self.system.ports.take()
        self.system.mount(options=[f"metrics={mount_port}"])
        self.system.until_writable()
        with open(ROOT / "tests/compat/level-18-monday.stream", "rb") as stream:
            subprocess.run([cluster.BIN / "mend", "receive", self.system.mnt / "lab"], stdin=stream, check=True)
        ports = [self.system.metaserver.port, self.system.dataserver(0).port, self.start_gateway().port, mount_port]
        eventually(lambda: not unknown_metrics("mendfs_gateway_clock_offset_seconds", ports), "clocks are compared")
        self.assertEqual(unknown_metrics(RULES + "expr: mendfs_typo > 0", ports), {"mendfs_typo"})

    def test_the_runbook_has_a_row_for_each_alert(self):
        rows = re.findall(r"^\| `(Mendfs\w+)` \|", (ROOT / "docs/operating/runbook.md").read_text(), re.M)
        self.assertIn("MendfsNotWell", rows)
        self.assertEqual(sorted(re.findall(r"- alert: (\w+)", RULES)), sorted(rows))


if __name__ == "__main__":
    cluster.main()
