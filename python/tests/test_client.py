"""Runs, channels and promises on real nodes."""

import asyncio
import inspect
import multiprocessing
import pickle
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import httpx
import pytest

import slct
from programs import PATIENCE, ROOT, wait_for


@contextmanager
def raises(kind, code, match=None):
    with pytest.raises(kind, match=match) as caught:
        yield caught
    assert caught.value.code == code


def test_a_run_is_started_once_told_and_read(client, name):
    key = f"{name} /?#%+ü"
    run = client.start("letters", 2, id=key, labels={"test": name}, version=1)
    again = client.start("letters", 2, id=key)
    assert (run.id, run.created, again.created) == (f"letters/{key}", True, False)
    with raises(slct.SlctError, "exists"):
        client.start("letters", 3, id=key)
    with raises(slct.SlctError, "not_ready"):
        run.result(timeout=0.05)
    for data, request_id in [("a", "1"), ("a", "1"), (None, "2")]:
        run.tell("letter", data, request_id=request_id)
    assert run.result(timeout=PATIENCE) == ["a", None]
    info = run.get()
    assert (info.id, info.type, info.status, info.input, info.code_version) == (run.id, "letters", "completed", 2, "1")
    assert abs(info.ended_at - datetime.now(timezone.utc)) < timedelta(minutes=1)
    assert [record.kind for record in run.timeline()] == ["start", "message", "message", "end"]
    assert [one.id for one in client.list(type="letters", status="completed", labels={"test": name})] == [run.id]
    with raises(slct.SlctError, "ended"):
        run.tell("letter")


def test_a_run_is_started_with_its_first_message(client, name):
    def tell(data, **options):
        return client.start_and_tell("letters", 2, id=name, inbox="letter", data=data, request_id=data, **options)

    assert [tell(data).created for data in "aab"] == [True, True, False]
    assert client.run(f"letters/{name}").result(timeout=PATIENCE) == ["a", "b"]
    with raises(slct.SlctError, "ended"):
        tell("c")
    assert tell("c", if_ended="restart").created
    assert tell("d").result(timeout=PATIENCE) == ["c", "d"]


def test_a_signal_waits_for_a_run_that_has_not_started(client, name):
    with raises(slct.SlctError, "not_found"):
        client.run(f"letters/{name}").tell("letter", "a")
    client.run(f"letters/{name}").tell("letter", "b", ahead=True)
    assert client.start("letters", 1, id=name).result(timeout=PATIENCE) == ["b"]


def test_an_event_waits_for_its_window(client, name):
    client.add_event("unserved", name, {"n": 1})
    records = client.run(f"unserved/{name}").timeline()
    assert [(one.name, one.output) for one in records if one.status == "unread"] == [("event", {"n": 1})]


