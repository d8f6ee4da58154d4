#!/usr/bin/env python3
"""Measures the tier with SeaweedFS's `weed` as the store. It mounts volumes, so it needs root.

keep    three daemons on 2 GiB each keep tiered topics beside a busy one, and are restored
replay  the rate and the downloads of a replay, if each request to the store takes 50 ms more
"""

import argparse
import json
import os
import random
import re
import shutil
import signal
import socket
import statistics
import tempfile
import threading
import time
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from case import SECONDS, User, metrics, run
from cluster import ENVIRONMENT, PROGRAMS, Daemons, Server, ask_http, until
from confluent_kafka import KafkaError, TopicPartition
from test_space import ask

MIB, GIB = 1 << 20, 1 << 30
NOISE = random.Random(0).randbytes(32 << 10)
PARTITIONS = 4
TIERED = {"remote_storage_enable": "true", "local_retention_bytes": 8 * MIB}
WINDOW = 30
SIGNED = ["--aws-sigv4", "aws:amz:us-east-1:s3", "-u", "tester:secret"]
SIGNED += ["-H", "x-amz-content-sha256:UNSIGNED-PAYLOAD"]


class Store:
    """SeaweedFS with the bucket `logs`. Programs that start afterwards use it."""

    def __init__(self, stack):
        self.host = f"127.{random.SystemRandom().randint(1, 254)}.0.1"
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="loglog-store-")))
        ENVIRONMENT.update(AWS_ACCESS_KEY_ID="tester", AWS_SECRET_ACCESS_KEY="secret")
        ENVIRONMENT.update(AWS_ENDPOINT=f"http://{self.host}:8333", AWS_ALLOW_HTTP="true")
        flags = [f"-dir={folder}", f"-ip={self.host}", "-s3", "-s3.port.iceberg=0"]
        flags += ["-master.raftHashicorp", "-master.telemetry=false", "-volume.minFreeSpace=0"]
        flags += ["-master.volumeSizeLimitMB=256", "-volume.max=1000"]
        server = Server(None, folder / "weed", ["weed", "-logtostderr", "server", *flags]).start()
        stack.callback(server.stop)

        def takes_objects():
            self.curl("", "-XPUT")
            return self.curl("/first", "-XPUT", "-Hcontent-type:text/plain", "-dx").returncode == 0

        until("the store", takes_objects, pause=0.5)

    def curl(self, path, *flags):
        return run(
            "curl", "-sf", *SIGNED, *flags, f"http://{self.host}:8333/logs{path}", check=False
        )

    def objects(self, prefix):
        """Their sizes, by their names."""
        found = {}
        while True:
            after = f"&start-after={max(found)}" if found else ""
            query = f"?list-type=2&prefix={prefix}/0{after}".replace("/", "%2F")
            page = re.findall(r"<Key>(.*?)</Key>.*?<Size>(\d+)<", self.curl(query).stdout)
            found |= {name: int(size) for name, size in page}
            if len(page) < 1000:
                return found

    def remove(self, prefix):
        ask_http(f"{self.host}:8888", f"/buckets/logs/{prefix}?recursive=true", "DELETE", 600)
        self.vacuum()

    def vacuum(self):
        """It frees the space of deleted objects only every quarter of an hour by itself."""
        with suppress(OSError):
            ask_http(f"{self.host}:9333", "/vol/vacuum?garbageThreshold=0.7", seconds=600)


class Delay(threading.Thread):
    """Passes each request on after 50 ms, and counts the bytes of the answers."""

    def __init__(self, store):
        super().__init__(daemon=True)
        self.target, self.bytes = (store.host, 8333), 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.start()

    def run(self):
        while client := self.listener.accept()[0]:
            server = socket.create_connection(self.target)
            for end in client, server:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for work in self.forward, self.answer:
                threading.Thread(target=work, args=(client, server), daemon=True).start()

    def forward(self, client, server):
        with suppress(OSError):
            while data := client.recv(MIB):
                time.sleep(0.05 * data.startswith(b"GET "))
                server.sendall(data)
            server.shutdown(socket.SHUT_RDWR)

    def answer(self, client, server):
        buffer = memoryview(bytearray(MIB))
        with suppress(OSError), client, server:
            while count := server.recv_into(buffer):
                self.bytes += count
                client.sendall(buffer[:count])


