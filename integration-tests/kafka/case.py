"""What the tests in test_*.py share. They need kcat, faketime, kafkajs and requirements.txt.

    python -m unittest discover -s integration-tests/kafka            # all
    python -m unittest discover -s integration-tests/kafka -k Quick   # for every change
"""

import contextlib
import faulthandler
import json
import logging
import socket
import struct
import subprocess
import sys
import unittest

from cluster import ENVIRONMENT, KAFKA, PROGRAMS, until
from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewTopic,
)

SECONDS = 60
# In the order of their numbers in a batch.
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
PRODUCE, FETCH, METADATA = 0, 1, 3
needs_java = unittest.skipUnless((KAFKA / "classes").is_dir(), "needs java/install")

# Clients log each refusal and lost connection, which these tests cause on purpose.
logging.getLogger().addHandler(logging.NullHandler())


def run(*command, check=True, **more):
    options = {"capture_output": True, "text": True, "timeout": SECONDS, "env": ENVIRONMENT, **more}
    done = subprocess.run(list(map(str, command)), check=False, **options)
    assert done.returncode == 0 or not check, done.stderr
    return done


def ask(gateway, *arguments, check=True):
    """Runs a command of `loglog-kafka`, and repeats it while a busy machine holds the log up."""

    def answer():
        done = run(PROGRAMS / "loglog-kafka", *arguments, "--gateway", gateway.address, check=False)
        return "lags behind" not in done.stderr and done

    done = until("the gateway to catch up", answer)
    assert done.returncode == 0 or not check, done.stderr
    return done


def report(gateway, kind):
    """The `topics` or `groups`, by their names."""
    return {row["name"]: row for row in json.loads(ask(gateway, kind, "--json").stdout)}


def metrics(server):
    lines = [line for line in server.http("/metrics")[1].splitlines() if line[0] != "#"]
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines)}


def result(futures):
    """The outcome of an admin request about one thing."""
    (future,) = futures.values()
    return future.result(SECONDS)


def connect(gateway):
    return socket.create_connection(tuple(gateway.address.split(":")), SECONDS)


def exchange(connection, kind, version, body):
    """The body of a request's answer, or None if the gateway closes the connection."""
    request = struct.pack(">hhih", kind, version, 1, -1) + body
    with contextlib.suppress(ConnectionError), connection.makefile("rb") as answers:
        connection.sendall(struct.pack(">i", len(request)) + request)
        if length := answers.read(4):
            return answers.read(int.from_bytes(length, "big"))[4:]
    return None


def first_partition(topic):
    """How requests and answers begin a list that has only partition 0 of this topic."""
    return struct.pack(">ih", 1, len(topic)) + topic.encode() + struct.pack(">ii", 1, 0)


def batches(gateway, topic, offset=0):
    """The batches of partition 0 as this very gateway sends them, which no client shows."""
    limits = struct.pack(">iiiibii", -1, 0, 0, 1 << 24, 0, 0, -1)
    wanted = first_partition(topic) + struct.pack(">iqqii", -1, offset, -1, 1 << 24, 0)
    with connect(gateway) as connection:
        answer = exchange(connection, FETCH, 10, limits + wanted)
    rest = answer.partition(first_partition(topic))[2]
    error, end = struct.unpack_from(">hq", rest)
    assert error == 0, f"error {error}"
    rest, found = rest[struct.calcsize(">hqqqii") :], []
    while rest:
        base, length, last_delta = struct.unpack_from(">qi11xi", rest)
        found.append(rest[: 12 + length])
        rest, offset = rest[12 + length :], base + last_delta + 1
    return found + (batches(gateway, topic, offset) if offset < end else [])


def codecs(gateway, topic):
    # This makes it apply what another gateway has acknowledged.
    until("the gateway to catch up", lambda: gateway.http("/health/ready")[0] == 200)
    return {CODECS[batch[22] & 7] for batch in batches(gateway, topic)}


