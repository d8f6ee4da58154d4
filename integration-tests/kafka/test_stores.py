"""Stores that are lost, damaged or do not fit the log, and logs that are trimmed or damaged."""

import contextlib
import json
import shutil
import signal

from case import SECONDS, Case, User, ask, batches, report, send
from cluster import Cluster, until

SMALL_SEGMENTS = ["segment.bytes_max=64 KiB"]
# Too large to lie in its row.
LARGE = "large-" * 2000


class Trims(Case):
    def setUp(self):
        self.start(Cluster(settings=SMALL_SEGMENTS))

    def fill(self):
        """Appends foreign entries, so that a trim can remove all that came before."""
        # One command may make one batch, which no segment's end divides.
        for _ in range(2):
            self.cluster.loglog("append", input=("x" * 1000 + "\n") * 100)

    def trim(self, before):
        trim = self.cluster.loglog("trim", "--before", before)
        read = self.cluster.loglog("read", "--from=0", "--service-entries", "--hex", check=False)
        self.assertIn("trimmed", read.stderr, trim)

    def write_and_trim(self, gateway):
        user = User(gateway.address)
        user.create("compacted", cleanup_policy="compact")
        user.create("forever", retention_ms=-1)
        for topic in "compacted", "forever", "ordinary":
            user.write(topic, ["old", LARGE])
        user.commit("group", "forever", 1)
        self.fill()
        self.trim(int(ask(gateway, "clean").stdout))
        for topic in "compacted", "forever", "ordinary":
            user.write(topic, ["new"])

    def assert_whole(self):
        for topic in "compacted", "forever", "ordinary":
            self.assertEqual(self.user.read(topic), {0: "old", 1: LARGE, 2: "new"})
        self.assertEqual(report(self.gateway, "groups")["group"]["lag"], {"forever": 2})

    def lose_store(self):
        self.gateway.stop()
        shutil.rmtree(self.gateway.data)


class QuickStores(Trims):
    def test_a_deleted_store_is_built_from_a_checkpoint(self):
        self.write_and_trim(self.gateway)
        self.assert_whole()
        self.lose_store()
        self.assertIn("loading a checkpoint", self.gateway.start().ready().output())
        self.assert_whole()

    def test_a_store_behind_the_start_of_the_log_is_replaced(self):
        def states_at_one_offset():
            one, two = (json.loads(it.http("/state")[1]) for it in self.cluster.gateways)
            return one["offset"] == two["offset"] and (one, two)

        self.gateway.stop(signal.SIGTERM)
        other = self.cluster.add_gateway().start().ready()
        self.write_and_trim(other)
        self.assertIn("trimmed beyond the store", self.gateway.start().ready().output())
        self.assertEqual(*until("equal offsets", states_at_one_offset))
        other.stop(signal.SIGTERM)
        self.assert_whole()

    def test_after_its_hold_was_released_a_trimmed_log_needs_its_archive(self):
        self.user.write("t", ["old", LARGE])
        self.lose_store()
        self.cluster.loglog("names", "release", "kafka/checkpoint", "--accept-loss")
        self.fill()
        archive = self.cluster.folder / "archive"
        self.cluster.loglog("archive", archive)
        self.trim("end")
        self.assert_does_not_start(self.gateway, "has no checkpoint")
        self.gateway.command[1] += f",{archive}"
        self.gateway.start().ready()
        self.user.write("t", ["new"])
        self.assertEqual(self.user.read("t"), {0: "old", 1: LARGE, 2: "new"})

    def test_the_store_of_another_log_is_refused(self):
        self.gateway.stop(signal.SIGTERM)
        with Cluster(gateways=0) as other:
            self.gateway.command[1] = f"--endpoints={other.endpoints}"
            self.assert_does_not_start(self.gateway, "made from another log")
            self.assertEqual(other.loglog("read", "--service-entries").stdout, "")


