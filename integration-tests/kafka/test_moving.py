"""The steps of docs/operations/moving.md, from Kafka to three daemons and back."""

import re
import signal

from case import SECONDS, Case, User, needs_java, send, value_of
from cluster import KAFKA, ROOT, Daemons, Kafka, Server, java, until
from confluent_kafka import KafkaException

PAGE = (ROOT / "docs/operations/moving.md").read_text()
# The test's Kafka has one broker.
OWN_TOPICS = ["config.storage", "offset.storage", "status.storage"]
OWN_TOPICS += ["offset-syncs.topic", "checkpoints.topic", "heartbeats.topic"]
REPLICAS = "".join(f"{it}.replication.factor = 1\n" for it in OWN_TOPICS) + "replication.factor = 1"


@needs_java
class Moving(Case):
    def start_mirror(self, old, new):
        settings = re.search(r"```properties\n(.*?)```", PAGE, re.DOTALL)[1]
        settings = settings.replace("kafka-1:9092", old.bootstrap)
        file = old.folder / "mirror.properties"
        file.write_text(settings.replace("loglog-1:9092", new.bootstrap) + REPLICAS)
        main = "org.apache.kafka.connect.mirror.MirrorMaker"
        mirror = Server("", file, java(main, file, heap="512m", kafka=KAFKA / "mirror")).start()
        self.addCleanup(mirror.stop)
        return mirror

    def write(self, user, count):
        values = [str(len(self.written) + number) for number in range(count)]
        send(user.producer(enable_idempotence=True), "orders", values)
        self.written += values

    def read_until(self, consumer, value):
        while value not in self.seen:
            self.seen.add(value_of(consumer.poll(SECONDS)))
        consumer.commit(asynchronous=False)

    def move(self, source, target):
        """The group runs during the copy, and stops 100 records before the end."""
        old, new = User(source.bootstrap), User(target.bootstrap)

        def copied():
            try:
                return "orders" in new.metadata().topics and new.bounds("orders")[1]
            except KafkaException:
                return 0

        with old.consumer("billing") as consumer:
            consumer.subscribe(["orders"])
            self.write(old, 1000)
            self.read_until(consumer, self.written[-500])
            mirror = self.start_mirror(source, target)
            until("the first copies", copied, 3 * SECONDS, pause=0.5)
            self.write(old, 1000)
            self.read_until(consumer, self.written[-101])
        until("all copies", lambda: copied() >= len(self.written), pause=0.5)

        def has_offset():
            return new.committed("billing", "orders") > len(self.written) - 1000

        until("the group's offset", has_offset, 3 * SECONDS, pause=0.5)
        mirror.stop(signal.SIGTERM)
        self.assertEqual(list(new.read("orders").values()), self.written)
        with new.consumer("billing") as consumer:
            consumer.subscribe(["orders"])
            self.read_until(consumer, self.written[-1])
        self.assertEqual(self.seen, set(self.written))
        for user in old, new:
            own = [name for name in user.metadata().topics if name.endswith(".internal")]
            for name in own + (["orders"] if user is old else []):
                user.admin("delete_topics", [name])

    def test_a_topic_and_its_running_group_move_here_and_back(self):
        self.start(Daemons(3))
        kafka = self.enterContext(Kafka(1))
        self.written, self.seen = [], set()
        source = User(kafka.bootstrap)
        source.create("orders", 2, retention_ms=10**12)
        # So the offsets differ between the systems.
        aborted = source.producer(transactional_id="aborted")
        aborted.init_transactions(SECONDS)
        aborted.begin_transaction()
        send(aborted, "orders", ["aborted"] * 300)
        aborted.abort_transaction(SECONDS)
        self.move(kafka, self.cluster)
        self.assertIn("retention.ms=1000000000000", self.cluster.loglog("topics", "list").stdout)
        self.move(self.cluster, kafka)
