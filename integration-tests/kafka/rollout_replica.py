"""One replica of a service, with the Python package of any release: ENDPOINTS NAME FILE.

It talks like the clients of load.py, but proposes only after the line `go`. At the end of its
input it writes its state into the file, and closes.
"""

import itertools
import json
import select
import sys
from pathlib import Path

import loglog

PAUSE = 0.1
# Small, since the log is trimmed only up to the last snapshot.
SNAPSHOT_EVERY = 256 << 10


class Journal:
    """All commands in their order, so that a lost, doubled or moved one shows."""

    def __init__(self) -> None:
        self.lines: list[str] = []

    def apply(self, line: str) -> None:
        self.lines.append(line)

    def snapshot(self) -> bytes:
        return json.dumps(self.lines).encode()

    def restore(self, data: bytes) -> None:
        self.lines = json.loads(data)


def main(endpoints: str, name: str, file: str) -> None:
    numbers, order = itertools.count(), b"hold\n"
    with (
        # Without a buffer, in which `select` would miss a line.
        open(0, "rb", buffering=0) as orders,
        loglog.connect(endpoints) as log,
        log.replicated("journal", Journal, trim=True, snapshot_every=SNAPSHOT_EVERY) as journal,
    ):
        while order:
            if select.select([orders], [], [], PAUSE)[0]:
                order = orders.readline()
            elif order == b"go\n":
                print(name, "sent", number := next(numbers), flush=True)
                journal.propose(f"{name} {number}")
                print(name, "done", number, flush=True)
        state = {"lines": journal.read(lambda it: list(it.lines)), "trouble": journal.trouble}
        Path(file).write_text(json.dumps({**state, "release": loglog.__version__}))


if __name__ == "__main__":
    main(*sys.argv[1:])
