"""Usage: histories.py [--seed N] [--minutes M] [--mounts N] [--processes N] [--lag MS] [--keep FILE]
       histories.py --judge FILE [--lag MS]

Several processes on several mounts of one cluster make random calls on the same files, while servers are killed,
stopped and started again. Then each answer is judged: could it have been given in some order that agrees with the
times? Exit 1 if one could not.

  --seed N        decides the calls and what happens to the servers
  --minutes M     of calls (default 1)
  --mounts N      (default 3); one more is killed again and again
  --processes N   on each mount (default 2)
  --lag MS        how much later than others a mount may see a change that it is still making (default 100)
  --keep FILE     writes there what the processes did, as JSON lines
  --judge FILE    judges such a file again
"""

import argparse
import pathlib
import random
import signal
import sys
import time
from collections import Counter
from dataclasses import dataclass, field

from cluster import Cluster, eventually
from history_data import judge_appends, judge_sections, judge_units
from history_events import Event, Fault, read_events, write_events
from history_names import judge_modes, judge_names
from history_worker import AREA_COUNT, AREA_SIZE, FIRST_MODE, LOG, UNITS
from processes import Server, User

NAMES_LAG_MS = 100
STUCK = 120.0  # seconds that a call may take once all servers run


@dataclass
class Outcome:
    events: list[Event]
    disturbances: Counter[str]
    faults: dict[str, list[Fault]] = field(default_factory=dict)

    def report(self) -> str:
        calls = Counter((event.part, event.kind) for event in self.events)
        lines = [f"{len(self.events)} calls judged: " +
                 ", ".join(f"{count} {part}/{kind}" for (part, kind), count in sorted(calls.items())),
                 "servers: " + ", ".join(f"{what} {count}" for what, count in sorted(self.disturbances.items()))]
        for part, faults in self.faults.items():
            lines.append(f"{part}: {len(faults)} violations")
            lines += [f"  {fault}" for fault in faults[:5]]
        return "\n".join(lines)


def judge(events: list[Event], lag_ms: int) -> dict[str, list[Fault]]:
    parts: dict[str, list[Event]] = {part: [] for part in ("names", "units", "logs", "locks")}
    for event in events:
        parts[event.part].append(event)
    lag = lag_ms * 1_000_000
    names = [event for event in parts["names"] if event.kind != "chmod"]
    return {"names": judge_names(names, lag),
            "modes": judge_modes(parts["names"], lag, FIRST_MODE),
            "units": judge_units(parts["units"]),
            "appends": judge_appends(parts["logs"]),
            "locks": judge_sections(parts["locks"])}


