"""The uploads and downloads of a worker, in the I/O thread. Unlike those of a client, they outlast an outage."""

import asyncio
import hashlib
import logging
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any, TypeVar

from .._errors import SlctError
from .._http.request import Call, Namespace, NodeResponse, Request, drive
from .._http.transport import Transport
from .._values.forms import MARK, hash_in, is_encoded_for_channel, references_in, revive, to_json
from .._values.large import Large, download, upload

T = TypeVar("T")

log = logging.getLogger("slct.worker")

# Further transfers wait for their turn, which limits the copies in memory.
TRANSFERS_MAX = 8
# In seconds: how long one try goes round the nodes, and the pauses between tries.
TRY_MAX = 5.0
PAUSE_FIRST = 0.1
PAUSE_MAX = 2.0
# A worker reuses a reference for this many seconds. A sweep keeps a value for much longer after it has last seen it.
RECENT_AGE_MAX = 600
RECENT_MAX = 1000

# What one run has put or got, by hash and form, the oldest first. A result often goes on to a child, an activity,
# and the end of its run. Other runs upload their own, because that object may be deleted or lost by then.
Recent = dict[tuple[str, bool, str | None], tuple[float, dict[str, Any]]]


def _remember(recent: Recent | None, name: tuple[str, bool, str | None], reference: dict[str, Any]) -> None:
    if recent is None:
        return
    recent.pop(name, None)
    recent[name] = time.monotonic(), reference
    if len(recent) > RECENT_MAX:
        del recent[next(iter(recent))]


def _name_of(reference: dict[str, Any], value: Any) -> tuple[str, bool, str | None]:
    """The key of an encoded value has the hash of what the codec has written."""
    if "codec" not in reference:
        return hash_in(reference), bool(reference.get("binary")), None
    content = value if isinstance(value, bytes) else to_json(value)
    return hashlib.sha256(content).hexdigest(), isinstance(value, bytes), reference["codec"]


def is_lasting(error: SlctError) -> bool:
    """Whether another try would fail in the same way."""
    return error.status in (400, 403, 404, 413) or (error.status is None and error.code in ("bad_answer", "encoded"))


class Transfers:
    """Each method tries until it succeeds or is cancelled, and raises only an error that lasts."""

    def __init__(self, transport: Transport, namespace: Namespace) -> None:
        self._transport = transport
        self._namespace = namespace
        self.codecs = namespace.codecs
        self._turns = asyncio.Semaphore(TRANSFERS_MAX)
        self._has_warned = False

    async def put(
        self,
        large: Large,
        gives_up: Callable[[], bool] = lambda: False,
        recent: Recent | None = None,
        *,
        is_result: bool = False,
    ) -> Any:
        """Returns the reference, or the JSON of the value if the nodes have no store.

        `gives_up` is asked after each failure. If it returns true, that failure is raised. The upload of a
        result also outlasts a refusal of the token, because its work is done.
        """
        name = large.sha256, large.is_binary, self.codecs.writer.name if self.codecs.writer else None
        at, reference = (recent or {}).get(name, (0, None))
        if reference is not None and time.monotonic() - at < RECENT_AGE_MAX:
            return reference
        reference = await self._patiently(lambda: upload(self._namespace, large), gives_up, 403 if is_result else None)
        if reference is None:
            return self.codecs.encode(large.inline())
        _remember(recent, name, reference)
        return reference

    async def get(self, wire: Any, recent: Recent | None = None) -> Any:
        """The value that this JSON of the service stands for."""
        if is_encoded_for_channel(wire):
            return revive(self.codecs.decode(wire))
        wire = self.codecs.decode(wire)
        return revive(wire, {one[MARK]: await self._download(one, recent) for one in references_in(wire)})

    async def _download(self, reference: dict[str, Any], recent: Recent | None) -> Any:
        value = await self._patiently(lambda: download(self.codecs, reference), lambda: False)
        # A value with bytes inside is no JSON, and is uploaded again.
        with suppress(TypeError):
            _remember(recent, _name_of(reference, value), reference)
        return value

    async def _patiently(
        self, begin: Callable[[], Call[T]], gives_up: Callable[[], bool], passing_status: int | None = None
    ) -> T:
        pause = PAUSE_FIRST
        while True:
            try:
                async with self._turns:
                    result = await drive(begin(), self._send)
            except SlctError as error:
                if (is_lasting(error) and (error.status or 0) != passing_status) or gives_up():
                    raise
                level = logging.DEBUG if self._has_warned else logging.WARNING
                log.log(level, "The worker waits for the store of large values: %s", error)
                self._has_warned = True
            else:
                self._has_warned = False
                return result
            await asyncio.sleep(pause)
            pause = min(2 * pause, PAUSE_MAX)

    async def _send(self, request: Request) -> NodeResponse:
        return await self._transport.send(replace(request, retry_for=TRY_MAX, is_urgent=True))
