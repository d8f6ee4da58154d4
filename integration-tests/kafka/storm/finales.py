"""The long faults, one of which ends a storm. No other fault is active meanwhile."""

import signal
import time
from contextlib import ExitStack, closing, nullcontext

from cluster import Cluster, Server, owners
from faults import Faults, paused
from network import CLIENTS, DELAY_REQUESTS, broken, port
from probe import Probe
from timeouts import DELIVERY_SECONDS, wait_for
from workload import Committer, Writer

# TCP repeats a lost packet for the sixth time after 12.6 s.
RETRANSMITTED_SECONDS = 13.5


def outage(faults: Faults) -> None:
    """The log has no majority for longer than any client waits."""
    kinds = faults.node_faults()
    how = faults.random.choice(["killed", "paused", "cut off from all"])
    victims = faults.random.sample(faults.nodes, faults.random.choice([2, 2, 3]))
    length = DELIVERY_SECONDS + faults.random.uniform(2, 10)
    detail = f"{len(victims)} nodes for {length:.1f} s"
    # The last of Kafka's brokers goes on storing batches, since nobody can shrink its quorum.
    is_total = isinstance(faults.cluster, Cluster)
    with ExitStack() as stack:
        for victim in victims:
            stack.enter_context(kinds[f"node {how}"](victim))
        with faults.history.fault(f"majority {how}", detail, is_total):
            time.sleep(length)
    faults.settle()


def rolling_restart(faults: Faults) -> None:
    """The history does not get it as a fault, so it excuses no record that fails."""
    servers = owners(faults.nodes + faults.gateways)
    for server in faults.random.sample(servers, len(servers)):
        with faults.stopped([server], signal.SIGTERM):
            faults.history.note("fault: restart in turn", server.data.name)
        faults.cluster.wait_until_whole()
        time.sleep(faults.random.uniform(0, 1))


def freeze(faults: Faults, committer: Committer, writers: list[Writer]) -> None:
    """The committer's coordinator stands still until all clients work through the others."""

    def coordinator() -> Server:
        with closing(Probe(faults.witness.address, 5)) as probe:
            return faults.gateways[probe.coordinator(committer.name) - 1]

    committer.start()
    wait_for("a first commit", lambda: committer.committed_at)
    victim = wait_for("the committer's coordinator", coordinator)
    # A frozen machine takes no packets. They arrive when its gateway is back among the living.
    is_machine = faults.random.random() < 0.5
    delayed = broken([(CLIENTS, port(victim))], DELAY_REQUESTS) if is_machine else nullcontext()
    name = "gateway's machine frozen" if is_machine else "gateway frozen"
    with faults.history.fault(f"{name} until clients had moved on", victim.data.name):
        with delayed:
            with paused(victim):
                began = time.monotonic()
                wait_for("a commit elsewhere", lambda: committer.committed_at > began)
                for it in writers:
                    wait_for(f"{it.name} to move on", lambda it=it: it.has_written_since(began))
                # A later commit would hide that the offset has fallen.
                committer.finish()
            faults.history.note("gateways thawed")
            time.sleep(1.5)
        if is_machine:
            time.sleep(max(began + RETRANSMITTED_SECONDS - time.monotonic(), 0))
