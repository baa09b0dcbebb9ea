"""The sessions for the activities of a worker. They are not those of its workflows, so each has its own slots.

It runs in the I/O thread.
"""

import asyncio
import functools
from collections.abc import Mapping

from .._errors import SlctError
from .._workflows.session.service import GRACE_MAX, Service, Surroundings
from .._workflows.session.session import Session
from .._workflows.session.wire import Wire
from .._workflows.steps.attempts import Work
from .activity import Activity
from .activity_limits import StoredLimits
from .progress import TICK
from .task_runner import TaskRunner

# The most slots that a host takes.
SLOTS_MAX = 10_000


class ActivityService(Service):
    what = "activities"

    def __init__(
        self,
        queues: Mapping[str, Mapping[str, Activity]],
        limits: StoredLimits,
        concurrency: int,
        worker: str,
        surroundings: Surroundings,
    ) -> None:
        self._limits = limits
        self._runner = TaskRunner(queues, surroundings.runner, surroundings.transfers, concurrency)
        listed = [{"Queue": queue, "Name": name} for queue, names in queues.items() for name in names]
        declaration = {"Epochs": True, "Activities": listed, "Concurrency": min(concurrency, SLOTS_MAX)}
        super().__init__(worker, surroundings, declaration, self._runner, set())
        if "Lease" in surroundings.options:
            self._attempts.unclaimed_max = surroundings.options["Lease"] / 1000

    async def _hold(self, session: Session) -> SlctError:
        def take(message: Wire) -> None:
            if message["Is"] == "input":
                self._runner.read(message, session.send)
            elif message["Is"] == "abort":
                self._runner.stop(message["N"])

        try:
            # A task that is taken before its limits are stored would pass them.
            await self._limits.store()
        except SlctError as error:
            return error
        try:
            end = await self._run(session, take, functools.partial(self._leave_when_blocked, session))
        finally:
            self._runner.stop()
        # Such a host knows no `Activities`. While a cluster is upgraded, the next node may.
        is_old = not session.has_opened and end.status == 400 and "Workflows" in end.message
        return SlctError("unreachable", f"{session.endpoint} is too old for activities. Upgrade it") if is_old else end

    def _find(self, message: Wire) -> Work:
        return Work(message["Task"]["ID"], {}, functools.partial(self._runner.start, message))

    async def _leave_when_blocked(self, session: Session) -> None:
        """A blocked event loop takes no new tasks. A `def` does not need it, and keeps its task up to the limit."""
        progress = self._progress
        await progress.until(lambda: progress.is_stalled)
        session.stop(GRACE_MAX)
        while progress.is_stalled and not progress.is_over_limit:
            await asyncio.sleep(TICK)
            if not (self._runner.has_threads or self._attempts.has_outcomes):
                break
        raise SlctError("blocked", "The event loop of the worker was blocked")
