"""Applies the codecs of a client to values, headers and errors. It has no I/O."""

import base64
import json
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from .._errors import SlctError
from .codec import Codec
from .forms import ENCODED_MARK, MARK, is_encoded, is_encoded_for_channel, plain, revive, to_json

# The message of an error whose details are the whole error as an encoded value.
ENCODED_ERROR = "the error is encoded"

_TEXT = re.compile(r"slct-encoded:(?P<base64>[A-Za-z0-9+/=]+):(?P<codec>.+)")
_ERROR_FIELDS = ("Message", "Code", "Details", "Class", "Frames")


class Codecs:
    """The first codec writes, and all of them read. Without one that writes, each `encode` returns what it gets."""

    def __init__(self, codec: Codec | Sequence[Codec] | None = None) -> None:
        given = [codec] if isinstance(codec, Codec) else codec or ()
        if not isinstance(given, list | tuple) or not all(isinstance(one, Codec) for one in given):
            raise TypeError("codec must be a result of slct.encrypted(key), or a list of such codecs")
        self._all = list(given)
        self.writer = self._all[0] if self._all and self._all[0].covers == "all" else None

    def __bool__(self) -> bool:
        return bool(self._all)

    def has(self, name: str) -> bool:
        return any(one.name == name for one in self._all)

    def encode(self, wire: Any) -> Any:
        """Encodes an input, a result, a signal, or the details of a heartbeat."""
        if self.writer is None:
            return wire
        stored = self.writer.encode(to_json(wire))
        text = base64.b64encode(stored).decode()
        return {MARK: ENCODED_MARK, "bytes": len(stored), "codec": self.writer.name, "base64": text}

    def encode_input(self, wire: Any, run: str) -> Any:
        """Adds a keyed hash, with which a node notices a second start of that run with another input."""
        encoded = self.encode(wire)
        if self.writer is None or self.writer.digest is None:
            return encoded
        content = json.dumps([run, plain(revive(wire))], sort_keys=True, default=bytes.hex)
        return encoded | {"digest": self.encode_hash(content)}

    def encode_for_channel(self, wire: Any) -> Any:
        return wire if self.writer is None else {MARK: "encoded", "value": self.encode(wire)}

    def encode_text(self, text: Any) -> Any:
        """Encodes for a field that takes only a string. The service refuses anything else, and says why."""
        if self.writer is None or not isinstance(text, str):
            return text
        return f"slct-encoded:{self.encode(text)['base64']}:{self.writer.name}"

    def encode_headers(self, headers: Any) -> Any:
        if self.writer is None or not isinstance(headers, Mapping):
            return headers
        return {name: self.encode_text(text) for name, text in headers.items()}

    def encode_error(self, error: dict[str, Any]) -> dict[str, Any]:
        """Takes and returns the form of requests. The code stays readable, because retries depend on it."""
        if self.writer is None:
            return error
        readable: dict[str, Any] = {name: error[name] for name in ("Code", "MaybeDone") if name in error}
        return {"Message": ENCODED_ERROR, **readable, "Details": self.encode(stored_error(error))}

    def encode_hash(self, text: str) -> str:
        """Its tag tells the host that hashes of two keys cannot be compared."""
        digest = self.writer and self.writer.digest
        return text if not digest else f"{digest(b'')[:2].hex()}:{digest(text.encode())[:6].hex()}"

    def decode_bytes(self, name: str, stored: bytes) -> Any:
        """The JSON that the codec `name` has written. Raises `encoded`, and `bad_answer` for a wrong key."""
        codec = next((one for one in self._all if one.name == name), None)
        if codec is None:
            raise SlctError("encoded", f"The codec {name} hides a value. Give the client that codec as `codec`")
        try:
            return json.loads(codec.decode(stored))
        except Exception as error:
            reason = str(error) or "the key is wrong, or the value is damaged"
            raise SlctError("bad_answer", f"The codec {name} cannot read what was stored: {reason}") from error

    def decode_envelope(self, envelope: Mapping[str, Any]) -> Any:
        """Decodes a whole record that a TypeScript program has encoded."""
        return self.decode(self.decode_bytes(envelope["codec"], base64.b64decode(envelope["bytes"])))

    def decode(self, wire: Any) -> Any:
        """Returns a copy in which all values, strings and errors are decoded. Raises as `decode_bytes` does."""
        if isinstance(wire, str):
            return self.decode_text(wire)
        if isinstance(wire, list):
            return [self.decode(item) for item in wire]
        if not isinstance(wire, dict):
            return wire
        if is_encoded_for_channel(wire):
            return self._decode_value(wire["value"])
        if is_encoded(wire):
            return self._decode_value(wire)
        if is_encoded(wire.get("Details")) and str(wire.get("Message")).startswith(ENCODED_ERROR):
            error = shown_error(self._decode_value(wire["Details"]))
            # A host appends a clause for each failed compensation.
            error["Message"] = error.get("Message", "") + wire["Message"].removeprefix(ENCODED_ERROR)
            return error | ({"MaybeDone": True} if wire.get("MaybeDone") else {})
        return {
            name: (self.reveal if name == "Message" and isinstance(one, str) else self.decode)(one)
            for name, one in wire.items()
        }

    def decode_text(self, text: str) -> str:
        if self._all and (found := _TEXT.fullmatch(text)):
            # A user's own string can look like an encoded one, because strings are not escaped.
            with suppress(SlctError):
                return str(self._decode_value(found.groupdict()))
        return text

    def reveal(self, text: Any) -> Any:
        """Decodes the parts of a message or a reason. The service may have put its own words around them."""
        if not self._all or not isinstance(text, str):
            return text
        names = "|".join(re.escape(one.name) for one in sorted(self._all, key=lambda one: -len(one.name)))
        parts = re.compile(f"[Ss](lct-encoded:[A-Za-z0-9+/=]+:(?:{names}))")
        return parts.sub(lambda found: self.decode_text(f"s{found[1]}"), text)

    def _decode_value(self, encoded: Mapping[str, Any]) -> Any:
        try:
            stored = base64.b64decode(encoded["base64"])
        except ValueError:
            raise SlctError("bad_answer", "An encoded value is damaged: it has no valid base64") from None
        decoded = self.decode_bytes(encoded["codec"], stored)
        return decoded.get("value") if encoded.get("isSignal") and isinstance(decoded, dict) else decoded


def stored_error(error: Mapping[str, Any]) -> dict[str, Any]:
    """An error of a request as a run stores it. That form has the same fields in lower case."""
    stored = {name.lower(): error[name] for name in _ERROR_FIELDS if error.get(name) is not None}
    return stored | ({"cause": stored_error(error["Cause"])} if "Cause" in error else {})


def shown_error(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Reverses `stored_error`. If an error is no Failure, TypeScript stores its fields in place of details."""
    members = {"details": stored.get("fields"), **stored}
    error = {name: members[name.lower()] for name in _ERROR_FIELDS if members.get(name.lower()) is not None}
    return error | ({"Cause": shown_error(stored["cause"])} if "cause" in stored else {})
