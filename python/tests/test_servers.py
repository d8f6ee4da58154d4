"""Tests the package under web servers that fork their workers after it has connected."""

import contextlib
import http.client
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

import loglog

DEADLINE_SECONDS = 60
WORKERS = 3
HERE = Path(__file__).resolve().parent


class Answer(NamedTuple):
    offset: int
    payload: bytes
    worker: int


class Servers(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(self.listener.close)
        self.inherited = f"fd://{self.listener.fileno()}"

    @unittest.skipUnless(shutil.which("pyuwsgi"), "needs pyuwsgi")
    def test_uwsgi(self) -> None:
        self.check_uwsgi()

    @unittest.skipUnless(shutil.which("pyuwsgi"), "needs pyuwsgi")
    def test_uwsgi_with_threads(self) -> None:
        self.check_uwsgi("--threads=2")

    @unittest.skipUnless(shutil.which("gunicorn"), "needs gunicorn")
    def test_gunicorn(self) -> None:
        self.check_gunicorn()

    @unittest.skipUnless(shutil.which("gunicorn"), "needs gunicorn")
    def test_gunicorn_with_threads(self) -> None:
        self.check_gunicorn("--threads=2")

    def check_uwsgi(self, *more: str) -> None:
        flags = ["--master", "--need-app", "--disable-logging", f"--http-socket={self.inherited}"]
        self.check("pyuwsgi", *flags, *more, "--module=wsgi_app")

    def check_gunicorn(self, *more: str) -> None:
        self.check("gunicorn", "--preload", f"--bind={self.inherited}", *more, "wsgi_app")

    def check(self, *command: str) -> None:
        """Each request is in the log once, also from workers that replace killed ones."""
        endpoint = self.start_node()
        server = self.start(
            [*command, f"--workers={WORKERS}", f"--pythonpath={HERE}"],
            env={**os.environ, "LOGLOG_ENDPOINTS": endpoint, "PYTHONDONTWRITEBYTECODE": "1"},
            pass_fds=[self.listener.fileno()],
        )
        answers = self.ask_every_worker()
        for worker in {answer.worker for answer in answers}:
            self.kill_worker(worker)
        answers += self.ask_every_worker()

        with loglog.connect(endpoint) as log:
            loaded, *entries = log.read()
        self.assertEqual(loaded.payload, f"loaded by {server.pid}".encode())
        self.assertEqual(
            [(entry.offset, entry.payload) for entry in entries],
            sorted((answer.offset, answer.payload) for answer in answers),
        )

    def start(self, command: list[str], **options: Any) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(command, cwd=self.folder, start_new_session=True, **options)
        self.addCleanup(process.wait)
        self.addCleanup(os.killpg, process.pid, signal.SIGKILL)
        return process

    def start_node(self) -> str:
        path = self.folder / "socket"
        ports = [f"--set=listen.{port}=" for port in ("client", "peer", "admin")]
        self.start(["loglogd", f"--set=listen.unix={path}", *ports])
        deadline = time.monotonic() + DEADLINE_SECONDS
        while not path.exists():
            self.assertLess(time.monotonic(), deadline, "the node does not listen")
            time.sleep(0.01)
        return f"unix:{path}"

    def kill_worker(self, worker: int) -> None:
        """Waits until it is gone, so that it takes no request with it."""
        os.kill(worker, signal.SIGKILL)
        deadline = time.monotonic() + DEADLINE_SECONDS
        while Path(f"/proc/{worker}").exists():
            self.assertLess(time.monotonic(), deadline, "the server does not reap its worker")
            time.sleep(0.01)

    def ask_every_worker(self) -> list[Answer]:
        answers: list[Answer] = []
        deadline = time.monotonic() + DEADLINE_SECONDS
        with ThreadPoolExecutor(4 * WORKERS) as pool:
            while len({answer.worker for answer in answers}) < WORKERS:
                self.assertLess(time.monotonic(), deadline, "some worker never answers")
                # If workers shared a writer id, equal payloads would be taken for repeats.
                answers += pool.map(self.ask, [f"/{number // 20}" for number in range(100)])
        return answers

    def ask(self, path: str) -> Answer:
        host, port = self.listener.getsockname()
        connection = http.client.HTTPConnection(host, port, timeout=DEADLINE_SECONDS)
        with contextlib.closing(connection):
            connection.request("POST", path)
            response = connection.getresponse()
            self.assertEqual(response.status, 200)
            worker, offset = map(int, response.read().split())
        return Answer(offset, path.encode(), worker)


if __name__ == "__main__":
    unittest.main(verbosity=2)
