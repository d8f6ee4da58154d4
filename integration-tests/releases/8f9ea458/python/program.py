"""A user's program, which calls every function of the package with a real node.

It runs in an empty working directory. `add` copies it into the folder of a new release, so extend
it when the package grows.
"""

import asyncio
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


if __name__ == "__main__":
    main()
