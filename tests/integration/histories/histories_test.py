"""Histories: what several processes on several mounts did and were answered while servers died. Most of this file tests
the judge itself, with small histories that could have happened and some that could not."""

import json
import sys
import unittest

import cluster
import histories
from cluster import Scenario
from history_data import judge_appends, judge_sections, judge_units
from history_events import Event
from history_names import judge_modes, judge_names
from history_orders import EXISTS, Change, Look, impossible


def event(kind, mount, begin, end, path="a", answer="ok", **details):
    return Event("", kind, mount, begin, end, path=path, answer=answer, **details)


class Orders(unittest.TestCase):
    def set_to(self, value, begin, end):
        return Change(begin, end, lambda _: (value,))

    def look(self, value, begin, end):
        return Look(begin, end, ((0, value),))

    def test_a_look_sees_the_change_before_it_or_one_beside_it(self):
        first, second = self.set_to(1, 10, 20), self.set_to(2, 30, 40)
        for value, begin, end, fits in ((None, 0, 5, True), (None, 5, 15, True), (None, 21, 25, False),
                                        (1, 5, 9, False), (1, 15, 16, True), (1, 21, 25, True), (1, 35, 50, True),
                                        (1, 41, 50, False), (2, 25, 29, False), (2, 35, 36, True), (2, 41, 50, True),
                                        (EXISTS, 0, 9, False), (EXISTS, 41, 50, True)):
            with self.subTest(value=value, begin=begin, end=end):
                look = self.look(value, begin, end)
                self.assertEqual(impossible((None,), [first, second, look]), [] if fits else [look])

    def test_all_looks_agree_on_the_order_of_changes(self):
        changes = [self.set_to(1, 10, 30), self.set_to(2, 10, 30)]
        last = [self.look(2, 40, 41), self.look(2, 42, 43), self.look(1, 44, 45)]
        self.assertEqual(impossible((None,), [*changes, *last]), last[2:])
        early = [self.look(1, 11, 12), self.look(2, 13, 14), self.look(1, 15, 16)]
        self.assertEqual(impossible((None,), [*changes, *early]), early[2:])
        self.assertEqual(impossible((None,), [*changes, *early[:2]]), [])

    def test_a_change_that_cannot_have_its_answer_ends_the_search(self):
        def take(state):
            return (None,) if state == (1,) else None
        takes = [Change(10, 20, take), Change(12, 22, take)]
        self.assertEqual(impossible((1,), takes[:1]), [])
        self.assertEqual(impossible((1,), takes), takes[1:])


