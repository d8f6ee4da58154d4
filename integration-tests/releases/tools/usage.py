"""Records the help of every command, and the keys of the configuration with their defaults."""

import re
from collections.abc import Iterator
from pathlib import Path

from programs import Programs

# The last one is a subcommand that no help lists.
ROOTS = [["loglogd"], ["loglog-streams"], ["loglog-kafka"], ["loglog"], ["loglog", "fault"]]


def helps(programs: Programs, command: list[str]) -> Iterator[str]:
    text = programs.help(*command)
    if text is None:
        return
    yield f"$ {' '.join(command)} -h\n{text}\n"
    listed = re.search(r"^Commands:\n(.*?)\n\n", text, re.MULTILINE | re.DOTALL)
    for name in re.findall(r"^  (\S+)", listed[1] if listed else "", re.MULTILINE):
        if name != "help":
            yield from helps(programs, [*command, name])


def record(programs: Programs, to: Path) -> None:
    (to / "help.txt").write_text("".join(text for root in ROOTS for text in helps(programs, root)))
    with programs.workplace() as place:
        (to / "config.toml").write_bytes(place.output(["loglogd", "--print-config"]))
