"""The blocking interface. Every wait releases the GIL, and Ctrl-C ends it."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from datetime import datetime
from typing import TypeVar

from . import _native, aio
from ._common import (
    CursorBase, LeaseBase, LogBase, MemoryBase, Path, Payload, WriterBase, connector,
)
from ._native import Appended, Entry

_Log = TypeVar("_Log", bound="Log")

# A node runs until it is closed, also if only its pipelines or readers are left.
_RUNNING: set[Node] = set()


def connect(
    endpoints: str = "127.0.0.1:19194", *, tls: Path | None = None, token_file: Path | None = None,
    append_timeout: float | None = 30,
) -> Log:
    """Connects to a log, or raises `Unavailable`.

    `endpoints` has addresses of nodes (`host:port`, `unix:/path`) and perhaps an archive's URL,
    separated by commas. `tls` is a folder that `loglog certs` has made. An append gives up after
    `append_timeout` seconds without progress; with `None` it tries until its outcome is known.
    """
    call = connector(endpoints, tls, token_file, append_timeout)
    return Log(call().wait(), call)


class Log(LogBase):
    """A log. Threads may share it. After a `fork` it connects again by itself."""

    def __enter__(self: _Log) -> _Log:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def append(self, payload: Payload, *, expect_end: int | None = None) -> Appended:
        """Appends an entry of less than 16 MiB exactly once, and waits until it is committed.

        With `expect_end` it raises `Conflict` if anybody has appended since the log ended there.
        An append that is interrupted or cancelled may still happen.
        """
        return self._log.append(payload, expect_end).wait()

    def pipeline(self) -> Pipeline:
        """Many appends at a time, in order: much faster than one after the other."""
        return Pipeline(self._log.pipeline().wait())

    def read(self, start: int | None = None, end: int | None = None) -> Entries:
        """The entries between two offsets: by default all that the log has when reading begins."""
        return Entries(self._log.read(start, end))

    def follow(self, start: int | None = None) -> Entries:
        """The entries from an offset or the log's start on, and new ones, through any outage."""
        return Entries(self._log.follow(start))

    def start(self) -> int:
        """The first offset that is not trimmed."""
        start, _ = self._log.ends().wait()
        return start

    def end(self) -> int:
        """The offset after all that was acknowledged before this call."""
        _, end = self._log.ends().wait()
        return end

    def tail_start(self, count: int) -> int:
        """The offset at which the last `count` entries begin."""
        return self._log.tail_start(count).wait()

    def offset_at(self, time: datetime) -> int:
        """Where the entries of this time begin: up to a minute early, never late."""
        return self._log.offset_at(time.timestamp()).wait()

    def trim(self, before: int) -> int:
        """Removes the whole segments before an offset, and returns the log's new start."""
        return self._log.trim(before).wait()

    def cursor(self, name: str) -> Cursor:
        """The place that a reader has saved under this name, or else the log's start."""
        return Cursor(self._log.cursor(name).wait())

    def writer(self, name: str) -> Writer:
        """The writer with this name, which the log remembers until it is released."""
        return Writer(self._log.writer(name).wait())

    def release(self, name: str) -> None:
        """Forgets a cursor or a named writer."""
        self._log.release(name).wait()

    def lease(self, name: str, seconds: float) -> Lease:
        """A contender for a lock that is lost after so many seconds without a renewal."""
        return Lease(self._log.lease(name, seconds).wait())


class MemoryLog(MemoryBase, Log):
    """A log in memory, for tests. It has no cursors and no named writers."""


class Pipeline:
    """Appends in order and without gaps. A `with` block that ends without an exception flushes."""

    def __init__(self, native: _native.Pipeline) -> None:
        self._native = native

    def __enter__(self) -> Pipeline:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        if kind is None:
            self.flush()

    def append(self, payload: Payload) -> Ticket:
        """Hands an entry over, and waits only while the pipeline is full."""
        return Ticket(self._native.append(payload).wait())

    def flush(self) -> None:
        """Waits for all appends. If one has failed, so have those after it, and this raises why."""
        self._native.flush().wait()


class Ticket:
    """An append of a pipeline."""

    __slots__ = ("_native",)

    def __init__(self, native: _native.Ticket) -> None:
        self._native = native

    def result(self) -> Appended:
        """Waits until the entry is committed."""
        return self._native.result().wait()


class Cursor(CursorBase):
    """A reader's place, saved in the log. It holds retention back."""

    def save(self, entry: Entry) -> None:
        """Saves that this entry and all before it are done."""
        self._native.save(entry).wait()


class Writer(WriterBase):
    """Appends each position of a source once, from any number of processes."""

    def append_at(
        self, position: int, payload: Payload, *, first: int | None = None
    ) -> Appended | None:
        """Appends an entry, or returns `None` if the log had got to this position already.

        A pack names the position of its `first` event, too. Raises `Overtaken` if another process
        has appended in between. After any error it is safe to call it again.
        """
        return self._native.append(first, position, payload).wait()


class Lease(LeaseBase):
    """A contender for a lock. A `with` block acquires it, gives its token, and releases it.

    Nothing renews it but `renew`. Tokens grow: what the holder acts on must refuse older ones.
    Threads or tasks that must exclude each other need a contender each.
    """

    def __enter__(self) -> int:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()

    def acquire(self) -> int:
        """Waits for the lease, and returns its token."""
        return self._native.acquire().wait()

    def try_acquire(self) -> int | None:
        """The token, or `None` if another contender holds the lease."""
        return self._native.try_acquire().wait()

    def renew(self) -> int | None:
        """The token, or `None` if the lease was lost."""
        return self._native.renew().wait()

    def release(self) -> None:
        """Lets another contender have the lease at once."""
        self._native.release().wait()


class Entries:
    """An iterator of entries. It ends after an `Error`.

    Ctrl-C may come at any line. So after one, read anew from the `end` of the last handled entry.
    """

    def __init__(self, native: _native.Entries) -> None:
        self._native = native

    def __iter__(self) -> Iterator[Entry]:
        return self._native

    def __next__(self) -> Entry:
        return next(self._native)

    def next(self, timeout: float | None = None) -> Entry | None:
        """The next entry, or `None` at the end. Raises `TimeoutError` after so many seconds."""
        return self._native.next().wait(timeout)


class Node:
    """A node in this process, with its data in the folder `path`.

    `settings` has keys of configs/default.toml, such as `{"listen.client": "127.0.0.1:19194"}`.
    """

    log: Log
    """Its log, without a socket."""

    aio: aio.Log
    """The same for asyncio."""

    address: str | None
    """Where other programs reach it, if it listens."""

    def __init__(self, path: Path, settings: Mapping[str, str] | None = None) -> None:
        self._native, log = _native.start_node(os.fspath(path), dict(settings or {})).wait()
        self.log, self.aio, self.address = Log(log), aio.Log(log), self._native.address
        _RUNNING.add(self)

    def __enter__(self) -> Node:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Finishes the appends in flight, stops the node, and frees its folder."""
        _RUNNING.discard(self)
        self._native.stop().wait()
