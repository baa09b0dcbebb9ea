"""The rules for values in the docstring of the package."""

from __future__ import annotations

import json
import subprocess
import sys
from collections import Counter, OrderedDict, defaultdict, namedtuple
from collections.abc import Callable
from dataclasses import KW_ONLY, InitVar, dataclass, field
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum, Flag, IntFlag
from typing import Annotated, Any, Final, Generic, Literal, NamedTuple, NewType, TypedDict, TypeVar
from uuid import UUID

import pydantic
import pytest
import typing_extensions
from pydantic import AfterValidator, AliasPath, BeforeValidator, Field, PositiveInt
from typing_extensions import LiteralString, NotRequired, ReadOnly, Required, TypeAliasType

import slct
from programs import PATIENCE, ROOT
from slct._values.decode import WHOLE, check_readable, decode, decode_as
from slct._values.encode import DEPTH_MAX, encode, encode_with_forms
from slct._values.forms import revive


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


class Refund(pydantic.BaseModel):
    order: int


class PartRefund(Refund):
    amount: int = Field(alias="cents")


class Renamed(pydantic.BaseModel, extra="forbid"):
    read: int = Field(0, validation_alias="in")
    written: int = Field(0, serialization_alias="out")
    deep: int = Field(0, validation_alias=AliasPath("all", 1))
    more: list[Renamed | Refund] = []


@pydantic.dataclasses.dataclass
class Account:
    since: datetime | None
    user_id: int = Field(0, alias="userId")


@pydantic.dataclasses.dataclass
class Doubled:
    n: int

    @pydantic.model_validator(mode="before")
    @classmethod
    def double(cls, given):
        return {"n": given.kwargs["n"] * 2}


@dataclass
class Stock:
    count: Annotated[PositiveInt | None, Field(alias="inStock")]
    limit: int = Field(9, alias="max")


class Point2(Point):
    y: float


class Mail(TypedDict):
    subject: NotRequired[str | None]


class Draft(typing_extensions.TypedDict, Generic[T], total=False):
    to: ReadOnly[Required[T]]
    subject: str


class PriceDraft(Draft[Decimal]):
    pass


@dataclass
class Prices(Box[Decimal], Generic[T]):
    tag: T


class Line(NamedTuple):
    price: Decimal
    amount: int = 1


@dataclass(frozen=True)
class Ticket:
    serial: int = field(init=False, default_factory=iter(range(1000)).__next__)
    price: Any = field(init=False, default=Decimal(1))


@dataclass
class Scaled:
    size: Final[float]
    _: KW_ONLY
    factor: InitVar[int] = 1

    def __post_init__(self, factor):
        self.size *= factor


@dataclass
class Unresolved:
    part: Unknown  # noqa: F821


class Name(str):
    pass


class Cards(list[Card]):
    pass


Access = IntFlag("Access", "READ WRITE")
Side = Flag("Side", "LEFT RIGHT")
Rate = Enum("Rate", {"LOW": Decimal("0.07"), "RANGE": (1, 2)})
Span = namedtuple("Span", "start end")
Many = TypeAliasType("Many", list[T], type_params=(T,))
Tree = TypeAliasType("Tree", "Decimal | list[Tree]")
MaybeInt = TypeAliasType("MaybeInt", int | None)


def nested(levels):
    return [nested(levels - 1)] if levels else 0


NOON = datetime(2026, 12, 24, 12, 0, 0, 123000, timezone.utc)
CYCLE: list[Any] = []
CYCLE.append(CYCLE)


def decode_whole(value, hint, path):
    return decode_as(WHOLE, value, hint, path)


def sent(value):
    return revive(json.loads(json.dumps(encode_with_forms(value, "input"))))


