"""Passes the reports of a host on to the metrics and the interceptors of a worker. It runs in the I/O thread."""

import logging

from ..._interceptors import Hooks
from ..._worker.metrics import Metrics
from ..interception import Interception
from .mailbox import Mailbox
from .wire import Wire

log = logging.getLogger("slct.worker")

KINDS = ("left", "attempted", "polled", "load")


class Reports:
    def __init__(self, workflows: set[str], hooks: Hooks, metrics: Metrics | None, program: Mailbox) -> None:
        self._workflows = workflows
        self._hooks = hooks
        self._metrics = metrics
        self._program = program
        # What this worker has added to the gauges, which other workers share.
        self._slots = self._running = 0
        self.interception = Interception(hooks) if hooks.workflow or hooks.message or hooks.ended else None

    def declare(self) -> Wire:
        """The field of the first request."""
        if self._metrics is not None:
            return {"Reports": list(KINDS)}
        return {"Reports": ["left"]} if self._hooks.ended and self._workflows else {}

    def closed(self, *, has_failed: bool) -> None:
        """A session has ended, or could not begin. The host polls for this worker, so that counts as a failed poll."""
        if self._metrics is not None:
            self._set_load(self._metrics, 0, 0)
            if has_failed:
                self._metrics.polled("failed")

    def take(self, report: Wire) -> None:
        if self._metrics is not None:
            self._count(self._metrics, report)
        # The runs behind schedules and batches are not the program's own.
        if report["Is"] == "left" and self.interception is not None and report["Workflow"] in self._workflows:
            self._program.post_soon(self.interception.left, report)

    def _count(self, metrics: Metrics, report: Wire) -> None:
        match report["Is"]:
            case "left":
                metrics.left(report["Workflow"], report["Result"])
            case "attempted":
                metrics.attempted(report["Workflow"], report["Step"], report["Result"], report["For"] / 1000)
            case "polled":
                metrics.polled(report["Result"])
            case "load":
                self._set_load(metrics, report["Slots"], report["Running"])

    def _set_load(self, metrics: Metrics, slots: int, running: int) -> None:
        metrics.slots.inc(slots - self._slots)
        metrics.running.inc(running - self._running)
        self._slots = slots
        self._running = running
