"""A topic's settings: their values, sources and checks, and that only they delete its records."""

import itertools
import json
import signal
import warnings
from collections import Counter
from collections.abc import Iterator
from typing import Any

from case import Case, needs_java, result
from cluster import Cluster, Daemons, Kafka, until
from confluent_kafka import KafkaException
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    ConfigSource,
    NewTopic,
)

type Values = dict[str, str | None]
type Shown = dict[str, tuple[str, str]]
# `create`, `replace`, or an incremental operation, with its values.
type Step = tuple[str, Values]

OWN, INHERITED, BUILT_IN = "DYNAMIC_TOPIC_CONFIG", "STATIC_BROKER_CONFIG", "DEFAULT_CONFIG"
WEEK = "604800000"
ARCHIVE = ["archive.url={folder}/archive", "archive.serve=true"]
TIER, LOCAL_MS = "remote.storage.enable", "local.retention.ms"


class Admin:
    def __init__(self, bootstrap: str) -> None:
        self.client = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0})

    def do(self, topic: str, how: str, values: Values) -> str:
        """Returns the name of the error, or an empty text."""
        try:
            result(self._send(topic, how, values))
        except KafkaException as error:
            return error.args[0].name()
        return ""

    def _send(self, topic: str, how: str, values: Values) -> dict[Any, Any]:
        if how == "create":
            return self.client.create_topics([NewTopic(topic, 1, config=values)])
        if how == "replace":
            with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
                return self.client.alter_configs([ConfigResource("topic", topic, values)])
        operation = AlterConfigOpType[how.upper()]
        entries = [ConfigEntry(*it, incremental_operation=operation) for it in values.items()]
        change = ConfigResource("topic", topic, incremental_configs=entries)
        return self.client.incremental_alter_configs([change])

    def show(self, name: str, kind: str = "topic") -> Shown:
        """Each setting's value and source. A missing topic has none."""
        try:
            found = result(self.client.describe_configs([ConfigResource(kind, name)]))
        except KafkaException as error:
            assert error.args[0].name() == "UNKNOWN_TOPIC_OR_PART", error
            return {}
        return {key: (it.value, ConfigSource(it.source).name) for key, it in found.items()}


class QuickSettings(Case):
    def test_an_inherited_value_has_a_brokers_source_and_returns(self) -> None:
        self.start(Daemons(1, ['kafka.topic_defaults=["retention.ms=7d"]']))
        admin, large = Admin(self.cluster.bootstrap), {"max.message.bytes": "20971520"}
        for how, values, retention in [
            ("create", large, (WEEK, INHERITED)),
            ("replace", large, (WEEK, INHERITED)),
            ("set", {"retention.ms": WEEK}, (WEEK, OWN)),
            ("delete", {"retention.ms": None}, (WEEK, INHERITED)),
            ("replace", {"retention.ms": "-1"}, ("-1", OWN)),
            ("replace", large, (WEEK, INHERITED)),
        ]:
            self.assertEqual(admin.do("t", how, values), "")
            self.assertEqual(admin.show("t")["retention.ms"], retention, (how, values))
        self.assertEqual(admin.show("t")["max.message.bytes"], ("20971520", OWN))
        self.assertEqual(admin.show("1", "broker")["log.retention.ms"], (WEEK, INHERITED))

        self.cluster.loglog("topics", "set", "t", "retention.ms=30d")
        refused = self.cluster.loglog("topics", "set", "t", "retention.ms=", check=False)
        self.assertIn("may delete at once", refused.stderr)
        told = self.cluster.loglog("topics", "set", "t", "retention.ms=", "--yes").stdout
        self.assertRegex(told, rf"settings +max.message.bytes=\d+\ninherited +retention.ms={WEEK}")

    def test_a_changed_default_spares_topics_and_one_gateway_changes_none(self) -> None:
        self.start(Cluster(1, 1, flags=["--topic-default=retention.ms=7d"]))
        self.user.create("old")
        odd = self.cluster.add_gateway("--topic-default=retention.ms=1s").start().ready()

        def change(path: str) -> str:
            return json.loads(odd.http(path, "POST")[1])["settings"]["retention.ms"]

        self.assertEqual(change("/topics/create?name=new"), WEEK)
        self.assertEqual(change("/topics/set?name=old&set=retention.ms="), WEEK)
        self.gateway.stop(signal.SIGTERM)
        admin = Admin(odd.address)
        self.assertEqual(admin.do("old", "replace", {"segment.ms": "5"}), "")
        self.assertEqual(admin.show("old")["retention.ms"], (WEEK, INHERITED))
        self.assertEqual(change("/topics/set?name=old&set=retention.ms="), "1000")

    def test_what_kafka_refuses_of_the_tier_is_refused(self) -> None:
        self.start(Daemons(1, ARCHIVE))
        admin = Admin(self.cluster.bootstrap)
        self.cluster.loglog(
            "topics", "create", "t", "retention.ms=7d", f"{TIER}=true", f"{LOCAL_MS}=1d"
        )
        self.assertEqual(admin.show("t")[LOCAL_MS], ("86400000", OWN))
        for how, values in [
            ("set", {LOCAL_MS: "1d"}),
            ("set", {LOCAL_MS: "-7"}),
            ("set", {TIER: "yes"}),
            ("set", {"retention.ms": "1000"}),
            ("set", {TIER: "false"}),
            ("delete", {TIER: None}),
            ("replace", {}),
        ]:
            self.assertEqual(admin.do("t", how, values), "INVALID_CONFIG", values)
        refused = self.cluster.loglog("topics", "set", "t", f"{TIER}=false", check=False)
        self.assertIn(cure := "remote.log.delete.on.disable=true", refused.stderr)
        self.cluster.loglog("topics", "set", "t", f"{TIER}=false", cure)

    def test_keep_deletes_no_records_and_status_names_a_topic_without_a_limit(self) -> None:
        self.start(Daemons(1, ["segment.bytes_max=64 KiB", "keep.bytes_max=256 KiB"]))
        # A copy of so much would free nothing, so the nodes' retention waits for these records.
        customers = {it: f"{it:030000}" for it in range(40)}
        self.user.write("customers", customers.values(), batch_num_messages=1)
        self.user.create("clicks", retention_bytes=1)
        self.cluster.loglog("append", "--quiet", input=f"{'x' * 30_000}\n" * 10)
        # Each shows that the gateway has enforced the limits of all topics once more.
        for offset in 1, 3:
            self.user.write("clicks", ["one", "two"], batch_num_messages=1)
            until("retention", lambda it=offset: self.user.bounds("clicks")[0] == it, pause=0.3)
        self.assertTrue(self.user.read("customers") == customers, "records are lost")

        def said(*command: str) -> str:
            return self.cluster.loglog(*command, check=False).stderr

        for command in ("status", "--check"), ("upgrade", "--dry-run"):
            until(command, lambda it=command: "without a limit: customers\n" in said(*it))
        self.cluster.loglog("topics", "set", "customers", "retention.ms=-1")
        until("the warning to end", lambda: not said("status", "--check"))