BOTH_WAYS = [
    (2**53 - 1, int, 9007199254740991),
    (0.1 + 0.2, float, 0.30000000000000004),
    (30.0, float, 30),
    (1e300, float, 1e300),
    (5e-324, float, 5e-324),
    ("ü\0\u2028😀", str, "ü\0\u2028😀"),
    (Decimal("12345678901234567890.10"), Decimal, "12345678901234567890.10"),
    (NOON.astimezone(timezone(timedelta(hours=1))), datetime, "2026-12-24T13:00:00.123000+01:00"),
    (NOON, datetime, "2026-12-24T12:00:00.123Z"),
    ({1, 2}, set[int], [1, 2]),
    (timedelta(minutes=1), timedelta, 60),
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
def test_a_hint_reads_the_plain_view_of_a_value(value, hint, wire):
    assert json.loads(json.dumps(encode(value, "input"))) == wire
    assert decode(wire, hint, "input") == value
    assert type(decode(wire, hint, "input")) is type(value)


@pytest.mark.parametrize(
    ("value", "hint"),
    [
        (PartRefund(order=17, cents=500), Refund | PartRefund),
        (PartRefund(order=17, cents=500), Refund | Card | PartRefund | None),
        ([PartRefund(order=17, cents=500)], list[Refund] | list[PartRefund]),
        ({"x": 1.0, "y": 2.0}, Point | Point2),
        (Box(CardWithPin("4", 7), []), Box[Card | None] | Box[CardWithPin]),
        (CardWithPin("4", 7), Annotated[Card, "a note"] | CardWithPin),
        (Renamed(written=1, all=[0, 2], more=[{"in": 3}, {"order": 4}]), Renamed),
        (Account(None, userId=7), Account),
        (Stock(1, 2), Stock),
        ({}, Mail),
        ({"to": Decimal(1)}, PriceDraft),
        (Prices(Decimal(1), [Decimal(2)], "3"), Prices[str]),
        (Line(Decimal(1), 2), Line),
        (Span(1, 2), Span),
        ([Decimal(1)], Many[Decimal]),
        ([[Decimal(1)]], Tree),
        ([Access.READ | Access.WRITE, Access(0)], list[Access]),
        (Side.LEFT | Side.RIGHT, Side),
        (list(Rate), list[Rate]),
        (Ticket(), Ticket),
        (Name("a"), Name),
        ("a", LiteralString),
        (Cards([Card("4")]), Cards),
        (OrderedDict(a=Decimal(1)), OrderedDict[str, Decimal]),
        (defaultdict(None, a=1), defaultdict[str, int]),
        (Counter("aa"), Counter[str]),
    ],
)
@pytest.mark.parametrize("has_forms", [True, False])
def test_what_is_sent_is_read_back(value, hint, has_forms):
    check_readable(hint)
    read = decode_whole(sent(value) if has_forms else json.loads(json.dumps(encode(value, "input"))), hint, "input")
    assert (type(read), repr(read)) == (type(value), repr(value))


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
        (["a\ud800"], "input[0] has the lone surrogate U+D800 at 1"),
        ({"\udc00": 1}, "a key of input has the lone surrogate"),
        (Item, "input is of type type"),
        (CYCLE, "input[0] contains itself"),
        (nested(DEPTH_MAX + 1), f"is nested deeper than {DEPTH_MAX} levels"),
        (Model(dueAt=NOON, extra={pydantic.SecretStr("x"): 1}), "a key of input.extra is a secret"),
        (Model(dueAt=NOON, extra=pydantic.SecretStr("x")), "input.extra is a secret"),
        (Model(dueAt=NOON, extra=object()), "input.extra is of type object"),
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
        ({"userId": 7}, Account, Account(None, userId=7)),
        ({"n": 1}, Doubled, Doubled(n=1)),
        ({"inStock": 1, "max": 2}, Stock, Stock(1, 2)),
        ({}, Stock, Stock(None, 9)),
        ({"a": [1]}, pydantic.JsonValue, {"a": [1]}),
        ({"rest": []}, Box[MaybeInt], Box(None, [])),
        ({"size": 2, "factor": 3}, Scaled, Scaled(6.0)),
        (["1"], Line, Line(Decimal(1))),
        ("5", PositiveInt | str, "5"),
        (None, Annotated[int | None, Field(gt=0)], None),
        (None, Annotated[str | None, Field(pattern="a")], None),
        ([{"price": 1}], pydantic.conlist(Item, min_length=1), [Item(Decimal(1), None)]),
        ({"x": 1}, Annotated[Point, Field(description="a note", strict=True)], {"x": 1.0}),
        ([1], pydantic.conlist(Annotated[int, AfterValidator(lambda n: n * 2)], min_length=1), [2]),
        ("1 2", Annotated[list[int], BeforeValidator(str.split)], [1, 2]),
        ([1], pydantic.conset(int, min_length=1), {1}),
        ("https://example.com", pydantic.HttpUrl, pydantic.HttpUrl("https://example.com")),
    ],
)
def test_a_hint_reads_what_typescript_sends(wire, hint, value):
    assert repr(decode(wire, hint, "input")) == repr(value)


