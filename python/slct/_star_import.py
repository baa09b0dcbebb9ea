"""Decides which names `from slct import *` gives, so that a new name replaces none that a program uses."""

from collections.abc import Sequence
from types import FrameType

# The names of the first release. A program may count on them to replace its own.
_FIRST = frozenset(
    """AsyncClient AsyncRun Attempt Case ChannelInfo Client Failure Problem Published Received Record Repeated RetryPlan
    Run RunInfo Selected SlctError Status Task Worker after at otherwise recv send""".split()  # noqa: SIM905
)


def names_for(reader: FrameType, public: Sequence[str]) -> list[str]:
    """Leaves out the later names that the importing module has already, such as `map` or its own `uuid`."""
    # A function cannot have such an import, so it only inspects the package.
    if reader.f_code.co_name != "<module>":
        return list(public)
    taken = {*reader.f_locals, *reader.f_globals, *reader.f_builtins} - _FIRST
    return [name for name in public if name not in taken]
