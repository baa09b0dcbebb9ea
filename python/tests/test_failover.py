"""Where and when a request is sent again: first the rules in virtual time, then real nodes."""

import asyncio
import json
import math
import select
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from random import Random
from socketserver import BaseRequestHandler, ThreadingTCPServer

import httpx
import pytest

import slct
from programs import PATIENCE, wait_for
from slct._client import runs as _runs
from slct._client.cases import write_case
from slct._http.failover import Failed, Failover, Nodes, Response, read_response
from slct._http.request import Namespace, NodeResponse, Request
from slct._http.turns import Turns

OK = Response(200, {}, b"{}")
SILENT = Failed(slct.SlctError("unreachable", "no response"))


def refusal(status, code, **headers):
    body = {"type": f"/problems/{code}", "code": code, "detail": code, "instance": "/"}
    return Response(
        status, {name.replace("_", "-"): value for name, value in headers.items()}, json.dumps(body).encode()
    )


def test_a_refusal_of_an_encoded_run_says_why_the_codec_of_the_client_does_not_help():
    error = read_response("a", refusal(409, "encoded"))
    assert error.message.endswith("because a node executes this call, and nodes have no keys.")


def play(outcomes, wait=0):
    """Each attempt as `node@second+wait`, and the end. A node holds a request for its wait before `not_ready`."""
    nodes, now, lines = Nodes("ab"), 0.0, []
    failover = Failover(Request("POST", "/run/x", wait=wait), nodes, 30, Random(1), now)
    for outcome in outcomes:
        attempt = failover.attempt(now)
        lines.append(f"{attempt.endpoint}@{now:.0f}" + (f"+{attempt.wait:.0f}" if attempt.wait else ""))
        now += attempt.wait if b"not_ready" in getattr(outcome, "content", b"") else 0
        try:
            step = failover.judge(outcome, now)
        except slct.SlctError as error:
            return " ".join([*lines, error.code])
        if isinstance(step, NodeResponse):
            return " ".join([*lines, f"then {nodes.in_order[0]}"])
        now += step.seconds
    raise AssertionError(f"it goes on after {lines}")


DATED = {"retry_after": "Sat, 26 Dec 2026 12:00:07 GMT", "date": "Sat, 26 Dec 2026 12:00:00 GMT"}


@pytest.mark.parametrize(
    ("outcomes", "wait", "expected"),
    [
        ([OK], 0, "a@0 then a"),
        ([SILENT, OK], 0, "a@0 b@0 then b"),
        ([refusal(504, "timeout"), Response(502, {}, b"<html>"), OK], 0, "a@0 b@0 a@0 then a"),
        ([refusal(409, "exists")], 0, "a@0 exists"),
        ([refusal(500, "internal")], 0, "a@0 internal"),
        ([Response(200, {}, b"<html>")], 0, "a@0 bad_answer"),
        ([SILENT, refusal(429, "overloaded", retry_after="5"), OK], 0, "a@0 b@0 a@5 then a"),
        ([SILENT, refusal(503, "no_leader", **DATED), OK], 0, "a@0 b@0 a@7 then a"),
        ([refusal(503, "no_leader", retry_after="20")] * 9, 0, "a@0 b@0 a@20 b@20 no_leader"),
        ([refusal(404, "not_found", slct_index="7", slct_cluster_version="5")], 0, "a@0 not_found"),
        ([refusal(404, "not_found", slct_index="7", slct_cluster_version="4")], 0, "a@0 node_too_old"),
        ([refusal(404, "not_found", slct_index="7")], 0, "a@0 node_too_old"),
        ([Response(200, {"slct-index": "7"}, b"{}")], 90, "a@0+40 node_too_old"),
        ([refusal(409, "not_ready")] * 9, 90, "a@0+40 a@40+40 a@80+10 not_ready"),
        ([refusal(409, "not_ready"), SILENT, OK], math.inf, "a@0+40 a@40+40 b@40+40 then b"),
    ],
)
def test_attempts(outcomes, wait, expected):
    assert play(outcomes, wait) == expected


@pytest.mark.parametrize(
    ("calling", "seconds"),
    [
        (_runs.result(Namespace(""), "a/1", str, 1), 6),
        (_runs.result(Namespace(""), "a/1", str, None), 70),
        (_runs.variables(Namespace(""), "a/1", dict, "plan", 1), 6),
        (_runs.ask(_runs.Caller(""), "a/1", "plan", 1, str, timeout=1, headers=None, request_id=None), 31),
    ],
)
def test_only_a_read_gives_up_soon_after_its_timeout(calling, seconds):
    failover, now = Failover(next(calling), Nodes("ab"), 30, Random(1), 0), 0
    with pytest.raises(slct.SlctError, match="unreachable"):
        while True:
            now += failover.attempt(now).limit
            now += failover.judge(SILENT, now).seconds
    assert now == pytest.approx(seconds)


def test_a_queued_call_gives_up_during_an_outage_and_leaves_its_turn_to_the_next():
    async def main():
        turns = Turns(1)
        async with turns.take(PATIENCE):
            with pytest.raises(slct.SlctError, match="was not sent"):
                async with turns.take(0.01):
                    pass
        async with turns.take(PATIENCE) as left:
            assert left > 0

    asyncio.run(main())


