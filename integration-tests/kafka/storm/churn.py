"""Keeps the cleaner busy: a topic whose records die at once, and a compacted one with few keys."""

import random

import timeouts
from confluent_kafka import KafkaError, Message, Producer
from history import Change, History
from records import BUSY, TABLE
from workload import Client

KEYS = 24


class Churn(Client):
    def __init__(self, name: str, seed: int, history: History, bootstrap: str) -> None:
        super().__init__(name, seed, history, bootstrap)
        self.bulk = random.Random(seed)

    def work(self) -> None:
        producer = Producer({**self.settings, "enable.idempotence": True, **timeouts.IDEMPOTENT})
        while self.goes_on(self.random.uniform(0.05, 0.2)):
            producer.poll(0)
            # During an outage more would only wait, and then come all at once.
            if len(producer) < 50:
                topic, index = BUSY
                producer.produce(topic, self.bulk.randbytes(20_000), partition=index)
                for _ in range(3):
                    self.change(producer)
        producer.flush()

    def change(self, producer: Producer) -> None:
        key, number = str(self.random.randrange(KEYS)), len(self.history.changes)
        value = f"{number} ".ljust(self.random.choice([20, 20, 20, 5000]), ".")
        change = Change(key, None if self.random.random() < 0.25 else value)
        self.history.changes.append(change)

        def delivered(error: KafkaError | None, message: Message) -> None:
            change.is_acknowledged, change.offset = error is None, message.offset()

        topic, index = TABLE
        producer.produce(topic, change.value, key, index, on_delivery=delivered)
