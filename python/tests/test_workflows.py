"""Workflows against real nodes: the examples of the manual, and what only Python has."""

import asyncio
import contextlib
import logging
import threading
from dataclasses import dataclass
from datetime import timedelta
from decimal import Decimal

import httpx
import pytest
from pydantic import BaseModel

import slct
from programs import PATIENCE, wait_for

effects = []


@pytest.fixture(autouse=True)
def no_effects():
    effects.clear()


class Order(BaseModel):
    tenant: str
    total: Decimal


@dataclass
class Receipt:
    total: Decimal
    key: str


@dataclass
class Approval:
    by: str


class NotApproved(slct.Failure):
    pass


class Short(NotApproved):
    def __init__(self, missing: Decimal, *, account: str):
        super().__init__(f"{account} lacks {missing}", "short", {"account": account})
        self.missing = missing


@slct.step(retry=slct.Retry(attempts=5, first=0.01), timeout=30)
async def charge(order: Order) -> Receipt:
    if slct.current_step().attempt == 1:
        raise ConnectionError("the bank is busy")
    return Receipt(order.total, slct.current_step().idempotency_key)


@slct.step
def note(text: str) -> str:
    effects.append(text)
    return text


@slct.workflow(version=1)
async def ship(order: Order) -> str:
    return f"shipped for {order.total}"


@slct.workflow(version=1, concurrency=slct.Limit(2, key="tenant"))
async def checkout(order: Order) -> str:
    receipt, _ = await asyncio.gather(charge(order), note.aio("reserve"))
    slct.defer(note, f"refund {receipt.total + 0}")
    slct.set_vars(paid=True)
    approve, recall = slct.inbox("approve", Approval), slct.recv("recall")
    match await slct.select(ok=approve, stop=recall, late=slct.after(timedelta(days=3))):
        case slct.Selected("ok", Approval(by=by)):
            await asyncio.sleep(0.01)
            return f"{await slct.call(ship, order)}, approved by {by}"
        case slct.Selected(tag):
            raise NotApproved(tag)


ORDER = Order(tenant="a", total=Decimal("30.10"))


def failure_of(run):
    with pytest.raises(slct.Failure) as raised:
        run.result(timeout=PATIENCE)
    return raised.value


def problem_of(run):
    return wait_for(lambda: (info := run.get()).status == "paused" and info.problem).message


def test_a_checkout_refuses_a_wrong_signal_and_ships(work):
    work(checkout, ship)
    run = work.client.start(checkout, ORDER, id="17")
    run.vars(until="paid", timeout=PATIENCE)
    run.tell("approve", {"by": 5})
    run.tell("approve", Approval("finance"))
    assert run.result(timeout=PATIENCE) == "shipped for 30.10, approved by finance"
    assert (effects, run.get().code_version) == (["reserve"], "1")


def test_a_failure_and_a_cancellation_compensate(work):
    work(checkout)
    recalled = work.client.start(checkout, ORDER)
    work.client.send("recall", None, timeout=PATIENCE)
    assert (str(failure := failure_of(recalled)), failure.class_name.endswith("NotApproved")) == ("stop", True)
    cancelled = work.client.start(checkout, ORDER)
    cancelled.vars(until="paid", timeout=PATIENCE)
    cancelled.cancel("no longer needed")
    assert (failure_of(cancelled).code, cancelled.get().status) == ("cancelled", "cancelled")
    assert effects == ["reserve", "refund 30.10"] * 2
    assert failure_of(work.client.start("checkout", {"tenant": "a"})).code == "invalid_value"


def test_errors_of_steps_are_the_same_in_a_replay(work):
    @slct.step(retry=slct.Retry(never=[LookupError]))
    def fail(is_own: bool) -> None:
        effects.append(is_own)
        raise Short(Decimal("1.50"), account="ada") if is_own else KeyError("card")

    @slct.workflow(version=1)
    async def catching() -> list[str]:
        errors = await asyncio.gather(fail.aio(True), fail.aio(False), return_exceptions=True)
        slct.set_vars(caught=True)
        await slct.inbox("go")
        own, other = errors
        return [f"{type(own).__name__} {own} {own.missing!r} {own.details}", other.code]

    work(catching)
    run = work.client.start(catching)
    run.vars(until="caught", timeout=PATIENCE)
    run.tell("go")
    assert run.result(timeout=PATIENCE) == [
        "Short ada lacks 1.50 Decimal('1.50') {'account': 'ada'}",
        "KeyError",
    ]
    assert len(effects) == 2


