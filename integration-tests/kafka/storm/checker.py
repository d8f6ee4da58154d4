"""Finds in a history what must not happen. A violation is a kind and a description."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import pairwise

from history import History, Reading

Violations = Iterator[tuple[str, str]]
# The name under which all members of the group that only reads note their readings.
GROUP = "readers"


def check(history: History) -> list[tuple[str, str]]:
    found = [*history.noticed, *check_servers(history)]
    for reading in [*history.reference.values(), *history.readings]:
        found += check_reading(history, reading)
    # Otherwise a record that is missing may only be late.
    if history.is_complete:
        visible = {key for it in history.reference.values() for _, key in it.records}
        visible &= history.sent.keys()
        found += check_writes(history, visible)
        found += check_groups(history, visible)
        for reading in history.readings:
            found += check_agreement(history.reference[reading.partition], reading)
    else:
        found.append(("stalled", "the clients have not finished"))
    return found


def check_reading(history: History, reading: Reading) -> Violations:
    who = f"{reading.reader} in {reading.partition}"
    for (before, _), (after, _) in pairwise(reading.records):
        if after <= before:
            yield "reordered", f"{who} got offset {after} after {before}"
    offsets: dict[str, int] = {}
    newest: dict[str, int] = {}
    for offset, key in reading.records:
        sent, what = history.sent.get(key), f"{who} got {key} at {offset}"
        if sent is None or sent.partition != reading.partition:
            yield "invented", f"{what}, which nobody has sent there"
            continue
        if key in offsets:
            yield "doubled", f"{what} and at {offsets[key]}"
            continue
        if sent.number < newest.get(sent.writer, 0):
            yield "reordered", f"{what}, after its writer's record {newest[sent.writer]}"
        if sent.offset not in (None, offset):
            yield "offsets", f"{what}, but its acknowledgement says {sent.offset}"
        if sent.transaction and history.transactions[sent.transaction] == "aborted":
            yield "aborted", f"{what}, of the aborted transaction {sent.transaction}"
        offsets[key], newest[sent.writer] = offset, sent.number


def check_agreement(reference: Reading, reading: Reading) -> Violations:
    span = reading.span
    if span is None:
        offsets = [offset for offset, _ in reading.records]
        span = range(min(offsets, default=0), max(offsets, default=-1) + 1)
    expected = {record for record in reference.records if record[0] in span}
    if differing := expected ^ set(reading.records):
        verb = "lacks" if min(differing) in expected else "alone has"
        yield "offsets", f"{reading.reader} in {reading.partition} {verb} {min(differing)}"


def check_writes(history: History, visible: set[str]) -> Violations:
    transactions = defaultdict(set)
    for key, sent in history.sent.items():
        if sent.transaction:
            transactions[sent.transaction].add(key)
        elif sent.offset is not None and key not in visible:
            yield "lost", f"{key} was acknowledged at {sent.offset} in {sent.partition}"
    for name, keys in transactions.items():
        missing = keys - visible
        if missing and missing != keys:
            yield "torn", f"transaction {name} has {min(keys & visible)}, but not {min(missing)}"
        elif missing and history.transactions[name] == "committed":
            yield "lost", f"transaction {name} was committed"


def check_groups(history: History, visible: set[str]) -> Violations:
    """Processors take each input exactly once, and the readers each record at least once."""
    made = Counter(history.sent[key].source for key in visible)
    inputs = sorted(key for key in visible if not history.sent[key].transaction)
    if not inputs:
        yield "stalled", "no producer has written anything"
    for key in inputs:
        if made[key] != 1:
            yield "doubled" if made[key] else "lost", f"{key} was processed {made[key]} times"
    read = {key for it in history.readings if it.reader == GROUP for _, key in it.records}
    for key in sorted(visible - read):
        yield "lost", f"no member of the group '{GROUP}' got {key}"


def check_servers(history: History) -> Violations:
    first: dict[int, tuple[str, str]] = {}
    for gateway, offset, digest in history.digests:
        other, expected = first.setdefault(offset, (gateway, digest))
        if digest != expected:
            yield "state", f"at {offset} {gateway} has digest {digest}, and {other} {expected}"
    for server, log in history.logs.items():
        for line in log.splitlines():
            if "panicked" in line:
                yield "crashed", f"{server}: {line}"
            # A gateway recovers from both, but no fault of a storm may cause them.
            elif "store is damaged" in line or "checkpoint is not sound" in line:
                yield "damaged", f"{server}: {line}"
