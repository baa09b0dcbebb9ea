"""With a codec, no request, response, stored file or backup has a value of a user, in either language."""

import base64
import contextlib
import json
import logging
import secrets
import socket
import subprocess
import threading
import zlib
from contextlib import ExitStack, suppress

import httpx
import pytest

import slct
from programs import PATIENCE, ROOT, Cluster, running, wait_for

KEY = secrets.token_bytes(32)
# They are random, so that no compression of a file can take them apart.
SECRET, CONTROL = secrets.token_hex(12), secrets.token_hex(12)
LARGE = SECRET * 12_000
HEADERS = {"tenant": SECRET}


@slct.step
async def keep(value):
    return value


@slct.step(retry=slct.Retry(first=0.01))
async def second_try(value):
    step = slct.current_step()
    step.publish("progress", value)
    if step.attempt == 1:
        step.heartbeat(value)
        raise ValueError(value)
    return step.last_details


@slct.step(retry=slct.Retry(attempts=1))
async def broken(value):
    raise ValueError(value)


def same(value):
    return value


def declined(value, task: slct.Task):
    task.heartbeat(value)
    raise slct.Failure(value, "declined", [task.headers["tenant"]])


@slct.workflow(version=1)
async def echo(value):
    return [value, slct.info().headers]


@slct.workflow(version=1)
async def listener(value):
    return [value, await slct.inbox("note"), await slct.inbox("note"), slct.info().headers]


@slct.workflow(version=1)
async def failing(value):
    raise slct.Failure(value, "declined", {"card": value})


@slct.workflow(version=1)
async def helper():
    await slct.resolve(await slct.inbox("promise", str), await slct.inbox("value"))
    asked = await slct.request("echo")
    asked.reply(asked.value)


@slct.workflow(version=1)
async def tour(value):
    """Passes the value through each kind of operation."""
    value, _ = await slct.call(echo, await keep(value))
    value = await slct.call("same", value, queue="math")
    child, promise = await slct.spawn(helper), await slct.promise()
    await child.tell("promise", promise.id)
    await child.tell("value", value)
    values = await slct.map(keep, [await child.ask("echo", await promise)] * 2)

    async def carry(state):
        return slct.Done(state[0]) if len(state) == 1 else state[1:]

    return await slct.loop(carry, values)


async def failure_of(work):
    try:
        await work
    except slct.Failure as failure:
        return [failure.message, failure.code, failure.details]


@slct.workflow(version=1)
async def troubles(value):
    await slct.send("out", await slct.recv("in"))
    await slct.close_channel("end", value)
    (await slct.request("first")).refuse(value)
    promise = await slct.promise()
    await slct.send("out", promise.id)
    failures = [await failure_of(promise), await failure_of(broken(value))]
    calls = slct.call("declined", value, queue="math"), slct.call("caller", value)
    return [await second_try(value), *failures, *[await failure_of(one) for one in calls]]


@slct.workflow(version=1, require_codec=True, concurrency=slct.Limit(1, key="tenant"))
async def limited(order):
    return await slct.inbox("go", int)


class Recorder(ExitStack):
    """A proxy that keeps all bytes that pass in both directions."""

    def __init__(self, endpoint):
        super().__init__()
        self.streams = []
        self._target = "127.0.0.1", httpx.URL(endpoint).port
        self._server = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.callback(self._server.shutdown, socket.SHUT_RDWR)
        self.url = f"http://127.0.0.1:{self._server.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with suppress(OSError):
            while True:
                near = self.enter_context(self._server.accept()[0])
                far = self.enter_context(socket.create_connection(self._target))
                for pair in (near, far), (far, near):
                    threading.Thread(target=self._pass_on, args=pair, daemon=True).start()

    def _pass_on(self, source, target):
        self.streams.append(stream := bytearray())
        with suppress(OSError):
            while chunk := source.recv(65536):
                stream += chunk
                target.sendall(chunk)
            target.shutdown(socket.SHUT_WR)


def has(content, text):
    """It also finds the text in base64, at each of the three offsets."""
    shifted = (base64.b64encode(bytes(offset) + text.encode())[4:-4] for offset in range(3))
    return any(form in content for form in (text.encode(), *shifted))


def unpacked(content):
    """An object of a backup has gzip behind a short header."""
    start = content.find(b"\x1f\x8b\x08", 0, 64)
    return b"" if start < 0 else zlib.decompressobj(wbits=31).decompress(content[start:])


def files_with(folder, text):
    found = set()
    for file in filter(lambda one: one.is_file(), folder.rglob("*")):
        with suppress(FileNotFoundError):
            content = file.read_bytes()
            if has(content, text) or has(unpacked(content), text):
                found.add(file.relative_to(folder).parts[0])
    return found


