"""Several mounts of one filesystem, which programs use as if they were one."""

import os
import pathlib
import signal
import sqlite3

import cluster
from cluster import Scenario, eventually
from processes import LONG_DEADLINE
from twin import RENAME_EXCHANGE


class SeveralMounts(Scenario):
    def setUp(self):
        self.system = self.cluster()
        self.here = self.system.mnt
        self.there = self.system.mount().path

    def finish(self, *users):
        for user in users:
            self.assertEqual(user.wait(LONG_DEADLINE), 0, user.said())


class Names(SeveralMounts):
    def check_that_the_other_mount_gets_its_turn(self, step):
        (self.here / "shared").mkdir()
        busy = self.user(self.system, f"""
import ctypes, select
def exchange(one, other):
    assert ctypes.CDLL(None).renameat2(-100, one.encode(), -100, other.encode(), {RENAME_EXCHANGE}) == 0
os.chdir({str(self.here)!r})
for folder in ("own", "shared/folder"):
    os.mkdir(folder)
while not select.select([0], [], [], 0)[0]:
    {step}
    say("step")
""")
        eventually(busy.said, "one mount is busy")
        other = self.user(self.system, f"os.chdir({str(self.there / 'shared')!r})\nos.mknod('file')\nos.unlink('file')")
        self.assertEqual(other.wait(), 0)
        busy.tell("stop")
        self.finish(busy)

    def test_a_mount_that_renames_all_the_time_starves_no_other(self):
        self.check_that_the_other_mount_gets_its_turn(
            "os.mkdir('shared/made'); os.mknod('shared/log'); os.rename('shared/made', 'shared/moved'); "
            "os.rmdir('shared/moved'); os.unlink('shared/log')")

    def test_a_mount_that_exchanges_all_the_time_starves_no_other(self):
        self.check_that_the_other_mount_gets_its_turn(
            "os.mknod('own/file'); exchange('own/file', 'shared/folder'); os.mknod('own/log'); "
            "exchange('own/file', 'shared/folder'); os.unlink('own/file'); os.unlink('own/log')")

    def test_a_file_that_others_replace_can_be_opened(self):
        (self.here / "file").write_bytes(b"0" * 1000)
        writer = self.user(self.system, f"""
import select
os.chdir({str(self.here)!r})
number = 0
while not select.select([0], [], [], 0)[0]:
    number += 1
    with open("new", "wb") as file:
        file.write(str(number % 10).encode() * 1000)
    os.rename("new", "file")
    say(str(number))
""")
        opened = 0
        while opened < 300 or len(writer.said()) < 300:
            content = (self.there / "file").read_bytes()
            self.assertEqual(content, content[:1] * 1000)
            opened += 1
        writer.tell("stop")
        self.finish(writer)
        self.assertEqual((self.there / "file").read_bytes(), writer.said()[-1][-1:].encode() * 1000, "the last one")

    def test_an_open_finds_what_replaced_the_file_before(self):
        for number in range(50):
            (self.here / "new").write_bytes(b"%d" % number)
            os.rename(self.here / "new", self.here / "file")
            self.assertEqual((self.there / "file").read_bytes(), b"%d" % number)

    def test_a_file_without_a_name_is_opened_through_its_descriptor(self):
        for root in (self.here, self.there):
            with self.subTest(removed_from=root.name):
                (self.here / "file").write_bytes(b"still there")
                descriptor = os.open(self.here / "file", os.O_PATH)
                self.addCleanup(os.close, descriptor)
                os.unlink(root / "file")
                self.assertEqual(pathlib.Path(f"/proc/self/fd/{descriptor}").read_bytes(), b"still there")


