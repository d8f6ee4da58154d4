"""The faults that overlap in a storm. The seed decides which begins when, and how long it lasts."""

import http.client
import os
import shutil
import signal
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, closing, contextmanager, suppress

from cluster import Daemons, Kafka, Server, System, owners
from history import History
from network import CLIENTS, CUT, DELAY_REQUESTS, LOSE_ANSWERS, broken, peer_port, port
from workload import Worker

SECONDS = 16
# Longer than gateways wait for each other, and than the clients' requests and sessions last.
LONG_SECONDS = (6.5, 10.0)
SHORT_SECONDS = (0.1, 1.5)
# What the nodes leave free on their disk.
FREE_MIN = 1 << 20

Fault = AbstractContextManager[None]
Kinds = dict[str, Callable[[Server], Fault]]


@contextmanager
def paused(server: Server) -> Iterator[None]:
    server.process.send_signal(signal.SIGSTOP)
    yield
    server.process.send_signal(signal.SIGCONT)


def leads(node: Server) -> bool:
    admin = http.client.HTTPConnection(node.address.split(":")[0], port(node) + 200, timeout=1)
    with closing(admin), suppress(OSError, http.client.HTTPException):
        admin.request("GET", "/metrics")
        return b"\nloglog_is_leader 1" in admin.getresponse().read()
    return False


