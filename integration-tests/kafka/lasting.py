#!/usr/bin/env python3
"""Keeps a program's entries beside a busy topic, on three daemons with small volumes.

One entry is appended each second while the topic's records pass through. Rust, Python and the shell
then read every entry, and again after a restore, once the old archive is deleted.

It needs root, SeaweedFS's `weed`, twice --gib of disk, and the programs of
`cargo build --workspace --bins --lib --example history`.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

from case import User, run
from cluster import ENVIRONMENT, PROGRAMS, ROOT, until
from test_space import await_well, node_metric
from tier import GIB, MIB, PARTITIONS, Store, Writer, daemons

OLD, NEW = "s3://logs/old", "s3://logs/new"
# How long a read or the takeover may take.
PATIENCE = 1800
PYTHON = """
import sys, loglog
with loglog.connect(sys.argv[1]) as log:
    for entry in log.read(0):
        print(entry.payload.decode())
"""


@contextmanager
def appending(cluster, lines):
    """Appends a line each second, and adds it to `lines`. All are committed at the end."""

    def feed():
        while True:
            lines.append(f"entry {len(lines)}\n")
            program.stdin.write(lines[-1])
            program.stdin.flush()
            if is_over.wait(1):
                return

    command = [PROGRAMS / "loglog", "append", "-q", f"--endpoints={cluster.endpoints}"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, text=True, env=ENVIRONMENT) as program:
        is_over, feeder = threading.Event(), threading.Thread(target=feed)
        feeder.start()
        try:
            yield
        finally:
            is_over.set()
            feeder.join()
    assert program.returncode == 0, f"loglog append has exited with {program.returncode}"


def pass_through(cluster, size, lines):
    writer, began, fullest = Writer(cluster), time.monotonic(), 0
    with appending(cluster, lines):
        while writer.bytes < size:
            writer.write("busy", 8 * MIB)
            fullest = max(fullest, *(shutil.disk_usage(it.data).used for it in cluster.nodes))
        writer.flush()
    rate = writer.bytes / (time.monotonic() - began)
    print(f"{writer.bytes / GIB:.1f} GiB have passed at {rate / 1e6:.0f} MB/s", end=", ")
    print(f"and the fullest volume had {fullest // MIB} MiB")


def read_all(cluster, archive, lines, package):
    assert node_metric(cluster, "start_offset") > 0, "the nodes still have the first entry"
    endpoints = f"{archive},{cluster.endpoints}"
    readers = {
        "Rust": [PROGRAMS / "examples/history", endpoints],
        "Python": ["env", f"PYTHONPATH={package}", sys.executable, "-c", PYTHON, endpoints],
        "the shell": [PROGRAMS / "loglog", "read", "--from=0", f"--endpoints={endpoints}"],
    }
    for name, command in readers.items():
        began, found = time.monotonic(), run(*command, timeout=PATIENCE).stdout
        assert found == "".join(lines), f"{name} has read {found.count('\n')} of {len(lines)}"
        print(f"{name} has read all {len(lines)} entries in {time.monotonic() - began:.1f} s")


def may_go():
    done = run(
        PROGRAMS / "loglog", "archive", "check", NEW, "--json", check=False, timeout=PATIENCE
    )
    return done.returncode == 0 and json.loads(done.stdout)["origin"]["may_go"]


def python_package(stack):
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    shutil.copytree(
        ROOT / "python/loglog", folder / "loglog", ignore=shutil.ignore_patterns("*.so")
    )
    (folder / "loglog/_native.abi3.so").symlink_to(PROGRAMS / "libloglog_python.so")
    return folder


def check(options):
    # As `loglog setup --keep` has them, but with a window that ends during the run.
    settings = [f"keep.bytes_max={options.keep_mib} MiB", "archive.keep=30s"]
    settings.append(f"segment.bytes_max={options.keep_mib // 4} MiB")
    size, lines = {"volume_mib": options.volume_mib}, []
    with ExitStack() as stack:
        store, package = Store(stack), python_package(stack)
        with daemons(3, "old", *settings, **size) as cluster:
            User(cluster.bootstrap).create("busy", PARTITIONS, retention_bytes=MIB)
            pass_through(cluster, options.gib * GIB, lines)
            await_well(cluster)
            read_all(cluster, OLD, lines, package)
            end, archive_end = int(cluster.loglog("end").stdout), ["end", "--endpoints", OLD]
            # Heartbeats alone are not uploaded at once.
            User(cluster.bootstrap).write("busy", ["more"])
            until("the archive", lambda: int(run(PROGRAMS / "loglog", *archive_end).stdout) >= end)
        print(f"the archive has {sum(store.objects('old').values()) / GIB:.1f} GiB")

        with daemons(3, "new", *settings, restore=[OLD, "--from", "hold"], **size) as cluster:
            assert node_metric(cluster, "start_offset") > 0, "the restore has loaded the whole log"
            with appending(cluster, lines):
                until("the takeover", may_go, PATIENCE, pause=5)
            print(f"the old archive may go {time.monotonic() - cluster.began:.0f} s after the loss")
            store.remove("old")
            assert not store.objects("old")
            pass_through(cluster, 2 * options.keep_mib * MIB, lines)
            await_well(cluster)
            read_all(cluster, NEW, lines, package)


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--gib", type=float, default=5, help="that pass through; at least 0.4")
    parser.add_argument("--volume-mib", type=int, default=1024, help="the size of each volume")
    parser.add_argument("--keep-mib", type=int, default=256, help="keep.bytes_max: four segments")
    options = parser.parse_args()
    if os.geteuid() != 0 or not shutil.which("weed"):
        parser.error("it needs root, and SeaweedFS's weed")
    check(options)


if __name__ == "__main__":
    main()
