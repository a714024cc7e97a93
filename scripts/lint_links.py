"""Finds references to pages and headings of the manual that do not exist: links, and the advice in messages."""

import pathlib
import re
from collections.abc import Iterator

_CODE_BLOCK = re.compile(r"^```.*?^```", re.M | re.S)
_LINK = re.compile(r"\]\(([^)\s#]*)(?:#([^)\s]+))?\)")
# As in: see \"Recover a group\" in runbook.md
_ADVICE = re.compile(r'\\"([^"\\]+)\\" in ([\w-]+\.md)')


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
