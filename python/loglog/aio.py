"""LogLog for asyncio. Every wait may be cancelled."""

from __future__ import annotations

from collections.abc import Callable, Generator
from datetime import datetime
from typing import Any, TypeVar

from . import _native
from ._common import (
    CursorBase, LeaseBase, LogBase, MemoryBase, Path, Payload, WriterBase, connector,
)
from ._native import Appended, Entry
from ._wait import take_turns, wait

_Log = TypeVar("_Log", bound="Log")


def connect(
    endpoints: str = "127.0.0.1:19194", *, tls: Path | None = None, token_file: Path | None = None,
    append_timeout: float | None = 30,
) -> Connecting:
    """As `loglog.connect`. Use it with `await` or `async with`."""
    return Connecting(connector(endpoints, tls, token_file, append_timeout))


class Connecting:
    """A log that is not connected yet."""

    def __init__(self, call: Callable[[], _native.Call[_native.Log]]) -> None:
        self._call = call

    def __await__(self) -> Generator[Any, None, Log]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Log:
        self._log = Log(await wait(self._call()), self._call)
        return self._log

    async def __aexit__(self, *_: object) -> None:
        self._log.close()


class Log(LogBase):
    """A log. Threads may share it. After a `fork` it connects again by itself."""

    async def __aenter__(self: _Log) -> _Log:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    async def append(self, payload: Payload, *, expect_end: int | None = None) -> Appended:
        """Appends an entry of less than 16 MiB exactly once, and waits until it is committed.

        With `expect_end` it raises `Conflict` if anybody has appended since the log ended there.
        An append that is interrupted or cancelled may still happen.
        """
        return await wait(self._log.append(payload, expect_end))

    def pipeline(self) -> Pipeline:
        """Many appends at a time, in order: much faster than one after the other."""
        return Pipeline(self._log.pipeline().wait())

    def read(self, start: int | None = None, end: int | None = None) -> Entries:
        """The entries between two offsets: by default all that the log has when reading begins."""
        return Entries(self._log.read(start, end))

    def follow(self, start: int | None = None) -> Entries:
        """The entries from an offset or the log's start on, and new ones, through any outage."""
        return Entries(self._log.follow(start))

    async def start(self) -> int:
        """The first offset that is not trimmed."""
        start, _ = await wait(self._log.ends())
        return start

    async def end(self) -> int:
        """The offset after all that was acknowledged before this call."""
        _, end = await wait(self._log.ends())
        return end

    async def tail_start(self, count: int) -> int:
        """The offset at which the last `count` entries begin."""
        return await wait(self._log.tail_start(count))

    async def offset_at(self, time: datetime) -> int:
        """Where the entries of this time begin: up to a minute early, never late."""
        return await wait(self._log.offset_at(time.timestamp()))

    async def trim(self, before: int) -> int:
        """Removes the whole segments before an offset, and returns the log's new start."""
        return await wait(self._log.trim(before))

    async def cursor(self, name: str) -> Cursor:
        """The place that a reader has saved under this name, or else the log's start."""
        return Cursor(await wait(self._log.cursor(name)))

    async def writer(self, name: str) -> Writer:
        """The writer with this name, which the log remembers until it is released."""
        return Writer(await wait(self._log.writer(name)))

    async def release(self, name: str) -> None:
        """Forgets a cursor or a named writer."""
        await wait(self._log.release(name))

    async def lease(self, name: str, seconds: float) -> Lease:
        """A contender for a lock that is lost after so many seconds without a renewal."""
        return Lease(await wait(self._log.lease(name, seconds)))


class MemoryLog(MemoryBase, Log):
    """A log in memory, for tests. It has no cursors and no named writers."""


class Pipeline:
    """Appends in order and without gaps. A `with` block that ends without an exception flushes."""

    def __init__(self, native: _native.Pipeline) -> None:
        self._native = native

    async def __aenter__(self) -> Pipeline:
        return self

    async def __aexit__(self, kind: object, *_: object) -> None:
        if kind is None:
            await self.flush()

    async def append(self, payload: Payload) -> Ticket:
        """Hands an entry over, and waits only while the pipeline is full."""
        ticket = Ticket(await wait(self._native.append(payload)))
        # Not before: another task's append would overtake this one.
        await take_turns()
        return ticket

    async def flush(self) -> None:
        """Waits for all appends. If one has failed, so have those after it, and this raises why."""
        await wait(self._native.flush())


class Ticket:
    """An append of a pipeline."""

    __slots__ = ("_native",)

    def __init__(self, native: _native.Ticket) -> None:
        self._native = native

    async def result(self) -> Appended:
        """Waits until the entry is committed."""
        return await wait(self._native.result())


class Cursor(CursorBase):
    """A reader's place, saved in the log. It holds retention back."""

    async def save(self, entry: Entry) -> None:
        """Saves that this entry and all before it are done."""
        await wait(self._native.save(entry))


class Writer(WriterBase):
    """Appends each position of a source once, from any number of processes."""

    async def append_at(
        self, position: int, payload: Payload, *, first: int | None = None
    ) -> Appended | None:
        """Appends an entry, or returns `None` if the log had got to this position already.

        A pack names the position of its `first` event, too. Raises `Overtaken` if another process
        has appended in between. After any error it is safe to call it again.
        """
        return await wait(self._native.append(first, position, payload))


class Lease(LeaseBase):
    """A contender for a lock. A `with` block acquires it, gives its token, and releases it.

    Nothing renews it but `renew`. Tokens grow: what the holder acts on must refuse older ones.
    Threads or tasks that must exclude each other need a contender each.
    """

    async def __aenter__(self) -> int:
        return await self.acquire()

    async def __aexit__(self, *_: object) -> None:
        await self.release()

    async def acquire(self) -> int:
        """Waits for the lease, and returns its token."""
        return await wait(self._native.acquire())

    async def try_acquire(self) -> int | None:
        """The token, or `None` if another contender holds the lease."""
        return await wait(self._native.try_acquire())

    async def renew(self) -> int | None:
        """The token, or `None` if the lease was lost."""
        return await wait(self._native.renew())

    async def release(self) -> None:
        """Lets another contender have the lease at once."""
        await wait(self._native.release())


class Entries:
    """An iterator of entries. A wait that is cancelled loses none. It ends after an `Error`."""

    def __init__(self, native: _native.Entries) -> None:
        self._native = native

    def __aiter__(self) -> Entries:
        return self

    async def __anext__(self) -> Entry:
        entry = await self.next()
        if entry is None:
            raise StopAsyncIteration
        return entry

    async def next(self, timeout: float | None = None) -> Entry | None:
        """The next entry, or `None` at the end. Raises `TimeoutError` after so many seconds."""
        await take_turns()
        return await wait(self._native.next(), timeout)
