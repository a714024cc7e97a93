#!/usr/bin/python3
"""scripts/lint_links.py reports links and advice that lead to no page or heading, and nothing else."""

import pathlib
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "scripts"))
from lint_links import broken_advice_in, broken_links_in  # noqa: E402


class Links(unittest.TestCase):
    def setUp(self):
        self.manual = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.manual / "runbook.md").write_text("# Runbook\n\n## 2. A wrong `rm`?\n\n```\n# a comment\n```\n")

    def problems_of(self, text):
        page = self.manual / "page.md"
        page.write_text(text)
        return list(broken_links_in(page))

    def test_links_that_lead_somewhere_pass(self):
        self.assertEqual(self.problems_of("# Top\n[a](#top) [b](runbook.md#2-a-wrong-rm) [c](https://example.org/#x)"), [])

    def test_a_missing_page_or_heading_is_reported_with_its_line(self):
        self.assertEqual(self.problems_of("[a](gone.md)\n[b](runbook.md#a-comment)\n[c](#top)"),
                         [(1, "there is no gone.md"), (2, "runbook.md has no heading #a-comment"),
                          (3, "page.md has no heading #top")])

    def test_advice_in_a_message_must_name_a_heading(self):
        self.assertEqual(list(broken_advice_in(r'"see \"Runbook\" in runbook.md"', self.manual)), [])
        self.assertEqual(list(broken_advice_in('"see \\"Recover "\n    "a group\\" in runbook.md"', self.manual)),
                         ['a message sends people to "Recover a group" in runbook.md, which does not exist'])


if __name__ == "__main__":
    unittest.main()