@contextmanager
def daemons(count, archive, *settings, restore=None, volume_mib=2048):
    """Each has a volume of its own. `restore` are the arguments for the first one's restore."""
    own = [f"archive.url=s3://logs/{archive}", "archive.serve=true", "network.threads=1"]
    cluster = Daemons(count, [*own, *settings])
    with ExitStack() as stack:
        for node in cluster.nodes:
            (volume := node.data.with_suffix(".volume")).mkdir()
            run("mount", "-t", "tmpfs", "-o", f"size={volume_mib}M", "none", volume)
            stack.callback(run, "umount", "--lazy", volume)
            node.data = volume / "log"
            node.command.append(f"--set=data.dir={node.data}")
        cluster.began = time.monotonic()
        if restore:
            prepare_restore(cluster, restore)
        unmount = stack.pop_all()
        with cluster, unmount:
            yield cluster


def prepare_restore(cluster, arguments):
    """As `loglog setup --restore` and `install --restore` do, without certificates."""
    files = cluster.folder / "files"
    run(PROGRAMS / "loglog", "setup", "127.0.0.1", "--restore", arguments[0], "--dir", files)
    text = (files / "127.0.0.1/loglogd.toml").read_text()
    (new_id,) = re.findall(r'\nid = "(\w+)"', text)
    for node in cluster.nodes:
        node.command += [f"--set=cluster.id={new_id}", "--set=cluster.join=true"]
    settings = dict(it.removeprefix("--set=").split("=", 1) for it in cluster.nodes[0].command[1:])
    if len(cluster.nodes) == 1:
        del settings["cluster.join"], cluster.nodes[0].command[-1]
    is_plain = re.compile(r"\[.*|true|\d{1,3}").fullmatch
    lines = [f"{key} = {it if is_plain(it) else json.dumps(it)}" for key, it in settings.items()]
    (files / "own.toml").write_text("\n".join(lines))
    run(PROGRAMS / "loglog", "restore", "--config", files / "own.toml", *arguments, timeout=600)


