"""Just enough of Kafka's protocol to fill a gateway, and to keep its answers as bytes."""

import socket
import struct

from programs import DEADLINE_S

# Each request's key, and the version that is used here.
PRODUCE, FETCH, OFFSET_COMMIT, OFFSET_FETCH = (0, 3), (1, 5), (8, 2), (9, 2)
JOIN_GROUP, SYNC_GROUP, DESCRIBE_GROUPS, CREATE_TOPICS = (11, 0), (14, 0), (15, 0), (19, 2)
INIT_PRODUCER, ADD_PARTITIONS, END_TRANSACTION = (22, 0), (24, 0), (26, 0)
TRANSACTION_COMMIT = (28, 0)
# The tests' client expects this one.
CORRELATION = 77
# No session and no transaction ends by itself during a test.
TIMEOUT_MS = 1_800_000


def i16(number: int) -> bytes:
    return struct.pack(">h", number)


def i64(number: int) -> bytes:
    return struct.pack(">q", number)


def encode(value: object) -> bytes:
    """A number has 32 bits, a list is an array, a tuple a struct, and bytes stay as they are."""
    match value:
        case bytes():
            return value
        case int():
            return struct.pack(">i", value)
        case str():
            return i16(len(value)) + value.encode("ascii")
        case list():
            return encode((len(value), *value))
        case tuple():
            return b"".join(map(encode, value))
    raise TypeError(value)


def sized(content: bytes) -> bytes:
    return encode((len(content), content))


def varint_sized(content: bytes) -> bytes:
    bits, length = 2 * len(content), b""
    while bits >= 0x80:
        length, bits = length + bytes([bits & 0x7F | 0x80]), bits >> 7
    return length + bytes([bits]) + content


def crc32c(content: bytes) -> bytes:
    crc = 0xFFFFFFFF
    for byte in content:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return struct.pack(">I", crc ^ 0xFFFFFFFF)


def batch(value: str, producer: bytes | None, sequence: int) -> bytes:
    """One record. With the id and epoch of a `producer` it is transactional."""
    record = bytes(3) + varint_sized(b"key") + varint_sized(value.encode()) + bytes(1)
    head = i16(0x10 if producer else 0), 0, i64(1000), i64(1000), producer or b"\xff" * 10, sequence
    checked = encode((head, [varint_sized(record)]))
    return i64(0) + sized(encode((-1, b"\2", crc32c(checked), checked)))


def request(kind: tuple[int, int], *fields: object) -> bytes:
    return encode((*map(i16, kind), CORRELATION, "recorder", fields))


def exchange(address: str, asked: bytes) -> bytes:
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), DEADLINE_S) as connection:
        connection.sendall(sized(asked))
        with connection.makefile("rb") as stream:
            return stream.read(int.from_bytes(stream.read(4)))


class Client:
    """It uses partition 0 of each topic."""

    def __init__(self, address: str) -> None:
        self.address = address
        # The last request and its answer, in hex.
        self.last: dict[str, str] = {}

    def ask(self, kind: tuple[int, int], *fields: object) -> bytes:
        asked = request(kind, *fields)
        answer = exchange(self.address, asked)
        self.last = {"request": asked.hex(), "answer": answer.hex()}
        return answer[4:]

    def do(self, kind: tuple[int, int], *fields: object) -> None:
        """For a request whose answer ends with its error code."""
        assert self.ask(kind, *fields).endswith(i16(0)), self.last

    def produce(
        self, topic: str, value: str, producer: bytes | None = None, sequence: int = -1
    ) -> int:
        """Returns the record's offset."""
        partition = 0, sized(batch(value, producer, sequence))
        answer = self.ask(PRODUCE, i16(-1), i16(-1), TIMEOUT_MS, [(topic, [partition])])
        assert answer[-22:-20] == i16(0), self.last
        return int.from_bytes(answer[-20:-12])

    def fetch_committed(self, topic: str) -> bytes:
        partition = 0, i64(0), i64(-1), 1 << 20
        return self.ask(FETCH, -1, 0, 0, 1 << 20, b"\1", [(topic, [partition])])

    def fill(self) -> bytes:
        """Two topics, a group, and three transactions. Returns the producer of the open one."""
        for topic, settings in (("kept", [("retention.ms", "-1")]), ("plain", [])):
            self.ask(CREATE_TOPICS, [(topic, 2, i16(1), [], settings)], TIMEOUT_MS, b"\0")
        offer = [("range", sized(b"subscription"))]
        joined = self.ask(JOIN_GROUP, "group", TIMEOUT_MS, "", "consumer", offer)
        leader = joined.removeprefix(encode((i16(0), 1, "range")))
        member = leader[: 2 + int.from_bytes(leader[:2])]
        self.ask(SYNC_GROUP, "group", 1, member, [(member, sized(b"share"))])
        self.do(OFFSET_COMMIT, "group", 1, member, i64(-1), [("kept", [(0, i64(1), "by member")])])
        producer = self.ask(INIT_PRODUCER, "writer", TIMEOUT_MS)[-10:]
        for sequence, value in enumerate(("committed", "aborted", "open")):
            self.do(ADD_PARTITIONS, "writer", producer, [("kept", [0])])
            self.produce("kept", value, producer, sequence)
            if value != "open":
                self.do(END_TRANSACTION, "writer", producer, bytes([value == "committed"]))
        self.do(TRANSACTION_COMMIT, "writer", "group", producer, [("kept", [(0, i64(5), "late")])])
        return producer

    def questions(self, producer: bytes) -> list[dict[str, str]]:
        """Asks for all that `fill` has made, and commits the open transaction."""
        asked = []

        def note(what: str, holds: bool) -> None:
            assert holds, (what, self.last)
            asked.append({"what": what, **self.last})

        note("the member has its share", b"share" in self.ask(DESCRIBE_GROUPS, ["group"]))
        note("the member's offset counts", b"by member" in self.ask(OFFSET_FETCH, "group", -1))
        note("the open transaction is hidden", b"open" not in self.fetch_committed("kept"))
        note("a repeat gets offset 4", self.produce("kept", "open", producer, 2) == 4)
        note("it commits", not any(self.ask(END_TRANSACTION, "writer", producer, b"\1")))
        note("its offset counts", b"late" in self.ask(OFFSET_FETCH, "group", -1))
        note("its record is seen", b"open" in self.fetch_committed("kept"))
        return asked
