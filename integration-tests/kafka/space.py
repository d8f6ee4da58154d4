#!/usr/bin/env python3
"""Measures the cleaner on one node: disk space, copies, and the start of an empty gateway.

mixed   a busy topic with a limit, beside an endless topic, a compacted one and HTTP streams
small   a topic with a limit of 50 MB on a volume of 1 GiB; it mounts that, so it needs root
cold    a third of the full rate beside 10 GiB of endless data, on a volume of 25 GiB; needs root
steady  the rate of each second at full load, beside that of the disk alone
start   how long a gateway with an empty folder takes, with a tenth and with all of the data
"""

import argparse
import http.client
import itertools
import json
import os
import random
import shutil
import statistics
import subprocess
import threading
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

from case import SECONDS, User, metrics, report, run
from cluster import Cluster, until

MIB, GIB = 1 << 20, 1 << 30
VALUE = random.Random(0).randbytes(64 << 10)


def size_of(folder):
    """The blocks that its files take, of which some may go meanwhile."""
    listed = subprocess.run(["du", "-s", "-B1", folder], capture_output=True, check=False)
    return int(listed.stdout.split()[0])


def produce(user, topic, records):
    """Returns the bytes, and the seconds until all were acknowledged."""
    errors, total, began = [], 0, time.monotonic()
    producer = user.producer(enable_idempotence=True, delivery_report_only_error=True)
    for number, (key, value) in enumerate(records):
        producer.produce(topic, value, key, on_delivery=lambda error, _: errors.append(error))
        total += len(value)
        if number % 256 == 0:
            producer.poll(0)
            while len(producer) * len(value) > 32 * MIB or len(producer) > 50_000:
                producer.poll(0.005)
    assert producer.flush(10 * SECONDS) == 0 and not any(errors), errors[:3]
    return total, time.monotonic() - began


