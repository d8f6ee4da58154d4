"""What the blocking replica and that for asyncio share.

Each operation is a generator of the native calls that it waits for. `run` and `run_async` do the
waiting, so the order of applying, saving and appending is written once.
"""

import asyncio
import inspect
import os
from collections.abc import Callable, Generator
from contextlib import suppress
from typing import Any, Generic, Protocol, TypeVar

from . import _native
from ._common import Path, Payload
from ._errors import Conflict, Error
from ._native import Appended, Entry
from ._wait import wait


class StateMachine(Protocol):
    """A state that depends on the log alone.

    For snapshots it also needs `snapshot(self) -> bytes` and `restore(self, data: bytes)`.
    """

    def apply(self, entry: Entry, /) -> None:
        """Applies the next entry, without clocks, random numbers or side effects.

        An exception stops the replica, so skip the entries of leases and of other programs.
        """


State = TypeVar("State", bound=StateMachine)

# `None` waits for nothing, and lets other tasks run.
type Steps[T] = Generator[_native.Call[Any] | None, Any, T]


def run[T](steps: Steps[T], timeout: float | None = None) -> T:
    try:
        call = next(steps)
        while True:
            try:
                result = call.wait(timeout) if call else None
            except BaseException as error:  # noqa: BLE001 (the steps raise it)
                call = steps.throw(error)
            else:
                call = steps.send(result)
    except StopIteration as stop:
        value: T = stop.value
        return value


async def run_async[T](steps: Steps[T], timeout: float | None = None) -> T:
    try:
        call = next(steps)
        while True:
            try:
                result = await (wait(call, timeout) if call else asyncio.sleep(0))
            except BaseException as error:  # noqa: BLE001 (the steps raise it)
                call = steps.throw(error)
            else:
                call = steps.send(result)
    except StopIteration as stop:
        value: T = stop.value
        return value


class ReplicaBase(Generic[State]):  # noqa: UP046 (its subclasses share the variable)
    """Subclasses run one operation at a time, except `_await_entry`."""

    _replica: _native.Replica

    def __init__(self, log: _native.Log, state: State) -> None:
        self._log: _native.Log | None = log
        self._state = state
        self._at = 0
        # Stays set after an exception, since the state may have half of an entry then.
        self._is_applying = False
        self._has_file = False
        self._snapshot_every: int | None = None
        self._snapshot_tried_at = 0
        # By the offset at which it continues. A call takes it out while it waits.
        self._idle_reader: dict[int, _native.Entries] = {}

    @property
    def state(self) -> State:
        """The state after all entries before `at`. Only `apply` may change it."""
        return self._state

    @property
    def at(self) -> int:
        """The offset before which every entry is applied."""
        return self._at

    def _open(self, snapshot: Path | None, every: int | None, at: int) -> Steps[None]:
        state: Any = self._state
        for name in ["apply"] if snapshot is None else ["apply", "snapshot", "restore"]:
            method = getattr(state, name, None)
            if not callable(method) or inspect.iscoroutinefunction(method):
                raise TypeError(f"{type(state).__name__} needs a method `{name}` without `async`")
        if every is not None and (snapshot is None or every < 1):
            raise ValueError("`snapshot_every` needs at least 1 byte, and a file in `snapshot`")
        path = None if snapshot is None else os.path.expanduser(snapshot)
        self._replica, self._at, saved = yield self._open_log().replica(path, at)
        self._has_file, self._snapshot_tried_at = path is not None, self._at
        try:
            if saved is not None:
                state.restore(saved)
            yield from self._catch_up()
            self._snapshot_every, saved_at = every, self._snapshot_tried_at
            try:
                yield from self._snapshot_if_due()
            except Error:
                # The program can start with a full disk. Its next call tries again, and raises.
                self._snapshot_tried_at = saved_at
        except BaseException:
            # A traceback keeps this object alive, and would keep the file locked.
            del self._replica
            raise

    def _open_log(self) -> _native.Log:
        if self._log is None:
            raise Error("the replica is closed: open it again")
        return self._log

    def _apply_queue(self) -> Steps[None]:
        """Every operation begins with this, since a cancelled one may have left entries."""
        self._open_log()
        if self._is_applying:
            raise Error(
                f"this replica stopped at {self._at}, where applying an entry failed or was "
                "interrupted: correct the cause, and open it again"
            )
        while True:
            self._is_applying = True
            entries = self._replica.take()
            for entry in entries:
                try:
                    self._state.apply(entry)
                except Exception as error:
                    why = f"the entry at {entry.offset} cannot be applied: {error!r}"
                    raise Error(why) from error
                self._at = entry.end
            self._is_applying = False
            if not entries:
                return
            # Not after a single entry: `next` must return what it has applied, also if cancelled.
            if len(entries) > 1:
                yield None

    def _catch_up(self) -> Steps[int]:
        yield from self._apply_queue()
        goal: int | None = None
        while goal is None or self._at < goal:
            reached, end = yield self._replica.fetch()
            # The first end counts, or writers that are faster than `apply` would keep it here.
            goal = end if goal is None else min(goal, end)
            yield from self._apply_queue()
            self._at = max(self._at, reached)
            yield from self._snapshot_if_due()
        return self._at

    def _decide(self, decide: Callable[[State], Payload | None]) -> Steps[Appended | None]:
        appended: Appended | None = None
        while appended is None:
            end = yield from self._catch_up()
            payload = decide(self._state)
            if payload is None:
                return None
            with suppress(Conflict):
                appended = yield self._open_log().append(payload, end)
        try:
            yield from self._catch_up()
        except Exception as cause:
            error = Error(f"the entry is in the log at {appended.offset}, but after that: {cause}")
            error.may_have_happened = True
            raise error from cause
        return appended

    def _await_entry(self, at: int) -> Steps[Entry]:
        """Waits with a reader of its own, so that other calls can use the replica meanwhile."""
        reader = self._idle_reader.pop(at, None) or self._open_log().follow(at, False)
        call = reader.next()
        self._replica.fail_on_close(call)
        try:
            entry: Entry = yield call
        except (TimeoutError, asyncio.CancelledError):
            # Begun anew after each short wait, a reader of a distant node would never get an entry.
            self._idle_reader = {at: reader}
            raise
        self._idle_reader = {entry.end: reader}
        return entry

    def _prepare_next(self) -> Steps[None]:
        yield from self._apply_queue()
        yield from self._snapshot_if_due()

    def _apply_through(self, entry: Entry) -> Steps[None]:
        yield from self._apply_queue()
        if self._at < entry.end:
            yield self._replica.fetch_next()
            yield from self._apply_queue()

    def _snapshot(self) -> Steps[int]:
        if not self._has_file:
            raise Error("this replica has no snapshot file: open it with `snapshot=PATH`")
        yield from self._apply_queue()
        # After a failure, the next automatic attempt waits for as many bytes again.
        self._snapshot_tried_at = self._at
        state: Any = self._state
        offset: int = yield self._replica.snapshot(state.snapshot())
        return offset

    def _snapshot_if_due(self) -> Steps[None]:
        if self._snapshot_every and self._at - self._snapshot_tried_at >= self._snapshot_every:
            yield from self._snapshot()

    def _close(self) -> Steps[None]:
        self._log, self._idle_reader = None, {}
        yield self._replica.close()
