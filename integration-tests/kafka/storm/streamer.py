"""HTTP gateways and an archiver on the storm's log, and a client that checks its streams."""

import http.client
import time
from contextlib import closing

from cluster import PROGRAMS, Cluster, Server
from history import History
from timeouts import HANG_SECONDS, NO_ANSWER, Stalled
from workload import Worker

JSON = {"Content-Type": "application/json"}
# The largest makes a body of several pieces.
MESSAGE_BYTES = [10, 10, 10, 10, 300, 300, 5000, 40_000]
STREAMS_MAX = 4


def archiver(cluster: Cluster) -> Server:
    """It listens nowhere. Its port only marks its connections."""
    data = cluster.folder / "archive"
    command = [PROGRAMS / "loglog", "archive", data, f"--endpoints={cluster.endpoints}"]
    return Server(f"{cluster.host}:19600", data, [*command, "--every=1s", "--cursor=archiver"])


class Streamer(Worker):
    """The only writer of its streams. It repeats each request until it knows the outcome."""

    def __init__(self, seed: int, history: History, gateways: list[Server]) -> None:
        super().__init__("streamer", seed, history)
        self.gateways = gateways
        self.streams: dict[str, list[str]] = {}
        # For each stream: where its last own append begins, and how many messages lie before.
        self.last_appends: dict[str, tuple[str, int]] = {}
        self.sequences: dict[str, int] = {}
        self.ends: dict[str, str] = {}

    def ask(
        self, method: str, name: str, headers: dict[str, str], body: str, among: list[Server]
    ) -> tuple[int, str, str]:
        """The status, the next offset and the body."""
        deadline = time.monotonic() + HANG_SECONDS
        while time.monotonic() < deadline:
            gateway = self.random.choice(among)
            try:
                with closing(http.client.HTTPConnection(gateway.address, timeout=3)) as to:
                    to.request(method, f"/v1/stream/{name}", body, headers)
                    answer = to.getresponse()
                    text = answer.read().decode()
            except NO_ANSWER:
                time.sleep(0.1)
                continue
            if answer.status < 500:
                return answer.status, answer.getheader("Stream-Next-Offset", ""), text
            self.history.note(f"streams' status {answer.status}", text.strip())
            time.sleep(0.1)
        raise Stalled(f"no gateway has answered {method} {name}")

    def change(self, method: str, name: str, headers: dict[str, str], new: list[str]) -> None:
        body = f"[{','.join(new)}]" if new else ""
        status, self.ends[name], text = self.ask(method, name, JSON | headers, body, self.gateways)
        # An earlier attempt may have deleted it.
        if status >= 300 and not (method == "DELETE" and status in (404, 410)):
            self.history.noticed.append(("refused", f"{method} {name}: {status} {text}"))

    def step(self, number: int) -> None:
        sizes = self.random.choices(MESSAGE_BYTES, k=3)
        new = [f'"{number}.{index}{"." * size}"' for index, size in enumerate(sizes)]
        name, known = f"s{number}", self.random.choice([*self.streams] or [""])
        kind = self.random.random()
        if len(self.streams) > STREAMS_MAX:
            oldest = next(iter(self.streams))
            self.change("DELETE", oldest, {}, [])
            del self.streams[oldest]
        elif not known or kind < 0.15:
            self.change("PUT", name, {}, new)
            self.streams[name] = new
        elif kind < 0.25 and known in self.last_appends:
            offset, before = self.last_appends[known]
            fork = {"Stream-Forked-From": f"/v1/stream/{known}", "Stream-Fork-Offset": offset}
            self.change("PUT", name, fork | {"Stream-Fork-Sub-Offset": "2"}, new)
            self.streams[name] = self.streams[known][: before + 2] + new
            self.history.note("streams forked", name)
        elif kind < 0.8:
            self.last_appends[known] = self.ends[known], len(self.streams[known])
            sequence = self.sequences[known] = self.sequences.get(known, -1) + 1
            producer = {"Producer-Id": "p", "Producer-Epoch": "0", "Producer-Seq": str(sequence)}
            self.change("POST", known, producer, new)
            self.streams[known] = self.streams[known] + new
            self.history.note("appends to streams", known)
        else:
            self.check(known, self.gateways)

    def check(self, name: str, among: list[Server]) -> None:
        status, _, text = self.ask("GET", name, {}, "", among)
        if text != f"[{','.join(self.streams[name])}]":
            self.history.noticed.append(("lost", f"the stream {name} has {status} {text[:80]}"))

    def work(self) -> None:
        number = 0
        while self.goes_on(self.random.uniform(0, 0.3)):
            self.step(number := number + 1)
