"""What becomes of a session when the event loop of the program is blocked. It runs in the I/O thread."""

import asyncio
from collections.abc import Callable

from ..._errors import SlctError, frames_of
from ..._values.forms import to_json
from ..._worker.progress import Progress
from ..guard import places
from ..replay.executions import write_turns
from .session import Session
from .wire import Wire

# The host has this many seconds to pause a run, and then it releases the others.
PAUSING_MAX = 3


async def leave_when_blocked(session: Session, progress: Progress, running_turns: Callable[[], int | None]) -> None:
    """Raises SlctError when the worker must leave the session. `running_turns` gives the `N` that the loop works on.

    Workflow code that blocks would block the next worker too, so its run is paused. It keeps its session up to the
    limit, because a new session would begin with the same slow turn.
    """
    await progress.until(lambda: progress.is_over_limit or (progress.is_stalled and running_turns() is None))
    if (n := running_turns()) is not None:
        session.send(write_turns(n, [to_json([_write_bug(progress)])]))
        session.stop(PAUSING_MAX)
        # The host ends the session before this time is over, unless it is in trouble itself.
        await asyncio.sleep(3 * PAUSING_MAX)
    raise SlctError("timeout", "The event loop of the worker is blocked")


def _write_bug(progress: Progress) -> Wire:
    frames = progress.frames()
    message = (
        f"Workflow code has blocked its worker for {progress.limit:g} s. "
        "End the loop, or move the blocking call or the computation into a step"
    )
    return {"Do": "bug", "Message": message, "Frames": frames_of(frames), "Place": places.of_frames(frames)}
