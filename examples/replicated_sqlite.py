"""Replicated SQLite: three processes, each with its own node.

    for id in 1 2 3; do python examples/replicated_sqlite.py $id & done
    curl 127.0.0.1:19521/write -d '[["create table t (a)"], ["insert into t values (?)", 7]]'
    curl 127.0.0.1:19522/read -d '[["select a from t"]]'

A request is one transaction: a list of statements, each followed by its parameters. A write with
the header `Idempotency-Key` may be repeated. In a write, `current_timestamp` and `now()` are the
log's time, and chance and SQLite's other functions for times are refused. All processes need one
version of SQLite. They trust their clients: an endless statement would hold up all of them.
"""

import json
import os
import shutil
import sqlite3
import sys
import time
from collections.abc import Callable
from contextlib import closing, suppress
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, BinaryIO

import loglog

Statements = list[list[Any]]
# What differs between replicas, and what would break a run's transaction.
FUNCTIONS = (
    "random randomblob date time datetime julianday unixepoch strftime timediff changes "
    "total_changes last_insert_rowid sqlite_version sqlite_source_id sqlite_offset"
)
ACTIONS = ("PRAGMA", "ATTACH", "TRANSACTION", "SAVEPOINT", "CREATE_VTABLE")
FORBIDDEN = [getattr(sqlite3, f"SQLITE_{it}") for it in ACTIONS]
# Any other error, such as a full disk, is not the same on all replicas, and stops this one.
REFUSALS = ("ERROR", "CONSTRAINT", "AUTH", "MISMATCH", "RANGE", "TOOBIG", "READONLY")
# Behind the largest rowid, SQLite would draw them by chance.
ROWID_MAX = 2**62


def authorize(action: int, one: str | None, two: str | None, schema: str | None, _: Any) -> int:
    is_temporary = schema == "temp" and action not in (sqlite3.SQLITE_READ, sqlite3.SQLITE_UPDATE)
    is_hidden = is_temporary or {one, two} & {"_replica", "dbstat", "sqlite_stmt"}
    return sqlite3.SQLITE_DENY if is_hidden or action in FORBIDDEN else sqlite3.SQLITE_OK


def execute(db: sqlite3.Connection, sql: str, *parameters: object) -> list[Any]:
    # An `on conflict rollback` would also undo the earlier commands of the run.
    if "rollback" in sql.lower():
        raise ValueError("a statement must not have the word rollback: use a parameter")
    cursor = db.execute(sql, parameters)
    if (cursor.lastrowid or 0) > ROWID_MAX:
        raise ValueError(f"a rowid must not exceed {ROWID_MAX}")
    return cursor.fetchall()


def transact(db: sqlite3.Connection, statements: Statements) -> dict[str, Any]:
    """The rows of each statement, or the error that has undone them all."""
    db.execute("savepoint request")
    db.set_authorizer(authorize)
    try:
        result: dict[str, Any] = {"rows": [execute(db, *it) for it in statements]}
    except (sqlite3.Error, ValueError, TypeError, AttributeError, OverflowError) as error:
        if getattr(error, "sqlite_errorname", "SQLITE_ERROR").split("_")[1] not in REFUSALS:
            raise
        result = {"error": str(error)}
    db.set_authorizer(None)
    if "error" in result:
        # This resets the last rowid, which a restart would forget too. A read cannot set it.
        with suppress(sqlite3.OperationalError):
            db.execute("insert into _replica values (-1, null)")
        db.execute("rollback to request")
    db.execute("release request")
    return result


