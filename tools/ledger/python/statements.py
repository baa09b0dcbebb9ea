"""Executes the statements of a program as a Python workflow, as ../program/statements.ts does in TypeScript.

Where TypeScript has one way, asyncio has several. The `idiom` of a statement chooses among them.
"""

import asyncio
import functools
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any, TypeAlias

from offers import Offer

import slct

Json: TypeAlias = Any
Statement: TypeAlias = dict[str, Any]
"""As in ../case.ts, with its `number`. Its durations are seconds."""
Work: TypeAlias = Coroutine[Any, Any, Json]

RETRY = slct.Retry(attempts=3, first=120, max=120)
# The errors that a `try` expects. It lets a cancellation and a bug pass.
EXPECTED_CODES = ("bank", "timeout", "not_ready", "ended", "unanswered", "gone", "worker_died")
STAGGER = 20
LATE = object()


@dataclass(frozen=True)
class Code:
    """What is the same for all statements of a workflow."""

    version: int
    has_bug: bool
    child: slct.Workflow[Json, Json] | None
    reports: list[Json]


@dataclass(frozen=True)
class Frame:
    """Where a statement is. ../program/statements.ts explains the fields."""

    code: Code
    input: Json
    path: str
    item: int | None
    suffix: str = ""
    place: str | None = None
    outlasts_cancel: bool | None = None
    is_in_take: bool = False
    is_in_loop: bool = False
    is_in_branch: bool = False

    def path_of(self, statement: Statement, word: str | None = None) -> str:
        return f"{self.path}/{word or statement['kind']}{statement['number']}{self.suffix}"

    def report(self, path: str, kind: str, /, **fields: Json) -> None:
        self.code.reports.append({"is": kind, "run": slct.info().id, "path": path, **given(fields)})

    @property
    def branch(self) -> "Frame":
        return replace(self, place=None, is_in_branch=True)


def given(fields: dict[str, Json]) -> dict[str, Json]:
    return {name: value for name, value in fields.items() if value is not None}


async def execute(block: Sequence[Statement], frame: Frame) -> Json:
    return [await execute_one(statement, frame) for statement in block]


async def execute_one(statement: Statement, frame: Frame) -> Json:
    return await EXECUTORS[statement["kind"]](statement, frame)


async def request_for(request: Json) -> Any:
    """The function of each step. The ledger carries out what it returns, and answers the attempt with the outcome."""
    return request


@functools.cache
def step_named(name: str, is_once: bool = False) -> Callable[[Json], Awaitable[Json]]:
    return slct.step(request_for, name=name, retry=slct.Retry(attempts=1) if is_once else RETRY)


def order_of(kind: str, path: str, effect: Statement, frame: Frame) -> Json:
    is_spared = frame.item is not None and effect.get("onlyItem", frame.item) != frame.item
    flaws = {"fails": None if is_spared else effect.get("fails"), "seconds": effect.get("seconds")}
    around = {"place": frame.place, "outlastsCancel": frame.outlasts_cancel}
    return given({"kind": kind, "path": path, "run": slct.info().id, **around, **flaws})


async def call_bank(order: Json, frame: Frame) -> Json:
    name = order["path"].removeprefix(f"{frame.path}/")
    return await step_named(name, order.get("once", False))({"order": order})


async def charge(statement: Statement, frame: Frame) -> Json:
    path = frame.path_of(statement)
    # A loop refuses `slct.defer`.
    compensation = None if frame.is_in_loop else statement.get("compensation")
    is_early = compensation is not None and compensation.get("isEarly")

    async def refund(how: Statement, receipt: str | None) -> None:
        if "sleep" in how:
            await asyncio.sleep(how["sleep"])
        order = order_of("refund", frame.path_of(statement, "refund"), how, frame)
        await call_bank({**order, "compensates": given({"path": path, "receipt": receipt})}, frame)

    if compensation is not None and is_early:
        slct.defer(refund, compensation, None)
    marks = given({"once": statement.get("once"), "isDeferred": is_early or None})
    receipt = await call_bank(order_of("charge", path, statement, frame) | marks, frame)
    if compensation is not None and not is_early:
        slct.defer(refund, compensation, receipt)
    frame.report(path, "result", receipt=receipt, isDeferred=compensation is not None)
    return receipt


async def activity(statement: Statement, frame: Frame) -> Json:
    order = order_of("bill", frame.path_of(statement), statement, frame)
    return await slct.call("bill", order, queue="billing", retry=RETRY, labels={"path": order["path"]})


