"""Records stored data: NAME.hex has the files, and NAME.json what they hold."""

import hashlib
import json
import signal
import struct
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import images
import kafka_client
from programs import (
    Node,
    Programs,
    Workplace,
    free_address,
    needs_members_to_join,
    request,
    until,
    write_json,
)

CONTROL = 3
TRIM, MEMBERS, SEAL = 1, 2, 5
LEVEL_OF_SEALS = 3
# A leader writes seals only if entries expire. These do not while a record is made.
SEALING = {"keep.age_max": "1000 d"}
# As in `write_objects.rs`: whether a pack has checksums and compression, and how many events.
PACKS = [(False, False, 3), (True, False, 3), (False, True, 3), (True, True, 3), (True, False, 1)]
PACK_EVENTS = ["hi", "", "x" * 130]
# With it, a few entries of dead data make a gateway's cleaner copy and trim.
SMALL_CLEANER = ["--cleaner-unit", "65536"]


class Log:
    """Appends numbered lines, and remembers where they were acknowledged."""

    def __init__(self) -> None:
        self.acknowledged: dict[int, str] = {}

    def append(self, node: Node, count: int = 4) -> int:
        """Returns the offset of the first."""
        first = len(self.acknowledged)
        lines = [f"entry {number} " + "." * (number % 7) for number in range(first, first + count)]
        offsets = [int(word) for word in node.loglog("append", "\n".join(lines) + "\n").split()]
        self.acknowledged.update(zip(offsets, lines, strict=True))
        return offsets[0]

    def content(self, node: Node, start: int | None = None) -> dict[str, Any]:
        """What the node serves from `start` on, which must include all that was acknowledged."""
        ends = node.json("end --linearizable")
        start = ends["start"] if start is None else start
        raw = node.loglog(f"read --raw --from {start}")[: ends["end"] - start]
        with_time = "--time" if node.place.programs.has("read", "--time") else ""
        printed = node.loglog(f"read --json {with_time} --from {start}").splitlines()
        found = {entry["offset"]: entry for entry in map(json.loads, printed)}
        for offset, line in self.acknowledged.items():
            assert offset < start or found[offset]["payload"] == line, offset
        content = {
            "start": start,
            "end": ends["end"],
            "sha256": hashlib.sha256(raw).hexdigest(),
            "entries": list(found.values()),
        }
        if node.place.programs.has("names"):
            content["names"] = node.json("names list")
            content["level"] = node.json("status --node")["level"]
        return content


def entries(raw: bytes, start: int) -> list[tuple[int, int, bytes]]:
    """The offset, kind and payload of each entry, up to the first zeros."""
    found, at = [], 0
    while word := int.from_bytes(raw[at : at + 4], "little"):
        length = word & 0xFFFFFF
        found.append((start + at, word >> 24 & 0x7F, raw[at + 24 : at + 24 + length]))
        at += 32 + length
    return found


def mark(folder: Path) -> int:
    """The offset up to which a node knows its log to be committed."""
    meta = (folder / "meta").read_bytes()
    pages = (struct.unpack_from("<4sIQQQ", meta, at) for at in (32_768, 36_864))
    return int(max(offset for magic, _, _, _, offset in pages if magic == b"LgMk"))


def controls(folder: Path, start: int = 0) -> list[int]:
    """The first byte of each control entry that a node has from `start` on."""
    return [
        payload[0]
        for segment in sorted(folder.glob("*.seg"))
        for offset, kind, payload in entries(segment.read_bytes()[64:], int(segment.stem, 16))
        if kind == CONTROL and offset >= start
    ]


def above_the_mark(folder: Path) -> list[int]:
    """The control entries that a node does not know to be committed."""
    return controls(folder, mark(folder))


def save(place: Workplace, names: list[str], to: Path, expected: dict[str, Any]) -> None:
    images.pack(place.folder, names, to.with_suffix(".hex"))
    write_json(to.with_suffix(".json"), expected)


def add_member(to: Node, id: int, options: str = "", tick: str = "100 ms") -> Node:
    join = {"cluster.join": "true", "raft.tick": tick}
    if needs_members_to_join(to.place.programs):
        join["cluster.nodes"] = f"[{to.member()}]"
    new = Node(to.place, id).start(join)
    until("the new node", lambda: request(new.admin, "GET", "/health/live").status == 200)
    to.loglog(f"members add {id} --peer {new.peer} --client {new.client} {options}")
    return new.ready()


