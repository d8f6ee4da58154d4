"""No process and no file outlives the tests. The fixture `temporary` asserts that."""

import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from helpers import ask, processes_in, until
from loglog_daemon import Cluster, DaemonError

# It has a paused daemon, daemons from a thread that has ended, and a forked child that lives on.
VICTIM = """
    import os, threading, time
    from pathlib import Path
    from loglog_daemon import Cluster

    def test_waits(loglog_cluster):
        own = []
        thread = threading.Thread(target=lambda: own.append(Cluster()))
        thread.start()
        thread.join()
        own[0].daemons[0].pause()
        loglog_cluster.daemons[0].pause()
        if (child := os.fork()) == 0:
            time.sleep(120)
            os._exit(0)
        Path("child").write_text(str(child))
        Path("child").rename("waiting")
        time.sleep(120)
"""


@pytest.mark.parametrize("workers", [0, 4])
def test_a_hundred_tests_leave_nothing(
    pytester: pytest.Pytester, options: list[str], temporary: Path, workers: int
) -> None:
    pytester.makepyfile("""
        from urllib.request import ProxyHandler, Request, build_opener
        import pytest

        @pytest.mark.parametrize("number", range(100))
        def test_has_its_own_daemon(loglogd, number):
            request = Request(loglogd.http + "/v1/stream/mine", method="PUT")
            # A stream that exists already would give 200.
            assert build_opener(ProxyHandler({})).open(request).status == 201
    """)
    pytester.runpytest_subprocess(f"-n{workers}", *options).assert_outcomes(passed=100)


@pytest.mark.parametrize(
    ("number", "to_group", "workers"),
    [
        pytest.param(signal.SIGKILL, False, 0, id="kill-9"),
        pytest.param(signal.SIGKILL, True, 0, id="kill-9-of-the-group"),
        pytest.param(signal.SIGKILL, False, 1, id="kill-9-with-xdist"),
        pytest.param(signal.SIGINT, True, 0, id="ctrl-c"),
    ],
)
def test_a_signal_to_pytest_leaves_nothing(
    pytester: pytest.Pytester,
    options: list[str],
    temporary: Path,
    number: int,
    to_group: bool,
    workers: int,
) -> None:
    pytester.makepyfile(VICTIM)
    command = [sys.executable, "-m", "pytest", f"-n{workers}", f"--basetemp={pytester.path}/own"]
    with subprocess.Popen(
        command + options,
        start_new_session=True,
        # A shell lets its background jobs ignore this signal.
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # noqa: PLW1509
    ) as victim:
        try:
            until("the inner test", (pytester.path / "waiting").exists)
            assert len(processes_in(temporary)) == 4 + 2, "daemons and supervisors"
            (os.killpg if to_group else os.kill)(victim.pid, number)
            until("the daemons to end", lambda: not processes_in(temporary))
        finally:
            # The group's id is still the victim's, since nothing has waited for that process.
            os.killpg(victim.pid, signal.SIGKILL)


def test_daemons_outlive_the_thread_that_started_them(temporary: Path) -> None:
    with ThreadPoolExecutor() as threads:
        cluster = threads.submit(Cluster).result()
    with cluster:
        with ThreadPoolExecutor() as threads:
            threads.submit(cluster.daemons[0].restart).result()
        ask(cluster.http[0], "/v1/stream/notes", "PUT")
    assert "serving streams" in cluster.daemons[0].log
    with pytest.raises(DaemonError, match="closed"):
        cluster.daemons[0].restart()


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM])
def test_daemons_end_with_their_supervisor(temporary: Path, number: int) -> None:
    with Cluster() as cluster:
        (daemon,) = cluster.daemons
        daemon.pause()
        (supervisor,) = set(processes_in(temporary)) - {daemon.pid}
        os.kill(supervisor, number)
        until("the daemon to end", lambda: not processes_in(temporary))
        with pytest.raises(DaemonError, match="supervisor"):
            daemon.restart()


def test_a_forked_child_that_closes_the_cluster_leaves_it_running(temporary: Path) -> None:
    with Cluster() as cluster:
        if (child := os.fork()) == 0:
            try:
                cluster.close()
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        assert cluster.daemons[0].is_running