def start_of(statement: Statement, frame: Frame) -> tuple[Json, Json] | None:
    """The input and the options of a child. A run that holds a place starts none, because that could wait for it."""
    if frame.code.child is None or frame.is_in_take:
        return None
    kind = statement.get("id")
    # A fork shares a child with a fixed ID with its original.
    owner = frame.input.get("origin", frame.path) if kind == "fixed" else frame.path
    path = replace(frame, path=owner).path_of(statement, kind or "call")
    options: Json = {"labels": {"path": path}}
    if kind is not None:
        options["id"] = path.replace("/", "-") if kind == "fixed" else str(slct.uuid())
    return given({"path": path, "tenant": frame.input["tenant"], "item": frame.item}), options


async def call(statement: Statement, frame: Frame) -> Json:
    if (start := start_of(statement, frame)) is None or frame.code.child is None:
        return None
    return await slct.call(frame.code.child, start[0], **start[1])


async def spawn(statement: Statement, frame: Frame) -> Json:
    if (start := start_of(statement, frame)) is None or frame.code.child is None:
        return await execute(statement["body"], frame)
    child = await slct.spawn(frame.code.child, start[0], **start[1])
    outputs = await execute(statement["body"], frame)
    return outputs if statement.get("isDetached") else [outputs, await child.result()]


async def sleep(statement: Statement, frame: Frame) -> None:
    await asyncio.sleep(statement["time"])


async def wait_for(wanted: slct.Case[Any], statement: Statement, frame: Frame) -> Any:
    """Waits for `wanted` until the timer of the statement, and reports which has won."""
    due = slct.now() + timedelta(seconds=statement["time"])
    if "first" in statement:
        await asyncio.sleep(statement["first"])
    idiom, is_deadline = statement.get("idiom"), statement.get("isDeadline")
    if idiom == "timeout":
        got = await within(asyncio.timeout_at(due.timestamp()) if is_deadline else statement["time"], wanted)
    else:
        late = slct.at(due) if is_deadline else slct.after(statement["time"])
        got = await (race(wanted, late) if idiom == "wait" else choose(wanted, late))
    value = None if got is LATE else got.value if isinstance(got, slct.Request) else got
    path = frame.path_of(statement)
    frame.report(path, "wait", kind=statement["kind"], value=value, dueMs=round(due.timestamp() * 1000))
    return got


async def choose(wanted: slct.Case[Any], late: slct.Case[Any]) -> Any:
    selected = await slct.select(wanted=wanted, late=late)
    return selected.value if selected.tag == "wanted" else LATE


async def within(timeout: asyncio.Timeout | float, wanted: Awaitable[Any]) -> Any:
    try:
        async with timeout if isinstance(timeout, asyncio.Timeout) else asyncio.timeout(timeout):
            return await wanted
    except TimeoutError:
        return LATE


async def race(wanted: slct.Case[Any], late: slct.Case[Any]) -> Any:
    tasks = [asyncio.ensure_future(wanted), asyncio.ensure_future(late)]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        return tasks[0].result() if tasks[0] in done else LATE
    finally:
        for task in tasks:
            task.cancel()


async def signal(statement: Statement, frame: Frame) -> Json:
    value = await wait_for(slct.inbox("note"), statement, frame)
    return None if value is LATE else {"input": value, "isOrdered": not frame.is_in_branch}


async def request(statement: Statement, frame: Frame) -> Json:
    if (question := await wait_for(slct.request("question"), statement, frame)) is LATE:
        return None
    question.reply(question.value)
    return {"input": question.value, "isOrdered": False}


async def approval(statement: Statement, frame: Frame) -> Json:
    quote = await call_bank(order_of("charge", frame.path_of(statement, "quote"), {}, frame), frame)
    promise = await slct.promise()
    mail = order_of("mail", frame.path_of(statement), {}, frame)
    await call_bank({**mail, "mail": {"quote": quote, "promise": promise.id}}, frame)
    approved = await wait_for(promise, statement, frame)
    return {"quote": quote, "approved": None if approved is LATE else approved}


async def ask(statement: Statement, frame: Frame) -> None:
    path = frame.path_of(statement)
    await ignoring_expected(slct.ask("desk/1", "question", path, wait=300))


async def draw(statement: Statement, frame: Frame) -> Json:
    path = frame.path_of(statement)
    after = await call_bank(order_of("charge", path, {}, frame), frame)
    frame.report(path, "draw", uuid=str(slct.uuid()), after=after)
    return after


