"""A work queue with retries and dead letters. Run as many workers as you like.

    python examples/work_queue.py add "resize cat.png" "divide by zero"
    python examples/work_queue.py work

A job has one worker at a time, and is recorded as done once. But it runs again if its worker dies
before it says so. So make jobs idempotent.
"""

from __future__ import annotations

import contextlib
import heapq
import json
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass

import loglog

ATTEMPTS_MAX = 3


@dataclass
class Add:
    task: str


@dataclass
class Next:
    """Ends the job that is `done`, and takes the next. `apply` must not read a clock."""

    done: str | None
    now: float
    until: float


class Queue:
    commands = (Add, Next)

    def __init__(self) -> None:
        self.tasks: dict[str, str] = {}
        # A heap: from when on a job may be taken, its number, and its attempts so far.
        self.due: list[list[float]] = []
        self.dead: list[str] = []
        self.added = self.done = 0

    def apply(self, command: Add | Next) -> tuple[str, str] | None:
        if isinstance(command, Add):
            self.added += 1
            self.tasks[str(self.added)] = command.task
            heapq.heappush(self.due, [0.0, self.added, 0])
            return None
        if command.done in self.tasks:
            del self.tasks[command.done]
            self.done += 1
        while self.has_due(command.now):
            _, number, attempts = heapq.heappop(self.due)
            job = str(number)
            if job in self.tasks and attempts < ATTEMPTS_MAX:
                heapq.heappush(self.due, [command.until, number, attempts + 1])
                return job, self.tasks[job]
            if job in self.tasks:
                self.dead.append(self.tasks.pop(job))
        return None

    def has_due(self, now: float) -> bool:
        return bool(self.due) and self.due[0][0] <= now

    def snapshot(self) -> bytes:
        return json.dumps(vars(self)).encode()

    def restore(self, data: bytes) -> None:
        vars(self).update(json.loads(data))


def work(queue: loglog.Replicated[Queue], run: Callable[[str], object], seconds: float) -> None:
    """Runs jobs until none is open. A job that fails is retried when its `seconds` are over."""
    done = None
    while True:
        taken, done = queue.propose(Next(done, time.time(), time.time() + seconds)), None
        if taken:
            try:
                run(taken[1])
                done = taken[0]
            except Exception as error:  # noqa: BLE001 (whatever a job raises)
                print(f"{taken[1]} has failed: {error!r}", file=sys.stderr)
            continue
        while not queue.read_local(lambda state: state.tasks and state.has_due(time.time())):
            if queue.read_local(lambda state: not state.tasks):
                return
            # A claim expires without a command, so the wait begins anew now and then.
            with contextlib.suppress(TimeoutError):
                queue.wait_until(lambda it: not it.tasks or it.has_due(time.time()), seconds / 4)


def run_job(task: str) -> None:
    print(task, 1 / 0 if task == "divide by zero" else "is done")


if __name__ == "__main__":
    with loglog.connect() as log, log.replicated("python-jobs", Queue, trim=True) as jobs:
        if sys.argv[1:2] == ["add"]:
            for text in sys.argv[2:]:
                jobs.propose(Add(text))
        elif sys.argv[1:] == ["work"]:
            work(jobs, run_job, seconds=1)
            print(jobs.read(lambda state: f"{state.done} done, dead letters: {state.dead}"))
        else:
            sys.exit(__doc__)
