"""The table of values in docs/python.md."""

from __future__ import annotations

import json
import math
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from typing import Annotated, Any, Generic, Literal, NewType, TypedDict, TypeVar
from uuid import UUID

import pydantic
import pytest

import slct
from programs import PATIENCE
from slct._decode import decode
from slct._encode import DEPTH_MAX, encode


class Colour(Enum):
    RED = "red"


@dataclass
class Item:
    price: Decimal
    note: str | None
    parts: list[Item] = field(default_factory=list)


@dataclass
class Card:
    number: str


@dataclass
class CardWithPin:
    number: str
    pin: int

    def __post_init__(self):
        if self.pin < 0:
            raise ValueError("the pin is negative")


T = TypeVar("T")


@dataclass
class Box(Generic[T]):
    first: T
    rest: list[T]


class Point(TypedDict):
    x: float


class Model(pydantic.BaseModel):
    due_at: datetime = pydantic.Field(alias="dueAt")
    extra: Any = None


def nested(levels):
    return [nested(levels - 1)] if levels else 0


NOON = datetime(2026, 12, 24, 12, 0, 0, 123000, timezone.utc)
CIRCLE: list[Any] = []
CIRCLE.append(CIRCLE)

BOTH_WAYS = [
    (2**53 - 1, int, 9007199254740991),
    (0.1 + 0.2, float, 0.30000000000000004),
    (30.0, float, 30),
    (1e300, float, 1e300),
    (5e-324, float, 5e-324),
    ("ü\0\u2028😀", str, "ü\0\u2028😀"),
    (Decimal("12345678901234567890.10"), Decimal, "12345678901234567890.10"),
    (NOON.astimezone(timezone(timedelta(hours=1))), datetime, "2026-12-24T13:00:00.123000+01:00"),
    (NOON.astimezone(timezone(timedelta(seconds=3208))), datetime, "2026-12-24T12:00:00.123000+00:00"),
    (date(2026, 12, 24), date, "2026-12-24"),
    (UUID(int=1), UUID, "00000000-0000-0000-0000-000000000001"),
    ({Colour.RED: (1, "a")}, dict[Colour, tuple[int, str]], {"red": [1, "a"]}),
    ({"__proto__": None, "": False}, Any, {"__proto__": None, "": False}),
    ([Item(Decimal(1), None)], list[Item], [{"price": "1", "note": None, "parts": []}]),
    (CardWithPin("4", 7), Card | CardWithPin, {"number": "4", "pin": 7}),
    (Model(dueAt=NOON), Model, {"dueAt": "2026-12-24T12:00:00.123000Z", "extra": None}),
    (nested(DEPTH_MAX), Any, nested(DEPTH_MAX)),
]


@pytest.mark.parametrize(("value", "hint", "wire"), BOTH_WAYS)
def test_a_value_has_its_json(value, hint, wire):
    assert json.loads(json.dumps(encode(value, "input"))) == wire
    assert decode(wire, hint, "input") == value
    assert type(decode(wire, hint, "input")) is type(value)


def test_values_cross_the_border_four_times(call, serve):
    def same(value):
        return value

    serve(same)
    runs = [call("same", value) for value, _, _ in BOTH_WAYS[:-1]]
    for run, (value, hint, _) in zip(runs, BOTH_WAYS, strict=False):
        assert run.result(hint, timeout=PATIENCE) == value


def test_the_deepest_value_fits_into_a_run(client, name, serve):
    def same(value):
        return value

    serve(same)
    deep = nested(DEPTH_MAX)
    assert client.start("echo", deep).result(timeout=PATIENCE) == deep
    assert client.start(name, deep, activity="same").result(timeout=PATIENCE) == deep


