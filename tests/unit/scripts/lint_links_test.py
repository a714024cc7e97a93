#!/usr/bin/python3
"""scripts/lint_links.py reports links, advice and quotations that the manual does not bear out, and nothing else."""

import pathlib
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "scripts"))
from lint_links import broken_advice_in, broken_links_in, broken_quotations_in  # noqa: E402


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


class Quotations(unittest.TestCase):
    def setUp(self):
        self.manual = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "docs"
        folder = self.manual / "internals" / "specification"
        folder.mkdir(parents=True)
        (folder / "faults.md").write_text(
            "**A disk is full.** Writes [wait\nfor](undo.md#space) 15 s. `fsync` fails.\n")
        (folder / "undo.md").write_text("The trash is *purged*.\n")

    def problems_of(self, source):
        return list(broken_quotations_in(source, self.manual))

    def test_layout_markup_and_the_first_letter_do_not_matter(self):
        self.assertEqual(self.problems_of('  /// specification/faults.md: "a disk is full. Writes\n'
                                          '  /// wait for [...] fsync fails." specification/undo.md: it "is purged".\n'
                                          '  log("no quotation");\n'), [])

    def test_other_words_are_reported_with_their_line(self):
        for words in ("Writes wait for 10 s", "5 s", "A disk is Full", "fails [...] Writes", "is purged", "[...]"):
            with self.subTest(words):
                self.assertEqual(self.problems_of(f'int a;\n// Why.\n// specification/faults.md: "{words}"\n'),
                                 [(3, f'specification/faults.md does not say "{words}"')])

    def test_each_quotation_of_a_comment_is_checked_in_cpp_and_python(self):
        comment = 'specification/undo.md: "The trash" is "kept".'
        for source in (f"f();  // {comment}", f"f()  # {comment}\n", f'"""{comment}"""\n'):
            with self.subTest(source):
                self.assertEqual(self.problems_of(source), [(1, 'specification/undo.md does not say "kept"')])

    def test_a_citation_needs_a_page_and_a_whole_quotation(self):
        self.assertEqual(self.problems_of("// See docs/gone.md.\n"), [(1, "there is no docs/gone.md")])
        self.assertEqual(self.problems_of("// specification/undo.md allows it.\n"),
                         [(1, "the comment cites specification/undo.md, but quotes nothing from it")])
        self.assertEqual(self.problems_of('// specification/undo.md: "The trash\n'),
                         [(1, "a quotation from specification/undo.md has no closing mark")])


if __name__ == "__main__":
    unittest.main()
