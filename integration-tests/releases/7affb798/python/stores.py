"""Two timed services, in memory and on disk. `add` runs `write`, and the tests run `check`."""

import json
import os
import sqlite3
import sys
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path

import loglog


@dataclass
class Reserve:
    name: str
    price: Decimal


class Reservations:
    """The package writes its snapshots, with the types of all values."""

    def __init__(self) -> None:
        self.made: list[Reserve] = []
        self.ends: dict[str, float] = {}

    def apply(self, command: Reserve, context: loglog.Context) -> tuple[int, Decimal]:
        self.made.append(command)
        self.ends[command.name] = context.time + 3600
        return len(self.made), command.price

    def wake_at(self) -> float | None:
        return min(self.ends.values(), default=None)

    def wake(self, context: loglog.Context) -> None:
        self.ends = {name: end for name, end in self.ends.items() if end > context.time}

    def names(self) -> list[str]:
        return [it.name for it in self.made]


class Table:
    def __init__(self, folder: Path) -> None:
        self.db = sqlite3.connect(folder / "sqlite", isolation_level=None, check_same_thread=False)
        self.db.execute("create table if not exists made (name text)")
        self.db.execute("create table if not exists replica (key integer primary key, row blob)")

    def apply(self, command: Reserve, context: loglog.Context) -> tuple[int, Decimal]:
        self.db.execute("insert into made values (?)", [command.name])
        return len(self.names()), command.price

    def names(self) -> list[str]:
        return [name for (name,) in self.db.execute("select name from made order by rowid")]

    def rows(self) -> list[tuple[int, bytes]]:
        return self.db.execute("select key, row from replica").fetchall()

    def begin(self) -> None:
        self.db.execute("begin")

    def commit(self, rows: list[tuple[int, bytes | None]]) -> None:
        for key, row in rows:
            self.db.execute("delete from replica where key = ?", [key])
            self.db.execute("insert into replica select ?1, ?2 where ?2 not null", [key, row])
        self.db.execute("commit")

    def view(self) -> View:
        return View(self.names())

    def restore(self, version: int, file) -> None:
        self.db.executemany("insert into made values (?)", [[it] for it in json.load(file)])

    def close(self) -> None:
        self.db.close()


@dataclass
class View:
    names: list[str]

    def snapshot(self, file) -> None:
        file.write(json.dumps(self.names).encode())

    def close(self) -> None:
        pass


BEFORE, AFTER = Reserve("before", Decimal("1.10")), Reserve("after", Decimal("2.20"))


def write(log: loglog.Log, folder: Path) -> None:
    timed = log.replicated("reservations", Reservations)
    stored = log.replicated("table", Table, folder=folder)
    for service in timed, stored:
        service.propose_once("request 1", BEFORE)
        service.snapshot()
        service.propose_once("request 2", AFTER)
    # Closing would write another snapshot, and leave no command to replay.
    os._exit(0)


def check(log: loglog.Log, folder: Path) -> None:
    other = Reserve("other", Decimal(0))
    for name, state, options in (
        ("reservations", Reservations, {}),
        ("table", Table, {"folder": folder}),
    ):
        with log.replicated(name, state, **options) as service:
            assert service.propose_once("request 1", other) == (1, BEFORE.price)
            assert service.propose_once("request 2", other) == (2, AFTER.price)
            assert service.propose_once("request 3", other) == (3, other.price)
            assert service.read(lambda it: it.names()) == ["before", "after", "other"]
            service.snapshot()


if __name__ == "__main__":
    write(loglog.connect(sys.argv[1]), Path(sys.argv[2]))
