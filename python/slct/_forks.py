"""The signal handlers and the sockets of this package, which a child of `fork` must not inherit.

With a worker's handler, the child would ignore the SIGTERM that ends a `multiprocessing.Pool`. With a copy of a socket,
it would hide from the node that its parent has crashed or has cancelled a wait.
"""

import os
import signal
import socket
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any
from weakref import WeakSet

_sockets: WeakSet[socket.socket] = WeakSet()
_wake_ups: set[socket.socket] = set()
_forking = threading.local()


@dataclass(frozen=True)
class _Handler:
    stop: Callable[[], None]
    previous: Any
    passes_on: bool = False

    def __call__(self, *arguments: object) -> None:
        self.stop()
        if self.passes_on:
            self.previous(*arguments)


@contextmanager
def handling(signals: Sequence[signal.Signals], stop: Callable[[], None]) -> Iterator[None]:
    """Unlike a handler of the event loop, this one also runs while an `async def` blocks."""
    is_main = threading.current_thread() is threading.main_thread()
    before = {one: signal.getsignal(one) or signal.SIG_DFL for one in signals if is_main}
    for one, previous in before.items():
        signal.signal(one, _Handler(stop, previous))
    try:
        yield
    finally:
        for one, previous in before.items():
            signal.signal(one, previous)


@contextmanager
def listening(signals: Sequence[signal.Signals], stop: Callable[[], None]) -> Iterator[None]:
    """Calls `stop` before the handler that the program has set. A signal without such a handler stays as it is."""
    handlers: dict[signal.Signals, _Handler] = {}
    for one in signals if threading.current_thread() is threading.main_thread() else ():
        if callable(previous := signal.getsignal(one)) and previous is not signal.default_int_handler:
            handlers[one] = _Handler(stop, previous, passes_on=True)
            signal.signal(one, handlers[one])
    try:
        yield
    finally:
        for one, handler in handlers.items():
            before = handler.previous
            if signal.getsignal(one) is handler:
                signal.signal(one, before)


@contextmanager
def counting(signals: Sequence[signal.Signals]) -> Iterator[Callable[[], int]]:
    """Gives a function for any thread, which tells how many of these signals have come.

    A handler does not run while a C extension blocks the main thread, but the byte for the wake-up is still written.
    The count stays 0 if the program uses that wake-up itself.
    """
    if not signals or threading.current_thread() is not threading.main_thread():
        yield lambda: 0
        return
    reader, writer = socket.socketpair()
    count = 0

    def read() -> int:
        nonlocal count
        with suppress(OSError):
            count += sum(number in signals for number in reader.recv(4096))
        return count

    with reader, writer:
        reader.setblocking(False)
        writer.setblocking(False)
        if (previous := signal.set_wakeup_fd(writer.fileno(), warn_on_full_buffer=False)) != -1:
            signal.set_wakeup_fd(previous)
        _wake_ups.add(writer)
        try:
            yield read
        finally:
            _end_wake_up(writer)


def _end_wake_up(writer: socket.socket) -> None:
    _wake_ups.discard(writer)
    if (current := signal.set_wakeup_fd(-1)) != writer.fileno():
        signal.set_wakeup_fd(current)


def close_in_children(connection: socket.socket) -> None:
    _sockets.add(connection)


def _handled() -> set[int]:
    return {one for one in signal.valid_signals() if isinstance(signal.getsignal(one), _Handler)}


def _block_signals() -> None:
    """Python would drop a signal that reaches the child before its handlers are restored."""
    handled = _handled()
    _forking.blocked = handled - signal.pthread_sigmask(signal.SIG_BLOCK, handled)


def _unblock_signals() -> None:
    signal.pthread_sigmask(signal.SIG_UNBLOCK, getattr(_forking, "blocked", ()))


def _clean_child() -> None:
    for one in _handled():
        while isinstance(handler := signal.getsignal(one), _Handler):
            signal.signal(one, handler.previous)
    for writer in list(_wake_ups):
        _end_wake_up(writer)
    for connection in list(_sockets):
        with suppress(OSError):
            os.close(connection.detach())
    _sockets.clear()
    _unblock_signals()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_block_signals, after_in_parent=_unblock_signals, after_in_child=_clean_child)
