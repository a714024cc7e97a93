#!/usr/bin/python3
"""scripts/mutants, in a small repository whose product is a list of words and whose build is a copy of it."""

import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]

BUILD = """#!/bin/sh
echo "$1 $(sed -n 2p product)" >> "$NOTES/builds"
! grep -q unbuildable product || { echo "error: no such word"; exit 1; }
mkdir -p build/bin && cp product CTestTestfile.cmake build && cp sim unit_grep build/bin
"""
SIM = """#!/bin/sh
[ "$1 $MENDFS_SEEDS $MENDFS_SEEDS_ONCE $MENDFS_SEED" = "[seeds] 1 1 " ] || exit 2
case $(sed -n 2p build/product) in
  lossy) [ "$MENDFS_FIRST_SEED" -lt 3 ] || { echo "bytes are lost"; exit 1; } ;;
  crashing) kill -ABRT $$ ;;
  endless) exec sleep 60 ;;
  slow)
    [ ! -e "$NOTES/hurry" ] || exit 1
    echo $$ > "$NOTES/pid.$$" && mv "$NOTES/pid.$$" "$NOTES/pid" && exec sleep 60 ;;
esac
"""
SCENARIO = """import os, pathlib, sys
sys.exit(sys.argv[1] in (pathlib.Path(os.environ["MENDFS_BIN"]).parent / "product").read_text())
"""
TESTS = """
add_test(unit_words sh -c "! grep -q subtle product")
add_test(sim_words true)
add_test(integration_words sh -c "! grep -q flaky product || ! mkdir $NOTES/failed_once")
add_test(lint grep -q right product)
set_tests_properties(unit_words PROPERTIES LABELS unit)
set_tests_properties(sim_words PROPERTIES LABELS sim)
set_tests_properties(integration_words PROPERTIES LABELS integration)
set_tests_properties(lint PROPERTIES LABELS lint)
"""


