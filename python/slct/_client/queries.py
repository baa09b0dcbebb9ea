"""The calls that list and count runs, without their I/O. They are the methods of both clients."""

import json
import logging
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, Literal

from .._errors import refusal_of
from .._http.request import Call, Namespace, Request, given, instant
from .._values.decode import shown
from .._values.encode import encode
from .responses import RunCount, RunGroup, RunInfo, StatusFilter, read
from .runs import PAGE_MAX

log = logging.getLogger("slct")

GROUPS_MAX = 1000
# Each page can have a warning that begins like this, and one example is enough.
_FAILURE = "The query fails for "


def list_runs(
    namespace: Namespace,
    *,
    type: str | None = None,
    prefix: str = "",
    status: StatusFilter | None = None,
    version: str | int | None = None,
    labels: Mapping[str, str] | None = None,
    since: datetime | None = None,
    before: datetime | None = None,
    where: str | None = None,
    columns: Sequence[str] = (),
    order: Literal["id", "oldest", "newest"] | None = None,
    limit: int | None = None,
) -> Call[list[RunInfo]]:
    """Lists the runs that match all filters, from all pages, or the first `limit` of them.

    Args:
        type: The name of the workflow.
        prefix: The beginning of the ID.
        version: The version of the workflow. With `status="open"` it finds the runs that still need that version.
        since: Only runs whose last change is at or after this time. `before` sets the other end.
        where: A query, such as `vars.total > 50`. A mistake in it raises `bad_request`.
        columns: Up to 10 expressions, such as `vars.city`. Each run has their values in `columns`.
    """
    query = _filter(namespace, type, prefix, status, version, labels, since, before)
    query |= given(order=order, limit=PAGE_MAX if limit is None else min(limit, PAGE_MAX))
    search = given(where=where, columns=_joined(columns, "columns"))
    if search:
        query |= search | given(namespace=namespace_name(namespace))
    pages: list[Any] = []
    wires: list[Any] = []
    while (limit is None or len(wires) < limit) and (not pages or pages[-1]["Cursor"]):
        pages.append((yield Request("GET", "/run/query" if search else "/run", query | _cursor(pages))).body)
        wires += pages[-1]["Runs"]
    log_warnings(pages)
    return [read(RunInfo, wire, namespace) for wire in wires[:limit]]


def count_runs(
    namespace: Namespace,
    *,
    type: str | None = None,
    prefix: str = "",
    status: StatusFilter | None = None,
    version: str | int | None = None,
    labels: Mapping[str, str] | None = None,
    since: datetime | None = None,
    before: datetime | None = None,
    where: str | None = None,
    by: Sequence[str] = (),
) -> Call[RunCount]:
    """Counts the runs that match the filters of `list`. It reads all pages, so the count is whole.

    Args:
        by: Up to 10 expressions, such as `vars.city` and `status`. Runs with the same values form a group. More than
            1,000 groups raise `too_many`.
    """
    query = _filter(namespace, type, prefix, status, version, labels, since, before)
    query |= given(where=where, by=_joined(by, "by"), namespace=namespace_name(namespace))
    pages: list[Any] = []
    counts: dict[str, int] = {}
    while not pages or pages[-1]["Cursor"]:
        pages.append((yield Request("GET", "/run/count", query | _cursor(pages))).body)
        for group in pages[-1].pop("Groups"):
            keys = json.dumps(group["Keys"])
            counts[keys] = counts.get(keys, 0) + group["Count"]
        if len(counts) > GROUPS_MAX:
            raise refusal_of("too_many", f"The count has more than {GROUPS_MAX} groups. Group by fewer values")
    log_warnings(pages)
    largest_first = sorted(counts.items(), key=lambda one: (-one[1], one[0]))
    groups = [RunGroup(tuple(shown(json.loads(keys))), count) for keys, count in largest_first]
    return RunCount(sum(page["Count"] for page in pages), groups)


def namespace_name(namespace: Namespace) -> str | None:
    return namespace.prefix.removesuffix(":") or None


def log_warnings(pages: Sequence[Any]) -> None:
    warnings = [text for page in pages for text in page.get("Warnings", ())]
    example = next((text for text in warnings if text.startswith(_FAILURE)), None)
    for text in dict.fromkeys(warnings):
        if text == example or not text.startswith(_FAILURE):
            log.warning("%s", text)


def _filter(
    namespace: Namespace,
    type: str | None,
    prefix: str,
    status: StatusFilter | None,
    version: str | int | None,
    labels: Mapping[str, str] | None,
    since: datetime | None,
    before: datetime | None,
) -> dict[str, Any]:
    return given(
        type=None if type is None else namespace.whole(type),
        prefix=namespace.whole(prefix) if prefix else namespace.prefix or None,
        status=status,
        codeVersion=version,
        label=[f"{name}={value}" for name, value in encode(labels or {}, "labels").items()],
        since=instant(since),
        before=instant(before),
    )


def _joined(expressions: Sequence[str], name: str) -> str | None:
    if isinstance(expressions, str):
        raise TypeError(f"{name} takes a list of expressions, such as [{expressions!r}]")
    return ",".join(expressions) or None


def _cursor(pages: Sequence[Any]) -> dict[str, str]:
    return {"cursor": pages[-1]["Cursor"]} if pages else {}
