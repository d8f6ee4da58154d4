"""What a storm's clients did and saw. Threads only add to it."""

import time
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
    # From the acknowledgement.
    offset: int | None = None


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
    # One consumer follows all partitions from their starts. All others are compared with it.
    reference: dict[Partition, Reading] = field(default_factory=dict)
    readings: list[Reading] = field(default_factory=list)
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
