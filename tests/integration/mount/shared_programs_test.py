"""Programs that work in one folder through two mounts, at the same time: git and SQLite."""

import sqlite3
import subprocess

import cluster
from cluster import Scenario, eventually
from processes import LONG_DEADLINE

GIT = ["git", "-c", "user.name=A", "-c", "user.email=a@b", "-c", "init.defaultBranch=main", "-c", "gc.auto=0",
       "-c", "advice.detachedHead=false"]

# For processes that use git: git() gives what it said, or "" if it gave way to the other git; all else is a failure.
USE_GIT = f"""
import pathlib, subprocess
def git(folder, *words, gives_way_to=()):
    done = subprocess.run([*{GIT!r}, "-C", folder, *words], capture_output=True, text=True)
    said = done.stdout + done.stderr
    if done.returncode == 0:
        return said or "done"
    if any(reason in said for reason in gives_way_to):
        return ""
    raise SystemExit(f"git {{words}} failed: {{said}}")
"""


def git(folder, *words):
    done = subprocess.run([*GIT, "-C", folder, *words], capture_output=True, text=True, timeout=LONG_DEADLINE)
    assert done.returncode == 0, f"git {words} failed:\n{done.stdout}\n{done.stderr}"
    return done.stdout


class SharedPrograms(Scenario):
    COMMITS = 8
    MOVES = 60

    def setUp(self):
        self.system = self.cluster()
        self.system.mount()
        self.roots = [mount.path for mount in self.system.mounts]

    def start_at_once(self, script):
        """Runs it on both mounts: `root` and `number` differ."""
        return [self.user(self.system, f"root, number = {str(root)!r}, {number}\n{script}")
                for number, root in enumerate(self.roots)]

    def finish(self, users):
        for user in users:
            self.assertEqual(user.wait(LONG_DEADLINE), 0)

    def test_two_gits_push_to_one_repository(self):
        hub = self.roots[0] / "hub.git"
        git(self.roots[0], "init", "--bare", hub)
        git(self.roots[0], "clone", hub, "first")
        git(self.roots[0] / "first", "commit", "--allow-empty", "-m", "first")
        git(self.roots[0] / "first", "push", "origin", "main")
        users = self.start_at_once(f"""{USE_GIT}
git(root, "clone", root + "/hub.git", f"clone{{number}}")
clone = pathlib.Path(root, f"clone{{number}}")
for turn in range({self.COMMITS}):
    (clone / f"file{{number}}-{{turn}}").write_text(f"{{number}} {{turn}} " * 100)
    git(clone, "add", ".")
    git(clone, "commit", "-m", f"{{number}} {{turn}}")
    while not git(clone, "push", "origin", "main", gives_way_to=("[rejected]", "[remote rejected]", "cannot lock ref")):
        git(clone, "pull", "--rebase", "origin", "main")
""")
        self.finish(users)
        for root in self.roots:
            git(root / "hub.git", "fsck", "--full", "--strict")
            self.assertEqual(git(root / "hub.git", "rev-list", "--count", "main").strip(), str(1 + 2 * self.COMMITS))

    def test_two_gits_commit_in_one_work_tree(self):
        # With commands that take a lock before they read what it guards: `git commit` reads the index first.
        tree = self.roots[0] / "tree"
        git(self.roots[0], "init", tree)
        git(tree, "commit", "--allow-empty", "-m", "first")
        users = self.start_at_once(f"""{USE_GIT}
tree = pathlib.Path(root, "tree")
def until_done(*words):
    while not (said := git(tree, *words, gives_way_to=("index.lock", "cannot lock ref"))):
        pass
    return said.strip()
for turn in range({self.COMMITS}):
    name = f"file{{number}}-{{turn}}"
    (tree / name).write_text(f"{{number}} {{turn}} " * 100)
    until_done("add", name)
    new = ""
    while not new:
        parent = until_done("rev-parse", "main")
        new = until_done("commit-tree", "-p", parent, "-m", name, until_done("write-tree"))
        new = git(tree, "update-ref", "refs/heads/main", new, parent, gives_way_to=("cannot lock ref",))
""")
        self.finish(users)
        for root in self.roots:
            git(root / "tree", "fsck", "--full", "--strict")
            self.assertEqual(git(root / "tree", "status", "--short"), "")
            self.assertEqual(git(root / "tree", "rev-list", "--count", "main").strip(), str(1 + 2 * self.COMMITS))
            self.assertEqual(sorted(git(root / "tree", "ls-files").split()),
                             sorted(f"file{number}-{turn}" for number in range(2) for turn in range(self.COMMITS)))


    def test_two_sqlites_move_money_while_dataservers_die(self):
        """With a rollback journal: each transaction takes locks, reads what the other has written, and writes."""
        with sqlite3.connect(self.roots[0] / "bank.db") as database:
            database.execute("create table accounts (id integer primary key, balance integer)")
            database.executemany("insert into accounts values (?, 100)", [(number,) for number in range(20)])
            database.execute("create table moves (mount integer, turn integer)")
        users = self.start_at_once(f"""
import random, sqlite3
chance = random.Random(number)
database = sqlite3.connect(root + "/bank.db", timeout={LONG_DEADLINE}, isolation_level=None)
for turn in range({self.MOVES}):
    database.execute("begin immediate")
    assert database.execute("select sum(balance) from accounts").fetchone() == (2000,)
    for change in (-1, 1):
        database.execute("update accounts set balance = balance + ? where id = ?", (change, chance.randrange(20)))
    database.execute("insert into moves values (?, ?)", (number, turn))
    database.execute("commit")
    say(str(turn))
""")
        for turn, server in enumerate(self.system.dataservers, 1):
            eventually(lambda: all(len(user.said()) > turn * self.MOVES // 5 for user in users), "both have gone on")
            server.restart()
        self.finish(users)
        for root in self.roots:
            database = sqlite3.connect(root / "bank.db")
            self.assertEqual(database.execute("pragma integrity_check").fetchall(), [("ok",)])
            self.assertEqual(database.execute("select sum(balance) from accounts").fetchone(), (2000,))
            counted = database.execute("select count(*), count(distinct mount * 1000 + turn) from moves").fetchone()
            self.assertEqual(counted, (2 * self.MOVES, 2 * self.MOVES))
            database.close()


if __name__ == "__main__":
    cluster.main()
