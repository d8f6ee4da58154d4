"""Topics whose older records lie in the archive alone, their restore, and the archive's expiry."""

import json
import shutil
import signal
import tempfile
import time
import tomllib
import unittest
from pathlib import Path

from case import Case, run, send
from cluster import PROGRAMS, ROOT, Daemons, ask_http, until
from test_space import ask, await_status, await_well, node_metric

MIB = 1 << 20
RELEASE = ROOT / "target/releases/7affb798"
TIERED = {"retention_ms": -1, "remote_storage_enable": "true", "local_retention_bytes": MIB}


def value(number, size):
    return f"{number:08}".ljust(size, "v")


class Archived(Case):
    def begin(self, *settings, programs=PROGRAMS):
        own = ["archive.url={folder}/old", "archive.every=200 ms", "debug.cleaner_unit=1048576"]
        cluster = Daemons(settings=[*own, *settings])
        cluster.nodes[0].command[0] = programs / "loglogd"
        self.start(cluster)
        self.old, self.new = self.cluster.folder / "old", self.cluster.folder / "new"

    def write(self, count, size):
        self.user.create("clicks", **TIERED)
        self.values = {it: value(it, size) for it in range(count)}
        producer = self.user.producer(batch_num_messages=1)
        for first in range(0, count, 20):
            send(producer, "clicks", [self.values[it] for it in range(first, first + 20)])

    def fill(self, count, size):
        """Ends once the nodes have given up the first half of the topic `clicks`."""
        self.write(count, size)
        until("the tier", lambda: self.described()["archived_bytes"] > count * size / 2, pause=0.3)

    def described(self, topic="clicks"):
        return json.loads(self.cluster.loglog("topics", "describe", topic, "--json").stdout)

    def restore(self, *more):
        """The node then has a directory from the old archive, and no archive."""
        self.node.stop(signal.SIGTERM)
        shutil.rmtree(self.node.data)
        self.node.command = [it for it in self.node.command if "=archive." not in str(it)]
        done = self.cluster.loglog("restore", self.old, self.node.data, "--json", *more)
        return json.loads(done.stdout)

    def restart(self):
        self.start_node()
        self.gateway.ready()
        self.cluster.loglog("names", "release", f"archive/{str(self.old)[1:]}@1", check=False)

    def check(self, archive):
        done = self.cluster.loglog("archive", "check", archive, "--json", check=False)
        found = json.loads(done.stdout)
        needs_origin = found["origin"] and found["origin"]["needed"]
        self.assertEqual(done.returncode == 0, found["whole"] and not needs_origin)
        return found

    def await_takeover(self):
        def may_go():
            done = self.cluster.loglog("archive", "check", self.new, check=False)
            return f"{self.old} may go" in done.stdout

        until("the old archive to be copied", may_go, 120, pause=1)

    def assert_all_records(self):
        self.assertTrue(self.user.read("clicks") == self.values, "records differ")


