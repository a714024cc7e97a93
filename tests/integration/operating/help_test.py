"""The --help of all programs and commands, and the command reference and manual pages that are made from it."""

import pathlib
import re
import runpy
import shlex
import subprocess
import tempfile
import unittest

from cluster import BIN
from processes import DEADLINE

SCRIPT = pathlib.Path(__file__).resolve().parents[3] / "scripts/reference"
reference = runpy.run_path(str(SCRIPT))
# The parser reports an unknown option last, after it has checked all else, and before the command runs.
UNKNOWN = "--only-parse"


def complaint_about(line):
    """Returns what is wrong with the command line, or "". The command never runs."""
    program, *words = shlex.split(re.split(" [<>|] ", line)[0])
    if "--config" in words:
        at = words.index("--config") + 1
        words[at] = str(SCRIPT.parents[1] / "packaging/conf" / pathlib.Path(words[at]).name)
    done = subprocess.run([BIN / program, *words, UNKNOWN], capture_output=True, text=True, timeout=DEADLINE, cwd="/")
    is_only_fault = re.fullmatch(rf"{program}: [^:]*was not expected: {UNKNOWN} \(see .*\)\n", done.stderr)
    return "" if is_only_fault else f"exit code {done.returncode}: {done.stderr}"


class Help(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.helps = reference["all_helps"](BIN)

    def test_the_commands_of_mend_stand_under_headings(self):
        headings = self.helps[0].commands
        self.assertNotIn("Commands", headings, "name a heading for it in mend/base/overview.cpp")
        self.assertGreaterEqual(sum(map(len, headings.values())), 33)
        self.assertIn("mend snapshot create", [one.name for one in self.helps])

    def test_each_command_has_a_summary_and_examples_that_parse(self):
        complaints = {}
        for one in self.helps:
            with self.subTest(one.name):
                self.assertRegex(one.summary, r"^[A-Z]\w+,? .{5,}")
                self.assertIn("Examples", one.sections, "add one to mend/base/overview.cpp")
                for line in map(str.strip, one.sections["Examples"].splitlines()):
                    self.assertEqual(line.split()[:len(one.words)], one.words)
                    if line not in complaints:
                        complaints[line] = complaint_about(line)
                    self.assertEqual(complaints[line], "", line)

    def test_an_example_that_does_not_parse_is_noticed(self):
        for line in ("mend status --wrong", "mend du", "mend du /a /b", "mend set --trash soon /a", "gateway 5000"):
            self.assertNotEqual(complaint_about(line), "", line)

    def test_no_notation_of_the_parser_is_shown(self):
        for one in self.helps:
            self.assertNotRegex(one.text, r"\b(U?INT|TEXT|REQUIRED|SUBCOMMAND|Needs:|Excludes:)| in \[|[{}]", one.name)

    def test_an_option_that_excludes_many_says_so_once(self):
        text = " ".join(next(one.text for one in self.helps if one.name == "mend set").split())
        self.assertNotIn("Not with --list", text)
        self.assertIn("Not with --audit, --block-size, --copies", text)

    def test_values_as_people_type_them(self):
        for line in ("mend set --trash 30 days --quota 500 MB --quota-files 100k --block-size 4KB /a",
                     "mend snapshot schedule --daily 08 --hold 1y /a", "mend mirror --every 90min /a h:/a",
                     "mend checkpoint restore --from-dataservers 1 --until 2027-01-05 12:00",
                     "dataserver --scrub-every 2w 0 1 2", "metaserver --replace-after 1h --checkpoint-minutes 6h 1"):
            self.assertEqual(complaint_about(line), "", line)
        for line, said in (("mend set --quota 0.5 /a", "whole number of bytes"), ("mend set --trash 11y /a", "3650"),
                           ("mend snapshot hold --for 6M /a b", "minutes or months"),
                           ("mend checkpoint restore --from-dataservers 1 --until 2027-02-30", "does not exist")):
            self.assertIn(said, complaint_about(line))

    def test_the_reference_is_current(self):
        self.assertMultiLineEqual(reference["PAGE"].read_text(), reference["reference_page"](self.helps),
                                  "run scripts/reference")

    def test_each_command_has_a_manual_page(self):
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run([SCRIPT.parents[1] / "debian/manual-pages", BIN, folder], check=True)
            pages = {file.name: file.read_text() for file in pathlib.Path(folder).iterdir()}
        self.assertEqual(set(pages), {"-".join(one.words) + ".1" for one in self.helps})
        for part in (".SH NAME\nmend-trash-restore - Undo", "\\fB--to\\fR FOLDER", ".SH EXAMPLES"):
            self.assertIn(part, pages["mend-trash-restore.1"].replace("\\-", "-"))


if __name__ == "__main__":
    unittest.main()
