"""Large values and bytes in clients and activities."""

import asyncio
import logging
from dataclasses import dataclass
from datetime import date
from typing import Annotated

import httpx
import pydantic
import pytest

import slct
from programs import PATIENCE, ROOT, running, wait_for
from slct._values.decode import decode
from slct._values.encode import encode
from slct._values.forms import is_reference, revive
from slct._values.large import MEBIBYTE, VALUE_BYTES_MAX, pack

TEXT = "é" * 200_000
BINARY = bytes(range(256)) * 2000
KEY = f"slctv1~c~~1~{'0' * 24}~{'0' * 64}"
LOOKALIKES = [
    {"$slct": KEY, "bytes": 1},
    {"$slct": "bytes", "base64": "AQID", "inner": {"$slct": "bytes", "base64": ""}},
    {"$slct": "escaped", "json": "1"},
    {"$slct": "other"},
]


@pytest.fixture(scope="module")
def stored(node_with_store):
    """A client of the node with a store, which also has the TypeScript worker."""
    with (
        running("node", ROOT / "test/integrations/clients/python-callers.ts", *node_with_store.endpoints),
        slct.Client(node_with_store.endpoints, namespace="test") as client,
    ):
        yield client


@dataclass
class Photo:
    name: str
    data: bytes


class Scan(pydantic.BaseModel):
    model_config = pydantic.ConfigDict(strict=True)
    day: date
    pages: list[bytes]


@pytest.mark.parametrize(
    "value, hint",
    [
        (b"\xff", bytes),
        (bytearray(b"\xff"), bytearray),
        (memoryview(b"\xff"), memoryview),
        ([b"", "text"], list[bytes | str]),
        (Photo("cat", b"\xff"), Photo),
        (Scan(day=date(2030, 1, 2), pages=[b"text", b"\xff"]), Scan),
    ],
)
def test_bytes_come_back_as_their_hint(value, hint):
    read = decode(revive(pack(value, "input")), hint, "input")
    assert (read, type(read)) == (value, type(value))


def test_pydantic_still_has_bytes_as_text_where_it_can():
    assert encode(Scan(day=date(2030, 1, 2), pages=[b"text"]), "input") == {"day": "2030-01-02", "pages": ["text"]}
    assert decode("text", Annotated[bytes, pydantic.Field(max_length=4)], "input") == b"text"


@pytest.mark.parametrize(
    "value",
    [TEXT, BINARY, b"\x00\xff", [1] * 60_000, {"parts": [BINARY, *LOOKALIKES]}, *LOOKALIKES],
    ids=lambda value: type(value).__name__,
)
def test_a_value_passes_typescript_and_an_activity_unchanged(stored, serve, name, value):
    seen = []
    serve(_named("keep", lambda input: seen.append(input) or input), client=stored)
    assert stored.start("call", {"queue": name, "name": "keep", "input": value}).result(timeout=PATIENCE) == value
    assert seen == [value]


def _named(name, function):
    function.__name__ = name
    return function


def test_get_value_reads_what_a_run_shows(stored, name):
    run = stored.start("echo", BINARY, id=name)
    run.result(timeout=PATIENCE)
    info = run.get()
    assert is_reference(info.input)
    assert stored.get_value(info.input, bytes) == stored.get_value(info.output) == BINARY
    assert stored.get_value([1, "small"]) == [1, "small"]
    assert not stored.start("echo", BINARY, id=name).created
    with pytest.raises(slct.SlctError, match="another input"):
        stored.start("echo", BINARY + b"!", id=name)


def test_signals_and_promises_of_the_async_client(node_with_store, stored, name):
    async def main():
        async with slct.AsyncClient(node_with_store.endpoints, namespace="test") as client:
            letters = await client.start_and_tell("letters", 3, id=name, inbox="letter", data=TEXT)
            for _ in range(2):
                await letters.tell("letter", BINARY, request_id=name)
            await client.change_runs("tell", prefix=letters.id, inbox="letter", data=[BINARY])
            assert await letters.result(timeout=PATIENCE) == [TEXT, BINARY, [BINARY]]
            waiting = await client.start("promise")
            await client.resolve((await client.recv(f"{waiting.id}.promise")).value, BINARY)
            assert await waiting.result(timeout=PATIENCE) == await client.get_value((await waiting.get()).output)
            assert await waiting.result() == BINARY

    asyncio.run(main())


