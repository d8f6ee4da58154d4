"""Clients of streams and replicas of a service, which keep their accounts in a Job of load.py."""

import http.client
import json
import sys
import threading
from contextlib import closing
from pathlib import Path
from typing import Any, Self

from case import SECONDS
from cluster import Cluster, Gateway
from load import Job, Load

PAUSE = 0.1


def request(
    gateway: Gateway, method: str, path: str, body: str = "", headers: dict[str, str] | None = None
) -> tuple[http.client.HTTPResponse, str]:
    with closing(http.client.HTTPConnection(gateway.address, timeout=SECONDS)) as to:
        headers = {"Content-Type": "text/plain", **(headers or {})}
        to.request(method, f"/v1/stream/{path}", body, headers)
        answer = to.getresponse()
        return answer, answer.read().decode()


class StreamClient(threading.Thread):
    """Stays with one gateway until that fails, and then takes the next. Use it in a `with`."""

    def __init__(self, cluster: Cluster, job: Job, gateway: int) -> None:
        super().__init__(daemon=True)
        self.job, self._gateways, self._index = job, cluster.http_gateways, gateway
        self._is_over = threading.Event()

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._is_over.set()

    def _attempt(
        self, method: str, query: str = "", body: str = "", headers: dict[str, str] | None = None
    ) -> tuple[http.client.HTTPResponse, str] | None:
        """None if the request must be repeated. Only an outage may cause that."""
        gateway = self._gateways[self._index % len(self._gateways)]
        try:
            answer, text = request(gateway, method, self.job.topic + query, body, headers)
            if answer.status < 300:
                return answer, text
            self.job.note("error", f"{answer.status} {text.strip()}")
            if answer.status not in (503, 504):
                self.job.note("failed", len(self.job.done))
        except (OSError, http.client.HTTPException) as error:
            self.job.note("error", type(error).__name__)
        self._index += 1
        return None


class StreamWriter(StreamClient):
    """Appends the numbers from 0 on, one on each line."""

    is_held = False

    def hold(self) -> None:
        self.is_held = True

    def run(self) -> None:
        while not self._is_over.wait(PAUSE):
            number = len(self.job.done)
            if self.is_held and number not in self.job.sent:
                return
            self.job.note("sent", number)
            producer = {"Producer-Id": "p", "Producer-Epoch": "0", "Producer-Seq": str(number)}
            if self._attempt("POST", body=f"{number}\n", headers=producer):
                self.job.note("done", number)


class StreamReader(StreamClient):
    """Follows a stream, and keeps all that it has got in `text`."""

    text = ""

    def run(self) -> None:
        offset = "-1"
        while not self._is_over.wait(PAUSE):
            if found := self._attempt("GET", f"?offset={offset}&live=long-poll"):
                answer, text = found
                offset = answer.headers["Stream-Next-Offset"]
                self.text += text
                for number in text.split():
                    self.job.note("done", number)


class Replica(Load):
    """The process of rollout_replica.py. `package` is the folder in which `loglog` lies."""

    def __init__(self, cluster: Cluster, name: str, package: Path) -> None:
        self.job = Job("propose", name, "journal")
        super().__init__(cluster, "replica", [self.job])
        self._file = self.log.with_suffix(".json")
        program = [sys.executable, Path(__file__).with_name("rollout_replica.py")]
        arguments = [cluster.endpoints, name, self._file]
        self.command = ["env", f"PYTHONPATH={package}", *program, *arguments]

    def close(self) -> dict[str, Any]:
        """Returns its last `lines`, its `trouble` and its package's `release`."""
        self.process.stdin.close()
        assert self.process.wait(SECONDS) == 0, self.log.read_text()
        self.listener.join()
        return json.loads(self._file.read_text())

    def __exit__(self, *failure: object) -> None:
        if self.process.poll() == 0:
            self.process.stdout.close()
        else:
            super().__exit__(*failure)