class Mutants(unittest.TestCase):
    def setUp(self):
        self.notes = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.root = self.notes / "project"
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
        self.environment.update(NOTES=str(self.notes), MENDFS_SEED="77")
        self.write("scripts/build", BUILD, 0o755)
        self.write("sim", SIM, 0o755)
        self.write("unit_grep", '#!/bin/sh\n! grep -q "$1" build/product\n', 0o755)
        self.write("CTestTestfile.cmake", TESTS)
        self.write(".gitignore", "/build/\n")
        for name in ("mutants", "lint", "lint_tools.py", "lint_coroutines.py", "lint_words.py", "lint_links.py"):
            shutil.copy(ROOT / "scripts" / name, self.root / "scripts")
        self.git("init")
        self.commit("right")

    def write(self, name, text, mode=0o644):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)
        (self.root / name).chmod(mode)

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=Test", "-c", "user.email=test@example.org", *arguments],
                       cwd=self.root, env=self.environment, check=True, capture_output=True)

    def commit(self, word):
        self.write("product", f"first\n{word}\nlast\n")
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message", word)

    def add(self, name, word=None, instead_of="right", test=""):
        self.write(f"tests/mutants/{name}.patch", f"The product is wrong.\n{test}\n--- a/product\n+++ b/product\n"
                   f"@@ -1,3 +1,3 @@\n first\n-{instead_of}\n+{word or name}\n last\n")

    def start(self, *arguments, script="mutants"):
        return subprocess.Popen([self.root / "scripts" / script, *arguments], env=self.environment, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def assert_says(self, code, *texts, arguments=("--seeds", "4"), script="mutants"):
        with self.start(*arguments, script=script) as run:
            output = " ".join(run.communicate()[0].split())
        for text in texts:
            self.assertIn(text, output)
        self.assertEqual(run.returncode, code, output)

    def take_builds(self):
        builds = self.notes / "builds"
        lines = builds.read_text().splitlines() if builds.exists() else []
        builds.unlink(missing_ok=True)
        return lines

    def test_the_seed_or_the_test_that_catches_a_mutant_is_named(self):
        for name in ("crashing", "lossy", "subtle"):
            self.add(name)
        self.assert_says(0, "crashing caught by seed 1", "lossy caught by seed 3", "subtle caught by test unit_words",
                         "3 of 3 caught, 2 by the seeds alone; 0 survived")
        self.assertEqual(self.take_builds(),
                         ["sim right", "sim crashing", "sim lossy", "sim subtle", "all right", "all subtle"])
        self.assertEqual(next(self.root.glob("build/mutants/*/lossy.log")).read_text(), "bytes are lost\n")

    def test_a_named_test_is_tried_before_all_others_and_must_pass_unchanged(self):
        self.add("quiet", test="Test: unit_grep 'quiet'\n")
        self.assert_says(0, "quiet caught by test unit_grep quiet", "0 by the seeds alone")
        self.assertEqual(self.take_builds(), ["sim right", "sim quiet", "unit_grep right", "unit_grep quiet"])
        self.add("quiet", test="Test: unit_grep loud\r\n")
        self.assert_says(1, "passes the test that it names", "quiet SURVIVED")
        self.add("quiet", test="Test: unit_grep first\n")
        self.assert_says(1, "the unchanged source fails test unit_grep first")
        self.add("quiet", test="Test: unit_grep 'quiet\n")
        self.assert_says(1, "a quote without an end")

    def test_a_named_python_test_runs_with_the_programs_of_the_mutant(self):
        self.write("tests/words_test.py", SCENARIO)
        self.commit("right")
        self.environment["MENDFS_BIN"] = str(self.root / "bin")
        self.add("quiet", test="Test: tests/words_test.py quiet\n")
        self.assert_says(0, "quiet caught by test tests/words_test.py quiet", arguments=["--quick"])
        self.assertEqual(self.take_builds(), ["programs right", "programs quiet"])
        self.add("quiet", test="Test: tests/words_test.py loud\n")
        self.assert_says(1, "passes the test that it names", "quiet SURVIVED", arguments=["--quick"])

    def test_a_named_seed_goes_first_and_is_no_catch_by_itself(self):
        for line, finder in (("Seed: 4\r\n", "seed 4"), ("Seed: 1\n", "seed 3"), ("Seed: 5\n", "seed 3")):
            self.add("lossy", test=line)
            self.commit("right")
            self.assert_says(0, f"lossy caught by {finder}")
        self.add("harmless", test="Seed: 3\n")
        self.assert_says(1, "harmless passes 4 seeds", "harmless SURVIVED")
        self.add("harmless", test="Seed: three\n")
        self.assert_says(1, "needs one number")

    def test_a_quick_run_has_seeds_only_for_those_that_name_one(self):
        self.add("lossy", test="Seed: 1\n")
        self.add("crashing", test="Test: unit_grep crashing\n")
        self.assert_says(0, "lossy caught by seed 3", "crashing caught by test unit_grep crashing",
                         "2 of 2 caught, 1 by the seeds alone", arguments=("--seeds", "4", "--quick"))
        self.assertEqual(self.take_builds(), ["sim right", "sim lossy", "unit_grep right", "unit_grep crashing"])

    def test_a_hang_is_a_catch(self):
        self.add("endless")
        self.assert_says(0, "caught by seed 1 (no end within 2 s)", arguments=("--seeds", "1", "--hang", "2"))

    def test_a_survivor_fails_the_run_whatever_lint_or_a_flaky_test_says(self):
        self.add("flaky")
        self.assert_says(1, "flaky SURVIVED", "0 of 1 caught", "1 survived")
        self.assertTrue((self.notes / "failed_once").exists())

    def test_a_patch_that_is_stale_or_does_not_compile_is_no_catch(self):
        self.add("stale", instead_of="former")
        self.add("unbuildable")
        self.assert_says(1, "stale does not apply", "unbuildable does not compile", "0 of 2 caught")

    def test_check_names_a_stale_patch_and_lint_only_warns(self):
        self.add("lossy")
        self.assert_says(0, arguments=["--check"])
        self.write("product", "first\nrewritten\nlast\n")
        self.assert_says(1, "tests/mutants/lossy.patch no longer applies", arguments=["--check"])
        self.assert_says(0, "warning: tests/mutants/lossy.patch no longer applies",
                         arguments=["mutants"], script="lint")
        self.assertEqual(self.take_builds(), [])

    def test_nothing_counts_if_the_unchanged_source_fails(self):
        for word, finder in (("lossy", "seed 3"), ("subtle", "test unit_words"), ("unbuildable", "the build")):
            self.commit(word)
            self.add("harmless", instead_of=word)
            for _ in range(2):
                self.assert_says(1, f"the unchanged source fails {finder}")

    def test_it_goes_on_after_an_interruption(self):
        for name in ("lossy", "slow"):
            self.add(name)
        with self.start("--seeds", "4") as run:
            deadline = time.monotonic() + 120
            while not (self.notes / "pid").exists():
                self.assertIsNone(run.poll())
                self.assertLess(time.monotonic(), deadline)
                time.sleep(0.02)
            self.assertEqual((self.root / "product").read_text(), "first\nright\nlast\n")
            self.assert_says(1, "another run is using")
            run.send_signal(signal.SIGTERM)
            self.assertIn("interrupted", run.communicate()[0])
        self.assertEqual(run.returncode, 130)
        self.assertRaises(ProcessLookupError, os.kill, int((self.notes / "pid").read_text()), 0)
        self.assertEqual(self.take_builds(), ["sim right", "sim lossy", "sim slow"])
        (self.notes / "hurry").touch()
        self.assert_says(0, "lossy caught by seed 3", "slow caught by seed 1", "2 of 2 caught")
        self.assertEqual(self.take_builds(), ["sim slow"])

    def test_results_hold_for_one_commit_one_patch_and_one_count_of_seeds(self):
        self.add("lossy")
        self.assert_says(0, "caught by seed 3")
        self.assert_says(1, "SURVIVED", arguments=("--seeds", "2"))
        self.add("lossy", "crashing")
        self.assert_says(0, "caught by seed 1")
        self.take_builds()
        self.commit("right")
        self.assert_says(0, "caught by seed 1")
        self.assertEqual(self.take_builds(), ["sim right", "sim crashing"])

    def test_only_the_named_ones_are_tried_and_on_the_last_commit(self):
        for name in ("lossy", "harmless"):
            self.add(name)
        self.write("product", "not committed\n")
        self.assert_says(0, "what is not committed is left out", "1 of 1 caught", arguments=("lossy", "--seeds", "4"))
        self.assertEqual((self.root / "product").read_text(), "not committed\n")

    def test_bad_arguments_are_refused(self):
        self.assert_says(1, "there is no patch")
        self.add("lossy")
        self.assert_says(1, "there is no tests/mutants/other.patch", arguments=["other"])
        self.assert_says(1, "at least 1", arguments=("--seeds", "0"))
        self.assert_says(1, "see --help", arguments=["--sedes"])


if __name__ == "__main__":
    unittest.main()
