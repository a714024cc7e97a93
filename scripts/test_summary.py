#!/usr/bin/python3
"""Usage: scripts/test_summary.py RESULTS.xml

Prints the last line of scripts/test from ctest's JUnit file. Exit 0 when tests have passed and none has failed.
"""

import collections
import re
import sys
import xml.etree.ElementTree as ElementTree

# A whole test prints the first; unittest prints the second for one of its cases.
SKIP = re.compile(r"^skipped: (.+)$|\.\.\. skipped ['\"](.+)['\"]$", re.M)


def summary(results: ElementTree.Element) -> tuple[str, bool]:
    passed = 0
    failed: list[str] = []
    skipped: collections.Counter[str] = collections.Counter()
    for test in results.iter("testcase"):
        reasons = [whole or case for whole, case in SKIP.findall(test.findtext("system-out") or "")]
        skipped.update(reasons)
        if test.get("status") == "run":
            passed += 1
        # ctest also lists a program that it cannot find as not run.
        elif test.get("status") != "notrun" or not reasons:
            failed.append(test.get("name", ""))
    line = f"{passed} passed, {len(failed)} failed"
    if failed:
        line += f" ({', '.join(failed)})"
    line += f", {skipped.total()} skipped"
    if skipped:
        line += f" ({'; '.join(f'{count}: {reason}' for reason, count in skipped.items())})"
    return line, passed > 0 and not failed


def main(arguments: list[str]) -> int:
    if len(arguments) != 1 or arguments[0].startswith("-"):
        print((__doc__ or "").strip())
        return 0 if arguments in (["--help"], ["-h"]) else 2
    try:
        line, is_success = summary(ElementTree.parse(arguments[0]).getroot())
    except (OSError, ElementTree.ParseError) as error:
        line, is_success = f"no test has run: {error}", False
    print(line)
    return 0 if is_success else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
