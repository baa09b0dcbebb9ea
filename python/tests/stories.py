"""The workflows of test/stories in Python. test/stories/program.ts is the reference."""

import asyncio
import logging
import os
import sys
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

import slct

FOLDER = Path(os.environ["STORY_DIR"])
CODE = os.environ["STORY_CODE"]
IS_NEW = CODE == "new"
QUICK = slct.Retry(first=0.001)

workflows = []


def workflow(version=1, **options):
    def define(function):
        workflows.append(slct.workflow(version=version, **options)(function))
        return workflows[-1]

    return define


def write(tag: str, line: str) -> str:
    with open(FOLDER / tag, "a") as file:
        file.write(line + "\n")
    return line


def is_open(tag, name):
    return (FOLDER / f"{tag}.{name}").exists()


async def opened(tag, name):
    while not is_open(tag, name):
        await asyncio.sleep(0.02)


def note(tag, line):
    """A step that is named after the line that it writes."""
    return slct.step(name=line)(write).aio(tag, line)


@slct.step
async def charge(tag: str) -> None:
    write(tag, "charge")
    raise slct.Failure("the card is declined", code="declined", details={"left": 0})


@slct.step
async def if_open(tag: str, name: str) -> str:
    if is_open(tag, name):
        return write(tag, name)
    raise slct.Failure(write(tag, f"{name} fails"))


@slct.step
async def hold(tag: str, line: str, name: str) -> None:
    write(tag, line)
    await opened(tag, name)


async def code_of(awaitable):
    try:
        return await awaitable
    except slct.Failure as failure:
        return failure.code


# ---- steps

keys = {}


@slct.step(retry=QUICK)
def attempt(tag: str) -> int:
    step = slct.current_step()
    write(tag, f"attempt {step.attempt}" + (" with the same key" if keys.get(tag) == step.idempotency_key else ""))
    keys[tag] = step.idempotency_key
    if step.attempt < 3:
        raise ConnectionError("not yet")
    return step.attempt


@workflow()
def flaky(tag: str) -> int:
    return attempt(tag)


@workflow()
async def declined(tag: str) -> None:
    await charge(tag)


@workflow()
async def catching(tag: str) -> str:
    try:
        await charge(tag)
    except slct.Failure as failure:
        text = f"{failure.code}: {failure.message}"
    await slct.inbox("go")
    await note(tag, "mail")
    return text


@slct.step(timeout=1.5, retry=QUICK)
async def hang_once(tag: str) -> str:
    if slct.current_step().attempt == 1:
        try:
            await opened(tag, "never")
        finally:
            write(tag, "aborted 1")
    return "attempt 2"


@workflow()
async def slow(tag: str) -> str:
    return await hang_once(tag)


@slct.step(retry=slct.Retry(attempts=1))
async def pay(tag: str) -> str:
    await hold(tag, "pay", "pay")
    return "paid"


@workflow()
async def once(tag: str) -> str:
    return await code_of(pay(tag))


@workflow()
async def holding(tag: str) -> str:
    await hold(tag, "pay", "pay")
    return "paid"


@slct.step
async def scan(tail: bytes) -> bytes:
    write("steps-large-value", "scan")
    return tail.rjust(5 * 2**20, b"\0")


@workflow()
async def measuring(scanned: bytes) -> int:
    return len(scanned)


@workflow()
async def scanning(tail: bytes) -> dict:
    scanned = await scan(tail)
    size = await slct.call(measuring, scanned)
    await slct.inbox("go")
    return {"size": size, "tail": scanned[-len(tail) :]}


@slct.step(retry=QUICK)
async def copy() -> dict:
    step = slct.current_step()
    if step.attempt > 1:
        return step.last_details
    step.heartbeat({"done": 40})
    raise ConnectionError("interrupted")


@workflow()
async def beating(tag: str) -> dict:
    return await copy()


@slct.step(retry=QUICK)
async def publish() -> str:
    step = slct.current_step()
    for letter in "abc":
        await step.publish("text", f"{step.attempt}{letter}")
    if step.attempt == 1:
        raise ConnectionError("cut off")
    return "done"


@workflow()
async def writing(tag: str) -> str:
    return await publish()


# ---- waits


