"""Spoils a sound history in each way that the checker must find. It needs no programs."""

import unittest
from unittest import mock

from checker import GROUP, NOTICE_SECONDS, check
from history import History, Outage, Reading, Sent
from records import TOPICS
from timeouts import DELIVERY_SECONDS

IN, LEFT, RIGHT = ("in", 0), ("out", 0), ("out", 1)


class Checker(unittest.TestCase):
    def setUp(self) -> None:
        sent = {
            "a": Sent("producer", 0, IN),
            "b": Sent("producer", 1, IN),
            "first try": Sent("processor", 0, LEFT, "failed", source="a"),
            "A": Sent("processor", 1, LEFT, "processed", source="a"),
            "B": Sent("processor", 2, RIGHT, "processed", source="b"),
            "left": Sent("transactor", 0, LEFT, "pair"),
            "right": Sent("transactor", 1, RIGHT, "pair"),
        }
        outcomes = {"failed": "aborted", "processed": "committed", "pair": "committed"}
        self.history = History(sent, outcomes, is_complete=True)
        # The reference and the group share these lists.
        self.log = {
            IN: [(0, "a"), (1, "b")],
            LEFT: [(2, "A"), (4, "left")],
            RIGHT: [(0, "B"), (2, "right")],
        }
        for partition, records in self.log.items():
            self.history.reference[partition] = Reading("reference", partition, records)
            self.history.readings.append(Reading(GROUP, partition, records))

    def finds(self, *kinds: str) -> None:
        found = check(self.history)
        self.assertEqual({kind for kind, _ in found}, set(kinds), found)

    def test_a_sound_history_passes(self) -> None:
        self.finds()

    def test_only_an_acknowledged_record_must_be_there(self) -> None:
        self.history.sent["c"] = Sent("producer", 2, IN)
        self.finds()
        self.history.sent["c"].is_acknowledged = True
        self.finds("lost")
        self.history.sent["c"].offset = 2
        self.finds("lost")

    def test_a_record_twice(self) -> None:
        self.log[IN].append((2, "b"))
        self.finds("doubled", "lost")

    def test_compaction_may_take_only_the_earlier_copy_of_a_record(self) -> None:
        self.log[IN].append((2, "b"))
        self.history.readings.append(Reading("gateway", IN, [(0, "a"), (2, "b")], range(3)))
        self.finds("doubled", "lost", "offsets")
        with mock.patch.dict(TOPICS, {"in": {"cleanup.policy": "compact"}}):
            self.finds("doubled")
            self.history.readings[-1].records[1] = (1, "b")
            self.finds("doubled", "offsets")
            self.history.sent["B"].source = None
            self.finds("doubled", "lost", "offsets")

    def test_a_writers_records_swapped(self) -> None:
        self.log[IN][:] = [(0, "b"), (1, "a")]
        self.finds("reordered")

    def test_offsets_that_fall(self) -> None:
        self.log[LEFT].reverse()
        self.finds("reordered")

    def test_a_record_that_nobody_sent(self) -> None:
        self.log[IN].append((2, "c"))
        self.finds("invented")

    def test_a_record_in_another_partition(self) -> None:
        self.history.sent["left"].partition = RIGHT
        self.finds("invented")

    def test_an_aborted_record(self) -> None:
        self.history.transactions["pair"] = "aborted"
        self.finds("aborted")

    def test_an_unknown_outcome_allows_all_or_nothing(self) -> None:
        self.history.transactions["pair"] = "unknown"
        self.finds()
        self.log[LEFT].pop()
        self.finds("torn")
        self.log[RIGHT].pop()
        self.finds()

    def test_a_commit_without_records(self) -> None:
        del self.log[LEFT][1], self.log[RIGHT][1]
        self.finds("lost")

    def test_an_input_processed_twice(self) -> None:
        self.history.sent["left"].source = "a"
        self.finds("doubled")

    def test_an_input_processed_only_in_an_aborted_transaction(self) -> None:
        self.history.sent["A"].source = None
        self.finds("lost")

    def test_a_group_may_repeat_but_not_skip(self) -> None:
        self.history.readings.append(Reading(GROUP, IN, [(1, "b")]))
        self.finds()
        del self.history.readings[0]
        self.finds("lost")

    def test_an_acknowledgement_with_another_offset(self) -> None:
        self.history.sent["b"].offset = 0
        self.finds("offsets")

    def test_a_reader_with_other_offsets(self) -> None:
        self.history.readings.append(Reading("other", LEFT, [(3, "A")]))
        self.finds("offsets")

    def test_a_gateway_must_have_all_of_its_span(self) -> None:
        self.history.readings.append(Reading("gateway", IN, [(1, "b")], range(1, 2)))
        self.finds()
        self.history.readings[-1].span = range(2)
        self.finds("offsets")

    def test_digests_differ_only_between_offsets(self) -> None:
        self.history.digests += [("one", 5, "aa"), ("two", 5, "aa"), ("two", 6, "bb")]
        self.finds()
        self.history.digests.append(("one", 6, "aa"))
        self.finds("state")

    def test_a_committed_offset_may_stay_but_not_fall(self) -> None:
        self.history.commits += [("one", IN, 5), ("two", IN, 1), ("one", LEFT, 1), ("one", IN, 5)]
        self.finds()
        self.history.commits.append(("one", IN, 4))
        self.finds("rewound")

    def test_a_committed_offset_falls_only_to_one_that_its_consumer_committed_late(self) -> None:
        self.history.commits += [("one", IN, 5), ("one", IN, 3)]
        self.history.overtaken_commits |= {("one", IN, 4), ("two", IN, 3), ("one", LEFT, 3)}
        self.finds("rewound")
        self.history.overtaken_commits.add(("one", IN, 3))
        self.finds()

    def test_lines_in_logs(self) -> None:
        self.history.logs["one"] = "thread 'main' panicked at\nthe store is damaged"
        self.finds("crashed", "damaged")

    def test_what_a_worker_has_noticed(self) -> None:
        self.history.noticed.append(("crashed", "one exited with 1"))
        self.finds("crashed")

    def test_an_unfinished_run_fails_but_proves_no_loss(self) -> None:
        self.history.is_complete = False
        self.log[RIGHT].clear()
        self.finds("stalled")

    def test_an_empty_run(self) -> None:
        self.history = History(is_complete=True)
        self.finds("stalled")


