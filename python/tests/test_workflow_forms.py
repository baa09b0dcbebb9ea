"""Random values of the types that both languages have come back from a TypeScript run as they were."""

import math
import os
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from fractions import Fraction
from random import Random

import pytest

import slct
from programs import PATIENCE, ROOT, running
from random_values import described

SEEDS = range(offset := int(os.environ.get("SEED_OFFSET", "0")), offset + 5)
MOMENT = datetime(2030, 1, 2, 3, 4, 5, 6000, UTC)
# JavaScript has one type for 1 and 1.0, and puts keys such as "7" first. So neither is drawn.
KEYS = [None, True, "", "ü\0😀", MOMENT.isoformat(), 7, 2**53, -(10**30), 0.1, 5e-324, math.inf, b"\xff\0", MOMENT]
NAMES = ["a", "value", "$slct", "__proto__", "input"]


def draw(dice, depth=3):
    def some(make):
        return [make() for _ in range(dice.randrange(1, 4))]

    def part():
        return draw(dice, depth - 1)

    if depth == 0 or dice.random() < 0.2:
        return dice.choice([*KEYS, math.nan, -0.0, Fraction(1, 3), MOMENT + timedelta(dice.randrange(9999))])
    return dice.choice(
        [
            lambda: some(part),
            lambda: set(some(lambda: dice.choice(KEYS))),
            lambda: dict(some(lambda: (dice.choice(NAMES), part()))),
            lambda: dict([(7, part()), *some(lambda: (dice.choice(KEYS), part()))]),
            lambda: {"$slct": dice.choice(["set", "class", "lost", "encoded"]), "value": part()},
        ]
    )()


@slct.workflow(version=1, name="forms.echo")
async def echo(value):
    return value


@pytest.fixture(scope="module", autouse=True)
def peer(cluster):
    with running("node", ROOT / "test/integrations/clients/python-values-peer.ts", cluster.endpoints[0]):
        yield


@pytest.mark.parametrize("seed", SEEDS)
def test_random_values_pass_through_both_languages(client, serve, seed):
    serve(queues=(), workflows=[echo])
    dice = Random(seed)
    values = [draw(dice) for _ in range(20)]
    result = client.start("forms.relay", ["forms.echo", values]).result(timeout=PATIENCE)
    assert described(result) == described(values)


def test_typescript_gets_its_own_types_or_the_plain_view(client):
    values = [MOMENT, 2**53, {1}, {1: 2}, b"a", Fraction(1, 3), Decimal("1.10"), (1, 2)]
    names = ["Date", "BigInt", "Set", "Map", "Uint8Array", "Fraction", "String", "Array"]
    assert client.start("forms.types", values).result(timeout=PATIENCE) == names


def test_python_reads_the_types_that_only_typescript_has(client):
    expected = [b"a", "https://example.org/", [None], {"name": "TypeError", "message": "no"}, 2.0**60]
    assert described(client.start("forms.own").result(timeout=PATIENCE)) == described(expected)
