"""Requests, variables, repairs and changes by filter, on real nodes."""

import asyncio
import time
from dataclasses import dataclass

import pytest

import slct
from programs import PATIENCE, wait_for
from test_client import raises


@dataclass
class Total:
    total: int


def test_a_request_gets_one_reply_or_refused(client):
    run = client.start("counter")
    assert [run.ask("add", 2, Total, request_id="1", timeout=PATIENCE) for _ in "ab"] == [Total(2), Total(2)]
    assert run.vars(until="total") == {"total": 2}
    with raises(slct.Failure, "refused", "only grows"):
        run.ask("add", -1)
    with raises(slct.SlctError, "invalid_value"):
        run.ask("add", "two")
    with raises(slct.SlctError, "not_ready"):
        run.ask("unknown", timeout=0)
    with raises(slct.SlctError, "not_ready"):
        run.vars(until=lambda vars: vars["total"] > 2, timeout=0.05)
    run.terminate()
    with raises(slct.SlctError, "ended"):
        run.vars(until="unknown")


def test_a_late_reply_is_fetched_with_the_request_id(cluster):
    async def main():
        async with slct.AsyncClient(cluster.endpoints, namespace="test", retry_for=3600) as client:
            run = await client.start("counter")
            await run.vars(until="total", timeout=PATIENCE)
            with raises(slct.SlctError, "timeout") as caught:
                await run.ask("add", 100, timeout=0.1)
            await run.tell("approve")
            response = await run.ask("add", 100, request_id=caught.value.details["RequestID"], timeout=PATIENCE)
            return response, await run.vars(Total)

    assert asyncio.run(asyncio.wait_for(main(), PATIENCE)) == ({"total": 100}, Total(100))


def test_a_step_is_tried_now_settled_and_reset(client):
    def wait_for_backoff(attempt):
        wait_for(
            lambda: (one := run.get().problem) and one.next_at and (one.attempt, one.attempts_max) == (attempt, 10)
        )

    run = client.start("stuck")
    wait_for_backoff(2)
    assert [one.name for one in run.retry(now=True).again] == ["charge"]
    wait_for_backoff(3)
    with pytest.raises(TypeError):
        run.settle("charge")
    assert run.settle("charge", value=None, reason="by phone").settled.name == "charge"
    assert run.result(timeout=PATIENCE) is None
    assert "compensat" in run.reset("charge", dry_run=True).warnings[0]
    seen = run.reset("charge", dry_run=True)
    assert [(one.name, one.keys, one.count) for one in seen.totals] == [("charge", "new", 1)]
    run.reset("charge", version=1, if_plan=seen.plan)
    wait_for_backoff(2)
    run.settle("charge", error=slct.Failure("no money", "declined", {"n": 1}))
    with raises(slct.Failure, "declined") as caught:
        run.result(timeout=PATIENCE)
    assert caught.value.details == {"n": 1}
    repairs = [(one.name, one.reason) for one in run.timeline() if one.kind == "repair"]
    assert repairs == [("now", None), ("settle", "by phone"), ("reset", None), ("settle", None)]


def test_a_paused_run_is_resumed(client):
    run = client.start("bug")
    wait_for(lambda: run.get().status == "paused")
    seen = client.change_runs("resume", prefix=run.id, dry_run=True)
    assert (seen.changed, seen.plan) == ([run.id], run.resume(dry_run=True).plan)
    with raises(slct.SlctError, "plan_changed"):
        client.change_runs("resume", prefix=run.id, if_plan="0" * 16)
    with raises(slct.SlctError, "plan_changed"):
        run.resume(if_plan="0" * 16)
    with pytest.raises(TypeError):
        run.resume(accept="notify")
    assert run.resume(reason="deployed", accept=["notify"], if_plan=seen.plan).resumed


def test_a_filter_tells_each_run_once_over_several_pages(client, name, monkeypatch):
    monkeypatch.setattr("slct._client.changes.CHANGED_MAX", 2)
    runs = [client.start(name, id=f"{n}", version=1 + n // 3, labels={"team": team}) for n, team in enumerate("aaab")]
    for _ in range(2):
        told = client.change_runs("tell", type=name, labels={"team": "a"}, inbox="stop", request_id=name)
    assert (told.changed, told.refused) == ([run.id for run in runs[:3]], {})
    assert [sum(one.status == "unread" for one in run.timeline()) for run in runs] == [1, 1, 1, 0]
    assert [one.id for one in client.list(type=name, status="open", version=2)] == [runs[3].id]
    for wrong in ({}, {"type": name, "labels": {}}):
        with raises(slct.SlctError, "bad_request"):
            client.change_runs("terminate", **wrong)
    assert client.change_runs("terminate", type=name, version=99).changed == []
    assert len(client.change_runs("terminate", type=name).changed) == 4


def test_a_filter_keeps_its_rate_and_continues_at_its_cursor(client, name):
    runs = [client.start(name, id=f"{n}") for n in range(8)]
    pages = []

    def interrupt(page):
        pages.append(page)
        if len(pages) == 3:
            raise KeyboardInterrupt

    began = time.monotonic()
    with pytest.raises(KeyboardInterrupt):
        client.change_runs("tell", type=name, inbox="stop", request_id=name, rate="600/min", on_progress=interrupt)
    assert time.monotonic() - began >= 0.4
    assert [len(page.changed) for page in pages] == [2, 2, 2]
    runs.append(client.start(name, id="newer"))
    rest = client.change_runs("tell", type=name, inbox="stop", request_id=name, cursor=pages[1].cursor)
    assert rest.changed == [run.id for run in runs[4:8]]
    assert [sum(one.status == "unread" for one in run.timeline()) for run in runs] == [1] * 8 + [0]
    for wrong in ({"rate": "50"}, {"rate": "0/s"}, {"rate": "5/M"}, {"rate": "5/0s"}, {"cursor": pages[1].cursor}):
        with raises(slct.SlctError, "bad_request"):
            client.change_runs("terminate", type=name, **wrong)
    client.change_runs("terminate", type=name)
