"""Clients read topics after compaction and retention. The node's clock is put forward for that."""

import shutil
import signal

import clients
from case import CODECS, SECONDS, Case, codecs, report, run, send
from cluster import Cluster, until

DULL = "." * 300


class Retention(Case):
    def setUp(self):
        # With small sizes the cleaner rests for a second between two passes, and not ten minutes.
        self.start(Cluster(flags=["--cleaner-unit=400000"]))
        self.minutes, self.command = 0, self.node.command

    def let_pass(self, minutes):
        """Ages go by the log's time marks. The first step puts one behind all that is written."""
        # The program `faketime` would stand between the node and its signals.
        library = run("faketime", "-f", "+0", "printenv", "LD_PRELOAD").stdout.strip()
        for step in 5, minutes:
            self.minutes += step
            clock = [f"FAKETIME=+{self.minutes}m", "FAKETIME_DONT_FAKE_MONOTONIC=1"]
            self.node.stop(signal.SIGTERM)
            self.node.command = ["env", f"LD_PRELOAD={library}", *clock, *self.command]
            self.start_node()
            # The gateway sees the new time with one `Alive`, and puts it into the next.
            wanted = self.signs_of_life() + 2
            until("the gateway to note the time", lambda n=wanted: self.signs_of_life() >= n)

    def signs_of_life(self):
        return self.cluster.loglog("read", "--service-entries", text=False).stdout.count(b"Alive")

    def assert_all_read(self, topic, pairs):
        for kind in clients.ALL:
            with self.subTest(group := f"{kind.__name__}-{topic}-{self.minutes}"):
                found = kind(self.cluster.bootstrap).read(topic, group, len(pairs))
                self.assertEqual(found, [[0, *pair] for pair in pairs])

    def stored(self, topic):
        return list(self.user.read(topic, isolation_level="read_uncommitted"))

    def test_the_newest_committed_record_of_each_key_stays(self):
        user = self.user
        user.create("t", cleanup_policy="compact", min_cleanable_dirty_ratio=0)
        with self.refused("INVALID_RECORD"):
            user.write("t", [(None, "no key")])
        user.write("t", [("a", "0"), ("b", "1"), ("c", "2"), ("gone", "3")])
        producer = user.producer(transactional_id="id")
        producer.init_transactions(SECONDS)
        for pair, commits in (("b", "4"), False), (("a", "6"), True), (("a", "8"), False):
            producer.begin_transaction()
            send(producer, "t", [pair])
            (producer.commit_transaction if commits else producer.abort_transaction)(SECONDS)
        user.write("t", [("c", "10")])
        user.write("t", [("gone", None)])
        # As in Kafka's active segment, the last batch replaces nothing yet.
        user.write("t", [("d", "12")])

        self.let_pass(120)
        until("compaction", lambda: self.stored("t") == [1, 6, 10, 11, 12])
        staying = [("b", "1"), ("a", "6"), ("c", "10")]
        self.assert_all_read("t", [*staying, ("gone", None), ("d", "12")])

        self.let_pass(25 * 60)
        until("the tombstone to go", lambda: self.stored("t") == [1, 6, 10, 12])
        self.assertEqual(user.bounds("t"), (0, 13))
        self.assert_all_read("t", [*staying, ("d", "12")])

    def test_records_expire_after_the_clock_was_a_year_ahead(self) -> None:
        self.let_pass(365 * 24 * 60)
        self.minutes = 0
        self.let_pass(5)
        for topic, hours in ("short", 1), ("long", 100):
            self.user.create(topic, retention_ms=hours * 3_600_000)
            self.user.write(topic, "a")
        # A record's age counts from the next reading of the clock.
        self.let_pass(5)
        wanted = self.signs_of_life() + 4
        until("the controller to read the clock", lambda: self.signs_of_life() >= wanted)
        self.let_pass(48 * 60)
        until("the record to expire", lambda: self.user.bounds("short") == (1, 1))
        self.assertEqual(self.user.bounds("long"), (0, 1))

    def test_clients_unpack_the_batches_that_compaction_has_rewritten(self):
        for codec in CODECS[1:]:
            self.user.create(codec, cleanup_policy="compact", min_compaction_lag_ms=3_600_000)
            pairs = [(str(n % 200), f"{n}{DULL}") for n in range(300)]
            self.user.write(codec, pairs, compression_type=codec, linger_ms=1000)
            self.assertEqual(codecs(self.gateway, codec), {codec})
            self.user.write(codec, [("last", DULL)], compression_type="gzip")
        self.let_pass(120)
        for codec in CODECS[1:]:
            until("compaction", lambda topic=codec: self.stored(topic) == list(range(100, 301)))
            # Compaction packs with what every client can read.
            self.assertEqual(codecs(self.gateway, codec), {"gzip"})
            self.assert_all_read(codec, [*pairs[100:], ("last", DULL)])

    def test_only_records_beyond_their_age_go(self):
        self.user.create("t", retention_ms=3_600_000)
        self.user.write("t", ["old", "old"])
        self.user.write("unlimited", ["old"])
        self.user.commit("late", "t", 1)
        self.let_pass(40)
        self.user.write("t", ["young"])
        self.let_pass(40)
        until("retention", lambda: self.user.bounds("t") != (0, 3))
        self.assertEqual(self.user.bounds("t"), (2, 3))
        self.assertEqual(report(self.gateway, "groups")["late"]["lag"], {"t": 1})
        for kind in clients.ALL:
            with self.subTest(group := kind.__name__):
                self.user.commit(group, "t", 1)
                found = kind(self.cluster.bootstrap).read("t", group, 1)
                self.assertEqual(found, [[0, "young", "young"]])
        self.gateway.stop()
        shutil.rmtree(self.gateway.data)
        self.gateway.start().ready()
        self.assertEqual(self.user.read("t"), {2: "young"})
        self.assertEqual(self.user.read("unlimited"), {0: "old"})

    def test_a_topic_keeps_at_least_its_bytes(self):
        self.user.create("t", retention_bytes=25_000)
        for _ in range(5):
            self.user.write("t", ["x" * 10_000])
        until("retention", lambda: self.user.bounds("t")[0] >= 2)
        self.assertEqual(self.stored("t"), [2, 3, 4])

    def test_an_empty_group_is_forgotten_after_a_week(self):
        self.user.write("t", ["a"])
        for group in "old", "young":
            self.user.commit(group, "t", 1)
            self.let_pass(4 * 24 * 60)
        until("the old group to go", lambda: "old" not in self.user.groups())
        self.assertEqual(self.user.committed("young", "t"), 1)
