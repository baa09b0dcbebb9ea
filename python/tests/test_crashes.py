"""A worker as a process: signals, `kill -9`, and nodes that fail."""

import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest

from programs import PATIENCE, ROOT, running, wait_for


@pytest.fixture
def spawn(cluster, name, tmp_path):
    """Starts served.py for the queue `name`. All that it prints goes to the file `spawn.output`."""
    env = {"SLCT_ENDPOINTS": ",".join(cluster.endpoints), "SLCT_NAMESPACE": "test", "PYTHONPATH": f"{ROOT}/python"}

    def spawn(grace=0):
        command = sys.executable, "-u", Path(__file__).with_name("served.py"), name, str(grace)
        return stack.enter_context(running(*command, env=env, stdout=output))

    spawn.output = tmp_path / "output"
    with spawn.output.open("a") as output, ExitStack() as stack:
        yield spawn


def test_sigterm_lets_functions_end_and_a_second_signal_releases_the_rest(client, spawn, name):
    worker = spawn(grace=3600)
    quick, stuck = client.start(name, name, activity="receive"), client.start(name, activity="hang")
    client.recv(f"{name}.hangs", timeout=PATIENCE)
    wait_for(lambda: quick.get().status == "running")
    worker.send_signal(signal.SIGTERM)
    client.send(name, "in time", timeout=PATIENCE)
    assert quick.result(timeout=PATIENCE) == "in time"
    later = client.start(name, 3, activity="square")
    worker.send_signal(signal.SIGINT)
    assert worker.wait(PATIENCE) == 0
    assert [stuck.get().status, later.get().status] == ["pending", "pending"]
    spawn()
    assert [stuck.result(timeout=PATIENCE), later.result(timeout=PATIENCE)] == [2, 9]


def test_a_stop_loses_no_task_that_is_on_its_way(call, spawn):
    runs = [call("square", n, retry={"attempts": 1}) for n in range(50)]
    worker = spawn(grace=PATIENCE)
    wait_for(spawn.output.read_text)
    worker.terminate()
    assert worker.wait(PATIENCE) == 0
    spawn()
    assert [run.result(timeout=PATIENCE) for run in runs] == [n * n for n in range(50)]
    assert len(spawn.output.read_text().splitlines()) == 50


def test_another_worker_takes_over_long_before_the_lease_ends(client, spawn, name):
    worker, run = spawn(), client.start(name, activity="hang")
    client.recv(f"{name}.hangs", timeout=PATIENCE)
    spawn()
    worker.kill()
    assert run.result(timeout=20) == 2


def test_the_only_attempt_of_a_task_outlasts_its_host(cluster, call, serve):
    attempts, may_end = [], threading.Event()

    def pay(task):
        attempts.append(task.attempt)
        return may_end.wait(PATIENCE)

    serve(pay, hosts=cluster.endpoints[0])
    run = call("pay", retry={"attempts": 1})
    wait_for(lambda: attempts)
    with cluster.killed("n1"):
        may_end.set()
    assert (run.result(timeout=PATIENCE), attempts) == (True, [1])


def test_1000_runs_get_one_right_result_although_worker_and_leader_die(cluster, client, call, spawn, name):
    def executed():
        return [line.split() for line in spawn.output.read_text().splitlines()]

    with ThreadPoolExecutor(16) as threads:
        worker = spawn()
        starts = threads.map(lambda n: call("square", n), range(1000))
        wait_for(lambda: len(executed()) >= 200, 4 * PATIENCE)
        worker.kill()
        spawn()
        wait_for(lambda: len(executed()) >= 500, 4 * PATIENCE)
        with cluster.killed(cluster.leader()):
            assert len({n for n, _ in executed()}) < 1000
            runs = list(starts)
            assert list(threads.map(lambda run: run.result(timeout=4 * PATIENCE), runs)) == [n * n for n in range(1000)]
    assert [task.status for task in client.list(type=name)] == ["completed"] * 1000
    # A function that ran again had the same key.
    assert len(set(map(tuple, executed()))) == 1000
