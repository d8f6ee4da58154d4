#!/usr/bin/env python3
"""Fills a daemon to pairs of its limits, and times a neighbour while others ask about it.

partitions    10,000 groups, each with one offset in a topic of 10,000 partitions
offsets       10,000 groups, with 750,000 offsets in 10,000 topics
members       9,000 groups, with 90,000 members
assignments   a group of 1,000 members that shares 10,000 partitions, while members come and go
producers     100,000 producers, in 1,000,000 pairs with a partition
transactions  10,000 open transactions, with 750,000 offsets of 10,000 groups
streams       100,000 streams and 100,000 tokens

Each part runs with a tenth of these numbers, and then with all. It fails if a neighbour at either
gateway waits 250 ms, or if the median time of any request grows more than tenfold.
"""

import argparse
import hashlib
import http.client
import itertools
import random
import socket
import statistics
import struct
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

from aiokafka.record.util import calc_crc32c
from cluster import Daemons, is_ready, until

WAIT_MAX = 0.25
GROWTH_MAX = 10
# Shorter times are mostly noise, and count as this in a comparison.
NOISE = 0.003
MEMORY_MAX = 8 << 30
TOKEN = "token-0"
# The connections that fill the state, and the requests that each sends at once.
LINKS, WINDOW = 32, 50
ANY_MEMBER = struct.pack(">ih", -1, 0)
# Its length, attributes and deltas, no key, the value `x`, and no headers.
RECORD = b"\x0e\0\0\0\x01\x02x\0"
# What Prometheus, load balancers and the node's page ask, by the port that answers.
QUESTIONS = {
    "kafka": ["/health/ready", "/metrics"],
    "streams": ["/health/ready", "/metrics"],
    "admin": [
        "/health/ready",
        "/metrics",
        "/api/kafka/topics?limit=11",
        "/api/kafka/groups?limit=11",
        "/api/streams/streams?limit=11",
    ],
}


def text(value):
    return struct.pack(">h", len(value)) + value.encode()


def array(items):
    return struct.pack(">i", len(items)) + b"".join(items)


def compact(value):
    """A text of fewer than 127 bytes, as the flexible versions have it."""
    return bytes([len(value) + 1]) + value.encode()


# A request is its kind and version, its body, and where its answer has an error code.


def create(topic, partitions):
    wanted = text(topic) + struct.pack(">ihii", partitions, 1, 0, 0)
    return (19, 0), array([wanted]) + struct.pack(">i", 60_000), -2


def positions(topics):
    return [text(it) + array([struct.pack(">iq", 0, 0) + text("")]) for it in topics]


def commit(group, topics):
    body = text(group) + ANY_MEMBER + struct.pack(">q", -1) + array(positions(topics))
    return (8, 2), body, -2


def fetch_stable(group):
    return (9, 7), b"\0" + compact(group) + b"\0\1\0", -3


def produce(topic, partitions, producer=-1):
    first = -1 if producer < 0 else 0
    rest = struct.pack(">hiqqqhii", 0, 0, 1, 1, producer, first, first, 1) + RECORD
    batch = struct.pack(">qiibI", 0, len(rest) + 9, -1, 2, calc_crc32c(rest)) + rest
    each = [struct.pack(">ii", it, len(batch)) + batch for it in partitions]
    return (0, 3), struct.pack(">hhi", -1, -1, 60_000) + array([text(topic) + array(each)]), -22


def init_producer(name=None):
    return (22, 0), (text(name) if name else b"\xff\xff") + struct.pack(">i", 3_600_000), 4


def beat(group, member, topic, epoch=0):
    ids = compact(group) + compact(member) + struct.pack(">ibbi", epoch, 0, 0, 300_000)
    return (68, 1), b"\0" + ids + b"\2" + compact(topic) + b"\0\0\1\0", 5