@pytest.mark.parametrize("stream", ["a/b ü", ".."])
def test_a_stream_is_followed_and_continued(cluster, client, stream):
    run = client.start("talk", stream)
    values = list(run.subscribe(stream, Decimal))
    assert [(one.offset, one.step_name, one.attempt) for one in values] == [(n, "talk", n // 2 + 1) for n in range(4)]
    assert [one.value for one in values if not values[-1].supersedes(one)] == [Decimal(21), Decimal(22)]
    assert run.get().streams == {stream: 4}
    with raises(slct.SlctError, "not_found", "a new run"):
        next(run.subscribe(stream, from_=3, run="1-1"))

    async def rest():
        async with slct.AsyncClient(cluster.endpoints, namespace="test") as other:
            return [one async for one in other.run(run.id).subscribe(stream, from_=3, run=values[0].run, follow=False)]

    assert asyncio.run(rest()) == values[3:]


def test_a_timeline_has_all_its_pages(client):
    run = client.start("large", 5)
    run.result(timeout=PATIENCE)
    assert [len(record.output) for record in run.timeline() if record.kind == "step"] == [400_000] * 5


def test_a_namespace_keeps_runs_apart(cluster, client, name):
    other = slct.Client(cluster.endpoints, namespace=name)
    ids = [other.start("idle", id=key).id for key in "abc"]
    assert [run.id for run in other.list()] == ids
    assert [run.id for run in other.list(limit=2)] == ids[:2]
    assert slct.Client(cluster.endpoints).run(f"{name}:idle/a").get().status == "pending"
    with raises(slct.SlctError, "not_found"):
        client.run("idle/a").get()


@pytest.mark.parametrize(("action", "code"), [("cancel", "cancelled"), ("terminate", "terminated")])
def test_a_run_is_ended(client, action, code):
    run = client.start("letters", 1)
    getattr(run, action)("not needed")
    with raises(slct.Failure, code):
        run.result(timeout=PATIENCE)


def test_a_failed_run_is_retried_and_forked(client, name):
    run = client.start("second-try")
    with raises(slct.Failure, "early", "^not yet$") as caught:
        run.result(timeout=PATIENCE)
    assert caught.value.details == {"n": 1}
    assert [(one.id, one.name) for one in run.retry(dry_run=True).again] == [(run.id, "second")]
    assert run.get().status == "failed"
    run.retry()
    first = run.result(timeout=PATIENCE)
    assert run.preview_fork(id=name, from_="second").dry_run
    fork = run.fork(id=name, from_="second", force=True)
    assert (fork.id, fork.get().fork_of) == (f"second-try/{name}", run.id)
    assert [record.output for record in fork.timeline() if record.name == "first"] == [first]


def test_a_result_waits_through_a_pause_but_not_through_a_bug(cluster, client):
    with raises(slct.SlctError, "not_ready", "paused.*a bug"):
        client.start("bug").result()
    run = client.start("letters", 1)
    state = f"{cluster.endpoints[0]}/state/test:{run.id.replace('/', '%2F')}"
    httpx.put(f"{state}/pause", json={"Reason": "stock check"}, trust_env=False).raise_for_status()
    with raises(slct.SlctError, "not_ready", "stock check"):
        run.result(timeout=0.05)
    with ThreadPoolExecutor() as threads:
        result = threads.submit(run.result, timeout=PATIENCE)
        run.tell("letter", 1)
        httpx.put(f"{state}/resume", trust_env=False).raise_for_status()
        assert result.result() == [1]


def test_promises(client):
    kept, broken = client.start("promise"), client.start("promise")
    promise = client.recv(f"{kept.id}.promise", timeout=PATIENCE).value
    client.resolve(promise, {"yes": True})
    client.reject(client.recv(f"{broken.id}.promise", timeout=PATIENCE).value, KeyError("gone"))
    assert kept.result(timeout=PATIENCE) == {"yes": True}
    with raises(slct.Failure, "KeyError", "gone"):
        broken.result(timeout=PATIENCE)
    with raises(slct.SlctError, "closed"):
        client.resolve(promise)


def test_channels_and_selects(client, name):
    with raises(slct.SlctError, "not_ready"):
        client.send(name, 1, timeout=0.05)
    assert client.select(never=slct.recv(None), timeout=slct.after(0.05)).tag == "timeout"
    assert client.select(job=slct.recv(name), none=slct.otherwise()).tag == "none"
    client.make_channel(name, 3)
    assert client.select("order", sent=slct.send(name, "1.10"), due=slct.at(datetime.now(timezone.utc))).tag == "sent"
    client.send(name, None)
    client.send(name, "text")
    assert client.get_channel(name) == slct.ChannelInfo(name, buffer=3, values=3, senders=0, receivers=0, closed=False)
    client.close_channel(name, "the end")
    assert client.select(job=slct.recv(name, Decimal)) == slct.Selected("job", Decimal("1.10"), ok=True)
    assert client.recv(name) == slct.Received(None, ok=True)
    with raises(slct.SlctError, "invalid_value") as caught:
        client.recv(name, int)
    assert caught.value.details["value"] == "text"
    assert client.recv(name, int) == slct.Received("the end", ok=False)
    with raises(slct.SlctError, "closed"):
        client.send(name, 1)
    client.delete_channel(name)


@pytest.mark.parametrize(
    ("call", "code"),
    [
        (lambda client: client.start("a/b"), "bad_id"),
        (lambda client: client.start("a", id=""), "bad_id"),
        (lambda client: client.start("a", id="\ud800"), "invalid_value"),
        (lambda client: client.start("a", object()), "invalid_value"),
        (lambda client: client.start("a", "x" * 5_000_000), "too_large"),
        (lambda client: client.start("a", start_at=datetime(2026, 1, 1)), "bad_request"),
        (lambda client: client.run("a/1").tell("x", request_id="a\nb"), "bad_request"),
        (lambda client: client.recv(""), "bad_id"),
        (lambda client: client.recv("a", timeout="1s"), "bad_request"),
        (lambda client: client.select(job="jobs"), "bad_request"),
        (lambda client: client.list(status="done"), "bad_request"),
    ],
)
def test_a_wrong_call_stores_nothing(client, call, code):
    with raises(slct.SlctError, code):
        call(client)
    assert client.list(type="a") == []


def test_the_async_client_has_the_same_calls(cluster, name):
    for blocking, other in [(slct.Client, slct.AsyncClient), (slct.Run, slct.AsyncRun)]:
        for method in [one for one in vars(blocking) if not one.startswith("_") and one not in ("close", "created")]:
            assert (
                inspect.signature(getattr(other, method)).parameters
                == inspect.signature(getattr(blocking, method)).parameters
            )
    client = slct.AsyncClient(cluster.endpoints, namespace="test")

    async def use():
        runs = await asyncio.gather(*(client.start("echo", n) for n in range(20)))
        assert await asyncio.gather(*(run.result() for run in runs)) == list(range(20))
        assert await (await runs[3].fork()).result() == 3
        got, _ = await asyncio.gather(client.select(job=slct.recv(name)), client.send(name, "x"))
        assert got.value == "x"

    asyncio.run(use())
    # A client belongs to no event loop.
    asyncio.run(use())
    asyncio.run(client.aclose())


def test_a_cancelled_receive_stops_waiting(cluster, client, name):
    client.make_channel(name, 1)

    async def give_up():
        waiting = asyncio.create_task(slct.AsyncClient(cluster.endpoints, namespace="test").recv(name))
        await asyncio.to_thread(wait_for, lambda: client.get_channel(name).receivers == 1)
        waiting.cancel()

    asyncio.run(give_up())
    wait_for(lambda: client.get_channel(name).receivers == 0, 10)


@pytest.mark.parametrize("is_select", [False, True])
def test_cancelled_receives_lose_no_value_and_keep_the_order(cluster, client, name, is_select):
    client.make_channel(name, 100)
    for value in range(40):
        client.send(name, value)

    async def receive_impatiently():
        own, values, timeout = slct.AsyncClient(cluster.endpoints, namespace="test"), [], 0.0
        while len(values) < 40:
            call = asyncio.create_task(own.select(got=slct.recv(name)) if is_select else own.recv(name))
            await asyncio.wait([call], timeout=timeout)
            if call.cancel():
                await asyncio.wait([call])
                timeout += 0.001
                assert timeout < 1, values
            else:
                values.append(call.result().value)
                timeout = 0.0
        return values

    assert asyncio.run(receive_impatiently()) == list(range(40))


@pytest.mark.parametrize("closes", [False, True])
def test_the_value_of_a_cancelled_receive_returns_to_its_channel(cluster, client, name, closes):
    client.make_channel(name, 1)

    async def give_up():
        own = slct.AsyncClient(cluster.endpoints, namespace="test")
        waiting = asyncio.create_task(own.recv(name))
        await asyncio.to_thread(wait_for, lambda: client.get_channel(name).receivers == 1)
        # This call blocks the event loop, so the task cannot take its response.
        client.send(name, "on its way")
        waiting.cancel()
        await asyncio.wait([waiting])
        if closes:
            await own.aclose()
            assert client.get_channel(name).values == 1

    asyncio.run(give_up())
    assert client.recv(name, timeout=PATIENCE).value == "on its way"


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_client_works_after_a_fork(client, name):
    client.make_channel(name, 1)
    multiprocessing.get_context("fork").Process(target=client.send, args=(name, "from the child"), daemon=True).start()
    assert client.recv(name, timeout=PATIENCE).value == "from the child"


def test_a_client_finds_a_host_after_the_main_thread_has_ended(cluster):
    program = f"""
import slct, threading
slct.Client("{cluster.endpoints[0]}").list(type="none")
def late():
    threading.main_thread().join()
    print(slct.Client("{cluster.endpoints[0].replace("127.0.0.1", "localhost")}").list(type="none"))
threading.Thread(target=late).start()
"""
    assert subprocess.check_output([sys.executable, "-c", program], cwd=ROOT / "python", text=True) == "[]\n"


@pytest.mark.parametrize("error", [slct.SlctError("ended", "text", 409, {"a": 1}), slct.Failure("text", "code", [1])])
def test_an_error_can_pass_between_processes(error):
    copy = pickle.loads(pickle.dumps(error))
    assert (str(copy), vars(copy)) == (str(error), vars(error))
