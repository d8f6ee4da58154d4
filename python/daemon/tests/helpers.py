"""What the tests of the fixtures share. They need no library but pytest."""

import http.client
import os
import time
from collections.abc import Callable
from pathlib import Path


def ask(url: str, path: str, method: str = "GET", body: str = "", timeout: float = 30) -> str:
    connection = http.client.HTTPConnection(url.removeprefix("http://"), timeout=timeout)
    try:
        connection.request(method, path, body or None, {"Content-Type": "text/plain"})
        response = connection.getresponse()
        text = response.read().decode()
    finally:
        connection.close()
    assert response.status < 300, text
    return text


def processes_in(folder: Path) -> list[int]:
    """The daemons and supervisors whose command line names `folder` or something in it."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            command = Path("/proc", pid, "cmdline").read_bytes()
        except OSError:
            continue
        if bytes(folder) in command and (b"--set=" in command or b"_supervisor.py" in command):
            found.append(int(pid))
    return found


def until(what: str, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.02)
