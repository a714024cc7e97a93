"""PostgreSQL with its database on a mount, while dataservers die and return. Skipped where it is not installed."""

import os
import pathlib
import re
import shutil
import subprocess
import unittest

import cluster
from cluster import Scenario, eventually
from processes import LONG_DEADLINE

PROGRAMS = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"), key=lambda path: int(path.parent.name), default=None)


@unittest.skipIf(PROGRAMS is None, "PostgreSQL is not installed")
class Postgres(Scenario):
    def setUp(self):
        # PostgreSQL refuses to run as root.
        self.account = {"user": "postgres", "group": "postgres", "extra_groups": []} if os.getuid() == 0 else {}
        self.system = self.cluster(options=["allow_other"] if self.account else [])
        self.system.directory.chmod(0o755)
        self.sockets = self.system.directory / "sockets"
        self.data = self.system.mnt / "data"
        for folder in (self.sockets, self.data):
            folder.mkdir(mode=0o700)
            if self.account:
                shutil.chown(folder, "postgres", "postgres")
        self.run_program("initdb", "-D", self.data, "-A", "trust", "--no-locale", "-E", "UTF8", "--no-sync")
        self.start()

    def run_program(self, program, *words):
        done = subprocess.run([PROGRAMS / program, *words], capture_output=True, text=True, timeout=LONG_DEADLINE,
                              cwd=self.sockets.parent, **self.account)
        self.assertEqual(done.returncode, 0, f"{program} {words} failed:\n{done.stdout}\n{done.stderr}\n{self.log()}")
        return done.stdout.strip()

    def start(self):
        with open(self.system.directory / "postgres.log", "a") as log:
            self.postgres = subprocess.Popen([PROGRAMS / "postgres", "-D", self.data, "-k", self.sockets,
                                              "-c", "listen_addresses="], stdout=log, stderr=log, **self.account)
        self.addCleanup(self.postgres.kill)
        eventually(lambda: self.log().endswith("ready to accept connections\n"), "PostgreSQL has started",
                   LONG_DEADLINE)

    def log(self):
        path = self.system.directory / "postgres.log"
        return path.read_text() if path.exists() else ""

    def ask(self, question):
        return self.run_program("psql", "-h", self.sockets, "-XAtc", question, "postgres")

    def bench(self, *words, timeout_ms=0):
        process = subprocess.Popen(
            [PROGRAMS / "pgbench", "-h", self.sockets, "-n", "-c", "4", *words, "postgres"], stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, env={**os.environ, "PGOPTIONS": f"-c statement_timeout={timeout_ms}"},
            **self.account)
        self.addCleanup(process.kill)
        return process

    def assert_balanced(self):
        """What pgbench promises of its transactions, and what PostgreSQL knows of its files."""
        tables = {"accounts": "abalance", "tellers": "tbalance", "branches": "bbalance", "history": "delta"}
        sums = {self.ask(f"select sum({column}) from pgbench_{table}") for table, column in tables.items()}
        self.assertEqual(len(sums), 1, sums)
        self.assertNotEqual(sums, {""})
        self.run_program("pg_amcheck", "-h", self.sockets, "--install-missing", "--heapallindexed", "postgres")
        for word in ("PANIC", "could not read", "could not write", "could not fsync", "invalid page"):
            self.assertNotIn(word, self.log())

    @cluster.original_layout  # in which writes wait for a single dataserver
    def test_transactions_go_on_when_a_dataserver_returns(self):
        self.run_program("pgbench", "-h", self.sockets, "-i", "-q", "postgres")
        for turn, server in enumerate(self.system.dataservers, 1):
            bench = self.bench("-T", "5", timeout_ms=1000)
            server.kill()
            # A commit waits for the server, and others wait for its locks until their time is over.
            eventually(lambda: self.log().count("due to statement timeout") >= turn, "a statement is given up")
            server.start()
            for error in re.findall("ERROR: .*", bench.communicate(timeout=LONG_DEADLINE)[0]):
                self.assertIn("canceling statement due to statement timeout", error)
        self.assertIn("actually processed: 100/100", self.bench("-t", "25").communicate(timeout=LONG_DEADLINE)[0])
        self.assert_balanced()

        with self.subTest("after a crash of PostgreSQL"):
            self.run_program("pg_ctl", "-D", self.data, "stop", "-m", "immediate")
            self.start()
            self.assert_balanced()

    def test_it_starts_from_a_snapshot_that_another_mount_has_taken(self):
        self.run_program("pgbench", "-h", self.sockets, "-i", "-q", "postgres")
        other = self.system.mount().path
        bench = self.bench("-T", "600")
        for turn in (1, 2):
            eventually(lambda: int(self.ask("select count(*) from pgbench_history")) > 20 * turn, "pgbench runs",
                       LONG_DEADLINE)
            subprocess.run([cluster.BIN / "mend", "snapshot", "create", other / "data", str(turn)], check=True,
                           stdout=subprocess.DEVNULL)
        bench.kill()
        bench.communicate()
        self.run_program("pg_ctl", "-D", self.data, "stop", "-m", "immediate")
        for turn in (1, 2):
            eventually((other / "data/.snap" / str(turn)).exists, "the snapshot is shown", LONG_DEADLINE)
            self.data = self.system.directory / f"copy{turn}"
            subprocess.run(["cp", "-a", other / "data/.snap" / str(turn), self.data], check=True)
            (self.data / "postmaster.pid").unlink()
            self.start()
            self.assertGreater(int(self.ask("select count(*) from pgbench_history")), 20 * turn)
            self.assert_balanced()
            self.run_program("pg_ctl", "-D", self.data, "stop", "-m", "immediate")


if __name__ == "__main__":
    cluster.main()
