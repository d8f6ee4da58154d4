"""Folders as text, which is small because it leaves out zeros, and shows in a diff.

    file NAME LENGTH      begins a file, which is all zeros so far
    OFFSET HEX            bytes of this file
    OFFSET HEX COUNT      the same bytes so many times in a row
"""

from itertools import groupby
from pathlib import Path

BYTES_PER_LINE = 32


def pack(folder: Path, names: list[str], to: Path) -> None:
    """Writes the files at or below these names in `folder`."""
    lines = []
    found = (path for name in names for path in [folder / name, *(folder / name).rglob("*")])
    for path in sorted(path for path in found if path.is_file()):
        content = path.read_bytes()
        lines.append(f"file {path.relative_to(folder)} {len(content)}")
        rows = (content[at : at + BYTES_PER_LINE] for at in range(0, len(content), BYTES_PER_LINE))
        offset = 0
        for row, run in groupby(rows):
            count = len(list(run))
            if any(row):
                lines.append(f"{offset} {row.hex()}" + (f" {count}" if count > 1 else ""))
            offset += count * len(row)
    to.parent.mkdir(parents=True, exist_ok=True)
    to.write_text("\n".join(lines) + "\n")


def unpack(image: Path, folder: Path) -> None:
    files: dict[str, bytearray] = {}
    content = bytearray()
    for line in image.read_text().splitlines():
        first, second, *third = line.split()
        if first == "file":
            content = files[second] = bytearray(int(third[0]))
        else:
            run = bytes.fromhex(second) * (int(third[0]) if third else 1)
            content[int(first) : int(first) + len(run)] = run
    for name, content in files.items():
        (folder / name).parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
