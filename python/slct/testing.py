"""A cluster in memory with virtual time, for tests. With pytest, use the fixture `slct_cluster`."""

from ._testing.cluster import Cluster
from ._testing.exploration import ExplorationFailed
from ._testing.server import Server, ServerError
from ._testing.workers import TestWorker

__all__ = ["Cluster", "ExplorationFailed", "Server", "ServerError", "TestWorker"]
