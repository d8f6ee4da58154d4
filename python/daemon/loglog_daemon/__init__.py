"""Daemons of LogLog for the tests of an application.

The pytest fixture `loglogd` is a `Daemon`, and `loglog_cluster` is a `Cluster` of three. For
another scope, or without pytest, use `Cluster` in a `with` block. docs/testing-applications.md is
the guide.
"""

from ._cluster import Cluster, Daemon
from ._processes import DaemonError

__all__ = ["Cluster", "Daemon", "DaemonError"]