def test_a_date_of_javascript_is_a_datetime_and_back(client, name, serve):
    def later(input: dict[str, datetime]):
        return input["at"] + timedelta(hours=1)

    serve(later)
    assert client.start("date", {"queue": name, "ms": 1798113600123}).result(timeout=PATIENCE) == 1798117200123


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ({"n": [0, 2**53]}, "input.n[1] is an integer beyond"),
        pytest.param(-(10**5000), "input is an integer beyond", id="huge"),
        (1e18, "input is an integer beyond"),
        ({"a b": math.nan}, 'input["a b"] is nan'),
        (-math.inf, "input is -inf"),
        (Item(Decimal("NaN"), None), "input.price is NaN"),
        (datetime(2026, 1, 1), "input is a datetime without a time zone"),
        ([b"x"], "input[0] is of type bytes, which JSON cannot hold: send base64"),
        (["a\ud800"], "input[0] has the lone surrogate U+D800 at 1"),
        ({"\udc00": 1}, "a key of input has the lone surrogate"),
        ({1: "a"}, "input has a key of type int"),
        ({1}, "input is of type set"),
        (Item, "input is of type type"),
        (CIRCLE, "input[0] contains itself"),
        (nested(DEPTH_MAX + 1), f"is nested deeper than {DEPTH_MAX} levels"),
        (Model(dueAt=NOON, extra=[math.nan]), "input.extra[0] is nan"),
        (Model(dueAt=NOON, extra=2**60), "input.extra is an integer beyond"),
        (Model(dueAt=NOON, extra=pydantic.SecretStr("x")), "input.extra is a secret"),
        (Model(dueAt=NOON, extra=object()), "input cannot be written as JSON"),
    ],
)
def test_a_value_that_would_change_is_refused(value, message):
    with pytest.raises(slct.SlctError) as caught:
        encode(value, "input")
    assert caught.value.code == "invalid_value"
    assert message in caught.value.message


@pytest.mark.parametrize(
    ("wire", "hint", "value"),
    [
        ("2026-12-24T12:00:00.123Z", datetime, NOON),
        ("2026-12-24T12:00:00.123000999Z", datetime, NOON),
        (0.1, Decimal, Decimal("0.1")),
        ({"price": 1, "unknown": 2}, Item, Item(Decimal(1), None)),
        ({"number": "4"}, CardWithPin | Card, Card("4")),
        ({"x": 1}, Point, {"x": 1.0}),
        ({"first": 1, "rest": [2]}, Box[float], Box(1.0, [2.0])),
        ([1, 2], tuple[int, ...], (1, 2)),
        ("b", Literal["a", "b"] | None, "b"),
        (1.5, int | float, 1.5),
        (7, Annotated[NewType("Id", int), "a note"], 7),
    ],
)
def test_a_hint_reads_what_typescript_sends(wire, hint, value):
    assert repr(decode(wire, hint, "input")) == repr(value)


@pytest.mark.parametrize(
    ("wire", "hint", "message"),
    [
        (True, int, "input must be an integer within ±(2^53-1), and is true"),
        (1.5, int, "must be an integer"),
        (1e21, int, "must be an integer"),
        (True, Literal[1], "must be one of [1]"),
        ("blue", Colour, "must be one of ['red']"),
        ("2026-12-24T12:00:00", datetime, "must be a time with its zone"),
        ("much", Decimal, "must be a decimal number"),
        ({"price": 1, "parts": [{}]}, Item | None, "input.parts[0].price is missing"),
        ({"number": "4", "pin": -1}, CardWithPin, "input is no valid CardWithPin: the pin is negative"),
        ([1], tuple[int, int], "must be a list of 2 items"),
        ("ab", list[str], "must be a list"),
        (None, int | str, "fits none of its types"),
        ({}, Model, "input is no valid Model"),
        ("eA==", bytes, "input cannot be read as bytes"),
    ],
)
def test_a_value_that_does_not_fit_its_hint_is_refused(wire, hint, message):
    with pytest.raises(slct.SlctError) as caught:
        decode(wire, hint, "input")
    assert message in caught.value.message
