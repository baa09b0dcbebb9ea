"""Keeps the I/O in a real thread if gevent has replaced threads with greenlets.

An event loop in a greenlet would count as running in the whole program, where `asyncio.run` and Django then fail.
"""

import asyncio
import importlib
import sys
from collections.abc import Coroutine
from typing import Any, TypeVar

T = TypeVar("T")


def is_active() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("threading"))


def original(module: str, name: str) -> Any:
    """An object of the standard library, without the patch of gevent."""
    if is_active():
        return sys.modules["gevent.monkey"].get_original(module, name)
    return getattr(importlib.import_module(module), name)


def run(coroutine: Coroutine[Any, Any, T], loop: asyncio.AbstractEventLoop) -> T:
    """Blocks only this greenlet. It uses no concurrent Future, whose patched lock would be shared by two threads."""
    own_loop = importlib.import_module("gevent").get_hub().loop
    ended = importlib.import_module("gevent.event").Event()
    tasks: list[asyncio.Task[T]] = []

    def begin() -> None:
        tasks.append(loop.create_task(coroutine))
        tasks[0].add_done_callback(lambda _: own_loop.run_callback_threadsafe(ended.set))

    # Without an active watcher, gevent takes a wait for another thread for a deadlock.
    with own_loop.async_() as watcher:
        watcher.start(lambda: None)
        loop.call_soon_threadsafe(begin)
        try:
            ended.wait()
        except BaseException:
            loop.call_soon_threadsafe(lambda: tasks[0].cancel())
            raise
        finally:
            watcher.stop()
    return tasks[0].result()