class Writer:
    """Each record begins with its offset."""

    def __init__(self, cluster):
        user, self.ends, self.bytes = User(cluster.bootstrap), {}, 0
        # This keeps the order, too. With idempotence librdkafka spins, and takes half a core.
        self.producer = user.producer(max_in_flight=1, delivery_report_only_error=True)
        self.errors, self.turn = [], 0

    def write(self, topic, size, partitions=PARTITIONS):
        for _ in range(size // len(NOISE)):
            self.turn += 1
            place = topic, self.turn % partitions
            offset = self.ends[place] = self.ends.get(place, 0) + 1
            # One record in ten replaces an earlier one.
            key = str(offset - 5 * (offset % 10 == 0)) if topic == "compacted" else None
            value = b"%016d" % (offset - 1) + NOISE
            self.producer.produce(topic, value, key, place[1], on_delivery=self.note)
            self.bytes += len(value)
            while len(self.producer) * len(NOISE) > 16 * MIB:
                self.producer.poll(0.005)

    def note(self, error, _):
        self.errors.append(error)

    def flush(self):
        assert self.producer.flush(10 * SECONDS) == 0 and not any(self.errors), self.errors[:3]
        return dict(self.ends)


def verify(cluster, ends):
    """Reads all records up to these `ends`. Returns the seconds from the restore to the first."""
    nexts, open_, first = dict.fromkeys(ends, 0), set(ends), None
    with User(cluster.bootstrap).consumer(
        enable_partition_eof=True, fetch_queue_backoff_ms=5
    ) as it:
        it.assign([TopicPartition(*place, 0) for place in ends])
        while open_:
            records = it.consume(1 if first is None else 200, 0.5)
            for record in records:
                place = record.topic(), record.partition()
                if record.error():
                    assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
                    open_.discard(place)
                    continue
                first = first or time.monotonic() - cluster.began
                assert record.value() == b"%016d" % record.offset() + NOISE, place
                # Compaction may take the record that the fifth after it has replaced.
                may_skip = place[0] == "compacted" and (nexts[place] + 1) % 10 == 5
                assert record.offset() - nexts[place] <= may_skip, (place, nexts[place])
                nexts[place] = record.offset() + 1
    assert nexts == ends, (nexts, ends)
    return first


def sizes(cluster):
    topics = json.loads(cluster.loglog("topics", "list", "--json").stdout)
    return [sum(it[field] for it in topics) for field in ("bytes", "archived_bytes")]


def copied(cluster):
    return sum(metrics(it)["loglog_kafka_copied_bytes_total"] for it in cluster.gateways)


def tiered(ends):
    return {place: end for place, end in ends.items() if place[0] != "busy"}


def pass_through(cluster, store, writer, size):
    """Returns five points of the last window, each with the ends of the tiered partitions."""
    points, logged, worst = [], [], 0
    before, live_before = copied(cluster), sizes(cluster)[0]
    for step in range(1, size // (64 * MIB) + 1):
        writer.write("busy", 63 * MIB)
        writer.write("endless", MIB)
        ends = writer.flush()
        end = int(cluster.loglog("end").stdout)
        points.append((time.monotonic(), end, tiered(ends)))
        if step % 16 == 0:
            # A restore to the window's first point needs what the nodes had then.
            logged = [at for when, at, _ in points if when < time.monotonic() - WINDOW] or [0]
            stored, live = sum(store.objects("old").values()), sizes(cluster)[0]
            window = end - logged[-1]
            worst = max(worst, stored / (1.5 * live + window)) if logged[-1] else worst
            print(
                f"  stored {stored / GIB:.1f}, live {live / GIB:.1f}, window {window / GIB:.1f} GiB"
            )
            threading.Thread(target=store.vacuum, daemon=True).start()
    print(f"the bucket reaches {worst:.2f} of 1.5 times the live data plus the window")
    again, new = copied(cluster) - before, sizes(cluster)[0] - live_before
    print(f"meanwhile {again / GIB:.2f} GiB are copied, and {new / GIB:.2f} GiB are new")
    recent = [(end, ends) for when, end, ends in points if when > time.monotonic() - WINDOW + 3]
    return random.Random(0).sample(recent, 5)


def keep(options):
    with ExitStack() as stack:
        store = Store(stack)
        with daemons(3, "old", f"archive.keep={WINDOW}s", "streams.local_age=5s") as cluster:
            user, writer = User(cluster.bootstrap), Writer(cluster)
            user.create("endless", PARTITIONS, retention_ms=-1, **TIERED)
            user.create("compacted", PARTITIONS, cleanup_policy="compact", **TIERED)
            user.create("busy", PARTITIONS, retention_bytes=8 * MIB)
            assert ask(cluster.http_gateways[0], "PUT", "files", "x" * MIB).status == 201
            for step in range(int(options.gib * 1024) // 20):
                for topic, mib in ("endless", 18), ("compacted", 2), ("busy", 2):
                    writer.write(topic, mib * MIB)
                if step % 50 == 49:
                    threading.Thread(target=store.vacuum, daemon=True).start()
            ends = writer.flush()
            user.commit("mail", "endless", 77)
            rate, (live, archived) = (
                writer.bytes / (time.monotonic() - cluster.began),
                sizes(cluster),
            )
            print(f"{live / GIB:.1f} GiB are live, {archived / GIB:.1f} in the archive alone")
            handovers = sum(
                it.read_text().count("another node to lead") for it in cluster.folder.glob("*.log")
            )
            print(f"the leader has handed over {handovers} times")
            print(f"{rate / 1e6:.0f} MB/s, and {copied(cluster) / live:.2f} copies of each byte")
            points = (
                pass_through(cluster, store, writer, int(options.busy * GIB))
                if options.busy
                else []
            )
            ends, end = tiered(writer.flush()), int(cluster.loglog("end").stdout)
            archive_end = ["end", "--endpoints", "s3://logs/old"]
            # Heartbeats alone are not uploaded at once.
            User(cluster.bootstrap).write("busy", ["more"])
            until("the archive", lambda: int(run(PROGRAMS / "loglog", *archive_end).stdout) >= end)
        with daemons(3, "new", restore=["s3://logs/old", "--from", "hold"]) as cluster:
            first = verify(cluster, ends)
            assert User(cluster.bootstrap).committed("mail", "endless") == 77
            assert ask_http(cluster.http_gateways[1].address, "/v1/stream/files") == (
                200,
                "x" * MIB,
            )
            print(f"restored: the first record after {first:.1f} s, and all are there")
        store.remove("new")
        for end, ends in points:
            arguments = ["s3://logs/old", "--from", "hold", "--end", end]
            with daemons(1, f"at-{end}", restore=arguments) as cluster:
                verify(cluster, ends)
            store.remove(f"at-{end}")
            print(f"the restore up to offset {end} is exact")


def download(store, delay, total):
    """The rate of 16 plain downloads at a time, each of 4 MiB."""
    objects = [it for it in store.objects("old").items() if it[0].endswith(".seg")]
    ranges = [(name, at) for name, size in objects for at in range(0, size - 4 * MIB, 4 * MIB)]
    command = ["curl", "--parallel", "--parallel-immediate", "--parallel-max", "16"]
    for name, at in ranges[: total // (4 * MIB)]:
        one = ["-r", f"{at}-{at + 4 * MIB - 1}", "-o", "/dev/null", f"{delay.url}/logs/{name}"]
        command += ["-sf", *SIGNED, *one, "--next"]
    before, began = delay.bytes, time.monotonic()
    run(*command[:-1], timeout=600)
    return (delay.bytes - before) / (time.monotonic() - began)


def replay(options):
    with ExitStack() as stack:
        store = Store(stack)
        cluster, delay = stack.enter_context(daemons(1, "old")), Delay(store)
        user, writer, count = User(cluster.bootstrap), Writer(cluster), 8
        user.create("endless", count, retention_ms=-1, **{**TIERED, "local_retention_bytes": 0})
        user.create("busy", PARTITIONS, retention_bytes=MIB)
        for _ in range(int(options.gib * 1024) // 2):
            writer.write("endless", 2 * MIB, count)
            writer.write("busy", MIB)

        def has_left():
            writer.write("busy", 64 * MIB)
            live, archived = sizes(cluster)
            return live - archived < 128 * MIB

        until("the tier", has_left, 600, pause=0.5)
        writer.flush()
        ENVIRONMENT["AWS_ENDPOINT"] = delay.url
        cluster.nodes[0].stop(signal.SIGTERM)
        cluster.gateways[0].start().ready()
        compare_replays(cluster, store, delay, int(options.gib * GIB), count)


def compare_replays(cluster, store, delay, total, partitions):
    """Each replay is several times the gateway's cache, so it finds nothing there."""
    for name, size in ("all partitions", total), ("one partition", total // partitions):
        rates, plain, shares = [], [], []
        for turn in range(5):
            kcat = ["kcat", "-b", cluster.bootstrap, "-C", "-t", "endless", "-f", "%S\n"]
            kcat += ["-o", "beginning", "-c", size // len(NOISE)] + [f"-p{turn}"] * (size < total)
            before, began = delay.bytes, time.monotonic()
            served = sum(map(int, run(*kcat, timeout=600).stdout.split()))
            rates.append(served / (time.monotonic() - began))
            shares.append((delay.bytes - before) / served)
            assert served >= size, served
            plain.append(download(store, delay, size))
        rate, plain, share = map(statistics.median, (rates, plain, shares))
        print(
            f"{name}: {rate / 1e6:.0f} MB/s, which is {rate / plain:.2f} of plain downloads; "
            f"{share:.2f} bytes are downloaded for each"
        )


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("part", choices=["keep", "replay"])
    parser.add_argument("--gib", type=float, help="of tiered topics; by default 10 and 4")
    parser.add_argument(
        "--busy", type=float, default=20, help="GiB that then pass through in `keep`"
    )
    options = parser.parse_args()
    if os.geteuid() != 0 or not shutil.which("weed"):
        parser.error("it needs root, and SeaweedFS's weed")
    options.gib = options.gib or {"keep": 10, "replay": 4}[options.part]
    {"keep": keep, "replay": replay}[options.part](options)


if __name__ == "__main__":
    main()
