"""Builds a commit, runs its programs, and records what they write and answer."""

import argparse
import hashlib
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import data
import frames
import scripts
import sessions
import usage
from programs import Programs, write_json

TOOLS = Path(__file__).resolve().parent
RELEASES = TOOLS.parent
ROOT = RELEASES.parent.parent


def git(*arguments: str) -> bytes:
    return subprocess.run(["git", *arguments], cwd=ROOT, check=True, stdout=subprocess.PIPE).stdout


def record_python(programs: Programs, to: Path) -> None:
    """The package's interface, and a program that has run with the release's own package."""
    to.mkdir()
    shutil.copy(TOOLS / "python_program.py", to / "program.py")
    if programs.has_services():
        shutil.copy(TOOLS / "python_service.py", to / "service.py")
    environment = programs.python_environment()
    python = [sys.executable, "-B"]
    with (to / "interface.json").open("w") as file:
        describe = [*python, str(TOOLS / "python_interface.py")]
        subprocess.run(describe, env=environment, stdout=file, check=True)
    with tempfile.TemporaryDirectory() as work:
        subprocess.run([*python, str(to / "program.py")], env=environment, cwd=work, check=True)


def record_rust(commit: str, to: Path) -> None:
    with tempfile.TemporaryDirectory() as source:
        subprocess.run(["tar", "x", "-C", source], input=git("archive", commit), check=True)
        generate = [sys.executable, "-B", str(TOOLS / "rust_interface.py"), source, str(to)]
        subprocess.run(generate, check=True)


def seal(folder: Path) -> None:
    """Lists the checksum of every file, as `sha256sum` does."""
    names = sorted(str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file())
    sums = (hashlib.sha256((folder / name).read_bytes()).hexdigest() for name in names)
    (folder / "SHA256SUMS").write_text("".join(f"{s}  {name}\n" for s, name in zip(sums, names)))


def record(commit: str, programs: Programs, to: Path) -> None:
    whole, time = git("show", "--no-patch", "--format=%H %ct", commit).decode().split()
    write_json(to / "release.json", {"commit": whole, "unix_s": int(time)})
    print("commands and keys")
    usage.record(programs, to)
    print("data")
    data.record(programs, to / "data")
    print("frames")
    frames.record(programs, to / "data/node-stopped.hex", to / "frames.json")
    for name, steps in scripts.all_for(programs).items():
        print("session", name)
        sessions.record(programs, steps, to / f"sessions/{name}.json")
    if (programs.folder / "python").exists():
        print("Python")
        record_python(programs, to / "python")
    print("Rust")
    record_rust(commit, to / "rust")
    seal(to)


def main() -> None:
    parser = argparse.ArgumentParser(prog="add", description=__doc__)
    parser.add_argument("commit", help="the release, in hex; its folder gets this name")
    parser.add_argument(
        "--programs", type=Path, metavar="DIR", help="take these, as `build --all` leaves them"
    )
    arguments = parser.parse_args()
    commit: str = arguments.commit
    try:
        whole = git("rev-parse", "--verify", "--quiet", f"{commit}^{{commit}}").decode()
    except subprocess.CalledProcessError:
        sys.exit(f"this clone has no commit {commit}")
    if len(commit) < 7 or not whole.startswith(commit):
        sys.exit(f"name the release by 7 or more hex digits of its commit: {whole[:8]}")
    for folder in RELEASES.iterdir():
        if whole.startswith(folder.name):
            sys.exit(f"{folder.name} is recorded already, and a record never changes")
    if arguments.programs is None:
        subprocess.run([RELEASES / "build", "--all", commit], check=True)
    programs = Programs(arguments.programs or ROOT / "target/releases" / commit)
    # A record that fails halfway leaves nothing behind.
    with tempfile.TemporaryDirectory() as work:
        record(commit, programs, Path(work) / commit)
        shutil.move(Path(work) / commit, RELEASES / commit)
    print(f"recorded {(RELEASES / commit).relative_to(ROOT)}: commit it")


if __name__ == "__main__":
    main()
