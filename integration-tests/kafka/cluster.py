"""Real nodes and Kafka gateways on loopback, for the tests in this folder.

LOGLOG_PROGRAMS names the folder with the programs, by default target/debug.
"""

import http.client
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = Path(os.environ.get("LOGLOG_PROGRAMS", ROOT / "target/debug")).resolve()
ENVIRONMENT = {key: value for key, value in os.environ.items() if not key.startswith("LOGLOG")}


def until(what, look, seconds=60):
    """Polls until `look` returns something true, and returns that."""
    deadline = time.monotonic() + seconds
    while not (found := look()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {seconds} s for {what}")
        time.sleep(0.02)
    return found


class Server:
    """A node or a gateway, which can be stopped and started again."""

    def __init__(self, address, data, command):
        self.address, self.data, self.command = address, data, command
        self.log = data.with_suffix(".log")
        self.process = None

    def start(self):
        with self.log.open("ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log, env=ENVIRONMENT)
        return self

    def output(self):
        """What it has printed since its last start."""
        return self.log.read_bytes()[self.log_start :].decode(errors="replace")

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def stop(self, how=signal.SIGKILL):
        """Returns its exit code."""
        self.process.send_signal(how)
        return self.process.wait(60)


class Gateway(Server):
    def ready(self, seconds=60):
        def serves():
            assert self.is_running(), self.output()
            return f"serving {self.address}" in self.output()

        until(f"the gateway at {self.address}", serves, seconds)
        return self

    def http(self, path, method="GET", seconds=30):
        """Status and body, without TLS."""
        connection = http.client.HTTPConnection(self.address, timeout=seconds)
        try:
            connection.request(method, path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        finally:
            connection.close()


class Cluster:
    """Use it in a `with`. Each cluster has a loopback address of its own, so ports are fixed."""

    def __init__(self, nodes=1, gateways=1, settings=(), flags=()):
        self.folder = Path(tempfile.mkdtemp(prefix="loglog-kafka-"))
        self.host = "127." + ".".join(str(random.SystemRandom().randint(1, 254)) for _ in range(3))
        self.nodes = [self._node(number, nodes, settings) for number in range(1, nodes + 1)]
        self.endpoints = ",".join(node.address for node in self.nodes)
        self.gateways = []
        for _ in range(gateways):
            self.add_gateway(*flags)

    def _node(self, number, count, settings):
        data, address = self.folder / f"node-{number}", f"{self.host}:{19100 + number}"
        own = [f"node.id={number}", f"data.dir={data}", f"listen.client={address}"]
        own.append(f"listen.admin={self.host}:{19300 + number}")
        own.append(f"listen.peer={self.host}:{19200 + number}" if count > 1 else "listen.peer=")
        if count > 1:
            member = '{{ id = {0}, client = "{1}:1910{0}", peer = "{1}:1920{0}" }}'
            members = ", ".join(member.format(other, self.host) for other in range(1, count + 1))
            own += ["cluster.id=10910910910910ab", f"cluster.nodes=[{members}]"]
        flags = [f"--set={setting}" for setting in [*own, *settings]]
        return Server(address, data, [PROGRAMS / "loglogd", *flags])

    def add_gateway(self, *flags, endpoints=None):
        """A gateway with the next id. It is not started."""
        number = len(self.gateways) + 1
        data, address = self.folder / f"gateway-{number}", f"{self.host}:{19400 + number}"
        command = [PROGRAMS / "loglog-kafka", f"--endpoints={endpoints or self.endpoints}"]
        command += [f"--listen={address}", f"--id={number}", f"--data={data}", *flags]
        self.gateways.append(Gateway(address, data, command))
        return self.gateways[-1]

    @property
    def bootstrap(self):
        return ",".join(gateway.address for gateway in self.gateways)

    def loglog(self, *arguments, check=True, **more):
        command = [PROGRAMS / "loglog", f"--endpoints={self.endpoints}", *map(str, arguments)]
        options = {"capture_output": True, "text": True, "timeout": 60, "env": ENVIRONMENT, **more}
        done = subprocess.run(command, check=False, **options)
        assert done.returncode == 0 or not check, done.stderr
        return done

    def __enter__(self):
        try:
            for node in self.nodes:
                node.start()
            until("a leader", lambda: self.loglog("names", "list", check=False).returncode == 0)
            for gateway in [gateway.start() for gateway in self.gateways]:
                gateway.ready()
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, failure, *_):
        for server in self.gateways + self.nodes:
            if server.process is not None:
                server.stop()
                if failure:
                    print(f"--- {server.log.name}\n{server.output()[-3000:]}", file=sys.stderr)
        shutil.rmtree(self.folder)
