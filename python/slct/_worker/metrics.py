"""The metrics of workers in a registry of `prometheus_client`, with the names and labels of the TypeScript SDK."""

# Without that package, its classes are `Any`.
# mypy: disable-error-code="import-not-found"

import threading
import weakref
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from prometheus_client import CollectorRegistry

# The upper bounds of the histogram, in seconds.
BOUNDS = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 1800)
# The most combinations of labels. Names of steps may have IDs in them, and a metric must not grow with these.
SERIES_MAX = 1000


class _Labelled:
    """A metric whose last label is `result`. Beyond `SERIES_MAX`, its other labels have the value `other`."""

    def __init__(self, metric: Any) -> None:
        self._metric = metric
        self._known: set[tuple[str, ...]] = set()

    def series(self, *labels: str) -> Any:
        if labels not in self._known and len(self._known) >= SERIES_MAX:
            return self._metric.labels(*["other" for _ in labels[:-1]], labels[-1])
        self._known.add(labels)
        return self._metric.labels(*labels)


class Metrics:
    """Holds the metrics of all workers that have the same registry. The I/O thread counts them."""

    def __init__(self, registry: "CollectorRegistry") -> None:
        from prometheus_client import Counter, Gauge, Histogram

        def gauge(name: str, help: str) -> Gauge:
            return Gauge(name, help, registry=registry, multiprocess_mode="livesum")

        self.slots = gauge("slct_worker_slots", "Runs that the worker can execute at the same time")
        self.running = gauge("slct_worker_running", "Runs that the worker executes now")
        self._polls = Counter(
            "slct_worker_polls_total", "Polls, by result: work, none, failed", ["result"], registry=registry
        )
        steps = Histogram(
            "slct_worker_step_seconds",
            "Attempts of steps and activities, by result: done, retried (failed, and is tried again), failed",
            ["workflow", "step", "result"],
            registry=registry,
            buckets=BOUNDS,
        )
        runs = Counter(
            "slct_worker_runs_total",
            "Runs that have left this worker, by result: done, failed, cancelled, paused, returned, lost, terminated",
            ["workflow", "result"],
            registry=registry,
        )
        self._steps = _Labelled(steps)
        self._runs = _Labelled(runs)

    def polled(self, result: str) -> None:
        self._polls.labels(result).inc()

    def attempted(self, workflow: str, step: str, result: str, seconds: float) -> None:
        self._steps.series(workflow, step, result).observe(seconds)

    def left(self, workflow: str, result: str) -> None:
        self._runs.series(workflow, result).inc()


_by_registry: "weakref.WeakKeyDictionary[CollectorRegistry, Metrics]" = weakref.WeakKeyDictionary()
_lock = threading.Lock()


def metrics_in(registry: "CollectorRegistry") -> Metrics:
    """Workers with the same registry share their metrics, because it takes each name once."""
    try:
        import prometheus_client
    except ModuleNotFoundError:
        advice = "The option `metrics` needs the Prometheus client: pip install prometheus-client"
        raise ModuleNotFoundError(advice, name="prometheus_client") from None
    if not isinstance(registry, prometheus_client.CollectorRegistry):
        raise TypeError(f"`metrics` takes a CollectorRegistry, such as prometheus_client.REGISTRY: {registry!r}")
    with _lock:
        if registry not in _by_registry:
            _by_registry[registry] = Metrics(registry)
        return _by_registry[registry]
