"""A storm's clients, each in a thread of its own. Their waits set the pace of the load."""

import itertools
import os
import random
import threading
import traceback
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from checker import GROUP
from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition
from history import History, Partition, Reading, Sent
from records import INPUTS, OUTPUTS, PARTITIONS, TOPICS, checked_key, value_of

PROCESSORS = "processors"
# Timeouts are short, so that faults outlast them.
COMMON = {
    "socket.timeout.ms": 2000,
    "socket.connection.setup.timeout.ms": 2000,
    "reconnect.backoff.ms": 30,
    "reconnect.backoff.max.ms": 300,
    "retry.backoff.max.ms": 300,
    "topic.metadata.refresh.interval.ms": 3000,
    "metadata.max.age.ms": 900_000,
}
CONSUMER = {
    "isolation.level": "read_committed",
    "auto.offset.reset": "earliest",
    "check.crcs": True,
    "session.timeout.ms": 4000,
    "heartbeat.interval.ms": 400,
    "max.poll.interval.ms": 6000,
    "fetch.wait.max.ms": 300,
    "fetch.error.backoff.ms": 200,
}


class Worker(threading.Thread):
    """Has random numbers of its own, and reports an exception as a violation."""

    def __init__(self, name: str, seed: int, history: History) -> None:
        super().__init__(name=name, daemon=True)
        self.random, self.history = random.Random(f"{seed} {name}"), history
        self.stopping = threading.Event()

    def run(self) -> None:
        try:
            self.work()
        except Exception as error:  # noqa: BLE001
            traceback.print_exc()
            self.history.noticed.append(("error", f"{self.name}: {error!r}"))

    def work(self) -> None:
        raise NotImplementedError


class Client(Worker):
    def __init__(self, name: str, seed: int, history: History, bootstrap: str) -> None:
        super().__init__(name, seed, history)
        self.settings = {**COMMON, "bootstrap.servers": bootstrap, "client.id": name}
        if contexts := os.environ.get("STORM_DEBUG"):
            self.settings["debug"] = contexts
        self.numbers = itertools.count()
        self.is_calm = False
        # None is ever destroyed: with a fenced one that can hang, and stop all threads of Python.
        self.producers: list[Producer] = []

    def dares(self, chance: float) -> bool:
        return not self.is_calm and self.random.random() < chance

    def new_producer(self, more: dict[str, Any]) -> Producer:
        own = {
            "enable.idempotence": True,
            "compression.type": self.random.choice(["none", "none", "gzip"]),
            "request.timeout.ms": self.random.choice([1000, 30_000]),
            # The backlog after a fault takes several batches, which are in flight together.
            "batch.num.messages": 8,
        }
        self.producers.append(Producer({**self.settings, **own, **more}))
        return self.producers[-1]

    def send(self, producer: Producer, partition: Partition, **origin: str | None) -> None:
        sent = Sent(self.name, next(self.numbers), partition, **origin)
        key = f"{sent.writer}:{sent.number}"
        self.history.sent[key] = sent

        def delivered(error: KafkaError | None, message: Message) -> None:
            if error is None and message.offset() is not None:
                sent.offset = message.offset()
            elif not sent.transaction:
                self.history.noticed.append(("error", f"{key} has got no offset: {error}"))

        topic, index = partition
        producer.produce(topic, value_of(key.encode()), key, index, on_delivery=delivered)


class Source:
    """A consumer that notes all that it gets."""

    def __init__(self, client: Client, group: str, more: dict[str, Any]) -> None:
        self.client, self.history, self.group = client, client.history, group
        self.consumer = Consumer({**client.settings, **CONSUMER, "group.id": group, **more})
        self.readings: dict[Partition, Reading] = {}
        self.taken: list[Message] = []

    def subscribe(self, topics: set[str]) -> None:
        self.consumer.subscribe(sorted(topics), on_assign=self._assigned, on_revoke=self._forget)

    def _assigned(self, _: Consumer, partitions: list[TopicPartition]) -> None:
        names = [(it.topic, it.partition) for it in partitions]
        self.history.note("assignments in groups", f"{self.client.name} {names}")

    def _forget(self, _: Consumer, partitions: list[TopicPartition]) -> None:
        for it in partitions:
            self.readings.pop((it.topic, it.partition), None)
        self.taken = [it for it in self.taken if (it.topic(), it.partition()) in self.readings]

    def take(self) -> list[Message]:
        """The records that have arrived in the partitions that it still has."""
        self.taken = []
        while (message := self.consumer.poll(0)) is not None:
            if error := message.error():
                self.history.note(f"consumer's error {error.name()}", self.client.name)
                continue
            partition = (message.topic(), message.partition())
            if partition not in self.readings:
                self.readings[partition] = Reading(self.group, partition)
                self.history.readings.append(self.readings[partition])
            key = checked_key(self.history, message.key(), message.value())
            self.readings[partition].records.append((message.offset(), key))
            self.taken.append(message)
        return self.taken

    def ends(self) -> list[TopicPartition]:
        ends = {(it.topic(), it.partition()): it.offset() + 1 for it in self.taken}
        return [TopicPartition(*partition, end) for partition, end in ends.items()]

    def send_offsets(self, producer: Producer) -> None:
        offsets, member = self.ends(), self.consumer.consumer_group_metadata()
        insist(lambda: producer.send_offsets_to_transaction(offsets, member))

    def rewind(self) -> None:
        """Has the records of the last `take` come again."""
        starts = {(it.topic(), it.partition()): it.offset() for it in reversed(self.taken)}
        for partition, start in starts.items():
            self.consumer.seek(TopicPartition(*partition, start))
            del self.readings[partition]


