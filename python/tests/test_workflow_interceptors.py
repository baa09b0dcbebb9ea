"""Interceptors: the order and the reach of their hooks, headers, and the ends of runs."""

import asyncio
import contextvars
import functools
import traceback
from contextlib import contextmanager, suppress

import pytest

import slct
from programs import wait_for

tenant = contextvars.ContextVar("tenant", default=None)


class Tenants(slct.Interceptor):
    def client(self, call):
        call.headers["tenant"] = "shop"
        yield

    def workflow(self, call):
        call.headers.setdefault("first", call.name)
        yield

    def step(self, call):
        token = tenant.set(call.headers["tenant"])
        try:
            yield
        finally:
            tenant.reset(token)

    activity = step


class Ends(slct.Interceptor):
    def __init__(self):
        self.ends = []

    def ended(self, end):
        self.ends.append(end)


def hidden(function):
    return functools.wraps(function)(lambda: function())


def plain() -> str:
    return tenant.get()


async def coroutine() -> str:
    await asyncio.sleep(0)
    return tenant.get()


FUNCTIONS = {"plain": plain, "coroutine": coroutine, "hidden": hidden(coroutine)}


@pytest.mark.parametrize("form", FUNCTIONS)
def test_steps_and_activities_see_the_context_of_their_hook(slct_cluster, form):
    step = slct.step(FUNCTIONS[form])

    @slct.workflow(version=1)
    async def order() -> list[str]:
        return [await step.aio(), await slct.call(form, queue="q")]

    slct_cluster.worker([order], activities={"q": FUNCTIONS}, interceptors=[Tenants()])
    assert slct_cluster.client.start(order, headers={"tenant": "shop"}).result() == ["shop", "shop"]


def test_the_headers_of_hooks_are_stored_and_passed_on(slct_cluster):
    @slct.step
    async def read() -> dict:
        return dict(slct.current_step().headers)

    @slct.workflow(version=1)
    async def child() -> dict:
        return await read()

    @slct.workflow(version=1)
    async def parent() -> list[dict]:
        return [(await slct.select(go=slct.inbox("go"))).headers, await read(), await slct.call(child)]

    first = slct_cluster.worker([parent], interceptors=[Tenants()])
    with slct.Client(slct_cluster.url, interceptors=[Tenants()]) as client:
        id = client.start_and_tell(parent, id="1", inbox="other").id
        slct_cluster.advance(0)
        first.kill()
        slct_cluster.worker([parent, child])
        client.run(id).tell("go")
    stored = {"tenant": "shop", "first": "parent"}
    assert slct_cluster.client.run(id).result() == [{"tenant": "shop"}, stored, stored]


def test_the_first_hook_is_the_outermost_and_none_can_suppress_an_error(slct_cluster):
    calls = []

    class Noting(slct.Interceptor):
        def __init__(self, name):
            self.name = name

        def client(self, call):
            calls.append(f"{self.name} {call.kind} {call.id} {call.input}")
            with suppress(slct.SlctError):
                yield
            calls.append(f"{self.name} ends")

    async def retry():
        async with slct.AsyncClient(slct_cluster.url, interceptors=[Noting("a"), Noting("b")]) as client:
            await client.run("order/1").retry(from_="pay")

    with pytest.raises(slct.SlctError, match="not_found"):
        asyncio.run(retry())
    assert calls == ["a retry order/1 pay", "b retry order/1 pay", "b ends", "a ends"]


@slct.step(retry=slct.Retry(attempts=1, exhausted="pause"))
async def stubborn() -> None:
    raise ConnectionError("refused")


@slct.workflow(version=1)
async def ending(how: str) -> None:
    slct.defer(asyncio.sleep, 5)
    await asyncio.sleep(5)
    await slct.inbox("go")
    if how == "failure":
        raise slct.Failure("no stock", "stock")
    if how == "bug":
        raise KeyError("price")
    if how == "exhausted":
        await stubborn()
    if how == "cancel":
        await slct.cancel(slct.info().id, "enough")
        await slct.inbox("never")


@pytest.mark.parametrize(
    ("how", "status", "error", "line"),
    [
        ("return", "completed", type(None), None),
        ("failure", "failed", slct.Failure, 'raise slct.Failure("no stock", "stock")'),
        ("bug", "paused", KeyError, 'raise KeyError("price")'),
        ("exhausted", "paused", slct.Failure, None),
        ("cancel", "cancelled", slct.Failure, None),
    ],
)
def test_a_reporter_hears_of_an_end_once_although_every_wake_up_is_a_replay(slct_cluster, how, status, error, line):
    reporter = Ends()
    slct_cluster.worker([ending], interceptors=[reporter], cached=0)
    run = slct_cluster.client.start(ending, how, headers={"tenant": "shop"})
    run.tell("go")
    slct_cluster.advance(3600)
    # Reports keep their order, so a repetition would come before the end of this later run.
    slct_cluster.client.start_and_tell(ending, "return", id="later", inbox="go").result()
    wait_for(lambda: reporter.ends and reporter.ends[-1].id == "ending/later")
    [end, _] = reporter.ends
    assert (end.id, end.name, end.status, end.headers) == (run.id, "ending", status, {"tenant": "shop"})
    assert (run.get().status, type(end.error)) == (status, error)
    if line is not None:
        assert traceback.extract_tb(end.error.__traceback__)[-1].line == line


def test_a_message_is_heard_once_and_a_broken_hook_does_not_change_its_run(slct_cluster, caplog):
    heard = []

    class Listening(slct.Interceptor):
        def message(self, message):
            heard.append((message.name, message.input, message.headers))
            raise ValueError("broken")

    @slct.workflow(version=1)
    async def talk() -> None:
        await slct.inbox("first")
        (await slct.request("second")).reply("yes")
        await asyncio.sleep(5)

    slct_cluster.worker([talk], interceptors=[Listening()], cached=0)
    run = slct_cluster.client.start(talk)
    run.tell("first", 1, headers={"from": "a"})
    assert (run.ask("second", 2), run.result()) == ("yes", None)
    assert heard == [("first", 1, {"from": "a"}), ("second", 2, {})]
    assert caplog.text.count("ValueError: broken") == 2


def test_a_header_that_is_no_string_pauses_only_its_run(slct_cluster):
    class Counting(slct.Interceptor):
        def workflow(self, call):
            call.headers["count"] = 1
            yield

    slct_cluster.worker([ending], interceptors=[Counting()])
    with pytest.raises(slct.SlctError, match="The header 'count' must be a string"):
        slct_cluster.client.start(ending, "return").result()


async def awaiting(self, call):
    yield


@pytest.mark.parametrize(
    "hooks",
    [
        {"step": awaiting},
        {"step": lambda self, call: None},
        {"step": contextmanager(Tenants.step)},
        {"ended": Tenants.step},
    ],
)
def test_a_hook_of_the_wrong_form_is_refused(hooks):
    with pytest.raises(TypeError, match="must be a plain def"):
        slct.Client(interceptors=[type("Wrong", (slct.Interceptor,), hooks)()])
