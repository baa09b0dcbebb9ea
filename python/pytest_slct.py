"""The pytest plugin of slct. Every run of pytest loads it, so it imports slct only when a test needs the fixture."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from slct.testing import Cluster, Server


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "slct_large_values: slct_cluster has a store for large values")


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
def slct_cluster(slct_server: "Server", request: pytest.FixtureRequest) -> "Iterator[Cluster]":
    """An empty slct cluster in memory, with virtual time. The mark `slct_large_values` gives it a store."""
    large_values = request.node.get_closest_marker("slct_large_values") is not None
    with slct_server.cluster(large_values=large_values) as cluster:
        yield cluster