def insist(call: Callable[[], None]) -> None:
    while True:
        try:
            return call()
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise


class Idempotent(Client):
    """Writes the inputs. It never gives up, so each record must be acknowledged."""

    def work(self) -> None:
        producer = self.new_producer({"message.timeout.ms": 0})
        while not self.stopping.wait(self.random.uniform(0, 0.25)):
            partition = self.random.choice(INPUTS)
            for _ in range(self.random.randint(1, 4)):
                self.send(producer, partition)
            producer.poll(0)
        producer.flush()


class Transactor(Client):
    """Writes transactions without reading, so it goes on while groups rebalance."""

    def work(self) -> None:
        self.producer = self.new_instance()
        while not self.stopping.wait(self.random.uniform(0, 0.15)):
            self.transact(None)

    def new_instance(self) -> Producer:
        more = {
            "transactional.id": self.name,
            "transaction.timeout.ms": self.random.choice([3000, 8000]),
            # librdkafka caches a group's coordinator even after it has dropped that broker. It
            # then sends no offsets until one of its connections opens or closes.
            "connections.max.idle.ms": 2200,
        }
        producer = self.new_producer(more)
        insist(producer.init_transactions)
        return producer

    def transact(self, source: Source | None) -> bool:
        """False if a new instance has taken over, which knows nothing of this transaction."""
        producer, name = self.producer, f"{self.name}:{next(self.numbers)}"
        try:
            try:
                self.write(name, source)
                if self.dares(0.025):
                    self.fence(name)
                    return False
                if not self.dares(0.2):
                    self.history.transactions[name] = "unknown"
                    insist(producer.commit_transaction)
                    self.history.transactions[name] = "committed"
                    return True
            except KafkaException as failure:
                self.history.note(f"transaction's error {failure.args[0].name()}", name)
                if failure.args[0].fatal():
                    raise
            insist(producer.abort_transaction)
        except KafkaException as failure:
            self.history.note("producers replaced after an error", f"{name} {failure}")
            self.producer = self.new_instance()
            return False
        self.history.transactions[name] = "aborted"
        if source:
            source.rewind()
        return True

    def write(self, name: str, source: Source | None) -> None:
        self.history.transactions[name] = "aborted"
        self.producer.begin_transaction()
        for partition in self.random.sample(OUTPUTS, self.random.randint(2, 3)):
            self.send(self.producer, partition, transaction=name)
        if source:
            for message in source.taken:
                partition, key = self.random.choice(OUTPUTS), message.key().decode()
                self.send(self.producer, partition, transaction=name, source=key)
            source.send_offsets(self.producer)
        # An abort drops what is not sent yet. Faults and checkpoints should meet open transactions.
        self.stopping.wait(self.random.uniform(0.01, 0.08))

    def fence(self, name: str) -> None:
        """Starts a new instance, and has the old one try to commit."""
        old, self.producer = self.producer, self.new_instance()
        try:
            old.commit_transaction(1)
        except KafkaException:
            self.history.note("producers fenced", name)
        else:
            self.history.noticed.append(("aborted", f"{name} was committed by a fenced producer"))


class Processor(Transactor):
    """Makes one output from each input, and commits its offsets in the same transaction."""

    def work(self) -> None:
        self.producer = self.new_instance()
        while not self.stopping.is_set():
            source = Source(self, PROCESSORS, {"enable.auto.commit": False})
            source.subscribe({topic for topic, _ in INPUTS})
            while not self.stopping.wait(0.2) and not self.dares(0.005):
                if source.take() and not self.transact(source):
                    break
            source.consumer.close()


class Member(Client):
    """Reads all topics in a cooperative group, which it leaves and joins now and then."""

    def work(self) -> None:
        more = {
            "partition.assignment.strategy": "cooperative-sticky",
            "auto.commit.interval.ms": 500,
            "fetch.min.bytes": 10_000,
            # While it closes, librdkafka drops records but stores the offsets of markers.
            "enable.auto.offset.store": False,
        }
        while not self.stopping.is_set():
            source = Source(self, GROUP, more)
            source.subscribe(set(TOPICS))
            while not self.stopping.wait(0.2) and not self.dares(0.01):
                if source.take():
                    # It fails if the partitions are just being revoked.
                    with suppress(KafkaException):
                        source.consumer.store_offsets(offsets=source.ends())
            source.consumer.close()


class Reference(Client):
    def work(self) -> None:
        source = Source(self, self.name, {"enable.auto.commit": False})
        source.readings = self.history.reference
        source.consumer.assign([TopicPartition(*it, 0) for it in PARTITIONS])
        while not self.stopping.wait(0.2):
            source.take()
        source.consumer.close()
