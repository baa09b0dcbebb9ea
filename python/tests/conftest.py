"""The fixtures: real nodes with a TypeScript worker, and Python workers that end with their test."""

import os
import sys
import threading
import uuid
from contextlib import contextmanager

import pytest

import slct
from programs import ROOT, Cluster, running
from pytest_slct import pytest_configure, slct_cluster  # noqa: F401
from slct.testing import Server

# Workflows need Python 3.11.
collect_ignore_glob = ["test_workflow*.py"] if sys.version_info < (3, 11) else []


@pytest.fixture(scope="session", autouse=True)
def no_variables():
    with pytest.MonkeyPatch.context() as patch:
        for name in [name for name in os.environ if name.startswith("SLCT_")]:
            patch.delenv(name)
        yield


@contextmanager
def cluster_with_callers(directory, nodes):
    with (
        Cluster(directory, nodes=nodes) as cluster,
        running("node", ROOT / "test/integrations/clients/python-callers.ts", *cluster.endpoints),
    ):
        yield cluster


@pytest.fixture(scope="session")
def one_node(tmp_path_factory):
    with cluster_with_callers(tmp_path_factory.mktemp("node"), nodes=1) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def three_nodes(tmp_path_factory):
    with cluster_with_callers(tmp_path_factory.mktemp("cluster"), nodes=3) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def cluster(request):
    """The tests of workflows and wheels kill no node, so they share one. Those of clients and activities get three."""
    needs_one = request.path.name.startswith(("test_workflow", "test_wheel"))
    return request.getfixturevalue("one_node" if needs_one else "three_nodes")


@pytest.fixture(scope="session")
def node_with_store(tmp_path_factory):
    """One real node. Its `folder` has the large values."""
    folder = tmp_path_factory.mktemp("values")
    with Cluster(tmp_path_factory.mktemp("node"), "--values-to", folder.as_uri(), nodes=1) as cluster:
        cluster.folder = folder
        yield cluster


@pytest.fixture(scope="session")
def slct_server():
    with Server(["node", str(ROOT / "dist/src/main.js")]) as server:
        yield server


@pytest.fixture
def client(cluster):
    with slct.Client(cluster.endpoints, namespace="test") as client:
        yield client


@pytest.fixture
def name():
    """A name for a queue, a channel or a run that no other test has."""
    return f"n{uuid.uuid4().hex[:8]}"


@pytest.fixture
def call(client, name):
    """Starts a TypeScript workflow that calls an activity of the queue `name`, with the options of TypeScript."""

    def call(activity, input=None, **options):
        return client.start("call", {"queue": name, "name": activity, "input": input, "options": options})

    return call


@pytest.fixture
def serve(client, name):
    """Runs a worker in a thread, with these functions in the queue `name`."""
    started = []

    def serve(*functions, queues=(name,), client=client, **options):
        worker = slct.Worker(client, **options)
        for queue in queues:
            for function in functions:
                worker.activity(queue)(function)
        started.append((worker, threading.Thread(target=worker.run)))
        started[-1][1].start()
        return worker

    yield serve
    for worker, _ in started:
        worker.stop(at_once=True)
    for _, thread in started:
        thread.join(10)
        assert not thread.is_alive()


@pytest.fixture
def work(cluster, name):
    """Runs a worker of workflows in a thread, in a namespace of this test. Every wake-up of a run is a replay."""
    own, started = slct.Client(cluster.endpoints, namespace=name), []

    def work(*workflows, cached=0, activities=(), **options):
        worker = slct.Worker(own, workflows=workflows, cached=cached, **options)
        for function in activities:
            worker.activity("math")(function)
        worker.thread = threading.Thread(target=worker.run)
        started.append(worker)
        worker.thread.start()
        return worker

    work.client = own
    yield work
    for worker in started:
        worker.stop(at_once=True)
    for worker in started:
        worker.thread.join(10)
        assert not worker.thread.is_alive()
