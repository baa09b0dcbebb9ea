"""The requests of a worker, without their I/O."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Any

from ._errors import SlctError
from ._request import Call, Namespace, Request, given

POLL_WAIT = 30.0
POLL_TASKS_MAX = 100
SERVES_LENGTH_MAX = 1024

_KEPT = ("Limits", "Priority", "Schema")


def write_serves(activities: Iterable[str]) -> str:
    text = ",".join(name.replace("%", "%25").replace(",", "%2C") for name in activities)
    if len(text) > SERVES_LENGTH_MAX:
        raise SlctError("too_many", f"The names of a queue's activities have more than {SERVES_LENGTH_MAX} characters")
    return text


@dataclass(frozen=True)
class Requests:
    namespace: Namespace
    worker: str
    # In seconds.
    lease: float

    def poll(self, queue: str, serves: str, most: int, *, waits: bool) -> Request:
        """After a lost response it returns at once, so that the worker can look for the tasks that were in it."""
        query = {"serves": serves, "max": most, "lease": self.lease}
        request = self._request(Request("GET", self.namespace.path("queue", queue, "poll"), query))
        headers = {**request.headers, "slct-values": "true", "slct-begun": "true"}
        return replace(request, headers=headers, wait=POLL_WAIT if waits else 0, waits_again=False)

    def declare(self, queue: str, definition: dict[str, Any]) -> Call[None]:
        """A definition without `Limits` changes only whether the stored one requires a codec."""
        path = self.namespace.path("definition", queue)
        if "Limits" not in definition:
            listed = []
            try:
                listed = (yield self._request(Request("GET", path))).body["Definitions"]
            except SlctError as error:
                if error.code != "not_found":
                    raise
            stored: dict[str, Any] = next((one for one in listed if one.get("Activity") == definition["Activity"]), {})
            if bool(stored.get("RequireCodec")) == ("RequireCodec" in definition):
                return
            definition = given(**{name: stored.get(name) for name in _KEPT}) | definition
        yield self._request(Request("PUT", path, body=definition))

    def leases(self, queue: str, cursor: str | None) -> Request:
        query = given(prefix=self.namespace.whole(f"{queue}/"), limit=1000, cursor=cursor)
        return self._request(Request("GET", "/leases", query))

    def about(self, task: dict[str, Any], action: str, body: dict[str, Any], retry_for: float | None = None) -> Request:
        """`task` has the `ID` and the `Lock` as the service gave them."""
        path = self.namespace.path("run", self.namespace.local(task["ID"]), action)
        return self._request(Request("POST", path, body={"Lock": task["Lock"], **body}, retry_for=retry_for))

    def lock(self, task: dict[str, Any]) -> Request:
        """Takes a new lease on a task that no worker has."""
        return self._request(Request("POST", self._lock_path(task), body={"For": self.lease}))

    def unlock(self, task: dict[str, Any]) -> Request:
        return Request("DELETE", self._lock_path(task), headers={"slct-lock": task["Lock"]}, is_urgent=True)

    def _lock_path(self, task: dict[str, Any]) -> str:
        return self.namespace.path("state", self.namespace.local(task["ID"]), "lock")

    def _request(self, request: Request) -> Request:
        return replace(request, headers={"slct-worker": self.worker}, is_urgent=True)
