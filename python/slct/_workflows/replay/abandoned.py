"""Ends a coroutine that catches every exception and waits again, as a bare `except:` in a loop does.

Python cannot stop such code. It resumes it once more when it collects the coroutine: outside of its run, where each
wait raises at once, so that the loop would spin. But it does that only once for each object. So it is done here, where
the code can still wait.
"""

import ctypes
import gc
import sys
from collections.abc import Iterator
from types import CoroutineType
from typing import Any

# Each one that is closed may begin further ones.
COROUTINES_MAX = 100


def abandon(outermost: Any) -> None:
    """Call it within a task of the execution. Afterwards no code of the coroutine runs again."""
    known = [outermost]
    report = sys.unraisablehook
    # Python would report each coroutine that ignores its close.
    sys.unraisablehook = lambda _: None
    try:
        while len(known) < COROUTINES_MAX:
            known += [inner for one in known for inner in _awaited_by(one) if inner not in known]
            left = [one for one in known if isinstance(one, CoroutineType) and not gc.is_finalized(one)]
            if not left:
                return
            ctypes.pythonapi.PyObject_CallFinalizer(ctypes.py_object(left[-1]))
    finally:
        sys.unraisablehook = report


def _awaited_by(coroutine: Any) -> Iterator[Any]:
    while isinstance(coroutine := getattr(coroutine, "cr_await", None), CoroutineType):
        yield coroutine
