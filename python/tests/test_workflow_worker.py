"""The worker of workflows: its sessions, its stop, an application around it, the check, and the types."""

import asyncio
import decimal
import json
import os
import select
import signal
import socket
import subprocess
import sys
import threading
from contextlib import ExitStack, suppress
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import pytest

import slct
from programs import PATIENCE, ROOT, free_ports, running, wait_for
from slct._workflows.steps.attempts import REPUBLISH_BYTES_MAX


class Relay(ExitStack):
    """Passes connections on to a node, until the test cuts them."""

    def __init__(self, endpoint, passes_upgrades=True):
        super().__init__()
        self.posts = 0
        self._passes_upgrades = passes_upgrades
        self._target = httpx.URL(endpoint)
        self._server = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        self._open = []
        self.url = f"http://127.0.0.1:{self._server.getsockname()[1]}"
        self.callback(self.cut)
        self.callback(self._server.shutdown, socket.SHUT_RDWR)
        threading.Thread(target=self._accept, daemon=True).start()

    def cut(self):
        for connection in [self._open.pop() for _ in range(len(self._open))]:
            with suppress(OSError), connection:
                connection.shutdown(socket.SHUT_RDWR)

    def _accept(self):
        with suppress(OSError):
            while True:
                ends = self._server.accept()[0], socket.create_connection((self._target.host, self._target.port))
                self._open += ends
                for pair in (ends, ends[::-1]):
                    threading.Thread(target=self._pump, args=pair, daemon=True).start()

    def _pump(self, source, sink):
        with suppress(OSError):
            while data := source.recv(65536):
                self.posts += data.count(b"POST /session/")
                sink.sendall(data if self._passes_upgrades else data.replace(b"Upgrade: slct/2\r\n", b""))
            sink.shutdown(socket.SHUT_WR)


