"""Finds in a history what must not happen. A violation is a kind and a description."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import pairwise

from history import History, Outage, Partition, Reading, Sent
from records import TOPICS
from timeouts import DELIVERY_SECONDS

Violations = Iterator[tuple[str, str]]
# The offsets at which the reference has each key.
Visible = dict[str, list[int]]
# The name under which all members of the group that only reads note their readings.
GROUP = "readers"
# A gateway takes batches until the log has answered none of its appends for 6 s. The last answer
# can come a little after the outage has begun.
NOTICE_SECONDS = 6.5


def check(history: History) -> list[tuple[str, str]]:
    found = [*history.noticed, *check_servers(history), *check_commits(history)]
    found += check_failures(history)
    visible: Visible = {}
    for reading in history.reference.values():
        for offset, key in reading.records:
            if key in history.sent:
                visible.setdefault(key, []).append(offset)
    stored = [history.sent[key] for key in visible if history.sent[key].failure]
    allowed = {key: copies_max(history, stored, it) for key, it in history.sent.items()}
    for reading in [*history.reference.values(), *history.readings]:
        found += check_reading(history, reading, allowed)
    # Otherwise a record that is missing may only be late.
    if history.is_complete:
        found += check_writes(history, visible)
        found += check_groups(history, visible)
        found += check_tables(history)
        for reading in history.readings:
            found += check_agreement(history.reference[reading.partition], reading)
    else:
        found.append(("stalled", "the clients have not finished"))
    return found


def copies_max(history: History, stored: list[Sent], sent: Sent) -> int:
    """How often a record may be in its partition. `stored` are the failed records that are there.

    When a record times out, librdkafka sends all unanswered records again in a new epoch, and no
    broker can know these as repeats. So each further copy needs such a timeout, and a request that
    was stored but not answered. There are three occasions for that:

    - The record was in flight when an outage began.
    - A request has only the time that is left to its first record, which after a long outage is
      nearly none. That record then fails, although it is stored.
    - Records from an earlier outage time out in the first seconds of this one, while the gateways
      still take batches.
    """
    if sent.transaction:
        return 1

    def total_outage(at: float) -> Outage | None:
        found = (it for it in history.outages if it.is_total and it.began_at < at < it.ended_at)
        return next(found, None)

    def timeouts(among: list[Sent], since: float) -> list[float]:
        own = (it.reported_at for it in among if it.writer == sent.writer)
        return [at for at in own if since < at < sent.reported_at]

    last = total_outage(sent.reported_at)
    if last and sent.sent_at >= last.began_at + NOTICE_SECONDS:
        return 0
    was_in_flight = last is None and any(
        sent.sent_at < min(it.began_at + NOTICE_SECONDS, it.ended_at)
        and timeouts(history.failed, max(it.began_at, sent.sent_at))
        for it in history.outages
    )
    early = {
        round(at, 1)
        for at in timeouts(history.failed, sent.sent_at)
        if (outage := total_outage(at)) and at < outage.began_at + NOTICE_SECONDS
    }
    late = sum(not total_outage(at) for at in timeouts(stored, sent.sent_at))
    return 1 + was_in_flight + late + len(early)


def check_reading(history: History, reading: Reading, allowed: dict[str, int]) -> Violations:
    who = f"{reading.reader} in {reading.partition}"
    for (before, _), (after, _) in pairwise(reading.records):
        if after <= before:
            yield "reordered", f"{who} got offset {after} after {before}"
    # Any other reading can begin between two copies, and take a second copy for a first.
    is_whole = reading is history.reference.get(reading.partition)
    offsets: dict[str, list[int]] = defaultdict(list)
    # A writer's first copies must be in order, and so must those that were acknowledged.
    newest: dict[tuple[str, str], int] = {}
    for offset, key in reading.records:
        sent, what = history.sent.get(key), f"{who} got {key} at {offset}"
        if sent is None or sent.partition != reading.partition:
            yield "invented", f"{what}, which nobody has sent there"
            continue
        earlier, is_excused = offsets[key][:], allowed[key] > 1
        offsets[key].append(offset)
        if len(earlier) >= allowed[key]:
            if earlier:
                yield "doubled", f"{what} and at {earlier}"
            else:
                yield "queued", f"{what}, which was sent and given up while the log was down"
            continue
        is_first = not earlier and (is_whole or not is_excused)
        for series, is_in in {"first": is_first, "acknowledged": offset == sent.offset}.items():
            if is_in:
                if sent.number < (before := newest.get((sent.writer, series), 0)):
                    yield "reordered", f"{what}, after its writer's record {before}"
                newest[sent.writer, series] = sent.number
        # Of several copies, the last is acknowledged.
        if sent.offset not in (None, offset) and not (is_excused and offset < sent.offset):
            yield "offsets", f"{what}, but its acknowledgement says {sent.offset}"
        if sent.transaction and history.transactions[sent.transaction] == "aborted":
            yield "aborted", f"{what}, of the aborted transaction {sent.transaction}"


def is_compacted(partition: Partition) -> bool:
    return TOPICS[partition[0]].get("cleanup.policy") == "compact"


def check_agreement(reference: Reading, reading: Reading) -> Violations:
    span = reading.span
    if span is None:
        offsets = [offset for offset, _ in reading.records]
        span = range(min(offsets, default=0), max(offsets, default=-1) + 1)
    expected = {record for record in reference.records if record[0] in span}
    differing = expected ^ set(reading.records)
    if is_compacted(reference.partition):
        newest = {key: offset for offset, key in reference.records}
        differing -= {(offset, key) for offset, key in expected if offset < newest[key]}
    if differing:
        verb = "lacks" if min(differing) in expected else "alone has"
        yield "offsets", f"{reading.reader} in {reading.partition} {verb} {min(differing)}"


def check_failures(history: History) -> Violations:
    """A delivery may only fail by its timeout, and only if a fault was in its way."""
    for sent in history.failed:
        waited = sent.reported_at - sent.sent_at
        what = f"{sent.writer}:{sent.number} failed after {waited:.1f} s with {sent.failure}"
        if waited < DELIVERY_SECONDS:
            yield "refused", what
        elif not any(
            it.began_at < sent.reported_at and sent.sent_at < it.ended_at for it in history.outages
        ):
            yield "stalled", f"{what}, without a fault"


def check_commits(history: History) -> Violations:
    newest: dict[tuple[str, Partition], int] = {}
    for group, partition, offset in history.commits:
        before = newest.get((group, partition), 0)
        if offset < before and (group, partition, offset) not in history.overtaken_commits:
            yield "rewound", f"'{group}' fell in {partition} from offset {before} to {offset}"
        newest[group, partition] = offset


def check_writes(history: History, visible: Visible) -> Violations:
    transactions = defaultdict(set)
    for key, sent in history.sent.items():
        if sent.transaction:
            transactions[sent.transaction].add(key)
        elif sent.is_acknowledged and (
            key not in visible or sent.offset not in [None, *visible[key]]
        ):
            yield "lost", f"{key} was acknowledged at {sent.offset} in {sent.partition}"
    for name, keys in transactions.items():
        missing = keys - visible.keys()
        if missing and missing != keys:
            yield "torn", f"transaction {name} has {min(keys - missing)}, but not {min(missing)}"
        elif missing and history.transactions[name] == "committed":
            yield "lost", f"transaction {name} was committed"


def check_groups(history: History, visible: Visible) -> Violations:
    """Processors take each input exactly once, and the readers each record at least once."""
    made = Counter(history.sent[key].source for key in visible)
    inputs = sorted(key for key in visible if not history.sent[key].transaction)
    if not inputs:
        yield "stalled", "no producer has written anything"
    for key in inputs:
        copies = len(visible[key])
        least = 1 if is_compacted(history.sent[key].partition) else copies
        if not least <= made[key] <= copies:
            kind = "doubled" if made[key] > copies else "lost"
            yield kind, f"{key} was processed {made[key]} times, and not {copies}"
    read = {key for it in history.readings if it.reader == GROUP for _, key in it.records}
    for key in sorted(visible.keys() - read):
        yield "lost", f"no member of the group '{GROUP}' got {key}"


def check_tables(history: History) -> Violations:
    """Compaction moves no record, and keeps the newest of each key unless that is a tombstone.

    A record that has failed may be stored at any offset, and may have a copy of a later one behind.
    """
    sure = {it.offset: it for it in history.changes if it.is_acknowledged and it.offset is not None}
    sent = {(it.key, it.value) for it in history.changes}
    for reader, span, records in history.tables:
        last = {key: (offset, value) for offset, key, value in records}
        for offset, key, value in records:
            expected = sure.get(offset)
            if (key, value) not in sent or (
                expected and (expected.key, expected.value) != (key, value)
            ):
                yield "offsets", f"{reader} has another record at {offset} of the table"
        # The key of a record at such an offset is not known.
        unsure = [it for it in range(max(sure, default=0) + 1) if it not in sure]
        for key, change in {it.key: it for at, it in sorted(sure.items()) if at in span}.items():
            assert change.offset is not None
            offset, value = last.get(key, (-1, None))
            # The reading takes time, in which a later record can replace this one.
            is_replaced = any(it > change.offset for it in unsure) or any(
                it.key == key and (it.offset is None or it.offset > change.offset)
                for it in history.changes
            )
            if offset < change.offset and not is_replaced:
                if change.value is not None:
                    yield "lost", f"{reader} lacks key {key} at {change.offset} of the table"
                elif value is not None and span.stop > max(sure):
                    yield "returned", f"{reader} has the deleted key {key} at {offset}"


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