def test_io_pauses_the_run_at_its_line_even_if_it_is_caught(work, cluster):
    @slct.workflow(version=1)
    async def careless() -> str:
        await note.aio("before")
        if "mended" not in effects:
            with contextlib.suppress(Exception):
                await httpx.AsyncClient(trust_env=False).get(cluster.endpoints[0])
        return "fine"

    work(careless)
    run = work.client.start(careless)
    problem = problem_of(run)
    assert "cannot do I/O" in problem
    assert f"test_workflows.py:{careless.function.__code__.co_firstlineno + 5}" in problem
    effects.append("mended")
    run.resume()
    assert (run.result(timeout=PATIENCE), effects) == ("fine", ["before", "mended"])


def test_a_cancellation_waits_for_a_thread_before_the_cleanup(work):
    @slct.step
    def slow() -> None:
        effects.append("begins")
        slct.current_step().wait_cancelled(PATIENCE)
        effects.append("ends")

    @slct.workflow(version=1)
    async def trip() -> None:
        slct.defer(note, "refund")
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(slow.aio())
                group.create_task(asyncio.sleep(3600))
        finally:
            await note.aio("cleanup")

    work(trip)
    run = work.client.start(trip)
    wait_for(lambda: effects)
    run.cancel()
    assert (failure_of(run).code, effects) == ("cancelled", ["begins", "ends", "cleanup", "refund"])


def test_a_retry_repeats_what_a_timeout_has_interrupted(work):
    @slct.step
    async def hang() -> str:
        if "mended" not in effects:
            await asyncio.Event().wait()
        return "done"

    @slct.workflow(version=1)
    async def impatient() -> str:
        await note.aio("before")
        try:
            return await asyncio.wait_for(hang(), 3600 if "mended" in effects else 0.05)
        except TimeoutError:
            raise slct.Failure("too slow") from None

    work(impatient)
    run = work.client.start(impatient)
    assert str(failure_of(run)) == "too slow"
    effects.append("mended")
    run.retry()
    assert (run.result(timeout=PATIENCE), effects) == ("done", ["before", "mended"])


def test_a_reset_draws_new_numbers_behind_its_step_and_a_replay_repeats_them(work):
    @slct.workflow(version=1)
    async def drawing() -> list[str]:
        before = str(slct.uuid())
        await note.aio("point")
        after = str(slct.uuid())
        stored = await note.aio(after)
        await asyncio.sleep(0.01)
        return [before, after, stored]

    work(drawing)
    run = work.client.start(drawing)
    first = run.result(timeout=PATIENCE)
    run.reset("note")
    second = run.result(timeout=PATIENCE)
    assert [one == other for one, other in zip(first, second, strict=True)] == [True, False, False]
    assert second[1] == second[2]


def test_a_plain_def_blocks(work):
    @slct.workflow(version=1)
    def plain(n: int) -> list[object]:
        def body(total: int) -> int | slct.Done[Decimal]:
            note(f"round {total}")
            return slct.Done(Decimal(total)) if total == n else total + 1

        first, both = note("first"), slct.block(asyncio.gather(note.aio("a"), note.aio("b")))
        total = slct.block(slct.loop(body, 1))
        mapped = slct.block(slct.map(lambda text: note(text) * 2, "xy"))
        slct.block(asyncio.sleep(0.01))
        slct.set_vars(waits=True)
        return [first, both, repr(total), mapped, slct.block(slct.inbox("go")), slct.block(slct.call(ship, ORDER))]

    work(plain, ship)
    run = work.client.start(plain, 2)
    run.vars(until="waits", timeout=PATIENCE)
    run.tell("go", "go")
    assert run.result(timeout=PATIENCE) == [
        "first",
        ["a", "b"],
        "Decimal('2')",
        ["xx", "yy"],
        "go",
        "shipped for 30.10",
    ]
    assert sorted(effects) == ["a", "b", "first", "round 1", "round 2", "x", "y"]
    wait_for(lambda: not any(one.name == "slct-workflow" for one in threading.enumerate()))


