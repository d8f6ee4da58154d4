"""Topics whose older records lie in the archive alone, and their restore."""

import json
import shutil
import signal
import tempfile
import tomllib
import unittest
from pathlib import Path

from case import Case, send
from cluster import PROGRAMS, ROOT, Daemons, until
from test_space import await_status, await_well, node_metric

MIB = 1 << 20
RELEASE = ROOT / "target/releases/7024e5a0"
TIERED = {"retention_ms": -1, "remote_storage_enable": "true", "local_retention_bytes": MIB}


def value(number, size):
    return f"{number:08}".ljust(size, "v")


class Tier(Case):
    def begin(self, *settings, programs=PROGRAMS):
        own = ["archive.url={folder}/old", "archive.every=200 ms", "debug.cleaner_unit=1048576"]
        cluster = Daemons(settings=[*own, *settings])
        cluster.nodes[0].command[0] = programs / "loglogd"
        self.start(cluster)
        self.old, self.new = self.cluster.folder / "old", self.cluster.folder / "new"

    def fill(self, count, size):
        """Ends once the nodes have given up the first half of the topic `clicks`."""
        self.user.create("clicks", **TIERED)
        self.values = {it: value(it, size) for it in range(count)}
        producer = self.user.producer(batch_num_messages=1)
        for first in range(0, count, 20):
            send(producer, "clicks", [self.values[it] for it in range(first, first + 20)])
        until("the tier", lambda: self.described()["archived_bytes"] > count * size / 2, pause=0.3)

    def described(self):
        return json.loads(self.cluster.loglog("topics", "describe", "clicks", "--json").stdout)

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
        self.assertEqual(done.returncode == 0, found["whole"])
        return found

    def assert_all_records(self):
        self.assertTrue(self.user.read("clicks") == self.values, "records differ")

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

    def test_a_restore_from_the_hold_serves_older_records_and_takes_them_over(self):
        # The last 256 MiB are always restored.
        self.begin("segment.bytes_max=8 MiB", "archive.serve=true")
        self.fill(600, 500_000)
        restored = self.restore("--from", "hold")
        self.assertGreater(restored["start"], 16 * MIB)
        self.assertEqual(restored["origin"]["to"], restored["start"])
        self.node.command += [f"--set=archive.url={self.new}", "--set=archive.serve=true"]
        # It is put back only once the copies have reached it.
        first = min(self.old.glob("*.seg"))
        aside = first.rename(self.cluster.folder / first.name)
        self.restart()
        await_status(self.cluster, f"still needs segments of {self.old}", "lacks the offsets 0 to")
        self.assertFalse(self.check(self.new)["whole"])
        # While a folder has its name, it cannot be copied, and is served from the old archive.
        (self.new / first.name / "in the way").mkdir(parents=True)
        aside.rename(first)
        until("the records to be back", lambda: self.user.bounds("clicks")[0] == 0)
        self.assert_all_records()
        self.assertTrue(self.check(self.new)["whole"])

        shutil.rmtree(self.new / first.name)
        until("the copies", lambda: not (self.new / "origin.json").exists(), seconds=120)
        shutil.rmtree(self.old)
        await_well(self.cluster)
        self.assertEqual(self.check(self.new)["start"], 0)
        self.assert_all_records()

    @unittest.skipUnless(RELEASE.exists(), "needs `releases/build 7024e5a0`")
    def test_records_that_release_0_2_0_has_left_to_the_archive_are_served_and_restored(self):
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
        self.begin()
        folder = Path(self.enterContext(tempfile.TemporaryDirectory())) / "cluster"
        flags = ["--kafka", "--archive", self.new, "--tier", "2h", "--restore", self.old]
        until("the archiver", lambda: list(self.old.glob("*.part")))
        told = self.cluster.loglog("setup", "127.0.0.1", "--dir", folder, *flags).stdout
        self.assertIn("install --restore --from hold", told)
        made = tomllib.loads((folder / "127.0.0.1/loglogd.toml").read_text())
        self.assertEqual(made["archive"], {"url": str(self.new), "serve": True})
        self.cluster.loglog("topics", "create", "clicks", *made["kafka"]["topic_defaults"])
        wanted = {"remote.storage.enable": "true", "local.retention.ms": "7200000"}
        self.assertEqual(self.described()["settings"], wanted)

    def test_check_and_restore_name_the_topic_whose_records_the_archive_has_lost(self):
        self.begin("segment.bytes_max=256 KiB", "archive.serve=true")
        self.user.create("empty")
        self.fill(400, 20_000)
        self.node.stop(signal.SIGTERM)
        self.assertTrue(self.check(self.old)["whole"])
        first, second = sorted(self.old.glob("*.seg"))[:2]
        first.unlink()
        found = self.check(self.old)
        self.assertTrue(found["sound"] and not found["whole"])
        missing = [(it["needed_by"], it["to"]) for it in found["missing"]]
        self.assertEqual(missing, [("topic 'clicks'", int(second.stem, 16))])
        done = self.cluster.loglog("restore", self.old, self.cluster.folder / "trial")
        self.assertIn("NOT WHOLE", done.stdout)
        self.assertIn("topic 'clicks' needs the offsets", done.stderr)

    def test_status_tells_of_a_missing_tier_and_of_a_backup_without_its_beginning(self):
        self.begin("segment.bytes_max=256 KiB")
        self.user.create("clicks", **TIERED)
        await_status(self.cluster, "remote.storage.enable=true, but all", "archive.serve")
        self.user.configure("clicks", "remote.storage.enable", "false")
        await_well(self.cluster)
        for number in range(10):
            self.user.write("clicks", [value(number, 100_000)])
        until("the archiver", lambda: len(list(self.old.glob("*.seg"))) > 2)
        min(self.old.glob("*.seg")).unlink()
        await_status(self.cluster, "a restore would not be whole", '/checkpoint" needs')
        self.assertFalse(self.check(self.old)["whole"], "though the holds were stated there")
