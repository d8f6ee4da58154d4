"""Records separate gateways: their folders, their logs, and what they answer."""

import json
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import images
import kafka_client
from content import Log, save
from programs import Node, Programs, Workplace, free_address, request, until, write_json
from valve import Valve

# With it, a few entries of dead data make a gateway's cleaner copy and trim.
SMALL_CLEANER = ["--cleaner-unit", "65536"]
# No program of today makes a log at these levels, so records of earlier releases stand in.
LOGS = {3: "8f9ea458/data/replica.hex", 4: "7024e5a0/data/replica.hex"}
# So much data needs several entries when a switch copies it into the log.
BALLAST = "." * 70_000

TEXT, OBJECTS = {"content-type": "text/plain"}, {"content-type": "application/json"}
PRODUCER = {**TEXT, "producer-id": "p", "producer-epoch": "1", "producer-seq": "0"}
type Request = tuple[str, str, dict[str, str], str]
WRITES: list[Request] = [
    ("PUT", "text", TEXT, "one "),
    ("POST", "text", {**TEXT, "stream-seq": "5"}, "two "),
    ("POST", "text", PRODUCER, "three"),
    ("PUT", "json", {**OBJECTS, "stream-ttl": "4000000000"}, '[{"a": 1}]'),
    ("POST", "json", OBJECTS, "[2, 3]"),
    ("PUT", "fork", {**TEXT, "stream-forked-from": "/v1/stream/text"}, ""),
    ("POST", "fork", TEXT, " four"),
    ("PUT", "closed", {**TEXT, "stream-expires-at": "2200-01-01T00:00:00Z"}, ""),
    ("POST", "closed", {**TEXT, "stream-closed": "true"}, "last"),
    ("PUT", "deleted", TEXT, "gone"),
    ("DELETE", "deleted", {}, ""),
]
# Gateways take these from level 4 on.
CONDITIONAL_WRITES: list[Request] = [
    ("PUT", "guarded", TEXT, ""),
    ("POST", "guarded", {**TEXT, "if-match": "*"}, "conditional"),
]


def ask(address: str, method: str, name: str, headers: dict[str, str], body: str) -> dict[str, Any]:
    reply = request(address, method, f"/v1/stream/{name}", headers, body)
    ours = ("stream-next-offset", "stream-closed", "producer-")
    answer = {
        "status": reply.status,
        "headers": {key: it for key, it in reply.headers.items() if key.startswith(ours)},
        "body": reply.body if reply.status < 300 else None,
    }
    return {"method": method, "stream": name, "headers": headers, "body": body, "answer": answer}


def write_streams(address: str, writes: list[Request]) -> list[dict[str, Any]]:
    written = [ask(address, *write) for write in writes]
    assert all(it["answer"]["status"] < 300 for it in written), json.dumps(written)
    return written


def question_streams(address: str, writes: list[Request]) -> list[dict[str, Any]]:
    """No question changes a stream: the writes among them are repeats, or are refused."""
    streams = dict.fromkeys(name for _, name, _, _ in writes)
    questions: list[Request] = [("GET", it, {}, "") for it in streams]
    questions += [WRITES[1], WRITES[2], ("POST", "closed", TEXT, "more")]
    return [ask(address, *question) for question in questions]


def turn_over(node: Node, make_dead_data: Callable[[], object]) -> None:
    """Returns once a cleaner has trimmed all that the log has now, whose data is then in blocks."""
    end = node.json("end")["end"]

    def is_trimmed() -> bool:
        make_dead_data()
        return bool(node.json("end")["start"] >= end)

    until("the cleaner trims", is_trimmed)


def start(place: Workplace, name: str, endpoint: str, address: str, *flags: str) -> None:
    """Starts the gateway whose folder has this name."""
    program = {"gateway": "loglog-streams", "kafka": "loglog-kafka"}[name]
    line = [program, "--endpoints", endpoint, "--listen", address, "--data", name]
    place.start(name, [*line, *flags])
    until("the gateway", lambda: request(address, "GET", "/health/ready").status == 200)


def node_at_level(place: Workplace, level: int) -> Node:
    images.unpack(Path(__file__).parents[1] / LOGS[level], place.folder)
    return Node(place, 1).start().ready()


def amid_ballast() -> Callable[[bytes], bool]:
    """Finds the bytes with which half of the ballast has been copied."""
    copied = 0

    def is_half(data: bytes) -> bool:
        nonlocal copied
        copied += data.count(b".")
        return copied > len(BALLAST) // 2

    return is_half


def interrupt_switch(node: Node, name: str, closes: Callable[[bytes], bool]) -> None:
    """Raises the level, and kills the gateway when it sends the bytes that `closes` finds."""
    with Valve(node.client).opened() as valve:
        start(node.place, name, valve.address, free_address(), *SMALL_CLEANER)
        valve.closes = closes
        node.loglog("upgrade")
        until("that step of the switch", valve.closed.is_set)
        node.place.kill(name)


