"""`slct.publish`: a hidden step whose value is stored in the same write as its result."""

from typing import Any

from .._errors import SlctError
from .._values.encode import encode_with_forms
from .._values.forms import to_json
from .replay.execution import current
from .replay.waits import Pending
from .steps.context import check_stream, current_step
from .steps.steps import step

# The service stores 512 Ki characters for a value. A codec makes it up to a third longer.
VALUE_BYTES_MAX = 256 * 1024


def publish(stream: str, value: object) -> Pending[None]:
    """Appends a value to a stream of the run, for `run.subscribe`. Await it.

    It counts as a step, so a new call needs a new version of the workflow. A value that cannot be stored, or that has
    more than 256 KiB of JSON, pauses the run. See docs/sdk/streams.md#publish.
    """
    if current.get() is None:
        raise RuntimeError("slct.publish works only in workflow code. A step has slct.current_step().publish")
    check_stream(stream)
    written = encode_with_forms(value, "value")
    if (size := len(to_json(written))) > VALUE_BYTES_MAX:
        raise SlctError("too_large", f"A published value has {size} bytes, and the limit is {VALUE_BYTES_MAX}")
    return _publish(stream, _Written(written))


class _Written:
    """It is no plain data, so a replay does not compare it, and new code can publish another text."""

    def __init__(self, value: Any) -> None:
        self.value = value


# A repair knows this name, and does not ask before it repeats the step or sets it aside.
@step(name="slct.publish")
async def _publish(stream: str, written: _Written) -> None:
    attempt = current_step()
    attempt._note({"hidden": True})
    if attempt._outlet is not None:
        attempt._outlet.publish(stream, written.value, with_result=True)
