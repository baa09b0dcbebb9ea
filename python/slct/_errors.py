"""The two exceptions of the package, and the form in which an exception travels."""

import os
import re
import sysconfig
import traceback
from collections.abc import Iterable, Mapping
from types import FrameType
from typing import Any

MESSAGE_LENGTH_MAX = 8192
# The service keeps no more than these.
FRAMES_MAX = 8
CAUSES_MAX = 4
# The key in the details of an error that has the attributes of a subclass of Failure.
ATTRIBUTES = "~attributes"

OWN_FOLDER = os.path.dirname(__file__) + os.sep
STANDARD_FOLDER = sysconfig.get_path("stdlib") + os.sep
_NO_KEYS = "The codec of a Python client does not help, because a node executes this call, and nodes have no keys."


class SlctError(Exception):
    """The service or this package has refused a call, or no node has responded. Branch on `code`.

    The codes are those of the HTTP API, and `unreachable`, `bad_answer`, `node_too_old` and `invalid_value`. After
    `unreachable` and `timeout`, a change may have taken effect.
    """

    def __init__(
        self, code: str, message: str, status: int | None = None, details: Mapping[str, Any] | None = None
    ) -> None:
        """`status` is the HTTP status, and `details` has the further fields of the response."""
        self.code = code
        self.message = hide_secrets(message)
        self.status = status
        self.details = dict(details or {})
        # Pickle and copy call the class with these.
        super().__init__(code, self.message)

    def __str__(self) -> str:
        return f"{self.message} ({self.code})"


class Failure(Exception):
    """The error with which a run has ended. A step or an activity that raises it gets no further attempt.

    In the error of a run, `class_name` is the class of what its code threw, and `frames` says where: the innermost call
    comes first.

    A retry finds the operations that have led to a failure through `__cause__`, `__context__` and exception groups.

    A workflow gets a subclass as that class, but its constructor is not called. It keeps the public attributes that can
    be stored. Any other exception of an activity arrives as a plain Failure. See docs/sdk/guide.md#errors.
    """

    # The constructor of a subclass may set none of these.
    message: str = ""
    code: str = "failed"
    details: Any = None
    class_name: str | None = None
    frames: tuple[str, ...] = ()

    def __init__(self, message: str, code: str = "failed", details: Any = None) -> None:
        """`message`, `code` and `details` are stored with the run, and are attributes of the exception."""
        super().__init__(message)
        self.message = message
        self.code = code
        self.details = details


def refusal_of(code: str, message: str, status: int | None = None, details: Any = None) -> SlctError:
    """Returns the error for a refusal of a node, which does not know that its client is Python."""
    return SlctError(code, f"{message} {_NO_KEYS}" if code == "encoded" else message, status, details)


def main_error(error: BaseException) -> BaseException:
    """Returns the error itself. For a group, it returns the first Failure in it, or else its first error."""
    errors = _ungrouped(error)
    return next((one for one in errors if isinstance(one, Failure)), errors[0])


def _ungrouped(error: BaseException) -> list[BaseException]:
    """The names also match the backport for Python 3.10. A program's own subclass stays one error."""
    is_group = type(error).__name__ in ("ExceptionGroup", "BaseExceptionGroup")
    members = getattr(error, "exceptions", ()) if is_group else ()
    return [one for member in members for one in _ungrouped(member)] or [error]


def is_listed(error: BaseException, never: Iterable[str | type[BaseException]]) -> bool:
    """Whether `never` of a retry policy has a class of the error, or the name of such a class."""
    names = [kind.__name__ for kind in type(error).__mro__]
    return any(one in names if isinstance(one, str) else isinstance(error, one) for one in never)


def describe(error: BaseException) -> tuple[str, str]:
    """The code and the message of any exception, as text that can be sent. The code is its type unless it has one."""
    main = main_error(error)
    code, message = _describe_one(main)
    others = [": ".join(_describe_one(one)) for one in _ungrouped(error) if one is not main]
    return _sendable(code), _sendable("; also ".join([message, *others]))


def _describe_one(error: BaseException) -> tuple[str, str]:
    code = error.code if isinstance(error, Failure | SlctError) else type(error).__name__
    try:
        message = str(error.message if isinstance(error, SlctError) else error)
    except Exception:
        message = ""
    return str(code), message or type(error).__name__


def trace_of(error: BaseException, causes_left: int = CAUSES_MAX) -> dict[str, Any]:
    """The fields `Class`, `Frames` and `Cause` of an error in a request. They have no source text and no variables."""
    error = main_error(error)
    name = None if type(error) in (Failure, SlctError) else type(error).__name__
    places = list(traceback.walk_tb(error.__traceback__))
    trace: dict[str, Any] = {"Class": name, "Frames": frames_of(reversed(places))}
    if type(error) is Failure and error.frames:
        # It is the error of another run.
        trace = {"Class": error.class_name, "Frames": list(error.frames)}
    if (cause := error.__cause__) is not None and causes_left > 0:
        code, message = describe(cause)
        trace["Cause"] = {"Message": hide_secrets(message), "Code": code, **trace_of(cause, causes_left - 1)}
    return {field: value for field, value in trace.items() if value}


def frames_of(innermost_first: Iterable[tuple[FrameType, int]]) -> list[str]:
    """Returns the frames of the user's code. If a library has raised the exception, that line comes first."""
    frames: list[str] = []
    for frame, line in innermost_first:
        code = frame.f_code
        file = code.co_filename
        is_library = "site-packages" in file or "dist-packages" in file
        is_python = not is_library and file.startswith((STANDARD_FOLDER, "<frozen "))
        if not (file.startswith(OWN_FOLDER) or is_python or (is_library and frames)):
            frames.append(_sendable(hide_secrets(f"{code.co_name} ({_relative(file)}:{line})")))
    return frames[:FRAMES_MAX]


def _relative(file: str) -> str:
    try:
        return file.removeprefix(os.path.join(os.getcwd(), ""))
    except OSError:
        return file


def _sendable(text: str) -> str:
    cut = text if len(text) <= MESSAGE_LENGTH_MAX else text[:MESSAGE_LENGTH_MAX] + "…"
    return cut.encode(errors="backslashreplace").decode()


def hide_secrets(text: str) -> str:
    """Messages often repeat what was given in the wrong place. This removes tokens and the passwords of URLs."""
    return re.sub(r"(://[^\s/:]*:)[^\s/]*@", r"\1…@", re.sub(r"slct_[\w-]{20,}", "slct_…", text))
