"""The event loop of one execution. It has no I/O, each of its tasks is a branch, and its timers are selects."""

import asyncio
import contextvars
import functools
import inspect
import logging
import math
import sys
import zlib
from collections import deque
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine
from contextlib import suppress
from typing import Any, NoReturn, TypeVar

from ..._client.cases import Case
from ..guard.places import is_own
from ..session.wire import Wire
from ..steps.steps import Step
from .abandoned import abandon
from .execution import Branch, Execution, Loop, Operation, Scope, current
from .held import Relay
from .taken_requests import leave_requests
from .tasks import ASYNCIO, Task, asyncio_callers
from .waits import Issued

T = TypeVar("T")

log = logging.getLogger("slct.worker")

# How often in a row the loop runs its callbacks while they send no command.
ROUNDS_MAX = 100_000
# After this many such rounds, the loop waits for the event of an interrupted operation. Anyio would otherwise cancel
# its task again in each round.
ROUNDS_BEFORE_EVENT = 200
# A longer timer never fires. The service takes at most 1,000 years.
DELAY_MAX = 999 * 365 * 86400
# How often a task of a scope that is over may catch its cancellation and wait again.
UNWINDS_MAX = 100

_NO_IO = "Workflow code cannot do I/O or use threads ({}): move this into a step"
_NO_THREAD = "Workflow code cannot run {0} in a thread: put @slct.step on {0}, or call that code in a step"
_NO_TIMER = "A timer could not be set: {}. Each sleep and each timeout is a wait, and slct.map limits their number"
_NO_ORDER = (
    "asyncio.as_completed starts coroutines in an order that a replay cannot repeat. Give it tasks: "
    "as_completed([asyncio.create_task(one) for one in coroutines])"
)
_OWN_FUTURE = (
    "asyncio.wait gets a future from a constructor, so its sets have another order in each replay. "
    "Use create_future of the running loop, and asyncio.create_task"
)


class _Future(asyncio.Future[T]):
    """`asyncio.wait` returns sets. With hashes that come from names, a replay reads them in the same order."""

    def __init__(self, loop: "EventLoop", name: str) -> None:
        self._hash = zlib.crc32(name.encode())
        super().__init__(loop=loop)

    def __hash__(self) -> int:
        return self._hash


def hash_of_gather(future: Any) -> int:
    """`gather` does not ask the loop for its future. So the hash of that future comes from those of its children."""
    if not isinstance(future.get_loop(), EventLoop):
        return object.__hash__(future)
    return zlib.crc32(str([hash(child) for child in future._children]).encode())


class _Timer(asyncio.TimerHandle):
    operation: Operation | None = None


