"""The release of this package, and the oldest cluster version that it supports."""

from collections.abc import Mapping

from ._errors import SlctError

RELEASE = "0.6.0"
# A cluster below this version could accept a write and drop a part of it.
OLDEST_VERSION = 5


def is_too_old(headers: Mapping[str, str]) -> bool:
    """Every node sends Slct-Index. A response without it comes from a proxy, and tells nothing."""
    return "slct-index" in headers and int(headers.get("slct-cluster-version", 0)) < OLDEST_VERSION


def too_old_error(endpoint: str, headers: Mapping[str, str]) -> SlctError:
    version = headers.get("slct-cluster-version")
    found = f"has cluster version {version}" if version else "tells no cluster version"
    if_new = "remove --cluster-version-max" if version else "let your proxy pass the header Slct-Cluster-Version"
    advice = f"Upgrade all nodes first, as docs/upgrades.md describes. If they are new, {if_new}"
    return SlctError("node_too_old", f"{endpoint} {found}, and this client needs {OLDEST_VERSION}. {advice}")