def bulk(size):
    return ((None, VALUE) for _ in range(int(size) // len(VALUE)))


class Peak(threading.Thread):
    """Watches the size of a folder."""

    def __init__(self, folder):
        super().__init__(daemon=True)
        self.folder, self.bytes, self.stopping = folder, 0, threading.Event()
        self.start()

    def run(self):
        while not self.stopping.wait(0.5):
            self.bytes = max(self.bytes, size_of(self.folder))


def each_stream(gateway, count, method, body):
    def ask(numbers):
        with closing(http.client.HTTPConnection(gateway.address, timeout=SECONDS)) as to:
            for number in numbers:
                text = f"{number:01000}"
                headers = {"Content-Type": "text/plain"}
                to.request(method, f"/v1/stream/{number}", text if body else "", headers)
                answer = to.getresponse()
                assert answer.read().decode() == ("" if body else text), answer.status

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(ask, [range(first, count, 8) for first in range(8)]))


def log_end(cluster):
    return int(cluster.loglog("end").stdout)


def mixed(gib):
    with Cluster() as cluster:
        user, streams = (User(cluster.bootstrap), cluster.add_http_gateway().start().ready())
        user.create("endless", 4, retention_ms=-1)
        user.create("compacted", 4, cleanup_policy="compact", min_compaction_lag_ms=0)
        user.create("busy", 4, retention_bytes=GIB // 4)
        each_stream(streams, 10_000, "PUT", body=True)
        keys = (str(number % 1_000_000) for number in range(2_000_000))
        produce(user, "compacted", ((key, VALUE[:100]) for key in keys))
        first, seconds = produce(user, "endless", bulk(2 * GIB))
        peak, before = Peak(cluster.nodes[0].data), log_end(cluster)
        total, busy_seconds = produce(user, "busy", bulk(gib * GIB))
        written = log_end(cluster) - before
        topics = report(cluster.gateways[0], "topics")
        live = sum(it["bytes"] for it in topics.values()) + 10_000 * 1000
        assert topics["endless"]["offsets"] == first // len(VALUE)
        streams.stop()
        shutil.rmtree(streams.data)
        each_stream(streams.start().ready(), 10_000, "GET", body=False)
        peak.stopping.set()
    print(f"live {live / GIB:.2f} GiB, peak of the disk {peak.bytes / GIB:.2f} GiB")
    print(f"{written / total:.2f} bytes of log for each of {total / GIB:.0f} GiB produced")
    rate, alone = total / busy_seconds / 1e6, first / seconds / 1e6
    print(f"{rate:.0f} MB/s, and {alone:.0f} before anything was dead: {rate / alone:.2f}")


def small(gib):
    cluster = Cluster()
    (volume := cluster.nodes[0].data).mkdir(mode=0o700)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1G,mode=700", "none", volume], check=True)
    with cluster:
        try:
            user, peak = User(cluster.bootstrap), Peak(volume)
            user.create("busy", retention_bytes=50_000_000)
            total, seconds = produce(user, "busy", bulk(gib * GIB))
            peak.stopping.set()
        finally:
            subprocess.run(["umount", "--lazy", volume], check=True)
    print(f"{total / GIB:.0f} GiB at {total / seconds / 1e6:.0f} MB/s, peak {peak.bytes >> 20} MiB")


def paced(user, topic, rate, goes_on):
    """Sends so many bytes a second. Returns when each record was sent, and its latency."""
    producer, latencies, began = (user.producer(enable_idempotence=True), [], time.monotonic())

    def note(error, record):
        assert not error, error
        latencies.append((time.monotonic() - record.latency(), record.latency()))

    for number in itertools.count():
        # A poll for less than a millisecond returns at once, so waiting in polls would take a core.
        time.sleep(max(0, began + number * len(VALUE) / rate - time.monotonic()))
        producer.poll(0)
        while len(producer) * len(VALUE) > 512 * MIB:
            producer.poll(0.005)
        producer.produce(topic, VALUE, on_delivery=note)
        if number % 256 == 0 and not goes_on():
            break
    assert producer.flush(SECONDS) == 0
    return latencies


def worst_p99(latencies):
    minutes = defaultdict(list)
    for at, latency in latencies:
        minutes[(at - latencies[0][0]) // 60].append(latency)
    return max(statistics.quantiles(it, n=100)[98] for it in minutes.values() if len(it) > 1000)


@contextmanager
def volume_at(folder, size):
    image = folder.with_suffix(".image")
    folder.mkdir(mode=0o700)
    run("fallocate", "--length", str(size), image)
    run("mkfs.ext4", "-q", "-m0", "-Enodiscard,lazy_itable_init=0,lazy_journal_init=0", image)
    device = run("losetup", "--find", "--show", "--direct-io=on", image).stdout.strip()
    try:
        run("mount", device, folder)
        yield
    finally:
        run("umount", "--lazy", folder, check=False)
        run("losetup", "--detach", device)
        image.unlink()
        folder.rmdir()


def cold(gib):
    cluster = Cluster()
    node, gateway = cluster.nodes[0], cluster.gateways[0]
    volume = cluster.folder.with_suffix(".volume")
    node.command.append(f"--set=data.dir={volume}/log")
    with volume_at(volume, int(2.5 * gib * GIB)), cluster:
        user = User(cluster.bootstrap)
        user.create("busy", 4, retention_bytes=GIB // 16)
        user.create("endless", 4, retention_ms=-1)
        total, seconds = produce(user, "busy", bulk(4 * GIB))
        rate, until_ = total / seconds / 3, time.monotonic() + 120
        alone = paced(user, "busy", rate, lambda: time.monotonic() < until_)
        produce(user, "endless", bulk(gib * GIB))
        latencies, peak = [], Peak(volume)

        def until_hold(offset):
            def is_left():
                return metrics(gateway)["loglog_kafka_hold_offset"] < offset

            latencies.extend(paced(user, "busy", rate, is_left))
            return metrics(gateway)["loglog_kafka_copied_bytes_total"] / GIB

        end = log_end(cluster)
        copied = until_hold(end - gib * GIB / 2)
        gateway.stop()
        node.stop()
        node.start()
        gateway.start().ready()
        first = until_hold(end)
        second = until_hold(log_end(cluster)) - first
        print(f"copied: {copied + first:.2f} GiB with kill -9 halfway, and then {second:.2f} GiB")
        peak.stopping.set()
    print(f"{rate / 1e6:.0f} MB/s, and the disk peaks at {peak.bytes / GIB:.1f} GiB")
    for name, each in ("without cold data", alone), ("with it", latencies):
        longest = max(latency for _, latency in each)
        print(f"{name}: worst p99 {worst_p99(each) * 1000:.0f} ms, longest {longest * 1000:.0f} ms")


def each_second(seconds, step):
    """`step` writes, and returns how many bytes are durable since. Tells the rates."""
    rates, began = [0] * seconds, time.monotonic()
    while time.monotonic() - began < seconds:
        done = step()
        rates[min(int(time.monotonic() - began), seconds - 1)] += done
    median = statistics.median(rates)
    low = sum(it < median / 2 for it in rates)
    return f"median {median / 1e6:.0f} MB/s, least {min(rates) / median:.2f}, {low} s below half"


def steady(gib):
    with Cluster() as cluster:
        user = User(cluster.bootstrap)
        user.create("busy", 12, retention_bytes=GIB // 48)
        user.create("endless", 4, retention_ms=-1)
        produce(user, "endless", bulk(gib * GIB))
        producer, done = user.producer(enable_idempotence=True), []

        def send():
            while len(producer) * len(VALUE) < 32 * MIB:
                producer.produce("busy", VALUE, on_delivery=lambda error, _: done.append(not error))
            done.clear()
            producer.poll(0.005)
            return sum(done) * len(VALUE)

        print("LogLog:", each_second(300, send))
        producer.flush(SECONDS)
        with open(cluster.folder / "plain", "wb", buffering=0) as file:

            def write():
                file.seek(file.tell() % GIB)
                file.write(VALUE * 64)
                os.fdatasync(file.fileno())
                return 64 * len(VALUE)

            print("the disk alone:", each_second(60, write))


def start(gib):
    with Cluster() as cluster:
        user, gateway = User(cluster.bootstrap), cluster.gateways[0]
        user.create("endless", 8, retention_ms=-1)
        for more in gib / 10, gib * 9 / 10:
            produce(user, "endless", bulk(more * GIB))
            times, peaks = [], []
            for _ in range(3):
                gateway.stop()
                shutil.rmtree(gateway.data)
                began = time.monotonic()
                gateway.start().ready()
                times.append(time.monotonic() - began)
                status = f"/proc/{gateway.process.pid}/status"
                with open(status) as lines:
                    peaks += [int(it.split()[1]) >> 10 for it in lines if it.startswith("VmHWM")]
            until("the gateway", lambda: gateway.http("/health/ready")[0] == 200)
            live = json.loads(gateway.http("/topics")[1])[0]["bytes"]
            folder = size_of(gateway.data) >> 10
            print(
                f"{live / GIB:.1f} GiB: serves after {sorted(times)[1]:.2f} s, with at most "
                f"{sorted(peaks)[1]} MiB of memory and a folder of {folder} KiB"
            )


def main():
    parts = {
        "mixed": (mixed, 30),
        "small": (small, 5),
        "cold": (cold, 10),
        "steady": (steady, 0.25),
    }
    parts["start"] = (start, 10)
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("part", choices=parts)
    parser.add_argument("--gib", type=float, help="to produce; by default 30, 5, 10, 0.25 and 10")
    options = parser.parse_args()
    if options.part in ("small", "cold") and os.geteuid() != 0:
        parser.error("mounting a volume needs root")
    part, gib = parts[options.part]
    part(options.gib or gib)


if __name__ == "__main__":
    main()
