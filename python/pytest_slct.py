"""The pytest plugin of slct. Every run of pytest loads it, so it imports slct only when a test needs the fixture."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from slct.testing import Cluster, Server


@pytest.fixture(scope="session")
def slct_server(pytestconfig: pytest.Config) -> "Iterator[Server]":
    """The process `slct dev --test`. With pytest-xdist, each process of pytest has its own."""
    from slct.testing import Server, ServerError

    try:
        server = Server(folders=[pytestconfig.rootpath])
    except ServerError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with server:
        yield server


@pytest.fixture
def slct_cluster(slct_server: "Server") -> "Iterator[Cluster]":
    """An empty slct cluster in memory, with virtual time."""
    with slct_server.cluster() as cluster:
        yield cluster