class Stores(Trims):
    def test_a_damaged_store_is_replaced(self):
        self.write_and_trim(self.gateway)
        damages = {
            "empty": lambda _: b"",
            "cut short": lambda data: data[: len(data) // 2],
            "no header": lambda data: bytes(4096) + data[4096:],
            "only a header": lambda data: data[:4096].ljust(len(data), b"\xa5"),
            "a topic's name": lambda data: data.replace(b"forever", b"fOrever"),
            "a record": lambda data: data.replace(b"\x06new", b"\x06nEw"),
        }
        store = self.gateway.data / "kafka.redb"
        self.gateway.stop(signal.SIGTERM)
        sound = store.read_bytes()
        for name, damage in damages.items():
            with self.subTest(name):
                self.gateway.stop()
                store.write_bytes(damage(sound))
                self.gateway.start().ready()
                self.assert_whole()
                self.assertIn("the store is damaged", self.gateway.output())

    def test_an_open_transaction_passes_through_copies_and_a_checkpoint(self):
        self.user.create("kept", retention_ms=-1)
        producer = self.user.producer(transactional_id="id")
        producer.init_transactions(SECONDS)
        producer.begin_transaction()
        send(producer, "kept", ["aborted"])
        producer.abort_transaction(SECONDS)
        producer.begin_transaction()
        values = [f"{number} {LARGE}" for number in range(250)]
        send(producer, "kept", values)
        self.trim(int(ask(self.gateway, "clean").stdout))
        self.lose_store()
        self.gateway.start().ready()
        self.assertEqual(self.user.read("kept"), {})
        send(producer, "kept", ["last"])
        producer.commit_transaction(SECONDS)
        self.assertTrue(self.user.read("kept") == dict(enumerate([*values, "last"], 2)))

    def test_no_trim_takes_a_record_of_a_stopped_gateway(self):
        self.user.write("t", ["old", LARGE])
        self.lose_store()
        self.fill()
        self.assertIn("kafka/checkpoint", self.cluster.loglog("trim", "--before=end").stderr)
        refused = self.cluster.loglog("names", "release", "kafka/checkpoint", check=False)
        self.assertIn("--accept-loss", refused.stderr)
        self.gateway.start().ready()
        self.assertEqual(self.user.read("t"), {0: "old", 1: LARGE})

    def test_the_flag_for_a_log_without_topics_discards_no_store(self):
        self.gateway.stop(signal.SIGTERM)
        self.cluster.loglog("names", "release", "kafka/checkpoint", "--accept-loss")
        self.fill()
        self.trim("end")
        self.gateway.command.append("--no-topics-trimmed")
        self.assert_does_not_start(self.gateway, "has no checkpoint")
        self.lose_store()
        self.gateway.start().ready()
        self.user.write("t", ["a"])
        self.assertEqual(self.user.read("t"), {0: "a"})

    def put_back(self, meanwhile):
        """Brings back a copy of the log that lacks the second of two records."""
        self.user.write("t", ["saved"])
        copy = self.cluster.folder / "copy"
        self.cluster.loglog("backup", self.node.data, copy)
        self.user.write("t", [LARGE])
        meanwhile()
        self.node.stop()
        shutil.rmtree(self.node.data)
        self.cluster.loglog("backup", copy, self.node.data)
        self.start_node()

    def test_a_log_that_was_put_back_gets_a_new_store(self):
        self.put_back(lambda: self.gateway.stop(signal.SIGTERM))
        self.assert_builds_a_new_store()

    def test_a_log_that_was_put_back_and_has_outgrown_the_store_gets_a_new_one(self):
        self.put_back(lambda: self.gateway.stop(signal.SIGTERM))
        self.fill()
        self.assert_builds_a_new_store()

    def assert_builds_a_new_store(self):
        self.gateway.start().ready()
        self.assertIn("the log was restored", self.gateway.output())
        self.assertEqual(self.user.read("t"), {0: "saved"})

    def test_a_running_gateway_ends_when_the_log_is_put_back(self):
        self.put_back(lambda: None)
        with contextlib.suppress(ConnectionError):
            self.assertEqual(self.gateway.http("/health/ready")[0], 503)
        self.assertEqual(self.gateway.process.wait(SECONDS), 1)
        self.assertIn("put back from a copy", self.gateway.output())


class DamagedLog(Trims):
    def setUp(self):
        self.start(Cluster(nodes=3, settings=[*SMALL_SEGMENTS, "data.tail_bytes_max=64 KiB"]))

    def test_a_batch_that_is_damaged_on_one_node_is_served_whole_and_repaired(self):
        def holder(node, text):
            files = [file for file in node.data.rglob("*.seg") if text in file.read_bytes()]
            return files and files[0]

        # The gateway may read from any node, so each has damage in another batch.
        marks = {node: f"<{node.data.name}>".encode() for node in self.cluster.nodes}
        for mark in marks.values():
            self.user.write("t", [LARGE + mark.decode()])
        sound = batches(self.gateway, "t")
        for _ in range(5):
            self.fill()
        for node, mark in marks.items():
            with until("its copy", lambda at=node: holder(at, marks[at])).open("r+b") as file:
                file.seek(file.read().index(mark))
                file.write(b"?")

        def one_is_repaired():
            self.assertTrue(batches(self.gateway, "t") == sound)
            return any(holder(node, mark) for node, mark in marks.items())

        until("a repair", one_is_repaired)
