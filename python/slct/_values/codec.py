"""Codecs, which encode values before they leave the program."""

# Without the package `cryptography`, its classes are `Any`.
# mypy: disable-error-code="import-not-found"

import hmac
import os
from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass, field
from typing import Literal

NONCE_BYTES = 12
KEY_SIZES = (16, 24, 32)


@dataclass(frozen=True)
class Codec:
    """Turns the JSON of a value, as UTF-8, into the bytes that are stored, and back. `encrypted` returns one.

    Args:
        name: It is stored with each value, to find the codec that can read it.
        covers: With `"none"` the program only reads encoded values, and writes plain ones.
        digest: A keyed hash. With it, the stored hashes of arguments do not let anybody test a guess.
    """

    name: str
    encode: Callable[[bytes], bytes] = field(repr=False)
    decode: Callable[[bytes], bytes] = field(repr=False)
    _: KW_ONLY
    covers: Literal["all", "none"] = "all"
    digest: Callable[[bytes], bytes] | None = field(default=None, repr=False)

    def __post_init__(self) -> None:
        if self.covers not in ("all", "none"):
            raise ValueError(f'covers must be "all" or "none": {self.covers!r}')


def encrypted(key: bytes, name: str = "1", *, covers: Literal["all", "none"] = "all") -> Codec:
    """Returns a codec that encrypts with AES-GCM, as `encrypted` of the TypeScript SDK does.

    It needs the extra `encryption`. To introduce a key without a stop, first give all programs `covers="none"`. See
    docs/sdk/values.md#codecs.

    - The host executes a Python run, so it sees the names, the order and the sizes of its steps, and its seed.
    - A worker that cannot decode a value pauses its run, or releases its task. Give it the key, and resume the run.
    - The limit of a workflow gets its key and weight from the worker. The limit of an activity can have neither,
      because the nodes cannot read the input.
    - `timeline` and the repairs raise `encoded` for a run or a child that a TypeScript worker has encoded.

    Args:
        key: 16 or 32 raw bytes.
        name: The name of the key. It is stored unencrypted with each value.
        covers: With `"none"` the program only reads encrypted values, and writes plain ones.
    """
    if not isinstance(key, bytes | bytearray) or len(key) not in KEY_SIZES:
        raise ValueError("The key must be 16 or 32 bytes. If you have it as base64, call base64.b64decode first")
    try:
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM
    except ImportError as error:
        raise ImportError("slct.encrypted needs the package cryptography: pip install cryptography") from error
    cipher = AESGCM(bytes(key))
    hash_key = hmac.digest(bytes(key), b"slct hashes", "sha256")

    def encode(text: bytes) -> bytes:
        nonce = os.urandom(NONCE_BYTES)
        return nonce + bytes(cipher.encrypt(nonce, text, None))

    def decode(stored: bytes) -> bytes:
        return bytes(cipher.decrypt(stored[:NONCE_BYTES], stored[NONCE_BYTES:], None))

    def digest(text: bytes) -> bytes:
        return hmac.digest(hash_key, text, "sha256")

    return Codec(f"aes-gcm:{name}", encode, decode, covers=covers, digest=digest)