class FinishedCalls(SeveralMounts):
    """What a call did is seen through the other mount as soon as the call has returned."""

    def both_ways(self):
        """Each mount in the part of the one that changes, many times, so that caches are in every state."""
        for number in range(60):
            yield (self.here, self.there) if number % 2 else (self.there, self.here)

    def test_names(self):
        for changer, looker in self.both_ways():
            self.assertFalse((looker / "new").exists())
            (changer / "new").touch()
            self.assertTrue((looker / "new").exists())
            os.rename(changer / "new", changer / "moved")
            self.assertEqual([(looker / name).exists() for name in ("new", "moved")], [False, True])
            self.assertEqual(os.listdir(looker), ["moved"])
            os.unlink(changer / "moved")
            self.assertFalse((looker / "moved").exists())
            self.assertEqual(os.listdir(looker), [])

    def test_names_of_directories(self):
        for changer, looker in self.both_ways():
            (changer / "outer" / "inner").mkdir(parents=True)
            (changer / "outer" / "inner" / "file").touch()
            self.assertTrue((looker / "outer" / "inner" / "file").exists())
            os.rename(changer / "outer", changer / "moved")
            self.assertFalse((looker / "outer" / "inner" / "file").exists())
            self.assertTrue((looker / "moved" / "inner" / "file").exists())
            os.unlink(looker / "moved" / "inner" / "file")
            os.rmdir(looker / "moved" / "inner")
            os.rmdir(looker / "moved")
            self.assertFalse((changer / "moved").exists())

    def test_attributes(self):
        (self.here / "file").touch()
        for number, (changer, looker) in enumerate(self.both_ways()):
            file, seen = changer / "file", looker / "file"
            seen.stat()
            os.chmod(file, 0o600 + number)
            self.assertEqual(seen.stat().st_mode & 0o777, 0o600 + number)
            os.chown(file, number, number)
            self.assertEqual((seen.stat().st_uid, seen.stat().st_gid), (number, number))
            os.setxattr(file, "user.number", b"%d" % number)
            self.assertEqual(os.getxattr(seen, "user.number"), b"%d" % number)
            os.utime(file, (number, number))
            self.assertEqual(seen.stat().st_mtime, number)

    def test_sizes(self):
        for number, (changer, looker) in enumerate(self.both_ways()):
            file, seen = changer / "file", looker / "file"
            file.write_bytes(bytes(number))
            self.assertEqual(seen.stat().st_size, number, "closed")
            with open(file, "ab", buffering=0) as opened:
                opened.write(b"more")
                os.fsync(opened.fileno())
                self.assertEqual(seen.stat().st_size, number + 4, "synced")
                os.truncate(file, 2)
                self.assertEqual(seen.stat().st_size, 2, "cut")

    def test_mounts_that_change_the_same_directories_do_not_stop_each_other(self):
        for name in ("a", "b"):
            (self.here / name).mkdir()
        script = """
for number in range(150):
    open("{first}/{name}", "w").close()
    os.rename("{first}/{name}", "{second}/{name}")
    os.stat("{second}/{name}")
    os.unlink("{second}/{name}")
"""
        self.finish(
            self.user(self.system, f"os.chdir({str(self.here)!r})" + script.format(first="a", second="b", name="one")),
            self.user(self.system, f"os.chdir({str(self.there)!r})" + script.format(first="b", second="a", name="two")))

    def test_a_mount_that_stands_still_stops_no_change_and_shows_nothing_old(self):
        (self.here / "old").touch()
        self.assertTrue((self.there / "old").exists())
        self.system.mounts[1].signal(signal.SIGSTOP)
        self.addCleanup(self.system.mounts[1].signal, signal.SIGCONT)
        os.unlink(self.here / "old")
        looker = self.user(self.system, f"""
say("looks")
say(str(os.path.exists({str(self.there / "old")!r})))
""")
        eventually(looker.said, "it has started")
        self.assertTrue(looker.stands_still())
        self.assertEqual(looker.said(), ["looks"])
        self.system.mounts[1].signal(signal.SIGCONT)
        self.finish(looker)
        self.assertEqual(looker.said(), ["looks", "False"])


