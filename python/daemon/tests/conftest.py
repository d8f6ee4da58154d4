import os
import signal
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from helpers import processes_in

pytest_plugins = ["pytester"]


@pytest.fixture
def temporary(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The directory for temporary files, here and in child processes. It must end up unused."""
    folder = tmp_path / "temporary"
    folder.mkdir()
    monkeypatch.setenv("TMPDIR", str(folder))
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    yield folder
    left = processes_in(folder)
    for pid in left:
        os.kill(pid, signal.SIGKILL)
    assert (left, list(folder.iterdir())) == ([], [])


@pytest.fixture
def options(request: pytest.FixtureRequest) -> list[str]:
    """The options that make an inner pytest use the same daemon as this one."""
    program = request.config.getoption("--loglogd")
    return [f"--loglogd={request.config.invocation_params.dir / program}"] if program else []
