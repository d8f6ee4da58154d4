"""Asks one certain gateway about any partition. Client libraries only ask a partition's leader."""

import gzip
import io
import socket
import struct
from collections.abc import Iterator

from history import Partition

FETCH, LIST_OFFSETS, OFFSET_FETCH, FIND_COORDINATOR = (1, 4), (2, 2), (9, 1), (10, 1)
GZIP, TRANSACTIONAL, CONTROL = 1, 16, 32
# Less than most partitions have, so that fetches also begin inside transactions.
FETCH_BYTES = 16_000
# An offset, a key and a value.
Record = tuple[int, bytes, bytes | None]


class Refused(OSError):
    """The answer has an error code."""


class Fields(io.BytesIO):
    def take(self, layout: str) -> tuple[int, ...]:
        return struct.unpack(">" + layout, self.read(struct.calcsize(">" + layout)))

    def varint(self) -> int:
        number = shift = 0
        while (byte := self.read(1)[0]) >= 128:
            number, shift = number | (byte - 128) << shift, shift + 7
        number |= byte << shift
        return (number >> 1) ^ -(number & 1)

    def check_code(self) -> None:
        if code := self.take("h")[0]:
            raise Refused(f"Kafka's error {code}")


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


class Probe:
    """Its methods raise OSError if the gateway refuses or does not answer."""

    def __init__(self, address: str, seconds: float) -> None:
        host, port = address.split(":")
        with socket.create_connection((host, int(port)), seconds) as connection:
            self.stream = connection.makefile("rwb")

    def close(self) -> None:
        self.stream.close()

    def _receive(self, length: int) -> bytes:
        if len(data := self.stream.read(length)) < length:
            raise ConnectionError("the gateway has closed the connection")
        return data

    def _call(self, api: tuple[int, int], body: bytes) -> bytes:
        request = struct.pack(">hhi", *api, 0) + text("probe") + body
        self.stream.write(struct.pack(">i", len(request)) + request)
        self.stream.flush()
        return self._receive(int.from_bytes(self._receive(4), "big"))

    def _ask(self, api: tuple[int, int], head: bytes, partition: Partition, tail: bytes) -> Fields:
        """Returns the answer from behind the partition's index."""
        named = struct.pack(">i", 1) + text(partition[0]) + struct.pack(">ii", 1, partition[1])
        answer = self._call(api, head + named + tail)
        return Fields(answer[answer.index(named) + len(named) :])

    def _offset(self, partition: Partition, time: int, is_stable: bool) -> int:
        head = struct.pack(">ib", -1, is_stable)
        answer = self._ask(LIST_OFFSETS, head, partition, struct.pack(">q", time))
        answer.check_code()
        return answer.take("8xq")[0]

    def start(self, partition: Partition) -> int:
        return self._offset(partition, -2, False)

    def end(self, partition: Partition, is_stable: bool = False) -> int:
        return self._offset(partition, -1, is_stable)

    def coordinator(self, group: str) -> int:
        answer = Fields(self._call(FIND_COORDINATOR, text(group) + b"\0")[8:])
        answer.check_code()
        answer.read(max(answer.take("h")[0], 0))
        return answer.take("i")[0]

    def committed(self, group: str, partition: Partition) -> int:
        answer = self._ask(OFFSET_FETCH, text(group), partition, b"")
        offset, metadata_bytes = answer.take("qh")
        answer.read(max(metadata_bytes, 0))
        answer.check_code()
        return max(offset, 0)

    def read(self, partition: Partition, span: range) -> Iterator[Record]:
        """Offset, key and value of each committed record."""
        at, head = span.start, struct.pack(">iiiib", -1, 0, 1, FETCH_BYTES, True)
        while at < span.stop:
            answer = self._ask(FETCH, head, partition, struct.pack(">qi", at, FETCH_BYTES))
            answer.check_code()
            aborts = {answer.take("qq") for _ in range(answer.take("16xi")[0])}
            if answer.take("i")[0] <= 0:
                return
            # Kafka's answer can end in the middle of a batch.
            while (left := len(answer.getvalue()) - answer.tell() - 12) >= 0:
                base, length = answer.take("qi")
                if length > left:
                    break
                batch = Fields(answer.read(length))
                flags, last, producer, count = batch.take("9xhi16xq6xi")
                at = base + last + 1
                begun = {it for it in aborts if it[0] == producer and it[1] < at}
                if flags & CONTROL:
                    aborts -= begun
                elif base in span and not (begun and flags & TRANSACTIONAL):
                    body = gzip.decompress(batch.read()) if flags & GZIP else batch.read()
                    yield from decode_records(Fields(body), base, count)


def decode_records(body: Fields, base: int, count: int) -> Iterator[Record]:
    for _ in range(count):
        record = Fields(body.read(body.varint()))
        _attributes, _time, delta = record.read(1), record.varint(), record.varint()
        key, length = record.read(record.varint()), record.varint()
        yield base + delta, key, record.read(length) if length >= 0 else None
