"""Six of Kafka's clients against two gateways."""

import aiokafka.admin
import clients
import kafka.admin
from aiokafka.admin.config_resource import ConfigResource, ConfigResourceType
from case import CODECS, SECONDS, Case, User, codecs, needs_java, report, send
from cluster import Cluster, until
from confluent_kafka import ConsumerGroupState, TopicPartition, admin


def records(name, count, partitions=1):
    """Each is long and dull, since clients send as it is what does not get smaller."""
    return [[n % partitions, f"{name}-{n}", f"{name} {n} é" + "." * 300] for n in range(count)]


class Records:
    codecs = CODECS[1:]

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(gateways=2, flags=["--partitions=4"]))
        cls.gateway = cls.cluster.gateways[0]
        cls.user, cls.client = User(cls.cluster.bootstrap), cls.kind(cls.cluster.bootstrap)

    def assert_reads(self, topic, group, expected, *more):
        def by_partition(records):
            return sorted(records, key=lambda record: record[0])

        found = self.client.read(topic, group, len(expected), *more)
        self.assertEqual(by_partition(found), by_partition(expected))

    def test_a_group_resumes_from_its_offsets(self):
        for written in records("large", 200, 4), records("small", 8, 4):
            self.client.write("resumed", written)
            self.assert_reads("resumed", "resumer", written)
            self.assertEqual(report(self.gateway, "groups")["resumer"]["lag"], {"resumed": 0})

    def test_compressions(self):
        written = []
        for count, codec in enumerate(self.codecs, 1):
            self.client.write("packed", records(codec, 200), codec)
            written += records(codec, 200)
            self.assertEqual(codecs(self.gateway, "packed"), set(self.codecs[:count]))
        self.assert_reads("packed", "unpacker", written)

    def test_search_by_time(self):
        self.user.create("timed")
        writer = clients.Confluent if self.kind is clients.Kcat else self.kind
        writer(self.cluster.bootstrap).write("timed", records("timed", 100), "gzip")
        for after_ms, offset in {-1: 0, 370: 37, 371: 38, 991: None}.items():
            self.assertEqual(self.client.search("timed", clients.EPOCH_MS + after_ms), offset)


class Transactions(Records):
    def test_only_committed_transactions_count(self):
        self.user.create("decided", 4)
        ends = [False, True, False, False, True, False]
        plan = [[commits, n, records(f"t{n}", 8, 4)] for n, commits in enumerate(ends)]
        self.client.transact("decided", plan)
        # A reader that has these has passed all transactions in all partitions.
        last = records("last", 4, 4)
        self.client.write("decided", last)
        self.assert_reads("decided", "careful", plan[1][2] + plan[4][2] + last)
        everything = [record for *_, written in plan for record in written] + last
        self.assert_reads("decided", "careless", everything, "read_uncommitted")
        self.assertEqual(self.user.committed("decided", "decided"), 4)


class QuickKcat(Records, Case):
    kind = clients.Kcat


class QuickConfluent(Transactions, Case):
    kind = clients.Confluent

    def test_an_open_transaction_holds_readers_until_its_producer_is_replaced(self):
        old = self.user.producer(transactional_id="twice")
        old.init_transactions(SECONDS)
        old.begin_transaction()
        send(old, "held", ["open"])
        self.user.write("held", ["behind"])
        self.assertEqual(self.user.read("held"), {})
        self.user.producer(transactional_id="twice").init_transactions(SECONDS)
        with self.refused("FENCED"):
            old.commit_transaction(SECONDS)
        self.assertEqual(self.user.read("held"), {1: "behind"})

    def test_topics_and_settings(self):
        user = self.user
        user.create("own", 2, segment_bytes=1 << 20)
        with self.refused("TOPIC_ALREADY_EXISTS"):
            user.create("own")
        with self.refused("INVALID_CONFIG"):
            user.configure("own", "message.timestamp.type", "AppendTime")
        user.admin("create_partitions", [admin.NewPartitions("own", 3)])
        self.assertEqual(len(user.metadata().topics["own"].partitions), 3)
        user.configure("own", "max.message.bytes", 500)
        settings = user.admin("describe_configs", [admin.ConfigResource("topic", "own")])
        changed = {name: it.value for name, it in settings.items() if not it.is_default}
        self.assertEqual(changed, {"max.message.bytes": "500", "segment.bytes": "1048576"})
        user.write("own", ["a", "b"])
        with self.refused("MSG_SIZE_TOO_LARGE"):
            user.write("own", ["c" * 500])
        user.admin("delete_records", [TopicPartition("own", 0, 1)])
        self.assertEqual(user.read("own"), {1: "b"})
        user.admin("delete_topics", ["own"])
        user.create("own")
        self.assertEqual(user.bounds("own"), (0, 0))

    def test_two_members_share_a_topic(self):
        def shares(consumer):
            consumer.poll(0.05)
            return len(consumer.assignment())

        user, often = self.user, {"heartbeat_interval_ms": 100}
        user.create("shared", 4)
        with user.consumer("pair", **often) as one, user.consumer("pair", **often) as two:
            one.subscribe(["shared"])
            two.subscribe(["shared"])
            until("two partitions each", lambda: shares(one) == shares(two) == 2)
            group = user.admin("describe_consumer_groups", ["pair"])
            self.assertEqual(group.state, ConsumerGroupState.STABLE)
            given = [it for member in group.members for it in member.assignment.topic_partitions]
            self.assertCountEqual([it.partition for it in given], range(4))
            with self.refused("NON_EMPTY_GROUP"):
                user.admin("delete_consumer_groups", ["pair"])
        self.assertEqual(user.groups().count("pair"), 1)
        until("both to leave", lambda: report(self.gateway, "groups")["pair"]["members"] == 0)
        user.admin("delete_consumer_groups", ["pair"])
        self.assertNotIn("pair", user.groups())


