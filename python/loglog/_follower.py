"""Has a service's state, and carries out the native feed's steps on it."""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Any

from . import _native
from ._classes import attributes_of
from ._digests import digest
from ._errors import Error
from ._replica import Steps
from ._states import Copy, States


class StateLock:
    """Guards the state that callers see, which a `with` block gets."""

    def __init__(self, state: Any) -> None:
        self.state = state
        self._lock = threading.RLock()
        self._holders: list[int] = []

    def __enter__(self) -> Any:
        self._lock.acquire()
        self._holders.append(threading.get_ident())
        return self.state

    def __exit__(self, *_: object) -> None:
        self._holders.pop()
        self._lock.release()

    def is_held_here(self) -> bool:
        return threading.get_ident() in self._holders


class Follower:
    """It knows no handle, so that the last one ends it."""

    def __init__(self, new: Callable[[], Any]) -> None:
        self.states = States(new)
        if not self.states.can_apply():
            kind = type(self.states.first).__name__
            raise TypeError(f"{kind} needs a method `apply` without `async`")
        self.commands = self.states.commands
        self.lock = StateLock(self.states.first)
        self.cause: BaseException | None = None
        # What gets the commands: the state that callers see, or a draft.
        self._copy = Copy(self.states.first, {})
        # In a strict log: a second replica, which comes from a snapshot after each command.
        self._twin: Copy | None = None

    def first_snapshot(self) -> bytes:
        """No replica goes on with the first state itself, so it only has to be readable."""
        data = self.states.snapshot(self.states.first)
        self.states.restore(data)
        return data

    def follow(self, feed: _native.Feed) -> Steps[None]:
        try:
            while True:
                step = yield feed.next()
                if isinstance(step, list):
                    self._apply_all(feed, step)
                else:
                    getattr(self, f"_{step[0]}")(feed, *step[1:])
                # A snapshot's bytes must not stay while the next step is awaited.
                del step
                yield None
        except Error:
            # Every call of a handle raises it.
            pass
        finally:
            feed.close()

    def _restore(self, feed: _native.Feed, at: int, data: bytes) -> None:
        try:
            self._copy = self.states.restore(data)
            self._twin = self.states.restore(data) if feed.is_strict() else None
        except Exception as error:  # noqa: BLE001 (every caller gets it)
            self.cause = error
            feed.fail_to_restore(at, repr(error))
        else:
            if self._copy.has_unknown_field:
                feed.note_unknown_field(at)

    def _migrate(self, feed: _native.Feed, version: int, old: bytes) -> None:
        try:
            copy = self.states.migrate(version, old)
            data = self.states.snapshot(copy.state)
            self.states.read_back(copy, data)
        except Exception as error:  # noqa: BLE001 (the opener gets it)
            self.cause = error
            feed.migrate(repr(error))
        else:
            feed.migrate(data)

    def _reveal(self, _: _native.Feed) -> None:
        with self.lock:
            self.lock.state = self._copy.state

    def _digest(self, feed: _native.Feed) -> None:
        feed.compare(self.states.digest(self._copy))

    def _snapshot(self, feed: _native.Feed) -> None:
        copy = self._copy
        outcome: bytes | str
        try:
            outcome = data = self.states.snapshot(copy.state)
            again = self.states.read_back(copy, data)
            if self.states.has_files(again):
                self._copy = again
                self._reveal(feed)
        except Exception as error:  # noqa: BLE001 (it becomes the replica's trouble)
            outcome = repr(error)
        feed.save(self.states.digest(copy), outcome)

    def _apply_all(self, feed: _native.Feed, commands: list[_native.Command]) -> None:
        with self.lock:
            for command in commands:
                at, fail = command.at, feed.fail_to_decode
                try:
                    decoded, has_unknown_field = self._decode(command)
                    if has_unknown_field:
                        feed.note_unknown_field(at)
                    fail = feed.fail_to_apply
                    output = self._copy.state.apply(decoded)
                    if (of_output := digest(output)) is not None:
                        feed.note_output(at, of_output)
                    if self._twin is not None:
                        self._try_on_twin(self._twin, command, of_output)
                    command.answer(output)
                except BaseException as error:
                    # Under the lock, since the state may have half of the command.
                    self.cause = error
                    fail(at, command.number, repr(error))
                    if isinstance(error, Exception):
                        return
                    raise

    def _decode(self, command: _native.Command) -> tuple[Any, bool]:
        return self.commands.decode(command.decode(), command.is_of_older_release)

    def _try_on_twin(
        self, twin: Copy, command: _native.Command, of_output: _native.Digest | None
    ) -> None:
        """The state has applied the command already."""
        states = self.states
        for value in attributes_of(twin.state).values():
            _shuffle(value)
        output = twin.state.apply(self._decode(command)[0])
        if (digest(output), states.digest(twin)) != (of_output, states.digest(self._copy)):
            raise AssertionError(
                "two replicas differ after it. Either apply uses a clock, a random number or the "
                "order of a set, or the snapshot leaves out an attribute"
            )
        self._twin = states.read_back(twin, states.snapshot(twin.state))


def _shuffle(value: object) -> None:
    """Gives sets another order, as another process would have. A larger table does that."""
    if isinstance(value, set):
        padding = [object() for _ in range(8 * len(value))]
        items = list(value)
        value.clear()
        value.update(padding, items)
        for it in padding:
            value.remove(it)
    elif isinstance(value, (dict, list)):
        for inner in value.values() if isinstance(value, dict) else value:
            _shuffle(inner)
