"""The limits of an activity, as the definition that its worker declares. The nodes apply them."""

from collections.abc import Mapping, Sequence
from typing import Any

from .._errors import SlctError
from .._http.request import Call, Namespace, Request, drive, given
from .._http.transport import Transport
from .._workflows.definitions import Limit, Limits, listed_limits
from .._workflows.inputs import default_at, sent_as

_KEPT = ("Limits", "Priority", "Schema")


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


class StoredLimits:
    """Stores the definitions of a worker, which it has by queue."""

    def __init__(
        self, definitions: Mapping[str, Sequence[dict[str, Any]]], namespace: Namespace, transport: Transport
    ) -> None:
        self._paths = {namespace.path("definition", queue): listed for queue, listed in definitions.items()}
        self._transport = transport
        self._is_stored = False
        self._restore = transport.restore

    async def store(self) -> None:
        """Stores them at the first call, and again after a restore, because the backup may lack them."""
        await drive(self._store(), self._transport.send)

    def _store(self) -> Call[None]:
        for path, definitions in self._paths.items():
            listed = []
            try:
                listed = (yield Request("GET", path, is_urgent=True)).body["Definitions"]
            except SlctError as error:
                if error.code != "not_found":
                    raise
            if self._is_stored and self._restore == self._transport.restore:
                return
            for definition in definitions:
                yield from _declare(path, definition, listed)
        self._is_stored, self._restore = True, self._transport.restore


def _declare(path: str, definition: dict[str, Any], listed: list[dict[str, Any]]) -> Call[None]:
    """A definition without `Limits` changes only whether the stored one requires a codec."""
    if "Limits" not in definition:
        stored = next((one for one in listed if one.get("Activity") == definition["Activity"]), {})
        if bool(stored.get("RequireCodec")) == ("RequireCodec" in definition):
            return
        definition = given(**{name: stored.get(name) for name in _KEPT}) | definition
    yield Request("PUT", path, body=definition, is_urgent=True)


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
