"""A storm's clients, each in a thread of its own. Their waits set the pace of the load.

They have their default settings, apart from what chooses a feature and from the scaled timeouts.
"""

import itertools
import os
import random
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any

import timeouts
from checker import GROUP
from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition
from history import History, Partition, Reading, Sent
from records import INPUTS, OUTPUTS, PARTITIONS, TOPICS, checked_key, value_of
from remote import JavaProducer, Jvm

PROCESSORS = "processors"
IS_CLASSIC = os.environ.get("STORM_PROTOCOL") != "consumer"


class Worker(threading.Thread):
    """Has random numbers of its own, and reports an exception as a violation."""

    def __init__(self, name: str, seed: int, history: History) -> None:
        super().__init__(name=name, daemon=True)
        self.random, self.history = random.Random(f"{seed} {name}"), history
        self.stopping = threading.Event()
        # A factor for its waits.
        self.slowness = 1.0

    def run(self) -> None:
        try:
            self.work()
        except Exception as error:  # noqa: BLE001
            traceback.print_exc()
            self.history.noticed.append(("error", f"{self.name}: {error!r}"))

    def work(self) -> None:
        raise NotImplementedError

    def goes_on(self, seconds: float) -> bool:
        return not self.stopping.wait(seconds * self.slowness)

    def finish(self) -> None:
        self.stopping.set()
        timeouts.wait_for(f"the end of {self.name}", lambda: not self.is_alive())


class Client(Worker):
    def __init__(self, name: str, seed: int, history: History, bootstrap: str) -> None:
        super().__init__(name, seed, history)
        self.identity = {"bootstrap.servers": bootstrap, "client.id": name}
        self.settings = {**timeouts.COMMON, **self.identity}
        if contexts := os.environ.get("STORM_DEBUG"):
            self.settings["debug"] = contexts
        # While this holds it sometimes starts a new instance, which would hide a hang later on.
        self.is_restless = True

    def restarts(self, chance: float) -> bool:
        return self.is_restless and self.random.random() < chance

    def new_consumer(self, group: str, more: dict[str, Any]) -> Consumer:
        own = {"group.id": group, "auto.offset.reset": "earliest", "check.crcs": True}
        own |= timeouts.CLASSIC if IS_CLASSIC else {"group.protocol": "consumer"}
        return Consumer({**self.settings, **timeouts.CONSUMER, **own, **more})


class Writer(Client):
    partitions: list[Partition]

    def __init__(self, name: str, seed: int, history: History, bootstrap: str) -> None:
        super().__init__(name, seed, history, bootstrap)
        self.numbers = itertools.count()
        # None is ever destroyed: with a fenced one that can hang, and stop all threads of Python.
        self.producers: list[Producer] = []

    def compression(self) -> dict[str, str]:
        return {"compression.type": self.random.choice(["none", "none", "gzip"])}

    def new_producer(self, more: dict[str, Any]) -> Producer:
        self.producers.append(Producer({**self.settings, **self.compression(), **more}))
        return self.producers[-1]

    def send(self, producer: Producer, partition: Partition, **origin: str | None) -> None:
        sent = Sent(self.name, next(self.numbers), partition, **origin)
        key = f"{sent.writer}:{sent.number}"
        self.history.sent[key] = sent

        def delivered(error: KafkaError | None, message: Message) -> None:
            sent.reported_at = time.monotonic()
            if error is None:
                sent.is_acknowledged, sent.offset = True, message.offset()
            elif not sent.transaction:
                sent.failure = error.name()
                self.history.failed.append(sent)

        topic, index = partition
        producer.produce(topic, value_of(key.encode()), key, index, on_delivery=delivered)

    def has_written_since(self, then: float) -> bool:
        """Whether each of its partitions has taken a record that it has sent since then."""
        return set(self.partitions) == {
            it.partition
            for it in list(self.history.sent.values())
            if it.writer == self.name and it.sent_at > then and it.is_acknowledged
            if not it.transaction or self.history.transactions[it.transaction] == "committed"
        }