class Names(unittest.TestCase):
    def assert_faults(self, history, faulty, lag=0):
        self.assertEqual([fault.event for fault in judge_names(history, lag)], [history[number] for number in faulty])

    def test_a_name_leads_to_what_was_put_there(self):
        history = [event("create", 0, 0, 10, answer=7), event("stat", 1, 11, 12, answer=7),
                   event("create", 1, 13, 14, answer="EEXIST"), event("place", 1, 20, 30, inode=8),
                   event("open", 0, 31, 32, answer=8), event("unlink", 1, 40, 50),
                   event("stat", 0, 51, 52, answer="ENOENT")]
        self.assert_faults(history, [])
        self.assert_faults([*history, event("stat", 0, 51, 52, answer=8)], [7])
        self.assert_faults([*history, event("create", 0, 60, 61, answer="EEXIST")], [7])
        self.assert_faults([*history, event("unlink", 0, 60, 61)], [7])
        self.assert_faults([*history, event("stat", 0, 60, 61, answer="EIO")], [7])

    def test_one_of_two_creates_wins(self):
        history = [event("create", 0, 0, 10, answer=7), event("create", 1, 0, 9, answer="EEXIST")]
        self.assert_faults(history, [])
        self.assert_faults([history[0], event("create", 1, 0, 11, answer=8)], [1])

    def test_a_rename_is_one_step(self):
        history = [event("create", 0, 0, 10, answer=7), event("rename", 0, 20, 50, other="b"),
                   event("stat", 1, 30, 31, answer=7)]
        self.assert_faults([*history, event("stat", 1, 32, 33, "b", "ENOENT")], [])
        self.assert_faults([*history, event("stat", 1, 34, 35, "b", 7), event("stat", 1, 36, 37, "a", 7)], [4])
        self.assert_faults([*history, event("stat", 1, 34, 35, "a", "ENOENT"),
                            event("stat", 1, 36, 37, "b", "ENOENT")], [4])
        self.assert_faults([*history, event("rename", 1, 60, 61, other="b", answer="ENOENT")], [])

    def test_two_mounts_may_succeed_in_the_same_rename(self):
        history = [event("create", 0, 0, 10, answer=7), event("rename", 0, 20, 50, other="b")]
        self.assert_faults([*history, event("rename", 1, 40, 60, other="b"), event("open", 1, 61, 62, "b", 7)], [])
        self.assert_faults([*history, event("rename", 1, 51, 60, other="b")], [2])
        self.assert_faults([*history, event("rename", 1, 40, 60, other="c")], [2])

    def test_folders(self):
        history = [event("create", 0, 0, 1, "d/a", "ENOENT"), event("mkdir", 0, 2, 3, "d"),
                   event("create", 1, 4, 5, "d/a", 7), event("rmdir", 0, 6, 7, "d", "ENOTEMPTY"),
                   event("list", 0, 8, 9, "d", {"a": 7}), event("list", 0, 8, 9, "", {"d": "directory"})]
        self.assert_faults(history, [])
        self.assert_faults([*history, event("list", 0, 10, 11, "d", {})], [6])
        self.assert_faults([*history, event("rmdir", 0, 10, 11, "d")], [6])
        self.assert_faults([*history, event("mkdir", 0, 10, 11, "d", "ENOENT")], [6])

    def test_no_mount_may_answer_from_before_a_call_that_has_returned(self):
        history = [event("create", 0, 0, 10, answer=7), event("unlink", 0, 20, 30)]
        for mount in (0, 1):
            self.assert_faults([*history, event("stat", mount, 31, 32, answer=7)], [2], lag=100)

    def test_only_the_mount_that_is_making_a_change_may_see_it_late(self):
        history = [event("create", 0, 0, 10, answer=7), event("unlink", 0, 20, 60),
                   event("stat", 1, 30, 31, answer="ENOENT")]
        late = event("stat", 0, 40, 41, answer=7)
        self.assert_faults([*history, late], [], lag=20)
        self.assert_faults([*history, late], [3], lag=4)
        self.assert_faults([*history, late._replace(mount=2)], [3], lag=20)
        self.assert_faults([*history, late._replace(kind="open")], [3], lag=20)
        self.assert_faults([*history, late._replace(mount=2), event("mkdir", 2, 20, 60, "d")], [3], lag=20)

    def test_a_change_under_way_does_not_hide_one_that_has_returned(self):
        history = [event("create", 0, 0, 10, answer=7), event("unlink", 0, 20, 60), event("place", 1, 25, 30, inode=8)]
        self.assert_faults([*history, event("stat", 0, 35, 36, answer=8)], [], lag=100)
        self.assert_faults([*history, event("stat", 0, 35, 36, answer=7)], [3], lag=100)

    def test_only_a_rename_that_has_lost_its_source_may_be_stale(self):
        history = [event("create", 0, 0, 10, answer=7), event("rename", 0, 20, 50, other="b", answer="ESTALE")]
        self.assert_faults(history, [1])
        self.assert_faults([*history, event("rename", 1, 20, 50, other="b")], [])

    def test_modes(self):
        history = [event("chmod", 0, 10, 20, inode=7, mode=0o600), event("stat", 0, 5, 9, answer=7, mode=0o644),
                   event("stat", 1, 21, 22, answer=7, mode=0o600)]
        self.assertEqual(judge_modes(history, 0, 0o644), [])
        history.append(event("stat", 1, 23, 24, answer=7, mode=0o644))
        self.assertEqual([fault.event for fault in judge_modes(history, 0, 0o644)], history[3:])
        self.assertEqual([fault.event for fault in judge_modes(history, 100, 0o644)], history[3:])