# The name of each default at a broker of Kafka, its name for a topic, and its value.
DEFAULTS = [
    ("log.retention.ms", "retention.ms", "259200000"),
    ("log.retention.bytes", "retention.bytes", "5000000000"),
    ("message.max.bytes", "max.message.bytes", "2000000"),
    ("log.cleaner.min.compaction.lag.ms", "min.compaction.lag.ms", "60000"),
    ("log.message.timestamp.type", "message.timestamp.type", "LogAppendTime"),
    ("log.local.retention.ms", LOCAL_MS, "3600000"),
    ("log.roll.ms", "segment.ms", "86400000"),
]
KAFKAS_TIER = [
    "remote.log.storage.system.enable=true",
    "remote.log.storage.manager.class.name=NoRemoteStorage",
    "remote.log.metadata.manager.listener.name=PLAINTEXT",
    "rlmm.config.remote.log.metadata.topic.replication.factor=1",
    "rlmm.config.remote.log.metadata.topic.num.partitions=1",
]
# docs/kafka.md has our defaults for these. Only their sources must agree while nobody sets them.
OTHER_DEFAULTS = {"retention.ms", "flush.messages", "flush.ms", "message.timestamp.after.max.ms"}
# cluster.py gives every broker of Kafka these.
SET_AT_KAFKA = {"min.insync.replicas", "segment.index.bytes"}
# Each setting is given each of these.
TRIED = [
    *("-7", "-2", "-1", "0", "+4", "10", "23", "1048576", "20971520", "2147483648", "9" * 19),
    *("1d", "5GiB", "8.64E7", "0.10", "TRUE", "false", "yes", "", "*", "0:1, 1:1"),
    *("compact, delete", "delete,delete", "zstd", "ZSTD", "CreateTime"),
]
# Java reads this as the number 1.0. We refuse it, since its author has hardly meant that.
JAVAS_ONE = ("min.cleanable.dirty.ratio", "1d")


