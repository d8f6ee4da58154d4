"""Holds three replicas of `loglog.sqlite` against a plain SQLite, through kills and snapshots.

`SQLITE_SCRIPTS` says how many scripts run, and `SQLITE_SEED` is the seed of the first.
"""

import asyncio
import itertools
import lzma
import multiprocessing
import os
import pickle
import random
import shutil
import sqlite3
import tempfile
import time
import unittest
from collections import Counter
from contextlib import closing, suppress
from datetime import UTC, datetime
from pathlib import Path

import loglog
import loglog.sqlite
from loglog.sqlite import Result, Store
from loglog.sqlite._errors import Refusal
from loglog.sqlite._requests import results_of
from sqlite_scripts import Request, Script

SCRIPTS = int(os.environ.get("SQLITE_SCRIPTS", "200"))
FIRST_SEED = int(os.environ.get("SQLITE_SEED", "0"))
# These many scripts share the database, and their requests alternate.
SCRIPTS_PER_ROUND = 5
CHINOOK = Path(__file__).parent / "chinook/chinook.sql.xz"
KEYS_OFF = "pragma foreign_keys = off"


def contents(file):
    """The dump of a database, and the rowids, which a dump leaves out."""
    with closing(sqlite3.connect(file)) as db:
        db.execute("drop table if exists _replica")
        found = db.execute("select * from pragma_user_version").fetchall()
        for kind, name, sql in db.execute("select type, name, sql from sqlite_schema").fetchall():
            found.append((kind, name, sql))
            if kind == "table":
                rowid = "" if "without rowid" in sql else "rowid,"
                found += db.execute(f'select {rowid} * from "{name}"').fetchall()
        return list(map(repr, found))


def copy_of(view, file):
    with closing(view), file.open("wb") as target:
        view.snapshot(target)
    return file


class Recording(Store):
    """Writes each command that it applies into a file, which outlasts a kill."""

    records: int

    def apply(self, command, context):
        output = super().apply(command, context)
        record = (context.offset, context.number), context.time, command, output
        os.write(self.records, pickle.dumps(record))
        return output


