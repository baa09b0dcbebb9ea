"""Executions without a host: these events lead to these commands."""

import asyncio
import contextlib
import dataclasses
import decimal
import inspect
import json
import os
import pickle
import subprocess
import sys
import threading
import uuid
from collections.abc import Iterator
from concurrent.futures import Future

import pytest

import slct
from programs import ROOT, manual_blocks
from slct._workflows.failures import read_failure, write_error
from slct._workflows.replay.executions import THREADS_KEPT_MAX
from slct._workflows.session.responses import PartReader, ResponseReader
from turns import BYTES_MAX, CANCEL, CANCELLED, Played, echo, error, plain, value

pytestmark = pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")


def line_of(function, offset):
    return f"test_workflow_turns.py:{function.__code__.co_firstlineno + offset}"


def test_tasks_are_branches_and_commands_have_their_line():
    async def code():
        both = asyncio.gather(echo(), slct.inbox("go"), slct.inbox("go"), asyncio.sleep(0.1))
        return await both

    run = Played(code)
    assert run.first == "branch 1, branch 2, branch 3, branch 4, step 1.1, select 2.1, select 3.1, select 4.1"
    assert {one["Place"] for one in run.commands} == {line_of(code, 1)}
    assert run.last["Cases"] == [{"After": 100}]
    assert run(value("4.1"), value("3.1", "c"), value("2.1", "b"), value("1.1", "a")) == "end"
    assert run.last["Value"] == ["a", "b", "c", None]


def test_queues_locks_events_and_shields():
    async def code():
        queue, lock, few, event = asyncio.Queue(), asyncio.Lock(), asyncio.Semaphore(1), asyncio.Event()

        async def lane():
            await event.wait()
            async with few, lock:
                await queue.put(await asyncio.shield(echo()))

        lanes = [asyncio.create_task(lane()) for _ in "ab"]
        event.set()
        return [await queue.get() for _ in lanes]

    run = Played(code)
    assert run.first == "branch 1, branch 2, branch 1.1, step 1.1.1"
    assert run(value("1.1.1", "a")) == "branch 2.1, step 2.1.1"
    assert (run(value("2.1.1", "b")), run.last["Value"]) == ("end", ["a", "b"])


def test_the_sets_of_wait_have_one_order():
    async def code():
        done, _ = await asyncio.wait([asyncio.create_task(echo()) for _ in range(8)])
        return [task.result() for task in done]

    runs = [Played(code) for _ in range(5)]
    for run in runs:
        run(*(value(f"{n}.1", n) for n in range(1, 9)))
    assert len({str(run.last["Value"]) for run in runs}) == 1


def test_as_completed_takes_only_tasks():
    async def coroutines():
        with contextlib.suppress(RuntimeError):
            return [await one for one in asyncio.as_completed([echo(), echo()])]

    async def tasks():
        return [await one for one in asyncio.as_completed([asyncio.create_task(echo()) for _ in "ab"])]

    assert "as_completed starts coroutines" in Played(coroutines).last["Message"]
    run = Played(tasks)
    assert (run(value("2.1", "b"), value("1.1", "a")), run.last["Value"]) == ("end", ["b", "a"])


async def with_timeout():
    async with asyncio.timeout(86400.001):
        job = await slct.recv("jobs")
    return await echo(job)


async def with_wait_for():
    return await echo(await asyncio.wait_for(slct.recv("jobs"), 86400.001))


@pytest.mark.parametrize("code", [with_timeout, with_wait_for])
def test_a_timeout_loses_no_value(code):
    run = Played(code)
    assert (run.first, run.commands[0]["Cases"]) == ("select 1, select 2", [{"After": 86_400_001}])
    assert (run(value("1")), run(value("2", "job"))) == ("interrupt 2", "step 3")
    assert Played(code)(value("2", "job")) == "drop 1, step 3"
    assert Played(code)(value("1"), value("2", "job")) == "interrupt 2, step 3"


@pytest.mark.parametrize("then", [echo, lambda: asyncio.Event().wait()])
def test_the_wait_after_an_overtaken_cancellation_raises_it(then):
    async def code():
        slct.set_vars(job=await slct.recv("jobs"))
        await then()

    run = Played(code)
    assert (run(CANCEL), run(value("1", "job")), run.last["Error"]) == ("interrupt 1", "vars, drop 1, end", CANCELLED)
    assert run.commands[1]["Unread"]


