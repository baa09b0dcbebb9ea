"""Reads what the steps of a run publish, without the I/O."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Generic, TypeVar
from urllib.parse import quote

from ._decode import decode
from ._errors import SlctError
from ._forms import revive
from ._request import Call, Namespace, Request, given

T = TypeVar("T")

# Seconds that one request waits for a value.
_WAIT = 30


@dataclass(frozen=True)
class Published(Generic[T]):
    """A value of a stream. `step` is the `op` of its step, and `run` tells its run from others with the same ID."""

    offset: int
    value: T
    step: str
    step_name: str
    attempt: int
    run: str
    voids: Sequence[str] = ()

    def supersedes(self, earlier: "Published[Any]") -> bool:
        """Returns true if you should drop the earlier value, because its step ran again or a retry went back."""
        # Workers of release 0.2.0 do not name the step.
        is_same_step = self.step == earlier.step or "" in (self.step, earlier.step)
        is_named = any(earlier.step == op or earlier.step.startswith(f"{op}@") for op in self.voids)
        return (is_same_step and self.attempt > earlier.attempt) or is_named


class Reader:
    """The position of one reader in a stream."""

    def __init__(self, namespace: Namespace, id: str, name: str, from_: int, run: str | None, follow: bool) -> None:
        # httpx would resolve dots as in a file system.
        self._path = namespace.path(
            "run", id, "stream/" + quote(Namespace("").whole(name), safe="").replace(".", "%2E")
        )
        self._id = id
        self._query = {"from": from_, **given(run=run)}
        self._follows = follow
        self.is_over = False

    def page(self, returns: Any) -> Call[list[Published[Any]]]:
        body = (yield Request("GET", self._path, self._query, wait=_WAIT if self._follows else 0)).body
        for batch in body.get("Batches", ()):
            raise SlctError("encoded", f"The codec {batch['Encoded']['codec']} hides the streams of {self._id}")
        self._query = {"from": body["Next"], "run": body["Run"]}
        self.is_over = body["Ended"] or not (self._follows or body["More"])
        return [
            Published(
                offset=one["Offset"],
                value=decode(revive(one["Value"]), returns, f"value {one['Offset']}"),
                step=one["Step"],
                step_name=one["StepName"],
                attempt=one["Attempt"],
                run=one["Run"],
                voids=tuple(one.get("Voids", ())),
            )
            for one in body["Values"]
        ]
