"""Finds the code's own words in sentences for users. docs/glossary.md has the manual's word for each.

A sentence is a C++ string with a space in it, unless only developers see it. Names are not judged: `slot`, 'slot',
slot=, slot_count, ring.status.
"""

import re
from collections.abc import Iterator

_MANUAL_WORDS = {
    r"rings?": "stripe set",
    r"(?<!byte )ranges?": "placement group",
    r"holders?": "replica",
    r"slots?": "server ID",
    r"(?<!power )cuts?(?! off| short)": "truncation",
    r"heirs?": "replacement",
    r"obey(s|ed)?": "active metaserver",
    r"(at|of|to|new|needs|knows) levels?(?! of)": "format version",
    r"[Cc]hanges? of names": "metadata operation",
    r"rights": "permissions",
    r"([Aa]|[Tt]he|last) census": "garbage collection",
    r"[Rr]escue cop(y|ies)": "metadata backup",
    r"way back": "undo window",
    r"gives? way": "is purged early",
    r"[Mm]end(ed|s|ing)": "repair",
    r"being filled": "rebuilding",
    r"being emptied": "draining",
    r"st(ands?|ood) still": "stall",
    r"(is|are|was|were) away": "offline",
    r"keepers?": "supervisor",
}

_STRING = r'"(?:\\.|[^"\\\n])*"'
_TOKEN = re.compile(
    r"""//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|(?<!\w)'(?:\\.|[^'\\])'"""
    rf"|(?P<for_developers>\bdebug\(\s*|\brare_branch<\s*)?(?P<strings>(?:{_STRING}\s*)+)", re.S)


def private_words_in(source: str) -> Iterator[tuple[int, str]]:
    """Yields the line and the advice for each such word in the text of a C++ file."""
    for token in _TOKEN.finditer(source):
        sentence = "".join(string[1:-1] for string in re.findall(_STRING, token["strings"] or ""))
        if " " not in sentence or token["for_developers"]:
            continue
        for pattern, word in _MANUAL_WORDS.items():
            found = re.search(rf"""(?<![\w`'".-]){pattern}(?![\w=\[]|\.\w)""", sentence.replace(r"\n", " "))
            if found:
                yield source.count("\n", 0, token.start()) + 1, f'"{found[0]}" is a word of the code (say "{word}")'
