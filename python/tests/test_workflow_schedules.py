"""A program manages schedules, and only Python workers run them."""

import asyncio
from datetime import datetime, timedelta, timezone

import pytest

import slct

NEW_YEAR = datetime(2030, 1, 1, tzinfo=timezone.utc)
HOUR = timedelta(hours=1)


@slct.workflow(version=2, priority=3)
async def report(scan: bytes | None = None) -> list:
    return [scan, slct.scheduled_at(), dict(slct.info().headers)]


@pytest.fixture
def client(slct_cluster):
    slct_cluster.worker([report], scheduler=True)
    return slct_cluster.client


def hours_of_runs(client):
    return [int(run.id.partition("T")[2][:2]) for run in client.list(type="report")]


def test_the_life_of_a_schedule(slct_cluster, client):
    name = "acme/5% off"
    client.set_schedule(slct.Schedule(name, report, b"\xff", every=HOUR, labels={"team": "a"}, headers={"tenant": "b"}))
    created = slct.ScheduleInfo(name, "report", every=HOUR, labels={"team": "a"}, next=NEW_YEAR + HOUR)
    assert (client.get_schedule(name), client.list_schedules("acme"), client.list_schedules("b")) == (
        created,
        [created],
        [],
    )

    slct_cluster.advance(2.5 * HOUR)
    last = client.run(client.get_schedule(name).last)
    assert last.result(tuple[bytes, datetime, dict]) == (b"\xff", NEW_YEAR + 2 * HOUR, {"tenant": "b"})
    assert (last.get().labels, last.get().priority) == ({"team": "a"}, 3)

    client.pause_schedule(name)
    client.set_schedule(slct.Schedule(name, "report", cron="0 0/3 * * *", time_zone="Europe/Berlin"))
    slct_cluster.advance(3 * HOUR)
    paused = client.get_schedule(name)
    assert (paused.paused, paused.next, paused.cron, hours_of_runs(client)) == (True, None, "0 0/3 * * *", [1, 2])

    client.resume_schedule(name)
    slct_cluster.advance(3 * HOUR)
    assert client.run(client.trigger_schedule(name, at=NEW_YEAR + 5 * HOUR)).result()[0] is None
    assert client.run(client.trigger_schedule(name)).get().code_version == "2"
    with pytest.raises(slct.SlctError, match=r"\(exists\)"):
        client.trigger_schedule(name, at=NEW_YEAR + 8 * HOUR)

    client.remove_schedule(name)
    slct_cluster.advance(24 * HOUR)
    assert (client.list_schedules(), hours_of_runs(client)) == ([], [1, 2, 5, 8, 8])
    assert client.list(type="slct.schedule") == []


def test_a_wrong_schedule_is_refused_and_leaves_the_stored_one(client):
    client.set_schedule(slct.Schedule("nightly", report, cron="0 2 * * *"))
    client.pause_schedule("nightly")
    stored = client.get_schedule("nightly")
    for options, message in [
        ({"cron": "0 25 * * *"}, "wrong cron expression"),
        ({"cron": "0 0 30 2 *"}, "never due again"),
        ({"cron": "0 2 * * *", "time_zone": "Europe/Bern"}, "wrong cron expression or time zone"),
        ({"every": 0.5}, "a second or longer"),
        ({"every": 60, "overlap": "replace"}, "Use one of skip, queue"),
        ({"every": 60, "labels": {"a=b": "c"}}, "label 'a=b' is not valid"),
    ]:
        with pytest.raises(slct.SlctError, match=message):
            client.set_schedule(slct.Schedule("nightly", report, **options))
    with pytest.raises(slct.SlctError, match="bytes for the name"):
        client.set_schedule(slct.Schedule("n" * 130, report, every=60))
    assert client.list_schedules() == [stored]


def test_the_longest_name_has_runs(client):
    client.set_schedule(slct.Schedule("/" * 125, report, every=60))
    assert client.run(client.trigger_schedule("/" * 125)).get().status == "completed"


@pytest.mark.parametrize("verb", ["get", "pause", "resume", "trigger"])
def test_a_missing_schedule_is_not_found_and_not_created(client, verb):
    with pytest.raises(slct.SlctError, match=r"\(not_found\)"):
        getattr(client, f"{verb}_schedule")("missing")
    assert client.list(type="slct.schedule") == []


def test_a_change_waits_for_a_worker_with_the_scheduler(slct_cluster):
    slct_cluster.worker([report])
    with pytest.raises(slct.SlctError, match="scheduler=True"):
        asyncio.run(slct_cluster.async_client.set_schedule(slct.Schedule("hourly", report, every=HOUR)))
    slct_cluster.worker(scheduler=True)
    slct_cluster.advance(HOUR)
    assert hours_of_runs(slct_cluster.client) == [1]


def reporting(version):
    return slct.workflow(name="report", version=version, migrate=True)(lambda: None)


@pytest.mark.parametrize(
    ("workflows", "is_ended"),
    [
        ([reporting(2)], True),
        ([reporting(3)], True),
        ([reporting(1)], False),
        ([slct.workflow(version=2, name="other")(lambda: None)], False),
    ],
)
def test_a_declared_schedule_ends_when_the_code_of_its_workflow_lacks_it(slct_cluster, workflows, is_ended):
    first, client = reporting(2), slct_cluster.client
    worker = slct_cluster.worker([first], schedules=[slct.Schedule("declared", first, every=3600)])
    client.set_schedule(slct.Schedule("set", first, every=3600))
    worker.kill()
    slct_cluster.worker(workflows)
    slct_cluster.advance(1)
    assert [one.name for one in client.list_schedules()] == (["set"] if is_ended else ["declared", "set"])
