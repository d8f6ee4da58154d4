#!/usr/bin/env python3
"""Kills two of three nodes under four idempotent producers, and counts what was doubled or lost.

The clients have their default settings, and the outage outlasts their delivery timeouts. Our
gateways keep running. It fails if an acknowledged record is lost, or if more records are doubled
than were in flight.
"""

import argparse
import contextlib
import sys
import time

from case import User
from cluster import SYSTEM, launch
from load import CLIENTS, Job, Load, copies, print_errors, print_table, stragglers

# A gateway that has not seen its own heartbeat for so long knows that the log is down. A record
# counts as in flight if it was sent before that, and had no answer when the nodes were killed.
NOTICE_SECONDS = 6


def figures(system, job, killed):
    stored = copies(system, job.topic)
    answered = {number for number, at in (job.done | job.failed).items() if at < killed}
    early = {number for number, at in job.sent.items() if at < killed + NOTICE_SECONDS}
    return {
        "client": job.name,
        "sent": len(job.sent),
        "acknowledged": len(job.done),
        "failed": len(job.failed),
        "failed but stored": sum(number in stored for number in job.failed),
        "unanswered": len(job.unanswered()),
        "in flight": len(early - answered),
        "doubled": sum(count > 1 for count in stored.values()),
        "most copies": max(stored.values()),
        "lost": sum(number not in stored for number in job.done),
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--system", choices=["loglog", "kafka"], default=SYSTEM)
    parser.add_argument("--seconds", type=int, default=360, help="of the outage (default: 360)")
    options = parser.parse_args()
    jobs = [Job("produce", client, client) for client in CLIENTS if client != "kafkajs"]
    with launch(3, system=options.system) as system, contextlib.ExitStack() as stack:
        for job in jobs:
            User(system.bootstrap).create(job.topic, 6)
        loads = [stack.enter_context(Load(system, job.name, [job])) for job in jobs]
        assert not (late := stragglers(jobs, lambda job: len(job.done) >= 20, 240)), late

        killed = time.monotonic()
        with system.without_majority():
            time.sleep(options.seconds)
        back = time.monotonic()
        hung = stragglers(jobs, lambda job: job.has_succeeded_after(back), 330)
        for load in loads:
            load.hold()
        stragglers(jobs, lambda job: not job.unanswered(), 330)
        stack.close()
        rows = [figures(system, job, killed) for job in jobs]

    print(f"{options.system}, without a majority for {options.seconds} s")
    print_table(rows)
    print("did not go on afterwards:", ", ".join(hung) or "none")
    print_errors(jobs)
    return any(row["lost"] or row["doubled"] > row["in flight"] for row in rows)


if __name__ == "__main__":
    sys.exit(main())
