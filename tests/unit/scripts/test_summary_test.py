#!/usr/bin/python3
"""The last line of scripts/test, from what the real ctest writes."""

import pathlib
import subprocess
import tempfile
import unittest

SUMMARY = pathlib.Path(__file__).resolve().parents[3] / "scripts" / "test_summary.py"


def summary_of(**commands):
    with tempfile.TemporaryDirectory() as directory:
        pathlib.Path(directory, "CTestTestfile.cmake").write_text("".join(
            f"add_test({name} {command})\nset_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77)\n"
            for name, command in commands.items()))
        results = f"{directory}/results.xml"
        subprocess.run(["ctest", "--test-dir", directory, "--output-junit", results], capture_output=True)
        done = subprocess.run([SUMMARY, results], capture_output=True, text=True)
    return done.returncode, done.stdout.strip()


class Summary(unittest.TestCase):
    def test_skipped_tests_and_cases_are_counted_with_their_reasons(self):
        self.assertEqual(
            summary_of(good="true", whole='sh -c "echo skipped: not root && exit 77"',
                       case='''echo "test_a (Rights.test_a) ... skipped 'not root'"'''),
            (0, "2 passed, 0 failed, 2 skipped (2: not root)"))

    def test_a_failure_is_named(self):
        self.assertEqual(summary_of(good="true", bad="false"), (1, "1 passed, 1 failed (bad), 0 skipped"))

    def test_a_missing_program_and_a_skip_without_a_reason_fail(self):
        self.assertEqual(summary_of(good="true", missing="/nonexistent/program", silent='sh -c "exit 77"'),
                         (1, "1 passed, 2 failed (missing, silent), 0 skipped"))

    def test_no_test_is_no_success(self):
        self.assertEqual(summary_of()[0], 1)
        self.assertEqual(summary_of(whole='sh -c "echo skipped: not root && exit 77"')[0], 1)


if __name__ == "__main__":
    unittest.main()
