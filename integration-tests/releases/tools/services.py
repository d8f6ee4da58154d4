"""Records what users' programs store: packs, a replica's snapshot, and services."""

import subprocess
import sys
from pathlib import Path

from content import Log, save
from programs import Node, Programs

# As in `write_objects.rs`: whether a pack has checksums and compression, and how many events.
PACKS = [(False, False, 3), (True, False, 3), (False, True, 3), (True, True, 3), (True, False, 1)]
PACK_EVENTS = ["hi", "", "x" * 130]


def run_python(node: Node, script: str, *arguments: str) -> None:
    line = [sys.executable, "-B", str(Path(__file__).with_name(script)), node.client, *arguments]
    environment = node.place.programs.python_environment()
    subprocess.run(line, cwd=node.place.folder, env=environment, check=True)


def replica(programs: Programs, to: Path) -> None:
    """The packs and the snapshot of `write_objects.rs`, and their log."""
    with programs.workplace() as place:
        node = Node(place, 1).start().ready()
        place.output(["write_objects", node.client, "snapshot"])
        expected = {"nodes": [1], **Log().content(node)}
        expected["packs"] = [
            {"checksums": checksums, "compressed": compressed, "events": PACK_EVENTS[:count]}
            for checksums, compressed, count in PACKS
        ]
        place.stop(node.name)
        save(place, ["1", "snapshot"], to / "replica", expected)


def services(programs: Programs, to: Path) -> None:
    """The services of `write_service.rs` and `python_service.py` in the log of a killed node."""
    with programs.workplace() as place:
        log, node = Log(), Node(place, 1).start().ready()
        place.output(["write_service", node.client])
        log.append(node)
        run_python(node, "python_service.py")
        expected = {"nodes": [1], **log.content(node)}
        expected["commands"] = {
            name: node.loglog(f"read --service {name}").decode() for name in ("seats", "accounts")
        }
        place.kill(node.name)
        save(place, ["1"], to / "services", expected)


def stores(programs: Programs, to: Path) -> None:
    """The timed services of `write_stores.rs` and `python_stores.py`, with their folders."""
    with programs.workplace() as place:
        place.set_clock_ahead()
        node = Node(place, 1).start().ready()
        place.output(["write_stores", node.client, "rust"])
        run_python(node, "python_stores.py", "python")
        expected = {"nodes": [1], **Log().content(node)}
        place.kill(node.name)
        save(place, ["1", "rust", "python"], to / "stores", expected)


def record(programs: Programs, to: Path) -> None:
    replica(programs, to)
    services(programs, to)
    stores(programs, to)
