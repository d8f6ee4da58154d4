"""One run: faults under load, then calm, a new gateway, and the verdict. `run` starts it."""

import faulthandler
import json
import os
import pickle
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import finales
import network
import timeouts
from checker import GROUP, check
from churn import Churn
from cluster import SYSTEM, Cluster, Daemons, Gateway, Kafka, Server, System, owners
from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewTopic,
)
from faults import FREE_MIN, Faults
from history import History, Partition, Reading
from probe import Probe
from records import CHURNED, INPUTS, PARTITIONS, PARTITIONS_EACH, TOPICS
from streamer import Streamer, archiver
from timeouts import HANG_SECONDS, NO_ANSWER, Stalled, wait_for
from trimmer import Trimmer
from workload import (
    IS_CLASSIC,
    PROCESSORS,
    Committer,
    Idempotent,
    JavaTransactor,
    Member,
    Processor,
    Reference,
    Transactor,
    Worker,
)

# Lines of the gateways' logs that show what a storm has provoked.
LOADED = "loading a checkpoint"
LOGGED = {
    LOADED: "checkpoints loaded",
    "trimmed beyond the store": "stores overtaken by a trim",
    "wrote a checkpoint": "checkpoints written",
    "a gateway is silent": "timeouts of gateways",
    "a member is silent": "timeouts of members",
    "a transaction has timed out": "timeouts of transactions",
}
CLEANER_UNIT = 131072
CLEANER = [f"--cleaner-unit={CLEANER_UNIT}"]
DELAY = f"{timeouts.GROUP_DELAY_MS}ms"


def finish(*workers: Worker) -> None:
    for worker in workers:
        worker.stopping.set()
    for worker in workers:
        worker.finish()


def system_for(seed: int) -> System:
    if SYSTEM == "kafka":
        # Its defaults are above the scaled times.
        least = ["min.session.timeout.ms=1000", "consumer.min.session.timeout.ms=1000"]
        least.append("consumer.min.heartbeat.interval.ms=100")
        return Kafka(3, [f"group.{it}" for it in least])
    threads = 4 if seed % 2 else 1
    settings = ["segment.bytes_max=64 KiB", f"network.threads={threads}"]
    settings.append(f"data.free_min={FREE_MIN} B")
    if os.environ.get("STORM_DAEMONS") == "1":
        settings += [f"debug.cleaner_unit={CLEANER_UNIT}", f"kafka.group_delay={DELAY}"]
        cluster = Daemons(3, settings)
    else:
        flags = [*CLEANER, f"--group-delay={DELAY}", f"--threads={threads}"]
        cluster = Cluster(nodes=3, gateways=3, settings=settings, flags=flags)
    # A disk that a fault can fill. It goes with the run's namespace.
    (disk := cluster.folder / "disk").mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=128M", "tmpfs", disk], check=True)
    for node in cluster.nodes:
        node.data = disk / node.data.name
        node.command.append(f"--set=data.dir={node.data}")
    return cluster


def sets_times(admin: AdminClient, group: str) -> bool:
    """False until a new log has switched to the commands that have such settings."""
    how = {"incremental_operation": AlterConfigOpType.SET}
    entries = [ConfigEntry(name, str(value), **how) for name, value in timeouts.GROUP.items()]
    change = ConfigResource("group", group, incremental_configs=entries)
    return admin.incremental_alter_configs([change])[change].exception() is None


def commits_start(admin: AdminClient, group: str) -> bool:
    """Spares the members their query for the start. If a rebalance overtakes that query, librdkafka
    repeats it half a second later and reads the partition again, also on Kafka."""
    starts = ConsumerGroupTopicPartitions(group, [TopicPartition(*it, 0) for it in PARTITIONS])
    committed = admin.alter_consumer_group_offsets([starts])[group]
    if committed.exception():
        return False
    return not any(it.error for it in committed.result().topic_partitions)


