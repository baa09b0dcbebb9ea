"""The limits of an activity, as the definition that its worker declares. The nodes apply them."""

from typing import Any

from ._request import given
from ._workflows.definitions import Limit, Limits, listed_limits
from ._workflows.inputs import default_at, sent_as


class ActivityLimits:
    def __init__(self, concurrency: Limits, rate: Limits, require_codec: bool) -> None:
        self._has_limits = concurrency is not None or rate is not None
        self._require_codec = require_codec
        self._by_kind = {"concurrency": listed_limits(concurrency), "rate": listed_limits(rate)}

    @property
    def reads_input(self) -> bool:
        return any(one.key or one.weight for listed in self._by_kind.values() for one in listed)

    def declare(self, activity: str, accepts: Any) -> dict[str, Any]:
        """The body of the definition. Raises TypeError if a limit names a field that the type `accepts` lacks.

        It has no `Limits` if the stored ones stay.
        """
        limits = [_write(kind, one, accepts) for kind, listed in self._by_kind.items() for one in listed]
        return given(
            Activity=activity, Limits=limits if self._has_limits else None, RequireCodec=self._require_codec or None
        )


def _write(kind: str, limit: Limit, accepts: Any) -> dict[str, Any]:
    return given(
        Kind=kind,
        Name=limit.name,
        Value=limit.limit,
        Key=_write_field(limit.key, accepts),
        Weight=_write_field(limit.weight, accepts),
        Full=limit.full,
        Attempts=limit.attempts,
    )


def _write_field(field: str | None, accepts: Any) -> dict[str, Any] | None:
    if field is None:
        return None
    path = sent_as(field, accepts)
    return given(Field=path, Default=default_at(path, accepts))