class AfterAnOutage(unittest.TestCase):
    """Three records were in flight. The first timed out, and the others were written again."""

    BEGAN = 100.0

    def setUp(self) -> None:
        self.a = self.sent(0, -0.1, DELIVERY_SECONDS, failure="_MSG_TIMED_OUT")
        self.b = self.sent(1, 1, DELIVERY_SECONDS + 0.5, is_acknowledged=True, offset=3)
        self.c = self.sent(2, 2, DELIVERY_SECONDS + 0.5, is_acknowledged=True, offset=4)
        self.outage = Outage(self.BEGAN, self.BEGAN + DELIVERY_SECONDS + 0.4, is_total=True)
        self.keys, self.others = "abcbc", []
        self.processed = None

    def sent(self, number: int, sent: float, reported: float, **more: object) -> Sent:
        times = {"sent_at": self.BEGAN + sent, "reported_at": self.BEGAN + reported}
        return Sent("producer", number, IN, **times, **more)

    def finds(self, *kinds: str) -> None:
        sent = {"a": self.a, "b": self.b, "c": self.c}
        history = History(sent, {"all": "committed"}, outages=[self.outage], is_complete=True)
        history.failed += [it for it in sent.values() if it.failure]
        sources = self.processed or self.keys
        for number, source in enumerate(sources):
            sent[f"out {number}"] = Sent("processor", number, LEFT, "all", source)
        outputs = [f"out {number}" for number in range(len(sources))]
        for partition, keys in [(IN, self.keys), (LEFT, outputs)]:
            history.reference[partition] = Reading("reference", partition, [*enumerate(keys)])
            history.readings.append(Reading(GROUP, partition, [*enumerate(keys)]))
        history.readings += self.others
        found = check(history)
        self.assertEqual({kind for kind, _ in found}, set(kinds), found)

    def test_what_was_in_flight_may_be_doubled(self) -> None:
        self.finds()

    def test_a_failed_record_may_be_missing(self) -> None:
        self.keys, self.b.offset, self.c.offset = "bc", 0, 1
        self.finds()

    def test_a_failed_record_keeps_its_place(self) -> None:
        self.keys, self.b.offset, self.c.offset = "bac", 0, 2
        self.finds("reordered")

    def test_the_first_record_to_fail_is_not_doubled(self) -> None:
        self.keys, self.b.offset, self.c.offset = "aabc", 2, 3
        self.finds("doubled")

    def test_no_third_copy(self) -> None:
        self.keys, self.b.offset, self.c.offset = "abcbbc", 4, 5
        self.finds("doubled")

    def test_a_timeout_while_gateways_still_take_batches_allows_one_more_copy(self) -> None:
        self.keys, self.b.offset, self.c.offset = "abcbbc", 4, 5
        self.outage.began_at = self.a.reported_at - 1
        self.finds()
        self.keys, self.b.offset, self.c.offset = "abcbbbc", 5, 6
        self.finds("doubled")

    def test_no_copy_of_a_record_that_a_gateway_had_to_refuse(self) -> None:
        self.c.sent_at = self.BEGAN + NOTICE_SECONDS
        self.finds("doubled", "offsets")

    def test_no_copy_of_a_record_that_was_answered_before_the_timeout(self) -> None:
        self.b.reported_at = self.a.reported_at - 0.1
        self.finds("doubled", "offsets")

    def test_no_copy_if_nothing_has_timed_out(self) -> None:
        self.a.failure = None
        self.finds("doubled", "offsets")

    def test_no_copy_for_the_timeout_of_another_producer(self) -> None:
        self.a.writer = "other"
        self.finds("doubled", "offsets")

    def test_no_copy_of_a_record_that_failed_within_the_outage(self) -> None:
        self.b = self.sent(1, 0.1, DELIVERY_SECONDS + 0.2, failure="_MSG_TIMED_OUT")
        self.finds("doubled")
        self.outage.ended_at = self.b.reported_at - 0.1
        self.finds()

    def test_a_record_that_only_met_refusals_is_not_there(self) -> None:
        self.outage.began_at = self.a.sent_at - NOTICE_SECONDS - 0.1
        self.keys, self.b.offset, self.c.offset = "abc", 1, 2
        self.finds("queued")
        self.outage.is_total = False
        self.finds()

    def test_a_timeout_in_flight_after_the_outage_allows_one_copy(self) -> None:
        self.outage.began_at, self.outage.ended_at = 0, self.a.reported_at - 0.1
        self.finds()
        self.keys, self.b.offset, self.c.offset = "abcbbc", 4, 5
        self.finds("doubled")

    def test_a_timeout_in_the_queue_after_the_outage_allows_none(self) -> None:
        self.outage.began_at, self.outage.ended_at = 0, self.a.reported_at - 0.1
        self.keys, self.b.offset, self.c.offset = "bcbc", 2, 3
        self.finds("doubled", "offsets")

    def test_the_second_copy_is_the_acknowledged_one(self) -> None:
        self.b.offset = 1
        self.finds("offsets")

    def test_a_first_copy_does_not_replace_the_acknowledged_one(self) -> None:
        self.keys = "abcb"
        self.finds("lost")

    def test_first_copies_are_in_order(self) -> None:
        self.keys = "acbbc"
        self.finds("reordered")

    def test_acknowledged_copies_are_in_order(self) -> None:
        self.keys, self.b.offset, self.c.offset = "abccb", 4, 3
        self.finds("reordered")

    def test_a_reader_may_begin_between_the_copies(self) -> None:
        self.others.append(Reading("other", IN, [(2, "c"), (3, "b"), (4, "c")]))
        self.finds()

    def test_each_copy_is_processed_once(self) -> None:
        self.processed = "abcb"
        self.finds("lost")
        self.processed = "abcbcc"
        self.finds("doubled")

    def test_a_failure_before_the_timeout(self) -> None:
        self.a.reported_at -= 1
        self.finds("refused")

    def test_a_failure_after_the_outage(self) -> None:
        self.keys, self.b.offset, self.c.offset = "bc", 0, 1
        self.outage = Outage(0, self.a.sent_at - 0.1)
        self.finds("stalled")


if __name__ == "__main__":
    unittest.main()
