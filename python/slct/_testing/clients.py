"""The clients of a test. Their errors have short tracebacks, and a pause has its exception as the cause."""

from typing import TypeVar

from .._client.client import AsyncClient, Client
from .._errors import SlctError
from .._http.request import Call
from .._workflows.replay.execution import bug_listeners
from .transports import Control

T = TypeVar("T")


class Bugs:
    """The last exception that has paused each run."""

    def __init__(self) -> None:
        self._by_run: dict[str, BaseException] = {}
        self._listener = self._by_run.__setitem__
        bug_listeners.append(self._listener)

    def cause_of(self, error: SlctError) -> BaseException | None:
        for id, bug in list(self._by_run.items()):
            if f"{id} is paused" in error.message and type(bug).__name__ in error.message:
                return bug
        return error.__cause__

    def close(self) -> None:
        bug_listeners[:] = [one for one in bug_listeners if one is not self._listener]
        self._by_run.clear()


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
