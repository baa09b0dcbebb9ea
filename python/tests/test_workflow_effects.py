"""Blocking I/O in workflow code: the guard pauses the run at its line, before the effect."""

import asyncio
import contextlib
import csv
import http.client
import importlib
import io
import logging
import os
import shutil
import socket
import sqlite3
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.pool import ThreadPool
from pathlib import Path
from types import SimpleNamespace

import pytest

from slct._workflows.guard import effects, guard
from turns import Played, echo

# This driver is like psycopg, whose I/O is compiled code.
DRIVER = """
class Cursor:
    def execute(self, query): pass
    def fetchone(self): pass
"""
# This is how grpc calls its compiled core.
STUB = """
class Method:
    def __call__(self, request): pass
"""


@pytest.fixture(autouse=True)
def no_earlier_findings(monkeypatch):
    monkeypatch.setattr(guard, "_suspects", set())


@pytest.fixture
def world(tmp_path, monkeypatch):
    """Has connections that are open before the run begins, as those of a pool are."""
    monkeypatch.chdir(tmp_path)
    Path("old").write_text("old")
    driver = {}
    exec(compile(DRIVER, "/site-packages/driver.py", "exec"), driver)
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        contextlib.closing(http.client.HTTPConnection(*server.getsockname())) as pooled,
        contextlib.closing(sqlite3.connect("shop.db", check_same_thread=False)) as database,
    ):
        pooled.connect()
        yield SimpleNamespace(address=server.getsockname(), pooled=pooled, database=database, cursor=driver["Cursor"]())


def refusals_of(act, *, is_async=True):
    def plain():
        act()

    async def coroutine():
        act()

    run = Played(coroutine if is_async else plain)
    return [(one["Message"], one["Place"]) for one in run.commands if one["Do"] != "end"]


def refusal_at(line):
    return effects.REFUSAL, f"test_workflow_effects.py:{line}"


EFFECTS = {
    "connection": lambda world: socket.create_connection(world.address).close(),
    "pooled request": lambda world: world.pooled.request("POST", "/charges"),
    "driver in C": lambda world: world.database.execute("create table orders (id)"),
    "driver in Python": lambda world: world.cursor.execute("delete from orders"),
    "subprocess": lambda _: subprocess.run([sys.executable, "-V"], capture_output=True),
    "shell": lambda _: os.system("exit"),
    "write": lambda _: Path("new").write_text("new"),
    "copy": lambda _: shutil.copyfile("old", "new"),
    "rename": lambda _: os.replace("old", "new"),
    "removal": lambda _: Path("old").unlink(),
}


@pytest.mark.parametrize("is_async", [True, False])
@pytest.mark.parametrize("name", EFFECTS)
def test_an_effect_is_refused_with_its_line(name, is_async, world):
    effect = EFFECTS[name]
    refusals = refusals_of(lambda: effect(world), is_async=is_async)
    assert refusals == [refusal_at(effect.__code__.co_firstlineno)]
    assert (Path("old").read_text(), Path("new").exists()) == ("old", False)


def test_a_call_of_a_known_library_is_an_effect():
    def method_of(module):
        names = {"__name__": module}
        exec(compile(STUB, "/site-packages/stub.py", "exec"), names)
        return names["Method"]()

    charge, add = method_of("grpc._channel"), method_of("arithmetic")

    def call():
        charge(5)
        add(5)

    assert refusals_of(call) == [refusal_at(call.__code__.co_firstlineno + 1)]


def test_work_for_a_pool_of_multiprocessing_is_an_effect():
    with ThreadPool(1) as pool:

        def call():
            pool.map(abs, [1])

        assert refusals_of(call) == [refusal_at(call.__code__.co_firstlineno + 1)]


THREADS = {
    "thread": lambda _: threading.Thread(target=int).start(),
    "timer": lambda _: threading.Timer(0, int).start(),
    "submit": lambda pool: pool.submit(int).result(),
    "map": lambda pool: list(pool.map(abs, [1, 2])),
}


