"""A storm's topics, and the value that belongs to each key."""

import hashlib

from history import History

# Keys are unique, so compaction may remove only the earlier copies of a doubled record.
TOPICS = {
    "in": {},
    "in-kept": {"cleanup.policy": "compact"},
    "out": {},
    "out-kept": {"retention.ms": "-1"},
}
PARTITIONS_EACH = 2
PARTITIONS = [(topic, index) for topic in TOPICS for index in range(PARTITIONS_EACH)]
INPUTS = [it for it in PARTITIONS if it[0].startswith("in")]
OUTPUTS = [it for it in PARTITIONS if it not in INPUTS]
# No group reads these two, which make work for the cleaner.
BUSY, TABLE = ("busy", 0), ("table", 0)
CHURNED = {
    "busy": {"retention.bytes": "30000"},
    "table": {
        "cleanup.policy": "compact",
        "min.compaction.lag.ms": "0",
        "min.cleanable.dirty.ratio": "0.1",
        "delete.retention.ms": "0",
    },
}
# A batch above 4 KiB stays where it is, and a smaller one lies in its row.
LARGE_BYTES, SMALL_BYTES = 4500, 30


def value_of(key: bytes) -> bytes:
    """One value in sixteen is large. None can be compressed."""
    stream = hashlib.shake_128(key)
    return stream.digest(LARGE_BYTES if stream.digest(1)[0] < 16 else SMALL_BYTES)


def checked_key(history: History, key: bytes, value: bytes | None) -> str:
    if value != value_of(key):
        history.noticed.append(("damaged", f"{key!r} was read with another value"))
    return key.decode()
