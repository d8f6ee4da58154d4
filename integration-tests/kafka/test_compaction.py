"""Apache Kafka and we compact the same records, tombstones and transactions."""

import random

from case import SECONDS, Case, User, needs_java, send, value_of
from cluster import Cluster, Kafka, until
from confluent_kafka import OFFSET_BEGINNING, KafkaError, TopicPartition

SETTINGS = {
    "cleanup_policy": "compact",
    "min_compaction_lag_ms": 0,
    "min_cleanable_dirty_ratio": 0.001,
    # Kafka leaves its newest segment alone.
    "segment_ms": 500,
}


def write(user, topic, seed):
    """Returns the table that its committed records give."""
    dice, table = random.Random(seed), {}
    plain, transactional = user.producer(), user.producer(transactional_id=topic)
    transactional.init_transactions(SECONDS)
    for step in range(120):
        keys = [str(dice.randrange(40)) for _ in range(dice.randint(1, 8))]
        value = str(step).ljust(dice.choice([5, 5, 5000]), ".")
        pairs = [(key, None if dice.random() < 0.25 else value) for key in keys]
        ending = dice.choice([None, None, "commit", "abort"])
        if ending:
            transactional.begin_transaction()
        send(transactional if ending else plain, topic, pairs)
        if ending:
            getattr(transactional, f"{ending}_transaction")(SECONDS)
        if ending != "abort":
            table.update(pairs)
    return table


def read(user, topic):
    """The keys and values of a consumer with `read_committed`, apart from the filler."""
    found = []
    with user.consumer(enable_partition_eof=True) as consumer:
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        while True:
            message = consumer.poll(SECONDS)
            if message.error() and message.error().code() == KafkaError._PARTITION_EOF:
                return [it for it in found if it[0] != "filler"]
            found.append((message.key().decode(), value_of(message)))


def compacted(user, topic):
    """All records once no key occurs twice."""

    def is_compact():
        user.write(topic, [("filler", "x" * 2000)])
        found = read(user, topic)
        return len(found) == len(dict(found)) and found

    return until(f"the compaction of {topic}", is_compact, 2 * SECONDS, pause=0.3)


@needs_java
class Compaction(Case):
    def test_a_reader_gets_the_same_records_from_kafka_and_from_us(self):
        self.start(Cluster(flags=["--cleaner-unit=131072"]))
        kafka = self.enterContext(Kafka(settings=["log.cleaner.backoff.ms=200"]))
        for seed in range(3):
            topic, found = f"seed-{seed}", []
            for user in self.user, User(kafka.bootstrap):
                user.create(topic, **SETTINGS)
                table = write(user, topic, seed)
                found.append(compacted(user, topic))
                self.assertTrue(dict(found[-1]) == table, f"seed {seed}")
            self.assertTrue(found[0] == found[1], f"seed {seed}")