class Storm:
    """Any twelve seeds in a row combine each finale with both kinds of nodes and transactors."""

    def __init__(self, seed: int) -> None:
        self.history = History(reference={it: Reading("reference", it) for it in PARTITIONS})
        self.seed, self.cluster = seed, system_for(seed)
        self.is_ours = isinstance(self.cluster, Cluster)
        self.witness = self.cluster.gateways[seed // 3 % 3]
        self.faults = Faults(seed, self.history, self.cluster, self.witness)
        self.trimmer = Trimmer(seed, self.history, self.cluster, self.witness)
        # With the seed in their names, transactions have other coordinators in each run.
        shared = (seed, self.history, self.cluster.bootstrap)
        self.writers = [Idempotent(f"producer-{it}", *shared) for it in "ab"]
        if seed // 2 % 2:
            self.writers.append(JavaTransactor(f"java-{seed}", *shared))
        else:
            self.writers.append(Transactor(f"transactor-{seed}", *shared))
        self.processors = [Processor(f"processor-{seed}{it}", *shared) for it in "ab"]
        self.readers = [Member(f"member-{it}", *shared) for it in "ab"]
        self.readers.append(Reference("reference", *shared))
        self.clients = self.writers + self.processors + self.readers
        self.committer = Committer(f"committer-{seed}", *shared)
        self.churn = Churn("churn", *shared)
        self.streamer = Streamer(seed, self.history, self.faults.others)
        self.servers = self.cluster.gateways + self.cluster.nodes
        if self.is_ours:
            while len(self.cluster.http_gateways) < 2:
                threads = 1 + len(self.cluster.http_gateways)
                self.cluster.add_http_gateway(*CLEANER, f"--threads={threads}")
            self.faults.others += self.cluster.http_gateways
            self.faults.archiver = archiver(self.cluster)
            self.faults.deletes_all = seed % 5 == 0
            self.servers += [*self.faults.others, self.faults.archiver]
        self.servers = owners(self.servers)

    def start_services(self) -> None:
        """The archiver comes before the first trim. With its archive the witness applies all."""
        archive = self.faults.archiver
        self.cluster.loglog("archive", archive.data, "--cursor=archiver")
        archive.start()
        # A daemon reads only an archive that it fills itself.
        if isinstance(self.cluster, Daemons):
            return
        self.witness.stop(signal.SIGTERM)
        self.witness.command = [
            f"{it},{archive.data}" if str(it).startswith("--endpoints=") else it
            for it in self.witness.command
        ]
        self.witness.start().ready()

    def begin(self) -> None:
        network.prepare(self.servers)
        # Nothing leaves it, since `run` removes the folder.
        self.cluster.__enter__()
        if self.is_ours:
            self.start_services()
        admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap})
        topics = [NewTopic(name, PARTITIONS_EACH, config=it) for name, it in TOPICS.items()]
        topics += [NewTopic(name, 1, config=it) for name, it in CHURNED.items()]
        for created in admin.create_topics(topics).values():
            created.result()
        for group in [] if IS_CLASSIC else [GROUP, PROCESSORS]:
            wait_for("the groups' settings", lambda group=group: sets_times(admin, group))
        for group in GROUP, PROCESSORS:
            wait_for("the groups' first offsets", lambda group=group: commits_start(admin, group))
        # A JVM can take long to start, and the others would use processor time meanwhile.
        self.writers[-1].start()
        wait_for("a first record", lambda: self.history.sent)
        for client in self.clients:
            if client is not self.writers[-1]:
                client.start()
        if self.is_ours:
            for worker in self.trimmer, self.churn, self.streamer:
                worker.start()

    def wait_for_writers(self) -> None:
        now = time.monotonic()
        for it in self.writers:
            wait_for(f"{it.name} to write", lambda it=it: it.has_written_since(now))

    def rage(self, parts: list[str]) -> None:
        if "mixed" in parts:
            self.faults.start()
            self.faults.join()
        else:
            self.wait_for_writers()
        self.faults.settle()
        if self.faults.deletes_all:
            self.faults.delete_all_stores()
        for client in self.clients:
            client.is_restless = False
        # A finale is long, and what it tests needs few records.
        for worker in [*self.clients, self.trimmer, self.churn, self.streamer]:
            worker.slowness = 3
        # So a finale is the same without the mixed faults.
        self.faults.random.seed(f"{self.seed} finale")
        if "outage" in parts:
            finales.outage(self.faults)
        if "rolling" in parts:
            finales.rolling_restart(self.faults)
        if "freeze" in parts:
            finales.freeze(self.faults, self.committer, self.writers)
        for client in self.clients:
            client.slowness = 1

    def drain(self) -> None:
        """The clients that went through the faults must finish their work."""
        self.wait_for_writers()
        finish(self.trimmer, self.churn, self.streamer, *self.writers)
        self.trimmer.patience = 15
        wait_for("all inputs to be processed", lambda: all(map(self.is_processed, INPUTS)))
        finish(*self.processors)
        wait_for("the end of all transactions", lambda: all(map(self.is_stable, PARTITIONS)))
        readings = wait_for("a replay", lambda: [*map(self.replay, PARTITIONS)])
        lasts = {(it.partition, it.records[-1]) for it in readings if it.records}
        for reader in ["reference", GROUP]:
            wait_for(f"{reader} to catch up", lambda reader=reader: lasts <= self.read_by(reader))
        finish(*self.readers)
        groups = {(group, partition) for group, partition, _ in self.history.commits}
        wait_for("the groups' offsets", lambda: [self.committed(*it) for it in groups])
        self.history.is_complete = True

    def ask[T](self, question: Callable[[Server], T]) -> T:
        """The witness answers anything. In Kafka only a leader or a coordinator does."""
        *others, last = [self.witness] if self.is_ours else self.cluster.gateways
        for server in others:
            with suppress(*NO_ANSWER):
                return question(server)
        return question(last)

    def probe[T](self, question: Callable[[Probe], T]) -> T:
        def put(server: Server) -> T:
            with self.trimmer.probe(server) as probe:
                return question(probe)

        return self.ask(put)

    def committed(self, group: str, partition: Partition) -> int:
        return self.probe(lambda it: self.trimmer.committed(it, group, partition))

    def replay(self, partition: Partition) -> Reading:
        return self.ask(lambda it: self.trimmer.replay(it, [partition])[0])

    def is_processed(self, partition: Partition) -> bool:
        return self.committed(PROCESSORS, partition) >= self.probe(lambda it: it.end(partition))

    def is_stable(self, partition: Partition) -> bool:
        return self.probe(lambda it: it.end(partition, is_stable=True) == it.end(partition))

    def read_by(self, reader: str) -> set:
        every = [*self.history.reference.values(), *self.history.readings]
        return {(it.partition, one) for it in every if it.reader == reader for one in it.records}

    def compare_gateways(self) -> None:
        """Adds a gateway that begins with a checkpoint, if possible one from within the storm."""
        trimmer, gateways = self.trimmer, self.cluster.gateways

        def is_trimmed() -> bool:
            trimmer.wish(self.witness, "/clean")
            trimmer.trim(trimmer.applied(self.witness))
            return trimmer.log_start > 0

        def bounds(gateway: Gateway) -> tuple:
            with trimmer.probe(gateway) as probe:
                return tuple((probe.start(it), probe.end(it, is_stable=True)) for it in PARTITIONS)

        wait_for("a trim", lambda: trimmer.log_start > 0 or is_trimmed())
        new = self.cluster.add_gateway(*CLEANER).start()
        for it in gateways:
            wait_for(it.data.name, lambda it=it: trimmer.applied(it))
        wait_for("states at one offset", lambda: len(set(map(trimmer.applied, gateways))) == 1)
        wait_for("equal starts and ends", lambda: len(set(map(bounds, gateways))) == 1)
        wait_for("replays", lambda: [trimmer.replay(it, PARTITIONS) for it in gateways])
        wait_for("tables", lambda: [trimmer.read_table(it) for it in gateways])
        if LOADED not in new.output():
            self.history.noticed.append(("error", "the new gateway has loaded no checkpoint"))
        elif LOADED not in self.witness.log.read_text().partition("serving")[2]:
            self.history.note("new gateways compared with one that applied all")

    def compare_streams(self) -> None:
        self.servers.append(new := self.cluster.add_http_gateway(*CLEANER).start())
        for gateway in [*self.faults.others, new]:
            for name in self.streamer.streams:
                self.streamer.check(name, [gateway])

    def check_archive(self) -> None:
        checked = self.cluster.loglog("archive", "check", self.faults.archiver.data, check=False)
        if checked.returncode != 0:
            self.history.noticed.append(("lost", f"the archive: {checked.stdout}{checked.stderr}"))

    def end(self) -> None:
        for server in owners(self.cluster.gateways + self.servers):
            name = server.data.name
            if (code := server.process.poll()) is not None:
                self.history.noticed.append(("crashed", f"{name} exited with {code}"))
            server.stop()
            self.history.logs[name] = server.log.read_text(errors="replace")


