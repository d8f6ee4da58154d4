"""What a daemon for tests is started with: its program, its environment and its flags."""

import json
import os
from collections.abc import Mapping
from importlib import metadata
from pathlib import Path

from ._processes import DaemonError

DISTRIBUTION = "loglog-daemon"

# A test's settings override these.
DEFAULTS: Mapping[str, object] = {
    "kafka.group_delay": "0 s",
    # An election takes ten to twenty ticks. With shorter ones, a busy machine causes elections.
    "raft.tick": "30 ms",
    # A daemon fills its next segment in advance, which takes time and space.
    "segment.bytes_max": "1 MiB",
    "data.free_min": "16 MiB",
    # On a machine with many cores, many tests run at a time.
    "network.threads": 1,
    "log.format": "terminal",
}

# The only variables that a daemon inherits. Others, such as LOGLOGD_*, could configure it.
INHERITED = ("LD_LIBRARY_PATH", "RUST_BACKTRACE", "TZ")


def environment(given: Mapping[str, str]) -> dict[str, str]:
    for name, value in given.items():
        if not isinstance(value, str):
            raise TypeError(f"the variable {name} in `environment` must be a string, not {value!r}")
    return {**{name: os.environ[name] for name in INHERITED if name in os.environ}, **given}


def flags(own: Mapping[str, object], given: Mapping[str, object]) -> list[str]:
    """The flags for the keys that the cluster must choose itself, and for those of the test."""
    if taken := sorted(own.keys() & given.keys()):
        raise ValueError(f"the cluster chooses {' and '.join(taken)}: remove that from `settings`")
    if given.get("tls.dir") and given.get("access.open") not in (True, "true"):
        raise ValueError("health is checked without TLS: with tls.dir, set access.open to True")
    settings = {**DEFAULTS, **given, **own}
    return [f"--set={key}={_text(value)}" for key, value in settings.items()]


def _text(value: object) -> str:
    if isinstance(value, os.PathLike):
        # The daemon has another working directory than the test.
        return str(Path(value).absolute())
    return value if isinstance(value, str) else _toml(value)


def _toml(value: object) -> str:
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{key} = {_toml(item)}" for key, item in value.items()) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ", ".join(map(_toml, value)) + "]"
    if isinstance(value, os.PathLike):
        value = _text(value)
    if isinstance(value, (str, int, float)):
        return json.dumps(value, ensure_ascii=False)
    raise TypeError(f"a setting cannot be {value!r}: use a string, number, bool, path or list")


def installed_program() -> Path:
    """The wheel's loglogd. PATH may have another one, or none if no environment is activated."""
    for distribution in metadata.distributions(name=DISTRIBUTION):
        for file in distribution.files or ():
            if file.name == "loglogd" and Path(file.locate()).is_file():
                return Path(file.locate()).resolve()
        # `pip install --target` records a path that is valid only during the installation.
        if (beside := Path(str(distribution.locate_file("bin/loglogd")))).is_file():
            return beside.resolve()
    raise DaemonError(
        f"loglogd is not installed: install the wheel {DISTRIBUTION}, or name the program with "
        "pytest's option --loglogd or the argument `program`"
    )
