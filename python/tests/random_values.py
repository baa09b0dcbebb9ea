"""Draws values of all the types that a run stores, and compares them in type and content."""

import dataclasses
import math
from collections import Counter, OrderedDict, defaultdict, deque
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from enum import Enum, IntFlag
from fractions import Fraction
from pathlib import Path, PureWindowsPath
from typing import Any, NamedTuple
from uuid import UUID
from zoneinfo import ZoneInfo

import pydantic

import slct

slct.register_form(Fraction, name="fraction", write=str, read=Fraction)


class Colour(str, Enum):
    RED = "red"
    SEVEN = "7"


class Access(IntFlag):
    READ = 1
    WRITE = 2


class Name(str):
    pass


class Pair(NamedTuple):
    left: Any
    right: Any


@dataclasses.dataclass(slots=True)
class Doubling:
    count: int
    part: Any
    twice: int = dataclasses.field(init=False)

    def __post_init__(self):
        self.count *= 2
        self.twice = 2 * self.count


class Price(pydantic.BaseModel, extra="allow"):
    cents: int = pydantic.Field(alias="euros")
    note: str | None = None
    part: Any = None
    hidden: Any = pydantic.Field(None, exclude=True)
    page: pydantic.HttpUrl | None = None
    _seen: int = 0

    @pydantic.field_validator("cents")
    @classmethod
    def to_cents(cls, euros):
        return euros * 100

    def model_post_init(self, _):
        self._seen += 1


class Offer(Price):
    until: datetime


class Rows(pydantic.RootModel[list[Any]]):
    pass


ZONES = [None, timezone.utc, timezone(timedelta(seconds=-3208)), ZoneInfo("Europe/Berlin")]
FLOATS = [0.0, -0.0, 1.0, 0.1, 1e18, 2.0**53, 1e300, 5e-324, math.inf, -math.inf]
TEXTS = ["", "a", "907", "12", "__proto__", "$slct", "value", "set", "ü\0😀", "2030-01-01T00:00:00.000Z"]


def moment(dice):
    micros = dice.choice([0, 5000, 1])
    year, fold = dice.choice([1, 2030, 9998]), dice.randrange(2)
    return datetime(year, 10, 27, 2, 30, 0, micros, dice.choice(ZONES), fold=fold)


def key(dice):
    """Draws a value that has a hash, and is equal to itself."""
    return dice.choice(
        [
            lambda: dice.choice([None, True, False]),
            lambda: dice.choice(TEXTS),
            lambda: dice.choice([1, -1]) * dice.choice([0, 7, 2**53 - 1, 2**53, 10**30]),
            lambda: dice.choice(FLOATS),
            lambda: Decimal(dice.choice(["1.10", "-0", "1E+3", "Infinity"])),
            lambda: UUID(int=dice.getrandbits(128)),
            lambda: moment(dice),
            lambda: dice.choice([date(2030, 1, 2), time(1, 2, 3, 4), time(1, tzinfo=dice.choice(ZONES))]),
            lambda: timedelta(dice.choice([0, -1, 999_999_999]), microseconds=dice.randrange(10**10)),
            lambda: dice.choice([Path("a/b"), PureWindowsPath("C:/a"), b"\xff\0", Name("ada"), Fraction(1, 3)]),
            lambda: dice.choice([*Colour, Access.READ | Access.WRITE]),
            lambda: (key(dice), frozenset([key(dice)])),
        ]
    )()


def draw(dice, depth=3):
    def part():
        return draw(dice, depth - 1)

    def some(make):
        return [make() for _ in range(dice.randrange(4))]

    def pairs(make_key):
        return some(lambda: (make_key(), part()))

    if depth == 0 or dice.random() < 0.2:
        return dice.choice([key(dice)] * 8 + [math.nan, bytearray(b"a")])
    return dice.choice(
        [
            lambda: dice.choice([list, tuple, deque, lambda items: deque(items, 5), Rows])(some(part)),
            lambda: set(some(lambda: key(dice))),
            lambda: dict(pairs(lambda: dice.choice(TEXTS))),
            lambda: dict(pairs(lambda: dice.choice([key(dice), *Colour]))),
            lambda: {"$slct": dice.choice(["set", "class", "lost", "encoded"]), "value": part()},
            lambda: dice.choice([OrderedDict, lambda one: defaultdict(list, one)])(pairs(lambda: key(dice))),
            lambda: Counter(some(lambda: key(dice))),
            lambda: Pair(part(), part()),
            lambda: Doubling(3, part()),
            lambda: Price(euros=3, **dict(pairs(lambda: dice.choice(["part", "hidden", "other", "7"])))),
            lambda: Offer(euros=3, until=moment(dice), page="https://example.com"),
        ]
    )()


def described(value):
    """Two values have the same description only if they are equal in all types, in content and in order."""
    kind = type(value).__name__
    if isinstance(value, set | frozenset):
        return kind, sorted(map(repr, map(described, value)))
    if isinstance(value, dict):
        return kind, getattr(value, "default_factory", None), [described(pair) for pair in value.items()]
    if isinstance(value, list | tuple | deque):
        return kind, getattr(value, "maxlen", None), [described(item) for item in value]
    if isinstance(value, pydantic.BaseModel):
        return kind, described([vars(value), value.model_extra, value.model_fields_set, value.__pydantic_private__])
    if dataclasses.is_dataclass(value):
        return kind, [described(getattr(value, one.name)) for one in dataclasses.fields(value)]
    return kind, repr(value)
