"""Reads a token from a file, and again when it may have changed.

It compares the content and keeps no watcher, so any way to replace the file works. Threads need no lock for it.
"""

import math
import os
import re
import time

from .._errors import SlctError

# In seconds. The file is read at most this often, unless a node has refused its token.
READ_EVERY = 1.0
# Nodes read their tokens every second, and may get a new one a little later than this client.
NEW_FOR = 10.0
BYTES_MAX = 64 * 1024


class TokenFile:
    def __init__(self, path: str | os.PathLike[str]) -> None:
        """Raises SlctError if the file has no token."""
        self._name = os.fspath(path)
        try:
            self._token = _read(self._name)
        except ValueError as problem:
            raise SlctError("bad_request", f"The token file {self._name} {problem}") from None
        # A pipe can be read only once. The path keeps its symbolic links, because a rotation may replace one.
        self._path = os.path.join(os.getcwd(), self._name) if os.path.isfile(self._name) else None
        # Why the last read has given no token. The earlier token then stays.
        self._problem: str | None = None
        self._read_at = time.monotonic()
        self._changed_at = -math.inf

    @property
    def token(self) -> str:
        return self._token if time.monotonic() - self._read_at < READ_EVERY else self.read_again()

    @property
    def is_new(self) -> bool:
        """Whether a node may refuse the token only because it does not know it yet."""
        return time.monotonic() - self._changed_at < NEW_FOR

    @property
    def origin(self) -> str:
        """A sentence for the error of a refused token."""
        if self._problem is None:
            return f"The token is from {self._name}."
        return f"The token is an earlier one, because {self._name} {self._problem}"

    def read_again(self) -> str:
        self._read_at = time.monotonic()
        try:
            token, self._problem = self._token if self._path is None else _read(self._path), None
        except ValueError as problem:
            token, self._problem = self._token, str(problem)
        if token != self._token:
            self._token, self._changed_at = token, self._read_at
        return token


def _read(path: str) -> str:
    """The token is the first line, because `slct token new` also prints the line for the nodes."""
    try:
        with open(path, "rb") as file:
            content = file.read(BYTES_MAX + 1)
    except OSError as error:
        raise ValueError(f"cannot be read: {error.strerror}") from None
    if len(content) > BYTES_MAX:
        raise ValueError(f"has more than {BYTES_MAX} bytes")
    token = re.split(r"[\r\n]", content.decode("utf-8-sig", "replace").strip())[0].strip()
    if not token:
        raise ValueError("is empty")
    if re.search("[\0\ufffd]", token):
        raise ValueError("is not UTF-8")
    if not re.fullmatch("[!-~]+", token):
        raise ValueError("has a space or another invalid character in its first line")
    return token
