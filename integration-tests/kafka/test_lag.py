"""What status, metrics and commands say of groups, topics and the gateways' addresses."""

import json
import shutil
import signal

from case import SECONDS, Case, ask, metrics, report, send, value_of
from cluster import Cluster, Daemons, until
from confluent_kafka import TopicPartition


class QuickLag(Case):
    def status(self):
        return self.cluster.loglog("status", "--check", check=False)

    def names(self, code, words):
        return any(code in it and words in it for it in self.status().stderr.splitlines())

    def delete_before(self, topic, offset):
        self.user.admin("delete_records", [TopicPartition(topic, 0, offset)])

    def read_one(self, consumer, topic):
        consumer.subscribe([topic])
        value_of(message := consumer.poll(SECONDS))
        consumer.commit(message, asynchronous=False)

    def backlogs(self):
        groups = report(self.gateway, "groups")
        return {name: (it["lag"], it["lost"]) for name, it in groups.items()}

    def test_groups_that_have_read_what_they_want_have_no_backlog_also_in_a_new_store(self):
        self.start(Daemons(1, ["kafka.group_delay=0s"]))
        payer = self.user.producer(transactional_id="payer")
        payer.init_transactions(SECONDS)
        for end in payer.commit_transaction, payer.abort_transaction:
            payer.begin_transaction()
            send(payer, "payments", ["one"])
            end(SECONDS)
        for topic in "old", "new", "history":
            self.user.write(topic, "abc" if topic != "new" else "a")
        for group, topic in ("billing", "payments"), ("moved", "old"), ("moved", "new"):
            with self.user.consumer(group) as consumer:
                self.read_one(consumer, topic)
        self.delete_before("payments", 4)
        self.delete_before("old", 2)
        expected = {"billing": ({"payments": 0}, {}), "moved": ({"new": 0}, {})}
        with self.user.consumer("fresh") as consumer:
            consumer.subscribe(["history"], on_assign=lambda it, _: it.assign([]))
            until("its join", lambda: consumer.poll(0.1) or "fresh" in self.backlogs())
            self.assertEqual(self.backlogs(), {**expected, "fresh": ({"history": None}, {})})

        ask(self.gateway, "checkpoint")
        self.node.stop(signal.SIGTERM)
        shutil.rmtree(self.gateway.data)
        self.gateway.start().ready()
        self.assertEqual(self.backlogs(), {**expected, "fresh": ({}, {})})
        until("the largest lag", lambda: "largest lag 0" in self.cluster.loglog("status").stdout)
        until("a healthy status", lambda: self.status().returncode == 0)

    def test_deleting_a_groups_offsets_in_one_topic_ends_its_loss(self):
        self.start(Daemons(1))
        for topic in "kept", "gone":
            self.user.write(topic, "abc")
            self.user.commit("mail", topic, 1)
        self.delete_before("gone", 2)
        until("the loss", lambda: self.names("records_lost", "has lost records"))
        delete = ["groups", "delete", "mail", "--topic", "gone"]
        asked = self.cluster.loglog(*delete, check=False, input="").stderr
        self.assertIn("the positions of group mail in 1 partition of topic gone", asked)
        self.assertEqual(self.backlogs()["mail"], ({"gone": 1, "kept": 2}, {"gone": 1}))
        self.cluster.loglog(*delete, "--yes")
        self.assertEqual(self.backlogs()["mail"], ({"kept": 2}, {}))
        until("a healthy status", lambda: self.status().returncode == 0)

    def test_metrics_count_each_topics_records_and_bytes(self):
        self.start(Cluster())
        payer = self.user.producer(transactional_id="payer", compression_type="gzip")
        payer.init_transactions(SECONDS)
        payer.begin_transaction()
        send(payer, "payments", "abcde")
        payer.commit_transaction(SECONDS)
        self.user.write("unread", ["x" * 10_000])
        self.assertEqual(len(self.user.read("payments")), 5)
        now, topics = metrics(self.gateway), report(self.gateway, "topics")

        def of(topic):
            names = ["end_offset", "records_in_total", "records_out_total"]
            names += ["size_bytes", "bytes_in_total", "bytes_out_total"]
            return [now[f'loglog_kafka_topic_{it}{{topic="{topic}"}}'] for it in names]

        size, marker = topics["payments"]["bytes"], 78
        self.assertEqual(of("payments"), [6, 5, 5, size, size - marker, size])
        size = topics["unread"]["bytes"]
        self.assertEqual(of("unread"), [1, 1, 0, size, size, 0])

    def test_settings_of_topics_take_units(self):
        self.start(Daemons(1, ['kafka.topic_defaults=["retention.bytes=1 KiB"]']))
        made = self.cluster.loglog("topics", "create", "t", "retention.ms=30d", "--json").stdout
        settings = json.loads(made)["settings"]
        self.assertEqual(settings["retention.ms"], str(30 * 86_400_000))
        self.assertEqual(settings["retention.bytes"], "1024")

    def test_status_names_an_address_that_gateways_share_until_each_has_its_own(self):
        cluster = Cluster(gateways=2)
        shared = f"{cluster.host}:19601"
        for number, gateway in enumerate(cluster.gateways, 1):
            gateway.command += [f"--listen={cluster.host}:{19600 + number}"]
            gateway.command += [f"--advertise={gateway.address}", f"--advertise={shared}"]
        self.start(cluster)
        until("the trouble", lambda: self.names("address_shared", f"1 and 2 advertise {shared}"))
        self.assertNotEqual(self.status().returncode, 0)
        second = cluster.gateways[1]
        second.stop(signal.SIGTERM)
        second.command[-1] = f"--advertise={cluster.host}:19602"
        second.start().ready()
        until("a healthy status", lambda: self.status().returncode == 0)
