"""Recognizes blocking I/O of workflow code in its calls and in audit events. Each replay would repeat its effect."""

import io
import os
import socket
import sys
from contextlib import suppress
from types import FrameType
from typing import Any

from . import places

REFUSAL = "Workflow code does blocking I/O, which each replay repeats. Move it into a step"
THREAD_REFUSAL = "Workflow code gives work to a thread or a process, and each replay repeats it. Move it into a step"

# PEP 249 names these methods. Many drivers reach their server in C, where no socket is visible.
QUERIES = frozenset({"execute", "executemany", "executescript", "callproc"})
_OF_SOCKET = frozenset({"connect", "connect_ex", "send", "sendall", "sendto", "sendmsg"})
# Only the end of the file shows that code in C has written to it, as `print`, `csv` and `pickle` do.
_OF_FILE = frozenset({"write", "writelines", "close", "__exit__"})
_OF_PROCESSES = frozenset({"fork", "fork_exec", "posix_spawn", "posix_spawnp", "system", "CreateProcess"})
_OF_SYSTEM = _OF_PROCESSES | {"write", "remove", "unlink", "rename", "replace", "mkdir", "rmdir"}
# These libraries do their I/O in C, or in a thread that exists already. So only the call of the library is visible.
_OF_LIBRARIES = {
    "grpc._channel": {"__call__", "with_call", "future"},
    "pycurl": {"perform", "perform_rb", "perform_rs"},
    "cimpl": {"produce"},
    "zmq.sugar.socket": {"send"},
    "multiprocessing.pool": {"apply_async", "_map_async", "imap", "imap_unordered"},
}
METHODS = QUERIES.union(*_OF_LIBRARIES.values())
NAMES = METHODS | _OF_SOCKET | _OF_FILE | _OF_SYSTEM
# A request over an open connection has no audit event, unless it uses `http.client` or `smtplib`.
EVENTS = frozenset(
    {"open", "socket.connect", "socket.sendto", "socket.sendmsg", "socket.getaddrinfo", "http.client.send"}
    | {"smtplib.send", "sqlite3.connect", "subprocess.Popen", "os.system", "os.posix_spawn", "os.fork"}
    | {"os.remove", "os.rename", "os.mkdir", "os.rmdir", "os.truncate"}
)

_SYSTEM_MODULES = (os.name, "_posixsubprocess", "_winapi")
_FILES = (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom, io.FileIO)
# All that these modules call is exempt, such as a handler or an exporter. Their decorators are in other modules.
_EXEMPT_MODULES = (
    *("importlib.", "warnings.", "_py_warnings.", "weakref.", "bdb."),
    *("logging.", "loguru._handler.", "structlog."),
    *("opentelemetry.sdk.", "agents.tracing.", "slct._interceptors."),
)
# The garbage collector can finalize an object or an asynchronous generator of any other code.
_FINALIZERS = ("__del__", "_asyncgen_finalizer_hook")


def is_effect(function: Any) -> bool:
    """Whether this function in C uses the network or a database, starts a process, or changes a file."""
    name, owner = function.__name__, getattr(function, "__self__", None)
    if name in QUERIES:
        return is_of_database(owner)
    if any(is_of_library(kind.__module__, name) for kind in type(owner).__mro__):
        return True
    if isinstance(owner, socket.SocketType):
        return name in _OF_SOCKET
    if isinstance(owner, _FILES):
        return name in _OF_FILE and _is_written_file(owner)
    if type(owner).__name__ == "_SSLSocket":
        return bool(name == "write")
    return name in _OF_SYSTEM and getattr(function, "__module__", None) in _SYSTEM_MODULES


def is_audited_effect(event: str, args: tuple[Any, ...]) -> bool:
    """Takes one of `EVENTS`. A file may be read, and the standard streams count as a log."""
    return event != "open" or (bool(args[2] & (os.O_WRONLY | os.O_RDWR)) and args[0] not in (1, 2, os.devnull))


def is_of_database(owner: object) -> bool:
    """Whether it is a cursor or a connection."""
    return hasattr(type(owner), "fetchone") or hasattr(type(owner), "rollback")


def is_of_library(module: str, method: str) -> bool:
    """Whether this method of a known library has an effect. `cimpl` is the module of confluent-kafka."""
    return method in _OF_LIBRARIES.get(module, ())


def _is_written_file(file: Any) -> bool:
    """The standard streams count as a log."""
    # A file that is closed or in memory raises, and an error of a profile function would reach the workflow code.
    with suppress(Exception):
        streams = (sys.stdout, sys.stderr)
        is_log = file.fileno() <= 2 or any(file in (one, getattr(one, "buffer", None)) for one in streams)
        return file.writable() and not is_log
    return False


def is_asked_by_code(frame: FrameType) -> bool:
    """Whether workflow code has asked for the I/O of this frame, and not an import, a log, a trace or this package."""
    frames = list(places.callers(frame))
    if any(is_exempt(one) for one in frames):
        return False
    codes = (one.f_code for one in frames)
    asking = next((code for code in codes if places.is_own(code) or not places.is_of_python(code)), None)
    return asking is not None and not places.is_own(asking)


def is_exempt(frame: FrameType) -> bool:
    return frame.f_code.co_name in _FINALIZERS or f"{frame.f_globals.get('__name__')}.".startswith(_EXEMPT_MODULES)
