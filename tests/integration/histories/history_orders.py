"""Could these calls have happened one after the other, in an order that agrees with their times?

Each call took effect at one moment between its begin and its end. The search goes through the calls by time and keeps
every state in which the world can be. That is exact, and quick as long as few changes run at the same time.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Any

Value = int | str | None
State = tuple[Value, ...]
Fact = tuple[int, Value]  # place in the state, what is there
EXISTS = "(anything)"  # as the value of a fact: all but None


@dataclass(frozen=True, eq=False)
class Look:
    """A call that changed nothing. One of the facts was true at some moment."""
    begin: int
    end: int
    facts: tuple[Fact, ...]
    source: Any = None


@dataclass(frozen=True, eq=False)
class Change:
    """`step` gives the state after the call, or None if the call could not have given its answer."""
    begin: int
    end: int
    step: Callable[[State], State | None]
    places: tuple[int, ...] = (0,)  # that it may change
    source: Any = None


Call = Look | Change
# The calls that have taken effect, of those that run.
Done = frozenset[Call]


def impossible(initial: State, calls: Iterable[Call]) -> list[Call]:
    """The calls that fit into no order. After a change that fits nowhere, the rest is not judged."""
    calls = list(calls)
    search = _Search(initial)
    moments = sorted([(call.begin, 0, number) for number, call in enumerate(calls)] +
                     [(call.end, 1, number) for number, call in enumerate(calls)])
    found: list[Call] = []
    for _, is_end, number in moments:
        call = calls[number]
        if not is_end:
            search.begin(call)
        elif not search.end(call):
            found.append(call)
            if isinstance(call, Change):
                break
    return found


@dataclass
class _Search:
    initial: State
    worlds: set[tuple[State, Done]] = field(init=False)
    changes: dict[Change, None] = field(default_factory=dict)  # those that run, in the order of their begins
    looks: dict[Fact, set[Look]] = field(default_factory=lambda: defaultdict(set))

    def __post_init__(self) -> None:
        self.worlds = {(self.initial, frozenset())}

    def begin(self, call: Call) -> None:
        if isinstance(call, Change):
            self.changes[call] = None
            return
        for fact in call.facts:
            self.looks[fact].add(call)
        self.worlds = {(state, done | {call} if any(is_true(fact, state) for fact in call.facts) else done)
                       for state, done in self.worlds}

    def end(self, call: Call) -> bool:
        """Whether there is a world in which the call has taken effect; only such worlds are left then."""
        left: set[tuple[State, Done]] = set()
        queue = list(self.worlds)
        seen = set(queue)
        while queue:
            state, done = queue.pop()
            if call in done:
                left.add((state, done - {call}))
                continue
            for change in self.changes:
                after = None if change in done else change.step(state)
                if after is not None:
                    world = (after, done | {change} | self._seen_in(state, after))
                    if world not in seen:
                        seen.add(world)
                        queue.append(world)
        self._forget(call)
        if left:
            self.worlds = left
        return bool(left)

    def _seen_in(self, before: State, after: State) -> set[Look]:
        """The running looks to which the step from `before` gives their answers."""
        found: set[Look] = set()
        for place, value in enumerate(after):
            if value != before[place]:
                found |= self.looks.get((place, value), set())
                if value is not None:
                    found |= self.looks.get((place, EXISTS), set())
        return found

    def _forget(self, call: Call) -> None:
        if isinstance(call, Change):
            del self.changes[call]
            return
        for fact in call.facts:
            self.looks[fact].discard(call)
            if not self.looks[fact]:
                del self.looks[fact]


def is_true(fact: Fact, state: State) -> bool:
    place, value = fact
    return state[place] == value or (value == EXISTS and state[place] is not None)
