"""Judges the bytes of a history.

Without locks, an open sees everything that was closed or fsync'd before it, and a read sees all that its own mount has
written before it. What two mounts write at the same time can come in either order, but then for everybody. Under a lock
all is exact.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable
from itertools import accumulate
from typing import NamedTuple

from history_events import Event, Fault
from history_orders import Call, Change, Look, State, impossible

EMPTY = ""  # zeros, or beyond the end of the file
NOBODY = -1  # as a mount
TORN = "(torn)"  # begins what is no value as a whole


class Written(NamedTuple):
    value: str
    mount: int
    begin: int
    end: int
    settled: int
    is_sure: bool = True  # not if its mount died before it had settled


class _Newest:
    """The latest begin among the writes that were over by a time."""

    def __init__(self, writes: Iterable[tuple[int, int]]) -> None:
        ordered = sorted(writes)
        self._over = [over for over, _ in ordered]
        self._begins: list[int] = list(accumulate((begin for _, begin in ordered), max))

    def by(self, time: int) -> int:
        count = bisect_left(self._over, time)
        return self._begins[count - 1] if count else -1


Read = tuple[Event, str]  # and the value of one unit


class _Writes:
    """All writes of one unit: a piece of a file that is always written as a whole."""

    def __init__(self, writes: list[Written], mounts: set[int]) -> None:
        self.by_value: dict[str, list[Written]] = defaultdict(list)
        for write in writes:
            self.by_value[write.value].append(write)
        sure = [write for write in writes if write.is_sure]
        self.settled = _Newest((write.settled, write.begin) for write in sure)
        self.settled_of = {mount: _Newest((write.settled, write.begin) for write in sure if write.mount == mount)
                           for mount in mounts}
        self.ended_of = {mount: _Newest((write.end, write.begin) for write in writes if write.mount == mount)
                         for mount in mounts}

    def reason_against(self, read: Event, value: str) -> str:
        """Why the read cannot have seen this value; empty if it can."""
        reasons = [self._reason_against(read, write) for write in self.by_value.get(value, [])]
        return "" if "" in reasons else (reasons or ["nobody wrote this"])[-1]

    def _reason_against(self, read: Event, write: Written) -> str:
        if write.begin > read.end:
            return "written later"
        own = self.ended_of[read.mount].by(read.asked)
        if max(self.settled.by(read.begin), own) > write.settled:
            return "overwritten before"
        of_writer = self.settled_of[write.mount].by(read.begin)
        if max(of_writer, own if read.mount == write.mount else -1) > write.end:
            return "overwritten before by the same mount"
        return ""


def judge_unit(writes: list[Written], reads: list[Read]) -> list[Fault]:
    mounts = {write.mount for write in writes} | {event.mount for event, _ in reads} | {NOBODY}
    writes = [Written(EMPTY, NOBODY, 0, 0, 0), *writes]
    found: list[Fault] = []

    def fitting(known: _Writes, reads: list[Read]) -> Iterable[Read]:
        for event, value in reads:
            if reason := known.reason_against(event, value):
                found.append(Fault(event, f"{value or 'nothing'}: {reason}"))
            else:
                yield event, value
    reads = list(fitting(_Writes(writes, mounts), reads))
    # While nobody writes, all read the same. That value counts as written again when the quiet began.
    starts, ends = _quiet_times(writes)
    agreed: dict[int, Written] = {}
    for event, value in reads:
        quiet = bisect_right(starts, event.begin) - 1
        if quiet >= 0 and event.end < ends[quiet]:
            agreed.setdefault(quiet, Written(value, NOBODY, starts[quiet], starts[quiet], starts[quiet]))
    list(fitting(_Writes([*writes, *agreed.values()], mounts), reads))
    return found


def _quiet_times(writes: list[Written]) -> tuple[list[int], list[int]]:
    starts, ends = [], []
    over = 0
    for write in sorted(writes, key=lambda write: write.begin):
        if write.begin > over + 1:
            starts.append(over + 1)
            ends.append(write.begin)
        over = max(over, write.settled)
    return [*starts, over + 1], [*ends, 1 << 63]


def judge_units(events: list[Event]) -> list[Fault]:
    """`read` events of files that consist of units, and changes of them; `lost` are writes of mounts that died."""
    files: dict[str, list[Event]] = defaultdict(list)
    for event in events:
        files[event.path].append(event)
    found: list[Fault] = []
    for history in files.values():
        changes = [event for event in history if event.kind != "read"]
        all_reads = [(event, _judged_units(event, changes)) for event in history if event.kind == "read"]
        unit_count = max(len(event.answer) for event, _ in all_reads)
        for unit in range(unit_count):
            writes = [Written(event.value, event.mount, event.begin, event.end, event.settled, event.kind != "lost")
                      for event in history
                      if event.kind != "read" and event.first <= unit < event.first + event.units]
            seen = [(event, event.answer[unit]) for event, judged in all_reads if unit < judged]
            reads = [(event, value) for event, value in seen
                     if not (value.startswith(TORN) and _was_copied(event, unit, changes))]
            found += judge_unit(writes, reads)
    return found


def _judged_units(read: Event, changes: list[Event]) -> int:
    """Not the empty end of a read while its own mount changes the file.
    specification/faults.md: "The kernel ignores a new size while a program writes or truncates the file"."""
    if any(change.mount == read.mount and change.begin < read.end and change.end > read.begin for change in changes):
        return max((unit + 1 for unit, value in enumerate(read.answer) if value != EMPTY), default=0)
    return len(read.answer)


def _was_copied(read: Event, unit: int, changes: list[Event]) -> bool:
    """Whether the kernel may have copied new bytes into its page while it copied the old ones out."""
    return any(change.mount == read.mount and change.first <= unit < change.first + change.units and
               change.begin < read.end and change.end > read.asked for change in changes)


def judge_appends(events: list[Event]) -> list[Fault]:
    """`append` events, `read` events that tell the values in the order of the file, and `stat` events their count."""
    files: dict[str, list[Event]] = defaultdict(list)
    for event in events:
        files[event.path].append(event)
    return [fault for history in files.values() for fault in _faults_of_log(history)]


def _faults_of_log(history: list[Event]) -> Iterable[Fault]:
    appends = {event.value: event for event in history if event.kind == "append"}
    reads = [event for event in history if event.kind == "read"]
    longest = max(reads, key=lambda event: len(event.answer))
    place = {value: number for number, value in enumerate(longest.answer)}
    if len(place) < len(longest.answer):
        yield Fault(longest, "a record is there twice")
    newest = -1
    for value in longest.answer:
        if value not in appends:
            yield Fault(longest, f"nobody appended {value or 'zeros'}")
            continue
        if appends[value].end < newest:
            yield Fault(appends[value], "stands behind what was appended later")
        newest = max(newest, appends[value].begin)
    # How many records a read must have: up to the last one that was over.
    settled = _Newest((event.settled, place.get(value, 1 << 62)) for value, event in appends.items())
    own = {mount: _Newest((event.end, place.get(value, 1 << 62)) for value, event in appends.items()
                          if event.mount == mount) for mount in {event.mount for event in history}}
    for stat in (event for event in history if event.kind == "stat"):
        begun = sum(event.begin < stat.end for event in appends.values())
        if not settled.by(stat.begin) < stat.answer <= begun or stat.answer % 1 != 0:
            yield Fault(stat, "is not the size that the file had")
    for read in reads:
        if read.answer != longest.answer[:len(read.answer)]:
            yield Fault(read, "differs from a longer read")
        if len(read.answer) <= max(settled.by(read.begin), own[read.mount].by(read.asked)):
            yield Fault(read, f"ends after {len(read.answer)} records, before what was there")
        if any(appends[value].begin > read.end for value in read.answer[-10:] if value in appends):
            yield Fault(read, "has what was appended later")


def judge_sections(events: list[Event]) -> list[Fault]:
    """`section` events: what a process found under its lock (`other`), and what it left (`value`)."""
    files: dict[tuple[str, int], list[Event]] = defaultdict(list)
    for event in events:
        files[event.path, event.first].append(event)
    found: list[Fault] = []
    for history in files.values():
        calls: list[Call] = [Look(event.begin, event.end, ((0, event.other),), event) if event.kind == "look" else
                 Change(event.begin, event.end, _replace(event.other, event.value), source=event) for event in history]
        found += [Fault(call.source, f"found {call.source.other or 'nothing'}, which is not what the last owner left")
                  for call in impossible((EMPTY,), calls)]
        found += _overlaps(history)
    return found


def _replace(old: str, new: str) -> Callable[[State], State | None]:
    def step(state: State) -> State | None:
        return (new,) if state == (old,) else None
    return step


def _overlaps(history: list[Event]) -> Iterable[Fault]:
    """`asked` is when the lock was granted, `settled` when its release began."""
    last: Event | None = None
    for event in sorted(history, key=lambda event: event.asked):
        if last and event.asked < last.settled and "section" in (event.kind, last.kind):
            yield Fault(event, f"had the lock together with {last.process}")
        if last is None or event.settled > last.settled:
            last = event
