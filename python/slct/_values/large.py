"""Large values: their size and its limit, and the calls that upload and download them, without their I/O."""

import hashlib
import json
import math
import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any

from .._errors import SlctError
from .._http.request import Call, Namespace, NodeResponse, Request, given
from .codecs import Codecs
from .decode import has_checks
from .encode import encode_with_forms
from .fitting import changes_plain_data, fits
from .forms import (
    MARK,
    forms_in,
    from_json,
    hash_in,
    is_bytes,
    is_encoded_for_channel,
    references_in,
    revive,
    revive_inline,
    stored_json,
    to_json,
    write_bytes,
)
from .scalars import form
from .shapes import is_record

MEBIBYTE = 1024 * 1024
# A value of more bytes goes to the store, if the nodes have one.
INLINE_BYTES_MAX = 256 * 1024
# The service takes 50,000 JSON values for each 256 KiB of a request. A value with more than these goes to the store.
INLINE_VALUES_MAX = 40_000
# The journal stores only the changes of a shorter state of a loop, so that stays out of the store.
INLINE_STATE_BYTES_MAX = 3 * MEBIBYTE
# Bytes and a single string count with their own size, and not with that of their JSON.
VALUE_BYTES_MAX = 100 * MEBIBYTE
OBJECT_BYTES_MAX = 136 * MEBIBYTE
BEGINNING_LENGTH = 200
# An attempt gets one more second for this many bytes, so a transfer may be as slow as 4 Mbit/s.
BYTES_PER_SECOND = 500_000

STORE_ADVICE = "give the nodes --values-to URL, so that large inputs, results and signals go to a folder or a bucket"
# A host has no codec, so it uploads a long encoded value, or the list of a batch, as plain JSON.
_ENCODED_CONTENT = re.compile(rb'\[?\{"\$slct":"slctv1~encoded~')
_BY_PROXY = "a proxy refuses its upload with 413. Raise its limit for /value, such as client_max_body_size of nginx"


@dataclass(frozen=True)
class Large:
    """A value that belongs in the store. `content` is its JSON text, or the value itself if that is bytes."""

    what: str
    size: int
    content: bytes = field(repr=False)
    is_binary: bool
    sha256: str
    # The codec that has made `content` of the JSON text.
    codec: str | None = None

    @property
    def subject(self) -> str:
        return f"{self.what} has {size_text(self.size)}"

    def inline(self) -> Any:
        """Returns the JSON of the value, for nodes without a store."""
        return write_bytes(self.content) if self.is_binary else json.loads(self.content)

    def encoded(self, codecs: Codecs) -> "Large":
        """The value as the store gets it."""
        if codecs.writer is None:
            return self
        content = codecs.writer.encode(to_json(self.inline()) if self.is_binary else self.content)
        return replace(_large(self.what, self.size, content, False), codec=codecs.writer.name)

    def reference(self, key: str) -> dict[str, Any]:
        if self.codec is not None:
            return {MARK: key, "bytes": len(self.content), "codec": self.codec}
        if self.is_binary:
            return {MARK: key, "bytes": len(self.content), "binary": True}
        # A character has at most 4 bytes.
        begins = self.content[: 4 * BEGINNING_LENGTH].decode(errors="ignore")[:BEGINNING_LENGTH]
        return {MARK: key, "bytes": len(self.content), "begins": begins}


