"""What every record has: NAME.hex with its files, and NAME.json with what they hold."""

import hashlib
import json
from pathlib import Path
from typing import Any

import images
from programs import Node, Workplace, write_json


class Log:
    """Appends numbered lines, and remembers where they were acknowledged."""

    def __init__(self) -> None:
        self.acknowledged: dict[int, str] = {}

    def append(self, node: Node, count: int = 4) -> int:
        """Returns the offset of the first."""
        first = len(self.acknowledged)
        lines = [f"entry {number} " + "." * (number % 7) for number in range(first, first + count)]
        offsets = [int(word) for word in node.loglog("append", "\n".join(lines) + "\n").split()]
        self.acknowledged.update(zip(offsets, lines, strict=True))
        return offsets[0]

    def content(self, node: Node, start: int | None = None) -> dict[str, Any]:
        """What the node serves from `start` on, which must include all that was acknowledged."""
        ends = node.json("end --linearizable")
        start = ends["start"] if start is None else start
        raw = node.loglog(f"read --raw --from {start}")[: ends["end"] - start]
        printed = node.loglog(f"read --json --time --from {start}").splitlines()
        found = {entry["offset"]: entry for entry in map(json.loads, printed)}
        for offset, line in self.acknowledged.items():
            assert offset < start or found[offset]["payload"] == line, offset
        return {
            "start": start,
            "end": ends["end"],
            "sha256": hashlib.sha256(raw).hexdigest(),
            "entries": list(found.values()),
            "names": node.json("names list"),
            "level": node.json("status --node")["level"],
        }


def save(place: Workplace, names: list[str], to: Path, expected: dict[str, Any]) -> None:
    images.pack(place.folder, names, to.with_suffix(".hex"))
    write_json(to.with_suffix(".json"), expected)
