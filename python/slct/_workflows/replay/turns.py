"""Drives one execution: events go in, and commands come out. It has no I/O and no clock."""

import asyncio
import contextvars
import decimal
import functools
from collections.abc import Coroutine, Hashable
from typing import Any

from ..._values.large import pack
from ..accepted import read_input
from ..definitions import Workflow
from ..failures import Interruption
from ..guard.forgotten import refuse_unawaited
from ..guard.guard import Guard
from ..interception import Interception
from ..selects import alone
from ..session.wire import Wire
from .blocking import invoke
from .endings import LEFT_KEY, left_work, raise_uncaught, settled
from .event_loop import EventLoop
from .execution import Branch, Execution, Info


class Turns:
    def __init__(
        self,
        workflow: Workflow[Any, Any],
        start: Wire,
        guard: Guard,
        interception: Interception | None,
        decimal_context: decimal.Context,
        is_check: bool,
    ) -> None:
        self._decimal_context = decimal_context
        self._interception = interception
        self._workflow = workflow
        self._guard = guard
        id = start["ID"]
        info = Info(id, workflow.name, id.partition("/")[2], workflow.version, start.get("Headers") or {})
        self.execution = Execution(
            info,
            start,
            package=str(getattr(workflow.function, "__module__", "")).partition(".")[0],
            is_check=is_check,
            has_thread=not workflow.is_async,
            quirks=workflow.quirks.intersection(start.get("Quirks", ())),
            new_loop=EventLoop,
            wait_for_case=alone,
        )
        if interception is not None:
            self.execution.on_message = interception.message
        self._main_scope = self.execution.main.scope
        self._task: asyncio.Task[Any] | None = None

    def turn(self, events: list[Wire]) -> list[Wire]:
        """The code runs after each event, so its commands do not depend on how events are grouped into turns."""
        execution = self.execution
        execution.commands = []
        if not execution.is_replay:
            execution.forgo_quirks()
        for event in events:
            if not execution.root.is_over:
                with self._guard.watching(execution, self._kind_of(event)):
                    execution.loop.run(functools.partial(self._take, event))
        execution.watched = None
        return execution.commands

    def forget(self) -> None:
        self.execution.profile = None
        self.execution.loop.run(self.execution.root.end)

    def _kind_of(self, event: Wire) -> Hashable:
        operation = self.execution.open.get(event.get("Op", ""))
        source = (operation.place, operation.step) if operation else event.get("Undo") or "Cancel" in event
        return self._workflow, source, event.get("Case"), "Error" in event

    def _take(self, event: Wire) -> None:
        execution = self.execution
        execution.now = event.get("At") or execution.now
        execution.has_read_clock = False
        execution.epoch = event.get("Epoch") or 0
        execution.causes, execution.interrupted, execution.is_timer = [], [], False
        if "Op" in event:
            self._answer(event)
        elif "Start" in event:
            code = settled(self._main_scope, functools.partial(self._run, event["Start"]))
            self._task = self._begin(execution.main, code, {"Do": "end"})
        elif "Cancel" in event and self._task is not None:
            execution.cancellation = event["Cancel"]
            message = Interruption(event["Cancel"].get("Message", ""))
            message.causes = execution.causes
            self._task.cancel(message)
        elif widen := execution.wideners.get(event.get("Widen", "")):
            widen(event["Items"])
        elif event.get("Undo") == LEFT_KEY:
            branch = Branch(execution, "", execution.compensating)
            self._begin(branch, raise_uncaught(execution), {"Do": "next", "Key": LEFT_KEY})
        elif "Undo" in event:
            branch, compensation = execution.compensations[event["Undo"]]
            branch.scope = execution.compensating
            execution.calls.note_compensation()
            code = settled(branch.scope, compensation, is_shared=True)
            self._begin(branch, code, {"Do": "next", "Key": event["Undo"]})

    def _answer(self, event: Wire) -> None:
        execution = self.execution
        op = event["Op"]
        execution.steps.pop(op, None)
        if (operation := execution.open.pop(op, None)) is not None:
            del operation.scope.operations[op]
            if "Error" in event:
                execution.calls.note_cancellation()
            execution.causes, execution.is_timer = [op], operation.on_event is not None
            operation.take(event, execution.causes)

    async def _run(self, start: Wire) -> Any:
        if self._interception is None:
            return await self._call(start)
        with self._interception.workflow(self.execution, start.get("Input")):
            return await self._call(start)

    async def _call(self, start: Wire) -> Any:
        arguments = read_input(self._workflow, start)
        result = await invoke(self._workflow.function, *arguments)
        return pack(result, "result", "The result of the run", hint=self._workflow.result_hint)

    def _begin(self, branch: Branch, code: Coroutine[Any, Any, Any], ending: Wire) -> "asyncio.Task[Any]":
        execution = self.execution
        scope = branch.scope

        def end(task: "asyncio.Task[Any]") -> None:
            # The traceback of an exception keeps the variables of the code alive, so Python has not reported these.
            unbegun = execution.calls.unbegun()
            try:
                outcome: Wire | None = {"Value": task.result()}
            except BaseException as error:
                outcome = None if scope.is_over else execution.outcome_of(error)
            # The error of the code itself leaves calls needless too, but not those of its handler.
            for coroutine in unbegun if outcome is not None and ("Value" in outcome or outcome["Causes"]) else ():
                refuse_unawaited(branch, coroutine)
            if outcome is not None and not scope.is_over:
                branch.send(ending | outcome | left_work(execution))
                if scope is self._main_scope:
                    scope.end()

        # Of all context variables of the program, workflow code gets only its rules for rounding.
        context = contextvars.Context()
        context.run(decimal.setcontext, self._decimal_context.copy())
        task = execution.loop.start(code, branch, context)
        task.add_done_callback(end)
        return task
