#!/usr/bin/python3
"""The verdicts of scripts/sim, with a simulation that prints what the test says."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]


class Sim(unittest.TestCase):
    def run_seeds(self, count, program, *more):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in (("scripts/deps", ""), ("scripts/build", ""), ("build/bin/sim", program)):
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(f"#!/bin/sh\n{text}\n")
            (self.root / name).chmod(0o755)
        for name in ("sim", "lib.sh"):
            shutil.copy(ROOT / "scripts" / name, self.root / "scripts")
        done = subprocess.run([self.root / "scripts" / "sim", "--seeds", str(count), *more], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True)
        self.output = done.stdout
        return done.returncode

    def test_pairs_are_added_up(self):
        self.assertEqual(self.run_seeds(50, "echo 3 met: a + a; echo 1 met: a + b; echo 2 met: b + b"), 0)
        self.assertEqual((self.root / "build" / "pairs.tsv").read_text(), "\ta\tb\na\t6\t2\nb\t2\t4\n")

    def test_a_pair_that_never_meets_is_named_and_fails_a_long_run(self):
        for count, code in ((50, 0), (5000, 1)):
            self.assertEqual(self.run_seeds(count, "echo 3 met: a + a; echo 0 met: a + b; echo 2 met: b + b"), code)
            self.assertIn("never met: a and b", self.output)

    def test_no_seeds_do_not_pass(self):
        for count in (0, 2**64, "1 2", ""):
            self.assertEqual(self.run_seeds(count, "true"), 1)
            self.assertIn("see --help", self.output)

    def test_fresh_seeds_cannot_be_chosen(self):
        self.assertEqual(self.run_seeds(1, "true", "--fresh", "1"), 1)
        self.assertIn("--fresh chooses its seeds itself", self.output)

    def test_an_ingredient_that_never_happens_fails_a_long_run(self):
        self.assertEqual(self.run_seeds(5000, "echo 3 met: a + a; echo 0 met: a + b; echo 0 met: b + b"), 1)
        self.assertIn("never met: b and any other", self.output)

    def test_one_red_batch_fails_the_run(self):
        self.assertEqual(self.run_seeds(75, '[ "$MENDFS_FIRST_SEED" != 26 ] || { echo bytes are lost; exit 1; }'), 1)
        self.assertIn("in the seeds from 26 on:\nbytes are lost", self.output)

    def test_an_excuse_is_bounded_over_all_batches(self):
        for count, code in ((25, 0), (100, 1)):
            self.assertEqual(self.run_seeds(count, "echo 4 excused: ENOSPC; echo 5 percent: ENOSPC"), code)
        self.assertIn("too many seeds need the excuse: ENOSPC", self.output)


if __name__ == "__main__":
    unittest.main()
