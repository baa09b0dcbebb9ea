"""The methods of the standard library that a worker of workflows wraps. For other code they work as before."""

import asyncio
import concurrent.futures
import functools
import threading
from typing import Any

from .event_loop import hash_of_gather
from .threads import marking_start, marking_submit, refusing_submit


@functools.cache
def extend_standard_library() -> None:
    for owner, name, wrap in (
        (threading.Thread, "start", marking_start),
        (concurrent.futures.ThreadPoolExecutor, "submit", marking_submit),
        (concurrent.futures.ProcessPoolExecutor, "submit", refusing_submit),
    ):
        setattr(owner, name, wrap(getattr(owner, name)))
    tasks: Any = asyncio.tasks
    tasks._GatheringFuture.__hash__ = hash_of_gather