@pytest.mark.parametrize("is_async", [True, False])
@pytest.mark.parametrize("name", THREADS)
def test_work_for_a_thread_is_refused_with_its_line(name, is_async):
    give = THREADS[name]
    with ThreadPoolExecutor(1) as pool:
        refusals = refusals_of(lambda: give(pool), is_async=is_async)
    place = f"test_workflow_effects.py:{give.__code__.co_firstlineno}"
    assert refusals == [(effects.THREAD_REFUSAL, place)]


def test_a_file_that_code_in_c_writes_is_seen_when_it_is_opened(world):
    def export():
        with open("new", "w") as file:
            csv.writer(file).writerow([1])

    assert refusals_of(export) == [refusal_at(export.__code__.co_firstlineno + 1)]


def test_a_write_to_an_open_tls_connection_is_seen():
    connection = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), ssl.MemoryBIO(), False, "shop")

    def send():
        with contextlib.suppress(ssl.SSLWantReadError):
            connection.write(b"charge")

    assert refusals_of(send) == [refusal_at(send.__code__.co_firstlineno + 2)]


def test_reading_printing_and_memory_are_no_effects(world):
    def harmless():
        with open("old") as file:
            text = file.read().replace("old", "new")
        file.close()
        print(text)
        sys.stderr.write(text)
        sys.stdout.buffer.write(b"new")
        io.StringIO().write(text)
        io.TextIOWrapper(io.BytesIO()).write(text)
        [text].remove(text)

    assert refusals_of(harmless) == []


def test_an_import_is_no_effect(world, monkeypatch):
    Path("writes_at_import.py").write_text("import pathlib\npathlib.Path('new').write_text('new')")
    monkeypatch.syspath_prepend(Path.cwd())
    assert refusals_of(lambda: importlib.import_module("writes_at_import")) == []
    assert sys.modules.pop("writes_at_import") and Path("new").exists()


def test_a_handler_of_the_log_is_no_effect(world):
    class Shipping(logging.Handler):
        def emit(self, record):
            Path("new").write_text(record.getMessage())
            record.shipped = time.time(), uuid.uuid4()
            threading.Thread(target=int).start()

    logger = logging.Logger("shop")
    logger.addHandler(Shipping())
    assert refusals_of(lambda: logger.warning("paid")) == []
    assert Path("new").read_text() == "paid"


@pytest.mark.filterwarnings("ignore::ResourceWarning")
def test_a_finalizer_is_no_effect():
    garbage = [tempfile.TemporaryDirectory(), tempfile.NamedTemporaryFile()]  # noqa: SIM115
    assert refusals_of(garbage.clear) == []


def test_an_exporter_of_spans_is_no_effect_but_the_code_in_a_span_is(world):
    trace = pytest.importorskip("opentelemetry.sdk.trace")
    export = pytest.importorskip("opentelemetry.sdk.trace.export")
    provider = trace.TracerProvider()

    def write():
        Path("new").write_text("new")

    with open("spans", "w") as spans:
        provider.add_span_processor(export.SimpleSpanProcessor(export.ConsoleSpanExporter(out=spans)))
        traced = provider.get_tracer("shop").start_as_current_span("write")(write)
        assert refusals_of(traced) == [refusal_at(write.__code__.co_firstlineno + 1)]
    assert Path("spans").read_text()


def test_the_collector_may_finalize_a_generator_of_a_step_in_workflow_code():
    async def events():
        yield

    async def left_open():
        await anext(generator := events())
        return [generator]

    async def code():
        left.clear()
        await echo()

    with contextlib.closing(asyncio.new_event_loop()) as program:
        left = program.run_until_complete(left_open())
        # Its finalizer wakes that loop through a socket.
        assert Played(code, guard=guard.Guard("pause")).first == "step 1"
        program.run_until_complete(asyncio.sleep(0))
