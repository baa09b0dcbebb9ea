"""The fixture `slct_cluster`: virtual time, workers, and what a test sees when a run does not go on."""

import asyncio
import contextlib
import dataclasses
import functools
import random
import threading
import time
import traceback
import uuid
from datetime import datetime, timedelta, timezone

import pytest

import slct

START = datetime(2030, 1, 1, tzinfo=timezone.utc)


@slct.step
async def charge(total: int) -> str:
    return "real"


@slct.workflow(version=1)
async def checkout(total: int) -> str:
    receipt = await charge(total)
    slct.set_vars(receipt=receipt)
    match await slct.select(ok=slct.inbox("approve", str), late=slct.after(timedelta(days=3))):
        case slct.Selected("ok", by):
            return f"{receipt} {by}"
        case _:
            raise slct.Failure("nobody approves", "late")


@slct.workflow(version=1)
async def waiter() -> str:
    return await slct.inbox("go", str)


def test_each_call_leaves_the_settled_state(slct_cluster):
    slct_cluster.worker(workflows=[checkout], steps={charge: lambda total: "fake"})
    run, other = (slct_cluster.client.start(checkout, 30) for _ in range(2))
    assert (run.get().status, run.get().vars) == ("waiting", {"receipt": "fake"})
    run.tell("approve", "ada")
    assert (run.get().output, slct_cluster.now) == ("fake ada", START)
    slct_cluster.advance(timedelta(days=3, seconds=-1))
    assert other.get().status == "waiting"
    slct_cluster.advance(timedelta(days=300, seconds=1))
    assert (other.get().error.code, other.get().ended_at) == ("late", START + timedelta(days=3))


def test_the_last_attempt_can_pause_the_run(slct_cluster):
    keys = []

    @slct.step(retry=slct.Retry(attempts=2, exhausted="pause"))
    async def bill() -> int:
        keys.append(slct.current_step().idempotency_key)
        if len(keys) < 4:
            raise ConnectionError("the bank is down")
        return len(keys)

    @slct.workflow(version=1)
    async def subscription() -> int:
        return await bill()

    slct_cluster.worker(workflows=[subscription])
    run = slct_cluster.client.start(subscription)
    slct_cluster.advance(timedelta(days=1))
    problem = run.get().problem
    assert (problem.code, problem.message) == ("out_of_attempts", "Step bill has failed 2 times: the bank is down")
    run.resume()
    assert (run.result(), len(set(keys))) == (4, 1)


def test_only_signals_that_came_before_a_deadline_win_against_it(slct_cluster):
    @slct.workflow(version=1)
    async def auction() -> list[int]:
        await asyncio.sleep(7200)
        bids = []
        while (got := await slct.select(bid=slct.inbox("bid", int), late=slct.at(START + timedelta(hours=1)))).value:
            bids.append(got.value)
        return bids

    slct_cluster.worker(workflows=[auction])
    run = slct_cluster.client.start(auction)
    for bid in range(1, 10):
        slct_cluster.advance(timedelta(minutes=11))
        run.tell("bid", bid)
    assert run.result() == [1, 2, 3, 4, 5]


def test_a_sender_learns_that_the_run_has_failed_and_what_it_has_not_read(slct_cluster):
    @slct.workflow(version=1)
    async def sender(id: str) -> str:
        try:
            await slct.tell(id, "approve", "ada")
        except slct.Failure as error:
            return f"{error.code} {error.details['Status']}"
        return "sent"

    slct_cluster.worker(workflows=[checkout, sender])
    run = slct_cluster.client.start(checkout, 30)
    run.tell("other", 1)
    slct_cluster.advance(timedelta(days=4))
    with pytest.raises(slct.SlctError) as caught:
        run.tell("approve", "ada")
    assert (caught.value.code, caught.value.details["Status"], run.get().unread) == ("ended", "failed", {"other": 1})
    assert slct_cluster.client.start(sender, run.id).result() == "ended failed"


def test_result_moves_the_time_through_retries_and_sleeps(slct_cluster):
    @slct.step(retry=slct.Retry(first=60, max=60))
    def flaky() -> int:
        if slct.current_step().attempt < 3:
            raise ConnectionError
        return slct.current_step().attempt

    @slct.workflow(version=1)
    def slow() -> int:
        slct.block(asyncio.sleep(400 * 86400))
        return flaky()

    slct_cluster.worker([slow])
    assert slct_cluster.client.list() == []
    assert slct_cluster.client.start(slow).result() == 3
    assert timedelta(days=400) < slct_cluster.now - START < timedelta(days=400, minutes=3)


