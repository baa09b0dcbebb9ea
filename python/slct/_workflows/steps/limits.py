"""The options `rate` and `concurrency` of a step. A call computes their keys and weights, and the host takes them."""

import inspect
import math
import numbers
from collections.abc import Mapping, Sequence
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

from ..._http.request import given
from ..definitions import Limit, Limits
from ..session.wire import Wire

_MISSING = object()


class StepLimits:
    def __init__(self, step: str, parameters: inspect.Signature | None, **options: Limits) -> None:
        self._step = step
        self._parameters = parameters
        self._limits = {kind: self._checked(kind, limits) for kind, limits in options.items() if limits is not None}

    def options_for(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Wire:
        """Returns the limits of one call. It raises ValueError if the arguments give no key or no weight."""
        arguments: dict[str, Any] = {}
        if self._parameters is not None:
            bound = self._parameters.bind_partial(*args, **kwargs)
            bound.apply_defaults()
            arguments = kwargs | dict(bound.arguments)
        return {kind: [self._write(one, arguments) for one in limits] for kind, limits in self._limits.items()}

    def _checked(self, kind: str, limits: Limits) -> list[Limit]:
        listed: Sequence[Any] = limits if isinstance(limits, list | tuple) else [limits]
        checked = [one if isinstance(one, Limit) else Limit(one) for one in listed]
        parameters = {} if self._parameters is None else self._parameters.parameters
        takes_any = any(one.kind is one.VAR_KEYWORD for one in parameters.values())
        for one in checked:
            is_count = type(one.limit) is int and one.limit >= 1
            if not (isinstance(one.limit, str) and "/" in one.limit if kind == "rate" else is_count):
                wanted = 'a rate such as "2/s"' if kind == "rate" else "a whole number from 1 on"
                raise ValueError(f"The {kind} of the step {self._step} must be {wanted}: {one.limit!r}")
            if one.full is not None or one.attempts is not None:
                raise ValueError(f"The limits of the step {self._step} take neither `full` nor `attempts`")
            for path in filter(None, (one.key, one.weight)):
                if not isinstance(path, str) or not (takes_any or path.split(".")[0] in parameters):
                    advice = f'Name one of its parameters ({", ".join(parameters)}), or a field such as "order.tenant"'
                    raise ValueError(f"The step {self._step} has no parameter {path!r} for its {kind}. {advice}")
        return checked

    def _write(self, limit: Limit, arguments: Mapping[str, Any]) -> Wire:
        key = None if limit.key is None else _part(arguments, limit.key)
        weight = None if limit.weight is None else _part(arguments, limit.weight)
        key = key.value if isinstance(key, Enum) else key
        if limit.key is not None and (not isinstance(key, str | numbers.Integral | UUID) or key == ""):
            problem = f"The key {limit.key} of the step {self._step} is {_kind_of(key)}"
            raise ValueError(f"{problem}. It must be a string, a whole number or a UUID")
        if limit.weight is not None and not (
            isinstance(weight, numbers.Real | Decimal) and 0 <= float(weight) < math.inf
        ):
            raise ValueError(f"The weight {limit.weight} of the step {self._step} must be a number from 0 on")
        return given(
            limit=str(limit.limit),
            key=None if key is None else str(key).lower() if isinstance(key, bool) else str(key),
            name=limit.name,
            weight=None if weight is None else math.ceil(weight),
        )


def _part(value: Any, path: str) -> Any:
    for name in path.split("."):
        value = value.get(name, _MISSING) if isinstance(value, Mapping) else getattr(value, name, _MISSING)
    return value


def _kind_of(key: object) -> str:
    if key is _MISSING:
        return "missing"
    return "None" if key is None else "empty" if isinstance(key, str) else f"of type {type(key).__name__}"
