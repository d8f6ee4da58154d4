"""Addresses, faults, settings and reports. packaging/test-daemon-wheel runs these tests."""

import json
import socket
import subprocess
import sysconfig
from pathlib import Path

import pytest
from helpers import ask
from loglog_daemon import Cluster, Daemon, DaemonError

pytestmark = pytest.mark.loglog(settings={"kafka.partitions": 2, "kafka.auto_create": False})

STREAM = "/v1/stream/notes"


def settings_of(daemon: Daemon) -> dict[str, str]:
    values = json.loads(ask(daemon.admin, "/api/config"))["values"]
    return {it["key"]: it["value"].strip('"') for it in values}


def loglog(endpoints: str, *arguments: str, data: bytes = b"") -> bytes:
    command = [Path(sysconfig.get_path("scripts"), "loglog"), "--endpoints", endpoints, *arguments]
    return subprocess.run(command, input=data, stdout=subprocess.PIPE, check=True).stdout


def port_of(address: str) -> tuple[str, int]:
    host, port = address.removeprefix("http://").split(":")
    return host, int(port)


def test_a_daemon_serves_at_each_address(loglogd: Daemon) -> None:
    ask(loglogd.http, STREAM, "PUT", "hello")
    assert ask(loglogd.http, STREAM) == "hello"
    loglog(loglogd.native, "append", data=b"entry\n")
    assert loglog(loglogd.native, "tail", "-n", "1") == b"entry\n"
    loglog(loglogd.native, "topics", "create", "orders")
    assert [it["name"] for it in json.loads(ask(loglogd.kafka, "/topics"))] == ["orders"]


def test_files_are_small_and_an_entry_may_be_larger_than_a_segment(loglogd: Daemon) -> None:
    assert sum(it.stat().st_blocks * 512 for it in loglogd.data.rglob("*")) < 8 << 20
    line = b"x" * (3 << 20) + b"\n"
    loglog(loglogd.native, "append", data=line)
    assert loglog(loglogd.native, "tail", "-n", "1") == line


def test_restart_keeps_data_and_addresses(loglogd: Daemon) -> None:
    ask(loglogd.http, STREAM, "PUT", "kept")
    for prepare in loglogd.kill, loglogd.pause, lambda: None:
        before = loglogd.pid
        prepare()
        loglogd.restart()
        assert not Path(f"/proc/{before}").exists()
        assert ask(loglogd.http, STREAM) == "kept"


def test_a_killed_daemon_refuses_connections_and_keeps_its_ports(loglogd: Daemon) -> None:
    loglogd.kill()
    assert not loglogd.is_running
    for address in loglogd.kafka, loglogd.http, loglogd.native, loglogd.admin:
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(port_of(address))
    # No connection has used the native port, so only the reservation can be in the way.
    with socket.socket() as other, pytest.raises(OSError, match="in use"):
        other.bind(port_of(loglogd.native))
    for call in loglogd.pause, loglogd.resume:
        with pytest.raises(DaemonError, match="not running"):
            call()


def test_a_paused_daemon_answers_only_after_resume(loglogd: Daemon) -> None:
    loglogd.pause()
    assert loglogd.is_running
    with pytest.raises(socket.timeout):
        ask(loglogd.admin, "/health/live", timeout=0.3)
    loglogd.resume()
    ask(loglogd.http, STREAM, "PUT")


@pytest.mark.parametrize(("fault", "repair"), [("kill", "restart"), ("pause", "resume")])
def test_a_cluster_replaces_its_leader(loglog_cluster: Cluster, fault: str, repair: str) -> None:
    old = loglog_cluster.leader()
    getattr(old, fault)()
    new = loglog_cluster.leader()
    assert new is not old
    ask(new.http, STREAM, "PUT", "meanwhile")
    getattr(old, repair)()
    assert [ask(url, STREAM) for url in loglog_cluster.http] == ["meanwhile"] * 3
    loglog(loglog_cluster.native, "append", data=b"entry\n")


