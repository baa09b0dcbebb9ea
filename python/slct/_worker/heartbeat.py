"""Tells the service every second that a worker lives. When the heartbeats stop, its leases end within 3.5 s.

It has a thread and a connection of its own. While activities compete for the interpreter, a blocking request needs far
fewer turns than one in an event loop. And the node takes the end of this connection as a sign of a crash.
"""

import threading
import time
from collections.abc import Callable
from concurrent.futures import Future

import httpx

from .._forks import close_in_children
from .._http.failover import Nodes
from .._http.transport import Transport

# In seconds. A frozen node must leave time to reach the next one.
HEARTBEAT_EVERY = 1.0
HEARTBEAT_MAX = 0.8
# The service ends the leases when this time has passed since the last heartbeat.
SILENCE_MAX = 3.5


def send_heartbeats(
    transport: Transport, worker: str, until: threading.Event, is_blocked: Callable[[], bool], first: "Future[None]"
) -> None:
    """A worker that is blocked sends none, so that it loses its leases and does not look healthy.

    `first` ends when the first heartbeat has been answered, or has failed at every node.
    """
    nodes = Nodes(transport.nodes.in_order)
    timeout = {"timeout": httpx.Timeout(HEARTBEAT_MAX).as_dict()}
    with httpx.HTTPTransport(verify=transport.settings.tls) as connection:
        while True:
            began = time.monotonic()
            for endpoint in () if is_blocked() else nodes.in_order:
                address = transport.settings.locate(endpoint)
                if address is None:
                    continue
                url = f"{address.url}/pulse"
                headers = address.headers() | {"slct-worker": worker}
                if _is_heard(connection, httpx.Request("POST", url, headers=headers, extensions=timeout)):
                    break
                nodes.leave(endpoint)
            if not first.done():
                first.set_result(None)
            if until.wait(max(0, began + HEARTBEAT_EVERY - time.monotonic())):
                return


def _is_heard(connection: httpx.HTTPTransport, request: httpx.Request) -> bool:
    try:
        response = connection.handle_request(request)
        close_in_children(response.extensions["network_stream"].get_extra_info("socket"))
        response.read()
    except (httpx.RequestError, OSError):
        return False
    return response.is_success
