"""Records the directories of nodes, and an archive."""

import signal
import struct
from pathlib import Path
from typing import Any

from content import Log, save
from programs import Node, Programs, request, until

CONTROL = 3
TRIM, MEMBERS, SEAL = 1, 2, 5
# A leader writes seals only if entries expire. These do not while a record is made.
SEALING = {"keep.age_max": "1000 d"}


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


def add_member(to: Node, id: int, options: str = "", tick: str = "100 ms") -> Node:
    join = {"cluster.join": "true", "cluster.nodes": f"[{to.member()}]", "raft.tick": tick}
    new = Node(to.place, id).start(join)
    until("the new node", lambda: request(new.admin, "GET", "/health/live").status == 200)
    to.loglog(f"members add {id} --peer {new.peer} --client {new.client} {options}")
    return new.ready()


def add_names(node: Node, offset: int) -> None:
    """A cursor, a released one, and the named writer of a copy."""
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

        (place.folder / "1").rename(place.folder / "original")
        place.output(["loglog", "backup", "original", "1"])
        save(place, ["1"], to / "node-backup", expected)


def sealed_node(programs: Programs, to: Path) -> None:
    """A killed node whose log was trimmed at one seal, and has others."""
    with programs.workplace() as place:
        log, node = Log(), Node(place, 1).start(SEALING).ready()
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
        place.freeze(*followers)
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
    """Whole segments and a part, with the node that they came from. It has a seal."""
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


def record(programs: Programs, to: Path) -> None:
    single_node(programs, to)
    sealed_node(programs, to)
    cluster(programs, to, TRIM)
    cluster(programs, to, MEMBERS)
    archive(programs, to)
