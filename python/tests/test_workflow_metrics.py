"""The metrics of a worker have the names, labels and bounds of the TypeScript SDK."""

import re
import threading

from prometheus_client import CollectorRegistry

import slct
from programs import PATIENCE, ROOT, wait_for
from slct._worker.metrics import BOUNDS, SERIES_MAX, metrics_in

RETRY = slct.Retry(first=0.01)


def counts(registry, name):
    samples = [one for metric in registry.collect() for one in metric.samples if one.name == f"slct_worker_{name}"]
    return {" ".join(one.labels.values()): one.value for one in samples}


def test_the_names_labels_and_bounds_are_those_of_typescript():
    registry = CollectorRegistry()
    metrics = metrics_in(registry)
    metrics.polled("work")
    metrics.attempted("order", "pay", "done", 1)
    metrics.left("order", "done")
    page = (ROOT / "docs/sdk/workers.md").read_text()
    rows = re.findall(r"^\| `(slct_worker_\w+)` \| (\w+) \| (.*?) \|", page, re.MULTILINE)
    documented = {(name.removesuffix("_total"), kind, *re.findall(r"\w+", labels)) for name, kind, labels in rows}
    assert {(one.name, one.type, *one.samples[-1].labels) for one in registry.collect()} == documented
    assert f"[{', '.join(map(str, BOUNDS))}, Infinity]" in (ROOT / "sdk/worker/telemetry/metrics.ts").read_text()


def test_names_with_ids_do_not_let_a_metric_grow():
    registry = CollectorRegistry()
    for number in range(SERIES_MAX + 5):
        metrics_in(registry).left(f"order{number}", "done")
    runs = counts(registry, "runs_total")
    assert (len(runs), runs["other done"]) == (SERIES_MAX + 1, 5)


def test_a_worker_counts_its_workflows_and_its_activities(work):
    registry, may_end = CollectorRegistry(), threading.Event()

    @slct.step(retry=RETRY)
    def pay() -> None:
        if slct.current_step().attempt == 1:
            raise ConnectionError
        may_end.wait(PATIENCE)

    def scan(task: slct.Task) -> None:
        may_end.wait(PATIENCE)
        raise ConnectionError if task.attempt == 1 else slct.Failure("unreadable")

    @slct.workflow(version=1)
    async def order() -> None:
        scanning = slct.call("scan", queue="math", retry=RETRY)
        await pay.aio()
        await scanning

    worker = work(order, activities=[scan], metrics=registry, runs=5, concurrency=2)
    work.client.start(order)
    wait_for(lambda: (counts(registry, "slots"), counts(registry, "running")) == ({"": 7}, {"": 2}))
    may_end.set()
    wait_for(lambda: counts(registry, "runs_total") == {"order failed": 1, "math failed": 1})
    attempts = ["order pay retried", "order pay done", "math scan retried", "math scan failed"]
    assert counts(registry, "step_seconds_count") == dict.fromkeys(attempts, 1)
    # A retry needs no poll.
    assert counts(registry, "polls_total")["work"] >= 2
    worker.stop()
    worker.thread.join(PATIENCE)
    assert (counts(registry, "slots"), counts(registry, "running")) == ({"": 0}, {"": 0})
