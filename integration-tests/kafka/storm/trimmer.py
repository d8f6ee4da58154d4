"""Trims as far as the holds let an operator, and reads what gateways still have."""

import json
from contextlib import closing, suppress

from checker import GROUP
from cluster import Cluster, Gateway
from history import History, Partition, Reading
from probe import Probe, Refused
from records import INPUTS, PARTITIONS, TABLE, checked_key
from timeouts import NO_ANSWER
from workload import PROCESSORS, Worker


class Trimmer(Worker):
    def __init__(self, seed: int, history: History, cluster: Cluster, witness: Gateway) -> None:
        super().__init__("trimmer", seed, history)
        self.cluster, self.witness = cluster, witness
        self.log_start = 0
        self.patience = 1.0

    def work(self) -> None:
        while self.goes_on(self.random.uniform(0.3, 1.2)):
            gateway = self.random.choice(self.cluster.gateways)
            with suppress(*NO_ANSWER):
                if self.random.random() < 0.3:
                    self.wish(gateway, self.random.choice(["/checkpoint", "/clean"]))
            with suppress(*NO_ANSWER):
                self.replay(gateway, [self.random.choice(PARTITIONS)])
                self.read_table(gateway)
            with suppress(*NO_ANSWER):
                self.watch_groups()
                self.trim(self.applied(self.witness) if self.random.random() < 0.3 else 0)

    def probe(self, gateway: Gateway) -> closing[Probe]:
        return closing(Probe(gateway.address, self.patience))

    def ask(self, gateway: Gateway, path: str, method: str = "GET") -> dict:
        status, body = gateway.http(path, method, self.patience)
        if status != 200:
            raise Refused(body)
        return json.loads(body)

    def applied(self, gateway: Gateway) -> int:
        """The offset of its state. The checker gets the digest."""
        state = self.ask(gateway, "/state")
        self.history.digests.append((gateway.data.name, state["offset"], state["digest"]))
        return state["offset"]

    def committed(self, probe: Probe, group: str, partition: Partition) -> int:
        """The checker gets it, too."""
        offset = probe.committed(group, partition)
        self.history.commits.append((group, partition, offset))
        return offset

    def watch_groups(self) -> None:
        with self.probe(self.witness) as probe:
            for it in PARTITIONS:
                for group in [GROUP, PROCESSORS] if it in INPUTS else [GROUP]:
                    self.committed(probe, group, it)

    def wish(self, gateway: Gateway, path: str) -> None:
        """Any gateway then works as the cleaner, so two may do that at once."""
        self.history.note(f"requests for {path}", self.ask(gateway, path, "POST")["offset"])

    def trim(self, before: int) -> None:
        """Spares what the archiver lacks. With 0 it only learns how far the cleaner has trimmed."""
        options = {"check": False, "timeout": self.patience}
        names = self.cluster.loglog("names", "list", "--json", **options)
        if names.returncode != 0:
            return
        archived = next(it["offset"] for it in json.loads(names.stdout) if it["name"] == "archiver")
        done = self.cluster.loglog("trim", f"--before={min(before, archived)}", **options)
        if done.returncode == 0 and int(done.stdout) > self.log_start:
            self.log_start = int(done.stdout)
            self.history.note("trims in the storm", f"the log begins at {self.log_start}")

    def read_table(self, gateway: Gateway) -> None:
        with self.probe(gateway) as probe:
            span = range(probe.start(TABLE), probe.end(TABLE))
            read = [
                (at, key.decode(), value and value.decode())
                for at, key, value in probe.read(TABLE, span)
            ]
        self.history.tables.append((gateway.data.name, span, read))

    def replay(self, gateway: Gateway, partitions: list[Partition]) -> list[Reading]:
        """Reads all that this gateway has in the partitions."""
        name, readings = gateway.data.name, []
        with self.probe(gateway) as probe:
            for it in partitions:
                span = range(probe.start(it), probe.end(it, is_stable=True))
                if span.start > 0:
                    self.history.noticed.append(("lost", f"{name} begins {it} at {span.start}"))
                read = probe.read(it, span)
                records = [(at, checked_key(self.history, key, value)) for at, key, value in read]
                readings.append(Reading(name, it, records, span))
        self.history.readings += readings
        return readings
