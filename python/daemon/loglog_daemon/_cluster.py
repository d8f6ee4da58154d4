"""A cluster of daemons on loopback, and the faults that a test can cause in it."""

import contextlib
import http.client
import json
import os
import socket
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, ClassVar, Self

from . import _settings
from ._processes import DaemonError, Supervisor

HOST = "127.0.0.1"
# The pause between two checks of health. A daemon starts within a few of them.
POLL_SECONDS = 0.005
# How long one check waits. A gateway without a leader answers after two seconds.
ANSWER_SECONDS = 3.0
# The lines of a daemon's log that an error or a test's report shows.
LOG_LINES_SHOWN = 60


class _NotYet(Exception):
    """Why a condition that is waited for does not hold."""


def _reserve_port(resources: contextlib.ExitStack) -> str:
    """Returns a free address, which stays reserved while its daemon starts or is down.

    Linux gives the port of a bound socket to no other socket that asks for a free one, and to no
    outgoing connection. The daemon can still listen there, since both set SO_REUSEADDR and this
    socket does not listen. While the daemon is down, connections are refused.
    """
    reservation = resources.enter_context(socket.socket())
    reservation.bind((HOST, 0))
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    return f"{HOST}:{reservation.getsockname()[1]}"


def _get(url: str, path: str) -> str:
    """The body of a successful answer. Unlike urllib, http.client ignores `http_proxy`."""
    connection = http.client.HTTPConnection(url.removeprefix("http://"), timeout=ANSWER_SECONDS)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        body = response.read().decode(errors="replace")
    except (OSError, http.client.HTTPException) as error:
        raise _NotYet(f"{url}{path}: {error}") from None
    finally:
        connection.close()
    if response.status != 200:
        raise _NotYet(f"{url}{path}: {response.status} {body.strip()}")
    return body


class Daemon:
    """One loglogd of a `Cluster`. Its addresses stay the same across restarts.

    Attributes:
        id: The node's id, from 1, which is also its broker id.
        kafka: `host:port` for `bootstrap.servers`.
        http: The URL of the HTTP gateway, such as `http://127.0.0.1:40001`.
        native: `host:port` for LogLog's own clients and for `loglog --endpoints`.
        admin: The URL of the node's page, metrics and admin API.
        data: The data directory.
        pid: The id of the process that was started last.
    """

    def __init__(self, cluster: Cluster, node: int, reserve: Callable[[], str]) -> None:
        self.id = node
        self.kafka = reserve()
        self.http = f"http://{reserve()}"
        self.native = reserve()
        self.admin = f"http://{reserve()}"
        self.data = cluster.folder / f"node-{node}"
        self.pid = 0
        self._peer = reserve()
        self._cluster = cluster
        self._log_file = self.data.with_suffix(".log")
        self._final_log: str | None = None
        # Whether the test expects the process to answer: it has neither killed nor paused it.
        self._should_answer = False

    def __repr__(self) -> str:
        return f"<Daemon {self.id}: kafka={self.kafka} admin={self.admin}>"

    @property
    def is_running(self) -> bool:
        """Whether the process exists, even if it is paused."""
        return not self._cluster.is_closed and self._call("exit_code") is None

    @property
    def log(self) -> str:
        """All that the daemon has logged, across restarts. It remains after the cluster's end."""
        if self._final_log is not None:
            return self._final_log
        try:
            return self._log_file.read_text(encoding="utf-8", errors="replace")
        except FileNotFoundError:
            return ""

    def kill(self) -> None:
        """Ends the process with SIGKILL, as a crash does, and returns once it is gone."""
        self._should_answer = False
        self._call("kill")

    def pause(self) -> None:
        """Freezes the process with SIGSTOP. Its connections stay open, and get no answers."""
        self._require_running("pause")
        self._should_answer = False
        self._call("pause")

    def resume(self) -> None:
        """Lets a paused process go on, and waits as `Cluster.wait_until_ready` does."""
        self._require_running("resume")
        self._call("resume")
        self._should_answer = True
        self._cluster.wait_until_ready()

    def restart(self) -> None:
        """Starts the daemon again with its data, and waits as `Cluster.wait_until_ready` does.

        If the daemon is running or paused, it is killed first.
        """
        self._start()
        self._cluster.wait_until_ready()

    def _start(self) -> None:
        command, environment = self._cluster._command(self), self._cluster._environment
        self._should_answer = False
        self.pid = self._call("start", command, environment, str(self._log_file))
        self._should_answer = True

    def _call(self, method: str, *arguments: object) -> Any:
        if self._cluster.is_closed:
            raise DaemonError(f"cannot {method} daemon {self.id}: its cluster is closed")
        return self._cluster._supervisor.call(method, self.id, *arguments)

    def _require_running(self, action: str) -> None:
        if not self.is_running:
            raise DaemonError(f"cannot {action} daemon {self.id}, which is not running")

    def _log_tail(self) -> str:
        lines = self.log.splitlines()
        left_out = len(lines) - LOG_LINES_SHOWN
        notice = [f"({left_out} earlier lines are left out)"] if left_out > 0 else []
        return "\n".join(notice + lines[-LOG_LINES_SHOWN:])