def add_names(node: Node, offset: int) -> None:
    """A cursor, a released one, and the named writer of a copy."""
    if not node.place.programs.has("names"):
        return
    for words in (f"set reader {offset}", f"set gone {offset}", "release gone"):
        node.loglog(f"names {words}")
    source = Node(node.place, 9).start({"cluster.id": "c0ffee"}).ready()
    source.loglog("append", "copied\n")
    node.place.output(["loglog", "copy", "--once", source.client, node.client])
    node.place.stop(source.name)


def single_node(programs: Programs, to: Path) -> None:
    """Four terms, a learner that came and went, and a trim. First killed, later stopped."""
    with programs.workplace() as place:
        log, node = Log(), Node(place, 1)
        firsts = []
        for _ in range(3):
            firsts.append(log.append(node.start().ready()))
            place.stop(node.name)
        learner = add_member(node.start().ready(), 2, "--learner")
        log.append(node)
        node.loglog("members remove 2")
        place.kill(learner.name)
        add_names(node, firsts[2])
        node.loglog(f"trim --before {firsts[2] + 1}")
        log.append(node)
        expected = {"nodes": [1], **log.content(node)}
        assert expected["start"] > 0
        place.kill(node.name)
        save(place, ["1"], to / "node-killed", expected)

        log.append(node.start().ready())
        expected = {"nodes": [1], **log.content(node)}
        place.stop(node.name)
        save(place, ["1"], to / "node-stopped", expected)

        if programs.has("backup"):
            (place.folder / "1").rename(place.folder / "original")
            place.output(["loglog", "backup", "original", "1"])
            save(place, ["1"], to / "node-backup", expected)


def sealed_node(programs: Programs, to: Path) -> None:
    """A killed node whose log was trimmed at one seal, and has others."""
    with programs.workplace() as place:
        log, node = Log(), Node(place, 1).start(SEALING).ready()
        if log.content(node)["level"] < LEVEL_OF_SEALS:
            return
        for _ in range(3):
            first = log.append(node)
            node.loglog(f"names set reader {first}")
        log.append(node)
        node.loglog(f"trim --before {first}")
        expected = {"nodes": [1], **log.content(node)}
        place.kill(node.name)
        assert expected["start"] > 0 and controls(place.folder / "1").count(SEAL) > 1
        save(place, ["1"], to / "node-sealed", expected)


def cluster(programs: Programs, to: Path, control: int) -> None:
    """Three voters that were killed with this control entry above each one's mark."""
    # Long enough that nobody notices the leader's death before all are dead.
    tick = "300 ms"
    with programs.workplace() as place:
        log, nodes = Log(), [Node(place, id) for id in (1, 2, 3)]
        members = ", ".join(node.member() for node in nodes)
        for node in nodes:
            node.start({"cluster.nodes": f"[{members}]", "raft.tick": tick})
        firsts = []
        for node in [*nodes, nodes[0]]:
            node.ready().loglog(f"leader move {node.id}")
            firsts.append(log.append(node))
        leader, followers = nodes[0], ["2", "3"]
        add_member(leader, 4, "--learner", tick)
        leader.loglog(f"trim --before {firsts[2]}")
        if control == TRIM:
            leader.loglog("members remove 4")
            place.kill("4")
        else:
            # Copies of the others wait for it, since they do not know yet that it is removed.
            followers.append("4")
        names = [leader.name, *followers]
        last = log.append(leader)
        change = f"trim --before {last}" if control == TRIM else "members remove 4"
        start = leader.json(f"{change} --dry-run")["start"]
        assert control != TRIM or start > leader.json("end")["start"] > 0
        expected: dict[str, Any] = {"nodes": list(map(int, names)), "members": [1, 2, 3]}
        expected |= log.content(leader, start)
        end = expected["end"]
        until("all is committed", lambda: all(mark(place.folder / id) == end for id in names))

        # The followers find the entry in their sockets when the leader can commit it no more.
        place.signal(signal.SIGSTOP, *followers)
        place.start("change", leader.line(change))
        until("the leader writes", lambda: control in above_the_mark(place.folder / "1"))
        place.kill("change", leader.name)
        place.signal(signal.SIGCONT, *followers)
        until(
            "the followers write",
            lambda: all(control in above_the_mark(place.folder / name) for name in followers),
        )
        place.kill(*followers)
        name = "cluster-trim" if control == TRIM else "cluster-members"
        save(place, names, to / name, expected)