def test_a_timeout_in_a_cleanup_does_not_cancel_again():
    async def code():
        try:
            await echo()
        finally:
            await with_timeout()

    run = Played(code)
    assert (run(CANCEL), run(error("1"))) == ("interrupt 1", "select 2, select 3")
    assert (run(value("2")), run(value("3")), run(value("4"))) == ("interrupt 3", "step 4", "end")
    assert run.last["Error"] == CANCELLED


def test_causes_have_the_timer_and_all_that_it_has_interrupted():
    async def code():
        try:
            async with asyncio.timeout(1), asyncio.TaskGroup() as group:
                group.create_task(echo())
                group.create_task(echo())
        except TimeoutError as late:
            raise slct.Failure("late") from late

    run = Played(code)
    run(value("1"), error("2.1"), error("3.1"))
    assert sorted(run.last["Causes"]) == ["1", "2.1", "3.1"]


@pytest.mark.parametrize("other, ending", [(slct.Failure("b"), "end"), (KeyError("b"), "bug")])
def test_a_group_counts_by_its_leaves(other, ending):
    async def code():
        try:
            await echo()
        except slct.Failure as failure:
            raise ExceptionGroup("all", [ExceptionGroup("inner", [failure]), other]) from None  # noqa: F821

    run = Played(code)
    assert run(error("1", {"Message": "a"})) == ending
    assert run.last.get("Causes") == (["1"] if ending == "end" else None)


def test_a_bug_has_its_class_frames_and_line():
    async def code():
        return {}["key"]

    bug = Played(code).last
    assert (bug["Do"], bug["Class"], bug["Place"]) == ("bug", "KeyError", line_of(code, 1))
    assert bug["Frames"][0].startswith("code (")


async def spinning():
    while True:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(0)


async def dropped_step():
    echo()
    await echo()


async def dropped_send():
    slct.send("jobs", 1)


async def exiting():
    sys.exit(1)


async def failing_callback():
    asyncio.get_running_loop().call_soon(lambda: 1 / 0)
    await echo()


async def calling_a_plain_step():
    plain()


async def using_a_client():
    await slct.AsyncClient("http://unused.invalid").run("w/2").get()


async def large_call():
    await slct.call("other", "x" * BYTES_MAX)


@pytest.mark.parametrize(
    "code, message",
    [
        (lambda: asyncio.to_thread(int), "cannot do I/O or use threads (run_in_executor)"),
        (lambda: asyncio.to_thread(dropped_step), "cannot run dropped_step in a thread"),
        (lambda: asyncio.wrap_future(Future()), "cannot do I/O or use threads (wrap_future)"),
        (using_a_client, "cannot use a client"),
        (spinning, "spins without a wait"),
        (dropped_step, "echo is never awaited"),
        (dropped_send, "slct.send is never awaited"),
        (lambda: (slct.after(1), None)[1], "Give it to slct.block"),
        (exiting, "1"),
        (failing_callback, "division by zero"),
        (calling_a_plain_step, "await plain.aio("),
        (large_call, "The largest part is a `call`"),
        (lambda: "x" * BYTES_MAX, "The largest part is its result"),
        (lambda: object(), "result is of type object"),
        (lambda: slct.map(echo, {"a"}), "sorted(items)"),
        (lambda: slct.select(step=echo()), "use asyncio.wait"),
        (lambda: slct.block(slct.inbox(b"go")), "is no JSON"),
    ],
)
def test_mistakes_pause_the_run(code, message):
    run = Played(code)
    assert (run.last["Do"], message in run.last["Message"]) == ("bug", True), run.last


def test_a_step_that_is_given_to_a_thread_is_a_step():
    async def threads():
        await asyncio.gather(asyncio.to_thread(plain), asyncio.get_running_loop().run_in_executor(None, plain))

    assert (Played(threads).last["Do"], Played(threads).last["Name"]) == ("step", "plain")


def test_what_is_not_awaited_is_not_lost(caplog):
    async def telling():
        slct.tell("w/2", "go")
        slct.call("other")

    async def forgetting():
        task = asyncio.create_task(echo())
        await slct.inbox("go")
        return task.done()

    run = Played(telling)
    assert (run.first, run(value("1")), run(value("4"))) == ("tell 1, call 3", "select 4", "end")
    for code, events in [(telling, [error("1")]), (forgetting, [error("1.1"), value("2")])]:
        run = Played(code)
        assert (run(*events), run.last["Error"]) == ("end", CANCELLED)