def stories() -> Iterator[list[Step]]:
    """Each is told of a topic of its own."""
    declared: Values = {"retention.ms": WEEK, "max.message.bytes": "20971520"}
    changes: list[Step] = [
        ("set", {"retention.ms": "259200000", "cleanup.policy": "compact"}),
        ("delete", {"retention.ms": None, "segment.ms": None}),
        ("replace", {}),
        ("replace", {"retention.bytes": "-1", "message.timestamp.type": "CreateTime"}),
        ("append", {"cleanup.policy": "compact"}),
        ("subtract", {"cleanup.policy": "delete"}),
    ]
    for first, *rest in itertools.product([{}, declared], changes, changes):
        yield [("create", first), *rest]
    lags: Values = {"min.compaction.lag.ms": "9", "max.compaction.lag.ms": "5"}
    yield [("create", lags), ("create", {}), ("set", {"max.compaction.lag.ms": "5"}), ("set", lags)]
    tiered: Values = {TIER: "true", "retention.ms": WEEK, "retention.bytes": "9000"}
    for step in [
        *(("set", {LOCAL_MS: it}) for it in ["-2", "-1", "5", WEEK, WEEK + "0"]),
        *(("set", {"local.retention.bytes": it}) for it in ["-1", "9000", "9001"]),
        ("set", {LOCAL_MS: "-1", "retention.ms": "-1"}),
        ("set", {"retention.ms": "5"}),
        *(("set", {"remote.log.copy.disable": "true", LOCAL_MS: it}) for it in ["-2", "5", WEEK]),
        ("set", {TIER: "false"}),
        ("set", {TIER: "false", "remote.log.delete.on.disable": "true"}),
        ("delete", {TIER: None}),
        ("replace", {}),
    ]:
        yield [("create", tiered), step]


@needs_java
class SettingsAsInKafka(Case):
    """Apache Kafka and LogLog get the same requests, and must give the same answers."""

    def test_without_a_brokers_defaults(self) -> None:
        self.begin([])
        self.tell_stories()
        self.step("values", "create", {})
        for name in sorted(self.kafka.show("values")):
            for value in TRIED:
                if (name, value) != JAVAS_ONE:
                    self.step("values", "replace", {name: value})
            self.step("values", "replace", {"remote.log.delete.on.disable": "true"})
        self.conclude()

    def test_with_a_brokers_defaults(self) -> None:
        self.begin(DEFAULTS)
        self.tell_stories()
        kafka, ours = self.kafka.show("1", "broker"), self.ours.show("1", "broker")
        self.assertEqual(ours["log.retention.ms"], kafka["log.retention.ms"])
        self.conclude()

    def begin(self, defaults: list[tuple[str, str, str]]) -> None:
        at_broker = [f"{name}={value}" for name, _, value in defaults]
        self.kafka = Admin(self.enterContext(Kafka(1, [*at_broker, *KAFKAS_TIER])).bootstrap)
        for_topics = [f"{name}={value}" for _, name, value in defaults]
        self.start(Daemons(1, [*ARCHIVE, f"kafka.topic_defaults={json.dumps(for_topics)}"]))
        self.ours = Admin(self.cluster.bootstrap)
        self.counts: Counter[str] = Counter()
        self.differences: list[str] = []
        self.assertEqual(self.kafka.do("barrier", "create", {}), "")

    def tell_stories(self) -> None:
        for number, story in enumerate(stories()):
            for how, values in story:
                self.step(f"story-{number}", how, values)

    def step(self, topic: str, how: str, values: Values) -> None:
        kafka_said, we_said = (it.do(topic, how, values) for it in (self.kafka, self.ours))
        self.counts.update(["requests", *(["refused"] if kafka_said else [])])
        if kafka_said != we_said:
            self.differences.append(f"{topic} {how} {values}: {kafka_said!r} | {we_said!r}")
        elif not kafka_said:
            self.wait_for_kafka()
            self.compare(f"{topic} {how} {values}", self.kafka.show(topic), self.ours.show(topic))

    def wait_for_kafka(self) -> None:
        """Its broker learns of changes in their order, some time after they are acknowledged."""
        value = str(self.counts["requests"])
        self.assertEqual(self.kafka.do("barrier", "set", {"segment.ms": value}), "")
        wanted = (value, OWN)
        until("Kafka", lambda: self.kafka.show("barrier").get("segment.ms") == wanted, pause=0.005)

    def compare(self, step: str, kafka: Shown, ours: Shown) -> None:
        for name, (value, source) in kafka.items():
            # We show the settings that are new in Kafka 4 only if they are set.
            own_value, own_source = ours.get(name, (value, BUILT_IN))
            if name in SET_AT_KAFKA and OWN not in (source, own_source):
                continue
            self.counts["values and sources"] += 1
            may_differ = name in OTHER_DEFAULTS and source == BUILT_IN
            if own_source != source or (own_value != value and not may_differ):
                self.differences.append(f"{step}: {name} is {kafka[name]} | {ours.get(name)}")

    def conclude(self) -> None:
        print(f"{dict(self.counts)}, {len(self.differences)} differ")
        self.assertFalse(self.differences, "\n".join(self.differences[:40]))