async def bug(statement: Statement, frame: Frame) -> None:
    async def raise_if_faulty() -> None:
        if frame.code.has_bug:
            frame.report(frame.path_of(statement), "bug")
            raise TypeError("a bug")

    if statement.get("way") == "finally":
        try:
            if frame.code.has_bug:
                frame.report(frame.path_of(statement), "caught")
            await raise_if_faulty()
            await step_named("locked")({})
        finally:
            await step_named("unlock")({})
    elif statement.get("way") == "unawaited":
        early = asyncio.create_task(raise_if_faulty())
        await asyncio.sleep(1)
        await early
    else:
        await raise_if_faulty()


async def change(statement: Statement, frame: Frame) -> None:
    items = await step_named("cart")({"isCart": True})
    items.append("piano")
    frame.report(frame.path_of(statement), "changed", length=len(items))
    await asyncio.sleep(60)


async def clock(statement: Statement, frame: Frame) -> Json:
    path = frame.path_of(statement)
    frame.report(path, "time", nowMs=round(slct.now().timestamp() * 1000))
    after = await call_bank(order_of("charge", path, statement, frame), frame)
    frame.report(path, "time", nowMs=round(slct.now().timestamp() * 1000), after=after)
    return after


async def listen(statement: Statement, frame: Frame) -> None:
    async def book(value: str) -> None:
        await step_named("book")({"booked": {"value": value, "run": slct.info().id, "path": frame.path_of(statement)}})

    async def in_turn() -> None:
        while True:
            await book(await slct.inbox("note"))

    async def in_races() -> None:
        """Both receives may get a signal, but the code reads only one. It cancels the other after its step."""
        while True:
            receives = [asyncio.ensure_future(slct.inbox("note")) for _ in range(2)]
            try:
                done, _ = await asyncio.wait(receives, return_when=asyncio.FIRST_COMPLETED)
                await book(next(one for one in receives if one in done).result())
            finally:
                for receive in receives:
                    receive.cancel()

    listener = asyncio.create_task(in_races() if statement.get("idiom") == "wait" else in_turn())
    try:
        await asyncio.sleep(statement["time"])
    finally:
        listener.cancel()


async def offer(statement: Statement, frame: Frame) -> None:
    path = frame.path_of(statement)
    booking = order_of("booking", frame.path_of(statement, "booking"), statement, frame)
    await Offer(
        statement,
        path,
        frame.code.version,
        frame.code.has_bug,
        frame.is_in_loop,
        report=functools.partial(frame.report, path),
        book=lambda value: call_bank({**booking, "books": value}, frame),
        hear=lambda value: step_named("book")({"booked": {"value": value, "run": slct.info().id, "path": path}}),
    ).make()


async def role(statement: Statement, frame: Frame) -> Json:
    return await execute(statement["body" if frame.input["tenant"] == "x" else "other"], frame)


async def defer(statement: Statement, frame: Frame) -> None:
    # A loop refuses `slct.defer`.
    if not frame.is_in_loop:
        slct.defer(execute, statement["body"], replace(frame, outlasts_cancel=True))


async def scope(statement: Statement, frame: Frame) -> Json:
    try:
        async with asyncio.timeout(statement.get("timeout")):
            return await execute(statement["body"], frame)
    except TimeoutError as error:
        raise slct.Failure("the scope has taken too long", code="timeout") from error


async def each_item(statement: Statement, frame: Frame) -> Json:
    errors: list[slct.Failure] = []

    async def each(item: int) -> Json:
        if statement.get("isStaggered"):
            await asyncio.sleep(item * STAGGER + 0.001)
        outermost = item if frame.item is None else frame.item
        inner = replace(frame, suffix=f"{frame.suffix}.{item}", item=outermost, is_in_branch=True)
        work = execute(statement["body"], inner)
        return await (ignoring_expected(work, errors) if statement.get("collects") else work)

    options = given({"concurrency": statement.get("concurrency")})
    return unless_collected(errors, await slct.map(each, list(range(statement["items"])), **options))


async def collect(statement: Statement, frame: Frame) -> Json:
    errors: list[slct.Failure] = []
    outputs = []
    for turn in (0, 1):
        if errors:
            frame.report(frame.path_of(statement), "caught")
        inner = replace(frame, suffix=f"{frame.suffix}~{turn}", item=turn if frame.item is None else frame.item)
        outputs.append(await ignoring_expected(execute(statement["body"], inner), errors))
    return unless_collected(errors, outputs)