@pytest.mark.parametrize("is_async", [True, False])
def test_leaving_memory_unwinds_the_code_without_commands(is_async):
    seen = []

    async def coroutine():
        try:
            await slct.inbox("go")
        finally:
            seen.append("bare")
            seen.append(await echo())

    def function():
        try:
            slct.block(slct.inbox("go"))
        finally:
            seen.append("bare")
            seen.append(plain())

    run = Played(coroutine if is_async else function)
    run.forget()
    assert seen == ["bare"]


def test_code_that_swallows_every_cancellation_leaves_memory_too():
    seen = []

    async def code():
        try:
            while True:
                with contextlib.suppress(asyncio.CancelledError):
                    await echo()
        finally:
            seen.append("closed")

    Played(code).forget()
    assert seen == ["closed"]


def iteration(n):
    return {"Op": "1", "Branch": f"1@{n}", "Value": n}


def looping(on_cancel):
    async def body(n: int):
        try:
            await slct.inbox("go")
        except asyncio.CancelledError:
            return on_cancel()
        return n + 1

    async def code():
        return await echo(await slct.loop(body, 0))

    return Played(code)


def test_a_loop_holds_a_cancellation_while_it_waits_for_the_host():
    run = looping(lambda: slct.Done("handled"))
    assert (run.first, run(iteration(0)), run(value("1@0.1"))) == ("loop 1", "select 1@0.1", "next 1")
    assert (run(CANCEL), run(iteration(1))) == ("", "select 1@1.1, interrupt 1@1.1")
    assert (run(error("1@1.1")), run.last["Done"], run(value("1"))) == ("next 1", True, "end")
    assert looping(int)(CANCEL, value("1")) == "end"
    run = looping(int)
    assert (run(CANCEL, error("1", {"Message": "other"})), run.last["Error"]) == ("end", CANCELLED)


def test_a_body_that_swallows_a_cancellation_ends_its_loop():
    run = looping(lambda: 1)
    run(iteration(0), CANCEL)
    assert (run(error("1@0.1")), run.last["Error"]) == ("next 1", CANCELLED)
    assert (run(error("1")), run.last["Error"]) == ("end", CANCELLED)


def test_an_iteration_ends_its_tasks_and_may_catch_a_task_group():
    seen = []

    async def beside():
        try:
            await asyncio.sleep(60)
        finally:
            seen.append("unwound")

    async def body(n: int):
        seen.append(asyncio.create_task(beside()))
        with contextlib.suppress(Exception):
            async with asyncio.TaskGroup() as group:
                group.create_task(echo())
        return n + 1

    async def code():
        await slct.loop(body, 0)

    run = Played(code)
    assert run(iteration(0)) == "branch 1@0.1, branch 1@0.2, select 1@0.1.1, step 1@0.2.1"
    assert (run(error("1@0.2.1")), run.last["Value"], seen[1:]) == ("drop 1@0.1.1, next 1", 1, ["unwound"])
    assert run(value("1@0.1.1")) == ""


async def tidy():
    try:
        await slct.inbox("never")
    finally:
        await asyncio.gather(echo())


@pytest.mark.parametrize("event", [value("2"), error("2", {"Message": "no"})])
def test_the_end_of_a_run_waits_for_the_cleanup_of_its_tasks(event):
    async def code():
        task = asyncio.create_task(tidy())
        await echo()
        return task.done()

    run = Played(code)
    assert (run(event), run(error("1.1"))) == ("interrupt 1.1", "branch 1.2, step 1.2.1")
    assert (run(value("1.2.1")), set(run.last.get("Causes", ()))) == (
        "end",
        {"1.1", "2"} if "Error" in event else set(),
    )


def test_the_end_of_a_run_does_not_interrupt_a_cleanup():
    async def code():
        await asyncio.gather(tidy(), echo())

    run = Played(code)
    assert (run(CANCEL), run(error("1.1"))) == ("interrupt 1.1, interrupt 2.1", "branch 1.2, step 1.2.1")
    assert (run(error("2.1")), run(value("1.2.1")), run.last["Error"]) == ("", "end", CANCELLED)


def test_a_timer_that_could_not_be_set_pauses_the_run():
    async def code():
        await asyncio.sleep(60)

    run = Played(code)
    assert (run(error("1", {"Message": "too many waits"})), run.last["Place"]) == ("bug", line_of(code, 1))
    assert "too many waits" in run.last["Message"]


@pytest.mark.parametrize("delay", [1e13, float("inf")])
def test_a_timer_beyond_the_longest_never_fires(delay):
    async def code():
        await asyncio.sleep(delay)

    assert Played(code).last["Cases"] == [{"Recv": None}]


