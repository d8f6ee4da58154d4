"""A user's service. `add` runs it to write its data, and the tests run `check` on that data."""

import json
import sys
from dataclasses import dataclass, field

import loglog


@dataclass
class Deposit:
    account: str
    cents: int
    tags: list[str] = field(default_factory=list)


@dataclass
class Audit:
    pass


class Accounts:
    commands = (Deposit, Audit)

    def __init__(self) -> None:
        self.cents: dict[str, int] = {}
        self.tags: list[str] = []

    def apply(self, command: Deposit | Audit) -> int:
        if isinstance(command, Deposit):
            self.cents[command.account] = self.cents.get(command.account, 0) + command.cents
            self.tags += command.tags
        return sum(self.cents.values())

    def snapshot(self) -> bytes:
        return json.dumps([self.cents, self.tags]).encode()

    def restore(self, data: bytes) -> None:
        self.cents, self.tags = json.loads(data)


def write(log: loglog.Log) -> None:
    with log.replicated("accounts", Accounts, trim=True) as accounts:
        accounts.propose(Deposit("a", 100, ["before"]))
        accounts.snapshot()
        for command in (Deposit("a", 20), Deposit("b", 3, ["after"]), Audit()):
            accounts.propose(command)


def check(log: loglog.Log) -> None:
    for total in (123, 124):
        with log.replicated("accounts", Accounts, trim=True) as accounts:
            assert accounts.propose(Audit()) == total
            assert accounts.read(lambda it: (it.cents["a"], it.tags)) == (120, ["before", "after"])
            accounts.propose(Deposit("c", 1))
            accounts.snapshot()


if __name__ == "__main__":
    with loglog.connect(sys.argv[1]) as connected:
        write(connected)
