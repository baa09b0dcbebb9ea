"""Large data that a workflow gives to many steps: it is copied only a few times, and the rules for arguments hold."""

from collections import deque
from dataclasses import dataclass, field, replace

import pytest
from pydantic import BaseModel

from slct._workflows.steps.arguments import Arguments
from slct._workflows.steps.large_arguments import LargeArguments
from slct._workflows.steps.plain_data import hash_of
from turns import Played, echo, value

COUNT = 100


@dataclass
class Chunk:
    text: str
    tags: list[str] = field(default_factory=list)


@dataclass(slots=True)
class Slotted:
    text: str


class Page(BaseModel, validate_assignment=True):
    text: str
    number: int = 0


def document():
    return [Chunk("a"), Slotted("a"), Page(text="a"), {"a": 1}, {1}, deque([1]), (1, [1]), *map(str, range(COUNT))]


CHANGES = {
    "item": lambda data: data.__setitem__(-1, "b"),
    "length": lambda data: data.pop(),
    "order": lambda data: data.reverse(),
    "field": lambda data: setattr(data[0], "text", "b"),
    "inner list": lambda data: data[0].tags.append("b"),
    "slot": lambda data: setattr(data[1], "text", "b"),
    "model": lambda data: setattr(data[2], "number", 1),
    "key": lambda data: data[3].update(b=data[3].pop("a")),
    "equal value": lambda data: data[3].update(a=1.0),
    "set": lambda data: data[4].add(2),
    "deque": lambda data: data[5].append(2),
    "in a tuple": lambda data: data[6][1].clear(),
}


class Calls:
    """Calls with the same data, of which the first ones have been made."""

    def __init__(self):
        self.data, self._kept = document(), LargeArguments()
        for _ in range(3):
            self.run(lambda data: None)

    def begin(self, *others):
        large = self._kept.among([self.data, *others])
        texts = {id(one.at_call.original): one.text for one in large}
        assert hash_of([self.data, *others], "", texts) == hash_of([self.data, *others], "")
        return Arguments((self.data, *others), {}, large)

    def run(self, step, *others):
        arguments = self.begin(*others)
        step(*arguments.for_attempt()[0])
        return arguments.write_back()


@pytest.mark.parametrize("wrap", [lambda chunks: chunks, lambda chunks: {"job": Chunk("a", chunks)}])
def test_the_copies_do_not_grow_with_the_number_of_calls(wrap):
    copies = []

    class Counted(Chunk):
        def __copy__(self):
            copies.append(None)
            return replace(self)

    async def code():
        chunks = [Counted(str(at)) for at in range(COUNT)]
        for _ in chunks:
            await echo(wrap(chunks))

    run = Played(code)
    for op in map(str, range(1, COUNT + 1)):
        run.executions.step(1, op)[1].for_attempt()
        run(value(op))
    assert (run.last["Do"], len(copies)) == ("end", 4 * COUNT)


@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
def test_a_change_of_the_workflow_reaches_only_later_calls(change):
    calls = Calls()
    earlier = calls.begin()
    change(calls.data)
    assert repr(calls.begin().for_attempt()[0][0]) == repr(calls.data)
    assert repr(earlier.for_attempt()[0][0]) == repr(document())


@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
def test_a_change_of_a_step_reaches_the_original_and_no_other_attempt(change):
    calls, changed = Calls(), document()
    change(changed)
    other = calls.begin()
    assert calls.run(change)
    assert repr(calls.data) == repr(changed)
    assert repr(other.for_attempt()[0][0]) == repr(document())


@pytest.mark.parametrize("part", [lambda data: data, lambda data: data[0], lambda data: data[6]])
def test_no_attempt_gets_a_copy_of_which_an_earlier_step_has_kept_a_part(part):
    calls, kept = Calls(), []
    for _ in range(2):
        calls.run(lambda data: kept.append(part(data)))
    assert kept[0] is not kept[1]


def test_arguments_share_their_parts_as_the_originals_do():
    calls, seen = Calls(), []
    index = dict(enumerate(calls.data))
    for _ in range(3):
        calls.run(lambda data, first, index: seen.append(data[0] is first is index[0]), calls.data[0], index)
    assert seen == [True] * 3
