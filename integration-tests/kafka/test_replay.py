"""A replay gets each batch, and has the node read little else."""

import http.client
import random
import re

from case import SECONDS, Case
from cluster import Daemons, ask_http, until

PARTITIONS = 6


class QuickReplay(Case):
    def test_one_partition_of_several_is_read_without_the_others(self):
        self.start(Daemons())
        chance = random.Random(1)
        for topic, sizes in ("large", [16_000]), ("mixed", [100, 5000, 60_000]):
            self.user.create(topic, PARTITIONS)
            producer, written = self.user.producer(batch_num_messages=1), []
            for number in range(400 * PARTITIONS):
                value = f"{number} ".ljust(chance.choice(sizes), "x")
                producer.produce(topic, value, partition=number % PARTITIONS)
                written += [value] * (number % PARTITIONS == 0)
                if number % 12 == 0:
                    producer.flush(SECONDS)
            producer.flush(SECONDS)
            for share in 1 << 20, 100_000:
                with self.subTest(topic=topic, share=share):
                    until("a lean replay", lambda a=(topic, written, share): self.is_lean(*a))

    def test_a_stream_and_its_fork_come_whole_from_blocks_that_are_read_ahead(self):
        self.start(Daemons())
        connection = http.client.HTTPConnection(self.cluster.http_gateways[0].address, timeout=60)
        self.addCleanup(connection.close)

        def ask(method, path, body=None, **headers):
            headers["content-type"] = "application/octet-stream"
            connection.request(method, f"/v1/stream/{path}", body, headers)
            response = connection.getresponse()
            data = response.read()
            self.assertLess(response.status, 300, data)
            return data, response.getheader("stream-next-offset")

        def is_lean():
            before = self.read_bytes()
            self.assertTrue(ask("GET", "a")[0] == b"".join(parts))
            return self.read_bytes() - before <= 1.3 * sum(map(len, parts))

        chance, parts, ends = random.Random(1), [], []
        for name in "ab":
            ask("PUT", name)
        for _ in range(300):
            parts.append(chance.randbytes(chance.choice([100, 16_000, 50_000])))
            ends.append(ask("POST", "a", parts[-1])[1])
            ask("POST", "b", bytes(60_000))
        until("a lean replay", is_lean)
        self.assertTrue(ask("GET", f"a?offset={ends[70]}")[0] == b"".join(parts[71:]))
        fork = {"stream-forked-from": "/v1/stream/a", "stream-fork-offset": ends[200]}
        ask("PUT", "fork", b"own", **fork)
        self.assertTrue(ask("GET", "fork")[0] == b"".join(parts[:201]) + b"own")

    def is_lean(self, topic, written, share):
        """The gateway's own reads may still count."""
        before = self.read_bytes()
        read = self.user.read(topic, max_partition_fetch_bytes=share)
        self.assertTrue(list(read.values()) == written)
        return self.read_bytes() - before <= 1.3 * sum(map(len, written))

    def read_bytes(self):
        text = ask_http(f"{self.cluster.host}:19301", "/metrics")[1]
        return float(re.search(r"^loglog_read_bytes_total (\S+)", text, re.MULTILINE)[1])
