"""Breaks connections with nftables, in the network namespace of one run.

All servers share one address. So each runs with its port as its group id, which marks the
connections that it opens. Those of clients keep the mark 0.
"""

import itertools
import socket
import subprocess
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from cluster import Server

CLIENTS = 0
CUT = "drop"
# TCP sends them again, so they arrive after their sender has given up.
DELAY_REQUESTS = "ct direction original tcp flags & psh == psh drop"
# One answer in five turns into a reset, so its request is repeated at once. The byte with
# the flags is set raw, since `tcp flags set rst` is accepted but can be without effect.
LOSE_ANSWERS = "ct direction reply tcp flags & psh == psh numgen random mod 5 0 @th,104,8 set 4"

_tables = itertools.count()


def port(server: Server) -> int:
    return int(server.address.split(":")[1])


def peer_port(node: Server) -> int:
    return 19200 + port(node) % 100


def _add_table(hook: str, rules: Iterable[str]) -> str:
    name, body = f"storm{next(_tables)}", "\n".join(rules)
    table = f"table ip {name} {{ chain main {{ type filter hook {hook} priority 0\n{body}\n}}\n}}\n"
    subprocess.run(["nft", "-f", "-"], input=table, text=True, check=True)
    return name


def prepare(servers: list[Server]) -> None:
    """Call it before the servers start."""
    links = subprocess.check_output(["ip", "link", "show", "up"])
    assert not links, "a run needs a new network namespace: use `run`"
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for server in servers:
        server.command[:0] = ["setpriv", f"--regid={port(server)}", "--keep-groups"]
    rule = "ct state new meta skgid {0} ct mark set {0}"
    _add_table("output", (rule.format(port(server)) for server in servers))
    for how in [CUT, DELAY_REQUESTS, LOSE_ANSWERS]:
        assert _has_effect(how), f"this rule breaks no connection here: {how}"


def _has_effect(how: str) -> bool:
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.create_connection(listener.getsockname()) as client,
        listener.accept()[0] as server,
        broken([(CLIENTS, listener.getsockname()[1])], how),
    ):
        try:
            for sender, receiver in [(client, server), (server, client)] * 200:
                receiver.settimeout(0.05)
                sender.send(b"?")
                receiver.recv(1)
        except OSError:
            return True
        return False


@contextmanager
def broken(links: Iterable[tuple[int, int]], how: str) -> Iterator[None]:
    """A link is the mark of who connects, and the port to which it does."""
    rule = "meta l4proto tcp ct mark {} ct original proto-dst {} " + how
    name = _add_table("input", (rule.format(*link) for link in links))
    yield
    subprocess.run(["nft", "delete", "table", "ip", name], check=True)
