"""What a storm's clients did and saw. Threads only add to it. All times are monotonic."""

import math
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Literal

Partition = tuple[str, int]
# "unknown": the client has asked for a commit, and has not learned the result.
Outcome = Literal["committed", "aborted", "unknown"]


@dataclass
class Sent:
    writer: str
    # It rises with each record of the writer.
    number: int
    partition: Partition
    transaction: str | None = None
    # The key of the record from which a processor made this one.
    source: str | None = None
    is_acknowledged: bool = False
    # From the acknowledgement. librdkafka has none if it infers that from a later batch's answer.
    offset: int | None = None
    sent_at: float = field(default_factory=time.monotonic)
    # When its producer has reported the acknowledgement or the failure.
    reported_at: float = math.inf
    # Why its delivery has failed. In a transaction only the outcome counts.
    failure: str | None = None


@dataclass
class Change:
    """A record for the compacted table. Without a value it deletes its key."""

    key: str
    value: str | None
    is_acknowledged: bool = False
    offset: int | None = None


# A reader, the offsets that it has asked for, and the offset, key and value of each record.
Table = tuple[str, range, list[tuple[int, str, str | None]]]


@dataclass
class Outage:
    """The time of a fault of any kind."""

    began_at: float
    ended_at: float = math.inf
    # Whether no gateway reaches the log, so that all must refuse batches.
    is_total: bool = False


@dataclass
class Reading:
    """Offsets and keys that a reader got with `read_committed`, without a seek in between."""

    reader: str
    partition: Partition
    records: list[tuple[int, str]] = field(default_factory=list)
    # The offsets that it has asked for. Without this, from its first record to its last.
    span: range | None = None


@dataclass
class History:
    # By their keys, which are unique.
    sent: dict[str, Sent] = field(default_factory=dict)
    transactions: dict[str, Outcome] = field(default_factory=dict)
    # The records that have a failure.
    failed: list[Sent] = field(default_factory=list)
    # One consumer follows all partitions from their starts. All others are compared with it.
    reference: dict[Partition, Reading] = field(default_factory=dict)
    readings: list[Reading] = field(default_factory=list)
    changes: list[Change] = field(default_factory=list)
    tables: list[Table] = field(default_factory=list)
    # A group, and an offset that was seen to be committed. Each group's are in the order of time.
    commits: list[tuple[str, Partition, int]] = field(default_factory=list)
    # Those that a consumer has committed after a higher one. librdkafka repeats a refused
    # automatic commit after a pause, and does not hold back the next one meanwhile.
    overtaken_commits: set[tuple[str, Partition, int]] = field(default_factory=set)
    outages: list[Outage] = field(default_factory=list)
    # A gateway, and the offset and the digest from its /state.
    digests: list[tuple[str, int, str]] = field(default_factory=list)
    # What each server has printed.
    logs: dict[str, str] = field(default_factory=dict)
    # Violations that need no comparison, each with its kind.
    noticed: list[tuple[str, str]] = field(default_factory=list)
    events: list[str] = field(default_factory=list)
    # Whether all writers have finished and all readers have caught up.
    is_complete: bool = False

    def note(self, event: str, detail: object = "") -> None:
        """Counts an event, and prints it for whoever examines a failed run."""
        self.events.append(event)
        now = time.time()
        clock = time.strftime("%T", time.gmtime(now))
        print(f"{clock}.{int(now % 1 * 1000):03} {event} {detail}\n", end="", flush=True)

    @contextmanager
    def fault(self, name: str, detail: str, is_total: bool = False) -> Iterator[None]:
        self.note(f"fault: {name}", detail)
        self.outages.append(outage := Outage(time.monotonic(), is_total=is_total))
        yield
        outage.ended_at = time.monotonic()