def test_children_requests_promises_channels_and_takes(work):
    @slct.workflow(version=1)
    async def licence(seats: int) -> int:
        async def body(seats: int) -> int | slct.Done[int]:
            match await slct.select(add=slct.request("add", int), stop=slct.inbox("stop")):
                case slct.Selected("add", slct.Request(more) as request) if more < 10:
                    request.reply(seats + more)
                    return seats + more
                case slct.Selected("add", request):
                    request.refuse("too many", "full")
                    return seats
                case _:
                    return slct.Done(seats)

        return await slct.loop(body, seats)

    async def hold(_: int) -> None:
        """The second item gets the place only if the end of the first one frees it."""
        await slct.take("db")

    @slct.workflow(version=1)
    async def parent() -> list[object]:
        child = await slct.spawn(licence, 1, id="7")
        seen = [child.id, await child.ask("add", 2, int, wait=PATIENCE)]
        for wrong in (50, "two"):
            try:
                await slct.ask(child.id, "add", wrong, wait=PATIENCE)
            except slct.Failure as failure:
                seen.append(failure.code)
        child.tell("stop")
        seen += [await child.result(), await slct.result(child.id), await slct.call("square", 4, queue="math")]
        failed = await slct.select(child=slct.call("licence", "many"))
        decision = await slct.promise(Approval)
        slct.resolve(decision.id, Approval("ada"))
        seen += [(failed.ok, failed.value.code), (await decision).by]
        await slct.make_channel("jobs", 1)
        await slct.send("jobs", 1)
        await slct.close_channel("jobs", "end")
        seen += [await slct.recv("jobs", int), (await slct.select(job=slct.recv("jobs"))).value]
        slct.free(await slct.take("db"))
        await slct.map(hold, [1, 2])
        return [*seen, (await slct.select("order", never=slct.recv(None), now=slct.otherwise())).tag]

    def square(n: int) -> int:
        return n * n

    work.client.put_limit("db", 1)
    work(parent, licence, activities=[square])
    assert work.client.start(parent).result(timeout=PATIENCE) == [
        *("licence/7", 3, "full", "invalid_value", 3, 3, 16),
        *((False, "invalid_value"), "ada", 1, "end", "now"),
    ]


def test_a_map_stops_at_a_failure_and_a_retry_continues(work):
    @slct.step
    async def book(row: int) -> int:
        if row >= 3 and "mended" not in effects:
            if row == 4:
                raise slct.Failure("no such row")
            await asyncio.Event().wait()
        effects.append(row)
        return 2 * row

    @slct.workflow(version=1)
    async def billing(rows: list[int]) -> list[int]:
        return await slct.map(book, rows, concurrency=2) + await slct.map(book, [])

    work(billing)
    run = work.client.start(billing, [1, 2, 3, 4, 5])
    assert (str(failure_of(run)), sorted(effects)) == ("no such row", [1, 2])
    effects.append("mended")
    run.retry()
    assert (run.result(timeout=PATIENCE), len(effects)) == ([2, 4, 6, 8, 10], 6)


def test_streams_heartbeats_notes_methods_and_fakes(work):
    class Writer:
        def __init__(self, word):
            self.word = word

        @slct.step(retry=slct.Retry(first=3600))
        def write(self, count: int) -> list[int]:
            step = slct.current_step()
            if step.attempt == 1:
                step.heartbeat({"at": 1})
                step.retry_after(0)
                raise ConnectionError
            for _ in range(count):
                step.publish("words", self.word * 1000)
            step._note({"counts": {"outputTokens": count}})
            return [step.last_details["at"]] * 10_000

        @slct.step
        async def stream(self, count: int) -> None:
            for _ in range(count):
                await slct.current_step().publish("words", self.word * 1000)

    @slct.workflow(version=1)
    async def writing() -> list[object]:
        ones = await Writer("a").write.aio(300)
        await Writer("b").stream(300)
        return [sum(ones), await note.aio("real"), slct.info().key]

    async def fake(text):
        return "fake"

    work(writing, steps={note: fake})
    run = work.client.start(writing, id="k")
    assert run.result(timeout=PATIENCE) == [10_000, "fake", "k"]
    assert "".join(one.value[0] for one in run.subscribe("words")) == "a" * 300 + "b" * 300


def test_schedules_batches_and_labels(work):
    @slct.workflow(version=1, labels=["seen"], rate="100/s", timeout=60, priority=1)
    async def echo(value: object) -> None:
        slct.set_vars(seen="yes")
        await note.aio(repr(value))

    batches = [slct.Batch("rows", echo, max_size=2, max_wait=60), slct.Debounce("edits", echo, quiet=0.05)]
    work(echo, schedules=[slct.Schedule("often", echo, "tick", every=1)], batches=batches)
    for kind, event in [("rows", 1), ("rows", 2), ("edits", 3)]:
        work.client.add_event(kind, "key", event)
    wait_for(lambda: {"'tick'", "[1, 2]", "3"} <= set(effects))
    wait_for(lambda: work.client.list(type="echo", labels={"seen": "yes"}))


def test_the_log_and_the_numbers_of_a_replay(work, caplog):
    @slct.workflow(version=1)
    async def drawing() -> bool:
        drawn = repr((slct.uuid(), slct.random(), slct.now()))
        slct.log.info("drawn")
        stored = await note.aio(drawn)
        slct.set_vars(waits=True)
        await slct.inbox("go")
        return drawn == stored

    caplog.set_level(logging.INFO, "slct.workflow")
    first = work(drawing)
    run = work.client.start(drawing)
    run.vars(until="waits", timeout=PATIENCE)
    first.stop()
    first.thread.join()
    work(drawing)
    run.tell("go")
    assert run.result(timeout=PATIENCE) is True
    assert [one.run_id for one in caplog.records if one.name == "slct.workflow"] == [run.id]