def archive(programs: Programs, to: Path) -> None:
    """Whole segments and a part, with the node that they came from. From level 3 on, a seal."""
    with programs.workplace() as place:
        log, node = Log(), Node(place, 1)
        for _ in range(2):
            log.append(node.start().ready())
            place.stop(node.name)
        node.loglog(f"names set archive {log.append(node.start(SEALING).ready())}")
        log.append(node)
        node.loglog("archive ./archive --cursor archive")
        expected = {"nodes": [1], **log.content(node)}
        place.stop(node.name)
        save(place, ["1", "archive"], to / "archive", expected)


def turn_over(node: Node, make_dead_data: Callable[[], object]) -> None:
    """Returns once a cleaner has trimmed all that the log has now, whose data is then in blocks."""
    end = node.json("end --linearizable")["end"]

    def is_trimmed() -> bool:
        make_dead_data()
        return bool(node.json("end")["start"] >= end)

    until("the cleaner trims", is_trimmed)


def gateway(programs: Programs, to: Path, is_cleaned: bool = False) -> None:
    """A gateway's folder and its log, with streams of every kind."""
    text, objects = {"content-type": "text/plain"}, {"content-type": "application/json"}
    producer = {**text, "producer-id": "p", "producer-epoch": "1", "producer-seq": "0"}
    writes = [
        ("PUT", "text", text, "one "),
        ("POST", "text", {**text, "stream-seq": "5"}, "two "),
        ("POST", "text", producer, "three"),
        ("PUT", "json", {**objects, "stream-ttl": "4000000000"}, '[{"a": 1}]'),
        ("POST", "json", objects, "[2, 3]"),
        ("PUT", "fork", {**text, "stream-forked-from": "/v1/stream/text"}, ""),
        ("POST", "fork", text, " four"),
        ("PUT", "closed", {**text, "stream-expires-at": "2200-01-01T00:00:00Z"}, ""),
        ("POST", "closed", {**text, "stream-closed": "true"}, "last"),
        ("PUT", "deleted", text, "gone"),
        ("DELETE", "deleted", {}, ""),
    ]
    if programs.has_services():
        writes += [
            ("PUT", "guarded", text, ""),
            ("POST", "guarded", {**text, "if-match": "*"}, "conditional"),
            ("PUT", "long", text, "." * (70_000 if is_cleaned else 5000)),
        ]
    # None of these changes a stream: the writes are repeats, or are refused.
    streams = dict.fromkeys(name for _, name, _, _ in writes)
    questions: list[tuple[str, str, dict[str, str], str]] = [("GET", it, {}, "") for it in streams]
    questions += [writes[1], writes[2], ("POST", "closed", text, "more")]
    with programs.workplace() as place:
        node, address = Node(place, 1).start().ready(), free_address()
        line = ["loglog-streams", "--endpoints", node.client, "--listen", address]
        place.start("gateway", [*line, "--data", "gateway", *SMALL_CLEANER * is_cleaned])
        until("the gateway", lambda: request(address, "GET", "/health/ready").status == 200)

        def ask(method: str, name: str, headers: dict[str, str], body: str) -> dict[str, Any]:
            reply = request(address, method, f"/v1/stream/{name}", headers, body)
            ours = ("stream-next-offset", "stream-closed", "producer-")
            answer = {
                "status": reply.status,
                "headers": {key: it for key, it in reply.headers.items() if key.startswith(ours)},
                "body": reply.body if reply.status < 300 else None,
            }
            asked = {"method": method, "stream": name, "headers": headers, "body": body}
            return {**asked, "answer": answer}

        written = [ask(*write) for write in writes]
        assert all(it["answer"]["status"] < 300 for it in written), json.dumps(written)
        if is_cleaned:
            dead = ("PUT", "dead", text, "." * 30_000), ("DELETE", "dead", {}, "")
            turn_over(node, lambda: [ask(*write) for write in dead])
        asked = [ask(*question) for question in questions]
        place.stop("gateway")
        expected = {"nodes": [1], **Log().content(node), "writes": written, "questions": asked}
        if programs.has_services() and not is_cleaned:
            printed = node.loglog("read --json --service-entries").splitlines()
            expected["commands"] = [json.loads(line) for line in printed]
        place.stop(node.name)
        save(place, ["1", "gateway"], to / ("gateway" + "-blocks" * is_cleaned), expected)