class Run:
    """`kills_mounts`: there is one mount more, which is killed and replaced like the servers."""

    def __init__(self, cluster: Cluster, mounts: int, processes: int, seed: int, kills_mounts: bool) -> None:
        self.cluster = cluster
        self.seed = seed
        self.processes = processes
        self.kills_mounts = kills_mounts
        self.end = 0.0
        while len(cluster.mounts) < mounts:
            cluster.mount()
        (cluster.mnt / "names").mkdir()
        # Of full length: a kernel may learn late that another mount has made a file longer.
        # specification/faults.md: "A read can then stop where the file ended before another mount extended it".
        (cluster.mnt / "areas").write_bytes(bytes(AREA_COUNT * AREA_SIZE))
        for path in [*UNITS, LOG]:
            (cluster.mnt / path).touch()
        self.disturbances: Counter[str] = Counter()
        self.users: list[tuple[User, pathlib.Path]] = []

    def run(self, seconds: float) -> list[Event]:
        lasting = range(len(self.cluster.mounts))
        self.end = time.monotonic() + seconds
        for mount in lasting:
            for number in range(self.processes):
                self._start(mount, number, seconds)
        if self.kills_mounts:
            self._add_mortal_mount()
        self._disturb()
        events = self._finish()
        for mount in lasting:
            self._start(mount, self.processes, 0)
        return events + self._finish()

    def _start(self, mount: int, number: int, seconds: float, is_mortal: bool = False) -> None:
        log = self.cluster.directory / f"history-{mount}-{number}"
        root = str(self.cluster.mounts[mount].path)
        arguments = (root, str(log), mount, number, self.seed, seconds, is_mortal)
        self.users.append((User(f"""
import faulthandler, signal
faulthandler.register(signal.SIGUSR1)
sys.path.insert(0, {str(pathlib.Path(__file__).parent)!r})
import history_worker
history_worker.work(*{arguments!r})
""", self.cluster.directory), log))

    def _add_mortal_mount(self) -> None:
        self.cluster.mount()
        self._start(len(self.cluster.mounts) - 1, 0, max(1.0, self.end - time.monotonic()), is_mortal=True)

    def _replace_mount(self, *_: object) -> None:
        self.cluster.mounts[-1].kill()
        self.disturbances["killed mounts"] += 1
        self._add_mortal_mount()

    def _finish(self) -> list[Event]:
        events = []
        for user, log in self.users:
            code = user.wait(STUCK)
            user.end()
            assert code == 0, f"{log.name} ended with {code}"
            events += read_events(log)
        self.users = []
        return events

    def _disturb(self) -> None:
        """Kills or stops one or two servers at a time, until the time is over. All run in the end."""
        chance = random.Random(f"{self.seed} servers")
        actions = [self._kill, self._kill, self._stop] + [self._replace_mount] * self.kills_mounts
        while time.monotonic() < self.end:
            servers = chance.sample(self.cluster.servers, chance.choice((1, 1, 2)))
            begin = time.monotonic()
            chance.choice(actions)(servers, chance.uniform(0.0, 1.0))
            # All run for half of the time, however slow the machine is.
            time.sleep(time.monotonic() - begin + chance.uniform(0.0, 1.0))

    def _kill(self, servers: list[Server], seconds: float) -> None:
        for server in servers:
            server.kill()
            self.disturbances[f"killed {server.name}"] += 1
        time.sleep(seconds)
        for server in servers:
            server.start(wait=False)
        for server in servers:
            eventually(server.healthy, f"{server.name} answers")

    def _stop(self, servers: list[Server], seconds: float) -> None:
        for server in servers:
            server.signal(signal.SIGSTOP)
            self.disturbances[f"stopped {server.name}"] += 1
        time.sleep(seconds)
        for server in servers:
            server.signal(signal.SIGCONT)


def outcome_of(cluster: Cluster, seed: int, seconds: float, mounts: int = 3, processes: int = 2,
               lag_ms: int = NAMES_LAG_MS, kills_mounts: bool = False) -> Outcome:
    run = Run(cluster, mounts, processes, seed, kills_mounts)
    events = run.run(seconds)
    return Outcome(events, run.disturbances, judge(events, lag_ms))


def main() -> int:
    parser = argparse.ArgumentParser(usage=(__doc__ or "").removeprefix("Usage: "))
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--minutes", type=float, default=1)
    parser.add_argument("--mounts", type=int, default=3)
    parser.add_argument("--processes", type=int, default=2)
    parser.add_argument("--lag", type=int, default=NAMES_LAG_MS)
    parser.add_argument("--keep", type=pathlib.Path)
    parser.add_argument("--judge", type=pathlib.Path)
    options = parser.parse_args()
    if options.judge:
        events = read_events(options.judge)
        print((outcome := Outcome(events, Counter(), judge(events, options.lag))).report())
        return 1 if any(outcome.faults.values()) else 0
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # through the end of the cluster
    cluster = Cluster(dataservers=4)
    try:
        outcome = outcome_of(cluster, options.seed, options.minutes * 60, options.mounts, options.processes,
                             options.lag, kills_mounts=True)
    finally:
        cluster.close()
    if options.keep:
        write_events(options.keep, outcome.events)
    print(outcome.report())
    return 1 if any(outcome.faults.values()) else 0


if __name__ == "__main__":
    sys.exit(main())