class KafkaPython(Transactions, Case):
    kind = clients.KafkaPython

    def test_admin(self):
        client = self.enterContext(self.client.open(kafka.KafkaAdminClient))
        first = kafka.TopicPartition("own", 0)
        self.assertEqual(len(client.describe_cluster()["brokers"]), 2)
        client.create_topics({"own": {"num_partitions": 2}})
        client.create_partitions({"own": 3})
        self.assertEqual(len(client.describe_topics(["own"])[0]["partitions"]), 3)
        resource = kafka.admin.ConfigResource("topic", "own", {"retention.ms": "7200000"})
        client.alter_configs([resource])
        settings = client.describe_configs([resource])["topic"]["own"]
        self.assertEqual(settings["retention.ms"]["value"], "7200000")
        client.reset_configs([resource])
        self.assertEqual(report(self.gateway, "topics")["own"]["settings"], {})
        self.user.write("own", ["a", "b"])
        client.delete_records({first: 1})
        self.assertEqual(self.user.bounds("own"), (1, 2))
        client.alter_group_offsets("own", {first: kafka.OffsetAndMetadata(2, "note", -1)})
        self.assertEqual(client.list_group_offsets("own")["own"][first][:2], (2, "note"))
        self.assertEqual(client.describe_groups(["own"])["own"]["group_state"], "Empty")
        self.assertIn("own", [group["group_id"] for group in client.list_groups()])
        client.delete_group_offsets("own", [first])
        self.assertEqual(client.list_group_offsets("own")["own"], {})
        client.delete_groups(["own"])
        self.assertNotIn("own", self.user.groups())
        client.delete_topics(["own"])
        self.assertNotIn("own", client.list_topics())


class Aiokafka(Transactions, Case):
    kind = clients.Aiokafka

    @clients.synchronous
    async def test_admin(self):
        first = aiokafka.TopicPartition("own", 0)
        client = self.client.open(aiokafka.admin.AIOKafkaAdminClient)
        await client.start()
        try:
            self.assertEqual(len((await client.describe_cluster())["brokers"]), 2)
            await client.create_topics([aiokafka.admin.NewTopic("own", 2, 3)])
            await client.create_partitions({"own": aiokafka.admin.NewPartitions(3)})
            self.assertEqual(len((await client.describe_topics(["own"]))[0]["partitions"]), 3)
            resource = ConfigResource(ConfigResourceType.TOPIC, "own", {"retention.ms": "7200000"})
            await client.alter_configs([resource])
            (answer,) = await client.describe_configs([resource])
            (entry,) = answer.to_object()["resources"][0]["config_entries"]
            self.assertEqual(entry["config_value"], "7200000")
            self.user.write("own", ["a", "b"])
            await client.delete_records({first: aiokafka.admin.RecordsToDelete(1)})
            self.assertEqual(self.user.bounds("own"), (1, 2))
            self.user.commit("own", "own", 2)
            self.assertEqual((await client.list_consumer_group_offsets("own"))[first].offset, 2)
            self.assertIn("own", [group[0] for group in await client.list_consumer_groups()])
            (answer,) = await client.describe_consumer_groups(["own"])
            self.assertEqual(answer.to_object()["groups"][0]["state"], "Empty")
            await client.delete_topics(["own"])
            self.assertNotIn("own", await client.list_topics())
        finally:
            await client.close()


class Kafkajs(Transactions, Case):
    kind = clients.Kafkajs
    codecs = ("gzip",)

    def test_admin(self):
        self.assertNotIn("own", self.client.run("administer", "own"))


@needs_java
class Java(Transactions, Case):
    kind = clients.Java
