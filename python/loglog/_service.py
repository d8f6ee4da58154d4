"""What the blocking replicated service and that for asyncio share.

As in `_replica.py`, each operation is a generator of the native calls that it waits for.
"""

from __future__ import annotations

import dataclasses
import inspect
import threading
import time
from collections.abc import Callable, Iterable
from typing import Any, Generic, Protocol, TypeVar

from . import _native
from ._errors import Error
from ._replica import Steps


class Service(Protocol):
    """A state that only its own commands change.

    A command is made of None, bool, int, float, str, bytes, list and dict. Or the class lists
    dataclasses with such fields in its attribute `commands`, and a command is one of these.
    """

    def apply(self, command: Any, /) -> Any:
        """Carries out the next command, without clocks, random numbers or side effects.

        The proposer gets what it returns. An exception stops every replica, so return a refusal.
        """

    def snapshot(self) -> bytes:
        """The whole state."""

    def restore(self, data: bytes, /) -> None:
        """Reads what `snapshot` has returned into a new object."""


ServiceState = TypeVar("ServiceState", bound=Service)
_T = TypeVar("_T")

# A snapshot up to this size is read once before it replaces the last one, as in Rust.
_CHECKED_BYTES_MAX = 16 << 20


class _Commands:
    """Turns dataclasses into plain values and back, in the form of Rust's enums."""

    def __init__(self, classes: Iterable[type]) -> None:
        self._classes: dict[str, Any] = {}
        for kind in classes:
            if not (isinstance(kind, type) and dataclasses.is_dataclass(kind)):
                raise TypeError(f"`commands` lists dataclasses, and {kind!r} is none")
            if self._classes.setdefault(kind.__name__, kind) is not kind:
                raise TypeError(f"`commands` has two classes with the name {kind.__name__}")

    def to_plain(self, command: Any) -> Any:
        if not self._classes:
            return command
        name = type(command).__name__
        if self._classes.get(name) is not type(command):
            raise TypeError(f"a command is one of {', '.join(self._classes)}, and not a {name}")
        fields = {it.name: getattr(command, it.name) for it in dataclasses.fields(command)}
        return {name: fields} if fields else name

    def from_plain(self, value: Any) -> Any:
        if not self._classes:
            return value
        [(name, fields)] = (value if isinstance(value, dict) else {value: {}}).items()
        if name not in self._classes:
            raise ValueError(f"`commands` has no class {name!r}")
        # Not by `__init__`, since `__post_init__` has changed the fields already. As in serde, a
        # field that this version does not know is left out.
        command: object = object.__new__(self._classes[name])
        for field in dataclasses.fields(self._classes[name]):
            if field.name in fields:
                value = fields[field.name]
            elif field.default_factory is not dataclasses.MISSING:
                value = field.default_factory()
            elif (value := field.default) is dataclasses.MISSING:
                raise ValueError(f"{name} lacks `{field.name}`: give that field a default")
            object.__setattr__(command, field.name, value)
        return command


class _Follower(Generic[ServiceState]):
    """Has the state, and keeps it up to date. It knows no handle, so that the last one ends it."""

    def __init__(self, new: Callable[[], ServiceState]) -> None:
        if not callable(new):
            raise TypeError(f"pass the class {type(new).__name__}, and not an object of it")
        self._new = new
        self.state = new()
        for name in ["apply", "snapshot", "restore"]:
            method = getattr(self.state, name, None)
            if not callable(method) or inspect.iscoroutinefunction(method):
                kind = type(self.state).__name__
                raise TypeError(f"{kind} needs a method `{name}` without `async`")
        self.commands = _Commands(getattr(type(self.state), "commands", ()))
        self.lock = threading.RLock()
        self.cause: BaseException | None = None

    def follow(self, feed: _native.Feed) -> Steps[None]:
        try:
            while True:
                step = yield feed.next()
                if step is None:
                    self._save(feed)
                elif isinstance(step, tuple):
                    self._restore(feed, *step)
                else:
                    self._apply(feed, step)
                # A snapshot's bytes must not stay while the next step is awaited.
                del step
                yield None
        except Error:
            # Every call of a handle raises it.
            pass
        finally:
            feed.close()

    def snapshot(self) -> bytes:
        data = self.state.snapshot()
        if not isinstance(data, (bytes, bytearray, memoryview)):
            raise TypeError(f"`snapshot` must return bytes, not {type(data).__name__}: encode it")
        if len(data) <= _CHECKED_BYTES_MAX:
            self._restored(bytes(data))
        return data

    def _restored(self, data: bytes) -> ServiceState:
        state = self._new()
        restore: Callable[[bytes], object] = state.restore
        if (returned := restore(data)) is not None and returned is not state:
            raise TypeError("`restore` must change `self`, and not return a new state")
        return state

    def _save(self, feed: _native.Feed) -> None:
        try:
            feed.save(self.snapshot())
        except Exception as error:  # noqa: BLE001 (it becomes the replica's trouble)
            feed.fail_to_save(repr(error))

    def _restore(self, feed: _native.Feed, at: int, data: bytes) -> None:
        try:
            self.state = self._restored(data)
        except Exception as error:  # noqa: BLE001 (every caller gets it)
            self.cause = error
            feed.fail_to_restore(at, repr(error))

    def _apply(self, feed: _native.Feed, commands: list[_native.Command]) -> None:
        with self.lock:
            for command in commands:
                fail = feed.fail_to_decode
                try:
                    decoded = self.commands.from_plain(command.decode())
                    fail = feed.fail_to_apply
                    command.answer(self.state.apply(decoded))
                except BaseException as error:
                    # Under the lock, since the state may have half of the command.
                    self.cause = error
                    fail(command.at, repr(error))
                    if isinstance(error, Exception):
                        return
                    raise