def test_a_wait_that_cannot_end_says_why(slct_cluster):
    client = slct_cluster.client
    run = client.start(waiter, id="1")
    with pytest.raises(slct.SlctError, match="no worker runs waiter"):
        run.result()
    slct_cluster.worker([waiter])
    for wait in (run.result, lambda: run.vars(until="x"), lambda: list(run.subscribe("x")), lambda: client.recv("x")):
        with pytest.raises(slct.SlctError, match=r"Nothing more can happen: waiter/1 is waiting on .*go"):
            wait()
    assert slct_cluster.now - START < timedelta(minutes=1)
    run.tell("go", "on")
    assert run.result() == "on"


def test_timeouts_are_virtual(slct_cluster):
    client = slct_cluster.client
    slct_cluster.worker([checkout])
    run = client.start(checkout, 1)
    waits = [
        run.result,
        lambda timeout: run.ask("x", timeout=timeout),
        lambda timeout: client.recv("x", timeout=timeout),
    ]
    for hours, wait in enumerate(waits, 1):
        with pytest.raises(slct.SlctError) as raised:
            wait(timeout=3600)
        assert (raised.value.code, slct_cluster.now) == ("not_ready", START + timedelta(hours=hours))
    assert client.select(x=slct.recv("x"), late=slct.after(3600)).tag == "late"
    assert slct_cluster.now == START + timedelta(hours=4)


def test_ask_waits_for_the_answer(slct_cluster):
    @slct.workflow(version=1)
    async def oracle() -> None:
        await asyncio.sleep(100)
        request = await slct.request("double", int)
        await asyncio.sleep(100)
        request.reply(2 * request.value)
        await slct.inbox("stop")

    slct_cluster.worker([oracle])
    assert slct_cluster.client.start(oracle).ask("double", 21, timeout=None) == 42
    assert slct_cluster.now == START + timedelta(seconds=200)


def test_a_paused_run_shows_its_lines_and_goes_on_with_new_code(slct_cluster):
    def share(total):
        return 1 // total

    @slct.workflow(version=1, name="split")
    async def broken(total: int) -> int:
        return share(total)

    @slct.workflow(version=1, name="split")
    async def mended(total: int) -> int:
        return 0

    old = slct_cluster.worker([broken])
    run = slct_cluster.client.start(broken, 0)
    with pytest.raises(slct.SlctError, match=r"ZeroDivisionError.*testing.py:\d+") as raised:
        run.result()
    assert [frame.name for frame in traceback.extract_tb(raised.value.__cause__.__traceback__)][-2:] == [
        "broken",
        "share",
    ]
    old.kill()
    slct_cluster.worker([mended])
    run.resume()
    assert run.get().output == 0


def test_without_a_cache_every_wake_up_is_a_replay(slct_cluster):
    begun = []

    @slct.workflow(version=1)
    async def napper() -> None:
        begun.append(1)
        await asyncio.sleep(60)
        await asyncio.sleep(60)

    slct_cluster.worker([napper], cached=0)
    slct_cluster.client.start(napper).result()
    assert len(begun) == 3


def test_a_worker_dies_in_a_step(slct_cluster):
    begun = threading.Event()

    async def hang(total):
        begun.set()
        await asyncio.Event().wait()

    old = slct_cluster.worker([checkout], steps={charge: hang})
    slct_cluster.plain_client.start(checkout, 1, id="1")
    assert begun.wait(10)
    old.kill()
    slct_cluster.worker([checkout])
    run = slct_cluster.client.run("checkout/1")
    run.tell("approve", "ada")
    assert run.result() == "real ada"