def test_a_repeated_select_does_not_start_its_timer_again():
    assert [write_case(slct.after(60), Namespace(""), elapsed)["After"] for elapsed in (0, 40, 80)] == [60000, 20000, 0]


@pytest.fixture
def lossy(cluster):
    """A proxy that passes each request on, and drops the response if `drops` says so."""

    class Proxy(BaseHTTPRequestHandler):
        def forward(self):
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            headers = {name: value for name, value in self.headers.items() if name.lower() != "host"}
            response = upstream.request(self.command, self.path, headers=headers, content=body)
            if not server.drops(self.path, response):
                self.send_response(response.status_code)
                self.end_headers()
                self.wfile.write(response.content)

        do_GET = do_PUT = do_POST = forward

        def log_message(self, *_):
            pass

    with (
        httpx.Client(base_url=cluster.endpoints[0], timeout=60, trust_env=False) as upstream,
        ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as server,
        ThreadPoolExecutor() as threads,
    ):
        server.handle_error = lambda *_: None
        server.endpoint = f"127.0.0.1:{server.server_port}"
        server.client = slct.Client(server.endpoint, namespace="test")
        threads.submit(server.serve_forever, 0.02)
        yield server
        server.shutdown()


def test_a_change_whose_response_is_lost_takes_effect_once(client, lossy, name):
    seen = []
    lossy.drops = lambda path, _: seen.append(path) or len(seen) % 2 == 1
    run = lossy.client.start("letters", 2)
    run.tell("letter", "a")
    run.tell("letter", "b")
    client.make_channel(name, 2)
    lossy.client.send(name, 1)
    lossy.client.send(name, 2)
    assert [lossy.client.recv(name).value, lossy.client.select(one=slct.recv(name)).value] == [1, 2]
    assert client.run(run.id).result(timeout=PATIENCE) == ["a", "b"]
    assert run.created
    assert len([path for path in seen if path != "/healthz"]) == 14


@pytest.fixture
def relay(cluster):
    """Passes connections to a node. It ends one when `drops` is true for bytes of either side."""

    class Relay(BaseRequestHandler):
        def handle(self):
            if server.is_refusing:
                self.request.recv(65536)
                self.request.sendall(b"HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n")
                return
            with socket.create_connection(("127.0.0.1", httpx.URL(cluster.endpoints[0]).port)) as node:
                other = {node: self.request, self.request: node}
                while True:
                    source = select.select(other, (), ())[0][0]
                    if not (data := source.recv(65536)) or server.is_refusing or server.drops(data):
                        return
                    other[source].sendall(data)

    with ThreadingTCPServer(("127.0.0.1", 0), Relay) as server, ThreadPoolExecutor() as threads:
        server.is_refusing, server.drops, server.daemon_threads = False, lambda _: False, True
        server.handle_error = lambda *_: None
        server.client = slct.Client(f"127.0.0.1:{server.server_address[1]}", namespace="test")
        threads.submit(server.serve_forever, 0.02)
        yield server
        server.shutdown()


def test_a_task_in_a_lost_message_does_not_wait_for_its_lease(relay, call, serve):
    def attempt(task):
        return task.attempt

    lost = []
    relay.drops = lambda data: b'"Is":"attempt"' in data and not lost and not lost.append(data)
    serve(attempt, client=relay.client, lease=3600)
    assert call("attempt", retry={"attempts": 1}).result(timeout=PATIENCE) == 1
    assert lost


def test_a_worker_outlasts_an_outage_in_which_it_loses_a_lease(relay, call, serve, caplog):
    begun = []

    def attempt(task):
        begun.append(task)
        if len(begun) == 1:
            relay.drops = lambda _: True
            task.wait_cancelled()
        return task.attempt

    run = call("attempt")
    serve(attempt, client=relay.client, lease=1, concurrency=1)
    wait_for(lambda: begun and begun[0].cancelled and "has no host for its activities" in caplog.text, 10)
    relay.drops = lambda _: False
    assert run.result(timeout=PATIENCE) > begun[0].attempt


@pytest.mark.parametrize("retry", [{}, {"attempts": 1}])
def test_a_result_outlasts_refusals_and_the_end_of_its_lease(relay, client, call, serve, name, retry):
    attempts = []

    def charge(task):
        attempts.append(task.attempt)
        relay.is_refusing = True
        return "R-1"

    run = call("charge", retry=retry)
    serve(charge, client=relay.client, lease=1, concurrency=1)
    wait_for(lambda: attempts and client.list(type=name)[0].status == "pending")
    relay.is_refusing = False
    assert (run.result(timeout=PATIENCE), attempts) == ("R-1", [1])


def test_a_wait_leaves_a_frozen_node(cluster, client, name):
    first = client._transport.nodes.in_order[0]
    others = slct.Client([one for one in cluster.endpoints if one != first], namespace="test")
    run = client.start("letters", 1)
    with ThreadPoolExecutor() as threads, cluster.frozen(first):
        began = time.monotonic()
        result = threads.submit(run.result, timeout=PATIENCE)
        others.run(run.id).tell("letter", name)
        assert result.result() == [name]
        assert time.monotonic() - began < 15
    wait_for(cluster.leader)


def test_without_a_node_a_call_gives_up(cluster):
    with cluster.frozen(cluster.endpoints[0]), pytest.raises(slct.SlctError, match="did not answer in time"):
        slct.Client(cluster.endpoints[0], retry_for=0.1).list()