class Held:
    """A workflow with one step, which publishes and then waits for the test."""

    def __init__(self):
        self.attempts, self.may_end = [], threading.Event()

        @slct.step(retry=slct.Retry(first=0.01))
        def hold(size: int) -> int:
            step = slct.current_step()
            for _ in range(size // 100_000 + 1 if step.attempt == 1 else 1):
                step.publish("words", "x" * min(size, 100_000))
            self.attempts.append(step)
            wait_for(lambda: self.may_end.is_set() or step.cancelled)
            if step.cancelled:
                raise InterruptedError
            return step.attempt

        self.workflow = slct.workflow(version=1, name="held")(lambda size: hold(size))

    def start(self, client, size=1):
        run = client.start(self.workflow, size)
        wait_for(lambda: self.attempts)
        return run


def test_a_worker_gives_a_starting_node_some_time_before_it_warns(work, caplog):
    refusals = []

    class Starting(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            refusals.append("has no host" in caplog.text)
            body = json.dumps({"type": "/problems/no_leader", "code": "no_leader", "detail": "not ready"}).encode()
            self.send_response(503)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with ThreadingHTTPServer(("127.0.0.1", 0), Starting) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        work(Held().workflow, hosts=f"http://127.0.0.1:{server.server_port}")
        wait_for(lambda: "has no host" in caplog.text)
        server.shutdown()
    assert refusals[:5] == [False] * 5


@pytest.mark.parametrize("size, attempts", [(1, 1), (REPUBLISH_BYTES_MAX, 2)])
def test_a_step_outlasts_its_session_unless_it_cannot_publish_again(work, cluster, caplog, size, attempts):
    held = Held()
    with Relay(cluster.endpoints[0]) as relay:
        work(held.workflow, hosts=relay.url)
        run = held.start(work.client, size)
        relay.cut()
        wait_for(lambda: "has no host" in caplog.text)
        held.may_end.set()
        run.result(timeout=PATIENCE)
        assert (len(held.attempts), caplog.text.count("has no host")) == (attempts, 1)
        values = list(run.subscribe("words"))
        assert len([one for one in values if not values[-1].supersedes(one)]) == 1


@pytest.mark.parametrize("passes_upgrades", [True, False])
def test_messages_need_requests_only_behind_a_proxy_without_upgrades(work, cluster, passes_upgrades):
    @slct.step
    async def repeat(count: int) -> str:
        return "x" * count

    @slct.workflow(version=1)
    async def growing() -> list[int]:
        return [len(await repeat(count)) for count in (1, 10, 100_000)]

    with Relay(cluster.endpoints[0], passes_upgrades) as relay:
        work(growing, hosts=relay.url)
        assert work.client.start(growing).result(timeout=PATIENCE) == [1, 10, 100_000]
        assert relay.posts == 0 if passes_upgrades else relay.posts >= 7


def test_a_stop_lets_a_step_end_within_the_grace(work):
    held = Held()
    worker = work(held.workflow)
    run = held.start(work.client)
    worker.stop()
    held.may_end.set()
    worker.thread.join(PATIENCE)
    assert (worker.thread.is_alive(), run.get().output) == (False, 1)


def test_after_the_grace_another_worker_continues(work):
    held = Held()
    worker = work(held.workflow, grace=0)
    run = held.start(work.client)
    worker.stop()
    worker.thread.join(PATIENCE)
    assert held.attempts[0].cancelled
    held.may_end.set()
    work(held.workflow)
    run.result(timeout=10)
    assert len(held.attempts) == 2


def test_a_refusal_raises_and_an_outage_does_not(work, cluster, caplog):
    with pytest.raises(slct.SlctError) as refusal:
        slct.Worker(work.client, workflows=[slct.workflow(version=1, name="w", rate="often")(lambda: 1)]).run()
    assert refusal.value.status == 400
    one, nowhere = slct.workflow(version=1, name="one")(lambda: 1), f"http://127.0.0.1:{free_ports(1)}"
    lonely = work(one, hosts=nowhere)
    wait_for(lambda: "keeps trying" in caplog.text)
    work(one, hosts=[nowhere, cluster.endpoints[0]])
    assert (work.client.start(one).result(timeout=PATIENCE), lonely.thread.is_alive()) == (1, True)


def test_steps_run_in_the_loop_of_fastapi(cluster, name):
    fastapi, testclient = pytest.importorskip("fastapi"), pytest.importorskip("fastapi.testclient")
    client, loops = slct.AsyncClient(cluster.endpoints, namespace=name), set()

    @slct.step
    async def halve(n: int) -> Decimal:
        loops.add(asyncio.get_running_loop())
        return Decimal(n) / 2

    @slct.workflow(version=1)
    async def half(n: int) -> Decimal:
        return await halve(n)

    app = fastapi.FastAPI(lifespan=slct.Worker(client, workflows=[half]).lifespan)

    @app.get("/{n}")
    async def get(n: int) -> str:
        result = await (await client.start(half, n)).result(timeout=PATIENCE)
        return f"{result!r} {asyncio.get_running_loop() in loops}"

    for _ in range(2):
        with testclient.TestClient(app) as web:
            assert web.get("/5").json() == "Decimal('2.5') True"


APPLICATION = """
import sys, fastapi, slct, uvicorn
from fastapi.responses import StreamingResponse

@slct.step
def hold() -> None:
    print("begun", flush=True)
    slct.current_step().wait_cancelled()
    print("cancelled", flush=True)
    raise InterruptedError

@slct.workflow(version=1)
def held() -> None:
    hold()

def lines():
    yield "open\\n"
    yield sys.stdin.readline()

app = fastapi.FastAPI(lifespan=slct.Worker(slct.Client(), workflows=[held], grace=0).lifespan)
app.get("/")(lambda: StreamingResponse(lines()))
uvicorn.run(app, fd=int(sys.argv[1]), log_level="critical")
"""


@pytest.mark.parametrize("sent", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_stops_the_worker_and_uvicorn_while_a_stream_is_open(work, cluster, name, sent):
    pytest.importorskip("uvicorn")
    env = {"SLCT_ENDPOINTS": cluster.endpoints[0], "SLCT_NAMESPACE": name, "PYTHONPATH": f"{ROOT}/python"}
    work.client.start("held")
    with socket.create_server(("127.0.0.1", 0)) as port:
        options = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "pass_fds": [port.fileno()]}
        url = f"http://127.0.0.1:{port.getsockname()[1]}"
        with (
            running(sys.executable, "-c", APPLICATION, str(port.fileno()), env=env, **options) as web,
            httpx.stream("GET", url, timeout=PATIENCE, trust_env=False) as page,
        ):
            assert web.stdout.readline() == "begun\n"
            web.send_signal(sent)
            assert select.select([web.stdout], [], [], PATIENCE)[0]
            assert web.stdout.readline() == "cancelled\n"
            print("last", file=web.stdin, flush=True)
            assert list(page.iter_lines()) == ["open", "last"]
            web.wait(PATIENCE)


MODULE = """
import slct

@slct.step
def {step}() -> None: ...

@slct.workflow(version=1)
def order() -> None:
    {step}()
    slct.set_vars(waits=True)
    slct.block(slct.inbox("go"))

workflows = [order]
"""


def test_the_check_finds_a_renamed_step(work, cluster, name, tmp_path):
    exec(MODULE.format(step="charge"), module := {})
    work(module["order"])
    work.client.start(module["order"], id="17").vars(until="waits", timeout=PATIENCE)
    report = slct.check(work.client, workflows=module["workflows"])
    assert (report.ok, report.checked.open) == (True, 1)

    (file := tmp_path / "shop.py").write_text(MODULE.format(step="screen"))
    env = os.environ | {"SLCT_ENDPOINTS": cluster.endpoints[0], "SLCT_NAMESPACE": name}
    command = sys.executable, "-m", "slct", "check", file
    text, raw = (
        subprocess.run([*command, *more], env=env, cwd=ROOT / "python", capture_output=True, text=True)
        for more in ([], ["--json", "--type", "order", "--samples", "5"])
    )
    assert (text.returncode, text.stdout[:6]) == (1, "BREAKS"), text.stderr
    assert json.loads(raw.stdout)["findings"][0]["place"] == "shop.py:9"


def rounded() -> Decimal:
    return Decimal("2.665").quantize(Decimal("0.01"))


def test_all_code_of_a_worker_rounds_as_the_program_does(slct_cluster):
    @slct.workflow(version=1)
    async def bill() -> list[Decimal]:
        amounts = [rounded(), await slct.step(rounded).aio(), await slct.call("rounded", queue="math")]
        # Other runs must not see this.
        decimal.getcontext().rounding = decimal.ROUND_DOWN
        return amounts

    with decimal.localcontext(rounding=decimal.ROUND_HALF_UP):
        slct_cluster.worker(workflows=[bill], activities={"math": [rounded]})
    for _ in range(2):
        assert slct_cluster.client.start(bill).result() == [Decimal("2.67")] * 3


class Short(slct.Failure):
    def __init__(self, missing: Decimal, details: object) -> None:
        super().__init__("too little", details=details)
        self.missing = missing


@pytest.mark.parametrize("details", [None, {"bank": "acme"}])
def test_the_failure_of_an_activity_keeps_its_class_and_its_details_as_they_are(slct_cluster, details):
    def charge() -> None:
        raise Short(Decimal("1.10"), details)

    @slct.workflow(version=1)
    async def pay() -> object:
        try:
            return await slct.call("charge", queue="bank")
        except Short as short:
            return short._received.get("Details")

    slct_cluster.worker(workflows=[pay], activities={"bank": [charge]})
    assert slct_cluster.client.start(pay).result() == details


def test_a_missing_attribute_of_the_failure_of_an_activity_names_its_cause(slct_cluster):
    def charge() -> None:
        raise Short(Decimal("1.10"), None)

    @slct.workflow(version=1)
    async def pay() -> object:
        try:
            return await slct.call("charge", queue="bank")
        except Short as short:
            return short.missing

    slct_cluster.worker(workflows=[pay], activities={"bank": [charge]})
    with pytest.raises(slct.SlctError, match="none from an activity"):
        slct_cluster.client.start(pay).result()


def test_a_compensation_waits_for_the_thread_of_a_cancelled_step(work):
    effects, has_begun, has_refunded = [], threading.Event(), threading.Event()

    def call_bank():
        has_begun.set()
        has_refunded.wait(0.3)
        effects.append("charge")

    @slct.step
    async def charge() -> None:
        await asyncio.to_thread(call_bank)

    @slct.step
    def decline() -> None:
        has_begun.wait(PATIENCE)
        raise slct.Failure("no")

    @slct.step
    async def refund() -> None:
        effects.append("refund")
        has_refunded.set()

    @slct.workflow(version=1)
    async def order() -> None:
        slct.defer(refund)
        await asyncio.gather(charge(), decline.aio())

    work(order)
    with pytest.raises(slct.Failure):
        work.client.start(order).result(timeout=PATIENCE)
    assert effects == ["charge", "refund"]
