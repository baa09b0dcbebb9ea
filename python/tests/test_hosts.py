"""The package inside a program that forks, ends its event loop, blocks, or replaces its threads."""

import os
import subprocess
import sys
import textwrap

import pytest

from programs import PATIENCE, ROOT, wait_for

PRELUDE = """
import asyncio, os, signal, sys, threading, slct
client, queue = slct.Client(), sys.argv[1]
"""


@pytest.fixture
def output_of(cluster, name):
    """Runs a program to its end. It has a `client`, and `name` as its `queue`."""
    env = {"SLCT_ENDPOINTS": ",".join(cluster.endpoints), "SLCT_NAMESPACE": "test", "PYTHONPATH": f"{ROOT}/python"}

    def output_of(program, first=""):
        command = sys.executable, "-uc", first + PRELUDE + textwrap.dedent(program), name
        return subprocess.check_output(command, env=os.environ | env, text=True, timeout=PATIENCE).strip()

    return output_of


def test_a_child_has_neither_the_signal_handlers_nor_the_connections_of_the_worker(output_of):
    program = """
        import gc, multiprocessing, socket, time
        # With one node and one slot, the worker opens no socket while it forks.
        client = slct.Client(os.environ["SLCT_ENDPOINTS"].split(",")[0])
        worker, forking = slct.Worker(client, lease=60, concurrency=1), multiprocessing.get_context("fork")

        def look():
            sockets = [one for one in gc.get_objects() if type(one) is socket.socket and one.fileno() >= 0]
            print(any(one.family == socket.AF_INET for one in sockets))
            print(signal.getsignal(signal.SIGINT) is signal.default_int_handler)

        @worker.activity(queue)
        def fork():
            looking, sleeping = forking.Process(target=look), forking.Process(target=time.sleep, args=(20,))
            looking.start()
            looking.join()
            sleeping.start()
            sleeping.terminate()
            sleeping.join()
            print(sleeping.exitcode)
            os.kill(os.getpid(), signal.SIGTERM)

        signal.signal(signal.SIGINT, signal.default_int_handler)
        client.start(queue, activity="fork")
        worker.run()
    """
    assert output_of(program).split() == ["False", "True", "-15"]


def test_many_calls_share_few_connections_and_waits_do_not_hold_them_up(output_of):
    program = """
        opened = []
        sys.addaudithook(lambda event, _: event == "socket.connect" and opened.append(event))

        async def main():
            client = slct.AsyncClient(os.environ["SLCT_ENDPOINTS"].split(",")[0])
            await asyncio.gather(*(client.list(type=queue) for _ in range(150)))
            print(len(opened))
            await asyncio.gather(*(client.recv(queue) for _ in range(65)), client.close_channel(queue))

        asyncio.run(main())
    """
    assert int(output_of(program)) < 100


def test_a_client_reuses_its_connection_and_closes_it_when_it_is_dropped(output_of):
    program = """
        import gc, time
        opened = []
        sys.addaudithook(lambda event, args: event == "socket.connect" and opened.append(args[0]))
        client = slct.Client(os.environ["SLCT_ENDPOINTS"].split(",")[0])
        for _ in range(5):
            client.list(type=queue)
        del client
        while opened[0].fileno() >= 0:
            gc.collect()
            time.sleep(0.01)
        print(len(opened))
    """
    assert output_of(program) == "1"


def test_an_error_names_the_limit_of_open_files(output_of):
    program = """
        import resource
        client.list(type=queue)
        other = slct.Client(retry_for=60)
        resource.setrlimit(resource.RLIMIT_NOFILE, (3, 3))

        import logging
        class Report(logging.Handler):
            def emit(self, record):
                print(record.getMessage())
                os._exit(0)

        logging.getLogger("slct").addHandler(Report())
        logging.getLogger("slct").setLevel(logging.DEBUG)
        other.list(type=queue)
    """
    assert "ulimit -n" in output_of(program)


@pytest.mark.parametrize("last_line", ["pass", "serving.cancel(); await asyncio.sleep(0)"])
def test_the_end_of_main_releases_the_task_of_a_coroutine(output_of, client, call, name, last_line):
    program = f"""
        worker, begun = slct.Worker(client, grace=3600, lease=3600), asyncio.Event()

        @worker.activity(queue)
        async def pay():
            begun.set()
            await asyncio.Event().wait()

        async def main():
            serving = asyncio.create_task(worker.run_async())
            await begun.wait()
            {last_line}

        asyncio.run(main())
    """
    call("pay", retry={"never": ["CancelledError"]})
    output_of(program)
    wait_for(lambda: client.list(type=name, status="pending"))


def test_a_thread_of_a_coroutine_does_not_outlast_the_grace(output_of):
    program = """
        worker = slct.Worker(client, grace=0, lease=60)

        @worker.activity(queue)
        async def export():
            parsed = await asyncio.gather(*(asyncio.to_thread(int, text) for text in "7x"), return_exceptions=True)
            print(parsed[0], type(parsed[1]).__name__)
            await asyncio.to_thread(lambda: worker.stop() or threading.Event().wait())

        client.start(queue, activity="export")
        worker.run()
        print("returned")
    """
    assert output_of(program).split() == ["7", "ValueError", "returned"]


def test_a_worker_says_that_the_interpreter_lock_has_held_it_up(output_of):
    program = """
        import ctypes, logging
        logging.basicConfig(stream=sys.stdout)
        worker = slct.Worker(client, lease=1)

        @worker.activity(queue)
        def parse():
            ctypes.PyDLL(None).sleep(1)
            worker.stop()

        client.start(queue, activity="parse")
        worker.run()
    """
    assert "holds the interpreter lock, set `lease`" in output_of(program)


def test_under_gevent_a_call_blocks_only_its_greenlet_and_leaves_no_running_loop(output_of):
    pytest.importorskip("gevent")
    program = """
        receiving = gevent.spawn(client.recv, queue)
        client.send(queue, "sent")
        print(receiving.get().value, asyncio.run(asyncio.sleep(0, "ran")))
        try:
            slct.Worker(client).run()
        except RuntimeError as error:
            print(error)
    """
    output = output_of(program, first="import gevent.monkey; gevent.monkey.patch_all()")
    assert output.startswith("sent ran\nA worker needs real threads")
