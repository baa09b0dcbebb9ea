"""The work that a compensation has begun and not awaited. A run waits a minute for it, and then owes the rest."""

# ruff: noqa: RUF006

import asyncio
import contextlib
from datetime import timedelta

import pytest

import slct

HOUR = timedelta(hours=1)


class Bank:
    def __init__(self):
        self.problem = None
        self.refunds = []

    def refund(self, what: str) -> None:
        if self.problem is not None:
            raise self.problem
        self.refunds.append(what)


bank = Bank()


@slct.step(retry=slct.Retry(attempts=1000, first=10, max=10))
def refund(what: str) -> None:
    bank.refund(what)


async def in_task():
    asyncio.create_task(refund.aio("a"))
    asyncio.create_task(refund.aio("b"))


async def in_helper():
    async def refund_all():
        await refund.aio("a")
        await refund.aio("b")

    asyncio.create_task(refund_all())


async def in_gather():
    asyncio.gather(refund.aio("a"), refund.aio("b"))


async def in_activities():
    for what in "ab":
        slct.call("refund", what, queue="bank", retry=slct.Retry(attempts=1000, first=10, max=10))


async def in_awaited_activities():
    async def refund_all():
        for what in "ab":
            await slct.call("refund", what, queue="bank", retry=slct.Retry(attempts=1000, first=10, max=10))

    asyncio.create_task(refund_all())


def saga_of(compensation):
    @slct.workflow(version=1)
    async def saga() -> None:
        slct.defer(lambda: None)
        slct.defer(compensation)
        await slct.inbox("fail")
        raise slct.Failure("no", "no")

    return saga


def plain_saga_of(compensation):
    @slct.workflow(version=1)
    def saga() -> None:
        slct.defer(compensation)
        slct.block(slct.inbox("fail"))
        raise slct.Failure("no", "no")

    return saga


@pytest.fixture
def fail(slct_cluster):
    """Starts a worker and a run, and lets that run fail while the bank has `problem`."""

    def fail(saga, problem=None, *, is_cancelled=False, cached=0):
        bank.problem, bank.refunds = problem, []
        activities = {"bank": {"refund": bank.refund}}
        fail.worker = slct_cluster.worker(workflows=[saga], activities=activities, cached=cached)
        run = slct_cluster.client.start(saga)
        run.cancel() if is_cancelled else run.tell("fail")
        return run

    return fail


def state_of(run):
    view = run.get()
    return view.status, view.problem and view.problem.code, sorted(bank.refunds)


every_way = pytest.mark.parametrize("leave", [in_task, in_helper, in_gather, in_activities, in_awaited_activities])


@every_way
@pytest.mark.parametrize("is_cancelled", [False, True])
def test_a_run_finishes_the_work_before_its_end(fail, leave, is_cancelled):
    run = fail(saga_of(leave), is_cancelled=is_cancelled)
    assert state_of(run) == ("cancelled" if is_cancelled else "failed", None, ["a", "b"])


@every_way
@pytest.mark.parametrize("problem", [ConnectionError("down"), slct.Failure("refused")], ids=["endless", "failed"])
def test_a_run_owes_the_work_until_a_retry_has_finished_it(slct_cluster, fail, leave, problem):
    run = fail(saga_of(leave), problem)
    for next_problem in (problem, None):
        slct_cluster.advance(61)
        assert state_of(run) == ("failed", "owed", [])
        bank.problem = next_problem
        run.retry()
    slct_cluster.advance(61)
    assert state_of(run) == ("failed", None, ["a", "b"])


@pytest.mark.parametrize("saga", [saga_of(in_helper), plain_saga_of(in_helper)])
def test_the_wait_outlasts_its_worker(slct_cluster, fail, saga):
    run = fail(saga, ConnectionError("down"), is_cancelled=True, cached=10)
    fail.worker.kill()
    bank.problem = None
    slct_cluster.worker(workflows=[saga])
    slct_cluster.advance(HOUR)
    assert state_of(run) == ("cancelled", None, ["a", "b"])


@pytest.mark.parametrize("leave", [in_helper, in_activities])
def test_a_retry_of_another_compensation_does_not_repeat_the_finished_work(fail, leave):
    problems = [slct.Failure("refused")] * 2

    @slct.step
    async def release() -> None:
        if problems:
            raise problems.pop()

    @slct.workflow(version=1)
    async def saga() -> None:
        slct.defer(leave)
        slct.defer(release)
        await slct.inbox("fail")
        raise slct.Failure("no", "no")

    run = fail(saga)
    for _ in range(2):
        assert state_of(run) == ("failed", "owed", ["a", "b"])
        run.retry()
    assert state_of(run) == ("failed", None, ["a", "b"])


def test_a_journal_whose_earlier_rounds_have_not_waited_can_be_retried(fail):
    """A stored journal can have this form. The task makes it: its step leaves no trace in the first rounds."""

    @slct.step
    async def release() -> None:
        if bank.problem is not None:
            raise bank.problem

    async def late_refund():
        if bank.problem is None:
            await refund.aio("a")

    async def leave():
        asyncio.create_task(late_refund())

    @slct.workflow(version=1)
    async def saga() -> None:
        slct.defer(leave)
        slct.defer(release)
        await slct.inbox("fail")
        raise slct.Failure("no", "no")

    run = fail(saga, slct.Failure("refused"))
    run.retry()
    bank.problem = None
    run.retry()
    assert state_of(run) == ("failed", None, ["a"])


async def sleeps():
    asyncio.create_task(asyncio.sleep(5))


async def receives():
    asyncio.create_task(slct.select(stop=slct.inbox("stop")))


async def cancels():
    task = asyncio.create_task(refund.aio("a"))
    await asyncio.sleep(0)
    task.cancel()


async def races():
    await asyncio.wait([asyncio.create_task(refund.aio("a"))], timeout=0)


async def selects():
    await slct.select(done=slct.call("refund", "a", queue="nobody"), late=slct.after(0))


@pytest.mark.parametrize("compensation", [sleeps, receives, cancels, races, selects])
def test_a_run_does_not_wait_for_background_tasks_or_for_what_the_code_has_given_up(fail, compensation):
    assert state_of(fail(saga_of(compensation), ConnectionError("down"))) == ("failed", None, [])


def test_an_error_that_the_task_catches_is_no_debt(fail):
    async def optional():
        with contextlib.suppress(slct.Failure):
            await refund.aio("a")

    async def compensation():
        asyncio.create_task(optional())

    assert state_of(fail(saga_of(compensation), slct.Failure("refused"))) == ("failed", None, [])


@pytest.mark.parametrize("is_refused", [False, True])
def test_a_step_does_not_get_the_key_of_other_arguments_that_have_followed_a_timeout(slct_cluster, fail, is_refused):
    mails = {}

    @slct.step
    def mail(text: str) -> None:
        mails.setdefault(slct.current_step().idempotency_key, []).append(text)
        if is_refused and text == "sorry":
            raise slct.Failure("the response was lost")

    @slct.workflow(version=1, timeout=HOUR)
    async def saga() -> None:
        await slct.inbox("fail")
        try:
            await slct.inbox("go")
        except asyncio.CancelledError:
            await mail.aio("sorry")
            raise
        await mail.aio("done")

    run = fail(saga)
    for _ in range(2):
        slct_cluster.advance(2 * HOUR)
        with pytest.raises(slct.SlctError, match='would set aside "mail"'):
            run.retry()
        run.retry(force=True)
    run.tell("go")
    assert list(mails.values()) == [["sorry"], ["sorry"], ["done"]]
