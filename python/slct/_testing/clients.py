"""The clients of a test. Their errors have short tracebacks, and a pause has its exception as the cause."""

import logging
import warnings
from collections import deque
from typing import TypeVar

from .._client import AsyncClient, Client
from .._errors import SlctError
from .._request import Call
from .._workflows import effects
from .._workflows.execution import bug_listeners, log
from .transports import Control

T = TypeVar("T")

# A part of the warning that a host sends.
_DIFFERENCE = "gets other arguments than before"


class Bugs:
    """The last exception that has paused each run, the replays that have differed, and blocking I/O."""

    def __init__(self) -> None:
        self._by_run: dict[str, BaseException] = {}
        self._listener = self._by_run.__setitem__
        bug_listeners.append(self._listener)
        self._differences: deque[str] = deque()
        self._effects: deque[str] = deque()
        log.addFilter(self._note)

    def warn(self) -> None:
        """Pytest shows the log only for a test that fails, but it always shows warnings."""
        while self._differences:
            warnings.warn(self._differences.popleft(), RuntimeWarning, stacklevel=1)
        while self._effects:
            warnings.warn(self._effects.popleft(), RuntimeWarning, stacklevel=1)

    def _note(self, record: logging.LogRecord) -> bool:
        text = record.getMessage() if record.levelno == logging.WARNING else ""
        if _DIFFERENCE in text:
            self._differences.append(text)
        elif effects.WARNING in text or effects.THREAD_WARNING in text:
            self._effects.append(text)
        return True

    def cause_of(self, error: SlctError) -> BaseException | None:
        for id, bug in list(self._by_run.items()):
            if f"{id} is paused" in error.message and type(bug).__name__ in error.message:
                return bug
        return error.__cause__

    def close(self) -> None:
        bug_listeners[:] = [one for one in bug_listeners if one is not self._listener]
        self._by_run.clear()
        log.removeFilter(self._note)


class TestClient(Client):
    def __init__(self, control: Control, bugs: Bugs) -> None:
        super().__init__(control.settings.endpoints, namespace="", token="")
        self._transport, self._bugs = control, bugs

    def _drive(self, call: Call[T]) -> T:
        __tracebackhide__ = True
        try:
            return super()._drive(call)
        except SlctError as error:
            raise error.with_traceback(None) from self._bugs.cause_of(error)
        finally:
            self._bugs.warn()


class AsyncTestClient(AsyncClient):
    def __init__(self, control: Control, bugs: Bugs) -> None:
        super().__init__(control.settings.endpoints, namespace="", token="")
        self._transport, self._bugs = control, bugs

    async def _drive(self, call: Call[T]) -> T:
        __tracebackhide__ = True
        try:
            return await super()._drive(call)
        except SlctError as error:
            raise error.with_traceback(None) from self._bugs.cause_of(error)
        finally:
            self._bugs.warn()
