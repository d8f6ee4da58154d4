"""A cluster is recovered from a backup while its original goes on running."""

import json
import signal

from case import Case, User
from cluster import Daemons


class QuickRecovery(Case):
    def test_a_recovered_cluster_dismisses_the_gateways_of_its_original_before_it_joins(
        self,
    ) -> None:
        self.start(Daemons(3))
        self.user.create("orders", 6)
        recovered, backup = Daemons(), self.cluster.folder / "backup"
        self.cluster.loglog("backup", self.node.data, backup)
        done = self.cluster.loglog("recover", backup, recovered.nodes[0].data, "--json")
        self.enterContext(recovered)
        end = json.loads(done.stdout)["end"]
        commands = recovered.loglog("read", f"--from={end}", "--service-entries", text=False).stdout
        self.assertEqual(commands.partition(b"Alive")[0].count(b"Gone"), 3)

        recovered.nodes[0].stop(signal.SIGTERM)
        recovered.nodes[0].start()
        recovered.gateways[0].ready()
        brokers = User(recovered.bootstrap).metadata().brokers.values()
        self.assertEqual([it.host for it in brokers], [recovered.host])
