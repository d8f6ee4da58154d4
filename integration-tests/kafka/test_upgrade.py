"""Gateways of the last release beside new ones, and the switch to version 4 of the commands."""

import json
import shutil
import signal
import unittest

from case import Case, User
from cluster import PROGRAMS, ROOT, Cluster, until

RELEASE = ROOT / "target/releases/7affb798"
SWITCHED = "commands have version 4 from now on"


def use(server, programs):
    server.command[0] = programs / server.command[0].name


def restart(gateway, programs):
    assert gateway.stop(signal.SIGTERM) == 0
    use(gateway, programs)
    gateway.start().ready()


@unittest.skipUnless(RELEASE.exists(), "needs `releases/build 7affb798`")
class Upgrade(Case):
    def start_with_releases(self, nodes_too):
        cluster = Cluster(gateways=2)
        for server in cluster.gateways + (cluster.nodes if nodes_too else []):
            use(server, RELEASE)
        self.start(cluster)
        self.user.create("orders", retention_ms=-1)
        self.written = []

    def write(self, value):
        self.user.write("orders", [value], enable_idempotence=True)
        self.written.append(value)
        self.user.commit("billing", "orders", len(self.written))

    def assert_serves_all(self, gateway):
        user = User(gateway.address)
        self.assertEqual(list(user.read("orders").values()), self.written)
        self.assertEqual(user.committed("billing", "orders"), len(self.written))

    def assert_no_switch(self):
        """Waits until a retention limit has acted, which the controller does after its look."""
        topic = f"limited-{len(self.written)}"
        self.user.create(topic, retention_bytes=1)
        for value in "ab":
            self.user.write(topic, [value])
        until("the controller's look", lambda: self.user.bounds(topic)[0] == 1)
        self.assertFalse(self.has_switched())

    def has_switched(self):
        return any(SWITCHED in it.log.read_text() for it in self.cluster.gateways)

    def assert_same_state(self):
        def states():
            found = [json.loads(it.http("/state")[1]) for it in self.cluster.gateways]
            return found[0]["offset"] == found[1]["offset"] and found

        first, second = until("states at one offset", states)
        self.assertEqual(first, second)

    def test_gateways_go_forth_and_back_until_the_level_is_raised(self):
        self.start_with_releases(nodes_too=True)
        first, second = self.cluster.gateways
        for step, (gateway, programs) in enumerate(
            [(first, PROGRAMS), (first, RELEASE), (second, PROGRAMS), (first, PROGRAMS)]
        ):
            self.write(f"step {step}")
            restart(gateway, programs)
            self.assert_same_state()
        self.node.stop(signal.SIGTERM)
        use(self.node, PROGRAMS)
        self.start_node()
        self.assert_no_switch()

        self.cluster.loglog("upgrade")
        until("the switch", self.has_switched)
        self.write("after the switch")
        self.assert_same_state()
        second.stop(signal.SIGTERM)
        shutil.rmtree(second.data)
        self.assert_serves_all(second.start().ready())

    def test_the_switch_waits_for_an_old_gateway_which_then_refuses_store_and_log(self):
        self.start_with_releases(nodes_too=False)
        self.write("old")
        for gateway, programs in zip(self.cluster.gateways, [PROGRAMS, RELEASE], strict=True):
            restart(gateway, programs)
        self.assert_no_switch()
        self.write("side by side")
        first, second = self.cluster.gateways
        restart(first, RELEASE)
        restart(second, PROGRAMS)
        self.assert_no_switch()

        first.stop(signal.SIGTERM)
        until("the switch", self.has_switched)
        self.assert_does_not_start(first, "has version 4, which a later release has written")
        second.stop(signal.SIGTERM)
        use(second, RELEASE)
        self.assert_does_not_start(second, "store in --data cannot be used: it has version ")
        for gateway in first, second:
            use(gateway, PROGRAMS)
            self.assert_serves_all(gateway.start().ready())
