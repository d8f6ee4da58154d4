"""A client that is limited to some names, at a daemon with one access file for all its ports."""

import contextlib
import http.client

from case import SECONDS, needs_java, run, send, value_of
from cluster import PROGRAMS, java, until
from confluent_kafka import TopicPartition
from test_access import PERMISSIONS, Secure, SecureCluster

BILLING = """
read = ["topic:orders", "topic:billing-*", "group:billing"]
append = ["topic:billing-*", "transaction:billing-*"]
"""


class OneDaemon(SecureCluster):
    def __init__(self):
        super().__init__()
        self.certify("node", 1, self.host)
        self.kafka, self.streams, self.admin = (f"{self.host}:{it}" for it in (19401, 19501, 19301))
        self.add_caller("billing", [])
        self.callers["billing"] = self.callers["billing"].replace("may = []", BILLING)
        self.add_caller("admin", PERMISSIONS)
        self.nodes[0].command[-1] = f"--set=access.file={self.save_callers()}"
        self.nodes[0].command += [f"--set=kafka.listen={self.kafka}"]
        self.nodes[0].command += [f"--set=streams.listen={self.streams}"]
        self.gateways.clear()

    @property
    def bootstrap(self):
        return self.kafka


class Limited(Secure):
    def setUp(self):
        self.start(OneDaemon())
        until("the gateway", lambda: self.get(self.cluster.admin, "/api/kafka/topics")[0] == 200)
        self.user, self.billing = self.caller("admin"), self.caller("billing")
        self.user.write("orders", ["apple"])
        self.user.write("secret", ["salaries"])
        self.user.commit("secret-group", "secret", 1)

    def get(self, address, path, caller="billing"):
        options = {"timeout": SECONDS, "context": self.context()}
        with contextlib.closing(http.client.HTTPSConnection(address, **options)) as to:
            token = self.cluster.tokens[caller]
            to.request("GET", path, headers={"Authorization": f"Bearer {token}"})
            response = to.getresponse()
            return response.status, response.read().decode()

    def bill(self):
        """Turns the first order into a bill, and leaves the transaction open."""
        producer = self.billing.producer(transactional_id="billing-1")
        producer.init_transactions(SECONDS)
        producer.begin_transaction()
        with self.billing.consumer("billing") as consumer:
            consumer.subscribe(["orders"])
            send(producer, "billing-bills", [value_of(consumer.poll(SECONDS))])
            offsets, group = [TopicPartition("orders", 0, 1)], consumer.consumer_group_metadata()
            producer.send_offsets_to_transaction(offsets, group, SECONDS)
        return producer


class QuickLimited(Limited):
    def test_it_works_with_its_names_and_finds_no_others_at_any_port(self):
        cluster, billing = self.cluster, self.billing
        self.bill().commit_transaction(SECONDS)
        self.assertEqual(billing.committed("billing", "orders"), 1)
        self.assertEqual(self.user.read("billing-bills"), {0: "apple"})
        self.assertEqual(set(billing.metadata().topics), {"orders", "billing-bills"})
        self.assertEqual(billing.groups(), ["billing"])
        with self.refused("TOPIC_AUTHORIZATION_FAILED"):
            billing.write("orders", ["forged"])
        with self.refused("GROUP_AUTHORIZATION_FAILED"):
            billing.commit("secret-group", "orders", 0)

        for path in "/metrics", "/api/kafka/topics", "/api/kafka/groups":
            self.assertIn("secret", self.get(cluster.admin, path, "admin")[1])
            status, shown = self.get(cluster.admin, path)
            self.assertEqual((status, "orders" in shown, "secret" in shown), (200, True, False))
        self.assertIn("apple", self.get(cluster.admin, "/api/kafka/records?topic=orders")[1])
        for path in "/api/kafka/records?topic=secret", "/api/entries", "/api/entries/page":
            self.assertEqual(self.get(cluster.admin, path)[0], 403, path)
        self.assertEqual(self.get(cluster.streams, "/v1/stream/any")[0], 403)

        (authority := cluster.folder / "authority").mkdir()
        (authority / "ca.crt").write_text(cluster.authority.read_text())
        token = cluster.save("token", cluster.tokens["billing"])
        own = [PROGRAMS / "loglog", f"--endpoints={cluster.endpoints}", f"--tls={authority}"]
        own = ["env", f"LOGLOG_TOKEN_FILE={token}", *own]
        refused = run(*own, "read", "--service-entries", check=False)
        self.assertEqual(refused.stdout, "")
        self.assertIn("permission read", refused.stderr)
        listed = run(*own, "topics", "list").stdout
        self.assertEqual(("orders" in listed, "secret" in listed), (True, False))


@needs_java
class KafkasTools(Limited):
    def tool(self, name, *arguments, caller="billing"):
        """What the tool prints, logged in with SCRAM over TLS 1.2."""
        module = "org.apache.kafka.common.security.scram.ScramLoginModule"
        settings = [
            "security.protocol=SASL_SSL",
            "ssl.enabled.protocols=TLSv1.2",
            "ssl.truststore.type=PEM",
            f"ssl.truststore.location={self.cluster.authority}",
            "sasl.mechanism=SCRAM-SHA-512",
            f'sasl.jaas.config={module} required username="{caller}" password="of {caller}";',
        ]
        file = self.cluster.save("client.properties", "\n".join(settings))
        flags = ["--bootstrap-server", self.cluster.kafka, "--command-config", file]
        command = java(f"org.apache.kafka.tools.{name}", *flags, *arguments, log="warn")
        done = run(*command, check=False)
        return done.stdout + done.stderr

    def test_they_show_permissions_sizes_and_transactions(self):
        cluster = self.cluster
        for name in cluster.callers:
            lines = run(PROGRAMS / "loglog", "certs", "scram", input=f"of {name}").stdout
            cluster.callers[name] += lines
        cluster.save_callers()
        until("the new file", lambda: "orders" in self.tool("TopicCommand", "--list"))
        producer = self.bill()

        acls = self.tool("AclCommand", "--list")
        self.assertIn("resourceType=TOPIC, name=billing-, patternType=PREFIXED", acls)
        self.assertIn("principal=User:billing, host=*, operation=WRITE, permissionType=ALLOW", acls)
        self.assertNotIn("User:admin", acls)
        change = ["--add", "--allow-principal", "User:billing", "--topic", "secret"]
        self.assertIn("callers.toml", self.tool("AclCommand", *change, caller="admin"))
        for tool in "LogDirsCommand", "TopicCommand":
            shown = self.tool(tool, "--describe")
            self.assertEqual(("orders" in shown, "secret" in shown), (True, False), shown)
        self.assertRegex(self.tool("TransactionsCommand", "list"), r"billing-1\s.*Ongoing")
        described = self.tool("TransactionsCommand", "describe", "--transactional-id", "billing-1")
        self.assertIn("billing-bills-0", described)
        partition = ["--topic", "billing-bills", "--partition", 0]
        producers = self.tool("TransactionsCommand", "describe-producers", *partition)
        self.assertRegex(producers, r"\n\d+\s+0\s+-1\s+0\s+\S+\s+0\s")
        producer.abort_transaction(SECONDS)
