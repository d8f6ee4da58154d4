"""Has checkpoints written, trims the log at their marks, and reads what gateways still have."""

import json
from contextlib import closing, suppress

from checker import GROUP
from cluster import Cluster, Gateway
from history import History, Partition, Reading
from probe import Probe, Refused
from records import INPUTS, ORDINARY, PARTITIONS, checked_key
from timeouts import NO_ANSWER
from workload import PROCESSORS, Worker


class Trimmer(Worker):
    def __init__(self, seed: int, history: History, cluster: Cluster, witness: Gateway) -> None:
        super().__init__("trimmer", seed, history)
        self.cluster, self.witness = cluster, witness
        # For each mark that is not trimmed yet, the partitions' ends just after its checkpoint.
        self.marks: dict[int, dict[Partition, int]] = {}
        # Records before these offsets may be gone.
        self.released = dict.fromkeys(PARTITIONS, 0)
        self.log_start = 0
        self.patience = 1.0

    def work(self) -> None:
        while self.goes_on(self.random.uniform(0.3, 1.2)):
            gateway = self.random.choice(self.cluster.gateways)
            with suppress(*NO_ANSWER):
                # While readers stand still, more would only take processor time.
                if len(self.marks) < 4:
                    self.checkpoint(gateway)
                self.replay(gateway, [self.random.choice(PARTITIONS)])
            with suppress(*NO_ANSWER):
                if passed := self.passed_marks():
                    self.trim(max(passed), "trims in the storm")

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

    def checkpoint(self, gateway: Gateway) -> int:
        mark = self.ask(gateway, "/checkpoint", "POST")["offset"]
        self.history.note("checkpoints written", mark)
        with self.probe(gateway) as probe:
            self.marks[mark] = {it: probe.end(it) for it in ORDINARY}
        return mark

    def passed_marks(self) -> list[int]:
        """Those that all readers and the witness have passed. Other gateways may be behind."""
        applied, needed = self.applied(self.witness), {}
        with self.probe(self.witness) as probe:
            for it in ORDINARY:
                read = self.history.reference[it].records
                groups = [GROUP, PROCESSORS] if it in INPUTS else [GROUP]
                committed = [self.committed(probe, group, it) for group in groups]
                needed[it] = min(read[-1][0] + 1 if read else 0, *committed)
        return [
            mark
            for mark, ends in self.marks.items()
            if mark <= applied and all(ends[it] <= needed[it] for it in ORDINARY)
        ]

    def trim(self, mark: int, event: str) -> None:
        self.released |= self.marks[mark]
        self.marks = {other: ends for other, ends in self.marks.items() if other > mark}
        done = self.cluster.loglog("trim", f"--before={mark}", check=False, timeout=self.patience)
        if done.returncode == 0 and int(done.stdout) > self.log_start:
            self.log_start = int(done.stdout)
            self.history.note(event, f"at {mark}, the log begins at {self.log_start}")

    def replay(self, gateway: Gateway, partitions: list[Partition]) -> list[Reading]:
        """Reads all that this gateway has in the partitions."""
        name, readings = gateway.data.name, []
        with self.probe(gateway) as probe:
            for it in partitions:
                span = range(probe.start(it), probe.end(it, is_stable=True))
                if span.start > self.released[it]:
                    self.history.noticed.append(("lost", f"{name} begins {it} at {span.start}"))
                read = probe.read(it, span)
                records = [(at, checked_key(self.history, key, value)) for at, key, value in read]
                readings.append(Reading(name, it, records, span))
        self.history.readings += readings
        return readings
