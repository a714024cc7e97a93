"""What the processes of a history log, and what a judge finds."""

import json
import pathlib
from collections.abc import Iterable
from typing import Any, NamedTuple


class Event(NamedTuple):
    """One call, or what belongs together. Times are nanoseconds of CLOCK_MONOTONIC, which all processes share."""
    part: str  # names, units, logs or locks: who judges it
    kind: str
    mount: int
    begin: int
    end: int
    path: str = ""
    answer: Any = "ok"  # the name of an errno if it failed
    other: str = ""     # the second path of a rename
    inode: int = 0
    mode: int = 0
    value: str = ""     # what was written
    first: int = 0      # unit of the file
    units: int = 0      # how many from there on
    asked: int = 0      # when the bytes were asked for; the open began at `begin`
    settled: int = 0    # when the close or fsync had ended that the bytes waited for
    process: str = ""


class Fault(NamedTuple):
    event: Event
    reason: str

    def __str__(self) -> str:
        told = {name: value for name, value in self.event._asdict().items() if value != Event._field_defaults.get(name)}
        return f"{self.reason}: {told}"


def write_events(path: pathlib.Path, events: Iterable[Event]) -> None:
    with open(path, "w") as file:
        for event in events:
            file.write(json.dumps(event) + "\n")


def read_events(path: pathlib.Path) -> list[Event]:
    with open(path) as file:
        return [Event(*json.loads(line)) for line in file]
