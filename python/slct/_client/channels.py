"""The calls about channels, selects and promises, without their I/O. They are the methods of both clients."""

import math
from typing import Any, Literal, TypeVar

from .._errors import Failure, SlctError, describe, main_error
from .._http.request import Call, Duration, Namespace, Request, given, milliseconds, once, seconds
from .._values.codecs import stored_error
from .._values.encode import encode_with_forms
from .._values.large import Sending, pack
from . import cases as _cases
from .cases import Case, Cases, Received, Selected, named_cases, no_case_text, read_result, write_case
from .responses import ChannelInfo, read
from .takes import select_as_holder

T = TypeVar("T")


def select(
    namespace: Namespace, choice: Literal["random", "order"] = "random", /, **cases: Cases[T]
) -> Call[Selected[T]]:
    """Waits until one of the cases fires. The others have no effect. `choice` decides if several are ready.

    See docs/sdk/waiting.md#optional-and-computed-cases.
    """
    named = named_cases(cases)
    plain = [one.case for one in named]
    if not plain:
        raise SlctError("bad_request", no_case_text(cases))
    for tag, _, case in named:
        if not isinstance(case, Case):
            raise SlctError("bad_request", f"{tag} is no case of a select. To leave it out, give None")

    def body(elapsed: float) -> dict[str, Any]:
        return {"Cases": [write_case(case, namespace, elapsed) for case in plain], "Choice": choice}

    if any(case.op == "take" for case in plain):
        result = yield from select_as_holder(namespace, plain, body(0))
    else:
        receives = {one["Chan"]: at for at, one in enumerate(body(0)["Cases"]) if one["Op"] == "recv" and "Chan" in one}
        result = (yield Request("POST", "/select", body=body, wait=math.inf, receives=receives)).body
    tag, index, case = named[result["Case"]]
    received = read_result(namespace.codecs, case, result)
    return Selected(tag, received.value, received.ok, index=index)


def send(
    namespace: Namespace, chan: str, value: object, *, timeout: Duration | None = None, request_id: str | None = None
) -> Call[None]:
    """Waits until a receiver or the buffer takes the value. Raises `not_ready` after `timeout`, and `closed`."""
    case, path = _cases.send(chan, value), namespace.path("channel", chan, "send")
    body = {"Data": namespace.codecs.encode_for_channel(case.data)}
    response = yield Request("POST", path, body=body, headers=once(request_id), wait=seconds(timeout))
    read_result(namespace.codecs, case, response.body)


def recv(namespace: Namespace, chan: str, returns: Any = Any, *, timeout: Duration | None = None) -> Call[Received]:
    """Waits for a value, and converts it to the type `returns`. Raises `not_ready` after `timeout`.

    Without a `timeout`, `send` and `recv` wait for ever. If you cancel a `recv` or a `select` that has just taken a
    value, the client's next receive gets that value. After a second without one, or when the client closes, the client
    sends the value back to its channel.
    """
    path = namespace.path("channel", chan, "recv")
    response = yield Request("POST", path, wait=seconds(timeout), receives={namespace.whole(chan): 0})
    return read_result(namespace.codecs, _cases.recv(chan, returns), response.body)


def make_channel(namespace: Namespace, chan: str, buffer: int) -> Call[None]:
    """Gives a channel a buffer for `buffer` values. Raises `exists` if it has another size."""
    yield Request("PUT", namespace.path("channel", chan), body={"Buffer": buffer, "KeepWaiters": True})


def get_channel(namespace: Namespace, chan: str) -> Call[ChannelInfo]:
    """Reads the counts of a channel. Raises `not_found` if nobody uses the channel."""
    response = yield Request("GET", namespace.path("channel", chan))
    return read(ChannelInfo, response.body, namespace)


def close_channel(
    namespace: Namespace, chan: str, value: object = None, *, keep_for: Duration | None = None
) -> Call[None]:
    """Closes a channel. Receivers get the values in its buffer, and then `value`. Raises `closed` the second time.

    The cluster deletes the channel after `keep_for`, unless it has an owner. By default it stays.
    """
    keep_ms = milliseconds(keep_for)
    keep = given(KeepFor=None if keep_ms is None else f"{keep_ms}ms")
    written = None if value is None else namespace.codecs.encode_for_channel(encode_with_forms(value, "value"))
    yield Request("POST", namespace.path("channel", chan, "close"), body=given(Value=written) | keep)


def delete_channel(namespace: Namespace, chan: str) -> Call[None]:
    """Deletes a channel. Raises `busy` while it has values, or while senders or receivers wait."""
    yield Request("DELETE", namespace.path("channel", chan))


def resolve(namespace: Namespace, promise: str, value: object = None) -> Call[None]:
    """Resolves the promise of a workflow that has this `id`. Raises `closed` if it is settled already."""
    sending = Sending(namespace, promise)
    written = yield from sending.write(pack(value, "value", "The value of a promise"))
    yield from sending.send(_settling(namespace, promise, {"value": written}))


def reject(namespace: Namespace, promise: str, error: BaseException | str) -> Call[None]:
    """Rejects a promise, so that the workflow gets a Failure. Raises `closed` if it is settled already."""
    error = Failure(error) if isinstance(error, str) else error
    code, message = describe(error)
    main = main_error(error)
    details = encode_with_forms(main.details, "details") if isinstance(main, Failure) else None
    written = namespace.codecs.encode_error(given(Message=message, Code=code, Details=details))
    yield _settling(namespace, promise, {"error": stored_error(written)})


def _settling(namespace: Namespace, promise: str, outcome: dict[str, Any]) -> Request:
    return Request("POST", namespace.path("channel", promise, "close"), body={"Value": outcome})