class EventLoop(Loop):
    """Each method of the base class that is not defined here pauses the run."""

    def __init__(self, execution: Execution) -> None:
        self._execution = execution
        self._ready: deque[asyncio.Handle] = deque()
        self._idle: deque[Callable[[], object]] = deque()
        self._unwinding: dict[asyncio.Task[Any], int] = {}
        self._is_running = False
        self._was_disturbed = False

    def run(self, begin: Callable[[], object]) -> None:
        outer, hooks = asyncio._get_running_loop(), sys.get_asyncgen_hooks()
        asyncio._set_running_loop(self)
        sys.set_asyncgen_hooks(None, self._close_generator)
        self._is_running = True
        try:
            if self._execution.foreign_bug is not None:
                self._execution.pause(self._execution.foreign_bug)
            if self._was_disturbed:
                self._execution.pause(RuntimeError(_NO_IO.format("another thread or run has woken it")))
            begin()
            self._run_ready()
            while self._idle or self._unwinding:
                self._idle.popleft()() if self._idle else self._unwind_again()
                self._run_ready()
            self._execution.settle_dropped_receipts()
        finally:
            self._is_running = False
            sys.set_asyncgen_hooks(*hooks)
            asyncio._set_running_loop(outer)

    def start(
        self, code: Coroutine[Any, Any, T], branch: Branch, context: contextvars.Context | None = None, name: Any = None
    ) -> Task[T]:
        context = contextvars.copy_context() if context is None else context.copy()
        context.run(current.set, branch)
        task = Task(code, branch, name=name, context=context)
        branch.scope.tasks[task] = None
        task.add_done_callback(self._on_done, context=context)
        if branch.scope.is_over:
            self.unwind(task)
        return task

    def call_idle(self, callback: Callable[[], object]) -> None:
        self._idle.append(callback)

    def unwind(self, task: "asyncio.Task[Any]") -> None:
        if not task.done() and task not in self._unwinding:
            self._unwinding[task] = 0
            task.cancel()

    def _run_ready(self) -> None:
        ready, commands = self._ready, self._execution.commands
        rounds, sent = 0, len(commands)
        while ready:
            for _ in range(len(ready)):
                handle = ready.popleft()
                try:
                    if not handle.cancelled():
                        handle._run()
                except SystemExit as error:
                    self._execution.pause(error)
            rounds, sent = (rounds + 1 if len(commands) == sent else 0), len(commands)
            if rounds == ROUNDS_BEFORE_EVENT and any(one.is_interrupted for one in self._execution.open.values()):
                return
            if rounds == ROUNDS_MAX:
                self._execution.pause(RuntimeError("The code spins without a wait, as in a loop of asyncio.sleep(0)"))
            elif rounds > ROUNDS_MAX + UNWINDS_MAX:
                ready.clear()

    def _unwind_again(self) -> None:
        for task, count in list(self._unwinding.items()):
            if count < UNWINDS_MAX and task.cancel():
                self._unwinding[task] = count + 1
                continue
            del self._unwinding[task]
            if not task.done():
                self._abandon(task)

    def _abandon(self, task: Any) -> None:
        task._log_destroy_pending = False
        advice = "Catch Exception, and let CancelledError pass"
        self._execution.warn_once(f"its code catches each cancellation and waits again, so it is abandoned. {advice}")
        asyncio._enter_task(self, task)
        try:
            self._without_effect(lambda: abandon(task.get_coro()))
        finally:
            asyncio._leave_task(self, task)

    def _close_generator(self, generator: AsyncGenerator[Any, Any]) -> None:
        """The garbage collector calls this at a moment that a replay cannot repeat."""
        self._without_effect(lambda: generator.aclose().send(None))

    def _without_effect(self, clean_up: Callable[[], object]) -> None:
        scope, context = Scope(self._execution, None), contextvars.Context()
        scope.end()
        context.run(current.set, Branch(self._execution, "", scope))
        with suppress(Exception, asyncio.CancelledError):
            context.run(clean_up)

    def _on_done(self, task: Any) -> None:
        del task.scope.tasks[task]
        task.note_end()
        leave_requests(self._execution, task)
        self._unwinding.pop(task, None)
        if task.result_of is not None:
            self._cancel_missed_call(task)
        # This is true until somebody has asked for the exception.
        if task._log_traceback and not task.scope.is_over:
            task.scope.failed_tasks[task] = None
            self.call_idle(lambda: self._review(task))

    def _cancel_missed_call(self, task: Any) -> None:
        """Only a wait cancels its call, and a task that is cancelled before it begins has not waited."""
        branch, scope = task.branch, task.scope
        is_missed = scope.is_unawaited(task.result_of) and not scope.is_ending and not scope.is_over
        if is_missed and not self._execution.has_quirk("stoppedWork"):
            scope.note_awaited(task.result_of)
            op = branch.issue("select", branch.place, {"Cases": [{"Result": task.result_of}]})
            self._execution.interrupt(branch.expect(op))

    def _review(self, task: Any) -> None:
        if not task._log_traceback:
            task.scope.failed_tasks.pop(task, None)
        # With `return_exceptions`, a `gather` reads the exceptions only when all its tasks have ended.
        elif not task.scope.is_over and task.gathering is None:
            self._execution.warn(f"nothing awaits the task of {task.branch.place} yet: it raised {task._exception!r}")

    def _fire(self, timer: _Timer, operation: Operation, place: str | None) -> None:
        """Asyncio has no way to tell the code that a timer could not be set."""
        if error := (operation.event or {}).get("Error"):
            self._execution.pause(RuntimeError(_NO_TIMER.format(error["Message"])), place)
        else:
            self._ready.append(timer)

    # What asyncio calls.

    def call_soon(self, callback: Any, *args: Any, context: Any = None) -> asyncio.Handle:  # type: ignore[override]
        handle = asyncio.Handle(callback, args, self, context)
        if self._is_running:
            self._ready.append(handle)
        else:
            self._disturb()
        return handle

    def call_soon_threadsafe(self, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
        if asyncio._get_running_loop() is self:
            return self.call_soon(callback, *args, context=context)
        self._disturb()
        return asyncio.Handle(callback, args, self, context)

    def call_later(self, delay: float, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
        timer = _Timer(self._execution.now / 1000 + delay, callback, args, self, context)
        return self._set(timer, {"After": _milliseconds(delay)} if delay <= DELAY_MAX else {"Recv": None})

    def call_at(self, when: float, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
        """A time that the code has just computed is a delay, as in `asyncio.timeout`. It starts at this call."""
        delay = when - self._execution.now / 1000
        if self._execution.has_read_clock or delay > DELAY_MAX:
            return self.call_later(delay, callback, *args, context=context)
        return self._set(_Timer(when, callback, args, self, context), {"At": _milliseconds(when)})

    def _set(self, timer: _Timer, case: Wire) -> _Timer:
        branch = self._execution.branch
        place = branch.here()
        operation = timer.operation = branch.expect(branch.issue("select", place, {"Cases": [case]}))
        operation.on_event = lambda: self._fire(timer, operation, place)
        return timer

    def _timer_handle_cancelled(self, timer: _Timer) -> None:
        if timer.operation is not None:
            self._execution.drop(timer.operation)

    def time(self) -> float:
        self._execution.has_read_clock = True
        return self._execution.now / 1000

    def create_future(self) -> "asyncio.Future[Any]":
        caller = sys._getframe(1)
        if caller.f_code is asyncio.wrap_future.__code__:
            self._execution.refuse(_NO_IO.format("wrap_future"))
        if caller.f_code.co_name == "_wait" and caller.f_code.co_filename.startswith(ASYNCIO):
            self._check_order(awaited := caller.f_locals["fs"])
            for task in [one for one in awaited if isinstance(one, Task)]:
                task.note_wait()
        if caller.f_code is asyncio.shield.__code__:
            self._execution.note_shield(caller.f_locals["inner"])
        branch = self._execution.branch
        branch.futures += 1
        if caller.f_code is asyncio.wait_for.__code__:
            return Relay(caller, self._execution)
        return _Future(self, f"{branch.path} {branch.futures}")

    def create_task(self, coro: Any, *, name: Any = None, context: Any = None, **_: Any) -> "asyncio.Task[Any]":
        if not asyncio.iscoroutine(coro):
            if not inspect.isawaitable(coro):
                raise TypeError(f"A task needs a coroutine, a case or a call: {coro!r}")
            coro = _awaited(coro)
        self._execution.watched = None
        parent, callers = self._execution.branch, asyncio_callers(sys._getframe(1))
        if "as_completed" in callers:
            coro.close()
            self._execution.refuse(_NO_ORDER)
        if "wait_for" in callers:
            # Only Python 3.11 makes a task here. Without a branch, the operations have the same names in all versions.
            return self.start(coro, parent, context, name)
        task = self.start(coro, parent.fork(parent.here()), context, name)
        task.is_started_by_code = True
        awaited = _awaited_by(coro)
        task.result_of = awaited.chan if isinstance(awaited, Case) and awaited.op == "result" else None
        self._execution.calls.note_selected(awaited)
        is_send = isinstance(awaited, Issued) or (isinstance(awaited, Case) and awaited.op == "send")
        task.is_operation = is_send or parent.scope.is_unawaited(task.result_of or "") or _is_work(coro)
        task.is_of_handler = sys.exc_info()[1] is not None
        return task

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> Any:  # type: ignore[override]
        """Libraries give a plain `def` to a thread. That works if it is a step, which runs in a thread anyway."""
        call = functools.partial(func, *args)
        if isinstance(getattr(call.func, "__self__", None), contextvars.Context) and call.args:
            # This is how `asyncio.to_thread` wraps the function.
            call = functools.partial(call.args[0], *call.args[1:], **call.keywords)
        if not isinstance(code := call.func, Step):
            is_named = inspect.isfunction(code) and code.__name__ != "<lambda>"
            self._execution.refuse(_NO_THREAD.format(code.__name__) if is_named else _NO_IO.format("run_in_executor"))
        return self.create_task(code.aio(*call.args, **call.keywords))

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Without a handle it is about a task that nobody has awaited, and the end of its scope deals with that."""
        if "handle" in context and self._is_running:
            self._execution.pause(context["exception"])

    def is_running(self) -> bool:
        return True

    def is_closed(self) -> bool:
        return False

    def get_debug(self) -> bool:
        return False

    def get_task_factory(self) -> None:
        return None

    def get_exception_handler(self) -> None:
        return None

    def _check_order(self, awaited: "set[asyncio.Future[Any]]") -> None:
        if len(awaited) > 1 and any(type(one) in (asyncio.Future, asyncio.Task) for one in awaited):
            self._execution.refuse_if_new(_OWN_FUTURE)

    def _disturb(self) -> None:
        if not self._was_disturbed and not self._execution.root.is_over:
            self._was_disturbed = True
            log.error("Another thread or run has woken %s, which is paused at its next event", self._execution.info.id)


def _milliseconds(seconds: float) -> int:
    """A delay that is the difference of two times since 1970 is off by a fraction of a microsecond."""
    return math.ceil(round(max(0, seconds) * 1000, 2))


async def _awaited(awaitable: Awaitable[T]) -> T:
    return await awaitable


def _awaited_by(coro: Any) -> object:
    """Returns what a wrapper of an awaitable awaits. In Python 3.11, the wrapper of asyncio is a generator."""
    frame = getattr(coro, "cr_frame", None) or getattr(coro, "gi_frame", None)
    is_wrapper = frame is not None and frame.f_code.co_name in ("_awaited", "_wrap_awaitable")
    return frame.f_locals.get("awaitable") if frame is not None and is_wrapper else None


def _is_work(coro: Any) -> bool:
    """Whether this coroutine is the call of a step or of a map."""
    code = getattr(coro, "cr_code", None)
    return code is not None and is_own(code) and code.co_name in ("_perform", "_map")


def _refusal(name: str) -> Callable[..., NoReturn]:
    def refuse(loop: EventLoop, *_: Any, **__: Any) -> NoReturn:
        loop._execution.refuse(_NO_IO.format(name))

    return refuse


for _name in vars(asyncio.AbstractEventLoop):
    if not _name.startswith("_") and _name not in vars(EventLoop):
        setattr(EventLoop, _name, _refusal(_name))
