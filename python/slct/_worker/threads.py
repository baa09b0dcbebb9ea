"""Pools of daemon threads. A ThreadPoolExecutor would keep the process alive for a function that never returns."""

import math
import os
import threading
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextvars import ContextVar
from queue import SimpleQueue
from typing import Any, TypeAlias, TypeVar

T = TypeVar("T")

Job: TypeAlias = Callable[[Callable[[], object]], None]
"""It calls its argument before it publishes its result, so that the next job can use the same thread."""

# The default executor of asyncio has the same limit.
EXECUTOR_THREADS_MAX = min(32, (os.cpu_count() or 1) + 4)

submitted: ContextVar["set[Future[Any]] | None"] = ContextVar("slct.submitted", default=None)
"""In the coroutine of an attempt, it has the calls that the code has given to threads, and that have not ended."""


def note_submitted(future: "Future[T]") -> "Future[T]":
    if (futures := submitted.get()) is not None:
        futures.add(future)
        future.add_done_callback(futures.discard)
    return future


class Threads:
    def __init__(self, name: str, most: float = math.inf) -> None:
        self._name = name
        self._most = most
        self._jobs: SimpleQueue[Job | None] = SimpleQueue()
        self._idle = threading.Semaphore(0)
        self._count = 0

    def start(self, job: Job) -> None:
        if not self._idle.acquire(blocking=False) and self._count < self._most:
            self._count += 1
            threading.Thread(target=self._work, name=f"{self._name}-{self._count}", daemon=True).start()
        self._jobs.put(job)

    def close(self) -> None:
        for _ in range(self._count):
            self._jobs.put(None)

    def _work(self) -> None:
        while job := self._jobs.get():
            job(self._idle.release)
            # An idle thread must not keep the input and the result alive.
            del job


class DaemonExecutor(ThreadPoolExecutor):
    """Serves `asyncio.to_thread`. It has this base class only because an event loop accepts no other."""

    def __init__(self) -> None:
        super().__init__()
        self._daemons = Threads("slct-executor", EXECUTOR_THREADS_MAX)

    def submit(self, function: Callable[..., T], /, *args: Any, **kwargs: Any) -> Future[T]:
        future: Future[T] = Future()

        def job(on_return: Callable[[], object]) -> None:
            if not future.set_running_or_notify_cancel():
                on_return()
                return
            try:
                result = function(*args, **kwargs)
            except BaseException as error:
                on_return()
                future.set_exception(error)
            else:
                on_return()
                future.set_result(result)

        self._daemons.start(job)
        return note_submitted(future)

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        self._daemons.close()