class Units(unittest.TestCase):
    def write(self, value, mount, begin, end, settled):
        return event("write", mount, begin, end, value=value, first=0, units=1, settled=settled)

    def read(self, value, mount, begin, end, asked=0):
        return event("read", mount, begin, end, answer=[value], asked=asked or begin)

    def assert_reads(self, writes, reads):
        """reads: each with whether it could have happened."""
        for read, fits in reads:
            with self.subTest(read=read):
                self.assertEqual([fault.event for fault in judge_units([*writes, read])], [] if fits else [read])

    def test_an_open_sees_what_was_closed_before(self):
        writes = [self.write("x", 0, 10, 11, 20), self.write("y", 0, 30, 31, 40)]
        self.assert_reads(writes, [
            (self.read("", 1, 0, 9), True), (self.read("", 1, 12, 15), True), (self.read("", 1, 21, 22), False),
            (self.read("x", 1, 0, 9), False), (self.read("x", 1, 12, 15), True), (self.read("x", 1, 35, 39), True),
            (self.read("x", 1, 41, 42), False), (self.read("y", 1, 41, 42), True), (self.read("z", 1, 41, 42), False)])

    def test_a_mount_sees_its_own_writes_at_once(self):
        writes = [self.write("x", 0, 10, 11, 20), self.write("y", 0, 12, 13, 20)]
        self.assert_reads(writes, [(self.read("x", 0, 14, 15), False), (self.read("x", 1, 14, 15), True),
                                   (self.read("x", 0, 0, 15, asked=14), False), (self.read("y", 0, 14, 15), True)])

    def test_after_writes_at_the_same_time_all_read_the_same(self):
        writes = [self.write("x", 0, 10, 11, 20), self.write("y", 1, 10, 11, 20)]
        reads = [self.read("x", 0, 30, 31), self.read("x", 1, 32, 33), self.read("y", 1, 34, 35)]
        self.assertEqual(judge_units([*writes, *reads[:2]]), [])
        self.assertEqual(judge_units([*writes, reads[2]]), [])
        self.assertIn(reads[2], [fault.event for fault in judge_units([*writes, *reads])])
        writes.append(self.write("z", 0, 40, 41, 50))
        later = self.read("y", 1, 42, 43)
        self.assertEqual(judge_units([*writes, later]), [])
        self.assertEqual([fault.event for fault in judge_units([*writes, reads[0], later])], [later])

    def test_what_a_dead_mount_had_not_closed_may_be_there_or_not(self):
        writes = [self.write("x", 0, 10, 11, 20), self.write("y", 1, 30, 31, 60)._replace(kind="lost")]
        for begin in (40, 70):
            self.assert_reads(writes, [(self.read("x", 0, begin, begin + 1), True),
                                       (self.read("y", 0, begin, begin + 1), True),
                                       (self.read("", 0, begin, begin + 1), False)])
        reads = [self.read("x", 0, 70, 71), self.read("y", 0, 72, 73)]
        self.assertEqual([fault.event for fault in judge_units([*writes, *reads])], reads[1:])

    def test_a_truncation_empties(self):
        writes = [self.write("x", 0, 10, 11, 20), event("truncate", 1, 30, 31, first=0, units=1, settled=31)]
        self.assert_reads(writes, [(self.read("x", 0, 32, 33), False), (self.read("", 0, 32, 33), True)])

    def test_a_mount_that_changes_a_file_may_miss_its_new_end(self):
        change = event("write", 1, 5, 50, value="w", first=2, units=1, settled=50)
        writes = [change, self.write("x", 0, 10, 11, 20)]
        self.assert_reads(writes, [(self.read("", 1, 30, 31), True), (self.read("", 0, 30, 31), False),
                                   (self.read("", 1, 51, 52), False), (self.read("y", 1, 30, 31), False),
                                   (event("read", 1, 30, 31, answer=["", "", "w"], asked=30), False)])


    def test_only_a_read_beside_a_write_of_its_own_mount_is_torn(self):
        self.assert_reads([self.write("x", 0, 10, 20, 40)], [
            (self.read("(torn) x", 0, 15, 16), True), (self.read("(torn) x", 1, 15, 16), False),
            (self.read("(torn) x", 0, 21, 22), False), (self.read("(torn) x", 0, 5, 22, asked=21), False)])


