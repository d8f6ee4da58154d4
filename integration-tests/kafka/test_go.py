"""Go's clients log in at three daemons, write, and read in a group."""

import shutil
import unittest
from pathlib import Path

from case import Case, User, run
from clients import librdkafka_login
from cluster import PROGRAMS, Daemons, until

PASSWORD = "correct horse"


class SecureDaemons(Daemons):
    """The client `app` may do everything, with a token or a password."""

    def __init__(self):
        super().__init__(3, ["access.file={folder}/access.toml"])
        self.certs = self.folder / "certs"
        self.authority = self.certs / "ca.crt"
        self.certify("new", "--cluster=10910910910910ab")
        for number, node in enumerate(self.nodes, 1):
            self.certify("node", number, self.host)
            node.command.append(f"--set=tls.dir={self.certs}/node-{number}")
        made = run(PROGRAMS / "loglog", "certs", "token", "app")
        scram = run(PROGRAMS / "loglog", "certs", "scram", input=PASSWORD).stdout
        self.token, file = made.stdout.strip(), self.folder / "access.toml"
        file.touch(0o600)
        file.write_text(f'[app]\nmay = ["read", "append", "trim", "manage"]\n{made.stderr}{scram}')

    def certify(self, *arguments):
        run(PROGRAMS / "loglog", "certs", *arguments, "--dir", self.certs)

    def user(self):
        return User(self.bootstrap, **librdkafka_login(self.authority, self.token))

    def _start(self):
        for node in self.nodes:
            node.start()
        until("three brokers", lambda: len(self.user().metadata().brokers) == 3)


@unittest.skipUnless(shutil.which("go"), "needs Go")
class Go(Case):
    def test_each_client_resumes_its_group_with_either_login(self):
        cluster = SecureDaemons()
        program = cluster.folder / "clients"
        run("go", "build", "-o", program, cwd=Path(__file__).with_name("go"), timeout=600)
        self.start(cluster)
        for client in "sarama", "kafka-go", "franz-go":
            with self.subTest(client):
                cluster.user().create(client, 4)
                command = [program, client, cluster.bootstrap, cluster.authority]
                for mechanism, secret in ("PLAIN", cluster.token), ("SCRAM-SHA-512", PASSWORD):
                    values = [f"{mechanism}-{number:02}" for number in range(20)]
                    read = run(*command, mechanism, "app", secret, client, *values).stdout
                    self.assertEqual(sorted(read.split()), values)
