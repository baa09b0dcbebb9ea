"""A worker in a thread of the test."""

import asyncio
import decimal
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from typing import Any, TypeAlias

from .. import _background
from .._client.client import Client
from .._values.codec import Codec
from .._worker.worker import Worker
from .._workflows.session.service import Service
from .transports import Control, Plain, in_worker

Activities: TypeAlias = Mapping[str, Sequence[Callable[..., Any]] | Mapping[str, Callable[..., Any]]]
"""By queue: functions, or functions by their names."""

# In seconds. With a lease a worker sends no heartbeats, which mean nothing in virtual time.
LEASE = 30
END_MAX = 5


class _Worker(Worker):
    """Tells when it serves, and ends without a further request."""

    # A breakpoint blocks the event loop.
    _watches_loop = False

    def __init__(self, client: Client, **options: Any) -> None:
        super().__init__(client, **options)
        self.has_parts: Future[None] = Future()

    async def _run_parts(self, parts: Sequence[Service]) -> None:
        self.has_parts.set_result(None)
        await super()._run_parts(parts)

    def crash(self) -> None:
        for part in self._parts or ():
            part._is_over.set()


class TestWorker:
    """A worker that `Cluster.worker` has started."""

    __test__ = False

    def __init__(
        self,
        url: str,
        control: Control,
        activities: Activities,
        guard: bool,
        options: dict[str, Any],
        codec: Codec | Sequence[Codec] | None,
    ) -> None:
        client = Client(url, namespace="", token="", codec=codec)
        self._control = control
        self._transport = client._transport = Plain(url)
        mode = "pause" if guard else "off"
        self._worker = _Worker(client, **{"lease": LEASE, "name": "test", **options}, hosts=url, guard=mode)
        self._is_killed = False
        for queue, functions in activities.items():
            named = functions.items() if isinstance(functions, Mapping) else [(None, one) for one in functions]
            for name, function in named:
                self._worker.activity(queue, name)(function)
        self._ended: Future[None] = Future()
        decimal_context = decimal.getcontext().copy()
        threading.Thread(target=self._run, args=(decimal_context,), name="slct-test-worker", daemon=True).start()
        self._until(self._worker.has_parts)
        self._parts = self._worker._parts or []
        for part in self._parts:
            self._until(part.has_tried)

    @property
    def name(self) -> str:
        """The name of the worker, as timelines show it."""
        return self._parts[0].worker

    def kill(self) -> None:
        """Ends the worker as a crash does. Its steps are cancelled, and their results are not stored.

        If it was in a step, that run continues after 30 virtual seconds.
        """
        if not self._is_killed:
            self._halt()
            for name in {part.worker for part in self._parts}:
                self._control.call("kill", Worker=name)
            self._join()

    def _halt(self) -> None:
        async def halt() -> None:
            self._transport.cut()
            self._worker.crash()

        if not self._is_killed:
            self._is_killed = True
            _background.run(halt())

    def _join(self) -> None:
        wait([self._ended], END_MAX)
        _background.run(self._transport.close())

    def _run(self, decimal_context: decimal.Context) -> None:
        decimal.setcontext(decimal_context)
        in_worker.set(True)
        try:
            self._worker.run(stop_on=())
            self._ended.set_result(None)
        except asyncio.CancelledError:
            self._ended.set_result(None)
        except BaseException as error:
            self._ended.set_exception(error)

    def _until(self, begun: "Future[None]") -> None:
        """Raises what keeps the worker from starting."""
        wait([begun, self._ended], return_when=FIRST_COMPLETED)
        if self._ended.done():
            self._join()
            self._ended.result()

    def _running(self) -> Iterator[tuple[object, str]]:
        """Returns the attempts that have not ended, each with a description. Call it in the I/O thread."""
        for part in () if self._is_killed else self._parts:
            attempts = [one for one in part._attempts._asked.values() if one.outcome is None and not one.is_queued]
            what = "A step of" if part.what == "workflows" else "The activity"
            yield from ((one, f"{what} {one.step.run_id}") for one in attempts)