class ReplicatedBase(Generic[ServiceState]):
    _link: _native.Link

    def __init__(self, new: Callable[[], ServiceState]) -> None:
        self._follower = _Follower(new)

    @property
    def trouble(self) -> str | None:
        """Why the last snapshot or its trim has failed, if this replica has tried it."""
        return self._link.trouble()

    def read_local(self, look: Callable[[ServiceState], _T]) -> _T:
        """Calls `look` with the state as it is here, which may be old. It needs no leader.

        The state goes on changing afterwards, so `look` should return a copy of what is mutable.
        """
        # In the child of a fork, the lock may be taken for ever.
        self._check()
        with self._follower.lock:
            self._check()
            return look(self._follower.state)

    def close(self) -> None:
        """Stops this replica. Calls that wait raise `Error`. The service stays in the log."""
        self._link.close()

    def _check(self) -> None:
        try:
            self._link.check()
        except Error as error:
            raise error from self._follower.cause

    def _result(self, call: _native.Call[_T]) -> Steps[_T]:
        try:
            result: _T = yield call
        except Error as error:
            raise error from self._follower.cause
        return result

    def _open(
        self, log: _native.Log, name: str, trim: bool, snapshot_every: int, timeout: float | None,
        start: Callable[[Steps[None]], object],
    ) -> Steps[None]:
        if snapshot_every < 1:
            raise ValueError("`snapshot_every` needs at least 1 byte")
        first = self._follower.snapshot()
        self._link, feed = yield log.replicated(name, first, trim, snapshot_every, timeout)
        try:
            start(self._follower.follow(feed))
            yield from self._result(self._link.ready())
        except BaseException:
            # A traceback keeps this object alive.
            self.close()
            raise

    def _propose(self, command: Any) -> Steps[Any]:
        commands = self._follower.commands
        plain = commands.to_plain(command)
        # A command that cannot be read again would stop every replica.
        commands.from_plain(_native.round_trip(plain))
        return (yield from self._result(self._link.propose(plain)))

    def _read(self, look: Callable[[ServiceState], _T]) -> Steps[_T]:
        yield from self._result(self._link.catch_up())
        return self.read_local(look)

    def _snapshot(self) -> Steps[int]:
        return self._result(self._link.snapshot())

    def _changes_until(
        self, holds: Callable[[ServiceState], object], timeout: float | None
    ) -> Iterable[tuple[Steps[object], float | None]]:
        """Yields the waits for a change, each with the time that is left."""
        deadline = None if timeout is None else time.monotonic() + timeout
        while True:
            version = self._link.version()
            if self.read_local(lambda state: bool(holds(state))):
                return
            left = None if deadline is None else deadline - time.monotonic()
            if left is not None and left <= 0:
                raise TimeoutError("the state has not met the condition before the timeout")
            yield self._change(version), left

    def _change(self, version: int) -> Steps[object]:
        try:
            return (yield from self._result(self._link.changed_since(version)))
        except TimeoutError:
            return None
