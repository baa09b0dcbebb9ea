"""Wraps some functions of the standard library in a worker of workflows. For other code they work as before."""

import asyncio
import concurrent.futures
import functools
import gc
import threading
import warnings
from typing import Any

from ..replay.event_loop import hash_of_gather
from .forgotten import note_collection, pausing_warning
from .threads import marking_start, marking_submit, refusing_submit


@functools.cache
def extend_standard_library() -> None:
    for owner, name, wrap in (
        (threading.Thread, "start", marking_start),
        (concurrent.futures.ThreadPoolExecutor, "submit", marking_submit),
        (concurrent.futures.ProcessPoolExecutor, "submit", refusing_submit),
        (warnings, "_warn_unawaited_coroutine", pausing_warning),
    ):
        setattr(owner, name, wrap(getattr(owner, name)))
    gc.callbacks.append(note_collection)
    tasks: Any = asyncio.tasks
    tasks._GatheringFuture.__hash__ = hash_of_gather