class User:
    """Single steps with confluent-kafka, on partition 0. Refusals raise KafkaException."""

    def __init__(self, bootstrap, **settings):
        self.settings = {"bootstrap_servers": bootstrap, "logger": logging.getLogger(), **settings}

    def _with(self, **more):
        return {name.replace("_", "."): value for name, value in {**self.settings, **more}.items()}

    def admin(self, request, *arguments, **more):
        client = AdminClient(self._with())
        return result(getattr(client, request)(*arguments, **more))

    def groups(self):
        client = AdminClient(self._with())
        return [group.group_id for group in client.list_consumer_groups().result(SECONDS).valid]

    def metadata(self):
        return AdminClient(self._with()).list_topics(timeout=SECONDS)

    def producer(self, **more):
        return Producer(self._with(**more))

    def consumer(self, group="unused", **more):
        usual = {"auto_offset_reset": "earliest", "enable_auto_commit": False, "check_crcs": True}
        settings = self._with(group_id=group, fetch_wait_max_ms=20, **usual, **more)
        return contextlib.closing(Consumer(settings))

    def create(self, topic, partitions=1, **settings):
        settings = {name.replace("_", "."): str(value) for name, value in settings.items()}
        self.admin("create_topics", [NewTopic(topic, partitions, config=settings)])

    def configure(self, topic, name, value):
        entry = ConfigEntry(name, str(value), incremental_operation=AlterConfigOpType.SET)
        change = ConfigResource("topic", topic, incremental_configs=[entry])
        self.admin("incremental_alter_configs", [change])

    def write(self, topic, values, **more):
        send(self.producer(**more), topic, values)

    def read(self, topic, **more):
        """The values by their offsets, up to the end."""
        found = {}

        def has_ended():
            while (message := consumer.poll(0.05)) is not None:
                if message.error() and message.error().code() == KafkaError._PARTITION_EOF:
                    return True
                found[message.offset()] = value_of(message)
            return False

        with self.consumer(enable_partition_eof=True, **more) as consumer:
            consumer.list_topics(topic, SECONDS)
            consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
            until(f"the end of {topic}", has_ended)
        return found

    def bounds(self, topic):
        with self.consumer() as consumer:
            return consumer.get_watermark_offsets(TopicPartition(topic, 0), SECONDS)

    def commit(self, group, topic, offset):
        with self.consumer(group) as consumer:
            consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)

    def committed(self, group, topic):
        with self.consumer(group) as consumer:
            return consumer.committed([TopicPartition(topic, 0)], SECONDS)[0].offset


def send(producer, topic, values):
    """Waits until all are acknowledged. A value is its own key, unless it is a pair of both."""
    errors = []
    # Otherwise the client may wait for a second before it looks the topic up.
    producer.list_topics(topic, SECONDS)
    for item in values:
        key, value = item if isinstance(item, tuple) else (item[:20], item)
        producer.produce(topic, value, key, 0, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(SECONDS) == 0, "no acknowledgement"
    for error in filter(None, errors):
        raise KafkaException(error)


def value_of(message):
    if message.error():
        raise KafkaException(message.error())
    return message.value() and message.value().decode()


class Case(unittest.TestCase):
    cluster = None

    def run(self, result=None):
        # Shows where a client hangs.
        faulthandler.dump_traceback_later(5 * SECONDS)
        before = len(result.failures) + len(result.errors)
        super().run(result)
        faulthandler.cancel_dump_traceback_later()
        if len(result.failures) + len(result.errors) > before:
            print(*getattr(self, "outputs", []), sep="\n", file=sys.stderr)
        return result

    def tearDown(self):
        started = [it for it in self.cluster.gateways if it.process] if self.cluster else []
        self.outputs = [f"--- {it.log.name}\n{it.output()[-2000:]}" for it in started]
        for gateway in started:
            self.assertNotIn("panicked", gateway.output())

    def start(self, cluster):
        """Runs the cluster until the test ends."""
        self.cluster = self.enterContext(cluster)
        self.node = cluster.nodes[0]
        self.gateway = cluster.gateways[0] if cluster.gateways else cluster.add_gateway()
        self.user = User(cluster.bootstrap)

    def start_node(self):
        self.node.start()
        until("a leader", lambda: self.cluster.loglog("end", check=False).returncode == 0)

    @contextlib.contextmanager
    def refused(self, code):
        with self.assertRaises(KafkaException) as raised:
            yield
        self.assertIn(code, raised.exception.args[0].name())

    def assert_does_not_start(self, gateway, why):
        gateway.start()
        until("its end", lambda: not gateway.is_running() or "serving " in gateway.output())
        self.assertEqual(gateway.process.poll(), 1, gateway.output())
        self.assertIn(why, gateway.output())