class Appends(SeveralMounts):
    LINES = 150

    def append_from_all(self, script):
        """`script` appends `line` to `path`, LINES times in each of three processes on two mounts.

        The kernel sends many of these lines in two requests, as they go on behind a page."""
        users = [self.user(self.system, f"""
path = {str(root / "log")!r}
log = os.open(path, os.O_CREAT | os.O_APPEND | os.O_RDWR)
for number in range({self.LINES}):
    line = b"writer {writer}, line %d, " % number + b"x" * (number * 701 % 6000) + b"\\n"
{script}
""") for writer, root in enumerate((self.here, self.there, self.there))]
        self.finish(*users)
        expected = sorted(b"writer %d, line %d, " % (writer, number) + b"x" * (number * 701 % 6000)
                          for writer in range(len(users)) for number in range(self.LINES))
        for root in (self.here, self.there):
            self.assertEqual(sorted((root / "log").read_bytes().splitlines()), expected)

    def test_lines_that_are_synced_are_all_there(self):
        self.append_from_all("    os.write(log, line); os.fsync(log)")

    def test_lines_that_are_written_to_an_open_file_are_all_there(self):
        self.append_from_all("    os.write(log, line)")

    def test_lines_that_are_written_and_closed_are_all_there(self):
        self.append_from_all("""
    file = os.open(path, os.O_APPEND | os.O_WRONLY)
    os.write(file, line)
    os.close(file)
""")

    def test_a_write_that_needs_several_requests_stays_whole(self):
        size = 2_500_000
        self.finish(*[self.user(self.system, f"""
log = os.open({str(root / "log")!r}, os.O_CREAT | os.O_APPEND | os.O_WRONLY)
for _ in range(4):
    assert os.write(log, {letter!r} * {size}) == {size}
""") for letter, root in ((b"a", self.here), (b"b", self.there), (b"c", self.there))])
        content = (self.here / "log").read_bytes()
        records = [content[begin:begin + size] for begin in range(0, len(content), size)]
        self.assertEqual(sorted(record[:1] for record in records), [b"a"] * 4 + [b"b"] * 4 + [b"c"] * 4)
        self.assertTrue(all(record == record[:1] * size for record in records))

    def test_a_reader_sees_whole_lines(self):
        line = b"x" * 150 + b"\n"
        writer = self.user(self.system, f"""
log = os.open({str(self.here / "log")!r}, os.O_CREAT | os.O_APPEND | os.O_WRONLY)
for number in range(1000):
    os.write(log, {line!r})
say("done")
""")
        eventually((self.there / "log").exists, "there is a log")
        sizes = [0]
        while not writer.said():
            content = (self.there / "log").read_bytes()
            self.assertEqual(content, line * (len(content) // len(line)))
            sizes += [len(content), (self.there / "log").stat().st_size]
        self.finish(writer)
        self.assertEqual(sizes, sorted(sizes), "no size goes back")
        self.assertEqual((self.there / "log").stat().st_size, 1000 * len(line))

    def test_an_append_goes_behind_what_was_appended_before(self):
        with open(self.here / "log", "ab", buffering=0) as here, open(self.there / "log", "ab", buffering=0) as there:
            for number in range(50):
                (here, there)[number % 2].write(b"%d " % number)
        self.assertEqual((self.here / "log").read_bytes(), b"".join(b"%d " % number for number in range(50)))


class SharedMemory(SeveralMounts):
    def test_a_write_ahead_log_is_of_one_mount(self):
        first = sqlite3.connect(self.here / "db", isolation_level=None)
        self.addCleanup(first.close)
        self.assertEqual(first.execute("pragma journal_mode=wal").fetchone(), ("wal",))
        first.execute("create table rows (number integer)")
        second = sqlite3.connect(self.there / "db", isolation_level=None)
        with self.assertRaises(sqlite3.OperationalError):
            second.execute("insert into rows values (2)")
        second.close()
        first.execute("insert into rows values (1)")
        self.assertEqual(first.execute("pragma integrity_check").fetchone(), ("ok",))
        first.close()
        second = sqlite3.connect(self.there / "db", isolation_level=None)
        self.addCleanup(second.close)
        second.execute("insert into rows values (2)")
        self.assertEqual(second.execute("select number from rows").fetchall(), [(1,), (2,)])


if __name__ == "__main__":
    cluster.main()
