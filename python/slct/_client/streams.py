"""Reads what the steps of a run publish, without the I/O."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Generic, TypeVar
from urllib.parse import quote

from .._errors import SlctError
from .._http.request import Call, Namespace, Request, given
from .._values.decode import decode
from .._values.forms import revive

T = TypeVar("T")

# One request waits this many seconds for a value.
_WAIT = 30
# A batch of values begins at each multiple of this.
_BATCH_MAX = 100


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
        # A value without a step can belong to any step.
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
        self._codecs = namespace.codecs
        self._first = from_
        # A node cannot begin within an encoded batch.
        self._query = {"from": from_ - from_ % _BATCH_MAX if self._codecs else from_, **given(run=run)}
        self._follows = follow
        self.is_over = False

    def page(self, returns: Any) -> Call[list[Published[Any]]]:
        body = (yield Request("GET", self._path, self._query, wait=_WAIT if self._follows else 0)).body
        values = list(body["Values"])
        for batch in body.get("Batches", ()):
            values += self._values_in(batch, body["Run"])
        self._query = {"from": max([body["Next"], *(one["Offset"] + 1 for one in values[-1:])]), "run": body["Run"]}
        values = [one for one in values if one["Offset"] >= self._first]
        self._first = max([self._first, *(one["Offset"] + 1 for one in values[-1:])])
        self.is_over = body["Ended"] or not (self._follows or body["More"])
        return [
            Published(
                offset=one["Offset"],
                value=decode(revive(self._codecs.decode(one["Value"])), returns, f"value {one['Offset']}"),
                step=one["Step"],
                step_name=one["StepName"],
                attempt=one["Attempt"],
                run=one["Run"],
                voids=tuple(one.get("Voids", ())),
            )
            for one in values
        ]

    def _values_in(self, batch: dict[str, Any], run: str) -> Iterator[dict[str, Any]]:
        """A TypeScript worker encodes a whole batch. A value without a step has that of the one before it."""
        if not self._codecs.has(name := batch["Encoded"]["codec"]):
            raise SlctError("encoded", f"The codec {name} hides the streams of {self._id}")
        step = {"Step": "", "StepName": ""}
        for offset, (value, attempt, *more) in enumerate(
            self._codecs.decode_envelope(batch["Encoded"]), batch["Offset"]
        ):
            by = more[1] if len(more) > 1 else {}
            step = {"Step": by["op"], "StepName": by["name"]} if by else step
            yield {
                "Offset": offset,
                "Value": value,
                "Attempt": attempt,
                "Run": run,
                "Voids": by.get("voids", ()),
                **step,
            }
