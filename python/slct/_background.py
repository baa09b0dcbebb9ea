"""The I/O thread. Its event loop does the I/O of all clients and workers of this process.

So requests and leases go on while the program blocks, a blocking call can leave a frozen node, and a client belongs to
no thread or event loop of the program.
"""

import asyncio
import os
import socket
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from typing import Any, TypeVar

from . import _gevent
from ._forks import close_in_children

T = TypeVar("T")

# The key is the process ID, because a child of `fork` has the loop of its parent without the thread.
_loops: dict[int, asyncio.AbstractEventLoop] = {}


class _Loop(asyncio.SelectorEventLoop):
    async def sock_connect(self, sock: socket.socket, address: Any) -> None:
        close_in_children(sock)
        await super().sock_connect(sock, address)

    async def getaddrinfo(self, *args: Any, **kwargs: Any) -> Any:
        """The default executor refuses work once the main thread has ended, while other threads may go on."""
        found: asyncio.Queue[Any] = asyncio.Queue()
        getaddrinfo = _gevent.original("socket", "getaddrinfo")

        def look_up() -> None:
            try:
                result = getaddrinfo(*args, **kwargs)
            except Exception as error:
                result = error
            self.call_soon_threadsafe(found.put_nowait, result)

        _start_thread(look_up, "slct-dns")
        if isinstance(result := await found.get(), Exception):
            raise result
        return result


def _start_thread(target: Callable[[], None], name: str) -> None:
    if _gevent.is_active():
        _gevent.original("_thread", "start_new_thread")(target, ())
    else:
        threading.Thread(target=target, name=name, daemon=True).start()


def loop() -> asyncio.AbstractEventLoop:
    pid = os.getpid()
    if pid not in _loops:
        new = _Loop(_gevent.original("selectors", "DefaultSelector")())
        if _loops.setdefault(pid, new) is new:
            _start_thread(new.run_forever, "slct-io")
        else:
            new.close()
    return _loops[pid]


def submit(coroutine: Coroutine[Any, Any, T]) -> Future[T]:
    """Cancelling the future cancels the coroutine."""
    return asyncio.run_coroutine_threadsafe(coroutine, loop())


def run(coroutine: Coroutine[Any, Any, T]) -> T:
    """Blocks until the coroutine has ended. An interruption, such as KeyboardInterrupt, cancels it."""
    if _gevent.is_active():
        return _gevent.run(coroutine, loop())
    future = submit(coroutine)
    try:
        return future.result()
    finally:
        # After Ctrl-C a receive must not go on waiting, and take a value.
        future.cancel()
