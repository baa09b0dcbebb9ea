"""What is read equals what was written, in type and content."""

import json
import random
import sys
from dataclasses import dataclass, field, make_dataclass
from datetime import datetime, timezone
from decimal import Decimal
from fractions import Fraction
from types import MappingProxyType
from typing import Annotated, Any, TypedDict
from uuid import UUID

import pydantic
import pytest

import slct
from random_values import Colour, Doubling, Offer, Price, described, draw
from slct._values.decode import Reading, decode, decode_as
from slct._values.encode import encode, encode_with_forms
from slct._values.forms import revive
from slct._values.large import pack

NOON = datetime(2030, 1, 1, 12, tzinfo=timezone.utc)
OWN = Reading(is_own=True)


def sent(value, hint=Any):
    return revive(json.loads(json.dumps(pack(value, "input", hint=hint), allow_nan=False)))


@pytest.mark.parametrize("seed", range(10))
def test_a_random_value_is_read_back(seed):
    dice = random.Random(seed)
    for value in [draw(dice) for _ in range(200)]:
        assert described(decode(sent(value), Any, "input")) == described(value)
        assert described(decode(sent(value), type(value), "input")) == described(value)


class Approve(pydantic.BaseModel):
    by: str


class Reject(pydantic.BaseModel):
    by: str


@pytest.mark.parametrize(
    ("value", "wire"),
    [
        ({"a": [1, 0.5, None], "b": "x"}, {"a": [1, 0.5, None], "b": "x"}),
        (NOON, {"$slct": "date", "value": "2030-01-01T12:00:00.000Z"}),
        (-(2**53), {"$slct": "bigint", "value": "-9007199254740992"}),
        (-0.0, {"$slct": "number", "value": "-0"}),
        ({2, 1}, {"$slct": "set", "value": [1, 2]}),
        ({1: "a"}, {"$slct": "map", "value": [[1, "a"]]}),
        ({"9": 0, "1": 0}, {"$slct": "ordered", "value": {"9": 0, "1": 0}, "keys": ["9", "1"]}),
        (Approve(by="ada"), {"$slct": "class", "value": {"by": "ada"}, "name": "test_forms:Approve"}),
        (Fraction(1, 3), {"$slct": "class", "value": "1/3", "name": "fraction"}),
        ({"$slct": "set", "value": []}, {"$slct": "escaped", "json": '{"$slct":"set","value":[]}'}),
    ],
)
def test_a_value_has_its_form(value, wire):
    assert encode_with_forms(value, "input") == wire


class Page(pydantic.BaseModel):
    prices: list[Price]
    by_number: dict[int, Decimal] = {}
    colours: dict[Colour, float] = {}

    @pydantic.computed_field
    def count(self) -> int:
        return len(self.prices)


def test_the_plain_view_of_a_model_is_its_json():
    page = Page(prices=[Offer(euros=3, until=NOON, hidden=1)], by_number={1: "1.10"}, colours={"red": 1})
    assert encode(page, "input") == page.model_dump(mode="json", by_alias=True)
    assert described(decode(sent(page), Page, "input")) == described(page)


class Row(TypedDict):
    id: int


@pytest.mark.parametrize(
    ("value", "hint"),
    [
        (Reject(by="ada"), Approve | Reject),
        ([Reject(by="ada")], list[Approve] | list[Reject]),
        ({"by": "ada"}, Approve | dict[str, str]),
        ([Offer(euros=3, until=NOON)], list[Price]),
        (Price(euros=3), Annotated[Price, pydantic.AfterValidator(lambda price: price)]),
        (str(UUID(int=1)), UUID | str),
        ([1, 1.0], list[float | int]),
        ({"id": 1, "name": "ada"}, Row),
        pytest.param(10**5000, int, id="huge"),
    ],
)
def test_a_hint_does_not_change_a_result_that_fits_it(value, hint):
    read = decode(sent(value, hint), hint, "result")
    assert read == value
    assert hint is int or described(read) == described(value)


@pytest.mark.parametrize(
    ("value", "hint", "read"),
    [
        ((1, 2), list[float], [1.0, 2.0]),
        (UUID(int=1), str, str(UUID(int=1))),
        ({"euros": 3, "part": NOON}, Price, Price(euros=3, part=NOON)),
        ({"prices": [Price(euros=3)]}, Page, Page(prices=[Price(euros=3)])),
        ({"by": NOON}, Approve, Approve(by="2030-01-01T12:00:00.000Z")),
        (Approve(by="ada"), dict[str, str], {"by": "ada"}),
        ({1: "1.10"}, dict[int, Decimal], {1: Decimal("1.10")}),
        (MappingProxyType({"a": 1}), dict[str, int], {"a": 1}),
        ("1/3", Fraction, Fraction(1, 3)),
    ],
)
def test_a_hint_converts_a_value_of_another_type_once(value, hint, read):
    assert described(decode_as(OWN, sent(value), hint, "input")) == described(read)


def test_a_dataclass_gets_the_types_of_its_fields():
    @dataclass
    class Order:
        price: Decimal
        decision: Approve

    assert decode(sent(Order("1.10", {"by": "ada"})), Order, "input") == Order(Decimal("1.10"), Approve(by="ada"))
    with pytest.raises(slct.SlctError, match=r"input\.price must be a decimal"):
        decode(sent(Order("much", Approve(by="ada"))), Order, "input")


def test_a_new_value_of_another_class_is_refused():
    with pytest.raises(slct.SlctError, match="input is a Reject, and must be a Approve"):
        decode_as(Reading(is_strict=True), sent(Reject(by="ada")), Approve | None, "input")


def stored(name, value):
    return revive({"$slct": "class", "name": name, "value": value})


def test_a_class_may_move_get_a_new_name_and_get_a_field():
    grown = make_dataclass("Doubling", [("count", int), ("tags", list, field(default_factory=list))])
    assert decode(sent(Doubling(3, None)), grown, "input") == grown(6, [])
    assert decode(stored("gone:Price", {"euros": 300}), Price, "input").cents == 300
    assert decode_as(OWN, stored("gone:Cost", {"euros": 300}), Price, "input").cents == 300


@pytest.mark.parametrize(
    ("tree", "hint"),
    [
        (stored("gone:Table", {"by": "ada", "rows": []}), Approve),
        (stored("gone:Table", {"by": "ada"}), Approve | Reject),
        ([stored("gone:Table", {})], Any),
        (sent(MappingProxyType({})), Any),
    ],
)
def test_a_run_never_takes_the_content_of_its_own_value_for_that_value(tree, hint):
    with pytest.raises(slct.SlctError, match="which this program cannot rebuild"):
        decode_as(OWN, tree, hint, "result")


@pytest.mark.parametrize("name", ["this:Poem", "builtins:print", "builtins:range", "threading:Thread", "other"])
def test_nothing_is_imported_or_called_because_a_value_names_it(name, capsys):
    assert decode(stored(name, [1]), Any, "input") == [1]
    assert ("this" in sys.modules, capsys.readouterr().out) == (False, "")


@pytest.mark.parametrize("name", ["date", "bigint", "set", "map", "ordered", "class", "duration", "uuid", "unknown"])
@pytest.mark.parametrize("value", ["1e999999999", {"a": 1}, [{}]])
def test_a_malformed_form_is_its_plain_view(name, value):
    assert decode(revive({"$slct": name, "value": value}), Any, "input") == value


def test_a_name_has_one_form():
    with pytest.raises(ValueError, match="Fraction has the form fraction already"):
        slct.register_form(Decimal, name="fraction", write=str, read=Decimal)
