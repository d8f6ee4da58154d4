"""Uses the Python client of commit 4857736: `old_client.py append|follow HOST:PORT`.

It prints offset and payload of each entry, until its standard input is closed.
"""

import itertools
import select
import sys

from client import BEYOND_END, LogLog, LogLogError


def is_open(wait):
    return not select.select([sys.stdin], [], [], wait)[0]


def append(log):
    numbers = itertools.count()
    while is_open(0.01):
        lines = [f"python {next(numbers)}" for _ in range(20)]
        places = log.append_many([line.encode() for line in lines])
        for (offset, _, _), line in zip(places, lines, strict=True):
            print(offset, line, flush=True)


def follow(log):
    at = 0
    while is_open(0):
        try:
            log.read(at, 1, wait_ms=500)
            end = log.end(True)[1]
            entries = list(log.entries(at, end))
        except LogLogError as error:
            # This client may turn to a node that lags.
            if error.code != BEYOND_END:
                raise
            continue
        for offset, _, _, payload in entries:
            print(offset, payload.decode(), flush=True)
        at = end


{"append": append, "follow": follow}[sys.argv[1]](LogLog(sys.argv[2]))
