"""Judges the names and modes of a history: which file did each name lead to, and when?

A call that has returned is seen on all mounts. One case is excused: while a change is under way, the kernel of the
mount that makes it may show what was there before, for `lag` longer than other mounts.
specification/faults.md: "Other programs on that mount can see the old name or attributes for 0.2 s longer".
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable

from history_events import Event, Fault
from history_orders import EXISTS, Call, Change, Look, State, Value, impossible

DIRECTORY = "directory"  # stands for the inode number of any directory


def parent_of(path: str) -> str:
    return path.rpartition("/")[0]


class Names:
    """The state is what each path leads to: an inode number, DIRECTORY or None. The root is the path ''.

    A rename of `twins` may also have found that another one had done its work. specification/faults.md does not
    guarantee "a single winner among mounts that rename a file to the same new name".
    """

    def __init__(self, paths: Iterable[str], twins: set[Event]) -> None:
        self.twins = twins
        self.paths = ["", *sorted(paths)]
        self.place = {path: place for place, path in enumerate(self.paths)}
        self.initial: State = (DIRECTORY, *(None for _ in self.paths[1:]))

    def children(self, path: str) -> list[str]:
        return [child for child in self.paths if child and parent_of(child) == path]

    def calls(self, event: Event) -> list[Call]:
        """What the event says of the names."""
        if event.kind == "list" and isinstance(event.answer, dict):
            return [self._look(event, (child, event.answer.get(child.rpartition("/")[2])))
                    for child in self.children(event.path)]
        if event.kind in ("stat", "open", "list"):
            return [self._look(event, (event.path, None if event.answer == "ENOENT" else event.answer))]
        if isinstance(event.answer, str) and event.answer != "ok":
            return [self._look(event, *self._reasons(event))]
        return [self._change(event)]

    def _look(self, event: Event, *facts: tuple[str, Value]) -> Look:
        return Look(event.begin, event.end, tuple((self.place[path], value) for path, value in facts), event)

    def _reasons(self, event: Event) -> list[tuple[str, Value]]:
        """What must have been true, one of it, for a change to be refused like this."""
        match event.kind, event.answer:
            case ("create" | "mkdir"), "EEXIST":
                return [(event.path, EXISTS)]
            case ("create" | "mkdir" | "place"), "ENOENT":
                return [(parent_of(event.path), None)]
            case ("unlink" | "rmdir"), "ENOENT":
                return [(event.path, None)]
            case "rename", "ESTALE":  # specification/files.md: "ESTALE if it loses such a race twice"
                return [(event.path, None)]
            case "rename", "ENOENT":
                return [(event.path, None), (parent_of(event.other), None)]
            case "rmdir", "ENOTEMPTY":
                return [(child, EXISTS) for child in self.children(event.path)]
        return []

    def _change(self, event: Event) -> Change:
        needed: list[str] = []
        absent: list[str] = []
        new: dict[str, Value] = {event.path: None}
        match event.kind:
            case "create":
                needed, absent, new = [parent_of(event.path)], [event.path], {event.path: event.answer}
            case "mkdir":
                needed, absent, new = [parent_of(event.path)], [event.path], {event.path: DIRECTORY}
            case "place":
                needed, new = [parent_of(event.path)], {event.path: event.inode}
            case "unlink":
                needed = [event.path]
            case "rmdir":
                needed, absent = [event.path], self.children(event.path)
            case "rename":
                needed = [event.path, parent_of(event.other)]
        source = self.place[event.path]
        needed_places = [self.place[path] for path in needed]
        absent_places = [self.place[path] for path in absent]
        new_places = {self.place[path]: value for path, value in new.items()}
        target = self.place[event.other] if event.kind == "rename" else None
        has_twin = event.kind == "rename" and event in self.twins

        def step(state: State) -> State | None:
            if has_twin and target is not None and state[source] is None and state[target] is not None:
                return state
            if any(state[place] is None for place in needed_places):
                return None
            if any(state[place] is not None for place in absent_places):
                return None
            after = list(state)
            for place, value in new_places.items():
                after[place] = value
            if target is not None:
                after[target] = state[source]
            return tuple(after)
        touched = (*new_places, *([] if target is None else [target]))
        return Change(event.begin, event.end, step, touched, event)


def twins_in(events: list[Event]) -> set[Event]:
    """Renames from the same name to the same name that two mounts made at the same time."""
    renames: dict[tuple[str, str], list[Event]] = defaultdict(list)
    for event in events:
        if event.kind == "rename" and event.answer == "ok":
            renames[event.path, event.other].append(event)
    return {one for same in renames.values() for one in same for other in same
            if one.mount != other.mount and one.begin < other.end and other.begin < one.end}


def judge_names(events: list[Event], lag: int) -> list[Fault]:
    paths = {path for event in events for path in (event.path, event.other) if path}
    names = Names(paths | {parent_of(path) for path in paths} - {""}, twins_in(events))
    calls = [call for event in events for call in names.calls(event)]
    return faults_in(names.initial, calls, lag)


def judge_modes(events: list[Event], lag: int, first_mode: int) -> list[Fault]:
    """`chmod` events set the mode of an inode, `stat` and `open` events tell it."""
    by_inode: dict[int, list[Call]] = defaultdict(list)
    for event in events:
        if event.kind == "chmod" and event.answer == "ok":
            by_inode[event.inode].append(Change(event.begin, event.end, _set_to(event.mode), source=event))
        elif event.kind in ("stat", "open") and isinstance(event.answer, int):
            by_inode[event.answer].append(Look(event.begin, event.end, ((0, event.mode),), event))
    return [fault for calls in by_inode.values() for fault in faults_in((first_mode,), calls, lag)]


def _set_to(value: Value) -> Callable[[State], State]:
    return lambda _: (value,)


def faults_in(initial: State, calls: list[Call], lag: int) -> list[Fault]:
    return [Fault(call.source, "fits into no order") for call in impossible(initial, with_lag(calls, lag))]


def with_lag(calls: list[Call], lag: int) -> list[Call]:
    """A look may see what was true up to `lag` before, if its own mount was changing that all the time since."""
    changes: dict[int, list[Change]] = defaultdict(list)
    for change in sorted((call for call in calls if isinstance(call, Change)), key=lambda change: change.end):
        for place in change.places:
            changes[place].append(change)
    longest = max((call.end - call.begin for call in calls), default=0)

    def begin_at(look: Look, place: int) -> int:
        returned = bisect_left(changes[place], look.begin, key=lambda change: change.end)
        begun = bisect_right(changes[place], look.begin + longest, key=lambda change: change.end)
        own = [change.begin for change in changes[place][returned:begun] if change.source.mount == look.source.mount]
        last_return = changes[place][returned - 1].end + 1 if returned else 0
        return max(min([look.begin, *own]), look.begin - lag, last_return)

    def begin_of(look: Look) -> int:
        return min((begin_at(look, place) for place, _ in look.facts), default=look.begin)
    return [Look(begin_of(call), call.end, call.facts, call.source)
            if isinstance(call, Look) and not is_exact(call.source) else call for call in calls]


def is_exact(event: Event) -> bool:
    """Whether the metaserver was asked, whatever the kernel remembers."""
    return event.kind == "open" and isinstance(event.answer, int)
