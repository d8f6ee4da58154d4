"""The application of test_servers.py. It uses its connection before the server forks."""

import os
from collections.abc import Callable
from typing import Any

import loglog

log = loglog.connect(os.environ["LOGLOG_ENDPOINTS"])
log.append(f"loaded by {os.getpid()}".encode())


def application(request: dict[str, Any], respond: Callable[..., object]) -> list[bytes]:
    """Appends the path, and answers with the worker's process id and the entry's offset."""
    place = log.append(request["PATH_INFO"].encode())
    body = f"{os.getpid()} {place.offset}".encode()
    respond("200 OK", [("Content-Length", str(len(body)))])
    return [body]