def kafka(programs: Programs, to: Path, is_cleaned: bool = False) -> None:
    """A Kafka gateway's folder, and its log with a checkpoint in the second segment."""
    values = {"kept": ["committed", "aborted", "open"], "plain": ["small", "." * 4100]}
    with programs.workplace() as place:
        node, address = Node(place, 1), free_address()
        client = kafka_client.Client(address)

        def start() -> None:
            line = ["loglog-kafka", "--endpoints", node.start().ready().client, "--listen", address]
            place.start("kafka", [*line, "--data", "kafka", *SMALL_CLEANER * is_cleaned])
            until("the gateway", lambda: request(address, "GET", "/health/ready").status == 200)

        start()
        producer = client.fill()
        place.stop("kafka")
        place.stop(node.name)
        start()
        checkpoint = int(place.output(["loglog-kafka", "checkpoint", "--gateway", address]))
        for value in values["plain"]:
            client.produce("plain", value)
        if is_cleaned:
            at = ["--gateway", address]

            def make_dead_data() -> None:
                place.output(["loglog", "topics", *at, "create", "dead"])
                client.produce("dead", "." * 30_000)
                place.output(["loglog", "topics", *at, "delete", "dead", "--yes"])

            turn_over(node, make_dead_data)
        place.stop("kafka")
        expected = {"nodes": [1], **Log().content(node), "mark": checkpoint, "values": values}
        place.stop(node.name)
        name = "kafka" + "-blocks" * is_cleaned
        images.pack(place.folder, ["1", "kafka"], to / f"{name}.hex")
        start()
        write_json(to / f"{name}.json", {**expected, "questions": client.questions(producer)})


def replica(programs: Programs, to: Path) -> None:
    """The packs and the snapshot of `write_objects.rs`, and their log."""
    with programs.workplace() as place:
        node = Node(place, 1).start().ready()
        place.output(["write_objects", node.client, "snapshot"])
        expected = {"nodes": [1], **Log().content(node)}
        expected["packs"] = [
            {"checksums": checksums, "compressed": compressed, "events": PACK_EVENTS[:count]}
            for checksums, compressed, count in PACKS
        ]
        place.stop(node.name)
        save(place, ["1", "snapshot"], to / "replica", expected)


def services(programs: Programs, to: Path) -> None:
    """The services of `write_service.rs` and `python_service.py` in the log of a killed node."""
    with programs.workplace() as place:
        log, node = Log(), Node(place, 1).start().ready()
        place.output(["write_service", node.client])
        log.append(node)
        script = [sys.executable, "-B", str(Path(__file__).with_name("python_service.py"))]
        subprocess.run([*script, node.client], env=programs.python_environment(), check=True)
        expected = {"nodes": [1], **log.content(node)}
        expected["commands"] = {
            name: node.loglog(f"read --service {name}").decode() for name in ("seats", "accounts")
        }
        place.kill(node.name)
        save(place, ["1"], to / "services", expected)


def record(programs: Programs, to: Path) -> None:
    single_node(programs, to)
    if programs.has("names"):
        sealed_node(programs, to)
    cluster(programs, to, TRIM)
    cluster(programs, to, MEMBERS)
    if programs.has("archive"):
        archive(programs, to)
    if programs.help("loglog-streams"):
        gateway(programs, to)
    if programs.help("loglog-kafka"):
        kafka(programs, to)
    if (programs.folder / "write_objects").exists():
        replica(programs, to)
    if programs.has_services():
        gateway(programs, to, is_cleaned=True)
        kafka(programs, to, is_cleaned=True)
        services(programs, to)