def test_a_library_may_cancel_in_each_round_until_the_step_has_ended():
    async def code():
        def insist():
            if task.cancel():
                asyncio.get_running_loop().call_soon(insist)

        task = asyncio.create_task(echo())
        await slct.inbox("go")
        insist()
        await asyncio.wait([task])

    run = Played(code)
    assert (run(value("2")), run(error("1.1"))) == ("interrupt 1.1", "end")


def test_a_task_can_be_made_of_a_case():
    async def code():
        return await asyncio.create_task(slct.inbox("go"))

    run = Played(code)
    assert (run(value("1.1", "a")), run.last["Value"]) == ("end", "a")


@dataclasses.dataclass
class Ticket:
    seats: int = 1
    id: uuid.UUID = dataclasses.field(default_factory=uuid.uuid4)


def test_a_default_that_differs_in_each_replay_must_be_sent():
    async def code(_: Ticket):
        await slct.inbox("more", Ticket)

    assert "input lacks a field whose default changes" in Played(code, start={"Input": {}}).last["Error"]["Message"]
    run = Played(code, start={"Input": {"id": str(uuid.uuid4())}})
    assert (run.first, run(value("1", {}))) == ("select 1", "refuse 1")


def test_a_limit_names_a_field_as_python_does():
    pydantic = pytest.importorskip("pydantic")

    class Usage(pydantic.BaseModel):
        tenant_id: str = pydantic.Field(alias="tenantId")

    @dataclasses.dataclass
    class Job:
        usage: Usage

    def declared(key):
        def code(_: Job): ...

        return slct.workflow(version=1, concurrency=slct.Limit(1, key))(code).declare()["Concurrency"]

    assert declared("usage.tenant_id") == declared("usage.tenantId") == [{"Limit": 1, "Key": "usage.tenantId"}]
    with pytest.raises(TypeError, match="names the field tenant, but Usage has"):
        declared("usage.tenant")


def test_a_map_waits_for_its_running_items_after_a_failure():
    async def code():
        await slct.map(echo, range(5), concurrency=2)

    run = Played(code)
    assert run(value("1", 2)) == "item 1.1, item 1.2, step 1.1.1, step 1.2.1"
    assert run(value("1.1.1")) == "finish 1.1, item 1.3, step 1.3.1"
    assert run(error("1.3.1", {"Message": "no"})) == "finish 1.3, interrupt 1.2.1"
    assert run(error("1.2.1")) == "finish 1.2, finish 1, end"
    assert (run.last["Error"]["Message"], run.last["Causes"]) == ("no", ["1.3.1", "1.2.1"])


def test_the_fingerprint_of_a_map_is_the_same_in_every_process():
    items = "[{'tags': set('abcdef'), **dict.fromkeys(set('uvw'))}, object(), %s]"

    def fingerprint(seed, last):
        program = f"from slct._workflows.maps import fingerprint; print(fingerprint({items % last}))"
        env = os.environ | {"PYTHONHASHSEED": seed}
        return subprocess.check_output([sys.executable, "-c", program], env=env, cwd=ROOT / "python")

    assert fingerprint("1", 1) == fingerprint("2", 1) != fingerprint("1", 2)


@pytest.mark.parametrize(
    "older, moved, answers",
    [
        ([], None, [True, True]),
        ([{"Version": "2", "In": ""}], None, [False, True]),
        ([{"Version": "2", "In": "4@1."}], None, [True, True]),
        ([], "1", [False, False]),
        ([], "2", [True, False]),
        ([], "10", [True, True]),
        ([], "beta", [False, False]),
    ],
)
def test_since(older, moved, answers):
    run = Played(lambda: [slct.since(2), slct.since(3)], start={"Older": older}, Moved=moved)
    assert run.last["Value"] == answers


def test_a_replay_stops_at_a_command_whose_answer_is_not_stored():
    async def code():
        await echo(), await echo(), await slct.promise(), await echo()

    turns = [[value(op)] for op in "123"]
    [answer] = Played(code).executions.take({"Is": "turns", "N": 2, "Run": 1, "Turns": turns})
    assert [[one["Do"] for one in turn] for turn in json.loads(answer)["Turns"]] == [["step"], ["promise"]]


def test_what_a_plain_def_waits_for_has_its_context():
    async def precision():
        return decimal.getcontext().prec

    def code():
        with decimal.localcontext(prec=3):
            inside = slct.block(precision()), slct.block(slct.map(lambda _: slct.block(precision()), [1]))
        return [*inside, slct.block(precision())]

    run = Played(code)
    run(value("1", 10))
    assert run.last["Value"] == [3, [3], decimal.getcontext().prec]