def test_a_step_that_never_ends_fails_the_test_unless_a_debugger_holds_it(slct_cluster):
    def interaction(total):
        """It has the name of the prompt of pdb."""
        looks.clear()
        assert thrice.wait(10)
        return "debugged"

    looks, thrice, watch = [], threading.Event(), slct_cluster._control._watch

    async def counted():
        await watch()
        looks.append(1)
        if len(looks) == 3:
            thrice.set()

    slct_cluster._control._watch = counted
    slct_cluster.patience = 0.1
    first = slct_cluster.worker([checkout], steps={charge: interaction})
    assert slct_cluster.client.start(checkout, 1).vars() == {"receipt": "debugged"}
    first.kill()
    slct_cluster.worker([checkout], steps={charge: lambda total: slct.current_step().wait_cancelled()})
    with pytest.raises(slct.SlctError, match="A step of checkout/1 has run for"):
        slct_cluster.client.start(checkout, 1, id="1")


@pytest.mark.parametrize(("timeout", "patience"), [(0.5, 60), (120, 2)])
def test_a_step_that_hangs_times_out(slct_cluster, timeout, patience):
    @slct.step(timeout=timeout, retry=slct.Retry(attempts=1))
    def hang() -> None:
        slct.current_step().wait_cancelled()

    @slct.workflow(version=1)
    async def hanging() -> None:
        await hang.aio()

    slct_cluster.patience = patience
    slct_cluster.worker([hanging])
    with pytest.raises(slct.Failure, match="took longer"):
        slct_cluster.client.start(hanging).result()
    assert slct_cluster.now == START + timedelta(seconds=timeout)


def test_the_async_client(slct_cluster):
    async def test():
        runs = [await slct_cluster.async_client.start(checkout, n) for n in range(3)]
        await runs[0].tell("approve", "ada")
        return await asyncio.gather(*(run.result() for run in runs), return_exceptions=True)

    slct_cluster.worker([checkout])
    assert [getattr(one, "code", one) for one in asyncio.run(test())] == ["real ada", "late", "late"]
    assert slct_cluster.now == START + timedelta(days=3)


def test_activities_retry_and_use_the_client(slct_cluster):
    def scan(page: int, task: slct.Task) -> int:
        if task.attempt == 1:
            raise ConnectionError
        slct_cluster.client.start(waiter, id=str(page))
        return 2 * page

    @slct.workflow(version=1)
    async def book() -> list[int]:
        return await asyncio.gather(*(slct.call("scan", page, queue="ocr") for page in range(5)))

    worker = slct_cluster.worker([book, waiter], activities={"ocr": [scan]}, concurrency=2)
    assert slct_cluster.client.start(book).result() == [0, 2, 4, 6, 8]
    assert len(slct_cluster.client.list(type="waiter")) == 5
    worker.kill()
    slct_cluster.worker(activities={"ocr": {"scan": lambda page: -page}})
    assert slct_cluster.client.start("ocr", 7, activity="scan").get().output == -7


def test_a_step_publishes_much_and_uses_the_client(slct_cluster):
    @slct.step
    def talk() -> None:
        slct_cluster.client.start(waiter, id="1")
        for _ in range(40):
            slct.current_step().publish("words", "x" * 20_000)

    @slct.workflow(version=1)
    def talker() -> None:
        talk()

    slct_cluster.worker([talker, waiter])
    assert len(list(slct_cluster.client.start(talker).subscribe("words"))) == 40


def test_schedules_batches_and_limits(slct_cluster):
    @slct.workflow(version=1)
    async def tick() -> None:
        pass

    @slct.workflow(version=1)
    async def insert(rows: list[int]) -> int:
        return sum(rows)

    @slct.workflow(version=1, concurrency=1)
    async def alone() -> None:
        await asyncio.sleep(600)

    client = slct_cluster.client
    schedule, batch = slct.Schedule("hourly", tick, every=3600), slct.Batch("rows", insert, max_size=9, max_wait=5)
    slct_cluster.worker([tick, insert, alone], schedules=[schedule], batches=[batch])
    for row in (1, 2, 3):
        client.add_event("rows", "all", row)
    runs = [client.start(alone) for _ in range(3)]
    slct_cluster.advance(timedelta(hours=3, minutes=1))
    assert len(client.list(type="tick", status="completed")) == 3
    assert [client.run(one.id).result() for one in client.list(type="insert")] == [6]
    assert [run.get().ended_at - START for run in runs] == [timedelta(minutes=n) for n in (10, 20, 30)]