def test_a_whole_cluster_restarts_one_daemon_after_the_other(loglog_cluster: Cluster) -> None:
    first, second, _ = loglog_cluster.daemons
    ask(first.http, STREAM, "PUT", "kept")
    for daemon in loglog_cluster.daemons:
        daemon.kill()
    first.restart()
    with pytest.raises(DaemonError, match="majority"):
        loglog_cluster.leader()
    second.restart()
    assert ask(first.http, STREAM) == "kept"


@pytest.mark.loglog(settings={"kafka.partitions": 5, "kafka.topic_defaults": ["retention.ms=7"]})
def test_markers_are_merged_with_the_defaults(loglogd: Daemon) -> None:
    found = settings_of(loglogd)
    assert (found["kafka.partitions"], found["kafka.auto_create"]) == ("5", "false")
    assert "retention.ms=7" in found["kafka.topic_defaults"]
    assert found["kafka.group_delay"] == "0 s"


def test_only_the_given_environment_reaches_a_daemon(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "loglogd.toml").write_text("[kafka]\npartitions = 7\n")
    monkeypatch.setenv("LOGLOGD_KAFKA__PARTITIONS", "7")
    for name in "LOGLOGD_UNKNOWN", "LOGLOG_TLS", "NOTIFY_SOCKET", "http_proxy":
        monkeypatch.setenv(name, str(tmp_path / "missing"))
    with Cluster(environment={"LOGLOGD_CONNECTION__MAX": "77"}) as cluster:
        found = settings_of(cluster.daemons[0])
        assert (found["kafka.partitions"], found["connection.max"]) == ("1", "77")
        assert b"missing" not in Path(f"/proc/{cluster.daemons[0].pid}/environ").read_bytes()


@pytest.mark.usefixtures("temporary")
def test_a_failed_start_says_why_and_leaves_nothing(tmp_path: Path) -> None:
    with pytest.raises(DaemonError, match=r"(?s)exit code 2.*kafka\.partitons"):
        Cluster(3, settings={"kafka.partitons": 3})
    with pytest.raises(DaemonError, match=r"(?s)waited 0 s.*log of daemon 3"):
        Cluster(3, settings={"raft.tick": "10 s"}, timeout=0)
    with pytest.raises(DaemonError, match="No such file.*missing"):
        Cluster(program=tmp_path / "missing")
    with pytest.raises(ValueError, match="chooses data.dir"):
        Cluster(settings={"data.dir": tmp_path})
    with pytest.raises(ValueError, match="access.open"):
        Cluster(settings={"tls.dir": tmp_path})
    with pytest.raises(TypeError, match="None"):
        Cluster(settings={"kafka.partitions": None})
    with pytest.raises(TypeError, match="PORT.*must be a string"):
        Cluster(environment={"PORT": 9000})


@pytest.mark.parametrize("arguments", ["{}", "size=5", "settings='a=1'", "timeout='1 s'"])
def test_a_wrong_marker_shows_a_right_one(pytester: pytest.Pytester, arguments: str) -> None:
    pytester.makepyfile(f"""
        import pytest

        @pytest.mark.loglog({arguments})
        def test_marked(loglogd): pass
    """)
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(errors=1)
    result.stdout.fnmatch_lines(["E * TypeError: the marker * loglog(settings={*"])


def test_only_a_failed_test_shows_the_logs(pytester: pytest.Pytester, options: list[str]) -> None:
    pytester.makepyfile("""
        import pytest
        from loglog_daemon import Cluster

        @pytest.fixture
        def fails_later(loglogd):
            yield
            assert False

        def test_passes(loglogd): pass
        def test_fixture(loglogd): assert False
        def test_teardown(fails_later): pass
        def test_without_daemon(): assert False

        def test_own_cluster():
            with Cluster():
                assert False
    """)
    result = pytester.runpytest_subprocess("-rP", *options)
    result.assert_outcomes(passed=2, failed=3, errors=1)
    assert result.stdout.str().count("Captured log of daemon 1") == 3
    assert result.stdout.str().count("serving Kafka's clients") == 3
