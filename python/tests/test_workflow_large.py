"""Large values and bytes in workflows, which the host passes on as references."""

import sys
from dataclasses import dataclass

import httpx
import pytest

import slct
from programs import PATIENCE, ROOT, running, wait_for
from slct._values.forms import is_reference
from slct._values.large import MEBIBYTE, VALUE_BYTES_MAX

with_store = pytest.mark.slct_large_values

BINARY = bytes(range(256)) * 2000
LOOKALIKES = [{"$slct": f"slctv1~c~~1~{'0' * 24}~{'0' * 64}", "bytes": 1}, {"$slct": "bytes", "base64": "AQID"}]


@slct.step
async def keep(value):
    return value


@slct.step
async def zeros(size: int) -> bytes:
    return bytes(size)


@slct.workflow(version=1)
async def echo(value):
    return await keep(value)


@slct.workflow(version=1)
async def helper():
    promise = await slct.inbox("promise", str)
    await slct.resolve(promise, await slct.inbox("value"))
    asked = await slct.request("echo")
    asked.reply(asked.value)


@slct.workflow(version=1)
async def tour(value):
    """Passes the value through each kind of operation."""
    value = await slct.call(echo, await keep(value))
    value = await slct.call("same", value, queue="math")
    child, promise = await slct.spawn(helper), await slct.promise()
    await child.tell("promise", promise.id)
    await child.tell("value", value)
    value = await child.ask("echo", await promise)
    values = await slct.map(keep, [value, value])

    async def carry(state):
        await slct.inbox("next")
        return slct.Done(state[0]) if len(state) == 1 else state[1:]

    return await slct.loop(carry, values)


def same(value):
    return value


@with_store
@pytest.mark.parametrize(
    "value",
    ["é" * 140_000, bytes(1_200_000), {"parts": [b"\xff", *LOOKALIKES]}, LOOKALIKES[0]],
    ids=["text", "bytes", "small", "lookalike"],
)
def test_a_value_passes_each_operation_and_its_replay(slct_cluster, value):
    workflows = [tour, echo, helper]
    slct_cluster.worker(workflows, activities={"math": [same]}, cached=0)
    run = slct_cluster.client.start(tour, value)
    run.tell("next")
    report = slct.check(slct_cluster.plain_client, workflows=workflows)
    assert (report.ok, report.checked.open) == (True, 1)
    run.tell("next")
    assert run.result() == value


@with_store
def test_each_play_of_an_exploration_has_its_values(slct_cluster):
    assert slct_cluster.explore(echo, BINARY, expect=BINARY, runs=1) > 1


@with_store
def test_a_lookalike_of_a_form_passes_channels_and_details(slct_cluster):
    @slct.workflow(version=1)
    async def fail():
        raise slct.Failure("no", details=(await slct.select(got=slct.recv("in"))).value)

    @slct.workflow(version=1)
    async def catch():
        try:
            await slct.call(fail)
        except slct.Failure as failure:
            return failure.details

    slct_cluster.worker([fail, catch], cached=0)
    run = slct_cluster.client.start(catch)
    slct_cluster.client.send("in", LOOKALIKES)
    assert run.result() == LOOKALIKES


@with_store
def test_a_limit_reads_the_field_of_a_large_input_or_its_default(slct_cluster):
    @dataclass
    class Order:
        scan: str
        tenant: str = "a"

    @slct.workflow(version=1, concurrency=slct.Limit(1, key="tenant"))
    async def limited(order: Order):
        await slct.inbox("go")

    slct_cluster.worker([limited])
    scan = "x" * 5 * MEBIBYTE
    inputs = [{"scan": scan, "tenant": "a"}, {"scan": scan, "tenant": "b"}, {"scan": ""}]
    runs = [slct_cluster.client.start("limited", input) for input in inputs]
    assert [run.get().status for run in runs[:2]] == ["waiting", "waiting"]
    for run in runs[1:]:
        run.tell("go")
    assert [run.get().status == "completed" for run in runs] == [False, True, False]


@with_store
def test_a_batch_has_its_large_events(slct_cluster):
    @slct.workflow(version=1)
    async def sizes(events: list[bytes]):
        return [len(event) for event in events]

    slct_cluster.worker([sizes], batches=[slct.Batch("scans", sizes, max_size=10, max_wait=1)])
    for event in (b"\xff", BINARY, bytes(5 * MEBIBYTE)):
        slct_cluster.client.add_event("scans", "key", event)
    slct_cluster.advance(5)
    results = [slct_cluster.client.run(one.id).result() for one in slct_cluster.client.list(type="sizes")]
    assert sorted(results) == [[1], [len(BINARY)], [5 * MEBIBYTE]]


