"""One run: faults under load, then calm, a new gateway, and the verdict. `run` starts it."""

import faulthandler
import json
import os
import pickle
import sys
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

import network
from checker import GROUP, check
from cluster import Cluster, Gateway
from confluent_kafka.admin import AdminClient, NewTopic
from faults import Faults, start
from history import History, Reading
from records import INPUTS, PARTITIONS, PARTITIONS_EACH, TOPICS
from trimmer import NO_ANSWER, Trimmer
from workload import PROCESSORS, Idempotent, Member, Processor, Reference, Transactor, Worker

SETTINGS = ["segment.bytes_max=64 KiB", "network.threads=1"]
# How long each step may take once no fault is left.
CALM_SECONDS = 60
# Lines of the gateways' logs that show what a storm has provoked.
LOADED = "loading a checkpoint"
LOGGED = {
    LOADED: "checkpoints loaded",
    "trimmed beyond the store": "stores overtaken by a trim",
    "a gateway is silent": "timeouts of gateways",
    "a member is silent": "timeouts of members",
    "a transaction has timed out": "timeouts of transactions",
}
T = TypeVar("T")


class Stalled(Exception):
    pass


def wait_for(what: str, look: Callable[[], T]) -> T:
    deadline, cause = time.monotonic() + CALM_SECONDS, ""
    print(f"{time.strftime('%T', time.gmtime())} waiting for {what}", flush=True)
    while time.monotonic() < deadline:
        try:
            if found := look():
                return found
        except NO_ANSWER as error:
            cause = f" ({error})"
        time.sleep(0.2)
    raise Stalled(f"waited {CALM_SECONDS} s for {what}{cause}")


def finish(*workers: Worker) -> None:
    for worker in workers:
        worker.stopping.set()
    for worker in workers:
        wait_for(f"the end of {worker.name}", lambda worker=worker: not worker.is_alive())