class Tier(Archived):
    def test_records_leave_without_keep_and_a_whole_restore_needs_no_archive(self):
        self.begin("segment.bytes_max=256 KiB", "archive.serve=true")
        self.user.create("ledger", retention_ms=-1, local_retention_bytes=0)
        self.user.write("ledger", [value(0, 50_000)] * 4, batch_num_messages=1)
        self.fill(400, 20_000)
        self.assertGreater(node_metric(self.cluster, "start_offset"), 4_000_000)
        listed = json.loads(self.cluster.loglog("topics", "list", "--json").stdout)
        self.assertEqual([it["archived_bytes"] for it in listed if it["name"] == "ledger"], [0])
        self.assert_all_records()

        restored = self.restore()
        self.assertEqual((restored["missing"], restored["origin"]), ([], None))
        self.restart()
        self.user.create("busy", retention_bytes=1)

        def has_turned_over():
            self.user.write("busy", [value(0, 100_000)] * 20, batch_num_messages=1)
            return node_metric(self.cluster, "start_offset") > restored["end"]

        until("a trim of all that was restored", has_turned_over)
        self.assert_all_records()

    def test_a_topic_keeps_on_the_nodes_what_its_local_limit_asks_for(self):
        self.begin("segment.bytes_max=256 KiB", "archive.serve=true")
        self.user.create("recent", **{**TIERED, "local_retention_bytes": 1 << 20})
        self.user.write("recent", [value(0, 50_000)] * 4, batch_num_messages=1)
        self.fill(400, 20_000)
        self.assertGreater(node_metric(self.cluster, "start_offset"), 4_000_000)
        self.assertEqual(self.described("recent")["archived_bytes"], 0)

    def test_turning_the_tier_off_deletes_no_records(self):
        self.begin("segment.bytes_max=256 KiB", "archive.serve=true")
        self.fill(400, 20_000)
        off = "remote.storage.enable=false", "remote.log.delete.on.disable=true"
        self.cluster.loglog("topics", "set", "clicks", *off)
        self.user.create("busy", retention_bytes=1)
        end = int(self.cluster.loglog("end").stdout)

        def has_turned_over():
            self.user.write("busy", [value(0, 100_000)] * 20, batch_num_messages=1)
            return node_metric(self.cluster, "start_offset") > end

        until("a trim of all that was written", has_turned_over)
        self.assert_all_records()
        await_well(self.cluster)

    def test_the_pages_search_finds_records_in_the_archive_and_on_the_nodes(self):
        self.begin("segment.bytes_max=256 KiB", "archive.serve=true")
        self.fill(400, 20_000)
        for offset in (3, 399):
            found, before = [], ""
            while before is not None:
                path = f"/api/kafka/search?topic=clicks&text={offset:08}{before}"
                status, body = ask_http(f"{self.cluster.host}:19301", path)
                self.assertEqual(status, 200, body)
                answer = json.loads(body)
                found += [it["offset"] for it in answer["records"]]
                before = answer["next"] and f"&before={answer['next']}"
            self.assertEqual(found, [offset])

    def test_a_restore_from_the_hold_serves_older_records_and_takes_them_over(self):
        # The last 256 MiB are always restored.
        self.begin("segment.bytes_max=8 MiB", "archive.serve=true")
        self.fill(600, 500_000)
        restored = self.restore("--from", "hold")
        self.assertGreater(restored["start"], 16 * MIB)
        self.assertEqual(restored["origin"]["to"], restored["start"])
        self.node.command += [f"--set=archive.url={self.new}", "--set=archive.serve=true"]
        # They are put back only once the copies have reached them.
        older = [
            it for it in sorted(self.old.glob("*.seg")) if int(it.stem, 16) < restored["start"]
        ]
        hidden = older[len(older) // 2 :]
        for segment in hidden:
            segment.rename(self.cluster.folder / segment.name)
        self.restart()
        await_status(self.cluster, f"still needs segments of {self.old}", "topic 'clicks' needs")
        self.assertFalse(self.check(self.new)["whole"])
        # While a folder has its name, one cannot be copied, and is served from the old archive.
        (self.new / hidden[-1].name / "in the way").mkdir(parents=True)
        for segment in hidden:
            (self.cluster.folder / segment.name).rename(segment)
        self.assert_all_records()
        found = self.check(self.new)
        self.assertEqual((found["whole"], found["origin"]["needed"]), (True, True))

        shutil.rmtree(self.new / hidden[-1].name)
        self.await_takeover()
        shutil.rmtree(self.old)
        await_well(self.cluster)
        self.assertEqual(self.check(self.new)["start"], restored["origin"]["from"])
        self.assert_all_records()

    @unittest.skipUnless(RELEASE.exists(), "needs `releases/build 7affb798`")
    def test_records_that_the_last_release_has_left_to_the_archive_are_served_and_restored(self):
        kept = "segment.bytes_max=256 KiB", "keep.bytes_max=1 MiB", "archive.serve=true"
        self.begin(*kept, programs=RELEASE)
        self.user.create("clicks", retention_ms=10**10)
        self.values = {}

        def passes(offset):
            new = {it: value(it, 20_000) for it in range(len(self.values), len(self.values) + 20)}
            self.user.write("clicks", list(new.values()), batch_num_messages=1)
            self.values |= new
            return node_metric(self.cluster, "start_offset") > offset

        until("a trim", lambda: passes(2 * MIB), pause=0.3)
        self.node.stop(signal.SIGTERM)
        self.assertTrue(self.check(self.old)["whole"])
        self.node.command[0] = PROGRAMS / "loglogd"
        self.start_node()
        self.gateway.ready()
        self.assert_all_records()
        end = int(self.cluster.loglog("end").stdout)
        until("a trim of all that the release wrote", lambda: passes(end), pause=0.3)
        self.assertEqual(self.restore()["missing"], [])
        self.restart()
        self.assert_all_records()

    def test_setup_turns_the_tier_on(self):
        self.begin("archive.serve=true")
        folder = Path(self.enterContext(tempfile.TemporaryDirectory())) / "cluster"
        flags = [
            "--kafka",
            "--streams",
            "--archive",
            self.new,
            "--tier",
            "2h",
            "--restore",
            self.old,
        ]
        until("the archiver", lambda: list(self.old.glob("*.part")))
        told = self.cluster.loglog("setup", "127.0.0.1", "--dir", folder, *flags).stdout
        self.assertIn("install --restore --from hold", told)
        made = tomllib.loads((folder / "127.0.0.1/loglogd.toml").read_text())
        self.assertEqual(made["archive"], {"url": str(self.new), "serve": True, "keep": "7 d"})
        self.assertEqual(made["streams"]["local_age"], "2 h")
        self.cluster.loglog("topics", "create", "clicks", *made["kafka"]["topic_defaults"])
        wanted = {"remote.storage.enable": "true", "local.retention.ms": "7200000"}
        self.assertEqual(self.described()["settings"], wanted)

    def test_check_and_restore_name_the_topic_whose_records_the_archive_has_lost(self):
        self.begin("segment.bytes_max=256 KiB", "archive.serve=true")
        self.user.create("empty")
        self.fill(400, 20_000)
        self.node.stop(signal.SIGTERM)
        self.assertTrue(self.check(self.old)["whole"])
        # The first ones have the records before they were packed.
        segments = sorted(self.old.glob("*.seg"))
        for lost in segments[: len(segments) // 2]:
            lost.unlink()
        found = self.check(self.old)
        self.assertTrue(found["sound"] and not found["whole"])
        self.assertEqual([it["needed_by"] for it in found["missing"]], ["topic 'clicks'"])
        done = self.cluster.loglog("restore", self.old, self.cluster.folder / "trial")
        self.assertIn("NOT WHOLE", done.stdout)
        self.assertIn("topic 'clicks' needs the offsets", done.stderr)

    def test_status_tells_of_a_missing_tier_and_of_a_backup_without_its_beginning(self):
        tier = 'kafka.topic_defaults=["remote.storage.enable=true"]'
        self.begin("segment.bytes_max=256 KiB", tier)
        self.user.create("clicks", retention_ms=-1)
        await_status(self.cluster, "remote.storage.enable=true, but all", "archive.serve")
        self.user.configure("clicks", "remote.storage.enable", "false")
        await_well(self.cluster)
        for number in range(10):
            self.user.write("clicks", [value(number, 100_000)])
        until("the archiver", lambda: len(list(self.old.glob("*.seg"))) > 2)
        min(self.old.glob("*.seg")).unlink()
        await_status(self.cluster, "a restore would not be whole", '/checkpoint" needs')
        self.assertFalse(self.check(self.old)["whole"], "though the holds were stated there")


class Expiry(Archived):
    def turn_over(self, what, is_done):
        """Writes to a busy topic until `is_done`."""

        def step():
            self.user.write("busy", [value(0, 100_000)] * 10, batch_num_messages=1)
            return is_done()

        until(what, step, 120, pause=0.1)

    def earliest_end(self):
        names = [it.name for it in self.old.iterdir() if it.suffix in (".thin", ".gone")]
        return max((int(it.split("-")[1], 16) for it in names), default=0)

    def end(self):
        return int(self.cluster.loglog("end").stdout)

    def begin_expiry(self, *more):
        self.begin("segment.bytes_max=256 KiB", "archive.serve=true", "archive.keep=2s", *more)
        self.user.create("busy", retention_bytes=1)

    def test_the_archive_shrinks_to_the_live_data_and_restores_topics_and_streams(self):
        self.begin_expiry("streams.local_age=1s")
        web = self.cluster.http_gateways[0]
        ask(web, "PUT", "files", "x" * 50_000)
        self.write(200, 20_000)
        self.user.create("gone", **TIERED)
        self.user.write("gone", [value(it, 20_000) for it in range(200)], batch_num_messages=1)
        self.cluster.loglog("topics", "delete", "gone", "--yes")
        end = self.end()
        self.turn_over("expiry", lambda: self.check(self.old)["start"] > end + 20 * MIB)
        self.cluster.loglog("topics", "undelete", "gone")
        self.assertEqual(len(self.user.read("gone")), 200)
        await_well(self.cluster)
        self.assertIn("a restore reaches up to", self.cluster.loglog("status").stdout)
        self.node.stop(signal.SIGTERM)
        found = self.check(self.old)
        self.assertTrue(found["whole"], found)
        self.assertLess(found["stored_bytes"] - (found["end"] - found["start"]), 1.5 * 8_100_000)
        too_early = ["restore", self.old, self.cluster.folder / "trial", "--end", end]
        self.assertIn("has expired", self.cluster.loglog(*too_early, check=False).stderr)

        self.start_node()
        self.restore()
        self.node.command += [f"--set=archive.url={self.new}", "--set=archive.serve=true"]
        self.restart()
        self.await_takeover()
        await_well(self.cluster)
        shutil.rmtree(self.old)
        self.assert_all_records()
        self.assertEqual(ask_http(web.address, "/v1/stream/files"), (200, "x" * 50_000))
        self.assertTrue(self.check(self.new)["whole"])

    def test_users_entries_outlive_the_window_and_their_reader_skips_what_has_expired(self):
        self.begin_expiry("keep.bytes_max=2 MiB")
        for word in "one", "two":
            self.cluster.loglog("append", "-m", word)
            end = self.end()
            self.turn_over("expiry", lambda end=end: self.check(self.old)["start"] > end + MIB)
        self.assertEqual(
            run(PROGRAMS / "loglog", "read", "--endpoints", self.old).stdout, "one\ntwo\n"
        )

        self.node.stop(signal.SIGTERM)
        self.node.command.append("--set=archive.expire_entries=true")
        self.restart_as_before()
        self.cluster.loglog("append", "-m", "three")
        self.turn_over(
            "expiry", lambda: min(int(it.stem, 16) for it in self.old.glob("*.seg")) > end
        )
        read = run(PROGRAMS / "loglog", "read", "--endpoints", self.old).stdout
        self.assertIn(read, ["three\n", ""])

    def restart_as_before(self):
        self.start_node()
        self.gateway.ready()

    def test_nothing_expires_that_keep_never_before_protects(self):
        self.begin_expiry("keep.never_before=12s")
        began = time.monotonic()
        self.turn_over("expiry", self.earliest_end)
        # The nodes trim after 12 s, and a restore must then reach as far back.
        self.assertGreater(time.monotonic() - began, 20)

    def test_status_tells_of_a_rotten_object_also_after_a_restart(self):
        self.begin("segment.bytes_max=256 KiB", "archive.read_back=2s")
        # Until the archiver has passed a segment, it uploads a damaged one again.
        for number in range(10):
            self.user.write("clicks", [value(number, 100_000)])
        until("the archiver", lambda: len(list(self.old.glob("*.seg"))) > 1)
        first = min(self.old.glob("*.seg"))
        sound = first.read_bytes()
        first.write_bytes(sound[:-1] + bytes([sound[-1] ^ 1]))
        await_status(self.cluster, "a restore would not be whole", first.name)
        self.node.stop(signal.SIGTERM)
        self.node.command.append("--set=archive.read_back=30d")
        self.restart_as_before()
        await_status(self.cluster, first.name)
        first.write_bytes(sound)
        await_well(self.cluster)
