"""Warns of a dict whose keys come back in another order, because the host reads it as an object of JavaScript."""

from typing import Any

from .execution import warn_once

# JavaScript puts the keys from 0 up to this number first, in ascending order.
INDEX_MAX = 2**32 - 2

_SORTED = (
    "{} has a dict with keys that look like integers, and these come back first and sorted. If the order matters, use "
    "a list of pairs. Otherwise put them in that order yourself"
)


def warn_of_key_order(workflow: str, what: str, wire: Any) -> None:
    """Takes the value as the host gets it. An encoded or a large value keeps its order."""
    if _changes_order(wire):
        warn_once(workflow, _SORTED.format(what))


def _changes_order(wire: Any) -> bool:
    if isinstance(wire, list):
        return any(map(_changes_order, wire))
    if not isinstance(wire, dict):
        return False
    ranks = [_rank_of(str(key)) for key in wire]
    return ranks != sorted(ranks) or any(map(_changes_order, wire.values()))


def _rank_of(key: str) -> int:
    """All other keys have the same rank, because they keep their order."""
    is_integer = key.isdecimal() and len(key) <= len(str(INDEX_MAX)) and str(int(key)) == key
    return min(int(key), INDEX_MAX + 1) if is_integer else INDEX_MAX + 1