def test_a_fork_keeps_its_scheduled_time_and_a_repair_takes_force(slct_cluster):
    @slct.step
    async def note(what: str) -> None:
        if what == "ship":
            raise slct.Failure("no truck")

    @slct.workflow(version=1)
    async def nightly() -> None:
        slct.set_vars(due=str(slct.scheduled_at()))
        await note("charge")
        slct.defer(note, "refund")
        await slct.inbox("address")
        await note("ship")

    client = slct_cluster.client
    slct_cluster.worker([nightly], schedules=[slct.Schedule("usage", nightly, every=3600)])
    slct_cluster.advance(timedelta(minutes=61))
    run = client.run(client.list(type="nightly")[0].id)
    fork = run.fork()
    run.tell("address", "Main Street")
    slct_cluster.advance(1)
    assert run.vars() == fork.vars() == {"due": str(START + timedelta(hours=1))}

    with pytest.raises(slct.SlctError, match="happens twice"):
        run.retry(drop_signals=True, dry_run=True)
    preview = run.retry(drop_signals=True, dry_run=True, force=True)
    assert preview.dropped == [slct.Dropped(run.id, "2", "signal", "address")]
    for repair in (run.preview_fork, run.fork, functools.partial(run.reset, dry_run=True), run.retry):
        with pytest.raises(slct.SlctError, match='"force"'):
            repair(from_="3")
        repair(from_="3", force=True)


@pytest.mark.parametrize("is_async", [True, False])
@pytest.mark.parametrize(
    ("read", "advice"),
    [
        (lambda: time.time(), "slct.now"),
        (lambda: datetime.now(), "slct.now"),
        (lambda: random.choice("ab"), "slct.random"),
        (lambda: uuid.uuid4(), "slct.uuid"),
    ],
)
def test_the_guard_names_the_line(slct_cluster, read, advice, is_async):
    def plain() -> None:
        read()

    async def coroutine() -> None:
        read()

    careless = slct.workflow(version=1)(coroutine if is_async else plain)
    slct_cluster.worker([careless])
    with pytest.raises(slct.SlctError, match=rf"{advice}.*testing.py:{read.__code__.co_firstlineno}"):
        slct_cluster.client.start(careless).result()


def test_the_guard_leaves_steps_logs_and_own_generators_alone(slct_cluster):
    @slct.workflow(version=1)
    async def careful() -> None:
        slct.log.warning("%s %s %s %s", slct.now(), slct.uuid(), slct.random(), random.Random(1).random())
        await charge(1)

    slct_cluster.worker([careful], steps={charge: lambda _: str(time.time())})
    slct_cluster.client.start(careful).result()


def test_a_check_names_the_runs_that_a_refusal_would_pause(slct_cluster):
    @slct.workflow(version=1)
    async def careless() -> None:
        time.time()
        await charge(1)
        await slct.inbox("go")

    slct_cluster.worker([careless], guard=False)
    run = slct_cluster.client.start(careless)
    [finding] = slct.check(slct_cluster.client, workflows=[careless], hosts=slct_cluster.url).findings
    assert (finding.runs, "reads the clock" in finding.message) == ([run.id], True)


def test_a_wrong_declaration_raises_at_once(slct_cluster):
    with pytest.raises(slct.SlctError, match="cron"):
        slct_cluster.worker([waiter], schedules=[slct.Schedule("never", waiter, cron="no")])


@dataclasses.dataclass
class Line:
    price: int = dataclasses.field(init=False, default=0)


def test_an_instance_keeps_its_fields_without_init(slct_cluster):
    @slct.workflow(version=1)
    async def priced() -> Line:
        line = Line()
        line.price = 30
        return line

    slct_cluster.worker([priced])
    run = slct_cluster.client.start(priced)
    assert (run.result().price, run.result(Line).price) == (30, 30)


@slct.step(retry=slct.Retry(first=3600, max=3600))
async def slow() -> None:
    if slct.current_step().attempt == 1:
        raise ConnectionError("busy")


def test_the_clock_moves_with_steps_and_a_replay_of_a_loop_keeps_it(slct_cluster):
    @slct.workflow(version=1)
    async def monthly() -> float:
        async def month(count: int) -> int | slct.Done[float]:
            began = slct.now()
            await (slct.inbox("go") if count == 2 else slow())
            return slct.Done((began - START) / timedelta(hours=1)) if count == 2 else count + 1

        return await slct.loop(month, 0)

    worker = slct_cluster.worker([monthly])
    run = slct_cluster.client.start(monthly)
    slct_cluster.advance(timedelta(hours=5))
    worker.kill()
    slct_cluster.worker([monthly])
    run.tell("go", None)
    assert 1 < run.result() <= 2.5