@pytest.mark.parametrize(
    ("wire", "hint", "message"),
    [
        (True, int, "input must be an integer, and is true"),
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
        ("eA==", bytes, "input must be bytes"),
        ({"count": -5}, Stock, "input.count is no valid int"),
        ("b", pydantic.constr(pattern="a"), "should match pattern"),
        ({}, Refund | PartRefund, "fits none of its types"),
        ({}, Draft[str], "input.to is missing"),
        ([1, 2, 3], Line, "must be a list of 2 items"),
        (4, Side, "input is no valid Side"),
        (True, Access, "must be one of"),
    ],
)
def test_a_value_that_does_not_fit_its_hint_is_refused(wire, hint, message):
    with pytest.raises(slct.SlctError) as caught:
        decode(wire, hint, "input")
    assert message in caught.value.message


@pytest.mark.parametrize(
    ("hint", "message"),
    [
        (complex, "input cannot be read as complex"),
        (complex | Callable[[], int], "input cannot be read as complex"),
        (Box[tuple[int, complex]], "input.first[1] cannot be read as complex"),
        (Unresolved, "name 'Unknown' is not defined"),
        (Annotated[slct.Client, Field(gt=0)], "input cannot be read as Client"),
    ],
)
def test_a_hint_that_no_value_fits_is_refused(hint, message):
    with pytest.raises(TypeError) as caught:
        check_readable(hint)
    assert message in str(caught.value)


@pytest.mark.parametrize(
    ("wire", "hint"), [(None, complex | None), ([], list[complex]), ({}, dict[int, str]), (1, Unresolved | int), (1, T)]
)
def test_a_hint_that_some_value_fits_is_accepted(wire, hint):
    check_readable(hint)
    assert decode(wire, hint, "input") == wire


def test_hints_are_read_without_pydantic():
    program = """
import sys, typing, annotated_types
sys.modules["pydantic"] = None
from slct._values.decode import decode
Row = typing.TypedDict("Row", {"n": typing.Annotated[float, annotated_types.Gt(0)]})
print(decode({"n": 1}, Row | str, "input"))
"""
    assert subprocess.check_output([sys.executable, "-c", program], cwd=ROOT / "python", text=True) == "{'n': 1.0}\n"


@pytest.mark.parametrize("fallback", [dict, dict[str, int], object])
def test_a_fallback_does_not_overtake_a_model_that_fits(fallback):
    model = pydantic.create_model("Refund", order=(int, ...))
    assert decode({"order": 17, "other": 1}, model | fallback, "input") == model(order=17)
    assert decode([{"order": 17, "other": 1}], list[model] | list[fallback], "input") == [model(order=17)]
    assert decode({"other": 1}, model | fallback, "input") == {"other": 1}


def orders(make):
    @make
    class Order:
        net: int
        gross: int = field(init=False, default=0)
        is_admin: bool = field(init=False, default=False)
        serial: int = field(init=False, default_factory=iter(range(1000)).__next__)

        def __post_init__(self):
            self.gross = 2 * self.net

    return Order


@pytest.mark.parametrize("library", ["dataclasses", "pydantic.dataclasses"])
@pytest.mark.parametrize("is_nested", [False, True])
@pytest.mark.parametrize(
    ("read", "expected"),
    [(decode, (10, False, False)), (decode_whole, (1, True, True))],
)
def test_only_a_whole_value_sets_the_fields_without_init(library, is_nested, read, expected):
    kind = orders(pytest.importorskip(library).dataclass)
    given = {"net": 5, "gross": 1, "is_admin": True, "serial": -1}
    order = (
        read({"first": None, "rest": [given]}, Box[kind | None], "input").rest[0]
        if is_nested
        else read(given, kind, "input")
    )
    assert (order.gross, order.is_admin, order.serial == -1) == expected
