"""Keeps other people's suites, which choose addresses themselves, away from any real network."""

import os
import socket
import subprocess
import sys

MARK = "LOGLOG_IS_ISOLATED"


def isolate() -> None:
    """Starts this script anew in namespaces of its own, unless it runs there already."""
    if MARK not in os.environ:
        # With a namespace for processes, no server or test outlives the script.
        unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"]
        unshare += ["--map-root-user"] if os.getuid() != 0 else []
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, MARK: "1"})
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        sys.exit("the suite runs only in a network namespace that has nothing but loopback")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
