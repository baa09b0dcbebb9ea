"""Which nodes a client talks to, with which token and in which namespace: arguments first, then variables."""

import json
import os
import re
import ssl
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, TypeAlias

import httpx

from .._errors import SlctError
from .token_file import TokenFile

Verify: TypeAlias = str | os.PathLike[str] | ssl.SSLContext | None
"""The file of a private certificate authority, or an `ssl.SSLContext`.

Python 3.13 and later refuse some certificates that Node.js accepts, such as an authority without a key usage. Create
the authority with `openssl req -x509 -addext keyUsage=critical,keyCertSign`, or give a context without
`ssl.VERIFY_X509_STRICT`.
"""

LOCAL_NODE = "http://127.0.0.1:8081"


@dataclass(frozen=True)
class Address:
    url: str
    token: str = field(repr=False)

    def headers(self) -> dict[str, str]:
        return {"authorization": f"Bearer {self.token}"} if self.token else {}


@dataclass(frozen=True)
class Settings:
    endpoints: tuple[str, ...]
    namespace: str
    token: str | TokenFile = field(repr=False)
    tls: ssl.SSLContext = field(repr=False)
    # The option or variable that has given certificate authorities.
    authority: str | None
    # Finds the current process of an embedded node, by the first endpoint of that node.
    embedded: Mapping[str, Callable[[], Address | None]] = field(default_factory=dict, compare=False)

    def locate(self, endpoint: str) -> Address | None:
        """Returns None if no request may be sent, because any process may have the port."""
        find = self.embedded.get(endpoint)
        return Address(endpoint, self.current_token) if find is None else find()

    @property
    def current_token(self) -> str:
        return self.token if isinstance(self.token, str) else self.token.token

    def is_outdated(self, endpoint: str, status: int) -> bool:
        """Whether a response refuses the token of an earlier process, whose end this program had not yet seen."""
        return status == 401 and endpoint in self.embedded


def read_settings(
    endpoints: str | Sequence[str] | None,
    namespace: str | None,
    token: str | None,
    verify: Verify,
    env: Mapping[str, str],
    token_file: str | os.PathLike[str] | None = None,
) -> Settings:
    if token is not None and token_file is not None:
        raise SlctError("bad_request", "Give token or token_file, not both")
    if endpoints is None:
        endpoints = env.get("SLCT_ENDPOINTS") or None
    if endpoints is None and env.get("SLCT_CONTEXT"):
        endpoints, own_file = _context(env)
        token_file = own_file if token_file is None else token_file
    urls = _urls(LOCAL_NODE if endpoints is None else endpoints)
    namespace = env.get("SLCT_NAMESPACE", "") if namespace is None else namespace
    if not re.fullmatch(r"[A-Za-z0-9_.-]{0,40}", namespace):
        raise SlctError(
            "bad_request", f"A namespace has 1 to 40 letters, digits, dots, dashes or underscores: {namespace!r}"
        )
    source = _token(token, token_file, env)
    variable = next((name for name in ("NODE_EXTRA_CA_CERTS", "SSL_CERT_FILE") if env.get(name)), None)
    return Settings(urls, namespace, source, _tls(verify, urls, env), "verify" if verify else variable)


def _token(token: str | None, file: str | os.PathLike[str] | None, env: Mapping[str, str]) -> str | TokenFile:
    file = (env.get("SLCT_TOKEN_FILE") or None) if file is None else file
    if token is None and file is not None:
        return TokenFile(file)
    token = (env.get("SLCT_TOKEN", "") if token is None else token).strip()
    if not re.fullmatch("[!-~]*", token):
        raise SlctError("bad_request", "The token has a space, a line break or another invalid character")
    return token


def read_hosts(hosts: str | Sequence[str] | None, client: Settings, verify: Verify, env: Mapping[str, str]) -> Settings:
    """The settings of a client, with the hosts of workflows as their endpoints."""
    if hosts is None:
        hosts = env.get("SLCT_HOSTS") or None
    if hosts is None:
        return client
    return replace(client, endpoints=(urls := _urls(hosts)), tls=_tls(verify, urls, env))


def _urls(given: str | Sequence[str]) -> tuple[str, ...]:
    names = re.findall(r"[^\s,]+", given) if isinstance(given, str) else given
    if not names:
        raise SlctError("bad_request", f"A client needs an endpoint, such as {LOCAL_NODE}")
    return tuple(dict.fromkeys(_url(name) for name in names))


def _url(name: str) -> str:
    text = (name if "://" in name else f"http://{name}").rstrip("/")
    try:
        is_url = re.fullmatch(r"(?i)https?://[^\s,@?#]+", text) and (httpx.URL(text).port or 0) < 65536
    except httpx.InvalidURL:
        is_url = False
    if not is_url:
        raise SlctError("bad_request", f"{text!r} is no endpoint. An endpoint is a URL such as {LOCAL_NODE}")
    return text


def _context(env: Mapping[str, str]) -> tuple[Sequence[str], str | None]:
    """The endpoints and the token file that `slct context` has stored under the name in SLCT_CONTEXT."""
    name = env["SLCT_CONTEXT"]
    file = Path(env.get("XDG_CONFIG_HOME") or Path.home() / ".config", "slct", "contexts.json")
    try:
        context: dict[str, Any] = json.loads(file.read_bytes())["contexts"][name]
        return context["endpoints"], context.get("tokenFile")
    except KeyError:
        raise SlctError("bad_request", f"{file} has no context {name}") from None
    except (OSError, ValueError) as error:
        raise SlctError("bad_request", f"The context {name} cannot be read: {error}") from None


def _tls(verify: Verify, urls: Sequence[str], env: Mapping[str, str]) -> ssl.SSLContext:
    if isinstance(verify, ssl.SSLContext):
        return verify
    if not isinstance(verify, str | os.PathLike | None):
        raise SlctError("bad_request", "verify takes the file of a certificate authority, or an ssl.SSLContext")
    if not any(url.lower().startswith("https:") for url in urls):
        # Loading the certificates would take longer than many requests.
        return ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    file = verify or env.get("NODE_EXTRA_CA_CERTS")
    try:
        context = ssl.create_default_context(cafile=verify) if verify else httpx.create_ssl_context()
        if file and not verify:
            context.load_verify_locations(file)
    except OSError as error:
        raise SlctError(
            "bad_request", f"The certificates in {file or 'SSL_CERT_FILE'} cannot be read: {error}"
        ) from None
    return context
