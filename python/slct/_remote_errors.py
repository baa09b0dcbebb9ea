"""Makes the Failure of an error that another program has stored, with a traceback that shows its frames."""

import re
from collections.abc import Iterator, Mapping
from types import FrameType, FunctionType, TracebackType
from typing import Any

from ._errors import ATTRIBUTES, Failure
from ._values.decode import shown

# `name (file:line:column)`. The name and the column are optional.
_FRAME = re.compile(r"(?:(?P<name>.*?) \()?(?P<file>.*?):(?P<line>\d{1,9})(?::\d+)?\)?")


def read_error(wire: Mapping[str, Any]) -> Failure:
    failure = Failure(wire.get("Message", ""), wire.get("Code", "failed"), shown(split_details(wire.get("Details"))[0]))
    if "Class" in wire:
        failure.class_name = wire["Class"]
    if "Frames" in wire:
        failure.frames = tuple(wire["Frames"])
    if "Cause" in wire:
        failure.__cause__ = read_error(wire["Cause"])
    return failure.with_traceback(_remote_traceback(failure))


def split_details(written: Any) -> tuple[Any, dict[str, Any]]:
    """The details of an error, and the attributes that were sent with them."""
    if not isinstance(written, dict) or not isinstance(added := written.get(ATTRIBUTES), dict):
        return written, {}
    details = {key: value for key, value in written.items() if key != ATTRIBUTES} or added.get("details")
    return details, values if isinstance(values := added.get("values"), dict) else {}


def _remote_traceback(failure: Failure) -> TracebackType | None:
    """Entries for the class and the frames of a run's error. A `raise` puts the local entries before them.

    `__notes__` would change the text that `pytest.raises` matches. `__context__` is not printed if there is a cause,
    and a `raise` inside of an `except` block replaces it.
    """
    entries = None
    for text in failure.frames or (("",) if failure.class_name else ()):
        place = _FRAME.fullmatch(text)
        name, file, line = place.group("name", "file", "line") if place else (text, "", "0")
        name = name or "<anonymous>"
        if entries is None and failure.class_name:
            name += f", which threw {failure.class_name}"
        # The brackets keep Python from printing a line of a local file with the same path.
        frame = _frame(name=name, file=f"<remote {file}>" if file else "<remote>")
        entries = TracebackType(entries, frame, -1, int(line))
    return entries


def _frame(*, name: str, file: str) -> FrameType:
    """A generator that never starts has a frame without a caller, so the frame keeps no variables alive."""

    def remote() -> Iterator[None]:
        yield

    frame: FrameType = FunctionType(remote.__code__.replace(co_name=name, co_filename=file), {})().gi_frame
    return frame
