"""Clients with default settings go through outages, restarts and bursts.

LOGLOG_SYSTEM=kafka runs these tests against Apache Kafka.
"""

import signal
import time

import clients
from case import Case, value_of
from cluster import launch, until
from load import Job, Load, copies, stragglers


class Outages(Case):
    def test_an_outage_beyond_the_delivery_timeout_doubles_no_acknowledged_record(self):
        # Kafka can fail this, since its last broker stores the batches that it cannot confirm.
        self.start(launch(3))
        self.user.create("numbers", 3)
        tenth = {"request.timeout.ms": 3000, "message.timeout.ms": 30_000}
        job = Job("produce", "producer", "numbers", settings=tenth)
        with Load(self.cluster, "confluent-kafka", [job]) as load:
            until("acknowledgements", lambda: len(job.done) >= 6)
            with self.cluster.without_majority():
                # The first records expire in the outage, and librdkafka sends the later ones
                # again in a new epoch. The gap keeps those from expiring just as the log returns.
                began = time.monotonic()
                until("the first records", lambda: time.monotonic() > began + 2)
                load.hold()
                first = job.unanswered()
                until("the gap's end", lambda: time.monotonic() > began + 24)
                load.go()
                until("the first records to expire", lambda: not first & job.unanswered())
            back = time.monotonic()
            until("a new record", lambda: job.has_succeeded_after(back))
            load.hold()
            until("all answers", lambda: not job.unanswered())
        stored = copies(self.cluster, "numbers")
        self.assertEqual({it: stored[it] for it in job.done if stored[it] != 1}, {})

    def test_a_consumer_reads_after_an_outage_that_began_at_its_assignment(self):
        def has_read_all():
            if (message := consumer.poll(0.2)) is not None and not message.error():
                found.append(value_of(message))
            return len(found) == 3

        def assigned(*_):
            if not began:
                outage.__enter__()
                began.append(time.monotonic())

        self.start(launch(3))
        self.user.write("orders", "abc")
        found, began, outage = [], [], self.cluster.without_majority()
        with self.user.consumer("billing") as consumer:
            consumer.subscribe(["orders"], on_assign=assigned)
            until("an assignment", lambda: has_read_all() or began)
            # Longer than a gateway waits for the log, and shorter than the member's session.
            until("the outage's end", lambda: has_read_all() or time.monotonic() > began[0] + 14)
            outage.__exit__(None, None, None)
            until("the records", has_read_all)
        self.assertEqual(found, ["a", "b", "c"])


class Restarts(Case):
    def test_clients_go_on_with_a_restarted_gateway_when_the_other_stops(self):
        def go_on():
            """The jobs that do not. All groups read the first producer."""
            now = time.monotonic()
            late = stragglers(producers, lambda job: job.has_succeeded_after(now))
            newest = max(producers[0].sent)
            return late + stragglers(members, lambda job: max(job.done, default=0) > newest)

        self.start(launch(2))
        producers, members = [], []
        self.user.create("numbers", 8)
        self.user.create("others", 8)
        for client in "confluent-kafka", "kafka-python", "aiokafka", "kafkajs":
            producer = Job("produce", f"{client}-producer", "others" if producers else "numbers")
            groups = [Job("consume", f"{client}-{it}", "numbers", f"{client}-{it}") for it in "ab"]
            self.enterContext(Load(self.cluster, client, [producer, *groups], 200))
            producers.append(producer)
            members += groups
        self.assertEqual(stragglers(producers + members, lambda job: job.done), [])

        first, second = self.cluster.gateways
        first.stop(signal.SIGTERM)
        self.assertEqual(go_on(), [])
        first.start().ready()
        self.cluster.wait_until_whole()
        self.assertEqual(go_on(), [])
        second.stop(signal.SIGTERM)
        self.assertEqual(go_on(), [])

    def test_busy_producers_send_offsets_after_their_gateway_has_stopped(self):
        _, jobs = self.transact()
        self.gateway.stop(signal.SIGTERM)
        self.assert_all_commit(jobs)

    def test_idle_producers_send_offsets_after_their_gateway_has_restarted(self):
        # Kafka fails this, since librdkafka waits for a coordinator that has left the Metadata.
        load, jobs = self.transact()
        load.hold()
        until("the last commits", lambda: not any(job.unanswered() for job in jobs))
        self.gateway.stop(signal.SIGTERM)
        self.gateway.start()
        self.cluster.wait_until_whole()
        load.go()
        self.assert_all_commit(jobs)

    def transact(self):
        """Twelve producers of librdkafka on two gateways."""
        self.start(launch(2))
        self.user.create("out", 4)
        jobs = [Job("transact", f"job-{number}", "out") for number in range(12)]
        load = self.enterContext(Load(self.cluster, "confluent-kafka", jobs, 300))
        self.assertEqual(stragglers(jobs, lambda job: len(job.done) >= 5), [])
        return load, jobs

    def assert_all_commit(self, jobs):
        now = time.monotonic()
        self.assertEqual(stragglers(jobs, lambda job: job.has_succeeded_after(now)), [])


class Burst:
    def test_one_request_carries_large_records_for_32_partitions(self):
        self.start(launch())
        self.user.create("images", 32)
        written = [[it, str(it), f"{it:06}" * 100_000] for it in range(32)]
        self.kind(self.cluster.bootstrap).write("images", written)
        found = clients.Confluent(self.cluster.bootstrap).read("images", "check", 32)
        self.assertTrue(sorted(found) == written, "other records came back")


class QuickAiokafkaBurst(Burst, Case):
    kind = clients.Aiokafka


class KafkajsBurst(Burst, Case):
    kind = clients.Kafkajs
