"""Records a conversation with a node: requests of every kind, and its answers, as bytes.

The node starts on recorded data, so it has the same old entries in every replay. New entries lie
elsewhere, since a node writes entries of its own. So an exchange has:

    request   hex, without the length; {name} stands for a number from an earlier answer
    answer    hex, without the length
    names     the numbers in the answer that get a name, or must equal the one that has it
    varies    the parts of the answer of which only the types must stay
"""

import re
import socket
import struct
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import images
import msgpack  # type: ignore[import-untyped]
from programs import CLUSTER, DEADLINE_S, Node, Programs, write_json

HELLO, UPLOAD, APPEND, READ, END, STATUS, FAULT, MANAGE, CHECK = range(1, 10)
OPEN_CURSOR, HOLDS, PARTS = range(10, 13)
REFUSED = 127
WRITER, OTHER_WRITER = 0x1122334455667788, 0x99AABBCCDDEEFF00


class Named(str):
    """A number from an earlier answer."""


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def encode(value: object) -> str:
    """MessagePack in hex, with each name in braces."""
    if isinstance(value, Named):
        return f"{{{value}}}"
    if isinstance(value, list):
        return f"{0x90 + len(value):02x}" + "".join(map(encode, value))
    if isinstance(value, dict):
        return f"{0x80 + len(value):02x}" + "".join(encode(k) + encode(v) for k, v in value.items())
    return bytes(msgpack.packb(value)).hex()


