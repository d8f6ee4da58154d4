"""A light and steady load from any of five clients, and what became of it.

Each client runs in a process of its own, so that one that hangs can be killed: workers.py,
../js/kafka-load.js or java/Load.java. Its argument is JSON, with `bootstrap`, `pause_ms` and
`jobs`. A job has a `role`, a `name`, a `topic`, and `settings` in that client's own words.

- `produce` sends the numbers from 0 on, with idempotence. Each is its own key.
- `consume` reads as a member of the group `group`.
- `transact` commits one number and one offset in each transaction. After an error it aborts. Only
  if that fails too does it start a new producer, as an application would.

The process prints lines `NAME EVENT DETAIL`. The events `sent`, `done` and `failed` have a number,
and `error` has a text. After the line `hold` on its input it begins no new send or transaction,
and after `go` it goes on. It ends with its input.
"""

import json
import subprocess
import sys
import threading
import time
from collections import Counter
from pathlib import Path

from case import SECONDS, User, value_of
from cluster import ENVIRONMENT, ROOT, java, until
from confluent_kafka import OFFSET_BEGINNING, KafkaError, TopicPartition

CLIENTS = ["confluent-kafka", "kafka-python", "aiokafka", "kafkajs", "java"]


class Job:
    """`sent`, `done` and `failed` give the time of that event for each number."""

    def __init__(self, role, name, topic, group=None, settings=None):
        self.role, self.name, self.topic = role, name, topic
        self.order = {"role": role, "name": name, "topic": topic, "group": group}
        self.order["settings"] = settings or {}
        self.sent, self.done, self.failed = {}, {}, {}
        self.errors = Counter()

    def note(self, event, detail):
        if event == "error":
            self.errors[detail] += 1
        else:
            events = {"sent": self.sent, "done": self.done, "failed": self.failed}
            events[event].setdefault(int(detail), time.monotonic())

    def unanswered(self):
        return set(self.sent) - set(self.done) - set(self.failed)

    def has_succeeded_after(self, moment):
        """Whether a send or a transaction that began after this moment has succeeded."""
        return any(self.sent[number] > moment for number in list(self.done))


class Load:
    """One client's process. Use it in a `with`, inside that of the system."""

    def __init__(self, system, client, jobs, pause_ms=500):
        self.jobs = {job.name: job for job in jobs}
        orders = [job.order for job in jobs]
        order = json.dumps({"bootstrap": system.bootstrap, "pause_ms": pause_ms, "jobs": orders})
        if client == "java":
            self.command = java("Load", order, log="warn")
        elif client == "kafkajs":
            self.command = ["node", ROOT / "integration-tests/js/kafka-load.js", order]
        else:
            self.command = [sys.executable, Path(__file__).with_name("workers.py"), client, order]
        self.log = system.folder / f"{jobs[0].name}.log"

    def __enter__(self):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True, "bufsize": 1}
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command, stderr=log, env=ENVIRONMENT, **pipes)
        self.listener = threading.Thread(target=self._listen)
        self.listener.start()
        return self

    def _listen(self):
        for line in self.process.stdout:
            name, event, detail = line.rstrip("\n").split(" ", 2)
            self.jobs[name].note(event, detail)

    def hold(self):
        print("hold", file=self.process.stdin)

    def go(self):
        print("go", file=self.process.stdin)

    def __exit__(self, failure, *_):
        has_died = self.process.poll() is not None
        with self.process:
            self.process.kill()
            self.listener.join()
        if failure or has_died:
            end = self.log.read_text(errors="replace")[-2000:]
            print(f"--- {self.log.name}\n{end}", file=sys.stderr)
        assert not has_died, f"the client of {self.log.stem} has ended"


def stragglers(jobs, is_done, seconds=SECONDS):
    """Waits until all jobs are done. Returns the names of those that are not by the deadline."""
    deadline = time.monotonic() + seconds
    while (left := [job.name for job in jobs if not is_done(job)]) and time.monotonic() < deadline:
        time.sleep(0.1)
    return left


def copies(system, topic):
    """How often each number is in the topic, outside aborted and open transactions."""
    found, ended = Counter(), set()

    def has_ended():
        while (message := consumer.poll(0.05)) is not None:
            if message.error() and message.error().code() == KafkaError._PARTITION_EOF:
                ended.add(message.partition())
            else:
                found[int(value_of(message))] += 1
        return len(ended) == len(partitions)

    with User(system.bootstrap).consumer(enable_partition_eof=True) as consumer:
        partitions = consumer.list_topics(topic, SECONDS).topics[topic].partitions
        consumer.assign([TopicPartition(topic, it, OFFSET_BEGINNING) for it in partitions])
        until(f"the end of {topic}", has_ended)
    return found


def print_table(rows):
    """Prints dictionaries that have the same keys."""
    lines = [list(rows[0]), *([str(value) for value in row.values()] for row in rows)]
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    for line in lines:
        print("  ".join(map(str.ljust, line, widths)).rstrip())


def print_errors(jobs):
    """Prints the three most frequent errors of each job."""
    for job in jobs:
        for error, count in job.errors.most_common(3):
            print(f"{job.name}: {count} times {error}")