class Link:
    """A connection to the Kafka gateway that has logged in."""

    def __init__(self, address):
        self.socket = socket.create_connection(tuple(address.split(":")), 120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.answers = self.socket.makefile("rb")
        password = f"\0any\0{TOKEN}".encode()
        self.ask(((17, 1), text("PLAIN"), 0))
        self.ask(((36, 0), struct.pack(">i", len(password)) + password, 0))

    def close(self):
        self.answers.close()
        self.socket.close()

    def ask(self, *requests):
        """Returns the bodies of the answers. None may have an error."""
        frames = [struct.pack(">hhih", *kind, 0, -1) + body for kind, body, _ in requests]
        self.socket.sendall(b"".join(struct.pack(">i", len(it)) + it for it in frames))
        answers = []
        for kind, _, error_at in requests:
            answer = self.answers.read(int.from_bytes(self.answers.read(4), "big"))[4:]
            assert answer[error_at:][:2] == b"\0\0", f"request {kind} got {answer[:200]!r}"
            answers.append(answer)
        return answers


class Daemon(Daemons):
    """One node with both gateways, and an access file."""

    def __init__(self, tokens):
        super().__init__(1, ["access.file={folder}/access.toml"])
        (file := self.folder / "access.toml").touch(0o600)
        may = 'may = ["read", "append", "trim", "manage"]'
        hashes = (hashlib.sha256(b"token-%d" % it).hexdigest() for it in range(tokens))
        sections = (f'[c{n}]\n{may}\ntoken = "sha256:{it}"\n' for n, it in enumerate(hashes))
        file.write_text("".join(sections))
        self.kafka, self.streams = self.gateways[0].address, self.http_gateways[0].address
        self.admin = f"{self.host}:19301"

    def _start(self):
        self.nodes[0].start()
        for gateway in self.gateways + self.http_gateways:
            gateway.ready()
        until("the node", lambda: is_ready(self.admin))

    def fill(self, requests):
        """Sends them on many connections, and returns their answers in the same order."""

        def send(share):
            with closing(Link(self.kafka)) as link:
                windows = (share[at : at + WINDOW] for at in range(0, len(share), WINDOW))
                return [answer for it in windows for answer in link.ask(*it)]

        requests = list(requests)
        size = -(-len(requests) // LINKS)
        shares = [requests[at : at + size] for at in range(0, len(requests), size)]
        with ThreadPoolExecutor(LINKS) as pool:
            return [answer for share in pool.map(send, shares) for answer in share]

    def memory(self):
        status = Path(f"/proc/{self.nodes[0].process.pid}/status").read_text()
        return int(status.partition("VmHWM:")[2].split()[0]) << 10


def ask_http(connection, method, path, body=None):
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "text/plain"}
    connection.request(method, path, body, headers)
    answer = connection.getresponse()
    content = answer.read()
    assert answer.status < 300, f"{path} got {answer.status} {content[:200]!r}"
    return content


def ask_once(address, method, path):
    with closing(http.client.HTTPConnection(address, timeout=120)) as connection:
        return ask_http(connection, method, path)


# Each part takes a function that scales a number. It leaves room for the neighbour's group and
# partition, and returns further requests to time.


def partitions(daemon, scaled):
    daemon.fill([create("wide", scaled(9999))])
    daemon.fill(commit(f"group-{it}", ["wide"]) for it in range(scaled(9999)))
    everything = (3, 1), struct.pack(">i", -1), 0
    return {"Metadata": [everything], "ListGroups": [((16, 0), b"", 0)]}


def topics_of_groups(daemon, scaled):
    """Creates topics, and returns 75 of them for each group."""
    topics = [f"topic-{it}" for it in range(max(75, scaled(9999)))]
    daemon.fill(create(it, 1) for it in topics)
    twice = topics * 2
    return {f"group-{it}": twice[it : it + 75] for it in range(scaled(9999))}


def offsets(daemon, scaled):
    daemon.fill(commit(*it) for it in topics_of_groups(daemon, scaled).items())
    return {"OffsetFetch": [fetch_stable("group-0")]}


def members(daemon, scaled):
    daemon.fill([create("jobs", 1)])
    each = itertools.product(range(scaled(9000)), range(10))
    daemon.fill(beat(f"group-{group}", f"member-{it}", "jobs") for group, it in each)
    return {"ListGroups": [((16, 0), b"", 0)]}


def assignments(daemon, scaled):
    daemon.fill([create("wide", scaled(9999))])
    daemon.fill(beat("large", f"member-{it}", "wide") for it in range(scaled(999)))
    return {"a join and a leave": [beat("large", "guest", "wide", epoch) for epoch in (0, -1)]}


def producer_ids(answers):
    return [struct.unpack_from(">q", it, 6)[0] for it in answers]


def producers(daemon, scaled):
    count = max(10, scaled(9990) // 10 * 10)
    daemon.fill([create("wide", count)])
    ids = producer_ids(daemon.fill(init_producer() for _ in range(scaled(100_000))))
    firsts = itertools.cycle(range(0, count, 10))
    daemon.fill(produce("wide", range(at, at + 10), it) for it, at in zip(ids, firsts))
    first = b"\0\2" + compact("wide") + b"\2\0\0\0\0\0\0"
    return {"DescribeProducers": [((61, 0), first, 16)]}


def transactions(daemon, scaled):
    groups = topics_of_groups(daemon, scaled)
    ids = producer_ids(daemon.fill(init_producer(it) for it in groups))
    adds, commits = [], []
    for (name, topics), producer in zip(groups.items(), ids):
        who = struct.pack(">qh", producer, 0)
        adds.append(((25, 0), text(name) + who + text(name), 4))
        commits.append(((28, 0), text(name) * 2 + who + array(positions(topics)), -2))
    daemon.fill(adds)
    daemon.fill(commits)
    listing = (66, 0), b"\0\1\1\0", 5
    return {"OffsetFetch": [fetch_stable("neighbour")], "ListTransactions": [listing]}


def streams(daemon, scaled):
    head = f"Host: 127.0.0.1\r\nAuthorization: Bearer {TOKEN}\r\nContent-Length: 1\r\n"
    count, address = scaled(100_000), tuple(daemon.streams.split(":"))
    with ExitStack() as stack:
        # A connection has one request in flight, and the log syncs those of all together.
        links = [stack.enter_context(socket.create_connection(address, 120)) for _ in range(200)]
        for first in range(0, count, len(links)):
            some = links[: count - first]
            for number, link in enumerate(some, first):
                link.sendall(f"PUT /v1/stream/s{number} HTTP/1.1\r\n{head}\r\nx".encode())
            for link in some:
                answer = link.recv(4096)
                assert answer.startswith(b"HTTP/1.1 201") and answer.endswith(b"\r\n\r\n"), answer
    return {}


PARTS = [partitions, offsets, members, assignments, producers, transactions, streams]
NEIGHBOURS = ["the neighbour's Produce and commit", "the neighbour's append to a stream"]


def time_all(daemon, requests, seconds):
    """Repeats each request on a thread of its own, and returns all times by the request."""
    stop = threading.Event()

    def repeat(ask, pause):
        times = []
        # With a fixed pause, a request that has met a periodic job would meet it every time.
        while not times or not stop.wait(random.uniform(0, 2 * pause)):
            began = time.monotonic()
            ask()
            times.append(time.monotonic() - began)
        return times

    def by_kafka(requests, pause):
        with closing(Link(daemon.kafka)) as link:
            return repeat(lambda: link.ask(*requests), pause)

    def append():
        with closing(http.client.HTTPConnection(daemon.streams, timeout=120)) as to:
            return repeat(lambda: ask_http(to, "POST", "/v1/stream/neighbour", b"x"), 0.01)

    own = [produce("neighbour", [0]), commit("neighbour", ["neighbour"])]
    with ThreadPoolExecutor(32) as pool:
        running = dict(zip(NEIGHBOURS, [pool.submit(by_kafka, own, 0.01), pool.submit(append)]))
        running |= {name: pool.submit(by_kafka, it, 0.25) for name, it in requests.items()}
        for port, paths in QUESTIONS.items():
            for path in paths:
                ask = partial(ask_once, getattr(daemon, port), "GET", path)
                running[f"{port} {path}"] = pool.submit(repeat, ask, 0.25)
        try:
            ask_once(daemon.kafka, "POST", "/checkpoint")
            time.sleep(seconds)
        finally:
            stop.set()
        return {name: it.result() for name, it in running.items()}


def measure(part, share, seconds):
    """The times of each request, and the daemon's most memory."""

    def scaled(number):
        return max(1, int(number * share))

    with Daemon(scaled(100_000) if part is streams else 1) as daemon:
        daemon.fill([create("neighbour", 1)])
        daemon.fill([commit("neighbour", ["neighbour"])])
        ask_once(daemon.streams, "PUT", "/v1/stream/neighbour")
        return time_all(daemon, part(daemon, scaled), seconds), daemon.memory()


def judge(part, share, seconds):
    """Prints the part's table, and returns what is beyond its bound."""
    began, faults = time.monotonic(), []
    tenth, _ = measure(part, share / 10, seconds)
    whole, memory = measure(part, share, seconds)
    print(f"\n{part.__name__}: {memory >> 20} MiB of memory, {time.monotonic() - began:.0f} s")
    print(f"  {'milliseconds':38}{'tenth':>8}{'whole':>8}{'longest':>9}")
    for name, times in whole.items():
        small, large, longest = statistics.median(tenth[name]), statistics.median(times), max(times)
        print(f"  {name:38}{small * 1e3:8.1f}{large * 1e3:8.1f}{longest * 1e3:9.1f}", flush=True)
        if name in NEIGHBOURS and longest >= WAIT_MAX:
            faults.append(f"{name} took {longest * 1e3:.0f} ms")
        if large > GROWTH_MAX * max(small, NOISE):
            faults.append(f"{name} took {large / small:.0f} times as long as with a tenth")
    if memory > MEMORY_MAX:
        faults.append(f"the daemon took {memory >> 20} MiB")
    return [f"{part.__name__}: {it}" for it in faults]


def main():
    parts = {it.__name__: it for it in PARTS}
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("parts", nargs="*", metavar="PART", help="by default all")
    parser.add_argument("--share", type=float, default=1, help="of all numbers, up to 1")
    parser.add_argument("--seconds", type=float, default=3, help="of each measurement")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(parts):
        parser.error(f"there is no part {unknown.pop()}: choose from {', '.join(parts)}")
    if not 0 < options.share <= 1:
        parser.error("--share must be above 0, and at most 1")
    chosen = [parts[it] for it in options.parts or parts]
    faults = [it for part in chosen for it in judge(part, options.share, options.seconds)]
    print("", *faults or ["all times are within their bounds"], sep="\n")
    return bool(faults)


if __name__ == "__main__":
    sys.exit(main())
