"""OpenTelemetry: the spans of Python and TypeScript workers form one trace, and a replay repeats none."""

import asyncio
import subprocess
import sys

import httpx
import pytest
from opentelemetry import context, trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

import slct
from programs import PATIENCE, ROOT, running, wait_for

exporter, provider = InMemorySpanExporter(), TracerProvider()
provider.add_span_processor(SimpleSpanProcessor(exporter))
tracer = provider.get_tracer("test")
interceptors = [slct.otel.tracing(tracer)]


@pytest.fixture(autouse=True)
def no_spans():
    exporter.clear()


def finished():
    for span in exporter.get_finished_spans():
        ids = {"trace": f"{span.context.trace_id:032x}", "id": f"{span.context.span_id:016x}"}
        yield {"name": span.name, **ids, "parent": span.parent and f"{span.parent.span_id:016x}"}


def named(name):
    return [span for span in exporter.get_finished_spans() if span.name == name]


def edges(spans):
    names = {span["id"]: span["name"] for span in spans}
    return sorted(f"{names[span['parent']]} > {span['name']}" for span in spans if span["parent"])


@slct.step(retry=slct.Retry(first=0.01))
async def pack() -> None:
    await asyncio.sleep(0)
    with tracer.start_as_current_span("query"):
        if slct.current_step().attempt == 1:
            raise ConnectionError("refused")


@slct.step
def stamp() -> None:
    tracer.start_span("print").end()


def scan() -> None:
    tracer.start_span("read").end()


@slct.workflow(version=1)
def label() -> None:
    stamp()


@slct.workflow(version=1)
async def order() -> None:
    await pack()
    await slct.inbox("go")
    await slct.call("charge", queue="bank")
    await slct.call("ship")


TREE = """
request > start order
request > tell order
start order > workflow order
workflow order > step pack
workflow order > step pack
step pack > query
step pack > query
workflow order > inbox go
workflow order > activity charge
workflow order > workflow ship
workflow ship > activity scan
activity scan > read
workflow ship > workflow label
workflow label > step stamp
step stamp > print
workflow label > end label
workflow ship > end ship
workflow order > end order
"""


def test_a_run_has_one_trace_across_both_languages(cluster, work, name):
    work(order, label, activities=[scan], interceptors=interceptors, guard="pause")
    program = ROOT / "test/integrations/clients/python-traced.ts"
    with (
        running("node", program, name, *cluster.endpoints),
        slct.Client(cluster.endpoints, namespace=name, interceptors=interceptors) as client,
    ):
        with tracer.start_as_current_span("request"):
            run = client.start(order)
            run.tell("go")
        run.result(timeout=PATIENCE)
        wait_for(lambda: named("end order") and named("end label"))
        spans = [*finished(), *work.client.start("bank", activity="spans").result(timeout=PATIENCE)]
    assert len({span["trace"] for span in spans}) == 1
    assert edges(spans) == sorted(TREE.strip().splitlines())
    assert [link.context.span_id for link in named("inbox go")[0].links] == [named("tell order")[0].context.span_id]
    attempts = [(dict(span.attributes), span.status.description) for span in named("step pack")]
    assert attempts == [
        ({"slct.run.id": run.id, "slct.attempt": 1, "error.type": "ConnectionError"}, "refused"),
        ({"slct.run.id": run.id, "slct.attempt": 2}, None),
    ]


@slct.workflow(version=1)
async def broken() -> None:
    await stamp.aio()
    await asyncio.sleep(60)
    raise KeyError("price")


def test_a_run_without_a_traced_client_begins_a_trace_that_outlives_its_worker(slct_cluster):
    first = slct_cluster.worker([broken], interceptors=interceptors)
    slct_cluster.client.start(broken)
    first.kill()
    slct_cluster.worker([broken], interceptors=interceptors)
    slct_cluster.advance(120)
    [pause] = wait_for(lambda: named("pause broken"))
    tree = ["step stamp > print", "workflow broken > pause broken", "workflow broken > step stamp"]
    assert edges(list(finished())) == tree
    assert (pause.status.status_code, pause.events[0].attributes["exception.type"]) == (
        trace.StatusCode.ERROR,
        "KeyError",
    )


def test_instrumented_libraries_trace_activities_but_not_the_requests_of_the_worker(work, monkeypatch):
    def is_suppressed():
        return bool(context.get_value(context._SUPPRESS_INSTRUMENTATION_KEY))

    def instrument(transport, method):
        send = getattr(transport, method)

        def noting(self, request):
            seen.add((request.url.path.rpartition("/")[2], is_suppressed()))
            return send(self, request)

        monkeypatch.setattr(transport, method, noting)

    async def probe() -> bool:
        return is_suppressed()

    seen = set()
    instrument(httpx.HTTPTransport, "handle_request")
    instrument(httpx.AsyncHTTPTransport, "handle_async_request")
    work(activities=[probe], interceptors=interceptors)
    assert work.client.start("math", activity="probe", id="own").result(timeout=PATIENCE) is False
    wait_for(lambda: ("pulse", True) in seen)
    # Only the heartbeat of the worker goes through httpx.
    assert seen == {("pulse", True)}


@pytest.mark.parametrize(
    ("package", "code", "advice"),
    [
        ("opentelemetry", "slct.otel", "pip install opentelemetry-api"),
        ("prometheus_client", "slct.Worker(slct.Client(), metrics=object())", "pip install prometheus-client"),
    ],
)
def test_an_optional_package_is_needed_only_for_its_feature(package, code, advice):
    program = f"import sys; sys.modules[{package!r}] = None; import slct; print('imported'); {code}"
    ended = subprocess.run([sys.executable, "-c", program], cwd=ROOT / "python", capture_output=True, text=True)
    assert ended.stdout == "imported\n"
    assert ended.stderr.strip().endswith(advice)
