"""Brings the turns of one session to its executions, and their commands back. It runs in the I/O thread.

The host passes references on untouched, so large values are downloaded before a turn, and uploaded after it.
"""

import asyncio
import logging
from collections.abc import Callable, Coroutine
from typing import Any

from ..._errors import SlctError
from ..._values.forms import plain, references_in, revive_inline, to_json
from ..._values.large import Large
from ..._worker.transfers import Recent, Transfers
from ..failures import write_bug
from ..replay.executions import Draft, write_turns
from .coding import decode_event, fields_of
from .wire import Wire

log = logging.getLogger("slct.worker")


class Exchange:
    def __init__(self, transfers: Transfers, deliver: Callable[[Wire], object], send: Callable[[bytes], object]):
        """`deliver` gets `turns` and `forget` for the executions, and `send` gets messages for the host."""
        self._transfers = transfers
        self._deliver = deliver
        self._send = send
        # For each execution that downloads, it has the `forget` that waits behind the download, or None.
        self._downloading: dict[int, Wire | None] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._recent: dict[int, Recent] = {}
        self._is_closed = False

    def take(self, message: Wire) -> None:
        """Takes `turns`, `forget` or `fields`."""
        if message["Is"] == "fields":
            self._start(self._tell_fields(message))
            return
        run = message["Run"]
        if message["Is"] == "forget":
            self._recent.pop(run, None)
        if message["Is"] == "forget" and run in self._downloading:
            self._downloading[run] = message
        elif message["Is"] == "forget":
            self._deliver(message)
        elif not self._transfers.codecs and (count := _revive_turns(message["Turns"])):
            self._deliver({**message, "Turns": message["Turns"][:count]})
        else:
            self._downloading[run] = None
            self._start(self._download(message))

    def answer(self, answer: bytes | Draft) -> None:
        if isinstance(answer, Draft):
            self._start(self._upload(answer))
        else:
            self._send(answer)

    def close(self) -> None:
        self._is_closed = True
        for task in self._tasks:
            task.cancel()

    def _start(self, work: Coroutine[Any, Any, None]) -> None:
        if self._is_closed:
            work.close()
            return
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _download(self, message: Wire) -> None:
        """A message can have many large values. It gets those of one turn, and the host sends the rest again."""
        turns = message["Turns"]
        count = next((at for at in range(1, len(turns)) if references_in(_values_of([turns[at]]))), len(turns))
        recent = self._recent.setdefault(message["Run"], {})
        try:
            for event in (event for turn in turns[:count] for event in turn):
                decode_event(self._transfers.codecs, event)
            for holder, name in _places_in(turns[:count]):
                holder[name] = await self._transfers.get(holder[name], recent)
            self._deliver({**message, "Turns": turns[:count]})
        except SlctError as error:
            self._send(write_turns(message["N"], [to_json([write_bug(error)])]))
        if (forget := self._downloading.pop(message["Run"], None)) is not None:
            self.take(forget)

    async def _tell_fields(self, question: Wire) -> None:
        answer = {"Is": "fields", "N": question["N"]}
        try:
            answer["Value"] = fields_of(plain(await self._transfers.get(question["Value"])), question["Fields"])
        except SlctError as error:
            log.error("The worker cannot read the input of a run for its limits: %s", error)
        self._send(to_json(answer))

    async def _upload(self, draft: Draft) -> None:
        recent = self._recent.setdefault(draft.run, {})
        try:
            self._send(draft.write([await self._written(command, recent) for command in draft.commands]))
        except SlctError as error:
            self._send(draft.write([write_bug(error)]))

    async def _written(self, command: Wire, recent: Recent) -> Wire:
        value = command.get("Value")
        if not isinstance(value, Large):
            return command
        return {**command, "Value": await self._transfers.put(value, recent=recent)}


def _revive_turns(turns: list[list[Wire]]) -> int:
    """Revives the values of the first turns in place, as far as they need no download. Returns how many those are."""
    for count, turn in enumerate(turns):
        try:
            trees = [(holder, name, revive_inline(holder[name])) for holder, name in _places_in([turn])]
        except LookupError:
            return count
        for holder, name, tree in trees:
            holder[name] = tree
    return len(turns)


def _places_in(turns: list[list[Wire]]) -> list[tuple[Wire, str]]:
    """Where the events have values. The details of an error cannot be large, so `read_error` reads them."""
    places = ((event["Start"], "Input") if "Start" in event else (event, "Value") for turn in turns for event in turn)
    return [(holder, name) for holder, name in places if name in holder]


def _values_of(turns: list[list[Wire]]) -> list[Any]:
    return [holder[name] for holder, name in _places_in(turns)]
