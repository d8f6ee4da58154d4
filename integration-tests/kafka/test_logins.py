"""SCRAM, the first version of the handshake, and TLS 1.2."""

import base64
import hashlib
import hmac
import ssl
import struct

import clients
from case import connect, exchange, run
from cluster import PROGRAMS, until
from test_access import ALL_TOPICS, SASL_HANDSHAKE, Secure

PASSWORD = "correct, horse=battery ü"


def text_of(data):
    return base64.b64encode(data).decode()


def say(connection, message):
    """Sends a bare message. Returns the answer, or None if the gateway closes the connection."""
    connection.sendall(struct.pack(">i", len(message.encode())) + message.encode())
    with connection.makefile("rb") as answers:
        length = answers.read(4)
        return answers.read(int.from_bytes(length, "big")).decode() if length else None


class Logins(Secure):
    def set_password(self, password, *flags):
        lines = run(PROGRAMS / "loglog", "certs", "scram", *flags, input=password).stdout
        self.set_section(lines)
        return lines

    def set_section(self, lines):
        self.cluster.callers["app"] = f'may = ["read", "append"]\n{lines}'
        return self.cluster.save_callers()

    def start_with_password(self):
        self.start_with({})
        self.user.create("secret")
        self.set_password(f"\ufeff{PASSWORD}\r\n")
        until("the new file", self.log_in)

    def log_in(self, name="app", password=PASSWORD, nonce="{}".format):
        """The connection, after SCRAM-SHA-256 in bare messages. None if that is refused."""
        connection, hello = self.connect(), f"n={name},r=ours"
        exchange(connection, SASL_HANDSHAKE, 0, b"\0\x0dSCRAM-SHA-256")
        if not (challenge := say(connection, f"n,,{hello}")):
            return None
        given = dict(it.split("=", 1) for it in challenge.split(","))
        salt, rounds = base64.b64decode(given["s"]), int(given["i"])
        salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, rounds)
        last = f"c=biws,r={nonce(given['r'])}"
        signed = f"{hello},{challenge},{last}".encode()
        own, theirs = (hmac.digest(salted, it, "sha256") for it in (b"Client Key", b"Server Key"))
        signature = hmac.digest(hashlib.sha256(own).digest(), signed, "sha256")
        proof = bytes(one ^ other for one, other in zip(own, signature, strict=True))
        if not (answer := say(connection, f"{last},p={text_of(proof)}")):
            return None
        self.assertEqual(answer, f"v={text_of(hmac.digest(theirs, signed, 'sha256'))}")
        return connection


class QuickLogins(Logins):
    def test_only_the_present_password_admits(self):
        self.start_with_password()
        self.assertIsNone(self.log_in(password=PASSWORD[:-1]))
        self.assertIsNone(self.log_in(name="admin"))
        self.assertIsNone(self.log_in(nonce=lambda _: "ours-of-an-earlier-login"))
        # As librdkafka before 2.6.1 does it.
        connection = self.log_in(nonce="ours{}".format)
        self.assertIn(b"secret", exchange(connection, *ALL_TOPICS))
        unfinished = self.connect()
        exchange(unfinished, SASL_HANDSHAKE, 1, b"\0\x0dSCRAM-SHA-256")
        exchange(unfinished, 36, 0, struct.pack(">i", 12) + b"n,,n=app,r=a")
        self.assertIsNone(exchange(unfinished, *ALL_TOPICS))

        self.set_password("another")
        until("the new file", lambda: self.log_in(password="another"))
        self.assertIsNone(self.log_in())
        self.assertIn("see `loglog certs scram`", self.gateway.output())
        self.assertNotIn("horse", self.gateway.output())
        for wrong in "", "\n", "one\ntwo\n", "x" * 4097:
            refused = run(PROGRAMS / "loglog", "certs", "scram", input=wrong, check=False)
            self.assertEqual((refused.stdout, "one line" in refused.stderr), ("", True))

    def test_a_password_is_replaced_without_an_outage_and_a_removal_ends_its_logins(self):
        self.start_with_password()
        old = self.log_in()
        keep = "--keep=app", f"--access={self.cluster.save_callers()}"
        lines = self.set_password("new", *keep)
        until("the new password", lambda: self.log_in(password="new"))
        self.assertIsNotNone(self.log_in())
        self.assertIn(b"secret", exchange(old, *ALL_TOPICS))
        running, idle = self.log_in(password="new"), self.log_in(password="new")

        self.set_section("scram = [" + lines.split("# new")[1])
        until("the old password's end", lambda: not self.log_in())
        self.assertIsNone(exchange(old, *ALL_TOPICS))
        self.assertIn(b"secret", exchange(running, *ALL_TOPICS))

        self.set_section("")
        until("the removal", lambda: not self.log_in(password="new"))
        self.assertIsNone(exchange(running, *ALL_TOPICS))
        refused = run(PROGRAMS / "loglog", "certs", "scram", *keep, input="x", check=False)
        self.assertIn("'app' has no password", refused.stderr)
        self.set_password("third")
        until("the third password", lambda: self.log_in(password="third"))
        self.assertIsNone(exchange(idle, *ALL_TOPICS))

    def test_a_second_password_that_cannot_log_in_is_reported(self):
        self.start_with({})
        first, second = (self.set_password(it) for it in ("first", "second"))
        self.set_section(first.replace("]", "").strip() + second.split("[")[1])
        until("the warning", lambda: "certs scram --keep" in self.gateway.output())
        self.assertIsNotNone(self.log_in(password="first"))

    def test_tls_1_2_admits_by_token_or_certificate_and_resumes_nothing(self):
        self.start_with({})
        self.user.create("secret")
        for folder in self.cluster.certs / "admin", None:
            context, session = self.context(folder), None
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            for _ in range(2):
                options = {"server_hostname": self.cluster.host, "session": session}
                with context.wrap_socket(connect(self.gateway), **options) as connection:
                    session = connection.session
                    self.assertEqual(connection.version(), "TLSv1.2")
                    self.assertFalse(connection.session_reused)
                    if not folder:
                        exchange(connection, SASL_HANDSHAKE, 0, b"\0\5PLAIN")
                        self.assertEqual(say(connection, f"\0\0{self.cluster.tokens['admin']}"), "")
                    self.assertIn(b"secret", exchange(connection, *ALL_TOPICS))


class ClientsLogins(Logins):
    def test_each_client_logs_in_with_scram(self):
        self.start_with_password()
        for kind in clients.ALL:
            for mechanism in "SCRAM-SHA-256", "SCRAM-SHA-512":
                with self.subTest(name := f"{kind.__name__}-{mechanism}"):
                    login = self.cluster.authority, PASSWORD, mechanism, "app"
                    client, records = kind(self.cluster.bootstrap, login), [[0, "k", "v"]]
                    client.write(name, records)
                    self.assertEqual(client.read(name, name, 1), records)