def test_a_step_is_settled_with_a_large_value(stored):
    run = stored.start("stuck")
    wait_for(lambda: run.get().problem)
    run.settle("charge", value=BINARY)
    assert run.result(timeout=PATIENCE) == BINARY


def test_a_value_above_the_limit_is_refused_without_a_request():
    with pytest.raises(slct.SlctError, match=r"input of echo/1 has 104857601 bytes; a value has at most 100 MiB"):
        slct.Client("http://127.0.0.1:1").start("echo", bytes(VALUE_BYTES_MAX + 1), id="1")


def test_without_a_store_the_error_names_the_value_its_size_and_the_option(client, call, serve):
    assert client.start("echo", BINARY).result(timeout=PATIENCE) == BINARY
    with pytest.raises(slct.SlctError, match=r"The input of echo/big has 5 MiB; .*--values-to URL") as refusal:
        client.start("echo", "x" * 5 * MEBIBYTE, id="big")
    assert refusal.value.code == "too_large"
    serve(_named("render", lambda: bytes(5 * MEBIBYTE)))
    with pytest.raises(slct.SlctError, match=r"is paused: .*The result has 5 MiB; .*--values-to URL"):
        call("render").result(timeout=PATIENCE)


def test_a_damaged_input_gives_the_task_back(node_with_store, stored, serve, name, caplog):
    content = name.encode() * 40_000
    task = stored.start(name, content, activity="size")
    (file,) = [one for one in node_with_store.folder.rglob("*") if one.is_file() and one.read_bytes() == content]
    file.write_bytes(content[::-1])
    with pytest.raises(slct.SlctError, match="its hash is wrong"):
        stored.get_value(task.get().input)
    serve(_named("size", lambda input, task: [len(input), task.attempt]), client=stored)
    wait_for(lambda: "is released" in caplog.text)
    file.write_bytes(content)
    assert task.result(timeout=PATIENCE) == [len(content), 1]
    file.unlink()
    with pytest.raises(slct.SlctError, match="A large value is missing"):
        stored.get_value(task.get().input)


@pytest.mark.parametrize("input", [TEXT, [b"small"]], ids=["reference", "bytes"])
def test_a_worker_that_knows_no_forms_does_not_get_the_task(node_with_store, stored, serve, name, input):
    task = stored.start(name, input, activity="same")
    polled = httpx.get(f"{node_with_store.endpoints[0]}/queue/test:{name}/poll?wait=5", trust_env=False)
    assert polled.json() == []
    assert "has a large value or bytes" in polled.headers["slct-warning"]
    assert "Slct-Values" in task.get().problem.message
    serve(_named("same", lambda input: input), client=stored)
    assert task.result(timeout=PATIENCE) == input


@pytest.mark.slct_large_values
def test_an_activity_runs_once_although_the_store_is_down_before_and_after_it(slct_cluster, caplog):
    calls = []

    def set_store(*, is_down):
        httpx.post(f"{slct_cluster.url}/test/value-store", json={"Down": is_down}, trust_env=False).raise_for_status()

    def double(input: bytes) -> bytes:
        calls.append(len(input))
        set_store(is_down=True)
        return input * 2

    task = slct_cluster.plain_client.start("math", BINARY, activity="double")
    set_store(is_down=True)
    slct_cluster.worker(activities={"math": [double]})
    for outages in (1, 2):
        wait_for(lambda: sum(one.levelno == logging.WARNING for one in caplog.records) == outages)  # noqa: B023
        set_store(is_down=False)
    # The worker pauses in real time between its tries, and a wait of `client` would let its lease end meanwhile.
    wait_for(lambda: slct_cluster.plain_client.run(task.id).get().status == "completed")
    assert slct_cluster.client.run(task.id).result() == BINARY * 2
    assert calls == [len(BINARY)]