def streams(programs: Programs, to: Path, is_cleaned: bool) -> None:
    """A gateway's folder and its log, with streams of every kind."""
    long = ("PUT", "long", TEXT, BALLAST if is_cleaned else "." * 5000)
    writes = [*WRITES, *CONDITIONAL_WRITES, long]
    with programs.workplace() as place:
        node, address = Node(place, 1).start().ready(), free_address()
        start(place, "gateway", node.client, address, *SMALL_CLEANER * is_cleaned)
        written = write_streams(address, writes)
        if is_cleaned:

            def make_dead_data() -> None:
                ask(address, "PUT", "dead", TEXT, "." * 30_000)
                node.loglog(f"streams --gateway {address} delete dead --purge --yes")

            turn_over(node, make_dead_data)
        asked = question_streams(address, writes)
        place.stop("gateway")
        expected = {"nodes": [1], **Log().content(node), "writes": written, "questions": asked}
        if not is_cleaned:
            printed = node.loglog("read --json --service-entries").splitlines()
            # The log begins with the commands of a switch, which no request has caused.
            commands = (line for line in printed if b"version ".hex().encode() not in line)
            expected["commands"] = [json.loads(line) for line in commands]
        place.stop(node.name)
        save(place, ["1", "gateway"], to / ("gateway" + "-blocks" * is_cleaned), expected)


def streams_at_switch(programs: Programs, to: Path, level: int) -> None:
    """The same streams at an old level, and again in the middle of the switch from there."""
    writes = [*WRITES, ("PUT", "long", TEXT, BALLAST)]
    with programs.workplace() as place:
        node, address = node_at_level(place, level), free_address()
        start(place, "gateway", node.client, address)
        write_streams(address, writes)
        if level == 3:
            # From here on, only the folder has the streams.
            node.loglog("append -m foreign")
        asked = question_streams(address, writes)
        if level == 3:
            node.loglog("trim --before end")
        place.stop("gateway")

        def save_as(name: str) -> None:
            expected = {"nodes": [1], **Log().content(node), "questions": asked}
            place.stop(node.name)
            save(place, ["1", "gateway"], to / f"switch-gateway-{level}-{name}", expected)

        save_as("before")
        # The switch from level 4 is three entries, of which the last is a fork.
        closes = amid_ballast() if level == 3 else lambda data: b", forked" in data
        interrupt_switch(node.start().ready(), "gateway", closes)
        save_as("amid")


def save_kafka(node: Node, to: Path, producer: bytes, expected: dict[str, Any]) -> None:
    """Stops the node. The questions commit a transaction, so they are asked of a copy."""
    expected = {"nodes": [1], **Log().content(node), **expected}
    node.place.stop(node.name)
    images.pack(node.place.folder, ["1", "kafka"], to.with_suffix(".hex"))
    with node.place.programs.workplace() as place:
        for name in "1", "kafka":
            shutil.copytree(node.place.folder / name, place.folder / name)
        address = free_address()
        start(place, "kafka", Node(place, 1).start().ready().client, address)
        questions = kafka_client.Client(address).questions(producer)
    write_json(to.with_suffix(".json"), {**expected, "questions": questions})


def kafka(programs: Programs, to: Path, is_cleaned: bool) -> None:
    """A Kafka gateway's folder, and its log with a checkpoint in the second segment."""
    values = {"kept": ["committed", "aborted", "open"], "plain": ["small", "." * 4100]}
    with programs.workplace() as place:
        node, address = Node(place, 1), free_address()
        client, flags = kafka_client.Client(address), SMALL_CLEANER * is_cleaned
        start(place, "kafka", node.start().ready().client, address, *flags)
        producer = client.fill()
        place.stop("kafka")
        place.stop(node.name)
        start(place, "kafka", node.start().ready().client, address, *flags)
        checkpoint = int(place.output(["loglog-kafka", "checkpoint", "--gateway", address]))
        for value in values["plain"]:
            client.produce("plain", value)
        if is_cleaned:

            def make_dead_data() -> None:
                node.loglog(f"topics --gateway {address} create dead")
                client.produce("dead", "." * 30_000)
                node.loglog(f"topics --gateway {address} delete dead --purge --yes")

            turn_over(node, make_dead_data)
        place.stop("kafka")
        name = "kafka" + "-blocks" * is_cleaned
        save_kafka(node, to / name, producer, {"mark": checkpoint, "values": values})


def kafka_at_switch(programs: Programs, to: Path, level: int) -> None:
    """The same topics at an old level. From level 3 the switch copies, so it can be interrupted."""
    values = {"kept": ["committed", "aborted", "open"], "ballast": ["." * 7000] * 10}
    with programs.workplace() as place:
        node, address = node_at_level(place, level), free_address()
        client = kafka_client.Client(address)
        start(place, "kafka", node.client, address)
        producer = client.fill()
        node.loglog(f"topics --gateway {address} create ballast retention.ms=-1")
        for value in values["ballast"]:
            client.produce("ballast", value)
        if level == 3:
            checkpoint = int(place.output(["loglog-kafka", "checkpoint", "--gateway", address]))
            node.loglog(f"trim --before {checkpoint}")
        place.stop("kafka")
        save_kafka(node, to / f"switch-kafka-{level}-before", producer, {"values": values})
        if level == 3:
            interrupt_switch(node.start().ready(), "kafka", amid_ballast())
            save_kafka(node, to / "switch-kafka-3-amid", producer, {"values": values})


def record(programs: Programs, to: Path) -> None:
    for is_cleaned in False, True:
        streams(programs, to, is_cleaned)
        kafka(programs, to, is_cleaned)
    for level in LOGS:
        streams_at_switch(programs, to, level)
        kafka_at_switch(programs, to, level)