def test_tasks_that_lose_a_wait_return_their_signals(slct_cluster):
    @slct.workflow(version=1)
    async def collect() -> list[int]:
        seen = []
        while len(seen) < 6:
            waits = [asyncio.ensure_future(slct.inbox(name, int)) for name in ("even", "odd")]
            done, pending = await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
            for task in pending:
                task.cancel()
            await asyncio.gather(*pending, return_exceptions=True)
            seen += [task.result() for task in done]
        return sorted(seen)

    run = slct_cluster.client.start(collect)
    for number in range(6):
        run.tell(("even", "odd")[number % 2], number)
    slct_cluster.worker([collect])
    assert run.result() == list(range(6))


def test_a_signal_returns_if_its_task_ends_before_its_step(slct_cluster):
    booked = []

    @slct.step
    async def book(coupon: str) -> None:
        booked.append(coupon)

    async def booking() -> None:
        while True:
            await book(await slct.inbox("coupon", str))

    async def cycle(count: int) -> int | slct.Done[None]:
        task = asyncio.create_task(booking())
        await asyncio.sleep(600)
        return slct.Done() if count == 1 and not task.done() else 1

    @slct.workflow(version=1)
    async def subscription() -> None:
        await slct.loop(cycle, 0)

    worker = slct_cluster.worker([subscription])
    run = slct_cluster.client.start(subscription)
    worker.kill()
    slct_cluster.advance(60)
    run.tell("coupon", "SPRING")
    slct_cluster.advance(600)
    slct_cluster.worker([subscription])
    run.result()
    assert booked == ["SPRING"]


def test_a_bug_that_has_passed_through_finally_needs_a_forced_resume(slct_cluster):
    fees, ran = {}, []

    @slct.step
    async def act(name: str) -> None:
        ran.append(name)

    @slct.step
    async def unlock() -> None:
        ran.append("unlock")

    @slct.workflow(version=1)
    async def locked() -> None:
        try:
            await act(fees["card"])
        finally:
            await unlock()

    slct_cluster.worker([locked])
    run = slct_cluster.client.start(locked)
    assert run.get().status == "paused"
    fees["card"] = "charge"
    run.resume()
    assert (run.get().status, ran) == ("paused", ["unlock"])
    run.resume(force=True)
    assert (run.get().status, ran) == ("completed", ["unlock", "charge", "unlock"])


@pytest.mark.parametrize("siblings", [1, 3])
def test_the_steps_that_a_bug_has_interrupted_in_a_task_group_execute_again_with_their_keys(slct_cluster, siblings):
    fees, keys, ran = {}, [], []

    @slct.step
    async def pack(n: int) -> None:
        keys.append(slct.current_step().idempotency_key)
        if not fees:
            await asyncio.Event().wait()

    @slct.step
    async def act(name: str) -> None:
        while len(keys) < siblings:
            await asyncio.sleep(0)
        ran.append(name)

    async def label() -> None:
        await act("look")
        await act(fees["card"])

    @slct.workflow(version=1)
    async def grouped() -> None:
        slct.defer(act, "refund")
        async with asyncio.TaskGroup() as group:
            for n in range(siblings):
                group.create_task(pack(n))
            group.create_task(label())
        await act("ship")

    slct_cluster.worker([grouped])
    run = slct_cluster.client.start(grouped)
    assert run.get().status == "paused"
    run.resume()
    assert (run.get().problem.code, len(keys)) == ("bug", siblings)
    fees["card"] = "label"
    run.resume()
    assert (run.get().status, ran) == ("completed", ["look", "label", "ship"])
    assert (len(keys), len(set(keys))) == (2 * siblings, siblings)


