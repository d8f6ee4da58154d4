"""Kafka Streams gives exact results while daemons die, and while its own state is lost."""

import random
import shutil
import time
from collections import Counter

from case import SECONDS, Case, needs_java, value_of
from cluster import Daemons, Server, java, until

ORDERS_PER_STEP = 2000
MINUTE_MS = 60_000


@needs_java
class Streams(Case):
    def test_a_join_and_a_window_count_each_order_once(self):
        self.start(Daemons(3))
        for topic in "orders", "payments", "paid", "totals":
            self.user.create(topic, 4)
        state, chance = self.cluster.folder / "totals", random.Random(1)
        program = Server("", state, java("Totals", self.cluster.bootstrap, state)).start()
        self.addCleanup(program.stop)
        producer = self.user.producer(enable_idempotence=True, message_timeout_ms=0)
        reader = self.enterContext(self.user.consumer("reader"))
        reader.subscribe(["paid", "totals"])
        began = int(time.time() * 1000) - 30 * MINUTE_MS
        expected, sums, paid, totals = [], Counter(), [], {}

        def order():
            for number in range(len(expected), len(expected) + ORDERS_PER_STEP):
                customer, amount = f"customer-{chance.randrange(20)}", chance.randrange(1000)
                at = began + 100 * number
                producer.produce("orders", customer, str(number), timestamp=at)
                producer.produce("payments", str(amount), str(number), timestamp=at)
                expected.append((str(number), f"{customer} {amount}"))
                sums[f"{customer} {at - at % MINUTE_MS}"] += amount
            self.assertEqual(producer.flush(SECONDS), 0)

        def wait_for(what, holds):
            def look():
                assert "to ERROR" not in program.output(), program.output()[-5000:]
                for message in reader.consume(10_000, 0.02):
                    value, key = value_of(message), message.key().decode()
                    if message.topic() == "paid":
                        paid.append((key, value))
                    else:
                        totals[key] = int(value)
                return holds()

            until(what, look, 3 * SECONDS)

        def wait_until_busy():
            order()
            wait_for("new results", lambda: len(paid) > len(expected) - ORDERS_PER_STEP)
            order()

        for node in self.cluster.nodes:
            wait_until_busy()
            node.stop()
            if node is self.cluster.nodes[1]:
                program.stop()
                shutil.rmtree(state)
                program.start()
            wait_until_busy()
            node.start()
            self.cluster.wait_until_whole()
        wait_for("all results", lambda: len(paid) >= len(expected) and totals == sums)
        self.assertEqual(sorted(paid), sorted(expected))
        self.assertRegex(program.output(), r"Finished restoring changelog .* of [1-9]\d* records")