def unless_collected(errors: list[slct.Failure], outputs: Json) -> Json:
    if errors:
        raise slct.Failure(f"{len(errors)} items have failed", code=errors[0].code) from ExceptionGroup("items", errors)
    return outputs


async def with_clean_up(statement: Statement, frame: Frame) -> Json:
    def order(kind: str, word: str) -> Json:
        return order_of(kind, frame.path_of(statement, word), {}, frame)

    async def clean_up() -> Json:
        if deposit is not None:
            await call_bank({**order("release", "release"), "releases": deposit}, frame)
        return await execute(statement["other"], replace(frame, outlasts_cancel=True))

    deposit = await call_bank(order("charge", "deposit"), frame) if statement.get("hasDeposit") else None
    try:
        outputs = await execute(statement["body"], frame)
        if deposit is not None:
            await call_bank({**order("mail", "ship"), "reliesOn": deposit}, frame)
    except asyncio.CancelledError:
        frame.report(frame.path_of(statement), "caught")
        # A `try` further out must not take a cancellation for a failure of the bank.
        with suppress(slct.Failure):
            await clean_up()
        raise
    except Exception:
        frame.report(frame.path_of(statement), "caught")
        await clean_up()
        raise
    return outputs if statement["kind"] == "catch" else [outputs, await clean_up()]


async def first_branch(statement: Statement, frame: Frame) -> Json:
    tasks = [asyncio.create_task(execute(statement[part], frame.branch)) for part in ("body", "other")]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        return next(task for task in tasks if task in done).result()
    finally:
        for task in tasks:
            task.cancel()


async def together(works: list[Work], idiom: str | None) -> Json:
    if idiom == "group":
        try:
            async with asyncio.TaskGroup() as group:
                tasks = [group.create_task(work) for work in works]
        except ExceptionGroup as errors:
            # The judge reads the code of one error.
            first = errors.exceptions[0]
            if isinstance(first, slct.Failure) and first.__cause__ is not None:
                # A retry needs its cause, which `from` would replace.
                raise slct.Failure(first.message, code=first.code) from errors
            raise first from errors
        return [task.result() for task in tasks]
    if idiom != "wait" or not works:
        return await asyncio.gather(*works)
    tasks = [asyncio.create_task(work) for work in works]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_EXCEPTION)
        for task in done:
            task.result()
        return [task.result() for task in tasks]
    finally:
        for task in tasks:
            task.cancel()


async def go(statement: Statement, frame: Frame) -> Json:
    works = [execute(statement[part], frame.branch) for part in ("body", "other")]
    return await together(works, statement.get("idiom"))


async def all_of(statement: Statement, frame: Frame) -> Json:
    return await together([execute_one(inner, frame.branch) for inner in statement["body"]], statement.get("idiom"))


async def take(statement: Statement, frame: Frame) -> Json:
    if frame.is_in_take:
        return await execute(statement["body"], frame)
    path = frame.path_of(statement)
    place = await slct.take("db")
    try:
        return await execute(statement["body"], replace(frame, is_in_take=True, place=path))
    finally:
        slct.free(place)


async def loop(statement: Statement, frame: Frame) -> Json:
    async def iterate(earlier: list[Json]) -> Json:
        inner = replace(frame, suffix=f"{frame.suffix}_{len(earlier)}", is_in_loop=True)
        outputs = [*earlier, await execute(statement["body"], inner)]
        return outputs if len(outputs) < 2 else slct.Done(outputs)

    first: list[Json] = []
    return await slct.loop(iterate, first)


async def ignoring_expected(work: Awaitable[Json], errors: list[slct.Failure] | None = None) -> Json:
    try:
        return await work
    except slct.Failure as failure:
        if failure.code not in EXPECTED_CODES:
            raise
        if errors is not None:
            errors.append(failure)
        return None


async def attempt(statement: Statement, frame: Frame) -> Json:
    return await ignoring_expected(execute(statement["body"], frame))


async def since(statement: Statement, frame: Frame) -> Json:
    return await execute(statement["body" if frame.code.version >= 2 and slct.since(2) else "other"], frame)


EXECUTORS: dict[str, Callable[[Statement, Frame], Work]] = {
    **{one.__name__: one for one in (charge, activity, call, spawn, sleep, signal, request, approval, ask, bug)},
    **{one.__name__: one for one in (change, clock, listen, scope, go, take, loop, since, collect, offer, role, defer)},
    "uuid": draw,
    "map": each_item,
    "all": all_of,
    "try": attempt,
    "race": first_branch,
    "catch": with_clean_up,
    "finally": with_clean_up,
}