def test_a_bug_in_a_plain_def_that_has_passed_through_finally_needs_a_forced_resume(slct_cluster):
    fees, ran = {}, []

    @slct.step
    def act(name: str) -> None:
        ran.append(name)

    @slct.step
    def unlock() -> None:
        ran.append("unlock")

    @slct.workflow(version=1)
    def locked() -> None:
        try:
            act(fees["card"])
        finally:
            unlock()

    slct_cluster.worker([locked])
    run = slct_cluster.client.start(locked)
    assert run.get().status == "paused"
    fees["card"] = "charge"
    run.resume()
    assert (run.get().status, ran) == ("paused", ["unlock"])
    run.resume(force=True)
    assert (run.get().status, ran) == ("completed", ["unlock", "charge", "unlock"])


@pytest.mark.parametrize("in_task", [False, True])
def test_the_step_of_an_except_does_not_give_its_result_to_a_call_with_other_arguments(slct_cluster, in_task):
    fees, ran = {}, []

    @slct.step
    async def notify(text: str) -> None:
        ran.append(text)

    async def send(text: str) -> None:
        await (asyncio.gather(notify(text)) if in_task else notify(text))

    @slct.workflow(version=1)
    async def order() -> None:
        try:
            await send(fees["card"])
        except KeyError:
            await send("sorry")
            raise

    slct_cluster.worker([order])
    run = slct_cluster.client.start(order)
    assert run.get().status == "paused"
    fees["card"] = "invoice"
    run.resume()
    assert (run.get().status, ran) == ("paused", ["sorry"])
    run.resume(force=True)
    assert (run.get().status, ran) == ("completed", ["sorry", "invoice"])


def test_a_step_that_runs_next_to_a_bug_finishes_and_keeps_its_result(slct_cluster):
    fees, ran = {}, []

    @slct.step
    async def charge() -> str:
        ran.append("charge")
        while "bug" not in ran:
            await asyncio.sleep(0.01)
        return "receipt"

    @slct.step
    async def read() -> None: ...

    async def book(item: str) -> str:
        if item == "hotel":
            return await charge()
        await read()
        ran.append("bug")
        return fees["card"]

    @slct.workflow(version=1)
    async def trip() -> list[str]:
        return await slct.map(book, ["hotel", "flight"])

    slct_cluster.worker([trip])
    run = slct_cluster.client.start(trip)
    assert run.get().status == "paused"
    fees["card"] = "fee"
    run.resume()
    assert (run.result(), ran.count("charge")) == (["receipt", "fee"], 1)


def test_the_retry_of_a_map_that_collects_errors_repeats_only_the_failed_items(slct_cluster):
    down, ran = [True], []

    @slct.step
    async def send(item: int) -> None:
        if down and item % 2:
            raise slct.Failure("no such address")
        ran.append(item)

    async def attempt(item: int) -> slct.Failure | None:
        try:
            await send(item)
        except slct.Failure as error:
            return error
        return None

    @slct.workflow(version=1)
    async def mailing() -> None:
        if errors := [error for error in await slct.map(attempt, range(12), concurrency=2) if error]:
            raise ExceptionGroup("some have failed", errors)  # noqa: F821

    slct_cluster.worker([mailing])
    run = slct_cluster.client.start(mailing)
    assert run.get().status == "failed"
    down.clear()
    run.retry()
    assert (run.get().status, sorted(ran)) == ("completed", list(range(12)))


def test_an_aborted_step_raises_the_cancellation_with_its_own_error_as_the_cause(slct_cluster):
    @slct.step
    async def notify() -> None:
        try:
            await asyncio.to_thread(slct_cluster.client.run("order/1").cancel)
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            raise slct.Failure("bounced") from None

    @slct.workflow(version=1)
    async def order() -> str:
        try:
            await notify()
        except asyncio.CancelledError as error:
            return str(error.__cause__)
        return "not cancelled"

    slct_cluster.worker([order])
    assert slct_cluster.client.start(order, id="1").result() == "bounced"


