"""Daemons of 0.3.0 and new ones take turns at leading a cluster with a tier, under load."""

import json
import signal
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from bucket import URL, Bucket
from case import Case, User, run, send
from cluster import ENVIRONMENT, PROGRAMS, Daemons, until
from test_rollout import RELEASE, install
from test_space import await_well, node_metric

SETTINGS = [
    "archive.serve=true",
    "archive.every=300 ms",
    "archive.keep=2 s",
    "segment.bytes_max=256 KiB",
    "debug.cleaner_unit=1048576",
]
TIERED = {"retention_ms": -1, "remote_storage_enable": "true", "local_retention_bytes": 0}
BALLAST = ["b" * 50_000] * 6


def value(number):
    return f"{number:08}".ljust(10_000, "v")


@unittest.skipUnless(RELEASE.exists(), "needs `releases/build 7affb798`")
class MixedTier(Case):
    def test_trims_and_expiry_go_on_under_either_leader_and_after_going_back(self):
        self.bucket = self.enterContext(Bucket())
        self.start(self.daemons(3, URL, RELEASE))
        self.user.create("clicks", **TIERED)
        self.user.create("busy", retention_bytes=1)
        self.count, self.is_over = 0, threading.Event()
        pool = self.enterContext(ThreadPoolExecutor(1))
        self.addCleanup(self.is_over.set)
        self.load = pool.submit(self.produce)

        self.turn_over(leader=1)
        self.assert_restores(f"{URL}-2", deletes_old=False)
        self.restart(PROGRAMS, 1)
        for leader in 1, 2, 1:
            self.turn_over(leader)
        self.restart(PROGRAMS, 2)
        self.turn_over(leader=3)
        self.restart(PROGRAMS, 3)
        self.turn_over(leader=2)
        await_well(self.cluster)

        self.restart(RELEASE, 1, 2, 3)
        self.turn_over(leader=3)
        await_well(self.cluster)

        self.restart(PROGRAMS, 1, 2, 3)
        self.cluster.loglog("upgrade")
        self.turn_over(leader=1)
        await_well(self.cluster)
        self.is_over.set()
        self.load.result()
        self.assert_restores(f"{URL}-3", deletes_old=True)

    def daemons(self, count, url, programs):
        cluster = Daemons(count, [f"archive.url={url}", *SETTINGS])
        for node in cluster.nodes:
            node.command[:0] = self.bucket.variables()
            install(node, programs)
        return cluster

    def with_bucket(self, *arguments, check=True):
        variables = dict(it.split("=") for it in self.bucket.variables()[1:])
        return self.cluster.loglog(*arguments, check=check, env=ENVIRONMENT | variables)

    def produce(self):
        producer = self.user.producer(enable_idempotence=True)
        while not self.is_over.wait(0.5):
            send(producer, "clicks", [value(self.count)])
            self.count += 1
            send(producer, "busy", BALLAST)

    def restart(self, programs, *numbers):
        for number in numbers:
            install(self.cluster.nodes[number - 1], programs)
            self.cluster.restart(number - 1)

    def end(self):
        return int(self.cluster.loglog("end").stdout)

    def expired(self):
        """The offset from which a restore may end, and the segments that are whole."""
        names = [it for it in list(self.bucket.objects) if it.startswith("log/")]
        stated = [it for it in names if it.endswith((".thin", ".gone"))]
        point = max((int(it.split("-")[1], 16) for it in stated), default=0)
        return point, {it for it in names if it.endswith(".seg")}

    def turn_over(self, leader):
        """Goes on until records have left the nodes, and the archive has shrunk, under `leader`."""

        def wait(what, is_done):
            until(what, lambda: self.load.done() or is_done(), 120, pause=0.3)
            if self.load.done():
                self.load.result()

        def archived_bytes():
            described = self.cluster.loglog("topics", "describe", "clicks", "--json")
            return json.loads(described.stdout)["archived_bytes"]

        self.cluster.loglog("leader", "move", leader)
        end, before = self.end(), archived_bytes()
        for node in 1, 2, 3:
            wait("trims", lambda node=node: node_metric(self.cluster, "start_offset", node) > end)
        wait("the tier", lambda: archived_bytes() > before)
        whole = self.expired()[1]
        wait("expiry", lambda: (now := self.expired())[0] > end and whole - now[1])
        self.assert_serves(self.user, self.count)

    def assert_serves(self, user, count):
        found = user.read("clicks")
        self.assertGreaterEqual(len(found), count)
        self.assertTrue(found == {it: value(it) for it in range(len(found))}, "records differ")

    def assert_restores(self, url, deletes_old):
        def archive_end():
            command = [*self.bucket.variables(), PROGRAMS / "loglog", "end", f"--endpoints={URL}"]
            return int(run(*command).stdout)

        def verdict():
            done = self.with_bucket("archive", "check", url, "--json", check=False)
            return done.returncode == 0 and json.loads(done.stdout)

        count, end = self.count, self.end()
        # Heartbeats alone are not uploaded at once.
        self.user.write("busy", ["more"])
        until("the archive", lambda: archive_end() >= end, pause=0.5)
        if deletes_old:
            for node in self.cluster.nodes:
                node.stop(signal.SIGTERM)
        restored = self.daemons(1, url, PROGRAMS)
        done = json.loads(self.with_bucket("restore", URL, restored.nodes[0].data, "--json").stdout)
        self.assertEqual(done["missing"], [])
        self.assertGreater(done["start"], 0)
        with restored:
            origin = until("the takeover", verdict, 120, pause=1)["origin"]
            self.assertEqual(origin, {"url": URL, "needed": False, "may_go": deletes_old})
            if deletes_old:
                for name in [it for it in list(self.bucket.objects) if it.startswith("log/")]:
                    del self.bucket.objects[name]
                restored.restart(0)
            self.assert_serves(User(restored.bootstrap), count)
            await_well(restored)
