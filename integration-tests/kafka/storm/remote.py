"""Gives Java's producer, which has version 2 of transactions, the methods of confluent-kafka's."""

import itertools
import os
import subprocess
from functools import partialmethod

from cluster import java
from confluent_kafka import KafkaError, KafkaException
from history import History
from timeouts import SCALE


class Jvm:
    """Runs ../java/RemoteProducers.java, for one thread."""

    def __init__(self, history: History) -> None:
        log = "debug" if os.environ.get("STORM_DEBUG") else "warn"
        command, pipe = java("RemoteProducers", SCALE, heap="48m", log=log), subprocess.PIPE
        self.process = subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True)
        self.history, self.numbers = history, itertools.count()

    def call(self, *words: object) -> None:
        print(*words, file=self.process.stdin, flush=True)
        for line in self.process.stdout:
            match line.split():
                case ["done"]:
                    return
                case ["acknowledged", key, offset]:
                    sent = self.history.sent[key]
                    sent.is_acknowledged, sent.offset = True, int(offset)
                case [kind, name]:
                    flags = {"fatal": kind == "fatal", "retriable": kind == "retriable"}
                    raise KafkaException(KafkaError(KafkaError._APPLICATION, name, **flags))
        raise ChildProcessError(f"Java has exited with {self.process.wait()}")

    def close(self) -> None:
        self.process.stdin.close()
        self.process.wait()


class JavaProducer:
    """It takes no timeouts and no callbacks. Acknowledgements go straight into the history."""

    def __init__(self, jvm: Jvm, settings: dict[str, object]) -> None:
        self.jvm, self.number = jvm, next(jvm.numbers)
        jvm.call("new", self.number, *itertools.chain(*settings.items()))

    def _call(self, name: str, _timeout: float | None = None) -> None:
        self.jvm.call(name, self.number)

    init_transactions = partialmethod(_call, "init")
    begin_transaction = partialmethod(_call, "begin")
    commit_transaction = partialmethod(_call, "commit")
    abort_transaction = partialmethod(_call, "abort")

    def produce(self, topic: str, value: bytes, key: str, index: int, **_: object) -> None:
        self.jvm.call("send", self.number, topic, index, key, value.hex())