@pytest.mark.parametrize("shape", ["a finally before the bug", "a task that catches", "a task that has caught"])
def test_a_new_step_in_a_try_does_not_repeat_finished_work_after_a_bug(slct_cluster, shape):
    fees, ran = {}, []

    def step(name):
        async def act() -> None:
            ran.append(name)

        return slct.step(name=name)(act)

    new, pay, read, charge, unlock = map(step, ["new", "pay", "read", "charge", "unlock"])

    async def paying() -> None:
        try:
            if fees:
                await new()
            if shape == "a task that has caught":
                raise KeyError("no voucher")
        except Exception:
            await pay()
        else:
            await pay()

    async def locked() -> None:
        await read()
        await read()
        try:
            fees["card"]
            await charge()
        finally:
            await unlock()

    @slct.workflow(version=1)
    async def order() -> None:
        if shape != "a finally before the bug":
            await asyncio.gather(paying(), locked())
            return
        try:
            if fees:
                await new()
        finally:
            await pay()
        fees["card"]

    slct_cluster.worker([order])
    run = slct_cluster.client.start(order)
    assert run.get().status == "paused"
    before, fees["card"] = list(ran), 1
    run.resume()
    assert (run.get().status, ran) == ("paused", before)


@pytest.mark.parametrize("behind", ["return", "failure", "tell", "tell and step", "spawn", "cancel", "shield"])
def test_a_retry_that_only_compensates_does_nothing_behind_the_corrected_bug(slct_cluster, behind):
    fees, ran = {}, []

    @slct.step
    async def act(name: str) -> None:
        ran.append(name)

    @slct.workflow(version=1)
    async def warehouse() -> None:
        await slct.inbox("go")
        await act("ship")

    async def refund() -> None:
        await asyncio.sleep(1)
        await act("refund")

    @slct.workflow(version=1)
    async def order() -> int:
        await act("charge")
        slct.defer(refund)
        fee = fees["card"]
        if behind == "failure":
            raise slct.Failure("no stock")
        for _ in range(2 if behind.startswith("tell") else 0):
            await slct.tell("warehouse/1", "go")
        if behind == "tell and step":
            await act("pack")
        if behind == "spawn":
            await slct.spawn(warehouse)
        if behind == "cancel":
            await slct.cancel("warehouse/1")
        if behind == "shield":
            shipping = asyncio.ensure_future(act("ship"))
            try:
                await asyncio.shield(shipping)
            finally:
                await shipping
        return fee

    slct_cluster.worker([order, warehouse])
    other = slct_cluster.client.start(warehouse, id="1")
    run = slct_cluster.client.start(order)
    run.cancel()
    fees["card"] = 1
    run.retry()
    slct_cluster.advance(5)
    assert (run.get().status, run.get().problem, ran) == ("cancelled", None, ["charge", "refund"])
    assert other.get().status == "waiting"


def test_corrected_code_that_ignores_the_cancellation_and_ships_does_not_also_refund(slct_cluster):
    fees, ran = {}, []

    @slct.step
    async def act(name: str) -> None:
        ran.append(name)

    @slct.workflow(version=1)
    async def order() -> int:
        await act("charge")
        slct.defer(lambda: act("refund"))
        fee = fees["card"]
        with contextlib.suppress(asyncio.CancelledError):
            await slct.inbox("go")
        await act("ship")
        return fee

    slct_cluster.worker([order])
    run = slct_cluster.client.start(order)
    run.cancel()
    fees["card"] = 1
    run.retry()
    assert (run.get().status, run.get().problem, ran) == ("completed", None, ["charge", "ship"])


def test_a_running_step_learns_of_a_cancellation(slct_cluster):
    begun = threading.Event()

    async def hang(total):
        begun.set()
        await asyncio.Event().wait()

    slct_cluster.worker([checkout], steps={charge: hang})
    run = slct_cluster.plain_client.start(checkout, 1, id="1")
    assert begun.wait(10)
    run.cancel()
    assert slct_cluster.client.run(run.id).get().status == "cancelled"


def test_changed_code_that_returns_before_its_journal_ends_pauses_the_run(slct_cluster):
    @slct.workflow(version=1, name="early")
    async def before() -> None:
        await asyncio.sleep(1)
        await asyncio.sleep(60)

    @slct.workflow(version=1, name="early")
    async def after() -> None:
        pass

    old = slct_cluster.worker([before])
    run = slct_cluster.client.start(before)
    slct_cluster.advance(10)
    old.kill()
    slct_cluster.worker([after])
    slct_cluster.advance(60)
    assert run.get().problem.code == "code_changed"


def test_a_rate_in_months_or_minutes_is_refused(slct_cluster):
    with pytest.raises(slct.SlctError, match="100/M"):
        slct_cluster.worker([slct.workflow(version=1, name="mail", rate="100/M")(lambda: None)])
