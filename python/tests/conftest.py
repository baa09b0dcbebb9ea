"""The fixtures: three real nodes with a TypeScript worker, and Python workers that end with their test."""

import os
import threading
import uuid

import pytest

import slct
from programs import ROOT, Cluster, running


@pytest.fixture(scope="session", autouse=True)
def no_variables():
    with pytest.MonkeyPatch.context() as patch:
        for name in [name for name in os.environ if name.startswith("SLCT_")]:
            patch.delenv(name)
        yield


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    with (
        Cluster(tmp_path_factory.mktemp("cluster")) as cluster,
        running("node", ROOT / "dist/test/e2e/clients/python-callers.js", *cluster.endpoints),
    ):
        yield cluster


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
