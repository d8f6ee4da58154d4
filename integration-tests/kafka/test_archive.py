"""Trouble with the archive's store shows in status, and harms only reads that need the archive."""

import shutil
import signal

from bucket import URL, Bucket
from case import SECONDS, Case, batches, send
from cluster import Daemons, until
from test_space import ask, await_status, await_well, node_metric, status

MONTH_MS = 30 * 86_400_000
VALUE = "v" * 20_000
SERVED = ["segment.bytes_max=128 KiB", "keep.bytes_max=1 MiB", "archive.serve=true"]


class Served(Case):
    """The first records of the topic `clicks` lie in the archive alone."""

    def setUp(self):
        self.bucket = self.enterContext(Bucket())
        own = [f"archive.url={URL}", "archive.every=200 ms", "debug.cleaner_unit=1048576"]
        cluster = Daemons(settings=SERVED + own)
        cluster.nodes[0].command[:0] = self.bucket.variables()
        self.start(cluster)
        self.user.create("clicks", retention_ms=MONTH_MS)
        for _ in range(15):
            self.user.write("clicks", [VALUE] * 10, batch_num_messages=1)
        until("a trim", lambda: node_metric(cluster, "start_offset") > 1_500_000)
        self.user.create("ledger", retention_ms=-1)
        self.user.write("ledger", [VALUE] * 10, batch_num_messages=1)
        self.ledger = dict.fromkeys(range(10), VALUE)

    def take(self, names):
        return {name: self.bucket.objects.pop(name) for name in names}

    def test_a_loss_is_an_error_and_hides_nothing_that_the_nodes_have(self):
        end = int(self.cluster.loglog("end").stdout)

        def has_later_segment():
            self.user.write("clicks", [VALUE] * 5, batch_num_messages=1)
            return int(self.bucket.segments()[-1][4:20], 16) > end

        until("the archiver", has_later_segment, pause=0.3)
        count = self.user.bounds("clicks")[1]
        taken = self.take(self.bucket.segments())
        with self.assertRaises(AssertionError):
            batches(self.gateway, "clicks")
        await_status(self.cluster, "error", "the archive has lost data of topic 'clicks'")
        self.assertEqual(self.user.bounds("clicks")[0], 0, "nothing is skipped")
        self.assertEqual(self.user.read("ledger"), self.ledger)
        self.bucket.objects.update(taken)
        await_well(self.cluster)
        self.assertEqual(len(self.user.read("clicks")), count)

    def test_a_hole_is_found_though_nobody_reads(self):
        taken = self.take(self.bucket.segments()[3:4])
        self.node.stop(signal.SIGTERM)
        self.start_node()
        await_status(self.cluster, "the archive lacks the offsets", "lost data of topic 'clicks'")
        self.assertEqual(self.user.bounds("clicks"), (0, 150), "nothing is skipped")
        self.bucket.objects.update(taken)
        await_well(self.cluster)

    def test_gateways_start_without_the_archive_also_with_old_or_no_stores(self):
        web, old = self.cluster.http_gateways[0], self.cluster.folder / "old"
        ask(web, "PUT", "cart", "tea")
        self.node.stop(signal.SIGTERM)
        shutil.copytree(self.gateway.data, old)
        self.start_node()
        self.gateway.ready()
        end = int(self.cluster.loglog("end").stdout)

        def is_trimmed():
            self.user.write("clicks", [VALUE] * 10)
            return node_metric(self.cluster, "start_offset") > end

        until("a trim beyond the old store", is_trimmed, pause=0.3)
        self.node.stop(signal.SIGTERM)
        shutil.rmtree(web.data)
        shutil.rmtree(self.gateway.data)
        old.rename(self.gateway.data)
        self.bucket.is_down = True
        self.start_node()
        self.gateway.ready(30)
        self.assertEqual(self.user.read("ledger"), self.ledger)
        self.user.write("orders", ["new"])
        self.assertEqual(ask(web.ready(), "POST", "cart", "milk").status, 204)
        told = await_status(self.cluster, "only in the archive cannot be read", "503")
        self.assertNotIn("--accept-loss", told)
        self.assertNotRegex(told, r"Back soon|\d[µm]s")
        self.assertEqual(self.user.bounds("clicks")[0], 0, "nothing is skipped")
        self.bucket.is_down = False
        await_well(self.cluster, 2 * SECONDS)
        self.assertEqual(self.user.read("clicks")[0], VALUE)

    def test_small_batches_are_taken_while_the_store_is_down(self):
        producer = self.user.producer(linger_ms=0, message_timeout_ms=25_000)
        self.bucket.is_down = True

        def has_noticed():
            # These lie in memory until the cleaner has gathered them.
            for _ in range(30):
                send(producer, "clicks", ["s" * 3000])
            return "only in the archive cannot be read" in status(self.cluster)

        until("status to name the outage", has_noticed, pause=0.3)


class Standby(Case):
    def test_followers_try_their_credentials_before_they_lead(self):
        bucket = self.enterContext(Bucket())
        cluster = Daemons(nodes=3, settings=[f"archive.url={URL}"])
        commands = [node.command for node in cluster.nodes]

        def restart(index, key):
            cluster.nodes[index].stop(signal.SIGTERM)
            cluster.nodes[index].command = bucket.variables(key) + commands[index]
            cluster.nodes[index].start()
            cluster.wait_until_whole()

        for node in cluster.nodes:
            node.command = bucket.variables() + node.command
        self.start(cluster)
        await_well(cluster)
        cluster.loglog("leader", "move", 1)
        restart(1, "wrong")
        await_status(cluster, "node 2 could not fill the archive", "cannot list")
        restart(1, "reader")
        await_status(cluster, "node 2 could not fill the archive", "cannot write")
        self.assertEqual(node_metric(cluster, "is_leader"), 1)
        restart(1, "writer")
        await_well(cluster)
