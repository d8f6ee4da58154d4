"""A user's program, which calls every function of the package with a real node.

It runs in an empty working directory. `add` copies it into the folder of a new release, so extend
it when the package grows.
"""

import asyncio
import json
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from typing import Any

import loglog

LONG_AGO = datetime.fromisoformat("2001-01-01T00:00:00+00:00")
SETTINGS = {"listen.client": "127.0.0.1:0", "data.free_min": "1 MiB"}


@contextmanager
def raises(kind: type[BaseException]) -> Iterator[list[Any]]:
    caught: list[Any] = []
    try:
        yield caught
    except kind as error:
        caught.append(error)
    assert caught, f"no {kind.__name__}"


def blocking(log: loglog.Log) -> None:
    first = log.append(b"one")
    second = log.append(bytearray(b"two"), expect_end=first.end)
    assert log.start() <= first.offset < first.end <= second.offset < second.end <= log.end()
    with raises(loglog.Conflict) as caught:
        log.append(b"never", expect_end=first.end)
    assert caught[0].end >= second.end
    assert caught[0].retryable is False and caught[0].may_have_happened is False

    with log.pipeline() as pipeline:
        ticket = pipeline.append(loglog.pack([b"a", b"b"], compress=True, checksums=True))
        pipeline.flush()
    assert next(log.read(ticket.result().offset)).events() == [b"a", b"b"]
    assert log.tail_start(1) == ticket.result().offset
    assert log.offset_at(LONG_AGO) <= first.offset

    one, two = log.read(start=first.offset, end=second.end)
    assert (one.payload, one.offset, one.end) == (b"one", first.offset, first.end)
    assert isinstance(one.writer, int) and isinstance(two.sequence, int)
    assert one.time is None or isinstance(one.time, float)
    assert log.read(second.end, second.end).next() is None
    assert next(log.follow(start=second.offset)).payload == b"two"
    with raises(TimeoutError):
        log.follow(log.end()).next(timeout=0.01)

    log.cursor("reader").save(one)
    assert log.cursor("reader").at == one.end
    writer = log.writer("copier")
    assert writer.last is None
    assert writer.append_at(5, memoryview(b"five")) is not None
    assert writer.append_at(5, b"five") is None
    assert writer.append_at(7, loglog.pack([b"six", b"seven"]), first=6) is not None
    assert log.writer("copier").last == 7
    log.release("reader")
    log.release("copier")

    lease, rival = log.lease("leader", 600), log.lease("leader", seconds=600)
    with lease as token:
        assert lease.held == token == lease.renew() and rival.try_acquire() is None
    assert lease.held is None and rival.acquire() > token
    rival.release()


async def asynchronous(log: loglog.aio.Log) -> None:
    first = await log.append(b"one")
    second = await log.append(b"two", expect_end=first.end)
    assert await log.start() <= first.offset < second.end <= await log.end()
    with raises(loglog.Conflict):
        await log.append(b"never", expect_end=first.end)

    async with log.pipeline() as pipeline:
        ticket = await pipeline.append(b"three")
        await pipeline.flush()
    assert await log.tail_start(1) == (await ticket.result()).offset
    assert await log.offset_at(LONG_AGO) <= first.offset

    one, two = [entry async for entry in log.read(first.offset, second.end)]
    assert (one.payload, two.payload) == (b"one", b"two")
    followed = await log.follow(second.offset).next(timeout=600)
    assert followed is not None and followed.payload == b"two"

    await (await log.cursor("reader")).save(one)
    assert (await log.cursor("reader")).at == one.end
    writer = await log.writer("copier")
    assert await writer.append_at(2, loglog.pack([b"1", b"2"]), first=1) is not None
    assert writer.last == 2
    await log.release("copier")

    lease, rival = await log.lease("leader", 600), await log.lease("leader", seconds=600)
    async with lease as token:
        assert lease.held == token == await lease.renew() and await rival.try_acquire() is None
    assert await rival.acquire() > token
    await rival.release()
    assert await log.trim(0) == await log.start()


class Sum:
    def __init__(self) -> None:
        self.total = 0

    def apply(self, number: int) -> int:
        self.total += number
        return self.total

    def snapshot(self) -> bytes:
        return json.dumps(self.total).encode()

    def restore(self, data: bytes) -> None:
        self.total = json.loads(data)


class Count(Sum):
    def apply(self, entry: Any) -> int:
        return super().apply(1)


def state_machines(log: loglog.Log) -> None:
    options: dict[str, Any] = {"trim": False, "snapshot_every": 1 << 20, "timeout": 600}
    with log.replicated("sum", Sum, **options) as here, log.replicated("sum", Sum) as there:
        assert (here.propose(40), there.propose(2)) == (40, 42)
        here.wait_until(lambda it: it.total == 42, timeout=600)
        assert here.read(lambda it: it.total) == here.read_local(lambda it: it.total) == 42
        assert here.snapshot() > 0 and here.trouble is None
    with raises(loglog.Error):
        here.propose(1)
    assert list(log.read()) == [] and list(log.read(service_entries=True)) != []

    with log.replica(Count(), snapshot="count") as replica:
        assert replica.decide(lambda it: b"first" if it.total == 0 else None) is not None
        log.append(b"second")
        assert replica.catch_up() == replica.at and replica.state.total == 2
        replica.snapshot()
    with log.replica(Count(), snapshot="count") as replica:
        assert replica.state.total == 2


async def asynchronous_state_machines() -> None:
    async with loglog.aio.MemoryLog() as log:
        async with log.replicated("sum", Sum) as service:
            assert await service.propose(7) == 7
            await service.wait_until(lambda it: it.total == 7, timeout=600)
            assert await service.read(lambda it: it.total) == 7 and await service.snapshot() > 0
        async with log.replica(Count()) as replica:
            await replica.decide(lambda _: b"first")
            assert await replica.catch_up() > 0 and replica.state.total == 1


async def connected(address: str) -> None:
    async with loglog.aio.connect(address, tls=None, token_file=None, append_timeout=None) as log:
        await asynchronous(log)
    (await loglog.aio.connect(endpoints=address)).close()


async def in_memory() -> None:
    async with loglog.aio.MemoryLog() as log:
        log.pause()
        appending = asyncio.ensure_future(log.append(b"late"))
        log.resume()
        await appending
        log.break_connections()
        assert [entry.payload async for entry in log.read()] == [b"late"]


def main() -> None:
    with loglog.Node("log", SETTINGS) as node:
        assert node.address is not None
        with loglog.connect(node.address, tls=None, token_file=None, append_timeout=600) as log:
            blocking(log)
        with raises(loglog.Error):
            log.end()
        asyncio.run(connected(node.address))

    # A start begins a new segment, so the older one can be trimmed.
    node = loglog.Node(path="log", settings=SETTINGS)
    end = node.log.append(b"kept").end
    start = node.log.trim(before=end)
    with raises(loglog.Trimmed) as caught:
        next(node.log.read(0))
    assert caught[0].start == start > 0
    assert asyncio.run(node.aio.end()) >= end
    node.close()

    with loglog.MemoryLog() as memory:
        memory.pause()
        memory.resume()
        memory.append(b"hello")
        memory.break_connections()
        assert [entry.payload for entry in memory.read()] == [b"hello"]
    asyncio.run(in_memory())

    if hasattr(loglog, "Replicated"):
        with loglog.Node("services", SETTINGS) as node:
            state_machines(node.log)
        asyncio.run(asynchronous_state_machines())


if __name__ == "__main__":
    main()
