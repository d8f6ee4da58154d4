"""Spoils a sound history in each way that the checker must find. It needs no programs."""

import unittest

from checker import GROUP, check
from history import History, Reading, Sent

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
        self.history.sent["c"].offset = 2
        self.finds("lost")

    def test_a_record_twice(self) -> None:
        self.log[IN].append((2, "b"))
        self.finds("doubled")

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


if __name__ == "__main__":
    unittest.main()