def pack(
    value: object,
    path: str,
    what: str | None = None,
    inline_bytes_max: int = INLINE_BYTES_MAX,
    hint: Any = Any,
    write: Callable[[Any], bytes] = to_json,
) -> Any:
    """The JSON of a value, or a `Large`. Raises `invalid_value` and `too_large`. `what` names it in a sentence.

    If the value is read by `hint`, and that could change it although it fits, it gets the form `exact`.
    """
    what = what or path
    if type(value) is bytes or type(value) is memoryview:
        size = _checked(memoryview(value).nbytes, what)
        # Base64 has 4 characters for 3 bytes.
        return write_bytes(value) if size * 4 <= inline_bytes_max * 3 else _large(what, size, bytes(value), True)
    wire = encode_with_forms(value, path)
    is_state = inline_bytes_max == INLINE_STATE_BYTES_MAX
    # Each iteration reads a state again, so its validators would compound.
    may_change = changes_plain_data(hint) or (is_state and has_checks(hint))
    if may_change and not is_record(type(value)) and fits(value, hint, is_checked=is_state):
        wire = form("exact", wire)
    content = write(wire)
    is_dense = not is_state and not isinstance(wire, str) and content.count(b",") > INLINE_VALUES_MAX
    if len(content) <= inline_bytes_max and not is_dense:
        return wire
    # Escapes can make the JSON of a string much longer than the string.
    size = len(content) if len(content) > OBJECT_BYTES_MAX else _size_of(wire, content)
    return _large(what, _checked(size, what), content, False)


def pack_result(value: object, path: str, what: str, hint: Any = Any) -> Any:
    """Packs the result of a step or an activity. It never raises, because another attempt would repeat the effect."""
    try:
        return pack(value, path, what, hint=hint, write=stored_json)
    except SlctError as error:
        return write_lost(error.message)
    except Exception as error:
        return write_lost(f"{path} cannot be written, because its class has raised {type(error).__name__}")


def write_lost(problem: str, *, is_change: bool = False) -> dict[str, Any]:
    """Stands for a result that cannot be stored, or for a change that a step has made. It pauses the run."""
    what = "a change" if is_change else "a part"
    return form("lost", f"{what} that cannot be stored ({problem})", change=is_change)


def encode_packed(codecs: Codecs, packed: Any, input_of: str | None = None) -> Any:
    """Takes a result of `pack`. The journal cannot store the changes of an encoded state, so that becomes large too."""
    if isinstance(packed, Large):
        return packed
    content = to_json(packed)
    if len(content) <= INLINE_BYTES_MAX:
        return codecs.encode(packed) if input_of is None else codecs.encode_input(packed, input_of)
    return _large("The value", _size_of(packed, content), content, False)


def _large(what: str, size: int, content: bytes, is_binary: bool) -> Large:
    return Large(what, size, content, is_binary, hashlib.sha256(content).hexdigest())


