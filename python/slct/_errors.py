"""The two exceptions of the package, and the form in which an exception travels."""

import re
from collections.abc import Mapping
from typing import Any

MESSAGE_LENGTH_MAX = 8192


class SlctError(Exception):
    """The service or this package has refused a call, or no node has answered. Branch on `code`.

    The codes are those of the HTTP API, and `unreachable`, `bad_answer` and `invalid_value`. After `unreachable` and
    `timeout`, a change may have taken effect.
    """

    def __init__(
        self, code: str, message: str, status: int | None = None, details: Mapping[str, Any] | None = None
    ) -> None:
        self.code = code
        self.message = hide_secrets(message)
        self.status = status
        self.details = dict(details or {})
        # Pickle and copy call the class with these.
        super().__init__(code, self.message)

    def __str__(self) -> str:
        return f"{self.message} ({self.code})"


class Failure(Exception):
    """The error with which a run has ended. If an activity raises it, its task fails without another attempt."""

    def __init__(self, message: str, code: str = "failed", details: Any = None) -> None:
        super().__init__(message)
        self.message = message
        self.code = code
        self.details = details


def read_error(wire: Mapping[str, Any]) -> Failure:
    failure = Failure(wire.get("Message", ""), wire.get("Code", "failed"), wire.get("Details"))
    if "Cause" in wire:
        failure.__cause__ = read_error(wire["Cause"])
    return failure


def describe(error: BaseException) -> tuple[str, str]:
    """The code and the message of any exception, as text that can be sent. The code is its type unless it has one."""
    code = error.code if isinstance(error, Failure | SlctError) else type(error).__name__
    try:
        message = str(error.message if isinstance(error, SlctError) else error)
    except Exception:
        message = ""
    return _sendable(str(code)), _sendable(message or type(error).__name__)


def _sendable(text: str) -> str:
    cut = text if len(text) <= MESSAGE_LENGTH_MAX else text[:MESSAGE_LENGTH_MAX] + "…"
    return cut.encode(errors="backslashreplace").decode()


def hide_secrets(text: str) -> str:
    """Messages often repeat what was given in the wrong place. This removes tokens and the passwords of URLs."""
    return re.sub(r"(://[^\s/:]*:)[^\s/]*@", r"\1…@", re.sub(r"slct_[\w-]{20,}", "slct_…", text))
