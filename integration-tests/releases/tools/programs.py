"""Runs the programs of a release."""

import http.client
import json
import os
import random
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

CLUSTER = "10910910910910ab"
# Not that of an earlier record, whose nodes call their old peers while tests run on this machine.
NETWORK = f"127.{random.randrange(52, 255)}.{random.randrange(256)}"
# For any one thing to happen, with unoptimised programs on a busy machine.
DEADLINE_S = 60


def write_json(path: Path, value: object) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(value, indent=1) + "\n")


def until[T](what: str, find: Callable[[], T | None]) -> T:
    """Asks until `find` returns something true."""
    deadline = time.monotonic() + DEADLINE_S
    while not (found := find()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"{what}: not within {DEADLINE_S} s")
        time.sleep(0.02)
    return found


def free_address() -> str:
    """Its port lies below those of outgoing connections, so that it stays free."""
    while True:
        port = random.randrange(10_000, 32_000)
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        return f"127.0.0.1:{port}"


def settings(values: Mapping[str, str]) -> list[str]:
    return [word for key, value in values.items() for word in ("--set", f"{key}={value}")]


@dataclass
class Reply:
    status: int
    headers: dict[str, str]
    body: str


def request(
    address: str,
    method: str,
    path: str,
    headers: Mapping[str, str] | None = None,
    body: str = "",
) -> Reply:
    """The status is 0 if nobody listens."""
    connection = http.client.HTTPConnection(address, timeout=DEADLINE_S)
    try:
        connection.request(method, path, body.encode(), {"host": "localhost", **(headers or {})})
        answer = connection.getresponse()
        names = {name.lower(): value for name, value in answer.getheaders()}
        return Reply(answer.status, names, answer.read().decode())
    except ConnectionRefusedError:
        return Reply(0, {}, "")
    finally:
        connection.close()


class Programs:
    """A folder as `build` leaves it."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder.resolve()
        self.environment = {
            name: value for name, value in os.environ.items() if not name.startswith("LOGLOG")
        }

    def python_environment(self) -> dict[str, str]:
        return {**self.environment, "PYTHONPATH": str(self.folder / "python")}

    @contextmanager
    def workplace(self) -> Iterator[Workplace]:
        with tempfile.TemporaryDirectory() as folder:
            place = Workplace(self, Path(folder))
            try:
                yield place
            except Exception:
                for log in sorted(place.folder.glob("*.log")):
                    print(f"--- {log.name}", *log.read_text().splitlines()[-5:], sep="\n")
                raise
            finally:
                place.kill(*place.processes)


class Workplace:
    """A temporary working directory, and the processes that run in it."""

    def __init__(self, programs: Programs, folder: Path) -> None:
        self.programs = programs
        self.folder = folder
        self.environment = dict(programs.environment)
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def run(self, line: list[str], stdin: str = "") -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(
            [self.programs.folder / line[0], *line[1:]],
            cwd=self.folder, env=self.environment,
            input=stdin.encode(), capture_output=True, timeout=DEADLINE_S, check=False,
        )

    def output(self, line: list[str], stdin: str = "") -> bytes:
        """What a command prints. It must succeed."""
        done = self.run(line, stdin)
        if done.returncode != 0:
            raise RuntimeError(f"{line} ended with {done.returncode}: {done.stderr.decode()}")
        return done.stdout

    def set_clock_ahead(self) -> None:
        """Later programs live in a hundred years, so nothing that they store expires in a test."""
        find = ["faketime", "-m", "-f", "+0", "printenv", "LD_PRELOAD"]
        library = subprocess.check_output(find, text=True).strip()
        self.environment |= {
            "LD_PRELOAD": library, "FAKETIME": "+100y", "FAKETIME_DONT_FAKE_MONOTONIC": "1"
        }

    def start(self, name: str, line: list[str]) -> None:
        with (self.folder / f"{name}.log").open("a") as log:
            self.processes[name] = subprocess.Popen(
                [self.programs.folder / line[0], *line[1:]],
                cwd=self.folder, env=self.environment,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
            )

    def signal(self, number: signal.Signals, *names: str) -> None:
        for name in names:
            self.processes[name].send_signal(number)

    def freeze(self, *names: str) -> None:
        """Returns once all threads of these processes have stopped."""
        self.signal(signal.SIGSTOP, *names)
        for name in names:
            os.waitid(os.P_PID, self.processes[name].pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def stop(self, name: str) -> int:
        """Asks a process to end, and returns its exit code."""
        self.signal(signal.SIGTERM, name)
        code = self.processes[name].wait(DEADLINE_S)
        del self.processes[name]
        return code

    def kill(self, *names: str) -> None:
        self.signal(signal.SIGKILL, *names)
        for name in names:
            self.processes.pop(name).wait()


class Node:
    """A node with its data in the folder `id`."""

    def __init__(self, place: Workplace, id: int) -> None:
        self.place, self.id, self.name = place, id, str(id)
        # The data keeps these addresses. No test listens there, so the nodes that a test starts on
        # this data find nobody by them.
        self.client, self.peer = f"{NETWORK}.{id}:9194", f"{NETWORK}.{id}:9195"
        self.admin, self.cluster = free_address(), CLUSTER

    def start(self, more: Mapping[str, str] | None = None) -> Node:
        own = {
            "cluster.id": self.cluster, "node.id": self.name, "data.dir": self.name,
            "data.free_min": "1 MiB", "segment.bytes_max": "64 KiB",
            "listen.client": self.client, "listen.peer": self.peer, "listen.admin": self.admin,
        }
        self.place.start(self.name, ["loglogd", *settings({**own, **(more or {})})])
        return self

    def ready(self) -> Node:
        until(f"node {self.id}", lambda: request(self.admin, "GET", "/health/ready").status == 200)
        return self

    def member(self) -> str:
        return f'{{ id = {self.id}, peer = "{self.peer}", client = "{self.client}" }}'

    def line(self, words: str) -> list[str]:
        return ["loglog", "--endpoints", self.client, *words.split()]

    def loglog(self, words: str, stdin: str = "") -> bytes:
        return self.place.output(self.line(words), stdin)

    def json(self, words: str) -> Any:
        return json.loads(self.loglog(f"{words} --json"))
