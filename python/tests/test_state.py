"""Tests values, readers' positions and replicas, with nodes in this process."""

from __future__ import annotations

import asyncio
import copy
import faulthandler
import os
import pickle
import re
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import patch

import loglog

ROOT = Path(__file__).resolve().parents[2]


class Count:
    """Counts as long as each entry is the next number."""

    def __init__(self) -> None:
        self.count = self.applied = 0

    def apply(self, entry: loglog.Entry) -> None:
        if int(entry.payload.strip()) != self.count + 1:
            raise ValueError("not the next number")
        self.count += 1
        self.applied += 1

    def snapshot(self) -> bytes:
        return b"%d" % self.count

    def restore(self, data: bytes) -> None:
        self.count = int(data)

    def following(self) -> bytes:
        return b"%d" % (self.count + 1)


class WithNode(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        os.chdir(folder.name)
        faulthandler.dump_traceback_later(240, exit=True)
        settings = {"listen.client": "127.0.0.1:0", "segment.bytes_max": "1MiB"}
        self.node = loglog.Node("log", settings)
        self.addCleanup(self.node.close)
        self.log = self.node.log


class Basics(WithNode):
    def test_values_pickle_compare_and_hash(self) -> None:
        appended = [self.log.append(b"same") for _ in range(2)]
        entries = list(self.log.read())
        with self.assertRaises(loglog.Conflict) as raised:
            self.log.append(b"late", expect_end=0)
        values = [*appended, *entries, raised.exception, loglog.Conflict(*raised.exception.args)]
        for protocol in range(pickle.HIGHEST_PROTOCOL + 1):
            copies = pickle.loads(pickle.dumps(values, protocol))
            self.assertEqual([values.index(it) for it in copies], list(range(6)))
            self.assertEqual(len({*values, *copies, *copy.deepcopy(values)}), 6)
        self.assertIsNotNone(entries[1].time)
        self.assertEqual(copies[3].time, entries[1].time)
        self.assertEqual(next(self.log.read(entries[1].offset)), entries[1])
        self.log.cursor("reader").save(copies[3])
        self.assertEqual(self.log.cursor("reader").at, entries[1].end)

    def test_endpoints_come_from_a_list_or_the_environment(self) -> None:
        address = str(self.node.address)
        with patch.dict(os.environ, LOGLOG_ENDPOINTS=f"{address}\r", LOGLOG_TLS=""):
            loglog.connect().append(b"1")
        with patch.dict(os.environ, LOGLOG_ENDPOINTS="unix:absent", LOGLOG_TLS="no-certs"):
            self.assertRaisesRegex(loglog.Error, "no-certs", loglog.connect)
            loglog.connect(["unix:absent", address]).append(b"2")
        self.assertEqual([entry.payload for entry in self.log.read()], [b"1", b"2"])
        self.assertRaisesRegex(TypeError, "host:port", loglog.connect, ("127.0.0.1", 1))

    def test_paths_of_credentials_begin_at_home(self) -> None:
        address, expected = str(self.node.address), re.escape(f"{os.getcwd()}/missing")
        with patch.dict(os.environ, HOME=os.getcwd()):
            with self.assertRaisesRegex(loglog.Error, expected):
                loglog.connect(address, tls="~/missing")
            with self.assertRaisesRegex(loglog.Error, expected):
                loglog.connect(address, token_file=Path("~/missing"))

    def test_the_version_is_that_of_the_workspace(self) -> None:
        self.assertIn(f'\nversion = "{loglog.__version__}"', (ROOT / "Cargo.toml").read_text())

    def test_entries_tell_whether_they_are_a_leases(self) -> None:
        lease = self.log.lease("two words", 100)
        with lease:
            lease.renew()
        for payload in b"lease take a car", b"lease \xff", b"":
            self.log.append(payload)
        self.assertEqual([entry.is_lease for entry in self.log.read()], [True] * 3 + [False] * 3)

    def test_a_memory_log_has_cursors_and_named_writers(self) -> None:
        log = loglog.MemoryLog()
        for row in 1, 1, 2:
            log.writer("rows").append_at(row, b"%d" % row)
        log.cursor("mailer").save(next(log.read()))
        self.assertEqual([it.payload for it in log.read(log.cursor("mailer").at)], [b"2"])
        log.release("rows")
        self.assertIsNone(log.writer("rows").last)

    def test_only_a_new_cursor_begins_at_its_start(self) -> None:
        old = self.log.append(b"old")
        for _restart in range(2):
            cursor = self.log.cursor("alerts", start=self.log.end())
            self.log.append(b"new")
        self.assertEqual([entry.payload for entry in self.log.read(cursor.at)], [b"new"] * 2)
        self.assertRaises(loglog.Error, self.log.cursor, "other", start=old.offset + 1)
        self.assertEqual(self.log.cursor("other", start=old.offset).at, old.offset)

    def test_positions_pass_internal_entries_and_no_others(self) -> None:
        first, second = self.log.append(b"1"), self.log.append(b"2")
        follow, replica = self.log.follow(), self.log.replica(Count())
        self.assertIsNone(follow.at)
        next(follow)
        self.assertEqual(follow.at, second.offset)
        self.log.cursor("reader").save(next(follow))
        end = self.log.end()
        self.assertGreater(end, second.end)
        part, whole = self.log.read(end=first.end), self.log.read()
        self.assertEqual((len(list(part)), part.at), (1, second.offset))
        self.assertEqual((len(list(whole)), whole.at), (2, end))
        self.assertEqual(replica.catch_up(), end)
        while follow.at != end:
            self.assertRaises(TimeoutError, follow.next, 0.05)


class Replicas(WithNode):
    def test_a_decision_is_repeated_if_another_append_comes_first(self) -> None:
        def overtaken(state: Count) -> bytes:
            if state.count < 2:
                self.log.append(state.following())
            return state.following()

        replica = self.log.replica(Count())
        replica.decide(overtaken)
        self.assertEqual(replica.state.count, 3)
        self.assertIsNone(replica.decide(lambda _: None))
        self.assertRaises(ValueError, replica.decide, lambda _: int("refused"))
        self.assertEqual(len(list(self.log.read())), 3)

    def test_threads_decide_while_another_one_waits(self) -> None:
        shared, other = self.log.replica(Count()), self.log.replica(Count())
        self.assertRaises(TimeoutError, shared.next, 0.01)

        def follow() -> None:
            while shared.state.count <= 40:
                shared.next()

        with ThreadPoolExecutor(5) as pool:
            follower = pool.submit(follow)
            list(pool.map(lambda replica: replica.decide(Count.following), [shared, other] * 20))
            self.log.append(b"41")
            follower.result()
        self.assertEqual(shared.state.applied, 41)

    def test_closing_wakes_a_waiting_thread(self) -> None:
        replica = self.log.replica(Count())
        self.assertRaises(TimeoutError, replica.next, 0)
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(replica.next, 30)
            # The thread takes the idle reader when it begins to wait.
            while replica._idle_reader and not waiting.done():
                time.sleep(0.001)
            replica.close()
            self.assertRaisesRegex(loglog.Error, "replica is closed", waiting.result)

    def test_async_with_closes_a_replica_and_wakes_a_waiting_task(self) -> None:
        async def main() -> None:
            log = loglog.aio.MemoryLog()
            await log.append(b"1")
            async with log.replica(Count(), snapshot="count") as replica:
                waiting = asyncio.create_task(replica.next())
                await asyncio.sleep(0)
            with self.assertRaisesRegex(loglog.Error, "replica is closed"):
                await asyncio.wait_for(waiting, 30)
            async with await asyncio.create_task(log.replica(Count(), snapshot="count")) as again:
                self.assertEqual(again.state.count, 1)

        asyncio.run(main())

    def test_snapshots_survive_a_trim_and_are_written_while_catching_up(self) -> None:
        replica = self.log.replica(Count(), snapshot="state", snapshot_every=3 << 20)
        for number in range(1, 11):
            self.log.append((b"%d" % number).ljust(1 << 20))
        replica.catch_up()
        with self.assertRaisesRegex(loglog.Error, "in use"):
            self.log.replica(Count(), snapshot="state")
        replica.close()
        self.assertRaisesRegex(loglog.Error, "closed", replica.catch_up)
        with self.log.replica(Count(), snapshot=Path("state")) as replica:
            # The queue holds 4 MiB, so the last automatic snapshot has eight entries.
            self.assertEqual((replica.state.count, replica.state.applied), (10, 2))
            self.log.trim(replica.snapshot())
        self.assertRaises(loglog.Trimmed, self.log.replica, Count())
        with self.log.replica(Count(), snapshot="state") as replica:
            self.assertEqual((replica.state.count, replica.state.applied), (10, 0))
        self.log.append(b"11")
        self.assertEqual(self.log.replica(replica.state, at=replica.at).state.count, 11)

    def test_wrong_snapshots_and_arguments_are_refused(self) -> None:
        with self.log.replica(Count(), snapshot="state") as replica:
            replica.decide(Count.following)
            replica.snapshot()
        with self.assertRaisesRegex(loglog.Error, "cluster"):
            loglog.MemoryLog().replica(Count(), snapshot="state")
        Path("state").write_bytes(Path("state").read_bytes()[:-1] + b"9")
        self.assertRaisesRegex(loglog.Error, "damaged", self.log.replica, Count(), snapshot="state")
        self.assertRaisesRegex(TypeError, "apply", self.log.replica, {})
        self.assertRaises(ValueError, self.log.replica, Count(), snapshot_every=1)
        self.assertRaisesRegex(loglog.Error, "snapshot=", self.log.replica(Count()).snapshot)

    def test_an_entry_that_cannot_be_applied_stops_the_replica(self) -> None:
        with self.log.replica(Count(), snapshot="state") as replica:
            with self.assertRaisesRegex(loglog.Error, "not the next number") as raised:
                replica.decide(lambda _: b"7")
            self.assertTrue(raised.exception.may_have_happened)
            for call in replica.catch_up, replica.next, replica.snapshot:
                self.assertRaisesRegex(loglog.Error, "stopped", call)
        for _the_file_is_freed in range(2):
            with self.assertRaisesRegex(loglog.Error, "not the next number"):
                self.log.replica(Count(), snapshot="state")

    def test_tasks_share_a_replica_and_cancelling_loses_nothing(self) -> None:
        async def main(log: loglog.aio.Log) -> None:
            async with await log.replica(Count(), snapshot="state") as replica:
                decisions = [replica.decide(Count.following) for _ in range(5)]
                waiting = asyncio.create_task(replica.next())
                await asyncio.gather(*decisions)
                self.assertEqual((await waiting).payload, b"1")
                async with log.pipeline() as pipeline:
                    for number in range(6, 3001):
                        await pipeline.append(b"%d" % number)
                catching_up = asyncio.create_task(replica.catch_up())
                while replica.state.count == 5:
                    await asyncio.sleep(0)
                catching_up.cancel()
                self.assertLess(replica.state.count, 3000)
                await replica.snapshot()
            self.assertEqual((await log.replica(Count(), snapshot="state")).state.count, 3000)

        asyncio.run(main(self.node.aio))


if __name__ == "__main__":
    unittest.main()
