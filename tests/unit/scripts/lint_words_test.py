#!/usr/bin/python3
"""scripts/lint_words.py reports the code's own words in sentences for users, and nowhere else."""

import pathlib
import sys
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "scripts"))
from lint_words import private_words_in  # noqa: E402


class Words(unittest.TestCase):
    def test_each_word_is_reported_with_its_line_and_the_word_of_the_manual(self):
        for word, better in [("ring", "stripe set"), ("ranges", "placement group"), ("holder", "replica"),
                             ("slot", "server ID"), ("cut", "truncation"), ("heir", "replacement"),
                             ("obeys", "active metaserver"), ("at level", "format version"),
                             ("changes of names", "metadata operation"), ("rights", "permissions"),
                             ("a census", "garbage collection"), ("rescue copy", "metadata backup"),
                             ("way back", "undo window"), ("gives way", "is purged early"), ("mended", "repair"),
                             ("being filled", "rebuilding"), ("being emptied", "draining"), ("stood still", "stall"),
                             ("is away", "offline"), ("keeper", "supervisor")]:
            with self.subTest(word):
                source = f'// A comment.\nif (letter == \'"\') log.info("no "\n "{word}.");'
                self.assertEqual(list(private_words_in(source)),
                                 [(2, f'"{word}" is a word of the code (say "{better}")')])

    def test_names_plain_english_and_text_for_developers_pass(self):
        for source in ['v("slot", slot);', '"call ring.status() during a rebuild"', '"it has left slot={}"',
                       '"see `slot`, \'ranges\', holders[0] and slot_count"', '"a power cut has cut off a byte range"',
                       '"run mend census, then move it away"', '"it nests 64 levels, at log level=2 mended=0"',
                       '// "no such ring"', 'log.debug(\n"no such ring");', 'rare_branch<"a holder returns">();']:
            with self.subTest(source):
                self.assertEqual(list(private_words_in(source)), [])


if __name__ == "__main__":
    unittest.main()
