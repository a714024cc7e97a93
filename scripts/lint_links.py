"""Finds references to what the manual does not have: links, the advice in messages, and quotations in comments."""

import pathlib
import re
from collections.abc import Iterator

_CODE_BLOCK = re.compile(r"^```.*?^```", re.M | re.S)
_LINK = re.compile(r"\]\(([^)\s#]*)(?:#([^)\s]+))?\)")
# As in: see \"Recover a group\" in runbook.md
_ADVICE = re.compile(r'\\"([^"\\]+)\\" in ([\w-]+\.md)')
# Consecutive comment lines of C++ or Python, or a docstring.
_COMMENT = re.compile(r'(?:(?://+|#) .*\n?[ \t]*)+|"""(?s:.*?)"""')
_COMMENT_MARKER = re.compile(r'^[ \t]*(?://+|#) |"""', re.M)
# The name of a page, and the rest of the comment up to the next such name.
_CITATION = re.compile(r"(\w[\w/-]*\.md)\b(.*?)(?=\w[\w/-]*\.md\b|\Z)", re.S)


def anchor_of(heading: str) -> str:
    """The anchor that GitHub gives a heading."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def anchors_in(page: pathlib.Path) -> set[str]:
    text = _CODE_BLOCK.sub("", page.read_text())
    return {anchor_of(heading) for heading in re.findall(r"^#+ (.*)", text, re.M)}


def broken_links_in(page: pathlib.Path) -> Iterator[tuple[int, str]]:
    """Yields the line and the problem for each link of a Markdown file that leads nowhere."""
    text = page.read_text()
    for link in _LINK.finditer(text):
        name, anchor = link.groups()
        if "://" in name:
            continue
        line = text.count("\n", 0, link.start()) + 1
        target = page.parent / name if name else page
        if not target.exists():
            yield line, f"there is no {name}"
        elif anchor and target.suffix == ".md" and anchor not in anchors_in(target):
            yield line, f"{target.name} has no heading #{anchor}"


def broken_advice_in(source: str, manual: pathlib.Path) -> Iterator[str]:
    """Yields a problem for each message in the text of a C++ file that names a section which the manual lacks."""
    joined = re.sub(r'(?<!\\)"\s*\n\s*"', "", source)
    for heading, name in _ADVICE.findall(joined):
        if not any(anchor_of(heading) in anchors_in(page) for page in manual.rglob(name)):
            yield f'a message sends people to "{heading}" in {name}, which does not exist'


def plain_words(markdown: str) -> str:
    """The text in one line, without emphasis, code marks and the targets of links."""
    unlinked = re.sub(r"\[([^\[\]]*)\]\([^)\s]*\)", r"\1", markdown)
    return " ".join(re.sub(r"[*`]", "", unlinked).split())


def stands_in(quotation: str, page: pathlib.Path) -> bool:
    """Whether the page has the parts between the marks [...] as whole words, and in this order."""
    parts = [part.strip() for part in plain_words(quotation).split("[...]") if part.strip()]
    patterns = [rf"(?<!\w)(?i:{re.escape(part[0])}){re.escape(part[1:])}(?!\w)" for part in parts]
    return bool(parts) and re.search(".*?".join(patterns), plain_words(page.read_text())) is not None


def problems_of_citation(name: str, rest: str, manual: pathlib.Path) -> Iterator[str]:
    """The name is the end of a path in the manual, or a path from the root of the source."""
    pages = [*manual.rglob(name), *manual.parent.glob(name)]
    if not pages:
        yield f"there is no {name}"
        return
    quotations = re.findall(r'"([^"]*)"', rest)
    if rest.count('"') % 2 == 1:
        yield f"a quotation from {name} has no closing mark"
    elif "specification/" in name and not quotations:
        yield f"the comment cites {name}, but quotes nothing from it"
    for quotation in quotations:
        if not any(stands_in(quotation, page) for page in pages):
            yield f'{name} does not say "{plain_words(quotation)}"'


def broken_quotations_in(source: str, manual: pathlib.Path) -> Iterator[tuple[int, str]]:
    """Yields the line and the problem for each comment that cites a missing page, or words that the page lacks.

    Everything that a comment has in double quotes after the name of a page counts as a quotation from that page.
    """
    for comment in _COMMENT.finditer(source):
        if ".md" not in comment[0]:
            continue
        text = _COMMENT_MARKER.sub("", comment[0])
        for citation in _CITATION.finditer(text):
            line = source.count("\n", 0, comment.start()) + text.count("\n", 0, citation.start()) + 1
            for problem in problems_of_citation(citation[1], citation[2], manual):
                yield line, problem
