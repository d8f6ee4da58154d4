"""Spring Boot programs create their topics, use transactions, and retry through topics."""

import unittest

from case import SECONDS, Case, report, value_of
from cluster import KAFKA, Daemons, Server, java, until
from confluent_kafka import TopicPartition

SPRING = KAFKA / "spring"
ORDERS_PER_STEP = 60


@unittest.skipUnless((SPRING / "classes").is_dir(), "needs java/install")
class Spring(Case):
    def start_program(self, main: str, *settings: str) -> None:
        usual = f"bootstrap-servers={self.cluster.bootstrap}", "consumer.auto-offset-reset=earliest"
        flags = [f"--spring.kafka.{setting}" for setting in [*usual, *settings]]
        command = java(main, *flags, kafka=SPRING)
        self.program = Server("", self.cluster.folder / main, command).start()
        self.addCleanup(self.program.stop)

        def has_started() -> bool:
            assert self.program.is_running(), self.program.output()[-5000:]
            return f"Started {main}" in self.program.output()

        until("Spring's start", has_started, 3 * SECONDS, pause=0.2)

    def tearDown(self) -> None:
        super().tearDown()
        self.outputs.append(self.program.output()[-5000:])

    def wait_until_read(self, group: str, topic: str) -> None:
        def lag() -> int | None:
            return report(self.gateway, "groups").get(group, {}).get("lag", {}).get(topic)

        until(f"the offsets of {group}", lambda: lag() == 0, 2 * SECONDS, pause=0.5)

    def test_transactions_bill_each_order_once_while_daemons_die(self) -> None:
        self.start(Daemons(3))
        self.start_program("Billing", "producer.transaction-id-prefix=billing-")
        partitions = self.user.metadata().topics["orders"].partitions
        self.assertEqual([len(it.replicas) for it in partitions.values()], [3, 3, 3])
        self.assertIn("retention.ms=86400000", self.cluster.loglog("topics", "list").stdout)
        producer = self.user.producer(enable_idempotence=True, message_timeout_ms=0)
        reader = self.enterContext(self.user.consumer())
        reader.assign([TopicPartition("invoices", 0)])
        orders: list[str] = []
        invoices: set[str] = set()

        def has_new_invoices() -> bool:
            invoices.update(map(value_of, reader.consume(1000, 0.01)))
            return not invoices.isdisjoint(orders[-ORDERS_PER_STEP:])

        def wait_until_busy() -> None:
            for number in range(len(orders), len(orders) + ORDERS_PER_STEP):
                orders.append(str(number))
                producer.produce("orders", orders[-1], partition=number % 3)
            self.assertEqual(producer.flush(SECONDS), 0)
            until("new invoices", has_new_invoices, 3 * SECONDS)

        for node in self.cluster.nodes:
            wait_until_busy()
            node.stop()
            wait_until_busy()
            node.start()
            self.cluster.wait_until_whole()
        self.wait_until_read("billing", "orders")
        self.assertCountEqual(self.user.read("invoices").values(), orders)
        attempts = self.user.read("invoices", isolation_level="read_uncommitted")
        self.assertGreaterEqual(len(attempts), len(orders) + len(orders) // 10)

    def test_a_failed_record_is_retried_and_then_becomes_a_dead_letter(self) -> None:
        self.start(Daemons(1))
        self.start_program("Shipping")
        topics = self.user.metadata().topics
        self.assertCountEqual(topics, ["parcels", "parcels-retry", "parcels-dlt"])
        self.user.write("parcels", ["late", "broken", "sound"])
        with self.user.consumer() as consumer:
            consumer.assign([TopicPartition("parcels-dlt", 0)])
            letter = until("a dead letter", lambda: consumer.poll(0.1), 2 * SECONDS)
        self.assertEqual(value_of(letter), "broken")
        self.assertIn(b"cannot ship broken", dict(letter.headers())["kafka_exception-message"])
        retried = self.user.read("parcels-retry").values()
        self.assertEqual(list(retried), ["late", "broken", "broken"])
        self.wait_until_read("shipping", "parcels")
        self.assertCountEqual(self.user.read("shipped").values(), ["sound", "late"])