def connect(file: Path, now: Callable[[], float] | None = None) -> sqlite3.Connection:
    db = sqlite3.connect(file, isolation_level=None, check_same_thread=False)
    if now:
        for name in FUNCTIONS.split():
            db.create_function(name, -1, lambda *_: 1 // 0)
        db.create_function("now", 0, now)
        for name, form in {"timestamp": "%F %T", "date": "%F", "time": "%T"}.items():
            clock = partial(lambda it: time.strftime(it, time.gmtime(now())), form)
            db.create_function(f"current_{name}", 0, clock)
    return db


class Database:
    def __init__(self, folder: Path) -> None:
        self.file, self.now = folder / "sqlite", 0.0
        self.db = connect(self.file, lambda: self.now)
        # A power cut may undo the last commits, which the log then gives again.
        self.db.executescript("pragma journal_mode=wal; pragma synchronous=normal")
        self.db.execute("create table if not exists _replica (key integer primary key, row blob)")

    def apply(self, statements: Statements, context: loglog.Context) -> dict[str, Any]:
        self.now = context.time
        return transact(self.db, statements)

    def query(self, statements: Statements) -> dict[str, Any]:
        with closing(View(self.file)) as view:
            view.db.create_function("now", 0, time.time)
            return transact(view.db, statements)

    def rows(self) -> list[tuple[int, bytes]]:
        return self.db.execute("select key, row from _replica").fetchall()

    def begin(self) -> None:
        self.db.execute("begin")

    def commit(self, rows: list[tuple[int, bytes | None]]) -> None:
        for key, row in rows:
            self.db.execute("delete from _replica where key = ?", [key])
            self.db.execute("insert into _replica select ?1, ?2 where ?2 not null", [key, row])
        self.db.execute("commit")

    def view(self) -> View:
        return View(self.file)

    def restore(self, _: int, file: BinaryIO) -> None:
        with (copy := self.file.with_name("copy")).open("wb") as to:
            shutil.copyfileobj(file, to)
        with closing(connect(copy)) as source:
            source.backup(self.db)
        copy.unlink()

    def close(self) -> None:
        self.db.close()


class View:
    def __init__(self, file: Path) -> None:
        self.db, self.copy = connect(file), file.with_name("snapshot")
        self.db.executescript("pragma query_only=on; begin; select count(*) from sqlite_master")

    def snapshot(self, file: BinaryIO) -> None:
        self.copy.unlink(missing_ok=True)
        with closing(connect(self.copy)) as to:
            self.db.backup(to)
        with self.copy.open("rb") as source:
            self.copy.unlink()
            shutil.copyfileobj(source, file)

    def dump(self, file: BinaryIO) -> None:
        self.db.text_factory = lambda it: it.decode(errors="backslashreplace")
        file.writelines(line.encode() for line in self.db.iterdump())

    def close(self) -> None:
        self.db.close()


class Handler(BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm, wbufsize = "HTTP/1.1", True, -1
    replica: loglog.Replicated[Database]

    def do_POST(self) -> None:
        try:
            statements = json.loads(self.rfile.read(int(self.headers["content-length"])))
            if self.path == "/read":
                result = self.replica.read(lambda it: it.query(statements))
            elif key := self.headers["idempotency-key"]:
                result = self.replica.propose_once(key, statements)
            else:
                result = self.replica.propose(statements)
            status = 400 if "error" in result else 200
        except (loglog.Error, ValueError, TypeError, OverflowError) as error:
            status, result = 503 if isinstance(error, loglog.Error) else 400, {"error": str(error)}
        body = json.dumps(result, default=bytes.hex).encode()
        self.send_response_only(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    own, ports = int(sys.argv[1]), int(os.environ.get("PORTS", "19500"))
    member = '{{id={0}, client="127.0.0.1:{1}", peer="127.0.0.1:{2}"}}'
    members = ",".join(member.format(it, ports + it, ports + 10 + it) for it in (1, 2, 3))
    settings = {"node.id": str(own), "cluster.id": "5a11", "cluster.nodes": f"[{members}]"}
    settings["listen.client"] = f"127.0.0.1:{ports + own}"
    settings["listen.peer"] = f"127.0.0.1:{ports + 10 + own}"
    with loglog.Node(f"sqlite-{own}/log", settings) as node:
        Handler.replica = node.log.replicated("sql", Database, folder=f"sqlite-{own}/db", trim=True)
        ThreadingHTTPServer(("127.0.0.1", ports + 20 + own), Handler).serve_forever()
