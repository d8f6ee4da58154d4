"""Each trouble is caused on real daemons, alone and beside another, and is then cured as it says.

    python -m unittest discover -s integration-tests/kafka -k Troubles

Those with full disks need root, and LOGLOG_ROOT_TESTS=1.
"""

import contextlib
import json
import os
import re
import shutil
import signal
import socket
import time

from bucket import URL, Bucket
from case import SECONDS, Case, User, run, send, value_of
from cluster import PROGRAMS, Cluster, Daemons, Server, ask_http, until
from confluent_kafka import TopicPartition

ACCESS = '[shop]\nmay = ["read"]\n'
SMALL_SEGMENTS = "segment.bytes_max=64 KiB"
LINE = re.compile(r"(error|warning)[ :].* \[(\w+)\]$")
# A dead node is missed by its peers, and by the command.
DOWN = {"voter_silent", "node_unreachable"}


def checked(cluster):
    """What `status --check` prints, and the codes in it. It must list errors first."""
    done = cluster.loglog("status", "--check", check=False)
    said = done.stdout + done.stderr
    lines = [found.groups() for found in map(LINE.search, said.splitlines()) if found]
    severities = [severity for severity, _ in lines]
    assert severities == sorted(severities), said
    codes = {code for _, code in lines}
    if done.returncode and not codes:
        return said, {"no status"}
    assert bool(done.returncode) == bool(codes), said
    return said, codes


def trouble(code, also=()):
    """Makes a test of a method that causes the trouble, yields, and cures it.

    `also` are the codes that the same cause may bring.
    """

    def decorate(method):
        return lambda self: self.follow(method(self), code, set(also))

    return decorate