def use_python(client):
    for value in SECRET, LARGE, SECRET.encode():
        assert client.start(tour, value).result(timeout=PATIENCE) == value

    run = client.start(troubles, SECRET, headers=HEADERS)
    client.send("in", SECRET, timeout=PATIENCE)
    assert [client.recv(chan, timeout=PATIENCE).value for chan in ("out", "end")] == [SECRET, SECRET]
    with pytest.raises(slct.Failure, match=SECRET):
        run.ask("first", SECRET, timeout=PATIENCE)
    client.reject(client.recv("out", timeout=PATIENCE).value, SECRET)
    assert run.result(timeout=PATIENCE) == [
        SECRET,
        [SECRET, "failed", None],
        [SECRET, "ValueError", None],
        [SECRET, "declined", [SECRET]],
        [SECRET, "declined", {"card": SECRET}],
    ]
    assert [one.value for one in run.subscribe("progress")] == [SECRET, SECRET]

    run = client.start(listener, SECRET)
    run.cancel(SECRET)
    with pytest.raises(slct.Failure, match=SECRET):
        run.result(timeout=PATIENCE)

    def result_with(label):
        started = wait_for(lambda: client.list(type="echo", prefix=f"echo/{label}"))
        return client.run(started[0].id).result(timeout=PATIENCE)

    client.add_event("rows", "row", SECRET, headers=HEADERS)
    assert result_with("row") == [[SECRET], HEADERS]
    client.set_schedule(slct.Schedule("set", echo, SECRET, every=86400, headers=HEADERS))
    for name in "set", "declared":
        client.trigger_schedule(name)
        assert result_with(name) == [SECRET, HEADERS]


def use_typescript(client, peer):
    heard = [SECRET, SECRET, SECRET, HEADERS]
    assert json.loads(peer.stdout.readline()) == [heard, SECRET, [SECRET, 1, 2, HEADERS]]
    run = client.start("greeter", LARGE, headers=HEADERS)
    assert run.ask("echo", SECRET, timeout=PATIENCE) == SECRET
    run.tell("note", SECRET)
    assert run.result(timeout=PATIENCE) == [LARGE, SECRET, HEADERS]
    assert [one.value for one in run.subscribe("notes")] == [SECRET]


def test_a_marked_secret_is_nowhere(tmp_path, serve):
    flags = "--values-to", (tmp_path / "values").as_uri(), "--backup-to", (tmp_path / "backup").as_uri()
    for folder in "values", "backup":
        (tmp_path / folder).mkdir()
    program = ROOT / "test/integrations/clients/python-codec-peer.ts"
    with (
        Cluster(tmp_path / "node", *flags, nodes=1) as cluster,
        Recorder(cluster.endpoints[0]) as recorder,
        slct.Client(recorder.url, codec=slct.encrypted(KEY)) as client,
        running("node", program, recorder.url, KEY.hex(), SECRET, stdout=subprocess.PIPE) as peer,
    ):
        worker = serve(
            same,
            declined,
            queues=["math"],
            client=client,
            workflows=[echo, listener, failing, helper, tour, troubles],
            schedules=[slct.Schedule("declared", echo, SECRET, every=86400, headers=HEADERS)],
            batches=[slct.Batch("rows", echo, max_size=1, max_wait=1)],
            cached=0,
        )
        use_python(client)
        use_typescript(client, peer)
        worker.stop(at_once=True)

        # A client without the codec shows that the search finds a plain value in each place.
        with slct.Client(recorder.url) as plain:
            plain.start("other", CONTROL * 12_000)
            plain.start("other", CONTROL)
        wait_for(lambda: files_with(tmp_path, CONTROL) == {"node", "values", "backup"})
        assert any(has(stream, CONTROL) for stream in recorder.streams)
        assert files_with(tmp_path, SECRET) == set()
        assert not any(has(stream, SECRET) for stream in recorder.streams)


def test_a_limit_gets_its_key_from_the_worker(slct_cluster):
    slct_cluster.set_codec(slct.encrypted(KEY))
    slct_cluster.worker([limited])
    runs = [slct_cluster.client.start(limited, {"tenant": tenant, "card": SECRET}) for tenant in "aab"]
    for run in runs[1:]:
        run.tell("go", 1)
    assert [run.get().status for run in runs] == ["waiting", "waiting", "completed"]
    runs[0].tell("go", "no number")
    runs[0].tell("go", 2)
    assert [run.result() for run in runs] == [2, 1, 1]


def test_a_definition_refuses_plain_values(slct_cluster):
    slct_cluster.set_codec(slct.encrypted(KEY))
    slct_cluster.worker([limited])
    slct_cluster.client.start(limited, {"tenant": "a"}, id="1")
    with slct.Client(slct_cluster.url, namespace="", token="") as plain:
        run = plain.run("limited/1")
        for call in lambda: plain.start("limited", SECRET), lambda: run.tell("go", 1), lambda: run.ask("go", 1):
            with pytest.raises(slct.SlctError, match="limited requires a codec"):
                call()
        assert [(one.id, one.status) for one in plain.list(type="limited")] == [("limited/1", "waiting")]


