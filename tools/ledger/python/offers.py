"""Executes an offer as a Python workflow, as ../program/offers.ts does in TypeScript."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any, TypeAlias

import slct
from slct._workflows.replay.execution import branch_for

Json: TypeAlias = Any


@dataclass(frozen=True)
class Offer:
    statement: Json
    path: str
    version: int
    has_bug: bool
    is_in_loop: bool
    report: Callable[..., None]
    book: Callable[[str], Awaitable[Json]]
    hear: Callable[[str], Awaitable[Json]]

    async def make(self) -> None:
        cases = {f"{one['op']} {one['chan']}": one for one in self._cases()}
        sides = [{"op": one["op"], "chan": one["chan"]} for one in cases.values()]
        idioms = {"timeout": self._in_timeout, "branches": self._in_tasks, "select": self._in_one_select}
        fired, is_late = None, False
        self.report("offered", sides=sides)
        try:
            fired = await idioms[self.statement.get("idiom", "select")](cases)
            is_late = fired is None
        except slct.Failure as failure:
            if failure.code != "closed":
                raise
        finally:
            self.report("withdrawn", sides=sides, isLate=is_late)
        if fired is not None and fired.ok:
            await self._use(cases[fired.tag], fired)

    def _cases(self) -> list[Json]:
        """A deployment cannot add a task, and can rename a channel only in a loop."""
        cases: list[Json] = self.statement["cases"]
        if self.statement.get("idiom") == "branches":
            return cases
        if self.version == 1:
            return [one for one in cases if not one.get("isAdded")]
        return [{**one, "chan": one.get("renamedTo", one["chan"])} for one in cases] if self.is_in_loop else cases

    async def _use(self, one: Json, fired: slct.Selected) -> None:
        value = self._value_of(one) if one["op"] == "send" else fired.value
        party = (fired.sender or "client") if one["op"] == "recv" else None
        if not self._may_be_guessed():
            self.report("met", op=one["op"], chan=one["chan"], value=value, party=party)
        if one["op"] == "recv":
            await self.book(value)
        elif one.get("hasReceipt"):
            await self._await_receipt(value, fired.receiver)

    def _may_be_guessed(self) -> bool:
        """A host guesses the turns of a replay. With an added case its guess can be wrong, and it then begins again."""
        return branch_for("An offer").execution.is_replay and any(one.get("isAdded") for one in self.statement["cases"])

    async def _await_receipt(self, value: str, receiver: slct.Case[str | None]) -> None:
        due_ms = round((slct.now().timestamp() + self.statement["time"]) * 1000)
        receipt = await slct.select(receiver=receiver, late=slct.after(self.statement["time"]))
        party = receipt.error.code if receipt.error else receipt.value or "client"
        self.report("receipt", value=value, dueMs=due_ms, party=None if receipt.tag == "late" else party)

    async def _in_one_select(self, cases: dict[str, Json]) -> slct.Selected | None:
        while True:
            note = {"note": slct.inbox("note")} if self.statement.get("hears") else {}
            fired = await self._select(cases, late=slct.after(self.statement["time"]), **note)
            if fired.tag != "note":
                return None if fired.tag == "late" else fired
            await self.hear(fired.value)

    async def _in_timeout(self, cases: dict[str, Json]) -> slct.Selected | None:
        try:
            async with asyncio.timeout(self.statement["time"]):
                return await self._select(cases) if cases else None
        except TimeoutError:
            return None

    async def _in_tasks(self, cases: dict[str, Json]) -> slct.Selected | None:
        tasks = [asyncio.create_task(self._select({tag: one})) for tag, one in cases.items()]
        if not tasks:
            return None
        try:
            done, _ = await asyncio.wait(tasks, timeout=self.statement["time"], return_when=asyncio.FIRST_COMPLETED)
            return next((task.result() for task in tasks if task in done), None)
        finally:
            for task in tasks:
                task.cancel()

    async def _select(self, cases: dict[str, Json], **others: slct.Case[Any]) -> slct.Selected:
        return await slct.select(**{tag: self._case_of(one) for tag, one in cases.items()}, **others)

    def _case_of(self, one: Json) -> slct.Case[Any]:
        if one["op"] == "send" and one.get("hasReceipt"):
            return slct.send(one["chan"], self._value_of(one), receipt=True)
        if one["op"] == "send":
            return slct.send(one["chan"], self._value_of(one))
        return slct.recv(one["chan"], int if one.get("isStrict") and self.has_bug else str)

    def _value_of(self, one: Json) -> str:
        return f"{self.path}:{one['chan']}"
