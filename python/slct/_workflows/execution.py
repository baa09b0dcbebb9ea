"""One execution of a workflow's function: events go in, and commands come out. It has no I/O and no clock."""

import asyncio
import contextvars
import functools
import logging
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NoReturn

from .._errors import frames_of
from .._large import pack
from . import places
from .blocking import invoke
from .branches import Branch, Operation, Scope, Wire
from .definitions import Workflow
from .endings import settled
from .event_loop import EventLoop
from .failures import Interruption, bug_in, causes_of, write_bug, write_error
from .waits import Held

if TYPE_CHECKING:
    from .steps import StepCall

log = logging.getLogger("slct.worker")

# For `slct.testing`: they get the ID of a run and the exception that pauses it. The service keeps only its first line.
bug_listeners: list[Callable[[str, BaseException], object]] = []


@dataclass(frozen=True)
class Info:
    """The run `order/17` has the `workflow` `order` and the `key` `17`."""

    id: str
    workflow: str
    key: str
    version: str
    headers: Mapping[str, str] = field(default_factory=dict)


class Execution:
    def __init__(self, workflow: Workflow[Any, Any], start: Wire) -> None:
        self._workflow = workflow
        id = start["ID"]
        self.info = Info(id, workflow.name, id.partition("/")[2], workflow.version, start.get("Headers") or {})
        self.has_thread = not workflow.is_async
        self.seed = start.get("Seed")
        self.scheduled_at: int | None = start.get("ScheduledAt")
        # That of the current event. A reset, a fork and a retry from a step begin a new one.
        self.epoch = 0
        self.older: list[Wire] = list(start.get("Older") or ())
        self.moved: str | None = None
        self.is_replay = False
        # In unix milliseconds.
        self.now = 0
        # The code has asked the event loop for the time since the current event.
        self.has_read_clock = False
        self.loop: EventLoop = EventLoop(self)  # type: ignore[abstract]
        self.root = Scope(self, None)
        self._main_scope = Scope(self, self.root)
        self.main = Branch(self, "", self._main_scope)
        # Compensations share a scope, because after a retry one of them can wait while the next ones run.
        self._undoing = Scope(self, self.root)
        self.commands: list[Wire] = []
        self.open: dict[str, Operation] = {}
        # By operation. The thread of the session reads it.
        self.steps: dict[str, StepCall] = {}
        self.undos: dict[str, tuple[Branch, Callable[[], Awaitable[Any]]]] = {}
        self.held: dict[asyncio.Task[Any], Held] = {}
        # A weak reference to the last awaitable, until it is used. See `must_be_awaited`.
        self.watched: object = None
        # The error of the event `Cancel`.
        self.cancellation: Wire | None = None
        # The operation of the current event, and those that the code has interrupted because of it.
        self.causes: list[str] = []
        self.interrupted: list[str] = []
        self._is_timer = False
        self._task: asyncio.Task[Any] | None = None

    def turn(self, events: list[Wire]) -> list[Wire]:
        """The code runs after each event, so its commands do not depend on how events are grouped into turns."""
        self.commands = []
        for event in events:
            if not self.root.is_over:
                self.loop.run(functools.partial(self._take, event))
        self.watched = None
        return self.commands

    def forget(self) -> None:
        self.loop.run(self.root.end)

    def halt(self, command: Wire) -> None:
        """Sends the last command of this execution."""
        if not self.root.is_over:
            self.commands.append(command)
            self.root.end()

    def pause(self, bug: BaseException, place: str | None = None) -> None:
        for listen in () if self.root.is_over else tuple(bug_listeners):
            listen(self.info.id, bug)
        if not self.root.is_over:
            log.info("The code of run %s has raised an exception", self.info.id, exc_info=bug)
        self.halt(write_bug(bug, place))

    def pause_here(self, bug: Exception) -> None:
        """For an exception that has not been raised, and so has no frames."""
        self.halt(write_bug(bug, self.loop._branch().here()) | {"Frames": frames_of(places.stack())})

    def refuse(self, message: str) -> NoReturn:
        """Pauses the run first, because a library may catch the error."""
        bug = RuntimeError(message)
        self.pause_here(bug)
        raise bug

    def warn(self, text: str) -> None:
        if not self.is_replay:
            log.warning("Run %s: %s", self.info.id, text)

    def drop(self, operation: Operation) -> None:
        if self.open.pop(operation.op, None) is not None:
            del operation.scope.operations[operation.op]
            self.commands.append({"Do": "drop", "Op": operation.op})

    def interrupt(self, operation: Operation, *, returns_value: bool = False) -> None:
        operation.is_interrupted = True
        self.causes.append(operation.op)
        self.interrupted.append(operation.op)
        self.commands.append({"Do": "interrupt", "Op": operation.op} | ({"Return": True} if returns_value else {}))

    def interruption(self) -> Interruption | None:
        """The message for a cancellation that a timer has caused. A retry must repeat that timer too."""
        if not self._is_timer:
            return None
        message = Interruption("its time is over")
        message.causes = self.causes
        return message

    def outcome_of(self, error: BaseException) -> Wire | None:
        """The fields `Error` and `Causes`. For a bug it pauses the run, and returns None."""
        if isinstance(error, asyncio.CancelledError) and self.cancellation is not None:
            return {"Error": self.cancellation, "Causes": causes_of(error)}
        if (bug := bug_in(error)) is not None:
            self.pause(bug, places.of_error(error))
            return None
        return {"Error": write_error(error), "Causes": causes_of(error)}

    def _take(self, event: Wire) -> None:
        self.now = event.get("At") or self.now
        self.has_read_clock = False
        self.epoch = event.get("Epoch") or 0
        self.causes, self.interrupted, self._is_timer = [], [], False
        if "Op" in event:
            self._answer(event)
        elif "Start" in event:
            self._task = self._begin(self.main, functools.partial(self._run, event["Start"]), {"Do": "end"})
        elif "Cancel" in event and self._task is not None:
            self.cancellation = event["Cancel"]
            message = Interruption(event["Cancel"].get("Message", ""))
            message.causes = self.causes
            self._task.cancel(message)
        elif "Undo" in event:
            branch, undo = self.undos[event["Undo"]]
            branch.scope = self._undoing
            self._begin(branch, undo, {"Do": "next", "Key": event["Undo"]})

    def _answer(self, event: Wire) -> None:
        op = event["Op"]
        self.steps.pop(op, None)
        if (operation := self.open.pop(op, None)) is not None:
            del operation.scope.operations[op]
            self.causes, self._is_timer = [op], operation.on_event is not None
            operation.take(event, self.causes)

    async def _run(self, start: Wire) -> Any:
        arguments = self._workflow.arguments(start.get("Input"))
        return pack(await invoke(self._workflow.function, *arguments), "result", "The result of the run")

    def _begin(self, branch: Branch, code: Callable[[], Awaitable[Any]], ending: Wire) -> "asyncio.Task[Any]":
        scope = branch.scope

        def end(task: "asyncio.Task[Any]") -> None:
            try:
                outcome: Wire | None = {"Value": task.result()}
            except BaseException as error:
                outcome = None if scope.is_over else self.outcome_of(error)
            if outcome is not None and not scope.is_over:
                branch.send(ending | outcome)
                if scope is self._main_scope:
                    scope.end()

        task = self.loop.start(settled(scope, code, is_shared=scope is self._undoing), branch, contextvars.Context())
        task.add_done_callback(end)
        return task
