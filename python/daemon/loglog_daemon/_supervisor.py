"""The process that owns a cluster's daemons and its folder, and removes both when the tests end.

A process that is killed with SIGKILL cleans up nothing, so another one must. The parent-death
signal alone would not do: it removes no files, and it fires when the thread that started a daemon
ends. The supervisor has one thread, so its daemons can use that signal in case it is killed itself.

This file runs as a script. Its arguments are the id of the tests' process and the directory for
temporary files. Its standard input is a socket, where each packet is a request in JSON and gets one
answer.
"""

import ctypes
import json
import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from typing import Any

# The largest request or answer. It is above what Linux lets a socket send by default.
PACKET_BYTES_MAX = 256 << 10
# How often the supervisor checks that the tests' process lives. The end of the socket is not
# enough, since a forked child of that process keeps the socket open.
PARENT_CHECK_SECONDS = 0.1
# From <linux/prctl.h>.
PR_SET_PDEATHSIG = 1


class Children:
    """The daemons, by their node ids. Each public method but `kill_all` is a request."""

    def __init__(self, folder: str) -> None:
        self._folder = folder
        self._processes: dict[int, subprocess.Popen[bytes]] = {}

    def folder(self) -> str:
        return self._folder

    def start(self, node: int, command: list[str], environment: dict[str, str], log: str) -> int:
        """Replaces the node's process, and returns the id of the new one."""
        self.kill(node)
        supervisor, prctl = os.getpid(), ctypes.CDLL(None).prctl

        def die_with_supervisor() -> None:
            prctl(PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))
            if os.getppid() != supervisor:
                os._exit(1)

        with open(log, "ab") as output:
            self._processes[node] = subprocess.Popen(
                command,
                cwd=self._folder,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                preexec_fn=die_with_supervisor,  # noqa: PLW1509 (this process has one thread)
            )
        return self._processes[node].pid

    def exit_code(self, node: int) -> int | None:
        return self._processes[node].poll()

    def kill(self, node: int) -> None:
        if process := self._processes.get(node):
            process.kill()
            process.wait()

    def pause(self, node: int) -> None:
        """Returns once all threads of the process have stopped."""
        process = self._processes[node]
        process.send_signal(signal.SIGSTOP)
        if process.returncode is None:
            os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self, node: int) -> None:
        self._processes[node].send_signal(signal.SIGCONT)

    def kill_all(self) -> None:
        for node in self._processes:
            self.kill(node)


def serve(tests: socket.socket, parent: int, children: Children, signals: int) -> None:
    """Answers requests until the tests close the socket or die, or `signals` is readable."""
    while os.getppid() == parent:
        readable, _, _ = select.select([tests.fileno(), signals], [], [], PARENT_CHECK_SECONDS)
        if signals in readable:
            return
        if not readable:
            continue
        if not (packet := tests.recv(PACKET_BYTES_MAX)):
            return
        number, method, arguments = json.loads(packet)
        answer: dict[str, Any] = {"number": number}
        try:
            answer["result"] = getattr(children, method)(*arguments)
        except (OSError, ValueError) as error:
            answer["error"] = str(error)
        tests.send(json.dumps(answer).encode())


def main() -> None:
    # The handlers only wake `serve`, so that no signal can interrupt the clean-up.
    signals, wakeup = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    signal.set_wakeup_fd(wakeup)
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
        signal.signal(number, lambda *_: None)
    children = Children(tempfile.mkdtemp(prefix="loglog-", dir=sys.argv[2]))
    try:
        serve(socket.socket(fileno=0), int(sys.argv[1]), children, signals)
    except ConnectionError:
        # The tests' process died before it had read an answer.
        pass
    finally:
        children.kill_all()
        shutil.rmtree(children.folder(), ignore_errors=True)


if __name__ == "__main__":
    main()
