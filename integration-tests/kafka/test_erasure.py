"""Who else can read users' data: other users of a machine, and anybody after `clean`."""

import json
import os
import shutil
import signal
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import case
from case import Case
from cluster import Daemons, Gateway, until
from test_space import ask


def files(folder: Path) -> Iterator[tuple[Path, int, bytes]]:
    """Each file with its mode and content, apart from the servers' output."""
    for path in folder.rglob("*"):
        try:
            if path.is_file() and path.suffix != ".log":
                yield path.relative_to(folder), path.stat().st_mode & 0o777, path.read_bytes()
        except FileNotFoundError:
            continue


class Erasure(Case):
    """A daemon with an archive, and a separate gateway of each kind in a folder that exists."""

    def setUp(self) -> None:
        self.addCleanup(os.umask, os.umask(0o022))
        settings = ["segment.bytes_max=64 KiB", "archive.url={folder}/archive", "archive.every=1 s"]
        cluster = Daemons(settings=settings)
        self.separate: list[Gateway] = [cluster.add_gateway(), cluster.add_http_gateway()]
        for folder in cluster.folder / "archive", *(it.data for it in self.separate):
            folder.mkdir()
        self.start(cluster)
        self.web = cluster.http_gateways[0]
        for name in "kept", "secret":
            self.user.write(name, [f"a {name} record"])
            ask(self.web, "PUT", name, f"a {name} chunk")

    def restart_all(self) -> None:
        """A gateway saves its store when it stops."""
        for gateway in *self.separate, self.gateway:
            until("it to catch up", lambda it=gateway: it.http("/health/ready")[0] == 200)
            gateway.stop(signal.SIGTERM)
        for gateway in self.gateway, self.web, *self.separate:
            gateway.start().ready()

    def having(self, text: bytes) -> set[str]:
        """The folders whose files have this text."""
        return {str(path.parent) for path, _, data in files(self.cluster.folder) if text in data}

    def delete_secrets(self) -> None:
        for kind in "topics", "streams":
            self.cluster.loglog(kind, "delete", "secret", "--yes")


class QuickErasure(Erasure):
    def test_all_copies_are_private_and_older_ones_become_so_at_the_next_start(self) -> None:
        def readable() -> list[Path]:
            return [path for path, mode, _ in files(self.cluster.folder) if mode & 0o077]

        until("the archive's copy", lambda: "archive" in self.having(b"a secret chunk"))
        self.assertEqual(readable(), [])
        for pattern in "**/*.redb", "archive/*.seg":
            for path in self.cluster.folder.glob(pattern):
                path.chmod(0o644)
        self.restart_all()
        until("all to be private", lambda: not readable())

    def test_clean_lists_what_could_be_brought_back_and_purges_nothing_unasked(self) -> None:
        self.delete_secrets()
        for kind in "topics", "streams":
            done = self.cluster.loglog(kind, "clean", check=False, input="")
            self.assertEqual((done.returncode, done.stderr.count("secret")), (1, 2), done.stderr)
            self.assertIn("--yes", done.stderr)
        case.ask(self.gateway, "clean")
        self.assertEqual(self.web.http("/clean", "POST")[0], 200)
        for gateway, kind in (self.gateway, "topics"), (self.web, "streams"):
            self.assertEqual(gateway.http(f"/{kind}/purge", "POST")[0], 400)
            self.assertEqual(gateway.http(f"/{kind}/purge?until=1", "POST"), (200, "[]\n"))
            self.cluster.loglog(kind, "undelete", "secret")

    def test_a_start_finishes_an_erasure_that_was_interrupted(self) -> None:
        self.restart_all()
        for part in self.gateway, self.web:
            part.data.with_suffix(".old").mkdir()
            (part.data / "erasing").touch()
        self.restart_all()
        for part in self.gateway, self.web:
            until("the erasure", lambda it=part: not (it.data / "erasing").exists())
            self.assertFalse(part.data.with_suffix(".old").exists())
        self.assertEqual(self.user.read("kept"), {0: "a kept record"})
        self.assertEqual(self.web.http("/v1/stream/kept"), (200, "a kept chunk"))

    def test_clean_erases_the_files_of_all_running_gateways_and_names_the_rest(self) -> None:
        self.restart_all()
        for part in self.gateway, self.web:
            shutil.copytree(part.data, part.data.with_suffix(".old"))
        web = self.separate[1]
        (kept := web.data / "streams-before-switch.redb").write_text("the only copy of a stream")
        # What lies beside a separate gateway's folder is the operator's.
        shutil.copytree(web.data, web.data.with_suffix(".old"))
        killed = self.cluster.add_http_gateway().start().ready()
        status = partial(self.cluster.loglog, "status", "--json")
        until("its report", lambda: killed.address in status().stdout)
        killed.stop()
        stores = {"node-1/kafka", "node-1/streams", "gateway-2", "streams-2"}
        self.assertLessEqual(stores, self.having(b"a secret"))

        self.delete_secrets()
        done = self.cluster.loglog("topics", "clean", "--yes", "--json", timeout=240)
        left = self.having(b"a secret") - {killed.data.name}
        self.assertEqual(left, {"archive", "streams-2.old"})
        self.assertTrue(kept.exists())
        gateway, archive = json.loads(done.stdout)["kept_by"]
        self.assertRegex(gateway, "HTTP gateway .* does not report")
        self.assertIn(str(self.cluster.folder / "archive"), archive)

        self.user.write("kept", ["after"])
        ask(web, "POST", "kept", " after")
        self.restart_all()
        killed.start().ready()
        self.assertEqual(self.having(b"a secret"), left)
        self.assertEqual(self.user.read("kept"), {0: "a kept record", 1: "after"})
        for it in web, self.web, killed:
            self.assertEqual(it.http("/v1/stream/kept"), (200, "a kept chunk after"))