@pytest.mark.slct_large_values
@pytest.mark.parametrize("input", [SECRET, LARGE], ids=["small", "large"])
def test_a_second_start_compares_the_decoded_input(slct_cluster, input):
    slct_cluster.set_codec(slct.encrypted(KEY))
    assert [slct_cluster.client.start(echo, input, id="1").created for _ in range(2)] == [True, False]
    with pytest.raises(slct.SlctError, match="another input"):
        slct_cluster.client.start(echo, input + "!", id="1")


def test_a_run_outlasts_the_first_key_and_a_rotation(slct_cluster, caplog):
    @slct.workflow(version=1)
    async def slow(value):
        return [(await slct.map(keep, [value, number]), await slct.inbox("go")) for number in range(3)]

    old, new = slct.encrypted(KEY), slct.encrypted(bytes(16), "2")
    run = slct_cluster.client.start(slow, SECRET)
    for codec in None, old, [new, old]:
        slct_cluster.set_codec(codec)
        worker = slct_cluster.worker([slow], cached=0)
        run.tell("go", SECRET)
        worker.kill()
        slct_cluster.advance(60)
    assert run.result() == [([SECRET, number], SECRET) for number in range(3)]
    assert [one.message for one in caplog.records if one.levelno >= logging.WARNING] == []


@pytest.mark.slct_large_values
def test_a_required_codec_accepts_a_value_that_only_its_encoding_makes_large(slct_cluster):
    text, lengths = "x" * 200_000, []

    @slct.step
    async def note(value):
        lengths.append(len(value if isinstance(value, str) else value[0]))

    @slct.workflow(version=1, require_codec=True)
    async def strict(value):
        await note(value)

    @slct.workflow(version=1)
    async def parent():
        await slct.call(strict, text)

    slct_cluster.set_codec(slct.encrypted(KEY))
    batches = [slct.Batch("all", strict, max_size=2, max_wait=1), slct.Debounce("last", strict, quiet=1)]
    slct_cluster.worker([strict, parent], batches=batches, schedules=[slct.Schedule("s", strict, text, every=60)])
    slct_cluster.client.start(parent)
    for batch in batches:
        slct_cluster.client.add_event(batch.name, "key", text)
    slct_cluster.advance(90)
    assert lengths == [len(text)] * 4


def test_the_error_of_a_run_is_readable_after_a_failed_compensation(slct_cluster):
    @slct.workflow(version=1)
    async def owing():
        slct.defer(broken, "down")
        raise slct.Failure("late", details=[7])

    slct_cluster.set_codec(slct.encrypted(KEY))
    slct_cluster.worker([owing])
    with pytest.raises(slct.Failure, match=r"^late; ") as raised:
        slct_cluster.client.start(owing).result()
    assert raised.value.details == [7]


@pytest.mark.parametrize("codec", [None, slct.encrypted(KEY)], ids=["plain", "encoded"])
def test_a_signal_or_a_parent_cannot_start_a_run_again_with_another_input(slct_cluster, codec):
    @slct.workflow(version=1)
    async def payout(to: str) -> str:
        return to + await slct.inbox("go")

    @slct.workflow(version=1)
    async def parent(to: str) -> str:
        try:
            return await slct.call(payout, to, id="1")
        except (slct.Failure, slct.SlctError) as error:
            return error.code

    slct_cluster.set_codec(codec)
    slct_cluster.worker([payout, parent])
    client = slct_cluster.client
    client.start(payout, "ada", id="1")
    with pytest.raises(slct.SlctError, match="another input"):
        client.start_and_tell(payout, "bob", id="1", inbox="go", data="?")
    client.start_and_tell(payout, "ada", id="1", inbox="go", data="!")
    assert [client.start(parent, to).result() for to in ("ada", "bob")] == ["ada!", "exists"]


@pytest.mark.parametrize("require_codec", [None, False])
def test_a_worker_that_encrypts_requires_its_codec_and_hides_its_bugs(slct_cluster, require_codec):
    @slct.workflow(version=1, require_codec=require_codec)
    async def broken(text: str) -> None:
        raise ValueError(text)

    slct_cluster.set_codec(slct.encrypted(bytes(32)))
    slct_cluster.worker([broken], activities={"math": {"same": lambda given: given}})
    run = slct_cluster.client.start(broken, SECRET)
    assert SECRET in run.get().problem.message
    with slct.Client(slct_cluster.url, namespace="", token="") as stranger:
        assert SECRET not in str(stranger.run(run.id).get())
        with pytest.raises(slct.SlctError, match="codec"):
            stranger.start("math", 1, activity="same")
        with pytest.raises(slct.SlctError, match="codec") if require_codec is None else contextlib.nullcontext():
            stranger.start("broken", "plain")
    run.terminate(SECRET)
    assert SECRET in run.get().error.message
