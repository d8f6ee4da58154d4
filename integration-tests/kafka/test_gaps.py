"""Five clients read a compacted topic of several blocks, in every codec, from every gap."""

import json
import random
import shutil
import tempfile
import unittest
from pathlib import Path

import clients
from case import CODECS, Case, batches, codecs, needs_java, run, send
from cluster import Cluster, until

# A block then has 4 KiB.
UNIT, BLOCK_BYTES = 256 << 10, 4 << 10
# The bits of a batch's number say which of its records are replaced, so each shape occurs.
RECORDS = 4
BATCHES = 2**RECORDS * 2
END = BATCHES * RECORDS + 2
GAPS = [it for it in range(END - 2) if it // RECORDS >> it % RECORDS & 1]
LEFT = [it for it in range(END) if it not in GAPS]
STARTS = [{"topic": topic, "offset": it, "last": END - 1} for topic in CODECS for it in [0, *GAPS]]


class Gaps(Case):
    def setUp(self):
        self.start(Cluster(flags=[f"--cleaner-unit={UNIT}"]))
        dice = random.Random(1)
        for topic in CODECS:
            self.user.create(topic, min_compaction_lag_ms=0, min_cleanable_dirty_ratio=0)
            producer = self.user.producer(compression_type=topic, linger_ms=1000)
            for base in range(0, END - 2, RECORDS):
                keys = ["hot" if it in GAPS else str(it) for it in range(base, base + RECORDS)]
                # A producer leaves a batch as it is unless compression makes it smaller.
                send(producer, topic, [(key, dice.randbytes(250).hex() * 2) for key in keys])
            for key in "hot", "last":
                send(producer, topic, [(key, key)])
            self.user.configure(topic, "cleanup.policy", "compact")
        for topic in CODECS:
            until("the compaction", lambda topic=topic: list(self.user.read(topic)) == LEFT)
            self.assertIn(topic, codecs(self.gateway, topic))
            self.assertGreater(sum(map(len, batches(self.gateway, topic))), 4 * BLOCK_BYTES)

    def check(self, read):
        wrong = [
            start
            for start, offsets in zip(STARTS, read, strict=True)
            if offsets != [it for it in LEFT if it >= start["offset"]]
        ]
        self.assertFalse(wrong, f"{len(wrong)} of {len(STARTS)} reads are wrong")

    @unittest.skipUnless(shutil.which("go"), "needs Go")
    def test_gos_clients(self):
        program = Path(self.enterContext(tempfile.TemporaryDirectory())) / "gaps"
        run("go", "build", "-o", program, "./gaps", cwd=Path(__file__).with_name("go"), timeout=600)
        for client in "sarama", "franz-go", "kafka-go":
            with self.subTest(client):
                done = run(program, client, self.gateway.address, input=json.dumps(STARTS))
                self.check(json.loads(done.stdout))

    def read_with(self, client):
        each = [[it["offset"] for it in STARTS if it["topic"] == topic] for topic in CODECS]
        reads = [client.run("seek", *it, END - 1) for it in zip(CODECS, each, strict=True)]
        return [offsets for read in reads for offsets in read]

    def test_kafkajs(self):
        self.check(self.read_with(clients.Kafkajs(self.cluster.bootstrap)))

    @needs_java
    def test_java(self):
        self.check(self.read_with(clients.Java(self.cluster.bootstrap)))
