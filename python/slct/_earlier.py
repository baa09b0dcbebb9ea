"""Holds the code that exists only for earlier releases. Each part says which release needs it."""

from collections.abc import Mapping, Sequence
from types import FrameType
from typing import Any

from ._errors import SlctError

# The client supports no node that is older than this.
OLDEST_RELEASE = "0.3.0"

# A worker adds this to its warning if a node has responded to a new session with 404.
NO_HOST_HINT = ". Nodes of release 0.3.0 cannot host workflows"
# A worker logs this if its host does not confirm the field `Reports`.
NO_REPORTS_WARNING = (
    "The host has release 0.4.0, so workflows have no metrics, the hook `ended` is not called, and runs do not store "
    "the headers that hooks change. Upgrade the nodes and `slct host`"
)
# A client raises this if the scheduler has responded to the trigger of a past time with null.
NO_TRIGGER_MESSAGE = "No run has started, because the scheduler of release 0.4 cannot trigger a time"

# Release 0.3.0 had these names. Its programs may count on a star import to replace their own.
_FIRST = frozenset(
    """AsyncClient AsyncRun Attempt Case ChannelInfo Client Failure Problem Published Received Record Repeated RetryPlan
    Run RunInfo Selected SlctError Status Task Worker after at otherwise recv send""".split()  # noqa: SIM905
)


def star_import_names(reader: FrameType, public: Sequence[str]) -> list[str]:
    """Leaves out the later names that the importing module has already, such as `map` or its own `uuid`."""
    # A function cannot have a star import, so it only inspects the package.
    if reader.f_code.co_name != "<module>":
        return list(public)
    taken = {*reader.f_locals, *reader.f_globals, *reader.f_builtins} - _FIRST
    return [name for name in public if name not in taken]


def is_too_old(headers: Mapping[str, str]) -> bool:
    """Nodes before 0.3.0 send Slct-Index without their cluster version. A response of a proxy has neither."""
    return "slct-index" in headers and "slct-cluster-version" not in headers


def too_old_error(endpoint: str) -> SlctError:
    return SlctError(
        "node_too_old",
        f"{endpoint} runs a release of slct before {OLDEST_RELEASE}, which this client does not support. "
        "Upgrade all nodes first. If the node is newer, let your proxy pass the header Slct-Cluster-Version",
    )


def lacks_value_route(error: SlctError) -> bool:
    """Nodes of 0.3.0 have no route for large values. They respond with 404 to an admin, and with 403 to others."""
    return error.status in (403, 404)


def embedded_token(report: Mapping[str, Any]) -> str | None:
    """The command `slct embed` of 0.4.0 reports only the token of the folder, and none for its process."""
    token: str | None = report.get("ProcessToken", report["Token"])
    return token


def lacks_step(*steps: str) -> bool:
    """Workers of 0.2.0 do not name the step that has published a value, so it can be any step."""
    return "" in steps


def has_kept_value(*, is_replay: bool, is_marked_as_returned: bool) -> bool:
    """Workers of 0.4.0 never return a received value to its inbox, and a replay must do what they have done."""
    return is_replay and not is_marked_as_returned
