"""The tests' end of the connection to a supervisor, which `_supervisor.py` implements."""

import itertools
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
from pathlib import Path
from typing import Any

from . import _supervisor


class DaemonError(Exception):
    """A daemon did not start or become ready, or is in the wrong state for a call."""


class Supervisor:
    """A process with a new folder, in which it runs daemons. Threads may share it."""

    def __init__(self) -> None:
        self._owner = os.getpid()
        self._lock = threading.Lock()
        self._numbers = itertools.count()
        self._socket, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        # A test may have set a default timeout for all sockets.
        self._socket.setblocking(True)
        theirs.setblocking(True)
        script = [_supervisor.__file__, str(self._owner), tempfile.gettempdir()]
        with theirs:
            # In a session of its own, it survives a signal to the tests' whole process group.
            self._process = subprocess.Popen(
                [sys.executable, "-I", "-S", *script],
                stdin=theirs.fileno(),
                stdout=subprocess.DEVNULL,
                start_new_session=True,
            )
        self.folder = Path(self.call("folder"))

    def call(self, method: str, *arguments: object) -> Any:
        """Calls a method of `_supervisor.Children`, and returns its result."""
        if os.getpid() != self._owner:
            raise DaemonError("only the process that started the daemons can control them")
        with self._lock:
            number = next(self._numbers)
            try:
                self._socket.send(json.dumps([number, method, arguments]).encode())
                while packet := self._socket.recv(_supervisor.PACKET_BYTES_MAX):
                    answer = json.loads(packet)
                    # An earlier call that Ctrl-C or a timeout interrupted has left its answer.
                    if answer["number"] != number:
                        continue
                    if "error" in answer:
                        raise DaemonError(f"cannot {method} the daemon: {answer['error']}")
                    return answer["result"]
            except ConnectionError:
                pass
        raise DaemonError("the daemons are gone, since their supervisor process has ended")

    def close(self) -> None:
        """Returns once the daemons and the folder are gone. In a forked child it does nothing."""
        if os.getpid() != self._owner or self._socket.fileno() < 0:
            return
        self._socket.shutdown(socket.SHUT_RDWR)
        if self._process.wait() != 0:
            # The supervisor was killed, and its daemons with it.
            shutil.rmtree(self.folder, ignore_errors=True)
        self._socket.close()