def test_the_oldest_plain_def_is_evicted():
    run, before = Played(lambda: slct.block(slct.inbox("go"))), set(threading.enumerate())
    start = {"Is": "turns", "N": 2, "Turns": [[{"Start": run.start}]]}
    answers = [run.executions.take(start | {"Run": n}) for n in range(2, THREADS_KEPT_MAX + 2)]
    assert [json.loads(one) for answer in answers for one in answer[1:]] == [{"Is": "evict", "Run": 1}]
    threads = set(threading.enumerate()) - before
    run.executions.forget_all()
    for thread in (one for one in threads if one.name == "slct-workflow"):
        thread.join()


def test_subclasses_of_failure_come_back_as_themselves():
    @dataclasses.dataclass
    class Late(slct.Failure):
        days: tuple[int, int]

    class Bank:
        class Declined(slct.Failure):
            pass

    class Shop:
        class Declined(slct.Failure):
            pass

    def again(failure):
        return read_failure(json.loads(json.dumps(write_error(failure))), [])

    assert again(again(Late((1, 2)))) == Late((1, 2))
    for kind in (Bank.Declined, Shop.Declined, slct.Failure):
        back = again(kind("no", "declined", [1]))
        assert (type(back), str(back), back.code, back.details) == (kind, "no", "declined", [1])


def test_a_step_is_an_ordinary_function_outside_of_a_workflow():
    assert (plain(1), asyncio.run(plain.aio(2)), asyncio.run(echo(3))) == (1, 2, 3)
    assert (inspect.iscoroutinefunction(echo), inspect.iscoroutinefunction(plain)) == (True, False)
    assert str(inspect.signature(plain)) == "(value: int = 0) -> int"
    assert pickle.loads(pickle.dumps(plain)) is plain
    assert slct.current_step().attempt == 1
    with pytest.raises(RuntimeError, match="only in workflow code"):
        slct.now()


@pytest.mark.parametrize("size", [1, 7, 1000])
@pytest.mark.parametrize(
    "response, body",
    [
        (b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n", b""),
        (b"HTTP/1.1 400 Bad\r\nContent-Length: 4\r\n\r\nab\r\n", b"ab\r\n"),
        (b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;x\r\n\r\n\r\n1\r\nb\r\n0\r\nA: b\r\n\r\n", b"\r\nb"),
        (b'[2,"part",1]\na\n[0,"close"]\n[1,"part",1]\nb[0,"response",1,200,{}]\n', b"a\nb"),
        (b'[2,"response",1,403,{}]\n{}', b"{}"),
    ],
)
def test_a_response_is_read_in_any_pieces(response, body, size):
    reader, read = PartReader() if response.startswith(b"[") else ResponseReader(), b""
    for at in range(0, len(response), size):
        assert not reader.is_complete
        read += reader.feed(response[at : at + size])
    assert (read, reader.is_complete) == (body, True)


def test_the_code_of_the_manual_defines_workflows():
    shared = ("guide", "waiting", "children", "changing-code")
    blocks = manual_blocks(*(f"sdk/{name}.md" for name in shared), "python/asyncio.md", "sdk/workers.md")
    exec("\n".join(blocks), names := {"__name__": __name__, "Iterator": Iterator})
    firsts = {"book": 1, "book2": 1, "licence": 1, "printing": 1, "remind": [], "tidy": "r"}
    for name, workflow in names.items():
        if isinstance(workflow, slct.Workflow):
            run = Played(workflow.function, start={"Input": firsts.get(name, {"tenant": "a", "total": 1})})
            assert run.last["Do"] in ("step", "select", "spawn", "loop"), name
            run.forget()


@dataclasses.dataclass
class Quote:
    discount: int = dataclasses.field(init=False, default=0)


@slct.step
async def quote() -> Quote:
    return Quote()


@pytest.mark.parametrize(
    ("get", "op", "discount"),
    [
        (lambda: quote(), "1", 0),
        (lambda: slct.inbox("quote", Quote), "1", 0),
        (lambda: slct.recv("quotes", Quote), "1", 0),
        (lambda: slct.call("other", returns=Quote), "2", 30),
        (lambda: slct.ask("other/1", "quote", returns=Quote), "1", 30),
    ],
)
def test_only_the_json_of_another_run_sets_the_fields_without_init(get, op, discount):
    async def code(given: Quote):
        return [given.discount, (await get()).discount]

    run = Played(code, start={"Input": {"discount": 10}})
    run(value(op, {"discount": 30}))
    assert run.last["Value"] == [0, discount]