class Cluster:
    """Starts `size` daemons with an empty log, and returns once all of them serve.

    `close`, or the end of a `with` block, kills the daemons and removes their files. If this
    process dies first, the same happens within moments.

    Args:
        size: The number of daemons. Three survive the loss of one.
        settings: Keys of loglogd for all daemons, such as `{"kafka.partitions": 3}`. A relative
            path in a string begins at `folder`, and one in a `Path` at the working directory.
        environment: Variables for the daemons, such as the credentials of an archive. The daemons
            inherit none that could configure them.
        program: The path of loglogd. The default is the wheel's.
        timeout: The seconds that a start, and each later wait, may take.

    Attributes:
        daemons: The daemons, in the order of their ids.
        folder: The temporary directory with all their files.

    Raises:
        DaemonError: A daemon ended or was not ready in time. The message has its log.
        ValueError: `settings` has a key that the cluster chooses itself, such as an address.
    """

    # The pytest plugin sets these two: for its option --loglogd, and to show the daemons' logs.
    _default_program: ClassVar[Path | None] = None
    _observer: ClassVar[Callable[[Cluster], None] | None] = None

    def __init__(
        self,
        size: int = 1,
        *,
        settings: Mapping[str, object] | None = None,
        environment: Mapping[str, str] | None = None,
        program: str | os.PathLike[str] | None = None,
        timeout: float = 60.0,
    ) -> None:
        if size < 1:
            raise ValueError(f"a cluster needs at least one daemon, and not {size}")
        program = program or self._default_program or _settings.installed_program()
        self._program = Path(program).absolute()
        self._settings = dict(settings or {})
        self._environment = _settings.environment(environment or {})
        self._timeout = timeout
        # With an id of its own, a cluster refuses the peers of an earlier one that had its ports.
        self._id = os.urandom(8).hex()
        self._is_closed = False
        with contextlib.ExitStack() as resources:
            ports = resources.enter_context(contextlib.ExitStack())
            self._supervisor = Supervisor()
            resources.callback(self._supervisor.close)
            self.folder = self._supervisor.folder
            self.daemons = tuple(
                Daemon(self, node, lambda: _reserve_port(ports)) for node in range(1, size + 1)
            )
            for daemon in self.daemons:
                daemon._start()
            self.wait_until_ready()
            self._resources = resources.pop_all()
        if Cluster._observer:
            Cluster._observer(self)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<Cluster: kafka={self.kafka}>"

    @property
    def kafka(self) -> str:
        """The value for `bootstrap.servers`: the addresses of all daemons, with commas."""
        return ",".join(daemon.kafka for daemon in self.daemons)

    @property
    def native(self) -> str:
        """The endpoints for LogLog's own clients: the addresses of all daemons, with commas."""
        return ",".join(daemon.native for daemon in self.daemons)

    @property
    def http(self) -> list[str]:
        """The URL of each daemon's HTTP gateway. Any of them serves all streams."""
        return [daemon.http for daemon in self.daemons]

    @property
    def is_closed(self) -> bool:
        return self._is_closed

    def leader(self) -> Daemon:
        """Waits until a majority names the same running daemon as its leader, and returns that."""
        if not self._has_majority():
            raise DaemonError("no leader can be elected: restart or resume a majority first")

        def agreed() -> Daemon:
            daemons = self._answering()
            named = [json.loads(_get(it.admin, "/api/cluster"))["leader"] for it in daemons]
            for daemon, leader in zip(daemons, named):
                if leader == daemon.id and 2 * named.count(leader) > len(self.daemons):
                    return daemon
            raise _NotYet(f"the running daemons name {named}")

        return self._wait("a leader", agreed)

    def wait_until_ready(self) -> None:
        """Waits until each daemon that is neither killed nor paused serves at all its addresses.

        Without a majority no daemon can serve, so then it only waits until they have started.
        """

        def check() -> None:
            for daemon in self._answering():
                if self._has_majority():
                    for url in daemon.admin, f"http://{daemon.kafka}", daemon.http:
                        _get(url, "/health/ready")
                else:
                    _get(daemon.admin, "/health/live")

        # A gateway catches up with the log before it answers. So after a second round, each one
        # also knows the gateways that became ready after it.
        for _ in range(min(2, len(self.daemons))):
            self._wait("the daemons to be ready", check)

    def close(self) -> None:
        """Kills the daemons, and returns once they and their files are gone."""
        if self._is_closed:
            return
        self._is_closed = True
        with self._resources:
            for daemon in self.daemons:
                daemon._final_log = daemon.log

    def _answering(self) -> list[Daemon]:
        return [daemon for daemon in self.daemons if daemon._should_answer]

    def _has_majority(self) -> bool:
        return 2 * len(self._answering()) > len(self.daemons)

    def _command(self, daemon: Daemon) -> list[str]:
        members = [{"id": it.id, "client": it.native, "peer": it._peer} for it in self.daemons]
        own = {
            "cluster.id": self._id,
            "cluster.nodes": members,
            "node.id": daemon.id,
            "data.dir": daemon.data,
            "listen.client": daemon.native,
            "listen.peer": daemon._peer,
            "listen.admin": daemon.admin.removeprefix("http://"),
            "kafka.listen": daemon.kafka,
            "streams.listen": daemon.http.removeprefix("http://"),
        }
        return [str(self._program), *_settings.flags(own, self._settings)]

    def _wait[T](self, what: str, check: Callable[[], T]) -> T:
        """Repeats `check` while it raises `_NotYet`. A daemon that has ended fails it at once."""
        deadline = time.monotonic() + self._timeout
        while True:
            for daemon in self._answering():
                if (code := daemon._call("exit_code")) is not None:
                    # Reported once, so that the test can go on with the other daemons.
                    daemon._should_answer = False
                    how = f"exit code {code}" if code >= 0 else f"signal {-code}"
                    raise _failure(f"daemon {daemon.id} ended with {how}", [daemon])
            try:
                return check()
            except _NotYet as why:
                if time.monotonic() > deadline:
                    problem = f"waited {self._timeout:g} s for {what}: {why}"
                    raise _failure(problem, self._answering()) from None
            time.sleep(POLL_SECONDS)


def _failure(problem: str, daemons: list[Daemon]) -> DaemonError:
    logs = [f"--- log of daemon {daemon.id}\n{daemon._log_tail()}" for daemon in daemons]
    return DaemonError("\n".join([problem, *logs]))