class Appends(unittest.TestCase):
    HISTORY = [event("append", 0, 10, 11, value="x", settled=20), event("append", 1, 12, 13, value="y", settled=20)]

    def faulty(self, *reads):
        return [fault.event for fault in judge_appends([*self.HISTORY, *reads])]

    def read(self, begin, end, *answer, mount=2):
        return event("read", mount, begin, end, answer=list(answer), asked=begin)

    def test_each_record_is_there_once_and_in_order(self):
        good = self.read(30, 31, "x", "y")
        self.assertEqual(self.faulty(good, self.read(12, 13, "x"), self.read(12, 13)), [])
        for wrong in (["y", "x"], ["x"], ["x", "y", "x"], ["x", "", "y"], ["x", "z"], []):
            with self.subTest(answer=wrong):
                self.assertNotEqual(self.faulty(self.read(30, 31, *wrong)), [])

    def test_the_size_covers_what_is_over(self):
        reads = [self.read(30, 31, "x", "y")]
        for begin, size, fits in ((5, 0, True), (5, 1, False), (10, 1, True), (12, 0.5, False), (12, 2, True),
                                  (30, 2, True), (30, 1, False), (30, 2.5, False), (30, 3, False)):
            with self.subTest(begin=begin, size=size):
                stat = event("stat", 2, begin, begin + 1, answer=size)
                self.assertEqual(self.faulty(*reads, stat), [] if fits else [stat])

    def test_reads_agree_and_do_not_go_back(self):
        good = self.read(30, 31, "x", "y")
        for wrong in (self.read(30, 31, "x"), self.read(30, 31, "y"), self.read(5, 9, "x"),
                      self.read(12, 12, mount=0)):
            with self.subTest(read=wrong):
                faulty = self.faulty(good, wrong)
                self.assertEqual(faulty, [wrong] * len(faulty) or [wrong])


class Sections(unittest.TestCase):
    def section(self, begin, asked, settled, end, found, left, kind="section"):
        return event(kind, 0, begin, end, other=found, value=left, asked=asked, settled=settled)

    def test_each_owner_finds_what_the_last_one_left(self):
        history = [self.section(0, 1, 9, 10, "", "x"), self.section(2, 11, 19, 20, "x", "y"),
                   self.section(2, 21, 29, 30, "y", "y", "look"), self.section(2, 22, 28, 30, "y", "y", "look")]
        self.assertEqual(judge_sections(history), [])
        for wrong in (self.section(31, 32, 33, 34, "x", "z"), self.section(31, 32, 33, 34, "x", "x", "look"),
                      self.section(2, 25, 26, 30, "y", "z")):
            with self.subTest(section=wrong):
                self.assertNotEqual(judge_sections([*history, wrong]), [])


class RealMounts(Scenario):
    def test_a_short_history(self):
        outcome = histories.outcome_of(self.cluster(dataservers=4), seed=7, seconds=12)
        # The same seed does not repeat the timing. So the report comes before the servers' logs, where it is still
        # seen if the output is cut short.
        print(outcome.report(), file=sys.stderr)
        self.assertFalse(any(outcome.faults.values()), outcome.report())
        self.assertGreater(len(outcome.events), 30)
        self.assertGreater(sum(outcome.disturbances.values()), 0)
        self.assertEqual(Event(*json.loads(json.dumps(outcome.events[0]))), outcome.events[0])

    @cluster.original_layout
    def test_a_short_history_across_dataservers(self):
        self.test_a_short_history()


if __name__ == "__main__":
    cluster.main()