class Troubles(Case):
    """Three nodes, of which the third has the trouble unless it is everybody's."""

    def follow(self, steps, code, also):
        next(steps)
        self.names({code}, also)
        other, beside = self.another_trouble(code)
        with other:
            said = self.names({code, beside}, also | DOWN if beside in DOWN else also)
            self.assertNotIn("--accept-loss", said)
            next(steps, None)
            self.names({beside}, DOWN if beside in DOWN else set())
        self.names(set())
        self.append("last")
        self.assertEqual([it for it in self.entries() if it in self.appended], self.appended)
        # The row's own check of what must have survived.
        next(steps, None)

    def another_trouble(self, code):
        if code == "files_unusable":
            return self.stopped(self.third), "voter_silent"
        return self.broken_access_file(), "files_unusable"

    def names(self, wanted, allowed=frozenset()):
        said = ""

        def agrees():
            nonlocal said
            said, codes = checked(self.cluster)
            return wanted <= codes <= wanted | allowed

        try:
            until(wanted, agrees, 2 * SECONDS, pause=0.3)
        except TimeoutError:
            self.fail(f"status should name {wanted or 'nothing'}, but says: {said}")
        return said

    def form(self, *settings, gateways=0, prepare=lambda: None):
        """Starts a healthy cluster with an entry. `prepare` may change it before it starts."""
        settings = ["access.open=true", "debug.faults=true", "data.free_min=1 MiB", *settings]
        self.cluster = cluster = Cluster(3, gateways, [*settings, "network.threads=1"])
        self.first, self.second, self.third = cluster.nodes
        for node in cluster.nodes:
            node.command = [str(it).replace("{data}", str(node.data)) for it in node.command]
            self.access_file(node).touch(0o600)
            self.access_file(node).write_text(ACCESS)
            node.command.append(f"--set=access.file={self.access_file(node)}")
        self.disks, self.appended, self.archive = [], [], []
        prepare()
        self.enterContext(cluster)
        self.addCleanup(self.unmount)
        self.user = User(cluster.bootstrap)
        self.append("first")
        self.names(set())

    def access_file(self, node):
        return node.data.with_suffix(".toml")

    def append(self, *texts):
        self.cluster.loglog("append", input="".join(f"{it}\n" for it in texts))
        self.appended += texts

    def grow(self, count=8):
        """Appends so many entries that each fill a small segment."""
        for _ in range(count):
            self.append(os.urandom(35_000).hex())

    def entries(self, *arguments):
        endpoints = ",".join([self.cluster.endpoints, *map(str, self.archive)])
        command = [PROGRAMS / "loglog", f"--endpoints={endpoints}"]
        return run(*command, *(arguments or ["read"])).stdout.splitlines()

    def restart(self, node, *settings):
        node.stop(signal.SIGTERM)
        node.command += [f"--set={it}" for it in settings]
        node.start()

    @contextlib.contextmanager
    def stopped(self, *servers, how=signal.SIGKILL):
        for server in servers:
            server.stop(how)
        yield
        for server in servers:
            server.start()

    @contextlib.contextmanager
    def set_on_third(self, *settings):
        command = list(self.third.command)
        self.restart(self.third, *settings)
        yield
        self.third.command = command
        self.restart(self.third)

    @contextlib.contextmanager
    def broken_access_file(self):
        self.access_file(self.first).write_text(f"{ACCESS}a mistake\n")
        yield
        self.access_file(self.first).write_text(ACCESS)

    def with_clocks(self):
        library = run("faketime", "-f", "+0", "printenv", "LD_PRELOAD").stdout.strip()
        for node in self.cluster.nodes:
            self.set_clock(node, "+0")
            clock = f"FAKETIME_TIMESTAMP_FILE={node.data}.clock"
            switches = ["FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_CACHE_DURATION=1"]
            node.command[:0] = ["env", f"LD_PRELOAD={library}", clock, *switches]

    def set_clock(self, node, difference):
        (new := node.data.with_suffix(".new")).write_text(difference)
        new.replace(node.data.with_suffix(".clock"))

    def with_small_disks(self):
        if not os.environ.get("LOGLOG_ROOT_TESTS"):
            shutil.rmtree(self.cluster.folder)
            self.skipTest("needs root")
        for node in self.cluster.nodes:
            (disk := node.data.with_suffix(".disk")).mkdir()
            run("mount", "-t", "tmpfs", "-o", "size=64M", "tmpfs", disk)
            self.disks.append(disk)
            node.command.append(f"--set=data.dir={disk}/log")

    def unmount(self):
        for disk in self.disks:
            run("umount", "--lazy", disk)

    @contextlib.contextmanager
    def filled(self, *disks, left):
        """Another program's file leaves so many bytes on each disk."""
        for disk in disks:
            with (disk / "other").open("wb") as other:
                os.posix_fallocate(other.fileno(), 0, shutil.disk_usage(disk).free - left)
        yield
        for disk in disks:
            (disk / "other").unlink()

    @trouble("voter_silent", also=DOWN)
    def test_a_node_is_down(self):
        self.form()
        with self.stopped(self.third):
            yield

    @trouble("node_unreachable")
    def test_a_node_listens_for_clients_elsewhere(self):
        self.form()
        self.cluster.loglog("leader", "move", "1")
        with self.set_on_third(f"listen.client={self.cluster.host}:19109"):
            yield

    @trouble("no_majority", also=DOWN)
    def test_two_nodes_are_down(self):
        self.form()
        with self.stopped(self.second, self.third):
            yield

    @trouble("node_not_added", also=DOWN)
    def test_a_node_has_lost_its_disk(self):
        self.form()
        with self.stopped(self.third):
            shutil.rmtree(self.third.data)
            self.third.command.append("--set=cluster.join=true")
        yield
        self.cluster.loglog("members", "replace", "3")

    @trouble("node_in_doubt", also={"no_majority", "no_leader", *DOWN})
    def test_a_node_runs_on_a_copy_while_another_is_down(self):
        self.form()
        with self.stopped(self.second):
            with self.stopped(self.third, how=signal.SIGTERM):
                original = self.third.data.rename(self.cluster.folder / "original")
                shutil.copytree(original, self.third.data)
            yield

    @trouble("clusters_mixed", also=DOWN)
    def test_a_member_has_begun_a_log_of_its_own(self):
        self.form()
        own = [f"data.dir={self.cluster.folder}/new", f"listen.client={self.third.address}"]
        flags = [f"--set={it}" for it in [*own, "listen.admin=", "listen.peer="]]
        other = Server(None, self.cluster.folder / "new", [PROGRAMS / "loglogd", *flags])
        self.cluster.endpoints = self.first.address
        with self.stopped(self.third):
            self.addCleanup(other.start().stop)
            yield
            other.stop()

    @trouble("settings_differ")
    def test_a_node_keeps_entries_for_another_time(self):
        self.form("keep.never_before=7 years")
        with self.set_on_third("keep.never_before=", "keep.age_max=1 h"):
            yield

    @trouble("settings_differ", also={"archiver_missing"})
    def test_a_node_has_no_archive(self):
        self.form("archive.url={data}-archive")
        with self.set_on_third("archive.url="):
            yield

    @trouble("settings_differ")
    def test_a_node_has_other_defaults_for_topics(self):
        def with_gateways():
            for number, node in enumerate(self.cluster.nodes, 1):
                node.command.append(f"--set=kafka.listen={self.cluster.host}:{19400 + number}")

        self.form(prepare=with_gateways)
        with self.set_on_third('kafka.topic_defaults=["retention.ms=1000"]'):
            yield

    @trouble("settings_differ")
    def test_a_node_lacks_a_user(self):
        self.form()
        more = f'{ACCESS}[billing]\nmay = ["read"]\n'
        self.access_file(self.third).write_text(more)
        yield
        self.access_file(self.third).write_text(f"# Comments do not count.\n{ACCESS}")

    @trouble("files_unusable")
    def test_an_access_file_is_broken(self):
        self.form()
        with self.broken_access_file():
            yield

    @trouble("certificate_ends")
    def test_a_gateways_certificate_ends_soon(self):
        self.form()
        certs = ["--dir", self.cluster.folder / "certs"]
        then = ["faketime", "-f", "-360d", PROGRAMS / "loglog", "certs"]
        run(*then, "new", *certs)
        run(*then, "client", "gateway", self.cluster.host, *certs)
        flag = f"--serve-tls={self.cluster.folder}/certs/gateway"
        self.cluster.add_http_gateway(flag).start()
        yield
        self.cluster.loglog("certs", "client", "gateway", self.cluster.host, *certs)

    @trouble("clock_wrong")
    def test_a_clock_is_wrong(self):
        self.form(prepare=self.with_clocks)
        self.set_clock(self.third, "-10m")
        yield
        self.set_clock(self.third, "+0")

    @trouble("log_time_ahead")
    def test_all_clocks_are_behind(self):
        self.form(prepare=self.with_clocks)
        for node in self.cluster.nodes:
            self.set_clock(node, "-3h")
        yield
        for node in self.cluster.nodes:
            self.set_clock(node, "+0")

    @trouble("follower_disk_full")
    def test_a_followers_disk_is_full(self):
        self.form(SMALL_SEGMENTS, prepare=self.with_small_disks)
        self.cluster.loglog("leader", "move", "1")
        with self.filled(self.disks[2], left=500_000):
            yield

    @trouble("disk_full")
    def test_all_disks_are_full(self):
        self.form(SMALL_SEGMENTS, prepare=self.with_small_disks)
        with self.filled(*self.disks, left=500_000):
            yield

    @trouble("cursor_holds")
    def test_two_readers_are_slow(self):
        self.form(SMALL_SEGMENTS, "keep.bytes_max=128 KiB")
        for reader in (readers := ["mailer", "search"]):
            self.cluster.loglog("names", "set", reader, "0")
        self.grow()
        yield
        self.assertEqual(re.findall(r"cursor '(\w+)' keeps", checked(self.cluster)[0]), readers)
        for reader in readers:
            self.assertEqual(self.entries("tail", f"--cursor={reader}"), self.appended)
        self.appended = []
        until("a trim", lambda: self.first_kept() > 0)

    def first_kept(self):
        return json.loads(self.cluster.loglog("status", "--node", "--json").stdout)["start"]

    @trouble("cursor_lost")
    def test_a_trim_has_passed_a_reader(self):
        self.form(SMALL_SEGMENTS)
        self.cluster.loglog("names", "set", "mailer", "0")
        self.grow()
        self.archive = [self.cluster.folder / "archive"]
        self.cluster.loglog("archive", *self.archive)
        self.cluster.loglog("trim", "--before", "end")
        yield
        self.assertEqual(self.entries("tail", "--cursor=mailer"), self.appended)

    @trouble("actor_stalled")
    def test_an_actor_is_stuck(self):
        self.form()
        self.cluster.loglog("leader", "move", "1")
        self.fault("segment-keeper", "stall:60000")
        yield
        with self.stopped(self.third):
            pass

    def fault(self, actor, how):
        run(PROGRAMS / "loglog", f"--endpoints={self.third.address}", "fault", actor, how)

    @trouble("part_failed")
    def test_a_gateways_port_is_taken(self):
        self.form()
        with socket.create_server((self.cluster.host, 19503)):
            self.restart(self.third, f"streams.listen={self.cluster.host}:19503")
            yield

    @trouble("part_hangs", also={"part_silent"})
    def test_an_archiver_hangs(self):
        self.form("archive.url={data}-archive")
        self.fault("archive", "stall:60000")
        yield
        with self.stopped(self.third):
            pass

    def with_bucket(self):
        self.bucket = self.enterContext(Bucket())
        for node in self.cluster.nodes:
            node.command[:0] = self.bucket.variables()
            node.command += [f"--set=archive.url={URL}", "--set=archive.every=1 s"]

    def wait_until_archived(self):
        def has_all():
            stored = b"".join(self.bucket.objects.copy().values())
            return all(it.encode() in stored for it in self.appended)

        until("all entries to be archived", has_all)

    @trouble("archive_behind")
    def test_the_archives_store_is_down(self):
        self.form(prepare=self.with_bucket)
        self.bucket.is_down = True
        self.append("meanwhile")
        yield
        self.assertNotRegex(checked(self.cluster)[0], r"in [\d.]+[mµ]?s")
        self.bucket.is_down = False
        yield
        self.wait_until_archived()

    @trouble("archive_stops_trims", also={"archive_behind"})
    def test_the_archives_store_is_down_while_the_log_passes_its_limit(self):
        limits = ["keep.bytes_max=128 KiB", "keep.hold_max=0 s"]
        self.form(SMALL_SEGMENTS, *limits, prepare=self.with_bucket)
        self.bucket.is_down = True
        self.grow()
        yield
        self.assertIn(f"`loglog archive forget {URL}`", checked(self.cluster)[0])
        self.assertEqual(self.entries(), self.appended)
        self.bucket.is_down = False
        self.wait_until_archived()
        self.appended = []
        until("a trim", lambda: self.first_kept() > 0)

    @trouble("archiver_missing")
    def test_an_archive_is_no_longer_filled(self):
        self.form()
        self.cluster.loglog("names", "set", f"archive/{URL}", "0")
        yield
        self.cluster.loglog("names", "release", f"archive/{URL}")

    @trouble("standby_archive_fails")
    def test_a_follower_has_wrong_credentials(self):
        self.form(prepare=self.with_bucket)
        self.cluster.loglog("leader", "move", "1")
        right = list(self.third.command)
        self.third.command = [str(it).replace("=writer", "=nobody") for it in right]
        self.restart(self.third)
        yield
        self.third.command = right
        self.restart(self.third)
        yield
        self.cluster.loglog("leader", "move", "3")
        self.append("led by the third")
        self.wait_until_archived()

    @trouble("address_shared")
    def test_two_gateways_advertise_one_address(self):
        self.form(gateways=1)
        self.user.write("orders", ["tea"])
        other = self.cluster.add_gateway(f"--advertise={self.cluster.gateways[0].address}").start()
        yield
        other.stop(signal.SIGTERM)
        other.command.pop()
        other.start()
        yield
        self.assertEqual(self.user.read("orders"), {0: "tea"})

    @trouble("part_silent")
    def test_one_of_two_gateways_is_killed(self):
        self.form(gateways=2)
        # A gateway whose first report comes after another's last is taken for its successor.
        self.wait_for_reports("topics 0", 2)
        self.user.write("orders", ["tea"])
        self.wait_for_reports("topics 1", 2)
        with self.stopped(self.cluster.gateways[1]):
            yield
        yield
        self.assertEqual(self.user.read("orders"), {0: "tea"})

    def wait_for_reports(self, words, count):
        until(words, lambda: self.cluster.loglog("status").stdout.count(words) == count)

    @trouble("gateway_missing")
    def test_the_only_gateway_is_stopped(self):
        self.form(gateways=1)
        self.user.write("orders", ["tea"])
        with self.stopped(*self.cluster.gateways, how=signal.SIGTERM):
            yield
        yield
        self.assertEqual(self.user.read("orders"), {0: "tea"})

    @trouble("records_lost")
    def test_records_are_deleted_before_a_group_has_read_them(self):
        self.form(gateways=1)
        self.user.write("orders", ["tea", "rice"])
        self.user.commit("billing", "orders", 0)
        self.user.admin("delete_records", [TopicPartition("orders", 0, 1)])
        yield
        self.cluster.loglog("groups", "reset", "billing", "--to=start", "--yes")
        yield
        self.assertEqual(self.user.committed("billing", "orders"), 1)
        self.assertEqual(self.user.read("orders"), {1: "rice"})

    @trouble("writes_refused", also={"space_not_freed", "no_room_to_clean"})
    def test_the_disks_have_no_room_for_records(self):
        self.form(SMALL_SEGMENTS, gateways=1, prepare=self.with_small_disks)
        self.user.write("orders", ["tea"])
        with self.filled(*self.disks, left=1_400_000):
            yield
        yield
        self.user.write("orders", ["rice"])
        self.assertEqual(self.user.read("orders"), {0: "tea", 1: "rice"})

    @trouble("node_catching_up", also=DOWN)
    def test_a_node_copies_the_log_too_slowly(self):
        self.form("peers.bulk_bytes_per_second=64 KiB")
        self.cluster.loglog("leader", "move", "1")
        with self.stopped(self.third):
            self.append(*(os.urandom(500_000).hex() for _ in range(12)))
        yield
        for node in self.third, self.second:
            self.restart(node, "peers.bulk_bytes_per_second=64 MiB")

    def test_a_failure_shows_until_the_part_serves_and_no_loss_is_advised(self):
        def without_access_files():
            for node in self.cluster.nodes:
                node.command.append("--set=access.file=")

        self.form(prepare=without_access_files)
        address = f"{self.cluster.host}:19401"
        self.restart(self.first, f"kafka.listen={address}")
        self.names(set())
        User(address).write("orders", ["tea"])
        self.first.stop(signal.SIGTERM)

        def stays_failed(seconds):
            deadline, lines = time.monotonic() + seconds, set()
            while time.monotonic() < deadline:
                said, codes = checked(self.cluster)
                self.assertIn("part_failed", codes, said)
                self.assertNotIn("--accept-loss", said)
                lines |= set(re.findall(r"the part .*", said))
                time.sleep(0.5)
            self.assertEqual(len(lines), 1, lines)

        with socket.create_server((self.cluster.host, 19401)) as other:
            self.first.start()
            # After 15 s the leader misses the gateway, unless it is its own.
            self.names({"part_failed"}, {"gateway_missing"})
            stays_failed(20)
            with self.stopped(self.second, self.third):
                # It gets its port now, and runs, but does not serve without a leader.
                other.close()
                stays_failed(20)
        self.names(set())
        self.assertEqual(User(address).read("orders"), {0: "tea"})


