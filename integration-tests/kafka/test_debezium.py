"""Debezium on Kafka Connect copies a PostgreSQL table and its changes, while daemons die.

It needs java/install, and PostgreSQL's server on the PATH or where Debian puts it.
"""

import json
import os
import shutil
import signal
import tempfile
import unittest
import urllib.request
from pathlib import Path

from case import SECONDS, Case, run, value_of
from cluster import KAFKA, Daemons, Server, ask_http, java, until
from confluent_kafka import TopicPartition

PLUGINS = KAFKA / "debezium"
INITDB = shutil.which("initdb") or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default="")
POSTGRES = Path(INITDB).resolve().parent
# PostgreSQL refuses to run as root.
UNPRIVILEGED = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
DATABASE_PORT, CONNECT_PORT = 19600, 19601
TOPIC = "shop.public.orders"
ROWS_PER_STEP = 300

# Debezium's letter for the operation, the row's id, and its new state. A tombstone is "t".
Change = tuple[str, int, str | None]


@unittest.skipUnless(PLUGINS.is_dir(), "needs java/install")
@unittest.skipUnless(INITDB, "needs PostgreSQL's server")
class Debezium(Case):
    def setUp(self) -> None:
        self.start(Daemons(3))
        self.start_database()
        self.worker = None
        self.expected: list[Change] = []
        self.seen: list[Change] = []
        self.rows = 0

    def tearDown(self) -> None:
        super().tearDown()
        self.outputs += [self.worker.output()[-5000:]] if self.worker else []

    def start_database(self) -> None:
        folder, user = Path(self.enterContext(tempfile.TemporaryDirectory())), []
        if os.geteuid() == 0:
            shutil.chown(folder, "nobody")
            user = UNPRIVILEGED
        data = folder / "postgres"
        run(*user, INITDB, "--no-sync", "--auth=trust", "--username=postgres", "-EUTF8", data)
        flags = [f"--listen_addresses={self.cluster.host}", f"--port={DATABASE_PORT}"]
        flags += ["--unix_socket_directories=", "--wal_level=logical"]
        database = Server("", data, [*user, POSTGRES / "postgres", "-D", data, *flags]).start()
        # This also ends its other processes, and frees its shared memory.
        self.addCleanup(database.stop, signal.SIGQUIT)
        until("PostgreSQL", lambda: "LOG:  database system is ready" in database.output())
        self.sql("CREATE TABLE orders (id int PRIMARY KEY, state text)")

    def sql(self, statements: str) -> None:
        address = f"postgresql://postgres@{self.cluster.host}:{DATABASE_PORT}"
        run(POSTGRES / "psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1", address, input=statements)

    def start_worker(self, *more: str) -> None:
        address, file = f"{self.cluster.host}:{CONNECT_PORT}", self.cluster.folder / "connect.conf"
        settings = [f"bootstrap.servers={self.cluster.bootstrap}", "group.id=connect"]
        settings += [f"listeners=http://{address}", f"plugin.path={PLUGINS}"]
        # Otherwise Connect scans every class of Kafka for plugins.
        settings += ["plugin.discovery=service_load"]
        settings += [f"{it}.storage.topic=connect-{it}" for it in ("config", "offset", "status")]
        converter = "org.apache.kafka.connect.json.JsonConverter"
        settings += [f"key.converter={converter}", f"value.converter={converter}"]
        file.write_text("\n".join([*settings, *more]))
        main = "org.apache.kafka.connect.cli.ConnectDistributed"
        self.worker = Server(address, file, java(main, file, heap="512m")).start()
        self.addCleanup(self.worker.stop)

        def is_healthy() -> bool:
            assert self.worker.is_running(), "Connect has ended"
            started = "Kafka Connect started" in self.worker.output()
            return started and ask_http(address, "/health")[0] == 200

        until("Connect", is_healthy, 3 * SECONDS, pause=0.5)

    def add_connector(self) -> None:
        settings = {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
            "plugin.name": "pgoutput",
            "topic.prefix": "shop",
            "database.hostname": self.cluster.host,
            "database.port": DATABASE_PORT,
            "database.user": "postgres",
            "database.dbname": "postgres",
        }
        url = f"http://{self.worker.address}/connectors/shop/config"
        headers = {"Content-Type": "application/json"}
        request = urllib.request.Request(url, json.dumps(settings).encode(), headers, method="PUT")
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        without_proxy.open(request, timeout=2 * SECONDS).close()

    def new_ids(self) -> range:
        self.rows += ROWS_PER_STEP
        return range(self.rows - ROWS_PER_STEP, self.rows)

    def change_rows(self) -> None:
        """Each statement is a transaction of its own."""
        statements = []
        for row in self.new_ids():
            statements.append(f"INSERT INTO orders VALUES ({row}, 'new');")
            if row % 3:
                statements.append(f"UPDATE orders SET state = 'paid' WHERE id = {row};")
                self.expected += [("c", row, "new"), ("u", row, "paid")]
            else:
                statements.append(f"DELETE FROM orders WHERE id = {row};")
                self.expected += [("c", row, "new"), ("d", row, None), ("t", row, None)]
        self.sql("\n".join(statements))

    def wait_for_changes(self) -> None:
        def has_last() -> bool:
            assert "Task is being killed" not in self.worker.output(), "the task has failed"
            for message in self.reader.consume(10_000, 0.1):
                value = value_of(message)
                event = json.loads(value)["payload"] if value else {"op": "t", "after": None}
                row = json.loads(message.key())["payload"]["id"]
                self.seen.append((event["op"], row, event["after"] and event["after"]["state"]))
            return self.expected[-1] in self.seen

        until("the last change", has_last, 3 * SECONDS)

    def copy_through_restarts(self, *settings: str) -> None:
        ids = self.new_ids()
        self.sql(f"INSERT INTO orders SELECT generate_series({ids[0]}, {ids[-1]}), 'old'")
        self.expected += [("r", row, "old") for row in ids]
        self.start_worker(*settings)
        self.add_connector()
        until("the topic", lambda: TOPIC in self.user.metadata().topics, 2 * SECONDS, pause=0.5)
        self.reader = self.enterContext(self.user.consumer())
        self.reader.assign([TopicPartition(TOPIC, 0)])
        self.wait_for_changes()
        for node in self.cluster.nodes:
            self.change_rows()
            node.stop()
            self.change_rows()
            self.wait_for_changes()
            node.start()
            self.cluster.wait_until_whole()
        for node in self.cluster.nodes:
            node.stop()
        self.change_rows()
        for node in self.cluster.nodes:
            node.start()
        self.cluster.wait_until_whole()
        self.wait_for_changes()
        # The new worker knows the connector and its position only from Connect's topics.
        self.worker.stop(signal.SIGTERM)
        self.change_rows()
        self.start_worker(*settings)
        self.wait_for_changes()

    def test_by_default_every_change_arrives_in_order_and_one_snapshot_suffices(self) -> None:
        self.copy_through_restarts()
        # Connect's producer is not idempotent, so a change can arrive again.
        self.assertEqual(list(dict.fromkeys(self.seen)), self.expected)
        self.assertEqual(sum(change[0] == "r" for change in self.seen), ROWS_PER_STEP)

    def test_with_transactions_every_change_arrives_once(self) -> None:
        self.copy_through_restarts("exactly.once.source.support=enabled")
        self.assertEqual(self.seen, self.expected)