class Faults(Worker):
    """Ends once all is healed. `witness` is the gateway that must apply the whole log."""

    def __init__(self, seed: int, history: History, cluster: System, witness: Server) -> None:
        super().__init__("faults", seed, history)
        self.cluster, self.witness = cluster, witness
        self.nodes, self.gateways = cluster.nodes, list(cluster.gateways)
        # HTTP gateways, and the archiver.
        self.others: list[Server] = []
        self.archiver: Server | None = None
        # Whether the witness, too, loses its store.
        self.deletes_all = False

    @contextmanager
    def stopped(self, servers: list[Server], how: int = signal.SIGKILL) -> Iterator[None]:
        for server in servers:
            was_running = server.is_running()
            # A JVM exits with 128 plus the signal.
            if (code := server.stop(how)) not in (0, -how, 128 + how) or not was_running:
                self.history.noticed.append(("crashed", f"{server.data.name} exited with {code}"))
        yield
        for server in servers:
            server.start()

    @contextmanager
    def without_store(self, *gateways: Server) -> Iterator[None]:
        with self.stopped(owners(gateways)):
            for gateway in gateways:
                if gateway.data.exists():
                    shutil.rmtree(gateway.data)
            yield

    @contextmanager
    def full_disks(self, _: Server) -> Iterator[None]:
        """Another program leaves the nodes a little more or less than their reserve."""
        filler, space = self.nodes[0].data.with_name("filler"), os.statvfs(self.nodes[0].data)
        left = FREE_MIN + self.random.randrange(-100_000, 600_000)
        with filler.open("wb") as file, suppress(OSError):
            os.posix_fallocate(file.fileno(), 0, space.f_bavail * space.f_frsize - left)
        yield
        filler.unlink()

    def delete_all_stores(self) -> None:
        everyone = [*self.gateways, *self.others]
        with self.without_store(*everyone), self.history.fault("all stores deleted", ""):
            pass
        self.settle()

    def settle(self) -> None:
        self.cluster.wait_until_whole()
        if isinstance(self.cluster, Kafka):
            # A broker takes longer to start than a scaled client waits.
            for outage in self.history.outages:
                outage.ended_at = time.monotonic()

    def front_faults(self) -> Kinds:
        def front(how: str) -> Callable[[Server], Fault]:
            return lambda it: broken([(CLIENTS, port(it))], how)

        return {
            "gateway terminated": lambda it: self.stopped([it], signal.SIGTERM),
            "requests to a gateway delayed": front(DELAY_REQUESTS),
            "answers of a gateway lost": front(LOSE_ANSWERS),
        }

    def gateway_faults(self, gateway: Server) -> Kinds:
        front = [(CLIENTS, port(gateway))]
        back = [(port(gateway.owner), port(node)) for node in self.nodes]
        kinds: Kinds = {
            **self.front_faults(),
            "gateway paused": paused,
            "gateway cut off from the log": lambda _: broken(back, CUT),
            "gateway cut off from all": lambda _: broken(front + back, CUT),
            "answers of the log lost": lambda _: broken(back, LOSE_ANSWERS),
        }
        # A process can have only one fault at a time, so these are among those of its node.
        if gateway.owner is not gateway:
            del kinds["gateway terminated"], kinds["gateway paused"]
            return kinds
        # After a kill the store is a little behind, and the log may be trimmed beyond it.
        if gateway is not self.witness and self.random.random() < 0.5:
            return {
                "gateway killed": lambda it: self.stopped([it]),
                "gateway killed, store deleted": self.without_store,
            }
        return kinds

    def other_faults(self, server: Server) -> Kinds:
        name = "archiver" if server is self.archiver else "HTTP gateway"
        back = [(port(server), port(node)) for node in self.nodes]
        kinds: Kinds = {
            f"{name} killed": lambda it: self.stopped([it]),
            f"{name} paused": paused,
            f"{name} cut off from the log": lambda _: broken(back, CUT),
        }
        if server is not self.archiver:
            kinds[f"{name} killed, store deleted"] = self.without_store
        return kinds

    def node_faults(self) -> Kinds:
        def peers(node: Server) -> list[tuple[int, int]]:
            pairs = [(a, b) for a in self.nodes for b in self.nodes if node in (a, b)]
            return [(port(a), peer_port(b)) for a, b in pairs]

        def callers(node: Server) -> list[tuple[int, int]]:
            return [(mark, port(node)) for mark in [CLIENTS, *map(port, owners(self.gateways))]]

        def without_stores(node: Server) -> Fault:
            parts = [it for it in self.gateways + self.others if it.owner is node]
            return self.without_store(*parts)

        of_daemons: Kinds = {
            "node terminated": lambda it: self.stopped([it], signal.SIGTERM),
            "node killed, stores deleted": without_stores,
        }
        return (of_daemons if isinstance(self.cluster, Daemons) else {}) | {
            "node killed": lambda it: self.stopped([it]),
            "node paused": paused,
            "node cut off from its peers": lambda it: broken(peers(it), CUT),
            "node cut off from all": lambda it: broken(peers(it) + callers(it), CUT),
            "all nodes killed": lambda _: self.stopped(self.nodes),
        }

    def plan(self, rest_max: float) -> Iterator[tuple[float, float]]:
        """The rest before each fault of one victim, and the fault's length."""
        left, rest = float(SECONDS), 2 + self.random.uniform(0, rest_max)
        while rest < left:
            is_long = self.random.random() < 0.3 and left - rest > LONG_SECONDS[0]
            limits = LONG_SECONDS if is_long else SHORT_SECONDS
            length = min(self.random.uniform(*limits), left - rest)
            yield rest, length
            left, rest = left - rest - length, self.random.uniform(0.2, rest_max)

    def inflict(self, steps: list[tuple]) -> None:
        for rest, length, (name, fault), victim, wants_leader in steps:
            time.sleep(rest)
            if wants_leader and (leader := next(filter(leads, self.nodes), None)):
                victim = leader
                self.history.note("faults that hit the leader")
            detail = f"{victim.data.name} for {length:.1f} s"
            with fault(victim), self.history.fault(name, detail):
                time.sleep(length)
            if length >= LONG_SECONDS[0]:
                self.history.note("faults longer than 6 s")

    def series(self) -> list[list[tuple]]:
        """Each gateway has its own series of faults, and the nodes share one. They overlap."""
        choice, toss = self.random.choice, lambda: self.random.random() < 0.5
        if isinstance(self.cluster, Kafka):
            # A broker is both, and can have only one fault at a time.
            kinds = [*self.node_faults().items(), *self.front_faults().items()]
            return [[(*at, choice(kinds), choice(self.nodes), False) for at in self.plan(3)]]
        series = [
            [(*at, choice([*self.gateway_faults(it).items()]), it, False) for at in self.plan(11)]
            for it in self.gateways
        ]
        kinds = [*self.node_faults().items(), ("disks full", self.full_disks)]
        plan = self.plan(4 if isinstance(self.cluster, Daemons) else 10)
        series.append([(*at, choice(kinds), choice(self.nodes), toss()) for at in plan])
        separate = [it for it in self.others if it.owner is it]
        for server in [*separate, *filter(None, [self.archiver])]:
            kinds = [*self.other_faults(server).items()]
            series.append([(*at, choice(kinds), server, False) for at in self.plan(14)])
        return series

    def work(self) -> None:
        series = self.series()
        with ThreadPoolExecutor(len(series)) as pool:
            running = pool.map(self.inflict, series)
            time.sleep(SECONDS)
            list(running)
