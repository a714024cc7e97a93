"""scripts/bench --system measures a real filesystem, and gives no figure for one that returns wrong results."""

import contextlib
import json
import os
import pathlib
import sqlite3
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import cluster

ROOT = pathlib.Path(__file__).resolve().parents[3]
PROGRAMS = os.environ.get("MENDFS_BIN", str(ROOT / "build" / "bin"))
sys.path.append(str(ROOT / "bench"))

import compare  # noqa: E402
import workloads  # noqa: E402


def zero(path):
    path.write_bytes(bytes(path.stat().st_size))


def empty(path):
    os.truncate(path, 0)


def delete_a_row(path):
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as database:
        database.execute("delete from t where x = 7")


class Bench(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_bench(self, *words):
        return subprocess.run([sys.executable, ROOT / "bench" / "compare.py", "--programs", PROGRAMS, "--mib", "1",
                               "--files", "8", "--rounds", "1", *words], capture_output=True, text=True)

    def medians(self, *words):
        done = self.run_bench("--json", self.scratch / "json", *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads((self.scratch / "json").read_text())["medians"]

    def test_mendfs_and_a_folder_get_the_same_rows(self):
        medians = self.medians("--only", "large,random,small,names,tar,sqlite", self.scratch)
        self.assertEqual(list(medians["mendfs"]), list(medians[str(self.scratch)]))
        for row in ("write, MiB/s", "read, MiB/s", "create + write 4 KiB + close, files/s", "stat, files/s",
                    "read 4 KiB files, files/s", "4 KiB write + fsync, ops/s", "unlink, files/s"):
            self.assertGreater(medians["mendfs"][row], 0)

    @unittest.skipUnless(os.geteuid() == 0 and os.path.exists("/dev/net/tun"), "a slow link needs root and /dev/net/tun")
    def test_each_change_crosses_the_link_twice(self):
        medians = self.medians("--only", "names", "--delay", "10000", "--metaservers", "3")
        self.assertLess(medians["mendfs"]["mkdir, files/s"], 50)

    def test_a_failure_leaves_no_figures(self):
        done = self.run_bench("--only", "names", self.scratch / "absent")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("No such file or directory", done.stderr)

    def test_a_ratio_above_1_is_better_for_rates_and_for_times(self):
        ours, theirs = [{"a, MiB/s": 8, "b, seconds": 1}], [{"a, MiB/s": 2, "b, seconds": 4}]
        self.assertEqual([compare.ratio(row, ours, theirs) for row in ours[0]], [4, 4])

    @mock.patch.object(workloads, "CACHES_EXPIRE_S", 0)
    def test_damage_between_two_steps_is_reported(self):
        for workload, after, damage, complaint in (
                ("large", "write", zero, "page 0 has wrong bytes"),
                ("large", "write", empty, "a read was short"),
                ("random", "random 4 KiB read", zero, "has wrong bytes"),
                ("random", "4 KiB write + fsync", zero, "page 0 has wrong bytes"),
                ("small", "create", empty, "has a wrong size"),
                ("small", "create", zero, "page 0 has wrong bytes"),
                ("small", "read", os.unlink, "ls lists 7 of 8 files"),
                ("names", "create", os.unlink, "No such file or directory"),
                ("tar", "tar x", zero, "grep finds 7 of 8 files"),
                ("git", "git clone", empty, "git sees changes"),
                ("sqlite", "SQLite commit", delete_a_row, "SQLite has lost rows")):
            with self.subTest(workload=workload, after=after, complaint=complaint):
                folder = pathlib.Path(tempfile.mkdtemp(dir=self.scratch))
                steps = workloads.WORKLOADS[workload](workloads.Trial(folder, self.scratch, PROGRAMS, mib=1, files=8))
                next(row for row, _ in steps if row.startswith(after))
                damage(max(path for path in folder.rglob("*") if path.is_file()))
                with self.assertRaisesRegex(RuntimeError, complaint):
                    list(steps)


if __name__ == "__main__":
    cluster.main()
