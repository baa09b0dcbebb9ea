"""The thread with the event loop that does the I/O of all clients and workers of this process.

So requests and leases go on while the program blocks, a blocking call can leave a frozen node, and a client belongs to
no thread or event loop of the program.
"""

import asyncio
import os
import socket
import threading
from collections.abc import Coroutine
from concurrent.futures import Future
from typing import Any, TypeVar

from ._forks import close_in_children

T = TypeVar("T")

# By process ID, because a child of `fork` has the loop of its parent without the thread.
_loops: dict[int, asyncio.AbstractEventLoop] = {}


class _Loop(asyncio.SelectorEventLoop):
    async def sock_connect(self, sock: socket.socket, address: Any) -> None:
        close_in_children(sock)
        await super().sock_connect(sock, address)

    async def getaddrinfo(self, *args: Any, **kwargs: Any) -> Any:
        """The default executor refuses work once the main thread has ended, while other threads may go on."""
        found: Future[Any] = Future()
        found.set_running_or_notify_cancel()

        def look_up() -> None:
            try:
                found.set_result(socket.getaddrinfo(*args, **kwargs))
            except Exception as error:
                found.set_exception(error)

        threading.Thread(target=look_up, name="slct-dns", daemon=True).start()
        return await asyncio.wrap_future(found)


def loop() -> asyncio.AbstractEventLoop:
    pid = os.getpid()
    if pid not in _loops:
        new = _Loop()
        if _loops.setdefault(pid, new) is new:
            threading.Thread(target=new.run_forever, name="slct-io", daemon=True).start()
        else:
            new.close()
    return _loops[pid]


def submit(coroutine: Coroutine[Any, Any, T]) -> Future[T]:
    """Cancelling the future cancels the coroutine."""
    return asyncio.run_coroutine_threadsafe(coroutine, loop())