def totals(history: History) -> Counter[str]:
    counts = Counter(history.events)
    counts.update(f"transactions {it}" for it in history.transactions.values())
    counts["records sent"] = len(history.sent)
    counts["records failed"] = len(history.failed)
    keys = Counter(key for it in history.reference.values() for _, key in it.records)
    counts["records doubled"] = sum(count > 1 for count in keys.values())
    counts["transactions committed by Java"] = sum(
        name.startswith("java") and it == "committed" for name, it in history.transactions.items()
    )
    counts["records visible"] = sum(len(it.records) for it in history.reference.values())
    if history.tables:
        _, span, records = history.tables[-1]
        counts["records that compaction has removed"] = len(span) - len(records)
    counts["records read again"] = sum(len(it.records) for it in history.readings)
    for line, event in LOGGED.items():
        counts[event] = sum(log.count(line) for log in history.logs.values())
    return counts


def main(seed: int, folder: Path, parts: list[str]) -> None:
    # Shows where a run hangs, before `run` breaks it off.
    faulthandler.dump_traceback_later(9 * HANG_SECONDS)
    storm = Storm(seed)
    try:
        storm.begin()
        storm.rage(parts)
        storm.drain()
        if storm.is_ours:
            storm.compare_gateways()
            storm.compare_streams()
            storm.check_archive()
    except (Stalled, TimeoutError) as stalled:
        faulthandler.dump_traceback()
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
    main(int(sys.argv[1]), Path(sys.argv[2]), sys.argv[3:])