@workflow()
async def sleeping(tag: str) -> bool:
    before = slct.now()
    await asyncio.sleep(0.3)
    return slct.now() - before >= timedelta(milliseconds=300)


@workflow()
async def cases(tag: str) -> str:
    both = {"signal": slct.inbox("signal"), "received": slct.recv(f"{tag}.in")}
    await note(tag, (await slct.select(**both, default=slct.otherwise())).tag)
    await note(tag, (await slct.select(**both, timer=slct.after(0.05))).tag)
    for _ in range(2):
        first = await slct.select(**both)
        await note(tag, f"{first.tag} {first.value}")
    await note(tag, (await slct.select(**both, sent=slct.send(f"{tag}.out", "c"))).tag)
    return "done"


@workflow()
async def closing(tag: str) -> list:
    got = await slct.select(got=slct.recv(f"{tag}.in"))
    return [got.ok, got.value, await code_of(slct.send(f"{tag}.in", 1))]


@workflow()
async def racing(tag: str) -> str:
    await note(tag, "ready")
    try:
        async with asyncio.timeout(5):
            return await slct.inbox("value")
    except TimeoutError:
        return await slct.inbox("value")


@workflow()
async def typed(tag: str) -> int:
    first = await slct.inbox("count", int)
    await note(tag, f"got {first}")
    return first + await slct.inbox("count", int)