def _size_of(wire: Any, content: bytes) -> int:
    if isinstance(wire, str):
        return len(wire) if wire.isascii() else len(wire.encode())
    forms = forms_in(wire) if b'"base64"' in content else ()
    return len(content) - sum(len(form["base64"]) // 4 for form in forms if is_bytes(form))


def _has_mark(content: bytes) -> bool:
    """This quick check saves a walk through the whole value."""
    return MARK.encode() in content


def _checked(size: int, what: str) -> int:
    if size <= VALUE_BYTES_MAX:
        return size
    limit = f"a value has at most {size_text(VALUE_BYTES_MAX)}: split it, or store it elsewhere and keep only its name"
    raise _refusal(f"{what} has {size_text(size)}; {limit}")


def _refusal(message: str) -> SlctError:
    return SlctError("too_large", message, 413, {"reason": "value_store"})


def size_text(size: int) -> str:
    if size < MEBIBYTE:
        return f"{math.ceil(size / 1024)} KiB"
    rounded = round(size / MEBIBYTE, 1)
    # A value just above the limit must not seem to fit.
    return f"{size} bytes" if size > VALUE_BYTES_MAX == rounded * MEBIBYTE else f"{rounded:g} MiB"


def upload(namespace: Namespace, large: Large) -> Call[dict[str, Any] | None]:
    """Returns the reference, or None if the nodes have no store."""
    if not (yield from _has_store()):
        return None
    large = large.encoded(namespace.codecs)
    query = given(namespace=namespace.prefix.removesuffix(":") or None)
    transfer = len(large.content) / BYTES_PER_SECOND
    try:
        response = yield Request("PUT", f"/value/{large.sha256}", query, content=large.content, transfer=transfer)
    except SlctError as error:
        if error.status != 413:
            raise
        raise _refusal(f"{large.subject}; {error.message if error.code == 'too_large' else _BY_PROXY}") from None
    return large.reference(response.body["Key"])


def _has_store() -> Call[bool]:
    return bool((yield Request("GET", "/value")).body["HasStore"])


def download(codecs: Codecs, reference: dict[str, Any]) -> Call[Any]:
    """Raises `encoded`, and `bad_answer` if the store lacks the value or has damaged it."""
    key = reference[MARK]
    if "codec" in reference and not codecs.has(reference["codec"]):
        raise SlctError("encoded", f"The codec {reference['codec']} hides the large value {key}")
    transfer = min(max(0, reference["bytes"]), OBJECT_BYTES_MAX) / BYTES_PER_SECOND
    try:
        content = (yield Request("GET", f"/value/{key}", is_download=True, transfer=transfer)).body
    except SlctError as error:
        if error.status != 404:
            raise
        # Callers take `not_found` for a run that is gone.
        raise SlctError("bad_answer", f"A large value is missing. {error.message}") from None
    if hashlib.sha256(content).hexdigest() != hash_in(reference):
        raise SlctError("bad_answer", f"The large value {key} is damaged in the store: its hash is wrong")
    if "codec" in reference:
        return revive(codecs.decode_bytes(reference["codec"], content))
    if reference.get("binary"):
        return content
    try:
        if _ENCODED_CONTENT.match(content):
            return (yield from receive(codecs, json.loads(content)))
        return revive(from_json(content)) if _has_mark(content) else from_json(content)
    except (ValueError, RecursionError) as error:
        raise SlctError("bad_answer", f"The large value {key} cannot be read: {error}") from None


def receive(codecs: Codecs, wire: Any) -> Call[Any]:
    """The value that this JSON of the service stands for."""
    if not codecs:
        with suppress(LookupError):
            return revive_inline(wire)
    if is_encoded_for_channel(wire):
        return revive(codecs.decode(wire))
    wire = codecs.decode(wire)
    downloaded = {}
    for reference in references_in(wire):
        downloaded[reference[MARK]] = yield from download(codecs, reference)
    return revive(wire, downloaded)


class Sending:
    """The values of one request of a client."""

    def __init__(self, namespace: Namespace, id: str | None = None) -> None:
        """`id` is that of the run which gets the values, or of one of its channels."""
        self._namespace = namespace
        self._id = id
        self.codecs = namespace.codecs
        self._inline: list[Large] = []

    def write(self, packed: Any, *, is_input: bool = False) -> Call[Any]:
        """The JSON for the request. `packed` is a result of `pack`."""
        if not isinstance(packed, Large):
            return self.codecs.encode_input(packed, self._id or "") if is_input else self.codecs.encode(packed)
        if self._id is not None and self.codecs.writer is None:
            yield from _check_definition(self._namespace, self._id)
        if (reference := (yield from upload(self._namespace, packed))) is not None:
            return reference
        self._inline.append(packed)
        return self.codecs.encode(packed.inline())

    def send(self, request: Request) -> Call[NodeResponse]:
        """A refusal for its size names the value, its size, and what to do."""
        try:
            return (yield request)
        except SlctError as error:
            if error.status != 413 or not self._inline:
                raise
            raise without_store(max(self._inline, key=lambda one: one.size), error) from None


def _check_definition(namespace: Namespace, id: str) -> Call[None]:
    """A node refuses a plain value only after its upload, and the store would then keep it."""
    workflow = id.partition("/")[0]
    try:
        definitions = (yield Request("GET", namespace.path("definition", workflow))).body["Definitions"]
    except SlctError as error:
        if error.status not in (400, 403, 404):
            raise
        return
    if definitions and all(one.get("RequireCodec") for one in definitions):
        message = f"{workflow} requires a codec, and this value is not encoded. Give the client a `codec`"
        raise SlctError("bad_request", message, 400, {"reason": "codec_required"})


def without_store(large: Large, refusal: SlctError) -> SlctError:
    message = f"{large.subject}; {refusal.message.removesuffix('.')}. To send it, {STORE_ADVICE}"
    return SlctError(refusal.code, message, refusal.status, refusal.details)
