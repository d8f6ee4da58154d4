"""The pytest plugin: two fixtures, their marker, and daemons' logs in the report of a failure."""

from collections.abc import Generator, Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from ._cluster import Cluster, Daemon

MARKER = 'loglog(settings={"key": value}, environment={"NAME": "value"}, timeout=60)'


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("loglog").addoption(
        "--loglogd", metavar="PATH", help="the daemon that tests start, instead of the wheel's"
    )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        f"{MARKER}: the arguments of loglog_daemon.Cluster for the fixtures loglogd and "
        "loglog_cluster",
    )
    patch, logs = pytest.MonkeyPatch(), _Logs()
    config.add_cleanup(patch.undo)
    config.pluginmanager.register(logs)
    patch.setattr(Cluster, "_observer", logs.watch)
    if program := config.getoption("--loglogd"):
        patch.setattr(Cluster, "_default_program", Path(config.invocation_params.dir, program))


@pytest.fixture
def loglogd(request: pytest.FixtureRequest) -> Iterator[Daemon]:
    """A daemon of LogLog for this test alone, with the addresses `kafka`, `http` and `native`."""
    with Cluster(1, **_arguments(request)) as cluster:
        yield cluster.daemons[0]


@pytest.fixture
def loglog_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A cluster of three daemons of LogLog for this test alone, which survives the loss of one."""
    with Cluster(3, **_arguments(request)) as cluster:
        yield cluster


def _arguments(request: pytest.FixtureRequest) -> dict[str, Any]:
    """Merges the markers of the module, the class and the test. The closest one wins, by key."""
    merged: dict[str, Any] = {}
    for marker in reversed(list(request.node.iter_markers("loglog"))):
        if marker.args:
            raise TypeError(f"the marker takes only keywords, as in {MARKER}")
        for name, value in marker.kwargs.items():
            if name in ("settings", "environment") and isinstance(value, Mapping):
                merged[name] = {**merged.get(name, {}), **value}
            elif name == "timeout" and isinstance(value, (int, float)):
                merged[name] = value
            else:
                raise TypeError(
                    f"the marker cannot take {name}={value!r}: write {MARKER}, or start a "
                    "loglog_daemon.Cluster in a fixture of your own"
                )
    return merged


class _Logs:
    """Adds the log of each daemon that existed during a failed test to that test's report."""

    def __init__(self) -> None:
        self._clusters: list[Cluster] = []

    def watch(self, cluster: Cluster) -> None:
        self._clusters.append(cluster)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, Any]:
        report: pytest.TestReport = (yield).get_result()
        if report.failed:
            for daemon in [it for cluster in self._clusters for it in cluster.daemons]:
                # With "log" in its title, a section follows pytest's option --show-capture=log.
                title = f"Captured log of daemon {daemon.id} at {daemon.kafka}"
                report.sections.append((title, daemon._log_tail()))
        if report.when == "teardown":
            self._clusters = [cluster for cluster in self._clusters if not cluster.is_closed]
