"""Workers whose event loop is blocked. The limit is a few seconds here."""

import asyncio
import os
import subprocess
import sys
import threading
import time

import pytest

import slct
from programs import PATIENCE, ROOT, running, wait_for
from slct._worker import progress as _progress


@pytest.fixture
def cluster(node_with_store):
    return node_with_store


@pytest.fixture
def gate(work, monkeypatch):
    """Code blocks at it until the test opens it."""
    monkeypatch.setattr(_progress, "BLOCKED_MAX", 3)
    event = threading.Event()
    yield event
    event.set()


def test_another_worker_takes_over_and_the_blocked_one_comes_back(work, gate, caplog):
    calls = []

    @slct.step
    async def fetch(name: str) -> str:
        calls.append(name)
        if calls == ["first"]:
            gate.wait()
        return name

    async def parse(name: str) -> str:
        calls.append(name)
        return name

    @slct.workflow(version=1)
    async def page(name: str) -> str:
        return await fetch(name)

    @slct.workflow(version=1)
    async def pair() -> list[str]:
        return await slct.map(fetch, ["first", "queued"])

    blocked = work(page, pair, activities=[parse])
    runs = [work.client.start(pair)]
    wait_for(lambda: calls)
    runs += [work.client.start(page, "run"), work.client.start("math", "task", activity="parse")]
    wait_for(lambda: "has given up" in caplog.text)
    assert "in fetch\n    gate.wait()" in caplog.text
    healthy = work(page, pair, activities=[parse])
    assert [run.result(timeout=PATIENCE) for run in runs] == [["first", "queued"], "run", "task"]

    healthy.stop()
    healthy.thread.join(PATIENCE)
    gate.set()
    assert work.client.start(page, "later").result(timeout=PATIENCE) == "later"
    assert sorted(calls) == ["first", "first", "later", "queued", "run", "task"]
    assert blocked.thread.is_alive()


def test_the_only_worker_keeps_the_result_of_a_step_that_has_blocked_it(work, gate, caplog):
    attempts = []

    @slct.step
    async def fetch() -> None:
        attempts.append(slct.current_step().attempt)
        gate.wait()

    @slct.workflow(version=1)
    async def page() -> None:
        await fetch()

    work(page)
    run = work.client.start(page)
    wait_for(lambda: "has given up" in caplog.text)
    wait_for(lambda: run.get().status == "pending")
    gate.set()
    run.result(timeout=PATIENCE)
    assert attempts == [1]


def test_a_def_activity_continues_while_the_event_loop_is_blocked(work, gate, caplog):
    begun = threading.Event()

    def scan() -> str:
        begun.set()
        return wait_for(lambda: "The event loop is blocked" in caplog.text and "scanned")

    @slct.step
    async def block() -> None:
        gate.wait()

    # It has the name of the queue.
    @slct.workflow(version=1)
    async def math() -> None:
        await block()

    work(math, activities=[scan])
    task = work.client.start("math", activity="scan")
    assert begun.wait(PATIENCE)
    run = work.client.start(math)
    assert task.result(timeout=PATIENCE) == "scanned"
    gate.set()
    run.result(timeout=PATIENCE)


@pytest.mark.parametrize("in_steps, in_turn", [(0.1, 0), (0, 0.1)])
def test_many_short_blocks_are_progress(work, gate, caplog, in_steps, in_turn):
    @slct.step
    async def fetch(_: int) -> None:
        time.sleep(in_steps)

    async def item(n: int) -> None:
        gate.wait(in_turn)
        await fetch(n)

    @slct.workflow(version=1)
    async def pages() -> None:
        await asyncio.gather(*map(item, range(40)))

    work(pages)
    work.client.start(pages).result(timeout=PATIENCE)
    assert "has given up" not in caplog.text


@pytest.mark.parametrize("is_async", [True, False])
def test_workflow_code_that_blocks_pauses_its_run(work, gate, is_async):
    def plain() -> None:
        gate.wait()

    async def coroutine() -> None:
        plain()

    stuck = slct.workflow(version=1, name="stuck")(coroutine if is_async else plain)
    work(stuck)
    run = work.client.start(stuck)
    wait_for(lambda: run.get().status == "paused")
    message = run.get().problem.message
    assert "has blocked its worker" in message
    assert f"test_workflow_blocked.py:{plain.__code__.co_firstlineno + 1}" in message


PROGRAM = """
import ctypes, slct, slct._worker.progress
slct._worker.progress.BLOCKED_MAX = 3
worker = slct.Worker(slct.Client(), grace=0)

@worker.activity("q")
async def query():
    # Like the driver of a database, this lets no handler of a signal run.
    mutex = ctypes.create_string_buffer(64)
    for _ in range(2):
        ctypes.CDLL(None).pthread_mutex_lock(mutex)

slct.Client().start("q", activity="query")
worker.run()
"""


@pytest.mark.skipif(sys.platform != "linux", reason="zeros are a mutex on Linux")
def test_sigterm_ends_a_worker_that_a_c_extension_blocks(cluster, name):
    env = {"SLCT_ENDPOINTS": cluster.endpoints[0], "SLCT_NAMESPACE": name, "PYTHONPATH": os.fspath(ROOT / "python")}
    with running(sys.executable, "-c", PROGRAM, env=env, stderr=subprocess.PIPE) as process:
        assert "blocked" in process.stderr.readline()
        process.terminate()
        assert process.wait(PATIENCE) == 1
        assert "ends the process" in process.stderr.read()
