"""What follows a step that has ended with an exception or a timeout."""

import asyncio
import threading

import pytest
from pydantic import BaseModel, ValidationError

import slct
from programs import PATIENCE, wait_for


class Answer(BaseModel):
    total: int


@slct.step(retry=slct.Retry(never=[ValidationError]))
async def extract(text: str) -> Answer:
    return Answer.model_validate_json(text)


@slct.workflow(version=1)
async def read(wants_errors: bool) -> object:
    try:
        return await extract("{}")
    except ValidationError as error:
        return error.errors() if wants_errors else (isinstance(error, slct.Failure), error.code, str(error))


def test_a_validation_error_is_caught_by_its_class(slct_cluster):
    slct_cluster.worker([read])
    is_failure, code, message = slct_cluster.client.start(read, False).result()
    assert (is_failure, code, "Field required" in message) == (True, "ValidationError", True)


def test_the_errors_of_a_validation_error_are_not_stored_and_so_pause_the_run(slct_cluster):
    slct_cluster.worker([read])
    assert "keeps its public attributes" in slct_cluster.client.start(read, True).get().problem.message


def test_a_compensation_waits_for_the_thread_of_a_step_that_has_timed_out(work):
    effects, refunded = [], threading.Event()

    @slct.step(timeout=0.2, retry=slct.Retry(attempts=1))
    def charge() -> None:
        slct.current_step().wait_cancelled(PATIENCE)
        # A refund that does not wait ends this at once.
        refunded.wait(1)
        effects.append("charged")

    @slct.step
    async def refund() -> None:
        effects.append("refunded")
        refunded.set()

    @slct.workflow(version=1)
    async def order() -> None:
        slct.defer(refund)
        await charge.aio()

    work(order)
    with pytest.raises(slct.Failure):
        work.client.start(order).result(timeout=PATIENCE)
    assert wait_for(lambda: len(effects) == 2 and effects) == ["charged", "refunded"]


@pytest.mark.parametrize("is_gathered", [True, False])
def test_a_failed_task_is_reported_only_if_nothing_awaits_it(slct_cluster, caplog, is_gathered):
    async def fail() -> None:
        raise slct.Failure("down")

    @slct.workflow(version=1)
    async def order() -> int:
        task = asyncio.create_task(fail())
        if not is_gathered:
            await asyncio.sleep(60)
        return len(await asyncio.gather(task, asyncio.sleep(60), return_exceptions=True))

    slct_cluster.worker([order])
    assert slct_cluster.client.start(order).result() == 2
    assert ("nothing awaits the task" in caplog.text) != is_gathered