class Source:
    """A consumer that notes all that it gets."""

    def __init__(self, client: Client, group: str, more: dict[str, Any]) -> None:
        self.client, self.history, self.group = client, client.history, group
        self.consumer = client.new_consumer(group, {"on_commit": self._committed, **more})
        self.highest_commits: dict[Partition, int] = {}
        self.readings: dict[Partition, Reading] = {}
        self.taken: list[Message] = []
        # The partitions that have given no record since the last rebalance.
        self.resumed: set[Partition] = set()
        # With the new protocol, each poll after too long a pause puts librdkafka's next heartbeat
        # off by its backoff. After an outage that is so long that it never joins again.
        self.is_stranded = False

    def subscribe(self, topics: set[str]) -> None:
        self.consumer.subscribe(sorted(topics), on_assign=self._assigned, on_revoke=self._forget)

    def _committed(self, _: KafkaError | None, offsets: list[TopicPartition]) -> None:
        """Commits end out of order only if librdkafka has repeated one. A failed one counts, too,
        since only its answer may have been lost."""
        for it in offsets:
            if it.offset < 0:
                continue
            partition = (it.topic, it.partition)
            if it.offset < self.highest_commits.get(partition, 0):
                self.history.note("commits overtaken in their consumer", self.client.name)
                self.history.overtaken_commits.add((self.group, partition, it.offset))
            else:
                self.highest_commits[partition] = it.offset

    def _assigned(self, _: Consumer, partitions: list[TopicPartition]) -> None:
        names, self.resumed = [(it.topic, it.partition) for it in partitions], set(self.readings)
        self.history.note("assignments in groups", f"{self.client.name} {names}")

    def _forget(self, _: Consumer, partitions: list[TopicPartition]) -> None:
        for it in partitions:
            self.readings.pop((it.topic, it.partition), None)
            self.highest_commits.pop((it.topic, it.partition), None)
        self.resumed = set(self.readings)
        self.taken = [it for it in self.taken if (it.topic(), it.partition()) in self.readings]

    def take(self) -> list[Message]:
        """The records that have arrived in the partitions that it still has."""
        self.taken = []
        while (message := self.consumer.poll(0)) is not None:
            if error := message.error():
                self.history.note(f"consumer's error {error.name()}", self.client.name)
                self.is_stranded |= error.code() == KafkaError._MAX_POLL_EXCEEDED and not IS_CLASSIC
                continue
            partition = (message.topic(), message.partition())
            if partition in self.resumed:
                self.resumed.remove(partition)
                # A rebalance pauses all partitions, and librdkafka resumes them at the position
                # that it saw then. A record that `poll` was just handing out comes again.
                if self.readings[partition].records[-1][0] == message.offset():
                    self.history.note("records repeated by a rebalance", self.client.name)
                    del self.readings[partition]
            if partition not in self.readings:
                self.readings[partition] = Reading(self.group, partition)
                self.history.readings.append(self.readings[partition])
            key = checked_key(self.history, message.key(), message.value())
            self.readings[partition].records.append((message.offset(), key))
            self.taken.append(message)
        return self.taken

    def send_offsets(self, producer: Producer) -> None:
        ends = {(it.topic(), it.partition()): it.offset() + 1 for it in self.taken}
        offsets = [TopicPartition(*partition, end) for partition, end in ends.items()]
        member = self.consumer.consumer_group_metadata()
        insist(lambda: producer.send_offsets_to_transaction(offsets, member))

    def rewind(self) -> None:
        """Has the records of the last `take` come again."""
        starts = {(it.topic(), it.partition()): it.offset() for it in reversed(self.taken)}
        for partition, start in starts.items():
            self.consumer.seek(TopicPartition(*partition, start))
            del self.readings[partition]
            self.resumed.discard(partition)


def insist(call: Callable[[], None]) -> None:
    while True:
        try:
            return call()
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise


def name_of(failure: KafkaException) -> str:
    error = failure.args[0]
    return error.str() if error.code() == KafkaError._APPLICATION else error.name()


class Idempotent(Writer):
    """Writes the inputs, and does not repeat those that fail."""

    partitions = INPUTS

    def work(self) -> None:
        producer = self.new_producer({"enable.idempotence": True, **timeouts.IDEMPOTENT})
        while not self.stopping.is_set():
            partition = self.random.choice(INPUTS)
            for _ in range(self.random.randint(1, 4)):
                self.send(producer, partition)
            # It waits in `poll`, so that the history has the true time of each failure.
            until = time.monotonic() + self.random.uniform(0, 0.3) * self.slowness
            while (left := until - time.monotonic()) > 0:
                producer.poll(left + 0.001)
        producer.flush()


