"""Restarts, handles, progress, and the ways in which programs write their steps."""

import asyncio
import functools
import sqlite3
from dataclasses import dataclass
from typing import TYPE_CHECKING

import pydantic
import pytest

import slct
from programs import manual_blocks
from turns import Played

if TYPE_CHECKING:
    from fractions import Fraction as Unknown


@dataclass
class Page:
    text: str


@slct.workflow(version=1)
async def reading(text: str) -> Page:
    await slct.inbox("go")
    return Page(text)


@pytest.mark.parametrize("codec", [None, "encrypted"])
def test_a_restart_replaces_only_a_run_that_has_ended(slct_cluster, codec):
    if codec:
        pytest.importorskip("cryptography")
        slct_cluster.set_codec(slct.encrypted(bytes(range(32))))
    slct_cluster.worker(workflows=[reading])
    start = functools.partial(slct_cluster.client.start, reading, id="17", if_ended="restart")
    assert [start("old").created, start("old").created] == [True, False]
    with pytest.raises(slct.SlctError, match="exists"):
        start("new")
    start("old").tell("go")
    (run := start("new")).tell("go")
    assert (run.created, run.result()) == (True, Page("new"))


def test_the_handle_of_a_workflow_and_a_key_converts_the_result(slct_cluster):
    @slct.workflow(version=1, name="reading")
    async def untyped():
        return {"text": "plain"}

    client = slct_cluster.client
    slct_cluster.worker(workflows=[untyped])
    client.start(untyped, id="17")
    assert client.run(reading, "17").result() == Page("plain")
    assert asyncio.run(slct_cluster.async_client.run(reading, "17").result()) == Page("plain")
    for wrong in [(reading,), ("reading", "17")]:
        with pytest.raises(TypeError, match="a workflow and a key"):
            client.run(*wrong)


def test_a_value_is_published_once_whenever_a_worker_dies(slct_cluster):
    exec(manual_blocks("sdk/streams.md")[-1], page := {"slct": slct})

    def scenario(cluster):
        run = cluster.client.start(page["reindex"], ["a", "b"])
        run.result()
        assert [one.value for one in run.subscribe("progress")] == ["a is indexed", "b is indexed"]
        assert "step" not in [record.kind for record in run.timeline()]

    slct_cluster.explore(page["reindex"], scenario=scenario, activities={"search": {"index": lambda _: None}}, runs=0)


def test_a_published_value_keeps_its_type_and_new_code_may_change_it(slct_cluster):
    def define(text):
        @slct.workflow(version=1)
        def announcing() -> None:
            slct.block(slct.publish("pages", Page(text)))
            slct.block(slct.inbox("go"))
            slct.block(slct.publish("pages", Page(text)))

        return announcing

    first = slct_cluster.worker(workflows=[define("old")])
    run = slct_cluster.client.start("announcing")
    first.kill()
    slct_cluster.worker(workflows=[define("new")])
    run.tell("go")
    assert [one.value for one in run.subscribe("pages")] == [Page("old"), Page("new")]


@pytest.mark.parametrize("codec", [None, "encrypted"])
def test_a_retry_supersedes_what_was_published_behind_the_failure(slct_cluster, codec):
    if codec:
        pytest.importorskip("cryptography")
        slct_cluster.set_codec(slct.encrypted(bytes(range(32))))
    errors = [ConnectionError("down")]

    @slct.step(retry=slct.Retry(attempts=1))
    async def work() -> None:
        if errors:
            raise errors.pop()

    @slct.workflow(version=1)
    async def reporting() -> None:
        await slct.publish("log", "begun")
        try:
            await work()
        except ConnectionError:
            await slct.publish("log", "failed")
            raise
        await slct.publish("log", "done")

    slct_cluster.worker(workflows=[reporting])
    run = slct_cluster.client.start(reporting)
    with pytest.raises(slct.Failure, match="down"):
        run.result()
    run.retry()
    run.result()
    begun, failed, done = run.subscribe("log")
    assert [one.value for one in (begun, failed, done)] == ["begun", "failed", "done"]
    assert (done.supersedes(begun), done.supersedes(failed)) == (False, True)


@slct.step(retry=slct.Retry(attempts=2, exhausted="pause"))
async def publish_in_step(stream: str) -> None:
    await slct.current_step().publish(stream, 1)