async def serve(address, folder, pipe):
    Recording.records = os.open(folder / "records", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    log = await loglog.aio.connect(address)
    db = await loglog.sqlite.aio.connect(log, "sql", folder=folder / "db", store=Recording)

    async def write(request_id, statements):
        with suppress(sqlite3.Error):
            await db.transaction(statements, request_id=request_id)

    while True:
        match pipe.recv():
            case "write", requests:
                # The batches are small, so that a kill finds a part of the round done.
                for batch in itertools.batched(requests, 16):
                    await asyncio.gather(*(write(*it) for it in batch))
                pipe.send(None)
            case "snapshot":
                pipe.send(await db.replica.snapshot())
            case "contents":
                copy = copy_of(await db.replica.read(Store.view), folder / "copy")
                pipe.send((contents(copy), db.replica.trouble))


def run_replica(*arguments):
    asyncio.run(serve(*arguments))


class Replica:
    """A process with one replica."""

    def __init__(self, address, folder):
        self.address, self.folder, self.read_bytes = address, folder, 0
        folder.mkdir()
        self.start()

    def start(self):
        self.pipe, theirs = multiprocessing.Pipe()
        arguments = self.address, self.folder, theirs
        self.process = multiprocessing.Process(target=run_replica, args=arguments)
        self.process.start()
        theirs.close()

    def kill(self):
        self.process.kill()
        self.process.join()
        self.pipe.close()

    def drop_torn_record(self):
        """A kill can end a write between two pages."""
        with (self.folder / "records").open("r+b") as file:
            whole = file.seek(self.read_bytes)
            with suppress(EOFError, pickle.UnpicklingError):
                while True:
                    pickle.load(file)
                    whole = file.tell()
            file.truncate(whole)

    def answer(self):
        assert self.pipe.poll(120), "a replica does not answer"
        return self.pipe.recv()

    def ask(self, order):
        self.pipe.send(order)
        return self.answer()

    def recorded_bytes(self):
        return (self.folder / "records").stat().st_size

    def new_records(self):
        with (self.folder / "records").open("rb") as file:
            file.seek(self.read_bytes)
            while file.peek():
                yield pickle.load(file)
            self.read_bytes = file.tell()


def outcome_of(run):
    try:
        return run()
    except sqlite3.Error as error:
        return type(error), str(error), getattr(error, "sqlite_errorname", None)


def run_plainly(file, statements, seconds):
    """A request is one transaction on a new connection."""
    now = datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds")
    with closing(sqlite3.connect(file, isolation_level=None)) as db:
        db.execute("pragma synchronous = off")
        db.execute("pragma journal_mode = memory")
        db.execute(f"pragma foreign_keys = {statements[0][0] != KEYS_OFF}")
        db.execute("begin")
        results = []
        for sql, parameters in statements:
            cursor = db.execute(sql, {**parameters, "now": now})
            rows, columns = cursor.fetchall(), [it[0] for it in cursor.description or []]
            results.append(Result(rows, columns, cursor.lastrowid, cursor.rowcount))
        db.execute("commit")
        return results


class Differential(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.plain = self.folder / "plain"
        self.node = self.enterContext(
            loglog.Node(self.folder / "log", {"listen.client": "127.0.0.1:0"})
        )

    def test_scripts_give_the_results_and_errors_of_a_plain_sqlite(self):
        self.replicas = [Replica(self.node.address, self.folder / it) for it in "abc"]
        for replica in self.replicas:
            self.addCleanup(replica.kill)
        self.counts, self.requests, self.outputs = Counter(), {}, {}
        self.check([Request([("select 1", {})])], has_kill=False)
        seeds = range(FIRST_SEED, FIRST_SEED + SCRIPTS)
        for turn, batch in enumerate(itertools.batched(seeds, SCRIPTS_PER_ROUND)):
            self.random = random.Random(batch[0])
            scripts = [Script(seed).requests() for seed in batch]
            requests = [it for row in itertools.zip_longest(*scripts) for it in row if it]
            half = len(requests) // 2
            self.check(requests[:half], has_kill=False)
            if turn % 3 == 1:
                self.random.choice(self.replicas).ask("snapshot")
                self.counts["snapshots"] += 1
                self.forget_before_snapshot()
            self.check(requests[half:], has_kill=turn % 3 != 0)
            self.check([self.clearing()], has_kill=False)
        print(f"{SCRIPTS} scripts: {dict(self.counts.most_common())}")
        self.assertGreater(self.counts["results"], self.counts["errors"])

    def forget_before_snapshot(self):
        """Keeps the memory small. A replica may still go back to the snapshot before."""
        if len(self.outputs) > 20_000:
            self.outputs = dict(sorted(self.outputs.items())[-10_000:])

    def clearing(self):
        with closing(sqlite3.connect(self.plain)) as db:
            query = "select type, name from sqlite_schema where type in ('table', 'view')"
            drops = [f"drop {kind} {name}" for kind, name in db.execute(query) if name[1] != "q"]
        return Request([(sql, {}) for sql in [KEYS_OFF, *drops]])

    def write(self, requests, has_kill):
        """The last statement of each request carries its id into the records."""
        numbered = []
        for request in requests:
            self.counts["requests"] += 1
            request_id = str(self.counts["requests"])
            self.requests[request_id] = request
            numbered.append((request_id, [*request.statements, ("select :id", {"id": request_id})]))
        proposer = self.replicas[self.counts["requests"] % 3]
        if has_kill:
            victim = self.random.choice(self.replicas)
            wanted = victim.recorded_bytes() + self.random.randrange(100 * len(requests))
            proposer.pipe.send(("write", numbered))
            deadline = time.monotonic() + 120
            while victim.recorded_bytes() < wanted:
                self.assertLess(time.monotonic(), deadline)
                time.sleep(0.001)
            victim.kill()
            victim.drop_torn_record()
            self.counts["kills"] += 1
            if self.random.random() < 0.3:
                shutil.rmtree(victim.folder / "db")
                self.counts["lost folders"] += 1
            victim.start()
            if victim is not proposer:
                proposer.answer()
                return
        proposer.ask(("write", numbered))

    def check(self, requests, has_kill):
        self.write(requests, has_kill)
        for replica in self.replicas:
            replica.pipe.send("contents")
        states = [replica.answer() for replica in self.replicas]
        records = [record for replica in self.replicas for record in replica.new_records()]
        for place, seconds, command, output in sorted(records, key=lambda it: it[0]):
            if place not in self.outputs:
                self.outputs[place] = repr(output)
                self.compare(self.requests.pop(command[-1][1]["id"]), command, seconds, output)
            self.assertEqual(repr(output), self.outputs[place], command)
        self.assertEqual(self.requests, {})
        for state, trouble in states:
            self.assertEqual(state, contents(self.plain))
            self.assertIsNone(trouble)

    def compare(self, request, command, seconds, output):
        ours = outcome_of(lambda: results_of(output))
        is_refused = ours[0] is sqlite3.NotSupportedError
        if is_refused and request.may_be_refused:
            self.assertTrue(any(it.value in ours[1] for it in Refusal), ours)
            self.counts["refusals"] += 1
            return
        theirs = outcome_of(lambda: run_plainly(self.plain, command, seconds))
        if "in a CHECK constraint" in str(theirs):
            # A check may use the log's time, and the script's request fails later on purpose.
            self.assertIsInstance(ours, tuple, command)
            self.counts["checks with the time"] += 1
            return
        if "non-deterministic use" in str(theirs):
            # We refuse the row only when it is stored, so another constraint may drop it first.
            self.assertRegex(str(ours), f"{Refusal.CLOCK.value}|IntegrityError|overflow", command)
            self.counts["refusals of both"] += 1
            return
        if "SQLITE_CORRUPT" in str(theirs):
            self.assertIn(Refusal.FAULT.value, str(ours), command)
            self.counts["bugs of SQLite"] += 1
            return
        self.assertEqual(repr(ours), repr(theirs), command)
        self.counts["results" if isinstance(ours, list) else "errors"] += 1

    def test_chinook_loads_and_has_the_dump_of_a_plain_sqlite(self):
        dump = lzma.decompress(CHINOOK.read_bytes()).decode()
        with closing(sqlite3.connect(self.plain)) as plain:
            plain.executescript(dump)
            wanted = list(plain.iterdump())
        self.assertEqual(sum(it.startswith("INSERT") for it in wanted), 15_607)
        # The first replica applies the dump, and the second one loads its snapshot.
        for name in "first", "second":
            with loglog.sqlite.connect(self.node.log, "sql", folder=self.folder / name) as db:
                if name == "first":
                    db.load(dump)
                copy = copy_of(db.replica.read(Store.view), self.folder / f"{name}.copy")
                self.assertRaises(sqlite3.IntegrityError, db.execute, "delete from artist")
            with closing(sqlite3.connect(copy)) as ours:
                ours.execute("drop table _replica")
                self.assertTrue(list(ours.iterdump()) == wanted)


if __name__ == "__main__":
    unittest.main()