@pytest.mark.parametrize(
    "size, message",
    [
        (5 * MEBIBYTE, r"has 5 MiB; .*--values-to URL"),
        pytest.param(VALUE_BYTES_MAX + 1, "has 104857601 bytes; a value has at most 100 MiB", marks=with_store),
    ],
)
def test_an_error_names_the_value_that_is_too_large(slct_cluster, size, message):
    @slct.workflow(version=1)
    async def large(is_step: bool):
        return await zeros(size) if is_step else await slct.call(echo, bytes(size))

    slct_cluster.worker([large, echo])
    assert slct_cluster.client.start(echo, BINARY).result() == BINARY
    with pytest.raises(slct.SlctError, match=f"is paused: .*The result of step zeros {message}"):
        slct_cluster.client.start(large, True).result()
    with pytest.raises(slct.SlctError, match=f"is paused: .*The input of echo {message}"):
        slct_cluster.client.start(large, False).result()


def test_a_step_runs_once_although_the_store_is_down_beyond_its_limits(node_with_store, serve, name, caplog):
    folder, calls = node_with_store.folder, []
    away = folder.with_name(f"{folder.name}-away")

    @slct.step(timeout=0.5, heartbeat=0.5)
    async def render() -> bytes:
        calls.append(name)
        folder.rename(away)
        folder.touch()
        return name.encode() * 40_000

    @slct.workflow(version=1)
    async def outage() -> int:
        return len(await render())

    client = slct.Client(node_with_store.endpoints, namespace=name)
    serve(client=client, workflows=[outage])
    run = client.start(outage)
    try:
        wait_for(lambda: "waits for the store" in caplog.text)
    finally:
        folder.unlink()
        away.rename(folder)
    assert run.result(timeout=PATIENCE) == len(name) * 40_000
    assert calls == [name]


def test_a_missing_value_pauses_the_run(node_with_store, serve, name):
    client = slct.Client(node_with_store.endpoints, namespace=name)
    url = f"{node_with_store.endpoints[0]}/run/{name}:echo%2F1"
    httpx.put(url, json={"Input": LOOKALIKES[0]}, trust_env=False).raise_for_status()
    serve(client=client, workflows=[echo])
    with pytest.raises(slct.SlctError, match=r"is paused: .*A large value is missing"):
        client.run("echo/1").result(timeout=PATIENCE)


@pytest.mark.parametrize("language", ["TypeScript", "Python"])
def test_a_report_outlasts_its_worker(node_with_store, serve, name, tmp_path, language):
    (endpoint,), log = node_with_store.endpoints, tmp_path / "log"
    command = {
        "TypeScript": ["node", ROOT / "test/integrations/clients/python-callers.ts", endpoint],
        "Python": [sys.executable, ROOT / "python/tests/reports.py"],
    }[language]
    namespace = "test" if language == "TypeScript" else name
    env = {"SLCT_ENDPOINTS": endpoint, "SLCT_NAMESPACE": namespace, "PYTHONPATH": str(ROOT / "python")}
    client = slct.Client(endpoint, namespace=namespace)

    def invert(scan: bytes) -> dict[str, bytes]:
        return {"inverted": scan.translate(bytes(range(255, -1, -1)))}

    serve(invert, client=client)
    run = client.start("report", {"text": "x" * 6 * MEBIBYTE, "log": str(log), "queue": name})
    with running(*command, env=env) as worker:
        wait_for(lambda: any(one.name == "go" for one in run.get().now))
        worker.kill()
    with running(*command, env=env):
        run.tell("go")
        result = run.result(timeout=PATIENCE)
    assert result.pop("inverted") == b"\xf8" * 8 * MEBIBYTE
    assert result == {"text": 6 * MEBIBYTE, "size": 8 * MEBIBYTE, "isBytes": True}
    assert log.read_text() == "render\n"
    assert is_reference(run.get().output)
    assert len(httpx.get(f"{endpoint}/state/{namespace}:{run.id.replace('/', '%2F')}", trust_env=False).text) < 20_000


@with_store
@pytest.mark.parametrize("how", ["start", "start_and_tell", "spawn"])
def test_another_large_input_of_the_same_size_is_reported(slct_cluster, caplog, how):
    text = "x" * 300_000
    inputs = [{"text": text, "count": 1}, {"count": 1, "text": text}, {"text": text, "count": 2}]

    @slct.workflow(version=1)
    async def waiting(value):
        await slct.inbox("end")

    @slct.workflow(version=1)
    async def parent(number: int):
        await slct.spawn(waiting, inputs[number], id="1")

    def is_reported(number):
        try:
            if how == "spawn":
                slct_cluster.client.start(parent, number)
            elif how == "start":
                slct_cluster.client.start(waiting, inputs[number], id="1")
            else:
                slct_cluster.client.start_and_tell(waiting, inputs[number], id="1", inbox="go")
        except slct.SlctError as error:
            return error.code == "exists"
        slct_cluster.advance(1)
        return "another input" in caplog.text

    slct_cluster.worker([waiting, parent])
    assert not is_reported(0)
    # Only a start downloads both values, so only it can tell that just the order of the keys differs.
    if how == "start":
        assert not is_reported(1)
    assert is_reported(2)
