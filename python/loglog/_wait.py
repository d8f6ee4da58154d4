"""Waits for a native call in an asyncio loop."""

from __future__ import annotations

import asyncio
import itertools
from typing import TypeVar
from weakref import WeakKeyDictionary

from . import _native

_T = TypeVar("_T")

_TURNS = itertools.cycle(range(512))


async def take_turns() -> None:
    """Lets other tasks run now and then, since a call that is ready at once never suspends."""
    if next(_TURNS) == 0:
        await asyncio.sleep(0)


class _Waiters:
    """The waiting calls of one loop."""

    def __init__(self) -> None:
        self.wakeups = _native.Wakeups()
        self.futures: dict[int, asyncio.Future[None]] = {}
        self.calls = 0

    def wake(self, key: int) -> None:
        future = self.futures.get(key)
        if future and not future.done():
            future.set_result(None)

    def wake_ready(self) -> None:
        for key in self.wakeups.take():
            self.wake(key)


_LOOPS: WeakKeyDictionary[asyncio.AbstractEventLoop, _Waiters] = WeakKeyDictionary()


async def wait(call: _native.Call[_T], timeout: float | None = None) -> _T:
    loop = asyncio.get_running_loop()
    waiters = _LOOPS.get(loop)
    if waiters is None:
        waiters = _LOOPS[loop] = _Waiters()
        loop.add_reader(waiters.wakeups.fileno(), waiters.wake_ready)
    key = waiters.calls = waiters.calls + 1
    done = call.poll(waiters.wakeups, key)
    if done is not None:
        return done[0]
    is_late = False

    def expire() -> None:
        nonlocal is_late
        is_late = True
        waiters.wake(key)

    timer = None if timeout is None else loop.call_later(timeout, expire)
    try:
        while done is None:
            if is_late:
                raise TimeoutError("no entry arrived before the timeout")
            future = waiters.futures[key] = loop.create_future()
            await future
            done = call.poll(waiters.wakeups, key)
        return done[0]
    finally:
        if timer:
            timer.cancel()
        waiters.futures.pop(key, None)
        call.cancel()