class Transactor(Writer):
    """Writes transactions without reading, so it goes on while groups rebalance."""

    partitions = OUTPUTS

    def work(self) -> None:
        self.producer = self.new_instance()
        while self.goes_on(self.random.uniform(0, 0.3)):
            self.transact(None)

    def new_transactional(self) -> Producer:
        return self.new_producer({"transactional.id": self.name, **timeouts.TRANSACTIONAL})

    def new_instance(self) -> Producer:
        producer = self.new_transactional()
        insist(producer.init_transactions)
        return producer

    def transact(self, source: Source | None) -> bool:
        """False if a new instance has taken over, which knows nothing of this transaction."""
        producer, name = self.producer, f"{self.name}:{next(self.numbers)}"
        try:
            try:
                self.write(name, source)
                if self.restarts(0.03):
                    self.fence(name)
                    return False
                if self.random.random() < 0.8:
                    self.history.transactions[name] = "unknown"
                    insist(producer.commit_transaction)
                    self.history.transactions[name] = "committed"
                    return True
            except KafkaException as failure:
                self.history.note(f"transaction's error {name_of(failure)}", name)
                if failure.args[0].fatal():
                    raise
            insist(producer.abort_transaction)
        except KafkaException as failure:
            if not failure.args[0].fatal():
                raise
            event = f"producers replaced after the fatal {name_of(failure)}"
            self.history.note(event, f"{name} {failure}")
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


class JavaTransactor(Transactor):
    def work(self) -> None:
        self.jvm = Jvm(self.history)
        super().work()
        self.jvm.close()

    def new_transactional(self) -> JavaProducer:
        own = {"transactional.id": self.name, **self.compression()}
        return JavaProducer(self.jvm, {**self.identity, **own})


class Processor(Transactor):
    """Makes one output from each input, and commits its offsets in the same transaction."""

    def work(self) -> None:
        self.producer = self.new_instance()
        while not self.stopping.is_set():
            assignor = {} if IS_CLASSIC else {"group.remote.assignor": "range"}
            source = Source(self, PROCESSORS, {"enable.auto.commit": False, **assignor})
            source.subscribe({topic for topic, _ in INPUTS})
            while self.goes_on(0.3) and not self.restarts(0.008) and not source.is_stranded:
                if source.take() and not self.transact(source):
                    break
            source.consumer.close()


class Member(Client):
    """Reads all topics in a cooperative group, which it leaves and joins now and then."""

    def work(self) -> None:
        while not self.stopping.is_set():
            strategy = {"partition.assignment.strategy": "cooperative-sticky"}
            source = Source(self, GROUP, strategy if IS_CLASSIC else {})
            source.subscribe(set(TOPICS))
            while self.goes_on(0.2) and not self.restarts(0.01):
                source.take()
            # While it closes, librdkafka drops fetched records but stores the offsets of the
            # markers among them, so its group skips records, also on Kafka. A pause drops both.
            source.consumer.pause(source.consumer.assignment())
            source.consumer.close()


class Committer(Client):
    """Commits rising offsets without joining its group, so no generation voids a late commit."""

    partition = INPUTS[0]
    # When the last commit that has succeeded was begun.
    committed_at = 0.0

    def work(self) -> None:
        consumer, offsets = self.new_consumer(self.name, {}), itertools.count(1)
        while self.goes_on(0.2):
            offset, began = next(offsets), time.monotonic()
            try:
                place = TopicPartition(*self.partition, offset)
                if error := consumer.commit(offsets=[place], asynchronous=False)[0].error:
                    raise KafkaException(error)
            except KafkaException as failure:
                self.history.note(f"commit's error {name_of(failure)}", offset)
            else:
                self.history.commits.append((self.name, self.partition, offset))
                self.committed_at = began
        consumer.close()


class Reference(Client):
    def work(self) -> None:
        source = Source(self, self.name, {"enable.auto.commit": False})
        source.readings = self.history.reference
        source.consumer.assign([TopicPartition(*it, 0) for it in PARTITIONS])
        while self.goes_on(0.2):
            source.take()
        source.consumer.close()
