"""The forms of the values that have no parts, such as numbers, times and paths. Each type has its writer and reader."""

import math
import re
from collections.abc import Callable
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from pathlib import Path, PosixPath, PurePosixPath, PureWindowsPath, WindowsPath
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

from .forms import MARK, Form

INTEGER_MAX = 2**53 - 1

_PURE_PATHS = {"posix": PurePosixPath, "windows": PureWindowsPath}


def form(name: str, value: Any, /, **fields: Any) -> dict[str, Any]:
    """The JSON of a form, without the fields that say nothing."""
    return {MARK: name, "value": value, **{key: one for key, one in fields.items() if one}}


def write_integer(value: int) -> Any:
    # Unlike `str`, a Decimal prints any number of digits.
    return value if abs(value) <= INTEGER_MAX else form("bigint", str(Decimal(value)))


def write_float(value: float) -> Any:
    """JavaScript would turn a whole number into an integer."""
    if not math.isfinite(value):
        return form("number", str(Decimal(value)))
    if not value.is_integer():
        return value
    if value == 0 and math.copysign(1, value) < 0:
        return form("number", "-0")
    return form("float", value) if abs(value) <= INTEGER_MAX else form("number", repr(value))


def write_datetime(value: datetime) -> dict[str, Any]:
    """Writes a `Date` of JavaScript if that loses nothing."""
    if value.tzinfo == timezone.utc and value.microsecond % 1000 == 0 and not value.fold:
        return form("date", value.isoformat(timespec="milliseconds").replace("+00:00", "Z"))
    return _with_zone("datetime", value, value.isoformat())


def write_datetime_as_pydantic(value: datetime) -> dict[str, Any]:
    return _with_zone("datetime", value, value.isoformat().replace("+00:00", "Z"))


def _with_zone(name: str, value: datetime | time, text: str) -> dict[str, Any]:
    return form(name, text, zone=value.tzinfo.key if isinstance(value.tzinfo, ZoneInfo) else None, fold=value.fold)


def _write_duration(value: timedelta) -> dict[str, Any]:
    """A double lacks the microseconds of a duration of centuries."""
    seconds = value.total_seconds()
    is_exact = abs(seconds) < 2**31
    return form("duration", seconds, parts=None if is_exact else [value.days, value.seconds, value.microseconds])


WRITERS: dict[type, Callable[[Any], Any]] = {
    int: write_integer,
    float: write_float,
    Decimal: lambda value: form("decimal", str(value)),
    UUID: lambda value: form("uuid", str(value)),
    datetime: write_datetime,
    date: lambda value: form("day", value.isoformat()),
    time: lambda value: _with_zone("time", value, value.isoformat()),
    timedelta: _write_duration,
    PosixPath: lambda value: form("path", str(value)),
    WindowsPath: lambda value: form("path", str(value)),
    PurePosixPath: lambda value: form("path", str(value), pure="posix"),
    PureWindowsPath: lambda value: form("path", str(value), pure="windows"),
}
"""The key is the exact type of the value."""


def iso_text(text: str) -> str:
    """Python 3.10 reads neither `Z` nor fractions of other lengths than 3 and 6."""
    return re.sub(r"\.(\d+)", lambda found: "." + found[1][:6].ljust(6, "0"), re.sub("[Zz]$", "+00:00", text))


def _read_datetime(stored: Form) -> datetime:
    moment = datetime.fromisoformat(iso_text(stored.value)).replace(fold=stored.fields.get("fold", 0))
    if "zone" not in stored.fields:
        return moment
    local = moment.replace(tzinfo=ZoneInfo(stored.fields["zone"]))
    # The rules of a zone can change, and then the instant counts.
    return local if local.utcoffset() == moment.utcoffset() else moment.astimezone(local.tzinfo)


def _read_time(stored: Form) -> time:
    read = time.fromisoformat(iso_text(stored.value)).replace(fold=stored.fields.get("fold", 0))
    return read.replace(tzinfo=ZoneInfo(stored.fields["zone"])) if "zone" in stored.fields else read


def _read_integer(stored: Form) -> int:
    """An exponent would let a few characters fill the memory."""
    if not re.fullmatch("-?[0-9]+", stored.value):
        raise ValueError
    return int(Decimal(stored.value))


def _read_duration(stored: Form) -> timedelta:
    return timedelta(*stored.fields["parts"]) if "parts" in stored.fields else timedelta(seconds=stored.value)


READERS: dict[str, Callable[[Form], Any]] = {
    "bigint": _read_integer,
    "number": lambda stored: float(stored.value),
    "float": lambda stored: float(stored.value),
    "decimal": lambda stored: Decimal(stored.value),
    "uuid": lambda stored: UUID(stored.value),
    "date": _read_datetime,
    "datetime": _read_datetime,
    "day": lambda stored: date.fromisoformat(stored.value),
    "time": _read_time,
    "duration": _read_duration,
    "path": lambda stored: _PURE_PATHS.get(stored.fields.get("pure", ""), Path)(stored.value),
}
"""The key is the name of the form. A reader may raise anything for a form that is malformed."""
