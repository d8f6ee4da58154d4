"""Closing a log ends the waits of every object that was made from it."""

import asyncio
import faulthandler
import signal
import tempfile
import unittest
from collections.abc import Awaitable, Callable
from typing import Any

import loglog


class Count:
    def __init__(self) -> None:
        self.count = 0

    def apply(self, _: Any) -> None:
        self.count += 1


class NewerCount(Count):
    service_version = 2


class Saved(Count):
    def snapshot(self) -> bytes:
        return b"%d" % self.count

    def restore(self, data: bytes) -> None:
        self.count = int(data)


def fill(pipeline: loglog.Pipeline) -> None:
    while True:
        pipeline.append(bytes(1 << 20))


class Closing(unittest.TestCase):
    def setUp(self) -> None:
        faulthandler.dump_traceback_later(120, exit=True)

    def test_a_signal_handler_that_closes_the_log_ends_a_blocking_wait(self) -> None:
        waits: dict[str, Callable[[loglog.Log], Callable[[], object]]] = {
            "follow": lambda log: log.follow(log.end()).__next__,
            "next": lambda log: log.replica(Count()).next,
            "acquire": lambda log: log.lease("lock", 1000).acquire,
            "append": lambda log: lambda: log.append(b"x"),
            "fill": lambda log: lambda: fill(log.pipeline()),
        }
        self.addCleanup(signal.setitimer, signal.ITIMER_REAL, 0)
        for name, prepare in waits.items():
            with self.subTest(name):
                log = loglog.MemoryLog()
                log.lease("lock", 1000).acquire()
                wait = prepare(log)
                log.pause()
                signal.signal(signal.SIGALRM, lambda *_, log=log: log.close())
                with self.assertRaisesRegex(loglog.Error, "closed"):
                    signal.setitimer(signal.ITIMER_REAL, 0.2)
                    wait()

    def test_waiting_tasks_raise_and_say_what_may_have_happened(self) -> None:
        async def main() -> None:
            log = loglog.aio.MemoryLog()
            entry = await anext(log.read((await log.append(b"first")).offset))
            cursor, writer = await log.cursor("reader"), await log.writer("rows")
            lease, replica = await log.lease("lock", 1000), await log.replica(Count())
            pipeline, end = log.pipeline(), await log.end()
            log.pause()
            ticket = await pipeline.append(b"x")
            reads: list[Awaitable[object]] = [log.follow(end).next(), replica.next()]
            writes: list[Awaitable[object]] = [
                log.append(b"x"), ticket.result(), pipeline.flush(), writer.append_at(1, b"x"),
                lease.acquire(), cursor.save(entry),
            ]
            tasks = [asyncio.ensure_future(it) for it in reads + writes]
            await asyncio.sleep(0)
            log.close()
            done = asyncio.gather(*tasks, return_exceptions=True)
            errors = await asyncio.wait_for(done, 20)
            for error, wait in zip(errors, reads + writes, strict=True):
                assert isinstance(error, loglog.Error), (wait, error)
                self.assertIn("closed", str(error))
                self.assertEqual(error.may_have_happened, wait in writes, wait)

        asyncio.run(main())

    def test_a_service_that_waits_for_an_earlier_version_stops_opening(self) -> None:
        with tempfile.TemporaryDirectory() as folder, loglog.Node(folder) as node:
            earlier = node.log.replicated("count", Count)

            async def main() -> None:
                opening = asyncio.create_task(node.aio.replicated("count", NewerCount))
                self.assertFalse((await asyncio.wait([opening], timeout=0.3))[0])
                node.aio.close()
                with self.assertRaisesRegex(loglog.Error, "closed"):
                    await asyncio.wait_for(opening, 20)

            asyncio.run(main())
            earlier.propose(1)
            node.log.append(b"the other log of this node stays open")

    def test_later_calls_send_nothing_and_known_outcomes_stay(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            with loglog.MemoryLog() as log:
                with log.pipeline() as pipeline:
                    ticket = pipeline.append(b"first")
                entries = log.read()
                replica = log.replica(Saved(), snapshot=f"{folder}/state")
            for call in lambda: pipeline.append(b"late"), entries.next, replica.catch_up:
                with self.assertRaisesRegex(loglog.Error, "log is closed") as raised:
                    call()
                self.assertFalse(raised.exception.may_have_happened)
            self.assertEqual(replica.snapshot(), ticket.result().end)
            replica.close()


if __name__ == "__main__":
    unittest.main()