class Conversation:
    def __init__(self, address: str) -> None:
        host, port = address.split(":")
        self.stream = socket.create_connection((host, int(port)), DEADLINE_S).makefile("rwb")
        self.numbers: dict[str, int] = {}
        self.exchanges: list[dict[str, Any]] = []

    def send(self, request: str) -> bytes:
        filled = re.sub(r"{(.*?)}", lambda name: encode(self.numbers[name[1]]), request)
        self.stream.write(struct.pack(">I", len(filled) // 2) + bytes.fromhex(filled))
        self.stream.flush()
        return self.stream.read(int.from_bytes(self.stream.read(4), "big"))

    def ask(
        self,
        what: str,
        request: list[Any],
        *,
        refusal: int | None = None,
        names: dict[str, str] | None = None,
        varies: Iterable[str] = (),
        keeps: Iterable[str] | None = None,
    ) -> list[Any]:
        """`request` lacks its id. If the answer is a map, all keys vary but those in `keeps`."""
        text = encode([request[0], len(self.exchanges) + 1, *request[1:]])
        frame = self.send(text)
        answer: list[Any] = msgpack.unpackb(frame)
        varying = list(varies)
        if refusal is None:
            assert answer[0] == request[0] + 64, (what, answer)
        else:
            assert (answer[0], answer[2]) == (REFUSED, refusal), (what, answer)
            varying.append("/5")
        if keeps is not None:
            varying += [f"/2/{key}" for key in answer[2] if key not in keeps]
        for path, name in (names or {}).items():
            number: Any = answer
            for step in path.split("/")[1:]:
                number = number[int(step) if step.isdigit() else step]
            assert self.numbers.setdefault(name, number) == number, (what, name, answer)
        self.exchanges.append({
            "what": what, "request": text, "answer": frame.hex(),
            "names": names or {}, "varies": varying,
        })
        return answer


def greet(talk: Conversation, is_first_form: bool) -> dict[str, Any]:
    def hello(version: int, cluster: int | None) -> list[Any]:
        return [HELLO, *[version] * (1 if is_first_form else 2), cluster, None]

    talk.ask("a request before the hello", [END, False], refusal=1)
    talk.ask("a hello of an unknown version", hello(999, None), refusal=2)
    talk.ask("a hello to another cluster", hello(1, 0xAB), refusal=3)
    keeps = ["version", "cluster", "node", "leader", "start"]
    talk.ask("a hello to any cluster", hello(1, None), keeps=keeps)
    welcome: dict[str, Any] = talk.ask("a hello", hello(1, int(CLUSTER, 16)), keeps=keeps)[2]
    return welcome


def write(talk: Conversation, is_first_form: bool) -> None:
    def append(
        sequence: int,
        payload: bytes,
        previous: tuple[int, bytes] | None,
        *,
        writer: int = WRITER,
        known: object = Named("end 0"),
        expected: object = None,
        crc: int | None = None,
        is_uploaded: bool = False,
    ) -> list[Any]:
        before = [previous[0], crc32c(previous[1])] if previous else [None, None]
        return [
            APPEND, writer, *before[: 1 if is_first_form else 2], sequence, known, expected,
            crc or crc32c(payload), None if is_uploaded else payload,
        ]

    def place(number: int) -> dict[str, str]:
        return {"/2": f"offset {number}", "/3": f"end {number}", "/4": "term"}

    talk.ask("the end", [END, True], names={"/3": "end 0"}, varies=["/4"])
    one, two, three, four = (1, b"hello"), (2, b""), (3, b"uploaded"), (4, b"too")
    talk.ask("an append", append(*one, None), names=place(1))
    talk.ask("its repeat", append(*one, None), names=place(1))
    talk.ask(
        "an append at the expected end", append(*two, one, expected=Named("end 1")),
        names=place(2) | ({"/2": "end 1"} if is_first_form else {}),
    )
    stale = append(*three, two, expected=Named("end 1"))
    talk.ask("an append at an old end", stale, refusal=9, names={"/6": "end 2"})
    talk.ask("an append behind a gap", append(*four, three), refusal=10)
    talk.ask("an append with a wrong CRC", append(*three, two, crc=1), refusal=5)
    unknown = append(*one, None, writer=OTHER_WRITER, known=None)
    talk.ask("an append without a known end", unknown, refusal=11)
    talk.ask("an append of writer 0", append(*one, None, writer=0), refusal=1)
    talk.ask("an append without its upload", append(*three, two, is_uploaded=True), refusal=15)
    if not is_first_form:
        talk.ask("other bytes under a used sequence", append(1, b"other", None), refusal=22)

    parts = b"".join(struct.pack(">II", len(it), crc32c(it)) for _, it in (three, four))
    talk.ask("a damaged upload", [UPLOAD, WRITER, 3, parts, b"uploadedtwo"], refusal=5)
    talk.ask("an upload", [UPLOAD, WRITER, 3, parts, three[1] + four[1]])
    talk.ask("the append of an upload", append(*three, two, is_uploaded=True), names=place(3))
    talk.ask("the append of another part", append(*four, three, is_uploaded=True), names=place(4))


def read(talk: Conversation, start: int) -> None:
    end = {"/3": "end 4"}
    term = {} if len(talk.ask("the end at once", [END, False], names=end)) == 4 else {"/4": "term"}
    talk.ask("the linearizable end", [END, True], names=end | term)
    talk.ask("a read of old entries", [READ, start, 300, 0, None], names=end)
    talk.ask("a read from the middle of an entry", [READ, start + 3, 5, 0, None], names=end)
    own = [READ, Named("offset 1"), 3, 1000, Named("end 1")]
    talk.ask("a read of the length of a new entry", own, names=end | {"/2": "offset 1"})
    at_end = [READ, Named("end 4"), 100, 1, None]
    talk.ask("a read that waits in vain", at_end, names=end | {"/2": "end 4"})
    talk.ask("a read before the start", [READ, 0, 100, 0, None], refusal=7)
    beyond = [READ, 1 << 40, 100, 0, None]
    talk.ask("a read beyond the end", beyond, refusal=6, names={"/6": "end 4"})
    talk.ask("a read for an end that does not come", [READ, start, 100, 1, 1 << 40], refusal=18)
    talk.ask("a read of no bytes", [READ, start, 0, 0, None], refusal=1)
    talk.ask("a check", [CHECK, start], varies=["/2/message"])


def manage(talk: Conversation, start: int, has_names: bool) -> None:
    def change(what: object, is_dry: bool = False) -> list[Any]:
        return [MANAGE, {"what": what, "dry_run": is_dry}]

    keeps = ["cluster", "node", "role", "leader", "start", "disk_full"]
    talk.ask("the status", [STATUS], keeps=keeps, names={"/2/committed": "end 4"})
    talk.ask("the members", change("list"), keeps=["start"])
    talk.ask("a trim of nothing", change({"trim": start}), keeps=["start"])
    talk.ask("a trim, tried", change({"trim": Named("end 1")}, True), keeps=["start"])
    talk.ask("the lead for the leader", change({"lead": 1}), keeps=["start"])
    talk.ask("the promotion of a voter", change({"promote": 1}), keeps=["start"])
    talk.ask("the removal of the last voter", change({"remove": 1}), refusal=16)
    nowhere = {"node": 2, "peer": None, "client": None}
    talk.ask("a new member without addresses", change({"add": nowhere}), refusal=1)
    talk.ask("the replacement of no member", change({"replace": nowhere}), refusal=1)
    if has_names:
        talk.ask("the names", change("names"), keeps=["names"])
        since = {"since": {"unix_ms": 0, "end": Named("end 4")}}
        talk.ask("the offset of a time", change(since), keeps=["found"])
        talk.ask("a segment", change({"segment": start}), keeps=["segment"])
        talk.ask("an upgrade, tried", change("upgrade", True), keeps=["start"])
        cursor = {"cursor": {"name": "mailer", "offset": start}}
        talk.ask("a cursor", change({"name": cursor}), keeps=["names"])
        writer = {"writer": {"name": "copier", "id": WRITER}}
        talk.ask("a named writer", change({"name": writer}), keeps=[])
        talk.ask("a release", change({"name": {"release": "mailer"}}), keeps=[])
    talk.ask("a request of an unknown kind", [63], refusal=1)
    talk.ask("a fault", [FAULT, "read-waiters", "stall:1"])


def serve(talk: Conversation, start: int) -> None:
    """What gateways and services ask."""
    talk.ask("a new cursor", [OPEN_CURSOR, "opened", start])
    held = {"name": "own/snapshot", "hold": start, "cursor": start, "live_bytes": 7}
    keeps = ["holds", "start", "level", "segment_bytes_max"]
    talk.ask("a hold", [HOLDS, {"set": held}], keeps=keeps)
    talk.ask("the holds", [HOLDS, "list"], keeps=keeps)
    talk.ask("a trimmed hold", [HOLDS, {"set": held | {"name": "late", "hold": 0}}], refusal=7)
    talk.ask("the release of a hold", [HOLDS, {"release": held["name"]}], keeps=keeps)
    report = {
        "cursor": "archive/a", "instance": "a", "url": None, "offset": start, "summary": "some",
        "trouble": "no bucket", "is_last": False,
    }
    talk.ask("a part's report", [PARTS, {"report": report}])
    talk.ask("the parts", [PARTS, "list"], varies=["/2/0/host", "/2/0/lag_bytes"])


def record(programs: Programs, image: Path, to: Path) -> None:
    with programs.workplace() as place:
        images.unpack(image, place.folder)
        node = Node(place, 1).start({"debug.faults": "true"}).ready()
        # The first release has one version in its hello, and no CRC of the previous append.
        probe = Conversation(node.client).send(encode([HELLO, 1, 1, 1, None, None]))
        is_first_form = msgpack.unpackb(probe)[0] == REFUSED
        talk = Conversation(node.client)
        start = greet(talk, is_first_form)["start"]
        write(talk, is_first_form)
        read(talk, start)
        manage(talk, start, programs.has("names"))
        if programs.has_services():
            serve(talk, start)
        write_json(to, {"data": image.stem, "exchanges": talk.exchanges})