@workflow()
async def asked(tag: str) -> int:
    replies = 0
    while True:
        request = await slct.request("half", int)
        if request.value % 2:
            request.refuse("it is odd")
        else:
            request.reply(request.value // 2)
            replies += 1
        if request.value == 0:
            return replies


# ---- structure


@slct.step
async def begin_lane(tag: str, name: str) -> str:
    if name == "a":
        await opened(tag, name)
    return write(tag, f"{name}1")


@workflow()
async def fan(tag: str) -> list[str]:
    async def lane(name):
        return await begin_lane(tag, name) + await note(tag, f"{name}2")

    both = await asyncio.gather(lane("a"), lane("b"))
    await slct.inbox("go")
    return both


@workflow()
async def partly(tag: str) -> None:
    async def wait():
        await slct.inbox("never")

    async with asyncio.TaskGroup() as group:
        group.create_task(wait())
        group.create_task(charge(tag))


@workflow()
async def double(n: int) -> int:
    if n % 2 and n > 3:
        raise slct.Failure("it is odd", code="odd")
    return 2 * n


@workflow()
async def calling(tag: str) -> list:
    return [
        await slct.call("peer", 3, returns=int),
        await slct.call("upper", "page", queue="text"),
        await code_of(slct.call(double, 5)),
    ]


@workflow()
async def child() -> int:
    first = await slct.inbox("first", int)
    request = await slct.request("half", int)
    request.reply(request.value // 2)
    return first


@workflow()
async def parent(tag: str) -> list:
    started = await slct.spawn(child, id=tag)
    await slct.tell(started.id, "first", 1)
    return [started.id == f"child/{tag}", await slct.ask(started.id, "half", 10, wait=60), await started.result()]


def add_up(tag):
    async def add(total: int):
        more = await slct.inbox("add", int)
        if more == 0:
            return slct.Done(total)
        await note(tag, f"sum {total + more}")
        return total + more

    return slct.loop(add, 0)


@workflow()
async def summing(tag: str) -> int:
    total = await add_up(tag)
    await note(tag, "end")
    await slct.inbox("go")
    return total


@workflow()
async def promising(tag: str) -> str:
    promise = await slct.promise(str)
    slct.set_vars(promise=promise.id)
    return await promise


@slct.step
async def square(tag: str, n: int) -> int:
    write(tag, "item")
    return n * n


@workflow()
async def mapping(tag: str) -> list[int]:
    squares = await slct.map(lambda n: square(tag, n), range(5), concurrency=2)
    await note(tag, "mapped")
    await slct.inbox("go")
    return squares


@workflow(labels=["stage"])
async def labelled(tag: str) -> None:
    slct.set_vars(stage="review")
    await slct.inbox("go")


# ---- ends


@workflow()
async def cleaning(tag: str) -> None:
    try:
        await slct.inbox("never")
    finally:
        await note(tag, "clean")


@slct.step
def work(tag: str) -> None:
    write(tag, "work")
    slct.current_step().wait_cancelled(600)
    write(tag, "aborted")
    # A step that returns has completed, in spite of the cancellation.
    raise InterruptedError


@workflow()
async def working(tag: str) -> None:
    slct.defer(note, tag, "undo")
    await work.aio(tag)


@workflow()
async def trip(tag: str) -> None:
    await note(tag, "hotel")
    slct.defer(note, tag, "undo hotel")
    await note(tag, "car")
    slct.defer(hold, tag, "undo car", "car")
    await charge(tag)


@workflow()
async def owing(tag: str) -> None:
    slct.defer(note, tag, "release")
    slct.defer(if_open, tag, "refund")
    await charge(tag)


@slct.step
def book(tag: str) -> None:
    write(tag, "book")
    slct.current_step().wait_cancelled(600)


@workflow()
async def beside(tag: str) -> None:
    async def hotel():
        await book.aio(tag)
        slct.defer(note, tag, "undo")

    async def payment():
        await slct.inbox("go")
        await charge(tag)

    await asyncio.gather(hotel(), payment())


@workflow(timeout=5)
async def limited(tag: str) -> None:
    slct.defer(note, tag, "undo")
    await slct.inbox("never")


@workflow()
async def retried(tag: str) -> list[str]:
    first = asyncio.ensure_future(note(tag, "a"))

    async def second():
        await first
        return await if_open(tag, "b")

    return await asyncio.gather(first, second())


@workflow()
async def three(tag: str) -> str:
    text = await note(tag, "a") + await note(tag, "b") + await note(tag, "c")
    await slct.inbox("go")
    return text


# ---- code


@workflow()
async def buggy(tag: str) -> str:
    await note(tag, "a")
    if not IS_NEW:
        raise TypeError("a bug")
    return "mended"


@workflow()
async def changing(tag: str) -> str:
    text = await note(tag, "b" if IS_NEW else "a")
    await slct.inbox("go")
    return text


@workflow()
async def versioned(tag: str) -> int:
    await slct.inbox("go")
    return 1


if IS_NEW:

    @workflow(version=2, name="versioned")
    async def versioned_again(tag: str) -> int:
        return 2


@workflow(version=3 if IS_NEW else 1, migrate=IS_NEW)
async def moving(tag: str) -> list[bool]:
    if early := IS_NEW and slct.since(2):
        await note(tag, "early")
    await note(tag, "a")
    await slct.inbox("go")
    if late := IS_NEW and slct.since(3):
        await note(tag, "late")
    await slct.inbox("go")
    return [early, late]


@slct.step
async def first(tag: str, name: str) -> str:
    write(tag, "first")
    return name


@workflow()
async def travelling(tag: str) -> list:
    lanes = await asyncio.gather(first(tag, "a"), first(tag, "b"))
    await slct.inbox("go")
    doubled = await slct.call(double, 4)
    await note(tag, "child")
    total = await add_up(tag)
    await note(tag, "end")
    await slct.inbox("go")
    return [lanes, doubled, total]


# ---- flow control


@dataclass
class Job:
    name: str
    tenant: str


@slct.step
async def do_job(name: str) -> str:
    write("flow-limit", name)
    if name == "a1":
        await opened("flow-limit", name)
    write("flow-limit", f"{name} ends")
    return name


@workflow(concurrency=slct.Limit(1, key="tenant"))
async def tenant(job: Job) -> str:
    return await do_job(job.name)


@workflow(rate="1/s")
async def rated(tag: str) -> None:
    await note(tag, "begun")


@workflow()
async def tick(tag: str) -> None:
    await note(tag, "tick")


@workflow()
async def insert(rows: list[int]) -> None:
    await note("flow-batch", "insert " + " ".join(map(str, rows)))


logging.basicConfig(level=logging.INFO)
slct.Worker(
    slct.Client(),
    workflows=workflows,
    batches=[slct.Batch("rows", insert, max_size=3, max_wait=3600)],
    schedules=[slct.Schedule("often", tick, "flow-schedule", every=1)] if CODE == "scheduled" else [],
    cached=int(os.environ["STORY_CACHED"]),
).run()