class Storm:
    def __init__(self, seed: int) -> None:
        self.history = History(reference={it: Reading("reference", it) for it in PARTITIONS})
        self.cluster = Cluster(nodes=3, gateways=3, settings=SETTINGS)
        self.witness = self.cluster.gateways[seed % 3]
        self.faults = Faults(seed, self.history, self.cluster, self.witness)
        self.trimmer = Trimmer(seed, self.history, self.cluster, self.witness)
        # With the seed in their names, transactions have other coordinators in each run.
        shared = (seed, self.history, self.cluster.bootstrap)
        self.writers = [Idempotent(f"producer-{it}", *shared) for it in "ab"]
        self.writers.append(Transactor(f"transactor-{seed}", *shared))
        self.processors = [Processor(f"processor-{seed}{it}", *shared) for it in "ab"]
        self.readers = [Member(f"member-{it}", *shared) for it in "ab"]
        self.readers.append(Reference("reference", *shared))

    def begin(self) -> None:
        servers = self.cluster.nodes + self.cluster.gateways
        network.prepare(servers)
        for server in servers:
            start(server, self.history)
        self.wait_for_gateways()
        admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap})
        topics = [NewTopic(name, PARTITIONS_EACH, config=it) for name, it in TOPICS.items()]
        for created in admin.create_topics(topics).values():
            created.result()

    def wait_for_gateways(self) -> None:
        for it in self.cluster.gateways:
            wait_for(it.data.name, lambda it=it: self.trimmer.applied(it))

    def rage(self) -> None:
        clients = self.writers + self.processors + self.readers
        for worker in [*clients, self.trimmer, self.faults]:
            worker.start()
        self.faults.join()
        for client in clients:
            client.is_calm = True

    def drain(self) -> None:
        """The clients that went through the faults must finish their work."""
        finish(self.trimmer, *self.writers)
        self.trimmer.patience = 15
        wait_for("all inputs to be processed", self.is_processed)
        finish(*self.processors)
        wait_for("the end of all transactions", self.is_stable)
        readings = wait_for("a replay", lambda: self.trimmer.replay(self.witness, PARTITIONS))
        lasts = {(it.partition, it.records[-1]) for it in readings if it.records}
        for reader in ["reference", GROUP]:
            wait_for(f"{reader} to catch up", lambda reader=reader: lasts <= self.read_by(reader))
        for client in self.readers:
            client.stopping.set()
        self.history.is_complete = True

    def is_processed(self) -> bool:
        with self.trimmer.probe(self.witness) as probe:
            return all(probe.committed(PROCESSORS, it) >= probe.end(it) for it in INPUTS)

    def is_stable(self) -> bool:
        with self.trimmer.probe(self.witness) as probe:
            return all(probe.end(it, is_stable=True) == probe.end(it) for it in PARTITIONS)

    def read_by(self, reader: str) -> set:
        every = [*self.history.reference.values(), *self.history.readings]
        return {(it.partition, one) for it in every if it.reader == reader for one in it.records}

    def compare_gateways(self) -> None:
        """Adds a gateway that begins with a checkpoint, if possible one from within the storm."""
        trimmer, gateways = self.trimmer, self.cluster.gateways

        def is_trimmed() -> bool:
            # Running gateways begin where a new one does only if a second checkpoint follows.
            while not trimmer.log_start and trimmer.marks:
                trimmer.trim(min(trimmer.marks), "trims after the storm")
            trimmer.checkpoint(self.witness)
            return trimmer.log_start > 0

        def bounds(gateway: Gateway) -> tuple:
            with trimmer.probe(gateway) as probe:
                return tuple((probe.start(it), probe.end(it, is_stable=True)) for it in PARTITIONS)

        wait_for("a trim", is_trimmed)
        new = self.cluster.add_gateway().start()
        self.wait_for_gateways()
        wait_for("states at one offset", lambda: len(set(map(trimmer.applied, gateways))) == 1)
        wait_for("equal starts and ends", lambda: len(set(map(bounds, gateways))) == 1)
        wait_for("replays", lambda: [trimmer.replay(it, PARTITIONS) for it in gateways])
        if LOADED in new.output() and LOADED not in self.witness.log.read_text():
            self.history.note("new gateways compared with one that applied all")
        else:
            why = "the new gateway must load a checkpoint, and the witness must load none"
            self.history.noticed.append(("error", why))

    def end(self) -> None:
        for server in self.cluster.gateways + self.cluster.nodes:
            name = server.data.name
            if (code := server.process.poll()) is not None:
                self.history.noticed.append(("crashed", f"{name} exited with {code}"))
            server.stop()
            self.history.logs[name] = server.log.read_text(errors="replace")


def totals(history: History) -> Counter[str]:
    counts = Counter(history.events)
    counts.update(f"transactions {it}" for it in history.transactions.values())
    counts["records sent"] = len(history.sent)
    counts["records visible"] = sum(len(it.records) for it in history.reference.values())
    counts["records read again"] = sum(len(it.records) for it in history.readings)
    for line, event in LOGGED.items():
        counts[event] = sum(log.count(line) for log in history.logs.values())
    return counts


def main(seed: int, folder: Path) -> None:
    # Shows where a run hangs, before `run` breaks it off.
    faulthandler.dump_traceback_later(3 * CALM_SECONDS)
    storm = Storm(seed)
    try:
        storm.begin()
        storm.rage()
        storm.drain()
        storm.compare_gateways()
    except Stalled as stalled:
        storm.history.noticed.append(("stalled", str(stalled)))
    storm.end()
    # A copy, since clients that have stalled still run.
    (folder / "history.pickle").write_bytes(frozen := pickle.dumps(storm.history))
    history = pickle.loads(frozen)
    result = {"violations": check(history), "totals": totals(history)}
    (folder / "result.json").write_text(json.dumps(result, indent=1))
    # Such clients would also hold up an orderly exit.
    os._exit(0)


if __name__ == "__main__":
    main(int(sys.argv[1]), Path(sys.argv[2]))
