#!/usr/bin/env python3
"""Restarts three machines in turn under five clients, and gives each client's longest pause.

Each client has a producer, a group of two members and a transactional producer, with default
settings. A pause is the time from a send to its answer, from a transaction's begin to the next
commit, or from a record's acknowledgement until the group has read it. A job hangs if it still
pauses long after the last restart. It fails if a job hangs, or if a record is lost or doubled.

With --kill, each machine is killed and stays down for a while. LogLog then runs as daemons.
"""

import argparse
import contextlib
import math
import sys
import time

from case import User
from cluster import SYSTEM, Daemons, launch, owners
from load import CLIENTS, Job, Load, copies, print_errors, print_table, stragglers

# After the last restart. It is twice the clients' timeout for a transaction.
PATIENCE_SECONDS = 120


class Client:
    def __init__(self, name, feed):
        self.name = name
        self.producer = Job("produce", f"{name}-producer", name)
        self.transactor = Job("transact", f"{name}-transactions", f"{name}-transactions")
        # All groups read one producer, so that a client's own producer cannot hide their pauses.
        self.members = [Job("consume", f"{name}-member-{it}", feed, name) for it in "ab"]
        self.jobs = [self.producer, self.transactor, *self.members]

    def read(self):
        """When the group first read each number."""
        one, other = (dict(member.done) for member in self.members)
        return one | {number: min(at, one.get(number, at)) for number, at in other.items()}

    def rows(self, system, feed, start, end):
        """One for each role. What had no answer at `end` counts as a pause until then."""

        def row(role, begun, ended, jobs, stored=None):
            pauses = [ended.get(number, end) - max(at, start) for number, at in begun.items()]
            done = jobs[0].done
            return {
                "client": self.name,
                "role": role,
                "longest pause": f"{max(pauses):.1f} s",
                "hangs": "yes" if begun.keys() - ended.keys() else "no",
                "done": len(ended if stored is None else done),
                "errors": sum(job.errors.total() for job in jobs),
                "doubled": "" if stored is None else sum(count > 1 for count in stored.values()),
                "lost": "" if stored is None else sum(number not in stored for number in done),
            }

        yield row("group", feed.done, self.read(), self.members)
        for role, job in {"producer": self.producer, "transactions": self.transactor}.items():
            yield row(role, job.sent, resumed(job), [job], copies(system, job.topic))


def resumed(job):
    """For each number, when it succeeded. For a failed one, when the next success came."""
    found, later = {}, None
    for number in sorted(job.sent, reverse=True):
        later = job.done.get(number, later)
        if later is not None and (number in job.done or number in job.failed):
            found[number] = later
    return found


def kill(system, index, seconds):
    machine = owners([system.nodes[index], system.gateways[index]])
    for server in machine:
        server.stop()
    time.sleep(seconds)
    for server in machine:
        server.start()
    system.wait_until_whole()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--system", choices=["loglog", "kafka"], default=SYSTEM)
    parser.add_argument("--rounds", type=int, default=10, help="of three restarts (default: 10)")
    parser.add_argument("--calm", type=int, default=5, help="seconds after a restart (default: 5)")
    parser.add_argument("--minutes", type=float, default=math.inf, help="begin no restart later")
    parser.add_argument("--kill", type=float, metavar="SECONDS", help="how long it stays down")
    parser.add_argument("--clients", nargs="+", choices=CLIENTS, default=CLIENTS)
    parser.add_argument("--pause", type=int, default=1000, help="ms between sends (default: 1000)")
    options = parser.parse_args()
    clients = [Client(name, options.clients[0]) for name in options.clients]
    jobs = [job for client in clients for job in client.jobs]
    writers = [job for job in jobs if job.role != "consume"]
    feed = clients[0].producer
    as_daemons = options.kill and options.system == "loglog"
    system = Daemons(3) if as_daemons else launch(3, system=options.system)
    with system, contextlib.ExitStack() as stack:
        for job in writers:
            User(system.bootstrap).create(job.topic, 6)
        loads = [
            stack.enter_context(Load(system, it.name, it.jobs, options.pause)) for it in clients
        ]
        assert not (late := stragglers(jobs, lambda job: len(job.done) >= 3, 240)), late

        start, restarts = time.monotonic(), 0
        while restarts < 3 * options.rounds and time.monotonic() < start + 60 * options.minutes:
            if options.kill:
                kill(system, restarts % 3, options.kill)
            else:
                system.restart(restarts % 3)
            restarts += 1
            print(f"restart {restarts} after {time.monotonic() - start:.0f} s", file=sys.stderr)
            time.sleep(options.calm)
        last = time.monotonic()
        stragglers(writers, lambda job: job.has_succeeded_after(last), PATIENCE_SECONDS)
        for load in loads:
            load.hold()
        left = max(10, last + PATIENCE_SECONDS - time.monotonic())
        stragglers(writers, lambda job: not job.unanswered(), left)
        stragglers(clients, lambda it: set(feed.done) <= it.read().keys(), left)
        stack.close()
        end = time.monotonic()
        rows = [row for client in clients for row in client.rows(system, feed, start, end)]

    print(f"{options.system}, {restarts} restarts in {last - start:.0f} s")
    print_table(rows)
    print_errors(jobs)
    return any(row["hangs"] == "yes" or row["doubled"] or row["lost"] for row in rows)


if __name__ == "__main__":
    sys.exit(main())