class NoTroubles(Case):
    def test_ordinary_use_raises_none(self):
        cluster = Daemons(3)
        for node in cluster.nodes:
            node.command.append(f"--set=archive.url={node.data}-archive")
        self.start(cluster)
        until("all to be well", lambda: not checked(cluster)[1])

        def assert_well():
            said, codes = checked(cluster)
            self.assertFalse(codes, said)
            for port in 19301, 19302, 19303:
                metrics = ask_http(f"{cluster.host}:{port}", "/metrics")[1]
                self.assertNotIn("\nloglog_trouble{", metrics)

        producer = self.user.producer(transactional_id="shop")
        producer.init_transactions(SECONDS)
        # Several reports of each part, and longer than a missing one is waited for.
        deadline, rounds = time.monotonic() + 30, 0
        while time.monotonic() < deadline or rounds < 3:
            rounds += 1
            topic = f"orders-{rounds}"
            for end in producer.abort_transaction, producer.commit_transaction:
                producer.begin_transaction()
                send(producer, topic, ["tea"])
                end(SECONDS)
            self.assertEqual(list(self.user.read(topic).values()), ["tea"])
            self.read_once(f"one-off-{rounds}", topic)
            assert_well()
            # Nobody has lost the marker behind the last record.
            self.user.admin("delete_records", [TopicPartition(topic, 0, -1)])
            self.cluster.loglog("append", "-m", "entry")
            self.cluster.loglog("tail", "--cursor=mailer")
            self.assertEqual(cluster.http_gateways[0].http(f"/v1/stream/s{rounds}", "PUT")[0], 201)
            assert_well()

    def read_once(self, group, topic):
        """Reads one record as a console's consumer does, and leaves for good."""
        with self.user.consumer(group) as consumer:
            consumer.subscribe([topic])
            self.assertEqual(value_of(until("a record", lambda: consumer.poll(0.1))), "tea")
            consumer.commit(asynchronous=False)