@pytest.mark.filterwarnings("ignore:coroutine 'slct.publish' was never awaited")
@pytest.mark.parametrize(
    ("code", "problem"),
    [
        (lambda: slct.publish("log", object()), "cannot be stored"),
        (lambda: slct.publish("log", "x" * 300_000), "the limit is 262144"),
        (lambda: slct.publish(Page("a"), "log"), "the name of a stream"),
        (lambda: slct.publish("a\nb", 1), "the name of a stream"),
        (lambda: slct.publish("ü" * 129, 1), "the name of a stream"),
        (lambda: publish_in_step("a\nb"), "the name of a stream"),
        (lambda: slct.publish("log", 1) and asyncio.sleep(1), "slct.publish is never awaited"),
    ],
)
def test_a_wrong_publish_pauses_the_run(slct_cluster, code, problem):
    @slct.workflow(version=1)
    async def wrong() -> None:
        await code()

    slct_cluster.worker(workflows=[wrong])
    with pytest.raises(slct.SlctError, match=problem):
        slct_cluster.client.start(wrong).result()


def test_a_client_reads_the_counts_of_a_map(slct_cluster):
    exec(manual_blocks("sdk/children.md")[-1], page := {"slct": slct})

    @slct.workflow(version=1)
    async def waiting() -> None:
        await slct.map(lambda n: asyncio.sleep(n), [1, 2, 100, 100, 100], concurrency=2)

    slct_cluster.worker(workflows=[waiting])
    run = slct_cluster.client.start(waiting)
    slct_cluster.advance(10)
    assert page["progress_of"](run) == ["2 of 5 done, 2 running"]
    run.result()
    assert [record.items for record in run.timeline() if record.kind == "map"] == [slct.Items(5, 5, 0, 0)]


def test_a_select_has_the_error_of_a_call(slct_cluster):
    @slct.workflow(version=1)
    async def choosing(fails: bool) -> str:
        if fails:
            raise slct.Failure("no", "declined")
        return (await slct.select(child=slct.call(choosing, True))).error.code

    slct_cluster.worker(workflows=[choosing])
    assert slct_cluster.client.start(choosing, False).result() == "declined"


@dataclass(frozen=True)
class Missing(KeyError):
    token: str

    def __str__(self):
        return f"{len(self.token)} are missing"


@pytest.mark.parametrize(
    ("raised", "caught"),
    [
        (Missing("secret"), Missing),
        (Missing("secret"), LookupError),
        (ConnectionResetError("gone"), OSError),
        (sqlite3.IntegrityError("twice"), sqlite3.DatabaseError),
        (UnicodeDecodeError("ascii", b"\xff", 0, 1, "bad"), ValueError),
        (pydantic.ValidationError.from_exception_data("Page", []), ValueError),
    ],
)
@pytest.mark.parametrize("retry", [slct.Retry(attempts=2), slct.Retry(never=[Exception])], ids=["attempts", "never"])
def test_the_exception_of_a_step_is_caught_by_its_class(slct_cluster, raised, caught, retry):
    @slct.step(retry=retry)
    def failing() -> None:
        raise raised

    @slct.workflow(version=1)
    async def catching() -> list[object]:
        try:
            await failing.aio()
        except caught as failure:
            seen = [isinstance(failure, slct.Failure), failure.code, str(failure), failure.details]
        await asyncio.sleep(1)
        return seen

    slct_cluster.worker(workflows=[catching], cached=0)
    assert slct_cluster.client.start(catching).result() == [True, type(raised).__name__, str(raised), None]


def test_a_stored_error_without_its_classes_stays_a_plain_failure():
    async def code():
        try:
            await slct.step(lambda: None).aio()
        except slct.Failure as failure:
            return type(failure).__name__

    run = Played(code)
    run({"Op": "1", "Error": {"Message": "gone", "Code": "KeyError", "Class": "KeyError"}})
    assert run.last["Value"] == "Failure"


def logged(function):
    @functools.wraps(function)
    def wrapper(*args):
        return function(*args)

    return wrapper


@slct.step
@logged
async def decorated(n: int) -> int:
    return n


@slct.step
async def unhinted() -> "Unknown":
    return 2


class Shop(pydantic.BaseModel):
    fee: int

    @slct.step
    async def charge(self, total: int) -> int:
        return total + self.fee


def test_steps_with_decorators_unknown_hints_and_models(slct_cluster):
    @slct.workflow(version=1)
    async def child() -> "Unknown":
        async def body(state: int) -> "Unknown":
            return slct.Done(state)

        return await slct.loop(body, 4)

    @slct.workflow(version=1)
    async def parent() -> list[int]:
        return [await decorated(1), await unhinted(), await Shop(fee=1).charge(2), await slct.call(child)]

    slct_cluster.worker(workflows=[parent, child])
    run = slct_cluster.client.start(parent)
    assert run.result() == [1, 2, 3, 4]
    assert [record.name for record in run.timeline() if record.kind == "step"] == ["decorated", "unhinted", "charge"]
    assert asyncio.run(decorated.aio(5)) == 5
