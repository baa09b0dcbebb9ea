"""A worker declares the limits of its activities, and the nodes apply them."""

import threading
from dataclasses import dataclass

import httpx
import pytest

import slct
from programs import PATIENCE, wait_for


@dataclass
class Scan:
    pages: int
    tenant: str = "free"


@pytest.fixture
def serve(client, name):
    """Runs a worker with one activity, which has these limits. It stops the previous worker."""
    started = []

    def stop():
        while started:
            worker, thread = started.pop()
            worker.stop(at_once=True)
            thread.join(PATIENCE)

    def serve(function, **limits):
        stop()
        worker = slct.Worker(client)
        worker.activity(name, "scan", **limits)(function)
        started.append((worker, threading.Thread(target=worker.run)))
        started[0][1].start()

    yield serve
    stop()


def test_each_key_has_its_own_limit_even_for_tasks_that_are_older_than_the_worker(client, name, serve):
    begun, may_end = [], threading.Event()

    def scan(scan: Scan) -> None:
        begun.append(scan.tenant)
        may_end.wait(PATIENCE)

    inputs = [{"pages": 1}, Scan(1, "free"), Scan(1, "acme")]
    tasks = [client.start(name, input, activity="scan") for input in inputs]
    serve(scan, concurrency=slct.Limit(1, key="tenant"))
    wait_for(lambda: len(begun) == 2 and "waiting" in [task.get().status for task in tasks])
    assert sorted(begun) == ["acme", "free"]
    may_end.set()
    assert [task.result(timeout=PATIENCE) for task in tasks] == [None] * 3


def test_a_worker_without_limits_keeps_the_stored_ones(cluster, client, name, serve):
    def scan(scan: Scan) -> None:
        pass

    def stored_by(**limits):
        serve(scan, **limits)
        client.start(name, Scan(1), activity="scan").result(timeout=PATIENCE)
        [definition] = httpx.get(f"{cluster.endpoints[0]}/definition/test:{name}", trust_env=False).json()[
            "Definitions"
        ]
        return definition["Limits"]

    rate = {"Kind": "rate", "Name": name, "Value": "1000/s", "Weight": {"Field": "pages"}, "Attempts": True}
    limits = stored_by(concurrency=3, rate=slct.Limit("1000/s", weight="pages", name=name, attempts=True))
    assert limits == [{"Kind": "concurrency", "Value": "3"}, rate]
    assert stored_by() == limits
    assert stored_by(concurrency=[]) == []


@pytest.mark.parametrize(
    ("limits", "error", "message"),
    [
        ({"rate": "often"}, slct.SlctError, "not a rate"),
        ({"concurrency": slct.Limit(1, key="customer")}, TypeError, "names the field customer"),
    ],
)
def test_a_wrong_limit_stops_the_worker_at_its_start(client, name, limits, error, message):
    worker = slct.Worker(client)

    @worker.activity(name, **limits)
    def scan(scan: Scan) -> None:
        pass

    with pytest.raises(error, match=message):
        worker.run()
